#!/usr/bin/env python3
"""Users of a control panel who are inactive, or limited to protocols or
networks, move from Dovecot and keep their limits. The panel's table is like
iRedMail's, and both of Dovecot's queries test it."""

import contextlib
import imaplib
import re
import smtplib
import sqlite3
import sys
from pathlib import Path

import dovecot_server
import interop
from interop import murder
from murder import message, ok

from line_clients import Pop3, Sieve, listening, uidls  # of the scenarios
from polling import outlast

test = murder.Tests()

SCRIPT = 'require "fileinto";\r\nif size :over 1M { fileinto "INBOX"; }\r\n'
ALL = {"imap", "pop3", "sieve"}

# Each user's limit, and the protocols that it leaves on the loopback.
LIMITS = {
    "free": ("active = 1", ALL),
    "noimap": ("enableimap = 0", {"pop3", "sieve"}),
    "nopop3": ("enablepop3 = 0", {"imap", "sieve"}),
    "nosieve": ("enablesieve = 0", {"imap", "pop3"}),
    "inactive": ("active = 0", set()),
    "barred": ("nologin = 1", set()),
    "office": ("allow_nets = '192.0.2.0/24'", set()),
}

TABLE = """CREATE TABLE mailbox (username, password, created, allow_nets,
    nologin, active DEFAULT 1, enableimap DEFAULT 1, enablepop3 DEFAULT 1,
    enablesieve DEFAULT 1, enablelmtp DEFAULT 1, enablesmtp DEFAULT 1,
    `enablelib-storage` DEFAULT 1)"""
ROW = "FROM mailbox WHERE username = '%u' AND "
ENABLED = "`enable%Ls` = 1 AND active = 1"
LOGIN = "SELECT password, allow_nets, nologin "
HOME = "SELECT '/mnt/mail/' || created AS home, 5000 AS uid, 5000 AS gid "
SQL = "driver = sqlite\nconnect = /mnt/panel.db\n"

DOVECOT = """
protocols = imap lmtp pop3 sieve
auth_default_realm = example.org
auth_cache_size = 1M
plugin {
  sieve = file:~/sieve;active=~/.dovecot.sieve
}
service pop3-login {
  inet_listener pop3 {
    port = %d
  }
  inet_listener pop3s {
    port = 0
  }
}
service managesieve-login {
  inet_listener sieve {
    port = %d
  }
}
"""


def address(name):
    return name + "@example.org"


class Site(dovecot_server.Dovecot):
    def __init__(self, continues=True):
        self.continues = continues
        self.pop3_port, self.sieve_port = murder.free_port(), murder.free_port()
        self.created = 0
        super().__init__(DOVECOT % (self.pop3_port, self.sieve_port))

    def prepare(self, text):
        text = text.replace("passwd-file\n  args = /mnt/users",
                            "sql\n  args = /mnt/sql.conf.ext")
        if not self.continues:
            text = text.replace("result_success = continue", "")
        super().prepare(text.replace("args = /mnt/masters",
                                     "args = username_format=%n /mnt/masters"))
        (self.folder / "sql.conf.ext").write_text(
            f"{SQL}password_query = {LOGIN}{ROW}{ENABLED}\n"
            f"user_query = {HOME}{ROW}{ENABLED}\n")
        self.panel(TABLE)

    def panel(self, statement, *values):
        with contextlib.closing(sqlite3.connect(
                self.folder / "panel.db")) as panel, panel:
            panel.execute(statement, values)

    def add(self, name):
        self.created += 1
        self.panel("INSERT INTO mailbox (username, password, created) VALUES "
                   "(?, ?, ?)", address(name),
                   "{PLAIN}" + murder.PASSWORD % address(name), self.created)

    def change(self, name, assignment):
        self.panel(f"UPDATE mailbox SET {assignment} WHERE username = ?",
                   address(name))
        self.doveadm("auth", "cache", "flush")

    def fill(self, *names):
        """Gives each user a message, a script and the limit. The UIDLs."""
        found = {}
        for name in names:
            self.add(name)
            with self.imap(address(name)) as client:
                ok(client.append("INBOX", None, None, message(1)))
            client = Sieve(self.sieve_port, address(name))
            client.ok('PUTSCRIPT "rules"', SCRIPT)
            client.ok('SETACTIVE "rules"')
            client.close()
            found[name] = uidls(self.pop3_port, address(name))
            self.change(name, LIMITS[name][0])
        return found

    def source(self):
        return (f'sql = {{ driver = "sqlite"; database = '
                f'"{self.folder}/panel.db"; password_query = "{LOGIN}'
                f'{ROW}{ENABLED}"; user_query = "SELECT created AS '
                f'account_id {ROW}{ENABLED}"; identity_query = "SELECT created '
                f'AS account_id {ROW}true"; }}; sources.cache = "0s";')

    def serve(self, node):
        self.register(node, "old", "--default",
                      "--pop3", f"127.0.0.1:{self.pop3_port}",
                      "--sieve", f"127.0.0.1:{self.sieve_port}")

    def follow(self, printed):
        """Does what `backend check` has printed. The manual says the same."""
        blocks = re.findall(r"(?ms)^\w+db \{.*?^\}\n", printed)
        condition = re.search(r"(?m)^'%.*", printed)[0]
        manual = Path(murder.ROOT, "docs/backends.md").read_text()
        assert len(blocks) == 2, printed
        for part in (*blocks, condition):
            assert re.sub(r"\bmaster(?=-| /)", "murder", part) in manual, part
        (self.folder / "murder-sql.conf.ext").write_text(
            f"{SQL}user_query = {HOME}{ROW}{condition}\n")
        with (self.folder / "conf").open("a") as conf:
            conf.write("".join(blocks).replace("/etc/dovecot", "/mnt"))
        self.kill()
        self.start()


def new_node(settings=""):
    return listening(murder.Node(
        settings=settings + 'namespace = { shared = "Shared"; };'))


def admitted(server, name):
    """The protocols to which the user can log in."""
    found = set()
    with contextlib.suppress(imaplib.IMAP4.error):
        server.imap(address(name)).logout()
        found.add("imap")
    for protocol, client, port in (("pop3", Pop3, server.pop3_port),
                                   ("sieve", Sieve, server.sieve_port)):
        with contextlib.suppress(AssertionError):
            client(port, address(name)).close()
            found.add(protocol)
    return found


def migrate(node, name, *options):
    entry, = node.ctl("migrate", "user", address(name), *options)["migrations"]
    return " ".join(one["text"] for one in entry["findings"])


def check(node, name):
    return node.run_ctl("backend", "check", "old", address(name))


@test
def the_second_name_moves_users_with_their_limits():
    """The short case, for the default run."""
    with Site() as old, new_node() as node:
        before = old.fill("noimap")
        old.serve(node)
        node.user(address("noimap"))
        refusal = check(node, "noimap")
        assert refusal.returncode == 1, refusal
        old.follow(refusal.stdout)
        assert "switched off" in migrate(node, "noimap")
        assert admitted(node, "noimap") == {"pop3", "sieve"}
        assert uidls(node.pop3_port, address("noimap")) == before["noimap"]


@test
def limited_users_move_and_follow_the_panel():
    with Site() as old, new_node(old.source()) as node:
        before = old.fill(*LIMITS)
        old.serve(node)
        for name in ("noimap", "inactive", "office"):
            done = node.run_ctl("migrate", "user", address(name))
            assert f"`murderctl backend check old {address(name)}`" \
                in done.stderr, done
            assert check(node, name).returncode == 1
        old.follow(check(node, "inactive").stdout)

        assert check(node, "nobody").returncode == 1
        with smtplib.LMTP("127.0.0.1", old.lmtp_port) as client:
            client.ehlo()
            client.mail("")
            assert client.rcpt(address("inactive"))[0] == 550
        for name, (_, protocols) in LIMITS.items():
            assert check(node, name).returncode == 0, check(node, name)
            assert admitted(old, name) == admitted(node, name) == protocols
            said = migrate(node, name)
            assert ("account source limits" in said) == (name != "free"), said
            assert admitted(node, name) == protocols, name
        node.ctl("migrate", "verify", "--all")
        node.ctl("migrate", "late", "--all")
        node.ctl("backend", "remove", "old")

        old.panel("UPDATE mailbox SET active = 1, enableimap = 1, "
                  "enablepop3 = 1, enablesieve = 1, allow_nets = NULL, "
                  "nologin = NULL")
        for name in LIMITS:
            (_, text), = interop.messages(node, address(name), "INBOX")
            assert text == message(1)
            assert uidls(node.pop3_port, address(name)) == before[name]
            assert Sieve(node.sieve_port, address(name)).ok(
                'GETSCRIPT "rules"') == [SCRIPT]


@test
def an_inactive_users_mail_goes_to_no_other_person():
    with Site() as old, new_node(old.source()) as node:
        old.fill("inactive")
        old.serve(node)
        old.follow(check(node, "inactive").stdout)
        migrate(node, "inactive")
        node.ctl("backend", "remove", "old")
        old.panel("DELETE FROM mailbox")
        old.add("inactive")
        assert not admitted(node, "inactive")


@test
def limits_stay_without_an_account_source():
    with Site() as old, new_node() as node:
        old.fill(*LIMITS)
        old.serve(node)
        old.follow(check(node, "office").stdout)
        for name, (_, protocols) in LIMITS.items():
            node.user(address(name))
            node.ctl("migrate", "assign", address(name))
            assert admitted(node, name) == protocols, name
            migrate(node, name, "--dry-run")
            assert ("locked" in migrate(node, name)) == (not protocols)
            assert admitted(node, name) == protocols, name


@test
def networks_that_admit_the_node_are_not_dropped():
    with Site() as old, new_node() as node, new_node(old.source()) as other:
        old.fill("free")
        old.change("free", "allow_nets = '127.0.0.0/8'")
        for one in (node, other):
            old.serve(one)
        node.user(address("free"))
        done = node.run_ctl("migrate", "user", address("free"))
        assert done.returncode == 1 and "some networks" in done.stderr, done
        migrate(node, "free", "--accept-wider-rights")
        assert "some networks" not in migrate(other, "free")


def stops_at_networks(node, name):
    done = node.run_ctl("migrate", "user", address(name))
    return done.returncode == 1 and "some networks" in done.stderr


@test
def nor_by_a_source_that_lacks_them():
    with Site() as old, new_node(old.source().replace("allow_nets, ", "")) \
            as node:
        old.fill("free")
        old.change("free", "allow_nets = '127.0.0.0/8'")
        old.serve(node)
        assert stops_at_networks(node, "free")


@test
def nor_for_a_user_without_imap():
    with Site() as old, new_node() as node:
        old.fill("noimap")
        old.change("noimap", "allow_nets = '127.0.0.0/8'")
        old.serve(node)
        old.follow(check(node, "noimap").stdout)
        node.user(address("noimap"))
        assert stops_at_networks(node, "noimap")
        node.ctl("user", "set", address("noimap"), "--no-login")
        assert "some networks" in migrate(node, "noimap")


@test
def a_source_that_needs_the_password_shows_no_limit():
    source = ('sql = { driver = "sqlite"; database = "%s/panel.db"; '
              'password_query = "SELECT NULL AS password, \'Y\' AS nopassword '
              + ROW.replace("%", "%%")
              + 'password = \'{PLAIN}\' || \'%%w\'"; };')
    with Site() as old, new_node(source % old.folder) as node:
        old.fill("nopop3")
        old.change("nopop3", "allow_nets = '127.0.0.0/8'")
        old.serve(node)
        assert "some networks" in migrate(node, "nopop3")
        assert admitted(node, "nopop3") == {"imap", "sieve"}


@test
def limits_of_the_userdb_look_like_errors():
    with Site(continues=False) as old, new_node(old.source()) as node:
        old.fill("free", "nopop3", "inactive")
        old.serve(node)
        for name in ("nopop3", "inactive"):
            done = node.run_ctl("migrate", "user", address(name))
            assert done.returncode == 1 and "backend check old" in done.stderr
            assert "userdb" in check(node, name).stdout
        old.follow(check(node, "nopop3").stdout)
        for name in ("nopop3", "inactive"):
            assert "account source limits" in migrate(node, name)
            assert admitted(node, name) == LIMITS[name][1]


@test
def a_refused_service_does_not_stop_the_move():
    with Site() as old, new_node(old.source()) as node:
        old.fill("nopop3", "nosieve")
        old.serve(node)
        for name, service, lost in (("nopop3", "POP3", "UIDLs"),
                                    ("nosieve", "ManageSieve", "scripts")):
            done = check(node, name)
            assert done.returncode == 0, done
            assert f"{service}: warning" in done.stdout, done
            assert re.search(f"{lost}.* are not copied", migrate(node, name))
            assert admitted(node, name) == LIMITS[name][1]
        node.ctl("migrate", "verify", "--all")
        node.ctl("backend", "remove", "old")


@test
def a_refused_recipient_fails_the_check_only_as_an_address():
    with Site() as old, new_node() as node:
        old.fill("free")
        old.change("free", "enablelmtp = 0")
        old.serve(node)
        assert "LMTP: FAILED" in check(node, "free").stdout
        assert "LMTP: warning" in node.ctl_text("backend", "check", "old",
                                                "free")


@test
def late_mail_follows_a_rename_in_the_panel_and_no_namesake():
    with Site() as old, new_node(old.source()) as node:
        old.fill("free")
        old.serve(node)
        migrate(node, "free")
        old.change("free", "username = '%s', password = '{PLAIN}%s'"
                   % (address("new"), murder.PASSWORD % address("new")))
        node.ctl("user", "rename", address("free"), address("new"))
        ok(old.imap(address("new")).append("INBOX", None, None, message(2)))
        node.ctl("migrate", "late", "--all")
        node.ctl("migrate", "verify", address("new"))

        outlast(1)  # Dovecot takes a UIDVALIDITY from the clock
        old.add("free")
        old.doveadm("auth", "cache", "flush")
        ok(old.imap(address("free")).append("INBOX", None, None, message(3)))
        ok(old.imap(address("new")).append("INBOX", None, None, message(4)))
        node.ctl("migrate", "late", "--all")
        mail = interop.messages(node, address("new"), "INBOX")
        assert [text for _, text in mail] == [message(n) for n in (1, 2, 4)]


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
