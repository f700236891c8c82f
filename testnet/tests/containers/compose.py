"""Follows the headers of docker-compose.yml and docs/examples/home.yml, with Docker Compose on Podman and with a browser."""

import json
import os
import re
import shlex
import subprocess
from pathlib import Path

from engine import (
    DEADLINE_S,
    FOLDER,
    Node,
    containers,
    run,
    step,
    succeeds,
    until,
    write_video,
)

SOCKET = Path("/run/podman.sock")
# The address of the computer in the home network.
HOME_ADDRESS = "192.168.77.1"


def browse(link: str, *options: str) -> int:
    """Opens a login link or, as a visitor, the home page, and returns the number of videos that have played."""
    seen = json.loads(run("node", "testnet/browser/container.mjs", "--login", link, "--deadline", str(DEADLINE_S), *options))
    assert not seen["pageErrors"] and not seen["cspViolations"], seen
    return len(seen["played"])


def login_link(output: str) -> str:
    return re.findall(r"http://\S+/login\?key=\w+", output)[-1]


def in_terminal(command: str) -> str:
    """Runs a command as a user does. Some defaults differ without a terminal."""
    return run("script", "--quiet", "--return", "--command", command, "/dev/null")


def up(*compose: str | Path) -> None:
    """Podman leaves health checks to the computer's systemd, so the test starts them."""
    starting = subprocess.Popen([*compose, "up", "--wait"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def has_ended() -> bool:
        for name in run("podman", "ps", "--format", "{{.Names}}").split():
            succeeds("podman", "healthcheck", "run", name)
        return starting.poll() is not None

    until("the containers are healthy", has_ended)
    if starting.returncode != 0:
        raise AssertionError(run(*compose, "ps", "--all"))


def is_copied(nodes: list[Node]) -> bool:
    # A job can still add a revision to a safe video.
    if any(node.api("jobs")["items"] or node.api("safety")["copying"] for node in nodes):
        return False
    videos = [video for node in nodes for video in node.api("videos")["items"]]
    return len(videos) == 20 and all((video["safety"], video["held"]) == ("safe", "whole") for video in videos)


def two_groups() -> None:
    run("podman", "tag", "horahora:newer", "docker.io/library/horahora:dev")
    header = Path("docker-compose.yml").read_text().split("\n\n")[0]
    nodes = [Node(f"forest-{name}-1", "/data") for name in ("hinoki", "sugi", "tsubaki", "sakura")]
    ticket, follow_link, link = "", "", ""
    for line in re.findall(r"(?m)^#      (\S.*)", header):
        step(line)
        command = line.replace("docker compose", "docker-compose").replace("TICKET", ticket).replace("LINK", follow_link)
        match shlex.split(line):
            case ["docker", "compose", "up", "--build", "--wait"]:
                up("docker-compose")
            case [*_, "invite"]:
                ticket = re.findall(r"hh1\w+", in_terminal(command))[0]
            case [*_, "group", "link", _]:
                follow_link = re.findall(r"hhf\w+", in_terminal(command))[0]
            case [*_, "login"]:
                link = login_link(in_terminal(command))
            case [address] if address.startswith("http://"):
                assert browse(address) == 5
            case [source] if source.startswith("https://"):
                browse(link, "--source", source)
                until("no copies are in progress", lambda: is_copied(nodes))
                assert all(len(node.api("safety")["members"]) == 2 for node in nodes), "a node is not in its group"
            case _:
                in_terminal(command)
    assert link, "the header has no steps"
    assert not run("podman", "ps", "--all", "--quiet") and not run("podman", "volume", "ls", "--quiet")


def home() -> None:
    folder, node = FOLDER / "home", Node("forest-horahora-1", "/data")
    compose = ("docker-compose", "--project-directory", folder)
    write_video(folder / "videos/holiday.y4m", 100)
    (folder / "data").mkdir()
    example = Path("docs/examples/home.yml").read_text().replace("- ./data:/data", "- ./data:/data\n      - ./videos:/media:ro")
    run("ip", "address", "add", f"{HOME_ADDRESS}/32", "dev", "lo")

    def start(image: str, user: int) -> str:
        run("podman", "tag", image, "docker.io/library/horahora:dev")
        (folder / "compose.yml").write_text(re.sub(r'# (P[UG]ID): "1000"', rf'\1: "{user}"', example))
        up(*compose)
        node_id = node.started()
        assert {path.lstat().st_uid for path in (folder / "data").rglob("*")} == {user}
        assert run("podman", "inspect", "--format", "{{.Image}}", node.container) == run("podman", "inspect", "--format", "{{.Id}}", image)
        return node_id

    step("home.yml: a node with another PUID imports a read-only collection")
    node_id = start("horahora:earlier", 1026)
    run(*compose, "exec", "horahora", "horahora", "import", "/media")
    node.check_videos(1)

    step("home.yml: a newer image keeps the node, also with a new PUID")
    assert start("horahora:newer", 1027) == node_id
    write_video(folder / "videos/later/birthday.y4m", 150)
    run(*compose, "exec", "horahora", "horahora", "import", "/media/later", "--in-place")

    step("home.yml: the videos play on another device after a restart")
    run(*compose, "restart")
    assert node.started() == node_id
    node.check_videos(2)
    assert browse(login_link(run(*compose, "logs")).replace("127.0.0.1", HOME_ADDRESS)) == 2
    run(*compose, "down")
    assert (folder / "data/identity.key").exists()


def show_log(container: str) -> None:
    subprocess.run(["podman", "logs", "--tail", "40", container], check=False)


os.environ.update(DOCKER_HOST=f"unix://{SOCKET}", COMPOSE_PROJECT_NAME="forest")
with containers(show_log):
    engine = subprocess.Popen(["podman", "system", "service", "--time", "0", os.environ["DOCKER_HOST"]], stderr=subprocess.DEVNULL)
    until("Podman listens", SOCKET.exists)
    two_groups()
    home()
    engine.terminate()
