#!/usr/bin/env python3
"""A site moves back to a real Dovecot, and its clients fetch nothing again."""

import contextlib
import imaplib
import itertools
import select
import socket
import socketserver
import sys
import threading

import dovecot_server
import live_migration
from interop import murder
from murder import message, ok

import account  # of the scenarios
import backup_site as site
import cluster
from line_clients import Sieve, all_listening, listening, uidls
from polling import until

test = murder.Tests()
ACCEPT = "--accept-loss"
NAMESPACE = 'namespace = { shared = "Shared"; };'
NEWS = "Shared/news"
SCRIPT = 'require "fileinto";\r\nif size :over 100K { fileinto "Work"; }\r\n'

DOVECOT = """
protocols = imap lmtp pop3 sieve
mail_plugins = $mail_plugins listescape
protocol imap {
  mail_plugins = $mail_plugins listescape
}
protocol lmtp {
  mail_plugins = $mail_plugins sieve
}
plugin {
  sieve = file:~/sieve;active=~/.dovecot.sieve
}
service pop3-login {
  inet_listener pop3 {
    port = %(pop3)d
  }
  inet_listener pop3s {
    port = 0
  }
}
service managesieve-login {
  inet_listener sieve {
    port = %(sieve)d
  }
}
"""


class Dovecot(dovecot_server.Dovecot):
    def __init__(self, settings="", **options):
        self.pop3_port, self.sieve_port = murder.free_port(), murder.free_port()
        super().__init__(DOVECOT % {"pop3": self.pop3_port,
                                    "sieve": self.sieve_port} + settings,
                         **options)
        self.mail = self.folder / "mail"

    def serve(self, node, *users):
        self.user(*users)
        self.register(node, "old", "--pop3", f"127.0.0.1:{self.pop3_port}",
                      "--sieve", f"127.0.0.1:{self.sieve_port}")

    def back(self, *options):
        return ("migrate", "back", self.mail, "--owner",
                "%d:%d" % ((dovecot_server.peers.MAIL_UID,) * 2), ACCEPT,
                *(options if "--homes" in options
                  else ("--home", "%u", *options)))

    def check_log(self):
        assert "Error" not in self.log() and "Warning: Fixed" not in \
            self.log(), self.log()


def seen_by(server, user):
    """What a client can see, without other readers' own \\Seen."""
    client = server.imap(user)
    folders = account.folders(client)
    rights = {}
    for name, folder in folders.items():
        words = ok(client.myrights(f'"{name}"'))[0].decode().split()
        rights[name] = set(words[-1].strip('"')) - set("cdn")
        for one in folder.messages.values():
            if name.startswith(("Other", "Shared")):
                one.flags.discard("\\Seen")
    subscribed = set(account.listed(ok(client.lsub())))
    client.logout()
    return {"folders": folders, "rights": rights, "subscribed": subscribed}


def fill(node):
    for user in ("jane", "john", "mary"):
        node.user(user)
    jane, john = node.imap("jane"), node.imap("john")
    for folder in ("Work", "Work/2026", "Caf&AOk-", "v1.2", "Private"):
        ok(jane.create(folder))
        ok(jane.subscribe(folder))
    flags = (None, r"(\Seen)", r"(\Answered \Flagged $Label1)", r"(\Draft)")
    for number in range(8):
        site.append(jane, "INBOX", number, flags=flags[number % 4])
    site.append(jane, "INBOX", 0)  # a twin, whose UIDL has a number
    site.expunge(jane, "INBOX", "5,8")
    for number, folder in enumerate(("Work", "Work/2026", "Caf&AOk-", "v1.2")):
        site.append(jane, folder, 10 + number, flags=r"(\Seen Done)")
    ok(jane.setacl("INBOX", "john", "lrs"))
    ok(jane.setacl("Work/2026", "john", "lrswite"))
    ok(jane.setacl("Work", "anyone", "lrs"))
    ok(jane.setacl("Work", "john", "i"))  # in addition to those
    ok(jane.setacl("Work", "-mary", "lr"))
    node.ctl("acl-group", "add", "guests", "mary")
    for folder, reader in (("news", "anyone"), ("board", "jane")):
        node.ctl("mailbox", "create", folder)
        node.ctl("mailbox", "acl", folder, "anyone", "lrs")
        node.ctl("mailbox", "acl", folder, reader, "lrsi")
    node.ctl("mailbox", "acl", "--", "news", "-group:guests", "i")
    site.append(john, NEWS, 30)
    for folder in (NEWS, "Other Users/jane/Work/2026", "Other Users/jane"):
        ok(john.subscribe(f'"{folder}"'))
    ok(john.select('"Other Users/jane/Work/2026"'))
    ok(john.uid("STORE", "1", "+FLAGS", r"(\Seen)"))
    sieve = Sieve(node.sieve_port, "jane")
    sieve.ok('PUTSCRIPT "spare"', "keep;\r\n")
    sieve.ok('PUTSCRIPT "main"', SCRIPT)
    sieve.ok('SETACTIVE "main"')
    jane.logout()
    john.logout()


@test
def everything_works_in_dovecot():
    users = ("jane", "john", "mary")
    with Dovecot() as old, \
            listening(murder.Node(settings=NAMESPACE)) as node:
        fill(node)
        old.serve(node, *users)
        first = site.run(node, *old.back())
        assert {one["what"].split(";")[0] for one in first["not_carried"]} == {
            "the password that is stored here",
            "other readers' \\Seen in Work/2026"}
        seen_by(old, "jane")  # a trial leaves indexes, which must not matter

        jane = node.imap("jane")
        ok(jane.rename("v1.2", "v2.0"))
        ok(jane.unsubscribe("v1.2"))
        ok(jane.delete("Private"))
        ok(jane.unsubscribe("Private"))
        site.append(jane, "INBOX", 40)
        site.expunge(jane, "INBOX", "2")
        ok(jane.uid("STORE", "1", "+FLAGS", r"(\Flagged Later)"))
        jane.logout()
        mirror = live_migration.Mirror("mbsync", node, "jane")
        known = uidls(node.pop3_port, "jane")
        wanted = {user: seen_by(node, user) for user in users}

        last = site.run(node, *old.back("--switch", "old"))
        assert (last["messages"], last["away"], last["here"]) == (1, 3, 0)
        for user in users:
            found = seen_by(old, user)
            for part, value in wanted[user].items():
                assert found[part] == value, (user, found[part], value)
        assert mirror.sync() == mirror.before
        assert uidls(old.pop3_port, "jane") == known
        assert uidls(node.pop3_port, "jane") == known
        assert sorted(Sieve(old.sieve_port, "jane").ok("LISTSCRIPTS")) == [
            '"main" ACTIVE', '"spare"']

        # Through the cluster, the script runs and public folders take mail.
        with node.lmtp() as lmtp:
            assert lmtp.deliver("a@example.org", ["jane"],
                                message(41, 200000))["jane"][0] == 250
        assert list(account.folder(old.imap("jane"), "Work").messages) == [1, 2]
        site.append(node.imap("john"), NEWS, 42)
        assert len(account.folder(old.imap("john"), NEWS).messages) == 2
        assert site.run(node, *old.back("--switch", "old"))["switched"] == 0
        assert len(account.folder(old.imap("jane"), "Work").messages) == 2
        old.check_log()


@test
def a_migrated_site_returns_to_its_server():
    users = ("jane", "john")
    with Dovecot() as old, \
            listening(murder.Node(settings=NAMESPACE)) as node:
        old.serve(node, *users)
        there = old.imap("jane")
        for number, folder in enumerate(("INBOX", "Work", NEWS)):
            there.create(folder)
            site.append(there, folder, number)
        for folder in ("Work", NEWS):
            ok(there.setacl(folder, "john", "lrsi"))
        there.logout()
        old.imap("john").select()
        node.ctl("backend", "set", "old", "--default")
        for user in users:
            node.ctl("user", "set", user, "--backend", "old")
            node.ctl("user", "passwd", user, stdin=murder.PASSWORD % user)
        node.ctl("migrate", "user", *users)
        node.ctl("migrate", "shared", "news", "--user", "jane")
        site.append(node.imap("jane"), "INBOX", 5)
        known = uidls(node.pop3_port, "jane")
        wanted = {user: seen_by(node, user) for user in users}

        assert "did not write" in site.fails(node, *old.back())
        for name in (*users, "public"):
            (old.mail / name).rename(old.folder / ("before-" + name))
        site.run(node, *old.back())
        node.ctl("migrate", "late", "--all")  # the copy is no late mail
        site.run(node, *old.back("--switch", "old"))
        for user in users:
            assert seen_by(node, user) == seen_by(old, user) == wanted[user]
        assert uidls(node.pop3_port, "jane") == known
        for folder in ("Other Users/jane/Work", NEWS):
            site.append(node.imap("john"), folder, 6)
            assert len(account.folder(old.imap("john"), folder).messages) == 2
        with node.lmtp() as lmtp:
            assert lmtp.deliver("a@example.org", ["jane"],
                                message(7))["jane"][0] == 250
        assert len(account.folder(old.imap("jane"), "INBOX").messages) == 3
        site.run(node, *old.back("--switch", "old"))
        node.ctl("migrate", "late", "--all")  # that mail is not late

        for words in (("user", "jane"), ("shared", "news", "--user", "jane")):
            assert "frozen copy" in node.run_ctl("migrate", *words).stderr
        ok(old.imap("john").append("INBOX", None, None, message(8)))
        node.ctl("user", "remove", "john", "--yes")
        node.ctl("migrate", "user", "john", "--from", "old", "--no-password")
        node.ctl("user", "passwd", "john", stdin=murder.PASSWORD % "john")
        assert account.folder(node.imap("john"), "INBOX").messages == \
            account.folder(old.imap("john"), "INBOX").messages
        node.ctl("user", "set", "jane", "--local")
        report = node.ctl_text("migrate", "late", "jane")
        assert "fetched 2 messages" in report, report
        assert len(account.folder(node.imap("jane"), "INBOX").messages) == 3


@contextlib.contextmanager
def cutting(port, word):
    """A port that leads to `port`. The first client that sends the word loses
    its connection."""
    cuts = []

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.create_connection(("127.0.0.1", port)) as server:
                other = {self.request: server, server: self.request}
                while data := (end := select.select(other, [], [])[0][0]) \
                        .recv(65536):
                    if word in data and not cuts:
                        cuts.append(data)
                        return
                    other[end].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        yield relay.server_address[1]
        relay.shutdown()
    assert cuts


@test
def a_lost_connection_makes_no_late_mail_of_the_copy():
    with Dovecot() as old, murder.Node(settings=NAMESPACE) as node, \
            cutting(old.imap_port, b":* (UID X-GUID)") as port:
        old.user("jane")
        old.register(node, "old", "--default", tls="none")
        node.ctl("backend", "set", "old", "--imap", f"127.0.0.1:{port}")
        node.user("jane")
        with old.imap("jane") as client:
            site.append(client, "INBOX", 1)
        node.ctl("migrate", "user", "jane")
        site.append(node.imap("jane"), "INBOX", 2)
        (old.mail / "jane").rename(old.folder / "before")
        site.run(node, *old.back())
        old.doveadm("save", "-u", "jane", input=message(3))
        node.ctl("migrate", "late", "jane")
        assert len(account.folder(node.imap("jane"), "INBOX").messages) == 3


def earlier_late_mail_hides_none(next_uid):
    """Returns what the first fetch prints."""
    with Dovecot() as old, murder.Node(settings=NAMESPACE) as node:
        old.user("jane")
        old.register(node, "old", "--default", tls="none")
        node.user("jane")
        with old.imap("jane") as client:
            site.append(client, "INBOX", 1)
        node.ctl("migrate", "user", "jane")
        old.doveadm("mailbox", "update", "-u", "jane", "--min-next-uid",
                    str(next_uid), "INBOX")
        old.doveadm("save", "-u", "jane", input=message(4))
        result = node.ctl("migrate", "late", "jane")
        (old.mail / "jane").rename(old.folder / "before")
        site.run(node, *old.back())
        for number in 5, 6:
            old.doveadm("save", "-u", "jane", input=message(number))
        node.ctl("migrate", "late", "jane")
        assert len(account.folder(node.imap("jane"), "INBOX").messages) == 4
        return str(result)


@test
def earlier_late_mail_hides_none_after_the_way_back():
    assert "UIDNEXT" not in earlier_late_mail_hides_none(4)


@test
def nor_does_late_mail_with_a_huge_uid():
    assert "UIDNEXT is not raised" in earlier_late_mail_hides_none(3 * 10**9)


@test
def read_marks_are_set_by_doveadm():
    private = """namespace others {
      location = maildir:%%h/Maildir:INDEXPVT=~/private/%%u\n}"""
    with Dovecot(private) as old, \
            listening(murder.Node(settings=NAMESPACE)) as node:
        fill(node)
        jane = node.imap("jane")
        site.append(jane, "Work/2026", 50, flags=r"(\Seen)")
        old.serve(node, "jane", "john", "mary")
        site.run(node, *old.back("--switch", "old"))
        for path in old.mail.rglob("murder-read-marks"):
            for line in path.read_text().splitlines():
                user, folder, uids = line.split("\t")
                old.doveadm("flags", "add", "-u", user, "\\Seen", "mailbox",
                            folder, "uid", uids)
        shared = account.folder(old.imap("john"), "Other Users/jane/Work/2026")
        assert [uid for uid, one in shared.messages.items()
                if "\\Seen" in one.flags] == [1]


class Traffic:
    """Delivers to jane, and looks at her INBOX, as an MTA and a client do."""

    def __init__(self, node):
        self.node = node
        self.delivered = []
        self.views = []
        self.ends = threading.Event()
        self.threads = [threading.Thread(target=one)
                        for one in (self.deliver, self.poll)]

    def deliver(self):
        for number in itertools.count(100):
            with self.node.lmtp() as lmtp:
                code = lmtp.deliver("a@example.org", ["jane"],
                                    message(number))["jane"][0]
            self.delivered.append((number, code))
            if self.ends.wait(0.01):
                return

    def poll(self):
        while not self.ends.wait(0.05):
            count = sum(code == 250 for _, code in self.delivered)
            with contextlib.suppress(imaplib.IMAP4.error, OSError):
                client = self.node.imap("jane")
                self.views.append((count, account.folder(client, "INBOX")))
                client.logout()

    def await_more(self):
        count = len(self.views)
        until(lambda: len(self.views) > count + 2, "no login succeeds")

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *exception):
        self.ends.set()
        for thread in self.threads:
            thread.join()


@test
def mail_arrives_throughout():
    with Dovecot() as old, all_listening(cluster.Cluster(3)) as nodes:
        nodes.user("jane")
        old.serve(nodes[0], "jane")
        with Traffic(nodes[1]) as traffic:
            traffic.await_more()
            site.run(nodes[2], *old.back())
            traffic.await_more()
            copied = sum(code == 250 for _, code in traffic.delivered)
            site.run(nodes[2], *old.back("--switch", "old"))
            traffic.await_more()
        final = account.folder(old.imap("jane"), "INBOX")
        assert {code for _, code in traffic.delivered} <= {250, 451}
        stored = [live_migration.number_of(one.text)
                  for one in final.messages.values()]
        accepted = [number for number, code in traffic.delivered if code == 250]
        assert sorted(stored) == accepted, (stored, traffic.delivered)
        # Dovecot may number its own deliveries of one second in any order.
        assert stored[:copied] == accepted[:copied], stored
        for count, view in traffic.views:
            assert view.uidvalidity == final.uidvalidity
            assert len(view.messages) >= count
            for uid, one in view.messages.items():
                assert final.messages[uid].text == one.text
        old.check_log()


@test
def homes_come_from_doveadm():
    name = "ann@example.org"
    with Dovecot() as old, listening(murder.Node()) as node:
        node.user(name)
        site.append(node.imap(name), "INBOX", 1)
        old.users[name] = "%s:{PLAIN}%s::::/mnt/mail/a/n/ann-2024/::\n" % (
            name, murder.PASSWORD % name)
        old.serve(node)
        homes = old.folder / "homes"
        homes.write_bytes(old.doveadm("user", "-u", name))

        # Dovecot would show an empty mailbox.
        assert "does not serve" in site.fails(
            node, *old.back("--switch", "old"))
        assert not node.ctl("user", "show", name).get("backend")

        site.run(node, "migrate", "back", old.mail, "--homes", homes,
                 "--home-root", "/mnt/mail", "--switch", "old", ACCEPT)
        assert list(account.folder(old.imap(name), "INBOX").messages) == [1]
        old.check_log()


@test
def dots_domains_and_a_frontend_without_mail():
    """Courier's names, and the active script where iRedMail has it."""
    ann, bob = "ann@example.org", "bob@example.org"
    theirs = """
    namespace inbox {\n separator = .\n prefix = INBOX.\n}
    namespace others {\n disabled = yes\n separator = .\n prefix = o.%%u.\n}
    namespace public {\n separator = .\n prefix = Shared.
      location = maildir:/mnt/mail/public/%d\n subscriptions = yes\n}
    plugin {\n sieve = file:~/sieve;active=~/sieve/dovecot.sieve\n}"""
    ours = """namespace = { separator = "."; altnamespace = false;
        always_prefixes = true; shared = "Shared"; };"""
    with Dovecot(theirs) as old, \
            all_listening(cluster.Cluster(1, settings=ours)) as nodes:
        node = nodes[0]
        for user in (ann, bob):
            node.user(user)
        node.ctl("mailbox", "create", "example.org!news")
        node.ctl("mailbox", "acl", "example.org!news", "anyone", "lrs")
        node.ctl("mailbox", "acl", "example.org!news", ann, "lrsi")
        client = node.imap(ann)
        for number, name in enumerate(("INBOX.a^b.c", "INBOX.INBOX.x",
                                       "INBOX.Shared")):
            ok(client.create(name))
            ok(client.subscribe(name))
            site.append(client, name, number)
        site.append(client, "Shared.news", 9)
        sieve = Sieve(node.sieve_port, ann)
        sieve.ok('PUTSCRIPT "dovecot"', "keep;\r\n")
        sieve.ok('SETACTIVE "dovecot"')
        wanted = {user: seen_by(node, user) for user in (ann, bob)}
        old.serve(node, ann, bob)
        site.run(nodes.add_frontend(), *old.back(
            "--switch", "old", "--sieve-active", "sieve/dovecot.sieve"))
        for user, view in wanted.items():
            assert seen_by(old, user) == view
        assert Sieve(old.sieve_port, ann).ok("LISTSCRIPTS") == [
            '"renamed-1" ACTIVE']
        old.check_log()


@test
def groups_get_the_same_rights():
    """Dovecot knows only the group that grants, and odd names survive."""
    users = ("jane", "john", "mary", "paul")
    with Dovecot() as old, \
            listening(murder.Node(settings=NAMESPACE)) as node:
        for user in users:
            node.user(user)
        node.ctl("acl-group", "add", "staff", "john", "mary")
        node.ctl("acl-group", "add", "caf\u00e9", "mary")
        jane = node.imap("jane")
        for number, name in enumerate(("a b", "~x", ".y", "cur", "A&-B",
                                       "n/new", "&ZYdO9g-", "Case", "case")):
            ok(jane.create(f'"{name}"'))
            site.append(jane, name, number)
        ok(jane.setacl('"a b"', "group:staff", "lrsi"))
        node.ctl("mailbox", "acl", "--", "user.jane.a b", "-group:cafe\u0301",
                 "i")
        wanted = {user: seen_by(node, user) for user in users}
        assert "i" not in wanted["mary"]["rights"]["Other Users/jane/a b"]
        for user in ("john", "mary"):
            old.users[user] = "%s:{PLAIN}%s::::::userdb_acl_groups=staff\n" % (
                user, murder.PASSWORD % user)
        old.serve(node, "jane", "paul")
        site.run(node, *old.back("--switch", "old"))
        for user in users:
            found = seen_by(old, user)
            for part, value in wanted[user].items():
                assert found[part] == value, (user, found[part], value)


@test
def public_folders_need_the_acl_plugin():
    without = "mail_plugins =\nprotocol imap {\n mail_plugins =\n}"
    with Dovecot(without) as old, \
            listening(murder.Node(settings=NAMESPACE)) as node:
        node.user("jane")
        node.ctl("mailbox", "create", "board")
        node.ctl("mailbox", "acl", "board", "anyone", "lrs")
        old.serve(node, "jane")
        assert "ignores their ACLs" in site.fails(
            node, *old.back("--switch", "old"))
        assert site.run(node, *old.back(
            "--switch", "old", "--accept-wider-rights"))["switched"] == 2


@test
def mail_that_dovecot_has_stored_stays():
    with Dovecot() as old, listening(murder.Node()) as node:
        node.user("jane")
        site.append(node.imap("jane"), "INBOX", 1)
        old.serve(node, "jane")
        site.run(node, *old.back())
        there = old.imap("jane")
        site.append(there, "INBOX", 2, flags=r"(\Seen)")
        assert "did not write" in site.fails(node, *old.back("--switch", "old"))
        assert len(account.folder(there, "INBOX").messages) == 2
        site.expunge(there, "INBOX", "2")
        assert "has given out" in site.fails(node, *old.back("--switch", "old"))


if reason := dovecot_server.missing() or live_migration.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
