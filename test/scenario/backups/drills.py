#!/usr/bin/env python3
"""A restored or copied cluster and the backup directory of its original."""

import contextlib
from pathlib import Path

import backup_site
import murder
from backup_site import fails, run
from cloning import ELSEWHERE, IMPATIENT, Copies, pause, resume
from polling import until
from sieve_site import deliver, numbers

test = murder.Tests()

FEW = "mail_groups = 1;"


@contextlib.contextmanager
def production(encrypted=False):
    """It has two snapshots. Gives it and the words that name the backup."""
    with (backup_site.directory() as path,
          murder.Node(cluster=True, settings=FEW) as node):
        key = Path(node.folder, "backup.key")
        key.write_text("5a" * 32)
        backup = [path, *(["--key-file", key] if encrypted else [])]
        node.user("jane")
        for number in (1, 2):
            deliver(node, number)
            run(node, "backup", *backup)
        yield node, backup


def snapshots(node, backup):
    return run(node, "backup", "list", *backup)["snapshots"]


def prune(node, backup):
    return run(node, "backup", "prune", *backup, "--keep", "1")["dropped"]


def expect_refused(node, backup, why):
    before = snapshots(node, backup)
    assert why in fails(node, "backup", *backup)
    assert "nothing was deleted" in fails(node, "backup", "prune", *backup,
                                          "--keep", "1")
    assert snapshots(node, backup) == before


def expect_taken_back(node, other, backup):
    """`other` runs the cron line before production does."""
    deliver(other, 7)
    run(other, "backup", *backup)
    assert prune(other, backup) == []
    with node.imap("jane") as imap:
        imap.select()
        imap.store("1", "+FLAGS", "\\Deleted")
        imap.expunge()
    run(node, "restore", *backup, "--user", "jane")
    assert numbers(node) == [2, 1]
    run(node, "backup", *backup)
    expect_refused(other, backup, "is still used")
    assert [one.get("of_copy", False) for one in snapshots(node, backup)] == [
        False, False, True, False]
    assert len(prune(node, backup)) == 2
    run(node, "backup", *backup)
    assert len(prune(node, backup)) == 2
    assert len(run(node, "backup", "verify", *backup)["intact"]) == 1


@test
def a_drill_sends_nothing_and_leaves_the_backups_alone():
    with production() as (node, backup), murder.Node() as drill:
        assert "whole" in fails(node, "restore", *backup, "--drill", "--merge",
                                status=2)
        run(drill, "restore", *backup, "--drill")
        status = drill.status()
        assert status["copy_of"] == node.status()["cluster"]
        assert not status["outbound"] and numbers(drill) == [1, 2]
        expect_refused(drill, backup, "test copy")
        run(node, "backup", *backup)
        with backup_site.directory() as own, murder.Node() as third:
            run(drill, "backup", own)
            run(third, "restore", own)
            assert third.status()["outbound"]

        run(drill, "backup", *backup, "--take-over")
        assert "copy_of" not in drill.status()
        assert "another cluster" in fails(node, "backup", *backup)
        assert len(prune(drill, backup)) == 3


@test
def a_restored_cluster_is_refused_once_its_origin_has_gone_on():
    with production() as (node, backup), murder.Node() as other:
        run(other, "restore", *backup)
        run(node, "backup", *backup)
        expect_refused(other, backup, "is still used")
        run(node, "backup", *backup)


@test
def production_takes_its_directory_back():
    for encrypted in (False, True):
        with production(encrypted) as (node, backup), murder.Node() as other:
            run(other, "restore", *backup)
            expect_taken_back(node, other, backup)


@test
def the_successor_of_a_lost_cluster_continues_its_backups():
    with production() as (node, backup), murder.Node() as successor:
        node.stop()
        run(successor, "restore", *backup)
        assert prune(successor, backup) == []  # as in `prune && backup`
        assert len(run(successor, "backup", "prune", *backup, "--keep", "1",
                       "--take-over", "--dry-run")["dropped"]) == 1
        run(successor, "backup", *backup)
        run(successor, "backup", *backup)
        assert len(prune(successor, backup)) == 1
        run(successor, "backup", *backup, MURDER_TUNE="probation_ms=0")
        assert len(prune(successor, backup)) == 3
        assert "another cluster" in fails(node.start(), "backup", *backup)


@test
def a_copy_with_the_old_identity_does_not_keep_the_directory():
    with (production(encrypted=True) as (node, backup),
          Copies(node, tune=ELSEWHERE + IMPATIENT) as (copy,)):
        pause(node)
        copy.start(init=False).await_port(copy.lmtp_port)
        resume(node)
        expect_taken_back(node, copy, backup)


@test
def a_detached_copy_is_refused():
    with production() as (node, backup), Copies(node) as (copy,):
        copy.ctl("copy", "detach", copy.data)
        copy.start(init=False)
        expect_refused(copy, backup, "test copy")
        until(lambda: "detaching" not in copy.status(), copy.diagnosis)
        expect_refused(copy, backup, "test copy")


test.run()
