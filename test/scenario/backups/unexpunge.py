#!/usr/bin/env python3
"""Expunged mail is kept, listed, brought back, and destroyed in time."""

import concurrent.futures
import re
import time

import cluster
import murder
from murder import message, ok
from polling import outlast, until
from quota_words import fill, talk, usage

test = murder.Tests()


def keep(period):
    return 'store = { wal_segment = "1M"; keep_expunged = "%s"; };' % period


def expunge(imap, folder, numbers="1:*"):
    ok(imap.select(folder))
    ok(imap.store(numbers, "+FLAGS.SILENT", r"(\Deleted)"))
    ok(imap.expunge())


def content(node, folder):
    imap = node.imap("john")
    ok(imap.select(folder, readonly=True))
    data = ok(imap.fetch("1:*", "(FLAGS INTERNALDATE BODY.PEEK[])"))
    imap.logout()
    return data


def unexpunge(node, *words):
    return node.ctl("message", "unexpunge", "--user", "john", *words)


def kept(node, *words):
    return unexpunge(node, "--list", *words)["count"]


@test
def mail_comes_back_as_it_was_after_a_sweep_and_a_restart():
    with murder.Node(settings=keep("1d")) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.create("Lists"))
        fill(imap, "Lists", [1], flags=r"(\Seen work)")
        fill(imap, "Lists", [2, 3], flags=r"(\Flagged)")
        ok(imap.select("Lists"))
        for _ in range(9):  # more messages than one command moves
            ok(imap.copy("1:*", "Lists"))
        before = content(node, "Lists")
        expunge(imap, "Lists")
        assert usage(node, "john")["messages"] == 0
        assert node.sweep()["bodies"] == 0
        node.verify()
        node.stop()
        node.start()

        node.ctl("user", "set", "john", "--quota", "1K")
        watcher = node.imap("john")
        ok(watcher.select("Lists"))
        assert kept(node) == 1536
        assert unexpunge(node)["count"] == 1536
        assert "* 1536 EXISTS" in talk(watcher, "NOOP")
        assert content(node, "Lists") == before
        assert usage(node, "john")["messages"] == 1536
        assert unexpunge(node)["count"] == 0
        node.verify()


@test
def messages_are_selected_by_mailbox_time_and_id():
    with murder.Node(settings=keep("1d")) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.create("Old"))
        fill(imap, "Old", [1, 2])
        fill(imap, "INBOX", [3, 4])
        ok(imap.append("INBOX", None, None, b"From: a@b\r\nSubject: "
                       b"=?utf-8?q?Gr=C3=BC=C3=9Fe=1B[2J?= \xff\r\n\r\nHi\r\n"))
        ok(imap.select("Old"))
        talk(imap, "MOVE 2 INBOX")  # which expunges nothing for good
        expunge(imap, "Old")
        outlast(1)  # --since counts in seconds
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        expunge(imap, "INBOX")

        text = node.ctl_text("message", "unexpunge", "--user", "john", "--list")
        assert re.search(r"Old:\n.*\n +1 .* john@example.org +message 1\n",
                         text)
        assert "Grüße" in text and "\x1b" not in text, text
        assert [kept(node), kept(node, "--mailbox", "Old"),
                kept(node, "--since", since), kept(node, "--since", "1h"),
                kept(node, "--since", "2999-01-01")] == [5, 1, 4, 5, 0]
        for words in (["--since", "2025-02-31"], ["--since", "yesterday"],
                      ["--mailbox", ""], ["--mailbox", "None"], ["--id", "1"],
                      ["--mailbox", "Old", "--id", "x"], ["--until", "x"],
                      ["--list", "--purge"]):
            assert node.run_ctl("message", "unexpunge", "--user", "john",
                                *words).returncode in (1, 2), words
        assert node.try_ctl("message", "unexpunge")[0] == 1
        assert kept(node) == 5

        assert unexpunge(node, "--mailbox", "INBOX", "--id", "2")["count"] == 1
        assert content(node, "INBOX")[0][1] == message(4)
        assert node.ctl("message", "unexpunge", "--mailbox", "user.john.Old",
                        "--purge")["count"] == 1
        assert node.sweep()["bodies"] == 1
        assert kept(node) == 3
        node.verify()


@test
def kept_mail_follows_its_mailbox():
    with murder.Node(settings=keep("1d")) as node:
        group = node.user("john")
        imap = node.imap("john")
        ok(imap.create("A"))
        fill(imap, "A", range(6))
        for target in (group % 4 + 1, group):
            expunge(imap, "A", "1")
            node.ctl("user", "move", "john", str(target))
        ok(imap.select("INBOX"))
        ok(imap.rename("A", "B"))
        ok(imap.delete("B"))
        node.ctl("mailbox", "undelete", "--user", "john", "B")
        node.sweep()
        assert unexpunge(node, "--mailbox", "B")["count"] == 2
        assert len(content(node, "B")) == 2 * 6
        node.verify()

        expunge(imap, "B", "1:3")
        node.ctl("user", "remove", "john")
        node.ctl("mailbox", "purge", "--all")
        assert node.verify()["messages"] == 0


@test
def nothing_is_lost_of_first_expunges_during_moves():
    """Each makes a kept mailbox that the move has not listed yet."""
    folders = ["F%d" % number for number in range(150)]
    with murder.Node(settings=keep("1d")) as node:
        group = node.user("john")
        imap = node.imap("john")
        for number, folder in enumerate(folders):
            ok(imap.create(folder))
            fill(imap, folder, [number])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            done = pool.submit(lambda: [expunge(imap, f) for f in folders])
            while not done.done():
                group = group % 4 + 1
                node.ctl("user", "move", "john", str(group))
            done.result()
        assert unexpunge(node)["count"] == len(folders)
        assert usage(node, "john")["messages"] == len(folders)
        node.verify()


@test
def kept_mail_expires_and_nothing_is_kept_by_default():
    if not murder.has_faults():
        return
    for settings in ("", keep("1s")):
        with murder.Node(settings=settings,
                         env={"MURDER_TUNE": "expiry_round_ms=1"}) as node:
            node.user("john")
            imap = node.imap("john")
            fill(imap, "INBOX", [1, 2])
            expunge(imap, "INBOX", "1")
            if not settings:
                assert "store.keep_expunged" in unexpunge(node)["warning"]
            until(lambda: kept(node) == 0, "the expiry", 120)
            assert node.sweep()["bodies"] == 1
            node.verify()


@test
def a_new_replica_gets_kept_mail_and_serves_it_alone():
    with cluster.Cluster(1, keep("1d") + "mail_groups = 1;") as nodes:
        nodes.user("john")
        imap = nodes[0].imap("john")
        fill(imap, "INBOX", [1, 2])
        before = content(nodes[0], "INBOX")
        expunge(imap, "INBOX")
        nodes.join(nodes.new_node())
        nodes.settle()
        nodes.leave(nodes[0])
        assert unexpunge(nodes[1])["count"] == 2
        assert content(nodes[1], "INBOX") == before
        nodes[1].verify()


if __name__ == "__main__":
    test.run()
