"""`raft_config import_waffle` in a project that used django-waffle."""

import pytest

FLAGS = """
from django.contrib.auth.models import Group, User
from waffle.models import Flag, Sample, Switch
flag = Flag.objects.create(name="new-checkout", staff=True, superusers=False,
                           languages="de, fr, xx",
                           authenticated=False, percent="12.5", note="Two steps", testing=True)
flag.groups.add(Group.objects.create(name="Beta, all"))
flag.users.add(User.objects.create(username="ann"), User.objects.create(username="bob"))
Switch.objects.create(name="CLOSED", active=True)
Sample.objects.create(name="profiling", percent="5.0")
Sample.objects.create(name="2fa", percent="100")
"""
VALUES = """
from django.contrib.auth.models import User
from raft_config import config
assert config.CLOSED is True
assert config.NEW_CHECKOUT is False
assert config.context(user=User.objects.get(username="bob")).NEW_CHECKOUT is True
assert config.context(user=User(pk=9, username="eve", is_staff=True)).NEW_CHECKOUT is True
assert config.FLAG_2FA is True
from django.test import RequestFactory
for chosen in (True, False) * 20:
    request = RequestFactory().get("/", HTTP_COOKIE=f"dwf_new-checkout={chosen}")
    assert config.context(request).NEW_CHECKOUT is chosen
"""
CONDITIONS = (
    "Added “language is one of de, fr and language is not de-ch”: true; added staff: true; "
    "added ann, bob: true; added “Beta, all”: true; "
    "added “waffle_cookie is new-checkout=True”: true; "
    "added “waffle_cookie is new-checkout=False”: false; added 12.5 %: true"
)


@pytest.mark.slow
def test_flags_switches_and_samples_become_settings_with_conditions(project):
    _, _, dry, copied, _, again = project(
        ["migrate", "--verbosity=0"],
        ["!", FLAGS],
        ["raft_config", "import_waffle", "--dry-run"],
        ["raft_config", "import_waffle"],
        ["!", VALUES],
        ["raft_config", "import_waffle"],
    )
    shown = dry.out.splitlines()
    assert f"NEW_CHECKOUT: {CONDITIONS}" in shown
    assert "CLOSED: false -> true" in shown
    assert any("testing mode is not copied" in line for line in shown)
    assert any(line.startswith("PROFILING: waffle decides again") for line in shown)
    assert "FLAG_2FA: in waffle its name is 2fa" in shown
    assert any(line.endswith("never chooses them: xx") for line in shown)
    assert "Copied 4 (index " in copied.out
    assert "Nothing to copy" in again.out


@pytest.mark.long
def test_what_is_not_declared_is_shown_as_lines_to_paste(project):
    _, _, found = project(
        ["migrate", "--verbosity=0"],
        ["!", FLAGS],
        ["raft_config", "import_waffle"],
        declared=False,
    )
    assert found.code == 1
    assert "\"NEW_CHECKOUT\": (False, 'Two steps')," in found.out


@pytest.mark.long
def test_rules_that_never_decide_in_waffle_are_left_out(project):
    change = "Flag.objects.update(authenticated=True); Sample.objects.update(percent=0)"
    *_, copied = project(
        ["migrate", "--verbosity=0"], ["!", FLAGS + change], ["raft_config", "import_waffle"]
    )
    assert copied.code == 0
    assert "added logged-in users: true; added ann, bob: true" in copied.out
    assert "staff" not in copied.out


@pytest.mark.long
def test_two_of_one_name_are_not_guessed(project):
    _, _, _, found = project(
        ["migrate", "--verbosity=0"],
        ["!", FLAGS],
        ["!", "from waffle.models import Flag; Flag.objects.create(name='closed')"],
        ["raft_config", "import_waffle"],
    )
    assert found.code == 1
    assert "CLOSED: cannot be copied: waffle has more than one of this name" in found.out
