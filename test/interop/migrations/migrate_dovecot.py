#!/usr/bin/env python3
"""Live migration from a real Dovecot."""

import os
import sys

import dovecot_server
import live_migration
from interop import murder
from murder import message, ok

import account  # of the scenarios
import cluster

test = murder.Tests()
LEARN = 'plain_without_tls = true; delay = "10ms"; learn = true;'
PREFIX = 'namespace = { shared = "Shared"; };'


def assign(node, *users):
    for user in users:
        node.ctl("user", "set", user, "--backend", "old")
        node.ctl("user", "passwd", user, stdin=murder.PASSWORD % user)


@test
def late_mail_is_fetched():
    with dovecot_server.Dovecot() as old, murder.Node(settings=PREFIX) as node:
        old.user("jane")
        old.register(node, "old", "--default")
        assign(node, "jane")
        jane = old.imap("jane")
        for name in ("Lists", "Shared/News"):
            ok(jane.create(name))
            ok(jane.append(name, None, None, message(1)))
        node.ctl("migrate", "user", "jane")
        node.ctl("migrate", "shared", "News", "--user", "jane")
        here = node.imap("jane")
        node.ctl("mailbox", "rename", "News", "Gazette")
        names = {name: name for name in ("INBOX", "Lists", "New")} | {
            "Shared/News": "Shared/Gazette",
            "Shared/News/Sub": "Shared/Gazette/Sub"}
        ok(jane.create("New"))
        ok(jane.create("Shared/News/Sub"))
        old.doveadm("save", "-u", "jane", input=message(2))
        for name in names:
            for day, flags in enumerate((r"(\Seen \Answered $Forwarded work)",
                                         r"(\Flagged \Draft \Deleted)"), 1):
                ok(jane.append(name, flags, f'"0{day}-Mar-2019 10:20:30 -0330"',
                               message(3, 300000)))
        before = {name: account.folder(jane, name) for name in names}
        assert "migrate late" in node.run_ctl("backend", "remove", "old").stderr

        for count in (11, 0):
            assert f"fetched {count} late messages; 2 of 2" in node.ctl_text(
                "migrate", "late", "--all")
        for name, folder in before.items():
            assert account.folder(jane, name) == folder
            assert list(account.folder(here, names[name]).messages.values()) \
                == list(folder.messages.values()), name
        node.ctl("mailbox", "rename", "Gazette", "News")
        node.ctl("migrate", "late", "News")
        node.ctl("migrate", "verify", "jane")
        node.ctl("backend", "remove", "old")


@test
def a_damaged_dbox_file_holds_up_no_other_late_mail():
    with dovecot_server.Dovecot("mail_location = sdbox:~/dbox") as old, \
            murder.Node(settings=PREFIX) as node:
        old.user("jane")
        old.register(node, "old", "--default")
        assign(node, "jane")
        ok(old.imap("jane").append("INBOX", None, None, message(1)))
        node.ctl("migrate", "user", "jane")
        for number in (2, 3):
            old.doveadm("save", "-u", "jane", input=message(number))
        [damaged] = old.folder.glob("mail/jane/dbox/**/u.2")
        damaged.write_bytes(b"damaged")
        for cache in old.folder.glob("mail/jane/dbox/**/dovecot.index.cache"):
            cache.unlink()
        node.try_ctl("migrate", "late", "jane")
        assert len(account.folder(node.imap("jane"), "INBOX").messages) == 2


@test
def keeps_everything_and_leaves_the_old_server_unchanged():
    with dovecot_server.Dovecot() as old, murder.Node(settings=PREFIX) as node:
        old.user("jane", "john")
        old.register(node, "old", "--default")
        assign(node, "jane", "john")
        jane = old.imap("jane")
        for name in ("Sent", "Team", "Shared/News", "Shared/News/Old",
                     "Shared/Lists/Only child"):
            name = '"%s"' % name
            ok(jane.create(name))
            ok(jane.subscribe(name))
            for number in range(3):
                ok(jane.append(name, "(\\Seen)" if number else "($Label1)",
                               None, message(number) * (1 + 20000 * number)))
        ok(jane.setacl("Team", "john", "lrs"))
        before = account.folders(jane)
        acls = {name: account.acl(jane, name) for name in before}

        done = node.run_ctl("migrate", "shared", "News", "--user", "jane")
        assert done.returncode == 1 and "migrate them first" in done.stderr
        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 0 and "shared with john" in done.stderr, done
        assert b"has moved" in node.imap("john").append(
            '"Other Users/jane/Team"', None, None, message(1))[1][0]
        node.ctl("migrate", "user", "john")
        assert "--user" in node.run_ctl("migrate", "shared", "News").stderr
        node.ctl("migrate", "shared", "News", "Lists", "--user", "jane")
        node.ctl("migrate", "user", "-",
                 stdin=old.doveadm("user", "*").decode())
        assert node.ctl_text("migrate", "list") == ""
        node.ctl("migrate", "verify", "--all")
        node.ctl("backend", "remove", "old")

        assert account.folders(old.imap("jane")) == before
        jane = node.imap("jane")
        assert account.folders(jane) == before
        for name, acl in acls.items():
            found = account.acl(jane, name)
            if name.startswith("Shared/"):  # no address posts there in Dovecot
                assert set(found.pop("-anonymous", "")) == {"p"}, (name, found)
            assert found == acl, (name, found, acl)
        assert "\\Sent" in account.listed(ok(jane.list()))["Sent"]
        assert set(account.listed(ok(jane.lsub()))) == set(before) - {"INBOX"}
        assert account.folder(node.imap("john"),
                              "Other Users/jane/Team") == before["Team"]
        node.verify()


@test
def reports_a_message_that_dovecot_cannot_read():
    with dovecot_server.Dovecot() as old, murder.Node() as node:
        old.user("jane")
        old.register(node)
        assign(node, "jane")
        jane = old.imap("jane")
        for number in range(1, 6):
            ok(jane.append("INBOX", "(\\Seen)", None, message(number)))
        jane.logout()
        for path in (old.folder / "mail/jane/Maildir/cur").iterdir():
            if b"message 2" in path.read_bytes():
                path.chmod(0)
            elif b"message 4" in path.read_bytes():
                os.truncate(path, 100)
        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1, done
        assert "error: UID 2,4: the old server cannot" in done.stderr, done
        node.ctl("migrate", "user", "jane", "--accept-loss")
        found = account.folder(node.imap("jane"), "INBOX").messages
        assert set(found) == {1, 3, 5} and found[5].text == message(5)


VIEWS = """
mail_plugins = acl quota virtual
protocol imap {
  mail_plugins = acl quota virtual imap_acl imap_quota
}
namespace views {
  separator = /
  prefix = Views/
  location = virtual:~/views
}
"""


@test
def leaves_out_virtual_and_linked_folders():
    with dovecot_server.Dovecot(VIEWS) as old, murder.Node() as node:
        old.user("jane")
        old.register(node, "old", "--default")
        node.user("jane")
        node.user("new")
        jane = old.imap("jane")
        ok(jane.create("Sent"))
        for number, name in enumerate(("INBOX", "Sent")):
            ok(jane.append(name, None, None, message(number)))
        home = old.folder / "mail/jane"
        (home / "Maildir/.Outbox").symlink_to(".Sent")
        view = home / "views/Unread"
        view.mkdir(parents=True)
        (view / "dovecot-virtual").write_text("INBOX\nSent\n  unseen\n")
        for path in (view.parent, view):
            os.chown(path, home.stat().st_uid, home.stat().st_gid)
        node.ctl("migrate", "user", "new", "--accept-unchecked")
        entry, = node.ctl("migrate", "user", "jane")["migrations"]
        assert {one["folder"] for one in entry["findings"]
                if one["kind"] == "left-out"} == {
            "",  # the \Noselect name Views
            "user.jane.Outbox", "user.jane.Views.Unread"}, entry
        assert entry["messages"] == 2, entry
        node.ctl("migrate", "verify", "jane")


@test
def twenty_users_migrate_while_they_work():
    with dovecot_server.Dovecot() as old, \
            cluster.Cluster(3, login=LEARN) as nodes:
        old.user(*live_migration.USERS)
        old.register(nodes[0], "old", "--default")
        # Their first login makes them known, with their passwords.
        live_migration.run(nodes, old.imap)


if reason := dovecot_server.missing() or live_migration.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
