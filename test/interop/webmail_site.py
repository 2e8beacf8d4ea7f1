"""Two Roundcubes of deploy/site/webmail, each before one node of a cluster,
with HAProxy and Postfix. Their Debian packages are unpacked, not installed."""

import contextlib
import http.client
import os
import ssl
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import interop
import postfix_server
from interop import murder
from postfix_server import peers

import cluster  # of the scenarios
import dav_client
from line_clients import listening
from polling import until

# As in a container: /dev, /run and the volume are its own, the rest read-only.
ENTER = """
for top in usr etc var/lib; do
    mkdir -p "$0/upper/$top" "$0/work/$top"
    mount -t overlay overlay /$top \\
        -o "lowerdir=$top:/$top,upperdir=$0/upper/$top,workdir=$0/work/$top"
done
cp -r /etc/php/8.2/cli/conf.d /etc/php/8.2/fpm/
cp /usr/lib/php/8.2/php.ini-production /etc/php/8.2/fpm/php.ini
mkdir -p /usr/share/murder-site /etc/murder-site
cp -rT "$1" /usr/share/murder-site/webmail
cp "$0/roundcube.php" /etc/murder-site/
/usr/share/murder-site/webmail/install
mount --bind "$0/volume" /var/lib/roundcube-site
mount --bind "$0/run" /run
mount -t tmpfs -o mode=755 tmpfs /dev
mknod -m 666 /dev/null c 1 3
mknod -m 666 /dev/urandom c 1 9
for top in usr etc var/lib; do mount -o remount,bind,ro /$top; done
cd /
exec setpriv --reuid www-data --regid www-data --clear-groups --no-new-privs \\
    --bounding-set -all /usr/share/murder-site/webmail/run
"""

PORTS = """<?php
$config['smtp_host'] = 'ssl://127.0.0.1:%d';
$config['managesieve_host'] = 'tls://127.0.0.1:%d';
$config['murder_url'] = 'https://127.0.0.1:%d';
"""

HAPROXY = """
defaults
    timeout connect 90s
    timeout client 90s
    timeout server 90s
listen imap
    bind {folder}/run/site/webmail-imap/imap mode 666
    server node 127.0.0.1:{imap}
listen web
    mode http
    bind {host}:{port} ssl crt {folder}/tls.pem
    http-request set-header X-Forwarded-For {client}
    http-request set-header X-Forwarded-Proto https
    use_backend murder if !{{ path_beg /webmail/ }}
    server roundcube {folder}/run/site/webmail/http
backend murder
    mode http
    server node 127.0.0.1:{davs} ssl verify none
"""

POSTFIX = """
virtual_mailbox_domains = example.org
virtual_transport = lmtp:inet:127.0.0.1:%d
smtpd_sasl_type = dovecot
smtpd_sasl_path = inet:127.0.0.1:%d
message_size_limit = 60000000
mailbox_size_limit = 0
virtual_mailbox_limit = 0
"""

SETTINGS = """
default_domain = "example.org"; account.page = true;
proxy.id_networks = [ "127.0.0.1" ];
smtp = { tls = "none"; relay = "127.0.0.1:%d"; };
"""


def missing() -> str | None:
    """Why the site cannot run here, or None."""
    try:
        peers.unpacked("webmail")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download Roundcube and Debian 12's PHP"
    return postfix_server.missing()


class Webmail:
    """The machine with this number. Its browser has the address `client`."""

    def __init__(self, number: int, node: Any, folder: Path) -> None:
        self.node = node
        self.folder = folder
        self.host = "127.0.0.1%d" % number  # cookies do not go by the port
        self.port = murder.free_port()
        self.client = "192.0.2.%d" % number
        self.url = "https://%s:%d/webmail/" % (self.host, self.port)
        self.files = peers.unpacked("webmail")
        self.processes: list[subprocess.Popen[bytes]] = []

    def prepare(self, smtp_port: int) -> None:
        for name in ("volume", "run/site/webmail", "run/site/webmail-imap"):
            (self.folder / name).mkdir(parents=True)
            interop.run("chown", "www-data:", str(self.folder / name))
        (self.folder / "roundcube.php").write_text(
            PORTS % (smtp_port, self.node.sieve_port, self.node.davs_port))
        (self.folder / "tls.pem").write_text("".join(
            Path(self.node.data, "tls", name).read_text()
            for name in ("cert.pem", "key.pem")))
        (self.folder / "haproxy.cfg").write_text(HAPROXY.format(
            imap=self.node.imap_port, davs=self.node.davs_port, **vars(self)))
        self.spawn("usr/sbin/haproxy", "-db", "-f", self.folder / "haproxy.cfg",
                   LD_LIBRARY_PATH=":".join(map(str, [
                       *self.files.glob("usr/lib/*-linux-gnu"), "usr/lib"])))

    def spawn(self, *words: str | Path, **env: str) -> None:
        with open(self.folder / "log", "ab") as log:
            self.processes.append(subprocess.Popen(
                words, cwd=self.files, stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL, stderr=log,
                env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", **env}))

    def start(self) -> None:
        """The last of `processes` is then deploy/site/webmail/run."""
        self.spawn("unshare", "--mount", "sh", "-ec", ENTER, self.folder,
                   os.path.join(murder.ROOT, "deploy/site/webmail"),
                   MAIL_DOMAIN="example.org", MAIL_HOST="mail.example.org",
                   WEBMAIL_SECRET="5a" * 32)

        def answers() -> bool:
            assert all(one.poll() is None for one in self.processes), self.log()
            return peers.listens(self.port) and self.get("ping") == 200

        until(answers, "Roundcube", postfix_server.WAIT_S)

    def get(self, path: str) -> int:
        with contextlib.closing(http.client.HTTPSConnection(
                self.host, self.port, timeout=postfix_server.WAIT_S,
                context=ssl._create_unverified_context())) as connection:
            connection.request("GET", "/webmail/" + path)
            return connection.getresponse().status

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def __enter__(self) -> "Webmail":
        return self

    def __exit__(self, *failure: object) -> None:
        for process in self.processes:
            process.terminate()
            process.wait()
        if failure[0] and self.processes:
            sys.stderr.write(self.log()[-3000:])


@contextlib.contextmanager
def site() -> Iterator[tuple[Webmail, Webmail, postfix_server.Postfix]]:
    murders = cluster.Cluster(2, login='plain_without_tls = true; '
                              'delay = "10ms"; failures_per_user = 2;')
    auth_port = murder.free_port()
    postfix = postfix_server.Postfix(
        POSTFIX % (murders[0].lmtp_port, auth_port),
        postfix_server.SUBMISSION + "  -o smtpd_tls_wrappermode=yes")
    dav_client.configure(murders[0], "listen = {\n",
                         'listen = {\nauth = "127.0.0.1:%d";\n' % auth_port)
    for node in murders.nodes:
        dav_client.listening(listening(node))
        with open(node.config, "a") as config:
            config.write(SETTINGS % postfix.smtp_port)
    with (murders, postfix, tempfile.TemporaryDirectory() as top,
          Webmail(1, murders[0], Path(top, "1")) as one,
          Webmail(2, murders[1], Path(top, "2")) as two):
        for webmail in (one, two):
            webmail.prepare(postfix.submission_port)
            webmail.start()
        yield one, two, postfix
