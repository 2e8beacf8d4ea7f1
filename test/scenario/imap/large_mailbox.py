#!/usr/bin/env python3
"""Commands that must not cost by the size of their mailbox."""

import pathlib
import random
import re

import cluster
import murder
from imap_client import Imap, literal

test = murder.Tests()

ONE_GROUP = "mail_groups = 1;"

# Headers. NAME is written as Message-ID, and as a field that no envelope has.
PLAIN_IDS = [
    b"NAME: <one@x>", b"NAME:<one@x>", b"NAME : <ONE@x>", b"NAME:", b"To: a",
    b"NAME:\r\n <one@x>", b"NAME: \r\n\t<two@x>", b"NAME: <a\t b@x> (two)",
    b"NAME: =?utf-8?q?=3Cone=40x=3E?=", b"NAME: <m\xfcller@x>",
    b"NAME: <" + b"long" * 1000 + b"two@x>",
    b"Content-Type: message/rfc822\r\n\r\nNAME: <one@x>"]
ODD_IDS = [
    b"NAME: <one@x>\r\nNAME: <two@x>", b"NAME:\r\nNAME: <two@x>",
    b"NAME:   <one@x> ", b"NAME: <a\r\n b@x>", b"NAME:\t<one@x>",
    b"NAME: <" + b"long" * 10000 + b"two@x>"]
NEEDLES = ("", " ", "<one@x>", " <one", "  <one", "x> ", "two", "a b", "\t<",
           "müller", "=?", "absent")


def fill(imap, count):
    """`count` is 64 times a power of two."""
    imap.ok(b"APPEND INBOX" + (b" " + literal(b"To: a\r\n\r\n")) * 64)
    while "* %d EXISTS" % count not in imap.ok("SELECT INBOX"):
        imap.ok("COPY 1:* INBOX")


def search(imap, keys):
    line, = (r for r in imap.ok("UID SEARCH " + keys) if "* SEARCH" in r)
    return [int(uid) for uid in line.partition("(")[0].split()[2:]]


def uid_set(uids):
    return ",".join(map(str, uids))


def entries_of(node, imap, command):
    def applied():
        return node.status()["groups"][1]["applied_index"]

    before = applied()
    imap.ok(command)
    return applied() - before


def check_expunge(backend, node, user):
    imap, other = Imap(node.imap_port, user), Imap(backend.imap_port, user)
    fill(other, 4096)
    uids = search(other, "ALL")
    closes, expunges = [], []
    for turn in range(3):  # background jobs write entries too
        imap.ok("SELECT INBOX")
        closes.append(entries_of(backend, imap, "CLOSE"))
        imap.ok("SELECT INBOX")
        doomed = uids[turn::800] + uids[-1:]
        other.ok(r"UID STORE %s +FLAGS (\Deleted)" % uid_set(doomed))
        other.ok("STORE 10:%d +FLAGS.SILENT (k%d)" % (10 + 400 * turn, turn))
        assert search(other, "DELETED") == doomed
        expunges.append(entries_of(backend, imap, "EXPUNGE"))
        uids = [uid for uid in uids if uid not in doomed]
        assert search(imap, "ALL") == uids
    assert min(closes) == 0 and min(expunges) <= 1, (closes, expunges)

    other.ok(r"UID STORE %d +FLAGS (\Deleted)" % uids[0])
    imap.ok("UID EXPUNGE %d:*" % uids[1])
    assert search(imap, "ALL") == uids
    other.ok("EXPUNGE")
    assert "* 1 EXPUNGE" in imap.ok("EXPUNGE")


def check_changes(node, user):
    def fetched(command):
        return [int(uid) for uid in re.findall(r"FETCH \(.*?UID (\d+)",
                                               imap.text(command))]

    imap, other = Imap(node.imap_port, user), Imap(node.imap_port, user)
    imap.ok("ENABLE QRESYNC")
    other.ok("SELECT INBOX")
    uids = search(other, "ALL")
    for number, changed in enumerate(([], uids[::999], uids[::7], uids[::2],
                                      uids[:520] + uids[-3:])):
        selected = imap.text("SELECT INBOX")
        validity, since = (int(re.search(name + r" (\d+)", selected)[1])
                           for name in ("UIDVALIDITY", "HIGHESTMODSEQ"))
        if changed:
            other.ok("UID STORE %s +FLAGS.SILENT (c%d)"
                     % (uid_set(changed), number))
        assert fetched("NOOP") == changed
        for first in (1, uids[2000], uids[-5]):
            assert fetched("UID FETCH %d:* FLAGS (CHANGEDSINCE %d)" % (
                first, since)) == [uid for uid in changed if uid >= first]
        assert fetched("SELECT INBOX (QRESYNC (%d %d))"
                       % (validity, since)) == changed
        assert search(imap, "MODSEQ %d" % (since + 1)) == changed
        assert sorted(search(imap, "NOT MODSEQ %d" % (since + 1))
                      + changed) == uids
    other.ok(r"UID STORE %d:* +FLAGS.SILENT (\Seen)" % uids[3])
    assert search(imap, "NOT OR SEEN DELETED") == uids[:3]
    assert search(imap, "NOT (SEEN DELETED)") == uids
    assert search(imap, "OR UNSEEN UID *") == uids[:3] + uids[-1:]
    assert "VANISHED (EARLIER) 1" in imap.text(
        "UID FETCH 1:9 FLAGS (CHANGEDSINCE 1 VANISHED)")


@test
def expunges_and_changes_at_a_backend_and_a_frontend():
    tune = {"MURDER_TUNE": "scan_max=600,cold_reads=1"}
    with cluster.Cluster(1, ONE_GROUP, env=tune) as nodes:
        for user, node in ("john", nodes[0]), ("jane", nodes.add_frontend()):
            node.user(user)
            check_expunge(nodes[0], node, user)
            check_changes(node, user)
        nodes[0].verify()


FLAGS = "SEEN", "DELETED", "FLAGGED", "ANSWERED", "DRAFT"


class Reader:
    """A session in john's INBOX, and the UIDs that it has been told of."""

    def __init__(self, node, user, name):
        self.user = user
        self.imap = Imap(node.imap_port, user, mailbox=name)
        self.view = search(self.imap, "ALL")

    def run(self, command, uids):
        """New messages are taken from `uids`, the mailbox's own."""
        lines = self.imap.ok(command)
        for line in lines:
            if found := re.match(r"\* (\d+) EXPUNGE", line):
                del self.view[int(found[1]) - 1]
            elif found := re.match(r"\* (\d+) EXISTS", line):
                new = int(found[1]) - len(self.view)
                self.view += uids[len(uids) - new:]
            elif found := re.match(r"\* (\d+) FETCH .*?UID (\d+)", line):
                assert self.view[int(found[1]) - 1] == int(found[2]), line
        return lines


class Model:
    """The flags of each message. \\Seen is stored as the name of its user."""

    def __init__(self, owner, readers):
        self.owner = owner
        self.dice = random.Random(1)
        self.readers = readers
        self.flags = {uid: set() for uid in readers[0].view}

    def run(self, reader, command):
        return reader.run(command, list(self.flags))

    def store(self, reader, flag, sign, count, stride=1):
        places = self.dice.sample(range(0, len(reader.view), stride), count)
        name = reader.user if flag == "SEEN" else flag
        for place in places:
            flags = self.flags.get(reader.view[place], set())
            (flags.add if sign == "+" else flags.discard)(name)
        self.run(reader, "STORE %s %sFLAGS (\\%s)"
                 % (uid_set(place + 1 for place in places), sign, flag))

    def expunge(self, reader):
        self.flags = {uid: flags for uid, flags in self.flags.items()
                      if "DELETED" not in flags}
        self.run(reader, "EXPUNGE")

    def append(self):
        flag = self.dice.choice(FLAGS[1:])
        done = self.owner.command(
            b"APPEND INBOX (\\%s) " % flag.encode() + literal(b"To: b\r\n\r\n"))
        self.flags[int(re.search(r"APPENDUID \d+ (\d+)", done)[1])] = {flag}
        for each in self.readers:
            self.run(each, "NOOP")

    def key(self, reader, depth):
        """A random search key, and the UIDs that it matches."""
        kind = self.dice.randrange(9 if depth else 6)
        everything = set(self.flags)
        if kind < 4:
            flag = self.dice.choice(FLAGS)
            name = reader.user if flag == "SEEN" else flag
            return flag, {u for u in everything if name in self.flags[u]}
        if kind == 4:
            first = self.dice.choice(reader.view)
            return "UID %d:*" % first, {u for u in everything if u >= first}
        if kind == 5:
            return self.dice.choice([("LARGER 1", everything),
                                     ("MODSEQ 1", everything),
                                     ("KEYWORD none", set())])
        (a, left), (b, right) = (self.key(reader, depth - 1) for _ in "ab")
        return [("NOT " + a, everything - left),
                (f"OR {a} {b}", left | right),
                (f"({a} {b})", left & right)][kind - 6]

    def check(self, reader):
        """These commands leave expunged messages in the view."""
        for depth in 0, 1, 2, 5:
            keys, wanted = self.key(reader, depth)
            line, = (r for r in self.run(reader, "SEARCH " + keys)
                     if r.startswith("* SEARCH"))
            assert [reader.view[int(n) - 1] for n in
                    line.partition("(")[0].split()[2:]] == sorted(wanted), keys
        shown = re.findall(r"UID (\d+) FLAGS \((.*?)\)", "".join(
            self.run(reader, "FETCH 1:* (UID FLAGS)")))
        assert {int(uid): set(re.findall(r"\w+", flags.upper())) - {"RECENT"}
                for uid, flags in shown} == {
            uid: {"SEEN" if f == reader.user else f for f in flags
                  if f == reader.user or f in FLAGS}
            for uid, flags in self.flags.items()}

    def step(self):
        reader = self.dice.choice(self.readers)
        kind = self.dice.randrange(8)
        if kind < 2:  # together, they leave the count as it was
            self.store(reader, "DELETED", "+", 1)
            self.expunge(reader)
        if kind in (1, 2):
            self.append()
        if kind > 2:
            flag = self.dice.choice(FLAGS)
            self.store(reader, flag, self.dice.choice("++-"), self.dice.choice(
                (1, 30) if flag == "DELETED" else (1, 30, 700)))
        # A change may fall into the scan that makes the sets of flags.
        self.owner.send(b"s SEARCH RETURN (COUNT) FLAGGED\r\n")
        self.store(reader, "FLAGGED", self.dice.choice("+-"), 20)
        assert self.owner.finish("s").startswith("OK ")
        self.check(self.dice.choice(self.readers))


@test
def flags_and_searches_agree_with_a_model():
    tune = {"MURDER_TUNE": "scan_max=600"}
    with cluster.Cluster(1, ONE_GROUP, env=tune) as nodes:
        frontend = nodes.add_frontend()
        for user in "john", "jane":
            nodes[0].user(user)
        owner = Imap(nodes[0].imap_port, "john")
        owner.ok("SETACL INBOX jane lrswte")
        fill(owner, 4096)
        model = Model(owner, [
            Reader(node, user, name) for node in (nodes[0], frontend)
            for user, name in (("john", "INBOX"),
                               ("jane", '"Other Users/john"'))])
        # It leaves more ranges than one request of a frontend carries.
        model.store(model.readers[0], "DELETED", "+", 1500, stride=2)
        model.expunge(model.readers[0])
        for _ in range(30):
            model.step()
        nodes[0].verify()


def store_ids(node, user="john"):
    imap = Imap(node.imap_port, user)
    for number, header in enumerate(PLAIN_IDS + ODD_IDS):
        # The noise makes reading a header show in the node's I/O.
        imap.append("INBOX", b"\r\n".join([
            b"X-Noise: " + b"".join(murder.noise(number, 50_000).split()),
            header.replace(b"NAME", b"Message-Id"),
            header.replace(b"NAME", b"X-Twin"), b"", b"text\r\n"]))


def assert_ids_are_found(node):
    imap = Imap(node.imap_port, "john", mailbox="INBOX")
    for needle in NEEDLES:
        cached, twin = ("HEADER %s %s" % (name, literal(needle))
                        for name in ("message-ID", "X-Twin"))
        wanted = search(imap, "CHARSET UTF-8 " + twin)
        for keys in cached, cached + " " + twin, twin + " " + cached:
            assert search(imap, "CHARSET UTF-8 " + keys) == wanted, keys


def id_search_reads_bodies(node, user="john", last=None):
    def bytes_read():
        io = pathlib.Path("/proc/%d/io" % node.process.pid).read_text()
        return int(re.search(r"rchar: (\d+)", io)[1])

    node.stop()  # empties the cache of bodies
    node.start()
    imap = Imap(node.imap_port, user, mailbox="INBOX")
    before = bytes_read()
    assert search(imap, f"1:{last or len(PLAIN_IDS)} HEADER Message-ID two")
    return bytes_read() - before > 25_000


def assert_ids_are_cached(node):
    # Start-up jobs may read at the same time.
    assert not all(id_search_reads_bodies(node) for _ in range(3))
    assert_ids_are_found(node)


def upgrade_ids(node):
    """Starts the stopped node, and has it update its structures."""
    node.start()
    node.ctl("upgrade", "finish")
    node.stop()
    node.start(env={"MURDER_TUNE": "reparse_round_ms=100"})
    assert_ids_are_found(node)
    node.await_log("all MIME structures are up to date")


@test
def message_ids_are_searched_without_bodies():
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("john")
        store_ids(node)
        assert_ids_are_cached(node)


@test
def structures_that_do_not_fit_one_command_are_stored():
    users = "john", "jane", "joe"
    with murder.Node(settings="mail_groups = 3;") as node:
        assert len({node.user(user) for user in users}) == 3
        for user in users[1:]:
            Imap(node.imap_port, user).ok("SETACL INBOX john lri")
        john = Imap(node.imap_port, "john", mailbox="INBOX")
        john.ok(b"APPEND INBOX " + b" ".join(literal(
            b"Message-ID: <two%d@x>\r\nSubject: %s\r\n\r\n"
            % (n, b"".join(murder.noise(n, 1500).split())))
            for n in range(150)))
        envelopes = john.ok("FETCH 1:* ENVELOPE")

        def check(user):
            # Start-up jobs may read at the same time.
            assert not all(id_search_reads_bodies(node, user, "*")
                           for _ in range(3)), user
            assert Imap(node.imap_port, user, mailbox="INBOX").ok(
                "FETCH 1:* ENVELOPE") == envelopes

        check("john")
        for verb, user in ("COPY", "jane"), ("MOVE", "joe"):
            Imap(node.imap_port, "john", mailbox="INBOX").ok(
                f'{verb} 1:* "Other Users/{user}"')
            check(user)
        node.verify()


if __name__ == "__main__":
    test.run()
