#!/usr/bin/env python3
"""Users get the same answers from one mail group as from many.

$PLACEMENT_SEED repeats a run, and $PLACEMENT_STEPS makes it longer.
"""

import os
import random
import re

import murder
from imap_client import Imap, literal
from murder import message
from polling import until

test = murder.Tests()
SEED = int(os.environ.get("PLACEMENT_SEED", "1"))
STEPS = int(os.environ.get("PLACEMENT_STEPS", "400"))
USERS = ("ann", "bob", "cyd")
SHARED = ("news", "team")
ALL = "lrswipkxtea"
RIGHTS = (ALL, ALL, "lrswi", "lr", "lrswipk", '""')
FLAGS = (r"\Seen", r"\Flagged", r"\Deleted", "$work", "later")
# What the server chooses: ids, and numbers that only have to rise.
CHOSEN = re.compile(r"(?<=UIDVALIDITY )\d+|(?<=APPENDUID )\d+|(?<=COPYUID )\d+"
                    r"|(?<=MAILBOXID \()\w+|(?<=MODSEQ )\d+|(?<=MODSEQ \()\d+")


class Site:
    def __init__(self, node):
        self.node = node
        self.groups = {node.user(name) for name in USERS}
        for name in SHARED:
            node.ctl("mailbox", "create", name)
            node.ctl("mailbox", "acl", name, "anyone", ALL)
        node.ctl("user", "set", USERS[0], "--quota-messages", "12")
        self.imaps = {name: Imap(node.imap_port, name) for name in USERS}
        for imap in self.imaps.values():
            imap.ok("SETACL INBOX anyone " + ALL)
        self.counter = Imap(node.imap_port, USERS[0])

    def ask(self, user, command):
        imap = self.imaps[user]
        status = imap.command(command)
        answer = [CHOSEN.sub("", line) for line in (*imap.untagged, status)]
        if status.startswith("OK") and command[:4] in ("RENA", "DELE", "MOVE"):
            until(self.usage_is_right, self.node.diagnosis, interval=0.005)
        return answer

    def usage_is_right(self):
        """It follows such a command a moment later."""
        counts = re.findall(r'STATUS (?!"Other|"Shared).* \(MESSAGES (\d+)\)',
                            self.counter.text(
                                'LIST "" * RETURN (STATUS (MESSAGES))'))
        return f"MESSAGE {sum(map(int, counts))} " in self.counter.text(
            "GETQUOTAROOT INBOX")


class Twins:
    """Sends each command to both sites."""

    def __init__(self, sites, seed):
        self.sites, self.random = sites, random.Random(seed)
        self.made = self.crossings = 0
        self.history = []

    def ask(self, user, command):
        one, many = (site.ask(user, command) for site in self.sites)
        self.history.append((user, command[:100], one[-1]))
        assert one == many, (SEED, self.history[-12:], one, many)
        return one

    def folders(self, user):
        return [re.search(r'"/" "?([^"]*)', line)[1]
                for line in self.ask(user, 'LIST "" *')[:-1]]

    def new_name(self, folders):
        parent = self.random.choice(folders)
        leaf = self.random.choice("abcdef")
        return leaf if parent == "INBOX" else f"{parent}/{leaf}"

    def flags(self):
        return " ".join(self.random.sample(FLAGS, self.random.randrange(3)))

    def rename(self, user, folders):
        movable = [name for name in folders if re.search(r"\b[a-f]$", name)]
        old = self.random.choice(movable if movable
                                 and self.random.random() < 0.9 else folders)
        new = self.new_name(folders)
        if self.ask(user, f'RENAME "{old}" "{new}"')[-1].startswith("OK"):
            self.crossings += tree_of(old) != tree_of(new)

    def use_messages(self, user, folder, other):
        if not self.ask(user, f'SELECT "{folder}"')[-1].startswith("OK"):
            return
        some = self.random.choice(("1", "*", "1:3", "1:*"))
        self.ask(user, self.random.choice((
            f'COPY {some} "{other}"', f'MOVE {some} "{other}"',
            f"STORE {some} +FLAGS ({self.flags()})", "EXPUNGE",
            "SEARCH OR UNSEEN KEYWORD later")))
        self.ask(user, "UID FETCH 1:* (FLAGS RFC822.SIZE EMAILID)")
        self.ask(user, "UNSELECT")

    def step(self):
        user = self.random.choice(USERS)
        folders = self.folders(user)
        folder, other = (self.random.choice(folders) for _ in range(2))
        kind = self.random.randrange(20)
        self.made += 1
        if kind < 4:
            self.rename(user, folders)
        elif kind < 9:
            self.use_messages(user, folder, other)
        elif kind < 13:
            self.ask(user, f'APPEND "{folder}" ({self.flags()}) '.encode()
                     + literal(message(self.made)))
        elif kind < 15:
            self.ask(user, f'CREATE "{self.new_name(folders)}"')
        else:
            self.ask(user, self.random.choice((
                f'DELETE "{folder}/{self.random.choice("abcdef")}"',
                f'SETACL "{folder}" {self.random.choice(USERS[1:])} '
                + self.random.choice(RIGHTS),
                f'SETMETADATA "{folder}" (/private/comment "{self.made}")',
                f'SUBSCRIBE "{folder}"', f'GETQUOTAROOT "{folder}"')))

    def read_all(self):
        for user in USERS:
            self.ask(user, 'LSUB "" *')
            self.ask(user, "GETQUOTAROOT INBOX")
            for folder in self.folders(user):
                for command in ('STATUS "%s" (MESSAGES UNSEEN UIDNEXT SIZE)',
                                'GETACL "%s"', 'MYRIGHTS "%s"',
                                'GETMETADATA "%s" /private/comment'):
                    self.ask(user, command % folder)


def tree_of(name):
    return name.split("/")[:2] if " " in name.split("/")[0] else "own"


@test
def no_answer_depends_on_the_groups():
    with murder.Node(settings="mail_groups = 1;") as one, \
            murder.Node(settings="mail_groups = 5;") as many:
        sites = Site(one), Site(many)
        assert [len(site.groups) for site in sites] == [1, len(USERS)]
        twins = Twins(sites, SEED)
        for step in range(1, STEPS + 1):
            twins.step()
            if step % 100 == 0:
                twins.read_all()
        assert twins.crossings >= STEPS // 40, twins.crossings
        assert one.verify()["messages"] == many.verify()["messages"]


test.run()
