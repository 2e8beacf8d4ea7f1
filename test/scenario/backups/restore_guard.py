#!/usr/bin/env python3
"""An unfinished restore defers the users whom it has yet to bring back."""

import contextlib

import backup_site
import jmap_client
import murder
import perimeter
from backup_site import CRASHED, fails, run
from mta_client import Socketmap
from polling import until

test = murder.Tests()
FEW = 'mail_groups = 1; default_domain = "example.org";'
USERS = ("ann", "bob", "cy")


def deliver(node, name):
    """The class of the last reply."""
    address = name if "@" in name else name + "@example.org"
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@example.net", [address],
                            murder.message(1))[address][0] // 100


def messages(node, user):
    """The number of messages in INBOX; None if the login is deferred."""
    with node.imap() as imap:
        try:
            imap.login(user, murder.PASSWORD % user)
        except murder.imaplib.IMAP4.error as refusal:
            assert "[UNAVAILABLE]" in str(refusal), refusal
            return None
        return int(murder.ok(imap.select())[0])


def shared(node):
    """How ann's STATUS of cy's INBOX and of a public folder ends."""
    with node.imap("ann") as imap:
        answers = [imap.status(f'"{name}"', "(MESSAGES)")
                   for name in ("Other Users/cy", "Shared Folders/news")]
    return [status if status == "OK" else text.split()[0].decode()
            for status, [text] in answers]


def interrupt(node, point, *words):
    fails(node, "restore", *words, status=CRASHED, MURDER_CRASH_AT=point)


@contextlib.contextmanager
def saved():
    with backup_site.directory() as path, murder.Node(settings=FEW) as old:
        for user in (*USERS, "postmaster"):
            old.user(user)
            with old.imap(user) as imap:
                backup_site.append(imap, "INBOX", 0)
        old.ctl("user", "add", "--no-mailbox", "admin", stdin="old password\n")
        old.ctl("alias", "add", "team", "ann", "cy")
        old.ctl("alias", "add", "@example.com", "ann")
        old.ctl("mailbox", "create", "news")
        for name in ("news", "user.cy"):
            old.ctl("mailbox", "acl", name, "ann", "lr")
        run(old, "backup", path)
        yield old, path


@test
def a_site_without_volumes_bounces_nothing_until_it_is_back():
    new = murder.Node(settings=FEW)
    port = perimeter.listen(new, "socketmap")

    def ask(table, key):
        return Socketmap(port).ask(table, key).split()[0]

    with saved() as (_, path), new:
        new.user("postmaster")
        new.ctl("user", "add", "--no-mailbox", "admin", stdin="new password\n")
        assert (deliver(new, "cy"), deliver(new, "postmaster")) == (4, 2)

        interrupt(new, "restore_user_done:2", path)  # admin and ann
        for name in (*USERS, "team", "nobody", "cy@example.com"):
            assert deliver(new, name) == 4, name
        assert [messages(new, user) for user in USERS] == [None] * 3
        assert ask("recipients", "cy@example.org") == "TEMP"
        assert ask("aliases", "team@example.org") == "TEMP"
        assert ask("domains", "example.net") == "TEMP"
        until(lambda: "forget-restores" in new.run_ctl("status").stdout)

        interrupt(new, "restore_tree_done:2", path)
        interrupt(new, "restore_user_done:1", path)  # ann stays back
        assert [deliver(new, name) for name in (*USERS, "team", "nobody")] == [
            2, 4, 4, 4, 4]
        assert [messages(new, user) for user in USERS] == [2, None, None]
        assert shared(new) == ["[UNAVAILABLE]"] * 2
        interrupt(new, "restore_message_sent:2", path)  # cy's INBOX is staged
        assert shared(new) == ["[UNAVAILABLE]"] * 2

        run(new, "restore", path)
        assert shared(new) == ["OK"] * 2
        assert [messages(new, user) for user in (*USERS, "postmaster")] == [
            2, 1, 1, 2]
        assert [deliver(new, name) for name in ("cy", "team", "nobody")] == [
            2, 2, 5]
        assert run(new, "restore", path, "--merge")["refused"] == 0


@test
def an_abandoned_restore_serves_what_is_there_and_can_be_merged():
    with saved() as (_, path), murder.Node(settings=FEW) as new:
        interrupt(new, "restore_user_done:3", path)
        new.ctl("forget-restores", "--yes")
        assert (messages(new, "bob"), deliver(new, "cy")) == (0, 5)
        run(new, "restore", path, "--merge")
        assert [messages(new, user) for user in USERS] == [1, 1, 1]


@test
def a_user_whom_the_cluster_refuses_is_deferred_until_a_merge():
    with saved() as (_, path):
        for finish in (["restore", path, "--merge"],
                       ["forget-restores", "--yes"]):
            with murder.Node(settings=FEW) as new:
                new.ctl("user", "add", "--no-mailbox", "Cy", stdin="secret\n")
                assert "forget-restores" in fails(new, "restore", path)
                new.ctl("user", "remove", "Cy", "--yes")
                assert [deliver(new, name) for name in (
                    *USERS, "cy@example.com")] == [2, 2, 4, 4]
                assert [messages(new, user) for user in USERS] == [2, 2, None]
                until(lambda: "forget-restores" in new.run_ctl("status").stdout)
                run(new, *finish)
                assert deliver(new, "cy") == (2 if path in finish else 5)
                assert deliver(new, "nobody") == 5
                until(lambda: not new.status()["troubles"], new.diagnosis)


@test
def the_restore_of_one_user_keeps_the_others_deferred():
    with saved() as (_, path), murder.Node(settings=FEW) as new:
        run(new, "restore", path, "--user", "bob", "--with-credentials")
        assert [deliver(new, name) for name in (*USERS, "team")] == [4, 2, 4, 4]
        assert [messages(new, user) for user in USERS] == [None, 2, None]
        run(new, "restore", path, "--user", "cy", "--with-credentials")
        assert [deliver(new, name) for name in USERS] == [4, 2, 2]
        until(lambda: "forget-restores" in new.run_ctl("status").stdout)
        run(new, "restore", path, "--merge")
        assert [deliver(new, name) for name in ("ann", "nobody")] == [2, 5]
        until(lambda: not new.status()["troubles"], new.diagnosis)


@test
def list_status_and_jmap_count_no_folder_that_is_not_back():
    def counts(node):
        """Of the folders that others share with ann, in both protocols."""
        with node.imap("ann") as imap:
            murder.ok(imap.xatom("LIST", '"" "*" RETURN (STATUS (MESSAGES))'))
            listed = [line for line in imap.untagged_responses["STATUS"]
                      if line.startswith(b'"Other Users/cy"')]
        with jmap_client.Client(node.jmap_port, "ann",
                                murder.PASSWORD % "ann") as client:
            [account] = [key for key, it in client.session["accounts"].items()
                         if it["name"].startswith("cy")]
            try:
                [folder] = client.call("Mailbox/get", accountId=account)["list"]
            except jmap_client.JmapError as error:
                assert "serverUnavailable" in str(error), error
                return listed, None
        return listed, folder["totalEmails"]

    with saved() as (_, path), jmap_client.enable(
            murder.Node(settings=FEW)) as new:
        interrupt(new, "restore_message_sent:3", path)  # cy's INBOX is staged
        assert counts(new) == ([], None)
        run(new, "restore", path)
        assert counts(new) == ([b'"Other Users/cy" (MESSAGES 1)'], 1)


@test
def a_restore_in_a_living_site_defers_only_those_who_were_away():
    with saved() as (node, path):
        for words in (["--merge"], ["--user", "cy"]):
            words.append("--with-credentials")
            node.ctl("user", "remove", "cy", "--yes")
            interrupt(node, "restore_message_sent:1", path, *words)
            assert (deliver(node, "bob"), deliver(node, "cy")) == (2, 4)
            assert messages(node, "bob") and messages(node, "cy") is None
            run(node, "restore", path, *words)
            assert messages(node, "cy") == 1 and deliver(node, "nobody") == 5
            until(lambda: not node.status()["troubles"], node.diagnosis)


test.run()
