#!/usr/bin/env python3
"""Two-factor login. test/interop has both pages in a browser."""

import base64
import json
import os
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import backup_site
import cluster
import dav_client
import jmap_client
import kerberos_tickets
import line_clients
import murder
import perimeter
import source_site
from account_client import SETTINGS, Page
from accounts.logins import banned, lines_of
from api_client import Api, log_in, new_token, with_api
from authenticator import Authenticator, enrol
from jmap import jmap_push
from ldap_cases import LATER, LOGIN, WRONG, login, node_for
from ldap_server import UNAVAILABLE, Directory
from login_client import WAYS, Client, await_events
from mta_client import Auth
from murder import PASSWORD
from oauth_provider import Provider
from panel_site import Panel
from polling import until
from scrape import basic
from users_site import WAIT_S, Session, add_administrator, add_users, refused

test = murder.Tests()

JANE, BOB = "jane@example.org", "bob@example.org"
NEEDS_CODE = 428
OF_APPS = {"imap None", "imap PLAIN", "imap LOGIN", "pop3", "sieve", "smtp",
           "dav", "jmap", "nginx"}


def serving(node: Any) -> Any:
    """Gives a node that has not started every listener."""
    line_clients.listening(node)
    with_api(jmap_client.enable(dav_client.listening(node)))
    node.auth_port = perimeter.listen(node, "auth")
    node.monitor_port = perimeter.listen(node, "monitor")
    perimeter.with_secret(node)
    perimeter.configure(node, "monitor.always_login = true; nginx.imap_address"
                        f' = "127.0.0.1:{node.imap_port}";')
    return node


def new_node(settings: str = "", **options: Any) -> Any:
    return serving(murder.Node(settings=SETTINGS + settings, login=LOGIN,
                               **options))


def answers(node: Any, user: str, password: str) -> dict[str, str]:
    """What every way in, but the two pages, replies to the password."""
    plain, field = line_clients.plain(user, password), basic(user, password)
    nginx = perimeter.get(node.monitor_port, "/nginx/auth",
                          perimeter.nginx_fields(user, password))
    with node.lmtp() as lmtp:
        delivery = lmtp.command("AUTH PLAIN " + plain)
    return {
        **{f"{protocol} {mechanism}":
           Client(node, protocol).login(user, password, mechanism)
           for protocol, mechanism in WAYS},
        "pop3": line_clients.Pop3(node.pop3_port).command(
            "AUTH PLAIN " + plain),
        "sieve": line_clients.Sieve(node.sieve_port).status(
            f'AUTHENTICATE "PLAIN" "{plain}"'),
        "smtp": Auth(node.auth_port).plain(user, password),
        "lmtp": str(delivery[0]),
        "nginx": nginx[1]["Auth-Status"],
        "dav": str(Page(node).send("OPTIONS", "/dav/", None, field).status),
        "jmap": str(perimeter.get(node.jmap_port, jmap_client.SESSION_PATH,
                                  field)[0]),
        "status": str(perimeter.get(node.monitor_port, "/status.json",
                                    field)[0]),
        "rest": str(perimeter.get(node.api_port, "/api/v1/users", field)[0]),
    }


def opened(node: Any, user: str, password: str) -> set[str]:
    return {way for way, reply in answers(node, user, password).items()
            if reply.startswith(("OK", "+OK", "200", "235"))}


def sign_in(node: Any, user: str, code: str | None, status: int = 200,
            password: str | None = None) -> Any:
    page = Page(node)
    result = page.call("sign-in", status, user=user, code=code,
                       password=password or PASSWORD % user)
    page.login = result
    return page if status == 200 else result


def api_login(node: Any, user: str, password: str | None = None,
              **code: str) -> tuple[int, Any]:
    return Api(node, None).send("POST", "/login", {
        "user": user, "password": password or PASSWORD % user, **code})


def await_state(node: Any, user: str, is_on: bool = True) -> None:
    """The command waits until the node has caught up."""
    assert node.ctl("user", "show", user)["two_factor"] == is_on


@test
def no_way_in_takes_the_bare_password() -> None:
    password = PASSWORD % JANE
    nodes = cluster.Cluster(2, SETTINGS + "mail_groups = 1;", login=LOGIN)
    first, other = (serving(node) for node in nodes.nodes)
    with nodes:
        add_users(first, JANE, BOB)
        first.ctl("user", "set", JANE, "--admin", "--proxy")
        first.ctl("mupdate", "allow", JANE)
        phone = first.ctl("app-password", "add", JANE, "phone")["password"]
        await_state(other, JANE, False)
        ways = set(answers(other, JANE, password))
        assert opened(other, JANE, password) == ways - {"rest"}
        ended = [Session(other, name, password)
                 for name in (JANE, f"{BOB}*{JANE}")]
        kept = [Session(other, JANE, phone), Session(other, BOB)]
        elsewhere, api = Page(other, JANE), log_in(other, JANE)
        dav = dav_client.Client(other, JANE)
        dav.request("OPTIONS", "/dav/").expect(200)

        page = Page(first, JANE)
        app = enrol(page)
        for session in ended:
            assert "two-factor login was turned on" in session.rest(WAIT_S)
        for session in kept:
            session.ok("NOOP")
        Page(other).call("overview", 401, **elsewhere.login)
        assert api.send("GET", "/login")[0] == 401
        assert page.call("overview")["recovery_codes"] == 10
        until(lambda: "dav" not in {one["protocol"] for one in first.ctl(
            "session", "list", JANE)["sessions"]},
              "the end of the DAV connection")

        for node in first, other:
            assert not opened(node, JANE, password)
            assert answers(node, JANE, password) == answers(node, JANE, "bad")
            assert opened(node, JANE, phone) == OF_APPS
        assert login(other, f"{BOB}*{JANE}", password) == WRONG
        assert login(other, "JANE@example.org", password) == WRONG
        assert login(other, JANE, password + app.recovery[0]) == WRONG
        sign_in(other, JANE, None, NEEDS_CODE)
        assert api_login(other, JANE)[0] == NEEDS_CODE
        for wrong in "bad", phone:
            assert (sign_in(other, JANE, app.recovery[0], 403, wrong)
                    == sign_in(other, BOB, None, 403, "bad"))
            assert api_login(other, JANE, wrong) == api_login(other, BOB, "bad")
        page = sign_in(other, JANE, app.code())
        page.call("app-password-add", 403, label="x", password=phone)
        page.call("app-password-add", label="x", protocols="imap",
                  password=password)
        page.call("password", password=password, new_password="a new password")
        assert login(other, JANE, "a new password") == WRONG
        check_secrecy(first, other, app)


def check_secrecy(first: Any, other: Any, app: Authenticator) -> None:
    raw = base64.b32decode(app.secret)
    api = Api(first, new_token(first, "reader"))
    shown = "".join([
        first.log_text(), other.log_text(), first.ctl_text("log", "dump"),
        json.dumps(first.ctl("user", "show", JANE)),
        json.dumps(api.ok("GET", "/users/" + JANE))])
    assert "two_factor_on" in shown and "action=on" in shown
    for secret in (app.secret, raw.hex(), base64.b64encode(raw).decode(),
                   *app.recovery):
        assert secret not in shown
    assert "two-factor:  on; 10 recovery codes left" in first.ctl_text(
        "user", "show", JANE)


@test
def changes_need_the_password_and_a_code() -> None:
    password = PASSWORD % JANE
    with new_node() as node:
        node.user(JANE)
        page = Page(node, JANE)
        page.call("two-factor-setup", 403, password="bad")
        page.call("two-factor-off", 409, password=password, code="1")
        app = Authenticator(
            page.call("two-factor-setup", password=password)["secret"])
        good = {"password": password, "secret": app.secret, "code": app.code()}
        for status, change in ((403, {"password": "bad"}), (403, {"code": ""}),
                               (403, {"code": app.wrong_code()}),
                               (422, {"secret": "AAAA"}), (422, {"secret": 7}),
                               (401, {"session": "x"})):
            page.call("two-factor-on", status, **good | change)
        assert login(node, JANE) == "OK"
        old = page.call("two-factor-on", **good)["recovery_codes"]
        page.call("two-factor-on", 409, **good)
        assert "already used" in sign_in(node, JANE, good["code"], 403)
        sign_in(node, JANE, None, NEEDS_CODE)
        sign_in(node, JANE, app.wrong_code(), 403)
        await_events(node, 2, event="login_failed", reason="second_factor")
        log = node.log_text()
        assert log.count("reason=repeated") == 1
        assert banned(lines_of(node)) == ["127.0.0.1"] * (
            log.count("event=login_failed") - 1)

        for action in "two-factor-renew", "two-factor-off":
            page.call(action, 403, password="bad", code=old[0])
            page.call(action, NEEDS_CODE, password=password)
            page.call(action, 403, password=password, code=app.wrong_code())
        new = page.call("two-factor-renew", password=password,
                        code=old[0].upper())["recovery_codes"]
        sign_in(node, JANE, old[1], 403)
        assert sign_in(node, JANE, new[0]).call(
            "overview")["recovery_codes"] == 9
        sign_in(node, JANE, new[0], 403)
        page.call("two-factor-off", password=password, code=app.code())
        assert login(node, JANE) == "OK"
        Page(node, JANE)
        node.verify()


@test
def frontends_share_the_used_codes_and_the_guesses() -> None:
    def race(code: str) -> list[int]:
        with ThreadPoolExecutor(12) as pool:
            return sorted(pool.map(
                lambda n: api_login(nodes[n % 3], "root", code=code)[0],
                range(12)))

    nodes = cluster.Cluster(3, SETTINGS + "mail_groups = 1;", login=LOGIN)
    for node in nodes.nodes:
        serving(node)
    with nodes:
        add_administrator(nodes[0], "root")
        app = enrol(Page(nodes[0], "root"))
        wrong = app.wrong_code()
        for _ in range(8):  # a stranger uses up no guesses
            assert api_login(nodes[1], "root", "bad", code=wrong)[0] == 403
        assert race(app.code()) == [200] + 11 * [403]
        assert race(wrong) == 5 * [403] + 7 * [429]
        assert "recovery code" in sign_in(
            nodes[2], "root", app.code_of(app.step), 429)
        assert race(app.recovery[0]).count(200) == 1
        await_events(nodes[0], 1, event="login_failed", reason="second_factor")
        nodes[0].kill()
        nodes[1].kill()
        assert api_login(nodes[2], "root", code=app.recovery[1])[0] == 503
        assert login(nodes[2], "root") == LATER


@test
def after_stale_max_a_frontend_that_has_missed_it_takes_no_password() -> None:
    with cluster.Cluster(1, SETTINGS + "mail_groups = 1;",
                         login=LOGIN + 'stale_max = "1s";') as nodes:
        front = nodes.add_frontend()
        front.stop()
        nodes[0].stop()
        serving(nodes[0]).start(init=False)
        until(lambda: nodes[0].try_ctl("user", "add", JANE,
                                       stdin=PASSWORD % JANE)[0] == 0)
        front.start(init=False)
        until(lambda: login(front, JANE) == "OK")
        front.stop()
        enrol(Page(nodes[0], JANE))
        nodes[0].stop()
        front.start(init=False)
        front.await_port(front.imap_port)
        assert login(front, JANE) == LATER
        nodes[0].start(init=False)
        until(lambda: login(front, JANE) == WRONG)


@test
def without_a_majority_only_application_passwords_work() -> None:
    nodes = cluster.Cluster(3, SETTINGS + "mail_groups = 1;", login=LOGIN)
    last = serving(nodes[2])
    with nodes:
        add_users(last, JANE)
        phone = last.ctl("app-password", "add", JANE, "phone")["password"]
        app = enrol(Page(last, JANE))
        nodes[0].kill()
        nodes[1].kill()
        with ThreadPoolExecutor() as pool:  # each waits for a majority
            right, wrong = (pool.submit(login, last, JANE, password)
                            for password in (PASSWORD % JANE, "bad"))
            sign_in(last, JANE, app.recovery[0], 503)
        assert right.result() == wrong.result() == LATER
        assert login(last, JANE, phone) == "OK"
        nodes[0].start(init=False)
        until(lambda: login(last, JANE) == WRONG)
        sign_in(last, JANE, app.recovery[1])


def enrol_at_api(api: Api, user: str) -> Authenticator:
    body = {"password": PASSWORD % user}
    app = Authenticator(
        api.ok("POST", "/login/two-factor/setup", body)["secret"])
    app.recovery = api.ok("POST", "/login/two-factor/on", {
        **body, "secret": app.secret, "code": app.code()})["recovery_codes"]
    return app


@test
def only_a_more_powerful_administrator_resets_it() -> None:
    def reset(api: Api, user: str) -> int:
        return api.send("DELETE", f"/users/{user}/two-factor")[0]

    boss, chief, far = "boss@example.org", "chief@example.org", "far@a.test"
    with new_node() as node:
        add_users(node, JANE, BOB, far)
        for domain in "example.org", "a.test":
            node.ctl("domain", "add", domain)
        for name in boss, chief:
            node.ctl("user", "add", "--no-mailbox", name, stdin=PASSWORD % name)
        node.ctl("domain", "grant", "example.org", boss)
        node.ctl("user", "set", chief, "--admin")
        local, whole = log_in(node, boss), log_in(node, chief)
        enrol_at_api(local, boss)
        app = enrol_at_api(whole, chief)
        page = Page(node, JANE)
        for each in page, Page(node, BOB), Page(node, far):
            enrol(each)

        for api, user in ((local, far), (local, chief), (local, boss),
                          (whole, chief), (whole, "CHIEF@example.org"),
                          (whole, "ch%C2%ADief@example.org")):
            assert reset(api, user) == 403, user
        for name, *options in (["plain"], ["desk", "--allow", "helpdesk"],
                               ["own", "--allow", "helpdesk", "--domain",
                                "example.org"]):
            token = new_token(node, name, *options)
            assert reset(Api(node, token), JANE) == 403
        local.ok("DELETE", f"/users/{JANE}/two-factor?dry_run=true")
        assert local.ok("GET", "/users/" + JANE)["two_factor"]
        assert (reset(local, JANE), reset(local, JANE)) == (200, 409)
        await_events(node, 1, event="admin", caller="admin:" + boss,
                     command="two-factor.reset", result="ok", name=JANE)
        Page(node).call("overview", 401, **page.login)
        assert login(node, JANE) == "OK"
        assert reset(whole, boss) == 200
        assert reset(Api(node, new_token(node, "ops", "--allow", "operations")),
                     far) == 200
        node.ctl("two-factor", "reset", BOB)
        refused(node, "is not on", "two-factor", "reset", BOB)

        body = {"password": PASSWORD % chief, "code": app.recovery[0]}
        body["code"] = whole.ok("POST", "/login/two-factor/renew",
                                body)["recovery_codes"][0]
        assert whole.send("POST", "/login/two-factor/off",
                          body | {"password": "bad"})[0] == 403
        whole.ok("POST", "/login/two-factor/off", body)
        assert not whole.ok("GET", "/login")["two_factor"]


@test
def a_frontend_resets_no_administrator() -> None:
    nodes = cluster.Cluster(1, SETTINGS + "mail_groups = 1;", login=LOGIN)
    serving(nodes[0])
    with nodes:
        add_administrator(nodes[0], "root")
        enrol(Page(nodes[0], "root"))
        refused(nodes.add_frontend(), "use a master", "two-factor", "reset",
                "root")
        await_state(nodes[0], "root")


@test
def it_follows_the_user_and_no_namesake() -> None:
    def check(node: Any, left: int) -> None:
        assert node.ctl("user", "show", "ann")["recovery_codes"] == left
        assert login(node, "ann", password) == WRONG
        sign_in(node, "ann", None, NEEDS_CODE, password)
        node.verify()

    password = PASSWORD % "jane"
    with new_node() as node, tempfile.TemporaryDirectory() as path:
        node.user("jane")
        app = enrol(Page(node, "jane"))
        node.ctl("user", "rename", "jane", "ann")
        node.user("jane")
        assert login(node, "jane") == "OK"
        for group in "12":
            node.ctl("user", "move", "ann", group)
        node.ctl("app-password", "remove", "ann", "--all")
        check(node, 10)
        backup = (path + "/backup", *backup_site.key_option(node))
        node.ctl("backup", *backup)
        node.ctl("export", "--user", "ann", path + "/export")
        raw = base64.b32decode(app.secret).hex().encode()
        files = [*filter(Path.is_file, Path(path, "export").rglob("*"))]
        assert files and not any(raw in one.read_bytes() for one in files)
        with new_node() as other:
            done = other.run_ctl("restore", *backup)
            assert done.returncode == 1 and "ann: the recovery" in done.stderr
            check(other, 0)
            sign_in(other, "ann", app.code(), password=password)
        with new_node() as other:
            other.user("bob")
            words = ("restore", *backup, "--user", "ann")
            backup_site.fails(other, *words, status=backup_site.CRASHED,
                              MURDER_CRASH_AT="restore_account_added:1")
            assert login(other, "ann", password) != "OK"
            other.ctl(*words, "--with-credentials")
            check(other, 10)
        with new_node() as other:
            other.ctl("user", "add", "ann", stdin=password)
            done = other.run_ctl("restore", *backup, "--merge")
            assert "ann: the recovery" in done.stderr, done
            check(other, 0)
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        check(node, 10)
        node.ctl("user", "remove", "ann")
        node.ctl("restore", *backup, "--user", "ann",
                 "--with-credentials")
        check(node, 10)
        sign_in(node, "ann", app.recovery[0], password=password)
        node.ctl("two-factor", "reset", "ann")
        node.ctl("restore", *backup, "--merge", "--with-credentials")
        await_state(node, "ann", False)
        enrol(Page(node, "ann", password), password)
        node.ctl("user", "remove", "ann")
        node.user("ann")
        assert login(node, "ann") == "OK"
        node.verify()


@test
def a_salvaged_account_keeps_it() -> None:
    with new_node() as old, new_node() as new:
        old.user(JANE)
        app = enrol(Page(old, JANE))
        old.stop()
        old.ctl_text("salvage", old.data, old.folder + "/out")
        new.run_ctl("import-salvaged", old.folder + "/out")
        assert login(new, JANE) == WRONG
        code = app.code()
        sign_in(new, JANE, code)
        new.run_ctl("import-salvaged", old.folder + "/out")
        assert login(new, JANE) == WRONG
        sign_in(new, JANE, code, 403)  # it stays used
        new.ctl("two-factor", "reset", JANE)
        new.run_ctl("import-salvaged", old.folder + "/out")
        assert login(new, JANE) == "OK"


@test
def a_password_of_ldap_is_barred_under_every_name() -> None:
    settings = SETTINGS + "account.ldap = true;"
    with Directory() as ldap, serving(node_for(ldap, settings)) as node:
        entry = ldap.entries[ldap.person("ann", "a.smith@example.org")]
        entry["pwdlastset"] = ["1"]
        password, session = PASSWORD % "ann", Session(node, "ann")
        app = enrol(Page(node, "ann"))
        assert "two-factor" in session.rest(WAIT_S)
        for name in "ann", "ANN", "ann@example.org", "a.smith@example.org":
            assert not opened(node, name, password), name
            assert answers(node, name, password) == answers(node, name, "bad")
            sign_in(node, name, None, NEEDS_CODE, password)
        sign_in(node, "ann", app.recovery[0], 403, "bad")
        phone = sign_in(node, "a.smith@example.org", app.code(),
                        password=password).call(
            "app-password-add", label="phone", protocols="all",
            password=password)["password"]
        assert opened(node, "ann", phone) == OF_APPS
        ldap.bind_code = UNAVAILABLE  # so a bind would show
        for name in "ann", "a.smith@example.org":
            assert login(node, name, password) == WRONG, name
        ldap.search_code = UNAVAILABLE
        assert login(node, "ann") == login(node, "ann", "bad") == LATER


@test
def a_password_of_a_passwd_file_or_of_sql_is_barred() -> None:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "users")
        path.write_text(f"{JANE}:{{PLAIN}}{PASSWORD % JANE}::::::\n")
        with new_node(f'passwd_file.path = "{path}";') as node:
            app = enrol(Page(node, JANE))
            assert not opened(node, JANE, PASSWORD % JANE)
            sign_in(node, JANE, app.code()).call("overview")

        db = source_site.Sqlite(Path(folder, "accounts.db"))
        user = db.add("kim")
        db.set(user, "login = 'web1'")
        with new_node(db.settings()) as node:
            assert login(node, "web1", PASSWORD % user) == "OK"
            enrol(Page(node, user))
            for name in user, "web1":
                assert not opened(node, name, PASSWORD % user), name
            other = db.add("lee")
            db.set(other, "login = 'web2'")
            assert login(node, "web2", "bad") == WRONG
            assert login(node, "web2", PASSWORD % other) == "OK"


@test
def a_rename_in_the_source_is_no_way_around_it() -> None:
    with tempfile.TemporaryDirectory() as folder:
        panel = Panel(source_site.Sqlite(Path(folder, "accounts.db")))
        user, password = panel.add("kim"), "secret"
        with new_node(panel.settings) as node:
            app = enrol(Page(node, user, password), password)
            node.ctl("source", "reconcile")
            for name, page_is_first in ("lee", False), ("max", True):
                user = panel.rename(user, name)
                if page_is_first:
                    sign_in(node, user, None, NEEDS_CODE, password)
                assert login(node, user, password) == WRONG
                assert source_site.accounts(node) == {user}
            sign_in(node, user, app.code(), password=password)


@test
def a_foreign_backend_is_no_way_around_it() -> None:
    with new_node() as node, murder.Node(login=LOGIN) as old:
        old.user(JANE)
        node.ctl("backend", "add", "old", "--tls", "none", "--imap",
                 f"127.0.0.1:{old.imap_port}")
        node.ctl("user", "add", "--no-mailbox", JANE, stdin=PASSWORD % JANE)
        enrol(Page(node, JANE))
        node.ctl("user", "set", JANE, "--backend", "old")
        assert not opened(node, JANE, PASSWORD % JANE)
        assert "event=login " not in old.log_text()
        node.ctl("two-factor", "reset", JANE)
        assert login(node, JANE) == "OK"


@test
def oauth_and_proxies_go_on_and_kerberos_does_not() -> None:
    def by_ticket() -> str:
        kerberos_tickets.issue("jane", service, key)
        return kerberos_tickets.imap_login(Client(node), service)

    def by_token() -> Client:
        client = Client(node)
        client.authenticate("XOAUTH2", "user=jane\1auth=Bearer "
                            + provider.token("jane") + "\1\1")
        assert client.verdict().startswith("OK")
        return client

    service, key = "imap/mail.example.org", kerberos_tickets.Key()
    with (tempfile.TemporaryDirectory() as folder,
          Provider(Path(folder, "jwks.json")) as provider):
        kerberos_tickets.write_keytab(Path(folder, "keytab"), [(service, key)])
        os.environ.update(kerberos_tickets.environment(Path(folder)))
        with new_node(provider.settings()
                      + f'kerberos.keytab = "{folder}/keytab";') as node:
            add_users(node, "jane", "web")
            node.ctl("user", "set", "web", "--proxy")
            assert by_ticket() == "OK"
            kept = [by_token(), Session(node, "jane*web", PASSWORD % "web")]
            ended = Session(node, "jane")
            enrol(Page(node, "jane"))
            ended.rest(WAIT_S)
            assert by_ticket() == WRONG
            for client in (*kept, by_token()):
                client.ok("NOOP")
            assert login(node, "jane*web", PASSWORD % "web") == "OK"


@test
def it_ends_the_push_subscriptions_of_the_password() -> None:
    with (jmap_push.receiving() as receiver,
          new_node(receiver.settings, env=jmap_push.TUNED) as node):
        node.user("john")
        phone = node.ctl("app-password", "add", "john", "phone")["password"]
        client = jmap_push.login(node, password=phone)
        made = jmap_push.subscribe(receiver, jmap_push.login(node), "bare")
        jmap_push.subscribe(receiver, client, "phone")
        enrol(Page(node, "john"))
        with node.lmtp() as lmtp:
            lmtp.deliver("a@b.test", ["john"], murder.message(1))
        node.await_log(f"event=push_ended subscription={made}")
        receiver.await_state("phone", client)
        assert len(receiver.got("bare")) == 1


if __name__ == "__main__":
    test.run()
