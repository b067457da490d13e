# Scrapes three masters and their agents. docs/guides/monitor-a-cluster.md explains it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The rules expect these two job names. The label `cluster` tells several clusters apart.
  - job_name: tepui-master
    # With TLS and `auth`, add these.
    #   scheme: https
    #   tls_config: { ca_file: /etc/prometheus/tepui-ca.pem }
    #   authorization: { type: Bearer, credentials_file: /etc/prometheus/tepui-token }
    static_configs:
      - targets: ['127.0.0.1:5050', '127.0.0.1:5150', '127.0.0.1:5250']
        labels: { cluster: main }
  - job_name: tepui-agent
    # A master lists the agents and relays their metrics. With TLS and `auth`, add the three keys above here too,
    # write https in `url`, and repeat `tls_config` and `authorization` beside it. Prometheus 2.42 needs `type` there.
    http_sd_configs:
      - url: http://127.0.0.1:5050/discovery/agents
    relabel_configs:
      - { target_label: cluster, replacement: main }
