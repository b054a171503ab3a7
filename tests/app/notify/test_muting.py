"""Production keeps sending wherever its database goes. A copy on staging is muted, and says so."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from django.contrib.auth.models import User
from django.core.management import call_command
from django.test import Client

from raft_config import config, metrics, status
from raft_config.cluster.operate import recovery
from raft_config.models import Node, StoredValue
from raft_config.node import copies
from raft_config.node.node import get_node
from raft_config.notify import muting
from raft_config.storage import database, rebuild

from ...support.html_forms import read_form
from ..cli.conftest import run
from .conftest import SETTINGS, codes, poll


@pytest.fixture(autouse=True)
def _production(settings):
    settings.ALLOWED_HOSTS = ["shop.example.com", "10.0.0.7", "testserver"]


@pytest.fixture
def move(monkeypatch):
    """Let the database be in another place, as a copied file or a restored dump is."""

    def move(place="another place"):
        for module in (muting, copies, database, rebuild):
            monkeypatch.setattr(module, "database_location", lambda _alias: place)

    return move


def become_staging(settings):
    settings.SECRET_KEY, settings.ALLOWED_HOSTS = (
        "of staging",
        ["staging.example.com", "testserver"],
    )


def gauge():
    return metrics.registry().get_sample_value("raft_config_notify_muted")


@pytest.mark.slow
def test_moved_database_keeps_sending_also_when_its_settings_change_afterwards(
    hook, move, settings
):
    config.set("LIMIT", 1)
    move()
    settings.ALLOWED_HOSTS = ["10.0.0.8", "shop.example.com"]  # on another machine
    poll()
    settings.SECRET_KEY = "a new one"
    config.set("LIMIT", 2)
    poll()
    assert (hook.values, codes(), gauge()) == ([1, 2], [], 0)
    assert status.is_copy()  # it may still be one, for the project's own precautions


def test_key_that_is_replaced_with_the_move_is_known_by_its_fallback(hook, move, settings):
    config.set("LIMIT", 1)
    move()
    settings.SECRET_KEY, settings.SECRET_KEY_FALLBACKS = "a new one", [settings.SECRET_KEY]
    poll()
    assert hook.values == [1]


@pytest.mark.slow
def test_site_is_noted_when_it_starts_because_it_may_move_before_any_change(hook, move):
    config.set("LIMIT", 1)
    poll()
    StoredValue.objects.filter(name=muting.SITES).delete()  # as an earlier release has left it
    poll()
    move()
    config.set("LIMIT", 2)
    poll()
    assert hook.values == [1, 2]


@pytest.mark.parametrize("differs", ["SECRET_KEY", "ALLOWED_HOSTS", "DEBUG", "targets"])
def test_copy_with_another_setting_is_muted(hook, move, settings, configure, differs):
    config.set("LIMIT", 1)
    move()
    if differs == "targets":
        configure(hook.target, {"MAIL": "staging@example.com"})
    else:
        others = {"SECRET_KEY": "of staging", "ALLOWED_HOSTS": ["a.example.com"], "DEBUG": True}
        setattr(settings, differs, others[differs])
    config.set("LIMIT", 2)
    poll()
    assert (hook.attempts, codes()) == ([], ["notify-muted"])


def test_copy_that_gets_the_place_which_production_has_left_is_muted(hook, move, settings):
    config.set("LIMIT", 1)
    former = Node.objects.get().home
    move()
    poll()
    move(former)
    settings.SECRET_KEY = "of staging"
    assert codes() == ["notify-muted"]


def test_clone_of_a_disk_is_muted_if_it_has_both_another_key_and_other_domains(hook, settings):
    config.set("LIMIT", 1)
    key, hosts = settings.SECRET_KEY, settings.ALLOWED_HOSTS
    become_staging(settings)
    assert codes() == ["notify-muted"]
    settings.SECRET_KEY = key
    assert codes() == []
    settings.SECRET_KEY, settings.ALLOWED_HOSTS = "a new one", [*hosts, "www.example.com"]
    assert codes() == []


@pytest.mark.slow
def test_muted_node_says_so_everywhere_until_it_is_unmuted(hook, move, settings, caplog):
    config.set("LIMIT", 1)
    move()
    become_staging(settings)
    poll()
    assert "it sends no notifications" in caplog.text
    tested = run("notify", "--test")
    assert (tested.code, tested.lines[0]) == (1, "hook: failed (muted)")
    assert "notify --unmute" in tested.out
    assert (run("notify", "--send").code, run(command="raft_doctor").code) == (6, 1)
    assert (hook.attempts, gauge()) == ([], 1)
    assert run("notify", "--unmute").code == 0
    poll()
    assert (hook.values, run(command="raft_doctor").code, gauge()) == ([1], 0, 0)


def test_answer_to_each_change_says_that_the_node_is_muted(hook, configure, settings, move, caplog):
    configure(hook.target, declared={**SETTINGS, "FEE": replace(SETTINGS["FEE"], approval=True)})
    browser, _bob = Client(), User.objects.create_superuser("bob")
    browser.force_login(User.objects.create_superuser("ada"))
    config.set("LIMIT", 1)
    assert "muted" not in run("set", "LIMIT=2").out + caplog.text
    move()
    settings.ALLOWED_HOSTS = ["testserver"]
    config.set("LIMIT", 3)
    assert caplog.text.count("This node is muted") == 1
    asked = run("set", "FEE=2", "--user=bob", "--comment=Contract", "--json").json
    written = browser.put("/api/settings/LIMIT/", {"value": 4}, "application/json").json()
    for answer in (asked, written):
        assert [consequence["kind"] for consequence in answer["consequences"]] == ["muted"]
    assert "This node is muted" in run("switch-off", "NEW_CART").out
    page = f"/admin/raft_config/storedvalue/requests/{asked['change_request']}/"
    form = read_form(browser.get(page).content.decode())
    declined = browser.post(page, {**form, "_answer": "declined"}, follow=True)
    assert declined.redirect_chain
    assert declined.content.count(b"This node is muted") == 1


def test_detached_copy_is_muted_even_with_the_settings_of_production(hook, move):
    config.set("LIMIT", 1)
    move()
    assert "notify --unmute" in run("--detach", "--confirm=detach", command="raft_recover").out
    config.set("LIMIT", 2)
    poll()
    assert (hook.attempts, codes()) == ([], ["notify-muted"])
    assert run("notify", "--unmute").code == 0
    poll()
    assert hook.values == [1, 2]


def test_record_of_the_sites_reveals_no_key_and_no_url(hook, settings):
    config.set("LIMIT", 1)
    (site,) = json.loads(StoredValue.objects.get(name=muting.SITES).text)
    assert site["domains"] == ["shop.example.com"]
    assert not any(secret in repr(site) for secret in (settings.SECRET_KEY, hook.url))


def test_database_of_an_earlier_release_learns_its_place_with_the_first_target(hook):
    get_node().tick()
    Node.objects.update(home="")
    config.set("LIMIT", 1)
    assert Node.objects.get().home != ""


@pytest.mark.slow
def test_container_with_another_name_and_folder_goes_on_sending(hook, update_raft_config, tmp_path):
    config.set("LIMIT", 1)
    (tmp_path / "new").mkdir()
    update_raft_config(NODE_ID="web-7f9c", VERSION_FILE=str(tmp_path / "new" / "version"))
    config.set("LIMIT", 2)
    poll()
    assert hook.values == [1, 2]


@pytest.fixture
def backup(hook, tmp_path, monkeypatch):
    """With a message that was sent, and one that waits."""
    monkeypatch.chdir(tmp_path)
    config.set("LIMIT", 1)
    poll()
    config.set("LIMIT", 2)
    assert run("kept", command="raft_backup").code == 0
    return "kept"


def test_restore_in_place_is_reported_and_later_changes_have_new_ids(hook, backup):
    for value in range(3, 9):
        config.set("LIMIT", value)
    poll()
    before, hook.taken = hook.taken, []
    assert run(backup, "--replace", "--confirm=replace a", command="raft_restore").code == 0
    config.set("LIMIT", 9)
    poll()
    repeated, restored, later = hook.taken
    assert (repeated, restored["type"], hook.values) == (before[1], "cluster.restored", [2, 9])
    assert later["data"]["index"] in [message["data"]["index"] for message in before]
    assert later["id"] not in [message["id"] for message in before]


@pytest.mark.slow
def test_backup_that_production_restores_on_a_new_machine_keeps_sending(
    hook, backup, move, settings
):
    call_command("flush", interactive=False)
    move()
    assert "mute" not in run(backup, "--yes", command="raft_restore").out
    poll()
    settings.SECRET_KEY = "a new one"
    config.set("LIMIT", 3)
    poll()
    assert hook.values == [1, 2, 3]


@pytest.mark.slow
@pytest.mark.parametrize("way", ["restore", "detach"])
def test_copy_is_muted_before_its_new_log_is_applied(
    *, hook, backup, move, settings, monkeypatch, way
):
    """A running process of the site may look between the command's commit and its first tick."""
    announce = recovery._announce

    def look_first(*arguments):
        assert muting.is_muted(get_node())
        poll()
        announce(*arguments)

    monkeypatch.setattr(recovery, "_announce", look_first)
    move()
    if way == "restore":
        call_command("flush", interactive=False)
        settings.SECRET_KEY = "of staging"
        assert run(backup, "--yes", command="raft_restore").code == 0
    else:
        assert run("--detach", "--confirm=detach", command="raft_recover").code == 0
    config.set("LIMIT", 3)
    poll()
    assert (hook.values, codes()) == ([1], ["notify-muted"])
    assert run(command="raft_verify").code == 0


@pytest.mark.slow
def test_backup_that_staging_restores_waits_for_an_operator(hook, backup, move, settings):
    call_command("flush", interactive=False)
    move()
    settings.SECRET_KEY = "of staging"
    assert "notify --unmute" in run(backup, "--yes", command="raft_restore").out
    config.set("LIMIT", 3)
    poll()
    assert hook.values == [1]
    assert run("notify", "--unmute").code == 0
    poll()
    assert hook.values == [1, 2, 3]
