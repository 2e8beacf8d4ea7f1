#!/usr/bin/env python3
"""The extensions of pigeonhole_extensions.sieve give the same headers, folders
and notifications as in Dovecot's Pigeonhole. Scripts report with addheader."""

import email
import email.policy
import os
import re
import sys
from pathlib import Path

import dovecot_server
from dovecot_server import peers
from interop import murder
from murder import ok
from sieve_site import Relay, drain

test = murder.Tests()

REQUIRE = """require ["editheader", "variables", "fileinto", "mailbox", "copy",
    "relational", "comparator-i;ascii-numeric", "regex"];\n"""

SETTINGS = """sieve = {
  spam_header = "X-Spam-Status: score=(-?[0-9.]+)";
  spam_max = "X-Spam-Status: required=([0-9.]+)";
  virus_header = "X-Virus";
  virus_values = [ "1=Clean", "3=Cured", "5=Infected" ];
};"""

DOVECOT = """
submission_host = 127.0.0.1:%d
mail_attribute_dict = file:%%h/attributes
imap_metadata = yes
protocol lmtp {
  mail_plugins = sieve
}
plugin {
  sieve = file:~/sieve;active=~/active.sieve
  sieve_extensions = +editheader +notify +spamtest +spamtestplus +virustest \
+mboxmetadata +servermetadata
  sieve_spamtest_status_type = score
  sieve_spamtest_status_header = X-Spam-Status: score=(-?[0-9.]+)
  sieve_spamtest_max_header = X-Spam-Status: required=([0-9.]+)
  sieve_virustest_status_type = text
  sieve_virustest_status_header = X-Virus
  sieve_virustest_text_value1 = Clean
  sieve_virustest_text_value3 = Cured
  sieve_virustest_text_value5 = Infected
}
"""

NESTED = """Content-Type: multipart/mixed; boundary=a

prologue
--a
Content-Type: multipart/alternative; boundary=b

--b
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

Viele Gr=FC=DFe
--b
Content-Type: TEXT/HTML

Bold &amp; <b>more</b>text
--b--
--a
Content-Type: application/pdf; name*0="re"; name*1="port.pdf"
Content-Disposition: attachment; filename="x y.pdf"
Sender: Tim <tim@example.com>
Content-Transfer-Encoding: base64

JVBERg==
--a--
"""

FORWARDED = """Content-Type: multipart/mixed; boundary=a

--a
Content-Disposition: inline

no type
--a
Content-Type: message/rfc822

Subject: inner
From: inner@example.com
Content-Type: %s
--a--
"""

MESSAGES = [
    "X-A: 1\nX-A: two\nX-A: 3\n folded\nX-A: =?utf-8?q?vi=C3=A8r?=\n\nplain",
    "Auto-Submitted: auto-replied\nX-Virus: Odd\n\nplain",
    NESTED,
    FORWARDED % "text/plain\n\ninner text",
    FORWARDED % "multipart/mixed; boundary=c\n\n--c\n\ndeep\n--c--",
    *(f"X-Spam-Status: No, score={score} required=5.0\nX-Virus: {virus}\n\nx"
      for score, virus in (("-1.2", "Clean"), ("1.45", "Cured"),
                           ("4.99", "clean"), ("17", "Infected"))),
]

Server = murder.Node | dovecot_server.Dovecot


def install(node: murder.Node, dovecot: dovecot_server.Dovecot, user: str,
            script: str) -> None:
    node.user(user)
    home = dovecot.folder / "mail" / user
    home.mkdir(parents=True)
    os.chown(home, peers.MAIL_UID, peers.MAIL_UID)
    (home / "active.sieve").write_text(REQUIRE + script, encoding="utf-8")
    node.ctl("sieve", "import", user, str(home / "active.sieve"))


def fields(text: bytes, pattern: str) -> list[str]:
    mail = email.message_from_bytes(text, policy=email.policy.default)
    return [name.lower() + ": " + " ".join(value.split())
            for name, value in mail.items() if re.match(pattern, name, re.I)]


def stored(server: Server, user: str) -> list[list[str]]:
    with server.imap(user) as imap, server.lmtp() as lmtp:
        ok(imap.create("Other"))
        ok(imap.xatom("SETMETADATA", 'Other (/private/a "On" /shared/b "2")'))
        ok(imap.xatom("SETMETADATA", '"" (/private/c "away")'))
        for number, text in enumerate(MESSAGES):
            whole = f"From: sam@example.net\nSubject: m{number}\n{text}\n"
            answers = lmtp.deliver("sam@example.net", [user],
                                   whole.replace("\n", "\r\n").encode())
            assert answers[user][0] == 250, answers
        return [[folder, *fields(row[1], "x-|subject")]
                for folder in ("INBOX", "Other")
                if ok(imap.select(folder)) != [b"0"]
                for row in ok(imap.fetch("1:*", "BODY.PEEK[HEADER]"))
                if isinstance(row, tuple)]


def sent(relay: Relay) -> list[list[str]]:
    """The text counts where the script gives one."""
    return sorted(
        [to, *sorted(fields(text, "subject|to|cc|importance|x-tag")),
         *re.findall(r"Text: .*\S", text.decode())]
        for _, to, text in relay.received)


@test
def the_same_headers_folders_and_notifications() -> None:
    parts = re.split(r"^## (\w+)\n", Path(__file__).with_suffix(
        ".sieve").read_text(encoding="utf-8"), flags=re.M)[1:]
    here, there = Relay(), Relay()
    results = {}
    with murder.Node(settings=SETTINGS + here.setting) as node, \
            dovecot_server.Dovecot(DOVECOT % there.port) as dovecot:
        dovecot.user(*parts[::2])
        for user, script in zip(parts[::2], parts[1::2], strict=True):
            install(node, dovecot, user, script)
            results[user] = stored(node, user), stored(dovecot, user)
        drain(node)
    silent = [user for user in results if "x-r:" not in str(results[user][1])]
    results["notifications"] = sent(here), sent(there)
    for name, (ours, theirs) in results.items():
        for one, other in zip(ours, theirs, strict=False):
            if one != other:
                print(f"# {name}\n#   here    {one}\n#   Dovecot {other}")
    assert not silent, silent
    assert there.received
    assert all(ours == theirs for ours, theirs in results.values())


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
