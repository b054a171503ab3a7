"""docs/editing/approval.md runs from top to bottom."""

from django.contrib import admin
from django.contrib.auth.models import User

from raft_config import config
from raft_config.admin.posting.saving import SavingView
from raft_config.models import StoredValue

from ...project.test_docs import blocks, run
from ..cli.test_pages import Shell, require_same, sessions


def test_page_runs_from_top_to_bottom(bob, deploy):
    names, shell = {}, Shell(lambda _text: None)
    for where, language, text in blocks("docs/editing/approval.md"):
        if language == "python":
            run(where, text, names)
            deploy(names["RAFT_CONFIG"]["SETTINGS"])
            continue
        for command, expected in sessions("editing/approval.md"):
            require_same(command, expected, shell(command))
    assert config.PRICE == 15


def test_only_somebody_who_may_skip_an_approval_is_offered_that_and_only_where_one_is_needed(rf):
    def may_skip(user, name):
        request = rf.get("/")
        request.user = user
        return SavingView(admin.site.get_model_admin(StoredValue), request).review_requirements(
            [name]
        )[1]

    boss, editor = User.objects.create_superuser("boss"), User.objects.create_user("editor")
    assert [may_skip(boss, "PRICE"), may_skip(boss, "BANNER"), may_skip(editor, "PRICE")] == [
        True,
        False,
        False,
    ]
