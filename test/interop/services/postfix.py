#!/usr/bin/env python3
"""Debian's Postfix, HAProxy and Exim with the files of docs/postfix.md.

They run in a private network with the page's addresses and a private /etc.
"""

import contextlib
import glob
import imaplib
import os
import re
import signal
import smtplib
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import balancer
import cluster
import dovecot_server
import interop
import perimeter
import postfix_server
import slapd_server
from interop import murder
from login_client import await_events
from mta_client import encode
from polling import until

test = murder.Tests()
PAGE = Path(murder.ROOT, "docs/postfix.md").read_text()
CERTIFICATE = "/etc/ssl/certs/ca-certificates.crt"
KEY = "/etc/ssl/private/mail.key"


def block(title: str) -> str:
    """The page's file whose first line ends so."""
    [text] = re.findall(r"```ini\n(#[^\n]*%s\n.*?)```" % re.escape(title), PAGE,
                        re.S)
    return str(text)


class Node(balancer.Node):
    def __init__(self, name: str, title: str, init: bool = True) -> None:
        super().__init__(name, init=init)
        Path(self.config).write_text(
            block(title).replace("10.0.0.11", self.address)
            + f"""data = "{self.data}"; login.delay = "10ms";
            cluster_address = "{self.address}:2005"; store.wal_segment = "1M";
            tls.certificate = "{CERTIFICATE}"; tls.key = "{KEY}";""")

    def await_port(self, port: int) -> bool:
        self.await_log("auth listens")
        return True

    def count(self, user: str, folder: str = "INBOX") -> int:
        context = ssl.create_default_context(cafile=CERTIFICATE)
        context.check_hostname = False
        with imaplib.IMAP4_SSL(self.address, ssl_context=context) as client:
            client.login(user, murder.PASSWORD % user)
            return int(murder.ok(client.select(folder))[0])


class Cluster(cluster.Cluster):
    def new_node(self) -> Node:
        self.made += 1
        node = Node(f"n{self.made}", "a node of a cluster", self.made == 1)
        self.nodes.append(node)
        return node


@contextlib.contextmanager
def running_postfix(main: str = "") -> Iterator[postfix_server.Postfix]:
    with postfix_server.Postfix(main or block("main.cf"),
                                block("master.cf")) as server:
        interop.run("mount", "--bind", server.folder / "spool", "/var/spool")
        try:
            yield server
        finally:
            interop.run("umount", "--lazy", "/var/spool")


def unpacked(*words: str) -> dict[str, object]:
    """Arguments of subprocess for a program that enter() has unpacked."""
    top = os.environ[balancer.TOP]
    return {"args": [top + words[0], *words[1:]],
            "env": {"LD_LIBRARY_PATH": ":".join(
                [*glob.glob(top + "/usr/lib/*-linux-gnu*"), top + "/usr/lib"])}}


@contextlib.contextmanager
def running_haproxy(postfix: postfix_server.Postfix) -> Iterator[Path]:
    """Gives its log."""
    log = postfix.folder / "haproxy.log"
    Path("/etc/haproxy/haproxy.cfg").write_text(block("haproxy.cfg"))
    with open(log, "ab") as out, subprocess.Popen(
            **unpacked("/usr/sbin/haproxy", "-db", "-f",
                       "/etc/haproxy/haproxy.cfg"),
            stdout=out, stderr=out) as process:
        try:
            def started_or_ended():
                return (process.poll() is not None
                        or (postfix.private / "murder-lmtp").exists())

            until(started_or_ended, "HAProxy")
            assert process.poll() is None, log.read_text()
            yield log
        finally:
            process.kill()


def rcpt(postfix: postfix_server.Postfix, address: str) -> int:
    with postfix.smtp() as client:
        code = client.mail("a@example.net")[0]
        return code if code != 250 else client.rcpt(address)[0]


def login_code(postfix: postfix_server.Postfix, user: str,
               password: str | None = None) -> int:
    text = f"\0{user}\0{password or murder.PASSWORD % user}"
    with postfix.submission(source="127.0.0.77") as client:
        return client.docmd("AUTH", "PLAIN " + encode(text))[0]


def send(postfix: postfix_server.Postfix, sender: str, *to: str) -> None:
    """Returns when Postfix has delivered it."""
    done = postfix.log().count(": removed")
    with postfix.submission(sender) as client:
        client.sendmail(sender + "@example.org", to, murder.message(done))
    postfix.await_log(": removed", done + 1)


@test
def one_node_answers_every_question() -> None:
    with running_postfix() as postfix, Node("n1", "machine of Postfix") as node:
        for name in ("jane", "john", "gone"):
            node.user(name)
        node.ctl("user", "set", "gone", "--disable")
        node.ctl("alias", "add", "info", "jane", "john")
        node.ctl("mailbox", "create", "--user", "john", "Lists")
        assert [rcpt(postfix, address) for address in (
            "JANE@Example.org", "jane+x@example.org", "info@example.org",
            "nobody@example.org", "gone@example.org", '"a b"@example.org',
            "jane@example.net")] == [250, 250, 250, 550, 550, 550, 454]
        assert [login_code(postfix, *login) for login in (
            ["jane"], ["jane@example.org", murder.PASSWORD % "jane"],
            ["jane", "wrong"], ["nobody"], ["gone"])] == [
                235, 235, 535, 535, 535]
        await_events(node, 2, event="login_failed", proto="smtp",
                     ip="127.0.0.77", reason="credentials", tls="yes")
        with postfix.submission() as client:
            assert client.docmd("AUTH", "LOGIN")[0] == 334
            assert client.docmd("*")[0] == 501
            client.user, client.password = "jane", murder.PASSWORD % "jane"
            client.auth("LOGIN", client.auth_login, initial_response_ok=False)
            for sender, code in (("info@example.org", 250),
                                 ("jane+x@example.org", 250),
                                 ("john@example.org", 553),
                                 ("jane@example.net", 553)):
                client.rset()
                client.mail(sender)
                assert client.rcpt("a@example.com")[0] == code, sender
        send(postfix, "jane", "info@example.org", "info@example.com")
        send(postfix, "jane", "info+Lists@example.org")
        assert "to=<info@example.com>, relay=none" in postfix.log()
        assert "to=<john@example.org>, orig_to=<info@" in postfix.log()
        assert [node.count("jane"), node.count("john"),
                node.count("john", "Lists")] == [2, 1, 1]


@test
def mail_for_a_full_mailbox_is_refused_in_the_smtp_session() -> None:
    with running_postfix() as postfix, Node("n1", "machine of Postfix") as node:
        node.user("jane")
        node.user("john")
        node.ctl("user", "set", "jane", "--quota", "10K")
        with postfix.smtp() as client:
            client.mail("a@example.net", ["SIZE=20000"])
            code, text = client.rcpt("jane+x@example.org")
            assert code == 452 and b"Mailbox is full" in text, text
            assert client.rcpt("john@example.org")[0] == 250
            client.rset()
            client.mail("a@example.net")
            assert client.rcpt("jane@example.org")[0] == 250
            assert client.data(murder.message(1, 20000))[0] == 452
        send(postfix, "john", "jane@example.org")
        node.ctl("user", "set", "jane", "--quota-messages", "1")
        assert rcpt(postfix, "jane@example.org") == 452
        send(postfix, "john", "jane@example.com")
        assert node.count("jane") == 1


def next_recipient(client: smtplib.SMTP,
                   sender: str = "jane@example.org") -> int:
    client.rset()
    client.mail(sender)
    return client.rcpt("a@example.com")[0]


@test
def a_stolen_account_stops_sending_in_an_open_session() -> None:
    with running_postfix() as postfix, Node("n1", "machine of Postfix") as node:
        def change(*words: str) -> None:
            node.ctl("user", words[0], "jane", *words[1:],
                     stdin=murder.PASSWORD % "jane")

        def thief() -> smtplib.SMTP:
            client = postfix.submission("jane", source="127.0.0.77")
            assert next_recipient(client) == 250
            return client

        node.user("jane")
        client = thief()
        change("set", "--no-login")
        assert next_recipient(client, "") == 421
        change("set", "--login")
        for changes in ["passwd"], ["lock", "unlock"]:
            client = thief()
            for command in changes:
                change(command)
            send(postfix, "jane", "a@example.com")
            assert next_recipient(client) == 421, changes

        client = thief()
        assert client.rcpt("b@example.com")[0] == 250
        assert client.docmd("DATA")[0] == 354
        client.send(murder.message(1))
        change("lock")
        assert client.docmd(".")[0] == 421
        assert login_code(postfix, "jane") == 535
        assert rcpt(postfix, "jane@example.org") == 250
        change("unlock")
        until(lambda: node.ctl("user", "show", "jane")["last_login"])

        change("set", "--send-limit", "1")
        with postfix.submission("jane") as client:
            # The first may pass, if an hour has just begun.
            assert 450 in [next_recipient(client) for _ in range(4)]
            change("set", "--send-limit", "default")
            assert next_recipient(client) == 250
            node.stop()
            assert next_recipient(client, "") == 451
        assert postfix.log().count("to=<a@example.com>, relay=none") == 2


@test
def users_of_a_default_backend_send_and_receive() -> None:
    with running_postfix() as postfix, dovecot_server.Dovecot(
            "auth_username_format = %Ln") as old, Node(
                "n1", "machine of Postfix") as node:
        old.user("jane")
        old.register(node, "old", "--default")
        assert rcpt(postfix, "nobody@example.org") == 550
        assert login_code(postfix, "jane", "wrong") == 535
        send(postfix, "jane", "jane+x@example.org")
        assert murder.ok(old.imap("jane").select()) == [b"1"]
        old.kill()
        assert rcpt(postfix, "nobody@example.org") == 451
        assert login_code(postfix, "jane") == 454
        old.start()
        assert login_code(postfix, "jane") == 235


@test
def users_in_ldap_need_no_account() -> None:
    node = Node("n1", "machine of Postfix")
    with running_postfix() as postfix, slapd_server.Slapd() as ldap:
        perimeter.configure(node, ldap.settings())
        for name in ("jane", "john", "late"):
            ldap.user(name)
        with node:
            assert rcpt(postfix, "nobody@example.org") == 550
            send(postfix, "jane", "john@example.org")
            assert node.count("john") == 1
            ldap.kill()
            assert rcpt(postfix, "john@example.org") == 250
            assert rcpt(postfix, "late@example.org") == 451
            assert login_code(postfix, "late") == 454


@test
def a_cluster_serves_while_it_has_a_majority() -> None:
    with running_postfix() as postfix, Cluster(3) as nodes, running_haproxy(
            postfix) as log:
        nodes.user("jane")
        [command] = re.findall(r"^postmap .*", PAGE, re.M)
        assert postfix.tool(*command.split()) == "jane\n"
        send(postfix, "jane", "jane@example.org")
        for number, node in enumerate(nodes.nodes, 2):
            if number == 2:
                node.process.send_signal(signal.SIGSTOP)
            else:
                node.kill()

            def marked_down(node=node):
                return f"map/{node.name} is DOWN" in log.read_text()

            until(marked_down, "HAProxy to notice")
            until(lambda: rcpt(postfix, "nobody@example.org") == 550,
                  "an election")
            send(postfix, "jane", "jane@example.org")
            if node.process:
                node.kill()
            node.start()
            nodes.settle()
            node.await_readiness("ready")

            def marked_up(node=node):
                return f"map/{node.name} is UP" in log.read_text()

            until(marked_up, "HAProxy to notice")
            assert node.count("jane") == number
        nodes[0].ctl("backend", "add", "down", "--default", "--tls", "none",
                     "--imap", f"127.0.0.1:{murder.free_port()}")
        with postfix.submission() as client:
            assert client.docmd("AUTH", "PLAIN " + encode("\0x\0y"))[0] == 454

            def auth_closed():
                return not any(
                    "murder-auth" in line and " 03 " in line
                    for line in Path("/proc/net/unix").read_text().splitlines())

            until(auth_closed, "HAProxy to close")
            client.login("jane", murder.PASSWORD % "jane")
        nodes[0].kill()
        nodes[1].kill()
        until(lambda: "has no server" in log.read_text(), "HAProxy to give up")
        assert rcpt(postfix, "jane@example.org") == 451
        assert rcpt(postfix, "nobody@example.org") == 451
        with contextlib.suppress(smtplib.SMTPServerDisconnected):
            assert login_code(postfix, "jane") == 454


def exim(*lines: str) -> list[int]:
    """The codes that an SMTP client at 192.0.2.9 gets after EHLO."""
    Path("/etc/exim.conf").write_text(
        "keep_environment =\nprimary_hostname = exim.test\n"
        "tls_advertise_hosts =\nbegin authenticators\n"
        + block("Exim's configuration"))
    done = subprocess.run(
        **unpacked("/usr/sbin/exim4", "-C", "/etc/exim.conf", "-bh",
                   "192.0.2.9"),
        input="\r\n".join(["EHLO client.test", *lines, "QUIT", ""]), text=True,
        capture_output=True, timeout=60, check=False)
    codes = [int(code) for code in re.findall(r"^(\d{3}) ", done.stdout, re.M)]
    assert codes[:2] == [220, 250], done
    return codes[2:-1]


@test
def exim_checks_passwords() -> None:
    node = murder.Node()
    os.makedirs("/run/murder", exist_ok=True)
    perimeter.listen(node, "auth", "owner=Debian-exim", "unix:/run/murder/auth")
    with node:
        node.user("jane")
        password = murder.PASSWORD % "jane"
        plain = encode("\0jane\0" + password)
        assert exim("AUTH PLAIN " + plain) == [235]
        assert exim("AUTH PLAIN", plain) == [334, 235]
        assert exim("AUTH LOGIN", encode("jane"), encode("wrong"),
                    "AUTH LOGIN " + encode("jane"), encode(password)) == [
                        334, 334, 535, 334, 235]
        await_events(node, 1, event="login_failed", ip="192.0.2.9")
        node.ctl("backend", "add", "down", "--default", "--tls", "none",
                 "--imap", f"127.0.0.1:{murder.free_port()}")
        assert exim("AUTH PLAIN " + encode("\0john\0x")) == [435]


@test
def a_list_reaches_its_members_and_refuses_a_forged_poster() -> None:
    main = block("main.cf") + "mynetworks = 127.0.0.1, 10.0.0.0/8\n"
    with running_postfix(main) as postfix:
        node = Node("n1", "machine of Postfix")
        with open(node.config, "a") as config:
            config.write(f'smtp.relay = "127.0.0.1:{postfix.smtp_port}";')
        with node:
            post_to_list(postfix, node)


def post_to_list(postfix: postfix_server.Postfix, node: Node) -> None:
    members = [f"u{number}" for number in range(101)]
    for name in ("jane", "john", "full"):
        node.user(name)
    node.ctl("user", "import", "--format", "passwd-file", "-", stdin="".join(
        f"{name}:{{PLAIN-MD5}}{'0' * 32}\n" for name in members))
    node.ctl("user", "set", "full", "--quota", "1B")
    node.ctl("alias", "add", "all", *members, "john", "full",
             "guest@example.com", "--list", "--from", "jane")
    node.ctl("send-as", "add", "jane", "john")
    for sender in ("jane@example.org", "a@example.net"):
        with postfix.smtp("127.0.0.77") as client:
            client.mail(sender)
            assert client.rcpt("all@example.org")[0] == 550, sender
            assert client.rcpt("john@example.org")[0] == 250, sender
    with postfix.smtp("127.0.0.77") as client:
        client.command_encoding = "utf-8"
        client.mail("jane@example.org", ["SMTPUTF8"])
        codes = {to: client.docmd(f"RCPT TO:<{to}>")[0] for to in (
            "all%example.org", "example.org!all", "all@example.org.",
            "all+\u202e@example.org", '"all@example.org"')}
        assert set(codes.values()) == {550}, codes
    with postfix.submission("john", source="127.0.0.77") as client:
        for sender, code in (("all@example.org", 553),
                             ("john@example.org", 550)):
            client.mail(sender)
            assert client.rcpt("all@example.org")[0] == code, sender
            client.rset()
        client.sendmail("jane@example.org", "all@example.org",
                        murder.message(1))
    postfix.await_log("status=sent", len(members) + 3)
    assert node.count("john") == 1
    assert "to=<guest@example.com>" in postfix.log()
    until(lambda: [one["to"] for one in node.ctl("queue", "list")["messages"]]
          == ["full@example.org"], "only the full member to wait")


def enter() -> None:
    """Returns only in the private network."""
    packages = []
    if balancer.TOP not in os.environ:
        if reason := (postfix_server.missing() or dovecot_server.missing()
                      or slapd_server.missing()):
            balancer.skip(reason)
        packages = ["haproxy", "exim4-daemon-heavy"]
        packages += re.findall(r"^Inst (lib\S+)", interop.run(
            "apt-get", "--simulate", "--no-install-recommends", "install",
            *packages).decode(), re.M)
    balancer.enter(packages, npm=False)
    postfix_server.add_accounts(Path("/etc"))
    interop.run("sh", "-c", "id Debian-exim || useradd --system Debian-exim")
    interop.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                "ec_paramgen_curve:P-256", "-nodes", "-keyout", KEY, "-subj",
                "/CN=mail.example.org", "-out", CERTIFICATE)


if __name__ == "__main__":
    enter()
    test.run()
