#!/usr/bin/env python3
"""The domain acme.com is no part of the shared folder acme, nor is the domain
user.bob.org a part of the user bob."""

import contextlib
import tempfile

import murder
from backup_site import run
from imap_client import Imap

test = murder.Tests()

ANN, EVE = "ann@acme.com", "eve@user.bob.org"
INBOXES = ["acme.com!user.ann", "user.bob.org!user.eve"]


@contextlib.contextmanager
def site():
    with murder.Node(settings="mail_groups = 2;") as node:
        for name in "acme", "acme.a", "acme.news":
            node.ctl("mailbox", "create", name)
            node.ctl("mailbox", "acl", name, "bob", "lrswipkxtea")
        for user in "bob", ANN, EVE:
            node.user(user)
            Imap(node.imap_port, user).append("INBOX", b"To: a\r\n\r\nb\r\n")
        yield node


def names(node):
    return {one["name"] for one in node.ctl("mailbox", "list")["mailboxes"]}


@test
def moving_renaming_and_removing_leave_the_domain_alone():
    with site() as node:
        group = node.ctl("mailbox", "list", "user.bob")["mailboxes"][0]["group"]
        node.ctl("user", "move", "bob", str(3 - group))
        node.ctl("mailbox", "rename", "acme", "new")
        node.ctl("user", "remove", "bob")
        assert names(node).issuperset(INBOXES)
        node.verify()


@test
def an_export_has_only_the_users_mail():
    with site() as node, tempfile.TemporaryDirectory() as path:
        answer = run(node, "export", "--user", "bob", path + "/e")
        assert answer["messages"] == 1


@test
def a_backup_has_each_mailbox_once():
    with site() as node, tempfile.TemporaryDirectory() as path:
        for name in "acme.a", "acme":
            node.ctl("mailbox", "delete", name)
        answer = run(node, "backup", path + "/b")
        node.ctl("mailbox", "delete", "acme.news")
        run(node, "restore", path + "/b", "--mailbox", "acme.news",
            "--with-credentials")
        assert answer["messages"] == 3


@test
def a_folder_is_renamed_into_the_domain():
    with site() as node:
        node.ctl("mailbox", "rename", "acme", "acme.com!acme")
        assert "acme.com!acme.news" in names(node)
        node.verify()


@test
def a_mailbox_of_the_domain_is_restored():
    with site() as node, tempfile.TemporaryDirectory() as path:
        node.ctl("mailbox", "create", "acme.com!news")
        run(node, "backup", path + "/b")
        node.ctl("mailbox", "delete", "acme.com!news")
        run(node, "restore", path + "/b", "--mailbox", "acme.com!news",
            "--with-credentials")
        assert "acme.com!news" in names(node)


@test
def subscriptions_in_the_domain_are_listed():
    with site() as node:
        for inbox in INBOXES:
            node.ctl("mailbox", "acl", inbox, "bob", "lr")
        imap = Imap(node.imap_port, "bob")
        imap.ok("CREATE A")
        for name in ("A", "Shared Folders/acme/a", "Other Users/" + ANN,
                     "Other Users/" + EVE):
            imap.ok('SUBSCRIBE "%s"' % name)
        assert ANN in imap.text('LSUB "" %/%')
        assert EVE in imap.text('LSUB "" "Other Users/*"')


if __name__ == "__main__":
    test.run()
