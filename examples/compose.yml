# Three nodes on one machine, for development. docs/operating/containers.md has the steps.
# They have no TLS and no login, so their ports are published only on the host's loopback.
# For Redis programs, use compose-one-address.yml, which adds a gateway, a memory limit and backups.
x-node: &node
  # n1 builds the image for all services, so that they have the same version.
  image: localhost/dkvs-compose
  pull_policy: never
  restart: unless-stopped
  environment:
    DKVS_CLUSTER: "n1=n1:7001,n2=n2:7001,n3=n3:7001"
    DKVS_LISTEN: "0.0.0.0:7001"
    DKVS_DATA: "/data"
    DKVS_HTTP: "7100"
    DKVS_INSECURE: "true"
    # docs/operating/containers.md says which mode a Redis client needs.
    DKVS_FOLLOWER: "${DKVS_FOLLOWER:-redirect}"
  # Healthy means that the node has a leader, the data and a vote. podman splits the words of a CMD.
  healthcheck:
    test: ["CMD-SHELL", "node -e \"http.get('http://127.0.0.1:7100/health/voter', (reply) => process.exit(reply.statusCode === 200 ? 0 : 1))\""]
    interval: 5s
    timeout: 3s
    start_period: 60s

services:
  n1:
    <<: *node
    build:
      context: ..
      dockerfile: examples/Containerfile
    command: ["--name=n1", "--announce=127.0.0.1:7001"]
    ports: ["127.0.0.1:7001:7001"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    command: ["--name=n2", "--announce=127.0.0.1:7002"]
    ports: ["127.0.0.1:7002:7001"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    command: ["--name=n3", "--announce=127.0.0.1:7003"]
    ports: ["127.0.0.1:7003:7001"]
    volumes: ["n3:/data"]

volumes:
  n1:
  n2:
  n3:
