"""Every snippet of every page is run: here, or by the test of its page that is named here.

Those of a page about the project run from top to bottom, as in one shell: a RAFT_CONFIG that one of
them makes is in force for the next.
"""

from __future__ import annotations

import os
import re
import sys
import textwrap
from http import HTTPStatus
from pathlib import Path
from types import ModuleType
from typing import Any
from unittest import mock

import pytest
from django.core.checks import run_checks
from django.template import Context, Template
from django.test import Client, RequestFactory, override_settings

from benchmarks import fast_settings
from raft_config import Conditional, config, context_processors
from raft_config.schema import Setting
from raft_config.schema.conditions import operators
from raft_config.schema.declarative import registry as classes
from raft_config.schema.value_types import registry
from raft_config.schema.value_types.kinds import BUILTIN
from raft_config.signals import config_changed
from tools.public_names import PAGES as REFERENCE_PAGES

from ..app.cli.conftest import Stdin
from ..app.cli.test_pages import Shell, require_same

ROOT = Path(__file__).resolve().parents[2]
PAGES_OF_DOCS = [path.relative_to(ROOT).as_posix() for path in sorted(ROOT.glob("docs/**/*.md"))]
READMES_OF_TESTS = [
    path for path in sorted(ROOT.glob("tests/**/README.md")) if "node_modules" not in path.parts
]
PAGES = ["docs/design/architecture.md"]
PAGES_ABOUT_THE_PROJECT = [
    "docs/flags/attributes.md",
    "docs/deploy/backups.md",
    "docs/settings/custom-types.md",
    "docs/settings/environment.md",
    "docs/settings/files.md",
    "docs/editing/history.md",
    "docs/flags/one-rule.md",
    "docs/settings/other-times.md",
    "docs/settings/renaming.md",
    "docs/editing/scheduling.md",
    "docs/settings/secrets.md",
    "docs/settings/settings.md",
    "docs/settings/signals.md",
    "docs/flags/switch-off.md",
    "docs/settings/types.md",
    "docs/settings/using.md",
    "docs/settings/validation.md",
]
"""Their Python and console blocks run here, starting with the settings of the quickstart."""

RUN_BY_THEIR_OWN_TEST = {
    "README.md": ("system/installed/test_quickstart.py", 5),
    "docs/reference/api.md": ("app/api/test_page.py", 11),
    "docs/editing/approval.md": ("app/approvals/test_page.py", 4),
    "docs/cluster/celery.md": ("system/installed/test_celery.py", 6),
    "docs/reference/cli.md": ("app/cli/test_pages.py", 4),
    "docs/flags/conditions.md": ("app/cli/test_pages.py", 6),
    "docs/start/constance.md": ("app/cli/test_moving.py", 7),
    "docs/cluster/deployment.md": ("system/installed/test_deployment.py", 9),
    "docs/cluster/etcd.md": ("system/etcd/test_page.py", 3),
    "docs/flags/flag-recipes.md": ("system/integration/test_flag_recipes.py", 27),
    "docs/settings/forms.md": ("app/forms/test_page.py", 13),
    "docs/flags/flagged-views.md": ("system/integration/test_recipes.py", 2),
    "docs/flags/named-lists.md": ("app/cli/test_pages.py", 4),
    "docs/editing/notifications.md": ("app/notify/test_page.py", 3),
    "docs/deploy/one-database.md": ("system/e2e/test_one_database.py", 2),
    "docs/reference/openfeature.md": ("app/cli/test_pages.py", 2),
    "docs/cluster/operations.md": ("app/cluster/test_page.py", 7),
    "docs/start/quickstart.md": ("system/installed/test_quickstart.py", 6),
    "docs/settings/recipes.md": ("system/integration/test_recipes.py", 22),
    "docs/flags/front-ends.md": ("system/integration/test_recipes.py", 2),
    "docs/deploy/staging.md": ("system/integration/test_recipes.py", 2),
    "docs/deploy/removing.md": ("app/cli/test_moving.py", 6),
    "docs/flags/rollouts.md": ("app/cli/test_pages.py", 4),
    "docs/deploy/tenants.md": ("system/e2e/test_tenants.py", 3),
    "docs/settings/testing.md": ("system/integration/test_project_tests.py", 3),
    "docs/cluster/three-servers.md": ("system/installed/test_three_servers.py", 23),
    "docs/editing/webhooks.md": ("app/notify/test_page.py", 2),
    "docs/start/waffle.md": ("app/cli/test_moving.py", 12),
}
"""How many each of them has. If you add one, make sure that it is run."""

NOT_RUN = {
    "$ .venv/bin/python -m demo_site manage a raft_config rollout": "test_tour.py types it",
    "pip install path/to": "system/installed installs the wheel, system/e2e starts the demo",
    "SELECT name, text FROM florist": "system/e2e/test_tenants.py gives it to PostgreSQL",
    "$ docker compose exec -T": "tests/system/containers gives it to Docker",
    "# haproxy.cfg": "system/hosts/test_load_balancer.py gives it to HAProxy",
    " editor            node b": "a drawing",
    '{"status": "no values"': "an answer; cluster/test_behind.py gets such answers",
}
"""What a block begins with, and why it is not run."""

FENCED = re.compile(r"^( *)```(\S*)\n(.*?)^\1```", re.MULTILINE | re.DOTALL)


def is_generated(page: str, language: str) -> bool:
    """A signature, a line of a docstring, or an example that test_python_examples.py runs."""
    return page.removeprefix("docs/") in REFERENCE_PAGES and language in ("pyi", "py", "pycon")


def blocks(page: str) -> list[tuple[str, str, str]]:
    """Where each block is that can be run, its language, and its text."""
    found = FENCED.findall((ROOT / page).read_text())
    return [
        (f"{page}:{number}", language, textwrap.dedent(text))
        for number, (_, language, text) in enumerate(found, 1)
        if not text.startswith(tuple(NOT_RUN)) and not is_generated(page, language)
    ]


def snippets(page: str) -> list[tuple[str, str]]:
    return [(where, text) for where, language, text in blocks(page) if language == "python"]


def run(where: str, code: str, names: dict[str, Any]) -> None:
    exec(compile(code, where, "exec"), names)  # noqa: S102 - our own pages


@pytest.mark.parametrize(
    ("where", "code"),
    [snippet for page in PAGES for snippet in snippets(page)],
    ids=lambda snippet: snippet[:40],
)
def test_snippet_runs_as_it_stands(where: str, code: str) -> None:
    run(where, code, {})


def run_session(session: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Type each command of a console block, and compare what it prints."""
    shell = Shell(lambda text: monkeypatch.setattr(sys, "stdin", Stdin(text)))
    for example in re.split(r"^\$ ", session, flags=re.MULTILINE)[1:]:
        command, _, expected = example.partition("\n")
        if command.startswith("export "):
            name, value = command.removeprefix("export ").split("=")
            monkeypatch.setenv(name, value)
        else:
            require_same(command, expected, shell(command))


@pytest.fixture
def _forgotten():
    """Forget what a page declares, registers and puts into the environment."""
    declared = classes.classes
    kinds, types = dict(registry._kinds), dict(registry._types)
    receivers = mock.patch.object(config_changed, "receivers", [*config_changed.receivers])
    with mock.patch.dict(os.environ), receivers:
        yield
    classes.classes = declared
    for known, before in ((registry._kinds, kinds), (registry._types, types)):
        known.clear()
        known.update(before)


@pytest.mark.django_db(transaction=True)
@pytest.mark.usefixtures("_forgotten")
@pytest.mark.parametrize("page", PAGES_ABOUT_THE_PROJECT)
def test_page_about_the_project_runs_from_top_to_bottom(
    page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFT_KEY", "for the tests only, and long enough for that")
    declared = {"SITE_NAME": Setting("My shop"), "MAX_ITEMS": Setting(20)}
    names: dict[str, Any] = {"__name__": "page", "RAFT_CONFIG": {"SETTINGS": declared}}
    names["SECRET_KEY"] = "for the tests only"
    version_file = {"VERSION_FILE": str(tmp_path / "version")}
    if "<!-- given: a flag with rules -->" in (ROOT / page).read_text():
        declared["NEW_CHECKOUT"] = Setting(False)
        declared["NEW_SEARCH"] = Setting(True)
        with override_settings(RAFT_CONFIG=names["RAFT_CONFIG"] | version_file):
            config.set("NEW_CHECKOUT", Conditional(False, {"staff": True, "10 %": True}))
    for where, language, code in blocks(page):
        with override_settings(RAFT_CONFIG=names["RAFT_CONFIG"] | version_file):
            if language == "python":
                run(where, code, names)
            elif language == "console":
                run_session(code, monkeypatch)
            assert [
                message
                for message in run_checks(tags=["raft_config"], databases=[])
                if message.is_serious()
            ] == []


@pytest.mark.parametrize("page", [*PAGES, *PAGES_ABOUT_THE_PROJECT])
def test_there_are_snippets_to_run(page: str) -> None:
    assert blocks(page)


@pytest.mark.django_db(transaction=True)
def test_receiver_and_task_of_the_pages_are_called(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], set_raft_config
) -> None:
    names: dict[str, Any] = {"__name__": "page"}
    set_raft_config(SETTINGS={"MAX_ITEMS": Setting(20)}, VERSION_FILE=str(tmp_path / "version"))
    for where, code in snippets("docs/settings/signals.md"):
        run(where, code, names)
    try:
        config.set("MAX_ITEMS", 30, user="eve")
    finally:
        names["config_changed"].disconnect(names["report"])
    for where, code in snippets("docs/cluster/cluster.md") + snippets(
        "docs/cluster/leader-tasks.md"
    ):
        run(where, code, names)
    names["nightly"]()
    assert capsys.readouterr().out.startswith("eve changed MAX_ITEMS\nOnly one node")


def test_template_of_the_page_shows_the_setting_twice(set_raft_config) -> None:
    (text,) = [
        text for _, language, text in blocks("docs/settings/using.md") if language == "html+django"
    ]
    context = context_processors.settings(RequestFactory().get("/"))
    set_raft_config(SETTINGS={"SITE_NAME": Setting("Corner shop")})
    assert Template(text).render(Context(context)).count("Corner shop") == 2


@pytest.mark.django_db(transaction=True)
def test_template_of_the_page_shows_the_logo_once_there_is_one(
    tmp_path: Path, set_raft_config
) -> None:
    (text,) = [
        text for _, language, text in blocks("docs/settings/files.md") if language == "html+django"
    ]
    declared = {"LOGO": Setting(None, type="image")}
    set_raft_config(SETTINGS=declared, VERSION_FILE=str(tmp_path / "version"))
    assert Template(text).render(Context()).strip() == ""
    config.set("LOGO", ROOT / "docs/images/conflict.png")
    assert Template(text).render(Context()).strip() == f'<img src="{config.LOGO.url}" alt="">'


@pytest.mark.usefixtures("node")
def test_snippet_of_the_page_gives_a_health_page() -> None:
    urls = ModuleType("urls")
    names = vars(urls) | {"urlpatterns": []}
    for where, code in snippets("docs/deploy/health.md"):
        run(where, code, names)
    urls.urlpatterns = names["urlpatterns"]
    with override_settings(ROOT_URLCONF=urls):
        assert Client().get("/health/?format=json").status_code == HTTPStatus.OK


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize("check", ["values", "live", "ready"])
def test_advice_of_the_page_lets_a_load_balancer_reach_the_health_checks(settings, check) -> None:
    def status() -> int:
        return Client().get(f"/raft/health/{check}", headers={"Host": "127.0.0.1"}).status_code

    settings.MIDDLEWARE = [
        "django.middleware.security.SecurityMiddleware",
        "django.middleware.common.CommonMiddleware",
    ]
    settings.SECURE_SSL_REDIRECT = True
    settings.ALLOWED_HOSTS = ["shop.example"]
    assert status() == HTTPStatus.BAD_REQUEST
    settings.ALLOWED_HOSTS = ["shop.example", "127.0.0.1"]
    assert status() == HTTPStatus.MOVED_PERMANENTLY
    page = (ROOT / "docs/deploy/health.md").read_text()
    settings.SECURE_REDIRECT_EXEMPT = re.findall(r"`(\S+)` to `SECURE_REDIRECT_EXEMPT`", page)
    assert status() == HTTPStatus.OK


def test_fast_profile_of_the_page_is_the_one_that_was_measured() -> None:
    ((where, code),) = snippets("docs/design/benchmarks.md")
    names: dict[str, Any] = {"RAFT_CONFIG": {}}
    run(where, code, names)
    assert names["RAFT_CONFIG"].items() <= fast_settings.RAFT_CONFIG.items()


@pytest.mark.django_db(transaction=True)
def test_page_about_state_machines_runs_and_shows_the_code_of_the_demo(
    monkeypatch, set_raft_config
) -> None:
    """`tests/system/e2e/test_scenarios.py` runs that of the demo on five nodes."""
    total, commands, *of_demo = snippets("docs/cluster/state-machines.md")
    monkeypatch.setitem(sys.modules, "page", page := ModuleType("page"))
    set_raft_config(STATE_MACHINES={"total": "page.Total"})
    run(*total, vars(page))
    run(*commands, vars(page))
    code = "".join(path.read_text() for path in (ROOT / "demo_site").glob("*.py"))
    assert [text in code for _, text in of_demo] == [True, True]


def test_comparison_of_the_recipe_for_contributors_works() -> None:
    ((where, code),) = snippets("docs/design/extending.md")
    names = dict(vars(operators))
    run(where, f"comparison = {code}", names)
    assert names["comparison"].test(9, "3")
    assert not names["comparison"].test(10, "3")


RUN_HERE = {
    ("docs/design/extending.md", "python"),
    *((page, "python") for page in (*PAGES, *PAGES_ABOUT_THE_PROJECT)),
    *(("docs/settings/using.md", "html+django"), ("docs/design/benchmarks.md", "python")),
    *((page, "console") for page in PAGES_ABOUT_THE_PROJECT),
    ("docs/settings/files.md", "html+django"),
    ("docs/deploy/health.md", "python"),
    ("docs/cluster/leader-tasks.md", "python"),
    *(("docs/cluster/state-machines.md", "python"), ("docs/cluster/cluster.md", "python")),
}


@pytest.mark.parametrize("page", ["README.md", *PAGES_OF_DOCS])
def test_every_snippet_is_run_by_a_test(page: str) -> None:
    found = [(page, language) for _, language, _ in blocks(page)]
    test, count = RUN_BY_THEIR_OWN_TEST.get(page, ("", 0))
    if test:
        assert len(found) == count
        assert Path(page).name.removesuffix(".md") in (ROOT / "tests" / test).read_text()
    else:
        assert set(found) <= RUN_HERE


@pytest.mark.parametrize("page", ["README.md", *PAGES_OF_DOCS])
def test_no_snippet_is_only_indented(page: str) -> None:
    """It would be no block to what is above."""
    outside = FENCED.sub("", (ROOT / page).read_text())
    assert re.findall(r"(?<=\n\n)    \S.*", outside) == []


def test_nothing_is_left_out_that_is_not_there() -> None:
    pages = [(ROOT / page).read_text() for page in ("README.md", *PAGES_OF_DOCS)]
    texts = [text for page in pages for *_, text in FENCED.findall(page)]
    assert [start for start in NOT_RUN if not any(text.startswith(start) for text in texts)] == []


LINK = re.compile(r"\]\(([^)#:\s]*)(?:#([^)\s]*))?\)")


def headings(page: Path) -> set[str]:
    """The anchors of a page, as GitHub makes them."""
    text = FENCED.sub("", page.read_text())
    titles = re.findall(r"^#+ (.+)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


@pytest.mark.parametrize(
    "page",
    [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *READMES_OF_TESTS],
    ids=lambda page: page.relative_to(ROOT).as_posix(),
)
def test_links_within_the_project_lead_somewhere(page: Path) -> None:
    for name, anchor in LINK.findall(FENCED.sub("", page.read_text())):
        target = page.parent / name if name else page
        assert target.exists(), name
        assert not anchor or anchor in headings(target), f"{name}#{anchor}"


SOURCE = re.compile(r"`([\w-]+(?:/[\w.-]+)+\.(?:py|c|md))`")


@pytest.mark.parametrize("page", ["CONTRIBUTING.md", *PAGES_OF_DOCS])
def test_files_that_a_page_names_exist(page: str) -> None:
    """From the root, or from the package's folder."""
    named = SOURCE.findall(FENCED.sub("", (ROOT / page).read_text()))
    places = (ROOT, ROOT / "raft_config")
    assert [path for path in named if not any((place / path).exists() for place in places)] == []


def test_option_with_a_meaning_of_its_own_is_listed_with_its_command() -> None:
    page = (ROOT / "docs/reference/cli.md").read_text()
    (section,) = re.findall(r"### `raft_config explain`\n(.*?)\n###", page, re.DOTALL)
    assert "\n- `--user NAME`: " in section


def test_comparison_counts_the_types_that_there_are() -> None:
    count = len(BUILTIN) + 1  # an Enum takes the kind of its values
    assert f"| {count} types" in (ROOT / "docs/start/comparison.md").read_text()
