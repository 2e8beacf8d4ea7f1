#!/usr/bin/env python3
"""Mail groups get more replicas, and fewer, while clients use them."""

import threading

import cluster
import murder
from murder import message, ok
from polling import pace, until

test = murder.Tests()


class Client(threading.Thread):
    """Writes, and reads what it has written; nothing may be refused."""

    def __init__(self, node):
        super().__init__()
        self.imap = node.imap("john")
        self.name = node.name
        self.sent = 0
        self.error = None
        self.over = False

    def step(self):
        ok(self.imap.append(self.name, None, None, message(self.sent)))
        self.sent += 1
        ok(self.imap.noop())
        last = ok(self.imap.search(None, "ALL"))[0].split()[-1].decode()
        assert last == "%d" % self.sent, (last, self.sent)
        ok(self.imap.store(last, "+FLAGS", r"(\Flagged)"))
        data = ok(self.imap.fetch(last, "(BODY.PEEK[])"))
        assert data[0][1] == message(self.sent - 1), data

    def run(self):
        try:
            ok(self.imap.create(self.name))
            ok(self.imap.select(self.name))
            while not self.over:
                self.step()
                pace(0.1)
            self.imap.logout()
        except Exception as error:
            self.error = error

    def end(self):
        self.over = True
        self.join(30)
        assert not self.is_alive(), "a client hangs"
        assert self.error is None, repr(self.error)


def shape(nodes, number):
    """What a group wants, and its numbers of voters and standbys."""
    groups = nodes.status()["cluster_groups"]
    if number >= len(groups):
        return None  # it is still to be made
    group = groups[number]
    roles = [replica["is"] for replica in group["replicas"]]
    return group["wanted"], roles.count("voter"), roles.count("standby")


def await_shape(nodes, number, wanted):
    until(lambda: shape(nodes, number) == wanted, lambda:
          (wanted, nodes.status()["managers"]), cluster.SETTLE_S, interval=0.2)


@test
def replicas_come_and_go_under_clients_that_notice_nothing():
    with cluster.Cluster(5, "mail_groups = 1;") as nodes:
        group = nodes[0].user("john")
        clients = [Client(node) for node in nodes.nodes[::2]]
        for client in clients:
            client.start()
        for count, wanted in (("1", (1, 1, 0)), ("3", (3, 3, 0)),
                              ("all", ("all", 5, 0))):
            nodes[1].ctl("group", "set", str(group), "--replicas", count)
            await_shape(nodes, group, wanted)
        for client in clients:
            client.end()
        nodes.settle()
        for node in nodes:
            imap = node.imap("john")
            for client in clients:
                assert ok(imap.select(client.name)) == [b"%d" % client.sent]
            imap.logout()
            node.verify()


def refused(node, *words):
    status, answer = node.try_ctl("group", "set", *words)
    assert status == 1, answer
    return answer["text"]


@test
def a_new_cluster_has_as_many_replicas_as_init_was_told():
    with murder.Node(init=False) as node:
        status, answer = node.try_ctl("init", "--replicas", "2")
        assert status == 1 and "replicas must be" in answer["text"], answer
        assert not node.ctl("status")["initialised"]
        assert node.ctl("init", "--replicas", "5")["name"] == "n1"
        groups = node.ctl("status")["cluster_groups"]
        assert {group["wanted"] for group in groups[1:]} == {5}, groups
        node.ctl("group", "set", "all", "--replicas", "1")
        until(lambda: not node.ctl("status")["managers"],
              "there is nothing to be done", 30)
        assert "\n\n\n" not in node.ctl_text("status")


@test
def groups_are_as_they_are_told_to_be():
    with cluster.Cluster(1, "mail_groups = 2;") as nodes:
        first = nodes[0]
        first.ctl("group", "set", "all", "--replicas", "1")
        for zone in "ab":
            node = nodes.new_node()
            token = first.ctl("token", "create", node.name, "--zone", zone)
            node.start(init=False)
            node.ctl("join", token["token"])
        # those that come with nodes are like the first ones
        for number in range(1, 7):
            await_shape(nodes, number, (1, 1, 0))
        assert "no failover" in first.ctl_text("status")

        assert "replicas must be" in refused(first, "1", "--replicas", "4")
        assert "weight" in refused(first, "1", "--weight", "-1")
        assert 'zone "c"' in refused(first, "all", "--zones", "a,c")
        assert "zones needs" in refused(first, "new", "--zones", "a,")
        assert "no mail group 9" in refused(first, "9", "--weight", "2")
        assert "the group must be" in refused(first, "0", "--weight", "2")
        assert "nothing to set" in refused(first, "1")

        # two nodes: one votes, and one follows
        nodes[1].ctl("group", "set", "all", "--replicas", "3",
                     "--zones", "a,b")
        for number in range(1, 7):
            await_shape(nodes, number, (3, 1, 1))
        # who is the last in a zone cannot go
        first.ctl("group", "set", "2", "--zones", "b")
        for words in ("node", "set", nodes[2].name, "--zone", "c"), \
                ("leave", nodes[2].name):
            status, answer = first.try_ctl(*words)
            assert status == 1 and "a zone of group 2" in answer["text"], answer
        first.ctl("group", "set", "2", "--zones", "a,b")
        await_shape(nodes, 2, (3, 1, 1))
        text = first.ctl_text("status")
        assert "3 in a,b" in text and "no failover" in text, text
        first.ctl("group", "set", "all", "--zones", "")
        nodes.settle()
        assert "any one node may fail" in first.ctl_text("status")
        # nobody new comes to a group without weight
        for number in range(2, 7):
            first.ctl("group", "set", str(number), "--weight", "0")
        assert {first.user("user%d" % i) for i in range(4)} == {1}


test.run()
