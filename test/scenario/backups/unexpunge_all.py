#!/usr/bin/env python3
"""What expiry or an administrator expunges can be brought back for a week."""

import os
from pathlib import Path

import cluster
import murder
from clusters.clocks import DAY_S, jump
from murder import ok
from polling import until
from quota_words import fill, talk
from terminal import confirm
from commands.troubles import await_trouble
from backups.unexpunge import expunge
from users_site import refused

test = murder.Tests()

ANN, BOB = "ann@a.org", "bob"
NEWS = "a.org!news"
TUNE = "expiry_margin_ms=0,expiry_round_ms=1"
RULE = """expire = { folders = [ "* 1s", "Shared Folders/* 1s" ];
    interval = "0s"; };"""


def sizes(node):
    return {one["name"]: one["messages"] for one in node.ctl(
        "mailbox", "sizes", "--all")["mailboxes"] if one["messages"]}


def kept(node, *words):
    return node.ctl("message", "unexpunge", "--all", "--list", *words)["count"]


def pull(node, *words):
    return node.ctl("message", "expunge", "--all", "--yes", *words)["count"]


def expire_all(node, count):
    until(lambda: node.ctl("message", "expire", "--all",
                           "-n")["count"] == count, "age")
    assert node.ctl("message", "expire", "--all", "--yes")["count"] == count


def populate(node):
    node.user(ANN)
    node.user(BOB)
    node.ctl("mailbox", "create", NEWS)
    node.ctl("mailbox", "acl", NEWS, "anyone", "lrswite")
    ann = node.imap(ANN)
    ok(ann.create("Old"))
    fill(ann, "INBOX", [1, 2])
    fill(ann, "Old", [3])
    fill(ann, '"Shared Folders/news"', [4])
    fill(node.imap(BOB), "INBOX", [1, 5])
    return sizes(node)


def restart(node):
    node.stop()
    node.start()


@test
def all_that_has_expired_or_was_pulled_comes_back_once():
    with murder.Node(settings=RULE, env={"MURDER_TUNE": TUNE}) as node:
        before = populate(node)
        ann = node.imap(ANN)
        ok(ann.select("INBOX"))
        talk(ann, r"STORE 2 +FLAGS (\Seen $Work)")
        assert pull(node, "--mailbox", "INBOX", "UID", "1") == 2
        expire_all(node, 4)
        assert sizes(node) == {}
        node.sweep()
        restart(node)

        listed = node.ctl("message", "unexpunge", "--all", "--list")["messages"]
        assert {one["kept_until_ms"] - one["expunged_ms"]
                for one in listed} == {7 * DAY_S * 1000}
        assert [kept(node, "--cause", cause) for cause in (
            "admin", "expiry", "client", "admin,expiry")] == [2, 4, 0, 6]
        assert kept(node, "--mailbox", "INBOX") == 4
        assert kept(node, "--until", "1h") == 0
        assert kept(node, "--since", "1h", "--until", "2200-01-01") == 6
        refused(node, "--cause takes", "message", "unexpunge", "--all",
                "--cause", "x")
        refused(node, "not both", "message", "unexpunge", "--all", "--user",
                BOB)
        refused(node, "earlier than", "message", "unexpunge", "--all",
                "--since", "1h",
                "--until", "2h")
        assert "administrator had expunged 2" in node.ctl_text(
            "message", "unexpunge", "--all", "--dry-run")

        shown = confirm(node, "bring back 4 expunged messages", "message",
                        "unexpunge",
                        "--all", "--cause", "expiry")
        assert "a rule of expiry applies to 4" in shown, shown
        assert ANN + " Old: 1 message brought back" in shown, shown
        assert [node.ctl("message", "unexpunge",
                         "--all")["count"] for _ in "12"] == [2, 0]
        assert sizes(node) == before
        ann = node.imap(ANN)
        ok(ann.select("INBOX"))
        assert ok(ann.search(None, "SEEN KEYWORD $Work")) == [b"1"]
        node.verify()


@test
def kept_mail_follows_moves_renames_and_deletions():
    with murder.Node(settings="mail_groups = 2;") as node:
        populate(node)
        assert pull(node, "ALL") == 6
        for user in (ANN, BOB):
            group = node.ctl("user", "show", user)["group"]
            node.ctl("user", "move", user, str(3 - group))
        node.ctl("user", "rename", BOB, "rob")
        node.ctl("mailbox", "rename", NEWS, "a.org!notes")
        node.ctl("mailbox", "delete", "--user", ANN, "Old")
        node.ctl("backup", node.folder + "/backup")
        node.ctl("backup", "verify", node.folder + "/backup")

        status, answer = node.try_ctl("message", "unexpunge", "--all",
                                      "--cause", "admin")
        (failure,) = answer["failures"]
        assert (status, answer["count"], failure["folder"]) == (1, 5, "Old")
        node.ctl(*failure["error"].split("`")[1].split()[1:])
        assert node.ctl("message", "unexpunge", "--all", "--cause",
                        "admin")["count"] == 1
        assert sizes(node) == {"a.org!user.ann": 2, "a.org!user.ann.Old": 1,
                               "a.org!notes": 1, "user.rob": 2}
        node.verify()


@test
def an_administrator_can_still_destroy_mail():
    with murder.Node(settings=RULE, env={"MURDER_TUNE": TUNE}) as node:
        populate(node)
        assert pull(node, "--no-keep", "--mailbox", "INBOX", "UID", "1") == 2
        assert kept(node) == 0 and node.sweep()["bodies"] == 1
        until(lambda: node.ctl("message", "expire", "--user", BOB, "--no-keep",
                               "--yes")["count"] == 1, "its age")
        assert kept(node) == 0 and node.sweep()["bodies"] == 1
        assert pull(node, "ALL") == 3
        node.ctl("mailbox", "delete", "--user", ANN, "Old")
        confirm(node, "destroy 3 expunged", "message", "unexpunge", "--all",
                "--purge")
        assert kept(node) == 0 and node.sweep()["bodies"] == 3
        node.verify()


@test
def each_message_is_kept_for_its_own_period():
    """Neither a later setting nor the period of other messages changes it."""
    with murder.Node(settings='store = { keep_expunged = "1d"; };', sick=True,
                     env={"MURDER_TUNE": TUNE}) as node:
        until(lambda: os.path.exists(node.data + "/clock"), "the clock", 120)
        node.user(BOB)
        bob = node.imap(BOB)
        fill(bob, "INBOX", [1, 2])
        assert pull(node, "UID", "1") == 1
        expunge(bob, "INBOX")
        config = Path(node.config)
        config.write_text(config.read_text().replace(
            "store = {", 'store = { keep_removed = "0s";'))
        node.ctl("reload")
        for days, left in ((6, ["admin"]), (8, [])):
            jump(node, days)
            await_trouble(node, "clock_jump")
            node.ctl("clock", "accept")
            until(lambda left=left: left == [one["cause"] for one in node.ctl(
                "message", "unexpunge", "--all", "--list")["messages"]],
                  "expiry", 120)
            until(lambda: not node.status()["troubles"], "the new time", 120)
        node.verify()


@test
def nothing_is_kept_until_a_reload_sets_keep_removed():
    with murder.Node(settings='store = { keep_removed = "0s"; };') as node:
        populate(node)
        assert pull(node, "--mailbox", "Old", "ALL") == 1 and kept(node) == 0
        config = Path(node.config)
        config.write_text(config.read_text().replace(
            'keep_removed = "0s"', 'keep_removed = "2d"'))
        node.ctl("reload")
        assert pull(node, "ALL") == 5 and kept(node) == 5


@test
def a_frontend_restores_and_names_a_group_that_is_down():
    with cluster.Cluster(3, "mail_groups = 2;") as nodes:
        frontend = nodes.add_frontend()
        nodes[0].ctl("group", "set", "2", "--replicas", "1")
        before = populate(nodes[0])
        for user, group in ((ANN, "1"), (BOB, "2")):
            frontend.run_ctl("user", "move", user, group)
        nodes.settle()
        assert pull(frontend, "ALL") == 6
        only = nodes.leader(2)
        only.stop()
        status, answer = frontend.try_ctl("message", "unexpunge", "--all")
        assert status == 1 and answer["count"] >= 3, answer
        assert [one["name"] for one in answer["failures"]] == ["group 2"]
        only.start()
        nodes.settle()
        rest = frontend.ctl("message", "unexpunge", "--all")
        assert answer["count"] + rest["count"] == 6
        assert sizes(frontend) == before


test.run()
