#!/usr/bin/env python3
"""SORT, THREAD, updated results and ESEARCH: on random mail, through a frontend
without a replica, and while backends die. The RFCs' examples are scenes."""

import glob
import random
import re
import signal

import layouts
import murder
from polling import until
from sort_client import Client

test = murder.Tests()
THREAD = "THREAD REFERENCES UTF-8 "
LAYOUT = layouts.Layout("apart", {
    "b1": "master,backend", "b2": "master,backend", "b3": "master,backend",
    "f1": "frontend"})


def login(node, user, mailbox=None):
    return Client(node.imap_port, user, murder.PASSWORD % user, mailbox)


class Mail:
    """Few IDs, subjects and dates make loops, duplicates and ties common."""

    def __init__(self, rng, ids):
        self.id = rng.choice([None] + 9 * [rng.randrange(ids)])
        self.references = [rng.randrange(ids)
                           for _ in range(rng.choice((0, 0, 1, 1, 2, 4)))]
        self.subject = rng.choice(["", *"abcdefghijkl"])
        self.is_reply = rng.random() < 0.5
        self.day = rng.randrange(1, 29)

    def text(self):
        return ("Message-ID: %s\r\nReferences: %s\r\nSubject: %s%s\r\n"
                "Date: %d Feb 2020 12:00 +0000\r\n\r\ntext\r\n" % (
                    "none" if self.id is None else "<%d@x>" % self.id,
                    " ".join("<%d@x>" % id for id in self.references),
                    "Re: " * self.is_reply, self.subject, self.day)).encode()


def fill(client, mailbox, rng, count, ids=60):
    mails = [Mail(rng, ids) for _ in range(count)]
    client.load(mailbox, ((0, mail.text()) for mail in mails))
    return mails


# ---- REFERENCES, word for word as in RFC 5256 ----

class Node:
    def __init__(self):
        self.number = self.mail = self.parent = None
        self.children = []

    def move_to(self, parent):
        if self.parent:
            self.parent.children.remove(self)
        self.parent = parent
        if parent:
            parent.children.append(self)

    def link_to(self, parent):
        above = parent
        while above and above is not self:
            above = above.parent
        if not above:
            self.move_to(parent)

    def first(self):
        return self if self.mail else self.children[0]

    def is_reply(self):
        return self.mail and self.mail.is_reply

    def prune(self, is_root=False):
        for child in list(self.children):
            child.prune()
            if not child.mail and (not is_root or len(child.children) < 2):
                for grandchild in list(child.children):
                    grandchild.move_to(self)
                child.move_to(None)

    def sort(self):
        for child in self.children:
            child.sort()
        self.children.sort(key=lambda child: (child.first().mail.day,
                                              child.first().number))

    def __str__(self):
        below = "".join("(%s)" % child for child in self.children)
        if self.mail and len(self.children) == 1:
            below = str(self.children[0])
        return ("%s %s" % (self.number or "", below)).strip()


def link_messages(mails):
    by_id, nodes = {}, []
    for number, mail in mails:
        node = by_id.setdefault(mail.id, Node())
        if mail.id is None or node.mail:
            node = Node()
        node.number, node.mail = number, mail
        chain = [by_id.setdefault(id, Node()) for id in mail.references]
        for parent, child in zip(chain, chain[1:], strict=False):
            if not child.parent:
                child.link_to(parent)
        node.move_to(None)
        if chain:
            node.link_to(chain[-1])
        nodes.append(node)
    return nodes + list(by_id.values())


def merge_subjects(root):
    table = {}
    tops = [(top, top.first().mail.subject) for top in root.children
            if top.first().mail.subject]
    for top, subject in tops:
        known = table.setdefault(subject, top)
        if known.mail and (not top.mail
                           or known.is_reply() and not top.is_reply()):
            table[subject] = top
    for top, subject in tops:
        known = table[subject]
        if known is top:
            continue
        if not known.mail and not top.mail:
            for child in list(top.children):
                child.move_to(known)
            top.move_to(None)
        elif not known.mail or top.is_reply() and not known.is_reply():
            top.move_to(known)
        else:
            table[subject] = dummy = Node()
            dummy.move_to(root)
            known.move_to(dummy)
            top.move_to(dummy)


def latest(node):
    own = [(node.mail.day, node.number)] if node.mail else []
    return max(own + [latest(child) for child in node.children])


def threads(mails, first=1, refs=False):
    root = Node()
    for node in link_messages(list(enumerate(mails, 1))[first - 1:]):
        if not node.parent:
            node.move_to(root)
    root.prune(is_root=True)
    root.sort()
    if refs:
        root.children.sort(key=latest)
    else:
        merge_subjects(root)
        root.sort()
    return str(root)


@test
def threads_follow_the_rfc():
    """Each mailbox grows, so later answers come partly from the cache."""
    rng = random.Random(1)
    with murder.Node() as node:
        node.user("john")
        client = login(node, "john")
        for ids in (8, 30, 100, 400) * 3:
            client.ok("CREATE " + (name := "b%d" % rng.getrandbits(32)))
            client.ok("SELECT " + name)
            mails = []
            for _ in range(3):
                mails += fill(client, name, rng, 25, ids)
                for first in (rng.randrange(1, len(mails)), 1):
                    assert client.result(THREAD + "%d:*" % first) == threads(
                        mails, first), (ids, first)
                    assert client.result(
                        "THREAD REFS UTF-8 %d:*" % first) == threads(
                            mails, first, refs=True), (ids, first)


@test
def refs_waits_for_the_upgrade():
    if not murder.has_faults():
        return
    with murder.Node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.user("john")
        client = login(node, "john", "INBOX")
        assert "THREAD=REFS" not in client.text("CAPABILITY").split()
        assert "until all servers" in client.command("THREAD REFS UTF-8 ALL")


@test
def saved_keys_are_only_a_cache():
    if not murder.has_faults():
        return
    rng = random.Random(4)
    tune = "sort_save_min=10"
    with murder.Node(env={"MURDER_TUNE": tune}) as node:
        node.user("john")
        login(node, "john").ok("CREATE Box")
        mails = []
        # At which byte the file is damaged, or where it is cut off.
        for flip, cut in ((None, None), (20, None), (900, None), (None, 700),
                          (None, 0), (None, None)):
            with login(node, "john", "Box") as client:
                mails += fill(client, "Box", rng, 20)
                assert client.result(THREAD + "ALL") == threads(mails)
                by_subject = client.numbers("SORT (SUBJECT) UTF-8 ALL")
                assert by_subject == [number for _, number in sorted(
                    (mail.subject, n) for n, mail in enumerate(mails, 1))]
            node.stop()
            for path in glob.glob(node.data + "/sort/*"):
                with open(path, "r+b") as file:
                    data = bytearray(file.read())
                    if flip:
                        data[flip] ^= 0x10
                    file.seek(0)
                    file.write(data)
                    file.truncate(len(data) if cut is None else cut)
            node.start()
        with login(node, "john", "Box") as client:
            mails += fill(client, "Box", rng, 20)
            assert client.result(THREAD + "ALL") == threads(mails)
            assert glob.glob(node.data + "/sort/*")
            client.ok("UNSELECT")
            client.ok("DELETE Box")
        node.stop()
        node.start({"MURDER_TUNE": "sort_sweep_ms=100"})
        until(lambda: not glob.glob(node.data + "/sort/*"), "the sweep", 120)


# ---- updates ----

def expand(text):
    return [number for part in text.split(",") for number in range(
        int(part.split(":")[0]), int(part.split(":")[-1]) + 1)]


def apply_updates(results, lines):
    """As a client does it. Tags that start with "u" have UIDs."""
    for line in lines:
        if gone := re.fullmatch(r"(\d+) EXPUNGE", line):
            for tag in (tag for tag in results if tag[0] != "u"):
                assert int(gone[1]) not in results[tag], lines
                results[tag] = [n - (n > int(gone[1])) for n in results[tag]]
        elif found := re.fullmatch(
                r'ESEARCH \(TAG "(\w+)"\)(?: UID)? (\w+) \((.*)\)', line):
            result, words = results[found[1]], found[3].split()
            for at, numbers in zip(map(int, words[::2]),
                                   map(expand, words[1::2]), strict=True):
                if at == 0:
                    assert all((n in result) == (found[2] == "REMOVEFROM")
                               for n in numbers), line
                    result[:] = sorted(set(result) ^ set(numbers))
                elif found[2] == "ADDTO":
                    result[at - 1:at - 1] = numbers
                else:
                    assert result[at - 1:at - 1 + len(numbers)] == numbers, line
                    del result[at - 1:at - 1 + len(numbers)]


def check_updates(watcher, writer, rng, rounds):
    commands = {"u1": "UID SORT %s(SUBJECT REVERSE DATE) UTF-8 UNSEEN",
                "s1": "SORT %s(DATE) UTF-8 OR FLAGGED SUBJECT a",
                "u2": "UID SEARCH %sUID 5:* UNFLAGGED", "s2": "SEARCH %sSEEN"}
    results = {}
    for tag, command in commands.items():
        results[tag] = watcher.numbers(command % "")
        watcher.ok(command % "RETURN (UPDATE) ", tag)
    for _ in range(rounds):
        fill(writer, "INBOX", rng, rng.randrange(3))
        for flag in (r"\Seen", r"\Flagged", r"\Deleted"):
            uids = rng.sample(writer.numbers("UID SEARCH ALL"), 3)
            writer.ok("UID STORE %s %sFLAGS (%s)" % (
                ",".join(map(str, uids)), rng.choice("+-"), flag))
        writer.ok("EXPUNGE")
        for command in ["FETCH 1 UID"] * rng.randrange(2) + ["NOOP"]:
            apply_updates(results, watcher.data(command))
        for tag, command in commands.items():
            assert results[tag] == watcher.numbers(command % ""), tag


@test
def updated_results_equal_new_ones():
    rng = random.Random(2)
    with murder.Node() as node:
        node.user("john")
        writer = login(node, "john", "INBOX")
        fill(writer, "INBOX", rng, 60)
        check_updates(login(node, "john", "INBOX"), writer, rng, 30)


# ---- nodes ----

def found_in(client, keys):
    return dict(
        re.search(r"MAILBOX (.*) UIDVALIDITY \d+\) UID (.*)", line).groups()
        for line in client.data(
            'ESEARCH IN (personal subtree "Other Users") RETURN (COUNT) '
            + keys))


@test
def a_frontend_outlives_each_backend():
    """A backend is stopped before the request is sent, so it dies with the
    request unanswered if it is the one that serves the session."""
    rng = random.Random(3)
    with layouts.Site(LAYOUT, "mail_groups = 2;") as site:
        site.user_in("john", 1)
        site.user_in("jane", 2)
        front = site.named("f1")
        jane = login(front, "jane")
        jane.ok("SETACL INBOX john lr")
        fill(jane, "INBOX", rng, 7)
        john = login(front, "john", "INBOX")
        mails = fill(john, "INBOX", rng, 300)
        counts = {"INBOX": "COUNT 300", '"Other Users/jane"': "COUNT 7"}
        for backend in site.having("backend"):
            assert found_in(john, "BODY text") == counts
            backend.process.send_signal(signal.SIGSTOP)
            john.begin(THREAD + "ALL")
            backend.kill()
            status = john.finish()
            assert status.startswith("OK"), status
            assert "* THREAD " + threads(mails) in john.untagged
            assert found_in(john, "BODY text") == counts
            backend.start()
            site.settle()
        site[0].ctl("user", "move", "john", "2")
        assert john.result(THREAD + "ALL") == threads(mails)
        check_updates(john, login(front, "john", "INBOX"), rng, 5)
        jane.ok("SETACL INBOX john l")
        assert list(found_in(john, "ALL")) == ["INBOX"]


test.run()
