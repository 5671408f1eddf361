# Write the addresses of your cluster below. The jobs are named as for TiKV and PD, but ReefKV has the metrics of only
# a small part of their dashboards. Use the dashboard and the alerts in this folder.
# For a cluster with TLS, add `scheme: https` to each job, and a `tls_config` with ca_file, cert_file and key_file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: tikv
    static_configs:
      - targets: ["10.0.0.1:20180", "10.0.0.2:20180", "10.0.0.3:20180"] # server.status-addr of each store
  - job_name: pd
    static_configs:
      - targets: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"] # each node or scheduler
