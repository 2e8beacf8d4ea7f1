#!/usr/bin/env python3
"""jmapc and jmap-jam at a frontend that stores no mail, with Postfix.

Each library reads, searches, files, sends and follows changes, in
jmap_library.py and jmap_jam.mjs. IMAP must then show what it has done. pip and
npm install them in build-peers, as jmap_requirements.txt and package-lock.json
pin them.
"""

import contextlib
import email
import shutil
from collections.abc import Callable, Iterator
from email.message import EmailMessage
from email.policy import SMTP
from pathlib import Path

import balancer
import dav_site
import interop
import dav_client
import jmap_client
import layouts
import postfix_server
from interop import murder
from polling import until

test = murder.Tests()

VENV = Path(murder.ROOT, "build-peers", "jmapc")
NPM = Path(murder.ROOT, "build-peers", "jmap-jam")
ANN = "ann@example.com"
ATTACHMENT = bytes(range(256))
CLIENT_S = 200

SETTINGS = """mail_groups = 1;
default_folders = { drafts = "Drafts"; sent = "Sent"; };
"""

MAIN = """
virtual_mailbox_domains = example.org
virtual_transport = lmtp:inet:127.0.0.1:%d
"""


def install() -> None:
    interop.pip_install(VENV, Path(interop.HERE, "jmap_requirements.txt"))
    NPM.mkdir(exist_ok=True)
    for name in ("package.json", "package-lock.json", "jmap_jam.mjs"):
        shutil.copy(Path(interop.HERE, name), NPM)
    interop.run("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund",
                "--ignore-scripts", cwd=NPM, timeout=CLIENT_S)


@contextlib.contextmanager
def frontend() -> Iterator[tuple[murder.Node, postfix_server.Postfix]]:
    """Postfix delivers to the frontend, and is the relay of both nodes."""
    site = layouts.Site(dav_site.LAYOUT, SETTINGS)
    node = jmap_client.enable(site.named("f1"))
    postfix = postfix_server.Postfix(MAIN % node.lmtp_port, master="")
    for one in site.nodes:
        with open(one.config, "a", encoding="utf-8") as config:
            config.write(f'smtp.relay = "127.0.0.1:{postfix.smtp_port}";\n')
    with postfix, site:
        assert node not in site.replicas(1)
        yield node, postfix
        site.named("b1").verify()


def first_mail(user: str) -> Iterator[EmailMessage]:
    """A thread of two messages, and a message with an attachment."""
    for number, (subject, text) in enumerate((
            ("Lunch", "Shall we meet at noon?"),
            ("Re: Lunch", "Or at one, near the harbour."),
            ("Grüße", "The invoice for Zoë is attached."))):
        message = EmailMessage(SMTP.clone(cte_type="7bit"))
        message["From"], message["To"] = f"Ann <{ANN}>", user
        message["Subject"] = subject
        message["Message-ID"] = f"<{number}@example.com>"
        message.set_content(text)
        if number == 1:
            message["In-Reply-To"] = message["References"] = "<0@example.com>"
        if number == 2:
            message.add_attachment(ATTACHMENT, "application", "octet-stream",
                                   filename="invoice.bin")
        yield message


def await_mail(node: murder.Node, user: str, folder: str,
               count: int) -> list[tuple[frozenset[str], bytes]]:
    return until(lambda: interop.messages(node, user, folder),
                 f"{count} messages in {folder} of {user}",
                 accept=lambda found: len(found) == count)


def exercise(node: murder.Node, postfix: postfix_server.Postfix, name: str,
             client: Callable[[dict[str, str]], object]) -> None:
    user, to, bcc = (f"{name}{role}@example.org"
                     for role in ("", "-to", "-bcc"))
    for one in user, to, bcc:
        node.user(one)
    for count, message in enumerate(first_mail(user), 1):
        with postfix.smtp() as smtp:
            smtp.sendmail(ANN, [user], message.as_bytes())
        await_mail(node, user, "INBOX", count)
    client({"JMAP_USER": user, "JMAP_TO": to, "JMAP_BCC": bcc,
            "no_proxy": "*"})

    (flags, text), = interop.messages(node, user, "Bills")
    assert {"\\Seen", "\\Flagged"} <= flags and b"invoice.bin" in text, flags
    assert not interop.messages(node, user, "Drafts")
    (flags, text), = interop.messages(node, user, "Sent")
    assert "\\Draft" not in flags and bcc.encode() in text, (flags, text)
    for recipient in to, bcc:
        (_, text), = await_mail(node, recipient, "INBOX", 1)
        sent = email.message_from_bytes(text, policy=SMTP)
        assert b"by postfix.test" in text and "Bcc" not in sent, text
        assert sent["Return-Path"] == f"<{user}>", text
        assert sent["Subject"] == "Paid, Zoë", text
        attachment, = sent.iter_attachments()
        assert attachment.get_content() == ATTACHMENT


@test
def jmapc_with_a_password_over_tls() -> None:
    exercise(NODE, POSTFIX, "jmapc", lambda env: interop.run(
        str(VENV / "bin/python"), "-I", str(Path(interop.HERE,
                                                 "jmap_library.py")),
        cwd=NODE.folder, timeout=CLIENT_S, env={
            **env, "JMAP_HOST": f"localhost:{NODE.jmaps_port}",
            "JMAP_PASSWORD": murder.PASSWORD % env["JMAP_USER"],
            "REQUESTS_CA_BUNDLE": interop.certificate(NODE)}))


@test
def jmap_jam_with_an_application_password_as_token() -> None:
    exercise(NODE, POSTFIX, "jam", lambda env: interop.run(
        "node", "jmap_jam.mjs", cwd=NPM, timeout=CLIENT_S, env={
            **env, "JMAP_HOST": f"127.0.0.1:{NODE.jmap_port}",
            "JMAP_TOKEN": NODE.ctl("app-password", "add", env["JMAP_USER"],
                                   "jam")["password"]}))


if __name__ == "__main__":
    if reason := postfix_server.missing():
        balancer.skip(reason)
    install()
    with frontend() as (NODE, POSTFIX):
        status = dav_client.run_all(test)
    raise SystemExit(status)
