#!/usr/bin/env python3
"""Damage to the log's last batch is told from a torn write, and repaired."""

import glob
import os

import cluster
import murder
from damage import change, find
from murder import message, ok
from polling import throughout, until

test = murder.Tests()

ONE_GROUP = "mail_groups = 1;"
BLOCK = 4096


def append(node, number):
    """The keyword finds the message's entry in the log."""
    imap = node.imap("john")
    ok(imap.append("INBOX", "(keyword%d)" % number, None, message(number)))
    imap.shutdown()


def damage(node, number, wipe=False):
    """Makes that entry's batch the last one, and damages or wipes it."""
    wal = os.path.join(node.data, "wal")
    path, at = find(wal, b"keyword%d" % number)
    assert path in sorted(glob.glob(os.path.join(wal, "*.wal")))[-2:]
    start = at // BLOCK * BLOCK + (0 if wipe else BLOCK)
    change(path, start, bytes(os.path.getsize(path) - start))
    if not wipe:
        change(path, at, b"KEYWORD")


def forget_end(node):
    """As after a power failure: nothing says that the batch was durable."""
    change(os.path.join(node.data, "log_end"), 0, bytes(24))


def kinds(node):
    return [trouble["kind"] for trouble in node.ctl("status")["troubles"]]


def count(node):
    imap = node.imap("john")
    exists = int(ok(imap.select("INBOX", readonly=True))[0])
    imap.logout()
    return exists


def is_settled(node):
    return not any(group.get("abstains")
                   for group in node.ctl("status")["groups"])


@test
def a_single_node_reports_the_loss():
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("john")
        append(node, 0)
        for number, wipe in ((1, False), (2, True)):
            append(node, number)
            node.kill()
            damage(node, number, wipe)
            node.start()
            until(lambda: kinds(node) == ["log_lost"], seconds=30)
            assert node.ctl("status")["health"]["state"] == "trouble"
            assert count(node) == 1
        node.await_log("the end of the log is damaged")
        assert node.data + "/wal/" in node.ctl_text("status")


@test
def a_damaged_replica_elects_no_leader_that_lacks_its_entry():
    with cluster.Cluster(3, settings=ONE_GROUP) as nodes:
        nodes.user("john")
        leader = nodes.leader(1)
        damaged, behind = [node for node in nodes if node is not leader]
        behind.stop()
        append(leader, 1)  # only these two have it
        damaged.kill()
        leader.kill()
        damage(damaged, 1)

        behind.start()
        for _ in range(2):  # a restart does not make it forget
            if damaged.process:
                damaged.kill()
            damaged.start()
            assert kinds(damaged) == ["log_damaged"]
        for _ in throughout(4):  # several election timeouts
            for node in (damaged, behind):
                assert not node.status()["groups"][1]["leader"]

        leader.start()
        until(lambda: is_settled(damaged), seconds=30)
        nodes.settle()
        assert [count(node) for node in nodes] == [1, 1, 1]
        assert damaged.ctl("status")["log_end"]["found"] == "damaged"

        # After a clean stop the state is ahead of the damaged log.
        follower = next(n for n in nodes if n is not nodes.leader(0))
        nodes[0].ctl("mailbox", "create", "user.john.keyword2")
        nodes.settle()
        follower.stop()
        damage(follower, 2)
        follower.start()
        until(lambda: is_settled(follower), seconds=30)
        nodes.settle()
        append(follower, 3)
        assert [count(node) for node in nodes] == [2, 2, 2]
        follower.verify()


@test
def all_nodes_at_once_recover_by_themselves():
    with cluster.Cluster(3, settings=ONE_GROUP) as nodes:
        nodes.user("john")
        append(nodes[0], 0)
        for number, found in ((1, "torn"), (2, "damaged")):
            append(nodes[0], number)
            nodes.settle()
            for node in nodes:
                node.kill()
            for node in nodes:
                damage(node, number)
                if found == "torn":
                    forget_end(node)
            for node in nodes:
                node.start()
            until(lambda: all(is_settled(node) for node in nodes), seconds=30)
            nodes.settle()
            for node in nodes:
                assert node.ctl("status")["log_end"]["found"] == found
                assert count(node) == 1


test.run()
