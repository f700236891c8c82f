# A public group that shares its downloads and keeps two copies of each video, a group that mirrors it, and visitors.
# The video sites are made up. Needs Docker 23 or later.
#
# 1. Start the nodes. The first build takes long.
#      docker compose up --build --wait
# 2. Form the public group Forest. Replace TICKET by the ticket that `invite` prints.
#      docker compose exec hinoki horahora group create Forest --public --links yes --visitors yes
#      docker compose exec hinoki horahora invite
#      docker compose exec sugi horahora join --yes TICKET
# 3. Form the group Garden in the same way.
#      docker compose exec tsubaki horahora group create Garden --public --links no --visitors yes
#      docker compose exec tsubaki horahora invite
#      docker compose exec sakura horahora join --yes TICKET
# 4. Let Garden mirror Forest. Replace LINK by the follow link that `group link` prints.
#      docker compose exec hinoki horahora group link Forest
#      docker compose exec tsubaki horahora group mirror LINK --group Garden --yes
# 5. Open the link that this command prints. Choose "Set up", enter a name and a password, and choose "Finish set-up".
#      docker compose exec hinoki horahora login
# 6. Paste this link into "Add". Each of its five videos is downloaded by one member of Forest, and copied by all other nodes.
#      https://www.nicovideo.jp/user/4242
# 7. Watch them as a visitor, in a private window.
#      http://hinoki.localhost:8091
# 8. Wait until this command shows five safe videos and no copies in progress.
#      docker compose exec tsubaki horahora safety
#    Then stop Forest. Visitors still play all five in Garden.
#      docker compose stop hinoki sugi
#      http://tsubaki.localhost:8093
# 9. Stop everything and delete the data.
#      docker compose down --volumes
#
# The other web interfaces are http://sugi.localhost:8092 and http://sakura.localhost:8094. They need a login, as in step 5.
# Each node has its own accounts. All four are on one disk, so they count as separate copies only because of their failure domains.
#
# testnet/containers.sh follows these steps with Podman, and without `--build`. They were never run with Docker Engine: see
# "Tested systems" in docs/reference/DEPLOYMENT.md.
#
# `docker compose --profile watch up --detach` also starts Prometheus, Grafana and Loki. Metrics and logs of the four nodes
# are then on http://127.0.0.1:3000. Only the settings of Grafana and Loki were checked; the two were never started.
#
# For real sites, replace the block below by `x-sites: &sites {}` and remove the service `fixture`.

x-sites: &sites
  HORAHORA_PROXY: http://fixture:9081
  # The proxy uses its own TLS certificate. The plugin adds the made-up site to yt-dlp.
  HORAHORA_YTDLP_ARGS: --no-check-certificates --plugin-dirs /fixture-plugin
  HORAHORA_ALLOW_PRIVATE_SOURCES: "true"
  HORAHORA_NO_PORT_MAPPING: "true"

x-node: &node
  image: horahora:dev
  # Removes ended child processes of yt-dlp.
  init: true
  restart: unless-stopped

# These three use the image that hinoki builds. Each knows another node by name, because a ticket has IP addresses, which change.
x-member: &member
  <<: *node
  pull_policy: never
  depends_on: [hinoki]

services:
  hinoki:
    <<: *node
    build:
      context: .
      dockerfile: node/Dockerfile
      target: node
    command: [run, --name, hinoki, --http, "0.0.0.0:8091", --hosts, hinoki, --no-mdns]
    environment:
      <<: *sites
      HORAHORA_FAILURE_DOMAIN: hinoki
      HORAHORA_TOOLS_DIR: /tools
      # `horahora login` then prints a link that works outside the container.
      HORAHORA_API: http://hinoki.localhost:8091
    extra_hosts: ["hinoki.localhost:127.0.0.1"]
    ports: ["127.0.0.1:8091:8091"]
    volumes: ["hinoki:/data", "tools:/tools", "./testnet/fixture-plugin:/fixture-plugin:ro"]

  sugi:
    <<: *member
    command: [run, --name, sugi, --http, "0.0.0.0:8092", --hosts, sugi, --no-mdns, --peer, /dns4/hinoki/tcp/4150]
    environment:
      <<: *sites
      HORAHORA_FAILURE_DOMAIN: sugi
      HORAHORA_TOOLS_DIR: /tools
      HORAHORA_API: http://sugi.localhost:8092
    extra_hosts: ["sugi.localhost:127.0.0.1"]
    ports: ["127.0.0.1:8092:8092"]
    volumes: ["sugi:/data", "tools:/tools", "./testnet/fixture-plugin:/fixture-plugin:ro"]

  tsubaki:
    <<: *member
    command: [run, --name, tsubaki, --http, "0.0.0.0:8093", --hosts, tsubaki, --no-mdns, --peer, /dns4/hinoki/tcp/4150]
    environment:
      <<: *sites
      HORAHORA_FAILURE_DOMAIN: tsubaki
      HORAHORA_TOOLS_DIR: /tools
      HORAHORA_API: http://tsubaki.localhost:8093
    extra_hosts: ["tsubaki.localhost:127.0.0.1"]
    ports: ["127.0.0.1:8093:8093"]
    volumes: ["tsubaki:/data", "tools:/tools", "./testnet/fixture-plugin:/fixture-plugin:ro"]

  sakura:
    <<: *member
    command: [run, --name, sakura, --http, "0.0.0.0:8094", --hosts, sakura, --no-mdns, --peer, /dns4/tsubaki/tcp/4150]
    environment:
      <<: *sites
      HORAHORA_FAILURE_DOMAIN: sakura
      HORAHORA_TOOLS_DIR: /tools
      HORAHORA_API: http://sakura.localhost:8094
    extra_hosts: ["sakura.localhost:127.0.0.1"]
    ports: ["127.0.0.1:8094:8094"]
    volumes: ["sakura:/data", "tools:/tools", "./testnet/fixture-plugin:/fixture-plugin:ro"]

  # The made-up sites. Only the nodes can reach them. The first start creates sample videos from a film that pip downloads.
  fixture:
    image: horahora-testnet:dev
    build:
      context: .
      dockerfile: node/Dockerfile
      target: testnet
    restart: unless-stopped
    stop_signal: SIGINT
    command: [fixture, --media, /samples, --bind, 0.0.0.0, --site-port, "9080", --proxy-port, "9081"]
    volumes: ["samples:/samples"]
    healthcheck:
      # Podman 4 splits the arguments of this command at spaces.
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/9081"]
      interval: 10s
      start_period: 300s

  # Runs as the nodes' user, because it reads their access tokens. Its data is lost when it stops.
  prometheus:
    image: prom/prometheus:v3.3.0
    profiles: [watch]
    user: "10001:10001"
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/numbers]
    tmpfs: /numbers:mode=1777
    volumes:
      - ./docs/examples/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./docs/examples/alerts.yml:/etc/prometheus/alerts.yml:ro
      - hinoki:/nodes/hinoki:ro
      - sugi:/nodes/sugi:ro
      - tsubaki:/nodes/tsubaki:ro
      - sakura:/nodes/sakura:ro

  loki:
    image: grafana/loki:3.5.1
    profiles: [watch]

  alloy:
    image: grafana/alloy:v1.18.1
    profiles: [watch]
    user: root
    command: [run, --storage.path=/tmp/alloy, /etc/alloy/config.alloy]
    volumes:
      - ./docs/examples/compose/logs.alloy:/etc/alloy/config.alloy:ro
      - /var/run/docker.sock:/var/run/docker.sock:ro

  grafana:
    image: grafana/grafana:12.0.2
    profiles: [watch]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Admin
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /dashboards/horahora.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./docs/examples/compose/datasources.yml:/etc/grafana/provisioning/datasources/horahora.yml:ro
      - ./docs/examples/compose/dashboards.yml:/etc/grafana/provisioning/dashboards/horahora.yml:ro
      - ./docs/examples/grafana.json:/dashboards/horahora.json:ro

volumes:
  hinoki:
  sugi:
  tsubaki:
  sakura:
  # yt-dlp and ffmpeg. The node that starts first installs them for all.
  tools:
  samples:
