# One node in Docker Desktop, on Windows or macOS. Neither system was tried. A release has this file as compose-desktop.yml.
#
#   1. Save the file as compose.yml in a new folder, and set the node's name below.
#   2. docker compose up --detach
#   3. docker compose logs          shows a one-time login link. Open it in your browser
#
# Afterwards the web interface is at http://127.0.0.1:8150. `docker compose exec horahora horahora login` prints a new link.
services:
  horahora:
    image: horahora:dev
    volumes:
      # All videos, settings and the node's key, beside this file. Uninstalling Docker Desktop deletes volumes, but not this folder.
      - ./data:/data
      - tools:/tools
      # To import a collection, add its folder:
      # - C:/Users/NAME/Videos:/media:ro
      # - /Users/NAME/Movies:/media:ro
    environment:
      # Friends see this name.
      HORAHORA_NAME: desktop
      HORAHORA_TOOLS_DIR: /tools
      # The same port as outside the container, so that the login link works.
      HORAHORA_HTTP: 0.0.0.0:8150
      # The container runs in a virtual machine, whose network has neither your router nor other nodes.
      HORAHORA_NO_MDNS: "true"
      HORAHORA_NO_PORT_MAPPING: "true"
    ports:
      # The web interface. Remove "127.0.0.1:" to open it from other devices.
      - "127.0.0.1:8150:8150/tcp"
      # For other nodes. They reach it from the internet only if your router forwards port 4150 to this computer.
      - "4150:4150/tcp"
      - "4150:4150/udp"
    # Removes ended child processes of yt-dlp.
    init: true
    restart: unless-stopped
    stop_grace_period: 30s
    logging:
      driver: json-file
      options: { max-size: 10m, max-file: "3" }

volumes:
  # yt-dlp and ffmpeg need a Linux file system. The node installs them again if they are gone.
  tools:
