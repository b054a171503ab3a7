"""What a node declares does not fit what is stored, or what somebody wants to change."""

from __future__ import annotations

import secrets

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .network import await_health, see
from .operator import REAL_NODES, Operator, await_finding, edit_settings
from .user import PATIENT, await_stored, change, deploy, piped, read, refused, show, stored

pytestmark = REAL_NODES


def declaring(**settings: str) -> str:
    return "\n".join(
        f'RAFT_CONFIG["SETTINGS"]["{name}"] = Setting({arguments})'
        for name, arguments in settings.items()
    )


@pytest.mark.follows("An [environment variable]")
def test_setting_can_be_changed_after_its_variable_is_removed(
    alone: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DEMO_SUPPORT_EMAIL", "nobody")
    alone.deploy("a")
    assert read(alone, "SUPPORT_EMAIL") == "help@example.com"
    assert "DEMO_SUPPORT_EMAIL is not used for the setting" in alone.events("a")

    monkeypatch.setenv("DEMO_SUPPORT_EMAIL", "node@example.com")
    alone.deploy("a")
    assert read(alone, "SUPPORT_EMAIL") == "node@example.com"
    words = ("set", "SUPPORT_EMAIL=all@example.com")
    assert "is decided by the environment variable DEMO_SUPPORT_EMAIL" in refused(alone, *words)

    monkeypatch.delenv("DEMO_SUPPORT_EMAIL")
    alone.deploy("a")
    change(alone, *words)
    assert (read(alone, "SUPPORT_EMAIL"), read(alone, "SHOP_NAME")) == ("all@example.com", "old")


@pytest.mark.follows("The name is not declared", "`stale` found values")
def test_setting_is_declared_before_its_use_and_pruned_after_it(alone: Cluster) -> None:
    words = ("set", "PAGE_SIZE=30", "MOTTO=Fresh")
    assert "There is no setting PAGE_SIZE." in refused(alone, *words)
    assert "PAGE_SIZE" not in show(alone, "list")
    deploy(alone, "a", declaring(PAGE_SIZE="10", MOTTO="''"))
    change(alone, *words)

    deploy(alone, "a", declaring(PER_PAGE="10, renamed_from=('PAGE_SIZE',)"))
    assert refused(alone, "stale") == (
        'MOTTO: no longer declared: "Fresh" PAGE_SIZE: the former name of PER_PAGE: 30'
    )
    change(alone, "stale", "--prune")
    assert show(alone, "stale") == "Nothing is stale"
    assert stored(alone) == {"SHOP_NAME": "old", "PER_PAGE": 30}


@pytest.mark.follows("unreadable-rules")
def test_skipped_rule_applies_again_with_the_release_that_stored_it(alone: Cluster) -> None:
    def release(members: str) -> str:
        return "import enum\n" + declaring(SIZE=f"enum.IntEnum('Size', '{members}').S")

    deploy(alone, "a", release("S M L"))
    change(alone, "set", "SIZE=2", "--when", "node is a", "3")
    deploy(alone, "a", release("S M"))
    assert read(alone, "SIZE") == 2
    assert "“node is a” is skipped" in await_finding(alone, "a", "unreadable-rules")["text"]
    deploy(alone, "a", release("S M L"))
    assert read(alone, "SIZE") == 3
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("A stored value does not fit", "unreadable-value")
def test_value_of_an_earlier_type_is_set_again(alone: Cluster) -> None:
    change(alone, "set", "BANNER=Bread")
    change(alone, "set", "BANNER=Cake")
    deploy(alone, "a", declaring(BANNER="[]"))
    assert read(alone, "BANNER") == []
    assert "BANNER has its default" in await_finding(alone, "a", "unreadable-value")["text"]
    assert "its default is used" in alone.events("a")
    assert "cannot be set again" in refused(alone, "revert", show(alone, "history").split()[0])
    change(alone, "set", 'BANNER=["Cake"]')
    assert (read(alone, "BANNER"), read(alone, "SHOP_NAME")) == (["Cake"], "old")
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("missing-names")
def test_rule_is_corrected_after_its_group_was_renamed(alone: Cluster) -> None:
    groups = "from django.contrib.auth.models import Group; Group.objects.%s(name=%r)"
    alone.do("a", "shell", "-c", groups % ("create", "Early"))
    change(alone, "set", "BANNER", "Bread", "--when", "group is Early", "Cake")
    alone.do("a", "shell", "-c", groups % ("filter(name='Early').update", "Beta"))
    assert "“Early”" in await_finding(alone, "a", "missing-names")["text"]
    change(alone, "set", "BANNER", "Bread", "--when", "group is Beta", "Cake")
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("doubtful-items")
def test_wildcard_is_removed_from_a_named_list(alone: Cluster) -> None:
    deploy(alone, "a", declaring(BLOCKED="[], type=list[str], segment=True"))
    change(alone, "add", "BLOCKED", "*@spam.example", "bot@spam.example")
    assert '"*@spam.example"' in await_finding(alone, "a", "doubtful-items")["text"]
    change(alone, "remove", "BLOCKED", "*@spam.example")
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("unfit-list")
def test_list_gets_the_approval_that_its_flag_has_gained(alone: Cluster) -> None:
    testers = "[], type=list[str], segment=True"
    deploy(alone, "a", declaring(CHAT="False", TESTERS=testers))
    change(alone, "set", "CHAT", "off", "--when", "user listed in TESTERS", "on")
    deploy(alone, "a", declaring(CHAT="False, approval=True", TESTERS=testers))
    assert "approval=True too" in await_finding(alone, "a", "unfit-list")["text"]
    deploy(alone, "a", declaring(CHAT="False, approval=True", TESTERS=f"{testers}, approval=True"))
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("permission-without-group")
def test_editors_get_the_permission_of_a_renamed_group(alone: Cluster) -> None:
    def grant_only(codename: str) -> None:
        script = (
            "from django.contrib.auth.models import Group, Permission; "
            "editors, _ = Group.objects.get_or_create(name='Editors'); "
            f"editors.permissions.set([Permission.objects.get(codename={codename!r})])"
        )
        alone.do("a", "migrate")
        alone.do("a", "shell", "-c", script)

    deploy(alone, "a", declaring(FEE="5, group='Fees'"))
    grant_only("change_group_fees")
    deploy(alone, "a", declaring(FEE="5, group='Money'"))
    assert "change_group_fees" in await_finding(alone, "a", "permission-without-group")["text"]
    grant_only("change_group_money")
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("unreadable-schedule")
def test_scheduled_value_of_an_earlier_type_is_scheduled_again(alone: Cluster) -> None:
    change(alone, "set", "BANNER=Cake", "--apply-at", "+1d")
    deploy(alone, "a", declaring(BANNER="[]"))
    remedy = await_finding(alone, "a", "unreadable-schedule")["remedy"]
    change(alone, "set", 'BANNER=["Cake"]', "--apply-at", "+1d")
    change(alone, *remedy.split("`")[1].split()[2:])
    assert show(alone, "schedule").count("BANNER = ") == 1
    wait_for(Operator(alone).is_healthy)


@pytest.mark.follows("A [secret]", "other-keys", "key-missing")
def test_secret_is_read_with_the_same_keys_or_set_again(nodes: Cluster) -> None:
    another_key = f'RAFT_CONFIG["ENCRYPTION_KEYS"] = ["{secrets.token_urlsafe(32)}"]'
    words = ("raft_config", "set", "CARD_KEY", "-", *PATIENT)
    assert piped(nodes, "first", *words)[0] == 0
    await_stored(nodes, **stored(nodes))
    deploy(nodes, "c", another_key)
    value_of = f"{read.__module__}.value_of"
    answer = nodes.agents["c"].ask(call=value_of, arguments={"name": "CARD_KEY"})
    assert answer["error"].startswith("UnavailableError: CARD_KEY cannot be read")
    assert "is encrypted with a key that is not among" in nodes.events("c")
    see(nodes, "a", "other-keys", "node c")
    see(nodes, "a", "key-missing", "Node c")
    assert "that these nodes lack: c." in piped(nodes, "refused", *words)[1]
    deploy(nodes, "c", "")
    assert read(nodes, "CARD_KEY", on="c") == "first"
    await_health(nodes, "old")

    deploy(nodes, "abc", another_key)  # the first key is lost
    assert "skipped, set it again" in change(nodes, "reencrypt")
    assert piped(nodes, "second", *words)[0] == 0
    await_stored(nodes, SHOP_NAME="old", CARD_KEY=stored(nodes)["CARD_KEY"])
    wait_for(lambda: {read(nodes, "CARD_KEY", on=node_id) for node_id in "abc"} == {"second"})


@pytest.mark.follows("A [secret]", "The file to import is not in a")
def test_secrets_and_yaml_work_once_their_extras_are_installed(alone: Cluster) -> None:
    """The node's settings hide a package, in place of an environment without it."""
    words = ("raft_config", "set", "CARD_KEY", "-")
    edit_settings(alone, "a", "import sys; sys.modules['cryptography'] = None")
    assert "pip install 'raft_config[secrets]'" in piped(alone, "key", *words)[1]
    edit_settings(alone, "a", "import sys; sys.modules['yaml'] = None")
    assert piped(alone, "key", *words)[0] == 0

    (alone.cluster.node("a").folder / "shop.yaml").write_text("GOODS_SHOWN: 8")
    assert "file can be read once" in refused(alone, "import", "shop.yaml")
    edit_settings(alone, "a", "")
    assert "-> 8" in show(alone, "import", "shop.yaml", "--dry-run")
    change(alone, "import", "shop.yaml")
    assert (read(alone, "CARD_KEY"), read(alone, "GOODS_SHOWN")) == ("key", 8)
