"""What `migrate` gives a new project."""

from django.contrib.auth.models import Permission
from django.db.migrations.loader import MigrationLoader


def test_new_project_takes_a_short_cut_to_the_same_models_as_an_old_one():
    squashed, stepwise = MigrationLoader(None), MigrationLoader(None, replace_migrations=False)
    (step,) = squashed.graph.root_nodes("raft_config")
    last = squashed.graph.nodes[step].replaces[-1]
    assert squashed.project_state(step).models == stepwise.project_state(last).models


def test_new_project_gets_only_the_permissions_that_a_page_checks(db):
    found = Permission.objects.filter(content_type__app_label="raft_config")
    assert {*found.exclude(codename__contains="_group_").values_list("codename", flat=True)} == {
        *("view_storedvalue", "change_storedvalue", "view_node", "operate_cluster"),
        *("view_logentry", "view_member", "view_snapshot", "view_answeredrequest"),
    }
