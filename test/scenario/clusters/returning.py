#!/usr/bin/env python3
"""A node returns to its cluster: after a crash, or at another address."""

import os
import signal

import cluster
import murder
from murder import PASSWORD, message, ok
from polling import until

test = murder.Tests()


def address_of(node):
    return "127.0.0.1:%d" % node.cluster_port


def move(node):
    """Gives a stopped node another listen.cluster and cluster_address."""
    old = address_of(node)
    node.cluster_port = murder.free_port()
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    with open(node.config, "w", encoding="utf-8") as out:
        out.write(text.replace('"%s"' % old, '"%s"' % address_of(node)))


def knows(node, address):
    """Whether the address is in the node's file of members."""
    with open(os.path.join(node.data, "welcome"), "rb") as file:
        return address.encode() in file.read()


def await_addresses(nodes):
    def all_known():
        return all(
            knows(node, address_of(other)) for node in nodes for other in nodes)

    until(all_known, "a node has outdated addresses")


def expect_mail_works(node):
    client = node.imap("john")
    before = int(ok(client.select("INBOX"))[0])
    ok(client.append("INBOX", None, None, message(before)))
    assert int(ok(client.select("INBOX"))[0]) == before + 1
    client.logout()


@test
def a_node_returns_at_a_new_address_whatever_its_id():
    for number, node in enumerate(reversed(nodes.nodes), 1):
        if number == 2:
            node.kill()
        else:
            node.stop()
        move(node)
        node.start()
        await_addresses(nodes)
        nodes.settle()
        expect_mail_works(node)


@test
def node_set_address_stores_it_and_rejoins_a_cluster_that_has_moved():
    for wrong in ("", "mail2", "*:2005", "mail2:0", "/run/x", "a b:1"):
        status, answer = nodes[0].try_ctl("node", "set", "n2",
                                          "--address", wrong)
        assert status != 0 and "host:port" in str(answer), (wrong, answer)
    assert nodes[0].try_ctl("node", "set", "n9", "--address",
                            address_of(nodes[1]))[0] != 0
    # The running node does not put its cluster_address back.
    alias = "localhost:%d" % nodes[1].cluster_port
    nodes[0].ctl("node", "set", "n2", "--address", alias)
    nodes[1].user("jane")
    nodes[1].user("joan")
    assert nodes[1].ctl("status")["members"][1]["address"] == alias

    # No node can reach another, and no directory has a majority.
    for node in nodes:
        node.kill()
        move(node)
    for node in nodes:
        node.start()
    for node in nodes[:2]:
        nodes[2].ctl("node", "set", node.name, "--address",
                     address_of(node))
    await_addresses(nodes)
    nodes.settle()
    expect_mail_works(nodes[0])


@test
def a_restarted_node_refuses_mupdate_until_it_has_caught_up():
    """Cyrus tries another node only if the connection is refused."""
    nodes[0].cyrus_user("cyrus")
    node, others = nodes[0], nodes[1:]
    node.kill()
    for other in others:
        other.process.send_signal(signal.SIGSTOP)
    try:
        node.start()
        assert node.try_mupdate() is None
    finally:
        for other in others:
            other.process.send_signal(signal.SIGCONT)
    with node.mupdate() as client:
        client.scram("cyrus", PASSWORD % "cyrus")
        client.reserve("user.june", "be1.example.org!default")


with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
    nodes.user("john")
    test.run()
