#!/usr/bin/env python3
"""A node goes back to an older copy of its disk, and the majority with it."""

import glob
import os
import shutil
import signal

import cluster
import murder
from damage import await_that, await_well, contents, troubles
from murder import message, ok

test = murder.Tests()


def append(node, numbers, folder="INBOX"):
    with node.imap("john") as imap:
        for number in numbers:
            ok(imap.append(folder, "(\\Seen label)", None, message(number)))


def await_leaders(*nodes):
    await_that(nodes[0], lambda: len(nodes[0].status()["groups"]) == sum(
        group["leader"] for node in nodes for group in node.status()["groups"]))


def fork(nodes, lost, added, end=murder.Node.stop, elections=0):
    """n1 and n3 take `lost` messages. Then n2 and an older n3 take `added`.

    Both pairs start from the same logs, so they use the same terms.
    """
    first, second, third = nodes
    nodes.user("john")
    append(first, [0])
    nodes.settle()
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in nodes:
        node.kill()
    older = shutil.copytree(third.data, third.folder + "/older",
                            ignore=shutil.ignore_patterns("*.sock"))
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
    shutil.rmtree(third.data)
    os.rename(older, third.data)
    await_leaders(second.start(), third.start())
    append(second, range(100, 100 + added))
    return acknowledged


def diverged(node):
    return glob.glob(node.data + "/**/diverged", recursive=True)


def recover(nodes, acknowledged):
    """The steps of docs/operations.md, after a restart and a sweep."""
    first, second, _ = nodes
    if not first.process:
        first.start()
    await_that(first, lambda: os.path.exists(first.data + "/directory/diverged"))
    await_that(second, lambda: "diverged" in troubles(second))
    first.kill()
    first.start()
    await_that(first, lambda: any("quarantine/g1-" in path
                                  for path in diverged(first)))
    await_that(first, lambda: first.try_ctl("sweep")[0] == 0)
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


def three(tune="", settings=""):
    return cluster.Cluster(3, "mail_groups = 1;" + settings,
                           env={"MURDER_TUNE": tune})


@test
def the_leaders_log_is_longer_and_the_good_node_crashed():
    with three() as nodes:
        recover(nodes, fork(nodes, 3, 20, murder.Node.kill))
        assert uidnext(nodes[1]) > 1 << 20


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


test.run()
