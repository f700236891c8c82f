"""Follows the steps in the header of docker-compose.yml, with processes instead of containers.

Each service gets a network namespace and a hosts file, so its command, variables and ports stay as they are written.
Only the paths of volumes are replaced. The browser is on the bridge, where a published port would put it.

Usage, in the repository: unshare --net --pid --fork --kill-child --mount-proc python compose.py PROGRAMS SHARED FOLDER
PROGRAMS has horahora and testnet, SHARED has the tools and samples of the tests, and FOLDER is empty.
"""

import json
import os
import pty
import re
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from urllib.parse import urljoin, urlsplit

import requests
import yaml

PROGRAMS, SHARED, FOLDER = map(Path, sys.argv[1:])
DEADLINE_S = int(os.environ.get("HORAHORA_DEADLINE_S", "120"))
BRIDGE = "10.78.0.1"
# Filling these volumes needs the internet.
FILLED_VOLUMES = {"tools": SHARED / "tools", "samples": SHARED / "media"}
ACCOUNT = {"person": "Aoi", "password": "correct horse battery"}


def until(what: str, condition: Callable[[], object]) -> None:
    end = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < end, f"it did not happen that {what}"
        time.sleep(0.5)


def ip(commands: str, *prefix: str) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input=commands, text=True, check=True)


def new_session() -> requests.Session:
    session = requests.Session()
    # A proxy of this computer cannot reach the namespaces.
    session.trust_env = False
    return session


def instructions(stage: str) -> dict[str, str]:
    """The last instruction of each kind in a stage of the Dockerfile."""
    text = Path("node/Dockerfile").read_text().replace("\\\n", "")
    return dict(re.findall(r"^([A-Z]+) (.*)", text.split(f" AS {stage}\n")[1].split("\nFROM ")[0], re.MULTILINE))


class Container:
    """A service of the Compose file."""

    def __init__(self, name: str, service: dict[str, Any], stage: str, addresses: dict[str, str]) -> None:
        self.name, self.service, self.address = name, service, addresses[name]
        self.image = instructions(stage)
        self.mounts: dict[str, Path] = {}
        for source, target, _ in (volume.split(":") for volume in service["volumes"]):
            self.mounts[target] = FILLED_VOLUMES.get(source, FOLDER / source)
            self.mounts[target].mkdir(exist_ok=True)
        variables = dict(pair.split("=") for pair in self.image.get("ENV", "").split()) | service.get("environment", {})
        self.variables = {key: self.mounted(value) for key, value in variables.items()}
        # Other tests use the same tools.
        self.variables |= {"PATH": f"{PROGRAMS}:{os.environ['PATH']}", "HORAHORA_NO_UPDATES": "true"}

        names = {"localhost": "127.0.0.1"} | addresses | dict(host.split(":") for host in service.get("extra_hosts", []))
        hosts = FOLDER / f"{name}.hosts"
        hosts.write_text("".join(f"{address} {host}\n" for host, address in names.items()))
        script = 'mount --bind "$0" /etc/hosts && echo ready && exec sleep infinity'
        holder = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-c", script, hosts], stdout=subprocess.PIPE)
        assert holder.stdout and holder.stdout.readline(), f"could not create the namespaces of {name}"
        self.enter = ["nsenter", f"--target={holder.pid}", "--net", "--mount"]
        ip(f"link add name {name} up master compose type veth peer name eth0 netns {holder.pid}")
        ip(f"link set lo up\naddr add {self.address}/24 dev eth0\nlink set eth0 up", *self.enter)

        self.log = FOLDER / f"{name}.log"
        with self.log.open("w") as log:
            self.process = self.start(json.loads(self.image["ENTRYPOINT"]) + service["command"], log.fileno())

    def mounted(self, text: str) -> str:
        return " ".join(str(self.mounts.get(word, word)) for word in text.split(" "))

    def start(self, command: list[str], output: int, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
        command = self.enter + [self.mounted(word) for word in command]
        return subprocess.Popen(command, env=self.variables, stdin=stdin, stdout=output, stderr=output)

    def is_healthy(self) -> bool:
        assert self.process.poll() is None, f"{self.name} ended"
        if "healthcheck" in self.service:
            check = self.service["healthcheck"]["test"][1:]
        else:
            check = json.loads(self.image["HEALTHCHECK"].split(" CMD ")[1])
        return self.start(check, subprocess.DEVNULL).wait() == 0

    def execute(self, command: list[str]) -> str:
        """Runs a command in a terminal, as `docker compose exec` does. Some defaults differ there."""
        screen, terminal = pty.openpty()
        process = self.start(command, terminal, terminal)
        os.close(terminal)
        # Reading ends with an error when the command closes the terminal.
        output = subprocess.run(["cat"], stdin=screen, capture_output=True, timeout=DEADLINE_S, check=False).stdout.decode()
        os.close(screen)
        print(output)
        assert process.wait() == 0, f"{command} failed"
        return output

    def get(self, path: str) -> Any:
        """Reads a node's API with its access token."""
        data = Path(self.variables["HORAHORA_DATA_DIR"])
        url = f"http://{self.address}:{urlsplit((data / 'api-address').read_text()).port}{path}"
        token = (data / "api-token").read_text()
        response = new_session().get(url, headers={"Authorization": f"Bearer {token}"}, timeout=DEADLINE_S)
        response.raise_for_status()
        return response.json()

    def stop(self) -> None:
        self.process.send_signal(signal.Signals[self.service.get("stop_signal", "SIGTERM")])
        assert self.process.wait(DEADLINE_S) == 0, f"{self.name} did not stop cleanly"


class Form(HTMLParser):
    """The fields that a browser sends if the user changes nothing in the first form that posts to `action`."""

    def __init__(self, page: str, action: str) -> None:
        super().__init__()
        found = re.search(f'<form[^>]* action="{action}" method="post".*?</form>', page, re.DOTALL)
        assert found, f"the page has no form for {action}: {page}"
        self.fields: dict[str, str] = {}
        self.select = ""
        self.feed(found[0])

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {key: value or "" for key, value in attrs}
        if tag == "select":
            self.select = given["name"]
        elif tag == "option" and ("selected" in given or self.select not in self.fields):
            self.fields[self.select] = given["value"]
        elif tag == "input" and ("checked" in given or given.get("type") not in ("radio", "checkbox")):
            self.fields[given["name"]] = given.get("value", "")


class Browser:
    """A browser on the computer that publishes the ports."""

    def __init__(self, link: str, containers: list[Container]) -> None:
        url = urlsplit(link)
        assert (url.hostname or "").endswith(".localhost"), f"{link} does not lead to this computer"
        self.origin = f"{url.scheme}://{url.netloc}"
        ports = ((one, port) for one in containers for port in one.service["ports"])
        ((container, port),) = [(one, port) for one, port in ports if port.startswith(f"127.0.0.1:{url.port}:")]
        self.target = f"http://{container.address}:{port.split(':')[2].removesuffix('/tcp')}"
        self.headers = {"Host": url.netloc, "Origin": self.origin}
        self.session = new_session()
        self.page = self.open(link).text

    def open(self, link: str, form: dict[str, str] | None = None) -> requests.Response:
        url = urljoin(self.origin, link).replace(self.origin, self.target)
        method = "POST" if form else "GET"
        response = self.session.request(method, url, data=form, headers=self.headers, allow_redirects=False, timeout=DEADLINE_S)
        assert response.ok, f"{link} was answered {response.status_code}: {response.text}"
        return self.open(response.headers["Location"]) if response.is_redirect else response

    def click(self, label: str) -> None:
        links = re.findall(r'<a [^>]*href="([^"]*)"[^>]*>(.*?)</a>', self.page, re.DOTALL)
        targets = [target for target, text in links if re.sub("<.*?>", "", text).strip() == label]
        assert targets, f"the page has no link {label}: {links}"
        self.page = self.open(targets[0]).text

    def submit(self, action: str, typed: dict[str, str]) -> None:
        fields = Form(self.page, action).fields
        assert typed.keys() <= fields.keys(), fields
        self.page = self.open(action, fields | typed).text

    def videos(self) -> list[dict[str, Any]]:
        listed = self.open("/api/v1/videos").json()["items"]
        return [self.open(f"/api/v1/videos/{video['id']}").json() for video in listed if video["manifest"]]


class Reader:
    """A user who follows the header."""

    def __init__(self) -> None:
        self.header = Path("docker-compose.yml").read_text().split("\n\n")[0]
        self.containers: dict[str, Container] = {}
        self.browser: Browser
        self.ticket = ""
        self.follow_link = ""
        self.archived: set[str] = set()
        self.visits = 0

    def follow(self) -> None:
        for step in re.findall(r"^#      (\S.*)", self.header, re.MULTILINE):
            print(f"$ {step}", flush=True)
            match shlex.split(step.replace("TICKET", self.ticket).replace("LINK", self.follow_link)):
                case ["docker", "compose", "up", "--build", "--wait"]:
                    self.up()
                case ["docker", "compose", "exec", name, *command]:
                    self.read(self.containers[name].execute(command))
                case ["docker", "compose", "stop", *names]:
                    for name in names:
                        self.containers.pop(name).stop()
                case ["docker", "compose", "down", "--volumes"]:
                    for container in self.containers.values():
                        container.stop()
                case [link] if link.startswith("https://"):
                    self.add(link)
                case [link] if link.startswith("http://"):
                    self.visit(link)
                case _:
                    raise AssertionError(f"the test cannot follow this step: {step}")
        assert self.visits == 2, "the steps end before visitors play the videos in both groups"

    def up(self) -> None:
        compose = Path(sys.executable).with_name("docker-compose")
        services = yaml.safe_load(subprocess.check_output([compose, "--file", "docker-compose.yml", "config"]))["services"]
        services = {name: service for name, service in services.items() if "profiles" not in service}
        stages = {service["image"]: service["build"]["target"] for service in services.values() if "build" in service}
        addresses = {name: f"10.78.0.{number}" for number, name in enumerate(services, 2)}
        ip(f"link add name compose up type bridge\naddr add {BRIDGE}/24 dev compose")
        for name, service in services.items():
            self.containers[name] = Container(name, service, stages[service["image"]], addresses)
        for name, container in self.containers.items():
            until(f"{name} is healthy", container.is_healthy)

    def nodes(self) -> list[Container]:
        return [container for container in self.containers.values() if "ports" in container.service]

    def read(self, output: str) -> None:
        """Copies a ticket or a follow link, or opens a login link."""
        if ticket := re.search(r"^(hh1\w+)", output, re.MULTILINE):
            self.ticket = ticket[1]
        elif follow_link := re.search(r"hhf\w+", output):
            self.follow_link = follow_link[0]
        elif link := re.search(r"http://\S+/login\S+", output):
            self.browser = Browser(link[0], self.nodes())
            assert self.browser.origin in self.header, f"the header does not name {self.browser.origin}"
            self.browser.click("Set up")
            self.browser.submit("/setup", ACCOUNT)

    def add(self, link: str) -> None:
        self.browser.click("Add")
        self.browser.submit("/add", {"url": link})
        # The videos are tiny, so on a busy computer one node could download all of them before another starts.
        sites = self.containers["fixture"].process
        until("a node downloads", self.downloaders)
        sites.send_signal(signal.SIGSTOP)
        until("a second node downloads", lambda: self.downloaders() > 1)
        sites.send_signal(signal.SIGCONT)

        until("all nodes store five safe videos, and no copies are in progress", self.is_copied)
        assert all(len(node.get("/api/v1/safety")["members"]) == 2 for node in self.nodes()), "a node is not in its group"
        videos = self.browser.videos()
        assert len({capture["node"] for video in videos for capture in video["captures"]}) > 1, videos
        self.browser.click("Manage")
        assert "All 5 videos have enough copies" in self.browser.page, self.browser.page
        self.archived = {video["id"] for video in videos}

    def downloaders(self) -> int:
        return sum('job started job="capture/' in node.log.read_text() for node in self.nodes())

    def is_copied(self) -> bool:
        # A job can still add a revision to a safe video.
        if any(node.get("/api/v1/jobs")["items"] or node.get("/api/v1/safety")["copying"] for node in self.nodes()):
            return False
        lists = [node.get("/api/v1/videos")["items"] for node in self.nodes()]
        return all([(video["safety"], video["held"]) for video in videos] == [("safe", "whole")] * 5 for videos in lists)

    def visit(self, link: str) -> None:
        """Plays all videos without a login."""
        visitor = Browser(link, self.nodes())
        videos = visitor.videos()
        assert {video["id"] for video in videos} == self.archived, videos
        for video in videos:
            visitor.open(f"/watch/{video['id']}")
            assert video["renditions"], video
            for rendition in video["renditions"]:
                for part in ["init.mp4", *(f"{number + 1}.m4s" for number in range(rendition["segments"]))]:
                    assert visitor.open(f"/media/{video['manifest']}/{rendition['id']}/{part}").content
        self.visits += 1


try:
    assert os.getpid() == 1, "start this script with unshare, so that its network and processes end with it"
    Reader().follow()
except BaseException:
    for log in sorted(FOLDER.glob("*.log")):
        print(f"{log.name}:", *log.read_text().splitlines()[-30:], sep="\n")
    raise
