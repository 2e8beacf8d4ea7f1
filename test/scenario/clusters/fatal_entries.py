#!/usr/bin/env python3
"""A log entry that crashes apply is reported, and all replicas can skip it."""

import contextlib
import re
import signal
import sys
from pathlib import Path

import cluster
import murder
from clusters import witness
from murder import message, ok
from polling import until

test = murder.Tests()
WORD = "CrashesApply"
BUG = {"MURDER_TUNE": "apply_bug=1", **murder.asan_options("handle_abort=0")}
APPEND = f"APPEND INBOX ({WORD}) {{14+}}\r\nSubject: x\r\n\r\n"


@contextlib.contextmanager
def single(groups=1):
    with murder.Node(env=BUG, settings=f"mail_groups = {groups};") as node:
        node.await_log("group 0: raising the feature level completed")
        yield node


def troubles(node):
    return {one["kind"]: one["problem"]
            for one in (node.try_status() or {}).get("troubles", [])
            if one["name"] == node.name}


def await_stop(nodes, count):
    """Restarts the nodes until `count` have stopped at the entry.

    Returns those, and the command that skips the entry.
    """
    def stopped():
        for node in nodes:
            if node.process.poll() is not None:
                assert node.process.returncode == -signal.SIGABRT
                node.try_start(init=False)
        return [node for node in nodes if "fatal_entry" in troubles(node)]

    found = until(stopped, nodes[0].diagnosis, 120, interval=0.2,
                  accept=lambda found: len(found) >= count)
    entry = re.search(r"group (\d+), index (\d+)",
                      troubles(found[0])["fatal_entry"])
    return found, ("log", "skip", *entry.groups(), "--yes")


def crash(imap, command, nodes, count):
    with imap.sock, imap.file:
        imap.send(f"a {command}\r\n".encode())
        return await_stop(nodes, count)


def restart(*nodes):
    for node in nodes:
        node.stop()
        node.start(init=False)


def log_in(node, user):
    """A node that has long been without a majority refuses until it has one."""
    def attempt():
        imap = node.imap()
        try:
            imap.login(user, murder.PASSWORD % user)
        except imap.error as error:
            imap.shutdown()
            assert "[UNAVAILABLE]" in str(error), error
            return None
        return imap

    node.await_port(node.imap_port)
    return until(attempt, node.diagnosis)


def append(node, user, number, flags=None):
    """It is refused until the groups have leaders."""
    with log_in(node, user) as imap:
        until(lambda: imap.append("INBOX", flags, None, message(number)),
              accept=lambda reply: reply[0] == "OK")


def inbox(node, user):
    with log_in(node, user) as imap:
        ok(imap.select("INBOX"))
        return ok(imap.uid("SEARCH", "ALL"))[0].decode()


def refusal(node, *words):
    done = node.run_ctl(*words)
    assert done.returncode == 1, done
    return done.stderr


@test
def other_groups_go_on_until_the_entry_is_skipped():
    with single(2) as node:
        backups = [node.folder + "/old", node.folder + "/new"]
        for user in "john", "jane":
            node.user(user)
            append(node, user, 1)
        node.ctl("backup", backups[0])
        append(node, "john", 2)
        _, skip = crash(node.imap("john"), APPEND, [node], 1)
        found = troubles(node)
        assert set(found) == {"fatal_entry", "crashed"}, found
        node.await_log("closed to new users")
        for user in "ann", "ben":
            node.user(user)
            append(node, user, 1)
        append(node, "jane", 2)
        for backup, johns in zip(backups, ("1", ""), strict=True):
            assert "is incomplete: " in refusal(node, "backup", backup)
            with murder.Node() as other:
                assert "was down" in refusal(other, "restore", backup)
                assert inbox(other, "jane") == "1 2"
                assert inbox(other, "john") == johns

        assert "has not stopped" in refusal(node, *skip[:3], "1", "--yes")
        assert "cancel" in node.ctl_text(*skip[:4], "--dry-run")
        assert not list(Path(node.data).glob("**/skip*"))
        assert WORD.encode() in Path(node.ctl(*skip)["saved"]).read_bytes()
        until(lambda: "restart" in troubles(node)["fatal_entry"])
        restart(node)
        append(node, "john", 3)
        node.await_log("open to new users again")
        node.kill()
        node.start({"MURDER_TUNE": ""})  # a fixed release replays the log
        assert inbox(node, "john") == "1 2 3"
        for backup in backups:
            assert node.ctl("backup", backup)["messages"] == 7
        node.verify()


@test
def the_only_group_takes_no_new_mailbox():
    with single() as node:
        node.user("john")
        crash(node.imap("john"), APPEND, [node], 1)
        node.await_log("closed to new users")
        refusal(node, "mailbox", "create", "news")
        assert "news" not in node.ctl_text("mailbox", "list")


@test
def a_single_node_skips_an_entry_of_the_directory():
    with single() as node:
        node.user("john")
        _, skip = crash(node.imap("john"), "CREATE " + WORD, [node], 1)
        node.ctl(*skip)
        restart(node)
        append(node, "john", 1)
        node.verify()


@test
def a_node_that_was_down_skips_an_entry_of_the_directory():
    with cluster.Cluster(3, "mail_groups = 1;", env=BUG) as nodes:
        nodes.user("john")
        down, *rest = nodes
        down.stop()
        append(rest[0], "john", 1)
        _, skip = crash(rest[0].imap("john"), "CREATE " + WORD, rest, 2)
        page = rest[0].ctl_text("status")
        assert "entry of the directory crashes" in page.split("\n")[0], page
        assert "disk" not in page and "damaged" not in page, page
        assert rest[0].ctl(*skip)["unreachable"] == [down.name]
        restart(*rest)
        down.start({"MURDER_TUNE": ""})  # it could apply the entry
        down.await_log("skipping log entry")
        nodes.settle()
        for node in nodes:
            with node.imap("john") as imap:
                ok(imap.create(node.name))
                assert WORD not in str(ok(imap.list()))


@test
def a_witness_takes_part_but_does_not_decide():
    with cluster.Cluster(2, "mail_groups = 1;", env=BUG) as nodes:
        nodes.join(nodes.new_node(), "--roles", "witness")
        witness.await_well(nodes)
        nodes.user("john")
        down, server, third = nodes
        down.stop()
        append(server, "john", 1)
        _, skip = crash(server.imap("john"), "CREATE " + WORD,
                        [server, third], 2)
        assert "not on a witness" in refusal(third, *skip)
        server.ctl(*skip)
        restart(server, third)
        append(server, "john", 2)


@test
def a_replica_that_has_not_stopped_takes_part():
    with cluster.Cluster(3, "mail_groups = 1;", env=BUG) as nodes:
        nodes.user("john")
        append(nodes[0], "john", 1)
        stopped, skip = crash(nodes[0].imap("john"), APPEND, nodes, 2)
        for node in nodes:
            if node not in stopped:  # it may be about to crash
                node.kill()
                node.start(init=False)
        until(lambda: nodes.leader(0) and not nodes.leader(1))
        until(lambda: any("closed to new" in node.log_text() for node in nodes))
        assert "is incomplete: " in refusal(nodes[0], "backup",
                                            nodes[0].folder + "/backup")
        stopped[0].ctl(*skip)
        restart(*nodes)
        nodes.settle()
        append(nodes[0], "john", 2)
        assert [inbox(node, "john") for node in nodes] == ["1 2"] * 3


@test
def a_replica_that_has_applied_it_refuses_or_is_rebuilt():
    env = {"MURDER_TUNE": "checkpoint_age_ms=3600000"}
    with cluster.Cluster(3, "mail_groups = 1;", env=env) as nodes:
        nodes.user("john")
        good, *rest = nodes
        rest[1].stop()  # or the replica that is parked would be rebuilt
        append(good, "john", 1, f"({WORD})")
        rest[0].kill()
        Path(rest[0].data, "g1/committed").unlink()  # it has not applied it
        for node in rest:
            node.env.update(BUG)
        rest[0].try_start(init=False)
        _, skip = await_stop(rest[:1], 1)
        assert good.name + " has applied it" in refusal(rest[0], *skip)
        good.stop()
        assert "no majority" in refusal(rest[0], *skip)
        rest[1].start(init=False)
        rest[0].ctl(*skip)
        restart(rest[0])
        rest[1].await_log("skipping log entry")
        good.start()
        good.await_log("that the other replicas have skipped")
        nodes.settle()
        append(good, "john", 1)
        assert [inbox(node, "john") for node in nodes] == ["1"] * 3


@test
def a_replica_that_crashes_alone_is_rebuilt():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        nodes.user("john")
        bad = nodes[2]
        bad.stop()
        append(nodes[0], "john", 1, f"({WORD})")
        bad.try_start(BUG, init=False)

        def parked():
            if bad.process.poll() is not None:
                bad.try_start(BUG, init=False)
            return "group 1 is parked" in bad.log_text()

        until(parked, bad.diagnosis)
        until(lambda: list(Path(bad.data).glob("quarantine/*")), bad.diagnosis)
        bad.kill()
        bad.start()
        nodes.settle()
        assert inbox(bad, "john") == "1"
        assert "closed to new users" not in bad.log_text()


if __name__ == "__main__":
    if not murder.has_faults():
        print("needs a build with faults")
        sys.exit(77)
    test.run()
