"""Three nodes of an old release that were killed at a bad time.

They were under load, one of them lagged, and a MOVE between two mail groups was
open. The old programs have no crash points. So the target of that MOVE is a
group whose only replica is on the lagging node, which is paused.
"""

import contextlib
import copy
import itertools
import re
import shutil
import signal

import cluster
import ledger
import level_20
from contents import assert_goes_on, assert_same, fill, old_site, view
from load import Load
from murder import message, ok
from polling import until
from rig import await_service

GROUPS = 3
LONE_GROUP = 3  # it has one replica
FLAGS = frozenset(("\\Flagged", "$kept"))


class Mover:
    """A user who moves messages to the INBOX of a user in another group."""

    def __init__(self, node, name, source, target, count):
        self.name = add_user(node, name, source)
        other = add_user(node, name + "peer", target)
        self.boxes = ("INBOX", f'"Other Users/{other}"')
        self.count = count
        self.moves = 0
        with node.imap(other) as imap:
            ok(imap.setacl("INBOX", self.name, "lrswite"))
        with node.imap(self.name) as imap:
            for number in range(self.count):
                ok(imap.append("INBOX", "(%s)" % " ".join(FLAGS), None,
                               self.text(number)))

    @staticmethod
    def text(number):
        return message(number, ledger.SIZES[number % len(ledger.SIZES)])

    def to_and_fro(self, node, state, user):
        """A client of a Load. The kill may meet any step of its MOVEs."""
        imap = node.imap(user)
        for source, target in itertools.cycle((self.boxes, self.boxes[::-1])):
            if state.over:
                return
            if ledger.ok(imap.select(source)) != [b"0"]:
                ledger.ok(imap.xatom("MOVE", "1:*", target))
                self.moves += 1

    def assert_each_once(self, node):
        found = []
        with node.imap(self.name) as imap:
            for box in self.boxes:
                ok(imap.select(box, readonly=True))
                for uid, number, flags in ledger.read_messages(imap):
                    data = ok(imap.uid("FETCH", str(uid), "(BODY.PEEK[])"))
                    assert data[0][1] == self.text(number), (box, number)
                    assert flags == FLAGS, (box, number, flags)
                    found.append(number)
        assert sorted(found) == list(range(self.count)), (self.name, found)


def add_user(node, prefix, group):
    """Returns the name. The first release cannot be told the group."""
    for number in range(10 * GROUPS):
        if node.user(f"{prefix}{number}") == group:
            return f"{prefix}{number}"
    raise AssertionError(f"group {group} gets no users")


def groups_of(node):
    return {group["group"]: group for group in node.status()["groups"]}


class Site:
    def __init__(self, nodes, old):
        self.nodes, self.old = nodes, old
        first = nodes[0]
        fill(first, old)
        Load.add_users(first)
        self.stuck = Mover(first, "stuck", 1, LONE_GROUP, 6)
        self.busy = Mover(first, "busy", 2, 1, 3)
        first.ctl("group", "set", str(LONE_GROUP), "--replicas", "1")
        until(self.lone_hosts, first.diagnosis, cluster.SETTLE_S,
              accept=lambda hosts: len(hosts) == 1, interval=0.2)
        nodes.settle()
        self.lagging, = self.lone_hosts()
        self.ahead = [node for node in nodes if node is not self.lagging]
        self.before = view(first, old)
        self.load = Load(self.ahead)
        self.load.add(self.busy.to_and_fro, self.busy.name)
        self.clients = None

    def lone_hosts(self):
        return [node for node in self.nodes if LONE_GROUP in groups_of(node)]

    def crash(self):
        near = self.ahead[0]
        with self.load, contextlib.ExitStack() as kills:
            for node in self.nodes:
                kills.callback(node.kill)
            self.load.await_progress()
            imap = near.imap(self.stuck.name)
            kills.callback(imap.sock.close)
            ok(imap.select("INBOX"))
            behind = groups_of(self.lagging)
            self.lagging.process.send_signal(signal.SIGSTOP)
            self.load.await_progress()
            imap.send(b"a MOVE 1:* %s\r\n" % self.stuck.boxes[1].encode())
            moves = self.busy.moves

            def is_bad_time():
                return self.busy.moves > moves + 1 and all(
                    groups[1]["claimed"] >= self.stuck.count
                    and groups[1]["commit_index"] > behind[1]["last_index"]
                    for groups in map(groups_of, self.ahead))

            until(is_bad_time, near.diagnosis, cluster.SETTLE_S)
            for node in self.ahead:
                node.process.kill()

    def save(self):
        """Keeps the state after the crash for `rewind`."""
        for node in self.nodes:
            shutil.copytree(node.data, node.folder + "/crashed",
                            ignore=shutil.ignore_patterns("*.sock"))
        self.clients = self.copy_of_clients(
            (self.load.ledger, level_20.held))

    @staticmethod
    def copy_of_clients(clients):
        lock = clients[0].lock
        return copy.deepcopy(clients, {id(lock): lock})

    def rewind(self):
        for node in self.nodes.living():
            node.stop()
        for node in self.nodes:
            node.roll_back(node.folder + "/crashed")
            open(node.log, "wb").close()
        self.load.ledger, level_20.held = self.copy_of_clients(self.clients)

    def comparable(self, seen):
        """The mailboxes of a removed member are listed under another one."""
        if all(node.process for node in self.nodes):
            return seen
        return dict(seen, names=re.sub(r" n\d!", " !", seen["names"]))

    def assert_whole(self):
        """After the new programs have been started."""
        await_service(self.nodes)
        living = self.nodes.living()
        until(lambda: not any(group.get("claims") for node in living
                              for group in groups_of(node).values()),
              living[0].diagnosis, cluster.SETTLE_S, interval=0.2)
        self.load.ledger.deliver_again(living[0])
        for node in living:
            self.load.ledger.judge(node)
            self.stuck.assert_each_once(node)
            self.busy.assert_each_once(node)
        for node in living:
            assert_same(node, self.comparable(view(node, self.old)),
                        self.comparable(self.before))
        # The scrub needs replicas to compare.
        living[0].ctl("group", "set", str(LONE_GROUP), "--replicas", "3")
        self.nodes.settle()
        assert_goes_on(self.nodes, self.old)
        print("#", self.load.ledger.numbers(), flush=True)


@contextlib.contextmanager
def crashed_site(old):
    with old_site(old) as nodes:
        site = Site(nodes, old)
        site.crash()
        yield site
