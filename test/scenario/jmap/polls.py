#!/usr/bin/env python3
"""A poll of a large account misses no change.

A node keeps the result of a long read from its second time on, so each check
polls three times before it makes its change, at another node.
"""

import pathlib

import cloning
import cluster
import dav_client
import jmap_client
import murder
from imap_client import Imap
from jmap_site import User, letter, refused, run_all, same
from polling import until

test = murder.Tests()
FOLDERS = 300


class Site(cluster.Cluster):
    def new_node(self):
        return dav_client.listening(jmap_client.enable(super().new_node()))


def large_account(name, node=None):
    node = node or SITE[0]
    node.user(name)
    imap = Imap(node.imap_port, name)
    imap.pipeline([f"CREATE F{n}" for n in range(FOLDERS)])
    return imap


def changes(user, kind, change, *arguments):
    """How many objects are created, updated and destroyed."""
    state = user.state(kind)
    for _ in range(3):
        same(user.call(kind + "/changes", sinceState=state)["newState"], state)
    change(*arguments)
    answer = user.call(kind + "/changes", sinceState=state)
    return [len(answer[key]) for key in ("created", "updated", "destroyed")]


@test
def jmap_follows_mail_and_folders():
    imap = large_account("ann")
    ann = User(FRONTEND, "ann", False)
    same(changes(ann, "Email", imap.append, "F7", letter("1")), [1, 0, 0])
    imap.ok("SELECT F7")
    for command, wanted in ((r"STORE 1 +FLAGS (\Seen)", [0, 1, 0]),
                            ("MOVE 1 F8", [0, 1, 0]),
                            ("DELETE F8", [0, 0, 1])):
        same(changes(ann, "Email", imap.ok, command), wanted)
    for command, wanted in (("CREATE New", [1, 0, 0]),
                            ("RENAME F9 Other", [0, 1, 0]),
                            ("SUBSCRIBE F10", [0, 1, 0]),
                            ("DELETE F11", [0, 0, 1])):
        same(changes(ann, "Mailbox", imap.ok, command), wanted)
    other = User(SITE[0], "ann", False)
    same(changes(ann, "Mailbox", other.update, "Mailbox",
                 other.tree()["F12"]["id"], {"sortOrder": 5}), [0, 1, 0])

    def move_and_append():
        SITE[0].ctl("user", "move", "ann",
                    str(3 - SITE[0].ctl("user", "show", "ann")["group"]))
        imap.append("F13", letter("2"))

    imap.ok("UNSELECT")
    same(changes(ann, "Email", move_and_append), [1, 0, 0])


@test
def jmap_follows_rights_and_groups():
    imap = large_account("bob")
    SITE[0].user("eve")
    eve = User(FRONTEND, "eve", False)
    imap.append("F1", letter("1"))
    imap.pipeline([f"SETACL F{n} eve lr" for n in range(2, FOLDERS)])
    imap.ok("SETACL F1 group:staff lr")
    (eve.at,) = eve.accounts().values()
    ctl = SITE[0].ctl
    same(changes(eve, "Email", ctl, "acl-group", "add", "staff", "eve"),
         [1, 0, 0])
    same(changes(eve, "Email", ctl, "acl-group", "remove", "staff", "eve"),
         [0, 0, 1])
    same(changes(eve, "Mailbox", imap.ok, "SETACL F2 eve lrs"), [0, 1, 0])
    same(changes(eve, "Mailbox", imap.ok, "DELETEACL F3 eve"), [0, 0, 1])
    with refused("accountNotFound"):
        changes(eve, "Mailbox", imap.pipeline,
                [f"DELETEACL F{n} eve" for n in range(FOLDERS)])


@test
def list_and_home_sets_follow_shares():
    large_account("cat")
    SITE[0].user("dan")
    imap = Imap(FRONTEND.imap_port, "cat")
    owner = Imap(SITE[0].imap_port, "dan")
    cat = dav_client.Client(FRONTEND, "cat")
    dan = dav_client.Client(SITE[0], "dan")

    def shown():
        lines = imap.text('LIST "" "Other Users/*/*"').splitlines()
        return ([line.split("/", 2)[2].strip('"')
                 for line in lines if "/Plan" in line],
                len(cat.propfind(cat.calendars, "D:displayname",
                                 depth=1).responses()))

    def after(change, *arguments, **more):
        same(shown(), shown())
        shown()
        change(*arguments, **more)
        folders, collections = shown()
        return folders, collections - own

    owner.ok("CREATE Plan")
    dan.propfind(dan.calendars, "D:displayname", depth=1)
    own = shown()[1]
    ctl = SITE[0].ctl
    same(after(owner.ok, "SETACL Plan CAT lr"), (["dan/Plan"], 0))
    same(after(owner.ok, "RENAME Plan Plans"), (["dan/Plans"], 0))
    same(after(owner.ok, "DELETEACL Plans cat"), ([], 0))
    same(after(owner.ok, "SETACL Plans group:team lr"), ([], 0))
    same(after(ctl, "acl-group", "add", "team", "cat"), (["dan/Plans"], 0))
    same(after(dan.share, dan.calendar, cat="read"), (["dan/Plans"], 1))
    same(after(ctl, "user", "rename", "dan", "don"), (["don/Plans"], 1))


@test
def noop_reports_all_that_notify_wants():
    other = large_account("fay")
    imap = Imap(FRONTEND.imap_port, "fay")
    imap.ok("NOTIFY SET (personal (MessageNew MessageExpunge MailboxName "
            "SubscriptionChange))")

    def reported(change, *arguments):
        imap.ok("NOOP")
        for _ in range(3):
            assert "* " not in imap.text("NOOP")
        change(*arguments)
        return imap.text("NOOP")

    for count in 1, 2:
        assert f"MESSAGES {count}" in reported(other.append, "F7", letter("1"))
    other.ok("SELECT F7")
    assert "MESSAGES 1" in reported(other.ok, "MOVE 1 INBOX")
    assert "OLDNAME" in reported(other.ok, "RENAME F8 Other")
    assert "Subscribed" in reported(other.ok, "SUBSCRIBE F9")
    assert "NonExistent" in reported(other.ok, "DELETE F10")
    assert "New" in reported(other.ok, "CREATE New")
    assert "MESSAGES 1" in reported(other.append, "New", letter("2"))


@test
def shares_too_many_to_keep_are_all_listed():
    for name in "gus", "hal":
        SITE[0].user(name)
    owner = Imap(SITE[0].imap_port, "gus")
    names = [f"{n:0400}" for n in range(200)]
    owner.pipeline([command for name in names
                    for command in (f"CREATE {name}", f"SETACL {name} hal l")])
    imap = Imap(FRONTEND.imap_port, "hal")
    for _ in range(4):
        listed = imap.text('LIST "" "Other Users/gus/*"')
        same([name for name in names if name in listed], names)
        owner.ok(f"DELETEACL {names.pop()} hal")


@test
def push_follows_mail_and_folders():
    imap = large_account("ida")
    ida = User(FRONTEND, "ida", False)
    with ida.events() as events:
        def pushed(kind, change, *arguments):
            (old,) = {ida.state(kind) for _ in range(3)}
            change(*arguments)
            # Before any poll, which would update the index itself.
            new = next(state for event in events if (
                state := event.data["changed"][ida.account].get(kind, old))
                       != old)
            same(new, ida.state(kind))

        pushed("Email", imap.append, "F7", letter("1"))
        imap.ok("SELECT F7")
        pushed("Email", imap.ok, r"STORE 1 +FLAGS (\Flagged)")
        imap.ok("UNSELECT")
        pushed("Mailbox", imap.ok, "RENAME F9 Other")
        pushed("Mailbox", imap.ok, "CREATE New")
        pushed("Email", imap.append, "New", letter("2"))


def cut_log(site, imap):
    """Writes to both groups until the running nodes' WAL files are gone."""
    files = [file for node in (site[0], site[2])
             for file in pathlib.Path(node.data, "wal").glob("[0-9]*")]

    def is_cut():
        for sign in "+-" * 10:
            imap.ok(f"STORE 1 {sign}FLAGS ({'k' * 40})")
            imap.ok(f'SETMETADATA INBOX (/private/comment "{sign * 900}")')
        return not any(file.exists() for file in files)

    until(is_cut, site[0].log_text, 600, interval=0.01)


@test
def a_snapshot_transfer_or_a_full_journal_hides_no_change():
    """The second node gets snapshots. The third has a small journal."""
    if not murder.has_faults():
        return
    tune = "snapshot_entries=8,trailing_entries=4,checkpoint_age_ms=500"
    site = Site(3, 'store = { wal_keep = "0"; wal_segment = "64K"; };',
                env={"MURDER_TUNE": tune})
    site[2].env["MURDER_TUNE"] += ",journal_bytes=200"
    with site:
        large_account("joe", site[0])
        group = site[0].ctl("user", "show", "joe")["group"]
        if site[0].user("kim") != group:
            site[0].ctl("user", "move", "kim", str(group))
        site.settle()
        users = [User(node, "joe", False) for node in (site[1], site[2])]
        watches = [Imap(user.node.imap_port, "joe") for user in users]
        for user, watch in zip(users, watches, strict=True):
            watch.ok("NOTIFY SET (personal (MessageNew MessageExpunge "
                     "MailboxName))")
            for _ in range(3):
                states = user.state("Email"), user.state("Mailbox")
                watch.ok("NOOP")
                watch.ok('LIST "" *')
        logged = len(site[1].log_text())
        cloning.pause(site[1])
        try:
            kim = Imap(site[0].imap_port, "kim")
            until(lambda: all(
                status.startswith("OK") for status, _ in kim.pipeline(
                    ["SUBSCRIBE INBOX", "APPEND INBOX {1+}\r\nx"])))
            kim.ok("SELECT INBOX")
            cut_log(site, kim)
            Imap(site[0].imap_port, "joe").append("F7", letter("1"))
            Imap(site[0].imap_port, "joe").ok("RENAME F8 Other")
            kim.ok("SETACL INBOX joe l")
            cut_log(site, kim)
        finally:
            cloning.resume(site[1])
        until(lambda: all(f"group {number}: caught up to index"
                          in site[1].log_text()[logged:]
                          for number in (0, group)), site[1].log_text)
        site.settle()
        for user, watch in zip(users, watches, strict=True):
            same(len(user.call("Email/changes",
                               sinceState=states[0])["created"]), 1)
            assert "Other" in user.tree()
            news = watch.text("NOOP")
            assert "MESSAGES 1" in news and "OLDNAME" in news, news
            assert "kim" in watch.text('LIST "" *')


with Site(1, "mail_groups = 2;") as SITE:
    FRONTEND = SITE.add_frontend()
    status = run_all(test)
raise SystemExit(status)
