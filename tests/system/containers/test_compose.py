"""examples/Dockerfile and examples/compose.yaml on Docker, judged as in tests/system/faults."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.system.faults.registry import Fault
from tests.system.faults.run import make_run
from tests.system.faults.sessions import direct_session
from tests.system.installed.site import ROOT, blocks, eventually

from .daemon import Docker
from .events import EVENTS
from .project import PAGE, PRIVATE_FILES
from .services import EXAMPLE, Services, running
from .writers import CHANGES, Load, make_changes

pytestmark = [pytest.mark.e2e, pytest.mark.long]

SYNC_WORKERS = {" --threads 20": ""}
GUNICORN_FOR_PEERS = "python -m gunicorn mysite.wsgi --bind 0.0.0.0:9000 --workers 2"
SECOND_WEB_SERVER = {
    "a=http://a:8000/": "a=http://a:9000/",
    "b=http://b:8000/": "b=http://b:9000/",
    "c=http://c:8000/": "c=http://c:9000/",
    "exec python": f"({GUNICORN_FOR_PEERS} &) && exec python",
}
PRINT_WARNINGS_OF_THE_PAGE = """
from raft_config.cluster.report import overview
print(overview.read().warnings)
"""


def changed_example(folder: Path, replacements: dict[str, str]) -> Path:
    text = EXAMPLE.read_text()
    for old, new in replacements.items():
        assert text.count(old) == 1
        text = text.replace(old, new)
    file = folder / EXAMPLE.name
    file.write_text(text)
    return file


def require_all_saved_and_served(load: Load) -> None:
    assert load.violations == []
    assert load.statuses == {200: CHANGES}
    assert load.pages_served > 0
    assert load.pages_unanswered == 0


def test_image_serves_its_static_files_and_does_not_run_as_root(services: Services) -> None:
    user_id = services.compose("exec", "a", "python", "-c", "import os; print(os.getuid())")
    assert user_id == "1000\n"
    folder = ROOT / "raft_config/static"
    script = min(folder.rglob("*.js"))
    url = f"{services.site_url('a')}static/{script.relative_to(folder)}"
    with direct_session(None) as session:
        assert session.get(url, timeout=30).content == script.read_bytes()


def test_image_can_use_postgresql_and_has_no_private_files(services: Services) -> None:
    def run_python(code: str) -> str:
        return services.compose("exec", "a", "python", "-c", code)

    assert run_python("import psycopg; print(psycopg.pq.__impl__)") == "binary\n"
    names = ("manage.py", *PRIVATE_FILES)
    assert run_python(f"import os; print(*filter(os.path.exists, {names}))") == "manage.py\n"


@pytest.mark.parametrize("event", EVENTS, ids=lambda event: event.name)
def test_nothing_is_lost_and_all_agree_after(services: Services, event: Fault) -> None:
    run = make_run(services, event)
    assert not run.violations, str(run)  # pytest shortens any message that is not a string


def test_only_a_container_that_accepts_connections_is_called_reachable(services: Services) -> None:
    """The daemon has no name server to ask, so the look-up of a stopped container hangs."""
    services.compose("pause", "b")
    assert "Node b can be reached, but" in services.manage("a", "raft_doctor")
    services.compose("unpause", "b")
    services.compose("stop", "b")
    assert "Node b cannot be reached." in services.manage("a", "raft_status")
    assert "Node b cannot be reached." in services.manage("a", "raft_doctor")

    def page_says_that_it_does_not_answer() -> bool:
        warnings = services.manage("a", "shell", "--command", PRINT_WARNINGS_OF_THE_PAGE)
        assert "can be reached, but" not in warnings
        return "Node b does not answer." in warnings

    eventually(page_says_that_it_does_not_answer, "The cluster page still counts on node b.")


def test_backup_leaves_the_container_and_is_restored_on_each_node(services: Services) -> None:
    back_up, restore = blocks(PAGE, "Back up and restore a container", "console")
    services.manage("b", "raft_config", "set", "BANNER=Grüezi")
    services.follow(back_up)
    assert "Set (index" in services.manage("b", "raft_config", "set", "BANNER=mistake")

    services.follow(restore)

    def banners() -> set[str]:
        return {services.manage(node, "raft_config", "get", "BANNER") for node in services.node_ids}

    services.wait_until_healthy()
    eventually(lambda: banners() == {"Grüezi\n"}, "A node lacks the restored value.")
    for node_id in services.node_ids:
        check = "python manage.py raft_backup --check /data/*.backup"
        assert "is intact" in services.compose("exec", node_id, "sh", "-c", check)


def test_fifty_writers_save_every_change(services: Services) -> None:
    require_all_saved_and_served(make_changes(services, writers=50))


def test_without_threads_changes_time_out_but_none_is_lost(docker: Docker, tmp_path: Path) -> None:
    with running(docker, changed_example(tmp_path, SYNC_WORKERS), tmp_path) as services:
        load = make_changes(services, writers=50)
    assert load.statuses[504] > 0
    assert load.violations == []


def test_one_writer_needs_no_threads(docker: Docker, tmp_path: Path) -> None:
    with running(docker, changed_example(tmp_path, SYNC_WORKERS), tmp_path) as services:
        require_all_saved_and_served(make_changes(services, writers=1))


def test_with_a_second_web_server_fifty_writers_need_no_threads(
    docker: Docker, tmp_path: Path
) -> None:
    file = changed_example(tmp_path, SYNC_WORKERS | SECOND_WEB_SERVER)
    with running(docker, file, tmp_path) as services:
        require_all_saved_and_served(make_changes(services, writers=50))
