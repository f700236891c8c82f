# Prometheus reads the metrics of a node. It needs the token of an admin account, also on the same computer.
# Create one on the account page, under "API tokens". "Read only" is enough.
scrape_configs:
  - job_name: horahora
    scrape_interval: 60s
    static_configs:
      - targets: ["127.0.0.1:8080"]
    authorization:
      credentials: TOKEN

rule_files: [alerts.yml]
