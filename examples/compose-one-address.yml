# The nodes of compose.yml behind one address, redis://127.0.0.1:7099, with a memory limit and an archive of
# every write. docs/operating/containers.md has the steps. There is no TLS and no login.
x-node: &node
  # Enough for 1 GiB of data.
  mem_limit: 2560m
  environment:
    DKVS_FOLLOWER: "standalone"
    # HAProxy checks the nodes from its own container.
    DKVS_HTTP: "0.0.0.0:7100"

x-after-nodes: &after-nodes
  restart: unless-stopped
  depends_on:
    n1: { condition: service_healthy }
    n2: { condition: service_healthy }
    n3: { condition: service_healthy }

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
    image: docker.io/library/haproxy:lts
    ports: ["127.0.0.1:7099:6379"]
    volumes: ["./compose-haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]

  archive:
    <<: *after-nodes
    build:
      context: ..
      dockerfile: examples/Containerfile
    entrypoint: ["dkvs", "backup", "--follow", "/data/archive", "--keep", "7d"]
    environment:
      DKVS_CONNECT: "n1:7001,n2:7001,n3:7001"
    # The image's health check is for a node.
    healthcheck: { disable: true }
    volumes: ["archive:/data"]

volumes:
  n1:
  n2:
  n3:
  archive:
