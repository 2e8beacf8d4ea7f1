#!/usr/bin/env python3
"""A name passes to another person in the account source. Nothing of one person
may reach the other, however the account was made."""

import contextlib
import http.server
import itertools
import json
import tempfile
import threading
from pathlib import Path

import cluster
import dav_client
import line_clients
import murder
import odd_server
import source_site
from imap_client import literal
from ldap_server import Directory
from mta_client import Auth, Socketmap
from murder import PASSWORD
from accounts.pam import LATER, login
from polling import until
from source_site import configure, deliver, section, session
from commands.troubles import await_trouble
from users_site import add_administrator, refused

test = murder.Tests()

HELD = "NO [CONTACTADMIN]"
IDS = itertools.count(1)


class Panel(source_site.Sqlite):
    """The column `login` has the id."""

    def __init__(self, node):
        super().__init__(Path(node.folder, "accounts.db"))
        self.with_ids = self.settings(user_query=self.user_query.replace(
            "SELECT", "SELECT login AS account_id,"))

    def add(self, local):
        user = super().add(local)
        self.set(user, f"login = '{next(IDS)}'")
        return user

    def delete(self, user, table="account"):
        self.run(f"DELETE FROM {table} WHERE email = '{user}';")

    def reuse(self, user):
        self.delete(user)
        self.add(user.split("@")[0])

    def rename(self, user, local):
        new = f"{local}@{self.domain}"
        self.set(user, f"email = '{new}', "
                 f"password = '{source_site.hashed(PASSWORD % new)}'")
        return new

    @contextlib.contextmanager
    def down(self):
        self.run("ALTER TABLE account RENAME TO away;")
        yield
        self.run("ALTER TABLE away RENAME TO account;")


@contextlib.contextmanager
def site(has_ids=True):
    with source_site.new_node() as node:
        panel = Panel(node)
        configure(node, panel.with_ids if has_ids else panel.settings())
        yield node, panel


def binding(node, user):
    return node.ctl("user", "show", user)["binding"]


def await_binding(node, user, wanted="bound"):
    until(lambda: binding(node, user) == wanted, f"{user} is {wanted}")


def expect_held(node, panel, user):
    panel.reuse(user)
    assert login(node, user) == HELD, user
    assert deliver(node, user) == 451, user


def imports(node, user):
    """The commands that bring mail, a calendar and a script."""
    folder = Path(tempfile.mkdtemp(dir=node.folder))
    line_clients.write_maildir(folder / "Maildir", 1)
    (folder / "a.ics").write_bytes(dav_client.event("a"))
    (folder / "a.sieve").write_text("keep;")
    return (("import", "--user", user, str(folder / "Maildir")),
            ("import", "--user", user, str(folder / "a.ics")),
            ("sieve", "put", user, "a", str(folder / "a.sieve")))


@test
def an_administrators_command_binds_the_account():
    with site() as (node, panel):
        added, handed, reset, listed = map(
            panel.add, ("added", "handed", "reset", "listed"))
        node.ctl("user", "add", added, "--external")
        expect_held(node, panel, added)
        node.user(handed)
        node.ctl("user", "passwd", handed, "--external")
        expect_held(node, panel, handed)
        assert deliver(node, reset) == 250
        node.ctl("user", "set", reset, "--reset-identity")
        expect_held(node, panel, reset)
        Path(node.folder, "list").write_text(listed + ":\n")
        node.ctl("user", "import", node.folder + "/list")
        expect_held(node, panel, listed)
        node.ctl("user", "add", "early", "--external")
        renamed = panel.add("renamed")
        node.ctl("user", "rename", "early", renamed)
        expect_held(node, panel, renamed)


@test
def rights_stay_with_the_person():
    with site() as (node, panel):
        owner, by_imap, by_ctl = map(panel.add, ("owner", "imap", "ctl"))
        session(node, owner).ok(f"SETACL INBOX {by_imap} lr")
        expect_held(node, panel, by_imap)
        node.ctl("mailbox", "create", "news")
        assert "warning" not in node.ctl("mailbox", "acl", "news", by_ctl, "lr")
        expect_held(node, panel, by_ctl)


@test
def the_new_person_has_none_of_the_leavers_rights():
    with site() as (node, panel):
        owner = session(node, panel.add("owner"))
        node.ctl("mailbox", "create", "news")
        for local, remedy in ("a", ["remove"]), ("b", ["rename"]):
            user = panel.add(local)
            owner.ok(f"SETACL INBOX {user.upper()} lr")
            node.ctl("acl-group", "add", "staff", user)
            node.ctl("mailbox", "acl", "news", "group:staff", "lr")
            node.ctl("user", "set", user, "--admin")
            expect_held(node, panel, user)
            node.ctl("user", *remedy, user,
                     *(["old." + user] if remedy == ["rename"] else []))
            listed = session(node, user).text('LIST "" *')
            assert "owner" not in listed and "news" not in listed, listed
            assert not node.ctl("user", "show", user)["admin"]


@test
def a_migration_binds_or_reserves_the_account():
    for is_gone in False, True:
        with site() as (node, panel), odd_server.Server() as old:
            user = panel.add("jane")
            old.folders[b"INBOX"].acl = user.encode() + b" lrswipkxtea"
            old.folders[b"INBOX"].add(murder.message(1))
            old.register(node)
            node.ctl("backend", "set", "old", "--sieve", "none", "--pop3",
                     "none")
            with panel.down():  # or the node may bind it in the background
                node.ctl("user", "set", user, "--backend", "old")
                done = node.run_ctl("migrate", "user", user)
                assert done.returncode, done
                assert "cannot be bound" in done.stdout + done.stderr, done
                if is_gone:
                    panel.delete(user, "away")
            report = str(node.ctl("migrate", "user", user))
            assert ("--reset-identity" in report) == is_gone, report
            expect_held(node, panel, user)


@test
def an_import_waits_for_the_source_and_reserves_a_leavers_account():
    with site() as (node, panel):
        for number in range(3):
            user = f"gone{number}@{panel.domain}"
            node.ctl("user", "add", user, "--external")
            command = imports(node, user)[number]
            with panel.down():
                refused(node, "cannot be bound", *command)
            node.ctl(*command)
            expect_held(node, panel, user)


@test
def an_account_is_bound_when_its_source_has_the_user():
    with site() as (node, panel):
        user, early = panel.add("jane"), "early@" + panel.domain
        with panel.down():
            assert "no answer" in node.ctl("user", "add", user,
                                           "--external")["warning"]
        add_administrator(node, "root")
        session(node, "root").ok(f'CREATE "user/{early}"')
        await_binding(node, user)
        assert binding(node, early) == "none"
        panel.add("early")
        await_binding(node, early)


@test
def older_accounts_are_bound_when_the_source_gets_ids():
    with site(has_ids=False) as (node, panel):
        users = [panel.add(f"u{number}") for number in range(12)]
        for user in users:
            assert deliver(node, user) == 250
        node.ctl("backup", node.folder + "/backup")
        panel.delete(users[0])
        node.stop()
        source_site.write(node, panel.with_ids)
        node.start()
        for user in users[1:]:
            await_binding(node, user)
        await_binding(node, users[0], "reserved")
        for user in users[:2]:
            expect_held(node, panel, user)
        node.ctl("user", "remove", users[2])
        node.ctl("restore", node.folder + "/backup", "--user", users[2],
                 "--with-credentials")
        expect_held(node, panel, users[2])


@test
def reserving_takes_nothing_from_those_who_are_still_there():
    with site(has_ids=False) as (node, panel):
        printer, team, gone = map(panel.add, ("printer", "team", "zgone"))
        for user in printer, team, gone:
            assert deliver(node, user) == 250
        node.ctl("user", "set", team, "--no-login")
        panel.delete(team)
        panel.delete(gone)
        panel.set(printer, "lmtp = 0, imaptls = 0")
        assert Auth(node.auth_port).plain(printer).startswith("OK")
        configure(node, panel.with_ids)
        await_binding(node, gone, "reserved")
        assert Auth(node.auth_port).plain(printer).startswith("OK")
        assert deliver(node, team) == 250
        panel.run("ALTER TABLE account DROP smtpsecured;")
        assert "no account source" in node.ctl(
            "user", "set", gone, "--reset-identity")["warning"]
        await_binding(node, gone, "reserved")
        assert node.status()["health"]["state"] == "well"


@test
def the_queries_change_node_by_node():
    with cluster.Cluster(3, "mail_groups = 1;", env={
            "MURDER_TUNE": "settings_differ_ms=2000"}) as nodes:
        panel = Panel(nodes[0])
        user = panel.add("jane")
        for node in nodes.nodes:
            configure(node, panel.settings())
        node.ctl("user", "add", user, "--external")
        configure(node, panel.with_ids.replace("active = 1", "active = 2"))
        await_trouble(node, "settings_differ")
        node.ctl(*imports(node, user)[0])
        assert binding(node, user) == "none"
        for node in nodes[1:]:
            configure(node, panel.with_ids)
        await_trouble(nodes[0], "settings_differ")
        assert login(nodes[0], user) == "OK"
        configure(nodes[0], panel.with_ids)
        await_binding(node, user)


@test
def a_minority_binds_no_account_and_releases_no_address():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        a, b, odd = nodes
        panel = Panel(a)
        jane, ann = panel.add("jane"), panel.add("ann")
        for node in nodes:
            configure(node, panel.with_ids)
        assert login(a, ann) == "OK"
        a.ctl("user", "rename", ann, "new" + ann, "--keep-address")
        aliases = a.ctl("alias", "list")
        configure(odd, panel.with_ids.replace("login AS", "email AS"))
        assert login(odd, jane) == LATER
        assert deliver(odd, jane) == 451
        assert login(b, jane) == "OK"
        assert binding(b, jane) == "bound"
        assert login(odd, ann) != "OK"
        assert deliver(odd, ann) == 451
        assert a.ctl("alias", "list") == aliases


@test
def the_majority_binds_the_accounts_that_a_minority_serves():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        a, b, odd = nodes
        panel = Panel(a)

        def expect_bound(local):
            user = panel.add(local)
            assert deliver(odd, user) == 250
            await_binding(a, user)
            expect_held(a, panel, user)

        for node in nodes:
            configure(node, panel.with_ids)
        a.ctl("user", "add", "early@" + panel.domain, "--external")
        configure(odd, panel.with_ids.replace("login AS", "email AS"))
        for node in a, b:
            node.ctl("reload")
        expect_bound("early")
        odd.user("owner")
        grantee = panel.add("grantee")
        session(odd, "owner").ok(f"SETACL INBOX {grantee} lr")
        await_binding(odd, grantee)
        configure(odd, panel.settings().replace("active = 1", "active < 2"))
        unknown = panel.add("unknown")  # to the majority
        panel.set(unknown, "active = 0")
        assert deliver(odd, unknown) == 250
        expect_bound("no-id")
        assert binding(a, unknown) == "none"
        for node in a, b:
            configure(node, panel.with_ids.replace("active = 1", "active > 0"))
        expect_bound("all-changed")


@test
def an_empty_source_reserves_no_account():
    with site(has_ids=False) as (node, panel):
        users = [panel.add(f"u{number:02}") for number in range(12)]
        for user in users:
            assert deliver(node, user) == 250
        panel.run("UPDATE account SET active = 0;")
        configure(node, "")  # or the source would count as down
        configure(node, panel.with_ids)
        node.ctl(*imports(node, users[0])[0])
        assert {binding(node, user) for user in users} == {"none"}


@test
def an_undeleted_account_is_bound():
    with site(has_ids=False) as (node, panel):
        user = panel.add("jane")
        session(node, user).ok("APPEND INBOX " + literal("x"))
        inbox = f"{panel.domain}!user.jane"
        node.ctl("user", "remove", user)
        configure(node, panel.with_ids)
        node.ctl("mailbox", "undelete", inbox, "--with-credentials")
        expect_held(node, panel, user)


@test
def a_kept_address_yields_to_a_new_person():
    for has_ids in True, False:
        with site(has_ids) as (node, panel):
            # A source that has lost all its known users counts as broken.
            assert deliver(node, panel.add("stays")) == 250
            names = [panel.add("n0")]
            assert deliver(node, names[0]) == 250
            for local in "n1", "n2", "n3", "n4":
                node.ctl("user", "rename", names[-1],
                         f"{local}@{panel.domain}", "--keep-address")
                assert deliver(node, names[-1]) == 250  # not renamed there yet
                names.append(panel.rename(names[-1], local))
            node.ctl("alias", "add", "all@" + panel.domain, names[0])
            assert deliver(node, names[0]) == 250
            with panel.down():
                assert deliver(node, names[0]) == 451
            for local in "n0", "n1", "n2":
                panel.add(local)
            assert deliver(node, names[0].replace("@", "+a@")) == 250
            assert login(node, names[1]) == "OK"
            maps = Socketmap(node.map_port)
            assert maps.ask("aliases", names[2]).startswith("NOTFOUND")
            assert maps.ask("senders", names[2]) == "OK " + names[2]
            assert deliver(node, "all@" + panel.domain) == 250
            assert [session(node, name).count()
                    for name in (names[0], names[4])] == [1, 7]
            assert node.ctl("user", "show", names[4])["aliases"] == [
                "all@" + panel.domain, names[3]]
            node.user(names[3])
            node.ctl("user", "remove", names[3])
            assert deliver(node, names[3]) == 550


@test
def a_restored_kept_address_still_yields():
    with site() as (node, panel), source_site.new_node() as other:
        user = panel.add("ann")
        assert deliver(node, user) == 250
        node.ctl("user", "rename", user, panel.rename(user, "berg"),
                 "--keep-address")
        node.ctl("backup", node.folder + "/backup")
        configure(other, panel.with_ids)
        other.ctl("restore", node.folder + "/backup")
        panel.add("ann")
        assert deliver(other, user) == 250
        assert session(other, user).count() == 1


@test
def ldap_and_a_passwd_file_bind_too():
    with Directory() as ldap, site() as (node, _):
        configure(node, ldap.preset())
        entry = ldap.entries[ldap.person("eve")]
        entry["objectguid"] = ["1"]
        node.ctl("user", "add", "eve", "--external")
        entry["objectguid"] = ["2"]
        assert login(node, "eve") == HELD
        assert deliver(node, "eve") == 451
        node.ctl("user", "rename", "eve", "eve.old", "--keep-address")
        assert deliver(node, "eve") == 250
        assert session(node, "eve").count() == 1
        ldap.kill()
        assert deliver(node, "eve") == 250

        path = Path(node.folder, "users")
        line = f"kim:{{PLAIN}}{PASSWORD % 'kim'}::::::account_id=%d\n"
        path.write_text(line % 1)
        configure(node, section("passwd_file", path=str(path)))
        node.ctl("user", "add", "kim", "--external")
        path.write_text(line % 22)
        assert login(node, "kim") == HELD


class Lookup(http.server.BaseHTTPRequestHandler):
    """Finds every user, with the id that the server has."""

    def do_GET(self):
        body = json.dumps({"account_id": self.server.account_id}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@test
def a_web_service_binds_too():
    with site() as (node, _), http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), Lookup) as server:
        server.account_id = "1"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        configure(node, section(
            "http_lookup",
            user_url=f"http://127.0.0.1:{server.server_port}/%u"))
        node.ctl("user", "add", "kim@web.test", "--external")
        server.account_id = "2"
        assert deliver(node, "kim@web.test") == 451
        server.shutdown()


@test
def import_config_asks_for_an_id():
    with murder.Node() as node:
        path = Path(node.folder, "dovecot-sql.conf.ext")
        for column, asks in ("home", True), ("created AS account_id", False):
            path.write_text(
                "driver = sqlite\nconnect = /a.db\n"
                "password_query = SELECT password FROM m WHERE name = '%u'\n"
                f"user_query = SELECT {column} FROM m WHERE name = '%u'\n")
            report = node.run_ctl("import-config", str(path)).stderr
            assert ("AS account_id` to sql.user_query" in report) == asks


test.run()
