"""Two ways to take etcd back in time."""

from raft_config.node.etcd.client import encoded


class Keys:
    """Rewrites the keys of a running etcd, which takes milliseconds."""

    def __init__(self, etcd, prefix):
        self.etcd = etcd
        self._range = {
            "key": encoded(f"{prefix}/".encode()),
            "range_end": encoded(f"{prefix}0".encode()),
        }

    def _pairs(self):
        return self.etcd.request("kv/range", self._range).get("kvs", ())

    def delete(self):
        """What `etcdctl del --prefix` does."""
        self.etcd.request("kv/deleterange", self._range)

    def expire_leases(self):
        """Etcd does not know that the history has skipped time."""
        for pair in self._pairs():
            if "lease" in pair:
                self.etcd.request("kv/deleterange", {"key": pair["key"]})

    def back_up(self):
        return [pair for pair in self._pairs() if "lease" not in pair]

    def restore(self, backup):
        self.delete()
        for pair in backup:
            self.etcd.request("kv/put", {"key": pair["key"], "value": pair.get("value", "")})

    def wipe(self):
        self.delete()


class Files(Keys):
    """Uses `etcdctl snapshot`, and kills etcd. So its revisions and leases go back too."""

    count = 0

    def back_up(self):
        self.count += 1
        backup = self.etcd.folder / f"backup{self.count}"
        self.etcd.ctl("snapshot", "save", str(backup))
        return backup

    def restore(self, backup):
        self.etcd.restore(backup)

    def wipe(self):
        had_login = self.etcd.has_login
        self.etcd.lose_data()
        self.etcd.has_login = False
        self.etcd.start()
        if had_login:
            self.etcd.require_login()
