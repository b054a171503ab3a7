"""The cluster page of a cluster of one, and what an operator may do from it."""

from __future__ import annotations

import re
from datetime import timedelta
from unittest.mock import Mock

import pytest
from django.utils import timezone

from raft_config import config
from raft_config.admin.cluster import charts
from raft_config.admin.cluster.headlines import with_commands
from raft_config.admin.cluster.operations import ACTIONS
from raft_config.cluster.operate import operations
from raft_config.cluster.operate.plans import OperationPlan
from raft_config.cluster.report.overview import ClusterOverview
from raft_config.exceptions import ConflictError, MembershipError, NotLeaderError, UnavailableError
from raft_config.models import Event, Sample
from raft_config.node.node import get_node
from raft_config.schema import MASK, Setting
from raft_config.state_machine import Command
from raft_config.storage.journal_tables import SAMPLE_SECONDS
from raft_config.writing.sending import delivery

from .conftest import SETTINGS, markup_of, text_of

CLUSTER = "/admin/raft_config/node/"
PICTURE = f"{CLUSTER}picture/"
SLUGS = ("transfer", "add", "promote", "remove", "set-url", "snapshot", "drain", "undrain")


@pytest.fixture
def plans(monkeypatch):
    """What `operations` answers, and what it was asked to do."""

    class Plans:
        plan = OperationPlan("The quorum stays.")
        error = None
        done = ()

        def asked(self, operation):
            return self.plan

        def performed(self, operation):
            if self.error:
                raise self.error
            self.done = (*self.done, operation)
            return OperationPlan("The quorum stays: 3 are up.", index=7)

    found = Plans()
    monkeypatch.setattr(operations, "plan", found.asked)
    monkeypatch.setattr(operations, "perform", found.performed)
    return found


def test_single_site_says_that_all_is_well_and_folds_the_rest_away(editor, node):
    node.run_for(0.01)
    shown, _summary, text = editor.text(CLUSTER).partition("Technical details")
    assert "This site runs alone, and its settings can be changed. All is well." in shown
    assert not re.search("(?i)cluster|node|leader|member|term", shown)
    assert "Node node leads term 1, for 0" in text
    assert "Node node leads term 1." in text
    assert "members: node" in text


def test_page_has_no_style_and_no_script_of_its_own(editor):
    """What a strict Content-Security-Policy refuses."""
    markup = markup_of(editor.get(CLUSTER))
    body = markup[markup.index('id="content-main"') :]
    for word in ("style=", "<style", "onclick", "<script>"):
        assert word not in body


def test_picture_is_the_part_that_refreshes_and_is_never_kept(editor):
    response = editor.get(PICTURE)
    assert "no-store" in response.headers["Cache-Control"]
    assert "<html" not in markup_of(response)
    assert "<desc" in markup_of(response)


def test_end_of_the_log_is_readable_and_tells_no_secret(editor, set_raft_config):
    secret = Setting("", secret=True)
    set_raft_config(
        SETTINGS={**SETTINGS, "KEY": secret},
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )
    config.update({"KEY": "hunter2", "LIMIT": 77}, user="bob")
    text = editor.text(CLUSTER)
    assert f"KEY = {MASK}, LIMIT = 77 (bob)" in text
    assert "hunter2" not in text


def test_end_of_the_log_shows_as_made_only_what_was_made(editor):
    start = timezone.now() + timedelta(days=1)
    config.set("LIMIT", 71, user="bob", apply_at=start)
    config.set("LOOSE", 72, user="bob", expires_at=start)
    config.set("LIMIT", 73, user="bob")
    late = Command("late", {"LIMIT": SETTINGS["LIMIT"].encode(74)}, expected={"LIMIT": 0})
    with pytest.raises(ConflictError):
        delivery.send(late, None)
    text = editor.text(CLUSTER)
    assert "scheduled for later: LIMIT = 71 (bob)" in text
    assert "temporarily: LOOSE = 72 (bob)" in text
    assert re.findall(r"(\w+ = \d+) (?:\(bob\) )?had no effect", text) == ["LIMIT = 74"]


def test_end_of_the_log_hides_what_the_reader_may_not_see(staff, elsewhere):
    elsewhere(LIMIT=7654321)
    text = staff("view_node").text(CLUSTER)
    assert "7654321" not in text
    assert "1 other setting" in text


def test_only_an_operator_is_offered_actions(staff, editor):
    assert "Add a learner" in editor.text(CLUSTER)
    assert "Add a learner" not in staff("view_node").text(CLUSTER)


def test_only_the_tables_that_the_reader_may_view_are_linked(staff):
    page = staff("view_node", "view_logentry").get(PICTURE)
    assert [url for _name, url in page.context["tables"]] == ["/admin/raft_config/logentry/"]


def test_only_node_is_neither_called_undriven_nor_offered_to_be_replaced(editor, monkeypatch):
    """It leads and commits without a driver; there is nobody to hand over to."""
    actions = ("Transfer leadership", "Drain node", "Remove node")
    text = editor.text(CLUSTER)
    assert "needs no driver" in text
    assert [phrase for phrase in ("not driven", *actions) if phrase in text] == []
    get_node().lead_if_alone()
    monkeypatch.setattr(ClusterOverview, "is_alone", False)
    text = editor.text(CLUSTER)
    assert [phrase for phrase in ("not driven", *actions) if phrase not in text] == []


def test_only_an_operator_may_act(staff, plans):
    reader = staff("view_node", "change_storedvalue")
    operator = staff("operate_cluster", name="op")
    operator.get(CLUSTER)
    for slug in SLUGS:
        address = f"{CLUSTER}{slug}/?node_id=b&address=http://b/raft"
        reader.get(address, 403)
        reader.post(address, {}, 403)
        operator.get(address)
    assert plans.done == ()


@pytest.mark.parametrize("slug", SLUGS)
def test_plan_is_shown_first_and_confirming_does_it_in_the_name_of_who_asked(editor, plans, slug):
    page = editor.get(f"{CLUSTER}{slug}/?node_id=b&address=http://b/raft/")
    assert "The quorum stays." in text_of(page)
    assert plans.done == ()
    response = editor.send_again(page)
    (done,) = plans.done
    assert (done.name, done.node_id) == (slug.replace("-", "_"), "b")
    assert done.address == "http://b/raft"
    assert done.promote is (slug != "add")
    caption = text_of(response)
    assert str(ACTIONS[slug].done) % {"node": "b"} in caption
    assert "3 are up" not in caption  # the picture below counts them again
    assert done.user == "admin"


def test_plan_that_has_changed_is_shown_before_it_is_performed(editor, plans):
    page = editor.get(f"{CLUSTER}remove/?node_id=b")
    plans.plan = OperationPlan("If one more voter fails then, no change can be made.")

    new_page = editor.send_again(page, 409)

    assert "If one more voter fails" in text_of(new_page)
    assert plans.done == ()
    editor.send_again(new_page)
    assert len(plans.done) == 1


def test_form_that_comes_back_from_a_login_only_shows_the_plan_again(editor, plans):
    page = editor.post(f"{CLUSTER}remove/?node_id=b", {"_edit": "1"}, 200)
    assert ("The quorum stays." in text_of(page), plans.done) == (True, ())


def test_what_would_lose_the_quorum_is_refused_and_has_no_button(editor, plans):
    plans.plan = OperationPlan("Node b is removed.", "That is too few: bring nodes back first.")
    response = editor.get(f"{CLUSTER}remove/?node_id=b")
    assert "Refused. That is too few: bring nodes back first." in text_of(response)
    assert "is removed" not in text_of(response)
    assert 'value="Remove it"' not in markup_of(response)


def test_preview_without_a_leader_reports_no_unknown_outcome(editor, monkeypatch):
    monkeypatch.setattr(operations, "plan", Mock(side_effect=NotLeaderError(None, 3)))
    text = text_of(editor.get(f"{CLUSTER}remove/?node_id=b", 503))
    assert "Nothing was changed. No leader is known in term 3." in text
    assert "outcome" not in text


def test_what_is_so_already_has_no_button(editor, plans):
    plans.plan = OperationPlan("Node b leads already.", is_done=True)
    response = editor.get(f"{CLUSTER}transfer/?node_id=b")
    assert "Node b leads already." in text_of(response)
    assert 'value="Transfer"' not in markup_of(response)


@pytest.mark.parametrize(
    ("error", "status", "says"),
    [
        (MembershipError("Refused: too few."), 409, "Nothing was changed. Refused: too few."),
        (UnavailableError("No majority."), 503, "its outcome is unknown. No majority."),
    ],
)
def test_failure_is_reported_and_audited(editor, plans, error, status, says):
    address = f"{CLUSTER}transfer/?node_id=b"
    form = editor.form(address)
    plans.error = error
    assert says in text_of(editor.post(address, form, status))
    assert str(error) in Event.objects.get(kind="operator").detail


def test_learner_is_asked_for_by_id_and_address(editor, plans):
    response = editor.get(f"{CLUSTER}add/")
    assert 'name="node_id"' in markup_of(response)
    assert 'name="address"' in markup_of(response)
    assert 'value="Add it"' not in markup_of(response)


def test_real_snapshot_is_taken_from_the_page(editor, node):
    editor.send(f"{CLUSTER}snapshot/?node_id=node")
    assert get_node().state.snapshot_index > 0
    text = editor.text(CLUSTER)
    assert "A snapshot was taken, through index" in text
    (event,) = Event.objects.filter(kind="operator")
    assert f"{event.detail} (admin)" in text


# -- drawing


def sample(slot, **values):
    return Sample(slot=slot, at=slot * SAMPLE_SECONDS, **values)


def test_graph_breaks_where_nothing_is_known():
    samples = [sample(number, term=1, commit_index=number) for number in (1, 2, 3, 20, 21)]
    by_name = {graph.name: graph for graph in charts.graphs(samples, 220.0)}
    assert len(by_name["lag"].lines) == 2
    assert len(by_name["commits"].lines) == 2


def test_graphs_tell_the_newest_and_the_highest():
    samples = [
        sample(1, term=1, commit_index=10, writes=2, write_seconds=0.4, slowest_seconds=0.3),
        sample(2, term=1, commit_index=60, lag_entries=9),
        sample(3, term=4, commit_index=70, writes=1, write_seconds=0.05, slowest_seconds=0.05),
    ]
    found = {graph.name: graph.caption for graph in charts.graphs(samples, 40.0)}
    assert found == {
        "latency": "now 50 ms, at most 300 ms",
        "commits": "now 1, at most 5",
        "lag": "now 0, at most 9",
        "elections": "3 in the last hour",
    }


def test_graphs_tell_large_numbers_without_a_power_of_ten():
    slow = {"writes": 1, "write_seconds": 4.98, "slowest_seconds": 12.34}
    samples = [sample(1, commit_index=1), sample(2, commit_index=12_341, **slow)]
    found = {graph.name: graph.caption for graph in charts.graphs(samples, 40.0)}
    assert found["latency"] == "now 4980 ms, at most 12340 ms"
    assert found["commits"] == "now 1234, at most 1234"


def test_graphs_skip_a_sample_that_has_only_writes():
    samples = [
        sample(1, term=3, commit_index=10),
        sample(2, writes=1, write_seconds=0.1),
        sample(3, term=3, commit_index=15),
    ]
    found = {graph.name: graph.caption for graph in charts.graphs(samples, 40.0)}
    assert found["commits"] == "now 0.25, at most 0.25"
    assert found["elections"] == "0 in the last hour"


def test_graphs_count_elections_before_the_first_commit():
    samples = [sample(1, term=1), sample(2, term=3)]
    found = {graph.name: graph.caption for graph in charts.graphs(samples, 40.0)}
    assert found["elections"] == "2 in the last hour"


def test_graph_of_a_single_sample_is_a_short_line_at_the_top():
    only = sample(1, term=1, lag_entries=4)
    half_an_hour_later = only.at + 1800
    found = {graph.name: graph.lines for graph in charts.graphs([only], half_an_hour_later)}
    assert found["lag"] == ("M149.0 6.0 L151.0 6.0",)


def test_graph_without_samples_is_empty():
    found = {graph.name: (graph.lines, graph.caption) for graph in charts.graphs([], 40.0)}
    assert found["lag"] == found["latency"] == ((), "none yet")
    assert found["elections"] == ((), "0 in the last hour")


def test_commands_in_a_warning_stand_out_and_nothing_else_is_markup():
    assert with_commands("<b>: run `manage.py raft_node`") == (
        "&lt;b&gt;: run <code>manage.py raft_node</code>"
    )
