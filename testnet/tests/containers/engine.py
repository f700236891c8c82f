"""Commands and waiting for the tests in containers. testnet/containers.sh builds their images, and starts them."""

import json
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

FOLDER = Path(os.environ["TMPDIR"])
DEADLINE_S = int(os.environ.get("HORAHORA_DEADLINE_S", "900"))


def run(*command: str | Path) -> str:
    """The output of a command that must succeed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    assert done.returncode == 0, f"{command} failed:\n{done.stdout}{done.stderr}"
    return done.stdout


def succeeds(*command: str) -> bool:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=DEADLINE_S, check=False).returncode == 0


def until(what: str, condition: Callable[[], object]) -> None:
    end = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < end, f"it did not happen that {what}"
        time.sleep(1)


def step(title: str) -> None:
    print(time.strftime("%H:%M:%S"), title, flush=True)


def write_video(path: Path, brightness: int) -> None:
    """Writes two seconds of raw video that everybody can read. Browsers cannot play it, so the node must encode it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(b"YUV4MPEG2 W64 H64 F10:1\n" + (b"FRAME\n" + bytes([brightness]) * 6144) * 20)
    path.parent.chmod(0o755)
    path.chmod(0o644)


class Node:
    """The node in a container."""

    def __init__(self, container: str, data: str) -> None:
        self.container, self.data = container, data

    def shell(self, script: str) -> str:
        return run("podman", "exec", self.container, "sh", "-ec", script).strip()

    def can(self, script: str) -> bool:
        return succeeds("podman", "exec", self.container, "sh", "-ec", script)

    def get(self, path: str) -> bytes:
        script = (
            "import sys, pathlib, urllib.request as u; data = pathlib.Path(sys.argv[1]);"
            "login = {'Authorization': 'Bearer ' + (data / 'api-token').read_text()};"
            "print(u.urlopen(u.Request((data / 'api-address').read_text() + sys.argv[2], headers=login)).read().hex())"
        )
        return bytes.fromhex(run("podman", "exec", self.container, "python3", "-c", script, self.data, path))

    def api(self, path: str) -> Any:
        return json.loads(self.get(f"/api/v1/{path}"))

    def started(self) -> str:
        """Waits until the node has working tools, and returns its ID."""
        until("the node answers", lambda: self.can("horahora status"))

        def has_tools() -> bool:
            tools = self.api("node")["tools_status"]
            assert all(tool["state"] != "failed" for tool in tools), tools
            return all(tool["state"] == "done" for tool in tools)

        until("the tools are installed", has_tools)
        self.shell("horahora doctor")
        return self.api("node")["node_id"]

    def check_videos(self, count: int) -> None:
        """Checks that the node has this many videos, that their data is intact, and that it serves them to a player."""
        until(f"the node lists {count} videos", lambda: [video["state"] for video in self.api("videos")["items"]] == ["done"] * count)
        self.shell("horahora doctor --repair")
        for listed in self.api("videos")["items"]:
            video = self.api(f"videos/{listed['id']}")
            assert video["renditions"], video
            for rendition in video["renditions"]:
                assert self.get(f"/media/{video['manifest']}/{rendition['id']}/1.m4s")


@contextmanager
def containers(show_log: Callable[[str], object]) -> Iterator[None]:
    """Removes all containers afterwards. After a failure, it first shows their logs."""
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "start this test with testnet/containers.sh"
    run("ip", "link", "set", "lo", "up")
    try:
        yield
    except BaseException:
        for name in run("podman", "ps", "--all", "--format", "{{.Names}}").split():
            step(f"log of {name}")
            show_log(name)
        raise
    finally:
        run("podman", "rm", "--all", "--force", "--volumes", "--time", "0")
