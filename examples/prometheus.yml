# Scrapes three nodes that were started with --http. Their names must be in --http or --address, or be IP
# addresses. If the cluster has users, create one that may only look:
#   dkvs acl setuser monitor on '>PASSWORD' +status +info '%R~*'
# '%R~*' reveals the metrics about all keys. The user still has no command that reads one.
global:
  scrape_interval: 15s
  # The alert rules are written for this interval. Prometheus's default is a minute.
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: dkvs
    # With TLS:
    # scheme: https
    # tls_config: { ca_file: /etc/dkvs/ca.pem }
    # basic_auth: { username: monitor, password_file: /etc/prometheus/dkvs-password }
    static_configs:
      - targets: ["127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103"]

  # The node exporter on the machine of "dkvs backup --follow":
  # - job_name: dkvs-archive
  #   static_configs:
  #     - targets: ["10.0.0.9:9100"]
