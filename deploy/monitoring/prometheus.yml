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
    #   authorization: { credentials_file: /etc/prometheus/tepui-token }
    static_configs:
      - targets: ['127.0.0.1:5050', '127.0.0.1:5150', '127.0.0.1:5250']
        labels: { cluster: main }
  - job_name: tepui-agent
    # With TLS and `auth`, add these. The cluster's own CA gives every agent that server name.
    #   scheme: https
    #   tls_config: { ca_file: /etc/prometheus/tepui-ca.pem, server_name: agent.tepui.internal }
    #   authorization: { credentials_file: /etc/prometheus/tepui-token }
    static_configs:
      - targets: ['127.0.0.1:5051']
        labels: { cluster: main }
