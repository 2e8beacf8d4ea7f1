#!/usr/bin/env python3
"""Backups in a bucket: prune beside a backup, faults, forgeries, thinning."""

import datetime
import json
import pathlib
import shutil
import ssl
import tempfile
import threading

import account
import backup_site as site
import damage
import murder
import s3_double
from backup_bucket import FEW, QUICK, place_and_node, writer
from backup_site import append, expunge, fails, finish, paused, run
from certificate_site import Issued
from murder import message, noise, ok
from polling import outlast, until

test = murder.Tests()
needs_faults = test if murder.has_faults() else (lambda function: function)


def texts(seen, folder="INBOX"):
    return sorted(one.text for one in seen["jane"]["mail"][folder][1].values())


def inbox(place):
    return texts(place.restored(users=["jane"]))


def with_dead_body(place, node):
    """Only the older of two snapshots has message 1, which then returns."""
    node.user("jane")
    jane = node.imap("jane")
    append(jane, "INBOX", 1)
    run(node, "backup", *place.add)
    expunge(jane, "INBOX", "1")
    append(jane, "INBOX", 2)
    run(node, "backup", *place.add)
    append(jane, "INBOX", 1)
    return jane


def before_first(place, method, folder, action):
    """Calls `action` while the store holds up one such request."""
    def hook(seen):
        if seen.method == method and "/%s/" % folder in seen.key:
            place.store.on_request = None
            action()
    place.store.on_request = hook


def with_large_body(place, node):
    """The key of its pack."""
    node.user("jane")
    ok(node.imap("jane").append("INBOX", None, None, noise(1, 50000)))
    run(node, "backup", *place.add)
    sizes = place.bucket.sizes("site/packs/")
    return max(sizes, key=sizes.get)


def time_of(name):
    return datetime.datetime.strptime(name, "%Y%m%dT%H%M%S.%f%z")


# ---- restore --at ----

@test
def a_wrong_expunge_is_undone_for_a_folder_a_user_and_the_site():
    with place_and_node() as (place, node):
        site.fill(node)
        append(node.imap("john"), "INBOX", 50)
        good = run(node, "backup", *place.add)["snapshot"]
        before = site.everything(node)
        outlast(1)
        node.ctl("message", "expunge", "--all", "--yes", "FROM", "john")
        run(node, "backup", *place.add)
        restore = "restore", *place.add, "--at", time_of(good).strftime(
            "%Y-%m-%d %H:%M:%SZ")
        assert texts(site.everything(node)) == []
        assert run(node, "restore", *place.add, "--merge")["messages"] == 0

        run(node, *restore, "--user", "jane", "--mailbox", "Work")
        now = site.everything(node)
        assert texts(now, "Work") == texts(before, "Work") and not texts(now)
        run(node, *restore, "--user", "jane")
        assert texts(site.everything(node)) == texts(before)
        run(node, *restore, "--merge")

        def without_uids(seen):
            return {(user, name): list(messages.values()) for user in seen
                    for name, (_, messages) in seen[user]["mail"].items()}
        assert without_uids(site.everything(node)) == without_uids(before)
        assert place.restored("--at", good) == before


@test
def a_restore_says_how_far_its_snapshot_is_from_the_time_asked_for():
    with place_and_node() as (place, node):
        node.user("jane")
        time = time_of(run(node, "backup", *place.add)["snapshot"])
        later = time + datetime.timedelta(hours=5)
        words = "restore", *place.add, "--merge", "--at", later.strftime(
            "%Y-%m-%d %H:%M:%SZ")
        assert run(node, *words)["time"] == int(time.timestamp())
        assert "the state of %s, 5 hours before" % time.astimezone().strftime(
            "%Y-%m-%d %H:%M:%S") in node.ctl_text(*map(str, words))


@test
def scattered_mail_is_fetched_in_parallel_and_once():
    with place_and_node() as (place, node):
        node.user("jane")
        jane = node.imap("jane")
        for number in range(40):
            ok(jane.append("INBOX", None, None, noise(number, 30000)))
        run(node, "backup", *place.add, MURDER_TUNE="pack_bytes=1")
        for command in ("backup", "verify"), ("restore", "--user", "jane"):
            expunge(jane, "INBOX", "1:*")
            place.store.reset_counts()
            run(node, *command, *place.add)
            assert place.store.bytes_sent() < 1.5 * place.bucket.size()
            assert place.store.count("GET") < 4 * len(place.keys("packs")) + 4
        assert len(account.folder(jane, "INBOX").messages) == 40
        assert len(texts(place.restored(
            users=["jane"], MURDER_TUNE="backup_cache=1"))) == 40


@needs_faults
def more_packs_than_a_slot_counts_are_found_and_too_many_are_refused():
    tune = "pack_bytes=1,bank_packs=3"
    with place_and_node() as (place, node):
        node.user("jane")
        jane = node.imap("jane")
        bodies = [noise(number, 300000) for number in range(8)]
        for body in bodies:
            ok(jane.append("INBOX", None, None, body))
        assert "too many packs" in fails(
            node, "backup", *place.add, MURDER_TUNE=tune + ",adding_packs=4")
        assert not place.keys("snapshots")
        run(node, "backup", *place.add, MURDER_TUNE=tune)
        assert len(place.keys("packs")) > 8
        run(node, *place.keep_newest("--compact"), MURDER_TUNE=tune)
        assert texts(place.restored(users=["jane"], MURDER_TUNE="bank_packs=1")
                     ) == sorted(bodies)


@needs_faults
def a_prune_copies_no_more_than_the_bucket_has_room_for():
    with place_and_node() as (place, node):
        node.user("jane")
        jane = node.imap("jane")
        bodies = [noise(number, 300000) for number in range(60)]
        for number, body in enumerate(bodies):
            ok(jane.append("INBOX", None, None, body))
            if number % 3 == 2:
                run(node, "backup", *place.add)
        expunge(jane, "INBOX", ",".join(map(str, range(1, 60, 3))))
        run(node, "backup", *place.add)
        # Each of the 40 bodies that stay takes a pack, and 35 more may come.
        tune = f"pack_bytes=200000,bucket_packs={len(place.keys('packs')) + 35}"
        prune = place.keep_newest("--compact")
        dry = site.start(node, *prune, "--dry-run", MURDER_TUNE=tune)
        out, warning = dry.communicate()
        assert dry.returncode == 0 and "more than one prune" in warning, warning
        planned = json.loads(out)
        assert planned["packs_left"] > 0 and len(planned["dropped"]) == 20
        told = fails(node, *prune, MURDER_TUNE=tune)
        assert "run prune again" in told, told
        assert all(name in told for name in planned["dropped"]), told
        place.verify(node)
        until(lambda: site.start(node, *prune, MURDER_TUNE=tune).wait() == 0)
        assert sum(place.bucket.sizes("site/packs/").values()) < 41 * 300000
        del bodies[::3]
        assert texts(place.restored(users=["jane"], MURDER_TUNE=tune)
                     ) == sorted(bodies)


# ---- prune beside other commands ----

@needs_faults
def prune_spares_what_an_announced_snapshot_needs():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        with paused(node, "backup_announced:1", "backup", *place.add) as job:
            for _ in range(2):
                run(node, *place.keep_newest("--compact"))
        finish(job)
        place.verify(node)
        assert inbox(place) == [message(1), message(2)]


@needs_faults
def a_backup_that_a_whole_prune_overtakes_adds_no_snapshot():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        with paused(node, "backup_before_announcing:1", "backup",
                    *place.add) as job:
            run(node, *place.keep_newest())
        assert "run the backup again" in job.communicate()[1]
        assert job.returncode == 1 and len(place.names(node)) == 1
        run(node, *place.keep_newest())
        run(node, "backup", *place.add)
        place.verify(node)
        assert inbox(place) == [message(1), message(2)]


@needs_faults
def a_backup_copies_what_a_running_prune_has_condemned():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        with paused(node, "backup_before_announcing:1", "backup",
                    *place.add) as job:
            other = paused(node, "prune_rescued:1", *place.keep_newest())
            prune = other.__enter__()
        try:
            finish(job)
        finally:
            other.__exit__(None, None, None)
        finish(prune)
        place.verify(node)
        assert inbox(place) == [message(1), message(2)]


@needs_faults
def a_backup_gives_up_if_a_second_prune_has_dropped_its_base():
    """The first prune never sees that base (test/model/prune.pml)."""
    with place_and_node() as (place, node):
        jane = with_dead_body(place, node)
        before_first(place, "PUT", "notices",
                     lambda: run(node, "backup", *place.add))
        first = paused(node, "prune_published:1", *place.keep_newest())
        prune = first.__enter__()
        with paused(node, "backup_before_announcing:1", "backup",
                    *place.add) as job:
            try:
                expunge(jane, "INBOX", "1:*")
                run(node, "backup", *place.add)
                fails(node, *place.keep_newest(), status=site.CRASHED,
                      MURDER_CRASH_AT="prune_copied:1")
            finally:
                first.__exit__(None, None, None)
            finish(prune)
        errors = job.communicate()[1]
        place.verify(node)
        assert "run the backup again" in errors, errors


@needs_faults
def a_snapshot_that_is_stored_too_late_does_not_count():
    with place_and_node() as (place, node):
        before_first(place, "PUT", "snapshots", lambda: outlast(1))
        assert "was held up" in fails(node, "backup", *place.add,
                                      MURDER_TUNE="backup_announced_ms=900")


@needs_faults
def prune_is_overtaken_by_backups_and_prunes_or_killed():
    for point in "prune_copied:1", "prune_published:1", "prune_rescued:1":
        with place_and_node() as (place, node):
            jane = with_dead_body(place, node)
            prune = place.keep_newest("--compact")
            with paused(node, point, *prune) as job:
                run(node, "backup", *place.add)
            finish(job)
            place.verify(node)
            expunge(jane, "INBOX", "2")
            run(node, "backup", *place.add)
            with paused(node, point, *prune) as job:
                run(node, *prune)
            job.communicate()
            place.verify(node)
            fails(node, *prune, status=site.CRASHED, MURDER_CRASH_AT=point)
            run(node, "backup", *place.add)
            run(node, *prune)
            place.verify(node)
            assert len(place.keys("notices")) == 1 and not place.keys("pending")
            assert inbox(place) == [message(1)]


@needs_faults
def a_restore_follows_the_blobs_that_a_prune_moves():
    with place_and_node() as (place, node):
        node.user("jane")
        jane = node.imap("jane")
        for number in range(10):
            append(jane, "INBOX", number)
            run(node, "backup", *place.add)
        expunge(jane, "INBOX", "1:*")
        old = set(place.keys("packs"))
        with paused(node, "restore_message_sent:1", "restore", *place.add,
                    "--user", "jane", MURDER_TUNE="backup_cache=1") as job:
            run(node, "backup", "prune", *place.full, "--thin", "30d")
            assert len(place.keys("packs")) == 2
            assert old.isdisjoint(place.keys("packs"))
        assert finish(job)["messages"] == 10


@test
def verify_takes_a_prune_beside_it_for_no_damage():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        place.store.reset_counts()
        place.verify(node)
        pruned = []
        for turn in range(place.store.count()):
            append(node.imap("jane"), "INBOX", 10 + turn)
            run(node, "backup", *place.add)
            due = threading.Lock()

            def prune_once(_, turn=turn, due=due):
                if place.store.count() > turn and due.acquire(False):
                    pruned.append(run(node, *place.keep_newest("--compact")))
            place.store.reset_counts()
            place.store.on_request = prune_once
            place.verify(node)
            place.store.on_request = None
        assert len(pruned) > 5


def catch_up(next_round, messages):
    until(lambda: next_round().get("messages") == messages, "no snapshot")


def is_restorable(place, node):
    job = site.start(node, "restore", *place.add, "--merge", "--dry-run")
    job.communicate()
    return job.returncode == 0


def packs_read(place):
    return {seen.key for seen in place.store.requests
            if seen.method == "GET" and "/packs/" in seen.key}


def with_packs_of_bodies(place, node):
    """Returns them. The INBOX has so many lists of rows that they are due to
    be joined."""
    node.user("jane")
    jane = node.imap("jane")
    for number in range(9):
        ok(jane.append("INBOX", None, None, noise(number, 30000)))
        run(node, "backup", *place.add)
    return {key for key, size in place.bucket.sizes("site/packs/").items()
            if size > 15000}


@needs_faults
def a_new_writer_does_not_wait_for_the_indexes_of_bodies():
    with place_and_node() as (place, node):
        assert len(with_packs_of_bodies(place, node)) == 9
        jane = node.imap("jane")
        for number, change in enumerate((
                lambda: None, lambda: expunge(jane, "INBOX", "1:6"))):
            bodies = {key for key, size in place.bucket.sizes(
                "site/packs/").items() if size > 15000}
            change()
            append(jane, "INBOX", 100 + number)
            place.store.reset_counts()
            with writer(node, *place.add, tune="backup_reads_indexes=0"
                        ) as next_round:
                line = next_round()
            assert line["complete"] and line["written"] < 15000
            assert bodies and not bodies & packs_read(place)
            assert place.restored(users=["jane"]) == site.everything(
                node, ["jane"])
            run(node, *place.keep_newest("--compact"))
        with writer(node, *place.add) as next_round:
            next_round()
            count = next_round()["messages"]
            ok(jane.uid("COPY", "7", "INBOX"))
            while (line := next_round())["messages"] == count:
                continue
            assert line["written"] < 15000
        place.verify(node)


@needs_faults
def a_new_writer_stores_again_what_the_unread_packs_have_lost():
    for harm, *more in ("forget",), ("truncate", 100), ("corrupt",):
        with place_and_node() as (place, node):
            victim = with_large_body(place, node)
            getattr(place.bucket, harm)(victim, *more)
            if harm == "corrupt":
                assert victim in fails(node, "backup", "verify", *place.add)
            with writer(node, *place.add) as next_round:
                until(lambda: next_round().get("written", 0) > 40000)
            assert inbox(place) == [noise(1, 50000)]


@needs_faults
def a_writer_goes_on_through_prunes_outages_and_losses():
    with place_and_node() as (place, node):
        site.fill(node)
        jane = node.imap("jane")
        count = run(node, "backup", *place.add)["messages"]
        with writer(node, *place.add, tune="backup_gone=0,backup_relist=5"
                    ) as next_round:
            for number in range(100, 106):
                append(jane, "INBOX", number)
                catch_up(next_round, count := count + 1)
                run(node, *place.keep_newest("--compact"))
            for method, key in ((None, ""), ("PUT", "packs"), ("LIST", "pend"),
                                ("PUT", "snapshots")):
                place.store.inject(s3_double.DOWN, method, key=key)
                append(jane, "INBOX", count + 200)
                until(lambda: not next_round()["complete"], "no failure")
                place.store.heal()
                catch_up(next_round, count := count + 1)
            place.verify(node)
            for key in place.keys("packs"):
                place.bucket.forget(key)
            until(lambda: next_round()["complete"]
                  and is_restorable(place, node))
        assert place.restored() == site.everything(node)


@needs_faults
def a_writer_lets_prune_into_its_directory():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        node.user("jane")
        jane = node.imap("jane")
        with writer(node, path) as next_round:
            for number in range(10):
                append(jane, "INBOX", number)
                catch_up(next_round, number + 1)

            def pruned():
                job = site.start(node, "backup", "prune", path, "--thin", "1d")
                errors = job.communicate()[1]
                assert job.returncode == 0 or "is using" in errors, errors
                return job.returncode == 0
            old = set(path.glob("packs/*.pack"))
            until(pruned, "prune never had its turn")
            assert len(old & set(path.glob("packs/*.pack"))) <= 2
            append(jane, "INBOX", 10)
            catch_up(next_round, 11)
        assert run(node, "backup", "verify", path)["ok"]


# ---- faults ----

@test
def an_outage_is_never_taken_for_damage():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        before = place.bucket.contents()
        for kind in s3_double.DOWN, s3_double.DENY, s3_double.THROTTLE:
            for key in "packs/", "snapshots/":
                place.store.inject(kind, "GET", key=key)
                for words in (("backup", "verify", *place.full),
                              ("backup", *place.add), place.keep_newest(),
                              ("restore", *place.add, "--merge",
                               "--skip-damaged")):
                    text = fails(node, *words, MURDER_TUNE=QUICK)
                    assert "cannot use" in text, text
                    assert "damaged" not in text and "missing" not in text, text
                place.store.heal()
        assert place.bucket.contents() == before
        for key in "packs", "pending", "snapshots":
            place.store.inject(s3_double.LOST_REPLY, "PUT", key=key, times=1)
        run(node, "backup", *place.add)
        assert len(place.verify(node)["intact"]) == 3


@test
def lost_and_damaged_packs_are_noticed_and_stored_again():
    for harm, *more in ("forget",), ("corrupt",), ("truncate", 100):
        with place_and_node() as (place, node):
            victim = with_large_body(place, node)
            run(node, *place.keep_newest())
            getattr(place.bucket, harm)(victim, *more)
            assert victim in fails(node, "backup", "verify", *place.add)
            assert run(node, "backup", *place.add)["written"] > 40000
            run(node, *place.keep_newest())
            place.verify(node)
            assert not place.keys("damaged")
            assert inbox(place) == [noise(1, 50000)]


@needs_faults
def a_loss_that_one_writer_has_seen_is_not_hidden_from_another():
    """The other's root has two layers, which the first does not store again."""
    with place_and_node() as (place, node):
        for user in "abcde":
            node.user(user)
        run(node, "backup", *place.add)
        with node.lmtp() as lmtp:  # a login would change the tree again later
            assert lmtp.deliver("a@b", ["a"], message(1))["a"][0] == 250
        with writer(node, *place.add, tune="backup_relist=30") as next_round:
            next_round()
            for key in place.keys("packs") + place.keys("spare"):
                place.bucket.forget(key)
            with paused(node, "backup_before_announcing:1", "backup",
                        *place.add) as job:
                count = len(place.keys("snapshots"))
                until(lambda: len(place.keys("snapshots")) > count + 1)
            finish(job)
            until(lambda: next_round()["complete"]
                  and is_restorable(place, node))
        assert "missing" not in site.start(node, "backup", *place.add
                                           ).communicate()[1]


@needs_faults
def a_writer_with_a_long_period_looks_for_losses_by_the_clock():
    with place_and_node() as (place, node):
        victim = with_large_body(place, node)
        with writer(node, *place.add, tune="backup_relist=99999,"
                    "backup_relist_ms=1") as next_round:
            next_round()
            place.bucket.forget(victim)
            until(lambda: next_round().get("written", 0) > 40000)
        assert inbox(place) == [noise(1, 50000)]


@needs_faults
def the_loss_of_a_pack_from_during_a_prune_is_noticed():
    """The prune's notice does not list it, nor has its snapshot seen that."""
    for earlier_prunes in 0, 1:
        with place_and_node() as (place, node):
            run(node, "backup", *place.add)
            for _ in range(earlier_prunes):
                run(node, *place.keep_newest())
            with paused(node, "prune_copied:1", *place.keep_newest()) as job:
                victim = with_large_body(place, node)
            finish(job)
            place.bucket.forget(victim)
            assert run(node, "backup", *place.add)["written"] > 40000
            for _ in range(2):
                run(node, *place.keep_newest())
                place.verify(node)
            assert inbox(place) == [noise(1, 50000)]


@needs_faults
def a_writer_notices_a_pack_that_is_lost_with_the_snapshot_that_lists_it():
    with place_and_node() as (place, node):
        victim = with_large_body(place, node)
        first, = place.keys("snapshots")
        with writer(node, *place.add, tune="backup_relist=3") as next_round:
            next_round()
            place.bucket.forget(first)
            place.bucket.forget(victim)
            assert any(next_round().get("written", 0) > 40000
                       for _ in range(50))
        assert inbox(place) == [noise(1, 50000)]


@needs_faults
def a_writer_names_its_newest_snapshot_if_a_directory_loses_it():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        with paused(node, "backup_rested:1", "backup", path,
                    "--every", "1s") as job:
            lost, = path.glob("snapshots/*")
            lost.unlink()
        try:
            site.next_round(job)
            site.next_round(job)
        finally:
            job.kill()
        assert lost.name + " is missing" in job.communicate()[1]


@test
def repair_takes_bodies_from_a_bucket():
    with place_and_node() as (place, node):
        with_large_body(place, node)
        node.verify()  # writes the small bodies out
        damage.delete(node)
        assert run(node, "repair", "--from", *place.add)["restored"] == 1
        node.verify()


@test
def a_private_certificate_needs_its_ca():
    with tempfile.TemporaryDirectory() as top:
        root = Issued("root", is_ca=True)
        own = Issued("localhost", root)
        ca, chain = pathlib.Path(top, "ca"), pathlib.Path(top, "own")
        ca.write_bytes(root.pem)
        chain.write_bytes(own.pem + own.key_pem)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(chain)
        with place_and_node(tls) as (place, node):
            words = place.url.replace("127.0.0.1", "localhost"), *place.add[1:]
            assert "certificate" in fails(node, "backup", *words,
                                          MURDER_TUNE=QUICK)
            assert "absent" in fails(node, "backup", *words, "--ca-file",
                                     top + "/absent", MURDER_TUNE=QUICK)
            assert place.store.count() == 0
            for command in (("backup",), ("backup", "list"),
                            ("backup", "verify"), ("repair", "--from"),
                            ("restore", "--merge")):
                run(node, *command, *words, "--ca-file", ca)


@test
def a_store_whose_listing_lags_is_refused():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        packs = set(place.keys("packs"))
        place.store.inject(s3_double.UNLISTED)
        for words in ("backup", *place.add), place.keep_newest():
            assert "strongly consistent" in fails(node, *words)
        assert packs <= set(place.keys("packs"))


@test
def junk_makes_prune_delete_nothing_that_is_needed():
    with place_and_node() as (place, node):
        real = place.bucket.get(with_large_body(place, node))
        for digit in "0f":  # their indexes claim the body
            place.bucket.put("site/packs/%s.pack" % (digit * 64),
                             s3_double.flipped(real))
        place.bucket.put("site/notices/junk.json", b"junk")
        run(node, *place.keep_newest("--compact"))
        place.verify(node)
        place.bucket.put("site/snapshots/20991231T000000.000Z.json", b"junk")
        before = place.bucket.contents()
        assert "nothing was deleted" in fails(node, *place.keep_newest())
        assert place.bucket.contents() == before


@test
def prune_names_damaged_snapshots_and_drops_them_only_if_told():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        real = place.names(node)
        junk = ["20200101T000000.000Z", "20991231T000000.000Z"]
        for name in junk:
            place.bucket.put("site/snapshots/%s.json" % name, b"junk")
        prune = "backup", "prune", *place.full, "--thin", "9000d"
        assert "take a backup first" in fails(node, *prune, "--drop-damaged")
        real.append(run(node, "backup", *place.add)["snapshot"])
        before = place.bucket.contents()
        text = fails(node, *prune)
        assert all(word in text for word in (*junk, "--drop-damaged")), text
        assert run(node, *prune, "--drop-damaged", "--dry-run"
                   )["dropped"] == junk
        place.store.inject(s3_double.DOWN, "GET", key=real[0])
        assert "cannot use" in fails(node, *prune, "--drop-damaged",
                                     MURDER_TUNE=QUICK)
        place.store.heal()
        assert place.bucket.contents() == before
        assert run(node, *prune, "--drop-damaged")["dropped"] == junk
        assert place.verify(node)["intact"] == real


@test
def a_damaged_snapshot_of_a_directory_is_dropped_likewise():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        node.user("jane")
        names = []
        for number in range(4):
            append(node.imap("jane"), "INBOX", number)
            names.append(run(node, "backup", path)["snapshot"])
        (path / "snapshots" / (names[2] + ".json")).write_text("junk")
        prune = "backup", "prune", path, "--keep", 2
        assert "--drop-damaged" in fails(node, *prune)
        run(node, *prune, "--drop-damaged")
        assert run(node, "backup", "verify", path)["intact"] == names[1::2]


@test
def junk_stops_neither_a_restore_nor_a_backup():
    with place_and_node() as (place, node):
        with_large_body(place, node)
        for key in ("snapshots/99991231T235959.999Z.json", "snapshots/x.json",
                    "snapshots/20200101T000000.000Z.json", "notices/x.json",
                    "pending/x.json", "packs/x.pack", "damaged/x.pack.damaged"):
            place.bucket.put("site/" + key, b"")
        assert inbox(place) == [noise(1, 50000)]
        for number in 2, 3:
            append(node.imap("jane"), "INBOX", number)
            newest = run(node, "backup", *place.add)
            assert newest["written"] < 40000
        assert newest["snapshot"] < "3000"
        assert len(inbox(place)) == 3
        assert "no snapshot" in fails(node, "restore", *place.add, "--merge",
                                      "--at", "2021-01-01")


@test
def a_downloaded_bucket_can_be_restored():
    with place_and_node() as (place, node):
        with_dead_body(place, node)
        run(node, "backup", *place.add)
        for key, data in place.bucket.contents().items():
            (place.path / key).parent.mkdir(parents=True, exist_ok=True)
            (place.path / key).write_bytes(data)
        copy = place.path / "site", *place.key
        assert run(node, "backup", "verify", *copy)["ok"]
        assert "can only be read" in fails(node, "backup", *copy)
        with murder.Node(settings=FEW) as new:
            assert run(new, "restore", *copy)["messages"] == 2


@test
def mistakes_are_explained():
    with place_and_node() as (place, node):
        node.user("jane")
        run(node, "backup", *place.add)
        options = place.add[1:]
        wrong = place.store.credentials(place.path.parent, s3_double.WRONG)
        other = place.path.with_name("other")
        other.write_text("2e" * 32)
        for words, status, text in (
                ((place.url, *place.key), 1, "--credentials"),
                ((place.url, *options[2:]), 1, "always encrypted"),
                ((place.url, *options[2:], "--key-file", other), 1, "another"),
                ((place.url, *place.key, "--credentials", wrong), 1, "cannot"),
                ((place.bucket.url, *options), 1, "neither empty nor"),
                ((place.bucket.url + "x", *options), 1, "cannot use"),
                ((place.path, *options), 1, "is a directory"),
                (("list", place.url + "2", *options), 1, "not a backup"),
                (("prune", *place.full, "--keep", 7), 2, "push out"),
                (("prune", *place.full, "--thin", "6m"), 2, "months")):
            assert text in fails(node, "backup", *words, status=status), words
        with murder.Node(settings=FEW) as new:
            assert "another cluster" in fails(new, "backup", *place.add)


# ---- thinning ----

@test
def thinning_keeps_one_for_each_hour_day_and_week():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        node.user("jane")
        newest = run(node, "backup", path)["snapshot"]
        now = time_of(newest)
        hour = datetime.timedelta(hours=1)
        times = [now - n * hour / 2 for n in range(1, 24 * 2 * 60)]
        names = {time: time.strftime("%Y%m%dT%H%M%S.%f")[:-3] + "Z"
                 for time in times}
        for name in names.values():
            shutil.copy(path / "snapshots" / (newest + ".json"),
                        path / "snapshots" / (name + ".json"))
        run(node, "backup", "prune", path, "--thin", "50d")
        kept = {file.stem for file in path.glob("snapshots/*")}
        assert newest in kept

        def between(young, old):
            return sum(name in kept for time, name in names.items()
                       if young * hour < now - time <= old * hour)
        assert between(0, 23) == 46
        assert between(25, 145) == 120
        assert between(8 * 24, 28 * 24) == 20
        assert between(31 * 24, 45 * 24) == 2
        assert between(50 * 24, 99 * 24) == 0
        assert run(node, "backup", "prune", path, "--thin", "50d"
                   )["kept"] >= len(kept) - 4
        assert run(node, "backup", "verify", path)["ok"]


test.run()
