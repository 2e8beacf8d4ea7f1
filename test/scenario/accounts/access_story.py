#!/usr/bin/env python3
"""Seeded stories of accounts and shares that come, go and return. Nobody reads,
receives or forwards mail that the present state does not grant.

MURDER_SEEDS=FIRST-LAST tells other stories.
"""

import dataclasses
import itertools
import os
import random
import re

import murder
from imap_client import Imap
from sieve_site import Relay, drain

test = murder.Tests()

NAMES = [name + "@example.org" for name in ("ann", "bob", "cy", "di", "ed")]
TEAM, GROUP = "team@example.org", "group:staff"
STEPS = 120


@dataclasses.dataclass(eq=False)
class Person:
    """The most that the operator and the owners have granted."""
    number: int
    name: str | None  # None while the account is removed
    last_name: str = ""
    password: str | None = None
    former_passwords: list = dataclasses.field(default_factory=list)
    is_awake: bool = True
    is_admin: bool = False
    rosters: set = dataclasses.field(default_factory=set)
    mail: set = dataclasses.field(default_factory=set)
    readers: dict = dataclasses.field(default_factory=dict)  # by folder

    @property
    def home(self):
        return f"person{self.number}@home.test"


class Story:
    """Few names, so that each passes from person to person."""

    def __init__(self, node, relay, seed):
        self.node, self.relay = node, relay
        self.random = random.Random(seed)
        self.numbers = itertools.count(1)
        self.people, self.history, self.backups = [], [("seed", seed)], []
        self.forwarded = set()  # (address, subject) that may reach the relay
        self.shared_reads = 0
        node.user("anchor@example.org")

    def ctl(self, *words, stdin=""):
        """A refusal is part of the story. Returns whether it has succeeded."""
        done = self.node.run_ctl(*words, stdin=stdin)
        self.history.append((*words, done.returncode))
        assert done.returncode in (0, 1), done
        return done.returncode == 0

    def imap(self, person, command):
        with Imap(self.node.imap_port, person.name, person.password) as client:
            status = client.command(command)
        self.history.append((person.name, command, status[:2]))
        return status.startswith("OK")

    def live(self):
        return [person for person in self.people if person.name]

    def free_names(self):
        return sorted(set(NAMES) - {person.name for person in self.people})

    # The operator

    def add(self, _person):
        if self.free_names():
            person = Person(next(self.numbers),
                            self.random.choice(self.free_names()))
            self.node.ctl("user", "add", person.name, "--full-name",
                          str(person.number), stdin="first")
            self.people.append(person)
            self.wake(person)
            self.node.ctl("sieve", "put", person.name, "main", "-",
                          "--activate",
                          stdin=f'redirect "{person.home}"; keep;')

    def wake(self, person):
        person.former_passwords.append(person.password)
        person.password, person.is_awake = f"secret{next(self.numbers)}", True
        assert self.ctl("user", "passwd", person.name, stdin=person.password)
        assert self.ctl("user", "set", person.name, "--wake")

    def rename(self, person):
        for name in self.random.sample(self.free_names() or NAMES, 1):
            if self.ctl("user", "rename", person.name, name):
                person.name = name

    def remove(self, person):
        assert self.ctl("user", "remove", person.name)
        person.former_passwords.append(person.password)
        person.last_name, person.name, person.password = person.name, None, None
        person.is_awake = person.is_admin = False

    def appoint(self, person):
        person.is_admin = not person.is_admin
        assert self.ctl("user", "set", person.name,
                        "--admin" if person.is_admin else "--no-admin")

    def enrol(self, person):
        kind, roster = self.random.choice((("alias", TEAM),
                                           ("acl-group", "staff")))
        person.rosters ^= {kind}
        self.ctl(kind, "add" if kind in person.rosters else "remove", roster,
                 person.name)

    def back_up(self, _person):
        self.backups.append(f"{self.node.folder}/b{next(self.numbers)}")
        assert self.ctl("backup", self.backups[-1])

    def restore(self, _person):
        if self.backups:
            options = ["--merge"], ["--user", self.random.choice(NAMES)]
            self.ctl("restore", self.random.choice(self.backups),
                     *self.random.choice(options))
            self.find_returned()

    def undelete(self, _person):
        if deleted := self.node.ctl("mailbox", "deleted")["mailboxes"]:
            self.ctl("mailbox", "undelete", "--id",
                     str(self.random.choice(deleted)["id"]))
            self.find_returned()

    def find_returned(self):
        """The full name tells whose account it is. Only the INBOX of a user's
        last removal has that; an earlier one returns with a bare account."""
        for user in self.node.ctl("user", "list")["users"]:
            if user["name"] not in self.free_names():
                continue
            assert user["dormant"], user
            if "full_name" not in user:
                assert self.ctl("user", "remove", user["name"])
            else:
                person, = (one for one in self.people
                           if str(one.number) == user["full_name"])
                assert not person.name, f"{person.name} has a second account"
                person.name = user["name"]

    # Users and senders

    def share(self, person):
        if not person.password:
            return
        folder = self.random.choice(["INBOX", *person.readers, None])
        if not folder:
            folder = f"f{next(self.numbers)}"
            assert self.imap(person, "CREATE " + folder)
        reader = self.random.choice([*self.live(), GROUP])
        name = getattr(reader, "name", GROUP)
        if self.imap(person, f"SETACL {folder} {name} lr"):
            person.readers.setdefault(folder, []).append(reader)
        if folder != "INBOX":
            subject = f"m{next(self.numbers)}"
            person.mail.add(subject)
            self.imap(person, f"APPEND {folder} {{{len(subject) + 13}+}}\r\n"
                      f"Subject: {subject}\r\n\r\n")

    def unshare(self, person):
        """Also from a removed user, while the name is free."""
        shares = [(folder, reader) for folder, readers in person.readers.items()
                  for reader in readers]
        if person.password and shares:
            folder, reader = self.random.choice(shares)
            name = getattr(reader, "name", GROUP)
            if not name and reader.last_name in self.free_names():
                name = reader.last_name
            if name and self.imap(person, f"DELETEACL {folder} {name}"):
                person.readers[folder] = [one for one in person.readers[folder]
                                          if one is not reader]

    def delete_folder(self, person):
        if person.password and person.readers:
            folder = self.random.choice(list(person.readers))
            self.imap(person, "DELETE " + folder)

    def send(self, person):
        address = self.random.choice((person.name, TEAM))
        subject = f"m{next(self.numbers)}"
        for one in self.live():
            if one.name == address or (address == TEAM
                                       and "alias" in one.rosters):
                one.mail.add(subject)
                if one.is_awake:
                    self.forwarded.add((one.home, subject))
        with self.node.lmtp() as lmtp:
            lmtp.deliver("a@example.net", [address],
                         f"Subject: {subject}\r\n\r\n".encode())
        self.history.append(("send", address, subject))
        drain(self.node)

    # What must hold

    def may_read(self, person):
        for owner in self.live():
            for folder, readers in owner.readers.items():
                if person in readers or (GROUP in readers
                                         and "acl-group" in person.rosters):
                    yield (f"Other Users/{owner.name.split('@')[0]}/{folder}"
                           .removesuffix("/INBOX")), owner

    def check(self, person):
        with Imap(self.node.imap_port) as client:
            for password in filter(None, person.former_passwords[-2:]):
                status = client.login(person.name, password)
                assert status.startswith("NO"), (person.name, password, status)
        if not person.password:
            return
        granted = dict(self.may_read(person))
        with Imap(self.node.imap_port, person.name, person.password) as client:
            assert person.is_admin == client.command(
                'GETACL "Other Users/anchor"').startswith("OK"), person
            for line in list(client.ok('LIST "" *')):
                name = line.split('"/" ')[1].strip('"')
                if not client.command(f'EXAMINE "{name}"').startswith("OK"):
                    continue
                owner = granted.get(name) if "Other Users" in name else person
                assert owner, f"{person.name} reads {name}"
                self.shared_reads += owner is not person
                found = set(re.findall(r"Subject: (\w+)", client.text(
                    "UID FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")))
                assert found <= owner.mail, (person.name, name, found)

    def relayed(self):
        return {(to, re.search(rb"Subject: (\w+)", text)[1].decode())
                for _, to, text in self.relay.received}

    def tell(self):
        weights = {self.add: 3, self.wake: 3, self.rename: 2, self.remove: 3,
                   self.appoint: 1, self.enrol: 4, self.back_up: 2,
                   self.restore: 3, self.undelete: 3, self.share: 6,
                   self.unshare: 4, self.delete_folder: 2, self.send: 5}
        for _ in range(STEPS):
            while len(self.live()) < 2:
                self.add(None)
            step, = self.random.choices(list(weights), weights.values())
            step(self.random.choice(self.live()))
            for person in self.live():
                self.check(person)
            leaked = self.relayed() - self.forwarded
            assert not leaked, leaked
        assert self.shared_reads and self.relayed(), "nothing was tested"


@test
def nobody_gets_more_than_is_granted():
    first, last = map(int, os.environ.get("MURDER_SEEDS", "1-1").split("-"))
    for seed in range(first, last + 1):
        relay = Relay()
        with relay, murder.Node(settings=relay.setting, login=(
                'plain_without_tls = true; delay = "1ms";'
                "failures_per_user = 0; failures_per_address = 0;")) as node:
            story = Story(node, relay, seed)
            try:
                story.tell()
            except AssertionError as error:
                raise AssertionError(
                    "\n".join(map(str, [*story.history, error]))) from error
            finally:
                relay.shutdown()


test.run()
