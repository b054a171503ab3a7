"""A project may cache our results. Django pickles them, with the names of their classes."""

import pytest

from ..support.project import Project
from ..support.releases import code_of

pytestmark = pytest.mark.long

SETTINGS = """
from raft_config import Setting
RAFT_CONFIG["SETTINGS"] |= {"DARK": Setting(False), "FEE": Setting(5, approval=True)}
BACKEND = "django.core.cache.backends.filebased.FileBasedCache"
CACHES = {"default": {"BACKEND": BACKEND, "LOCATION": HERE / "cache", "TIMEOUT": None}}
"""
RESULTS = """
from django.core.cache import cache
from raft_config import approvals, config, health, history, rollouts
results = {
    "status": rollouts.status("DARK"),
    "explanation": config.explain("DARK"),
    "changes": history.changes(),
    "scheduled": history.scheduled(),
    "plans": list(history.plans()),
    "requests": approvals.open_requests(),
    "readiness": health.check(),
}
assert all(results.values()), results
"""
STORE = "cache.set_many(results)"
COMPARE = """
for name, result in results.items():
    assert cache.get(name) == result, name
print(cache.get("status"))
"""


@pytest.mark.parametrize("commit", ["b9141fbb", "9fd84880"], ids=["1.0.0rc1", "1.0.0rc2"])
def test_results_that_an_earlier_release_has_cached_are_read(commit, tmp_path, tmp_path_factory):
    site = Project(tmp_path)
    site.configure(SETTINGS)
    old_package = tmp_path / "raft_config"  # Python searches the project's folder first
    old_package.symlink_to(code_of(commit, tmp_path_factory.mktemp("old")) / "raft_config")
    site.run("django", "migrate")
    site.run("django", "shell", "-c", "User.objects.create_superuser('ada')")
    site.run("django", "raft_config", "rollout", "DARK", "on", "--step", "10%", "1d")
    site.run("django", "raft_config", "set", "MAX_ITEMS=30", "--apply-at", "+1d")
    site.run("django", "raft_config", "set", "FEE=6", "--user=ada", "--comment=Costs", code=7)
    site.run("django", "shell", "-c", RESULTS + STORE)
    old_package.unlink()

    assert site.run("django", "shell", "-v0", "-c", RESULTS + COMPARE).startswith("Running.")
