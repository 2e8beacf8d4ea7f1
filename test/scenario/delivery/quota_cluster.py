#!/usr/bin/env python3
"""Quotas and default folders with frontends, moves and migrations."""

import layouts
import murder
import odd_server
from murder import message, ok
from quota_words import (FOLDERS, WITH_FRONTEND, deliver, fill, refused, talk,
                         usage, uses)

test = murder.Tests()


@test
def a_frontend_without_mail_enforces_and_reports_across_a_move():
    with layouts.Site(WITH_FRONTEND, settings=FOLDERS) as site:
        front, back = site[0], site[1]
        group = front.user("john")
        assert len(front.status()["groups"]) == 1
        imap = front.imap("john")
        assert len(uses(imap)) == 5
        fill(imap, "INBOX", [1, 2], 4000, r"(\Deleted)")
        answer = front.ctl("user", "set", "john", "--quota", "4K")
        assert "2 messages" in answer["warning"], answer
        ok(imap.select("INBOX"))
        for target in (group % 4 + 1, group):
            assert talk(imap, "GETQUOTA INBOX") == [
                "* QUOTA INBOX (STORAGE 8 4)"]
            assert talk(imap, "STATUS INBOX (DELETED-STORAGE)") == [
                "* STATUS INBOX (DELETED-STORAGE %d)"
                % (2 * len(message(1, 4000)))]
            assert usage(front, "john") == usage(back, "john")
            assert deliver(front, ["john"], 3) == [452]
            assert "[OVERQUOTA]" in refused(imap, "COPY 1 Sent")
            back.ctl("user", "move", "john", str(target))
        ok(imap.expunge())
        assert deliver(front, ["john"], 3) == [250]
        back.verify()

        back.stop()
        status, answer = front.try_ctl("quota", "list")
        assert status == 1 and answer["users"][0]["bytes"] is None, answer


@test
def a_full_user_can_delete_from_a_folder_of_another_group():
    with murder.Node(settings=FOLDERS) as node:
        assert node.user("john") != node.user("jane")
        jane = node.imap("jane")
        fill(jane, "INBOX", [1, 2], 4000)
        ok(jane.setacl("INBOX", "john", "lrte"))
        node.ctl("user", "set", "john", "--quota", "1K")
        john = node.imap("john")
        ok(john.select('"Other Users/jane"'))
        assert "[OVERQUOTA]" in refused(john, "MOVE 1 Archive")
        talk(john, "COPY 1 Trash")
        talk(john, "MOVE 2 Trash")
        assert usage(node, "john")["messages"] == 2
        node.verify()


@test
def a_migration_brings_all_mail_and_its_special_uses():
    with odd_server.Server() as old, murder.Node(settings=FOLDERS) as node:
        old.folder(b"INBOX").add(message(1, 5000))
        old.folder(b"Gesendet").add(message(2, 5000)).attributes = b"\\Sent"
        old.folder(b"Trash").add(message(3, 5000), uid=7)
        old.register(node)
        node.user("jane")
        node.ctl("quota", "default", "1K")
        node.ctl("user", "set", "jane", "--backend", "old")
        node.ctl("migrate", "user", "jane")
        assert usage(node, "jane")["messages"] == 3
        imap = node.imap("jane")
        found = uses(imap)
        assert found["Gesendet"] == "\\Sent" and "Sent" not in found, found
        assert found["Trash"] == "\\Trash", found
        assert talk(imap, "STATUS Trash (UIDNEXT)") == [
            "* STATUS Trash (UIDNEXT 8)"]

        # A user on a backend gets folders here only with a new INBOX.
        node.ctl("user", "set", "jim", "--backend", "old")
        assert node.ctl("mailbox", "list", "user.jim")["mailboxes"] == []
        node.ctl("user", "set", "jim", "--local")
        assert len(node.ctl("mailbox", "list", "user.jim")["mailboxes"]) == 6
        node.verify()


@test
def a_removed_user_comes_back_with_the_folders_as_they_were():
    with murder.Node(settings=FOLDERS) as node:
        node.user("jane")
        imap = node.imap("jane")
        ok(imap.delete("Junk"))
        fill(imap, "Sent", [1])
        before = uses(imap)
        node.ctl("user", "remove", "jane")
        node.ctl("mailbox", "undelete", "user.jane", "--with-credentials")
        node.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        assert uses(node.imap("jane")) == before
        assert usage(node, "jane")["messages"] == 1


test.run()
