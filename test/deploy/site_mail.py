#!/usr/bin/env python3
"""What a site of deploy/site signs, files as spam, forwards and refuses."""

import contextlib
import functools
import imaplib
import json
import re
import smtplib
import socket
import ssl
from collections.abc import Callable

import outside
import site_harness
from authority import authority
from compose_site import ANY_CERTIFICATE
from containers import run
from machines import OUTSIDE
from outside import REMOTE, signer
from polling import until
from site_harness import (
    BOSS,
    DOMAIN,
    JANE,
    PASSWORD,
    POSTMASTER,
    STRANGER,
    imap,
    message,
    smtp,
    submission,
)

site = site_harness.Site()
test, first, remote = site.test, site.first, site.remote
AWAY = "jane@" + REMOTE
# rspamd heeds a filter before it, and dislikes a second Subject.
SPAM = ("X-Spam-Flag: YES", "X-Spam: No", "Subject: BUY NOW, PAY LATER!!!")
# Some mail programs show each of these as mail from BOSS.
DISGUISES = (
    f'{JANE} (") , {BOSS} (")', f'(") {BOSS} (") <{JANE}>',
    f'=?utf-8?q?"?= <{BOSS}> =?utf-8?q?"?= <{JANE}>', "boss@example\r\n .org",
    "<boss@example . org>", f'boss@"{DOMAIN}"', f'"{BOSS}"', f'<"{BOSS}">',
    "boss@exam\\ple.org", f"boss@=?utf-8?q?{DOMAIN}?=",
    f"=?utf-8?q?boss=40{DOMAIN}?=", '"(", boss@example((\\))).org, ")"')
LONG_NAME = f"({'x' * 900})\r\n " * 80


def refusal(send: Callable[[], object]) -> int:
    try:
        send()
    except smtplib.SMTPRecipientsRefused as error:
        return next(iter(error.recipients.values()))[0]
    except smtplib.SMTPResponseException as error:
        return error.smtp_code
    return 0


def submit(text: str, to: str = STRANGER, user: str = JANE,
           at: int = 0) -> None:
    with submission(site.servers[at].address, user) as client:
        client.sendmail(user, to, text)


@functools.cache
def forwarder() -> str:
    """A user who keeps a copy of all mail, and forwards it to AWAY."""
    user = "forwarder@" + DOMAIN
    first.ctl("user", "add", user, stdin=PASSWORD)
    first.ctl("sieve", "put", user, "main", "/dev/stdin", "--activate",
              stdin=f'require "copy"; redirect :copy "{AWAY}";')
    return user


def await_empty_queues() -> None:
    until(lambda: json.loads(first.ctl("--json", "queue", "list"))["messages"],
          accept=lambda messages: not messages, interval=1)
    for server in site.servers:
        until(functools.partial(server.execute, "murder-postfix", "postqueue",
                                "-j"), accept=lambda text: not text, interval=1)


@test
def each_server_takes_mail_and_signs_with_the_same_key() -> None:
    for at, server in enumerate(site.servers):
        mark, text = message(STRANGER, JANE)
        site.receive(text, at=server)
        folder, stored = site.folder_of(mark)
        assert folder == "INBOX" and f"[{OUTSIDE}]".encode() in stored, stored
        assert not signer(stored)
        mark, text = message(f"Jane <{JANE}>", STRANGER)
        submit(text, at=at)
        mail = remote.await_mail(mark)
        assert (mail.client, mail.sender) == (server.address, JANE), mail
        assert (signer(mail.text), outside.spf(mail)) == (DOMAIN, "pass")
    first.ctl("dns", DOMAIN, "--check")


@test
def mail_with_8_bits_or_without_a_header_keeps_its_signature() -> None:
    for mark, header in (("eight bits", f"From: {JANE}\r\nMIME-Version: 1.0\r\n"
                          "Content-Transfer-Encoding: 8bit\r\n"),
                         ("no fields", "")):
        with submission(first.address, JANE) as client:
            client.sendmail(JANE, STRANGER, f"{header}Subject: {mark}\r\n\r\n"
                            "Grüße\r\n".encode())
        text = remote.await_mail(mark).text
        assert signer(text) == DOMAIN and b"\nmessage-id: <" in text.lower()


@test
def an_internationalized_sender_is_no_spam() -> None:
    sender = "säm@" + REMOTE
    mark, text = message(f"Sam <{sender}>", JANE)
    with smtp(first.address) as client:
        client.sendmail(sender, JANE, text.encode(), ["SMTPUTF8"])
    assert site.folder_of(mark)[0] == "INBOX"


@test
def a_further_domain_has_its_own_key_which_can_be_rotated() -> None:
    other, user = "example.com", "kim@example.com"
    first.ctl("domain", "add", other)
    first.ctl("user", "add", user, stdin=PASSWORD)
    selectors = set()
    for steps in ((), (), ("--switch",)):
        if selectors:
            first.ctl("dkim", "rotate", other, *steps)
        site.dns.publish(other, first.ctl("dns", other))
        mark, text = message(user, STRANGER)
        submit(text, user=user, at=1)
        mail = remote.await_mail(mark)
        assert (signer(mail.text), mail.sender) == (other, user)
        selectors.add(re.findall(rb"\bs=([^;]+)", mail.text)[0])
        assert len(selectors) == 1 + bool(steps), selectors


@test
def a_login_cannot_sign_for_another() -> None:
    for author, *fields in (
            (BOSS,), (f"Jane <{BOSS.upper()}>",), (f"{JANE}, {BOSS}",),
            (JANE, f"From: {BOSS}"), (JANE, f"from : {BOSS}"),
            (f"<{BOSS}> <{JANE}>",), (f"{BOSS} <{JANE}>",),
            (f"{BOSS}.",), (f"Team: {BOSS};",), (f'"boss"@{DOMAIN}',),
            (f"boss (x) @ {DOMAIN}",), (f"nobody@{DOMAIN}",),
            (f"boss@mail.{DOMAIN}",), (f"{LONG_NAME}<{BOSS}>",),
            *zip(DISGUISES, strict=True)):
        text = message(author, STRANGER, *fields)[1]
        assert refusal(functools.partial(submit, text)) >= 500, (author, fields)
    for author in (STRANGER, f"{JANE}, {STRANGER}"):
        mark, text = message(author, STRANGER)
        submit(text)
        assert not signer(remote.await_mail(mark).text), author
    first.ctl("alias", "add", "sales@" + DOMAIN, JANE)
    for author in ("sales@" + DOMAIN, f"jane+news@{DOMAIN}", JANE.upper(),
                   f'"Doe, Jane ({JANE})" <{JANE}>', f"{JANE} (Jane)",
                   f'"jane"@{DOMAIN}', f"{JANE} <{JANE}>",
                   f'"\\"J\\" for {BOSS}" <{JANE}>',
                   f"=?utf-8?q?Doe=2C_Jane?=\r\n <{JANE}>"):
        mark, text = message(author, STRANGER)
        assert not refusal(functools.partial(submit, text)), author
        assert signer(remote.await_mail(mark).text) == DOMAIN, author


@test
def a_forged_sender_goes_to_junk_and_no_further() -> None:
    user, marks = forwarder(), []
    for sender, author, *fields in (
            (STRANGER, BOSS), (BOSS, BOSS), ("", f"The Boss <{BOSS.upper()}>"),
            (STRANGER, f"{STRANGER}, {BOSS}"),
            (STRANGER, STRANGER, f"From: {BOSS}"),
            (STRANGER, BOSS, "X-Spam: No"),
            (STRANGER, BOSS, "List-Id: <talk.example.com>"),
            *((STRANGER, author) for author in DISGUISES)):
        mark, text = message(author, user, *fields)
        site.receive(text, sender, user)
        folder, stored = site.folder_of(mark, user)
        assert folder == "Junk" and not signer(stored), stored
        marks.append(mark)
    text = message(f"{LONG_NAME}<{BOSS}>", user)[1]
    assert refusal(lambda: site.receive(text, to=user)) >= 500
    await_empty_queues()
    assert not any(map(remote.having, marks))


@test
def own_mail_may_return_by_a_list_or_with_its_signature() -> None:
    user = forwarder()
    for author, *fields in ((BOSS, f"List-Id: Talk <talk.{REMOTE}>"),
                            ("root@www." + DOMAIN,)):
        mark, text = message(author, user, *fields)
        site.receive(text, "talk-bounces@" + REMOTE, user)
        assert site.folder_of(mark, user)[0] == "INBOX"
        mail = remote.await_mail(mark)
        assert not signer(mail.text) and not mail.sender, "DMARC would pass"
    mark, text = message(BOSS, STRANGER)
    submit(text, user=BOSS)
    signed = remote.await_mail(mark).text.decode()
    site.receive(signed, at=site.servers[2])
    assert site.folder_of(mark)[0] == "INBOX"
    first.run("curl", "-sf", "smtp://127.0.0.1/mx." + REMOTE, "--mail-from",
              STRANGER, "--mail-rcpt", BOSS, "-T", "-", stdin=signed)
    assert site.folder_of(mark, BOSS)[0] == "INBOX", "from a private address"


@test
def a_forward_passes_spf_and_only_its_bounce_returns() -> None:
    first.ctl("alias", "add", "board@" + DOMAIN, JANE, AWAY)
    for to in (forwarder(), "board@" + DOMAIN):
        mark, text = message(STRANGER, to)
        site.receive(text, to=to)
        mail = remote.await_mail(mark)
        assert mail.sender.startswith("SRS0="), mail
        assert mail.recipients == [AWAY], mail
        assert outside.spf(mail) == "pass" and not signer(mail.text)
        assert f"From: {STRANGER}".encode() in mail.text
    assert any('"passed on"' in server.log("murder-rspamd")
               for server in site.servers), "a forward was scanned again"
    for server in site.servers:
        mark, text = message("mailer-daemon@" + REMOTE, mail.sender)
        send = functools.partial(site.receive, text, at=server)
        assert refusal(functools.partial(send, STRANGER, mail.sender)) >= 500
        assert refusal(functools.partial(
            send, "", mail.sender.replace("=sam", "=kim"))) >= 500
        send("", mail.sender)
        assert remote.await_mail(mark).recipients == [STRANGER]
    for author, *fields in ((BOSS,), (STRANGER, *SPAM)):
        text = message(author, mail.sender, *fields)[1]
        assert refusal(functools.partial(site.receive, text, "",
                                         mail.sender)) >= 500


@test
def spam_goes_to_junk_also_for_an_alias_with_outside_members() -> None:
    first.ctl("alias", "add", "guests@" + DOMAIN, AWAY)
    marks = []
    for to, user in ((forwarder(), forwarder()),
                     ("guests@" + DOMAIN, POSTMASTER)):
        mark, text = message(STRANGER, to, *SPAM)
        site.receive(text, to=to)
        assert site.folder_of(mark, user)[0] == "Junk"
        marks.append(mark)
    await_empty_queues()
    assert not any(map(remote.having, marks))


@test
def a_shared_folder_refuses_spam_and_forged_mail() -> None:
    first.ctl("mailbox", "create", DOMAIN + "!team")
    first.ctl("alias", "add", "team@" + DOMAIN, JANE, "--folder",
              DOMAIN + "!team")
    for author, *fields in ((BOSS,), (STRANGER, *SPAM)):
        text = message(author, "team@" + DOMAIN, *fields)[1]
        with smtp(first.address) as client:
            assert refusal(functools.partial(
                client.sendmail, STRANGER, [BOSS, "team@" + DOMAIN],
                text)) >= 500
    mark, text = message(STRANGER, "team@" + DOMAIN)
    site.receive(text, to="team@" + DOMAIN)
    assert site.folder_of(mark)[0] == "INBOX"


@test
def what_murder_writes_for_a_user_is_signed() -> None:
    user = "away@" + DOMAIN
    first.ctl("user", "add", user, stdin=PASSWORD)
    first.ctl("sieve", "put", user, "main", "/dev/stdin", "--activate",
              stdin='require "vacation"; vacation "Gone fishing";')
    site.receive(message(STRANGER, user)[1], to=user)
    assert signer(remote.await_mail("Gone fishing").text) == DOMAIN


@test
def it_is_no_open_relay() -> None:
    for server in site.servers:
        for to in (AWAY, f"jane%{REMOTE}@{DOMAIN}", f'"{AWAY}"@{DOMAIN}',
                   f"{REMOTE}!jane@{DOMAIN}", f"@{DOMAIN}:{AWAY}",
                   f"jane@[{OUTSIDE}]", f"site-probe@{DOMAIN}"):
            for sender in (STRANGER, JANE, ""):
                with smtp(server.address) as client:
                    client.ehlo()
                    assert not client.has_extn("xclient")
                    client.mail(sender)
                    code = client.docmd(f"RCPT TO:<{to}>")[0]
                    assert code >= 400, (sender, to)
    with smtp(first.address, 587) as client:
        client.starttls(context=ANY_CERTIFICATE)
        assert refusal(lambda: client.sendmail(JANE, AWAY, "x")) >= 500
    assert "454 4.7.1" in first.run(
        "sh", "-c", f"curl -v smtp://127.0.0.1 --mail-from {JANE} "
        f"--mail-rcpt {AWAY} -T /etc/hosts 2>&1", check=False)


@test
def only_the_public_ports_are_open_and_the_tunnel_needs_the_secret() -> None:
    ports = re.findall(r"(?:0\.0\.0\.0|\*):(\d+)", first.run("ss", "-Hltn"))
    assert set(map(int, ports)) == {25, 80, 143, 443, 465, 587, 993, 2005, 2006,
                                    4190}, ports
    with socket.create_connection((first.address, 2006), 30) as link:
        link.sendall(b"PROXY TCP4 192.0.2.9 192.0.2.1 1 2\r\n")
        try:
            with ANY_CERTIFICATE.wrap_socket(
                    link, server_hostname="lmtp") as tls:
                assert tls.recv(100) == b""
        except ssl.SSLError as error:
            assert "CERTIFICATE_REQUIRED" in str(error), error
    with imaplib.IMAP4(first.address) as client:
        assert "LOGINDISABLED" in client.capabilities
    assert "murder_check" in first.run("curl", "-sf",
                                       "http://127.0.0.1:8080/metrics")
    assert "<html" in first.run("curl", "-skf", "https://127.0.0.1:8444/admin")


def lessons() -> list[int]:
    return [int(re.findall(r"Total learns: (\d+)", server.execute(
        "murder-rspamd", "rspamc", "-h", "/run/site/rspamd/learn", "stat"))[0])
            for server in site.servers]


@test
def all_filters_learn_also_one_that_is_down() -> None:
    before = lessons()
    site.servers[2].run("podman", "stop", "murder-rspamd")
    until(lambda: first.ctl("status"), interval=1,
          accept=lambda text: "rspamd does not answer" in text)
    mark, text = message(STRANGER, JANE)
    site.receive(text, at=site.servers[2])
    site.folder_of(mark)
    with imap(site.servers[1].address, JANE) as client:
        uid = client.uid("SEARCH", "HEADER", "Message-ID", mark)[1][0]
        assert client.uid("MOVE", uid, "Junk")[0] == "OK"
    site.servers[2].run("podman", "start", "murder-rspamd")
    site.await_health()
    until(lessons, accept=[n + 1 for n in before].__eq__, interval=1)


def certificates() -> set[str]:
    return {ssl.get_server_certificate((server.address, port))
            for server in site.servers for port in (443, 465, 993)}


def banner() -> list[bytes]:
    with socket.create_connection((first.address, 25), 30) as link:
        return link.recv(1000).split()


@test
def one_certificate_serves_all_and_settings_recreate_no_container() -> None:
    before = first.run("podman", "ps", "--quiet", "--sort=id")
    assert len(certificates()) == 1
    pem = run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc",
              "-days", "90", "-subj", "/CN=mail." + DOMAIN, "-keyout", "-")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(imap(server.address, JANE))
                   for server in site.servers]
        first.execute("murder", "sh", "-c", "cat >/tmp/new.pem && murderctl "
                      "certificate install /tmp/new.pem /tmp/new.pem",
                      stdin=pem)
        until(certificates, interval=1,
              accept=lambda found: len(found) == 1 and found.pop() in pem)
        assert all(client.noop()[0] == "OK" for client in clients)
    file = first.settings / "main.cf"
    file.write_text("# indented\n relayhost = [192.0.2.9]\n")
    first.run("podman", "restart", "murder-postfix")
    until(lambda: "main.cf:2: it needs" in first.log("murder-postfix"))
    file.write_text("\ufeffsmtpd_banner = $myhostname\r\n  is here\r\n",
                    "utf-8")
    first.run("podman", "restart", "murder-postfix")
    until(banner, accept=b"220 mx1.example.org is here".split().__eq__,
          interval=1)
    for server in site.all:
        (server.settings / "sieve/own.sieve").write_text(
            'require "fileinto"; if exists "X-Own" { fileinto "Junk"; }')
        server.ctl("reload")
    site.await_health()
    mark, text = message(STRANGER, JANE, "X-Own: 1")
    site.receive(text)
    assert site.folder_of(mark)[0] == "Junk"
    assert first.run("podman", "ps", "--quiet", "--sort=id") == before


@test
def acme_needs_only_the_lines_of_the_settings_file() -> None:
    with authority(OUTSIDE, site.servers[2].address) as own:
        for server in site.all:
            (server.settings / "ca.pem").write_text(own)
            file = server.settings / "murderd.conf"
            text = re.sub(r"(?m)^#(?=tls|\t|};)", "", file.read_text())
            file.write_text(text.replace(
                'acme.example.net/directory";',
                f'{OUTSIDE}:4000/dir"; ca = "/etc/murder-site/ca.pem";'))
            server.ctl("reload")
        until(lambda: {run("openssl", "x509", "-noout", "-issuer", stdin=pem)
                       for pem in certificates()}, seconds=120, interval=1,
              accept=lambda found: len(found) == 1 and "Pebble" in found.pop())
        site.await_health()


@test
def init_adds_no_second_postmaster_after_a_rename() -> None:
    """The last case, as it renames the site's domain."""
    first.ctl("domain", "rename", DOMAIN, "new.example", "--yes")
    assert "the site's domain is new.example" in first.execute(
        "murder", "sh", "-c", "murder-site init 2>&1", check=False)
    assert POSTMASTER not in first.ctl("user", "list")


site.tests.run()
