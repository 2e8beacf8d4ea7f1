#!/usr/bin/env python3
"""Undelete and restore bring back a whole account, to the same person."""

import contextlib
import json

import backup_site as site
import murder
from backup_site import fails, run
from line_clients import listening, uidls, write_maildir
from murder import PASSWORD
from polling import until
from users_site import Session, add_users, counts, deliver, refused

test = murder.Tests()
needs_faults = test if murder.has_faults() else lambda function: function

ANN = "ann@example.org"
BOB = "bob@example.org"
ANNS = "example.org!user.ann"
BOBS = "example.org!user.bob"


@contextlib.contextmanager
def started(*users, **options):
    """A node with these users, and a path for a backup."""
    with site.directory() as path, listening(murder.Node(
            settings="mail_groups = 1;", **options)) as node:
        add_users(node, *users)
        yield node, path


def do(node, user, *commands):
    session = Session(node, user)
    return [session.text(command) for command in commands]


def acl(node, mailbox):
    return node.ctl("mailbox", "acl", mailbox)["acl"]


def deleted(node, *words):
    return [row["name"] for row in
            node.ctl("mailbox", "deleted", *words)["mailboxes"]]


def furnish(node):
    """Gives ann some of everything."""
    node.ctl("alias", "add", "sales@example.org", ANN)
    node.ctl("acl-group", "add", "staff", ANN)
    node.ctl("sieve", "put", ANN, "rules", "-", "--activate",
             stdin="#" + "x" * 100000 + "\nkeep;")
    node.ctl("user", "set", ANN, "--quota", "5M")
    assert deliver(node, 1, ANN, BOB) == [250, 250]
    do(node, BOB, "CREATE Open", "SETACL Open anyone lr",
       "SETACL Open -%s r" % ANN, "SETACL INBOX %s lrs" % ANN)
    do(node, ANN, "CREATE Pay", "SUBSCRIBE Pay", "SETACL Pay group:staff l",
       "SETACL Pay %s lr" % BOB, 'SETMETADATA "" (/private/comment "a")',
       'SETMETADATA Pay (/private/comment "b")',
       'SETMETADATA "Other Users/bob" (/private/comment "c")',
       'SELECT "Other Users/bob"', r"STORE 1 +FLAGS (\Seen)")
    node.ctl("user", "set", ANN, "--proxy")


def belongings(node):
    shown = node.ctl("user", "show", ANN)
    shown.pop("last_login", None)
    return [shown, node.ctl("sieve", "list", ANN), node.ctl("alias", "list"),
            node.ctl("acl-group", "list"),
            [acl(node, name) for name in (BOBS, BOBS + ".Open", ANNS + ".Pay")],
            do(node, ANN, 'LSUB "" *', "GETQUOTAROOT INBOX",
               'STATUS "Other Users/bob" (UNSEEN)',
               *('GETMETADATA "%s" /private/comment' % name
                 for name in ("", "Pay", "Other Users/bob")))]


def bring_back(node, path, way):
    """ann, in one of the two ways. Returns what could not return."""
    if way == "undelete":
        status, done = node.try_ctl("mailbox", "undelete", ANNS,
                                    "--with-credentials")
        assert status == done["incomplete"] == bool(done["not_restored"]), done
        return done["not_restored"]
    job = site.start(node, "restore", path, "--user", ANN, "--with-credentials")
    losses = json.loads(job.communicate()[0])["not_restored"]
    assert job.returncode == bool(losses), (job.returncode, losses)
    return losses


@test
def a_removed_user_gets_everything_back():
    with started(ANN, BOB) as (node, path):
        furnish(node)
        before = belongings(node)
        run(node, "backup", path)
        for way in ("undelete", "restore"):
            node.ctl("user", "remove", ANN)
            if way == "restore":
                node.ctl("mailbox", "purge", "--all")
            node.verify()
            assert bring_back(node, path, way) == []
            assert belongings(node) == before, (way, belongings(node), before)
            node.verify()


@test
def users_who_share_folders_return_in_any_order():
    with started(ANN, BOB) as (node, _):
        furnish(node)
        before = belongings(node)
        for inboxes in ((ANNS, BOBS), (BOBS, ANNS)):
            for user in (ANN, BOB):
                node.ctl("user", "remove", user)
            for inbox in inboxes:
                node.ctl("mailbox", "undelete", inbox, "--with-credentials")
            assert belongings(node) == before
        node.verify()


@test
def an_undelete_returns_the_password_on_request():
    with started("ann") as (node, _):
        node.ctl("user", "set", "ann", "--admin")
        for options in (("--with-credentials",), ()):
            node.ctl("user", "remove", "ann")
            done = node.ctl("mailbox", "undelete", "user.ann", *options)
            assert done["account"] == {
                "enabled": True, "dormant": not options,
                "password": bool(options), "administrator": bool(options)}


def take_names(node, path):
    """Removes ann, and gives her alias and her group to bob."""
    furnish(node)
    node.ctl("alias", "add", "both@example.org", ANN, BOB)
    node.ctl("backup", str(path))
    do(node, BOB, "DELETEACL INBOX " + ANN)
    node.ctl("user", "remove", ANN)
    node.ctl("alias", "add", "sales@example.org", BOB)
    node.ctl("acl-group", "add", "staff", BOB)


def check_taken_names(node, path, way):
    losses = "\n".join(bring_back(node, path, way))
    for name in ("alias sales@", "group staff", "group:staff"):
        assert name in losses, (way, losses)
    assert deliver(node, 2, "sales@example.org") == [250]
    assert deliver(node, 3, "both@example.org") == [250]
    assert counts(node, ANN, BOB) == [2, 3]
    assert set(acl(node, ANNS + ".Pay")) == {ANN, BOB}


@test
def what_others_have_taken_is_reported():
    for way in ("undelete", "restore"):
        with started(ANN, BOB) as (node, path):
            take_names(node, path)
            check_taken_names(node, path, way)
            assert set(acl(node, BOBS)) == {BOB}


@test
def what_sieve_remembers_is_undeleted():
    with started("ann") as (node, _):
        node.ctl("sieve", "put", "ann", "once", "-", "--activate", stdin=(
            'require "duplicate"; if duplicate :uniqueid "a" { discard; }'))
        assert deliver(node, 1, "ann") == [250]
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        assert deliver(node, 2, "ann") == [250]
        assert counts(node, "ann") == [1]
        node.verify()


@test
def a_denial_reaches_folders_made_while_the_user_was_removed():
    with started(ANN, BOB) as (node, _):
        furnish(node)
        node.ctl("user", "remove", ANN)
        until(lambda: "-" + ANN not in acl(node, BOBS + ".Open"))
        do(node, BOB, "CREATE Open/A/B")
        node.ctl("mailbox", "undelete", ANNS, "--with-credentials")
        for name in (".Open.A", ".Open.A.B"):
            assert acl(node, BOBS + name).get("-" + ANN) == "r", name
        node.verify()


@test
def a_denial_in_a_deleted_folder_follows_a_rename_in_any_spelling():
    with started("bob") as (node, _):
        do(node, "bob", "CREATE Open", "SETACL Open anyone lr",
           "SETACL Open -ANN r")
        add_users(node, "ann")
        do(node, "bob", "DELETE Open")
        node.ctl("user", "rename", "ann", "anna")
        node.ctl("mailbox", "undelete", "user.bob.Open")
        assert acl(node, "user.bob.Open").get("-anna") == "r"


@test
def so_it_does_outside_ascii_and_through_a_removal():
    with started("bob") as (node, _):
        for name in ("A", "B"):
            do(node, "bob", "CREATE " + name, "SETACL %s anyone lr" % name,
               "SETACL %s {5+}\r\n-ÄNN r" % name)
        add_users(node, "änn")
        do(node, "bob", "DELETE A")
        node.ctl("user", "remove", "änn")
        node.ctl("mailbox", "undelete", "user.änn")
        node.ctl("user", "rename", "änn", "anna")
        node.ctl("mailbox", "undelete", "user.bob.A")
        denied = [acl(node, "user.bob." + name).get("-anna") for name in "AB"]
        assert denied == ["r", "r"], denied
        node.verify()


@test
def a_restored_denial_waits_for_its_removed_user():
    with started(ANN, BOB) as (node, path):
        furnish(node)
        run(node, "backup", path)
        do(node, BOB, "DELETE Open")
        node.ctl("user", "remove", ANN)
        add_users(node, ANN)
        run(node, "restore", path, "--user", BOB, "--with-credentials")
        node.ctl("user", "rename", ANN, "anna@example.org")
        node.ctl("mailbox", "undelete", ANNS, "--with-credentials")
        assert Session(node, ANN).rights("Other Users/bob/Open") == "l"
        node.verify()


@test
def a_restore_into_another_account_does_not_share_its_folders():
    with started("ann", "bob", "eve") as (node, path):
        do(node, "ann", "SETACL INBOX eve lr", "CREATE Pay")
        do(node, "bob", "CREATE Pay")
        assert deliver(node, 1, "ann") == [250]
        run(node, "backup", path)
        run(node, "restore", path, "--user", "ann", "--into", "bob")
        assert counts(node, "bob") == [1]
        for name in ("user.bob", "user.bob.Pay"):
            assert set(acl(node, name)) == {"bob"}, name


def borrow_the_name(node):
    """bob is called ann for a while, and purges his deleted folders."""
    node.ctl("user", "rename", "bob", "ann")
    assert deleted(node, "--user", "ann") == ["user.ann.His"]
    refused(node, "earlier user", "mailbox", "undelete", "user.ann.Hers")
    refused(node, "earlier user", "mailbox", "purge", "--user", "ann", "Hers")
    node.ctl("user", "rename", "ann", "carl")
    assert node.ctl("mailbox", "purge", "--user", "carl", "--all")[
        "purged"] == ["user.carl.His"]


def remove_ann(node):
    do(node, "bob", "CREATE His", "DELETE His")
    do(node, "ann", "CREATE Hers")
    assert deliver(node, 1, "ann", "ann+Hers") == [250, 250]
    do(node, "ann", "SETACL Hers bob lrswia")
    node.ctl("user", "remove", "ann")


@test
def deleted_mail_stays_with_its_owner():
    with started("ann", "bob") as (node, _):
        remove_ann(node)
        borrow_the_name(node)
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        assert Session(node, "ann").count("Hers") == 1
        assert set(acl(node, "user.ann.Hers")) == {"ann", "carl"}
        node.verify()


def check_restored_acl(node, path):
    """The backup is from share_pay."""
    do(node, "ann", "DELETE Pay")
    node.ctl("user", "remove", "bob")
    node.ctl("user", "rename", "eve", "eva")
    node.ctl("user", "rename", "kim", "eve")
    add_users(node, "bob", "kim")
    [loss] = run(node, "restore", path, "--user", "ann",
                 "--with-credentials")["not_restored"]
    assert "rights of Bob" in loss
    assert set(acl(node, "user.ann.Pay")) == {"ann", "eve", "-eva", "anyone"}
    assert "--into" in fails(node, "restore", path, "--user", "bob")
    assert counts(node, "bob") == [0]
    assert "--user bob" not in str(node.status())  # as an unfinished restore


def share_pay(node, path):
    do(node, "ann", "CREATE Pay", "SETACL Pay Bob lr", "SETACL Pay kim lr",
       "SETACL Pay anyone l", "SETACL Pay -eve l")
    add_users(node, "bob", "kim", "eve")
    assert deliver(node, 1, "bob") == [250]
    node.ctl("backup", str(path))


@test
def a_restore_admits_no_namesake():
    with started("ann") as (node, path):
        share_pay(node, path)
        check_restored_acl(node, path)
        run(node, "restore", path, "--user", "bob", "--into", "robert",
            "--with-credentials")
        assert Session(node, "robert", PASSWORD % "bob").count() == 1
        assert "robert" in acl(node, "user.ann.Pay")
        run(node, "restore", path, "--user", "bob", "--into", "bob")
        assert counts(node, "bob") == [1]
        node.verify()


@test
def nor_in_a_restored_cluster():
    with started("ann") as (old, path), started() as (new, _):
        share_pay(old, path)
        run(new, "restore", path)
        check_restored_acl(new, path)


def check_interrupted_restore(node, path):
    fails(node, "restore", path, "--user", ANN, "--with-credentials",
          status=site.CRASHED, MURDER_CRASH_AT="restore_account_added:1")
    assert bring_back(node, path, "restore") == []


@needs_faults
def an_interrupted_restore_of_an_account_is_continued():
    with started(ANN, BOB) as (node, path):
        furnish(node)
        before = belongings(node)
        run(node, "backup", path)
        node.ctl("user", "remove", ANN)
        check_interrupted_restore(node, path)
        assert belongings(node) == before


def import_uidls(node, path):
    """Leaves ann the UIDs 2 and 4 of 5, and a backup. Returns their UIDLs."""
    write_maildir(path.parent / "Maildir", 5)
    node.ctl("import", "--user", "ann", str(path.parent / "Maildir"))
    site.expunge(node.imap("ann"), "INBOX", "1,3,5")
    node.ctl("backup", str(path))
    return ["saved", "000000040000004d"]


def check_a_new_inbox(node):
    """Its messages have the UIDs and the age of those with carried UIDLs."""
    do(node, "ann", "RENAME INBOX Old", "SELECT Old", "COPY 1:* INBOX")
    found = uidls(node.pop3_port, "ann")
    assert found and all("." in uidl for uidl in found), found


@test
def a_uidl_stays_with_its_message():
    with started("ann") as (node, path):
        carried = import_uidls(node, path)
        for _ in range(2):
            node.ctl("user", "remove", "ann")
            node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
            assert uidls(node.pop3_port, "ann") == carried
        assert "UNSEEN 0" in do(node, "ann", "STATUS INBOX (UNSEEN)")[0]
        assert deliver(node, 9, "ann") == [250]
        assert "." in uidls(node.pop3_port, "ann")[2]
        check_a_new_inbox(node)
        node.ctl("mailbox", "delete", "user.ann")
        run(node, "restore", path, "--user", "ann")
        assert uidls(node.pop3_port, "ann") == carried
        node.verify()


if __name__ == "__main__":
    test.run()
