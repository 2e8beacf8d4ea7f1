#!/usr/bin/env python3
"""Damaged bodies come back from a backup, and a backup's from the cluster."""

import json
import os
import shutil

import backup_site as site
import cluster
import dav_client
import murder
from backup_site import fails, run
from damage import (MAIL, ONE_GROUP, await_repair, change, corrupt, delete,
                    fill, health, mail_of)
from murder import noise, ok
from polling import until

test = murder.Tests()

KEEP = 'store = { keep_expunged = "1d"; };'
EVENT = "/dav/calendars/user/ann/Default/a.ics"


@test
def restore_and_repair_bring_back_mail_events_and_kept_mail():
    node = dav_client.listening(murder.Node(settings=KEEP))
    with site.directory() as path, node:
        node.user("ann")
        fill(node, MAIL)
        dav = dav_client.Client(node, "ann")
        dav.put(EVENT, dav_client.event("a")).expect(201)
        run(node, "backup", path)
        site.expunge(node.imap("ann"), "INBOX", "6")
        run(node, "backup", path)
        for key, words in (("repaired", ("restore", path, "--user", "ann")),
                           ("restored", ("repair", "--from", path))):
            node.verify()  # writes the small bodies out
            delete(node)
            text = node.run_ctl("verify").stdout
            for name in ('folder "INBOX", UID 5', 'calendar "Default", UID 1',
                         'folder "INBOX", expunged mail'):
                assert "user ann, " + name in text, text
            assert "UID 5: not repaired" in fails(node, "repair")
            assert run(node, *words)[key] == len(MAIL) + 1
            node.verify()
            assert mail_of(node) == MAIL[:5]
            dav.get(EVENT).expect(200)
            await_repair([node])


@test
def what_the_backup_lacks_is_named():
    user = "jo.doe@example.org"
    with site.directory() as path, murder.Node() as node:
        node.user(user)
        imap = node.imap(user)
        ok(imap.create("Work"))
        ok(imap.append("Work", None, None, MAIL[2]))
        run(node, "backup", path)
        ok(imap.append("Work", None, None, MAIL[5]))
        corrupt(node)
        assert "UID 2 cannot be read" in fails(node, "restore", path,
                                               "--user", user)
        text = fails(node, "repair", "--from", path)
        left, = json.loads(text.splitlines()[0])["messages"]
        assert (left["user"], left["folder"], left["uid"]) == (user, "Work", 2)
        assert "is not a backup" in fails(node, "repair", "--from", path.parent)
        site.expunge(imap, "Work", "2")
        assert run(node, "repair")["complete"]
        await_repair([node])


@test
def a_frontend_repairs_all_replicas_even_of_bodies_that_were_given_up():
    with site.directory() as path, cluster.Cluster(3, ONE_GROUP) as murders:
        backends = murders.living()
        frontend = murders.add_frontend()
        murders.user("ann")
        fill(frontend, MAIL[2:3])
        murders.settle()
        run(frontend, "backup", path)
        corrupt(backends[0])
        assert run(backends[0], "repair")["found"] == 1
        for gives_up in (False, True):
            await_repair(backends)
            for node in backends:
                corrupt(node)
            if gives_up:
                fails(backends[0], "repair")
                backends[0].ctl("recover", "bodies", "--yes")
                until(lambda: health(frontend)["state"] == "well",
                      frontend.diagnosis)
                assert run(frontend, "repair", "--from", path)["restored"] == 1
            else:
                assert run(frontend, "restore", path, "--merge")["repaired"]
        await_repair(backends)
        delete(backends[1])
        assert run(backends[1], "repair")["complete"]
        backends[1].verify()
        assert mail_of(frontend) == MAIL[2:3]


@test
def a_moving_user_takes_damaged_mail_along():
    with cluster.Cluster(3, ONE_GROUP) as murders:
        source = murders[0].user("ann")
        fill(murders[0], MAIL)
        await_repair(murders.nodes)
        for node in murders[1:]:
            delete(node)
        murders[0].ctl("user", "move", "ann", str(source % 3 + 1))
        await_repair(murders.nodes)
        murders[1].sweep()  # lost files must not stop it
        murders[0].kill()
        assert mail_of(murders[1]) == MAIL


def packs(path):
    return sorted(path.glob("packs/*.pack"), key=os.path.getsize)


@test
def the_next_backup_stores_again_what_verify_found_damaged():
    with murder.Node() as node:
        node.user("ann")
        for mail in (MAIL[:1], MAIL[1:]):  # one block, then several
            # A login's time is stored late, and would make snapshots differ.
            for text in mail:
                with node.lmtp() as lmtp:
                    assert lmtp.deliver("a@b", ["ann"], text)["ann"][0] == 250
            for harm in (lambda path: change(packs(path)[-1], 3000, b"xx"),
                         lambda path: change(packs(path)[0], 100, b"xx"),
                         lambda path: os.truncate(packs(path)[-1], 3000)):
                with site.directory() as path:
                    run(node, "backup", path)
                    harm(path)
                    fails(node, "backup", "verify", path)
                    run(node, "backup", path)
                    assert len(run(node, "backup", "verify",
                                   path)["intact"]) == 2
                    assert not list(path.glob("packs/*.damaged"))


@test
def a_damaged_pack_stays_while_an_older_snapshot_needs_it():
    with site.directory() as path, murder.Node() as node:
        node.user("ann")
        fill(node, [noise(9, 900000), *MAIL])
        run(node, "backup", path)
        pack = packs(path)[-1]
        change(pack, 3000, b"xx")
        site.expunge(node.imap("ann"), "INBOX", "1")
        fails(node, "backup", "verify", path)
        done = node.run_ctl("backup", str(path))
        assert done.returncode == 0 and "files remain" in done.stderr, done
        assert pack.exists()
        run(node, "backup", "prune", path, "--keep", "1")
        run(node, "backup", path)
        run(node, "backup", "verify", path)
        assert not list(path.glob("packs/*.damaged"))


@test
def prune_keeps_the_last_snapshot_that_verify_found_intact():
    with site.directory() as path, murder.Node() as node:
        node.user("ann")
        names = []
        for size in (10000, 20000, 200000):
            fill(node, [noise(size, size)])
            names.append(run(node, "backup", path)["snapshot"])
        change(packs(path)[-1], 3000, b"xx")
        fails(node, "backup", "verify", path)
        assert run(node, "backup", "prune", path, "--keep",
                   "1")["dropped"] == names[:1]
        run(node, "restore", path, "--at", names[1], "--user", "ann")


@test
def prune_deletes_nothing_while_every_snapshot_is_damaged():
    with site.directory() as path, murder.Node() as node:
        node.user("ann")
        for size in (200000, 10000):
            fill(node, [noise(size, size)])
            run(node, "backup", path)
        change(packs(path)[-1], 3000, b"xx")
        fails(node, "backup", "verify", path)
        prune = ("backup", "prune", path, "--keep", "1")
        assert "every snapshot is damaged" in fails(node, *prune)
        run(node, "backup", path)
        assert len(run(node, *prune)["dropped"]) == 2


@test
def mail_that_the_backup_could_not_read_fails_the_restore():
    with site.directory() as path:
        with murder.Node() as node:
            node.user("ann")
            fill(node, MAIL[2:3])
            corrupt(node)
            fails(node, "backup", path)
            assert run(node, "backup", "verify", path)["incomplete"]
        with murder.Node() as node:
            assert "user.ann: 1 message(s)" in fails(node, "restore", path)


@test
def rights_that_are_damaged_in_one_copy_come_back_from_another():
    with site.directory() as path:
        with murder.Node() as node:
            for user in ("jane", "john"):
                node.user(user)
            node.ctl("mailbox", "acl", "user.jane", "john", "lr")
            run(node, "backup", path)
            first, = packs(path)
            node.ctl("mailbox", "create", "--user", "john", "New")
            run(node, "backup", path)
        bad = shutil.copytree(path, path.parent / "bad")
        for folder in "packs", "spare":
            (bad / folder / first.name).unlink()
        with murder.Node() as node:
            node.run_ctl("restore", str(path), "--user", "jane",
                         "--with-credentials")
            assert "stays unfinished" in fails(node, "restore", bad,
                                               "--user", "john",
                                               "--with-credentials")
            run(node, "restore", path, "--user", "john", "--with-credentials")
            assert b"john lr" in ok(node.imap("jane").getacl("INBOX"))[0]


test.run()
