#!/usr/bin/env python3
"""The commands of `murderctl message`, and the log of such changes."""

import os
import re
import subprocess
from pathlib import Path

import cluster
import murder
from murder import message, ok
from polling import outlast, until
from quota_words import fill, refused, talk
from backups.unexpunge import expunge, keep

test = murder.Tests()

JANE = "jane.doe@example.org"
LURE = (b"From: bank@evil.example\r\nMessage-ID: <lure@evil.example>\r\n"
        b"Subject: =?utf-8?q?Pay_=22n=C3=B6w=22=1B[2J?=\r\n\r\nclick \xff\r\n")
EVIL = ("FROM", "evil.example")


def found(node, *words):
    return [(item.get("user"), item.get("folder", item["name"]), item["uid"])
            for item in node.ctl("message", "search", *words)["messages"]]


def spawn(node, *words):
    return subprocess.Popen(
        [murder.BUILD + "/murderctl", "--socket", node.data + "/admin.sock",
         *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE)


def multiply(imap, folder, doublings):
    ok(imap.select(folder))
    for _ in range(doublings):
        ok(imap.copy("1:*", folder))


def populate(node):
    for user in ("john", "john2", JANE):
        node.user(user)
        imap = node.imap(user)
        ok(imap.append("INBOX", r"(\Seen work)", None, message(1, 600000)))
        ok(imap.append("INBOX", r"(\Flagged)", None, LURE))
        if user != "john2":
            talk(imap, r"CREATE Spam (USE (\Junk))")
    node.ctl("mailbox", "create", "news")
    node.ctl("mailbox", "acl", "news", "anyone", "li")
    ok(node.imap("john").append('"Shared Folders/news"', None, None, LURE))
    node.ctl("mailbox", "acl", "user.john2", "john2", "l")


def check_reading(node):
    assert found(node, "--all", *EVIL) == [
        (JANE, "INBOX", 2), (None, "news", 1), ("john", "INBOX", 2),
        ("john2", "INBOX", 2)]
    for words in (["SUBJECT", 'pay "nöw"'], ["UNSEEN BODY click"],
                  ["NOT", "(", "UID", "1", "SEEN", ")"],
                  ["--mailbox", "IN*", "HEADER", "Message-ID", "<lure@"]):
        assert found(node, "--user", "John", *words) == [("john", "INBOX", 2)]
    first = node.ctl("message", "search", "--user", JANE, "SEEN")["messages"][0]
    assert first["flags"] == ["\\Seen", "work"], first
    text = node.ctl_text("message", "search", "--mailbox", "news", "ALL")
    assert "nöw" in text and "\x1b" not in text, text
    assert node.ctl_text("message", "search", "--user", "john", "--uids",
                         "ALL").split() == ["john", "INBOX", "1:2"]

    both = [message(1, 600000), LURE]
    fetch = ("message", "fetch", "--user", JANE, "ALL")
    assert spawn(node, *fetch).communicate()[0] == b"".join(both)
    folder = Path(node.folder, "fetched")
    node.ctl_text(*fetch, "--output", str(folder))
    assert node.run_ctl(*fetch, "--output", str(folder)).returncode == 1
    assert [path.read_bytes() for path in sorted(folder.iterdir())] == both
    sizes = node.ctl("mailbox", "sizes", "--user", JANE)["mailboxes"]
    assert [(row["folder"], row["messages"], row["bytes"]) for row in sizes] \
        == [("INBOX", 2, len(b"".join(both))), ("Spam", 0, 0)]


def check_caution(node):
    for words in (["ALL"], ["--all"], ["--all", "FROM", ""], ["--all", "FROM"],
                  ["--user", "", "ALL"], ["--user", "nobody", "ALL"],
                  ["--all", "--user", "john", "ALL"], ["--all", "FORM", "x"],
                  ["--all", "--mailbox", "", "ALL"], ["--all", "ALL)"],
                  ["--all", "--folder", "Spam", "ALL"],
                  ["--mailbox", "*", "ALL"], ["--all", 'SEEN FROM ""'],
                  ["--user", "john", "--user", "john2", "ALL"],
                  ["--user", "john", "--mailbox", "None", "ALL"]):
        assert node.run_ctl("message", "expunge", "--yes",
                            *words).returncode in (1, 2)
    assert node.ctl("message", "expunge", "--all", "-y",
                    r'FROM "x\""')["count"] == 0
    assert node.run_ctl("message", "expunge", "--all", "ALL").returncode == 1
    assert node.ctl("message", "expunge", "--all", "-n", "--yes",
                    "ALL")["count"] == 7
    assert len(found(node, "--all", "ALL")) == 7


@test
def a_phishing_mail_is_pulled_from_every_inbox():
    with cluster.Cluster(3, keep("1d") + "mail_groups = 2;") as nodes:
        front = nodes.add_frontend()
        populate(nodes[0])
        check_reading(front)
        check_caution(nodes[1])
        front.ctl("user", "set", "john", "--quota", "1K")
        nodes[0].kill()
        until(lambda: front.try_ctl("mailbox", "sizes", "--all")[0] == 0,
              "new leaders", 120)

        status, moved = front.try_ctl("message", "move", "--all", "--to",
                                      r"\Junk", *EVIL,
                                      stdin="y\n")
        assert (status, moved["count"]) == (1, 2), moved
        assert [item["name"] for item in moved["failures"]] == [
            "news", "user.john2"]
        assert found(nodes[1], "--all", "--mailbox", r"\Junk", "FLAGGED") == [
            (JANE, "Spam", 1), ("john", "Spam", 1)]
        assert front.ctl_text("message", "expunge", "--all", "--yes",
                              *EVIL).endswith(
            "expunged 4 messages in 4 folders\n")
        assert len(found(nodes[2], "--all", "ALL")) == 3
        front.await_log(f"event=expunge caller=unix:{os.getuid()} owner={JANE}"
                        " mailbox=Spam count=1 uids=1")
        assert front.ctl("message", "unexpunge", "--user", JANE)["count"] == 1
        final = front.ctl("message", "expunge", "--all", "-y", "--no-keep",
                          *EVIL)
        assert final["count"] and "expunged earlier" in final["warning"]
        assert front.ctl("message", "unexpunge", "--user", JANE)["count"] == 0


@test
def a_repeated_command_takes_no_other_messages():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.create("Old"))
        fill(imap, "INBOX", [1, 2, 3])
        for command in ["expunge"], ["move", "--to", "Old"]:
            for search in "1", "UID 4:*", "UID *", "OR SEEN (NOT 2:3)":
                done = node.run_ctl("message", *command, "--user", "john", "-y",
                                    search)
                assert "other messages" in done.stderr, (search, done)
        assert len(found(node, "--user", "john", "1:*")) == 3
        assert [node.ctl("message", "expunge", "--user", "john", "-y",
                         "UID 2:9")["count"]
                for _ in range(2)] == [2, 0]


@test
def the_log_says_who_changed_what():
    with murder.Node() as node:
        node.user("john")
        node.user("mary")
        john, mary = node.imap("john"), node.imap("mary")
        ok(john.create("Team"))
        fill(john, "Team", [1, 2])
        multiply(john, "Team", 8)
        talk(john, "SETACL Team mary +lrte")
        refused(mary, 'DELETE "Other Users/john/Team"')
        odd = ",".join(map(str, range(1, 512, 2)))
        expunge(mary, '"Other Users/john/Team"', odd)
        talk(mary, "UID MOVE 2,4 INBOX")
        talk(john, 'RENAME Team "a user=x"')
        talk(john, 'DELETE "a user=x"')
        node.await_log("event=mailbox_delete")
        log = re.sub(r" conn=.* port=\d+", "", node.log_text())
        team = "owner=john mailbox=Team"
        assert ",".join(re.findall(
            rf"=expunge user=mary {team} count=\d+ uids=(.*)", log)) == odd
        assert re.findall(r"event=((?:acl|move|mailbox_\w+) .*)", log) == [
            f"acl user=john {team} identifier=mary rights=+lrte",
            f"move user=mary {team} to_owner=mary to=INBOX count=2 uids=2,4 "
            "to_uid=1",
            f'mailbox_rename user=john {team} to_owner=john to="a user\\x3dx"',
            'mailbox_delete user=john owner=john mailbox="a user\\x3dx"'], log


@test
def mail_that_arrives_during_the_question_is_left():
    with murder.Node() as node:
        node.user("john")
        fill(node.imap("john"), "INBOX", [1])
        asking = spawn(node, "message", "expunge", "--user", "john", "ALL")
        assert asking.stdout.readline() == b"john INBOX: 1 message\n"
        outlast(1.1)  # save dates count in seconds
        fill(node.imap("john"), "INBOX", [2])
        assert b"after the question" in asking.communicate(b"y\n")[1]
        assert asking.returncode == 1
        assert found(node, "--all", "ALL") == [("john", "INBOX", 2)]


@test
def many_folders_and_messages_and_readers_that_stall():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        for name in [f"f{number}" for number in range(300)] + ['"f*"']:
            ok(imap.create(name))
            fill(imap, name, [1])
        multiply(imap, "f1", 13)
        for scope in (["--all"], ["--user", "john"]):
            assert len(set(found(node, *scope, "ALL"))) == 8492
        assert len(found(node, "--user", "john", "--mailbox", "f*", "ALL")) == 1
        readers = [spawn(node, "message", command, "--all", "ALL")
                   for command in ("search", "search", "fetch")]
        for reader in readers:
            reader.stdout.readline()
        readers[0].kill()
        node.stop()
        for reader in readers:
            reader.communicate()
            assert reader.returncode != 0
        node.start()
        assert node.ctl("message", "move", "--all", "--to", "f2", "--yes",
                        "ALL")["count"] == 8491
        node.verify()


@test
def mail_moves_between_shared_folders_and_groups():
    with cluster.Cluster(1) as nodes:
        front = nodes.add_frontend()
        populate(front)
        for name in ("news.old", "Spam"):
            front.ctl("mailbox", "create", name)
        assert front.try_ctl("message", "move", "--all", "--to", "Spam",
                             "--yes",
                             *EVIL)[1]["incomplete"] == 2
        path = ["news", "news.old", "user.john", "Spam"]
        for source, target in zip(path, path[1:], strict=False):
            assert front.ctl("message", "move", "--mailbox", source, "--to",
                             target,
                             "--yes", *EVIL)["count"] == 1
        assert found(front, "--mailbox", "Spam", "ALL") == [(None, "Spam", 1)]
        for group in "1234":
            moving = spawn(front, "user", "move", "john", group)
            while moving.poll() is None:
                assert len(found(front, "--all", "ALL")) == 7
            moving.communicate()
        assert front.ctl("user", "show", "john")["group"] == 4
        nodes[0].verify()


@test
def what_cannot_be_searched_is_reported():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        front = nodes[0]
        for _ in range(2):
            nodes.join(nodes.new_node(), "--roles", "backend")
        nodes.settle()
        populate(front)
        front.ctl("mailbox", "quarantine", "news")
        status, result = front.try_ctl("message", "search", "--all", *EVIL)
        assert (status, result["count"], result["incomplete"]) == (1, 3, 1)
        nodes[1].kill()
        nodes[2].kill()
        status, result = front.try_ctl("message", "search", "--all", *EVIL)
        assert (status, result["count"], result["incomplete"]) == (1, 0, 6)


if __name__ == "__main__":
    test.run()
