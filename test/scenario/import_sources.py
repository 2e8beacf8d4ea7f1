#!/usr/bin/env python3
"""murderctl import --user: packed and untidy sources, and repeated runs."""

import gzip
import lzma
import os
import shutil
import tarfile

import cluster
import murder
from murder import message, ok

test = murder.Tests()


def write(top, name, data):
    path = os.path.join(top, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as out:
        out.write(data)
    return path


def run(node, *words, status=0):
    """({folder: (imported, present)}, standard error)"""
    got, answer = node.try_ctl("import", "--user", "jane", *words)
    assert got == status, answer
    return ({row["folder"]: (row["imported"], row["present"])
             for row in answer["folders"]}, answer["stderr"])


def home(node):
    top = os.path.join(node.folder, "home")
    first = write(top, "Maildir/cur/1583323200.a:2,S", message(1))
    os.link(first, first + "F")
    write(top, "Maildir/.Büro/new/1583323201.a", gzip.compress(message(2)))
    write(top, "Maildir/.x^2/cur/1583323202.a:2,", lzma.compress(message(3)))
    write(top, "Maildir/cur/.DS_Store", b"\0\0\0\1Bud1")
    write(top, "Maildir/subscriptions", b"V\t2\n\nx^2\n")
    os.symlink("..", os.path.join(top, "Maildir", "loop"))
    return top


@test
def an_archive_gives_what_its_directory_gives():
    counts = {"INBOX": 2, "Büro": 1, "x^2": 1}
    with murder.Node() as node:
        node.user("jane")
        top = home(node)
        packed = shutil.make_archive(top, "gztar", node.folder, "home")
        new = {name: (n, 0) for name, n in counts.items()}
        assert run(node, "--dry-run", top)[0] == new
        assert len(node.ctl("mailbox", "list")["mailboxes"]) == 1
        assert run(node, packed)[0] == new
        assert run(node, top)[0] == {name: (0, n) for name, n in counts.items()}
        listed = ok(node.imap("jane").lsub())
        assert len(listed) == 1 and b"x^2" in listed[0], listed


@test
def a_damaged_archive_is_reported():
    with murder.Node() as node:
        node.user("jane")
        for i in range(3):
            write(node.folder, "mail/%d.eml" % i, message(i))
        whole = shutil.make_archive(node.folder + "/a", "tar", node.folder,
                                    "mail")
        with tarfile.open(whole) as tar, open(whole, "rb") as file:
            last, data = tar.getmembers()[-1], file.read()
        flipped = bytearray(gzip.compress(data, 0))
        flipped[flipped.index(b"line of message")] ^= 1
        for damaged, wanted in ((flipped, (0, 0)),
                                (data[:last.offset], (2, 0)),
                                (data[:last.offset_data + 9], (0, 2))):
            path = write(node.folder, "damaged", damaged)
            folders, errors = run(node, path, status=1)
            assert folders == {"INBOX": wanted} and path in errors, errors
        assert run(node, whole)[0] == {"INBOX": (1, 2)}


@test
def a_frontend_adds_only_what_is_missing():
    entry = b"From a@b Wed Mar  4 12:00:00 2020\n%s\n"
    with cluster.Cluster(1) as nodes:
        front = nodes.new_node()
        token = nodes[0].ctl("token", "create", front.name, "--roles",
                             "frontend")["token"]
        front.start(init=False)
        front.ctl("join", token)
        front.user("jane")
        text = b"".join(entry % message(i) for i in range(600))
        path = write(front.folder, "mail/Sent", text)
        write(front.folder, "mail/Drafts", b"")
        top = os.path.dirname(path)
        assert run(front, top)[0] == {"INBOX": (0, 0), "Drafts": (0, 0),
                                      "Sent": (600, 0)}
        write(front.folder, "mail/Sent", text + entry % message(0))
        assert run(front, top)[0]["Sent"] == (1, 600)
        assert run(nodes[0], "--folder", "Sent", path)[0] == {"Sent": (0, 601)}


if __name__ == "__main__":
    test.run()
