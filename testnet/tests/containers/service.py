"""Runs the Debian package under the systemd of Debian 12 and 13, with the commands of docs/INSTALL.md."""

import re
import subprocess
from pathlib import Path

from engine import FOLDER, Node, containers, run, step, until, write_video

DATA = "/var/lib/horahora"
DROP_INS = "/etc/systemd/system/horahora.service.d"


def manual(heading: str, number: int = 0) -> str:
    """A block of commands or settings in a section of INSTALL.md."""
    section = Path("docs/INSTALL.md").read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return re.sub(r"(?m)^    ", "", re.findall(r"(?m)(?:^    .*\n)+", section)[number])


class Computer(Node):
    """A new system without a network. It has a second disk at /mnt/disk, and one video in each of three folders."""

    def __init__(self, suite: str, name: str) -> None:
        super().__init__(f"{suite}-{name}", DATA)
        files = FOLDER / self.container
        for brightness, folder in enumerate(["videos", "new", "home"]):
            write_video(files / folder / f"{folder}.y4m", 100 + brightness)
        (files / "disk").mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", files / "disk")
        self.disk = files / "disk"
        mounts = {FOLDER / "packages": "/packages:ro", self.disk: "/dev-disk", files / "videos": "/srv/videos"}
        mounts |= {files / "new": "/srv/new", files / "home": "/etc/skel/Videos"}
        # Without the right to mount, systemd would silently leave out the service's sandbox.
        rights = ["--cap-add", "SYS_ADMIN,SYS_PTRACE", "--security-opt", "apparmor=unconfined", "--systemd", "always", "--network", "none"]
        volumes = [f"--volume={source}:{target}" for source, target in mounts.items()]
        run("podman", "run", "--detach", "--name", self.container, *rights, *volumes, f"systemd:{suite}")
        self.booted()
        self.home_videos = self.shell("useradd --create-home aoi; chmod 700 ~aoi; ls -d ~aoi/Videos")
        self.shell("cp /packages/environment /etc/default/horahora; ! command -v cc")
        self.shell("echo '/dev-disk /mnt/disk none bind,nofail' >/etc/fstab; systemctl daemon-reload; systemctl start /mnt/disk")

    def booted(self) -> None:
        until("systemd has started", lambda: self.can("systemctl is-system-running | grep -Eq 'running|degraded'"))

    def reboot(self) -> None:
        run("podman", "restart", "--time", "90", self.container)
        self.booted()

    def install(self, package: str) -> str:
        self.shell(f"apt-get install --yes --no-install-recommends /packages/{package}.deb")
        return self.started()

    def configure(self, name: str, settings: str) -> None:
        """Does the same as `systemctl edit`."""
        self.shell(f"mkdir -p {DROP_INS}; echo '{settings}' >{DROP_INS}/{name}.conf; systemctl daemon-reload; systemctl restart horahora")

    def service_can(self, command: str) -> bool:
        """Runs a command with the user and the mounts of the running service."""
        return self.can(f"nsenter --mount --target $(systemctl show --value -p MainPID horahora) runuser -u horahora -- {command}")

    def remove(self) -> None:
        run("podman", "rm", "--force", "--time", "0", self.container)
        run("umount", self.disk)


def new_installation(suite: str) -> None:
    step(f"{suite}: the package starts a node in a sandbox")
    computer = Computer(suite, "new")
    node_id = computer.install("newer")
    assert "/login?key=" in computer.shell("sudo horahora login")
    computer.shell("grep -q MIT /usr/share/doc/horahora/copyright; chmod 777 /srv/videos; systemctl reload horahora")
    assert computer.service_can("ls /srv/videos")
    assert not computer.service_can("touch /srv/videos/file")
    assert not computer.service_can(f"ls {computer.home_videos}")

    step(f"{suite}: collections stay in place")
    computer.shell("chgrp -R users /srv/videos; chmod -R o= /srv/videos; sudo usermod --append --groups users horahora")
    computer.configure("home", manual("Collection of the service", 1).replace("FOLDER", computer.home_videos))
    computer.started()
    for folder in ("/srv/videos", computer.home_videos):
        computer.shell(manual("Collection of the service").replace("FOLDER", folder))
    computer.check_videos(2)

    step(f"{suite}: the data folder moves to a second disk")
    computer.shell(manual("Second disk"))
    assert computer.started() == node_id
    computer.shell("sudo horahora doctor --repair; sudo horahora import /srv/new; sudo rm -r /var/lib/horahora-old")
    assert list(computer.disk.glob("horahora/blobs/**/*.y4m")), "the new video is not on the second disk"
    computer.reboot()
    assert computer.started() == node_id
    computer.check_videos(3)

    step(f"{suite}: no empty node starts while the disk is missing")
    computer.shell("sed -i 's|^/dev-disk /mnt/disk none bind,|/missing-disk /mnt/disk ext4 |' /etc/fstab")
    computer.reboot()
    assert not computer.can("systemctl start horahora") and not computer.can(f"test -e {DATA}/identity.key")
    computer.shell("sed -i 's|^/missing-disk /mnt/disk ext4 |/dev-disk /mnt/disk none bind,|' /etc/fstab")
    computer.reboot()
    assert computer.started() == node_id
    computer.remove()


def upgrade(suite: str) -> None:
    step(f"{suite}: a service with a dynamic user keeps its node through the upgrade")
    computer = Computer(suite, "upgraded")
    node_id = computer.install("earlier")
    computer.shell(f"test -L {DATA}; sudo horahora import /srv/new")
    assert computer.install("newer") == node_id
    computer.shell(f"grep -q ^horahora: /etc/passwd; test ! -L {DATA}; test ! -e /var/lib/private/horahora")
    assert not computer.shell(f"find {DATA} ! -user horahora")
    computer.check_videos(1)

    step(f"{suite}: only the videos move to a second disk")
    computer.shell("systemctl stop horahora; install -d -o horahora /mnt/disk/horahora")
    computer.shell(f"mv {DATA}/blobs /mnt/disk/horahora; ln -s /mnt/disk/horahora/blobs {DATA}")
    computer.configure("disk", manual("Second disk", 1))
    computer.started()
    computer.shell("sudo horahora import /srv/videos")
    assert len(list(computer.disk.glob("horahora/blobs/**/*.y4m"))) == 2

    step(f"{suite}: the node outlasts the removal of the package")
    computer.shell("apt-get remove --yes horahora")
    assert not computer.can("systemctl is-active horahora")
    computer.shell("apt-get purge --yes horahora")
    assert computer.install("newer") == node_id
    computer.reboot()
    assert computer.started() == node_id
    computer.check_videos(2)
    computer.remove()


def show_log(container: str) -> None:
    subprocess.run(["podman", "exec", container, "journalctl", "--lines=40", "--unit=horahora"], check=False)


with containers(show_log):
    for debian in ("bookworm", "trixie"):
        new_installation(debian)
        upgrade(debian)
