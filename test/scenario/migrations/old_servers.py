#!/usr/bin/env python3
"""A migration loses nothing in silence, whatever the old server is like."""

import contextlib
import imaplib
import pathlib
import re
import socketserver
import threading

import account
import login_client
import murder
import odd_server
from migrations import pulling
from imap_client import Imap
from murder import message, ok
from polling import pace, until
from migrations.pulling import migrate

test = murder.Tests()
LEARN = 'plain_without_tls = true; delay = "10ms"; learn = true;'
TEAM = '"Other Users/jane/Team"'


@contextlib.contextmanager
def two_nodes(*users, settings=""):
    """The first is the default backend of the second."""
    with murder.Node(login=LEARN, settings=settings) as old, \
            murder.Node(login=LEARN, settings=settings) as node:
        for user in (*users, "master"):
            old.user(user)
        old.ctl("user", "set", "master", "--proxy")
        node.ctl("backend", "add", "old", "--imap",
                 "127.0.0.1:%d" % old.imap_port, "--tls", "none", "--default",
                 "--user", "master", stdin=murder.PASSWORD % "master")
        yield old, node
        node.verify()


def texts(node, user, folder="INBOX"):
    found = account.folder(node.imap(user), folder).messages
    return [one.text for one in found.values()]


def logs_in(node, user, password=None):
    try:
        node.imap().login(user, password or murder.PASSWORD % user)
    except imaplib.IMAP4.error:
        return False
    return True


def folders_of(entry, kind):
    return {one["folder"] for one in entry["findings"] if one["kind"] == kind}


@test
def a_server_that_ignores_the_authzid_needs_own_passwords():
    with pulling.site() as (old, node):
        old.reads_authzid = False
        old.folder(b"INBOX").add(message(1))
        assert "ignore" in node.run_ctl("backend", "check").stdout
        assert "ignore" in migrate(node, "--accept-loss", status=1)["text"]
        assert not logs_in(node, "jane") and old.sent == 0

        node.ctl("backend", "set", "old", "--user", "")
        words = ("migrate", "user", "--all", "--from", "old", "--passwords",
                 "-", "--accept-unchecked")
        done = node.run_ctl(*words, stdin="user,password\njane,a\njohn,\n")
        assert done.returncode == 2 and "-:3:" in done.stderr, done
        node.ctl(*words, stdin='\ufeffuser,password\r\nJane,a\r\njohn,"b,c"')
        assert [b"", b"john", b"b,c"] in old.logins
        assert logs_in(node, "john", "b,c")
        node.ctl("migrate", "verify", "jane", "--passwords", "-",
                 stdin="user,password\njane,a\n")
        for text in ("jane:{PLAIN}a,b::::::", "jane:{plain}a,b",
                     'user,password\njane,"{PLAIN}a,b"', 'jane,"a,b"'):
            node.ctl("migrate", "verify", "jane", "--passwords", "-",
                     stdin=text + "\r\n")
            assert old.logins[-1] == [b"", b"jane", b"a,b"], text
        done = node.run_ctl(*words, stdin="jane:{SHA}" + "A" * 27 + "=\n")
        assert done.returncode == 2 and "-:1:" in done.stderr, done
        pulling.check(old, node)


@contextlib.contextmanager
def agreeing_server(reply):
    """The address of a POP3 or ManageSieve server that accepts everything."""
    class Session(socketserver.StreamRequestHandler):
        def handle(self):
            with contextlib.suppress(ConnectionError):
                self.wfile.write(reply)
                for line in self.rfile:
                    if line == b"AUTH PLAIN\r\n":
                        self.wfile.write(b"+\r\n")
                    elif not line.endswith(b"+}\r\n"):
                        self.wfile.write(reply)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Session) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield "127.0.0.1:%d" % server.server_address[1]
        server.shutdown()


@test
def pop3_and_managesieve_need_their_own_proof():
    with pulling.site() as (_, node), agreeing_server(b"OK\r\n") as sieve, \
            agreeing_server(b"+OK 0 0\r\n") as pop3:
        node.ctl("backend", "set", "old", "--sieve", sieve, "--pop3", pop3)
        entry = migrate(node, "--accept-loss", status=1)
        assert {one["kind"] for one in entry["findings"]
                if "ignore" in one["text"]} == {"sieve", "pop3"}, entry


@test
def users_who_were_added_here_still_migrate():
    with two_nodes("jane", "john") as (old, node):
        for user in ("jane", "john", "new"):
            node.user(user)
        ok(old.imap("jane").create("Only"))
        ok(old.imap("jane").append("Only", None, None, message(1)))
        assert '"jane"' in node.run_ctl("backend", "remove", "old").stderr
        ok(old.imap("john").append("INBOX", None, None, message(2)))
        ok(node.imap("john").append("INBOX", None, None, message(3)))

        assert migrate(node, "--dry-run")["messages"] == 1
        _, answer = node.try_ctl("migrate", "user", "--all",
                                 "--accept-unchecked")
        assert {one["name"]: one["outcome"] for one in answer["migrations"]} \
            == {"jane": "switched", "john": "failed", "new": "local"}, answer
        assert texts(node, "jane", "Only") == [message(1)]
        node.ctl("migrate", "user", "john", "--merge")
        until(lambda: texts(node, "john") == [message(2), message(3)])
        assert migrate(node)["outcome"] == "local"

        ok(old.imap("jane").append("INBOX", None, None, message(4)))
        assert "since it was copied" in migrate(node, status=1)["text"]
        assert node.try_ctl("backend", "remove", "old")[0] == 1
        old.stop()
        assert node.try_ctl("migrate", "user", "new")[0] == 1
        assert node.try_ctl("backend", "remove", "old")[0] == 1
        assert "not be checked" in node.ctl("backend", "remove", "old",
                                            "--accept-unchecked")["warning"]
        old.start()


@test
def what_a_user_has_set_here_is_kept_or_reported():
    with two_nodes("jane") as (old, node):
        sieve = "127.0.0.1:%d" % murder.free_port()
        old.stop()
        path = pathlib.Path(old.config)
        path.write_text(path.read_text().replace(
            "listen = {", f'listen = {{ sieve = [ "{sieve}" ];'))
        old.start()
        node.ctl("backend", "set", "old", "--sieve", sieve)
        node.user("jane")
        for server, name, text in ((old, "same", "keep;"), (old, "a", "keep;"),
                                   (node, "same", "keep;"),
                                   (old, "c", "keep;"), (node, "c", "discard;"),
                                   (node, "c-before-migration", "stop;"),
                                   (node, "a", "stop;"), (node, "b", "stop;")):
            server.ctl("sieve", "put", "jane", name, "-", "--activate",
                       stdin=text)
        Imap(node.imap_port, "jane").ok('SETMETADATA "" (/private/comment "x")')
        for options in (("--dry-run",), ()):
            assert {one["text"].split('"')[1]
                    for one in migrate(node, *options)["findings"]
                    if one["kind"] == "sieve"} == {"a", "b", "c"}
        for name, text in {"a": "keep;", "a-before-migration": "stop;",
                           "c": "keep;", "c-before-migration": "stop;",
                           "before-migration-1": "discard;"}.items():
            assert node.ctl_text("sieve", "get", "jane", name).strip() == text
        assert '"x"' in Imap(node.imap_port, "jane").text(
            'GETMETADATA "" /private/comment')


@test
def a_password_that_was_reset_does_not_come_back():
    with two_nodes("jane", "john", "kim") as (old, node):
        assert all(logs_in(node, user) for user in ("jane", "john", "kim"))
        for user in ("jane", "john"):
            old.ctl("user", "passwd", user, stdin="Second-Secret-7")
        assert not logs_in(node, "jane")
        assert "no password" in migrate(node, status=1)["text"]

        assert reply(node, "john", "SCRAM-SHA-256").startswith("NO")
        node.ctl("migrate", "user", "john", "kim")
        assert reply(node, "john", "SCRAM-SHA-256").startswith("NO")
        node.ctl("user", "rename", "john", "jack")
        assert not logs_in(node, "jack", murder.PASSWORD % "john")
        assert logs_in(node, "jack", "Second-Secret-7")
        old.stop()
        assert logs_in(node, "jack", "Second-Secret-7")
        assert reply(node, "kim").startswith("NO [UNAVAILABLE]")
        confirm_learned(node, "try")
        assert logs_in(node, "kim") and not logs_in(node, "kim", "wrong")
        old.start()
        assert logs_in(node, "kim")
        old.ctl("user", "passwd", "kim", stdin="Second-Secret-7")
        assert logs_in(node, "kim")
        assert not logs_in(node, "kim", "Second-Secret-7")


def confirm_learned(node, mode):
    path = pathlib.Path(node.config)
    path.write_text(re.sub(r'learn = true;( confirm_learned = "\w+";)?',
                           f'learn = true; confirm_learned = "{mode}";',
                           path.read_text()))
    node.ctl("reload")


def reply(node, user, mechanism=None):
    with contextlib.closing(login_client.Client(node)) as client:
        return client.login(user, murder.PASSWORD % user, mechanism)


@test
def a_disabled_old_account_is_no_reset():
    users = ("jane", "john", "kim")
    with two_nodes(*users) as (old, node):
        assert all(logs_in(node, user) for user in users)
        node.ctl("migrate", "user", *users)
        old.ctl("user", "set", "jane", "--disable")
        old.ctl("user", "remove", "john")
        old.ctl("user", "passwd", "kim", stdin="Second-Secret-7")
        confirm_learned(node, "try")
        for user in ("jane", "john"):
            assert not logs_in(node, user, "wrong") and logs_in(node, user)
        confirm_learned(node, "auto")
        assert not logs_in(node, "jane") and not logs_in(node, "john")
        assert not logs_in(node, "kim")
        node.ctl("backend", "remove", "old", "--yes")
        assert logs_in(node, "jane")
        assert reply(node, "john", "SCRAM-SHA-256").startswith("OK")
        assert not logs_in(node, "kim")
        assert reply(node, "kim", "SCRAM-SHA-256").startswith("NO")
        confirm_learned(node, "never")
        assert logs_in(node, "kim")


@test
def a_learned_password_can_be_made_to_need_the_old_server():
    with two_nodes("jane", "john") as (old, node):
        confirm_learned(node, "always")
        assert logs_in(node, "jane") and logs_in(node, "john")
        old.ctl("user", "passwd", "jane", stdin="Second-Secret-7")
        assert reply(node, "jane", "SCRAM-SHA-256").startswith("NO")
        node.ctl("migrate", "user", "--all")
        assert reply(node, "jane", "SCRAM-SHA-256").startswith("NO")
        assert logs_in(node, "john")
        old.stop()
        assert reply(node, "jane").startswith("NO [UNAVAILABLE]")
        assert reply(node, "john", "SCRAM-SHA-256").startswith("OK")
        assert "cannot log in" in node.ctl("backend", "remove", "old",
                                           "--yes")["warning"]
        assert not logs_in(node, "jane") and logs_in(node, "john")
        node.ctl("user", "passwd", "jane", stdin="Third-Secret-8")
        assert logs_in(node, "jane", "Third-Secret-8")
        old.start()


@test
def a_sharer_cannot_change_the_old_copy():
    with two_nodes("jane", "john") as (old, node):
        jane = node.imap("jane")
        ok(jane.create("Team"))
        ok(jane.setacl("Team", "john", "lrswipkxte"))
        john, writer = Imap(node.imap_port, "john"), node.imap("john")
        stored = [message(0)]
        ok(writer.append(TEAM, None, None, stored[0]))
        john.ok("SELECT " + TEAM)
        migration = threading.Thread(target=migrate, args=(node,))
        migration.start()
        while migration.is_alive():
            text = message(len(stored))
            if writer.append(TEAM, None, None, text)[0] != "OK":
                break
            stored.append(text)
        migration.join()
        assert texts(node, "jane", "Team") == stored

        before = account.folders(old.imap("jane"))
        for command in ("STORE 1 +FLAGS (a)", "UID MOVE 1 INBOX", "EXPUNGE",
                        "FETCH 1 (UID BODY[])", "COPY 1  " + TEAM, "CLOSE",
                        "RENAME %s Mine" % TEAM, "DELETE " + TEAM):
            john.no(command)
        john.ok("COPY 1 INBOX")
        john.ok("SELECT " + TEAM)
        john.ok("FETCH 1 BODY[]")
        john.send(b"a SELECT INBOX\r\nb STORE 1 +FLAGS (a)\r\n"
                  b"c SELECT %s\r\nd EXPUNGE\r\n" % TEAM.encode())
        replies = "".join(john.until("d "))
        assert "b OK" in replies and "c OK [READ-ONLY]" in replies, replies
        john.send(b"e APPEND {21+}\r\nOther Users/jane/Team {1+}\r\nx\r\n")
        assert "e NO" in "".join(john.until("e "))
        assert account.folders(old.imap("jane")) == before


@test
def the_old_copy_is_guarded_below_the_owners_domain():
    jane, john = "jane@a.org", "john@a.org"
    for form, owner in ("domain/user", "jane"), ("domain/address", jane):
        with two_nodes(jane, john, settings='namespace = { owner = "%s"; };'
                       % form) as (_, node):
            ok(node.imap(jane).create("Team"))
            ok(node.imap(jane).setacl("Team", john, "lrswi"))
            folder = '"Other Users/a.org/%s/Team"' % owner
            writer = node.imap(john)
            ok(writer.append(folder, None, None, message(1)))
            node.ctl("migrate", "user", jane)
            assert writer.append(folder, None, None, message(2))[0] == "NO"


@test
def many_readers_keep_their_last_seen_flags():
    readers = ["r%02d" % number for number in range(11)]
    with two_nodes("jane", *readers) as (_, node):
        jane = node.imap("jane")
        ok(jane.create("Team"))
        for number in range(200):
            ok(jane.append("Team", None, None, message(number)))
        for reader in readers:
            assert logs_in(node, reader)
            ok(jane.setacl("Team", reader, "lrs"))
        client = node.imap(readers[0])
        ok(client.select(TEAM))
        migration = threading.Thread(target=migrate, args=(node,))
        migration.start()
        # Each STORE flips one flag, so that no recent state equals the last.
        seen, count = set(), 0
        while migration.is_alive():
            uid = count % 200 + 1
            if client.store(str(uid), "-FLAGS" if uid in seen else "+FLAGS",
                            "\\Seen")[0] != "OK":
                break
            seen ^= {uid}
            count += 1
        migration.join()
        node.ctl("migrate", "user", readers[0])
        found = account.folder(node.imap(readers[0]), TEAM[1:-1]).messages
        assert {uid for uid, one in found.items() if one.flags} == seen


@test
def a_common_seen_flag_counts_from_the_switch_on():
    with two_nodes("jane", "john") as (_, node):
        jane = node.imap("jane")
        for name in (*(f"Before{number}" for number in range(30)), "Team"):
            ok(jane.create(name))
            ok(jane.setacl(name, "john", "lrs"))
        ok(jane.append("Team", None, None, message(1)))
        assert logs_in(node, "john")
        node.ctl("migrate", "user", "john")
        john = node.imap("john")
        migration = threading.Thread(target=migrate,
                                     args=(node, "--shared-seen"))
        migration.start()
        while migration.is_alive() and john.select(TEAM)[0] != "OK":
            pace(0.002)
        ok(john.select(TEAM))
        ok(john.store("1", "+FLAGS", "\\Seen"))
        migration.join()
        assert account.folder(node.imap("jane"), "Team").messages[1].flags


@test
def slow_readers_are_all_read_during_the_hold():
    tune = {"MURDER_TUNE": "migrate_hold_ms=3000"}
    for count, seconds in ((8, 0.6), (16, 1)):
        with odd_server.Server(extensions=b"ACL NAMESPACE") as old, \
                murder.Node(env=tune) as node:
            read_slowly(old, node, count, seconds)


def read_slowly(old, node, count, seconds):
    readers = {b"r%d" % number for number in range(count)}
    old.register(node)
    for user in (b"jane", *readers):
        node.ctl("user", "set", user.decode(), "--backend", "old")
    old.folder(b"INBOX").add(message(1)).acl = (
        b"jane lrswipkxtea" + b"".join(b" %s lrs" % one for one in readers))
    visits, held = [], set()

    def hook(command, _):
        user = old.logins[-1][0] if command == b"NAMESPACE" else None
        visits.append(user)
        if user not in readers or visits.count(user) == 1:
            return  # the first visit only compares the views
        is_held = pulling.states(node) == ["held"]
        if is_held:
            held.add(user)
        if visits.count(user) == 2:
            pace(seconds)
    old.hook = hook
    entry = migrate(node, "--no-password", "--accept-loss")
    assert held == readers, entry
    assert count > 10 or entry["held_ms"] >= count * seconds * 1000, entry


@test
def a_backend_with_disabled_accounts_can_be_removed():
    with two_nodes("jane") as (old, node):
        assert logs_in(node, "jane")
        migrate(node)
        old.ctl("user", "set", "jane", "--disable")
        node.ctl("backend", "remove", "old", "--accept-unchecked")
        assert logs_in(node, "jane")


@test
def a_second_login_name_gets_no_account():
    with pulling.site(extensions=b"ACL") as (old, node):
        old.folder(b"INBOX").add(message(1)).acl = b"ann lrswipkxtea"
        assert "INBOX of ann" in migrate(node, "--accept-loss",
                                         status=1)["text"]
        node.ctl("migrate", "user", "ann", "--from", "old", "--no-password")
        Imap(node.imap_port, "jane").no("CREATE Lost")


@test
def a_failed_search_for_hidden_namespaces_is_reported():
    with pulling.site(extensions=b"SNIPPET=FUZZY") as (_, node):
        assert "whether it has hidden namespaces" in str(migrate(node))


@test
def views_and_excluded_folders_are_left_out():
    with pulling.site() as (old, node):
        old.folder(b"INBOX").add(message(1))
        for name in (b"Trash", b"Trash/Old", b"Trashy", b"a/Junk"):
            old.folder(name).add(message(2))
        old.folder(b"All").add(message(2)).add(message(1)).attributes = b"\\All"
        old.folder(b"Starred").add(message(3)).attributes = b"\\Flagged"
        old.folders[b"Twin"] = old.folder(b"Trashy")
        assert "needs this" in migrate(node, "--exclude", "*", status=1)["text"]
        entry = migrate(node, "--exclude", "Trash", "--exclude", "%/Junk")
        assert folders_of(entry, "left-out") == {
            "user.jane." + name
            for name in ("All", "Trash", "Trash.Old", "a.Junk")}, entry
        assert folders_of(entry, "doubled") == {"user.jane.Starred",
                                                "user.jane.Twin"}, entry
        assert set(account.folders(node.imap("jane"))) == {
            "INBOX", "Trashy", "Twin", "Starred"}
        node.ctl("migrate", "verify", "jane", "--exclude", "Trash",
                 "--exclude", "%/Junk")


@test
def a_busy_server_has_no_damaged_mail():
    with pulling.site(extensions=b"ACL") as (old, node):
        old.folder(b"Work").add(message(1))
        busy = b"NO [UNAVAILABLE] later"
        for word in (b"BODY.PEEK[])", b"EXAMINE", b"GETACL"):
            old.refusal = lambda words, word=word: word in words and busy
            entry = migrate(node, "--accept-loss", status=1)
            assert "try again later" in entry["text"], entry
        refusals = [busy] * 3
        old.refusal = lambda words: (b"BODY.PEEK[])" in words and refusals
                                     and refusals.pop())
        migrate(node)
        pulling.check(old, node)


@test
def estimated_sizes_do_not_restart_the_copy():
    with pulling.site() as (old, node):
        for number in range(40):
            old.folder(b"INBOX").add(message(number), size=3000)
        other = old.folder(b"Other").add(message(1), size=3000)
        old.folder(b"Locked").readable = False
        migrate(node, status=1)
        del old.folders[b"Locked"]
        other.messages[1].text = message(2)
        assert migrate(node)["copied"] == 1 and old.sent < 60
        pulling.check(old, node)


@test
def a_swap_of_folders_with_equal_sizes_is_noticed():
    with pulling.site(extensions=b"CONDSTORE") as (old, node):
        one = old.folder(b"a", 5).add(message(1))
        two = old.folder(b"b", 5).add(message(2))
        pulling.on_pass(
            old, {2: lambda: old.folders.update({b"a": two, b"b": one})})
        migrate(node)
        assert old.folders[b"a"] is two
        pulling.check(old, node)


if __name__ == "__main__":
    test.run()
