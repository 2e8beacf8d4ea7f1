#!/usr/bin/env python3
"""murderctl import keeps the UIDs and the UIDVALIDITY of a Maildir."""

import concurrent.futures
import fcntl
import json
import os
import re
import subprocess
import threading

import cluster
import murder
from admin_client import Admin
from migrations.import_sources import write
from murder import message, ok
from polling import until

test = murder.Tests()


def maildir(node, uidlist, numbers, name="Maildir"):
    """Message n is in the file 15833232nn.x."""
    top = os.path.join(node.folder, name)
    write(top, "dovecot-uidlist", uidlist)
    for n in numbers:
        time = 1583323200 + n
        os.utime(write(top, "cur/%d.x:2,S" % time, message(n)), (time, time))
    return top


def lines(*pairs):
    return b"".join(b"%d W9 :%d.x\n" % (uid, 1583323200 + n)
                    for uid, n in pairs)


def run(node, *words):
    """The row of the first folder."""
    return node.ctl("import", "--user", "jane", *words)["folders"][0]


def shown(node, name="INBOX"):
    """(UIDVALIDITY, UIDNEXT, {UID: n of message(n)})"""
    imap = node.imap("jane")
    ok(imap.select(name, readonly=True))
    numbers = [int(imap.response(code)[1][0])
               for code in ("UIDVALIDITY", "UIDNEXT")]
    known = {message(n): n for n in range(401)}
    rows = ok(imap.uid("FETCH", "1:*", "(BODY.PEEK[])"))
    imap.logout()
    return (*numbers,
            {int(re.search(rb"UID (\d+)", row[0])[1]): known[row[1]]
             for row in rows if isinstance(row, tuple)})


@test
def a_second_run_adds_new_mail_under_its_uids():
    with murder.Node() as node:
        node.user("jane")
        head = b"3 V77 N2 G0123\n"
        top = maildir(node, head + lines((3, 1), (9, 2), (12, 99)), (1, 2))
        assert run(node, "--dry-run", top)["uids_kept"]
        assert shown(node)[0] != 77
        assert run(node, top)["imported"] == 2
        assert shown(node) == (77, 13, {3: 1, 9: 2})
        maildir(node, head + lines((3, 1), (9, 2), (20, 3)), (3, 4))
        row = run(node, top)
        assert (row["imported"], row["present"]) == (2, 2), row
        assert shown(node) == (77, 22, {3: 1, 9: 2, 20: 3, 21: 4})
        row = run(node, top)
        assert (row["imported"], row["uid_conflicts"]) == (0, 0), row
        node.verify()


@test
def a_client_of_the_old_server_learns_what_has_changed():
    with murder.Node() as node:
        node.user("jane")
        run(node, maildir(node, b"3 V77 N11\n" + lines((3, 1)), (1,)))
        imap = node.imap("jane")
        ok(imap.xatom("ENABLE", "QRESYNC"))
        ok(imap.select("INBOX (QRESYNC (77 500000 1:10))"))
        assert imap.response("VANISHED")[1] == [b"(EARLIER) 1:2,4:10"]
        changed, = imap.response("FETCH")[1]
        assert b"UID 3" in changed and b"\\Seen" in changed, changed


@test
def untidy_lists_keep_what_is_certain():
    listed = lines((4, 1), (6, 2))
    cases = {
        "crlf": ((b"3 V77 N9\n" + listed).replace(b"\n", b"\r\n"),
                 {4: 1, 6: 2, 9: 3}),
        "version1": (b"1 77 9\n4 1583323201.x:2,\n6 1583323202.x\n",
                     {4: 1, 6: 2, 9: 3}),
        "unordered": (b"3 N1 V77\n" + lines((6, 2), (4, 1), (5, 3)),
                      {4: 1, 5: 3, 6: 2}),
        "repeated": (b"3 V77 N9\n" + listed + b"\njunk\n" + listed,
                     {4: 1, 6: 2, 9: 3}),
        "file_twice": (b"3 V77 N9\n" + listed + lines((7, 1)),
                       {6: 2, 7: 1, 9: 3}),
        "uid_twice": (b"3 V77 N9\n" + listed + lines((6, 3)),
                      {4: 1, 9: 2, 10: 3}),
        "zero": (b"3 V77 N9\n" + listed + lines((0, 3)), {4: 1, 6: 2, 9: 3}),
        "cut": (b"3 V77 N2\n" + listed + b"8 :15833", {4: 1, 6: 2, 9: 3}),
    }
    with murder.Node() as node:
        node.user("jane")
        for name, (uidlist, wanted) in cases.items():
            top = maildir(node, uidlist, (1, 2, 3), name)
            for count in 3, 0:
                row = run(node, "--folder", name, top)
                assert row["imported"] == count, (name, row)
            got = shown(node, name)
            assert got == (77, max(wanted) + 1, wanted), (name, got)
        for name, head in (("none", b""), ("zeros", b"3 V0 N9\n"),
                           ("later", b"4 V77 N9\n"),
                           ("full", b"3 V77 N4294967295\n")):
            top = maildir(node, head + listed, (1, 2), name)
            assert not run(node, "--folder", name, top)["uids_kept"]
            assert shown(node, name)[1:] == (3, {1: 1, 2: 2})
        node.verify()


@test
def a_used_mailbox_gets_new_uids_and_says_so():
    with murder.Node() as node:
        node.user("jane")
        ok(node.imap("jane").append("INBOX", None, None, message(9)))
        before = shown(node)[0]
        row = run(node, maildir(node, b"3 V77 N9\n" + lines((5, 1)), (1,)))
        assert row["uids_lost"] == "the mailbox has been used", row
        assert shown(node) == (before, 3, {1: 9, 2: 1})


@test
def a_uid_that_was_given_out_here_is_reported():
    with murder.Node() as node:
        node.user("jane")
        head = b"3 V77 N6\n" + lines((5, 1))
        top = maildir(node, head, (1,))
        run(node, top)
        ok(node.imap("jane").append("INBOX", None, None, message(9)))
        maildir(node, head + lines((6, 2), (7, 3)), (2, 3))
        row = run(node, top)
        assert (row["renumbered"], row["uid_conflicts"]) == (1, 1), row
        assert shown(node) == (77, 9, {5: 1, 6: 9, 7: 3, 8: 2})


@test
def a_deleted_folder_does_not_return_with_its_uidvalidity():
    with murder.Node() as node:
        node.user("jane")
        imap = node.imap("jane")
        top = maildir(node, b"3 V4294967295 N6\n" + lines((5, 1)), (1,))
        for options, kept in (((), True), ((), False),
                              (("--reuse-uidvalidity",), True)):
            row = run(node, "--folder", "A", *options, top)
            assert row["uids_kept"] == kept, row
            assert (shown(node, "A")[0] == 2**32 - 1) == kept
            ok(imap.delete("A"))
        node.verify()


@test
def a_frontend_keeps_uids_in_a_group_of_three():
    with cluster.Cluster(3) as nodes:
        front = nodes.new_node()
        token = nodes[0].ctl("token", "create", front.name, "--roles",
                             "frontend")["token"]
        front.start(init=False)
        front.ctl("join", token)
        nodes.user("jane")
        top = os.path.join(front.folder, "Maildir")
        for first, end in (0, 450), (450, 550):
            for n in range(first, end):
                write(top, "cur/%d.x:2," % (1583323200 + n),
                      message(n, 3000000 if n == 120 else 0))
            pairs = [(3 * n + 1, n) for n in range(end)]
            write(top, "dovecot-uidlist", b"3 V77 N1\n" + lines(*pairs))
            assert run(front, top)["imported"] == end - first
        imap = nodes[1].imap("jane")
        ok(imap.select())
        assert ok(imap.uid("SEARCH", "ALL"))[0].split() == [
            b"%d" % uid for uid, _ in pairs]
        assert ok(imap.uid("FETCH", "361", "BODY[]"))[0][1] == message(
            120, 3000000)
        for i in range(3):
            nodes[i].verify()


def begin_by_hand(node):
    """An import that has sent one message with the UID 2, and waits."""
    admin = Admin(node, 120)
    answer = admin.ask("import.folder", user="jane", folder="INBOX", path=[],
                       uids={
                           "validity": 77,
                           "next": 3
                       })
    assert answer["progress"]["uid_min"] == 1
    admin.send(b'{"size":%d,"uid":2}\n%s' % (len(message(7)), message(7)))
    return admin


@test
def mail_that_arrives_during_the_import_is_kept():
    with murder.Node() as node:
        node.user("jane")
        with begin_by_hand(node) as admin:
            assert node.ctl("status")["migrations"]["imports"] == 1
            ok(node.imap("jane").append("INBOX", None, None, message(9)))
            assert shown(node)[2] == {1: 9}
            admin.send(b'{"end":true}\n')
            while "progress" in (answer := admin.answer()):
                pass
            assert answer["ok"], answer
        until(lambda: shown(node) == (77, 4, {2: 7, 3: 9}))
        node.verify()


@test
def an_interrupted_folder_begins_again():
    with murder.Node() as node:
        node.user("jane")
        begin_by_hand(node).close()
        until(lambda: node.status()["migrations"]["imports"] == 0)
        with begin_by_hand(node):
            node.kill()
        node.start()
        run(node, maildir(node, b"3 V77 N6\n" + lines((5, 1)), (1,)))
        assert shown(node) == (77, 6, {5: 1})
        node.verify()


@test
def an_abandoned_import_is_trouble_until_it_is_aborted():
    if not murder.has_faults():
        return
    with murder.Node() as node:
        node.user("jane")
        with begin_by_hand(node):
            node.kill()
        node.start({"MURDER_TUNE": "no_progress_ms=300"})
        ok(node.imap("jane").append("INBOX", None, None, message(9)))
        until(lambda: "import into user.jane" in node.ctl_text("status"))
        node.ctl("migrate", "abort", "user.jane")
        until(lambda: not node.status()["troubles"])
        assert shown(node)[2] == {1: 9}


def import_across_a_move(node, top, group):
    """murderctl stands still at its first warning, since the pipe is full."""
    def count():
        return int(ok(imap.select("INBOX", readonly=True))[-1])

    imap = node.imap("jane")
    before = count()
    out, into = os.pipe()
    os.write(into, b"\n" * fcntl.fcntl(into, fcntl.F_GETPIPE_SZ))
    with subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--data", node.data,
             "--json", "import", "--user", "jane", top],
            stdout=subprocess.PIPE, stderr=into) as ctl, open(out) as errors:
        os.close(into)
        until(lambda: count() > before)
        node.ctl("user", "move", "jane", str(group))
        warnings = errors.read().strip()
        answer = json.load(ctl.stdout)
    assert ctl.returncode == 0 and warnings.count("empty") == 1, warnings
    row = answer["folders"][0]
    assert (row["present"], row["why"]) == (before, {"empty": 1}), row
    assert before + row["imported"] == count() == 399, row
    return row


@test
def an_import_goes_on_when_the_user_moves():
    for keeps in (True, False):
        with murder.Node(settings="mail_groups = 2;") as node:
            group = node.user("jane")
            head = b"3 V77 N2\n"
            numbers = range(1, 401)
            if keeps:
                run(node, maildir(node, head + lines((2, 1)), (1,)))
            else:
                ok(node.imap("jane").append("INBOX", None, None, message(1)))
            top = maildir(node, head + lines(*((2 * n, n) for n in numbers)),
                          numbers)
            write(top, "cur/%d.x:2,S" % (1583323200 + 350), b"")
            assert import_across_a_move(node, top, 3 - group)[
                "uids_kept"] == keeps
            assert list(shown(node)[2].items()) == [
                (2 * n if keeps else n - (n > 350), n)
                for n in numbers if n != 350]
            node.verify()


@test
def imports_go_on_at_every_step_of_a_move():
    """On a node with the mail, and on one that has no replica."""
    def import_again(node):
        while not done.is_set():
            assert run(node, top)["present"] == 2

    with cluster.Cluster(1, settings="mail_groups = 2;") as nodes:
        front = nodes.new_node()
        token = nodes[0].ctl("token", "create", "n2", "--roles", "frontend")
        front.start(init=False).ctl("join", token["token"])
        front.await_port(front.imap_port)
        group = nodes[0].user("jane")
        top = maildir(front, b"3 V77 N2\n" + lines((3, 1), (9, 2)), (1, 2))
        run(nodes[0], top)
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            jobs = [pool.submit(import_again, node) for node in nodes.nodes]
            try:
                for _ in range(20):
                    group = 3 - group
                    nodes[0].ctl("user", "move", "jane", str(group))
            finally:
                done.set()
        for job in jobs:
            job.result()
        assert shown(front) == (77, 10, {3: 1, 9: 2})


if __name__ == "__main__":
    test.run()
