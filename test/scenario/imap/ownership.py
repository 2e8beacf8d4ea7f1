#!/usr/bin/env python3
"""What sharing does not give away: special use, new folders, the server."""

import re
import subprocess
from pathlib import Path

import jmap_client
import jmap_site
import murder
import sieve_site
from users_site import Session, add_administrator, add_users, deliver

test = murder.Tests()

JANE = "Other Users/jane"


def uses(session: Session) -> dict[str, str]:
    return {
        name: use
        for use, name in re.findall(
            r'\\(Sent|Junk|Trash)[^)]*\) "." "?([^"\n]*)',
            session.text('LIST "" *'))
    }


def shared(session: Session) -> list[str]:
    return [name[len(JANE) + 1:] for name in session.names(JANE + "/*")]


def share_inbox(node: murder.Node) -> tuple[Session, Session]:
    add_users(node, "jane", "bob")
    jane = Session(node, "jane")
    jane.ok("SETACL INBOX bob lrsikx")
    return jane, Session(node, "bob")


@test
def special_use_belongs_to_the_owner() -> None:
    with sieve_site.new_node(
            'special_use = { sent = ["Sent", "Sent Messages"]; '
            'junk = "Bulk/Spam"; };') as node:
        jane, bob = share_inbox(node)
        jane.ok("CREATE Bin (USE (\\Trash))")
        for name in ("Sent", '"Sent Messages"', "Bulk/Spam", "Out"):
            jane.ok(f"CREATE {name}")
        for name in ("Sent", "Bin"):
            jane.ok(f"SETACL {name} bob lrsik")
        assert uses(jane) == {"Bin": "Trash", "Bulk/Spam": "Junk",
                              "Sent": "Sent", "Sent Messages": "Sent"}
        assert shared(bob) == ["Bin", "Sent"] and uses(bob) == {}
        assert bob.text('LIST (SPECIAL-USE) "" *') == ""
        bob.no(f'CREATE "{JANE}/Bin/Mine" (USE (\\Drafts))', "USEATTR")
        sieve_site.put(node, "bob", f'if specialuse_exists "{JANE}/Bin" '
                                    '"\\\\Trash" { discard; }')
        sieve_site.put(node, "jane", 'fileinto :specialuse "\\\\Junk" "Out";')
        deliver(node, 1, "jane@example.org", "bob@example.org")
        assert (jane.count("Bulk/Spam"), bob.count()) == (1, 1)
        assert "\\Sent" in jane.text("GETMETADATA Sent /private/specialuse")
        jane.no("SETMETADATA Sent (/private/specialuse NIL)", "another folder")
        jane.ok('SETMETADATA Out (/private/specialuse "\\\\Sent")')
        assert sorted(uses(jane)) == ["Bin", "Bulk/Spam", "Out"]


@test
def new_folders_are_private() -> None:
    with sieve_site.new_node() as node:
        jane, bob = share_inbox(node)
        for command in ("CREATE Pay/2026", "CREATE INBOX/Open", "CREATE Team",
                        "SETACL Team bob lrk", "CREATE Team/a/b", "DELETE Pay",
                        "CREATE Old", "RENAME Old Team/c/d"):
            jane.ok(command)
        node.ctl("mailbox", "create", "user.jane.Made")
        sieve_site.put(node, "jane", 'fileinto :create "Team/Filed";')
        deliver(node, 1, "jane@example.org")
        assert jane.count("Team/Filed") == 1
        mbox = Path(node.folder, "mbox")
        mbox.write_bytes(b"From a Thu Jan  1 00:00:00 2026\nSubject: a\n\nb\n")
        node.ctl("import", "user.jane.Team.Imported", str(mbox))
        assert shared(bob) == ["INBOX/Open", "Team", "Team/a/b"]
        bob.no(f'CREATE "{JANE}/Sent"')
        bob.no(f'RENAME "{JANE}/Pay" "{JANE}/Team/Pay"')
        bob.ok(f'CREATE "{JANE}/Team/e/f"')
        bob.ok(f'CREATE "{JANE}/Team/e/g"')
        node.verify()


@test
def a_deputy_creates_folders_beside_inbox() -> None:
    with sieve_site.new_node('special_use.junk = "Bulk/Spam";'
                             'default_folders.archive = "Attic";') as node:
        jane, bob = share_inbox(node)
        for command in ("CREATE Pay/2026", "DELETE Pay", "DELETE Attic",
                        "CREATE Mine", "CREATE INBOX/Open"):
            jane.ok(command)
        for name in ("Pay", "Pay/2027", "Mine", "Mine/x", "trash", "Drafts/x",
                     "Sent Items", "Bulk", "Attic"):
            bob.no(f'CREATE "{JANE}/{name}"')
            bob.no(f'RENAME "{JANE}/INBOX/Open" "{JANE}/{name}"')
        bob.no(f'RENAME "{JANE}/Pay" "{JANE}/Taken"')
        for name in "New", "Trips/Oslo", "Trips/Rome":
            bob.ok(f'CREATE "{JANE}/{name}"')
        bob.ok(f'RENAME "{JANE}/INBOX/Open" "{JANE}/Open"')
        made = ["New", "Open", "Trips", "Trips/Oslo", "Trips/Rome"]
        assert shared(bob) == made and set(made) < set(jane.names())
        assert bob.rights(JANE + "/New") == bob.rights(JANE)
        jane.ok("SETACL INBOX bob lrsix")
        bob.no(f'CREATE "{JANE}/More"')
        node.verify()


@test
def a_deputy_creates_one_by_jmap() -> None:
    with jmap_client.enable(murder.Node()) as node:
        jane, _ = share_inbox(node)
        bob = jmap_site.User(node, "bob", is_new=False)
        bob.at = bob.accounts()["jane"]
        assert bob.session["accounts"][bob.at]["accountCapabilities"][
            "urn:ietf:params:jmap:mail"]["mayCreateTopLevelMailbox"]
        assert bob.create("Mailbox", name="Sent Items") == "forbidden"
        made = bob.create("Mailbox", name="New")
        assert bob.get("Mailbox", made)["parentId"] is None
        assert "New" in jane.names()


@test
def the_upgrade_names_an_inbox_with_a_deputy() -> None:
    def check() -> str:
        node.stop()
        done = subprocess.run(
            [*node.program, "--config", node.config, "--check"],
            capture_output=True, text=True, check=True)
        node.start()
        return done.stdout + done.stderr

    if not murder.has_faults():
        return
    with murder.Node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.user("kim")
        assert "the right k" not in check()
        share_inbox(node)
        assert "user.jane is the first INBOX" in check()


@test
def side_effects_in_a_public_tree_grant_nothing() -> None:
    with murder.Node(settings="mail_groups = 1;") as node:
        jane, bob = share_inbox(node)
        jane.ok("CREATE Pay")
        assert "empty" in node.ctl("mailbox", "create", "news")["warning"]
        assert bob.names("Shared Folders/*") == []
        node.ctl("mailbox", "acl", "news", "anyone", "lrs")
        node.ctl("mailbox", "rename", "user.jane.Pay", "news.board.pay")
        mbox = Path(node.folder, "mbox")
        mbox.write_bytes(b"From a Thu Jan  1 00:00:00 2026\nSubject: a\n\nb\n")
        done = node.run_ctl("import", "news.old.minutes", str(mbox))
        assert done.returncode == 0, done
        assert bob.names("Shared Folders/*") == ["Shared Folders/news"]
        assert "empty" in node.ctl("mailbox", "create", "lists.a.b")["warning"]
        for name in "lists", "lists.a", "lists.a.b":
            assert node.ctl("mailbox", "acl", name)["acl"] == {}
        node.ctl("mailbox", "acl", "lists.a.b", "anyone", "lrs")
        assert "warning" not in node.ctl("mailbox", "create", "lists.a.b.c")
        assert "empty" in node.ctl("mailbox", "create", "lists.d.e")["warning"]
        lists = "Shared Folders/lists"
        assert bob.names(lists + "*") == [lists + "/a/b", lists + "/a/b/c"]
        assert lists in bob.names("Shared Folders/%")
        bob.no(f'SELECT "{lists}"')
        bob.ok(f'SELECT "{lists}/a/b"')
        node.verify()


@test
def parents_in_the_trees_of_others_stay_missing() -> None:
    with sieve_site.new_node("sieve.create_folders = true;") as node, \
            murder.Node() as restored:
        jane, bob = share_inbox(node)
        jane.ok("CREATE Team")
        node.ctl("mailbox", "create", "news")
        news = "Shared Folders/news"
        for number, (name, top) in enumerate((
                ("news", news), ("user.jane.Team", JANE + "/Team")), 1):
            node.ctl("mailbox", "acl", name, "bob", "lrsikx")
            for folder in "a/b", "a/c":
                bob.ok(f'CREATE "{top}/{folder}"')
            bob.ok(f'RENAME "{top}/a/c" "{top}/d/e"')
            sieve_site.put(node, "bob", f'fileinto :create "{top}/f/g";'
                                        f'fileinto "{top}/gone";')
            assert deliver(node, number, "bob@example.org") == [250]
            for folder in "a", "d", "f", "gone":
                bob.no(f'SELECT "{top}/{folder}"')
            assert bob.names(top + "/%") == [f"{top}/{x}" for x in "adf"]
            assert (bob.count(top + "/f/g"), bob.count()) == (1, number)
        assert "warning" not in node.ctl("mailbox", "create", "news.h.i")
        bob.no(f'SELECT "{news}/h"')
        node.verify()
        node.ctl("backup", node.folder + "/backup")
        restored.ctl("restore", node.folder + "/backup")
        Session(restored, "bob").ok(f'CREATE "{news}/a/later"')


@test
def a_private_subfolder_does_not_leave_with_its_shared_parent() -> None:
    with murder.Node(settings="mail_groups = 1;") as node:
        jane, bob = share_inbox(node)
        jane.ok("CREATE Team/Private")
        jane.ok("SETACL Team bob lrx")
        bob.no(f'RENAME "{JANE}/Team" Mine', "subfolders")
        jane.ok("SETACL Team/Private bob lrx")
        bob.ok(f'RENAME "{JANE}/Team" Mine')


@test
def the_setting_gives_the_rule_of_cyrus() -> None:
    with murder.Node(settings="acl.inherit_from_inbox = true;") as node:
        jane, bob = share_inbox(node)
        jane.ok("CREATE a/b")
        bob.ok(f'CREATE "{JANE}/c"')
        node.ctl("backup", node.folder + "/backup")
        jane.ok("DELETE a/b")
        jane.ok("DELETE a")
        node.ctl("restore", node.folder + "/backup", "--user", "jane",
                 "--mailbox", "a/b", "--with-credentials")
        assert shared(bob) == ["a/b", "c"]


@test
def the_administrator_of_a_domain_writes_only_there() -> None:
    with murder.Node() as node:
        node.ctl("domain", "add", "a.test")
        add_users(node, "jo@a.test", "jo@b.test", "kim")
        add_administrator(node, "boss@a.test", "a.test")
        add_administrator(node, "root")
        node.ctl("mailbox", "create", "news")
        boss = Session(node, "boss@a.test")
        boss.ok("CREATE team")
        boss.ok('SETMETADATA "" (/private/comment "mine")')
        for command in (
                'SETMETADATA "" (/private/a "b" /shared/comment "c")',
                'SETMETADATA "" (/shared/comment NIL)',
                'SETMETADATA user/jo@b.test (/shared/comment "c")',
                'SETQUOTA "" (STORAGE 1)',
                "SETQUOTA user/jo@b.test (STORAGE 1)",
                "SETACL user/jo@b.test anyone lr", "CREATE all@", "CREATE a@b@",
                "CREATE user/info@", "DELETE news@", "DELETE user/kim@",
                "RENAME team team@b.test", "RENAME user/jo user/joe@b.test"):
            boss.no(command)
        Session(node, "root").ok('SETMETADATA "" (/shared/comment "c")')


@test
def folders_of_all_domains_are_not_the_default_domains() -> None:
    with murder.Node(settings='default_domain = "a.test"; '
                              "namespace.shared_by_domain = false;") as node:
        node.ctl("domain", "add", "a.test")
        add_administrator(node, "boss", "a.test")
        node.ctl("mailbox", "create", "news")
        boss = Session(node, "boss")
        boss.ok("CREATE user/jo@a.test")
        for command in ("CREATE all", "DELETE news", "SETACL news jo lrw"):
            boss.no(command)


test.run()
