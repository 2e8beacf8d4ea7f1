#!/usr/bin/env python3
"""One user's \\Seen in a shared folder is no news to other users."""

import re

import cluster
import murder
from imap_client import Imap

test = murder.Tests()

NEWS = '"Shared Folders/news"'


def reader(node, user, enable=None):
    imap = Imap(node.imap_port, user)
    if enable:
        imap.ok("ENABLE " + enable)
    imap.ok("SELECT " + NEWS)
    return imap


def fetched(responses):
    return {int(n): set(flags.split()) for n, flags in re.findall(
        r"\* (\d+) FETCH .*FLAGS \((.*?)\)", "\n".join(responses))}


def prepare(node):
    for user in "jane", "john", "joe":
        node.user(user)
    node.ctl("mailbox", "create", "news")
    node.ctl("mailbox", "acl", "news", "anyone", "lrswi")
    jane = Imap(node.imap_port, "jane")
    for number in range(5):
        jane.append(NEWS, murder.message(number))


@test
def only_the_users_own_sessions_are_told():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        prepare(nodes[0])
        both = nodes[0], nodes.add_frontend()
        jane, joe = reader(both[0], "jane"), reader(both[1], "joe")
        twins = [reader(node, "jane") for node in both]
        idlers, pollers = ([reader(node, "john", enable) for node in both
                            for enable in (None, "QRESYNC")] for _ in "ab")
        for imap in twins + idlers:
            imap.idle()
        for command, flags in ((r"STORE 1 +FLAGS (\Seen)", {r"\Seen"}),
                               (r"STORE 1 -FLAGS (\Seen)", set()),
                               ("FETCH 1 BODY[]", {r"\Seen"})):
            jane.ok(command)
            for twin in twins:
                assert fetched(twin.until(r"\* 1 FETCH")) == {1: flags}
        assert list(fetched(joe.ok(r"STORE 2 +FLAGS (\Seen)"))) == [2]
        for imap in pollers + [jane]:
            assert imap.ok("NOOP") == []

        jane.ok(r"STORE 3 +FLAGS (\Flagged)")
        joe.ok(r"STORE 3:4 +FLAGS (\Seen)")
        for imap in idlers:
            assert fetched(imap.until(r"\* 3 FETCH")) == {3: {r"\Flagged"}}
        for imap in pollers:
            assert fetched(imap.ok("NOOP")) == {3: {r"\Flagged"}}
        nodes[0].verify()


@test
def a_client_of_condstore_learns_the_modseq_when_it_matters():
    with murder.Node(settings="mail_groups = 1;") as node:
        prepare(node)
        jane, john = reader(node, "jane"), reader(node, "john", "QRESYNC")
        known = re.search(r"MODSEQ \((\d+)", john.text("FETCH 5 MODSEQ"))[1]
        jane.ok(r"STORE 5 +FLAGS (\Seen)")
        store = r"STORE 5 (UNCHANGEDSINCE %s) +FLAGS.SILENT (\Flagged)"
        now = re.search(r"MODSEQ \((\d+)", john.text(store % known))[1]
        assert "[MODIFIED 5]" in john.status and int(now) > int(known)
        assert list(fetched(john.ok(
            "FETCH 1:* FLAGS (CHANGEDSINCE %s)" % known))) == [5]
        john.ok(store % now)
        assert "MODIFIED" not in john.status


@test
def notify_tells_only_the_user_who_has_read():
    with murder.Node(settings="mail_groups = 1;") as node:
        prepare(node)
        twin, john = Imap(node.imap_port, "jane"), Imap(node.imap_port, "john")
        for imap in twin, john:
            imap.ok("ENABLE CONDSTORE")
            imap.ok("NOTIFY SET (mailboxes %s (MessageNew MessageExpunge "
                    "FlagChange))" % NEWS)
        jane = reader(node, "jane")
        jane.ok(r"STORE 1 +FLAGS (\Seen)")
        assert "UNSEEN 4" in twin.response()
        jane.append(NEWS, murder.message(6))
        assert "MESSAGES 6" in john.response()


if __name__ == "__main__":
    test.run()
