#!/usr/bin/env python3
"""Replicas that have not the same state are found, and the wrong one goes."""

import os

import cluster
import murder
from damage import await_whole, change
from murder import message, ok
from polling import until

test = murder.Tests()

# Each commit is flushed, so that rows can be damaged in the file.
FAST = {"MURDER_TUNE": "scrub_look_ms=200,store_buffer=1"}

def damage(node, folder, text):
    """One letter of it is another one, wherever LMDB has it."""
    path = os.path.join(node.data, folder, "data.mdb")
    with open(path, "rb") as file:
        octets = file.read()
    at = octets.find(text)
    assert at >= 0, text
    while at >= 0:
        change(path, at, text[:1].swapcase())
        at = octets.find(text, at + 1)


def replicas(nodes, group):
    for row in nodes.status()["cluster_groups"]:
        if row["group"] == group:
            return row["replicas"]
    raise AssertionError(group)


def await_states(nodes, group, want, after=0):
    """What is thought of each replica, by the results of a newer round."""
    def states():
        return [(row.get("state"), row.get("scrub_index", 0))
                for row in replicas(nodes, group)]

    def as_wanted(rows):
        return (sorted(state or "" for state, _ in rows) == sorted(want)
                and all(index > after for _, index in rows))

    rows = until(states,
                 nodes.living()[0].diagnosis, accept=as_wanted, interval=0.2)
    return max(index for _, index in rows)


def await_anew(node, group, times):
    """It was parked so often, and another replica has taken its place: the
    others do not call the group settled by the reports of the old one."""
    parked = ("group %d: parked: the state differs from the other replicas"
              % group)
    anew = "group %d: added a local replica" % group

    def rebuilt():
        lives = node.log_text().split(parked)
        return len(lives) > times and anew in lives[times]

    until(rebuilt, node.diagnosis)


def filled(nodes):
    """Gives the group of his mail."""
    group = nodes[0].ctl("user", "add", "john",
                         stdin=murder.PASSWORD % "john" + "\n")["group"]
    imap = nodes[0].imap("john")
    for i in range(20):
        ok(imap.append("INBOX", "(keyword%d)" % i, None, message(i)))
    imap.logout()
    nodes.settle()
    return group


def expect_mail(node):
    imap = node.imap("john")
    assert ok(imap.select("INBOX")) == [b"20"]
    for i in range(20):
        assert len(ok(imap.search(None, "KEYWORD", "keyword%d" % i))) == 1
    imap.logout()


@test
def a_damaged_row_that_is_only_read_is_mended():
    with cluster.Cluster(3, "mail_groups = 1;", env=FAST) as nodes:
        mail = filled(nodes)
        leader = nodes.leader(mail)
        node = [node for node in nodes if node is not leader][0]
        damage(node, "g%d" % mail, b"keyword7")
        imap = node.imap("john")
        imap.select("INBOX")  # be it refused
        node.await_log("rebuilding it from another replica")
        await_whole(node)
        nodes.settle()
        expect_mail(node)
        node.verify()


@test
def what_a_minority_has_goes():
    with cluster.Cluster(3, "mail_groups = 1;", env=FAST) as nodes:
        mail = filled(nodes)
        assert nodes[1].ctl("scrub")["groups"] == 4
        await_states(nodes, mail, ["good"] * 3)
        await_states(nodes, 0, ["good"] * 3)
        assert nodes.status()["health"]["state"] == "well"

        # a mail replica comes back as another one, be it the leader's or not
        leader = nodes.leader(mail)
        follower = [node for node in nodes if node is not leader][0]
        for node in (follower, leader):
            damage(node, "g%d" % mail, b"keyword7")
            nodes[0].ctl("scrub", str(mail))
            node.await_log("group %d: parked: the state differs from the "
                           "other replicas" % mail)
            nodes.settle()
            # Wait for the next round, not for the one that found the damage:
            # while a round runs, a request for another starts nothing.
            last = max(row.get("scrub_index", 0)
                       for row in replicas(nodes, mail))
            nodes[0].ctl("scrub", str(mail))
            await_states(nodes, mail, ["good"] * 3, last)
            expect_mail(node)
            node.verify()

        # the directory's is made anew where it is
        damage(follower, "directory", b"user.john")
        nodes[0].ctl("scrub", "directory")
        follower.await_log("rebuilding it from another replica")
        await_whole(follower)
        nodes.settle()
        await_states(nodes, 0, ["good"] * 3)
        expect_mail(follower)
        follower.verify()


@test
def what_is_wrong_each_time_stays():
    with cluster.Cluster(3, "mail_groups = 1;", env=FAST) as nodes:
        mail = filled(nodes)
        leader = nodes.leader(mail)
        ill = [node for node in nodes if node is not leader][0]
        for times in (1, 2):
            damage(ill, "g%d" % mail, b"keyword7")
            nodes[0].ctl("scrub", str(mail))
            await_anew(ill, mail, times)
            nodes.settle()
        damage(ill, "g%d" % mail, b"keyword7")
        nodes[0].ctl("scrub", str(mail))
        ill.await_log("group %d: the state was rebuilt 2 times" % mail)
        assert ("group %d: THIS REPLICA DIFFERS AGAIN" % mail in
                ill.ctl_text("status"))
        assert not any(row["parked"] for row in replicas(nodes, mail))
        # a new life tries again
        ill.stop()
        ill.start()
        await_anew(ill, mail, 3)
        await_states(nodes, mail, ["good"] * 3)


@test
def of_two_nobody_knows_who_is_right():
    def await_disputes(rounds):
        """Each node has judged so many rounds."""
        for node in nodes:
            until(lambda n=node: n.log_text().count("no majority agrees on"),
                  node.diagnosis, accept=lambda count: count >= rounds)

    with cluster.Cluster(2, "mail_groups = 1;", env=FAST) as nodes:
        mail = filled(nodes)
        for group, why in (("99", "no such group"), ("g1", "be a number")):
            status, answer = nodes[0].try_ctl("scrub", group)
            assert status == 1 and why in answer["text"], answer
        damage(nodes[1], "g%d" % mail, b"keyword7")
        nodes[0].ctl("scrub")
        await_states(nodes, mail, ["disputed"] * 2)
        await_states(nodes, 0, ["good"] * 2)
        await_disputes(1)
        assert nodes.status()["health"]["state"] == "trouble"
        assert "group %d: n1, n2: THE REPLICAS DIFFER" % mail in (
            nodes[1].ctl_text("status"))
        nodes[0].ctl("scrub")
        await_disputes(2)
        assert not any(row["parked"] for row in replicas(nodes, mail))
        expect_mail(nodes[0])


test.run()
