#!/usr/bin/env python3
"""The database files shrink again: on request, by themselves, under load.

Power cuts at each step of a compaction are among the cases of crash.py.
"""

import glob
import os

import ledger
import murder
from murder import message, ok
from polling import until

test = murder.Tests()

DOUBLINGS = 13  # of one message: enough rows for a file of some megabytes
MIB = 1024 * 1024


def usage(node: murder.Node) -> int:
    """Bytes of the disk that the mail groups' files take."""
    paths = glob.glob(os.path.join(node.data, "g*", "**", "data.mdb"),
                      recursive=True)
    return sum(os.stat(path).st_blocks * 512 for path in paths)


def fill_and_expunge(node: murder.Node):
    """Leaves the first three of many messages. Returns the session."""
    node.user("john")
    imap = node.imap("john")
    ok(imap.append("INBOX", None, None, message(1, 2000)))
    for _ in range(DOUBLINGS):
        ok(imap.select("INBOX"))
        ok(imap.copy("1:*", "INBOX"))
    ok(imap.select("INBOX"))
    ok(imap.store("4:*", "+FLAGS.SILENT", r"(\Deleted)"))
    ok(imap.expunge())
    return imap


def check_mail(imap) -> None:
    assert ok(imap.select("INBOX")) == [b"3"]
    assert ok(imap.fetch("3", "(BODY.PEEK[])"))[0][1] == message(1, 2000)


@test
def a_sweep_gives_the_space_back():
    with murder.Node(shim=True) as node:
        imap = fill_and_expunge(node)
        before = usage(node)
        answer = node.sweep()
        assert "warning" not in answer, answer
        assert answer["compacted_files"] >= 1, answer
        assert answer["compacted_bytes"] > 2 * MIB, answer
        assert usage(node) < before - 2 * MIB, (before, usage(node))
        check_mail(imap)
        assert node.ctl_text("sweep") == "0 bodies dropped, 0 bytes freed\n"
        ok(imap.create("Later"))
        ok(imap.copy("1", "Later"))
        node.kill()
        node.power_cut("tear", ledger.seed())
        node.start()
        imap = node.imap("john")
        check_mail(imap)
        assert ok(imap.select("Later")) == [b"1"]
        node.verify()


@test
def a_file_that_is_mostly_free_shrinks_by_itself():
    with murder.Node() as node:
        fill_and_expunge(node).logout()
        node.stop()
        before = usage(node)
        node.start(env={"MURDER_TUNE": "compaction_look_ms=100"})
        node.await_log("compacted group")
        assert usage(node) < before - 2 * MIB, (before, usage(node))
        check_mail(node.imap("john"))


@test
def a_file_whose_mailboxes_are_scattered_is_compacted_by_itself():
    """It grows by too little for the space to matter."""
    folders = ["f%d" % n for n in range(200)]
    with murder.Node() as node:
        node.user("john")
        with node.imap("john") as imap:
            for n in range(100):
                ok(imap.append("INBOX", None, None, message(n)))
            ok(imap.select("INBOX"))
            for folder in folders:
                ok(imap.create(folder))
                ok(imap.copy("1:*", folder))
            node.sweep()
            for folder in folders:
                ok(imap.copy("1:8", folder))
        node.stop()
        before = node.log_text().count("compacted group")
        node.start(env={"MURDER_TUNE": "compaction_look_ms=100,"
                                       "compaction_read_ms=0"})
        until(lambda: node.log_text().count("compacted group") > before,
              node.diagnosis)
        assert node.verify()["messages"] == 100 + 108 * len(folders)


@test
def clients_notice_nothing():
    # No churner: while its sweep compacts, another sweep does not.
    load = ledger.Load(appenders=4, deliverers=2, tidiers=2, watchers=1)
    tune = "compaction_always=1,compaction_slice=4000,store_buffer=4000"
    with murder.Node(env={"MURDER_TUNE": tune}, shim=True) as node:
        load.add_users(node)
        load.start(node)
        for _ in range(3):
            assert node.sweep()["compacted_files"] > 0
        node.kill()
        load.join()
        node.power_cut("tear", ledger.seed())
        node.start()
        load.judge(node)
        node.verify()


test.run()
