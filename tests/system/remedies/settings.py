"""The settings of the other real nodes, then the lines that a test has given to this node."""

import runpy

from demo_site.settings import DATA_DIR
from tests.system.e2e.settings import *  # noqa: F403

_local = DATA_DIR / "local_settings.py"
if _local.exists():
    _edited = runpy.run_path(str(_local), globals())
    globals().update({name: value for name, value in _edited.items() if name.isupper()})
