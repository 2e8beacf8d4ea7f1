#!/usr/bin/env python3
"""A message stays readable when it meets another one with the same bytes."""

import json
import os
import pathlib

import damage
import murder
from backup_site import start
from bucket_site import BucketSite, await_trouble, local_bodies
from murder import noise, ok
from polling import exit_status, until
from s3_double import DOWN, HANG

test = murder.Tests()
murder.imaplib.Commands["MOVE"] = ("SELECTED",)

TWO_GROUPS = "mail_groups = 2;"
JANES_BOX = '"Other Users/jane/Box"'


def two_users(site):
    assert [site[0].user(name) for name in ("john", "jane")] == [1, 2]
    site.settle()
    with site[0].imap("jane") as jane:
        ok(jane.create("Box"))
        ok(jane.setacl("Box", "john", "lrswipkxtea"))
    return site[0]


def place(site, user, numbers, folder="INBOX"):
    """Adds old mail, and returns the key of its object."""
    before = set(site.bucket.keys())
    site.fill(user, numbers, folder=folder)
    site.flush()
    [key] = set(site.bucket.keys()) - before
    return key


def texts_of(numbers):
    return [noise(number, 2000) for number in numbers]


def forget_copies(site):
    """Drops the copies that no group needs, and empties the caches."""
    for node in site.nodes:
        node.sweep()
        node.stop()
        node.start()
    site.settle()


@test
def a_move_replaces_what_the_target_has_lost():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        gone = place(site, "jane", [0, 1])
        altered = place(site, "jane", [2, 3, 4])
        place(site, "john", range(6))
        assert site.texts(node, "john") == texts_of(range(6))  # now cached
        site.bucket.forget(gone)
        site.bucket.corrupt(altered)
        node.ctl("user", "move", "john", "2")
        forget_copies(site)
        assert site.texts(node, "john") == texts_of(range(6))
        assert site.texts(node, "jane") == texts_of(range(5))
        assert local_bodies(node) == 3, "the intact ones were not copied"


@test
def a_folder_does_so_too_and_the_loss_is_reported():
    with BucketSite(3, TWO_GROUPS) as site:
        node = two_users(site)
        gone = place(site, "jane", range(3))
        place(site, "john", range(2), "Work")
        site.bucket.forget(gone)
        there = JANES_BOX[:-1] + '/Work"'
        with node.imap("john") as john:
            ok(john.rename("Work", there))
        assert gone in await_trouble(node, "objects_lost")
        forget_copies(site)
        assert site.texts(site[2], "john", there) == texts_of(range(2))


@test
def a_move_replaces_a_damaged_local_copy():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        mail = site.fill("john", [1], 100000)
        site.flush()
        site.fill("jane", [1], 100000, date=None)
        damage.corrupt(node)
        node.ctl("user", "move", "john", "2")
        site.store.inject(DOWN)
        forget_copies(site)
        assert site.texts(node, "john") == mail


@test
def a_moved_or_recalled_message_replaces_a_damaged_local_copy():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        mail = site.fill("john", [1, 2], 200000)
        site.flush()
        site.fill("jane", [1, 2], 200000, date=None)
        damage.corrupt(node)
        with node.imap("john") as john:
            ok(john.select("INBOX"))
            until(lambda: john.xatom("MOVE", "1", JANES_BOX)[0] == "OK",
                  node.diagnosis)
        node.settle_claims()
        site.objects("recall")
        site.store.inject(DOWN)
        forget_copies(site)
        assert site.texts(node, "jane") == mail


@test
def a_copy_or_move_in_an_outage_changes_nothing():
    def state():
        with node.imap("john") as imap:
            ok(imap.select("INBOX", readonly=True))
            return (ok(imap.fetch("1:*", "(UID FLAGS)")),
                    ok(imap.status(JANES_BOX, "(MESSAGES UIDNEXT)")))

    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        mail = site.fill("john", range(2, 5), date=None)
        mail += site.fill("john", range(2))
        site.flush()
        before = state()
        site.store.inject(DOWN)
        with node.imap("john") as john:
            ok(john.select("INBOX"))
            for command in ("COPY", "MOVE"):
                status, [text] = john.xatom(command, "1:5", JANES_BOX)
                assert status == "NO" and b"[UNAVAILABLE]" in text, text
            node.settle_claims()
            assert state() == before
            site.store.heal()
            until(lambda: john.xatom("MOVE", "1:5", JANES_BOX)[0] == "OK",
                  node.diagnosis)
        assert site.texts(node, "jane", "Box") == mail


@test
def a_loss_at_the_source_neither_spreads_nor_stops_the_move():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        place(site, "jane", [0])
        lost = [place(site, "jane", [1, 2]), place(site, "john", [0, 1])]
        place(site, "john", [2], "Good")
        for key in lost:
            site.bucket.forget(key)
        node.ctl("user", "move", "john", "2")
        forget_copies(site)
        assert site.texts(node, "john", "Good") == texts_of([2])
        _, result = node.try_ctl("objects", "verify")
        assert sorted((one["user"], one["uid"]) for one in result["messages"]
                      ) == [("jane", 2), ("john", 2)], result


@test
def a_move_that_cannot_check_the_target_waits():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        gone = place(site, "jane", [0])
        place(site, "john", range(3))
        site.bucket.forget(gone)
        site.store.inject(DOWN)
        node.ctl("user", "move", "--no-wait", "john", "2")
        until(lambda: "cannot check old mail" in node.log_text(),
              node.diagnosis)
        assert node.ctl("user", "show", "john")["group"] == 1
        with node.imap("john") as john:
            ok(john.select("INBOX"))
            ok(john.store("3", "+FLAGS", r"(\Deleted)"))
            ok(john.expunge())
        site.store.heal()
        until(lambda: node.ctl("user", "show", "john")["group"] == 2,
              node.diagnosis)
        forget_copies(site)
        assert site.texts(node, "john") == texts_of(range(2))


def await_read(site, key):
    """Until records are asked for. A probe of the bucket takes one byte."""
    until(lambda: any(seen.key == key and seen.range != "bytes=0-0"
                      for seen in site.store.requests), site[0].diagnosis)


@test
def a_repair_during_a_move_covers_its_target():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        good = place(site, "john", [0])
        gone = place(site, "jane", range(2))
        backup = os.path.join(site.folder, "backup")
        node.ctl("backup", backup)
        site.bucket.forget(gone)
        forget_copies(site)
        site.store.reset_counts()
        in_source = site.store.inject(HANG, "GET", key=gone)
        repair = start(node, "repair", "--from", backup)
        await_read(site, gone)
        site.store.inject(HANG, "GET", key=good)
        site.store.reset_counts()
        node.ctl("user", "move", "--no-wait", "jane", "1")
        await_read(site, good)
        in_source.ended.set()
        until(lambda: node.log_text().count("command=restore.body") == 2,
              node.diagnosis)
        site.store.heal()
        assert exit_status(repair) == 0, repair.communicate()
        until(lambda: node.ctl("user", "show", "jane")["group"] == 1,
              node.diagnosis)
        forget_copies(site)
        assert site.texts(node, "jane") == texts_of(range(2))


def move_behind_the_walk(site, *command):
    """While the command reads group 2, lost mail moves from group 3 to 1."""
    node = site[0]
    assert [node.user(name) for name in ("ann", "john", "jane")] == [1, 2, 3]
    site.settle()
    unchanged = place(site, "ann", [3])
    held = place(site, "john", [2])
    gone = place(site, "jane", range(2))
    node.ctl("backup", os.path.join(site.folder, "backup"))
    site.bucket.forget(gone)
    forget_copies(site)
    site.store.reset_counts()
    site.store.inject(HANG, "GET", key=held)
    walk = start(node, "--json", *command)
    await_read(site, held)
    node.ctl("user", "move", "jane", "1")
    until(lambda: site.objects("status")["bodies"] == 4, node.diagnosis)
    site.store.reset_counts()
    site.store.heal()
    status = exit_status(walk)
    assert not any(seen.key == unchanged and seen.method == "GET"
                   and seen.range != "bytes=0-0"
                   for seen in site.store.requests)
    return status, json.loads(walk.communicate()[0])


@test
def verify_finds_lost_mail_that_moves_behind_it():
    with BucketSite(1, "mail_groups = 3;") as site:
        status, result = move_behind_the_walk(site, "objects", "verify")
        assert status == 1 and result["complete"], result
        assert {(one["user"], one["uid"]) for one in result["messages"]
                } == {("jane", 1), ("jane", 2)}, result


@test
def repair_restores_lost_mail_that_moves_behind_it():
    with BucketSite(1, "mail_groups = 3;") as site:
        status, result = move_behind_the_walk(
            site, "repair", "--from", os.path.join(site.folder, "backup"))
        assert status == 0, result
        assert site.texts(site[0], "jane") == texts_of(range(2))


@test
def expunges_do_not_keep_verify_from_ending():
    """Each read of an object that two groups list meets another expunge."""
    with BucketSite(1, TWO_GROUPS + 'store = { keep_expunged = "0s"; };'
                    ) as site:
        node = two_users(site)
        key = place(site, "jane", range(40))
        node.ctl("user", "move", "jane", "1")

        def has_bodies(count):
            return site.objects("status")["bodies"] == count

        def expunge_one(seen):
            if seen.key == key and seen.range != "bytes=0-0":
                left.pop()
                ok(jane.store("1", "+FLAGS", r"(\Deleted)"))
                ok(jane.expunge())
                until(lambda: has_bodies(len(left)), node.diagnosis)

        left = list(range(40))
        until(lambda: has_bodies(40), node.diagnosis)
        with node.imap("jane") as jane:
            ok(jane.select("INBOX"))
            site.store.on_request = expunge_one
            assert site.objects("verify")["complete"]
            site.store.on_request = None
        assert len(left) < 39


@test
def a_move_brings_a_lost_body_that_the_source_has_got_again():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        assert node.user("third") == 1
        place(site, "jane", [0])
        site.bucket.forget(place(site, "john", range(2)))
        site.store.inject(DOWN)
        node.ctl("user", "move", "--no-wait", "john", "2")
        until(lambda: "cannot check old mail" in node.log_text(),
              node.diagnosis)
        site.fill("third", [1], date=None)
        waits = node.log_text().count("cannot check old mail")
        until(lambda: node.log_text().count("cannot check old mail") > waits,
              node.diagnosis)
        site.store.heal()
        until(lambda: node.ctl("user", "show", "john")["group"] == 2,
              node.diagnosis)
        assert site.objects("verify")["lost_objects"] == 0


@test
def every_other_way_in_replaces_a_lost_body():
    with BucketSite(1, TWO_GROUPS) as site:
        node = two_users(site)
        gone = place(site, "jane", range(5))
        place(site, "john", range(2))
        site.fill("jane", [2], folder="Saved")
        site.flush()
        backup = os.path.join(site.folder, "backup")
        node.ctl("backup", backup)
        with node.imap("jane") as jane:
            ok(jane.delete("Saved"))
        site.bucket.forget(gone)
        forget_copies(site)

        with node.imap("john") as john:
            ok(john.select("INBOX"))
            ok(john.copy("1", JANES_BOX))
            ok(john.xatom("MOVE", "2", JANES_BOX))
        node.ctl("restore", backup, "--user", "jane", "--mailbox", "Saved")
        site.fill("jane", [3], folder="Appended")
        maildir = pathlib.Path(site.folder, "maildir")
        for name in ("cur", "new", "tmp"):
            (maildir / ".Imported" / name).mkdir(parents=True)
            (maildir / name).mkdir()
        (maildir / ".Imported/cur/1.host:2,").write_bytes(noise(4, 2000))
        node.ctl("import", "--user", "jane", str(maildir))
        node.settle_claims()
        site.store.inject(DOWN)
        forget_copies(site)
        with node.imap("jane") as jane:
            ok(jane.select("INBOX"))
            for uid, text in enumerate(texts_of(range(5)), 1):
                status, data = jane.fetch(str(uid), "BODY.PEEK[]")
                assert status == "OK" and data[0][1] == text, uid


def new_mail_during_an_upload(tune):
    with BucketSite(tune=tune) as site:
        node = site[0]
        node.user("john")
        old = site.fill("john", range(2))
        hang = site.store.inject(HANG, "PUT")
        flush = start(node, "objects", "flush")
        until(lambda: hang.hits, node.diagnosis)
        new = site.fill("john", [1], folder="New", date=None)
        site.store.heal()
        assert exit_status(flush) == 0, flush.communicate()
        assert site.objects("status")["bodies"] == 1
        assert site.texts(node, "john") == old
        site.store.inject(DOWN)
        forget_copies(site)
        assert site.texts(node, "john", "New") == new


@test
def new_mail_is_not_placed_with_an_upload_of_the_same_bytes():
    new_mail_during_an_upload("")


@test
def new_mail_that_comes_just_before_the_place_is_recalled():
    new_mail_during_an_upload("objects_look_first=0")


if __name__ == "__main__":
    test.run()
