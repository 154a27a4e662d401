# compose-one-address.yml with HAProxy in place of the gateway, on the same port and volumes.
# docs/from-redis/load-balancer.md describes its limits.
services:
  n1:
    extends: { file: compose-one-address.yml, service: n1 }
  n2:
    extends: { file: compose-one-address.yml, service: n2 }
  n3:
    extends: { file: compose-one-address.yml, service: n3 }
  archive:
    extends: { file: compose-one-address.yml, service: archive }

  dkvs:
    image: docker.io/library/haproxy:lts
    restart: unless-stopped
    depends_on:
      n1: { condition: service_healthy }
      n2: { condition: service_healthy }
      n3: { condition: service_healthy }
    ports: ["127.0.0.1:7099:6379"]
    volumes: ["./compose-haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]

volumes:
  n1:
  n2:
  n3:
  archive:
