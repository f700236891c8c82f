# Reads the metrics of the nodes in docker-compose.yml, with the tokens from their data folders.
scrape_configs:
  - job_name: horahora-hinoki
    scrape_interval: 15s
    authorization: { credentials_file: /nodes/hinoki/api-token }
    static_configs: [{ targets: ["hinoki:8091"], labels: { job: horahora } }]
  - job_name: horahora-sugi
    scrape_interval: 15s
    authorization: { credentials_file: /nodes/sugi/api-token }
    static_configs: [{ targets: ["sugi:8092"], labels: { job: horahora } }]
  - job_name: horahora-tsubaki
    scrape_interval: 15s
    authorization: { credentials_file: /nodes/tsubaki/api-token }
    static_configs: [{ targets: ["tsubaki:8093"], labels: { job: horahora } }]
  - job_name: horahora-sakura
    scrape_interval: 15s
    authorization: { credentials_file: /nodes/sakura/api-token }
    static_configs: [{ targets: ["sakura:8094"], labels: { job: horahora } }]

rule_files: [alerts.yml]
