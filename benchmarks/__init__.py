"""Measurements; docs/design/benchmarks.md has what they find.

python -m benchmarks                  all of them
python -m benchmarks.start            the start of Django with the app, and without
python -m benchmarks.read             reading a setting, beside other libraries
python -m benchmarks.conditions       settings with conditions, beside django-waffle and OpenFeature
python -m benchmarks.page             a sync and an async page, beside django-constance with waffle
python -m benchmarks.one_node         changing one without peers, beside django-constance
python -m benchmarks.writes           changing one on three nodes, beside etcd
python -m benchmarks.beside           throughput, linearizable reads and failover, beside etcd
python -m benchmarks.beside.engine    the same with ENGINE = "etcd"
python -m benchmarks.failover         kill -9 of the leader until the next write succeeds
python -m benchmarks.idle             nodes that have nothing to do
python -m benchmarks.ticks            how punctual each driver is
python -m benchmarks.admin            queries for saving 1 of 200 settings
python -m benchmarks.many_settings    pages and commands with up to 5,000 settings
python -m benchmarks.growth           a leader with a longer log, more settings, more members
python -m benchmarks.catch_up         a new node that has much to receive
python -m benchmarks.regions          nodes that are far apart, in simulated time
"""
