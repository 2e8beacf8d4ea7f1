#!/usr/bin/env python3
"""Relayed sessions during a migration: the hold, and how each session goes on
after the switch."""

import concurrent.futures
import re
import select

import dovecot_server
import interop
from interop import murder
from login_client import await_events, events
from murder import message, ok
from relay_site import LOGIN, connect, site

import cluster

test = murder.Tests()

LEARN = 'learn = true; confirm_learned = "try";'
MOVED = "* BYE [UNAVAILABLE] the mailbox has moved, connect again\r\n"


def fill(old, mailbox, count):
    imap = old.imap("jane")
    imap.create(mailbox)
    for number in range(1, count + 1):
        ok(imap.append(mailbox, None, None, message(number)))
    ok(imap.select(mailbox))
    return imap


def has(responses, pattern):
    return any(re.match(pattern, text) for text in responses)


@test
def sessions_go_on_with_their_mailbox_and_their_view():
    with site("jane", login=LEARN) as (node, old):
        direct = fill(old, "Entw&APw-rfe", 5)
        talks = [connect(node.imap_port, "jane") for _ in range(5)]
        plain, behind, idler, reader, typing = talks
        idler.ok("ENABLE QRESYNC")
        behind.ok("SELECT {12+}\r\nEntw&APw-rfe")
        idler.ok('SELECT "Entw&APw-rfe"')
        reader.ok("EXAMINE Entw&APw-rfe")
        typing.ok("SELECT INBOX")
        idler.idle()
        typing.send("x CREATE Ha")

        # Changes that `behind` has not heard of.
        ok(direct.store("2", "+FLAGS", r"\Deleted"))
        ok(direct.expunge())
        ok(direct.uid("STORE", "3", "+FLAGS", r"\Flagged"))
        ok(direct.append("Entw&APw-rfe", None, None, message(6)))
        idler.until(r"\* 5 EXISTS")

        node.ctl("migrate", "user", "jane")
        await_events(node, len(talks), event="session_moved", user="jane")
        old.kill()

        assert "OBJECTID" in plain.ok("NOOP")[0]
        typing.send("lf\r\n")
        assert typing.until("x ")[-1].startswith("x OK")
        assert has(plain.ok('LIST "" *'), r"\* LIST .* Half")

        found = behind.ok("FETCH 5 (UID BODY.PEEK[])")
        assert has(found, r"(?s)\* 5 FETCH \(UID 5 .*message 5"), found
        assert has(found, r"\* 3 FETCH \(UID 3 FLAGS \(\\Flagged\)\)"), found
        assert has(found, r"\* 6 EXISTS") and not has(found, ".*EXPUNGE")
        assert not has(found, r"\* [14] FETCH"), found
        assert "* 2 EXPUNGE" in behind.ok("NOOP")

        behind.ok(r"UID STORE 4 +FLAGS \Deleted")
        behind.ok("EXPUNGE")
        idler.until(r"\* VANISHED 4$")
        idler.send("DONE\r\n")
        assert idler.until("i ")[-1].startswith("i OK")
        assert "* SEARCH 1 3 5 6" in idler.ok("UID SEARCH ALL")

        assert reader.command(r"STORE 1 +FLAGS \Seen").split()[0] == "NO"
        node.ctl("user", "passwd", "jane", stdin="another\n")
        assert "* BYE the password was changed" in plain.rest()
        node.verify()


@test
def a_session_that_cannot_go_on_gets_bye():
    with site("jane", login=LEARN) as (node, old):
        fill(old, "INBOX", 2)
        sorter, saver, sharer = (connect(node.imap_port, "jane")
                                 for _ in range(3))
        sorter.ok("SELECT INBOX")
        sorter.ok("THREAD REFS UTF-8 ALL")
        saver.ok("SELECT INBOX")
        saver.ok("SEARCH RETURN (SAVE) 1")
        sharer.ok("CREATE Shared/News")
        sharer.ok("SELECT Shared/News")
        node.ctl("migrate", "user", "jane")
        for talk in (sorter, saver, sharer):
            assert talk.rest() == MOVED
        assert len(interop.messages(node, "jane", "INBOX")) == 2


@test
def a_hold_waits_for_a_command_on_another_node_and_stops_new_ones():
    with dovecot_server.Dovecot() as old, \
            cluster.Cluster(2, login=LOGIN + LEARN) as nodes, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        old.user("jane")
        old.register(nodes[0], "old", "--default")
        fill(old, "INBOX", 1)
        nodes[1].ctl("backend", "check", "old")
        slow, busy = (connect(nodes[1].imap_port, "jane") for _ in range(2))
        slow.send("s APPEND INBOX {%d}\r\n" % len(message(2)))
        slow.until(r"\+ ")
        migration = pool.submit(nodes[0].ctl, "migrate", "user", "jane")

        # Until one of them is held; a slow one only ends the loop early.
        count = 0
        while count == 0 or select.select([busy.sock], [], [], 2)[0]:
            if count:
                # Dovecot reports this if the migration opens the new folder
                # before CREATE has written its index.
                assert busy.until("b ")[-1].startswith(
                    ("b OK", "b NO [ALREADYEXISTS] Mailbox already exists ("))
            count += 1
            busy.send("b CREATE Folder%d\r\n" % count)
        assert not migration.done()
        assert not events(nodes[1], event="session_moved")
        slow.send(message(2) + b"\r\n")
        assert slow.until("s ")[-1].startswith("s OK")
        migration.result()
        assert busy.until("b ")[-1].startswith("b OK")

        await_events(nodes[1], 2, event="session_moved")
        old.kill()
        assert len(busy.ok('LIST "" Folder*')) >= count
        assert [octets for _, octets in interop.messages(
            nodes[1], "jane", "INBOX")] == [message(1), message(2)]


@test
def no_switch_happens_while_a_member_does_not_answer():
    env = {"MURDER_TUNE": "migrate_hold_ms=3000"}
    with dovecot_server.Dovecot() as old, \
            cluster.Cluster(2, login=LOGIN + LEARN, env=env) as nodes:
        old.user("jane")
        old.register(nodes[0], "old", "--default")
        jane = connect(nodes[0].imap_port, "jane")
        nodes[1].kill()
        done = nodes[0].run_ctl("migrate", "user", "jane")
        assert done.returncode != 0
        assert "node n2 does not answer" in done.stdout + done.stderr, done
        jane.append("INBOX", message(1))
        assert interop.messages(old, "jane", "INBOX") == [(set(), message(1))]


@test
def a_second_login_name_is_recognized_without_acls():
    no_acl = "protocol imap {\n  mail_plugins = quota\n}"
    with dovecot_server.Dovecot(no_acl) as old, \
            murder.Node(login=LOGIN + LEARN) as node:
        for name, user in (("web7", "jane"), ("web8", "john")):
            old.users[name] = "%s:{PLAIN}%s::::::userdb_home=/mnt/mail/%s\n" % (
                name, murder.PASSWORD % name, user)
        old.user("jane", "john")
        old.register(node, "old", "--default")
        web7 = connect(node.imap_port, "web7")
        john = connect(node.imap_port, "john")
        assert " ACL " not in web7.ok("CAPABILITY")[0]
        web7.append("INBOX", message(1))
        node.ctl("migrate", "user", "jane", "--no-password")
        assert web7.command("CREATE Lost").split()[0] == "NO"
        john.ok("CREATE Kept")
        for options in ((), ("--dry-run",)):
            done = node.run_ctl("migrate", "user", "web7", *options)
            assert done.returncode == 1 and "INBOX of jane" in done.stderr, done
        _, both = node.try_ctl("migrate", "user", "john", "web8",
                               "--no-password")
        assert sorted(one["outcome"] for one in both["migrations"]) == [
            "failed", "switched"], both

        with node.lmtp() as lmtp:
            lmtp.deliver("pat@example.net", ["web7"], message(2))
        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1 and "from UID 2 on" in done.stderr, done
        node.verify()


@test
def dovecot_shows_whether_an_account_or_a_password_has_gone():
    users = ("jane", "john", "kim")
    with site(*users, login=LEARN) as (node, old):
        for user in users:
            node.imap(user).logout()
        node.ctl("migrate", "user", "--all")
        del old.users["jane"]
        old.users["john"] = old.users["john"].rstrip() + "nologin\n"
        old.user("kim", password="Second-Secret-7")
        for user in users:
            reply = connect(node.imap_port).command(
                'LOGIN %s "%s"' % (user, murder.PASSWORD % user))
            wanted = "NO" if user == "kim" else "OK"
            assert reply.startswith(wanted), (user, reply)


REASON = dovecot_server.missing()
if REASON:
    print("ok all # SKIP " + REASON)
else:
    test.run()
