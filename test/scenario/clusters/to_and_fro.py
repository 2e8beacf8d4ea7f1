#!/usr/bin/env python3
"""A message moved from john's INBOX to jane's and back is there once.

    to_and_fro.py [TRIPS] [--results FILE]    `make to-and-fro TRIPS=1000`

One message goes there and back, over any of three nodes, while these are killed
(kill -9), one after the other or all at once. Who is cut off looks where the
message is: in one INBOX, or for a while in both, but never in none. In the end
it is in john's, once, with all that it had: octets, flags, date and EMAILID.
"""

import argparse
import concurrent.futures
import random
import threading

import cluster
import ledger
import murder
from ledger import ok
from polling import until

TRIPS = 15  # there and back
TRIPS_A_DEATH = 15  # at most
PATIENCE_S = 120  # for one way, whoever dies meanwhile
INBOXES = ("INBOX", '"Other Users/jane"')
ALL = "(EMAILID FLAGS INTERNALDATE BODY.PEEK[])"

parser = argparse.ArgumentParser()
parser.add_argument("trips", nargs="?", type=int, default=TRIPS)
parser.add_argument("--results", help="a table that gets a row")
OPTIONS = parser.parse_args()
test = murder.Tests([])
murder.imaplib.Commands["MOVE"] = ("SELECTED",)


class Killer:
    """Kills nodes and starts them again, until it is told to stop."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.deaths = 0
        self.over = threading.Event()

    def run(self):
        while not self.over.wait(random.uniform(0, 1)):
            victims = random.sample(self.nodes.nodes,
                                    random.choice((1, 1, 1, 1, 3)))
            for node in victims:
                node.kill()
            self.deaths += len(victims)
            for node in victims:
                node.start()


class Carrier:
    """John, who moves the message, each time on any node that answers."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.sessions = {}  # node -> IMAP
        self.cut_off = 0

    def carry(self, source, target):
        until(lambda: self.has_arrived(source, target),
              "it does not get to " + target, PATIENCE_S, interval=0.02)

    def has_arrived(self, source, target):
        """False: a MOVE is under way, or nobody leads, or the node died."""
        node = random.choice(self.nodes.nodes)
        try:
            if node not in self.sessions:
                self.sessions[node] = node.imap("john")
            return step(self.sessions[node], source, target)
        except ledger.Refused:
            pass
        except ledger.GONE:
            self.cut_off += self.sessions.pop(node, None) is not None
        return False


def step(imap, source, target):
    """Whether the message is in the target now, and nowhere else."""
    there, arrived = find(imap, source), find(imap, target)
    assert there or arrived, "the message is in neither INBOX"
    if arrived:
        return not there  # else a MOVE is not at its end
    ok(imap.select(source))
    ok(imap.uid("MOVE", there, target))
    return imap.response("COPYUID")[1] != [None]


def find(imap, inbox):
    """Its UID; a node that may be out of date says READ-ONLY: an error."""
    ok(imap.select(inbox))
    uids = ok(imap.uid("SEARCH", "ALL"))[0].split()
    assert len(uids) < 2, "the message is there twice"
    return uids[0].decode() if uids else None


def prepare(nodes):
    """Two users of different groups, and the message; gives all of it."""
    groups = [nodes[0].user(name) for name in ("john", "jane")]
    assert groups[0] != groups[1], groups
    ok(nodes[0].imap("jane").setacl("INBOX", "john", "lrswite"))
    imap = nodes[0].imap("john")
    ok(imap.append("INBOX", r"(\Flagged $kept)",
                   '"24-Nov-2020 12:00:00 +0100"', murder.message(1, 4096)))
    return read(nodes[0])


def read(node):
    """All of what is in john's INBOX; there is nothing in jane's."""
    imap = node.imap("john")
    assert ok(imap.select(INBOXES[1])) == [b"0"]
    assert ok(imap.select(INBOXES[0])) == [b"1"]
    return ok(imap.fetch("1", ALL))


@test
def a_message_moved_to_and_fro_under_kill_9_is_there_once():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        before = prepare(nodes)
        killer, carrier = Killer(nodes), Carrier(nodes)
        trips = 0
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            killing = pool.submit(killer.run)
            try:
                while (trips < OPTIONS.trips
                       or killer.deaths * TRIPS_A_DEATH < OPTIONS.trips):
                    carrier.carry(*INBOXES)
                    carrier.carry(*reversed(INBOXES))
                    trips += 1
            finally:
                killer.over.set()
                killing.result()
        nodes.settle()
        for node in nodes:
            assert not any(group.get("claims")
                           for group in node.ctl("status")["groups"])
            assert read(node) == before, (read(node), before)
            node.verify()
        text = ("%d times to jane's INBOX and back, %d kills, %d connections "
                "cut off" % (trips, killer.deaths, carrier.cut_off))
        print("#", text)
    if OPTIONS.results:
        ledger.record(OPTIONS.results, "to and fro", murder.kind_of_build(),
                      text + "; the message is there once")


test.run()
