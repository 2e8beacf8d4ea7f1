#!/usr/bin/env python3
"""Which keys of a keytab count, and whose fault a refused ticket is."""

import base64
import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import kerberos_tickets
import line_clients
import murder
from kerberos_tickets import AES128, Initiator, Key, issue, write_keytab
from login_client import Client, await_events, events
from commands.troubles import await_trouble, await_well

test = murder.Tests()

IMAP, POP = "imap/mail.example.org", "pop/mail.example.org"
WRONG = "NO [AUTHENTICATIONFAILED]"
LATER = "NO [UNAVAILABLE]"
STRANGER, TRUSTED = "127.0.0.66", "127.0.0.77"
KEY = Key()


@contextlib.contextmanager
def site(*entries: tuple[str, Key], cache: str = ""
         ) -> Iterator[tuple[murder.Node, Path]]:
    with tempfile.TemporaryDirectory() as folder:
        keytab = Path(folder, "keytab")
        write_keytab(keytab, entries)
        os.environ.update(kerberos_tickets.environment(Path(folder)))
        with line_clients.listening(murder.Node(
                env={"MURDER_TUNE": "probe_ms=50",
                     "KRB5RCACHENAME": f"file2:{folder}/{cache}replays"},
                login='plain_without_tls = true; delay = "0s";',
                settings=f'mail_groups = 1; kerberos.keytab = "{keytab}"; '
                f'limits.trusted_networks = [ "{TRUSTED}" ];')) as node:
            yield node, keytab


def login(node: murder.Node, service: str, key: Key, source: str = "127.0.0.1",
          age: int = 0) -> str:
    issue("jane", service, key, age)
    return kerberos_tickets.imap_login(Client(node, source=source), service)


def pop3_login(node: murder.Node, key: Key) -> str:
    issue("jane", POP, key)
    initiator, client = Initiator(POP), line_clients.Pop3(node.pop3_port)
    line: str = client.command("AUTH GSSAPI")
    while line.startswith("+ "):
        line = client.command(initiator.respond(line[2:]))
    client.close()
    return line


def problem(node: murder.Node) -> str:
    return str(await_trouble(node, "kerberos")["problem"])


@test
def services_of_one_account_share_a_key() -> None:
    other, web = Key(), Key()
    with site(("host/mail.example.org", KEY), ("smtp/mail.example.org", KEY),
              (IMAP, KEY), (POP, KEY), ("IMAP/n1.example.org", other),
              ("HTTP/mail.example.org", web)) as (node, keytab):
        assert login(node, IMAP, KEY) == "OK"
        assert pop3_login(node, KEY).startswith("+OK")
        assert login(node, "imap/n1.example.org", other) == "OK"
        assert login(node, "HTTP/mail.example.org", web) == WRONG
        assert "not for imap/" in events(node, event="login_failed")[0]["error"]
        # The name in a ticket is not sealed, so its holder can change it.
        assert login(node, IMAP, web) == WRONG
        assert pop3_login(node, other).startswith("-ERR [AUTH]")
        # A keytab for Active Directory often has the wrong version.
        renumbered = Key(version=7)
        renumbered.secret = KEY.secret
        assert login(node, IMAP, renumbered) == "OK"
        assert login(node, IMAP, renumbered, age=9000) == WRONG
        write_keytab(keytab, [("host/mail.example.org", KEY), (IMAP, other)])
        assert login(node, "host/mail.example.org", KEY) == WRONG


@test
def a_missing_key_is_our_fault() -> None:
    with site((IMAP, KEY)) as (node, keytab):
        assert login(node, IMAP, KEY) == "OK"
        for service, key, why in (
                (IMAP, Key(version=3), "version 3"),
                (IMAP, Key(version=1), "version 1"),
                (IMAP, Key(enctype=AES128), "aes128"),
                ("imap/lb.example.org", Key(), "imap/lb.example.org")):
            write_keytab(keytab, [(IMAP, KEY)])
            assert login(node, service, key) == LATER, why
            assert why in events(node, reason="source_unavailable")[-1]["error"]
            assert why in problem(node) and str(keytab) in problem(node)
            write_keytab(keytab, [(IMAP, KEY), (service, key)])
            await_well(node)
        assert pop3_login(node, KEY).startswith("-ERR [SYS/TEMP]")
        assert POP in problem(node)
        assert not events(node, event="login_failed")


@test
def a_key_with_a_wrong_salt_is_our_fault() -> None:
    with site((IMAP, Key())) as (node, keytab):
        assert login(node, IMAP, KEY, TRUSTED) == LATER
        assert "salt" in problem(node)
        assert not events(node, event="login_failed")
        write_keytab(keytab, [(IMAP, KEY)])
        await_well(node)
        assert login(node, IMAP, KEY) == "OK"
        assert login(node, IMAP, Key()) == WRONG
        write_keytab(keytab, [(IMAP, Key())])
        assert login(node, IMAP, KEY) == LATER


@test
def a_keytab_without_a_mail_service_is_reported_at_once() -> None:
    with site(("host/mail.example.org", KEY)) as (node, _):
        assert "imap/" in problem(node)
        assert login(node, IMAP, Key()) == LATER


@test
def an_unwritable_replay_cache_is_our_fault() -> None:
    with site((IMAP, KEY), cache="gone/") as (node, keytab):
        assert login(node, IMAP, KEY, STRANGER) == LATER
        assert "replay cache" in problem(node)
        assert login(node, IMAP, Key(), STRANGER) == WRONG
        keytab.with_name("gone").mkdir()
        await_well(node)
        assert login(node, IMAP, KEY) == "OK"


@test
def a_ticket_from_the_future_is_no_wrong_password() -> None:
    with site((IMAP, KEY)) as (node, _):
        assert login(node, IMAP, KEY, age=-1800) == LATER


@test
def a_stranger_raises_no_trouble_and_stays_throttled() -> None:
    with site((IMAP, KEY)) as (node, keytab):
        node.user("jane")
        assert login(node, IMAP, KEY, TRUSTED) == "OK"
        newer = Key(version=3)
        assert login(node, IMAP, newer, TRUSTED) == LATER
        assert "version 3" in problem(node)
        issue("jane", IMAP, KEY)
        whole = base64.b64decode(Initiator(IMAP).respond())
        for garbage in (whole[:len(whole) // 2], bytes(100)):
            client = Client(node, source=STRANGER)
            client.begin("AUTHENTICATE GSSAPI "
                         + base64.b64encode(garbage).decode())
            assert client.verdict().startswith(WRONG)
        assert login(node, IMAP, Key(), STRANGER) == WRONG
        guessers = [Client(node, source=STRANGER) for _ in range(30)]
        for number, client in enumerate(guessers):
            client.offer("jane", f"guess{number}")
            assert login(node, IMAP, Key(version=4), STRANGER) == LATER
        await_events(node, 1, reason="throttled", ip=STRANGER)
        # This would not do if the stranger's ticket had been kept.
        write_keytab(keytab, [(IMAP, KEY), (IMAP, newer)])
        await_well(node)


test.run()
