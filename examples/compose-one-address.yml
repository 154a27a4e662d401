# The nodes of compose.yml behind a gateway at redis://127.0.0.1:7099, with a memory limit and an archive of
# every write. docs/operating/containers.md has the steps. There is no TLS and no login.
x-node: &node
  # docs/operating/sizing.md says how much data fits.
  mem_limit: 2560m
  environment:
    DKVS_FOLLOWER: "standalone"
    # Other containers can reach the metrics and health checks.
    DKVS_HTTP: "0.0.0.0:7100"

x-after-nodes: &after-nodes
  image: localhost/dkvs-compose
  pull_policy: never
  restart: unless-stopped
  depends_on:
    n1: { condition: service_healthy }
    n2: { condition: service_healthy }
    n3: { condition: service_healthy }

x-timing: &timing
  interval: 5s
  timeout: 3s
  start_period: 60s

services:
  n1:
    <<: *node
    extends: { file: compose.yml, service: n1 }
  n2:
    <<: *node
    extends: { file: compose.yml, service: n2 }
  n3:
    <<: *node
    extends: { file: compose.yml, service: n3 }

  # Other containers connect to redis://dkvs:6379.
  dkvs:
    <<: *after-nodes
    entrypoint: ["dkvs", "gateway"]
    environment:
      DKVS_CONNECT: "n1:7001,n2:7001,n3:7001"
      DKVS_LISTEN: "0.0.0.0:6379"
      DKVS_HTTP: "0.0.0.0:7100"
      DKVS_INSECURE: "true"
    ports: ["127.0.0.1:7099:6379"]
    # Longer than the gateway waits for the commands in flight.
    stop_grace_period: 15s
    # Healthy means that the gateway reaches a leader.
    healthcheck:
      <<: *timing
      test: ["CMD-SHELL", "node -e \"http.get('http://127.0.0.1:7100/health/ready', (reply) => process.exit(reply.statusCode === 200 ? 0 : 1))\""]

  archive:
    <<: *after-nodes
    entrypoint: ["dkvs", "backup", "--follow", "/data/archive", "--keep", "7d", "--metrics-file", "/tmp/archive.prom"]
    environment:
      DKVS_CONNECT: "n1:7001,n2:7001,n3:7001"
    # Healthy means that the archive can be restored, and had every write within the last 30 seconds.
    healthcheck:
      <<: *timing
      test:
        - CMD-SHELL
        - >-
          awk -v now=$$(date +%s) '/^dkvs_archive_caught_up/ { age = now - $$NF } /^dkvs_archive_restorable/ { restorable = $$NF }
          END { exit !(restorable && age < 30) }' /tmp/archive.prom
    volumes: ["archive:/data"]

volumes:
  n1:
  n2:
  n3:
  archive:
