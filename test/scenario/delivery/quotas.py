#!/usr/bin/env python3
"""Quotas and default folders on one node."""

import re

import murder
from migrations.import_sources import write
from murder import message, ok
from polling import until
from quota_words import FOLDERS, deliver, fill, refused, talk, usage, uses

test = murder.Tests()


def limits_hold_for_every_way_in(node):
    node.ctl("user", "set", "john", "--quota", "10K")
    imap = node.imap("john")
    fill(imap, "INBOX", [1, 2], 4000)
    assert talk(imap, "GETQUOTAROOT Sent") == [
        "* QUOTAROOT Sent INBOX", "* QUOTA INBOX (STORAGE 8 10)"]
    kind, text = imap.append("Trash", None, None, message(3, 4000))
    assert kind == "NO" and b"[OVERQUOTA]" in text[0], text
    ok(imap.select("INBOX"))
    assert "[OVERQUOTA]" in refused(imap, "COPY 1 Sent")
    answers = deliver(node, ["john", "john+Junk", "jane"], 3, 4000)
    assert answers == [452, 452, 250], answers
    assert deliver(node, ["john"], 4) == [250]  # a small one still fits

    # A folder's owner pays, whoever adds to it.
    ok(imap.setacl("Sent", "jane", "lri"))
    jane = node.imap("jane")
    ok(jane.select("INBOX"))
    for command in ("COPY", "MOVE"):
        assert "[OVERQUOTA]" in refused(
            jane, command + ' 1 "Other Users/john/Sent"')
    assert usage(node, "jane")["messages"] == 1


def a_full_user_can_delete(node):
    answer = node.ctl("user", "set", "john", "--quota", "1K")
    assert "new mail is refused" in answer["warning"], answer
    assert re.search(r"john .* full", node.ctl_text("quota", "list"))
    assert [user["name"] for user in node.ctl(
        "quota", "list", "--over", "90%")["users"]] == ["john"]
    imap = node.imap("john")
    ok(imap.select("INBOX"))
    talk(imap, "MOVE 3 Archive")
    talk(imap, "MOVE 2 Trash")
    talk(imap, "COPY 1 Trash")
    talk(imap, r"STORE 1 +FLAGS (\Deleted)")
    assert talk(imap, "STATUS INBOX (DELETED-STORAGE)") == [
        "* STATUS INBOX (DELETED-STORAGE %d)" % len(message(1, 4000))]
    ok(imap.expunge())
    ok(imap.select("Trash"))
    assert "[OVERQUOTA]" in refused(imap, "COPY 1 Trash")
    ok(imap.select("INBOX"))
    ok(imap.delete("Trash"))
    until(lambda: usage(node, "john")["messages"] == 1, "the freed quota", 120)
    assert deliver(node, ["john"], 5) == [250]


def the_default_applies_unless_overridden(node):
    node.ctl("quota", "default", "1.5 GB", "--messages", "1")
    assert node.ctl_text("quota", "default").split() == [
        "size:", "1.5", "GiB", "messages:", "1"]
    assert deliver(node, ["jane"], 6) == [452]
    node.ctl("user", "set", "jane", "--quota-messages", "none")
    assert deliver(node, ["jane"], 6) == [250]
    assert talk(node.imap("jane"), 'GETQUOTA ""') == [
        "* QUOTA INBOX (STORAGE 5 1572864)"]
    node.ctl("quota", "default", "none", "--messages", "none")
    assert talk(node.imap("jane"), "GETQUOTAROOT INBOX") == [
        "* QUOTAROOT INBOX"]
    for bad in ("5", "5X", "-1G", "", "1,5G", "99999999999T"):
        status, answer = node.try_ctl("user", "set", "john", "--quota", bad)
        assert status == 1 and "the quota" in answer["text"], (bad, answer)
    assert usage(node, "john")["limit_bytes"] == 1024


def only_administrators_set_and_see(node):
    john, jane = node.imap("john"), node.imap("jane")
    assert "[NOPERM]" in refused(john, "SETQUOTA INBOX ()")
    for name in ("john", "nobody"):  # the same, whether or not it exists
        root = '"Other Users/%s"' % name
        assert "[NONEXISTENT]" in refused(jane, "GETQUOTA " + root)
        assert talk(jane, "GETQUOTAROOT " + root) == ["* QUOTAROOT " + root]
    assert len(talk(jane, 'GETQUOTAROOT "Other Users/john/Sent"')) == 2

    node.user("root")
    node.ctl("user", "set", "root", "--admin")
    root = node.imap("root")
    [others] = re.findall(r'NAMESPACE .*?\) \(\("(.*?)"',
                          talk(root, "NAMESPACE")[0])
    name = '"%sjohn"' % others
    [line] = talk(root, "SETQUOTA %s (STORAGE 100 MESSAGE 0)" % name)
    assert line.endswith("(STORAGE 1 100 MESSAGE 2 0)"), line
    assert deliver(node, ["john"], 7) == [452]
    assert "[NONEXISTENT]" in refused(
        root, 'SETQUOTA "%sjohn/Sent" ()' % others)
    assert "[LIMIT]" in refused(
        root, "SETQUOTA %s (STORAGE 9223372036854775807)" % name)
    assert talk(root, "SETQUOTA %s ()" % name)[0].endswith(" ()")
    assert deliver(node, ["john"], 7) == [250]


@test
def a_malformed_limit_is_refused():
    with murder.Node() as node:
        node.ctl("domain", "add", "a.test")
        for words in ["500"], ["10X"], ["1M", "--messages", "abc"]:
            status, answer = node.try_ctl("quota", "domain", "a.test", *words)
            assert status == 1 and answer["error"] == "INVALID", answer
        node.ctl("quota", "domain", "a.test", "1M")


@test
def trash_is_no_way_around_the_quota():
    with murder.Node(settings=FOLDERS) as node:
        node.user("john")
        node.user("jane")
        john, jane = node.imap("john"), node.imap("jane")
        fill(jane, "INBOX", [1, 2], 4000)
        node.ctl("user", "set", "john", "--quota", "1K")
        ok(john.setacl("Trash", "jane", "lri"))
        ok(jane.select("INBOX"))
        for command in ("COPY", "MOVE"):
            assert "[OVERQUOTA]" in refused(
                jane, command + ' 1 "Other Users/john/Trash"')
        ok(jane.setacl("INBOX", "john", "lrs"))
        ok(john.select('"Other Users/jane"'))
        assert "[OVERQUOTA]" in refused(john, "COPY 1 Trash")

        # Deleting in the folder of another works, into either Trash.
        ok(jane.setacl("INBOX", "john", "lrste"))
        ok(jane.setacl("Trash", "john", "lri"))
        node.ctl("user", "set", "jane", "--quota", "1K")
        ok(john.select('"Other Users/jane"'))
        talk(john, 'COPY 1 "Other Users/jane/Trash"')
        talk(john, "MOVE 1 Trash")
        assert usage(node, "john")["messages"] == 1


@test
def quotas_limit_new_mail_only():
    with murder.Node(settings=FOLDERS) as node:
        node.user("john")
        node.user("jane")
        limits_hold_for_every_way_in(node)
        a_full_user_can_delete(node)
        the_default_applies_unless_overridden(node)
        only_administrators_set_and_see(node)
        node.verify()


@test
def import_keeps_uids_and_mail_in_spite_of_folders_and_quota():
    settings = FOLDERS + "lmtp = { bounce_over_quota = true; };"
    with murder.Node(settings=settings) as node:
        node.ctl("user", "add", "jane", "--quota", "1K",
                 stdin=murder.PASSWORD % "jane")
        imap = node.imap("jane")
        wanted = {name: "\\" + name for name in
                  ("Archive", "Drafts", "Junk", "Sent", "Trash")}
        assert uses(imap) == wanted
        assert len(ok(imap.lsub())) == 6

        top = node.folder + "/Maildir"
        write(top, "cur/1.x:2,S", message(1, 3000))
        write(top, ".Sent/dovecot-uidlist", b"3 V77 N10\n9 :2.x\n")
        write(top, ".Sent/cur/2.x:2,S", message(2, 3000))
        node.ctl("import", "--user", "jane", top)
        assert talk(imap, "STATUS Sent (MESSAGES UIDNEXT UIDVALIDITY)") == [
            "* STATUS Sent (MESSAGES 1 UIDNEXT 10 UIDVALIDITY 77)"]
        assert uses(imap) == wanted
        assert usage(node, "jane")["messages"] == 2
        assert deliver(node, ["jane"], 3) == [552]

        node.ctl("user", "add", "--no-mailbox", "cyrus", stdin="secret")
        assert node.ctl("mailbox", "list", "user.cyrus")["mailboxes"] == []
        node.verify()


test.run()
