#!/usr/bin/env python3
"""A copy of a data directory never displaces its original."""

import hashlib
import os
import shutil
from pathlib import Path

import cluster
import murder
from cloning import (DUPLICATE, ELSEWHERE, IMPATIENT, PATIENT, Copies, address,
                     await_refusal, launch, pause, resume)
from damage import await_well
from murder import message, ok
from polling import until

test = murder.Tests()

FEW = "mail_groups = 1;"
WAITS = "has been moved or copied: waiting"


def append(node, number):
    with node.imap("john") as imap:
        ok(imap.append("INBOX", None, None, message(number)))


def count(node):
    with node.imap("john") as imap:
        return int(ok(imap.select("INBOX", readonly=True))[0])


def members(node):
    return {member["name"]: member["address"]
            for member in node.status()["members"]}


def digest(node):
    """Of all files but the lock."""
    return {path: hashlib.sha256(path.read_bytes()).digest()
            for path in Path(node.data).rglob("*")
            if path.is_file() and path.name != "lock"}


def hide(copy, *nodes):
    """The copy finds nothing at these nodes' addresses during its search."""
    for name in ("welcome", "home"):
        path = Path(copy.data, name)
        content = path.read_bytes()
        for node in nodes:
            content = content.replace(
                address(node).encode(), b"127.0.0.1:%d" % murder.free_port())
        path.write_bytes(content)


def expect_unharmed(nodes, *copied):
    """All serve, at their own addresses, and know of the copies."""
    await_well(nodes[0])
    before = count(nodes[0])
    for number, node in enumerate(nodes.nodes):
        append(node, number)
    assert count(nodes[0]) == before + len(nodes.nodes)
    assert members(nodes[0]) == {n.name: address(n) for n in nodes.nodes}
    for node in nodes.nodes:
        assert "fenced" not in node.log_text()
    for copy in copied:
        until(lambda c=copy: f"a copy of {c.name} was started at 127.0.0.1"
              in nodes[0].ctl_text("status"), nodes[0].diagnosis)


def production(size=3):
    return cluster.Cluster(size, FEW)


@test
def copies_of_all_nodes_stop_and_change_nothing():
    with production() as nodes:
        nodes.user("john")
        with Copies(*nodes.nodes) as copies:
            before = digest(copies[2])
            for _ in range(2):
                for copy in copies:
                    launch(copy)
                for copy in copies:
                    await_refusal(copy)
            assert digest(copies[2]) == before
            expect_unharmed(nodes, *copies)


@test
def copies_of_a_frontend_and_a_witness_stop():
    with production(2) as nodes:
        nodes.join(nodes.new_node(), "--roles", "witness")
        nodes.add_frontend()
        await_well(nodes[0])
        with Copies(nodes[2], nodes[3]) as copies:
            for copy in copies:
                launch(copy)
                await_refusal(copy)
        await_well(nodes[0])


@test
def a_copy_of_a_single_node_stops():
    for listens, tune in ((True, ELSEWHERE), (False, "")):
        with murder.Node(cluster=listens, settings=FEW) as node:
            await_well(node)  # a new node is still creating its group
            with Copies(node, tune=tune) as (copy,):
                launch(copy)
                await_refusal(copy)
            assert node.ctl("status")["health"]["state"] == "well"


@test
def a_copy_with_the_same_configuration_stops():
    with production() as nodes, Copies(nodes[2]) as (copy,):
        nodes.user("john")
        config = Path(copy.config)
        config.write_text(config.read_text().replace(
            f'cluster_address = "{address(copy)}"',
            f'cluster_address = "{address(nodes[2])}"'))
        for _ in range(2):  # then as the copy of an older release
            launch(copy)
            await_refusal(copy)
            Path(copy.data, "home").unlink(missing_ok=True)
        expect_unharmed(nodes, copy)


@test
def a_copy_that_reaches_only_another_member_stops():
    with production() as nodes, Copies(nodes[2]) as (copy,):
        nodes.user("john")
        hide(copy, nodes[1], nodes[2])
        launch(copy, PATIENT)
        await_refusal(copy)
        assert "according to the member" in copy.log_text()
        expect_unharmed(nodes, copy)


@test
def a_copy_waits_for_an_original_that_is_down_or_paused():
    with production() as nodes, Copies(nodes[2]) as (copy,):
        nodes.user("john")
        for leave, come_back in ((murder.Node.kill, murder.Node.start),
                                 (murder.Node.stop, murder.Node.start),
                                 (pause, resume)):
            leave(nodes[2])
            Path(copy.log).write_text("")
            launch(copy, PATIENT)
            copy.await_log(WAITS)
            assert copy.try_status() is None
            come_back(nodes[2])
            await_refusal(copy)
        expect_unharmed(nodes, copy)


@test
def copies_that_have_run_in_isolation_stop_when_they_reach_production():
    with production() as nodes:
        nodes.user("john")
        await_well(nodes[0])
        with Copies(nodes[0], nodes[1], tune=ELSEWHERE + IMPATIENT) as copies:
            pause(*nodes.nodes)
            for copy in copies:
                copy.start(init=False)
            copies[0].try_ctl("node", "set", "n2", "--address",
                              address(copies[1]))
            until(lambda: copies[0].try_ctl("mailbox", "create", "news")[0]
                  == 0, copies[0].diagnosis)
            for _ in range(3):  # more starts than the original has had
                copies[0].stop()
                copies[0].start(init=False)
            resume(*nodes.nodes)
            for copy in copies:
                await_refusal(copy)
            expect_unharmed(nodes, *copies)
            assert "news" not in nodes[2].ctl_text("mailbox", "list")


@test
def a_copy_that_does_not_search_is_refused_by_the_members():
    """It has once taken the place of the original, and has the same home."""
    with production() as nodes, Copies(nodes[0], tune="") as (copy,):
        nodes.user("john")
        nodes[0].stop()
        for node in nodes[1:]:
            pause(node)
        os.rename(nodes[0].data, nodes[0].data + ".aside")
        copy.start(init=False).stop()
        os.rename(nodes[0].data + ".aside", nodes[0].data)
        resume(*nodes[1:])
        await_well(nodes[0].start())
        launch(copy)
        await_refusal(copy)
        expect_unharmed(nodes, copy)


@test
def a_node_moves_to_another_machine_and_the_old_one_stays_out():
    with production() as nodes:
        nodes.user("john")
        old = nodes[2]
        old.stop()
        with Copies(old, settings=FEW, tune=ELSEWHERE + IMPATIENT) as (new,):
            nodes.nodes[2] = new.start(init=False)
            until(lambda: members(nodes[0])["n3"] == address(new),
                  nodes[0].diagnosis)
            for node in nodes.nodes:  # they remember the move
                node.stop()
                await_well(node.start())
            launch(old)
            await_refusal(old, "has taken the place of n3")
            expect_unharmed(nodes)
            assert nodes[0].log_text().count("has moved; admitting") == 1
            nodes.nodes[2] = old


@test
def all_nodes_move_at_once():
    with production() as nodes:
        nodes.user("john")
        append(nodes[0], 1)
        for node in nodes.nodes:
            node.stop()
        with Copies(*nodes.nodes, settings=FEW,
                    tune=ELSEWHERE + IMPATIENT) as moved:
            for node in moved:
                node.start(init=False)
            for node in moved[1:]:
                moved[0].try_ctl("node", "set", node.name, "--address",
                                 address(node))
            await_well(moved[0])
            assert count(moved[2]) == 1


@test
def restarts_reboots_and_moves_on_one_machine_do_not_wait():
    with cluster.Cluster(3, FEW, env={"MURDER_TUNE": PATIENT}) as nodes:
        nodes.user("john")
        node = nodes[2]
        node.kill()
        shutil.copytree(node.data, node.data + ".new",
                        ignore=shutil.ignore_patterns("*.sock"))
        shutil.rmtree(node.data)
        os.rename(node.data + ".new", node.data)
        await_well(node.start())
        for boot in (0, 1, 2):
            node.kill()
            node.start(env={"MURDER_TUNE": PATIENT + f"other_boot={boot}"})
            expect_unharmed(nodes)
        assert WAITS not in node.log_text()
        assert nodes[0].status()["refused_copies"] == []


@test
def a_displaced_node_does_not_exit_with_0():
    """The original is paused for longer than a copy waits."""
    with production() as nodes:
        nodes.user("john")
        old = nodes[2]
        with Copies(old, settings=FEW, tune=ELSEWHERE + IMPATIENT) as (new,):
            pause(old)
            new.start(init=False)
            until(lambda: members(nodes[0])["n3"] == address(new),
                  nodes[0].diagnosis)
            resume(old)
            assert old.process.wait(60) == DUPLICATE
            old.process = None


@test
def an_original_that_was_replaced_is_told_so_and_can_return():
    with production() as nodes:
        nodes.user("john")
        append(nodes[0], 1)
        for node in nodes.nodes:
            node.stop()
            node.env["MURDER_TUNE"] = "search_long_ms=3000"
            node.start()
        old = nodes[2]
        old.stop()
        with Copies(old, settings=FEW, tune=ELSEWHERE + IMPATIENT) as (new,):
            new.start(init=False)
            until(lambda: members(nodes[0])["n3"] == address(new),
                  nodes[0].diagnosis)
            append(new, 2)
            launch(old)
            await_refusal(old, "has taken the place of n3")
            until(lambda: "the former data directory of n3 was started"
                  in nodes[0].ctl_text("status"), nodes[0].diagnosis)
            new.stop()
            old.start()
            until(lambda: members(nodes[0])["n3"] == address(old),
                  nodes[0].diagnosis)
            expect_unharmed(nodes)
            assert count(old) == 5
            launch(new)
            await_refusal(new, "murderctl copy detach")
            expect_unharmed(nodes)


test.run()
