"""A copy of deploy/ansible, and machines that it reaches by ssh and sudo."""

import json
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import murder
from debian_root import run
from machines import Machine, Network

# The machines reach no mirror, and have all that the package depends on.
PREPARE = """
rm /etc/apt/sources.list /etc/apt/apt.conf.d/proxy /var/lib/apt/lists/*_*
useradd --create-home deploy
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy
# sudo warns of it, as of a host name that does not resolve.
echo 'Defaults no_such_option' >>/etc/sudoers.d/deploy
install -D -m 644 /dev/stdin ~deploy/.ssh/authorized_keys
systemctl start systemd-user-sessions ssh
"""


def repack(package: str, suffix: str, folder: Path) -> tuple[str, str]:
    """The path and version of the same programs as a later package."""
    version = run("dpkg-deb", "--field", package, "Version").strip() + suffix
    tree, path = folder / version, folder / f"murder_{version}.deb"
    run("dpkg-deb", "--raw-extract", package, str(tree))
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", "Version: " + version,
                              control.read_text()))
    run("dpkg-deb", "-Znone", "--build", str(tree), str(path))
    return str(path), version


class Site:
    def __init__(self, network: Network, package: str) -> None:
        self.network = network
        self.folder = Path(tempfile.mkdtemp(dir=network.folder), "ansible")
        shutil.copytree(murder.ROOT + "/deploy/ansible", self.folder)
        shutil.copy(package, self.folder / "murder.deb")
        self.secret = run("openssl", "rand", "-hex", "32").strip()
        (self.folder / "vault").write_text("the password of the vault")
        self.encrypt("secret", self.secret + "\n")
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f",
            f"{self.folder}/id")
        self.machines: dict[str, Machine] = {}
        self.hosts: dict[str, dict[str, Any]] = {}
        # Those of the example, and more. JSON is YAML.
        self.call("ansible-inventory", "--list", "--export", "--output=example")
        self.variables = json.loads(
            (self.folder / "example").read_text())["murder"]["vars"]
        self.settings = self.variables["murder_settings"]
        self.settings["listen"]["lmtp"] = "*:24"
        self.settings["mta.trusted_networks"] = ["0.0.0.0/0"]
        self.variables.update(
            ansible_user="deploy",
            ansible_python_interpreter="/usr/bin/python3",
            ansible_ssh_private_key_file=f"{self.folder}/id",
            ansible_ssh_common_args="-F none -o UserKnownHostsFile=/dev/null "
                                    "-o StrictHostKeyChecking=no")

    def encrypt(self, name: str, text: str) -> dict[str, str]:
        """Writes the file, and gives the same as the value of a variable."""
        (self.folder / name).write_text(text)
        status, output = self.call("ansible-vault", "encrypt", name)
        assert status == 0, output
        return {"__ansible_vault": (self.folder / name).read_text()}

    def boot(self, name: str, **variables: Any) -> Machine:
        machine = self.machines[name] = Machine(self.network, name)
        machine.run(PREPARE, (self.folder / "id.pub").read_text())
        self.hosts[name + ".example.org"] = {"ansible_host": machine.address,
                                             **variables}
        return machine

    def unplug(self, name: str) -> None:
        machine = self.machines.pop(name)
        subprocess.run(["ssh", "-F", "none", "-S",
                        f"{self.folder}/{machine.address}", "-O", "exit",
                        machine.address], capture_output=True, check=False)
        machine.pull_plug()

    def close(self) -> None:
        for name in list(self.machines):
            self.unplug(name)

    def call(self, *words: str) -> tuple[int, str]:
        done = subprocess.run(
            words, cwd=self.folder, stdin=subprocess.DEVNULL, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
            env={"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8",
                 "HOME": str(self.folder),
                 "ANSIBLE_VAULT_PASSWORD_FILE": f"{self.folder}/vault",
                 "ANSIBLE_SSH_CONTROL_PATH": f"{self.folder}/%%h"})
        return done.returncode, done.stdout

    def attempt(self, *options: str, play: str = "",
                **extra: Any) -> tuple[int, str]:
        """`play` has further keywords for the example's play."""
        (self.folder / "inventory.yml").write_text(json.dumps(
            {"murder": {"hosts": self.hosts, "vars": self.variables}}))
        (self.folder / "play.yml").write_text(
            (self.folder / "site.yml").read_text() + f"  {play}\n")
        return self.call("ansible-playbook", "play.yml", *options,
                         "--extra-vars", json.dumps(extra))

    def play(self, *options: str, **extra: Any) -> str:
        status, output = self.attempt(*options, **extra)
        assert status == 0, output[-8000:]
        return output

    def refuses(self, why: str, *options: str, **extra: Any) -> None:
        """The run fails for that reason, and restarts no node."""
        before = self.pids()
        status, output = self.attempt(*options, **extra)
        assert status != 0 and why in output, output[-8000:]
        assert self.pids() == before

    def changes_nothing(self, *options: str) -> None:
        output = self.play(*options)
        assert set(re.findall(r"changed=(\d+)", output)) == {"0"}, output

    def pids(self) -> dict[str, int]:
        return {name: int(machine.run(
            "systemctl show --value --property=MainPID murderd"))
            for name, machine in self.machines.items()}

    def ask(self, name: str, command: str = "status") -> Any:
        return json.loads(
            self.machines[name].run("murderctl --json " + command))

    def members(self, name: str) -> dict[str, Any]:
        return {member["name"]: member for member in self.ask(name)["members"]
                if member["state"] != "removed"}

    def setting(self, name: str, setting: str) -> Any:
        return self.ask(name, "config show " + setting)["settings"][0]["value"]

    def versions(self) -> set[str]:
        return {machine.run("dpkg-query --show murder").split()[1]
                for machine in self.machines.values()}
