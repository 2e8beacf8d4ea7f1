#!/usr/bin/env python3
"""A node that was given up as lost returns with the only copy of some mail."""

import os
import shutil

import cluster
import dav_client
import line_clients
import murder
from clusters import witness
from damage import ONE_GROUP
from murder import noise, ok
from polling import until
from terminal import is_guarded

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
    is_guarded(left, "stop reporting", "node", "forget-returned", node.name)
    assert "node_returned" in witness.troubles(left)
    left.ctl("node", "forget-returned", node.name)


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


def recover_both(nodes):
    """The first and the last node each go on alone. The first is stopped."""
    first, second, left = nodes.nodes
    nodes.settle()
    for node in nodes:
        node.stop()
    for node in first, left:
        restart(node)
        recover(node)
        node.stop()
    restart(first)
    await_leaders(first)
    return first, left


def export_to(left, first, *options):
    out = os.path.join(first.folder, "salvaged")
    if first.process:
        first.stop()
        first.ctl_text("salvage", first.data, out)
    return left.run_ctl("import-salvaged", *options, out)


def switch(first, left):
    first.stop()
    restart(left)
    await_leaders(left)
    restart(first)


def share(node, name, user, rights="lrswi"):
    node.run_ctl("mailbox", "create", name)
    node.ctl("mailbox", "acl", name, user, rights)


@test
def two_recovered_sides_report_each_other_and_keep_namesakes_apart():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        nodes.user("ann")
        first, left = recover_both(nodes)
        first.user("bob")
        append(first, "bob", "INBOX", 0)
        append(first, "ann", "There", 1)
        switch(first, left)
        left.user("bob")
        append(left, "ann", "Here", 2)
        for node, other in (first, left), (left, first):
            witness.await_status(node, other.name + " is back after")
        done = export_to(left, first)
        assert numbers(left, "bob", "INBOX") == []
        assert done.returncode == 1, done
        assert "another user has this name" in done.stderr, done
        assert numbers(left, "ann", "There") == [1]
        assert numbers(left, "ann", "Here") == [2]


@test
def returned_mail_gets_no_new_readers():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        for name in "ann", "eve":
            nodes.user(name)
        share(nodes[0], "team", "ann", "lrswik")
        share(nodes[0], "team", "eve")
        first, left = recover_both(nodes)
        share(first, "hr", "ann")
        share(first, "team.pay", "ann")
        first.ctl("mailbox", "acl", "team.pay", "eve", "")
        for number, folder in enumerate(("hr", "team", "team/pay")):
            append(first, "ann", f'"Shared Folders/{folder}"', number)
        append(first, "ann", "Plans", 3)
        first.user("bob")
        share(first, "sales", "bob")
        append(first, "bob", '"Shared Folders/sales"', 4)
        switch(first, left)
        left.user("bob")
        share(left, "sales", "bob")
        share(left, "hr", "eve")
        share(left, "user.ann.Plans", "eve")
        done = export_to(left, first)
        assert numbers(left, "eve", '"Shared Folders/hr"') == []
        assert numbers(left, "eve", '"Shared Folders/team"') == [1]
        assert numbers(left, "bob", '"Shared Folders/sales"') == []
        assert numbers(left, "ann", "Plans") == []
        with left.imap("eve") as imap:
            assert imap.select('"Shared Folders/team/pay"')[0] == "NO"
        assert done.returncode == 1, done
        assert "more users can read" in done.stdout + done.stderr, done
        assert "team.pay: the ACL (ann lrswi)" in done.stderr, done

        for name in "hr", "user.ann.Plans":
            left.ctl("mailbox", "acl", name, "eve", "")
        export_to(left, first)
        for name in "hr", "team.pay":
            share(left, name, "ann")
        assert numbers(left, "ann", '"Shared Folders/hr"') == [0]
        assert numbers(left, "ann", '"Shared Folders/team/pay"') == [2]
        assert numbers(left, "ann", "Plans") == [3]


@test
def calendars_scripts_and_users_of_domains_return():
    ann, bob = "ann.lee@example.org", "bob@example.net"
    nodes = cluster.Cluster(3, ONE_GROUP + 'namespace = { separator = "."; };')
    for node in line_clients.all_listening(nodes):
        dav_client.listening(node)
    with nodes:
        nodes.user(ann)
        append(nodes[0], ann, "Old.2026", 0)
        first, left = recover_both(nodes)
        first.user(bob)
        first.ctl("alias", "add", "info@example.net", bob)
        append(first, ann, "Old.2026", 1)
        append(first, bob, "INBOX", 2)
        for user in ann, bob:
            client = dav_client.Client(first, user)
            client.put(client.calendar + "a.ics",
                       dav_client.event("a")).expect(201)
            client.put(client.addressbook + "b.vcf",
                       dav_client.card("b")).expect(201)
            sieve = line_clients.Sieve(first.sieve_port, user)
            sieve.ok('PUTSCRIPT "rules"', "keep;")
            sieve.ok('SETACTIVE "rules"')
        switch(first, left)
        with left.imap(ann) as imap:
            ok(imap.rename("Old", "New"))
        for options in ["--dry-run"], [], []:
            done = export_to(left, first, *options)
            assert done.returncode == 0, done
        assert numbers(left, ann, "New.2026") == [0, 1]
        assert numbers(left, bob, "INBOX") == [2]
        for user, listed in (ann, '"rules"'), (bob, '"rules" ACTIVE'):
            client = dav_client.Client(left, user)
            for path in client.calendar, client.addressbook:
                found = client.propfind(path, "D:getetag", depth=1)
                assert len(found.responses()) == 2, found.responses()
            sieve = line_clients.Sieve(left.sieve_port, user)
            assert sieve.ok("LISTSCRIPTS") == [listed]
        assert [line.partition("not carried over: ")[2]
                for line in done.stderr.splitlines()] == [
            ann + ": the Sieve script rules",
            bob + ": aliases, groups or administered domains"], done.stderr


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
        until(lambda: left.run_ctl("node", "remove", "--lose-bodies", lost.name,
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
        until(lambda: nodes[0].try_ctl("node", "remove", gone.name)[0] == 0,
              nodes[0].diagnosis)
        restart(gone)
        nodes.await_end(gone)
        assert "node_returned" not in witness.troubles(nodes[0])
        witness.refused(nodes[0], "no returned node", "node", "forget-returned",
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
