#!/usr/bin/env python3
"""murderctl import: mail as particular programs leave it on disk."""

import imaplib
import os
import plistlib
import time

import murder
from migrations.import_sources import run, stored, write
from murder import message, ok

test = murder.Tests()

FROM = b"From a@b Wed Mar  4 12:00:00 2020\n"
NOON = 1583323200


def tree(node, name, files):
    top = os.path.join(node.folder, name)
    for path, data in files.items():
        write(top, path, data)
    return top


def emlx(number, flags=0):
    text = message(number).replace(b"\r\n", b"\n")
    return b"%-10d\n" % len(text) + text + plistlib.dumps(
        {"date-received": NOON + number, "flags": 1 << 33 | flags})


@test
def apple_mail_keeps_its_folders_flags_and_dates():
    data = "0A1B2C3D-1111-2222-3333-444455556666/Data/"
    with murder.Node() as node:
        node.user("jane")
        top = tree(node, "account", {
            "INBOX.mbox/Info.plist": plistlib.dumps({}),
            "INBOX.mbox/" + data + "Messages/7.emlx": emlx(1, 0x101),
            "INBOX.mbox/" + data + "4/1/Messages/14000.emlx": emlx(2, 0x14),
            "A.mbox/B.mbox/" + data + "Messages/8.emlx": emlx(3),
            "Old.imapmbox/Messages/9.emlx": emlx(4)})
        assert run(node, top)[0] == {"INBOX": (2, 0), "A/B": (1, 0),
                                     "Old": (1, 0)}
        assert stored(node, "INBOX") == [("\\Seen $Forwarded", message(1)),
                                         ("\\Answered \\Flagged", message(2))]
        imap = node.imap("jane")
        ok(imap.select("Old"))
        date = imaplib.Internaldate2tuple(
            ok(imap.fetch("1", "INTERNALDATE"))[0])
        assert time.mktime(date) == NOON + 4, date
        tree(node, "account/Old.imapmbox", {
            "Messages/10.partial.emlx": emlx(5),
            "Attachments/10/2/forwarded.eml": message(6),
            "Messages/11.emlx": emlx(7)[:150]})
        folders, errors = run(node, top, status=1)
        assert folders == {"INBOX": (0, 2), "A/B": (0, 1), "Old": (0, 1)}
        assert "10.partial.emlx: its attachments" in errors, errors
        assert "11.emlx: it is truncated" in errors, errors


@test
def a_maildir_of_thunderbird_has_its_flags_in_the_header():
    status = b"X-Mozilla-Status: %04x\r\nX-Mozilla-Keys: %s   \r\n"
    with murder.Node() as node:
        node.user("jane")
        files = {
            "Inbox.msf": b"// <!-- <mdb:mork:z v=\"1.4\"/> -->\n",
            "Inbox/cur/1": FROM + status % (1, b"$label1") + message(1),
            "Inbox/cur/2.eml": status % (4, b"") + message(2)}
        top = tree(node, "profile", files)
        run(node, top)
        assert stored(node, "INBOX") == [("\\Seen $label1", message(1)),
                                         ("\\Flagged", message(2))]
        write(top, "Inbox/cur/2.eml", status % (5, b"") + message(2))
        assert run(node, top)[0] == {"INBOX": (0, 2)}


@test
def courier_keeps_its_keywords():
    with murder.Node() as node:
        node.user("jane")
        files = {"cur/%d.a:2," % i: message(i) for i in range(1, 5)}
        for name, data in ((":list", b"work\nlater\n\n1.a:1 9\n2.a:0\n4.a:0\n"),
                           (".5994180.2.a", b"stale\n"), ("2.a", b"fresh\n"),
                           (".5994180.3.a", b"older\n"),
                           (".5994181.3.a", b"newer\n"), ("4.a", b"")):
            files["courierimapkeywords/" + name] = data
        answer = node.ctl("import", "--user", "jane", tree(node, "m", files))
        assert answer["skipped"] == 0, answer
        assert [flags for flags, _ in stored(node, "INBOX")] == [
            "later", "fresh", "newer", ""]


@test
def a_message_above_the_limit_is_named_and_the_rest_imported():
    with murder.Node(settings='message_max = "100K";') as node:
        node.user("jane")
        top = tree(node, "m", {"cur/%d.a:2," % i: message(i, size)
                               for i, size in enumerate((0, 200000, 0))})
        folders, errors = run(node, top, status=1)
        assert folders == {"INBOX": (2, 0)}
        assert "1.a" in errors and "message_max" in errors, errors


@test
def mail_in_a_hidden_file_of_a_maildir_is_named():
    with murder.Node() as node:
        node.user("jane")
        top = tree(node, "m", {"cur/1.a:2,": message(1),
                               "cur/.2.a:2,": message(2)})
        answer = node.try_ctl("import", "--user", "jane", top)[1]
        assert answer["skipped"] == 1 and ".2.a" in answer["stderr"], answer
        assert stored(node, "INBOX") == [("", message(1))]


@test
def an_mh_folder_keeps_its_order_and_flags():
    with murder.Node() as node:
        node.user("jane")
        files = {str(i): message(i) for i in (10, 9, 3, 2)}
        files[",4"] = message(4)
        files[".mh_sequences"] = (b"cur: 2\nunseen: 3-8\n 10\nflagged: 9-99\n"
                                  b"replied: 1 2 x\n")
        top = tree(node, "mh", files)
        os.utime(top + "/10", (NOON, NOON))
        run(node, top)
        assert stored(node, "INBOX") == [
            ("\\Answered \\Seen", message(2)), ("", message(3)),
            ("\\Flagged \\Seen", message(9)), ("\\Flagged", message(10))]


@test
def names_of_mbsync_and_of_windows_give_order_and_flags():
    names = ("1683323209.1_2.h,U=9:2,S", "1683323208.1_1.h,U=10_2,F",
             "1683323207.h,U=11\uf0222,R", "1683323206.h,U=12\uf03a2,D",
             "1583323200.mx_2,S=120")
    with murder.Node() as node:
        node.user("jane")
        run(node, tree(node, "m", {"cur/" + name: message(i)
                                   for i, name in enumerate(names)}))
        flags = ("\\Seen", "\\Flagged", "\\Answered", "\\Draft", "")
        assert stored(node, "INBOX") == [(one, message(i))
                                         for i, one in enumerate(flags)]


@test
def file_dates_order_a_maildir_and_their_loss_is_noticed():
    names = ["cur/%d.R%d.host:2," % (NOON, 99 - i) for i in range(10)]
    with murder.Node() as node:
        node.user("jane")
        top = tree(node, "m", {name: message(i)
                               for i, name in enumerate(names)})
        assert "cp -a" in run(node, "--dry-run", top)[1]
        for i, name in enumerate(names):
            os.utime(os.path.join(top, name), (NOON - 99 + i,) * 2)
        assert run(node, top)[1] == ""
        assert stored(node, "INBOX") == [("", message(i)) for i in range(10)]


@test
def messages_that_begin_with_a_from_line_are_no_folders():
    with murder.Node() as node:
        node.user("jane")
        files = {"ham/%05d.7c53.txt" % i: FROM + message(i) for i in range(3)}
        files.update({"saved/Re " + chr(ord("a") + i): FROM + message(i)
                      for i in range(20)})
        files.update({"boxes/" + name: FROM + message(1)
                      for name in ("Sent", "Tax 2020")})
        assert run(node, tree(node, "m", files))[0] == {
            "INBOX": (0, 0), "ham": (3, 0), "saved": (20, 0),
            "boxes/Sent": (1, 0), "boxes/Tax 2020": (1, 0)}


@test
def an_mbox_without_its_first_line_is_noticed():
    text = message(1) + b"\n" + FROM + message(2)
    with murder.Node() as node:
        node.user("jane")
        path = write(node.folder, "mbox", FROM[2:] + text)
        folders, errors = run(node, path, status=1)
        assert folders == {"INBOX": (0, 0)} and "first line" in errors, errors
        write(node.folder, "mbox", text)
        assert "contains others" in run(node, "--dry-run", path)[1]
        write(node.folder, "mbox", b"From -\n" + text)
        assert run(node, path) == ({"INBOX": (2, 0)}, "")


@test
def settings_and_indexes_are_passed_over_and_other_stores_named():
    with murder.Node() as node:
        node.user("jane")
        top = tree(node, "m", {
            "Inbox": FROM + message(1), "Inbox.cmeta": b"CLMD\0",
            "Inbox.toc": b"\0\1", "User Settings/Filters.json": b"{}"})
        assert run(node, top) == ({"INBOX": (1, 0)}, "")
        tree(node, "m", {"storage/m.1": b"2 M1e C6b2f2b87\n\1\2N 00\n",
                         "old.pst": b"!BDN\0\0"})
        errors = run(node, top, status=1)[1]
        assert "doveadm backup" in errors and "readpst" in errors, errors


@test
def a_user_does_not_get_the_mail_of_the_whole_site():
    with murder.Node() as node:
        node.user("jane")
        top = tree(node, "vmail", {
            "example.org/jane/Maildir/cur/1.a:2,": message(1),
            "example.org/jane/mail/Old": FROM + message(2),
            "example.com/john/Maildir/cur/1.a:2,": message(3)})
        folders, errors = run(node, top, status=1)
        assert folders == {"INBOX": (0, 0)}, folders
        assert top + "/example.org/jane," in errors, errors
        for words, count in (((top + "/example.org",), 2),
                             (("--folder", "All", top), 3)):
            folders = run(node, *words)[0]
            assert sum(new for new, _ in folders.values()) == count, folders


if __name__ == "__main__":
    test.run()
