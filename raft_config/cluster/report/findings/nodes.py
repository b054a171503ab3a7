"""Each node, its connections to the others, and its clock."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ....exceptions import noop
from ..finding_types import Level, error, ok, unknown, warning
from .project import OF_NOTIFICATIONS

NODE_ANSWERS: Final = ok("node", noop("Node %(node)s answers at %(url)s."))
NODE_UNREACHABLE: Final = error(
    "node-unreachable",
    noop("Node %(node)s cannot be reached. %(problem)s"),
    noop(
        "Start its web server, or check the network and the firewall. If the node has moved, see "
        "`raft_members set-url`; if it is lost for good, `raft_members remove`."
    ),
    is_problem_a_detail=True,
)
"""Nothing is listening at the node's URL, or a firewall is in the way. The other nodes continue as
long as a majority is up. Do not stop another node meanwhile.
"""
START_IT: Final = noop("Start its web server, or check the network and the firewall.")
NODE_SILENT: Final = error(
    "node-silent",
    noop("Node %(node)s can be reached, but gives no usable answer. %(problem)s"),
    noop(
        "Run `raft_doctor` on node %(node)s: it says what is wrong. If it finds nothing, check the "
        "log of its web server, and what keeps that busy."
    ),
)
"""The web server of that node is busy or failing: the reason is in its log. With `status 502` it is
stopped, and only its proxy answers: start it. If other nodes get answers, check the firewall and
the proxy in between. The cluster page waits less than a second. If it only says "Node … does not
answer", the node may also be down or far away, or the look-up of its name may hang. Do not remove
the node: it catches up by itself.
"""
NODE_OVERDUE: Final = replace(
    NODE_SILENT,
    text=noop("Node %(node)s does not answer. %(problem)s"),
    remedy=noop(
        "Check that its web server is running. `raft_doctor` on this node waits longer, and says "
        "whether node %(node)s can be reached."
    ),
)
NODE_SLOW: Final = replace(
    NODE_SILENT,
    level=Level.WARNING,
    text=noop("Node %(node)s is in contact with the leader, but slow to answer. %(problem)s"),
    remedy=noop("That is normal for a distant node. `raft_status` waits longer for it."),
)
NODE_REFUSES: Final = error(
    "node-refuses",
    noop("Messages between this node and node %(node)s are refused. %(problem)s"),
    noop("Correct what the message names; the mistake may be on either node."),
)
"""A secret, a clock, a cluster id, a certificate, a URL, `ALLOWED_HOSTS` or a proxy is wrong. Look
up the rest of the message under [between nodes](#between-nodes).
"""
NODE_NOT_HEARD: Final = warning(
    "node-not-heard",
    noop("Node %(node)s is running, but the leader does not hear from it."),
    noop(
        "Check the network between node %(leader)s and node %(node)s, and run `raft_doctor` on "
        "both."
    ),
)
"""This node reaches it, but the leader does not. The node's settings may be out of date. If the
network is in order, read the leader's log. Do not stop another node: this one does not count for
the quorum.
"""
NODE_STUCK: Final = warning(
    "node-stuck",
    noop("Node %(node)s answers the leader, but lacks the latest changes."),
    noop(
        "Wait until it has caught up. If this lasts, read the log of node %(leader)s: it says what "
        "is refused."
    ),
)
"""It is normal while a large snapshot is being sent. Otherwise a proxy may refuse large messages
with `status 413`. Do not stop another node meanwhile.
"""
HALTED: Final = error(
    "halted",
    noop("Node %(node)s has stopped applying changes. %(reason)s"),
    noop(
        "If the message names no other remedy, run `raft_verify` on that node. If it finds no "
        "damage, upgrade the node."
    ),
)
"""The node serves the last values that it could apply. Usually it runs an older release than the
others. Do not delete the entry from its log.
"""
ALL_HALTED: Final = replace(
    HALTED,
    text=noop("No setting can be changed: the log is no longer applied on %(node)s. %(reason)s"),
    remedy=noop(
        "Correct the cause. If a command of a state machine fails on all nodes, you can also leave "
        "it out: `manage.py raft_skip %(index)d`"
    ),
    stops_changes=True,
)
DRAINED: Final = warning(
    "drained",
    noop("Node %(node)s is drained: it will not lead."),
    noop("If its driver is stopped, start it. Otherwise: `manage.py raft_drain %(node)s --off`"),
)
"""It still votes and stores changes. Stopping a driver drains its node until a driver runs again.
A drain also ends when the node has had no leader for 5 seconds.
"""
SAME_SECRETS: Final = ok("same-secrets", noop("Node %(node)s has the same SECRETS."))
OTHER_SECRETS: Final = warning(
    "other-secrets",
    noop("The SECRETS of node %(node)s are not the same list as here."),
    noop("Complete the rotation: every node needs the same list, in the same order."),
)
"""This is normal while secrets are being rotated. Do not remove the old secret before every node
has the new one.
"""
OTHER_KEYS: Final = warning(
    "other-keys",
    noop("The ENCRYPTION_KEYS of node %(node)s are not the same list as here."),
    noop("Complete the rotation: every node needs the same list, in the same order."),
)
"""This is normal while keys are being rotated. A secret is refused while a node lacks the key that
would encrypt it. Do not put a new key first before every node has it.
"""
KEY_MISSING: Final = error(
    "key-missing",
    noop(
        "Node %(node)s cannot decrypt a secret that is stored or scheduled: its key is not among "
        "the ENCRYPTION_KEYS there."
    ),
    noop(
        "Add that key to the list, and restart the node. If the key is lost, set the secret again "
        "and cancel its scheduled changes."
    ),
)
"""Reading that secret raises an error, and the node is not ready. Its log and the admin name the
setting. Do not remove an old key before `raft_config reencrypt`.
"""
SAME_RELEASE: Final = ok("same-release", noop("Node %(node)s runs the same release, %(theirs)s."))
OTHER_RELEASE: Final = warning(
    "other-release",
    noop("Node %(node)s runs release %(theirs)s, this node %(ours)s."),
    noop("Complete the upgrade on all nodes."),
)
"""This is normal during a deploy. Do not run `raft_config stale --prune` before it is complete."""
PEERS_NOT_JOINED: Final = warning(
    "peers-not-joined",
    noop("PEERS names %(nodes)s, which this cluster does not have as members."),
    noop("Start them. If they are running and do not join, run `raft_doctor` on them."),
)
"""This is normal while new nodes start. Do not empty their databases: `raft_doctor` says if they
have settings of their own.
"""

EXPECTED_DURING_A_DEPLOY: Final = frozenset(
    {OTHER_SECRETS.code, OTHER_KEYS.code, OTHER_RELEASE.code, PEERS_NOT_JOINED.code}
    | {kind.code for kind in OF_NOTIFICATIONS}
)
"""A cluster is healthy all the same: a deploy waits for that before it goes on to the next node."""

# -- connections between nodes

OWN_URL: Final = ok("own-url", noop("%(url)s, the URL of this node, answers."))
NO_URL_NEEDED: Final = ok("no-url-needed", noop("A site that runs alone needs no URL."))
OWN_URL_FAILS: Final = error(
    "own-url-fails",
    noop("This node does not answer at its own URL, so it will not lead. %(problem)s"),
    noop("Start its web server, or correct its URL in RAFT_CONFIG (URL or PEERS) and restart it."),
)
"""If the member list has the same URL, the other nodes may not reach it either. Do not use the
address of a load balancer: the URL must lead to this node alone.
"""
OTHER_SETTINGS: Final = noop(
    "Correct what the message names. The web server and this command may use different settings."
)
NOT_AT_OWN_URL: Final = warning(
    "not-at-own-url",
    noop("Node %(node)s does not answer at its own URL, so it will not lead."),
    noop("Run `raft_doctor` on node %(node)s: it says why."),
)
"""The other nodes may not reach it either. Do not stop the leader unless a third node can lead."""
RESTART_THE_DRIVER: Final = noop(
    "The URL answers this command, so the driver may still have an old secret or URL. Restart "
    "`raft_node`, `raft_tick` or the Celery worker with the settings of the web server. If the "
    "driver runs on another machine, check that it can reach the URL."
)
WAY_BACK: Final = ok("way-back", noop("Node %(node)s reaches this node at %(url)s."))
NO_WAY_BACK: Final = error(
    "no-way-back",
    noop("Node %(node)s cannot reach this node at %(url)s. %(problem)s"),
    noop("Check the network between them. If this node has moved, see `raft_members set-url`."),
)
"""Messages get through in one direction only. If the message names a reason, correct that first.
The other node uses the URL in its member list, not the one in the settings of this node. Do not
remove the node to change its address.
"""
WAY_BACK_UNKNOWN: Final = unknown(
    "way-back-unknown",
    noop("Node %(node)s did not say whether it reaches this node."),
    noop("Run `raft_doctor` again in a moment."),
)
"""The node was too busy to check."""

CERTIFICATE: Final = ok(
    "certificate", noop("The certificate of node %(node)s is valid until %(until)s.")
)
CERTIFICATE_EXPIRES: Final = warning(
    "certificate-expires",
    noop("The certificate of node %(node)s expires soon, at %(until)s."),
    noop("Renew the certificate of %(url)s, and reload the server that presents it."),
)
"""`raft_doctor` warns two weeks ahead. Once it has expired, no other node sends messages to that
one. A self-signed certificate is
[renewed in three rounds](../cluster/three-servers.md#renew-the-certificate). Do not wait if the
nodes share a certificate: all changes would stop at once.
"""

# -- clocks

SAME_TIME: Final = ok(
    "same-time",
    noop("The clock of node %(node)s differs by %(seconds).2f s; %(most)g s are accepted."),
)
CLOCK_AHEAD: Final = warning(
    "clock-ahead",
    noop("The clock of node %(node)s is %(seconds).1f s ahead."),
    noop("Check its NTP service: from %(most)g s on, nodes refuse each other's messages."),
)
"""Scheduled changes and the times in the history are wrong by as much. The clock can be corrected
while the node runs.
"""
CLOCK_BEHIND: Final = warning(
    "clock-behind",
    noop("The clock of node %(node)s is %(seconds).1f s behind."),
    CLOCK_AHEAD.remedy,
)
"""While this node leads, scheduled changes are late by as much."""
