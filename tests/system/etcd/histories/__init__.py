"""Random histories of three nodes beside a real etcd: see README.md."""
