#!/usr/bin/env python3
"""Partial sweeps, and sweeps while users move (docs/design/sweep.md)."""

import re
import sys

import murder
from murder import message, ok
from polling import until

test = murder.Tests()

INDEXED = "ref_index_from=1,ref_index_ms=50,ref_index_rows=7"
OFTEN = INDEXED + (",upkeep_ms=50,sweep_first_ms=50,sweep_ms=50,sweep_rows=3,"
                   "choose_slice=1")
COMPLETE = "the reference index is complete"


def two_groups(tune, **options):
    return murder.Node(settings="mail_groups = 2;", env={"MURDER_TUNE": tune},
                       **options)


def fill(node, user, messages):
    node.user(user)
    with node.imap(user) as imap:
        for each in messages:
            ok(imap.append("INBOX", None, None, each))


def expunge(node, user, uids):
    with node.imap(user) as imap:
        ok(imap.select("INBOX"))
        ok(imap.uid("STORE", uids, "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())


def await_sweep(node, bodies):
    """The kind, bytes freed and rows read of the sweep that drops so many."""
    start = "sweep: %d bodies dropped, " % bodies
    node.await_log(start)
    freed, kind, rows = re.search(
        start + r"(\d+) bytes freed \((\w+), (\d+) rows",
        node.log_text()).groups()
    return kind, int(freed), int(rows)


def await_indexes(node, groups):
    until(lambda: node.log_text().count(COMPLETE) == groups, "no index", 120)
    node.sweep()


@test
def a_partial_sweep_reads_only_what_was_expunged():
    large = [murder.noise(i, 100_000) for i in range(5)]
    with two_groups(OFTEN) as node:
        fill(node, "john", large + [message(i) for i in range(60)])
        fill(node, "jane", large[:2])
        await_indexes(node, 2)
        expunge(node, "john", "1:5")
        kind, _, rows = await_sweep(node, 3)
        assert (kind, rows) == ("partial", 5 * 2)
        assert node.verify()["bodies"] == 62
        expunge(node, "jane", "1:2")
        kind, freed, _ = await_sweep(node, 2)
        assert kind == "partial" and freed > 100_000
        assert node.verify()["bodies"] == 60


@test
def a_full_sweep_follows_an_overflow():
    with two_groups(OFTEN + ",released_max=4") as node:
        fill(node, "john", map(message, range(20)))
        await_indexes(node, 1)
        expunge(node, "john", "1:9")
        assert await_sweep(node, 9)[0] == "full"
        node.verify()


@test
def the_index_is_finished_after_a_crash():
    with two_groups("") as node:
        fill(node, "john", map(message, range(40)))
        expunge(node, "john", "1:3")
        node.stop()
        node.start({"MURDER_TUNE": INDEXED + ",ref_index_ms=3000",
                    "MURDER_CRASH_AT": "ref_index_step:2"})
        assert node.process.wait(120) != 0
        node.process = None
        node.start({"MURDER_TUNE": OFTEN})
        node.await_log(COMPLETE)
        assert await_sweep(node, 3)[0] == "full"
        assert node.verify()["bodies"] == 37


@test
def the_first_sweep_after_a_restart_frees_what_was_queued():
    with two_groups(INDEXED) as node:
        fill(node, "john", map(message, range(10)))
        await_indexes(node, 1)
        expunge(node, "john", "1:4")
        node.stop()
        node.start({"MURDER_TUNE": "upkeep_ms=50,sweep_first_ms=50"})
        assert await_sweep(node, 4)[0] == "full"


@test
def a_power_cut_after_a_partial_sweep_keeps_a_body_that_came_back():
    texts = [murder.noise(i, size)
             for i, size in enumerate([500, 30_000, 100_000] * 3)]
    for mode in "lose", "tear":
        with two_groups(OFTEN, shim=True) as node:
            fill(node, "john", texts)
            await_indexes(node, 1)
            expunge(node, "john", "1:6")
            assert await_sweep(node, 6)[0] == "partial"
            fill(node, "jane", texts[3:])
            expunge(node, "john", "7:9")
            node.kill()
            node.power_cut(mode, 1)
            node.start()
            node.sweep()
            found = node.verify()
            assert (found["messages"], found["bodies"]) == (6, 6), found


@test
def sweeps_keep_the_mail_of_a_moving_user():
    with two_groups(OFTEN + ",user_move_batch=2") as node:
        fill(node, "john", map(message, range(40)))
        fill(node, "jane", [message(99)])
        await_indexes(node, 2)
        for group in "1212":
            node.ctl("user", "move", "john", group)
        node.sweep()
        assert node.verify()["bodies"] == 41


if not murder.has_faults():
    print("built without --enable-faults")
    sys.exit(77)
test.run()
