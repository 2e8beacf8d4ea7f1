#!/usr/bin/env python3
"""Mail in objects survives crashes, reverted disks, recovery and an upgrade."""

import pathlib
import shutil
import signal

import damage
import murder
from bucket_site import BucketSite, await_trouble, local_bodies
from buckets.placed import add, salvage
from clusters import new_replica, reverted, witness
from polling import until

test = murder.Tests()

NO_GRACE = "object_grace_ms=0"


@test
def a_salvage_after_a_crash_finds_the_bodies_that_were_just_dropped():
    with BucketSite() as site:
        node = site[0]
        node.user("john")
        mail = add(site, "john")
        node.stop()  # for a checkpoint that has the messages
        node.start()
        site.flush()
        assert local_bodies(node) == 0
        node.kill()
        _, answer, found = salvage(node, "out")
        assert found == {text.replace(b"\r", b"") for text in mail}, answer


def go_back(site, by_snapshot):
    """n3 returns to a disk from before a repack and another upload."""
    site.user("john")
    mail = add(site, "john")
    site.flush()
    mail += add(site, "john", first=3)
    site.settle()
    site[2].stop()
    reverted.snapshot(site[2])
    site[2].start()
    site.settle()
    mail += add(site, "john", first=6)
    old = set(site.bucket.keys())
    site.objects("recall")
    site.objects("resume")
    site.flush()
    site[2].kill()
    if by_snapshot:
        for node in site.living():
            new_replica.cut_log(node)
    reverted.revert(site[2])
    site[2].start()
    site.settle()
    witness.await_well(site)
    assert old < set(site.bucket.keys())
    site[2].sweep()
    assert [local_bodies(node) for node in site.nodes] == [0] * 3
    site[0].kill()
    assert site.texts(site[2], "john") == mail


@test
def a_node_with_an_old_disk_catches_up_from_the_log():
    with BucketSite(3) as site:
        go_back(site, by_snapshot=False)


@test
def a_node_with_an_old_disk_catches_up_from_a_snapshot():
    with BucketSite(3, new_replica.SETTINGS, new_replica.CUT_SOON) as site:
        go_back(site, by_snapshot=True)


@test
def a_survivor_that_has_missed_an_upload_still_has_the_mail():
    with BucketSite(3, tune=NO_GRACE) as site:
        site.user("john")
        mail = add(site, "john")
        site.flush()
        mail += add(site, "john", first=3)
        site.settle()
        site[0].stop()
        until(lambda: site[1].try_ctl("objects", "flush") and
              local_bodies(site[1]) == 0, site[1].diagnosis)
        site[1].kill()
        site[2].kill()
        site[0].start()
        until(lambda: site[0].try_ctl("recover", "--yes")[0] == 0,
              site[0].diagnosis)
        assert local_bodies(site[0]) == 3
        for _ in range(3):
            site.await_flush()
        assert site.objects("verify")["bodies"] == len(mail)
        assert site.texts(site[0], "john") == mail


@test
def the_objects_of_a_diverged_replica_stay_until_it_is_deleted():
    def is_collected():
        site.await_flush()
        return not only_theirs & set(site.bucket.keys())

    def is_set_aside():
        return any("quarantine/g1-" in path
                   for path in reverted.diverged(first))

    with BucketSite(3, tune=NO_GRACE) as site:
        first, second, third = site.nodes
        site.user("john")
        mail = add(site, "john")
        site.flush()
        site.settle()
        shared = set(site.bucket.keys())
        for node in site.nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in site.nodes:
            node.kill()
        reverted.snapshot(third)
        reverted.await_leaders(first.start(), third.start())
        mail += add(site, "john", first=3)
        until(lambda: first.try_ctl("objects", "flush") and
              local_bodies(first) == 0, first.diagnosis)
        only_theirs = set(site.bucket.keys()) - shared
        third.kill()
        first.stop()
        reverted.revert(third)
        reverted.await_leaders(second.start(), third.start())
        add(site, "john", first=6, date=None)
        second.try_ctl("objects", "flush")
        assert only_theirs < set(site.bucket.keys()), "while n1 is away"

        first.start()
        await_trouble(second, "diverged")
        until(pathlib.Path(first.data, "directory/diverged").exists,
              first.diagnosis)
        first.kill()
        first.start()
        until(is_set_aside, first.diagnosis)
        site.settle()
        site.await_flush()
        first.stop()
        out = pathlib.Path(first.folder, "out")
        first.ctl("--config", first.config, "salvage", "--quarantine",
                  first.data, str(out))
        assert {text.replace(b"\r", b"") for text in mail} == {
            file.read_bytes().replace(b"\r", b"")
            for file in out.glob("*/users/john/**/cur/*")}
        shutil.rmtree(first.data + "/quarantine")
        first.start()
        until(is_collected, first.diagnosis)


def segment_bytes(node):
    return sum(path.stat().st_blocks * 512 for path in damage.segments(node))


@test
def a_tenth_of_new_mail_leaves_at_most_a_fifth_of_the_bytes():
    with BucketSite(tune="body_segment=262144") as site:
        node = site[0]
        node.user("john")
        # First one in ten is new, then every other one, and then none.
        for first, old, new in [(10 * i, 9, 1) for i in range(10)] + [
                (100 + 2 * i, 1, 1) for i in range(20)] + [(200, 160, 0)]:
            site.fill("john", range(first, first + old), 20000)
            site.fill("john", range(first + old, first + old + new), 20000,
                      date=None)
        before = segment_bytes(node)
        site.flush()
        assert local_bodies(node) == 30
        assert 0 < segment_bytes(node) <= before / 5


test.run()
