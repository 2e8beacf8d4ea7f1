#!/usr/bin/env python3
"""A mail group whose only replica is on a dead node."""

import os
import tempfile

import cluster
import murder
from clusters import witness
from damage import ONE_GROUP
from murder import ok
from polling import exit_status, until
from clusters.returned_mail import MAIL, append, numbers, recover

test = murder.Tests()
IMPATIENT = {"MURDER_TUNE": "rebalance_blocked_looks=4"}


def groups(nodes):
    return {group["group"]: group
            for group in nodes.status()["cluster_groups"][1:]}


def confine(nodes, number):
    """Leaves the group on one node, which it returns."""
    nodes[0].ctl("group", "set", str(number), "--replicas", "1")
    until(lambda: len(groups(nodes)[number]["replicas"]) == 1,
          nodes[0].diagnosis)
    nodes.settle()
    return nodes.leader(number)


def remove(left, lost):
    """The first answer that is not about an election."""
    return until(lambda: left.run_ctl("node", "remove", lost.name),
                 left.diagnosis,
                 accept=lambda done: done.returncode == 0
                 or "only" in done.stderr)


def replace_founder(nodes):
    """Returns a new node that has died just as it was creating group 4."""
    nodes[0].ctl("placement", "off")
    founder = nodes.new_node()
    token = nodes[0].ctl("token", "create", founder.name)["token"]
    founder.start({"MURDER_CRASH_AT": "replica_opened:1"}, init=False)
    founder.run_ctl("join", token)
    assert exit_status(founder.process) == 86
    founder.process = None
    nodes[0].ctl("node", "set", founder.name, "--weight", "0")
    until(lambda: [replica["is"] for replica in groups(nodes)[4]["replicas"]
                   if replica["serving"]] == ["voter"] * 3, nodes[0].diagnosis)
    return founder


def assert_serves(nodes, dissolved):
    left = nodes.living()[0]
    nodes.settle()
    assert dissolved not in groups(nodes)
    for name in "abc":
        left.user(name)
        append(left, name, "INBOX", 0)
    left.ctl("backup", os.path.join(left.folder, "after"))
    left.verify()
    assert not witness.troubles(left)


@test
def it_takes_no_users_and_does_not_block_a_removal():
    """As when the node dies just after it has created the group."""
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        lost = confine(nodes, 3)
        lost.kill()
        left = nodes.living()[0]
        until(lambda: left.try_ctl("group", "set", "3", "--replicas",
                                   "3")[0] == 0, left.diagnosis)
        assert {left.user(f"u{n}") for n in range(4)} == {1, 2}
        done = remove(left, lost)
        assert done.returncode == 1 and "is removed, but" in done.stderr, done
        assert "has group 3" in done.stdout and "its queue" in done.stdout
        assert_serves(nodes, 3)


@test
def no_mail_is_put_into_a_group_with_fewer_copies():
    with cluster.Cluster(3, ONE_GROUP, env=IMPATIENT) as nodes:
        lost = confine(nodes, 3)
        left = next(node for node in nodes if node is not lost)
        left.ctl("node", "set", lost.name, "--zone", "z")
        left.ctl("group", "set", "3", "--weight", "0")
        homes = {f"u{n}": left.user(f"u{n}") for n in range(9)}
        left.ctl("user", "move", "u8", "3")  # it is meant to have one replica
        homes["u8"] = 3
        left.ctl("group", "set", "3", "--weight", "1")
        assert 3 not in {move["to"] for move in left.ctl(
            "rebalance", "--dry-run")["moves"]}
        left.ctl("group", "set", "3", "--zones", "z", "--replicas", "3")
        done = left.run_ctl("user", "move", "u0", "3")
        assert done.returncode and "fewer copies" in done.stderr, done
        done = left.run_ctl("rebalance")
        assert done.returncode and "lacks replicas" in done.stderr, done
        assert homes == {name: left.ctl("user", "show", name)["group"]
                         for name in homes}
        assert 3 not in {left.user(f"new{n}") for n in range(3)}
        left.ctl("group", "set", "3", "--zones", "")
        nodes.settle()
        assert left.ctl("user", "move", "u0", "3")["state"] == "moved"


@test
def it_does_not_stay_down_after_a_recovery():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        lost = confine(nodes, 3)
        left, other = (node for node in nodes if node is not lost)
        lost.kill()
        other.kill()
        recover(left)
        assert_serves(nodes, 3)


@test
def a_purge_dissolves_it_after_a_recovery():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        number = nodes[0].user("ann")
        lost = confine(nodes, number)
        left, other = (node for node in nodes if node is not lost)
        lost.kill()
        other.kill()
        until(lambda: left.run_ctl("recover", "--yes").stderr, left.diagnosis,
              accept=lambda text: "has no replica left" in text, interval=0.2)
        left.ctl("user", "remove", "ann", "--yes")
        assert number in groups(nodes)
        done = left.run_ctl("mailbox", "purge", "user.ann", "--yes")
        assert "purged" in done.stdout, done
        assert_serves(nodes, number)


@test
def its_users_are_removed_and_restored_in_place():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        number = nodes[0].user("ann")
        lost = confine(nodes, number)
        left = next(node for node in nodes if node is not lost)
        backup = os.path.join(left.folder, "backup")
        append(left, "ann", "INBOX", 0, 1)
        append(left, "ann", "Old", 2)
        for name in "abc":
            left.ctl("mailbox", "create", name)
        shared = "c"  # the other groups had no home yet
        left.ctl("backup", backup)
        lost.kill()
        assert "with 2 users" in remove(left, lost).stderr
        left.ctl("user", "remove", "ann", "--yes")
        left.ctl("mailbox", "delete", shared, "--yes")
        assert "deleted mailboxes" in remove(left, lost).stderr
        for name in "user.ann", shared:
            done = left.run_ctl("mailbox", "purge", name, "--yes")
            assert "purged" in done.stdout, done
        done = remove(left, lost)
        assert done.returncode == 1 and "is removed, but" in done.stderr, done
        left.ctl("restore", backup, "--user", "ann", "--with-credentials")
        assert numbers(left, "ann", "INBOX") == [0, 1]
        assert numbers(left, "ann", "Old") == [2]
        assert_serves(nodes, number)


@test
def a_replaced_founder_serves_nobody_and_skips_no_turn():
    with tempfile.NamedTemporaryFile("w") as secret:
        print("s" * 32, file=secret, flush=True)
        queue = ('events.endpoints = ({ name = "a"; types = ["quota.warning"];'
                 f' url = "http://127.0.0.1:{murder.free_port()}/";'
                 f' secret_file = "{secret.name}"; }});')
        with cluster.Cluster(3, ONE_GROUP + queue) as nodes:
            founder = replace_founder(nodes)
            user = next(name for name in "abcdefgh" if nodes[0].user(name) == 4)
            append(nodes[0], user, "INBOX", 0)
            founder.start({"MURDER_TUNE": "replicas_delays=5"}, init=False)
            founder.await_port(founder.lmtp_port)

            def deliver():
                with founder.lmtp() as lmtp:
                    return lmtp.deliver("x@example.org", [user], MAIL[1])[user]

            until(deliver, founder.diagnosis, accept=lambda it: it[0] == 250)
            founder.await_log("group 4: removed the local replica")
            with founder.imap(user) as imap:
                ok(imap.select("INBOX"))
                assert ok(imap.uid("SEARCH", "ALL")) == [b"1 2"]


if __name__ == "__main__":
    test.run()
