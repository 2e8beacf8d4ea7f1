#!/usr/bin/env python3
"""Shared folders keep Dovecot's names with the settings from import-config."""

import imaplib
import re
import subprocess
import sys
from pathlib import Path

import dovecot_server
from interop import murder
from murder import ok

test = murder.Tests()
USERS = ANN, BOB, DAN = "ann@example.org", "bob@example.org", "dan@example.net"


def converted(old: dovecot_server.Dovecot) -> str:
    config = subprocess.run(
        [f"{murder.BUILD}/murderctl", "import-config", "-"], check=True,
        input=old.doveadm("config", "-c", "/mnt/conf", "-n").decode(),
        capture_output=True, text=True).stdout
    return "".join(re.findall(r"^namespace\..*\n", config, re.MULTILINE))


def folders(client: imaplib.IMAP4) -> set[bytes]:
    return {line.split(b'"/" ')[1].strip(b'"') for line in ok(client.list())
            if b"\\Noselect" not in line}


def share(old: dovecot_server.Dovecot, node: murder.Node, team: str) -> None:
    old.user(*USERS)
    ann = old.imap(ANN)
    ok(ann.create(team))
    ok(ann.select("INBOX"))
    for name in ("INBOX", team):
        for user in (BOB, DAN):
            ok(ann.setacl(name, user, "lrs"))
    ann.logout()
    old.register(node, "old", "--default")
    for user in USERS:
        node.ctl("user", "set", user, "--backend", "old")
        node.ctl("user", "passwd", user, stdin=murder.PASSWORD % user)


def layout(personal: str, others: str, explicit: str) -> dovecot_server.Dovecot:
    return dovecot_server.Dovecot(
        f"namespace inbox {{\nprefix = {personal}\n}}\n"
        f"namespace others {{\nprefix = People/{others}/\n}}\n"
        f"mail_shared_explicit_inbox = {explicit}\n")


@test
def each_layout_keeps_its_names() -> None:
    for personal, others, explicit in (
            ("", "%%u", "yes"), ("INBOX/", "%%u", "no"),
            ("", "%%d/%%n", "no"), ("INBOX/", "%%d/%%u", "yes")):
        with layout(personal, others, explicit) as old, murder.Node(
                settings=converted(old)) as node:
            share(old, node, personal + "Team")
            before = [folders(old.imap(user)) for user in USERS]
            done = node.run_ctl("migrate", "user", *USERS)
            assert done.returncode == 0 and "new names" not in done.stderr, done
            after = [folders(node.imap(user)) for user in USERS]
            assert after == before, (before, after)


@test
def a_dry_run_names_the_settings() -> None:
    with layout("", "%%u", "yes") as old, murder.Node() as node:
        share(old, node, "Team")
        done = node.run_ctl("migrate", "user", "--dry-run", ANN)
        assert 'namespace.owner = "address"' in done.stderr, done


@test
def the_settings_in_the_manual_work() -> None:
    page = Path(murder.ROOT, "docs/backends.md").read_text(encoding="utf-8")
    snippet = page.split("Dovecot 2.3:\n\n```text\n")[1].split("```")[0]
    port = murder.free_port()
    snippet = snippet.replace("/etc/dovecot", "/mnt").replace(
        "inet_listener lmtp", "inet_listener manual").replace(
        "port = 24", f"port = {port}")
    # With a default realm, only the manual's passdb finds the master user.
    with dovecot_server.Dovecot("auth_default_realm = example.org\n"
                                + snippet) as old, murder.Node() as node:
        old.user(ANN)
        old.lmtp_port = port
        old.register(node, "old", "--default")
        node.ctl("backend", "check", "old", ANN)
        config = old.doveadm("config", "-c", "/mnt/conf", "-n").decode()
        assert "only lets Murder log in" in node.run_ctl(
            "import-config", "-", stdin=config).stderr


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
