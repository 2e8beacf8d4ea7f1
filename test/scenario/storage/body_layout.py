#!/usr/bin/env python3
"""Segments in subdirectories, and a body index that is rebuilt from them."""

import os
import pathlib
import shutil

import backup_site as site
import cluster
import murder
from damage import (MAIL, ONE_GROUP, await_repair, fill, health, mail_of,
                    moved_segments, start_fails)
from murder import noise, ok
from polling import until

test = murder.Tests()
needs_faults = test if murder.has_faults() else (lambda function: function)
LARGE = [noise(n, 70000) for n in range(10, 20)]
TUNE = {"MURDER_TUNE": "body_top_files=1,body_start_files=1,upkeep_ms=200"}


def fan_out(node):
    node.stop()
    node.env.update(TUNE)
    node.start(init=False)
    until(lambda: len(moved_segments(node)) >= len(LARGE), node.diagnosis)


def filled(murders):
    murders.user("ann")
    fill(murders[0], LARGE)
    murders.settle()
    await_repair(murders.nodes)
    fan_out(murders[2])
    murders[2].kill()
    return murders[2]


@needs_faults
def the_first_burst_of_large_messages_does_not_wait_for_a_timer():
    tune = {"MURDER_TUNE": "body_top_files=100,upkeep_ms=3600000"}
    with cluster.Cluster(1, ONE_GROUP, env=tune) as murders:
        murders.user("ann")
        fill(murders[0], [murder.message(n, 70000) for n in range(270)])
        until(lambda: moved_segments(murders[0]), murders[0].diagnosis)


@needs_faults
def lost_and_truncated_files_in_subdirectories_are_repaired():
    with cluster.Cluster(3, ONE_GROUP) as murders:
        node = filled(murders)
        paths = sorted(moved_segments(node), key=os.path.getsize)
        paths[-1].unlink()
        os.truncate(paths[-2], 1000)
        node.start(init=False)
        node.await_log("is missing or truncated")
        node.await_log("repair of bodies: ")
        await_repair(murders.nodes)
        assert mail_of(node) == LARGE


@needs_faults
def a_node_serves_from_peers_while_it_rebuilds_the_index():
    with cluster.Cluster(3, ONE_GROUP, sick=True) as murders:
        node = filled(murders)
        shutil.rmtree(pathlib.Path(node.data, "bodies/index"))
        node.sick.disk(read_ms=murder.HUNG, below="bodies/seg")
        for _ in range(2):  # a crash in the rebuild changes nothing
            node.start(init=False)
            assert mail_of(node) == LARGE
            node.kill()
        node.start(init=False)
        fill(node, MAIL)
        assert mail_of(node) == LARGE + MAIL
        with node.imap("ann") as imap:
            ok(imap.select("INBOX"))
            found = ok(imap.search(None, "NOT BODY nowhere-at-all"))
            assert len(found[0].split()) == len(LARGE + MAIL)
        until(lambda: "is being rebuilt" in str(node.status()), node.diagnosis)
        assert health(node).get("may_fail") != 1
        assert "is being rebuilt" in site.fails(node, "verify")
        node.sick.disk()
        node.await_log("the body index is rebuilt")
        await_repair(murders.nodes)
        assert node.status()["bodies"]["bodies"] == len(LARGE + MAIL)


@needs_faults
def a_single_node_and_salvage_find_moved_files_without_the_index():
    with murder.Node() as node, site.directory() as out:
        node.user("ann")
        fill(node, LARGE)
        fan_out(node)
        node.stop()
        shutil.rmtree(pathlib.Path(node.data, "bodies/index"))
        node.ctl("salvage", node.data, out)
        assert len(list(pathlib.Path(out).glob("**/cur/*"))) == len(LARGE)
        assert mail_of(node.start(init=False)) == LARGE


@needs_faults
def moved_files_are_not_taken_for_an_empty_data_directory():
    with murder.Node() as node:
        node.user("ann")
        fill(node, LARGE)
        fan_out(node)
        node.stop()
        data = pathlib.Path(node.data)
        old = data.rename(data.with_name("old"))
        (data / "bodies").mkdir(parents=True)
        (old / "bodies/seg").rename(data / "bodies/seg")
        assert "has a node's data" in start_fails(node)


test.run()
