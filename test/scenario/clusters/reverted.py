#!/usr/bin/env python3
"""A node goes back to an older copy of its disk, and the majority with it."""

import glob
import os
import shutil
import signal

import cluster
import murder
from damage import await_well, contents, troubles
from murder import message, ok
from polling import until

test = murder.Tests()


def append(node, numbers, folder="INBOX", user="john"):
    with node.imap(user) as imap:
        for number in numbers:
            ok(imap.append(folder, "(\\Seen label)", None, message(number)))


def await_leaders(*nodes):
    def all_have_leaders():
        return len(nodes[0].status()["groups"]) == sum(
            group["leader"]
            for node in nodes
            for group in node.status()["groups"])

    until(all_have_leaders, nodes[0].diagnosis)


def snapshot(node):
    shutil.copytree(node.data, node.folder + "/older",
                    ignore=shutil.ignore_patterns("*.sock"))


def revert(node):
    node.roll_back(node.folder + "/older")
    shutil.rmtree(node.folder + "/older")


def fork(nodes, lost, added, end=murder.Node.stop, elections=0):
    """n1 and n3 take `lost` messages. Then n2 and an older n3 take `added`.

    Both pairs start from the same logs, so they use the same terms.
    """
    first, second, third = nodes
    await_well(first)  # a new group keeps a history once it has its level
    nodes.user("john")
    append(first, [0])
    nodes.settle()
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in nodes:
        node.kill()
    snapshot(third)
    for _ in range(1 + elections):
        for node in nodes.living():
            node.stop()
        await_leaders(first.start(), third.start())
    with first.imap("john") as imap:
        ok(imap.create("Lost"))
    append(first, range(1, lost + 1))
    append(first, [99], "Lost")
    acknowledged = contents(first, "john")
    third.kill()
    end(first)
    revert(third)
    await_leaders(second.start(), third.start())
    append(second, range(100, 100 + added))
    return acknowledged


def lose_two_messages(voter, frontend):
    """The only voter is reverted to a snapshot taken while it ran."""
    append(frontend, [0])
    # Recorded after the snapshot, the login would make the directory diverge.
    until(lambda: frontend.ctl("user", "show", "john")["last_login"],
          voter.diagnosis)
    voter.process.send_signal(signal.SIGSTOP)
    os.waitpid(voter.process.pid, os.WUNTRACED)
    snapshot(voter)
    voter.process.send_signal(signal.SIGCONT)
    append(frontend, [1, 2])
    voter.kill()
    revert(voter)
    voter.start()


def diverged(node):
    return glob.glob(node.data + "/**/diverged", recursive=True)


def recover(nodes, acknowledged):
    """The steps of docs/operations.md, after a restart and a sweep."""
    first, second, _ = nodes
    if not first.process:
        first.start()
    until(lambda: os.path.exists(first.data + "/directory/diverged"),
          first.diagnosis)
    until(lambda: "diverged" in troubles(second), second.diagnosis)
    first.kill()
    first.start()
    until(lambda: any("quarantine/g1-" in path for path in diverged(first)),
          first.diagnosis)
    until(lambda: first.try_ctl("sweep")[0] == 0, first.diagnosis)
    nodes.settle()
    assert "diverged" in troubles(first)
    assert second.status()["health"]["state"] != "well"
    before = contents(second, "john")
    assert contents(first, "john") == before

    first.stop()
    out = first.folder + "/out"
    first.ctl("salvage", "--quarantine", first.data, out)
    first.start()
    assert "diverged" in troubles(first)
    maildir, = glob.glob(out + "/*/users/john")
    second.ctl("import", "--user", "john", maildir)
    after = contents(second, "john")
    for folder, messages in acknowledged.items():
        assert after[folder] == sorted({*messages, *before.get(folder, [])})
    shutil.rmtree(first.data + "/quarantine")
    await_well(second)


def uidnext(node):
    with node.imap("john") as imap:
        return int(ok(imap.status("INBOX", "(UIDNEXT)"))[0].split()[-1][:-1])


def three(tune="", settings="", **options):
    return cluster.Cluster(3, "mail_groups = 1;" + settings,
                           env={"MURDER_TUNE": tune}, **options)


@test
def the_leaders_log_is_longer_and_the_good_node_crashed():
    with three() as nodes:
        recover(nodes, fork(nodes, 3, 20, murder.Node.kill))
        assert uidnext(nodes[1]) > 1 << 20


@test
def a_discarded_directory_is_no_lost_log_of_other_groups():
    with three() as nodes:
        first = nodes[0]
        first.ctl("placement", "off")
        first.ctl("group", "set", "3", "--replicas", "1")
        until(lambda: len(first.status()["cluster_groups"][3]["replicas"]) == 1,
              first.diagnosis)
        nodes.settle()
        if nodes.leader(3) is not first:
            first.ctl("group", "move", "3", nodes.leader(3).name, first.name)
        until(lambda: [replica["node"] for replica in first.status()[
            "cluster_groups"][3]["replicas"]] == [1], first.diagnosis)
        fork(nodes, 3, 20)
        first.start()
        until(lambda: os.path.exists(first.data + "/directory/diverged"),
              first.diagnosis)
        first.stop()
        first.start()
        first.await_log("group 3: the replica votes again")
        nodes.settle()
        assert "log_lost" not in troubles(first)


@test
def the_leaders_log_is_shorter():
    with three() as nodes:
        recover(nodes, fork(nodes, 20, 1))


@test
def the_logs_are_equally_long():
    with three() as nodes:
        recover(nodes, fork(nodes, 5, 6))


@test
def the_good_node_has_the_higher_term():
    with three() as nodes:
        recover(nodes, fork(nodes, 5, 5, elections=3))


@test
def the_leader_would_send_a_snapshot():
    with three("snapshot_entries=8,trailing_entries=4",
               'store = { wal_segment = "64K"; wal_keep = "0"; };') as nodes:
        recover(nodes, fork(nodes, 3, 80))


@test
def the_good_node_was_only_paused():
    with three() as nodes:
        acknowledged = fork(nodes, 5, 5, lambda node:
                            node.process.send_signal(signal.SIGSTOP))
        nodes[0].process.send_signal(signal.SIGCONT)
        recover(nodes, acknowledged)


@test
def the_good_node_lost_power():
    def cut(node):
        node.kill()
        node.power_cut("lose", 0)

    with three(shim=True) as nodes:
        recover(nodes, fork(nodes, 20, 5, cut))


@test
def a_revert_that_a_peer_can_see_loses_nothing():
    with three() as nodes:
        first, second, third = nodes
        users = ("john", "ann", "bob")
        assert {first.user(user) for user in users} == {1, 2, 3}
        await_well(first)  # a new group keeps a history once it has its level
        for user in users:
            append(third, [0], user=user)
        third.stop()
        snapshot(third)
        third.start().user("jane")
        # A write waits until its group has registered the node's start, and a
        # read until the reader's node has applied that.
        for user in users:
            append(third, [3], user=user)
            assert len(contents(second, user)["INBOX"]) == 2
        nodes.settle()
        second.stop()
        append(first, [1, 2])
        acknowledged = contents(first, "john")
        first.stop()
        third.stop()
        revert(third)
        second.start()
        third.start()
        until(lambda: "reverted" in troubles(second), second.diagnosis)
        # The first group that notices causes the trouble; all of them must.

        def all_reverted():
            return len(glob.glob(third.data + "/*/reverted")) == len(
                third.status()["groups"])

        until(all_reverted, third.diagnosis)
        for _ in range(2):  # past the number of the start that it forgot
            third.stop()
            third.start()
        until(lambda: "reverted" in troubles(third), third.diagnosis)
        assert second.try_ctl("mailbox", "create", "news")[0] != 0
        await_well(first.start())
        assert contents(third, "john") == acknowledged
        until(lambda: not glob.glob(third.data + "/*/reverted"),
              third.diagnosis)


@test
def a_frontend_that_outlives_the_revert_makes_uids_skip():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        backend = nodes[0]
        nodes.user("john")
        frontend = nodes.add_frontend()
        await_well(frontend)
        lose_two_messages(backend, frontend)
        await_well(backend)
        until(lambda: all(link["up"] for link in frontend.status()["links"]),
              frontend.diagnosis)
        append(frontend, [3])
        assert uidnext(backend) > 1 << 20


if __name__ == "__main__":
    test.run()
