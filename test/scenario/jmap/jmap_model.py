#!/usr/bin/env python3
"""IMAP, LMTP and JMAP change one account, and JMAP clients follow the changes.

$JMAP_SEED repeats a run, and $JMAP_STEPS makes it longer.
"""

import os
import random
import re
from datetime import datetime
from pathlib import Path

import backup_site
from clusters import clocks
import cluster
import jmap_client
import murder
from imap_client import Imap, literal
from jmap.following import (KEYWORDS, Follower, as_emails, can_follow, compare,
                            message, read_imap)
from polling import until

test = murder.Tests()

SEED = int(os.environ.get("JMAP_SEED", str(random.randrange(1 << 30))))
STEPS = int(os.environ.get("JMAP_STEPS", "60"))
PATIENCE_S = 120
CRASH_POINTS = ("switched", "left", "emails_announced", "arrived",
                "emails_rows", "emails_copied", "cleaned")
FAST_UPKEEP = "emails_upkeep_ms=50,emails_sweep_ms=50,"


def connect(node, user="john"):
    return jmap_client.Client(node.jmap_port, user, murder.PASSWORD % user)


def single(tune="", **options):
    return jmap_client.enable(murder.Node(
        settings="mail_groups = 2;", env={"MURDER_TUNE": tune}, **options))


def fill(node, numbers, folder="INBOX"):
    with Imap(node.imap_port, "john") as imap:
        for number in numbers:
            imap.append(folder, message(number, number % 3))


def fill_group(node):
    """Fills more than a tenth of a map of 16 MiB with jane's mail."""
    with Imap(node.imap_port, "jane") as jane:
        jane.append("INBOX", message(0))
        for _ in range(14):
            jane.ok("SELECT INBOX")
            jane.ok("COPY 1:* INBOX")


def await_moves(node):
    until(lambda: node.status().get("user_moves") == [], node.diagnosis,
          PATIENCE_S)


def await_crash(node):
    assert node.process.wait(PATIENCE_S) != 0
    node.process = None


# ---- the model ----

class Account:
    """Makes random changes. Those through JMAP are read back through IMAP."""

    def __init__(self, node, seed):
        self.random = random.Random(seed)
        self.made = 0
        self.history = []
        self.attach(node)
        self.followers = [Follower(self.jmap) for _ in range(3)]

    def attach(self, node, other=None):
        self.node = node
        self.imap = Imap(node.imap_port, "john")
        self.jmap = connect(other or node)
        self.read()

    def detach(self):
        self.imap.close()
        self.jmap.close()

    def read(self):
        self.folders, self.copies = read_imap(self.imap)
        self.emails = as_emails(self.folders, self.copies)

    def check(self, followers):
        for follower in followers:
            follower.check(self.jmap, self.random.choice((1, 2, 5, None)))
            compare(follower.objects, self.folders, self.emails)

    def step(self):
        changes = [self.append, self.append, self.deliver, self.import_email,
                   self.create_folder, self.create_mailbox]
        if self.copies:
            changes += [self.store, self.copy, self.expunge] * 2
        if self.emails:
            changes += [self.set_keywords, self.set_mailboxes] * 2
            changes += [self.destroy]
        if self.leaves():
            changes += [self.change_folder, self.change_mailbox]
        change = self.random.choice(changes)
        self.history.append(change.__name__)
        holds = change()
        self.read()
        assert holds is None or holds(), change.__name__
        # The last follower stays behind until the end.
        self.check([follower for follower, chance
                    in zip(self.followers, (0.25, 0.08, 0), strict=True)
                    if self.random.random() < chance])

    # choices

    def some(self, items, least=1):
        items = list(items)
        return self.random.sample(
            items, self.random.randint(least, min(3, len(items))))

    def folder(self):
        return self.random.choice(["INBOX", *self.folders])

    def leaves(self):
        return [path for path in self.folders
                if re.search(r"f\d+$", path)
                and not any(other.startswith(path + "/")
                            for other in self.folders)]

    def new_name(self):
        self.made += 1
        return f"f{self.made}"

    def new_message(self):
        self.made += 1
        return message(self.made, self.random.randrange(6))

    def select_some(self):
        path = self.random.choice(self.copies)["path"]
        self.imap.ok(f'SELECT "{path}"')
        return ",".join(self.some(copy["uid"] for copy in self.copies
                                  if copy["path"] == path))

    def email(self):
        """By a position that does not depend on the ids of a run."""
        return self.random.choice(list(self.emails))

    def keywords(self):
        return dict.fromkeys(self.some(KEYWORDS.values(), 0), True)

    def mailboxes(self):
        return dict.fromkeys(self.some(self.folders.values()), True)

    # IMAP and LMTP

    def append(self):
        self.imap.ok(('APPEND "%s" (%s) "%02d-Nov-2026 12:00:00 +0000" ' % (
            self.folder(), " ".join(self.some(KEYWORDS, 0)),
            self.random.randint(1, 9))).encode() + literal(self.new_message()))

    def deliver(self):
        with self.node.lmtp() as lmtp:
            answer = lmtp.deliver("a@example.org", ["john"], self.new_message())
        assert answer["john"][0] == 250, answer

    def store(self):
        self.imap.ok("UID STORE %s %sFLAGS (%s)" % (
            self.select_some(), self.random.choice(("+", "-", "")),
            " ".join(self.some([*KEYWORDS, "\\Deleted", "\\Deleted"]))))

    def copy(self):
        self.imap.ok('UID %s %s "%s"' % (self.random.choice(("COPY", "MOVE")),
                                         self.select_some(), self.folder()))

    def expunge(self):
        uid = self.select_some().split(",")[0]
        self.imap.ok(f"UID STORE {uid} +FLAGS (\\Deleted)")
        self.imap.ok("EXPUNGE")

    def create_folder(self):
        parent = self.random.choice(["", *self.leaves()])
        self.imap.ok('CREATE "%s"' % f"{parent}/{self.new_name()}".lstrip("/"))

    def change_folder(self):
        path = self.random.choice(self.leaves())
        if self.random.random() < 0.5:
            self.imap.ok(f'DELETE "{path}"')
        else:
            self.imap.ok(f'RENAME "{path.split("/")[0]}" {self.new_name()}')

    # JMAP; each returns what must hold afterwards

    def set(self, name, **arguments):
        answer = self.jmap.call(name, **arguments)
        assert not any(answer.get(key) for key in (
            "notCreated", "notUpdated", "notDestroyed")), (arguments, answer)
        return answer

    def import_email(self):
        wanted = {"mailboxIds": self.mailboxes(), "keywords": self.keywords()}
        blob = self.jmap.upload(self.new_message(), "message/rfc822")["blobId"]
        id = self.set("Email/import", emails={
            "e": {"blobId": blob, **wanted}})["created"]["e"]["id"]
        return lambda: all(self.emails[id][key] == wanted[key]
                           for key in wanted)

    def update(self, key, wanted):
        """Replaces the property, or patches it."""
        id = self.email()
        before, patch = self.emails[id], {key: wanted}
        if self.random.random() < 0.5:
            patch = {f"{key}/{name}": wanted.get(name)
                     for name in {**before[key], **wanted}}
        answer = self.set("Email/set", update={id: patch})
        # Keywords may change with a copy that leaves; the server reports that.
        after = {**before, key: wanted, **(answer["updated"][id] or {})}
        assert after[key] == wanted, (patch, answer)
        return lambda: self.emails[id] == after

    def set_keywords(self):
        return self.update("keywords", self.keywords())

    def set_mailboxes(self):
        return self.update("mailboxIds", self.mailboxes())

    def destroy(self):
        id, others = self.email(), set(self.emails)
        self.set("Email/set", destroy=[id])
        return lambda: set(self.emails) == others - {id}

    def create_mailbox(self):
        name = self.new_name()
        id = self.set("Mailbox/set",
                      create={"m": {"name": name}})["created"]["m"]["id"]
        return lambda: self.folders[name] == id

    def change_mailbox(self):
        id = self.folders[self.random.choice(self.leaves())]
        if self.random.random() < 0.5:
            self.set("Mailbox/set", destroy=[id], onDestroyRemoveEmails=True)
            return lambda: id not in self.folders.values()
        name = self.new_name()
        self.set("Mailbox/set", update={id: {"name": name, "parentId": None}})
        return lambda: self.folders[name] == id


class Site(cluster.Cluster):
    def __init__(self, tune):
        super().__init__(3, "mail_groups = 2;", env={"MURDER_TUNE": tune})
        self.group = None  # john's

    def new_node(self):
        return jmap_client.enable(super().new_node())

    def stay(self, rnd):
        """Only the frontends change."""

    def kill(self, rnd):
        node = self.leader(rnd.choice((0, self.group))) or self[0]
        node.kill()
        node.start()
        self.settle()

    def move(self, rnd):
        self.group = 3 - self.group
        rnd.choice(self.nodes).ctl("user", "move", "john", str(self.group))

    def crash_in_move(self, rnd):
        """The third node is down, and must catch up with the whole move."""
        if not murder.has_faults():
            return
        crash = {"MURDER_CRASH_AT": f"user_move_{rnd.choice(CRASH_POINTS)}:1"}
        for node in self.nodes:
            node.kill()
        for node in self.nodes[:2]:
            node.start(crash, init=False)
        self.group = 3 - self.group

        def crashed():
            return next((node for node in self.living()
                         if node.process.poll() is not None), None)

        until(lambda: crashed() or self[0].try_ctl(
            "user", "move", "john", str(self.group), "--no-wait")[0] == 0,
            self[0].diagnosis, PATIENCE_S)
        await_crash(until(crashed, "no runner has crashed", PATIENCE_S))
        for node in self.living():
            node.kill()
        for node in self.nodes:
            node.start(init=False)
        for node in self.nodes:
            node.await_port(node.jmap_port)
        self.settle()
        await_moves(self[0])


def run_model(seed, tune):
    print(f"# JMAP_SEED={SEED}", flush=True)
    with Site(tune) as site:
        site.group = site[0].user("john")
        account = Account(site[0], seed)
        rnd = account.random
        events = [site.stay, site.kill, site.move, site.crash_in_move]
        rnd.shuffle(events)
        try:
            for step in range(1, STEPS + 1):
                account.step()
                if step % 13 == 0:
                    event = events[step // 13 % len(events)]
                    account.history.append(event.__name__)
                    account.detach()
                    event(rnd)
                    before = account.folders, account.copies
                    account.attach(*rnd.sample(site.nodes, 2))
                    assert (account.folders, account.copies) == before
            account.check(account.followers)
        except Exception:
            print("#", *account.history[-40:], flush=True)
            raise
        account.detach()
        for node in site.nodes:
            node.verify()


@test
def both_protocols_agree_and_changes_are_complete():
    run_model(SEED, "")


@test
def the_same_when_a_sync_takes_many_commands():
    run_model(SEED + 1, FAST_UPKEEP + "email_notes=3")


# ---- moves ----

def shared_account(jmap):
    (account,) = set(jmap.session["accounts"]) - {jmap.account}
    return account


@test
def states_survive_a_crash_at_each_step_of_a_move():
    if not murder.has_faults():
        return
    with single(FAST_UPKEEP) as node:
        assert [node.user(name) for name in ("john", "jane")] == [1, 2]
        node.ctl("mailbox", "acl", "user.john", "jane", "lrs")
        fill(node, range(90))  # more rows than one command takes
        john, jane = connect(node), connect(node, "jane")
        followers = {john: Follower(john),
                     jane: Follower(jane, shared_account(jane))}
        for number, point in enumerate(CRASH_POINTS):
            fill(node, [100 + number])
            node.stop()
            node.start({"MURDER_CRASH_AT": f"user_move_{point}:1"})
            node.try_ctl("user", "move", "john", str(2 - number % 2),
                         "--no-wait")
            await_crash(node)
            node.start()
            for jmap, follower in followers.items():
                jmap.close()
                follower.check(jmap)  # while the move goes on
                assert len(follower.objects["Email"]) == 91 + number
            await_moves(node)
        node.verify()
        assert "deleted the unused" not in node.log_text()


@test
def states_survive_the_move_of_a_shared_tree():
    with single() as node:
        node.ctl("group", "set", "2", "--weight", "0")
        node.user("john")
        for name in "ab":
            node.ctl("mailbox", "create", name)
            node.ctl("mailbox", "acl", name, "john", "lrswi")
            fill(node, range(20), f'"Shared Folders/{name}"')
        with connect(node) as john:
            followers = [Follower(john, account)
                         for account in john.session["accounts"]]
            node.ctl("group", "set", "2", "--weight", "100")
            node.ctl("rebalance")
            node.await_log("shared folder")
            for name in "ab":
                fill(node, [20], f'"Shared Folders/{name}"')
            for follower in followers:
                follower.check(john)
        assert sorted(len(follower.objects["Email"])
                      for follower in followers) == [0, 21, 21]
        assert re.search("shared folder . moved from", node.log_text())
        node.verify()


@test
def a_full_target_gets_the_mail_without_its_index():
    if not murder.has_faults():
        return
    settings = ('mail_groups = 2; store = { map_size = "16M"; '
                'fill_limit = 80; wal_segment = "1M"; };')
    with jmap_client.enable(murder.Node(settings=settings)) as node:
        assert [node.user(name) for name in ("john", "jane")] == [1, 2]
        fill(node, range(3))
        with connect(node) as john:
            Follower(john)
        fill_group(node)
        node.stop()
        node.start({"MURDER_CRASH_AT": "user_move_arrived:1"})
        node.try_ctl("user", "move", "john", "2", "--no-wait")
        await_crash(node)
        config = Path(node.config)
        config.write_text(config.read_text().replace("fill_limit = 80",
                                                     "fill_limit = 10"))
        node.start()
        await_moves(node)
        assert "to group 2: no space left; it will be" in node.log_text()
        with Imap(node.imap_port, "john") as imap:
            assert imap.count() == 3
        with connect(node) as john:
            assert len(Follower(john).objects["Email"]) == 3
        node.verify()


# ---- upkeep ----

def is_gone(jmap, blob):
    try:
        assert jmap.download(blob) == b"an upload"
    except jmap_client.JmapError as error:
        assert error.status == 404, error
        return True
    return False


@test
def uploads_and_unused_indexes_expire():
    if not murder.has_faults():
        return
    with single(FAST_UPKEEP, sick=True) as node:
        for name in ("john", "jane"):
            node.user(name)
        node.ctl("mailbox", "acl", "user.john", "jane", "lrs")
        fill(node, range(3))
        john, jane = connect(node), connect(node, "jane")
        own, shared = Follower(john), Follower(jane, shared_account(jane))
        blob = john.upload(b"an upload", "text/plain")["blobId"]
        assert node.verify()["messages"] == 4
        until(lambda: os.path.exists(node.data + "/clock"), "the clock",
              PATIENCE_S)
        clocks.jump(node, 91)
        until(lambda: node.status()["troubles"], node.diagnosis, PATIENCE_S)
        assert node.verify()["messages"] == 4
        assert "deleted the unused" not in node.log_text()
        node.ctl("clock", "accept")
        node.await_log("deleted the unused email index")
        until(lambda: node.verify()["messages"] == 3, node.diagnosis,
              PATIENCE_S)
        john.close()
        jane.close()
        assert is_gone(john, blob)
        own.check(john)
        assert not can_follow(shared, jane)


def begin_index(node, messages):
    """Leaves the node stopped, and john's index unfinished."""
    node.stop()
    node.start({"MURDER_TUNE": "email_notes=1,emails_sync_ms=50,"
                "emails_upkeep_ms=3600000"})

    def applied():
        return node.status()["groups"][1]["applied_index"]

    def has_begun():
        with connect(node) as john:
            answer = john.request([["Email/query", {
                "accountId": john.account}, "0"]])["methodResponses"][0]
        assert answer[1]["type"] == "serverUnavailable", answer
        return applied() >= before + 3

    with Imap(node.imap_port, "john") as imap:
        assert imap.count() == messages
    before = applied()
    until(has_begun, node.diagnosis, PATIENCE_S)
    node.stop()


@test
def an_index_is_finished_in_the_background():
    if not murder.has_faults():
        return
    with single() as node:
        node.user("john")
        fill(node, range(4))
        with Imap(node.imap_port, "john", mailbox="INBOX") as imap:
            for _ in range(10):
                imap.ok("UID COPY 1:* INBOX")
                imap.ok("NOOP")
        begin_index(node, 4096)
        node.start({"MURDER_TUNE": FAST_UPKEEP
                    + "email_notes=1,emails_sync_ms=50"})
        until(lambda: node.log_text().count("building the email index") > 1,
              node.diagnosis, PATIENCE_S)
        assert "cannot build" not in node.log_text()
        node.stop()
        node.start({"MURDER_TUNE": FAST_UPKEEP})
        node.await_log("for user %s is complete" % re.search(
            r"index of root \d+ for user (\d+)", node.log_text())[1])
        with connect(node) as john, Imap(node.imap_port, "john") as imap:
            folders, copies = read_imap(imap)
            compare(Follower(john).objects, folders, as_emails(folders, copies))
        node.verify()


@test
def a_build_without_room_says_why_and_backs_off():
    if not murder.has_faults():
        return
    settings = ('mail_groups = 1; store = { map_size = "16M"; '
                'fill_limit = 80; wal_segment = "1M"; };')
    with jmap_client.enable(murder.Node(settings=settings)) as node:
        node.user("john")
        node.user("jane")
        fill(node, range(400))
        fill_group(node)
        begin_index(node, 400)
        config = Path(node.config)
        roomy = config.read_text()
        config.write_text(roomy.replace("fill_limit = 80", "fill_limit = 10"))
        node.start({"MURDER_TUNE": FAST_UPKEEP})
        refusal = r"(?m)^(\S+) .*cannot build the email index .*: no space left"
        times = until(lambda: re.findall(refusal, node.log_text()),
                      node.diagnosis, PATIENCE_S,
                      accept=lambda found: len(found) >= 7)
        first, *_, last = map(datetime.fromisoformat, times[:7])
        assert (last - first).total_seconds() > 3  # 0.1 s, doubled five times
        node.stop()
        config.write_text(roomy)
        node.start({"MURDER_TUNE": FAST_UPKEEP})
        node.await_log("is complete")
        node.verify()


# ---- states from before a restore ----

@test
def a_restored_cluster_refuses_old_states():
    with backup_site.directory() as path:
        with single() as old:
            old.user("john")
            fill(old, range(3))
            with connect(old) as john:
                follower = Follower(john)
                john.upload(b"an upload", "text/plain")
                assert backup_site.run(old, "backup", path)["messages"] == 3
                fill(old, range(3, 5))
                follower.check(john)
        with single() as new:
            backup_site.run(new, "restore", path)
            with connect(new) as john:
                Follower(john)
                fill(new, range(5, 9))
                follower.account = john.account
                assert not can_follow(follower, john)


@test
def a_removed_users_index_is_deleted():
    if not murder.has_faults():
        return
    with single(FAST_UPKEEP) as node:
        node.user("john")
        fill(node, range(3))
        with connect(node) as john:
            follower = Follower(john)
        node.ctl("user", "remove", "john")
        node.await_log("deleted the unused email index")
        node.ctl("mailbox", "undelete", "user.john", "--with-credentials")
        node.ctl("user", "passwd", "john", stdin=murder.PASSWORD % "john")
        fill(node, [3])
        with connect(node) as john:
            follower.account = john.account
            assert not can_follow(follower, john)
            assert len(Follower(john).objects["Email"]) == 4
        node.verify()


test.run()
