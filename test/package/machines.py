"""Machines that boot a Debian system with its own systemd.

Each has a private copy of the system, its own namespaces and control group, and
an address on a bridge. The process that uses them must have called isolate().
"""

import os
import re
import signal
import subprocess
import sys
import tempfile

from polling import until

# As in docs/postfix.md
ADDRESSES = {"mx": "10.0.0.1", "n1": "10.0.0.11", "n2": "10.0.0.12",
             "n3": "10.0.0.13", "solo": "10.0.0.20",
             "old10": "10.0.0.21", "old20": "10.0.0.22", "old26": "10.0.0.23",
             "a1": "10.0.0.31", "a2": "10.0.0.32", "a3": "10.0.0.33",
             "a4": "10.0.0.34", "h1": "10.0.0.41", "h2": "10.0.0.42",
             "h3": "10.0.0.43"}
COMMAND_S = 300
UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
           "--mount-proc")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive"}

# $1 is the system, $2 the machine's folder, $3 its name. systemd sees the
# kernel's settings read-only, and no devices but the harmless ones.
BOOT = """
mkdir "$2/upper" "$2/work" "$2/root"
mount -t overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" - "$2/root"
cp "$2/../hosts" "$2/root/etc/hosts"
cd "$2/root"
echo "$3" >etc/hostname
: >etc/machine-id
ln -s /dev/null etc/systemd/system/timers.target
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount --lazy /mnt
echo ready
exec env container=murder-test setpriv --bounding-set \
    -sys_module,-sys_time,-sys_rawio,-sys_boot,-audit_control,-audit_read \
    /lib/systemd/systemd --unit=basic.target >/dev/null
"""


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


def own_cgroup() -> str | None:
    """The folder of this process in the cgroup2 hierarchy."""
    with open("/proc/self/mounts", encoding="utf-8") as file:
        top = re.search(r"^\S+ (\S+) cgroup2 rw", file.read(), re.M)
    with open("/proc/self/cgroup", encoding="utf-8") as file:
        own = re.search(r"^0::(.*)", file.read(), re.M)
    return top[1] + own[1] if top and own else None


def can_isolate() -> bool:
    return bool(own_cgroup()) and subprocess.run(
        [*UNSHARE, "true"], capture_output=True, check=False).returncode == 0


def isolate(*arguments: str) -> int:
    """Runs this program again as PID 1 of new namespaces; gives its status.

    Its last argument is the control group for its machines.
    """
    cgroup = f"{own_cgroup()}/murder-test-{os.getpid()}"
    os.mkdir(cgroup)
    try:
        return subprocess.run([*UNSHARE, sys.executable, sys.argv[0],
                               *arguments, cgroup], check=False).returncode
    finally:
        for folder, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(folder)


class Network:
    """The bridge, and the memory that holds the machines' files."""

    def __init__(self, system: str, folder: str, cgroup: str) -> None:
        assert os.getpid() == 1, "not in namespaces of its own"
        self.system, self.folder, self.cgroup = system, folder, cgroup
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)
        with open(folder + "/hosts", "w", encoding="ascii") as hosts:
            print("127.0.0.1 localhost", file=hosts)
            print(ADDRESSES["mx"], "mail.example.org", file=hosts)
            for name, address in ADDRESSES.items():
                print(address, name + ".example.org", name, file=hosts)
        shell("ip link set lo up; "
              "ip link add lan address 2:0:0:0:0:fe up type bridge; "
              "ip address add 10.0.0.254/24 dev lan")


class Machine:
    def __init__(self, network: Network, name: str) -> None:
        self.name = name
        self.address = ADDRESSES[name]
        # A machine may be installed again under its name.
        folder = tempfile.mkdtemp(prefix=name, dir=network.folder)
        cgroup = f"{network.cgroup}/{os.path.basename(folder)}"
        os.mkdir(cgroup)
        self.parent = subprocess.Popen(
            ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', cgroup,
             "unshare", "--mount", "--net", "--uts", "--ipc", "--cgroup",
             "--pid", "--fork", "sh", "-ec", BOOT, "boot", network.system,
             folder, name],
            env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self.parent.stdout
        assert self.parent.stdout.readline() == b"ready\n", name
        self.pid = int(subprocess.check_output(
            ["pgrep", "--parent", str(self.parent.pid)]))
        # Its neighbours remember the MAC address of an earlier installation.
        shell(f"ip link add {name} up master lan type veth peer name eth0 "
              f"address 2:0:0:0:1:{self.address.split('.')[3]} "
              f"netns {self.pid}")
        until(lambda: self.succeeds("systemctl is-active basic.target"),
              name + " to boot", COMMAND_S, interval=0.3)
        self.run("ip link set eth0 up; "
                 f"ip address add {self.address}/24 dev eth0")

    def path(self, inside: str) -> str:
        return f"/proc/{self.pid}/root{inside}"

    def write(self, inside: str, text: str, mode: str = "w") -> None:
        with open(self.path(inside), mode, encoding="utf-8") as file:
            file.write(text)

    def attempt(self, script: str, stdin: str = "") -> tuple[int, str]:
        """The exit status and all output of a shell script, run as root."""
        done = subprocess.run(
            ["nsenter", "--target", str(self.pid), "--all", "sh", "-ec",
             script], env=ENVIRONMENT, input=stdin, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace",
            timeout=COMMAND_S, check=False)
        return done.returncode, done.stdout

    def succeeds(self, script: str) -> bool:
        return self.attempt(script)[0] == 0

    def run(self, script: str, stdin: str = "") -> str:
        status, output = self.attempt(script, stdin)
        assert status == 0, (
            f"{self.name}# {script}\n{output}exit status {status}\n"
            + self.attempt("journalctl --no-pager --lines=25")[1])
        return output

    def pull_plug(self) -> None:
        """The machine vanishes without closing its connections."""
        shell(f"ip link delete {self.name}")
        self.parent.kill()
        self.parent.wait()
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)  # PID 1 has inherited it
