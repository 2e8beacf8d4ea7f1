#!/usr/bin/env python3
"""The files that deploy/site renders, with murderd and HAProxy but without
containers. test/deploy/site_*.py run whole sites."""

import contextlib
import glob
import imaplib
import os
import shutil
import smtplib
import socket
import ssl
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import balancer
import interop
from interop import murder
from polling import until

SITE = Path(murder.ROOT, "deploy/site")
sys.dont_write_bytecode = True
sys.path.insert(0, str(SITE))
from murder_site import (  # noqa: E402
    haproxy,
    node,
    postfix,
    processes,
    programs,
    settings,
    setup,
)

balancer.enter_with_haproxy(npm=False)
test = murder.Tests()
CONF = "MAIL_DOMAIN=example.org\nSERVERS=mx1.example.org mx2.example.org\n"
HERE, THERE = "127.0.0.11", "127.0.0.12"


def refusal(text: str) -> str:
    try:
        settings.parse(text, "site.conf")
    except settings.Refusal as error:
        return str(error)
    return ""


@test
def settings_are_read_as_people_type_them_or_refused_with_their_line() -> None:
    plain = settings.parse(CONF, "site.conf")
    assert plain.host == "mail.example.org" and not plain.webmail
    assert plain == settings.parse(
        ' MAIL_DOMAIN = "Example.org."  # ours\r\n\r\nWITNESS=\r\n'
        "SERVERS=mx1.example.org,\tMX2.example.org\r\n", "site.conf")
    for line in ("WEBMAIL=maybe", "WEB_MAIL=yes", "WITNESS=mx1.example.org",
                 "MAIL_HOST=a b", "FLOATING_ADDRESS=10.0.0.1; x", "SERVERS=x.y",
                 "ADMIN_ADDRESS=here", "text"):
        assert refusal(CONF + line).startswith("site.conf:3: "), line
    assert "SERVERS" in refusal("MAIL_DOMAIN=example.org")


@test
def postfix_gets_no_port_and_keepalived_the_address() -> None:
    site = settings.parse(CONF + "FLOATING_ADDRESS=192.0.2.10", "site.conf")
    files = postfix.render(site, "mx1.example.org", SITE / "../image")
    assert "\nmyhostname = mx1.example.org\n" in files["main.cf"]
    assert "murder-sockets" not in files["main.cf"]
    assert " inet " not in files["master.cf"], files["master.cf"]
    assert "192.0.2.10/32" in programs.keepalived_conf(site, "eth0")


@contextlib.contextmanager
def running(*words: str, **variables: str) -> Iterator[None]:
    with subprocess.Popen(words, env=os.environ | variables,
                          stdout=sys.stderr) as process:
        try:
            yield
        finally:
            process.terminate()


def proxy(me: str, address: str, shared: str,
          peers: dict[str, str]) -> contextlib.AbstractContextManager[None]:
    """Both share this network, and each has its own folder of sockets."""
    top, file = os.environ[balancer.TOP], Path(f"/run/{me}.cfg")
    file.write_text("".join(
        line.replace("0.0.0.0", address).replace("/run/site", shared)
        for line in haproxy.render(me, peers).splitlines(True)
        if "v6only" not in line))
    return running(
        top + "/usr/sbin/haproxy", "-db", "-f", str(file),
        LD_LIBRARY_PATH=":".join(glob.glob(top + "/usr/lib/*-linux-gnu*")
                                 + [top + "/usr/lib"]))


def prepare(me: str) -> dict[str, str]:
    """What the containers do before they start their programs."""
    os.environ["PATH"] = murder.BUILD + ":" + os.environ["PATH"]
    for user in {name for pair in processes.FOLDERS.values() for name in pair}:
        interop.run("sh", "-c", "id $0 || useradd --system --user-group $0", user)
    Path("/etc/hosts").write_text(f"{THERE} {me}\n", encoding="ascii")
    shutil.rmtree(settings.FOLDER, ignore_errors=True)
    interop.run(str(SITE / "murder-site"), "new", "example.org", me)
    Path("/etc/murder/murderd.conf").write_text(
        settings.read_text("murderd.conf").replace("/usr/share/murder-site",
                                                   str(SITE))
        + 'store.wal_segment = "1M";', encoding="utf-8")
    processes.make_shared_folders()
    processes.write(node.SECRET, settings.derive("cluster"))
    haproxy.make_tunnel_certificate()
    return node.variables(settings.read(), me)


def connect(path: str) -> smtplib.LMTP | None:
    with contextlib.suppress(OSError):
        return smtplib.LMTP(path, local_hostname="mta.example.org")
    return None


def serves(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as link:
        link.connect("/run/mx1/haproxy/health")
        link.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        return b" 200 " in link.recv(100)


@test
def a_server_without_its_node_uses_another_and_spam_goes_to_junk() -> None:
    other = "mx2.example.org"
    with contextlib.ExitStack() as stack:
        stack.enter_context(running("murderd", **prepare(other)))
        setup.init()
        processes.output("murderctl", "user", "add", "jane@example.org",
                         stdin="secret")
        until(lambda: node.copy_certificate() or processes.CERTIFICATE.exists())
        interop.run("cp", "-a", "/run/site", "/run/mx1")
        stack.enter_context(proxy(other, THERE, "/run/site", {}))
        stack.enter_context(proxy("mx1", HERE, "/run/mx1", {other: THERE}))
        with until(lambda: connect("/run/mx1/for-postfix/lmtp")) as lmtp:
            lmtp.sendmail("sam@example.net", "jane@example.org",
                          "X-Spam: Yes\r\n\r\nBuy\r\n")
        until(lambda: serves("/reads") and not serves("/live"))
        trust = ssl.create_default_context(cafile=str(processes.CERTIFICATE))
        trust.check_hostname = False
        with imaplib.IMAP4_SSL(HERE, ssl_context=trust) as client:
            client.login("jane@example.org", "secret")
            assert client.select("Junk") == ("OK", [b"1"])


test.run()
