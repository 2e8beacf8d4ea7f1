#!/usr/bin/env python3
"""Another key for a node's links, while the cluster works."""

import os

import cluster
import murder
from murder import message, ok
from polling import until

test = murder.Tests()


def key(node):
    with open(os.path.join(node.data, "key.pem"), encoding="ascii") as file:
        return file.read()


def await_links(nodes):
    """Each is linked with each, by both kinds of links."""
    def down():
        return [
            link for node in nodes.living()
            for link in node.ctl("status")["links"] if not link["up"]
        ]

    until(lambda: not down(), down, 30)


@test
def a_key_is_changed_while_mail_comes_in():
    with cluster.Cluster(3) as nodes:
        nodes.user("john")
        sessions = [node.imap("john") for node in nodes]
        sent = 0
        for node in nodes:
            before = key(node)
            node.ctl("key", "rotate")
            assert key(node) != before
            assert not os.path.exists(os.path.join(node.data, "key.next.pem"))
            for imap in sessions:
                ok(imap.append("INBOX", None, None, message(sent)))
                sent += 1
            await_links(nodes)
        for node in nodes:  # the new key is good for the next start, too
            node.stop()
            node.start()
        await_links(nodes)
        imap = nodes[1].imap("john")
        assert ok(imap.select("INBOX")) == [b"%d" % sent]
        imap.logout()


@test
def who_is_away_is_waited_for():
    with cluster.Cluster(3) as nodes:
        nodes[2].kill()
        before = key(nodes[0])
        status, answer = nodes[0].try_ctl("key", "rotate")
        assert status == 1 and "n3 is unreachable" in answer["text"], answer
        assert key(nodes[0]) == before
        nodes[2].start()
        nodes.settle()
        nodes[0].ctl("key", "rotate")
        assert key(nodes[0]) != before
        await_links(nodes)


@test
def who_cannot_write_the_key_down_is_waited_for():
    """After a loss of power it would know the old key only."""
    with cluster.Cluster(2) as nodes:
        before = key(nodes[0])
        in_the_way = os.path.join(nodes[1].data, "welcome.tmp")
        os.mkdir(in_the_way)
        status, answer = nodes[0].try_ctl("key", "rotate")
        assert status == 1 and "n2 is unreachable or" in answer["text"], answer
        assert key(nodes[0]) == before
        os.rmdir(in_the_way)
        nodes[0].ctl("key", "rotate")
        assert key(nodes[0]) != before
        await_links(nodes)


@test
def a_change_that_was_cut_in_half_is_ended():
    with cluster.Cluster(2) as nodes:
        node = nodes[1]
        node.stop()
        node.start(env={"MURDER_CRASH_AT": "key_half_renamed:2"})
        nodes.settle()
        assert node.try_ctl("key", "rotate")[0] == 3
        node.process.wait(30)
        node.start()
        nodes.settle()
        node.ctl("key", "rotate")
        await_links(nodes)


if not murder.has_faults():
    test.tests.pop()
test.run()
