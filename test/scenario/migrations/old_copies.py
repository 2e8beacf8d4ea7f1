#!/usr/bin/env python3
"""What a migration leaves on the old server takes no mail in silence."""

import copy
import tempfile

import murder
import odd_server
from backup_site import key_option
from migrations import pulling
from line_clients import Sieve, listening
from murder import message, ok
from migrations.old_servers import (LEARN, TEAM, confirm_learned, folders_of,
                                    logs_in, texts, two_nodes)
from migrations.pulling import migrate

test = murder.Tests()
UNCHECKED = "--accept-unchecked"


def late(node, *words):
    """The folders with late mail, by `murderctl migrate WORDS`."""
    status, answer = node.try_ctl("migrate", *words)
    folders = {one["folder"] for one in answer["migrations"][0]["findings"]
               if one["loss"] and "after the switch" in one["text"]}
    assert status == 1 if folders else status == 0, answer
    return folders


def refuses_removal(node, name):
    done = node.run_ctl("backend", "remove", "old")
    return done.returncode == 1 and f'"{name}"' in done.stderr


@test
def late_mail_is_found_in_every_folder():
    with pulling.site() as (old, node):
        for name in (b"INBOX", b"Lists", b"Again", b"Junk", b"Quiet"):
            old.folder(name).add(message(1))
        migrate(node, "--exclude", "Junk")
        assert not migrate(node)["findings"]

        # The UIDs that the old server gives next are used up here.
        jane = node.imap("jane")
        ok(jane.append("INBOX", None, None, message(2)))
        ok(jane.select("INBOX"))
        ok(jane.store("2", "+FLAGS", "\\Deleted"))
        ok(jane.expunge())
        ok(jane.delete("Lists"))
        old.folders[b"Again"] = odd_server.Folder(7)
        names = (b"INBOX", b"Lists", b"Again", b"New")
        for name in (*names, b"Junk"):
            old.folder(name).add(message(3))
        for command in ("user", "verify"):
            assert late(node, command, "jane") == {
                "user.jane", "user.jane.Lists", "user.jane.Again",
                "user.jane.New"}
        assert refuses_removal(node, "jane")
        migrate(node, UNCHECKED, status=1)
        assert node.try_ctl("backend", "remove", "old", UNCHECKED)[0] == 1
        migrate(node, "--accept-loss")

        for name in names:
            old.folder(name).expunge(old.folder(name).uidnext - 1)
        old.folder(b"Quiet").readable = False
        assert folders_of(migrate(node, status=1),
                          "unchecked") == {"user.jane.Quiet"}
        assert node.try_ctl("backend", "remove", "old")[0] == 1
        old.folder(b"Quiet").readable = True
        assert not node.ctl("backend", "remove", "old").get("warning")

        old.register(node)
        old.folder(b"Quiet").add(message(4))
        assert refuses_removal(node, "jane")
        node.ctl("backend", "remove", "old", "--yes")
        with odd_server.Server() as other:
            other.folder(b"Quiet").add(message(5))
            other.register(node)
            assert not late(node, "user", "jane")


@test
def a_disabled_account_does_not_count_as_empty():
    with pulling.site() as (old, node):
        migrate(node)
        node.user("john")
        old.refusal = lambda words: (words[0] == b"AUTHENTICATE"
                                     and b"NO [AUTHORIZATIONFAILED] disabled")
        for user in ("jane", "john"):
            assert node.try_ctl("migrate", "user", user)[0] == 1
            assert "disabled" in str(node.ctl("migrate", "user", user,
                                              UNCHECKED))
        assert node.try_ctl("backend", "remove", "old")[0] == 1
        assert node.try_ctl("migrate", "verify", "jane")[0] == 1
        warning = node.ctl("backend", "remove", "old", UNCHECKED)["warning"]
        assert "jane: the account may be disabled" in warning, warning
        assert "such as john" in warning, warning


@test
def verify_does_not_pass_over_a_refused_account():
    with two_nodes("jane", "john") as (old, node):
        ok(old.imap("john").append("INBOX", None, None, message(1)))
        old.ctl("user", "set", "john", "--disable")
        migrate(node, "--no-password")
        node.user("john")
        done = node.run_ctl("migrate", "verify", "--all")
        assert done.returncode == 1, done
        assert "john" in done.stderr and UNCHECKED in done.stderr, done
        assert "john: not compared" in node.ctl_text("migrate", "verify",
                                                     "--all", UNCHECKED)


@test
def a_disabled_account_moves_and_stays_locked():
    with two_nodes("jane") as (_, node):
        node.ctl("user", "set", "jane", "--backend", "old")
        node.ctl("user", "set", "jane", "--no-login")
        assert not logs_in(node, "jane")
        assert migrate(node, "--no-password")["outcome"] == "switched"
        assert not logs_in(node, "jane")


@test
def unconfirmed_passwords_prevent_the_removal():
    users = ("jane", "john", "kim", "lee")
    with two_nodes(*users) as (old, node):
        assert all(logs_in(node, user) for user in users)
        node.ctl("migrate", "user", *users)
        for user in ("jane", "lee"):
            old.ctl("user", "passwd", user, stdin="Second-Secret-7")
        assert not logs_in(node, "lee")
        done = node.run_ctl("backend", "remove", "old")
        assert done.returncode == 1 and "(jane, john, kim)" in done.stderr, done

        # One flag accepts both, so the refusal must show both.
        node.user("new")
        text = node.run_ctl("backend", "remove", "old").stderr
        assert "such as new" in text and "user passwd" in text, text
        node.ctl("user", "remove", "new")

        node.ctl("user", "passwd", "jane", stdin="Second-Secret-7")
        assert logs_in(node, "john")
        assert "(kim)" in node.run_ctl("backend", "remove", "old").stderr
        node.ctl("user", "set", "kim", "--no-login")
        node.ctl("backend", "remove", "old")
        assert [user for user in users if logs_in(node, user)] == ["john"]


@test
def unconfirmed_passwords_can_be_accepted():
    with two_nodes("jane") as (_, node):
        assert logs_in(node, "jane")
        migrate(node)
        assert "user passwd" in node.ctl("backend", "remove", "old",
                                         UNCHECKED)["warning"]
        assert logs_in(node, "jane")


@test
def a_new_default_backend_warns_of_users_whom_it_will_not_serve():
    with two_nodes("jane") as (old, node):
        def warning():
            node.ctl("backend", "set", "old", "--no-default")
            return node.run_ctl("backend", "set", "old", "--default").stderr

        ok(old.imap("jane").append("INBOX", None, None, message(1)))
        node.user("jane")
        assert '"jane"' in warning()
        node.ctl("user", "set", "jane", "--backend", "old")
        assert not warning() and texts(node, "jane") == [message(1)]
        migrate(node)
        assert not warning()


@test
def special_use_by_name_is_predicted():
    with odd_server.Server() as old, murder.Node(
            settings='special_use = { sent = [ "Sent", "Out" ]; };') as node:
        old.register(node)
        node.user("jane")
        node.ctl("user", "set", "jane", "--backend", "old")
        for name in (b"Sent", b"Out"):
            old.folder(name).attributes = b"\\Sent"
        assert not folders_of(migrate(node, "--dry-run"), "special-use")
        old.folder(b"Other").add(message(1)).attributes = b"\\Sent"
        assert folders_of(migrate(node), "special-use") == {"user.jane.Sent",
                                                            "user.jane.Out"}


@test
def a_wrong_proxy_password_is_no_disabled_account():
    with two_nodes("jane", "john") as (old, node):
        assert logs_in(node, "jane")
        migrate(node)
        node.user("john")
        for user in ("jane", "master"):
            old.ctl("user", "passwd", user, stdin="Second-Secret-7")
        for words in ("migrate user jane", "migrate user john",
                      "backend remove old"):
            done = node.run_ctl(*words.split())
            assert done.returncode == 1, done
            assert "proxy password" in done.stderr, done
        assert node.try_ctl("migrate", "verify", "john")[0] == 1
        confirm_learned(node, "try")
        assert not logs_in(node, "jane")
        old.stop()
        migrate(node, status=1)
        old.start()


@test
def a_rename_does_not_reopen_the_old_copy():
    with two_nodes("jane", "john") as (old, node):
        node.ctl("backend", "set", "old", "--lmtp",
                 f"127.0.0.1:{old.lmtp_port}")
        jane = node.imap("jane")
        ok(jane.create("Team"))
        ok(jane.append("Team", None, None, message(1)))
        ok(jane.setacl("Team", "john", "lrswi"))
        migrate(node)
        node.ctl("user", "rename", "jane", "joan")
        for name in ("jane", "JANE"):
            assert not logs_in(node, name, murder.PASSWORD % "jane")
        with node.lmtp() as lmtp:
            lmtp.expect(250, "MAIL FROM:<>")
            lmtp.expect(550, "RCPT TO:<Jane+Team@example.org>")
            lmtp.expect(250, "RCPT TO:<john@example.org>")
        assert node.imap("john").append(TEAM, None, None, message(2))[0] == "NO"
        assert migrate(node)["name"] == "joan"
        assert not late(node, "verify", "joan")

        ok(old.imap("jane").append("Team", None, None, message(3)))
        for command in ("user", "verify"):
            assert late(node, command, "jane") and late(node, command, "joan")
        node.user("jane")
        assert migrate(node)["outcome"] == "local" and not texts(node, "jane")


@test
def the_record_survives_undelete_and_restore():
    news = '"Shared Folders/news"'
    with two_nodes("jane") as (old, node), \
            tempfile.TemporaryDirectory() as path:
        old.ctl("user", "set", "jane", "--admin")
        jane = old.imap("jane")
        ok(jane.create(news))
        ok(jane.setacl(news, "jane", "lrswipkxtea"))
        old.ctl("user", "set", "jane", "--no-admin")
        jane = old.imap("jane")
        for folder in ("INBOX", news):
            ok(jane.append(folder, None, None, message(1)))
        migrate(node, "--no-password")
        node.ctl("migrate", "shared", "news", "--user", "jane")
        assert not late(node, "shared", "news")
        ok(jane.append(news, None, None, message(2)))
        assert refuses_removal(node, "news")

        node.ctl("user", "rename", "jane", "joan")
        node.ctl("user", "remove", "joan")
        node.ctl("mailbox", "undelete", "user.joan", "--with-credentials")
        node.ctl("backup", path, *key_option(node))
        with murder.Node(login=LEARN) as new:
            new.ctl("restore", path, *key_option(node))
            assert not late(new, "user", "joan") and not logs_in(new, "jane")
            ok(jane.append("INBOX", None, None, message(3)))
            assert late(new, "user", "joan") and late(new, "shared", "news")
            new.verify()


@test
def each_of_many_folders_has_its_mark():
    with pulling.site() as (old, node):
        for number in range(1100):
            old.folder(b"Junk/%d" % number).add(message(1))
        migrate(node, "--exclude", "Junk")
        old.folder(b"INBOX").add(message(2))
        assert late(node, "user", "jane") == {"user.jane"}


@test
def an_inbox_that_looks_like_a_migrated_one_stops_the_switch():
    with pulling.site() as (old, node):
        old.folder(b"INBOX").add(message(1))
        node.ctl("migrate", "user", "ann", "--from", "old", "--no-password")
        assert "second login name of ann" in str(migrate(node, status=1))
        assert migrate(node, UNCHECKED)["outcome"] == "switched"


@test
def a_move_ends_although_an_account_cannot_be_searched():
    with two_nodes("jane") as (_, node):
        migrate(node, "--no-password")
        node.user("john")
        for words in (("migrate", "user", "john", "--from", "old"),
                      ("migrate", "verify", "--all"),
                      ("backend", "remove", "old")):
            done = node.run_ctl(*words)
            assert done.returncode == 1, done
            assert UNCHECKED in done.stdout + done.stderr, done
            node.ctl(*words, UNCHECKED)


@test
def one_command_assigns_the_users_who_were_added_here():
    users = ("jane", "john", "kim", "lee")
    with two_nodes(*users) as (old, node):
        for user in users[:3]:
            ok(old.imap(user).append("INBOX", None, None, message(1)))
        for user in (*users, "new"):
            node.user(user)
        migrate(node)
        ok(node.imap("kim").append("INBOX", None, None, message(2)))
        node.ctl("backend", "set", "old", "--no-default")
        assert node.try_ctl("migrate", "assign", "ann", "--from", "old")[0] == 1
        assert "`murderctl migrate assign --all`" in node.ctl(
            "backend", "set", "old", "--default")["warning"]

        status, answer = node.try_ctl("migrate", "assign", "--all")
        outcomes = {one["name"]: one["outcome"] for one in answer["migrations"]}
        assert status == 1 and outcomes == {
            "jane": "local", "john": "assigned", "lee": "assigned",
            "kim": "failed", "new": "failed"}, answer
        assert texts(node, "john") == [message(1)] and not pulling.states(node)
        assert texts(node, "kim") == [message(2)]
        node.ctl("migrate", "user", "kim", "--merge")
        assert "2 of 5 are served" in node.ctl_text("migrate", "assign",
                                                    "--all", UNCHECKED)
        node.ctl("migrate", "user", "john", "lee")
        assert texts(node, "john") == [message(1)]


@test
def changes_are_found_if_the_server_does_not_show_second_names():
    with pulling.site() as (old, node):
        old.folder(b"INBOX").add(message(1), flags=b"a b").add(message(2))
        old.folder(b"Lists").add(message(3), flags=b"\\Seen")
        old.folder(b"Junk").add(message(4))
        migrate(node, "--exclude", "Junk")
        at_switch = copy.deepcopy(old.folders)
        for change in (lambda: old.folder(b"INBOX").store(2, b"\\Flagged"),
                       lambda: old.folder(b"INBOX").store(1, b"a c"),
                       lambda: old.folder(b"INBOX").expunge(2),
                       lambda: old.folder(b"Lists").expunge(1),
                       lambda: old.folders.pop(b"Lists"),
                       lambda: old.folder(b"New"),
                       lambda: old.subscribed.append(b"Lists")):
            change()
            assert refuses_removal(node, "jane")
            assert folders_of(migrate(node, status=1), "messages")
            assert node.try_ctl("migrate", "verify", "jane")[0] == 1
            old.folders, old.subscribed = copy.deepcopy(at_switch), []

        ok(node.imap("jane").delete("Lists"))
        old.folder(b"INBOX").store(1, b"b \\Recent a")
        del old.folders[b"Junk"]
        assert not migrate(node)["findings"]
        old.folder(b"INBOX").expunge(1)
        assert "were changed there" in node.ctl("backend", "remove", "old",
                                                UNCHECKED)["warning"]


@test
def a_script_that_changes_on_such_a_server_is_found():
    with pulling.site() as (_, node), \
            listening(murder.Node(login=LEARN)) as filters:
        for user in ("jane", "master"):
            filters.user(user)
        filters.ctl("user", "set", "master", "--proxy")
        node.ctl("backend", "set", "old", "--user", "master", "--sieve",
                 f"127.0.0.1:{filters.sieve_port}",
                 stdin=murder.PASSWORD % "master")
        sieve = Sieve(filters.sieve_port, "jane")
        sieve.ok('PUTSCRIPT "a"', "keep;")
        migrate(node)
        sieve.ok('PUTSCRIPT "a"', "stop;")
        assert refuses_removal(node, "jane")
        sieve.ok('PUTSCRIPT "a"', "keep;")
        assert not migrate(node)["findings"]
        sieve.ok('SETACTIVE "a"')
        assert "scripts were changed" in str(migrate(node, status=1))
        filters.ctl("user", "set", "master", "--no-proxy")
        assert "scripts cannot be read" in str(migrate(node, status=1))


test.run()
