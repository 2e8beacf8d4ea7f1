#!/usr/bin/env python3
"""Users are shown, disabled, renamed and removed; domains are separate;
administrators manage both over IMAP."""

import re

import cluster
import murder
from login_client import Client, await_events
from murder import PASSWORD
from polling import until
from terminal import at_terminal
from users_site import (Session, add_administrator, add_users, counts, deliver,
                        refused)

test = murder.Tests()


def notes(node):
    return node.ctl_text("log", "dump").count("LOGINS_NOTE")


def last_login(node, user):
    return node.ctl("user", "show", user)["last_login"]


@test
def show_has_the_size_and_many_logins_cost_one_write():
    with murder.Node() as node:
        add_users(node, "jane", "bob")
        deliver(node, 1, "jane")
        shown = node.ctl("user", "show", "JANE")
        assert (shown["name"], shown["messages"], shown["last_login"],
                shown["nodes"]) == ("jane", 1, None, ["n1"])
        size = Session(node, "jane").text("STATUS INBOX (SIZE)")
        assert "SIZE %d)" % shown["bytes"] in size
        until(lambda: last_login(node, "jane"))
        for _ in range(5):
            Session(node, "jane")
        Session(node, "bob")
        until(lambda: last_login(node, "bob"))
        assert notes(node) == 2
        assert node.ctl_text("log", "dump").count('"users":["jane"]') == 1
        assert re.search(r"last login: +20\d\d-",
                         node.ctl_text("user", "show", "jane"))
        refused(node, "does not exist", "user", "show", "nobody")


@test
def disabling_and_renaming_end_sessions_on_every_node():
    with cluster.Cluster(3) as nodes:
        nodes.user("jane")
        sessions = [Session(node, "jane") for node in nodes.nodes]
        nodes[1].ctl("user", "set", "jane", "--disable")
        for session in sessions:
            assert "the account was disabled" in session.rest(60)
        assert Client(nodes[2]).login("jane", PASSWORD % "jane")[:2] == "NO"
        refused(nodes[0], "not both", "user", "set", "jane", "--disable",
                "--enable")
        assert deliver(nodes[0], 1, "jane") == [550]
        nodes[2].ctl("user", "set", "jane", "--enable")
        assert deliver(nodes[0], 1, "jane") == [250]

        sessions = [Session(node, "jane") for node in nodes.nodes]
        nodes[2].ctl("user", "rename", "jane", "kim")
        for session in sessions:
            assert "the user was renamed" in session.rest(60)
        for node in nodes.nodes:
            assert node.ctl("user", "show", "kim")["messages"] == 1
            assert Session(node, "kim", PASSWORD % "jane").count() == 1
            node.verify()


@test
def all_that_a_user_has_follows_a_rename():
    new = "jane.doe@example.org"
    with murder.Node() as node:
        add_users(node, "bob")
        bob = Session(node, "bob")
        bob.ok("CREATE Notes")
        bob.ok("SETACL Notes JANE lr")
        add_users(node, "jane", "janet")
        jane = Session(node, "jane")
        for command in ("CREATE Sent (USE (\\Sent))", "CREATE Old",
                        "SUBSCRIBE Sent", "SETACL Sent bob lr",
                        "SETACL Sent anonymous p",
                        'SUBSCRIBE "Other Users/bob/Notes"'):
            jane.ok(command)
        bob.ok('SUBSCRIBE "Other Users/jane/Sent"')
        deliver(node, 1, "jane", "jane+Sent", "jane+Old")
        for command in ("SELECT INBOX", "STORE 1 +FLAGS (\\Seen)", "UNSELECT",
                        "DELETE Old"):
            jane.ok(command)
        status = "STATUS INBOX (UIDVALIDITY UIDNEXT UNSEEN MAILBOXID)"
        before = jane.text(status)
        node.ctl("alias", "add", "info", "jane")
        node.ctl("acl-group", "add", "staff", "jane")
        node.ctl("user", "set", "jane", "--proxy")

        refused(node, "already has the new name", "user", "rename", "jane",
                "Janet")
        refused(node, "contains '/'", "user", "rename", "jane", "a/b")
        node.ctl("user", "rename", "jane", new, "--keep-address")

        jane = Session(node, new, PASSWORD % "jane")
        assert jane.text(status) == before
        assert "\\Sent" in jane.text('LIST "" Sent')
        assert "Sent" in jane.names(command="LSUB")
        assert "Other Users/%s/Sent" % new in bob.names(command="LSUB")
        assert bob.count("Other Users/%s/Sent" % new) == 1
        assert bob.text("GETACL Notes").endswith(" %s lr" % new)
        shown = node.ctl("user", "show", new)
        assert (shown["aliases"], shown["acl_groups"], shown["proxy"],
                shown["former_name"]) == (["info", "jane"], ["staff"], True,
                                          "jane")
        assert deliver(node, 2, "jane@example.net") == [250]
        assert jane.count() == 2
        node.ctl("mailbox", "undelete", "--user", new, "Old")
        assert jane.count("Old") == 1

        node.user("jane")
        assert Session(node, "jane").names() == ["INBOX"]
        node.ctl("user", "rename", "janet", "Janet")
        node.verify()


@test
def a_rename_takes_nothing_from_a_removed_user():
    with murder.Node() as node:
        add_users(node, "bob", "kim", "lee", "tom")
        bob = Session(node, "bob")
        for command in ("CREATE Plans", "SETACL Plans lee lr", "DELETE Plans"):
            bob.ok(command)
        for name in ("lee", "tom"):
            node.ctl("user", "remove", name)
        node.user("tom")
        node.ctl("user", "rename", "tom", "thomas")
        deleted = node.ctl_text("mailbox", "deleted")
        assert "user.tom" in deleted and "thomas" not in deleted, deleted

        node.ctl("user", "rename", "kim", "lee")
        node.ctl("mailbox", "undelete", "--user", "bob", "Plans")
        assert "lee" not in bob.text("GETACL Plans")
        node.verify()


@test
def a_new_name_does_not_take_the_mail_of_others_unnoticed():
    with murder.Node(settings='default_domain = "a.org";') as node:
        add_users(node, "jane", "kim")
        add_administrator(node, "root")
        root = Session(node, "root")
        node.ctl("alias", "add", "info@a.org", "jane")
        root.no("CREATE user/info", "an alias has this name")
        root.no("RENAME user/kim user/Info", "an alias has this name")
        root.ok("RENAME user/jane user/info")
        assert "an alias has the same name" not in str(
            node.ctl("user", "rename", "info", "jane"))
        assert "an alias has the same name" in node.ctl(
            "user", "add", "info", stdin="secret")["warning"]

        node.ctl("domain", "add", "b.org")
        assert "in every domain" in node.ctl(
            "user", "rename", "kim", "lee", "--keep-address")["warning"]

        address = "127.0.0.1:%d" % murder.free_port()
        node.ctl("backend", "add", "old", "--imap", address, "--lmtp", address,
                 "--tls", "none", "--default", stdin="secret")
        node.ctl("user", "set", "far", "--backend", "old")
        for command in ("CREATE user/far", "CREATE user/unknown",
                        "RENAME user/lee user/unknown"):
            root.no(command, "foreign backend")
        assert "default backend" in node.ctl("user", "rename", "lee",
                                             "max")["warning"]


@test
def remove_asks_at_a_terminal():
    with murder.Node() as node:
        add_users(node, "jane", "bob")
        deliver(node, 1, "jane")
        assert at_terminal(node, "\n", "user", "remove", "jane")[0] == 1
        assert counts(node, "jane") == [1]
        status, shown = at_terminal(node, "y\n", "user", "remove", "jane")
        assert status == 0 and "Remove user jane with 1 message (" in shown
        assert at_terminal(node, "", "user", "remove", "bob", "--yes")[0] == 0
        assert node.ctl("user", "list")["users"] == []


@test
def an_added_domain_is_separate_unless_rights_are_granted():
    with murder.Node(settings="acl.share_across_domains = true;") as node:
        add_users(node, "ann@a.org", "bob@a.org", "eve@b.org", "bob")
        ann, bob, eve, bare = (Session(node, user) for user in (
            "ann@a.org", "bob@a.org", "eve@b.org", "bob"))
        ann.ok("SETACL INBOX anyone lr")
        eve.ok("SETACL INBOX anyone lr")
        assert "Other Users/ann@a.org" in eve.names()
        assert "Other Users/eve@b.org" in ann.names()
        node.user("carl")
        assert deliver(node, 1, "carl@a.org") == [250]

        node.ctl("domain", "add", "A.org")
        assert eve.names() == ann.names() == ["INBOX"]
        eve.no('SELECT "Other Users/ann@a.org"', "NONEXISTENT")
        assert bob.names() == ["INBOX", "Other Users/ann"]
        assert bare.names() == ["INBOX", "Other Users/eve@b.org"]
        assert deliver(node, 2, "carl@a.org", "carl@b.org") == [550, 250]
        assert "the user is in another domain" in node.ctl_text(
            "explain", "eve@b.org", "user/ann@a.org")

        ann.ok("SETACL INBOX eve@b.org lr")
        assert eve.count("Other Users/ann@a.org") == 0
        ann.ok("SETACL INBOX bob i")
        assert bob.rights("Other Users/ann") == "lri"
        bare.no('MYRIGHTS "Other Users/ann@a.org"')

        refused(node, "already exists", "domain", "add", "a.org")
        assert "still has users" in node.ctl("domain", "remove",
                                             "a.org")["warning"]
        assert "Other Users/eve@b.org" in ann.names()


@test
def an_administrator_manages_mailboxes_but_does_not_read_them():
    with murder.Node() as node:
        add_users(node, "jane", "bob@a.org")
        add_administrator(node, "root")
        root = Session(node, "root")
        assert root.text("NAMESPACE") == (
            '* NAMESPACE NIL (("user/" "/")) (("" "/"))')
        for name in ("user/jane/Lists", "user/bob/Sent@a.org", "news",
                     "user/kim"):
            root.ok("CREATE " + name)
        assert root.names() == [
            "news", "user/bob/Sent@a.org", "user/bob@a.org", "user/jane",
            "user/jane/Lists", "user/kim"]
        assert root.names("user/%") == ["user/bob@a.org", "user/jane",
                                        "user/kim"]
        assert root.names("%") == ["news", "user"]
        assert "\\HasChildren" in root.text('LIST "" user/bob@a.org')
        root.no("SELECT user/jane", "NOPERM")
        root.ok("SETACL user/jane root lr")
        root.ok("EXAMINE user/jane")

        assert Client(node).login("kim", "x").startswith("NO")
        root.no("CREATE user/KIM", "ALREADYEXISTS")
        root.no("CREATE user/anyone", "reserved")
        root.no("RENAME user/kim user/jane", "ALREADYEXISTS")
        root.ok("RENAME user/kim user/lee@a.org")
        assert deliver(node, 1, "lee@a.org", "kim") == [250, 550]
        root.ok("DELETE user/lee@a.org")
        refused(node, "does not exist", "user", "show", "lee@a.org")
        await_events(node, 1, event="user_remove", user="lee@a.org", by="root")

        node.ctl("user", "set", "root", "--no-admin")
        assert root.names() == ["user/jane"]
        root.no("CREATE user/max")
        root.no("DELETE user/jane/Lists")
        node.verify()


@test
def an_administrator_with_an_inbox_keeps_it():
    for settings in ("", "namespace = { altnamespace = false; };"):
        with murder.Node(settings=settings) as node:
            add_users(node, "jane", "boss")
            node.ctl("user", "set", "boss", "--admin")
            boss = Session(node, "boss")
            boss.ok("CREATE user/jane/Lists")
            assert boss.names() == ["INBOX"]
            assert boss.names("user/j*") == ["user/jane", "user/jane/Lists"]
            boss.no("DELETE INBOX", "CANNOT")
            boss.no("DELETE user/boss", "CANNOT")
            boss.ok("RENAME user/jane user/kim")
            assert node.ctl("user", "show", "kim")["mailboxes"] == 2


@test
def the_administrator_of_a_domain_stays_inside_it():
    with murder.Node() as node:
        add_users(node, "ann@a.org", "eve@b.org", "root@a.org", "bare")
        node.ctl("user", "set", "root@a.org", "--admin")
        refused(node, "domain add", "domain", "grant", "a.org", "ann@a.org")
        node.ctl("domain", "add", "a.org")
        add_administrator(node, "boss@a.org", "a.org")
        password = PASSWORD % "boss@a.org"
        boss = Session(node, "boss@a.org")
        boss.ok("CREATE news")
        boss.ok("SETACL news anyone lr")
        boss.ok("CREATE user/kim")
        assert boss.names() == ["news", "user/ann", "user/kim", "user/root"]
        assert "Shared Folders/news" in Session(node, "ann@a.org").names()
        node.ctl("user", "show", "kim@a.org")
        for command in ("GETACL user/eve@b.org", "CREATE user/max@b.org",
                        "CREATE news@b.org", "DELETE user/eve@b.org",
                        "RENAME user/kim user/kim@b.org", "DELETE user/root",
                        "RENAME user/root user/x", "GETACL user/bare"):
            boss.no(command)
        for target in ("eve@b.org", "root@a.org", "bare"):
            assert Client(node).login(target + "*boss@a.org",
                                      password).startswith("NO")
        node.ctl("user", "set", "bare", "--proxy")
        assert Client(node).login("boss@a.org*bare",
                                  PASSWORD % "bare").startswith("NO")
        acting = Session(node, "ann@a.org*boss@a.org", password)
        node.ctl("domain", "revoke", "a.org", "boss@a.org")
        assert "revoked" in acting.rest(60)
        boss.no("GETACL user/ann")
        node.verify()


@test
def the_administrator_of_a_domain_leaves_privileged_accounts_alone():
    with murder.Node() as node:
        node.ctl("domain", "add", "a.org")
        add_users(node, "ann@a.org", "boss@a.org", "root@a.org", "mta@a.org",
                  "peer@a.org")
        node.ctl("user", "set", "root@a.org", "--admin")
        node.ctl("user", "set", "mta@a.org", "--proxy")
        for name in ("boss@a.org", "peer@a.org"):
            node.ctl("domain", "grant", "a.org", name)
        boss = Session(node, "boss@a.org")
        boss.ok("CREATE Mine")
        commands = ("GETACL user/%s", "SETACL user/%s boss@a.org lr",
                    "SETACL user/%s/Keys boss@a.org lr", "CREATE user/%s/New",
                    'SETMETADATA user/%s (/shared/comment "x")',
                    "GETMETADATA user/%s /shared/comment",
                    "SETQUOTA user/%s (STORAGE 1000)",
                    "SUBSCRIBE user/%s/Keys", "DELETE user/%s/Old",
                    "RENAME user/%s/Keys Taken", "RENAME Mine user/%s/Given")
        for name in ("root", "mta", "peer", "ann"):
            owner = Session(node, name + "@a.org")
            owner.ok("CREATE Keys")
            owner.ok("CREATE Old")
            listed = boss.names("user/%s*" % name)
            assert len(listed) == (3 if name == "ann" else 1), listed
            boss.ok("GETQUOTA user/" + name)
            for command in commands:
                (boss.ok if name == "ann" else boss.no)(command % name)
        boss.no("SETQUOTA INBOX (STORAGE 1000)")
        boss.no("CREATE user/Root+bank", "an address of an administrator")
        boss.ok("CREATE user/ann+bank")
        boss.no("RENAME user/ann+bank user/mta+bank")
        shown = node.ctl("explain", "boss@a.org", "a.org!user.root")
        assert shown["mailbox"]["rights"] == "", shown


@test
def the_administrator_of_the_default_domain_takes_no_name_in_others():
    with murder.Node(settings='default_domain = "a.org";') as node:
        node.ctl("domain", "add", "a.org")
        add_users(node, "ann", "eve@b.org")
        node.ctl("alias", "add", "@b.org", "eve@b.org")
        add_administrator(node, "boss", "a.org")
        boss = Session(node, "boss")
        for command in "CREATE user/sales", "RENAME user/ann user/info":
            boss.no(command, "with its domain")
            boss.ok(command + "@a.org")
        for number, name in enumerate(("sales", "info")):
            deliver(node, number, name + "@b.org")
        assert counts(node, "eve@b.org") == [2]


@test
def an_application_password_has_no_power_of_an_administrator():
    with murder.Node() as node:
        for domain in ("a.org", "b.org"):
            node.ctl("domain", "add", domain)
        add_users(node, "root@a.org", "boss@a.org", "ann@a.org", "eve@b.org")
        node.ctl("user", "set", "root@a.org", "--admin")
        for domain in ("a.org", "b.org"):
            node.ctl("domain", "grant", domain, "boss@a.org")
        ann = Session(node, "ann@a.org")
        for name in ("root@a.org", "boss@a.org"):
            phone = Session(node, name, node.ctl_text(
                "app-password", "add", name, "phone").split()[0])
            desk = Session(node, name)
            assert phone.names("user/*") == []
            phone.ok("NOTIFY SET (subtree user (MailboxName))")
            ann.ok("CREATE Secret")
            for command in ('GETACL "~/ann"', 'SETACL "~/ann" %s l' % name,
                            'SETQUOTA "~/ann" (STORAGE 1000)',
                            'SETMETADATA "~/ann" (/shared/comment "x")',
                            'DELETE "~/ann/Secret"', 'CREATE "~/kim"',
                            'RENAME "~/kim" "~/lee"', 'DELETE "~/lee"',
                            "SETACL INBOX eve@b.org lr"):
                command = command.replace("~", "Other Users")
                phone.no(command)
                assert "Secret" not in str(phone.untagged)
                desk.ok(command)
            phone.no('SETMETADATA "" (/shared/comment "x")')
            phone.ok("CREATE Own")
            phone.ok("SETACL Own ann@a.org lr")


@test
def a_sender_chooses_no_outgoing_or_shared_folder():
    with murder.Node() as node:
        add_users(node, "jane", "bob")
        node.ctl("alias", "add", "info", "jane")
        jane = Session(node, "jane")
        closed = ("Sent", "Sent/2026", "Old/DRAFTS", "Out", "Out/2026", "Team",
                  "Staff", "Public", "INBOX.Drafts")
        opened = ("Lists", "Junk", "Trash", "Archive", "Sentences", "Denied")
        jane.ok("CREATE Out (USE (\\Drafts))")
        for folder in closed + opened:
            if folder != "Out":
                jane.ok("CREATE " + folder)
        for entry in ("Team bob lr", "Staff group:staff lr", "Public anyone lr",
                      "Denied -bob lr"):
            jane.ok("SETACL " + entry)
        addresses = ["jane+" + folder for folder in closed + opened]
        addresses += ["JANE+Sent.2026", "jane+INBOX/Sent", "info+Sent"]
        for number, address in enumerate(addresses):
            assert deliver(node, number, address) == [250]
        assert [f for f in closed + opened if jane.count(f)] == list(opened)
        assert jane.count() == len(addresses) - len(opened)
        for number, folder in enumerate(("Sent", "Team"), 100):
            jane.ok("SETACL %s anyone p" % folder)
            deliver(node, number, "jane+" + folder)
            assert jane.count(folder) == 1


test.run()
