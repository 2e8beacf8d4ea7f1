#!/usr/bin/env python3
"""A source of accounts that is broken or changed gives no false verdict."""

import contextlib
import http.server
import json
import shutil
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import murder
import perimeter
import source_site
from accounts import pam
from accounts.pam import LATER, WRONG, login
from commands.troubles import await_trouble, await_well
from ldap_server import Directory
from login_client import events
from mta_client import Auth
from murder import PASSWORD
from polling import throughout, until
from source_site import configure, deliver, hashed, section, session

test = murder.Tests()

JANE, KIM = "jane@example.org", "kim@example.org"
HELD = "NO [CONTACTADMIN]"


class Users(http.server.BaseHTTPRequestHandler):
    """As web frameworks do, it answers an unknown path with 404 and JSON."""

    def log_message(self, *_):
        pass

    def reply(self, status, value):
        self.send_response(503 if self.server.is_down else status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def answer(self, user, verdict):
        if self.server.has_moved or "/" in self.path[1:]:
            self.reply(404, {"detail": "Not Found", "path": self.path})
        elif user not in self.server.users:
            self.reply(404, {"detail": self.server.unknown, "path": self.path})
        else:
            self.reply(200, verdict)

    def do_GET(self):
        user = urllib.parse.unquote(self.path[1:])
        self.answer(user, {"password": hashed(PASSWORD % user)})

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        user = asked["username"]
        if "probe" in user:
            self.server.answers_probes.wait()
        right = asked["password"] == self.server.password % user
        if not right and user in self.server.users:
            self.server.wrong.append(user)
        self.answer(user, {"success": right})


@contextlib.contextmanager
def web_service(*users):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Users) as server:
        server.users, server.is_down = set(users), False
        server.has_moved, server.unknown = False, "Not Found"
        server.password, server.wrong = PASSWORD, []
        server.answers_probes = threading.Event()
        server.answers_probes.set()
        server.url = f"http://127.0.0.1:{server.server_port}/%u"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def checking(server):
    return section("http_lookup", timeout="30s",
                   password_url=server.url.replace("%u", "check"))


def asking(*servers):
    return section("http_lookup", user_url=[one.url for one in servers],
                   timeout="30s")


@test
def a_moved_route_bounces_no_mail():
    with web_service(JANE) as server, source_site.new_node() as node:
        configure(node, asking(server))
        client = session(node, JANE)
        assert (deliver(node, JANE), deliver(node, KIM)) == (250, 550)
        server.users.clear()
        assert (deliver(node, JANE), deliver(node, KIM)) == (451, 451)
        assert login(node, JANE) == LATER
        assert JANE in await_trouble(node, "http_lookup")["problem"]
        client.ok("NOOP")

        until(lambda: node.ctl("user", "show", JANE).get("last_login"))
        node.stop()
        node.start()
        assert deliver(node, JANE) == 451

        server.users.add(KIM)
        assert (deliver(node, KIM), deliver(node, JANE)) == (250, 550)
        await_well(node)


@test
def the_only_known_user_can_be_deleted():
    with web_service(JANE) as server, source_site.new_node() as node:
        server.unknown = "no such user"
        configure(node, asking(server))
        assert deliver(node, JANE) == 250
        server.has_moved = True
        assert deliver(node, JANE) == 451
        server.has_moved = False
        server.users.clear()
        assert (deliver(node, JANE), login(node, JANE)) == (550, WRONG)
        await_well(node)

        # With a 404 like that of a wrong path, another account shows it.
        server.unknown, server.users = "Not Found", {KIM}
        configure(node, "")
        node.ctl("user", "add", KIM, "--external")
        configure(node, asking(server))
        server.users.add(JANE)
        assert deliver(node, JANE) == 250
        server.users.remove(JANE)
        assert deliver(node, JANE) == 550


@test
def a_moved_password_url_is_no_wrong_password():
    with web_service(JANE, KIM) as server, source_site.new_node() as node:
        server.answers_probes.clear()  # so that one is outdated when it ends
        configure(node, checking(server))
        assert deliver(node, JANE) == 451  # nobody has said that she is none
        assert login(node, JANE) == login(node, KIM) == "OK"
        assert deliver(node, JANE) == 250
        assert login(node, "nobody@example.org") == WRONG
        server.users.remove(KIM)
        assert {login(node, KIM) for _ in range(5)} == {WRONG}
        assert server.wrong == [JANE]  # one check, however often KIM tries

        failed = len(events(node, event="login_failed"))
        server.has_moved = True
        assert login(node, JANE) == login(node, "new@example.org") == LATER
        server.answers_probes.set()
        assert JANE in await_trouble(node, "http_lookup")["problem"]
        assert login(node, "new@example.org") == LATER
        node.stop()
        node.start()
        assert login(node, JANE) == LATER
        assert len(events(node, event="login_failed")) == failed
        server.has_moved = False
        await_well(node)
        assert login(node, JANE) == "OK"


def check_refusing_all(node, kind, users, spoil, mend):
    """Two changed passwords are believed, and a guess is never excused."""
    for user in users:
        assert login(node, user) == "OK"
    spoil()
    assert [login(node, user) for user in users] == [WRONG, WRONG, LATER]
    assert login(node, users[0]) == LATER
    assert login(node, users[0], "guess") == WRONG
    assert "accepted before" in await_trouble(node, kind)["problem"]
    mend()
    assert login(node, users[0]) == "OK"
    await_well(node)


@test
def a_source_that_refuses_all_good_passwords_is_down():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        for user in users:
            db.set(user, f"password = '{PASSWORD % user}'")
        configure(node, db.settings(user_query=None, password_query=(
            "SELECT NULL AS password, 'Y' AS nopassword FROM account "
            "WHERE email = '%u' AND password = '%w' AND active")))
        check_refusing_all(node, "sql", users,
                           lambda: db.run("UPDATE account SET active = 0"),
                           lambda: db.run("UPDATE account SET active = 1"))
        with web_service(*users) as server:
            configure(node, checking(server))
            check_refusing_all(
                node, "http_lookup", users,
                lambda: setattr(server, "password", "other %s"),
                lambda: setattr(server, "password", PASSWORD))

            # All three have new passwords, and one of them knows it.
            assert {login(node, user) for user in users} == {"OK"}
            server.password = "new %s"
            assert [login(node, user) for user in users][-1] == LATER
            assert login(node, users[0], "new " + users[0]) == "OK"
            assert {login(node, user) for user in users} == {WRONG}


@test
def pam_without_its_users_is_down():
    if not pam.has_namespaces():
        return
    with pam.site(pam.UNIX, "probe_ms=200") as (folder, node):
        users = {"ann": (1000, ""), "bob": (1001, ""), "eve": (1002, "")}
        pam.write_users(folder, root=(0, ""), kim=(1003, ""), **users)
        passwd, shadow = folder / "passwd", folder / "shadow"
        whole, hashes = passwd.read_text(), shadow.read_text()
        node.program = ["unshare", "--mount", "sh", "-c", pam.ENTER,
                        str(folder), *node.program]
        with node:
            check_refusing_all(
                node, "pam", list(users),
                lambda: shadow.write_text(hashes.replace("$6$", "$6$x")),
                lambda: shadow.write_text(hashes))
            assert deliver(node, "new@example.org") == 550
            passwd.write_text(whole.splitlines(keepends=True)[0])
            until(lambda: deliver(node, "kim@example.org") == 451)
            assert "known users" in await_trouble(node, "pam")["problem"]
            passwd.write_text(whole.replace("kim", "amy"))
            assert deliver(node, "kim@example.org") == 550
            await_well(node)


@test
def each_of_several_sources_knows_users_after_a_start():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        path = Path(node.folder, "users")
        path.write_text(f"{JANE}:{hashed(PASSWORD % JANE)}\n")
        settings = db.settings() + section("passwd_file", path=str(path))
        configure(node, settings)
        assert {deliver(node, user) for user in [*users, JANE]} == {250}
        configure(node, settings.replace("active = 1", "active = 2"))
        assert (deliver(node, users[0]), deliver(node, JANE)) == (451, 250)
        saved = Path(node.data, "known_users.sql")
        until(lambda: saved.exists() and saved.read_text().count("@") == 3)
        node.kill()
        node.start()
        assert (deliver(node, users[0]), login(node, users[1])) == (451, LATER)
        node.ctl("user", "remove", users[0], "--yes")
        node.ctl("reload")
        assert deliver(node, users[0]) == 550


@test
def a_user_query_that_finds_no_user_makes_no_password_wrong():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        configure(node, db.settings(user_query=(
            "SELECT 1 FROM account WHERE email = '%u' AND quota = 0")))
        assert {login(node, user) for user in users} == {"OK"}
        db.set(users[0], "quota = 1")
        assert login(node, users[0]) == WRONG
        db.run("UPDATE account SET quota = 1")
        assert login(node, users[1]) == LATER


@test
def one_query_does_not_vouch_for_the_other():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        configure(node, db.settings(
            password_query=("SELECT password FROM account "
                            "WHERE email = '%u' AND active"),
            user_query=("SELECT 1 FROM account "
                        "WHERE email = '%u' AND quota = 0")))
        assert {deliver(node, user) for user in users} == {250}
        db.run("UPDATE account SET quota = 1")
        assert Auth(node.auth_port).plain(users[0]).startswith("OK")
        assert deliver(node, users[1]) == 451
        db.run("UPDATE account SET quota = 0")
        assert {login(node, user) for user in users} == {"OK"}
        await_well(node)

        db.set(users[0], "active = 0")
        assert login(node, users[0]) == WRONG
        db.run("UPDATE account SET active = 0")
        assert (deliver(node, users[1]), login(node, users[1])) == (250, LATER)
        assert "known users" in await_trouble(node, "sql")["problem"]
        db.run("UPDATE account SET active = 1")
        await_well(node)
        assert deliver(node, db.add("stays")) == 250
        db.run("DELETE FROM account WHERE email NOT LIKE 'stays%'")
        assert login(node, users[1]) == WRONG


@test
def users_who_only_send_are_not_missed():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        configure(node, db.settings(user_query=(
            "SELECT 1 FROM account WHERE email = '%u' AND quota = 1")))
        for user in users:
            assert Auth(node.auth_port).plain(user).startswith("OK")
        node.user(JANE)
        assert Auth(node.auth_port).plain(JANE).startswith("OK")
        until(lambda: node.ctl("user", "show", JANE)["last_login"],
              "the logins to be recorded")
        node.ctl("reload")
        assert deliver(node, "nobody@sqlite.test") == 550


def check_mass_disappearance(node, kind, users, remove, restore):
    first, *others = users
    for user in users:
        assert deliver(node, user) == 250
    remove(first)
    assert login(node, first) == WRONG
    for user in others:
        remove(user)
    assert login(node, others[0]) == LATER
    assert deliver(node, "new" + first) == 451
    assert "known users" in await_trouble(node, kind)["problem"]
    restore(others[0])
    assert (login(node, first), deliver(node, "new" + first)) == (WRONG, 550)
    await_well(node)


@test
def a_source_that_has_lost_all_users_is_down():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        configure(node, db.settings())
        check_mass_disappearance(
            node, "sql", [db.add(name) for name in "abc"],
            lambda user: db.set(user, "active = 0"),
            lambda user: db.set(user, "active = 1"))
    with source_site.new_node() as node, Directory() as ldap:
        configure(node, ldap.preset())
        for name in "abc":
            ldap.person(name)
        check_mass_disappearance(node, "ldap", list("abc"), ldap.remove,
                                 ldap.person)


@test
def a_healthy_source_never_counts_as_empty():
    """Each of these users is found only by one kind of question."""
    def check():
        for _ in throughout(1.2):  # past KNOWN_USER_MS, and some probes
            assert login(node, "nobody", "wrong") == WRONG
            assert deliver(node, "nobody@sqlite.test") == 550
        assert "known users" not in node.log_text()

    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        configure(node, db.settings(password_query=(
            "SELECT password FROM account WHERE email = '%u' AND '%c' <> ''")))
        for user in users:
            node.ctl("user", "add", user, "--external")
        check()
        configure(node, db.settings(password_query=(
            "SELECT email AS user, NULL AS password, 'Y' AS nopassword "
            "FROM account WHERE login = '%u' AND '%w' = 'right'")))
        for user in users:
            db.set(user, f"login = 'web-{user[0]}'")
            assert login(node, "web-" + user[0], "right") == "OK"
        check()


@test
def users_can_move_to_a_later_source():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        users = [db.add(name) for name in "abc"]
        path = Path(node.folder, "users")
        path.write_text("".join(f"{user}:{hashed(PASSWORD % user)}\n"
                                for user in users))
        configure(node, db.settings() + section("passwd_file", path=str(path)))
        assert {deliver(node, user) for user in users} == {250}
        db.run("DELETE FROM account")
        await_trouble(node, "sql")
        assert (login(node, users[0]), deliver(node, users[1])) == ("OK", 250)
        assert deliver(node, KIM) == 451
        node.ctl("reload")
        assert deliver(node, KIM) == 550


@test
def an_empty_source_allows_no_free_guesses_at_a_later_one():
    with Directory() as ldap, source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        user = db.add("later")
        db.set(user, f"password = '{PASSWORD % user}'")
        people = [name + "@example.org" for name in "abc"]
        for name in people:
            ldap.person(name)
        first = ldap.preset(preset=None, filter="(sAMAccountName=%u)",
                            name_attribute="sAMAccountName")
        configure(node, first + db.settings(
            user_query=None, password_query=(
                "SELECT NULL AS password, 'Y' AS nopassword FROM account "
                "WHERE email = '%u' AND password = '%w'")))
        assert {login(node, name) for name in (*people, user)} == {"OK"}
        for name in people:
            ldap.remove(name)
        await_trouble(node, "ldap")
        answers = login(node, user, "guess"), login(node, user)
        assert answers == (LATER, LATER), answers


@test
def guesses_are_throttled_while_a_later_source_is_down():
    with source_site.new_node(failures=3) as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        user = db.add("first")
        db.set(user, f"password = '{PASSWORD % user}'")
        path = Path(node.folder, "users")
        path.write_text("later:{PLAIN}secret\n")
        configure(node, section("passwd_file", path=str(path)) + db.settings(
            user_query=None, password_query=(
                "SELECT NULL AS password, 'Y' AS nopassword FROM account "
                "WHERE email = '%u' AND password = '%w'")))
        path.unlink()
        await_trouble(node, "passwd_file")
        with ThreadPoolExecutor(20) as pool:
            answers = set(pool.map(lambda n: login(node, user, f"guess{n}"),
                                   range(20)))
        assert LATER in answers and WRONG not in answers, answers
        assert "reason=throttled" in node.log_text()
        assert "reason=credentials" in node.log_text()  # for fail2ban


@test
def the_first_server_is_used_again():
    with (web_service(JANE) as first, web_service(JANE) as behind,
          source_site.new_node() as node):
        configure(node, asking(first, behind))
        first.is_down = True
        assert login(node, JANE) == "OK"
        first.users.add(KIM)
        first.is_down = False
        until(lambda: deliver(node, KIM) == 250)
        first.users.clear()
        assert (login(node, JANE), deliver(node, JANE)) == ("OK", 250)


@test
def a_switched_link_and_an_overwritten_file_are_noticed():
    with source_site.new_node() as node:
        link = Path(node.folder, "link.db")
        old, new = (source_site.Sqlite(Path(node.folder, name))
                    for name in ("old.db", "new.db"))
        ann, bob = old.add("ann"), new.add("bob")
        link.symlink_to(old.path)
        configure(node, old.settings(database=str(link)))
        assert (login(node, ann), login(node, bob)) == ("OK", WRONG)
        Path(node.folder, "next").symlink_to(new.path)
        Path(node.folder, "next").replace(link)
        assert (login(node, ann), login(node, bob)) == (WRONG, "OK")
        shutil.copyfile(old.path, new.path)  # with the same change counter
        assert (login(node, ann), login(node, bob)) == ("OK", WRONG)


@test
def an_id_is_the_same_in_any_time_zone():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        configure(node, db.settings(user_query=db.user_query.replace(
            "SELECT", "SELECT login AS account_id,")))
        user = db.add("jane")
        db.set(user, "login = '2024-01-01 00:08:09.25+01'")
        client = session(node, user)
        secret = node.ctl("app-password", "add", user, "phone")["password"]
        for shown in ("2023-12-31 23:08:09.25+00",
                      "2024-01-01 04:53:09.25+05:45"):
            db.set(user, f"login = '{shown}'")
            assert login(node, user) == login(node, user, secret) == "OK"
            assert deliver(node, user) == 250
        for _ in throughout(0.7):  # sessions are checked again
            client.ok("NOOP")
        node.ctl("user", "rename", user, "new" + user, "--keep-address")
        assert deliver(node, user) == 250
        assert user not in source_site.accounts(node)
        node.ctl("alias", "remove", user)
        node.ctl("user", "rename", "new" + user, user)
        db.set(user, "login = '2024-01-01 00:08:09.25+00'")
        assert (login(node, user), deliver(node, user)) == (HELD, 451)


@test
def a_renamed_user_is_recognised_in_another_time_zone():
    with source_site.new_node() as node:
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        configure(node, db.settings(user_query=db.user_query.replace(
            "SELECT", "SELECT login AS account_id,")))
        for name, bound, shown in (
                ("ann", "2024-01-01 09:00:00+01", "2024-01-01 08:00:00+00"),
                ("bob", "2024-02-02 09:00:00", "2024-02-02 09:00:00+01")):
            user = db.add(name)
            db.set(user, f"login = '{bound}'")
            assert deliver(node, user) == 250
            db.set(user, f"login = '{shown}', email = 'new{user}'")
            assert deliver(node, "new" + user) in (250, 451)
            assert len({user, "new" + user} & source_site.accounts(node)) == 1


@test
def a_node_without_its_source_yields_to_one_that_has_it():
    class Pair(cluster.Cluster):
        def new_node(self):
            node = super().new_node()
            node.monitor_port = murder.free_port()
            with open(node.config, "a") as config:
                config.write(asking(servers[self.made - 1]) + section(
                    "listen", monitor=f"127.0.0.1:{node.monitor_port}"))
            return node

    def await_answers(*words):
        for node, word in zip(pair.nodes, words, strict=True):
            perimeter.await_readiness(node.monitor_port, word)

    with web_service(JANE) as one, web_service(JANE) as other:
        servers = one, other
        with Pair(2, "mail_groups = 1;",
                  env={"MURDER_TUNE": "probe_ms=500"}) as pair:
            await_answers("ready", "ready")
            other.is_down = True
            await_answers("ready", "no_accounts")
            one.is_down = True
            await_answers("ready", "ready")
            other.is_down = False
            await_answers("no_accounts", "ready")
            one.is_down = False
            await_answers("ready", "ready")

            # The second has served no user, and still knows one.
            assert login(pair[0], JANE) == "OK"
            one.users.clear()
            await_trouble(pair[0], "http_lookup")
            await_answers("ready", "ready")
            other.users.clear()
            until(lambda: deliver(pair[1], JANE) == 451)


@test
def a_node_with_another_replica_has_the_others_create_accounts():
    with cluster.Cluster(2, "mail_groups = 1;") as pair:
        first, replica = (source_site.Sqlite(Path(node.folder, "accounts.db"))
                          for node in pair.nodes)
        ids = {"user_query":
               "SELECT login AS account_id FROM account WHERE email = '%u'"}
        for db in first, replica:
            ann, bob, eve = (db.add(name) for name in ("ann", "bob", "eve"))
            db.run("UPDATE account SET login = rowid")
        replica.set(eve, "login = 'another person'")
        for node in pair.nodes:
            configure(node, first.settings(**ids))
        until(lambda: deliver(pair[0], KIM) == deliver(pair[1], KIM) == 550)
        configure(pair[1], replica.settings(**ids))
        assert (login(pair[1], ann), deliver(pair[1], bob)) == ("OK", 250)
        assert login(pair[1], eve) == LATER
        assert source_site.accounts(pair[0]) == {ann, bob}


test.run()
