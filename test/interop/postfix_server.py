"""Debian's Postfix on loopback, unpacked and not installed. It needs root.

    reason = postfix_server.missing()       skip the test if it is not None
    with postfix_server.Postfix(main) as postfix:       lines for main.cf
        postfix.smtp().sendmail(...)
        postfix.submission("jane").sendmail(...)        STARTTLS and AUTH

It runs in a mount namespace, where `queue` is /var/spool/postfix and the user
postfix has the id UID. Its daemons chroot as on Debian. Mail for other servers
is discarded. The folders exist before it starts, so that murderd or HAProxy can
make sockets in `private`.
"""

import os
import shutil
import signal
import smtplib
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

import interop
from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
from polling import until  # noqa: E402

UID = 5025
WAIT_S = 60

MAIN = """
compatibility_level = 3.6
myhostname = postfix.test
mydestination =
mynetworks =
alias_maps =
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
smtpd_peername_lookup = no
lmtp_host_lookup = native
default_transport = discard
relay_transport = discard
maillog_file = /var/spool/postfix/log
smtpd_tls_security_level = may
smtpd_tls_cert_file = /etc/postfix/cert.pem
smtpd_tls_key_file = /etc/postfix/key.pem
"""

SUBMISSION = """
submission inet n - y - - smtpd
  -o smtpd_tls_security_level=encrypt
  -o smtpd_sasl_auth_enable=yes
  -o smtpd_relay_restrictions=permit_sasl_authenticated,reject
"""

ENTER = """
mount -t overlay overlay -o lowerdir=usr:/usr /usr
mount -t overlay overlay -o "lowerdir=$0/etc:etc:/etc" /etc
mount -t tmpfs -o mode=755 tmpfs /var/lib
mount --bind "$0/spool" /var/spool
cd /
postfix check
exec /usr/lib/postfix/sbin/master
"""


def missing() -> str | None:
    """Why Postfix cannot run here, or None. Call it before stock.alone()."""
    if os.getuid() != 0 or subprocess.run(
            ["unshare", "--mount", "true"], capture_output=True,
            check=False).returncode:
        return "only root makes namespaces"
    try:
        peers.unpacked("postfix")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download Postfix"
    return None


def with_entries(path: str, *entries: str) -> str:
    """The text of /etc/passwd or /etc/group, in which these replace others."""
    names = tuple(entry.split(":")[0] + ":" for entry in entries)
    kept = [line for line in Path(path).read_text().splitlines()
            if not line.startswith(names)]
    return "\n".join([*kept, *entries, ""])


def add_accounts(etc: Path) -> None:
    """Writes etc/passwd and etc/group: this machine's, with Postfix's."""
    (etc / "passwd").write_text(with_entries(
        "/etc/passwd", f"postfix:x:{UID}:{UID}::/var/spool/postfix:/bin/false"))
    (etc / "group").write_text(with_entries(
        "/etc/group", f"postfix:x:{UID}:", f"postdrop:x:{UID + 1}:"))


class Postfix:
    """`main` and `master` are added to the two files; `master` has the service
    `submission`. Free ports replace the standard ones."""

    def __init__(self, main: str = "", master: str = SUBMISSION) -> None:
        self.files = peers.unpacked("postfix")
        self.folder = Path(tempfile.mkdtemp(prefix="postfix-"))
        self.queue = self.folder / "spool/postfix"
        self.private = self.queue / "private"
        self.config = self.folder / "etc/postfix"
        self.smtp_port = murder.free_port()
        self.submission_port = murder.free_port()
        self.process: subprocess.Popen[bytes] | None = None
        self.folder.chmod(0o755)
        self.private.mkdir(0o700, parents=True)
        os.chown(self.private, UID, 0)
        (self.queue / "etc").mkdir()
        self.config.mkdir(parents=True)
        add_accounts(self.config.parent)
        for folder in (self.config.parent, self.queue / "etc"):
            shutil.copy("/etc/hosts", folder)
            (folder / "host.conf").write_text("multi on\n")
            (folder / "nsswitch.conf").write_text(
                "passwd: files\ngroup: files\nhosts: files\n")
        shared = self.files / "usr/share/postfix"
        shutil.copy(shared / "dynamicmaps.cf", self.config)
        (self.config / "main.cf").write_text(
            f"{MAIN}known_tcp_ports = smtp={self.smtp_port}, "
            f"submission={self.submission_port}\n{main}\n")
        (self.config / "master.cf").write_text(
            (shared / "master.cf.dist").read_text() + master + "\n")
        interop.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                    "-subj", "/CN=postfix.test", "-out", "cert.pem",
                    cwd=self.config)

    def __enter__(self) -> "Postfix":
        try:
            self.start()
        except BaseException as error:
            self.__exit__(error)
            raise
        return self

    def __exit__(self, *failure: object) -> None:
        if failure[0]:
            sys.stderr.write(self.log()[-4000:])
        self.stop()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        with open(self.queue / "log", "ab") as log:
            self.process = subprocess.Popen(
                ["unshare", "--mount", "sh", "-ec", ENTER, self.folder],
                cwd=self.files, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True,
                env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})

        def listens():
            assert self.process.poll() is None, "Postfix does not start"
            return (peers.listens(self.smtp_port)
                    and (self.private / "lmtp").exists())

        until(listens, "Postfix does not listen", WAIT_S)

    def stop(self) -> None:
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        self.process = None

    def log(self) -> str:
        return (self.queue / "log").read_text(errors="replace")

    def await_log(self, text: str, count: int = 1) -> None:
        until(lambda: self.log().count(text) >= count,
              "Postfix does not log " + text, WAIT_S)

    def tool(self, *words: str, status: int | None = 0) -> str:
        """Runs postmap, postqueue or the like; its standard output."""
        assert self.process
        return str(interop.run(
            "nsenter", "--target", str(self.process.pid), "--mount", *words,
            status=status).decode())

    def smtp(self, source: str = "127.0.0.1") -> smtplib.SMTP:
        """As another mail server, after EHLO."""
        client = smtplib.SMTP("127.0.0.1", self.smtp_port, "client.test",
                              WAIT_S, (source, 0))
        client.ehlo()
        return client

    def submission(self, user: str | None = None, password: str | None = None,
                   source: str = "127.0.0.1") -> smtplib.SMTP:
        """As a mail program, after STARTTLS; with `user` also logged in."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(self.config / "cert.pem")
        client = smtplib.SMTP("127.0.0.1", self.submission_port, "client.test",
                              WAIT_S, (source, 0))
        client.starttls(context=context)
        client.ehlo()
        if user:
            client.login(user, password or murder.PASSWORD % user)
        return client
