#!/usr/bin/env python3
"""A node that was given up as lost returns with the only copy of some mail."""

import os
import shutil

import cluster
import murder
import witness
from damage import ONE_GROUP
from murder import noise, ok
from polling import until

test = murder.Tests()

MAIL = [noise(number, 30000 if number % 2 else 500) for number in range(12)]


def append(node, user, folder, *numbers):
    with node.imap(user) as imap:
        imap.create(folder)
        for number in numbers:
            ok(imap.append(folder, r"(\Flagged)", None, MAIL[number]))


def numbers(node, user, folder):
    with node.imap(user) as imap:
        if ok(imap.select(folder)) == [b"0"]:
            return []
        parts = [part for part in ok(imap.fetch("1:*", "(FLAGS BODY.PEEK[])"))
                 if isinstance(part, tuple)]
    assert all(b"Flagged" in part[0] for part in parts)
    return sorted(MAIL.index(part[1]) for part in parts)


def recover(node):
    until(lambda: node.try_ctl("recover")[1], node.diagnosis,
          accept=lambda look: look.get("possible"), interval=0.2)
    node.ctl("recover", "--yes")


def restart(*nodes):
    for node in nodes:
        node.try_start(init=False)


def await_leaders(*nodes):
    def is_led():
        groups = zip(*(node.status().get("groups", ()) for node in nodes),
                     strict=False)
        led = [any(replica["leader"] for replica in group) for group in groups]
        return led and all(led)

    until(is_led, nodes[0].diagnosis)


def await_report(nodes, left, returned):
    for node in returned:
        if node.process:
            nodes.await_end(node)
        assert "keep its data directory" in node.log_text(), node.log_text()
    names = ", ".join(node.name for node in returned)
    witness.await_status(left, names + (" are" if returned[1:] else " is")
                         + " back after being given up")
    assert left.run_ctl("status", "--check").returncode != 0


def bring_back(left, node):
    out = os.path.join(node.folder, "salvaged")
    node.ctl_text("salvage", node.data, out)
    for _ in range(2):
        left.ctl_text("import-salvaged", out)
    assert "node_returned" in witness.troubles(left)
    left.ctl("forget-returned", node.name)


def diverge(nodes):
    """The last node is recovered without what the others had accepted."""
    first, second, left = nodes.nodes
    nodes.user("ann")
    append(first, "ann", "INBOX", 0, 1)
    append(first, "ann", "Old", 2)
    nodes.settle()
    left.stop()
    await_leaders(first, second)
    append(first, "ann", "INBOX", 3, 4)
    append(first, "ann", "Old", 5)
    first.user("bob")
    append(first, "bob", '"Only there"', 6)
    first.kill()
    second.kill()
    restart(left)
    recover(left)
    return first, second, left


def assert_all_is_back(left):
    assert numbers(left, "bob", "INBOX") == []
    assert numbers(left, "bob", '"Only there"') == [6]
    assert "node_returned" not in witness.troubles(left)


@test
def the_other_side_was_dead():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, second, left = diverge(nodes)
        left.user("eve")
        append(left, "ann", "Trash")
        with left.imap("ann") as imap:
            ok(imap.rename("Old", "New"))
            ok(imap.select("INBOX"))
            ok(imap.xatom("MOVE", "1", "Trash"))
        restart(first)
        await_report(nodes, left, [first])
        restart(second)
        await_report(nodes, left, [first, second])
        left.stop()
        left.start()
        assert not first.try_start(init=False)
        first.process = None
        assert "murderctl salvage" in first.log_text().splitlines()[-1]
        for node in first, second:
            bring_back(left, node)
        assert_all_is_back(left)
        assert numbers(left, "ann", "INBOX") == [1, 3, 4]
        assert numbers(left, "ann", "Trash") == [0]
        assert numbers(left, "ann", "New") == [2, 5]
        assert numbers(left, "eve", "INBOX") == []
        with left.imap("ann") as imap:
            assert imap.select("Old")[0] == "NO"


@test
def the_other_side_went_on_as_a_majority():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, second, left = diverge(nodes)
        append(left, "ann", "INBOX", 7)
        left.stop()
        restart(first, second)
        await_leaders(first, second)
        append(second, "ann", "INBOX", 8, 9)
        restart(left)
        await_report(nodes, left, [first, second])
        for node in first, second:
            bring_back(left, node)
        assert_all_is_back(left)
        assert numbers(left, "ann", "INBOX") == [0, 1, 3, 4, 7, 8, 9]


@test
def only_the_witness_returns():
    with witness.pair() as nodes:
        left, lost, third = nodes.nodes
        append(left, "john", "INBOX", 0, 1)
        nodes.settle()
        left.stop()
        witness.await_leading(lost)
        append(lost, "john", "INBOX", 2, 3)
        lost.kill()
        third.kill()
        restart(left)
        recover(left)
        restart(third)
        await_report(nodes, left, [third])
        bring_back(left, third)
        assert numbers(left, "john", "INBOX") == [0, 1, 2, 3]


@test
def bodies_that_were_given_up_come_back():
    with cluster.Cluster(3, ONE_GROUP, inline=False) as nodes:
        lost, *others = nodes.nodes
        nodes.user("ann")
        append(lost, "ann", "INBOX", 0, 1, 2)
        nodes.settle()
        for node in nodes:
            node.stop()
        for node in others:
            shutil.rmtree(os.path.join(node.data, "bodies"))
        restart(*others)
        left = others[0]
        until(lambda: left.run_ctl("remove", "--lose-bodies", lost.name,
                                   stdin=lost.name + "\n"),
              left.diagnosis, 120, accept=lambda done: done.returncode == 0)
        restart(lost)
        await_report(nodes, left, [lost])
        bring_back(left, lost)
        for node in others:
            assert numbers(node, "ann", "INBOX") == [0, 1, 2]


@test
def a_node_that_was_removed_without_loss_is_not_reported():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        gone = nodes[2]
        gone.stop()
        until(lambda: nodes[0].try_ctl("remove", gone.name)[0] == 0,
              nodes[0].diagnosis)
        restart(gone)
        nodes.await_end(gone)
        assert "node_returned" not in witness.troubles(nodes[0])
        witness.refused(nodes[0], "no returned node", "forget-returned",
                        gone.name)


@test
def an_export_fills_a_new_cluster():
    with murder.Node() as old, murder.Node() as new:
        old.user("ann")
        append(old, "ann", "Old", 0, 1)
        old.stop()
        out = os.path.join(old.folder, "salvaged")
        old.ctl_text("salvage", old.data, out)
        new.ctl_text("import-salvaged", "--dry-run", out)
        assert "ann" not in new.ctl_text("user", "list")
        new.ctl_text("import-salvaged", out)
        assert numbers(new, "ann", "Old") == [0, 1]
        witness.refused(new, "accounts.json", "import-salvaged", old.data)


@test
def a_cluster_that_has_lost_a_whole_group_is_rebuilt():
    with cluster.Cluster(3, ONE_GROUP) as nodes, murder.Node() as new:
        nodes[0].ctl("group", "set", "all", "--replicas", "1")
        until(lambda: all(len(group["replicas"]) == 1
                          for group in nodes.status()["cluster_groups"][1:]))
        nodes.settle()
        lost = nodes.leader(nodes[0].user("ann"))
        assert nodes.leader(nodes[0].user("bob")) is not lost
        backup = os.path.join(new.folder, "backup")
        append(lost, "ann", "INBOX", 0)
        lost.ctl("backup", backup)
        append(lost, "bob", "INBOX", 1)
        lost.kill()
        left = nodes.living()[0]
        until(lambda: "has no replica left" in left.run_ctl("recover").stdout,
              left.diagnosis)
        new.ctl("restore", backup)
        for node in nodes.living():
            node.stop()
            out = os.path.join(node.folder, "salvaged")
            node.ctl_text("salvage", node.data, out)
            new.ctl_text("import-salvaged", out)
        assert numbers(new, "ann", "INBOX") == [0]
        assert numbers(new, "bob", "INBOX") == [1]


if __name__ == "__main__":
    test.run()
