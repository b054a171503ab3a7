# Three nodes of the site "shop". docs/cluster/deployment.md has the settings that its image needs.
x-environment: &environment
  RAFT_PEERS: a=http://a:8000/raft,b=http://b:8000/raft,c=http://c:8000/raft
  RAFT_SECRET: ${RAFT_SECRET:?Set it to 32 or more random characters}
  RAFT_DRIVER: web
  NODE_FOLDER: /data

x-node: &node
  image: registry.example.com/shop:1.0
  # Without threads, a few changes at once leave no worker for the messages between the nodes.
  command:
    - sh
    - -c
    - >-
      python manage.py migrate --database raft_config &&
      exec python -m gunicorn mysite.wsgi --bind 0.0.0.0:8000 --workers 2 --threads 20
  restart: unless-stopped
  # Also the first request, with which a web process begins to drive its node.
  healthcheck:
    test:
      - CMD
      - python
      - -c
      - import urllib.request; urllib.request.urlopen("http://localhost:8000/raft/health/values")
    interval: 5s
    start_period: 60s

services:
  a:
    <<: *node
    environment: {<<: *environment, RAFT_NODE_ID: a}
    volumes: [{type: volume, source: node-a, target: /data}]
    ports: ["127.0.0.1:8001:8000"]
  b:
    <<: *node
    environment: {<<: *environment, RAFT_NODE_ID: b}
    volumes: [{type: volume, source: node-b, target: /data}]
    ports: ["127.0.0.1:8002:8000"]
  c:
    <<: *node
    environment: {<<: *environment, RAFT_NODE_ID: c}
    volumes: [{type: volume, source: node-c, target: /data}]
    ports: ["127.0.0.1:8003:8000"]

volumes:
  node-a: {}
  node-b: {}
  node-c: {}
