"""Everything that can be found out about a node and its cluster, in the words that people read.

To change what a finding says, change it here: the cluster page, `raft_status` and `raft_doctor`
show the same one. `diagnosis` decides which of them are true. The system checks keep their messages
in `raft_config.checks`; `raft_doctor` shows those as findings too.

A finding has a level (`ok`, `warning`, `error`); a code, which never changes and is never used for
anything else; a text, which says what was found; and a remedy, which says what to do. A command in
a remedy is written as it is typed, after the node to type it on ("On node b: `manage.py ...`"):
tests copy and run it.

The string below each finding says what it means and what to avoid, for docs/problems/messages.md
(`tools.pages`).

No remedy may cost the only copy of a setting. So none lets a node forget its database before the
text says which other node has the settings, and commands that forget a database back it up first.
"""

# ruff: noqa: F403 - each subject's findings are used as `findings.NAME`
from .database import *
from .drivers import *
from .etcd import *
from .lost_data import *
from .membership import *
from .nodes import *
from .project import *
from .quorum import *
from .setup import *
