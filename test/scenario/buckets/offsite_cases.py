#!/usr/bin/env python3
"""The setting `backup`: takeovers, outages, pruning, copies and disasters."""

import base64
import os
import shutil
import signal
import subprocess
import time

import backup_site
import cloning
import murder
import scrape
from buckets.offsite_site import (LONG_AGO, QUICK, Site, await_late,
                                  await_offsite, await_runner, await_snapshot,
                                  bodies, children, destroy_under_load, edit,
                                  has_ended, now_ms, offsite,
                                  restore_by_the_manual)
from clusters.clocks import jump
from commands.troubles import await_trouble, await_well
from murder import message, ok
from polling import outlast, throughout, until
from s3_double import ADD_ONLY, DENY, HANG, READ_ONLY, WRONG

test = murder.Tests()


def append(node, user, *numbers):
    with node.imap(user) as client:
        for number in numbers:
            ok(client.append("INBOX", None, None, message(number)))


def others(nodes, node):
    return [other for other in nodes.living() if other is not node]


@test
def another_node_takes_over_from_one_that_is_dead_or_silent():
    with Site() as site, site.cluster() as nodes:
        first = await_runner(nodes.nodes)
        cloning.pause(first)
        await_runner(others(nodes, first))
        cloning.resume(first)
        runner = await_runner(nodes.nodes)
        child, = children(runner)
        runner.kill()
        until(lambda: has_ended(child), "the child has outlived its node")
        await_runner(nodes.living())
        nodes.living()[0].ctl("backup", "verify", *site.words())


@test
def the_first_snapshot_after_a_death_has_and_costs_what_has_changed():
    def snapshots():
        return node.ctl("backup", "list", *site.words())["snapshots"]

    def restored(*options):
        with murder.Node(settings="mail_groups = 1;") as new:
            new.ctl("restore", *site.words(), "--drill", *options)
            assert len(new.ctl("user", "list")["users"]) == 41
            return backup_site.everything(new, users)

    users = ("jane", "jack")
    with Site(who=ADD_ONLY) as site:
        site.more = "mail_groups = 2;"
        with site.cluster() as nodes:
            backup_site.fill(nodes[0])
            nodes[0].ctl("user", "import", "-", "--format", "csv",
                         stdin="user,password\n" + "".join(
                             f"u{n},{{SSHA}}{'A' * 32}\n" for n in range(40)))
            runner = await_runner(nodes.nodes)
            node = others(nodes, runner)[0]
            site.store.inject(DENY)  # the changes are in no snapshot
            with node.imap("jane") as jane:
                ok(jane.rename("Work", "Play"))
                ok(jane.delete("Empty"))
                backup_site.expunge(jane, "INBOX", "1")
                backup_site.append(jane, backup_site.NEWS, 50)
            node.ctl("user", "remove", "u7")
            node.ctl("user", "rename", "john", "jack")
            node.ctl("user", "passwd", "jack",
                     stdin=murder.PASSWORD % "jack" + "\n")
            group = node.ctl("user", "show", "jack")["group"]
            node.ctl("user", "move", "jack", "2" if group == 1 else "1")
            runner.kill()
            for user in users:  # each group has a leader again
                until(lambda user=user: node.imap(user).append(
                    "INBOX", None, None, message(51))[0] == "OK")
            until(lambda: all(nodes.leader(row["group"]) for row in
                              node.status()["cluster_groups"]))
            wanted = backup_site.everything(node, users)
            count = len(site.bucket.keys("snapshots/"))
            site.store.heal()
            await_snapshot(node)
            first = snapshots()[count]
            assert 0 < first["listed"] < 15, first
            assert restored("--at", first["snapshot"]) == wanted
            append(node, "jack", 52)
            await_snapshot(node)
            assert restored() == backup_site.everything(node, users)


@test
def another_node_takes_over_from_one_that_cannot_use_the_store():
    with Site(tune=QUICK + "offsite_stall_ms=8000") as site:
        site.more = 'local_settings = [ "backup.url" ];'
        nodes = site.cluster()
        doors = site.add_doors(nodes)
        with nodes:
            nodes.user("jane")
            for number, fault in enumerate((DENY, HANG)):
                first = await_runner(nodes.nodes)
                doors[first.name].inject(fault)
                append(first, "jane", number)
                until(lambda old=first: await_runner(nodes.nodes) is not old)
                doors[first.name].heal()
            await_well(nodes[0])


@test
def a_standby_that_could_not_take_over_is_reported():
    with Site(who=ADD_ONLY) as site:
        nodes = site.cluster(2)
        own = shutil.copy(site.credentials, site.credentials + ".n2")
        edit(nodes[1], site.credentials, own)
        nodes[1].env["MURDER_TUNE"] += "offsite_probe_ms=1000"
        with nodes:
            for who in WRONG, READ_ONLY:
                shutil.copy(site.store.credentials(site.folder, who), own)
                until(lambda: await_runner(nodes.nodes) is nodes[0])
                assert await_trouble(nodes[0], "backup_standby")["name"] == "n2"
                assert not await_snapshot(nodes[0])["late"]
                shutil.copy(site.credentials, own)
                await_well(nodes[0])
            nodes[0].ctl("backup", "verify", *site.words())


@test
def a_witness_with_the_setting_leaves_the_bucket_alone():
    with Site() as site, site.cluster(2) as nodes:
        witness = nodes.new_node()
        door, = site.add_doors([witness]).values()
        nodes.join(witness, "--roles", "witness")
        await_snapshot(witness)
        site.store.inject(DENY)
        await_late(witness, "AccessDenied")
        assert len(offsite(witness)["nodes"]) == 2
        assert door.count() == 0 and not children(witness)


@test
def a_child_that_crashes_or_hangs_is_replaced():
    with Site(tune=QUICK + "offsite_hang_ms=8000") as site, site.node() as node:
        for number in (signal.SIGKILL, signal.SIGSTOP):
            await_runner([node])
            child, = children(node)
            os.kill(child, number)
            until(lambda pid=child: has_ended(pid), node.diagnosis)
        await_runner([node])
        assert "was ended by signal 9" in node.log_text()
        assert "murderctl hangs" in node.log_text()


def claims_only(nodes, accept):
    for node in nodes:
        await_offsite(node, lambda seen: seen and accept(seen.get("last_ms")),
                      30)


@test
def status_claims_no_snapshot_that_the_bucket_has_lost():
    """No new snapshot can be stored meanwhile."""
    with Site(tune=QUICK + "backup_relist=2") as site, site.cluster(2) as nodes:
        nodes.user("jane")
        old_ms = await_snapshot(nodes[0])["last_ms"]
        kept = site.bucket.keys("snapshots/")
        await_snapshot(nodes[0])
        newest_ms = await_snapshot(nodes[0])["last_ms"]
        site.store.inject(DENY, "PUT")
        await_late(nodes[0], "AccessDenied")
        for key in set(site.bucket.keys("snapshots/")) - set(kept):
            site.bucket.forget(key)
        claims_only(nodes, lambda last_ms: old_ms <= last_ms < newest_ms)
        for key in site.bucket.keys("packs/"):
            site.bucket.forget(key)
        claims_only(nodes, lambda last_ms: last_ms is None)
        await_late(nodes[0], "no complete snapshot")
        site.store.heal()
        await_snapshot(nodes[0])
        nodes[0].ctl("restore", *site.words(), "--merge", "--dry-run")


@test
def status_claims_no_snapshot_of_a_bucket_that_was_emptied():
    with Site() as site, site.node() as node:
        await_snapshot(node)
        site.store.inject(DENY, "PUT")
        await_late(node, "AccessDenied")
        for key in site.bucket.keys():
            site.bucket.forget(key)
        claims_only([node], lambda last_ms: last_ms is None)
        site.store.heal()
        await_snapshot(node)
        node.ctl("backup", "verify", *site.words())


@test
def an_outage_is_reported_and_floods_no_log():
    with Site() as site, scrape.monitored(site.node()) as node:
        node.user("jane")
        await_snapshot(node)
        quiet = node.log_text()
        for _ in range(4):
            await_snapshot(node)
        assert "backup" not in node.log_text()[len(quiet):]

        fault = site.store.inject(DENY)
        append(node, "jane", 1)
        assert "lacks the last" in await_late(node, "AccessDenied")
        seen = offsite(node)
        assert seen["late"] and seen["at_risk_ms"] > 2 * seen["every_ms"]
        assert node.run_ctl("status", "--check").returncode == 1
        scrape.await_sample(node, "murder_offsite_backup_late", 1)
        assert scrape.samples(node)["murder_offsite_backup_at_risk_seconds"] > 2
        assert fault.hits > 5 > node.log_text().count("off-site backup: ")

        site.store.heal()
        assert not await_snapshot(node)["late"]
        assert not node.status()["troubles"]
        node.user("john")  # it follows the snapshot's time in the directory
        node.stop()
        site.store.inject(DENY)
        node.start()
        assert await_offsite(node, bool)["last_ms"] > seen["last_ms"]


@test
def the_cluster_prunes_only_if_its_credentials_may_delete():
    tune = QUICK + "offsite_prune_ms=2000"
    with Site(tune=tune) as site, site.node() as node:
        await_offsite(node, lambda seen: seen.get("pruning") == "works")
    with Site(who=ADD_ONLY, tune=tune) as site, site.node() as node:
        await_offsite(node, lambda seen: seen.get("pruning") == "denied")
        assert "cannot delete" in node.ctl_text("status")
        node.ctl(*site.manual("Old snapshots"))
        assert not await_snapshot(node)["late"]
        assert not node.status()["troubles"]
        node.ctl("backup", "verify", *site.words())


@test
def the_cluster_deletes_snapshots_and_mail_older_than_keep():
    with Site(tune=QUICK + "offsite_prune_ms=2000") as site:
        site.own = 'keep = "1d";'
        node = site.node(sick=True)
        jump(node, -3)
        with node:
            node.user("jane")
            with node.imap("jane") as client:
                ok(client.append("INBOX", None, None, b"Subject: x\r\n\r\n"
                                 + base64.encodebytes(os.urandom(300_000))))
            until(lambda: site.bucket.size() > 300_000, node.diagnosis)
            node.ctl("message", "expunge", "--all", "--yes", "ALL")
            append(node, "jane", 1)
            old = set(site.bucket.keys("snapshots/"))
            node.stop()
            jump(node, 0)
            node.start().run_ctl("clock", "accept")
            until(lambda: old.isdisjoint(site.bucket.keys("snapshots/"))
                  and site.bucket.size() < 300_000, node.diagnosis)
        with murder.Node() as new:
            assert new.ctl("restore", *site.words())["messages"] == 1


@test
def a_wrong_expunge_is_undone_by_restore_at():
    with Site() as site, site.node() as node:
        node.user("jane")
        append(node, "jane", 1, 2, 3)
        mail = bodies(node, "jane")
        await_snapshot(node)
        outlast(1)
        before = time.strftime("%Y-%m-%d %H:%M:%S")
        outlast(1)
        await_snapshot(node)
        assert node.ctl("message", "expunge", "--all", "--yes",
                        "ALL")["count"] == 3
        await_snapshot(node)
        words = site.manual("Undo a mistake")
        words[words.index("--at") + 1] = before
        node.ctl(*words)
        assert bodies(node, "jane") == mail


@test
def neither_a_drill_nor_an_unfinished_restore_writes_to_the_bucket():
    with Site() as site:
        with site.node() as node:
            node.user("jane")
            append(node, "jane", 1)
            await_snapshot(node)
        site.store.reset_counts()
        with site.node() as drill:
            drill.ctl("restore", *site.words(), "--drill")
            drill.ctl("outbound", "enable", "--yes")
            await_offsite(drill, lambda seen: seen.get("state") == "copy")
            until(lambda: not children(drill))
            for _ in throughout(3):
                assert not children(drill)
            assert not drill.status()["troubles"]
        with site.node() as new:
            backup_site.fails(new, "restore", *site.words(),
                              status=backup_site.CRASHED,
                              MURDER_CRASH_AT="restore_message_sent:1")
            await_late(new, "has not finished")
            assert site.store.count("PUT") == 1  # the file restored.1
            assert site.store.count("DELETE") == 0
            new.ctl("restore", *site.words())
            await_snapshot(new)


@test
def a_restore_takes_the_bucket_from_a_site_that_still_writes():
    with Site() as site, site.node() as old:
        old.user("jane")
        append(old, "jane", 1)
        await_snapshot(old)
        with site.node() as new:
            new.ctl("restore", *site.words(), "--take-over")
            append(new, "jane", 2)
            await_snapshot(new)
            await_late(old, "taken over")
        site.store.inject(DENY, "PUT")  # a restore needs no right to write
        with murder.Node() as third:
            assert third.ctl("restore", *site.words())["messages"] == 2


@test
def a_staging_copy_leaves_the_bucket_alone():
    with Site() as site, site.cluster(1) as nodes:
        await_snapshot(nodes[0])
        with cloning.Copies(nodes[0], settings=site.settings()) as (copy,):
            door, = site.add_doors([copy]).values()
            copy.ctl("copy", "detach", copy.data)
            copy.start(init=False)
            await_offsite(copy, lambda seen: seen.get("state") == "copy")
            for _ in throughout(5):
                assert door.count() == 0
            assert "test copy" in copy.ctl_text("status")


@test
def a_frontend_shows_the_state_and_does_not_take_over():
    with Site() as site, site.cluster(1) as nodes:
        frontend = nodes.add_frontend()
        assert await_snapshot(frontend)["node"] == "n1"
        site.store.inject(DENY)
        await_late(frontend, "AccessDenied")
        assert [one["name"] for one in offsite(frontend)["nodes"]] == ["n1"]
        assert "off-site backup: " not in frontend.log_text()


@test
def a_reload_turns_it_on_moves_it_and_turns_it_off():
    with Site() as site, murder.Node(settings="# here\n") as node:
        assert "offsite" not in node.status()
        edit(node, "# here\n", site.settings())
        node.ctl("reload")
        await_snapshot(node)

        other = site.store.bucket()
        site.store.inject(DENY)
        edit(node, site.bucket.url, other.url)
        node.ctl("reload")
        await_late(node, "no complete snapshot")
        site.store.heal()
        await_snapshot(node)
        assert other.keys("snapshots/")

        edit(node, site.settings(other.url), "")
        node.ctl("reload")
        until(lambda: not children(node) and not offsite(node))


@test
def a_key_that_differs_is_reported():
    with Site() as site:
        nodes = site.cluster(2)
        edit(nodes[1], site.key, site.new_key())
        with nodes:
            until(lambda: "backup.key_file" in nodes[0].ctl_text("status"),
                  nodes[0].diagnosis)


@test
def the_check_of_the_settings_names_each_mistake():
    def check(settings):
        path = os.path.join(site.folder, "murderd.conf")
        with open(path, "w") as out:
            out.write('data = "%s/data"; listen = { imap = "127.0.0.1:%d"; '
                      'imaps = []; lmtp = []; mupdate = []; };\n%s'
                      % (site.folder, murder.free_port(), settings))
        done = subprocess.run(
            [os.path.join(murder.BUILD, "murderd"), "--check", "--config",
             path], capture_output=True, text=True, timeout=120)
        return done.stderr if done.returncode else ""

    with Site() as site:
        url = site.add_objects().url
        assert check(site.settings()) == check(site.settings(url + "2")) == ""
        for inside in (url, url + "/", url + "/backup"):
            assert "overlap" in check(site.settings(inside))
        assert "backup.url" in check(site.settings("ftp://127.0.0.1/mail"))
        assert "backup.key_file" in check(site.settings(key=site.credentials))
        assert "needs a key_file" in check('backup.url = "%s";' % url)
        assert "needs a url" in check('backup.key_file = "%s";' % site.key)


@test
def a_destroyed_site_is_restored_without_its_objects():
    def before_the_end(nodes):
        nodes[0].ctl("objects", "flush")
        assert objects.keys()
        return await_snapshot(nodes[1])

    with Site(every="2s") as site:
        objects = site.add_objects()
        loads, _, last = destroy_under_load(site, before_the_end)
        for key in objects.keys():
            objects.forget(key)
        restore_by_the_manual(site, loads, last["last_ms"], 3)


@test
def lost_objects_are_repaired_from_the_continuous_backup():
    with Site() as site:
        objects = site.add_objects()
        with site.node() as node:
            node.user("jane")
            with node.imap("jane") as client:
                ok(client.append("INBOX", None, LONG_AGO, message(2)))
            mail = bodies(node, "jane")
            node.ctl("objects", "flush")
            await_snapshot(node)
            node.stop()
            assert objects.keys()
            for key in objects.keys():
                objects.forget(key)
            node.start().ctl("repair", "--from", *site.words())
            assert bodies(node, "jane") == mail


@test
def old_mail_whose_key_is_lost_is_repaired_from_the_backup():
    with Site() as site:
        site.add_objects()
        with site.cluster(2) as nodes:
            node = nodes[0]
            nodes.user("jane")
            with node.imap("jane") as client:
                ok(client.append("INBOX", None, LONG_AGO, message(2)))
            mail = bodies(node, "jane")
            node.ctl("objects", "flush")
            await_snapshot(node)
            shutil.copy(site.new_key(), site.objects_key)
            assert node.try_ctl("reload")[1]["dropped_keys"]
            await_trouble(node, "objects_keys")
            said = node.run_ctl("repair", "--from", *site.words()).stderr
            assert "on n1 lacks the key" in said, said

            nodes[1].try_ctl("reload")
            until(lambda: "a key that no node has"
                  in node.run_ctl("objects", "verify").stdout)
            assert node.ctl("repair", "--from", *site.words())["restored"] == 1
            await_well(node)
            assert node.ctl("objects", "flush")["bodies"] == 1
            assert bodies(nodes[1], "jane") == mail


@test
def with_the_defaults_a_destroyed_site_loses_at_most_two_minutes():
    def before_the_end(nodes):
        """The worst time: the child dies just before its next snapshot."""
        last = await_snapshot(nodes[0], 180)
        outlast(max(0, last["last_ms"] + 58_000 - now_ms()) / 1000)
        for node in nodes:
            for child in children(node):
                os.kill(child, signal.SIGSTOP)
        outlast(65)

    with Site(every="1m", tune="") as site:
        loads, end_ms, _ = destroy_under_load(site, before_the_end)
        restore_by_the_manual(site, loads, end_ms - 120_000, 3)


test.run()
