"""Starts Dovecot, Cyrus and nginx on loopback, for comparison with Murder.

Cyrus is installed; the other packages are unpacked into build-peers/. Each
server runs in a mount namespace of its own, where the unpacked files lie over
/usr and its temporary folder is /mnt. That needs root.
"""

import fcntl
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PACKAGES = {"ceph": ("radosgw", "ceph-base", "ceph-common", "ceph-mon",
                     "ceph-osd", "librados2", "librgw2", "python3-rados",
                     "python3-ceph-argparse", "python3-prettytable",
                     "python3-wcwidth", "libaio1", "libboost-context1.74.0",
                     "libboost-filesystem1.74.0", "libboost-iostreams1.74.0",
                     "libboost-thread1.74.0", "libdaxctl1", "libfmt9",
                     "libfuse2", "libgoogle-perftools4", "libibverbs1",
                     "libleveldb1d", "liblua5.3-0", "libndctl6", "libnl-3-200",
                     "libnl-route-3-200", "libpmem1", "librabbitmq4",
                     "librdmacm1", "libsnappy1v5", "libtcmalloc-minimal4"),
            "dovecot": ("dovecot-core", "dovecot-imapd", "dovecot-lmtpd",
                        "dovecot-managesieved", "dovecot-pop3d",
                        "dovecot-sieve", "dovecot-sqlite"),
            "kerberos": ("gsasl", "krb5-admin-server", "krb5-kdc", "krb5-user",
                         "libev4|libev4t64", "libsasl2-modules-gssapi-mit",
                         "libverto-libev1|libverto-libev1t64",
                         "libverto1|libverto1t64"),
            "dovecot-mysql": ("dovecot-mysql",),
            "mariadb": ("mariadb-server-core", "mariadb-client-core",
                        "libaio1", "libnuma1", "liburing2"),
            "postgresql": ("postgresql-15", "postgresql-client-15"),
            "postfixadmin": ("postfixadmin", "php8.2-mysql", "postfix-mysql"),
            "cyrus-caldav": ("cyrus-caldav",),
            "nginx": ("nginx", "libnginx-mod-mail"),
            "postfix": ("postfix",),
            "radicale": ("python3-radicale",),
            "roundcube": ("roundcube-core", "roundcube-plugins"),
            "rspamd": ("rspamd", "libhyperscan5", "libluajit-5.1-2",
                       "libluajit-5.1-common", "libjemalloc2"),
            "samba": ("samba", "samba-ad-provision", "samba-common",
                      "samba-common-bin", "samba-dsdb-modules", "samba-libs",
                      "samba-vfs-modules", "python3-dnspython", "python3-ldb",
                      "python3-samba", "python3-talloc", "python3-tdb",
                      "libgpgme11", "libldb2", "libpopt0", "libtalloc2",
                      "libtdb1", "libtevent0", "libwbclient0", "tdb-tools"),
            "389ds": ("389-ds-base", "389-ds-base-libs", "libcrack2",
                      "libnspr4", "libnss3"),
            "slapd": ("slapd",),
            "webmail": ("roundcube-core", "roundcube-plugins", "php8.2-fpm",
                        "nginx", "nginx-common", "haproxy", "liblua5.3-0",
                        "libopentracing-c-wrapper0", "libopentracing1")}
START_S = 30
STOP_S = 60
MAIL_UID = 5000
BACKEND_PORT = 11143
ENTER = ('mount -t overlay overlay -o lowerdir=usr:/usr /usr && '
         'mount --bind "$0" /mnt && cd / && exec "$@"')


def unpacked(program: str) -> Path:
    folder = ROOT / "build-peers" / program
    done = folder / "unpacked"
    folder.parent.mkdir(exist_ok=True)
    with open(folder.parent / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests start servers side by side
        wanted = " ".join(PACKAGES[program])
        if not done.exists() or done.read_text() != wanted:
            shutil.rmtree(folder, ignore_errors=True)
            subprocess.run([ROOT / "tools/unpack", folder, *PACKAGES[program]],
                           check=True)
            done.write_text(wanted)
    return folder


def listens(port: int) -> bool:
    """Reads the kernel's table, so that a foreign server gets no client."""
    rows = (line.split() for line in
            Path("/proc/net/tcp").read_text().splitlines()[1:])
    return any(row[1].endswith(":%04X" % port) and row[3] == "0A"
               for row in rows)


def config(name: str, **values: object) -> str:
    """bench/conf/NAME.conf, with each @KEY@ replaced."""
    text = (ROOT / "bench/conf" / (name + ".conf")).read_text()
    for key, value in values.items():
        text = text.replace("@%s@" % key.upper(), str(value))
    return text


class Server:
    """A running server. Its files are on the same disk as Murder's."""

    parent = ROOT  # of its folder

    def __init__(self, name: str, ports: dict[str, int], text: str,
                 command: Sequence[str]) -> None:
        self.name = name
        self.ports = ports
        if os.getuid() != 0:
            sys.exit("cannot start %s: run as root" % name)
        for port in filter(listens, ports.values()):
            sys.exit("cannot start %s: port %d is in use" % (name, port))
        self.command = command
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.folder = Path(tempfile.mkdtemp(prefix="bench-", dir=self.parent))
        self.prepare(text)
        self.start()

    def launcher(self) -> tuple[Path, str, str]:
        """A folder, the script that mounts from there, and the program."""
        return unpacked(self.command[0]), ENTER, "/usr/sbin/" + self.command[0]

    def start(self) -> None:
        self.files, script, program = self.launcher()
        # Not a new session: the scheduler shares CPU between sessions first,
        # so the server would not compete with the load driver as Murder does.
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", script, self.folder,
                 program, *self.command[1:]],
                cwd=self.files, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, process_group=0)
        try:
            self.await_ports()
        except BaseException:
            self.stop()
            raise

    def prepare(self, text: str) -> None:
        self.folder.chmod(0o755)
        (self.folder / "conf").write_text(text)
        (self.folder / "mail").mkdir()
        os.chown(self.folder / "mail", MAIL_UID, MAIL_UID)
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
             "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
             "-keyout", "key.pem", "-out", "cert.pem"], cwd=self.folder,
            capture_output=True, check=True)

    def await_ports(self) -> None:
        end = time.monotonic() + START_S
        while not all(map(listens, self.ports.values())):
            if self.process.poll() is not None or time.monotonic() > end:
                sys.exit("%s does not start:\n%s" % (self.name, self.log()))
            time.sleep(0.05)

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def inside(self, *words: str) -> None:
        """Runs a command in the server's mount namespace."""
        subprocess.run(["nsenter", "--mount", "--target", str(self.process.pid),
                        *words], check=True)

    def doveadm(self, *words: str) -> None:
        self.inside("/usr/bin/doveadm", "-c", "/mnt/conf", *words)

    def pids(self) -> list[int]:
        return [self.process.pid]

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(STOP_S)
        shutil.rmtree(self.folder, ignore_errors=True)


class Cyrus(Server):
    """A standalone server. It accepts any password; "cyrus" is its admin."""

    BIN = "/usr/lib/cyrus/bin/"

    def __init__(self, ports: dict[str, int]) -> None:
        super().__init__("cyrus", ports, config("cyrus"), [
            "master", "-C", "/mnt/conf", "-M", "/mnt/services", "-p",
            "/mnt/pid"])

    def prepare(self, text: str) -> None:
        super().prepare(text)
        (self.folder / "services").write_text(config("cyrus-services",
                                                     **self.ports))
        for name in ("run", "mail/spool", "mail/conf/db", "mail/conf/socket"):
            (self.folder / name).mkdir(parents=True)
        subprocess.run(["chown", "-R", "cyrus:mail", self.folder], check=True)

    def launcher(self) -> tuple[Path, str, str]:
        return (self.folder, 'mount --bind "$0" /mnt && '
                'mount -t tmpfs tmpfs /mnt/run && cd / && exec "$@"',
                self.BIN + self.command[0])


def start_dovecot(name: str, ports: dict[str, int], text: str) -> Server:
    return Server(name, ports,
                  config("dovecot", imap=ports.get("imap", 0),
                         imaps=ports["imaps"]) + text + "\n",
                  ["dovecot", "-F", "-c", "/mnt/conf"])


def dovecot(settings: str = "", ports: dict[str, int] | None = None) -> Server:
    """A server that stores mail for any user with the password "pass"."""
    ports = ports or {"imap": BACKEND_PORT, "imaps": 11943, "lmtp": 11024}
    return start_dovecot("dovecot", ports,
                         config("dovecot-backend", **ports) + settings)


def dovecot_proxy(backend: int, settings: str = "") -> Server:
    """A TLS login proxy in front of the IMAP server on port `backend`."""
    return start_dovecot("dovecot-proxy", {"imaps": 11993},
                         config("dovecot-proxy", backend=backend) + settings)


def dovecot_replica(number: int, settings: str = "") -> Server:
    """Server 1 or 2 of a pair that replicates with dsync."""
    own, other = (13000, 14000) if number == 1 else (14000, 13000)
    ports = {"imap": own + 143, "imaps": own + 943, "lmtp": own + 24,
             "doveadm": own + 345}
    return start_dovecot(
        "dovecot-replica%d" % number, ports,
        config("dovecot-backend", **ports)
        + config("dovecot-replica", peer=other + 345, **ports) + settings)


def nginx(backend: int, ports: dict[str, int] | None = None) -> Server:
    """A TLS mail proxy in front of the IMAP server on port `backend`."""
    ports = ports or {"imaps": 12993, "auth": 12080}
    return Server("nginx", ports, config("nginx", backend=backend, **ports),
                  ["nginx", "-c", "/mnt/conf", "-e", "stderr"])
