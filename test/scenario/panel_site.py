"""A control panel's table of mailboxes, and a seeded story of its changes that
every SQL database must pass."""

import base64
import contextlib
import dataclasses
import hashlib
import itertools
import random
import re
import uuid
from concurrent.futures import ThreadPoolExecutor

from accounts.pam import login
from imap_client import literal
from polling import throughout, until
from source_site import configure, section, session

SCHEMA = """
CREATE TABLE mailbox (username VARCHAR(99), password VARCHAR(200),
    created VARCHAR(99), active INT DEFAULT 1);
"""
WHERE = " FROM mailbox WHERE username = '%u' AND active = 1"
SALTS = itertools.count()


def salted(password):
    salt = b"%08d" % next(SALTS)
    digest = hashlib.sha256(password.encode() + salt).digest()
    return "{SSHA256}" + base64.b64encode(digest + salt).decode()


class Panel:
    """`database` is a source_site.Database."""

    def __init__(self, database, *, lists=True):
        self.run = database.run
        self.run("DROP TABLE IF EXISTS mailbox;" + SCHEMA)
        self.seconds = itertools.count(1_700_000_000)
        self.settings = section(
            "sql", **database.connection, timeout="30s",
            password_query="SELECT password" + WHERE,
            user_query="SELECT created AS account_id" + WHERE,
            iterate_query="SELECT username FROM mailbox" if lists else None)

    def add(self, name, created=None, password="secret", stored=None):
        self.run("INSERT INTO mailbox (username, password, created) VALUES "
                 f"('{name}', '{stored or salted(password)}', "
                 f"'{created or next(self.seconds)}');")
        return name

    def set(self, name, change):
        self.run(f"UPDATE mailbox SET {change} WHERE username = '{name}';")

    def rename(self, old, new):
        self.set(old, f"username = '{new}'")
        return new

    def delete(self, name):
        self.run(f"DELETE FROM mailbox WHERE username = '{name}';")

    @contextlib.contextmanager
    def down(self):
        self.run("ALTER TABLE mailbox RENAME TO hidden;")
        yield
        self.run("ALTER TABLE hidden RENAME TO mailbox;")


def send(node, address, subject):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@b.test", [address],
                            f"Subject: {subject}\r\n\r\ntext\r\n".encode()
                            )[address][0]


def subjects(node, user, password="secret"):
    client = session(node, user, password)
    if not client.count():
        return []
    client.ok("EXAMINE INBOX")
    return re.findall(r"Subject: (\S+)", client.text(
        "FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]"))


def share(node, owner, reader):
    client = session(node, owner, "secret")
    client.ok(f"SETACL INBOX {reader} lr")
    client.ok("APPEND INBOX " + literal("Subject: shared\r\n\r\n"))


@dataclasses.dataclass
class Person:
    number: int
    name: str
    active: bool = True
    stored: list = dataclasses.field(default_factory=list)
    queued: list = dataclasses.field(default_factory=list)

    @property
    def password(self):
        return f"secret{self.number}"


class Story:
    """Few names, so that each passes from person to person. The MTA repeats
    what is deferred, and an administrator follows the manual."""

    def __init__(self, nodes, panel, seed):
        self.nodes, self.panel = nodes, panel
        self.random = random.Random(seed)
        self.names = [f"s{seed}n{number}@panel.test" for number in range(7)]
        self.uses_uuids = seed % 2
        self.numbers = itertools.count(seed * 1000 + 1)
        self.people = []
        self.history = []

    @property
    def node(self):
        return self.random.choice(self.nodes)

    def free_name(self):
        taken = {person.name for person in self.people}
        return self.random.choice([n for n in self.names if n not in taken])

    def create(self):
        if len(self.people) < len(self.names) - 1:
            person = Person(next(self.numbers), self.free_name())
            self.panel.add(person.name, self.uses_uuids and uuid.UUID(
                int=person.number), person.password)
            self.people.append(person)
            self.history.append(("create", person.name, person.number))

    def rename(self, person):
        person.name = self.panel.rename(person.name, self.free_name())

    def delete(self, person):
        self.panel.delete(person.name)
        self.people.remove(person)

    def toggle(self, person):
        person.active = not person.active
        self.panel.set(person.name, f"active = {person.active:d}")

    def change_password(self, person):
        self.panel.set(person.name, f"password = '{salted(person.password)}'")

    def mail(self, person):
        person.queued.append(f"{person.number}-{next(self.numbers)}")
        self.flush(person)

    def flush(self, person):
        while person.active and person.queued:
            code = send(self.node, person.name, person.queued[0])
            assert code in (250, 451), (code, person, self.history)
            if code != 250:
                return False
            person.stored.append(person.queued.pop(0))
        return True

    def read(self, person):
        node = self.node
        if login(node, person.name, person.password) != "OK":
            return False
        found = subjects(node, person.name, person.password)
        assert person.active and found == person.stored, (
            found, person, self.history)
        return True

    def outage(self, person):
        with self.panel.down():
            assert send(self.node, person.name, "lost") == 451
            assert self.node.run_ctl("source", "reconcile").returncode

    def reconcile(self, _person=None):
        self.node.run_ctl("source", "reconcile", "--accept")

    def decide(self, _person=None):
        """No two people have one id here, so each suggestion is right."""
        node = self.nodes[0]
        self.reconcile()
        for held in node.ctl("user", "list", "--held")["users"][:1]:
            name, new = held["name"], held.get("source_name")
            self.history.append(("decide", name, new))
            node.run_ctl("user", "rename", new or name,
                         f"old{next(self.numbers)}.{name}")
            if new:
                node.run_ctl("user", "rename", name, new)

    def step(self):
        if len(self.people) < 3 or self.random.random() < 0.1:
            self.create()
            return
        person = self.random.choice(self.people)
        action, = self.random.choices(
            (self.mail, self.read, self.rename, self.delete, self.toggle,
             self.change_password, self.outage, self.reconcile, self.decide),
            (8, 5, 4, 2, 1, 1, 1, 2, 1))
        self.history.append((action.__name__, person.name, person.number))
        action(person)

    def settle(self):
        def is_served():
            self.decide()
            return all([self.flush(person) and self.read(person)  # noqa: C419
                        for person in self.people])
        for person in self.people:
            if not person.active:
                self.toggle(person)
        until(is_served, self.history)


def check_stop(node, database, endless_query):
    """A query that reached its timeout would be in the log."""
    panel = Panel(database, lists=False)
    configure(node, panel.settings.replace('"30s"', '"1m"')
              + section("sql", iterate_query=endless_query))
    with ThreadPoolExecutor(1) as pool:
        listing = pool.submit(node.run_ctl, "source", "users")
        for _ in throughout(2):
            assert not listing.done(), listing.result()
        node.stop()
        assert listing.result().returncode
    assert "sql.iterate_query:" not in node.log_text()
    node.start()


def check_story(nodes, database, seed, steps):
    panel = Panel(database)
    for node in nodes:
        configure(node, panel.settings)
    # A table without any of the known users would count as an outage.
    assert send(nodes[0], panel.add("postmaster@panel.test"), "hello") == 250
    story = Story(nodes, panel, seed)
    for _ in range(steps):
        story.step()
    story.settle()
