#!/usr/bin/env python3
"""Logins of JMAP, and which of them may send mail."""

import contextlib
import json
import tempfile
from http.client import HTTPConnection, IncompleteRead
from pathlib import Path
from typing import Any

import cluster
import dav_client as dav
import jmap_client
import murder
import source_site
from jmap_client import SESSION_PATH, Client, JmapError
from login_client import await_events, events
from murder import PASSWORD
from oauth_provider import Provider
from sieve_site import Relay

test = murder.Tests()
STRICT = 'delay = "10ms"; failures_per_user = 3;'
TRUSTED = 'proxy = { trusted_networks = [ "127.0.0.1" ]; };'
JANE = "jane@sqlite.test"


def node_with(settings: str = "", **options: Any) -> Any:
    return jmap_client.enable(
        murder.Node(settings="mail_groups = 1;" + settings, **options))


def new_token(node: Any, user: str, label: str, *options: str) -> str:
    return str(node.ctl("app-password", "add", user, label,
                        *options)["password"])


def who(node: Any, user: str | None, password: str | None,
        **fields: str) -> str | int:
    """The session's user, or the status of the refusal."""
    with Client(node.jmap_port, user, password) as client:
        reply = client.http("GET", SESSION_PATH, headers={
            name.replace("_", "-"): value for name, value in fields.items()})
    if reply.status != 200:
        return reply.status
    return str(json.loads(reply.body)["username"])


def await_end(stream: jmap_client.Events) -> None:
    with stream, contextlib.suppress(IncompleteRead, ConnectionError):
        for _ in stream:
            pass


@test
def passwords_and_tokens_log_in() -> None:
    node, port = node_with(), murder.free_port()
    dav.configure(node, "listen = {",
                  f'listen = {{ monitor = "127.0.0.1:{port}";')
    with node:
        node.user("john")
        with Client(node.jmap_port, None, None) as anyone:
            reply = anyone.http("GET", SESSION_PATH)
        assert reply.status == 401
        assert reply.headers.get_all("WWW-Authenticate") == [
            'Basic realm="JMAP", charset="UTF-8"', 'Bearer realm="JMAP"']
        with Client(node.jmaps_port, "john", PASSWORD % "john", True) as john:
            assert john.mailbox("inbox")
        assert len(events(node, event="login", proto="jmap", tls="yes")) == 1
        assert who(node, "john", "wrong") == 401
        await_events(node, 1, event="login_failed", proto="jmap", user="john")
        assert who(node, None, PASSWORD % "john") == 401

        token = new_token(node, "john", "phone")
        assert who(node, "john", token) == who(node, None, token) == "john"
        await_events(node, 2, event="login", user="john", app_password="phone")
        calendar = new_token(node, "john", "calendar", "--protocols", "dav")
        assert who(node, None, calendar) == 401
        await_events(node, 1, reason="app_password_protocol", user="john")
        for change, result in (("--protocols=-imap", 401),
                               ("--protocols=+imap", "john"),
                               ("--disable", 401), ("--enable", "john")):
            node.ctl("user", "set", "john", change)
            assert who(node, None, token) == result, change

        with Client(node.jmap_port, None, token) as phone:
            stream = phone.events()
            node.ctl("app-password", "remove", "john", "phone")
            await_end(stream)
        assert who(node, None, token) == 401
        with Client(node.jmap_port, "john", PASSWORD % "john") as john:
            stream = john.events()
            node.ctl("user", "passwd", "john", stdin="another-password\n")
            await_end(stream)
        assert who(node, "john", PASSWORD % "john") == 401
        assert token not in node.log_text()

        with contextlib.closing(HTTPConnection("127.0.0.1", port)) as http:
            http.request("GET", "/metrics")
            text = http.getresponse().read().decode()
        for line in ('_connections_accepted_total{protocol="jmap"}',
                     '_jmap_requests_total{result="refused"} 8\n',
                     '_jmap_calls_total{method="Mailbox/get",result="ok"} 1'):
            assert line in text, (line, text)
        node.verify()


@test
def a_token_follows_its_user() -> None:
    with node_with() as node, tempfile.TemporaryDirectory() as path:
        node.user("jane")
        token = new_token(node, "jane", "phone")
        node.ctl("user", "rename", "jane", "ann")
        node.user("jane")
        assert who(node, None, token) == "ann"
        node.ctl("backup", path)
        node.ctl("user", "remove", "ann")
        assert who(node, None, token) == 401
        node.verify()
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        assert who(node, None, token) == "ann"
        node.ctl("app-password", "remove", "ann", "--all")
        assert who(node, None, token) == 401
        node.verify()
        with node_with() as other:
            other.ctl("restore", path, "--with-credentials")
            assert who(other, None, token) == "ann"
            other.verify()


@test
def a_new_token_works_at_once_at_a_frontend() -> None:
    with cluster.Cluster(1, "mail_groups = 1;") as site:
        front = jmap_client.enable(site.new_node())
        token = site[0].ctl("token", "create", front.name, "--roles",
                            "frontend")["token"]
        front.start(init=False)
        front.ctl("join", token)
        front.await_port(front.jmap_port)
        site[0].user("john")
        for label in "abc":
            token = new_token(site[0], "john", label)
            assert who(front, None, token) == "john"
            site[0].ctl("app-password", "remove", "john", label)
            assert who(front, None, token) == 401


@test
def guesses_are_throttled_and_a_revoked_token_is_not() -> None:
    with node_with(login=STRICT) as node:
        node.user("john")
        revoked = new_token(node, "john", "old")
        node.ctl("app-password", "remove", "john", "old")
        for user, passwords, wanted in (
                (None, [revoked] * 30, {401}),
                ("john", [f"guess{n}" for n in range(30)], {401, 429})):
            guesses = [Client(node.jmap_port, user, password)
                       for password in passwords]
            for guess in guesses:
                guess.connection.request("GET", SESSION_PATH,
                                         headers=guess.headers)
            statuses = {guess.connection.getresponse().status
                        for guess in guesses}
            assert statuses == wanted, (user, statuses)
            for guess in guesses:
                guess.close()
        assert {line["user"] for line in events(
            node, proto="jmap", reason="throttled")} == {"john"}


@test
def only_a_trusted_proxy_vouches_for_tls() -> None:
    for settings, result in ("", 403), (TRUSTED, "john"):
        with node_with(settings, login=STRICT) as node:
            node.user("john")
            token = new_token(node, "john", "phone")
            for user in "john", None:
                for scheme, wanted in ("http", 403), ("https", result):
                    assert who(node, user, token, X_Forwarded_For="192.0.2.1",
                               X_Forwarded_Proto=scheme) == wanted
            assert len(events(node, event="login", ip="192.0.2.1")) == (
                2 if settings else 0)


@test
def dav_and_jmap_share_an_address_but_no_login() -> None:
    node = node_with('jmap.origins = [ "https://mail.test" ];')
    dav.configure(node, "listen = {",
                  f'listen = {{ dav = "127.0.0.1:{node.jmap_port}";')
    calendar = "/dav/calendars/user/john/Default/"
    with node:
        node.user("john")
        tokens = {name: new_token(node, "john", name, "--protocols", name)
                  for name in ("imap", "dav", "imap,dav")}
        for user, name, expected in (("john", "imap", [200, 401]),
                                     ("john", "dav", [401, 200]),
                                     ("john", "imap,dav", [200, 200]),
                                     (None, "imap,dav", [200, 401])):
            with Client(node.jmap_port, user, tokens[name]) as client:
                statuses = [client.http("GET", path).status
                            for path in (SESSION_PATH, calendar) * 2]
            assert statuses == expected * 2, (user, name, statuses)

        allow = "Access-Control-Allow-Origin"
        with Client(node.jmap_port, None, None) as browser:
            for method, status in ("OPTIONS", 204), ("GET", 401):
                for origin, shown in (("https://mail.test",) * 2,
                                      ("https://other.test", None)):
                    reply = browser.http(method, SESSION_PATH,
                                         headers={"Origin": origin})
                    assert (reply.status, reply.headers[allow]) == (status,
                                                                    shown)
            assert allow not in browser.http(
                "GET", calendar, headers={"Origin": "https://mail.test"}).headers


@test
def a_user_of_a_foreign_backend_is_told_why() -> None:
    with murder.Node() as old, node_with() as node:
        old.user("john")
        node.ctl("backend", "add", "old", "--tls", "none", "--default",
                 "--imap", f"127.0.0.1:{old.imap_port}",
                 "--lmtp", f"127.0.0.1:{old.lmtp_port}")
        with Client(node.jmap_port, "john", PASSWORD % "john") as john:
            for _ in range(2):
                reply = john.http("GET", SESSION_PATH)
                assert reply.status == 403 and b"another server" in reply.body
        assert who(node, "john", "wrong") == 401


def sending(client: Client) -> list[str]:
    """What becomes of a submission, the vacation reply and an identity."""
    draft = client.call("Email/set", create={"d": {
        "mailboxIds": {client.mailbox("inbox"): True},
        "from": [{"email": JANE}], "to": [{"email": "kim@example.net"}]}})
    submission = {
        "identityId": client.call("Identity/get")["list"][0]["id"],
        "emailId": draft["created"]["d"]["id"]}
    results = []
    calls: list[tuple[str, Any]] = [
        ("EmailSubmission/set", {"create": {"s": submission}}),
        ("VacationResponse/set", {"update": {"singleton": {
            "isEnabled": True, "textBody": "Away"}}}),
        ("Identity/set", {"update": {submission["identityId"]: {
            "bcc": [{"email": "kim@example.net"}]}}})]
    for name, arguments in calls:
        try:
            answer = client.call(name, **arguments)
        except JmapError as error:
            results.append(str(error.type))
            continue
        refusals = answer.get("notCreated") or answer.get("notUpdated") or {}
        results += [one["type"] for one in refusals.values()] or ["ok"]
    return results


@test
def only_a_login_that_an_mta_accepts_may_send() -> None:
    sent, refused = ["ok"] * 3, ["forbiddenToSend", "forbidden", "forbidden"]
    with (tempfile.TemporaryDirectory() as path,
          Provider(Path(path, "jwks.json")) as provider):
        db = source_site.Sqlite(Path(path, "db"))
        db.add("jane")
        with node_with(Relay().setting + provider.settings()
                       + db.settings()) as node:
            def client(user: str | None, password: str) -> Client:
                return Client(node.jmap_port, user, password)

            jane = client(JANE, PASSWORD % JANE)
            assert sending(jane) == sent
            token = new_token(node, JANE, "phone")
            logins = [jane, client(None, provider.token(JANE)),
                      client(None, token)]
            for allowed, expected in (0, refused), (1, sent):
                db.set(JANE, f"smtpsecured = {allowed}")
                for login in logins:
                    assert sending(login) == expected, (allowed, login.headers)

            node.user("admin")
            node.ctl("user", "set", "admin", "--proxy")
            assert sending(client(JANE + "*admin",
                                  PASSWORD % "admin")) == refused
            assert sending(client(None, new_token(
                node, JANE, "reader", "--protocols", "imap"))) == refused
            db.run("ALTER TABLE account DROP COLUMN smtpsecured;")
            assert sending(jane) == ["serverUnavailable"] * 3
            node.ctl("user", "set", JANE, "--protocols=-smtp")
            assert sending(jane) == refused
            db.set(JANE, "active = 0")
            assert who(node, None, token) == 401


if __name__ == "__main__":
    test.run()
