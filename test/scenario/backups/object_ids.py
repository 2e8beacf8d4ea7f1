#!/usr/bin/env python3
"""An id that clients keep never passes to another object."""

import os
import re
import shutil

import cluster
import murder
from damage import ONE_GROUP
from murder import ok
from polling import until

test = murder.Tests()

FOLDERS = [f"Folder{number}" for number in range(9, 0, -1)]


def create(node, names):
    with node.imap("ann") as imap:
        for name in names:
            ok(imap.create(name))


def ids(node, names):
    with node.imap("ann") as imap:
        return {re.search(rb"MAILBOXID \((\S+?)\)",
                          ok(imap.status(name, "(MAILBOXID)"))[0])[1]
                for name in names}


def backed_up(node):
    node.user("ann")
    create(node, FOLDERS)
    path = os.path.join(node.folder, "backup")
    node.ctl("backup", path)
    return path, ids(node, ["INBOX", *FOLDERS])


def check_restores(path, issued):
    for options in [], [], ["--merge"]:
        with murder.Node() as new:
            if options:
                new.user("bob")
            new.ctl("restore", path, *options)
            create(new, ["Later"])
            found = ids(new, ["INBOX", "Later", *FOLDERS])
            assert not found & issued, found & issued
            issued = issued | found


@test
def a_restore_gives_no_id_to_another_folder():
    with murder.Node() as old:
        check_restores(*backed_up(old))


@test
def two_recoveries_of_one_copy_issue_different_ids():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        left = nodes[0]
        nodes.user("ann")
        nodes.settle()
        for node in nodes:
            node.stop()
        copy = os.path.join(left.folder, "copy")
        shutil.copytree(left.data, copy)
        issued = set()
        for name in "One", "Two":
            shutil.rmtree(left.data)
            shutil.copytree(copy, left.data)
            left.start(init=False)
            until(lambda: left.try_ctl("recover", "--yes")[0] == 0,
                  left.diagnosis, interval=0.5)
            create(left, [name])
            issued |= ids(left, [name])
            left.stop()
        assert len(issued) == 2


if __name__ == "__main__":
    test.run()
