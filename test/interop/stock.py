"""Stock Cyrus IMAP, as Debian packages it: the nodes of a Cyrus murder.

    stock.alone()           first of all, as root
    with stock.Cyrus("be1", "mupdate.test") as backend:
        backend.imap("john")

Cyrus finds its peers by names and well-known ports, and takes both from files of
the machine. So alone() starts the program again in namespaces of its own: the
network, /etc/hosts, /etc/services and /dev/log are its alone, and no process
outlives it.
"""

import atexit
import fcntl
import imaplib
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading

import interop  # noqa: F401  # knows where scenarios are
from mupdate_client import Client, Closed
from polling import until

BIN = "/usr/lib/cyrus/bin"
HOME = "/var/lib/cyrus"  # of the packages; the user cyrus can get there
DOMAIN = "murder.test"
# The kind of a node is its name without digits: a mupdate master, a frontend, a
# backend.
ADDRESSES = {"mu": "127.0.1.1", "fe": "127.0.1.2", "be1": "127.0.1.3",
             "be2": "127.0.1.4"}
IMAP, LMTP, MUPDATE = 143, 24, 3905
# The first two may do everything.
USERS = ("cyrus", "murder", *("u%d" % number for number in range(1, 9)))
PASSWORD = "pass"
START_S = 30
STOP_S = 5
UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
           "--mount-proc")
INSIDE = "MURDER_ALONE"
LOG = []  # the path of what all nodes say

CONFIG = """configdirectory: {home}/conf
servername: {name}
syslog_prefix: {short}
altnamespace: no
unixhierarchysep: no
admins: cyrus murder
allowplaintext: yes
sasl_pwcheck_method: auxprop
sasl_auxprop_plugin: sasldb
sasl_sasldb_path: {top}/sasldb2
sievedir: {home}/sieve
"""
FOLLOWER = """mupdate_server: {master}
mupdate_username: murder
mupdate_authname: murder
mupdate_password: pass
mupdate_retry_delay: 2
proxy_authname: murder
proxy_password: pass
"""
MORE = {
    "mu": "mupdate_connections_max: 1024\n",
    "fe": FOLLOWER + """serverlist: be1.murder.test be2.murder.test
defaultserver: be1.murder.test
proxyd_disable_mailbox_referrals: yes
""",
    "be": FOLLOWER + """defaultpartition: default
partition-default: {home}/spool
proxyservers: murder
allowusermoves: yes
""",
}
# Each command is told of its configuration: 3.6.1's master does not hand it on.
SERVICES = {
    "mu": 'mupdate cmd="mupdate {c} -m" listen="{at}:3905" prefork=1',
    "fe": """mupdate cmd="mupdate {c}" listen="{at}:3905" prefork=1
imap cmd="imapd {c}" listen="{at}:143" prefork=0 maxchild=-1
lmtp cmd="lmtpd {c} -a" listen="{at}:24" prefork=0 maxchild=-1""",
    "be": """imap cmd="imapd {c}" listen="{at}:143" prefork=0 maxchild=-1
lmtp cmd="lmtpd {c}" listen="{at}:24" prefork=0 maxchild=-1""",
}


def run(*words, **options):
    done = subprocess.run(words, capture_output=True, text=True, **options)
    if done.returncode != 0:
        raise AssertionError("%s: status %d: %s%s" % (
            " ".join(words), done.returncode, done.stdout, done.stderr))
    return done.stdout


# ---- a machine of its own ----

def missing():
    """What the machine lacks for alone(), or None."""
    if not os.access(os.path.join(BIN, "mupdate"), os.X_OK):
        return "cyrus-murder is not installed"
    if subprocess.run([*UNSHARE, "true"], capture_output=True,
                      check=False).returncode != 0:
        return "only root makes namespaces"
    return None


def alone(hosts=(), network=True):
    """Does not return the first time. `hosts`: more (address, name)s."""
    if INSIDE not in os.environ:
        words = [word for word in UNSHARE if network or word != "--net"]
        os.execvpe(words[0], [*words, sys.executable, *sys.argv],
                   {**os.environ, INSIDE: "1"})
    raise_loopback()
    folder = tempfile.mkdtemp(prefix="cyrus-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    names = [(address, "%s.%s" % (name, DOMAIN))
             for name, address in ADDRESSES.items()]
    replace("/etc/hosts", folder, ["%s %s" % pair for pair in
                                   [("127.0.0.1", "localhost"), *names,
                                    *hosts]])
    replace("/etc/services", folder, [
        "imap 143/tcp", "lmtp 24/tcp", "mupdate 3905/tcp", "sieve 4190/tcp"])
    replace_dev(folder)
    log = open(os.path.join(folder, "log"), "ab", buffering=0)
    threading.Thread(target=keep_log, args=(listen_to_log(), log),
                     daemon=True).start()
    LOG.append(log.name)
    settle(folder)


def settle(folder):
    """Nodes that are made from now on have their files below this folder."""
    mine = os.path.join(folder, "home")
    os.mkdir(mine, 0o755)
    # Nobody can mount over a folder that was deleted.
    subprocess.run(["umount", HOME], capture_output=True, check=False)
    run("mount", "--bind", mine, HOME)
    for name in ADDRESSES:
        for user in USERS:
            run("saslpasswd2", "-p", "-c", "-f", HOME + "/sasldb2", "-u",
                "%s.%s" % (name, DOMAIN), user, input=PASSWORD)
    shutil.chown(HOME + "/sasldb2", "cyrus", "mail")


def raise_loopback():
    """A new network has one interface, and it is down."""
    SIOCSIFFLAGS, IFF_UP = 0x8914, 1
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        fcntl.ioctl(sock, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", IFF_UP))


def replace(path, folder, lines):
    mine = os.path.join(folder, os.path.basename(path))
    with open(mine, "w", encoding="ascii") as out:
        out.write("\n".join(lines) + "\n")
    run("mount", "--bind", mine, path)


def replace_dev(folder):
    """/dev with room for a log of its own."""
    mine = os.path.join(folder, "dev")
    os.mkdir(mine, 0o755)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", mine)
    for name in ("null", "zero", "full", "random", "urandom"):
        open(os.path.join(mine, name), "w", encoding="ascii").close()
        run("mount", "--bind", "/dev/" + name, os.path.join(mine, name))
    os.mkdir(os.path.join(mine, "shm"), 0o1777)
    os.symlink("/proc/self/fd", os.path.join(mine, "fd"))
    run("mount", "--rbind", mine, "/dev")
    run("umount", "--recursive", mine)  # the folder can go


def listen_to_log():
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    sock.bind("/dev/log")
    os.chmod("/dev/log", 0o666)
    return sock


def keep_log(sock, out):
    while True:
        out.write(sock.recv(65536).rstrip(b"\0\n") + b"\n")


def said(text):
    """How often."""
    with open(LOG[0], encoding="utf-8", errors="replace") as file:
        return file.read().count(text)


def log_tail(count=60):
    """What all Cyrus nodes have said last."""
    with open(LOG[0], encoding="utf-8", errors="replace") as file:
        return "".join(file.readlines()[-count:])


# ---- nodes ----

class Cyrus:
    """One node: `mu`, a master of its own, `fe`, `be1` or `be2`."""

    def __init__(self, name, master=""):
        self.name = "%s.%s" % (name, DOMAIN)
        self.address = ADDRESSES[name]
        self.home = os.path.join(HOME, name)
        self.process = None
        self.kind = name.rstrip("0123456789")
        self.port = MUPDATE if self.kind == "mu" else IMAP
        for folder in ("db", "log", "msg", "proc", "socket", "user", "quota",
                       "lock", "ptclient"):
            os.makedirs(os.path.join(self.home, "conf", folder))
        for folder in ("spool", "sieve"):
            os.mkdir(os.path.join(self.home, folder))
        self.configure(master)
        self.write("cyrus.conf", self.services(self.kind))
        run("chown", "-R", "cyrus:mail", self.home)

    def configure(self, master):
        """`master` is its mupdate_server from the next start on."""
        self.write("imapd.conf", (CONFIG + MORE[self.kind]).format(
            home=self.home, top=HOME, name=self.name,
            short=self.name.split(".")[0], master=master))

    def write(self, name, text):
        with open(os.path.join(self.home, name), "w", encoding="ascii") as out:
            out.write(text)

    def services(self, kind):
        """What cyrus.conf says."""
        words = {"c": "-C %s/imapd.conf" % self.home, "at": self.address}
        start = 'recover cmd="ctl_cyrusdb {c} -r"'
        if kind == "be":
            start += '\npush cmd="ctl_mboxlist {c} -m"'
        return "START {\n%s\n}\nSERVICES {\n%s\n}\n" % (
            start.format(**words), SERVICES[kind].format(**words))

    def __enter__(self):
        with open(os.path.join(self.home, "output"), "ab") as out:
            self.process = subprocess.Popen(
                [BIN + "/master", "-C", self.home + "/imapd.conf", "-M",
                 self.home + "/cyrus.conf", "-p", self.home + "/pid", "-D"],
                stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                start_new_session=True)  # it signals its whole group

        def listens():
            try:
                socket.create_connection((self.address, self.port), 1).close()
            except OSError:
                assert self.process.poll() is None, log_tail()
                return False
            return True

        until(listens, log_tail, START_S)
        return self

    def __exit__(self, *exception):
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            # a frontend with clients at work; systemd does the same
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def tool(self, name, *words, timeout=START_S, **options):
        """Runs one of Cyrus's programs as its user; what it prints."""
        return run("setpriv", "--reuid=cyrus", "--regid=mail",
                   "--clear-groups", os.path.join(BIN, name), "-C",
                   self.home + "/imapd.conf", *words, timeout=timeout,
                   **options)

    def load_list(self, path):
        """Names that `ctl_mboxlist -d` of any node has written."""
        with open(path, encoding="ascii") as file:
            self.tool("ctl_mboxlist", "-u", stdin=file, timeout=None)

    def await_list(self):
        """A frontend listens to MUPDATE clients when it has its master's list;
        clients of IMAP it serves before."""
        def greets():
            try:
                mupdate(self.address).close()
            except (OSError, Closed):
                return False
            return True

        until(greets, log_tail, START_S)

    def imap(self, user):
        client = imaplib.IMAP4(self.address, IMAP, timeout=START_S)
        client.login(user, PASSWORD)
        return client


def mupdate(address):
    """A session with a master, or with a frontend's copy of it."""
    client = Client(MUPDATE, address)
    client.plain("murder", PASSWORD)
    return client
