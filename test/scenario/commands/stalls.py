#!/usr/bin/env python3
"""Status reports work that is unfinished or stands still, and silent nodes."""

import concurrent.futures
import contextlib
import json
import os
import time
from pathlib import Path
from unittest import mock

import cluster
import murder
from admin_client import Admin
from migrations import pulling
from line_clients import write_maildir
from murder import message, ok
from polling import until
from terminal import is_guarded
from commands.troubles import (ROOMY, await_trouble, await_well, make_full,
                      restart_with)
from backups.undelete import fill

test = murder.Tests()

TUNE = {"MURDER_TUNE": "no_progress_ms=1500,overdue_ms=1000"}
CRASHED = 86


@contextlib.contextmanager
def hung_disk(node):
    node.sick.disk(sync_ms=murder.HUNG, read_ms=murder.HUNG,
                   write_ms=murder.HUNG)
    try:
        yield
    finally:
        node.sick.disk()


def interrupt_restore(node, *words):
    with mock.patch.dict(os.environ, MURDER_CRASH_AT="restore_message_sent:1"):
        assert node.run_ctl("restore", *words).returncode == CRASHED
    return await_trouble(node, "restore_unfinished")["problem"]


@test
def an_interrupted_restore_is_trouble():
    with murder.Node(settings=ROOMY) as old, murder.Node(settings=ROOMY) as new:
        old.user("john")
        imap = fill(old, "A", [1, 2])
        path = old.folder + "/backup"
        snapshot = old.ctl("backup", path)["snapshot"]
        assert snapshot in interrupt_restore(new, path)
        new.ctl("restore", path)
        assert new.status()["troubles"] == []
        john = (path, "--user", "john")
        for remedy in (("restore", *john), ("forget-restores",)):
            ok(imap.delete("A"))
            assert "--user john" in interrupt_restore(old, *john)
            is_guarded(old, "--user john", "forget-restores")
            old.ctl(*remedy)
            assert "restore_unfinished" not in str(old.status()["troubles"])


@test
def a_long_restore_of_one_mailbox_is_no_stall():
    def has_lasted():
        admin.send(b"x")
        assert "migration_stalled" not in str(node.status()["troubles"])
        return time.monotonic() > end

    with murder.Node(settings=ROOMY, env=TUNE) as node:
        node.user("john")
        admin = Admin(node)
        for line in ({"v": 1, "cmd": "restore.mail", "args": {
                         "name": "user.john", "uidvalidity": 7, "uidnext": 2}},
                     {"size": 100000, "uid": 1}):
            admin.send(json.dumps(line) + "\n")
        end = time.monotonic() + 6
        until(has_lasted, "the end")
        await_trouble(node, "migration_stalled")
        admin.close()
        await_well(node)


def stalls_beside_an_import(node):
    """The progress of another user must not hide the stall."""
    user = "u%d" % len(node.ctl("user", "list")["users"])
    node.user(user)
    write_maildir(Path(node.folder, user), 1)
    node.ctl("import", "--user", user, os.path.join(node.folder, user))
    return any(one["kind"] == "migration_stalled" and "jane" in one["problem"]
               for one in node.status()["troubles"])


@test
def a_stuck_migration_is_trouble():
    with pulling.site() as (old, node):
        node.stop()
        node.start(TUNE)
        old.folder(b"INBOX").add(message(1))
        with pulling.stuck_in_hold(old, node) as (process, _):
            until(lambda: stalls_beside_an_import(node), "the report", 120)
            assert "jane" in await_trouble(node, "migration_stalled")["problem"]
            process.terminate()
            node.await_log("result=CANCELLED")
        pulling.migrate(node)
        await_well(node)


@test
def a_hung_disk_stalls_a_replica_and_a_change():
    with cluster.Cluster(3, ROOMY, env=TUNE, sick=True) as nodes:
        nodes.user("john")
        sick = next(node for node in nodes if node is not nodes.leader(0))
        good = nodes.leader(0)
        with hung_disk(sick):
            good.ctl("user", "set", "john", "--quota", "1G")
            trouble = await_trouble(good, "catch_up_stalled")
            assert "on " + sick.name in trouble["problem"], trouble
        await_well(good)
        good.ctl("group", "set", "all", "--replicas", "1")
        await_well(good)
        good.ctl("node", "drain", sick.name)
        await_well(good)
        with hung_disk(sick):
            good.ctl("node", "undrain", sick.name)
            good.ctl("group", "set", "all", "--replicas", "all")
            await_trouble(good, "change_stalled")
        await_well(good)


@test
def a_full_disk_stalls_the_move_of_a_user():
    settings = ROOMY.replace("groups = 1", "groups = 2")
    with murder.Node(settings=settings, env=TUNE) as node:
        target = str(3 - node.user("john"))
        fill(node, "A", [1, 2]).logout()
        make_full(node)
        node.ctl("user", "move", "john", target, "--no-wait")
        assert "john" in await_trouble(node, "user_move_stalled")["problem"]
        restart_with(node, 'space_min = "16T";', "")
        await_well(node)


@test
def cleanup_that_keeps_failing_is_trouble():
    with cluster.Cluster(1, ROOMY, env=TUNE) as nodes:
        first = nodes[0]
        first.user("john")
        fill(first, "A", [1]).logout()
        for name in ("n2", "n3"):
            token = first.ctl("token", "create", name, "--roles", "backend")
            nodes.new_node().start(init=False).ctl("join", token["token"])

        def three_voters():
            replicas = first.status()["cluster_groups"][1]["replicas"]
            return [replica["is"] for replica in replicas] == ["voter"] * 3

        until(three_voters, "three voters", 120)
        await_well(first)
        for node in nodes[1:]:
            node.kill()
        first.ctl("user", "remove", "john")
        until(lambda: "cleanup_stalled" in str(first.status()["troubles"]),
              "the report", 120)
        for node in nodes[1:]:
            node.start()
        await_well(first)


@test
def a_node_that_runs_without_reporting_is_trouble():
    with cluster.Cluster(1, ROOMY) as nodes:
        other = nodes.add_frontend()
        other.stop()
        other.start({"MURDER_TUNE": "troubles_ms=3600000"})
        assert await_trouble(nodes[0], "not_reporting")["name"] == "n2"
        other.stop()
        nodes[0].stop()
        assert nodes[0].start().status()["health"]["state"] != "well"
        other.start()
        await_well(nodes[0])


@test
def status_answers_and_reports_while_all_workers_hang():
    settings = ROOMY + "threads = { workers = 2; };"
    with murder.Node(settings=settings, env=TUNE, sick=True) as node, \
            concurrent.futures.ThreadPoolExecutor(8) as clients:
        node.user("john")
        fill(node, "A", [1], 100000).logout()
        node.stop()
        await_well(node.start())
        with hung_disk(node):
            for _ in range(8):
                clients.submit(node.run_ctl, "log", "dump")
            await_trouble(node, "checks_stalled")
        await_well(node)


if __name__ == "__main__":
    if not murder.has_faults():
        print("built without --enable-faults")
        raise SystemExit(77)
    test.run()
