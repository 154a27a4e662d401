# Scrapes the cluster of docs/operating/production.md. A target must be an IP address, or the node's host in
# --cluster, --address or --http. Prometheus logs in as a user that may only look:
#   dkvs acl setuser monitor on '>PASSWORD' +status +info +top +prefixes +explain '+slowlog|get' +select '+client|capa' '+client|list' '+cluster|info' '+cluster|myid' '+cluster|nodes' '%R~*'
# '%R~*' reveals the metrics about all keys. The user still has no command that reads one.
global:
  scrape_interval: 15s
  # The alert rules are written for this interval. Prometheus's default is a minute.
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: dkvs
    # For nodes without TLS and users, remove the next three lines.
    scheme: https
    tls_config: { ca_file: /etc/dkvs/ca.pem }
    basic_auth: { username: monitor, password_file: /etc/prometheus/dkvs-password }
    static_configs:
      - targets: ["n1.dkvs.internal:7100", "n2.dkvs.internal:7100", "n3.dkvs.internal:7100"]

  # Prometheus notices when this file appears or changes. It lists the gateways' --http addresses:
  #   - targets: [app1.dkvs.internal:7101, app2.dkvs.internal:7101]
  - job_name: dkvs-gateway
    file_sd_configs:
      - files: [dkvs-gateways.yml]

  # The node exporter on the machine of "dkvs backup".
  - job_name: dkvs-archive
    static_configs:
      - targets: ["ops.dkvs.internal:9100"]
