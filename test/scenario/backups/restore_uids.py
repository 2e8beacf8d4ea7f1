#!/usr/bin/env python3
"""UIDs and MODSEQs never go back under one UIDVALIDITY after a restore."""

import contextlib
import os
import pathlib
import re
import shutil
import time

import backup_site
import cluster
import murder
from backup_site import append, run
from murder import ok
from polling import until

test = murder.Tests()
FEW = "mail_groups = 1;"


class Client:
    """Remembers the counters of jane's folder, as a mail program does."""

    def __init__(self, folder="INBOX"):
        self.folder = folder
        self.seen = {}

    def counters(self, imap):
        text = ok(imap.status(self.folder,
                              "(UIDVALIDITY UIDNEXT HIGHESTMODSEQ)"))[0]
        found = dict(re.findall(rb"([A-Z]+) (\d+)", text))
        return [int(found[name])
                for name in (b"UIDVALIDITY", b"UIDNEXT", b"HIGHESTMODSEQ")]

    def use(self, node, doublings=8, same=False):
        """Checks them, and then adds mail much faster than the clock runs.
        `same`: the folder has not been put back."""
        with node.imap("jane") as imap:
            validity, uidnext, modseq = self.counters(imap)
            old_uidnext, old_modseq = self.seen.get(validity, (0, 0))
            assert uidnext >= old_uidnext and modseq > old_modseq - same, (
                self.seen, validity, uidnext, modseq)
            append(imap, self.folder, 1)
            ok(imap.select(self.folder))
            for _ in range(doublings):
                ok(imap.copy("1:*", self.folder))
            ok(imap.store("2:*", "+FLAGS.SILENT", r"(\Deleted)"))
            ok(imap.expunge())
            self.seen[validity] = self.counters(imap)[1:]


@contextlib.contextmanager
def site(client):
    """It has two snapshots, and has gone on after each."""
    with backup_site.directory() as path, murder.Node(settings=FEW) as node:
        node.user("jane")
        with node.imap("jane") as imap:
            ok(imap.create("Work"))
            append(imap, client.folder, 0)
        snapshots = []
        for _ in range(2):
            snapshots.append(run(node, "backup", path)["snapshot"])
            with node.imap("jane") as imap:
                append(imap, client.folder, 2)
            client.use(node)
        yield node, path, snapshots


@test
def uids_rise_in_whatever_order_a_site_is_restored():
    client = Client()
    with site(client) as (_, path, (first, second)):
        for at, *words in ([second], [first], [first, "--merge"],
                           [second, "--user", "jane", "--with-credentials"]):
            with murder.Node(settings=FEW) as new:
                run(new, "restore", path, "--at", at, *words)
                client.use(new)
        assert len(client.seen) == 1


@test
def the_snapshots_of_a_restored_site_tell_of_its_uids():
    client = Client()
    with site(client) as (_, path, (first, _)):
        at = first
        for number in range(3):
            with murder.Node(settings=FEW) as new:
                run(new, "restore", path, "--at", first if number == 2 else at)
                at = run(new, "backup", path)["snapshot"]
                client.use(new)
            next(path.glob("restored.*")).unlink()
        assert len(client.seen) == 1


@test
def a_folder_is_restored_after_a_burst_and_then_its_site():
    client = Client("Work")
    with site(client) as (node, path, (first, second)):
        with node.imap("jane") as imap:
            append(imap, "Work", 3)
        client.use(node, doublings=13)
        for at in (second, first):
            with node.imap("jane") as imap:
                ok(imap.delete("Work"))
            run(node, "restore", path, "--at", at, "--user", "jane")
            client.use(node)
        with murder.Node(settings=FEW) as new:
            run(new, "restore", path, "--at", first)
            client.use(new)


@test
def a_folder_with_uids_above_the_floor_gets_a_new_uidvalidity():
    client = Client()
    with backup_site.directory() as path, murder.Node(settings=FEW) as old:
        maildir = pathlib.Path(old.folder, "Maildir")
        for name in ("cur", "new", "tmp"):
            (maildir / name).mkdir(parents=True)
        (maildir / "cur/1.a:2,").write_bytes(murder.message(1))
        (maildir / "dovecot-uidlist").write_text(
            "3 V77 N4000000001\n4000000000 :1.a\n")
        old.user("jane")
        old.ctl("import", "--user", "jane", str(maildir))
        run(old, "backup", path)
        client.use(old)
        assert list(client.seen) == [77]
        with murder.Node(settings=FEW) as new:
            assert run(new, "restore", path)["new_uidvalidity"] == 1
            client.use(new)


@test
def a_merge_raises_the_uids_of_a_node_that_was_put_back():
    client = Client()
    with site(client) as (node, path, _):
        node.stop()
        shutil.copytree(node.data, node.folder + "/copy")
        with node.start(init=False).imap("jane") as imap:
            append(imap, "INBOX", 3)
        client.use(node)
        run(node, "backup", path)
        node.stop()
        node.roll_back(node.folder + "/copy")
        run(node.start(init=False), "restore", path, "--merge")
        client.use(node)


@test
def a_node_that_starts_from_a_copy_of_its_files_skips_uids_once():
    client = Client()
    with site(client) as (node, _, _):
        node.stop()
        copy = shutil.copytree(node.data, node.folder + "/copy")
        client.use(node.start(), doublings=2, same=True)
        [(uidnext, _)] = client.seen.values()
        assert uidnext < 10000
        node.stop()
        shutil.copytree(copy, node.data + ".new")
        for name in os.listdir(node.data):  # as on a mount point
            os.rename(f"{node.data}/{name}", f"{node.folder}/old.{name}")
        for name in os.listdir(node.data + ".new"):
            os.rename(f"{node.data}.new/{name}", f"{node.data}/{name}")
        client.use(node.start(), doublings=2)
        node.stop()
        with node.start().imap("jane") as imap:
            validity, *counters = client.counters(imap)
        assert client.seen == {validity: counters}


@test
def a_power_cut_skips_nothing_and_a_snapshot_needs_an_empty_stamp():
    client = Client()
    with site(client) as (node, _, _):
        node.kill()
        copy = shutil.copytree(node.data, node.folder + "/copy",
                               ignore=shutil.ignore_patterns("*.sock"))
        node.start(env={"MURDER_TUNE": "other_boot=1"})
        client.use(node, doublings=2, same=True)
        node.stop()
        stamp = pathlib.Path(node.data, "stamp")
        stamp.unlink()  # as after an upgrade
        node.start(env={"MURDER_TUNE": "other_boot=2"})
        client.use(node, doublings=2, same=True)
        assert all(uidnext < 10000 for uidnext, _ in client.seen.values())
        node.kill()
        node.roll_back(copy)
        stamp.write_bytes(b"")
        client.use(node.start(env={"MURDER_TUNE": "other_boot=3"}), doublings=2)


@test
def a_cluster_of_copies_skips_but_not_one_copy_among_living_members():
    def copy(node):
        node.stop()
        shutil.copytree(node.data, node.folder + "/copy", dirs_exist_ok=True)

    def start_copy(node):
        shutil.rmtree(node.data)
        shutil.move(node.folder + "/copy", node.data)
        node.start(init=False)

    client = Client()
    with cluster.Cluster(3, FEW) as nodes:
        nodes.user("jane")
        nodes.settle()
        copy(nodes[2])
        client.use(nodes[0], doublings=2)
        start_copy(nodes[2])
        nodes.settle()
        client.use(nodes[2], doublings=2, same=True)
        assert all(uidnext < 100 for uidnext, _ in client.seen.values())
        for node in nodes:
            copy(node)
        for node in nodes:
            node.start(init=False)
        nodes.settle()
        client.use(nodes[0], doublings=2, same=True)
        for node in nodes:
            node.stop()
        for node in nodes:
            start_copy(node)
        nodes.settle()
        client.use(nodes[0], doublings=2)


@test
def a_restore_goes_on_above_the_skips_after_its_snapshot():
    client = Client()
    with site(client) as (node, path, _):
        for _ in range(7):
            node.stop()
            pathlib.Path(node.data, "stamp").write_bytes(b"")
            client.use(node.start(), doublings=1)
        with murder.Node(settings=FEW) as new:
            run(new, "restore", path)
            client.use(new, doublings=1)
        assert len(client.seen) == 1


@test
def salvaged_mail_goes_on_above_an_earlier_restore():
    client = Client()
    with site(client) as (node, path, _):
        node.stop()
        node.ctl("salvage", node.data, node.folder + "/out")
        with murder.Node(settings=FEW) as new:
            run(new, "restore", path)
            with new.imap("jane") as imap:
                validity, *client.seen[validity] = client.counters(imap)
        second = int(time.time())  # both take their counters from the clock
        until(lambda: time.time() > second + 1, "the next second")
        with murder.Node(settings=FEW) as new:
            new.ctl("import-salvaged", node.folder + "/out")
            client.use(new)
        assert len(client.seen) == 1


test.run()
