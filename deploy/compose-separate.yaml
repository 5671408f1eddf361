# Runs a scheduler and three stores on one machine: `docker compose --file deploy/compose-separate.yaml up --build`.
# This cluster is for tests. It has no authentication (`--insecure`).
#
# With `--detach --wait` the command returns when all services are ready.
#
# Clients must run in the same Docker network, because they connect to the stores by these host names:
#   docker compose --file deploy/compose-separate.yaml run --rm ctl status
name: reefkv

x-reefkv: &reefkv
  image: reefkv
  # In `up`, only the scheduler builds the image, because concurrent builds of one tag can fail. No registry has it.
  pull_policy: never

x-server: &server
  <<: *reefkv
  restart: unless-stopped
  # A store needs time to transfer its leaders before it exits.
  stop_grace_period: 30s
  healthcheck: &health
    test: ["CMD", "reefkv", "ctl", "ready", "127.0.0.1:20180"]
    interval: 10s
    timeout: 5s
    start_period: 30s

services:
  scheduler:
    <<: *server
    build: { context: .., dockerfile: deploy/Dockerfile }
    hostname: scheduler
    command: >-
      scheduler --server.addr 0.0.0.0:2379 --server.advertise-addr scheduler:2379
      --storage.data-dir /var/lib/reefkv --insecure
    healthcheck: { <<: *health, test: ["CMD", "reefkv", "ctl", "ready"] }
    # This port is published for the dashboard.
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["scheduler:/var/lib/reefkv"]
  store-1:
    <<: *server
    hostname: store-1
    command: >-
      store --server.addr 0.0.0.0:20160 --server.advertise-addr store-1:20160 --server.status-addr 0.0.0.0:20180
      --pd.endpoints scheduler:2379 --storage.data-dir /var/lib/reefkv --insecure
    volumes: ["store-1:/var/lib/reefkv"]
  store-2:
    <<: *server
    hostname: store-2
    command: >-
      store --server.addr 0.0.0.0:20160 --server.advertise-addr store-2:20160 --server.status-addr 0.0.0.0:20180
      --pd.endpoints scheduler:2379 --storage.data-dir /var/lib/reefkv --insecure
    volumes: ["store-2:/var/lib/reefkv"]
  store-3:
    <<: *server
    hostname: store-3
    command: >-
      store --server.addr 0.0.0.0:20160 --server.advertise-addr store-3:20160 --server.status-addr 0.0.0.0:20180
      --pd.endpoints scheduler:2379 --storage.data-dir /var/lib/reefkv --insecure
    volumes: ["store-3:/var/lib/reefkv"]
  ctl:
    <<: *reefkv
    profiles: ["tools"]
    # For `run ctl` before the first `up`. Because of the profile, `up` does not build this service.
    build: { context: .., dockerfile: deploy/Dockerfile }
    entrypoint: ["reefkv", "ctl"]
    environment: { REEFKV_PD: "scheduler:2379" }

volumes: { scheduler: {}, store-1: {}, store-2: {}, store-3: {} }
