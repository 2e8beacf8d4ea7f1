#!/usr/bin/env python3
"""What both Dovecot and Cyrus accept, Murder accepts with the same meaning.

A spelling keeps the meaning on a server if that server gives the same responses
as for the original command, and is left in the same state.

MURDER_SEED chooses the spellings. MURDER_SPELLINGS=1000 tries all single
changes of each command.
"""

import os
import random
import re
import sys

import dovecot_server
import spellings
import stock
from interop import murder

import ledger  # of the scenarios
from imap_client import Imap

test = murder.Tests()

SINGLE = int(os.environ.get("MURDER_SPELLINGS", "8"))
COMBINED = 3
METADATA = """
mail_attribute_dict = file:%h/attributes
imap_metadata = yes
"""
MESSAGES = [(r"\Seen work", "50% off", "a*b [x]"),
            ("", "=?utf-8?q?M=C3=BCller?=", r"c\d e{f} g  h"),
            ("", "50 items", "ab x cd g h")]
# Differs between two runs of one command.
VOLATILE = re.compile(
    r"^\* (OK|FLAGS|ENABLED|QUOTA|\d+ RECENT)\b.*|MODSEQ \(?\d+|"
    r"INTERNALDATE \"(?!..-Feb-2020)[^\"]*|"
    r" ?\\(Recent|(Un)?Marked) ?|(?<=\[)[^]]*|\"", re.IGNORECASE | re.ASCII)

Meaning = list[frozenset[str]]


class LoneCyrus(stock.Cyrus):
    """A Cyrus without a master, with the folder names of the other two."""

    def configure(self, master: str) -> None:
        """Ignores `master`."""
        text = stock.CONFIG.replace("altnamespace: no", "altnamespace: yes")
        text += "defaultpartition: default\npartition-default: {home}/spool\n"
        text += "delete_mode: immediate\nfailedloginpause: 0\n"
        text += "specialuse_protect: none\n"
        self.write("imapd.conf", text.format(
            home=self.home, top=stock.HOME, name=self.name, short="be1",
            master=master))

    def services(self, kind: str) -> str:
        """Has no list of mailboxes to push."""
        return re.sub(r"push .*", "", super().services(kind))


class Server:
    """The account u1 on one server."""

    def __init__(self, port: int, host: str = "127.0.0.1") -> None:
        self.port, self.host = port, host
        self.wire = self.connect()
        for name in ("Box", "Spare", "Out"):
            self.wire.ok("CREATE " + name)
        self.wire.ok("SUBSCRIBE Box")
        self.wire.ok('SETMETADATA Box (/private/comment "yellow")')
        for day, (flags, subject, body) in enumerate(MESSAGES, 1):
            text = (f"From: ann@example.net\r\nSubject: {subject}\r\n"
                    f"Date: {day} Feb 2020 12:00 +0000\r\n\r\n{body}\r\n")
            self.wire.ok(f'APPEND INBOX ({flags}) "0{day}-Feb-2020 12:00:00 '
                         f'+0000" {{{len(text)}+}}\r\n{text}')
        self.wire.ok("FETCH 1:* (PREVIEW)")

    def connect(self) -> Imap:
        """A new session with INBOX selected."""
        wire = Imap(self.port, host=self.host)
        for text in ("LOGIN u1 pass", "ENABLE QRESYNC", "SELECT INBOX"):
            wire.ok(text)
        return wire

    def run(self, text: str, logs_in: bool) -> list[str] | None:
        """The untagged responses, or None if the command is refused."""
        wire = Imap(self.port, host=self.host) if logs_in else self.wire
        try:
            wire.send(b"t%s\r\n" % text.encode("latin-1"))
            if logs_in:
                found = wire.until(r"t |\+")
            else:  # Cyrus skips the next line after some errors
                wire.send(b"w NOOP\r\nz NOOP\r\n")
                found = wire.until("z ")
        except (EOFError, ConnectionError):
            self.wire = self.connect()
            return None
        if logs_in:
            wire.sock.close()
        if not any(line.startswith("t OK") for line in found):
            return None
        return [line for line in found if line.startswith("* ")]

    def meaning(self, case: spellings.Case, text: str) -> Meaning | None:
        """What the command returns and does; None if it is refused."""
        found = self.run(text, case.tokens[1] in ("LOGIN", "AUTHENTICATE"))
        if found is None:
            if "SELECT INBOX" in case.undo:
                self.wire.ok("SELECT INBOX")
            return None
        for command in case.show:
            self.wire.command(command)
            found += self.wire.untagged
        for command in case.undo:
            self.wire.command(command)
        if case.tokens[1] in ("CREATE", "RENAME"):
            self.restore_folders()
        if case.tokens[1] == "ID":  # Cyrus answers it once
            self.wire = self.connect()
        lines = {VOLATILE.sub("", line) for line in found} - {""}
        return [
            frozenset(
                re.split(r"[ ()]+", line) if " FETCH " in line else [line])
            for line in sorted(lines)
        ]

    def restore_folders(self) -> None:
        """Removes what a spelling with another meaning has created."""
        for line in self.wire.ok('LIST "" *N*w*'):
            self.wire.command("DELETE " + re.split(r' "." ', line)[-1])
        self.wire.command("CREATE Spare")


def compare(case: spellings.Case, servers: list[Server],
            rng: random.Random) -> tuple[int, list[str]]:
    """How many spellings both others accept, and where Murder differs."""
    original = spellings.spell(case.tokens, [])
    wanted = [server.meaning(case, original) for server in servers]
    faults = []

    def is_common(changes: list[spellings.Edit]) -> bool:
        text = spellings.spell(case.tokens, changes)
        if any(server.meaning(case, text) != meaning
               for server, meaning in zip(servers[:2], wanted, strict=False)):
            return False
        ours = servers[2].meaning(case, text)
        if ours != wanted[2]:
            faults.append(f"{text!a} gives {ours}, not {wanted[2]}")
        return True

    if None in wanted or not is_common([]):
        return 0, [f"{original!a} fails as it is: {wanted}"]
    common = [change for change in spellings.sample(
        list(spellings.edits(case.tokens)), SINGLE, rng) if is_common([change])]
    combined = sum(is_common(spellings.sample(common, rng.randint(2, 5), rng))
                   for _ in range(COMBINED))
    return len(common) + combined, faults


@test
def what_both_accept_is_accepted() -> None:
    """Respells each command of the table."""
    seed = ledger.seed()
    rng = random.Random(seed)
    with dovecot_server.Dovecot(METADATA) as dovecot, \
            LoneCyrus("be1") as cyrus, murder.Node() as node:
        dovecot.user("u1", "u2", password=stock.PASSWORD)
        murder.ok(cyrus.imap("cyrus").create("user.u1"))
        for user in ("u1", "u2"):
            node.ctl("user", "add", user, stdin=stock.PASSWORD)
        servers = [Server(dovecot.imap_port), Server(stock.IMAP, cyrus.address),
                   Server(node.imap_port)]
        accepted = differences = 0
        for case in spellings.cases():
            count, faults = compare(case, servers, rng)
            accepted += count
            differences += len(faults)
            for fault in faults:
                print("#", fault, flush=True)
    print(f"# MURDER_SEED={seed}: both accept {accepted} spellings")
    assert accepted > 0 and differences == 0


if reason := dovecot_server.missing() or stock.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
stock.USERS = ("cyrus", "u1", "u2")
stock.alone()
test.run()
