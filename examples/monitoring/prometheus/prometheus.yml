# The configuration for `docker compose --profile monitoring up`. Prometheus finds all consumers through DNS.
global:
  scrape_interval: 5s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: consumers
    dns_sd_configs:
      - names: [consumer]
        type: A
        port: 9400
        refresh_interval: 5s
