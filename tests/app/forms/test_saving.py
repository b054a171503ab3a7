"""What a `SettingsForm` saves, refuses and warns of."""

import time
from decimal import Decimal

import pytest
from django import forms
from django.core.files.uploadedfile import SimpleUploadedFile
from django.core.validators import MinValueValidator

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.exceptions import AwaitingApprovalError, ConflictError, UnavailableError
from raft_config.forms import settings_form

from .conftest import form_of, saved, send

pytestmark = pytest.mark.usefixtures("declare")
Form = form_of("BANNER", "OPEN", "LIMIT", "KEY", "TERMS")
CHANGED_TO_20 = ["This was changed to “20” in the meantime. Save again to replace that value."]


def tomorrow():
    return time.time() + 86400


def warnings_of(form, user="ada"):
    assert saved(form, user)
    return form.warnings


def test_rules_are_kept_and_never_shown():
    config.set("LIMIT", Conditional(5, {"user is zoe": 77, "staff": 77}))
    with config.context(staff=True):
        assert "zoe" not in str(Form())
        assert Form()["LIMIT"].value() == 5
        assert warnings_of(send(Form(), LIMIT="6")) == [
            "Limit keeps its conditions, so some visitors get another value."
        ]
        assert (config.LIMIT, config.base_value("LIMIT")) == (77, 6)


def test_conflict_shows_the_other_value_and_the_next_save_replaces_it():
    tab = Form()
    config.set("LIMIT", Conditional(20, {"user is zoe": 77}))
    form = send(tab, LIMIT="5", BANNER="Hi")
    assert form.errors == {"LIMIT": CHANGED_TO_20}
    assert "zoe" not in str(form)
    assert saved(send(form)) == ["BANNER", "LIMIT"]


def test_conflict_does_not_show_a_secret():
    tab = Form()
    config.set("KEY", "theirs")
    form = send(tab, KEY="mine")
    assert form.errors == {"KEY": ["This was changed in the meantime."]}
    assert saved(send(form, KEY="mine")) == ["KEY"]


def test_change_of_the_rules_is_not_a_conflict():
    tab = Form()
    config.set("LIMIT", Conditional(10, {"staff": 20}))
    form = send(tab, LIMIT="5")
    assert form.is_valid()
    config.set("LIMIT", Conditional(10, {"staff": 30}))
    assert saved(form) == ["LIMIT"]
    assert config.context(staff=True).LIMIT == 30


def test_repeated_clicks_are_one_change():
    files = {"TERMS": SimpleUploadedFile("terms.txt", b"terms")}
    first, at_once, later = (send(Form(), files=files, LIMIT="5", KEY="k") for _ in range(3))
    assert at_once.is_valid()
    assert [saved(first), saved(at_once), saved(later)] == [["KEY", "LIMIT", "TERMS"], [], []]


def test_change_between_validating_and_saving_is_not_overwritten():
    form = send(Form(), LIMIT="5")
    assert form.is_valid()
    config.set("LIMIT", 20)
    with pytest.raises(ConflictError):
        form.save(user="ada")
    assert (form.errors, config.LIMIT) == ({"LIMIT": CHANGED_TO_20}, 20)


def test_node_that_cannot_catch_up_does_not_claim_that_a_value_is_stored(monkeypatch):
    def fail():
        raise UnavailableError

    monkeypatch.setattr(settings_form, "catch_up_to_plan", fail)
    tab = Form()
    assert saved(send(tab, LIMIT="5")) == ["LIMIT"]
    with pytest.raises(UnavailableError):
        send(tab, LIMIT="5").save(user="ada")


def test_saved_form_can_be_shown_and_edited_again():
    form = send(Form(), LIMIT="5")
    saved(form)
    assert saved(send(form, LIMIT="10")) == ["LIMIT"]


@pytest.mark.parametrize(
    ("begin", "reason"),
    [
        (lambda: config.switch_off("LIMIT"), "while it is switched off"),
        (lambda: rollouts.start("LIMIT", 50, [("5 %", "1h")]), "during its roll-out"),
        (lambda: config.set("LIMIT", 50, expires_at=tomorrow()), "while it has a temporary value"),
    ],
)
def test_edit_with_several_meanings_is_refused_and_blocks_no_other_field(begin, reason):
    config.set("LIMIT", Conditional(10, {"staff": 20}))
    tab = Form()
    begin()
    form = send(tab, LIMIT="5", BANNER="Hi")
    assert form.errors == {"LIMIT": [f"It cannot be changed here {reason}."]}
    assert saved(send(form, LIMIT="10")) == ["BANNER"]


def test_validators_and_clean_fail_in_is_valid():
    assert list(send(Form(), LIMIT="0").errors) == ["LIMIT"]
    assert send(Form(), LIMIT="101").errors == {"LIMIT": ["Too many."]}
    form = form_of("MOST")({"MOST": 5})
    assert form.errors == {"__all__": ["Too many."]}
    with pytest.raises(ValueError, match="not valid"):
        form.save(user="ada")


def test_secret_without_a_key_fails_in_is_valid(update_raft_config):
    update_raft_config(ENCRYPTION_KEYS=[])
    assert "cannot be stored" in send(Form(), KEY="k").non_field_errors()[0]


def test_untouched_value_that_is_no_longer_valid_blocks_no_other_field(declare):
    config.set("LIMIT", 2)
    declare(LIMIT=Setting(10, validators=[MinValueValidator(5)]))
    assert saved(send(Form(), BANNER="Hi")) == ["BANNER"]


def test_clean_method_derives_its_value_from_the_present_one():
    tab = form_of("BANNER", clean_BANNER=lambda form: form.cleaned_data["BANNER"].upper())()
    config.set("BANNER", "sale")
    form = send(tab)
    assert (saved(form), config.BANNER) == (["BANNER"], "SALE")
    assert saved(send(form)) == []


def test_review_requires_a_reason_only_for_its_own_setting(declare):
    assert "comment" not in Form().fields
    declare(LIMIT=Setting(10, review=True))
    send(Form(), BANNER="Hi").save(user="bob", comment="From code")
    form = send(Form(), LIMIT="5")
    assert form.errors == {"LIMIT": ["Give the reason for this change as a comment."]}
    saved(send(form, comment="Busy"))
    notes = {(change.user, change.comment) for change in history.changes()}
    assert notes == {("bob", "From code"), ("ada", "Busy")}


def test_setting_called_comment_is_not_taken_for_the_reason(declare):
    declare(comment=Setting(""))
    saved(form_of("comment")({"comment": "Hi"}))
    assert history.changes()[0].comment == ""


def test_renamed_setting_is_edited_with_its_old_value_and_rules(declare):
    declare(OLD=Setting(1))
    config.set("OLD", Conditional(2, {"staff": 3}))
    declare(NEW=Setting(1, renamed_from="OLD"))
    form = form_of("NEW")()
    assert form["NEW"].value() == 2
    saved(send(form, NEW="1"))
    assert (config.NEW, config.context(staff=True).NEW) == (1, 3)


@pytest.mark.parametrize("body", [{}, {"IDS": forms.JSONField()}])
def test_unreadable_list_is_shown_without_its_rules_and_can_be_repaired(declare, body):
    declare(IDS=Setting(["a"]))
    config.set("IDS", Conditional(["many"], {"user is zoe": []}))
    declare(IDS=Setting([1], type=list[int]))
    form = form_of("IDS", **body)()
    assert "many" in form["IDS"].value()
    assert "zoe" not in str(form)
    assert saved(send(form)) == []
    assert saved(send(form, IDS="[1]")) == ["IDS"]


def test_edit_that_would_drop_unreadable_rules_is_refused(declare):
    config.set("BANNER", Conditional("a", {"user is zoe": "b"}))
    declare(BANNER=Setting(1))
    form = send(Form(), BANNER="2")
    assert "rules cannot be read" in form.errors["BANNER"][0]
    assert "zoe" not in str(form)


def test_scheduled_change_is_kept_and_named_once_without_its_rules(declare):
    declare(TAGS=Setting(["a"]))
    later = {"LIMIT": 20, "TAGS": Conditional(["a"], {"user is zoe": ["z"]})}
    config.update(later, apply_at=tomorrow())
    warnings = warnings_of(send(form_of(*later)(), LIMIT="5", TAGS="a\nb"))
    assert [warning.partition(" (")[0] for warning in warnings] == [
        "A scheduled change will replace this value of Limit",
        "A scheduled change will replace this value of TAGS",
    ]
    assert len(history.scheduled()) == 1


def test_space_around_a_secret_gets_a_warning():
    (warning,) = warnings_of(send(Form(), KEY="k "))
    assert "begins or ends with a space" in warning


def test_items_of_a_rule_are_not_quoted_in_a_warning(declare, admin_user):
    declare(IDS=Setting([1]))
    config.set("IDS", Conditional([1], {"staff": ["zoe"]}))
    assert "zoe" not in str(warnings_of(send(form_of("IDS")(), IDS="2"), admin_user))


def test_unknown_user_in_a_named_list_is_reported_to_those_who_see_users(
    declare, admin_user, django_user_model
):
    declare(TESTERS=Setting([], type=list[str], segment=True))
    config.set("LIMIT", Conditional(10, {"user listed in TESTERS": 20}))
    form_class = form_of("TESTERS")
    bob = django_user_model.objects.create_user("bob")
    unchecked = ["The usernames were not checked, because you may not view users."]
    assert warnings_of(send(form_class(), TESTERS="x"), bob) == unchecked
    assert warnings_of(send(form_class(), TESTERS="y"), "bob") == []
    assert warnings_of(send(form_class(), TESTERS="bob\nz"), admin_user) == [
        "“z” is not a known user on this node."
    ]
    assert config.context(user=bob).LIMIT == 20


def test_temporary_value_does_not_count_as_the_same_edit():
    tab = Form()
    config.set("LIMIT", 5, expires_at=tomorrow())
    assert "temporary value" in send(tab, LIMIT="5").errors["LIMIT"][0]


def test_scheduled_temporary_list_without_the_new_item_gets_a_warning(declare):
    declare(TAGS=Setting(["a"]))
    config.set("TAGS", ["a", "z"], apply_at=tomorrow(), expires_at=tomorrow() + 60)
    (warning,) = warnings_of(send(form_of("TAGS")(), TAGS="a\nb"))
    assert warning.startswith("A scheduled change will replace this value of TAGS")


def test_saved_form_does_not_hide_a_change_that_followed_at_once(monkeypatch):
    write = settings_form.write

    def write_and_be_overtaken(*arguments):
        outcome = write(*arguments)
        config.set("LIMIT", 20)
        return outcome

    monkeypatch.setattr(settings_form, "write", write_and_be_overtaken)
    form = send(Form(), LIMIT="5")
    saved(form)
    assert send(form).errors == {"LIMIT": CHANGED_TO_20}


def test_form_without_a_comment_field_takes_the_reason_from_save(declare, admin_user):
    declare(FEE=Setting(1, approval=True))
    form = send(form_of("FEE")(), FEE="2")
    form.fields.pop("comment", None)
    with pytest.raises(AwaitingApprovalError):
        form.save(user=admin_user, comment="Costs rose")


def test_clean_is_not_asked_about_half_of_an_edit():
    form = send(form_of("LIMIT", "MOST")(), LIMIT="150", MOST="2oo")
    assert list(form.errors) == ["MOST"]


@pytest.mark.parametrize(("earlier", "theirs"), [({"a": 1}, [1]), ([1], {"a": 1})])
def test_conflict_lists_items_only_between_two_lists(declare, earlier, theirs):
    declare(DATA=Setting(earlier, type="json"))
    tab = form_of("DATA")()
    config.set("DATA", theirs)
    (error,) = send(tab, DATA="[2]").errors["DATA"]
    assert error.startswith("This was changed to")


def test_decimal_places_can_be_corrected(declare):
    declare(PRICE=Setting(Decimal("5.5")))
    assert saved(send(form_of("PRICE")(), PRICE="5.50")) == ["PRICE"]
    assert str(config.PRICE) == "5.50"
