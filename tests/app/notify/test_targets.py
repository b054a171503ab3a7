"""The entries of NOTIFY. A wrong one is reported, and stops nothing else."""

from __future__ import annotations

import pytest
from django.views.debug import SafeExceptionReporterFilter

from raft_config import config, metrics
from raft_config.checks import check_declarations
from raft_config.conf import get_config
from raft_config.conf.targets import KINDS
from raft_config.notify.channels import CHANNELS

from ..cli.conftest import run
from .conftest import SETTINGS, codes, send
from .receivers import TOKEN

URL = f"https://example.com/{TOKEN}"


@pytest.mark.parametrize(
    ("given", "problem"),
    [
        (URL, "must be a list of dicts"),
        ([{}], "exactly one of"),
        ([{"SLACK": URL, "MAIL": "a@example.com"}], "exactly one of"),
        ([{"SLACK": URL, "GROUP": "Shop"}], "Did you mean 'GROUPS'?"),
        ([{"SLACK": URL, "GROUPS": []}], "GROUPS must be a string"),
        ([{"SLACK": URL, "NAME": "a b"}], "NAME must be"),
        ([{"SLACK": f"{URL}\n"}], "must be a URL"),
        ([{"SLACK": f"file:///{TOKEN}"}], "must be a URL"),
        ([{"SLACK": f"https://example.com:{TOKEN}/"}], "must be a URL"),
        ([{"SLACK": ""}], "SLACK is empty"),
        ([{"SLAK": URL}], "exactly one of"),
        ({"SLACK": URL}, "must be a list of dicts"),
        ([{"SLACK": URL, "HEADERS": [TOKEN]}], "HEADERS must be a dict"),
        ([{"SLACK": URL, "HEADERS": {"X-Key": f"{TOKEN}\n"}}], "one line of ASCII"),
        ([{"SLACK": URL, "HEADERS": {"webhook-id": TOKEN}}], "cannot replace"),
        ([{"SLACK": "https://ada@example.com", "HEADERS": {"authorization": TOKEN}}], "has both"),
        ([{"MAIL": "Ops <ops@example.com>, Dev <dev@example.com>"}], "not a mail address"),
        ([{"MAIL": "ops@example.com, Dev <dev@example.com>"}], "not a mail address"),
        ([{"MAIL": "Ops\nBcc: <ops@example.com>"}], "not a mail address"),
        ([{"SLACK": None}], "SLACK is empty"),
        ([{"SLACK": URL}, {"SLACK": URL}], "a NAME of its own"),
        ([{"WEBHOOK": URL}], "SECRET must be a string"),
        ([{"WEBHOOK": URL, "SECRET": TOKEN}], "openssl rand"),
        ([{"WEBHOOK": URL, "SECRET": "c2hvcnQ="}], "at least 24 bytes"),
        ([{"MAIL": ["team"]}], "not a mail address"),
        ([{"CALL": None}], "CALL must be a callable"),
        ([{"CALL": print, "SECERT": (TOKEN,)}], "wrong key 'SECERT'"),
    ],
)
def test_wrong_target_is_reported_without_repeating_its_url(set_raft_config, given, problem):
    set_raft_config(NOTIFY=given)
    (warning,) = check_declarations()
    assert (problem in warning.msg, TOKEN in warning.msg) == (True, False), warning.msg
    assert (warning.id, warning.is_serious()) == ("raft_config.W047", False)
    if not isinstance(given, str):
        assert TOKEN not in repr(SafeExceptionReporterFilter().get_safe_settings())


def test_empty_url_stops_neither_the_site_nor_another_target(hook, configure, caplog):
    configure({"SLACK": ""}, hook.target)
    config.set("LIMIT", config.LIMIT + 1)
    send()
    assert (hook.values, codes()) == ([21], ["notify-wrong"])
    assert 'Entry 1 of RAFT_CONFIG["NOTIFY"] is left out: SLACK is empty' in caplog.text
    failing = {"target": "(wrong entry)"}
    assert metrics.registry().get_sample_value("raft_config_notify_failing", failing) == 1
    for ended in (run("notify", "--test"), run(command="raft_doctor")):
        assert (ended.code, "SLACK is empty" in ended.out) == (1, True)


def test_mistake_is_logged_once_although_a_filter_reads_the_configuration(set_raft_config, caplog):
    with caplog.filtering(lambda _record: get_config()):
        set_raft_config(NOTIFY=[{"SLACK": ""}])
        assert get_config().notify == ()
    assert caplog.text.count("SLACK is empty") == 1


def test_password_or_name_in_an_address_makes_no_new_target(set_raft_config):
    def names(url, mail):
        set_raft_config(NOTIFY=[{"SLACK": url}, {"MAIL": mail}])
        return [target.name for target in get_config().notify]

    plain = names("https://example.com/a", "ops@example.com")
    assert names("https://ada:secret@example.com/a", "Ops <ops@example.com>") == plain
    assert len(plain) == 2


def test_each_kind_has_a_channel():
    assert KINDS.keys() == CHANNELS.keys()


def test_check_finds_a_target_that_would_miss_its_messages(set_raft_config, update_raft_config):
    targets = [{"CALL": "shop.nowhere"}, {"SLACK": URL, "GROUPS": ["Shop", "Payments"]}]
    set_raft_config(SETTINGS={"FEE": SETTINGS["FEE"], "N": SETTINGS["NOTE"]})
    update_raft_config(NOTIFY=targets)
    call, group = check_declarations()
    assert (call.id, "'shop.nowhere'" in call.msg) == ("raft_config.W047", True)
    assert (group.id, group.hint) == ("raft_config.W047", "Did you mean 'Payment'?")
