"""Machines with Podman: namespaces on one bridge, inside the test's own."""

import atexit
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import containers
from containers import run
from polling import until

NETWORK = "198.51.100."
OUTSIDE = NETWORK + "1"  # the test itself: the DNS, other mail servers, clients
# As in Debian 13. That of Debian 12 cannot use the host's network.
COMPOSE = containers.CACHE / "podman-compose-1.3.0"
BOOT = """
hostname "$1"
mount --bind "$2/etc" /etc
mount --bind "$2/backups" /var/backups
mount -t tmpfs tmpfs /run
ip link set lo up
touch "$2/booted"
exec catatonit -P
"""


def install_compose() -> None:
    """Before containers.enter, as it needs PyPI."""
    if not (COMPOSE / "bin/podman-compose").exists():
        run(sys.executable, "-m", "venv", "--clear", COMPOSE)
        run(COMPOSE / "bin/pip", "install", "podman-compose==1.3.0")


def make_network() -> None:
    run("ip", "link", "add", "lan", "address", "02:00:00:00:00:01", "up",
        "type", "bridge")
    run("ip", "address", "add", OUTSIDE + "/24", "dev", "lan")
    Path("/etc/resolv.conf").write_text(f"nameserver {OUTSIDE}\n",
                                        encoding="ascii")


class Machine:
    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number
        self.address = NETWORK + str(number)
        self.folder = containers.folder() / name
        self.pid = 0
        self.process: subprocess.Popen[bytes] | None = None
        self.variables = containers.storage(
            self.folder, f'"{containers.CACHE}/storage"')
        self.variables["MURDER_TAG"] = containers.TAG
        self.variables["PATH"] = f"{COMPOSE}/bin:/usr/sbin:/usr/bin"
        (self.folder / "backups").mkdir()
        run("cp", "-a", "/etc", self.folder)
        (self.folder / "etc/hosts").write_text("127.0.0.1 localhost\n")
        self.settings = self.folder / "etc/murder-site"
        atexit.register(self.destroy)

    def power_on(self) -> None:
        for name in ("run", "tmp"):  # Podman's, which a boot empties
            shutil.rmtree(self.folder / name, ignore_errors=True)
        (self.folder / "booted").unlink(missing_ok=True)
        self.process = subprocess.Popen(
            [*containers.UNSHARE, "--uts", "--ipc", "sh", "-euc", BOOT, "sh",
             self.name, self.folder])
        until((self.folder / "booted").exists)
        self.pid = int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/"
                            "children").read_text(encoding="ascii"))
        run("ip", "link", "add", self.name, "master", "lan", "up", "type",
            "veth", "peer", "eth0", "address", f"02:00:00:00:00:{self.number}",
            "netns", str(self.pid))
        self.run("sh", "-ec", f"ip address add {self.address}/24 dev eth0; "
                 "ip link set eth0 up; podman start --all")

    def power_off(self) -> None:
        """No connection is closed. The kernel's page cache survives."""
        assert self.process
        run("ip", "link", "delete", self.name)
        os.kill(self.pid, signal.SIGKILL)
        self.process.wait()
        self.process = None

    def destroy(self) -> None:
        """Removes its containers, their control groups and their volumes."""
        if not self.process:
            self.power_on()
        self.run("podman", "rm", "--all", "--force", "--time=0", check=False)
        self.run("podman", "volume", "rm", "--all")

    def run(self, *words: str | Path, stdin: str = "", check: bool = True) -> str:
        return run("nsenter", f"--target={self.pid}", "--mount", "--net", "--pid",
                   "--uts", "--ipc", "env", "-C", containers.ROOT / "deploy/site",
                   *(f"{name}={value}" for name, value in self.variables.items()),
                   *words, stdin=stdin, check=check)

    def execute(self, container: str, *words: str, stdin: str = "",
                check: bool = True) -> str:
        return self.run("podman", "exec", "--interactive", container, *words,
                        stdin=stdin, check=check)

    def ctl(self, *words: str, stdin: str = "", check: bool = True) -> str:
        return self.execute("murder", "murderctl", *words, stdin=stdin,
                            check=check)

    def log(self, container: str, *options: str) -> str:
        return self.run("sh", "-c", 'podman logs "$@" 2>&1', "sh", *options,
                        container, check=False)
