#!/usr/bin/env python3
"""Admin commands that read mail work on a node without a replica, and while
the user is moved to another group."""

import concurrent.futures
import contextlib
import json
import os
import signal
import socket
from pathlib import Path

import cluster
import murder
from murder import message, ok
from quota_words import fill
from backups.unexpunge import content, expunge, keep, unexpunge

test = murder.Tests()


@contextlib.contextmanager
def back_and_front():
    with cluster.Cluster(1, "mail_groups = 2;" + keep("1d")) as nodes:
        front = nodes.add_frontend()
        assert front.user("john") == 1
        yield nodes[0], front


def delete_folder(node, user, count):
    """Returns what `mailbox deleted` should say of it."""
    imap = node.imap(user)
    ok(imap.create("Old"))
    fill(imap, "Old", range(count))
    ok(imap.delete("Old"))
    return count, sum(len(message(n)) for n in range(count))


def sizes(node):
    return [(item.get("messages"), item.get("octets"))
            for item in node.ctl("mailbox", "deleted")["mailboxes"]]


def import_mbox(node, count, *target):
    path = Path(node.folder, "mbox")
    path.write_bytes(b"".join(b"From a@b Wed Mar  4 12:00:00 2020\n%s\n"
                              % message(n) for n in range(count)))
    [row] = node.ctl("import", *target, str(path))["folders"]
    return row["present"], row["imported"]


@test
def deleted_mailboxes_have_sizes():
    with back_and_front() as (back, front):
        assert front.user("jane") == 2
        wanted = [delete_folder(front, user, count)
                  for count, user in enumerate(("john", "jane", "john"))]
        assert sizes(front) == sizes(back) == wanted


@test
def names_and_prefixes_may_be_typed_with_combining_accents():
    typed = "Bu\u0308cher"
    with murder.Node() as node:
        node.user("john")
        for owner in ((), ("--user", "john")):
            node.ctl("mailbox", "create", *owner, typed)
            node.ctl("message", "unexpunge", *owner, "--mailbox", typed)
            assert node.ctl("mailbox", "list", *owner, typed)["mailboxes"]
            node.ctl("mailbox", "delete", *owner, typed)
            assert node.ctl("mailbox", "deleted", *owner, typed)["mailboxes"]


@test
def an_import_into_a_mailbox_without_readers_adds_what_is_missing():
    with back_and_front() as (_, front):
        assert import_mbox(front, 1100, "news") == (0, 1100)
        assert import_mbox(front, 1102, "news") == (1100, 2)


@test
def they_work_at_every_step_of_a_move():
    def move():
        for group in (2, 1) * 8:
            back.ctl("user", "move", "john", str(group))

    def check_sizes():
        while not moves.done():
            assert sizes(front) == sizes(back) == [deleted]

    with back_and_front() as (back, front), \
            concurrent.futures.ThreadPoolExecutor() as pool:
        deleted = delete_folder(front, "john", 2)
        imap = front.imap("john")
        fill(imap, "INBOX", range(3))
        before = content(front, "INBOX")
        moves = pool.submit(move)
        checks = pool.submit(check_sizes)
        while not moves.done():
            for node in (front, back):
                expunge(imap, "INBOX")
                listed = unexpunge(node, "--list")["messages"]
                assert len({item["subject"] for item in listed}) == 3, listed
                assert unexpunge(node)["count"] == 3
        moves.result()
        checks.result()
        assert content(front, "INBOX") == before
        back.verify()


@test
def a_batch_of_an_import_follows_the_user():
    """Without murderctl, which would begin again."""
    with back_and_front() as (back, front), \
            socket.socket(socket.AF_UNIX) as sock:
        sock.connect(os.path.join(front.data, "admin.sock"))
        lines = map(json.loads, sock.makefile("rb"))
        sock.sendall(
            b'{"v":1,"cmd":"import.folder","args":{"name":"user.john"}}\n')
        assert next(lines)["progress"]["ready"]
        texts = [message(1, 100000), message(2)]
        for text in texts:
            sock.sendall(b'{"size":%d}\n%s' % (len(text), text))
        back.ctl("user", "move", "john", "2")
        sock.sendall(b'{"end":true}\n')
        assert next(lines).get("progress") == {"messages": 2}
        assert next(lines)["ok"]
        assert [item[1] for item in content(front, "INBOX")[::2]] == texts
        back.verify()


@test
def a_delayed_batch_is_dropped_if_the_importer_has_gone():
    """A second run on another node would import the same messages."""
    with back_and_front() as (back, front):
        with socket.socket(socket.AF_UNIX) as sock:
            sock.connect(os.path.join(front.data, "admin.sock"))
            sock.sendall(
                b'{"v":1,"cmd":"import.folder","args":{"name":"user.john"}}\n')
            assert b"ready" in sock.recv(4096)
            back.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, back.process.pid, os.WSTOPPED)
            # More than a batch, so that input is left before the hang-up.
            sock.sendall(b"".join(b'{"size":%d}\n%s' % (len(text), text)
                                  for text in map(message, range(150))))
        back.process.send_signal(signal.SIGCONT)
        front.await_log("command=import")
        assert ok(front.imap("john").select("INBOX")) == [b"0"]


if __name__ == "__main__":
    test.run()
