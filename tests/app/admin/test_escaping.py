"""What people type stays text on the pages about plans, and a secret appears on none of them."""

from datetime import timedelta

import pytest
from django import forms
from django.utils import timezone

from raft_config import Conditional, Setting, config, history
from raft_config.schema import for_everybody

from .conftest import DIFF, EDIT, HISTORY, LIST, SCHEDULES, moment

MARKUP = "<kbd>'\"%(x)s{0}"
OWN_PAGE = f"{EDIT}?name=KEY"


def password_field():
    return forms.CharField(widget=forms.PasswordInput(render_value=True))


def pages_about_plans(editor, value):
    """The HTML of each page, for a sale that a shorter one interrupts."""
    now = timezone.now()
    first = config.set("KEY", value(1), comment=MARKUP)
    config.set("KEY", value(2))
    # From here on the values are plain, because no offer is made that would lose a rule.
    running = config.set("KEY", for_everybody(value(3)), expires_at=now + timedelta(hours=5))
    later = {"apply_at": now + timedelta(days=3), "expires_at": now + timedelta(days=9)}
    config.set("KEY", for_everybody(value(4)), **later)
    times = {"apply_at": moment(days=2), "expires_at": moment(days=6)}
    review = editor.send(OWN_PAGE, 200, KEY=f"{MARKUP} typed", **times)
    yield review
    yield editor.send_again(review, _offer=review.context["offers"][0].key, comment=MARKUP)
    planned = config.meta.index
    shorter = {"KEY": f"{MARKUP} flash", "expires_at": moment(hours=1), "comment": MARKUP}
    question = editor.send(OWN_PAGE, 200, **shorter)
    yield question
    yield editor.send_again(question, _offer="interrupt")
    assert len(history.scheduled()) == 3
    yield editor.get(f"{HISTORY}{planned}/revert/")
    verbs = [f"{running}/{verb}/" for verb in ("edit", "cancel", "end")]
    verbs += [f"{planned}/edit/", f"{planned}/cancel/", ""]
    urls = [LIST, OWN_PAGE, HISTORY, f"{DIFF}?from={first}", f"{HISTORY}{first}/restore/"]
    yield from map(editor.get, [*urls, *(SCHEDULES + verb for verb in verbs)])
    yield editor.send(f"{SCHEDULES}{running}/end/")
    config.set("KEY", value(5), apply_at=now + timedelta(days=12))
    around = {"apply_at": moment(days=11), "expires_at": moment(days=13)}
    yield editor.send(OWN_PAGE, 200, KEY=f"{MARKUP} cut short", **around)


@pytest.fixture
def declare(settings, update_raft_config):
    settings.TIME_ZONE = "UTC"

    def declare(**options):
        declared = {"KEY": Setting("none", **options)}
        update_raft_config(SETTINGS=declared)

    return declare


@pytest.mark.slow
@pytest.mark.parametrize("has_rules", [False, True])
def test_values_rules_labels_and_comments_are_escaped(editor, declare, has_rules):
    def value(number):
        text = f"{MARKUP} {number}"
        return Conditional(text, {f"user is <kbd>{number}": MARKUP}) if has_rules else text

    declare(label=MARKUP)
    for page in pages_about_plans(editor, value):
        html = page.content.decode()
        assert ("<kbd" in html, "&lt;kbd" in html) == (False, True), page.wsgi_request.path


@pytest.mark.parametrize("options", [{"secret": True}, {"type": password_field}])
def test_no_secret_is_shown_and_its_plan_has_the_typed_value(editor, declare, options):
    declare(**options)
    for page in pages_about_plans(editor, "plum-{}".format):
        html = page.content.decode()
        assert ("plum-" in html, "kbd&gt;&#x27;&quot;%(x)s{0} typed" in html) == (False, False)
    setting = Setting("none", **options)
    planned = [setting.decode(change.values["KEY"]) for change in history.scheduled()]
    assert planned[-2:] == [f"{MARKUP} typed", "plum-5"]
