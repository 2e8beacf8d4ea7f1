#!/usr/bin/env python3
"""Old mail expires by the rules, and never early."""

import os
import tempfile
from pathlib import Path

import cluster
import murder
from clusters.clocks import boot, jump
from murder import ok
from polling import until
from quota_words import fill, refused, talk
from commands.troubles import await_trouble

test = murder.Tests()

ENTRY = "/shared/vendor/cmu/cyrus-imapd/expire"
RULES = """mail_groups = 1; expire = { trash = "30d"; annotations = true;
    folders = [ "Lists/Keep 0s", "Lists/* 10d", "Shared Folders/news 10d" ];
    interval = "%s"; };"""
NO_MARGIN = {"MURDER_TUNE": "expiry_margin_ms=0"}


def due(node):
    return sorted(item.get("folder", item["name"]) for item in node.ctl(
        "message", "expire", "--all", "--dry-run")["mailboxes"])


def count(node):
    return node.try_ctl("mailbox", "sizes", "--all")[1].get("count")


def pass_days(node, days):
    """`days` count from the start of the test."""
    before = due(node)
    jump(node, days)
    await_trouble(node, "clock_jump")
    assert due(node) == before
    node.ctl("clock", "accept")
    until(lambda: not node.status()["troubles"], "the new time", 120)


@test
def rules_and_annotations_give_each_folder_its_age():
    with murder.Node(settings=RULES % "0s", sick=True) as node:
        until(lambda: os.path.exists(node.data + "/clock"), "the clock", 120)
        for user in ("john@example.org", "mary@example.org", "boss"):
            node.user(user)
        node.ctl("user", "set", "boss", "--admin")
        node.ctl("mailbox", "create", "example.org!news")
        node.ctl("mailbox", "acl", "example.org!news", "anyone", "lri")
        john = node.imap("john@example.org")
        talk(john, r"CREATE Bin (USE (\Trash))")
        folders = ["Lists/A", "Lists/Keep", "Work", "Own", "Own/Sub",
                   "Own/Keep", "Set"]
        for folder in folders:
            ok(john.create(folder))
        for folder in [*folders, "Bin", "INBOX", '"Shared Folders/news"']:
            fill(john, folder, [1])
        for folder, days in (("Own", 20), ("Own/Keep", 0), ("Bin", 99)):
            talk(john, f'SETMETADATA {folder} ({ENTRY} "{days}")')
        talk(node.imap("boss"),
             f'SETMETADATA user/john/Set@example.org ({ENTRY} "20")')
        talk(john, "SETACL Work mary@example.org lrwa")
        assert "only the owner" in refused(
            node.imap("mary@example.org"),
            f'SETMETADATA "Other Users/john/Work" ({ENTRY} "1")')
        refused(john, f'SETMETADATA Work ({ENTRY} "-1")')
        assert due(node) == []

        pass_days(node, 11)
        talk(john, "RENAME Work Lists/Work")
        fill(john, "Bin", [2])
        assert due(node) == ["Lists/A", "example.org!news"]
        ok(john.delete("Lists/A"))
        node.ctl("mailbox", "undelete", "--user", "john@example.org", "Lists/A")
        assert due(node) == ["example.org!news"]
        pass_days(node, 31)
        assert due(node) == ["Bin", "Lists/A", "Lists/Work", "Own", "Own/Sub",
                             "Set", "example.org!news"]
        assert node.ctl("message", "expire", "--all", stdin="y\n")["count"] == 7
        assert count(node) == 4
        node.verify()


def annotate(node, user):
    node.user(user)
    imap = node.imap(user)
    fill(imap, "INBOX", [1])
    talk(imap, f'SETMETADATA INBOX ({ENTRY} "1s")')
    return imap


def await_due(node, *users):
    """Mail that is older than the new user's is due when that is."""
    annotate(node, "witness")
    found = until(lambda: {item["user"] for item in node.ctl(
        "message", "expire", "--all", "--dry-run")["mailboxes"]}, "old mail",
        accept=lambda names: "witness" in names, interval=0.5)
    assert found == {"witness", *users}, found


@test
def a_restore_starts_no_expiry_that_was_not_in_force():
    if not murder.has_faults():
        return
    with tempfile.TemporaryDirectory() as backup:
        with murder.Node(settings=RULES % "0s", env=NO_MARGIN) as node:
            jane = annotate(node, "jane")
            node.ctl("backup", backup)
            talk(jane, f"SETMETADATA INBOX ({ENTRY} NIL)")
            node.user("john")
            fill(node.imap("john"), "INBOX", [2])
            node.ctl("restore", backup, "--user", "jane")
            node.ctl("restore", backup, "--user", "jane", "--into", "john")
            await_due(node)
        with murder.Node(settings=RULES % "0s", env=NO_MARGIN) as node:
            node.ctl("restore", backup)
            await_due(node, "jane")
            node.verify()


@test
def a_merge_leaves_out_the_entry_of_the_server():
    with murder.Node() as node:
        backup = node.folder + "/backup"
        node.user("jane")
        node.ctl("metadata", "set", ENTRY, "1")
        node.ctl("backup", backup)
        node.ctl("metadata", "remove", ENTRY)
        done = node.run_ctl("restore", backup, "--merge")
        assert "the expiry of the server" in done.stderr, done
        assert ENTRY not in node.ctl_text("metadata", "list")


@test
def a_clock_that_is_ahead_after_a_restart_expires_nothing_early():
    with murder.Node(settings='expire.folders = [ "INBOX 5m" ];',
                     sick=True) as node:
        until(lambda: os.path.exists(node.data + "/clock"), "the clock", 120)
        node.user("jane")
        fill(node.imap("jane"), "INBOX", [1])
        boot(node, 1 / 128)  # 11 minutes
        node.imap("jane")
        assert due(node) == []
        pass_days(node, 2)
        assert due(node) == ["INBOX"]


@test
def a_guest_writes_the_entry_while_it_is_off_and_expires_nothing():
    if not murder.has_faults():
        return
    rules = (RULES % "0s").replace("annotations = true", "annotations = false")
    with murder.Node(settings=rules, env=NO_MARGIN) as node:
        john = annotate(node, "john")
        node.user("mary")
        mary = node.imap("mary")
        for folder, value in ("A", '"1s"'), ("B", "NIL"), ("C", '"soon"'):
            ok(john.create(folder))
            fill(john, folder, [1])
            talk(john, f"SETACL {folder} mary lrw")
            talk(john, f'SETMETADATA {folder} ({ENTRY} "99")')
            talk(mary, f'SETMETADATA "Other Users/john/{folder}" '
                       f'({ENTRY} {value} /shared/comment "x")')
        backup = node.folder + "/backup"
        node.ctl("backup", backup)
        node.ctl("user", "remove", "mary")
        config = Path(node.config)
        config.write_text(config.read_text().replace(rules, RULES % "0s"))
        node.ctl("reload")
        with murder.Node(settings=RULES % "0s", env=NO_MARGIN) as new:
            new.ctl("restore", backup)
            for one in node, new:
                await_due(one, "john")
                assert due(one) == ["INBOX", "INBOX"]
                assert "soon" in str(
                    talk(one.imap("john"), f"GETMETADATA C {ENTRY}"))
                one.verify()


@test
def a_deleted_folder_leaves_its_subfolders_protected():
    if not murder.has_faults():
        return
    with murder.Node(settings=RULES % "0s", env=NO_MARGIN) as node:
        john = annotate(node, "john")
        node.user("mary")
        for folder in "Keep/A/B", "Keep/Own", "Long/A", "Plain/A":
            ok(john.create(folder))
            fill(john, folder, [1])
        for folder, age in ("Keep", "0"), ("Keep/Own", "1s"), ("Long", "99"):
            talk(john, f'SETMETADATA {folder} ({ENTRY} "{age}")')
        talk(john, "SETACL Keep mary lx")
        talk(node.imap("mary"), 'DELETE "Other Users/john/Keep"')
        for command in "DELETE Keep/A", "DELETE Long", "DELETE Plain":
            talk(john, command)
        talk(john, "CREATE Keep")
        await_due(node, "john")
        assert due(node) == ["INBOX", "INBOX", "Keep/Own", "Plain/A"], due(node)
        talk(john, f"SETMETADATA Long/A ({ENTRY} NIL)")
        assert "Long/A" in due(node)
        node.verify()


@test
def a_special_use_that_comes_by_name_starts_the_time():
    rules = RULES % "0s" + 'special_use.trash = [ "Trash", "Old" ];'
    changes = {"ann": "DELETE Bin", "ben": "RENAME Bin Trash",
               "cyd": "SETMETADATA Bin (/private/specialuse NIL)"}
    with murder.Node(settings=rules, sick=True) as node:
        until(lambda: os.path.exists(node.data + "/clock"), "the clock", 120)
        for user in changes:
            node.user(user)
            imap = node.imap(user)
            talk(imap, r"CREATE Bin (USE (\Trash))")
            ok(imap.create("Old"))
            fill(imap, "Old", [1])
        pass_days(node, 31)
        for user, command in changes.items():
            talk(node.imap(user), command)
            assert due(node) == [], command
        pass_days(node, 62)
        assert due(node) == ["Old"] * 3
        node.verify()


def await_pass(node):
    def passes():
        return node.log_text().count(
            "caller=expiry command=message.expire result=ok")
    wanted = passes() + 2
    until(lambda: passes() >= wanted, "a whole pass", 120)


@test
def one_wrong_clock_expires_nothing_and_a_dead_node_stops_nothing():
    with cluster.Cluster(3, RULES % "1s", sick=True) as nodes:
        nodes.user("john")
        leader = nodes.leader(1)
        john = leader.imap("john")
        talk(john, r"CREATE Trash (USE (\Trash))")
        fill(john, "INBOX", [1])
        for days in (-365, 365):
            jump(leader, days)
            fill(john, "Trash", [2])
            await_pass(leader)
        assert (count(leader), due(leader)) == (3, [])
        leader.kill()
        for node in nodes.living():
            jump(node, 31)
        until(lambda: any("event=expunge caller=expiry" in node.log_text()
                          for node in nodes.living()), "expiry", 120)
        assert count(nodes.living()[0]) == 1


if __name__ == "__main__":
    test.run()
