#!/usr/bin/env python3
"""A running node notices when it loses files that its next start needs."""

import concurrent.futures
import pathlib
import shutil

import backup_site as site
import cluster
import murder
from damage import (MAIL, ONE_GROUP, await_repair, await_well, change, fill,
                    health, mail_of, start_fails, troubles)
from polling import until

test = murder.Tests()


def path_of(node, pattern):
    return min(pathlib.Path(node.data).glob(pattern))


def filled(murders):
    murders.user("ann")
    fill(murders[0], MAIL)
    await_repair(murders.nodes)
    return murders[0], murders[2]


def expect_finding(node, name):
    done = node.run_ctl("verify")
    assert done.returncode == 1 and name in done.stdout, done


def crash_and_read(murders, node):
    node.kill()
    node.start(init=False)
    await_repair(murders.nodes)
    assert mail_of(node) == MAIL


def replace_by_copy(path):
    shutil.move(shutil.copy(path, f"{path}.copy"), path)


@test
def lost_databases_are_rebuilt_without_a_restart():
    with cluster.Cluster(3, ONE_GROUP) as murders:
        _, node = filled(murders)
        replace_by_copy(path_of(node, "g1/data.mdb"))
        path_of(node, "g2/data.mdb").unlink()
        shutil.rmtree(path_of(node, "g3"))
        change(path_of(node, "directory/checkpoint"), 100, b"rotten")
        path_of(node, "node").unlink()
        node.await_log("g1/data.mdb")
        await_repair(murders.nodes)
        crash_and_read(murders, node)
        assert not list(pathlib.Path(node.data).glob("quarantine/*"))


@test
def a_stopped_node_without_its_identity_is_not_taken_for_a_new_one():
    with murder.Node(settings=ONE_GROUP) as node:
        node.stop()
        path_of(node, "node").unlink()
        for name in ("directory", "wal"):
            text = start_fails(node)
            assert "node is missing" in text and "ctl init" not in text, text
            shutil.rmtree(path_of(node, name))
        shutil.rmtree(node.data)
        pathlib.Path(node.data).mkdir(0o700)
        pathlib.Path(node.data, "wal").mkdir(0o700)  # a mount point
        node.start(init=False).ctl("init")


@test
def no_node_may_fail_while_one_has_lost_its_key_or_log():
    with cluster.Cluster(3, ONE_GROUP) as murders:
        first, node = filled(murders)
        path_of(node, "key.pem").unlink()
        expect_finding(node, "key.pem")
        assert health(first)["may_fail"] == 0
        node.ctl("key", "rotate")
        await_repair(murders.nodes)
        path_of(node, "wal/*.wal").unlink()
        until(lambda: "files_lost" in troubles(first), first.diagnosis)
        until(lambda: health(first)["may_fail"] == 0, first.diagnosis)
        node.stop()
        shutil.move(path_of(node, "wal"), node.folder)
        node.start(init=False)
        await_repair(murders.nodes)
        assert mail_of(node) == MAIL


@test
def verify_finds_a_damaged_record_of_the_log():
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("ann")
        fill(node, MAIL)
        path = path_of(node, "wal/*.wal")
        intact = path.read_bytes()[3 * 4096:4 * 4096]
        change(path, 3 * 4096, b"rotten")
        expect_finding(node, path.name)
        until(lambda: "files_lost" in troubles(node), node.diagnosis)
        change(path, 3 * 4096, intact)
        await_well(node)
        node.kill()
        node.start()
        node.verify()


@test
def files_that_the_node_replaces_itself_are_no_finding():
    settings = 'store = { wal_segment = "1M"; wal_keep = "1M"; };' + ONE_GROUP
    with murder.Node(settings=settings) as node, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        node.user("ann")
        filling = pool.submit(fill, node,
                              (murder.noise(n, 15000) for n in range(400)))
        while not filling.done():
            compacting = pool.submit(node.sweep)
            assert node.try_ctl("verify")[1]["table_errors"] == 0
            compacting.result()
        filling.result()
        assert "next start needs" not in pathlib.Path(node.log).read_text()


@test
def recover_says_what_to_do_about_a_majority_without_logs():
    with cluster.Cluster(3, ONE_GROUP) as murders:
        first, _ = filled(murders)
        for node in murders[1:]:
            node.kill()
            shutil.rmtree(path_of(node, "wal"))
        first.kill()
        for node in murders.nodes:
            node.start(init=False)
        until(lambda: "stop those first" in first.run_ctl("recover").stderr,
              first.diagnosis)
        for node in murders[1:]:
            node.stop()
        until(lambda: first.try_ctl("recover", "--yes")[0] == 0,
              first.diagnosis)
        await_well(first)
        assert mail_of(first) == MAIL


@test
def a_single_node_can_still_be_backed_up():
    with site.directory() as path:
        with murder.Node(settings=ONE_GROUP) as node:
            node.user("ann")
            fill(node, MAIL)
            path_of(node, "g1/data.mdb").unlink()
            expect_finding(node, "g1/data.mdb")
            site.run(node, "backup", path)
        with murder.Node() as node:
            site.run(node, "restore", path)
            assert mail_of(node) == MAIL


test.run()
