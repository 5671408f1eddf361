# Runs three nodes on one machine: `docker compose --file deploy/compose.yaml up --build`.
# This cluster is for tests. It has no authentication (`--insecure`).
#
# With `--detach --wait` the command returns when all services are ready.
#
# Clients must run in the same Docker network, because they connect to the nodes by these host names:
#   docker compose --file deploy/compose.yaml run --rm ctl status
name: reefkv

x-reefkv: &reefkv
  image: reefkv
  # In `up`, only node-1 builds the image, because concurrent builds of one tag can fail. No registry has it.
  pull_policy: never

x-node: &node
  <<: *reefkv
  restart: unless-stopped
  # A node needs time to transfer its leaders before it exits.
  stop_grace_period: 30s
  healthcheck:
    test: ["CMD-SHELL", "reefkv ctl ready $$(hostname):20180"]
    interval: 10s
    timeout: 5s
    start_period: 30s

services:
  node-1:
    <<: *node
    build: { context: .., dockerfile: deploy/Dockerfile }
    hostname: node-1
    command: node --data /var/lib/reefkv --host node-1 --peers node-1,node-2,node-3 --insecure
    # This port is published for the dashboard.
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["node-1:/var/lib/reefkv"]
  node-2:
    <<: *node
    hostname: node-2
    command: node --data /var/lib/reefkv --host node-2 --peers node-1,node-2,node-3 --insecure
    volumes: ["node-2:/var/lib/reefkv"]
  node-3:
    <<: *node
    hostname: node-3
    command: node --data /var/lib/reefkv --host node-3 --peers node-1,node-2,node-3 --insecure
    volumes: ["node-3:/var/lib/reefkv"]
  ctl:
    <<: *reefkv
    profiles: ["tools"]
    # For `run ctl` before the first `up`. Because of the profile, `up` does not build this service.
    build: { context: .., dockerfile: deploy/Dockerfile }
    entrypoint: ["reefkv", "ctl"]
    environment: { REEFKV_PD: "node-1:2379,node-2:2379,node-3:2379" }

volumes: { node-1: {}, node-2: {}, node-3: {} }
