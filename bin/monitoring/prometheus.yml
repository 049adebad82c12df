# A minimal Prometheus configuration: prometheus --config.file=bin/monitoring/prometheus.yml
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # ShardbusNodeDown expects this job name.
  - job_name: shardbus
    # Keeps the nodes' own cluster and node labels where service discovery sets the same names.
    honor_labels: true
    static_configs:
      # The --http-listen address of every node.
      - targets: ["127.0.0.1:9400", "127.0.0.1:9401", "127.0.0.1:9402"]
