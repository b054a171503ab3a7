"""The steps of a history, and the loop that chooses them."""

import random
import shutil
from collections import Counter

from raft_config.schema import Setting
from tests.system.etcd.server import ROOT, Etcd

from . import clock, nodes, rules
from .backups import Files, Keys

STEPS = 25
NAMES = ("RED", "GREEN", "BLUE")
SETTLE_SECONDS = 60.0
"""Longer than a node stays ready without etcd."""
WITH_FILES_EVERY = 7

WEIGHTS = {"write": 30, "poll": 10, "check": 8, "lose_recent_changes": 0}
"""How often a step is chosen. Each other step has the weight 1."""
THEMES = (
    {"dump": 6, "restore": 12, "replace": 5, "stop": 3},
    {"restore_etcd": 6, "back_up_etcd": 3, "lose_recent_changes": 15, "check": 15},
    {"wipe_etcd": 10, "replace": 10, "stop": 3, "write": 15},
    {"move_to_raft": 15, "move_to_etcd": 10, "follow": 5, "check": 15},
    {"bring_back": 10, "follow": 15, "lose_recent_changes": 8, "stop": 3},
)
"""Each history favours some steps. With equal weights, few would reach any one fault."""


class History:
    """Each step returns a few words about its outcome, or None."""

    def __init__(self, seed, folder, etcd, empty_database):
        self.random = random.Random(seed)
        prefix = f"/history{seed}"
        self.etcd = (Keys if seed % WITH_FILES_EVERY else Files)(etcd, prefix)
        login = {"USER": ROOT["name"], "PASSWORD": ROOT["password"]} if etcd.has_login else {}
        options = {
            "ETCD": {"ENDPOINTS": [etcd.url], "PREFIX": prefix, **login},
            "SETTINGS": {name: Setting(0) for name in NAMES},
            "SNAPSHOT_ENTRIES": self.random.choice([2, 4, 1000]),
            "TRAILING_ENTRIES": self.random.choice([0, 1]),
            "WRITE_TIMEOUT_SECONDS": 30,
        }
        self.has_login = etcd.has_login
        self.nodes = [nodes.Node(name, folder, empty_database, options) for name in "abc"]
        self.weights = WEIGHTS | THEMES[seed % len(THEMES)]
        self.backups = []
        self.acknowledged = set()
        self.last_number = 0
        self.is_emptied = False
        self.lines = []
        self.counts = Counter()

    @property
    def running(self):
        return [node for node in self.nodes if node.is_running]

    @property
    def node_on_raft(self):
        return next((node for node in self.nodes if node.engine == "raft"), None)

    def run(self):
        for node in self.nodes:
            self.take(self.start, node)
        self.take(self.write, self.nodes[0])
        self.take(self.check)
        self.take(self.back_up_etcd)
        for node in self.nodes:
            self.take(self.dump, node)
        for _ in range(STEPS):
            step, node = self.choose()
            outcome = self.take(step, node)
            # Without a repair, most of the remaining steps would only be refused.
            if outcome == "0 ready" and not self.node_on_raft and self.random.random() < 0.7:
                self.take(self.repair)
                self.take(self.back_up_etcd)
        self.take(self.check)
        self.finish()

    def choose(self):
        """Return a step that is possible now, and its node or None."""
        node = self.random.choice(self.nodes)
        steps = [(self.check, None), (self.start, node)]
        if node.is_running:
            steps += [(self.write, node), (self.poll, node), (self.stop, node)]
        if node.engine == "raft":
            steps.append((self.move_to_etcd, node))
        else:
            steps += [(step, node) for step in (self.replace, self.dump, self.restore, self.follow)]
        if not self.node_on_raft:  # a node on Raft cannot notice what happens in etcd
            steps += [(self.bring_back, node), (self.move_to_raft, node)]
            steps += [(self.back_up_etcd, None), (self.restore_etcd, None), (self.wipe_etcd, None)]
        if node.is_running and not self.node_on_raft:
            steps.append((self.lose_recent_changes, node))
        weights = self.weights if node.is_running else self.weights | {"start": 40}
        return self.random.choices(steps, [weights.get(step.__name__, 1) for step, _ in steps])[0]

    def take(self, step, node=None):
        """Take a step. Only the operator who replaces a database may lose a change."""
        clock.skipped_seconds += 1.0
        line = len(self.lines)
        self.lines.append(f"{step.__name__} {node.node_id}" if node else step.__name__)
        before = self.changes_of(node) if node else set()
        outcome = step(node) if node else step()
        if outcome:
            self.lines[line] += f": {outcome}"
        self.counts[f"{step.__name__} {outcome}" if outcome else step.__name__] += 1
        if node and step not in (self.replace, self.restore):
            lost = before - self.changes_of(node)
            assert not lost, f"A node discards changes: {node.node_id} had {lost}"
        return outcome

    def changes_of(self, node):
        return node.changes() & self.acknowledged

    # -- what happens to a node

    def write(self, node):
        self.last_number += 1
        self.is_emptied = False
        if not node.worker.call(nodes.write, self.random.choice(NAMES), self.last_number):
            return "failed"
        self.acknowledged.add(self.last_number)
        assert self.last_number in node.changes(), "An acknowledged change was not applied"
        return "saved"

    def poll(self, node):
        node.driver.call(nodes.tick)

    def start(self, node):
        node.start()

    def stop(self, node):
        node.stop()

    def replace(self, node):
        node.erase()
        node.start()

    def dump(self, node):
        node.dump()

    def restore(self, node):
        node.restore()
        node.start()

    # -- what happens to etcd

    def back_up_etcd(self):
        self.backups.append(self.etcd.back_up())

    def restore_etcd(self):
        self.etcd.restore(self.random.choice([self.backups[-1], *self.backups[-3:]]))
        self.is_emptied = False

    def wipe_etcd(self):
        self.etcd.wipe()
        self.is_emptied = True

    def lose_recent_changes(self, node):
        """Restore etcd to before the latest steps of `node`, and let a node write on."""
        backup = self.etcd.back_up()
        for step in self.random.choices([self.write, self.poll], k=3):
            self.take(step, node)
        self.etcd.restore(backup)
        self.is_emptied = False
        other = self.random.choice(self.running)
        for _ in range(self.random.randint(1, 4)):
            self.take(self.write, other)

    # -- what an operator does, also on the wrong node

    def follow(self, node):
        if not node.changes():
            return "skipped"  # in an empty etcd, this would be a new site on purpose
        self.is_emptied = False
        return node.move("etcd")

    def bring_back(self, node):
        if node.changes():
            self.etcd.delete()
        return self.follow(node)

    def move_to_raft(self, node):
        """The node becomes a cluster of one. The others are forgotten."""
        outcome = node.move("raft")
        if outcome == "move":
            self.is_emptied = False
            node.engine = "raft"
            node.start()
        return outcome

    def move_to_etcd(self, node):
        self.etcd.delete()
        assert node.move("etcd") == "move", "The move to an empty etcd is refused"
        node.engine = "etcd"
        node.start()

    def repair(self):
        """Follow "When etcd was restored or emptied" on the running nodes, if any is not ready."""
        seen = self.settle()
        if all(node.is_ready for node in seen.values()):
            return "needless"
        first, *others = sorted(self.running, key=lambda node: -seen[node.node_id].applied)
        if not first.changes():
            return "skipped"
        self.take(self.bring_back, first)
        for node in others:
            if self.take(self.join, node) == "refused":  # the operator gives up its changes
                self.take(self.replace, node)
        seen = self.settle()
        assert all(node.is_ready for node in seen.values()), f"The repair has failed: {seen}"
        return None

    def join(self, node):
        return node.move("etcd")

    # -- the rules

    def settle(self):
        """Let time pass while the drivers run; return what the running nodes then show."""
        self.etcd.expire_leases()
        for seconds in (1.0, 1.0, SETTLE_SECONDS):
            clock.skipped_seconds += seconds
            for node in self.random.sample(self.running, len(self.running)):
                before = self.changes_of(node)
                self.poll(node)
                lost = before - self.changes_of(node)
                assert not lost, f"A node discards changes: {node.node_id} had {lost}"
        return {node.node_id: self.observe(node) for node in self.running}

    def observe(self, node):
        if self.has_login:
            # The node before it may have waited for a whole timeout, with a token from before a
            # restore. A real driver would have polled meanwhile.
            self.poll(node)
        return node.worker.call(nodes.observe)

    def check(self):
        seen = self.settle()
        changes = {node.node_id: self.changes_of(node) for node in self.running}
        rules.ready_nodes_agree(seen)
        rules.nodes_that_are_behind_catch_up(seen)
        if not self.node_on_raft:
            rules.ready_nodes_have_every_change(seen, changes)
        if self.is_emptied:
            rules.settings_stay_in_service(seen, changes)
        return f"{sum(node.is_ready for node in seen.values())} ready"

    def finish(self):
        """Whatever has happened, the manual's repair makes all nodes work again."""
        if self.node_on_raft:
            self.take(self.move_to_etcd, self.node_on_raft)
        for node in self.nodes:
            if not node.is_running:
                self.take(self.start, node)
        self.take(self.check)
        self.take(self.repair)
        self.take(self.check)


def run(folder, seeds, *, with_login):
    """Return whether all histories have kept the rules, and a report."""
    nodes.prepare_forks()
    empty_database = folder / "empty.sqlite3"
    migration = nodes.Process(empty_database, {})
    migration.call(nodes.migrate)
    migration.kill()
    counts = Counter()
    etcd = Etcd(folder, bcrypt_cost="4")
    try:
        if with_login:
            etcd.require_login()
        for seed in seeds:
            own_folder = folder / str(seed)
            own_folder.mkdir()
            history = History(seed, own_folder, etcd, empty_database)
            try:
                history.run()
            except AssertionError as error:
                return False, "\n".join([*history.lines, f"Seed {seed}: {error}"])
            finally:
                for node in history.nodes:
                    node.stop()
            counts += history.counts
            shutil.rmtree(own_folder)
    finally:
        etcd.kill()
    lines = [f"{count:6} {step}" for step, count in sorted(counts.items())]
    return True, "\n".join([*lines, f"{len(seeds)} histories have kept the rules."])
