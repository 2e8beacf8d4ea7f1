#!/usr/bin/env python3
"""The MTA sends a message for an alias again, because one member is full."""

import contextlib

import cluster
import murder
from backup_site import expunge
from users_site import add_users, counts

test = murder.Tests()

MEMBERS = ("ann", "zoe", "full")
ALARM = b"Subject: no Message-ID\r\n\r\n" + b"alarm\r\n" * 300
RELAYED = b"Received: by mx.example.org id 4F2A\r\n" + ALARM


def prepare(node):
    add_users(node, *MEMBERS)
    node.ctl("alias", "add", "all", *MEMBERS)


def send(node, text):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@example.net", ["all"], text)["all"][0]


def check_retries(first, second):
    """A member empties the INBOX between two attempts."""
    for text in (RELAYED, murder.message(1, 2000), murder.noise(2, 100000)):
        first.ctl("user", "set", "full", "--quota", "1K")
        assert send(first, text) == 452
        assert counts(first, *MEMBERS) == [1, 1, 0]
        expunge(first.imap("ann"), "INBOX", "1:*")
        assert send(second, text) == 452
        first.ctl("user", "set", "full", "--quota", "1G")
        assert send(second, text) == 250
        assert counts(first, *MEMBERS) == [0, 1, 1]
        for user in MEMBERS[1:]:
            expunge(first.imap(user), "INBOX", "1:*")


@test
def a_retry_at_any_node_makes_no_second_copy():
    with cluster.Cluster(2, settings="mail_groups = 3;") as nodes:
        prepare(nodes[0])
        check_retries(nodes[0], nodes[1])
        nodes[0].ctl("sieve", "put", "ann", "s", "-", "--activate",
                     stdin="keep;")
        check_retries(nodes[1], nodes[0])


@test
def equal_messages_are_not_taken_for_retries():
    """The MTA gives up on two alarms, and delivers the third."""
    with murder.Node() as node:
        prepare(node)
        node.ctl("user", "set", "full", "--quota", "1K")
        assert [send(node, ALARM), send(node, ALARM)] == [452, 452]
        assert counts(node, *MEMBERS) == [2, 2, 0]
        node.ctl("user", "set", "full", "--quota", "1G")
        assert send(node, ALARM) == 250
        assert counts(node, *MEMBERS) == [3, 3, 1]


@test
def a_crash_before_the_receipts_makes_no_second_copy():
    with murder.Node() as node:
        prepare(node)
        node.ctl("sieve", "put", "zoe", "s", "-", "--activate", stdin="keep;")
        node.ctl("user", "set", "full", "--quota", "1K")
        node.stop()
        node.start({"MURDER_CRASH_AT": "alias_before_receipts:1"})
        with contextlib.suppress(EOFError, ConnectionError):
            send(node, RELAYED)
        assert node.process.wait(60) == 86
        node.start()
        assert counts(node, *MEMBERS) == [1, 1, 0]
        assert send(node, RELAYED) == 452
        assert counts(node, *MEMBERS) == [1, 1, 0]
        expunge(node.imap("ann"), "INBOX", "1:*")
        node.ctl("user", "set", "full", "--quota", "1G")
        assert send(node, RELAYED) == 250
        assert counts(node, *MEMBERS) == [0, 1, 1]


test.run()
