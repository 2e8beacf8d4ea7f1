#!/usr/bin/env python3
"""Backups are complete while users move mail and delete folders."""

import concurrent.futures
import contextlib
import json
import threading

import backup_site as site
import cluster
import dav_client
import murder
from backup_site import JANES, NEWS, append, run
from murder import message, ok
from polling import until

test = murder.Tests()
needs_faults = test if murder.has_faults() else (lambda function: function)

USERS = ("jane", "john", "kim")


def move(client, source, target):
    ok(client.select(f'"{source}"'))
    ok(client.uid("MOVE", "1:*", f'"{target}"'))


def sort_mail(client):
    move(client, "Zoo", "INBOX")
    move(client, "INBOX", "Zoo")


def replace_folders(client):
    """Each folder is deleted with a message in it."""
    for source, target in (("Zoo", "New"), ("New", "Zoo")):
        ok(client.create(target))
        move(client, source, target)
        append(client, source, 99)
        ok(client.select("INBOX"))
        ok(client.delete(source))


def share_mail(client):
    move(client, "Zoo", JANES + "/Team")
    move(client, JANES + "/Team", "Zoo")


def prepare(node):
    """Each user has one message, in Zoo."""
    for number, user in enumerate(USERS):
        node.user(user)
        client = node.imap(user)
        ok(client.create("Zoo"))
        append(client, "Zoo", number)
    jane = node.imap("jane")
    ok(jane.create("Team"))
    for user in USERS[1:]:
        ok(jane.setacl("Team", user, "lrswitek"))


@contextlib.contextmanager
def busy(node, habits):
    """Each user repeats a habit without a pause."""
    done = threading.Event()

    def repeat(habit, client):
        while not done.is_set():
            habit(client)

    with concurrent.futures.ThreadPoolExecutor(len(USERS)) as pool:
        try:
            jobs = [pool.submit(repeat, habit, node.imap(user))
                    for user, habit in zip(USERS, habits, strict=False)]
            yield
        finally:
            done.set()
        for job in jobs:
            job.result()


def check_snapshot(path, name, settled=True):
    with murder.Node(settings="mail_groups = 1;") as node:
        (run if settled else site.fails)(node, "restore", path, "--at", name)
        texts = {one.text for user in USERS
                 for _, messages in site.mail(node.imap(user)).values()
                 for one in messages.values()}
        assert texts >= {message(number) for number in range(len(USERS))}


def check_backups(node, habits, count):
    with site.directory() as path:
        with busy(node, habits):
            names = [run(node, "backup", path)["snapshot"]
                     for _ in range(count)]
        run(node, "backup", "verify", path)
        for name in names:
            check_snapshot(path, name)


@test
def users_move_mail_and_delete_folders_all_the_time():
    with murder.Node(settings="mail_groups = 2;") as node:
        prepare(node)
        check_backups(node, (sort_mail, replace_folders, sort_mail), 3)
        node.verify()


@test
def mail_moves_between_users_all_the_time():
    with murder.Node(settings="mail_groups = 2;") as node:
        prepare(node)
        check_backups(node, (sort_mail, share_mail, replace_folders), 4)


@test
def a_running_backup_follows_busy_users():
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 2;") as node:
        prepare(node)
        with busy(node, (sort_mail, replace_folders, share_mail)), \
                site.running(node, path) as process:
            lines = [site.next_round(process) for _ in range(4)]
        assert all(line["complete"] for line in lines), lines
        for line in lines:
            check_snapshot(path, line["snapshot"])


@test
def a_frontend_backs_up_busy_users():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        prepare(nodes[0])
        check_backups(nodes.add_frontend(),
                      (sort_mail, replace_folders, sort_mail), 3)


def sealed_folders(node):
    """A deleted folder's mail counts in its tree until a job has sealed it."""
    lines = map(json.loads, node.ctl_text("--json", "log", "dump").splitlines())
    return {line["mailbox"] for line in lines if line.get("kind") == "SEAL"}


@needs_faults
def changes_within_a_tree_need_no_further_pass():
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 1;") as node:
        prepare(node)
        node.ctl("mailbox", "create", "shared.news")
        node.ctl("mailbox", "acl", "shared.news", "anyone", "lrswitekx")
        node.user("j.doe@example.net")
        john, doe = node.imap("john"), node.imap("j.doe@example.net")
        ok(john.create(f'"{NEWS}/old"'))
        append(john, NEWS + "/old", 3)
        ok(doe.create("Zoo"))
        append(doe, "Zoo", 4)
        with site.paused(node, "backup_pass_begun:2", "backup", path,
                         MURDER_TUNE="backup_passes=2") as job:
            move(john, NEWS + "/old", NEWS)
            replace_folders(john)
            ok(john.delete(f'"{NEWS}/old"'))
            sort_mail(doe)
            replace_folders(doe)
            until(lambda: len(sealed_folders(node)) == 5, node.diagnosis)
        summary = site.finish(job)
        assert summary["messages"] == 5
        check_snapshot(path, summary["snapshot"])


@test
def thousands_of_messages_move_at_once():
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 1;") as node:
        prepare(node)
        jane = node.imap("jane")
        for _ in range(11):
            ok(jane.select("Zoo"))
            ok(jane.copy("1:*", "Zoo"))
        with busy(node, (replace_folders,)):
            for _ in range(3):
                assert run(node, "backup", path)["messages"] >= 2 ** 11 + 2
        run(node, "backup", "verify", path)


@needs_faults
def mail_that_leaves_a_user_during_a_pass_needs_another():
    """john is in another group than jane, and kim in the same."""
    for user, passes in (("john", 2), ("kim", 2), ("john", 3)):
        with site.directory() as path, \
                murder.Node(settings="mail_groups = 2;") as node:
            prepare(node)
            client = node.imap(user)
            with site.paused(node, "backup_pass_begun:2", "backup", path,
                             MURDER_TUNE=f"backup_passes={passes}") as job:
                move(client, "Zoo", JANES + "/Team")
                ok(client.select("INBOX"))
                ok(client.delete("Zoo"))
            summary = json.loads(job.communicate()[0])
            assert summary["settled"] == (job.returncode == 0) == (passes == 3)
            check_snapshot(path, summary["snapshot"], summary["settled"])


def copy_away(client, source):
    ok(client.select(source))
    ok(client.copy("1:*", f'"{JANES}/Team"'))
    site.expunge(client, source, "1:*")


def copy_from_new_folder(client):
    ok(client.create("New"))
    move(client, "Zoo", "New")
    copy_away(client, "New")


def move_through_temporary_folder(client):
    ok(client.create("New"))
    move(client, "Zoo", "New")
    move(client, "New", JANES + "/Team")
    ok(client.select("INBOX"))
    ok(client.delete("New"))


def copy_there_and_move_back(client):
    copy_away(client, "Zoo")
    move(client, JANES + "/Team", "Zoo")


def copy_new_mail_and_bin_it(client):
    ok(client.create("Bin"))
    append(client, "INBOX", 9)
    ok(client.select("INBOX"))
    ok(client.copy("1:*", f'"{JANES}/Team"'))
    move(client, "INBOX", "Bin")
    site.expunge(client, "Bin", "1:*")


def settles(user, habit, doublings=0):
    """Does the pass in which the user acts count as complete?"""
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 2;") as node:
        prepare(node)
        client = node.imap(user)
        for _ in range(doublings):
            ok(client.select("Zoo"))
            ok(client.copy("1:*", "Zoo"))
        with site.paused(node, "backup_pass_begun:2", "backup", path,
                         MURDER_TUNE="backup_passes=2") as job:
            habit(client)
        settled = json.loads(job.communicate()[0])["settled"]
        run(node, "backup", path, MURDER_TUNE="backup_passes=2")
        node.verify()
        return settled


@needs_faults
def mail_that_leaves_a_folder_unseen_needs_another_pass():
    assert settles("john", copy_new_mail_and_bin_it)
    for user in ("john", "kim"):
        assert settles(user, lambda client: copy_away(client, "Zoo"))
        for habit in (copy_from_new_folder, move_through_temporary_folder,
                      copy_there_and_move_back):
            assert not settles(user, habit), (user, habit)
        assert not settles(user, copy_from_new_folder, 11)  # a staged COPY


def rename_and_back(node, user):
    node.ctl("user", "rename", user, "ann")
    node.ctl("user", "rename", "ann", user)


def copy_event_from_temporary_calendar(node, user):
    dav = dav_client.Client(node, user)
    new = dav.calendars + "New/"
    dav.request("MKCALENDAR", new).expect(201)
    dav.put(new + "a.ics", dav_client.event(user)).expect(201)
    dav.request("COPY", new + "a.ics",
                Destination=f"/dav/calendars/user/jane/T/{user}.ics").expect(201)
    dav.request("DELETE", new).expect(204)


@needs_faults
def renames_and_copied_events_need_another_pass():
    node = dav_client.listening(murder.Node(settings="mail_groups = 2;"))
    with site.directory() as path, node:
        prepare(node)
        jane = dav_client.Client(node, "jane")
        jane.request("MKCALENDAR", jane.calendars + "T/").expect(201)
        for user in ("john", "kim"):
            node.ctl("calendar", "share", "jane", "T", user, "write")
            for act in (copy_event_from_temporary_calendar, rename_and_back):
                with site.paused(node, "backup_pass_begun:2", "backup", path,
                                 MURDER_TUNE="backup_passes=2") as job:
                    act(node, user)
                assert not json.loads(job.communicate()[0])["settled"], act
        run(node, "backup", path, MURDER_TUNE="backup_passes=2")
        node.verify()


test.run()
