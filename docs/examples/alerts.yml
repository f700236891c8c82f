# Prometheus alerts for a node. docs/reference/API.md (/metrics) explains the metrics, docs/TROUBLESHOOTING.md how to fix problems.
groups:
  - name: horahora
    rules:
      - alert: HorahoraAway
        expr: up{job="horahora"} == 0
        for: 10m
        annotations:
          summary: "The node {{ $labels.instance }} is offline."
      - alert: HorahoraDiskFull
        expr: horahora_disk_free_bytes < horahora_disk_kept_free_bytes + 1e9
        for: 10m
        annotations:
          summary: "The disk of {{ $labels.instance }} is full. No more videos are archived there."
      - alert: HorahoraAlone
        expr: horahora_peers == 0
        for: 1h
        annotations:
          summary: "{{ $labels.instance }} has had no connection to another node for an hour."
      - alert: HorahoraLost
        expr: horahora_scrub_lost_videos > 0
        annotations:
          summary: "{{ $labels.instance }} lost parts of {{ $value }} videos, and no connected node has a copy. `horahora doctor --repair` lists them."
      - alert: HorahoraBucketAway
        expr: horahora_bucket_up == 0
        for: 15m
        annotations:
          summary: "The S3 bucket of {{ $labels.instance }} is offline."
      - alert: HorahoraUnwell
        expr: horahora_health == 2
        for: 30m
        annotations:
          summary: "{{ $labels.instance }} has a problem. Its Health page shows which one and how to fix it."
      - alert: HorahoraAsks
        expr: horahora_health{of=~"Backup|Cookies|Requests"} == 1
        for: 1d
        annotations:
          summary: "{{ $labels.instance }} needs attention: {{ $labels.of }}. Its Health page shows why."
