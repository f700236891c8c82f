# One node at home, on a NAS or another Linux computer. A release has this file as compose.yml.
#
#   1. Create the data folder, and set it below.
#   2. docker compose up --detach
#   3. docker compose logs          shows a one-time login link; so does the container's log in the interface of a NAS
#   4. Open the link in your browser, with this computer's IP address in place of 127.0.0.1.
#
# Afterwards the web interface is on port 8150. `docker compose exec horahora horahora login` prints a new link.
services:
  horahora:
    image: horahora:dev
    volumes:
      # The data folder, for all videos and settings. Change the part before the colon.
      - ./data:/data
    environment:
      # Port 8080 is often in use on a NAS.
      HORAHORA_HTTP: 0.0.0.0:8150
      # The node runs as the owner of the data folder. To choose another user:
      # PUID: "1000"
      # PGID: "1000"
    # Lets Intel's graphics encode videos. Docker does not start the container if this folder is missing.
    # devices:
    #   - /dev/dri:/dev/dri
    # Lets the node open its port on the router, and find other nodes at home.
    network_mode: host
    # Removes ended child processes of yt-dlp.
    init: true
    restart: unless-stopped
    stop_grace_period: 30s
    # Limits the size of the log. Leave it out on Synology, whose interface shows only the log of its own driver.
    # logging:
    #   driver: json-file
    #   options: { max-size: 10m, max-file: "3" }
