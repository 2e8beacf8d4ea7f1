#!/usr/bin/env python3
"""A poll of a large account misses no change.

A node keeps the result of a long read from its second time on, so each check
polls three times before it makes its change, at another node.
"""

import cluster
import dav_client
import jmap_client
import murder
from imap_client import Imap
from jmap_site import User, letter, refused, run_all, same

test = murder.Tests()
FOLDERS = 300


class Site(cluster.Cluster):
    def new_node(self):
        return dav_client.listening(jmap_client.enable(super().new_node()))


def large_account(name):
    SITE[0].user(name)
    imap = Imap(SITE[0].imap_port, name)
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


with Site(1, "mail_groups = 2;") as SITE:
    FRONTEND = SITE.add_frontend()
    status = run_all(test)
raise SystemExit(status)
