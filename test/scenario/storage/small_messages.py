#!/usr/bin/env python3
"""Small messages travel inside their log commands, and nothing else changes."""

import hashlib
import json
import os
import pathlib

import cluster
import murder
from imap_client import exchange, literal
from murder import message, ok
from polling import until
from starvation import time_limit

test = murder.Tests()
LIMIT = 16384


def sized(number, size):
    return message(number, size)[:size - 2] + b"\r\n"


def inline_sizes(node):
    """The sizes of the inline bodies in the log."""
    text = node.ctl_text("--json", "log", "dump")
    assert "line of message" not in text
    lines = [json.loads(line) for line in text.splitlines()]
    return sorted(line["inline_bytes"] for line in lines
                  if "inline_bytes" in line)


def digests(texts):
    return [hashlib.sha256(text).hexdigest() for text in texts]


def mail_of(node, user):
    with node.imap(user) as imap:
        ok(imap.select())
        parts = ok(imap.fetch("1:*", "BODY.PEEK[]"))
    return [part[1] for part in parts if isinstance(part, tuple)]


def append_raw(imap, *texts):
    """One APPEND; imaplib's would change line ends."""
    last = exchange(imap, b"APPEND INBOX " + b" ".join(map(literal, texts)))[-1]
    assert last.startswith(b"t OK"), last


@test
def the_limit_decides_and_a_power_cut_loses_nothing():
    grows = b"Subject: bare line ends\n\n" + b"x\n" * 8000
    with murder.Node(shim=True, settings="mail_groups = 1;") as node:
        node.user("john")
        texts = [sized(1, LIMIT), sized(2, LIMIT + 1), grows,
                 sized(3, 300), sized(4, 400), sized(5, 500)]
        imap = node.imap("john")
        for some in ([texts[0]], [texts[1]], [grows], texts[3:5], texts[5:]):
            append_raw(imap, *some)
        assert inline_sizes(node) == [500, LIMIT]
        node.kill()
        node.power_cut("lose", 0)
        node.start()
        texts[2] = grows.replace(b"\n", b"\r\n")
        assert digests(mail_of(node, "john")) == digests(texts)
        node.verify()


def a_checkpoint_makes_them_durable():
    """The replay no longer has them. Mutant M80 fails here."""
    with murder.Node(shim=True, settings="mail_groups = 1;",
                     env={"MURDER_TUNE": "checkpoint_age_ms=1"}) as node:
        node.user("john")
        ok(node.imap("john").append("INBOX", None, None, message(1)))

        def checkpointed():
            return not any(group["checkpoint_index"] < group["applied_index"]
                           for group in node.status()["groups"]
                           if group["group"])

        until(checkpointed, "no checkpoint", cluster.SETTLE_S)
        node.kill()
        node.power_cut("lose", 0)
        node.start()
        assert mail_of(node, "john") == [message(1)]


def one_that_the_store_refuses_is_not_reported_lost():
    with murder.Node(settings="mail_groups = 1;",
                     env={"MURDER_TUNE": "inline_puts_fail=1"}) as node:
        node.user("john")
        ok(node.imap("john").append("INBOX", None, None, message(1)))
        status, found = node.try_ctl("recover", "bodies", "--yes")
        assert (status, found["lost"], found["declared"]) == (1, 0, 0), found
        assert (found["missing"], found["waiting"]) == (0, 1), found
        assert found["unasked"] == 0, found
        text = node.run_ctl("recover", "bodies").stdout
        assert "1 not lost, but waiting" in text, text
        node.kill()
        node.env.pop("MURDER_TUNE")
        node.start()
        until(lambda: not node.ctl("recover", "bodies")["waiting"],
              "it is not stored", cluster.SETTLE_S)
        assert mail_of(node, "john") == [message(1)]
        node.verify()


def one_that_the_store_refuses_reaches_a_new_replica():
    """The log is cut, so the table of the first node has the only copy."""
    tune = "inline_puts_fail=1,snapshot_entries=10,trailing_entries=5"
    small = 'store = { wal_segment = "128K"; wal_keep = "1M"; };'
    with cluster.Cluster(1, settings="mail_groups = 1;" + small,
                         env={"MURDER_TUNE": tune}) as nodes:
        nodes.user("john")
        imap = nodes[0].imap("john")
        ok(imap.append("INBOX", None, None, message(1)))
        ok(imap.select())
        flags = " ".join("k%048d" % number for number in range(30))
        with time_limit(cluster.SETTLE_S) as is_over:
            while inline_sizes(nodes[0]):
                assert not is_over(), "the log is not cut"
                for sign in "+-" * 50:
                    ok(imap.store("1", sign + "FLAGS.SILENT", "(%s)" % flags))
        new = nodes.new_node()
        new.env = {}
        nodes.join(new)

        def caught_up():
            return all(sum(r["serving"] for r in group["replicas"]) == 2
                       for group in new.status()["cluster_groups"])

        until(caught_up, "it does not catch up", cluster.SETTLE_S)
        found = new.ctl("recover", "bodies", "--yes")
        assert (found["lost"], found["declared"]) == (0, 0), found
        assert mail_of(new, "john") == [message(1)]


if murder.has_faults():
    test(one_that_the_store_refuses_reaches_a_new_replica)
    test(a_checkpoint_makes_them_durable)
    test(one_that_the_store_refuses_is_not_reported_lost)


@test
def they_are_uploaded_when_they_cannot_be_inline():
    ways = [{"inline": False}]
    if murder.has_faults():
        ways.append({"env": {"MURDER_TUNE": "offer_inline_max=1"}})
    for way in ways:
        with murder.Node(settings="mail_groups = 1;", **way) as node:
            node.user("john")
            ok(node.imap("john").append("INBOX", None, None, message(1)))
            assert mail_of(node, "john") == [message(1)]
            assert inline_sizes(node) == [], way


@test
def each_group_of_a_delivery_gets_it_on_every_replica():
    users = ["john", "jane", "joan", "jack"]
    with cluster.Cluster(3, settings="mail_groups = 2;") as nodes:
        for user in users:
            nodes.user(user)
        with nodes[1].lmtp() as lmtp:
            for text in (message(1), message(2, 2 * LIMIT)):
                replies = lmtp.deliver("a@example.org", users, text)
                assert [replies[u][0] for u in users] == [250] * 4, replies
        for node in nodes:
            for user in users:
                small, large = mail_of(node, user)
                assert small.endswith(message(1))
                assert large.endswith(message(2, 2 * LIMIT))
            sizes = inline_sizes(node)
            assert len(sizes) > 1 and set(sizes) == {len(small)}, sizes


def is_in_the_log(node, text):
    files = pathlib.Path(node.data, "wal").iterdir()
    return any(text in path.read_bytes() for path in files)


@test
def they_are_replicated_compressed():
    text, noise = sized(1, LIMIT), b"\r\n" + os.urandom(999).hex().encode()
    with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
        nodes.user("john")
        append_raw(nodes[0].imap("john"), text)
        append_raw(nodes[1].imap("john"), noise)
        for node in nodes:
            assert mail_of(node, "john") == [text, noise]
            assert inline_sizes(node) == [len(noise), LIMIT]
            assert not is_in_the_log(node, text[:1000])
        nodes[2].kill()
        nodes[2].start()
        assert mail_of(nodes[2], "john") == [text, noise]
        nodes[2].verify()


if __name__ == "__main__":
    test.run()
