#!/usr/bin/env python3
"""Readers of a large shared account use common email indexes.

$JMAP_SEED and $JMAP_STEPS give other random changes.
"""

import os
import random
import re
from concurrent.futures import ThreadPoolExecutor

import cluster
import jmap_client
import murder
from imap_client import Imap, literal
from jmap.following import (KEYWORDS, Follower, as_emails, can_follow, compare,
                            message, read_imap)
from jmap_site import User, refused, same
from polling import until

test = murder.Tests()
TOP = "Other Users/john/"
ALL = "lrswitek"
NAMES = ("ann", "bob", "eve")


class Site(cluster.Cluster):
    """john shares the folders A and B. Each reader has another frontend."""

    def __init__(self, nodes=1, tune="emails_common=0"):
        super().__init__(nodes, "mail_groups = 2;", env={"MURDER_TUNE": tune})
        self.made = 0

    def new_node(self):
        return jmap_client.enable(super().new_node())

    def open(self, messages):
        self.group = self[0].user("john")
        self.john = Imap(self[0].imap_port, "john")
        readers = [User(self[at % len(self.nodes)], name)
                   for at, name in enumerate(NAMES)]
        for folder in "AB":
            self.create(folder, NAMES)
        self.add("A", messages)
        for reader in readers:
            reader.at, = reader.accounts().values()
        return readers

    def create(self, folder, names):
        self.john.ok("CREATE " + folder)
        for name in names:
            self.john.ok(f"SETACL {folder} {name} {ALL}")

    def add(self, folder, count=1):
        for _ in range(count):
            self.made += 1
            self.john.append(folder, message(self.made, self.made % 7))

    def entries(self, work):
        """Those that it adds to the log of john's group."""
        def applied():
            return self[0].status()["groups"][self.group]["applied_index"]

        before = applied()
        work()
        return applied() - before


def by_imap(reader):
    with Imap(reader.node.imap_port, reader.name) as imap:
        folders, copies = read_imap(imap, TOP)
    return ({path.removeprefix(TOP): id for path, id in folders.items()},
            as_emails(folders, copies))


def check(reader, follower=None):
    if follower:
        follower.check(reader)
    follower = follower or Follower(reader)
    compare(follower.objects, *by_imap(reader))
    return follower


@test
def further_readers_index_no_message():
    """Each message takes one log entry here."""
    if not murder.has_faults():
        return
    with Site(tune="emails_common=0,email_notes=1") as site:
        ann, bob, eve = site.open(40)
        assert site.entries(ann.query) > 40
        assert site.entries(bob.query) < 10
        followers = [check(ann), check(bob)]
        site.create("C", NAMES)
        for reader in eve, ann, bob:
            assert site.entries(reader.query) < 10
        site.create("Eve", ["eve"])
        assert site.entries(eve.query) > 40
        site[0].ctl("user", "move", "john", str(3 - site.group))
        site.group = 3 - site.group
        for reader, follower in zip((ann, bob), followers, strict=True):
            assert site.entries(reader.query) < 10
            check(reader, follower)
        with Imap(site[0].imap_port, "bob", mailbox=f'"{TOP}A"') as imap:
            text = imap.text("FETCH 1:* THREADID")
        assert all(id in text for id in followers[1].objects["Thread"]), text
        assert f'"reader":"{1 << 63}"' in site[0].ctl_text("log", "dump")
        site[0].verify()


@test
def seen_and_rights_stay_personal():
    if not murder.has_faults():
        return
    with Site() as site:
        ann, bob, _ = site.open(12)
        site.john.ok("SETACL A bob lr")
        anns, bobs = check(ann), check(bob)
        first, *others = ann.query()
        same(ann.update("Email", first, {"keywords/$seen": True}), "ok")
        same([reader.get("Email", first)["keywords"] for reader in (ann, bob)],
             [{"$seen": True}, {}])
        same(bob.update("Email", first, {"keywords/$seen": True}), "forbidden")
        same(bob.destroy("Email", first), "forbidden")
        check(ann, anns)
        change = {id: {"keywords": {"$seen": True}} for id in others[1:]}
        state = ann.state("Email")
        ann.call("Email/set", ifInState=state, update=change)
        with refused("stateMismatch"):
            ann.call("Email/set", ifInState=state, update=change)
        same([reader.tree()["A"]["unreadEmails"] for reader in (ann, bob)],
             [1, 12])
        check(ann, anns)
        check(bob, bobs)


@test
def no_log_names_mail_of_a_lost_folder():
    if not murder.has_faults():
        return
    with Site() as site:
        ann, bob, _ = site.open(3)
        known, state = ann.query(), bob.state("Email")
        site.john.ok("DELETEACL B bob")
        site.add("B")
        secret, = set(ann.query()) - set(known)
        site.john.ok("DELETEACL B ann")
        same(ann.query(), known)
        with refused("cannotCalculateChanges"):
            bob.call("Email/changes", sinceState=state)
        site.john.ok("SETACL B ann lr")
        blob = ann.get("Email", secret)["blobId"]
        same(bob.call("Email/get", ids=[secret])["notFound"], [secret])
        with refused(404):
            bob.download(blob)


@test
def a_growing_account_gets_one_index():
    if not murder.has_faults():
        return
    with Site(tune="emails_common=30,email_notes=1,emails_upkeep_ms=50,"
              "emails_sweep_ms=50") as site:
        ann, bob, eve = site.open(3)
        check(ann)
        check(bob)
        site.add("A", 30)
        check(eve)
        with Imap(site[0].imap_port, "ann", mailbox=f'"{TOP}A"') as imap:
            assert "NIL" not in imap.text("FETCH 1:* THREADID")
        for reader in ann, bob:
            assert site.entries(reader.query) < 10
            check(reader)
        site.create("Eve", ["eve"])
        check(eve)
        site.john.ok("DELETE Eve")
        check(eve)
        site[0].await_log("deleted the unused email index")


@test
def a_new_reader_inherits_nothing_of_a_hidden_folder():
    if not murder.has_faults():
        return
    with Site() as site:
        ann, bob, _ = site.open(0)
        site.john.ok("DELETEACL B bob")
        for folder, year in ("B", 2001), ("A", 2026):
            site.john.ok(f'APPEND {folder} "01-Nov-{year} 12:00:00 +0000" '
                         .encode() + literal(message(1)))
            id, = ann.query()
        site.john.ok("DELETEACL B ann")
        same([reader.get("Email", id)["receivedAt"][:4]
              for reader in (ann, bob)], ["2001", "2026"])


def hide_a_link(site, reader):
    """Only a message in B joins the threads of the two in A."""
    for folder, id, more in (("B", "hidden", "References: <p@x> <q@x>\r\n"),
                             ("A", "p", ""), ("A", "q", "")):
        site.john.append(folder, f"Subject: x\r\nMessage-ID: <{id}@x>\r\n"
                         f"{more}\r\n".encode())
        reader.query()


@test
def a_former_reader_inherits_nothing_of_later_mail():
    if not murder.has_faults():
        return
    with Site() as site:
        ann, bob, eve = site.open(0)
        site.add("B")
        for reader in ann, bob, eve:
            reader.query()
        for name in "bob", "eve":
            site.john.ok("DELETEACL B " + name)
        hide_a_link(site, ann)
        with Imap(site[0].imap_port, "eve", mailbox=f'"{TOP}A"') as imap:
            text = imap.text("FETCH 1:* THREADID")
        same(len(set(re.findall(r"THREADID \((\S+?)\)", text))), 2)
    with Site() as site:
        ann, bob, _ = site.open(0)
        for reader in ann, bob:
            reader.query()
        site.john.ok("DELETEACL B bob")
        hide_a_link(site, ann)
        site.john.ok("DELETEACL B ann")
        same([len({reader.get("Email", id)["threadId"]
                   for id in reader.query()})
              for reader in (ann, bob)], [1, 2])


@test
def deleted_folders_leave_one_index():
    if not murder.has_faults():
        return
    with Site(tune="emails_common=0,email_notes=1,emails_upkeep_ms=50,"
              "emails_sweep_ms=50") as site:
        readers = site.open(20)
        site.add("B")

        def costs():
            return sorted(site.entries(reader.query) for reader in readers)

        costs()
        site.john.ok("DELETE B")
        assert costs()[-1] < 10, "each reader had seen all of its mail"
        for witness in readers:
            site.create("Brief", NAMES)
            site.add("Brief")
            witness.query()
            site.john.ok("DELETE Brief")
            costs()

        def only_one_indexes_new_mail():
            site.add("A", 10)
            return costs()[-2] < 10

        until(only_one_indexes_new_mail)
        for reader in readers:
            check(reader)


@test
def readers_work_at_the_same_time():
    if not murder.has_faults():
        return
    with Site(3) as site:
        readers = site.open(30)
        ids = readers[0].query()

        def work(reader):
            for id in ids:
                same(reader.update("Email", id, {"keywords/$seen": True}), "ok")
                same(reader.get("Email", id)["keywords"], {"$seen": True})

        with ThreadPoolExecutor() as pool:
            working = [pool.submit(work, reader) for reader in readers]
            site.john.ok("SELECT A")
            for uid in range(1, 31):
                site.john.ok(f"UID MOVE {uid} B")
                site.add("A")
            for one in working:
                one.result()
        for reader in readers:
            check(reader)


def change_mail(reader, chance):
    folders, emails = by_imap(reader)
    source, target = (chance.choice(list(folders)) for _ in range(2))
    if emails and chance.random() < 0.4:
        word = chance.choice(["$seen"] * 4 + list(KEYWORDS.values()))
        same(reader.update("Email", chance.choice(list(emails)), chance.choice((
            {"keywords/" + word: chance.choice((True, None))},
            {"keywords": {word: True}}, {"mailboxIds": {folders[target]: True}},
            {"mailboxIds/" + folders[target]: True}))), "ok")
        return
    with Imap(reader.node.imap_port, reader.name,
              mailbox=f'"{TOP}{source}"') as imap:
        uid = chance.randint(1, 12)
        imap.ok(chance.choice((
            rf"UID STORE {uid}:* +FLAGS (\Seen)", "EXPUNGE",
            rf"UID STORE {uid}:* -FLAGS (\Seen)",
            rf"UID STORE {uid} +FLAGS (\Deleted)",
            f'UID COPY {uid} "{TOP}{target}"',
            f'UID MOVE {uid} "{TOP}{target}"')))


@test
def random_changes_show_as_in_imap():
    if not murder.has_faults():
        return
    chance = random.Random(int(os.environ.get("JMAP_SEED", "1")))
    with Site(3, "emails_common=0,email_notes=5,jmap_shelved=1") as site:
        readers = site.open(12)
        site.create("C", NAMES)
        followers = {reader: check(reader) for reader in readers}
        may_reload = set()
        for step in range(1, int(os.environ.get("JMAP_STEPS", "80"))):
            reader = chance.choice(readers)
            if step % 30 == 0:
                site.group = 3 - site.group
                site[0].ctl("user", "move", "john", str(site.group))
            elif step % 9 == 0:
                command = chance.choice(("DELETEACL %s %s",
                                         "SETACL %s %s " + ALL))
                folder = chance.choice("BC")
                for name in chance.sample(NAMES, chance.randint(1, 3)):
                    site.john.ok(command % (folder, name))
                may_reload = set(readers)
            elif step % 4 == 0:
                site.add(chance.choice("ABC"))
            else:
                change_mail(chance.choice(readers), chance)
            if reader in may_reload and not can_follow(followers[reader],
                                                       reader):
                followers[reader] = None
            followers[reader] = check(reader, followers[reader])
            may_reload.discard(reader)
        for node in site.nodes:
            node.verify()


test.run()
