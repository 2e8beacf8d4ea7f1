#!/usr/bin/env python3
"""Power cuts under load: what was acknowledged is there once, with its UID.

    power.py [ROUNDS] [--results FILE]    default 2; `make power ROUNDS=20`

ROUNDS times murderd is killed and everything that it has not synced is lost,
and ROUNDS times it is torn: each sector and name is on the disk or not, by
chance (test/shim/powercut.py). The load and the judge are those of kill.py.
Files of the log are small, and in every third round checkpoints, snapshots,
sweeps and compactions come often, so that the power goes in the middle of these
too. In another third, the tables are flushed many times between checkpoints.

Every second time murderd starts again before the power goes: what the first
process left in the kernel unsynced is read, seen and built upon by the second.
"""

import argparse
import random

import ledger
import murder
from backup_site import CRASHED
from damage import moved_segments, segments
from polling import pace, until

SMALL = """store = { wal_segment = "256K"; wal_keep = "1"; };"""
OFTEN = ("checkpoint_age_ms=300,checkpoint_dirty=1000000,snapshot_entries=100,"
         "upkeep_ms=500,sweep_ms=400,sweep_first_ms=400,"
         "ref_index_from=20,ref_index_ms=100,ref_index_rows=5,sweep_rows=50,"
         "body_top_files=2,body_segment=1000000,store_buffer=20000,"
         "compaction_always=1,compaction_look_ms=200,compaction_pause_ms=0")
# LMDB would reuse a checkpoint's pages only after several flushes.
FLUSHES = "checkpoint_age_ms=1000,store_buffer=2000"
TUNE = [{"MURDER_TUNE": tune} for tune in (OFTEN, "", FLUSHES)]

parser = argparse.ArgumentParser()
parser.add_argument("rounds", nargs="?", type=int, default=2)
parser.add_argument("--results", help="a table that gets a row")
OPTIONS = parser.parse_args()
test = murder.Tests([])


def one_round(node, load, mode, number):
    """The line that tells of it."""
    chance = random.Random("%s %s %d" % (ledger.seed(), mode, number))
    load.start(node)
    pace(chance.uniform(0.5, 2))
    node.kill()
    load.join()
    if (number % 2 == 0) == (mode == "lose"):
        node.start()
        load.judge(node)
        node.kill()
    cut = node.power_cut(mode, chance.random())
    node.start(env=TUNE[number % len(TUNE)])
    there = load.judge(node)
    node.verify()
    return "%s; %s, %d there, %d steps" % (cut, load.ledger.numbers(), there,
                                           load.steps())


def cut_while_segments_move(node, load):
    """Between two renames. The last start completes the reference index."""
    node.user("large")
    for mode in ("lose", "tear"):
        node.stop()
        node.start(env={"MURDER_TUNE": "body_top_files=1000000"})
        # A start deletes the segments of the uploads that the kill cuts off.
        with node.imap("large") as imap:
            for _ in range(3):
                murder.ok(imap.append("INBOX", None, None, murder.message(
                    random.getrandbits(31), max(ledger.SIZES))))
        assert len(segments(node)) >= len(moved_segments(node)) + 3
        load.start(node)
        until(lambda: len(segments(node)) > len(moved_segments(node)) + 10,
              node.diagnosis)
        node.kill()
        load.join()
        node.try_start(env={"MURDER_TUNE": "body_top_files=2,upkeep_ms=100",
                            "MURDER_CRASH_AT": "fan_out_after_move:3"})
        assert node.process.wait(murder.START_S) == CRASHED
        node.kill()
        node.power_cut(mode, ledger.seed())
        node.start(env=TUNE[0])
        load.judge(node)
        node.verify()
    node.await_log("the reference index is complete")


@test
def nothing_acknowledged_is_lost_or_doubled():
    load = ledger.Load()
    with murder.Node(env=TUNE[0], shim=True, settings=SMALL) as node:
        load.add_users(node)
        for number in range(OPTIONS.rounds):
            for mode in ("lose", "tear"):
                print("# round %d: %s" % (number + 1, one_round(
                    node, load, mode, number)), flush=True)
        if murder.has_faults():
            cut_while_segments_move(node, load)
        node.stop()
        node.power_cut("lose", 0)
        node.start()
        load.judge(node)
        node.verify()
    if OPTIONS.results:
        ledger.record(
            OPTIONS.results, "power cuts", murder.kind_of_build(),
            "%d rounds all lost, %d torn: %s, %d steps; nothing lost or "
            "doubled" % (OPTIONS.rounds, OPTIONS.rounds,
                         load.ledger.numbers(), load.steps()))


test.run()
