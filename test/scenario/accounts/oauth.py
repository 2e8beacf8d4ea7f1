#!/usr/bin/env python3
"""OAUTHBEARER and XOAUTH2 with tokens that another library has signed."""

import base64
import contextlib
import json
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import murder
import perimeter
import source_site
from login_client import Client, await_events, encode, events
from mta_client import Auth
from oauth_provider import Provider
from oauth_server import SECRET, Server, make_certificate
from polling import until
from commands.troubles import await_trouble, await_well

test = murder.Tests()

JANE = "jane@example.org"
LOGIN = ('plain_without_tls = true; delay = "0s"; failures_per_user = 0; '
         "failures_per_address = 0;")
WRONG = "NO [AUTHENTICATIONFAILED]"
LATER = "NO [UNAVAILABLE]"


@contextlib.contextmanager
def site(more: str = "") -> Iterator[tuple[Provider, murder.Node]]:
    with (tempfile.TemporaryDirectory() as folder,
          Provider(Path(folder, "jwks.json")) as provider,
          murder.Node(settings=provider.settings(more), login=LOGIN) as node):
        yield provider, node


def login(node: murder.Node, token: str, user: str = JANE,
          mechanism: str = "OAUTHBEARER") -> str:
    client = Client(node)
    client.authenticate(mechanism, "%s\1auth=Bearer %s\1\1" % (
        "user=" + user if mechanism == "XOAUTH2"
        else "n,%s," % (user and "a=" + user), token))
    line: str = client.response()
    if line.startswith("+"):
        assert json.loads(base64.b64decode(line[2:]))["status"]
        client.send_line("" if mechanism == "XOAUTH2" else encode("\1"))
        line = client.response()
        assert line.startswith("a " + WRONG), line
    client.close()
    return "OK" if line.startswith("a OK") else " ".join(line.split()[1:3])


@test
def it_is_off_by_default() -> None:
    with murder.Node() as node:
        assert "AUTH=XOAUTH2" not in node.imap().capabilities
        assert login(node, "a.b.c") == "NO [CANNOT]"


@test
def a_token_for_a_former_domain_gets_the_renamed_account() -> None:
    renamed = "jane@example.com"
    with site() as (provider, node):
        assert login(node, provider.token(JANE)) == "OK"
        node.ctl("domain", "rename", "example.org", "example.com")
        for subject in JANE, renamed:
            for user in JANE, renamed, "":
                assert login(node, provider.token(subject), user) == "OK"
        assert source_site.accounts(node) == {renamed}


@test
def a_token_logs_in_and_creates_the_account() -> None:
    with site() as (provider, node):
        assert {"AUTH=OAUTHBEARER", "AUTH=XOAUTH2", "AUTH=SCRAM-SHA-256"
                } <= set(node.imap().capabilities)
        token = provider.token(JANE)
        assert login(node, token, mechanism="XOAUTH2") == "OK"
        assert login(node, token, user="") == "OK"
        for other in (provider.token(JANE, "ec", "ES256"),
                      provider.token(JANE, "rsa", "PS512", header={}),
                      provider.token(JANE.upper(), aud=["web", "imap"]),
                      provider.token(JANE, groups=["x" * 36] * 130)):
            assert login(node, other) == "OK"
        assert [user["name"] for user in node.ctl("user", "list")["users"]
                ] == [JANE]
        assert b"INBOX" in subprocess.run(
            ["curl", "-sS", "-u", JANE + ":", "--oauth2-bearer", token,
             "imap://127.0.0.1:%d/" % node.imap_port],
            check=True, capture_output=True).stdout
        assert Client(node).login(JANE, token).startswith(WRONG)
        assert token[-40:] not in Path(node.log).read_text()
        node.ctl("user", "set", JANE, "--disable")
        assert login(node, token) == "NO [CONTACTADMIN]"


@test
def bad_tokens_are_refused_with_a_reason() -> None:
    with site('scope = "mail";') as (provider, node):
        def token(**changes: object) -> str:
            return provider.token(**{  # type: ignore[arg-type]
                "email": JANE, "scope": "openid mail", **changes})

        head, claims, signature = token().split(".")
        now = int(time.time())
        ec = token(key="ec", algorithm="ES256")
        for bad, reason in (
                (token(exp=now - 300), "expired"),
                (token(exp=None), "no expiry"),
                (token(nbf=now + 3000), "not valid yet"),
                (token(iss="https://login.example.org.test"), "issuer"),
                (token(aud="web"), "audience"),
                (token(aud=None), "audience"),
                (token(scope="email"), "scope"),
                (token(email_verified=False), "not verified"),
                (token(email=None), "user name"),
                (token(email="john*jane"), "user name"),
                (token(key="next", iss="other"), "key is not"),
                (token(key="next", exp=now - 300), "key is not"),
                (token(key="next", header={"kid": "rsa"}), "signature"),
                (token(key="next", header={"jwk": provider.keys["next"]}),
                 "signature"),
                (token(key=None, algorithm="none", header={}), "not a JWT"),
                (token(key=provider.keys["rsa"]["n"], algorithm="HS256",
                       header={"kid": "rsa"}), "not a JWT"),
                (token(header={"crit": ["x"]}), "not a JWT"),
                (".".join((head, token(email="john").split(".")[1], signature)),
                 "signature"),
                (head + "." + claims + ".", ""),
                (ec[:ec.rindex(".") + 1] + "A" * 86, "signature"),
                (ec[:ec.rindex(".") + 3], "signature"),
                (head + "." + claims + ".A===", "not a JWT"),
                ("A=AA." + claims + "." + signature, "not a JWT"),
                ("opaque", "not a JWT"), ("..", "not a JWT")):
            assert login(node, bad) == WRONG, reason
            assert reason in events(node, event="login_failed")[-1]["error"]
        assert login(node, "") == WRONG
        assert node.ctl("user", "list")["users"] == []
        assert login(node, token(scope=None, scp=["mail"])) == "OK"


@test
def claims_may_be_nested() -> None:
    url = "https://example.org/claims"
    with site('user_claim = "profile.email"; require = [ '
              '"realm_access.roles=mail", "resource_access.a.test.roles=imap", '
              f'"{url}.level=2", "{url}/paid=true" ];') as (provider, node):
        good = {"profile": {"email": JANE}, url: {"level": 2},
                url + "/paid": True, "realm_access": {"roles": ["web", "mail"]},
                "resource_access": {"a.test": {"roles": ["imap"]}}}
        for changes, result in (
                ({}, "OK"),
                ({"realm_access": {"roles": ["web"]}}, WRONG),
                ({"realm_access": "mail"}, WRONG),
                ({"realm_access": [{"roles": "mail"}]}, WRONG),
                ({"realm_access": None, "roles": "mail"}, WRONG),
                ({"resource_access": {"a": {"roles": ["imap"]}}}, WRONG),
                ({"realm_access.roles": ["web"]}, WRONG),
                ({"realm_access.roles": ["mail"], "realm_access": {}}, "OK"),
                ({"profile": {"email": JANE, "email_verified": False}}, WRONG),
                ({"email_verified": False}, WRONG),
                ({"profile.email": "john"}, "NO [AUTHORIZATIONFAILED]")):
            token = provider.token("kim", **{**good, **changes})
            assert login(node, token) == result, changes


@test
def a_token_is_good_for_its_own_user_only() -> None:
    with site() as (provider, node):
        node.user("john")
        assert login(node, provider.token(JANE), "john"
                     ) == "NO [AUTHORIZATIONFAILED]"
        assert login(node, provider.token("john"), "john") == "OK"
        node.ctl("user", "set", "john", "--admin")
        assert login(node, provider.token("john"), "john") == WRONG
        node.ctl("user", "set", JANE, "--admin")
        assert login(node, provider.token(JANE), "john") == "OK"


@test
def the_mta_passes_tokens_on() -> None:
    with site() as (provider, node):
        node.stop()
        port = perimeter.listen(node, "auth")
        assert node.start().await_port(port)
        mta = Auth(port)
        assert "MECH\tXOAUTH2\tplaintext" in mta.handshake
        for token, expected in (("a.b.c", "CONT\t1"),
                                (provider.token(JANE), "OK\t1\tuser=" + JANE)):
            assert mta.ask("AUTH", "1", "OAUTHBEARER", "service=smtp", "resp="
                           + encode("n,,\1auth=Bearer %s\1\1" % token)
                           ).startswith(expected)
            assert mta.ask("CONT", "1", encode("\1")).startswith("FAIL\t1")


@test
def new_keys_count_at_once() -> None:
    with site('user_claim = "sub";') as (provider, node):
        old, new = (provider.token("", key, sub="jane")
                    for key in ("rsa", "next"))
        provider.publish("next")
        assert [login(node, old, "jane"), login(node, new, "jane")] == [
            LATER, "OK"]
        provider.path.write_text("<html>Bad gateway</html>")
        assert login(node, new, "jane") == "NO [UNAVAILABLE]"
        provider.path.unlink()
        assert login(node, new, "jane") == "NO [UNAVAILABLE]"


@contextlib.contextmanager
def online_site(tune: str = "") -> Iterator[tuple[Server, murder.Node]]:
    with (tempfile.TemporaryDirectory() as folder,
          Provider(Path(folder, "jwks.json")) as provider,
          Server(provider) as server,
          murder.Node(settings="mail_groups = 1;", login=LOGIN, env={
              "MURDER_TUNE": "oauth_gap_ms=20," + tune}) as node):
        yield server, node


def configure(node: murder.Node, server: Server, **changes: object) -> None:
    values = {"issuer": server.url, "audience": "imap", "ca": server.ca,
              "timeout": "1m", **changes}
    path = Path(node.config)
    path.write_text(path.read_text().split("\noauth.")[0] + "".join(
        f'\noauth.{key} = "{value}";'
        for key, value in values.items() if value))
    node.ctl("reload")


def last_outage(node: murder.Node) -> str:
    return str(events(node, reason="source_unavailable")[-1]["error"])


@test
def keys_are_discovered_and_follow_a_rotation() -> None:
    with online_site() as (server, node):
        provider = server.provider
        old, new = (provider.token(JANE, key, iss=server.url)
                    for key in ("rsa", "next"))
        configure(node, server)
        assert [login(node, old), login(node, old)] == ["OK", "OK"]
        assert login(node, "opaque") == WRONG
        assert server.paths.count("/keys") == 1
        provider.publish("next")
        assert [login(node, new), login(node, old)] == ["OK", WRONG]
        for server.outage in ((503, {}), (200, "<html>")):
            configure(node, server)
            assert [login(node, new), login(node, old)] == ["OK", LATER]
        server.outage = None
        configure(node, server, keys_url=server.url + "/keys",
                  keys_refresh="1s")
        assert login(node, new) == "OK"
        provider.publish("rsa")
        until(lambda: login(node, new) == WRONG, node.diagnosis, 30,
              interval=0.3)
        for changes, why in (
                ({"ca": make_certificate(server.ca.with_name("other"))},
                 "certificate"),
                ({"issuer": server.url.replace("127.0.0.1", "localhost")},
                 "matches target host"),
                ({"issuer": server.url + "/"}, "not exactly oauth.issuer")):
            configure(node, server, **changes)
            assert login(node, old) == LATER
            assert why in last_outage(node), last_outage(node)
        server.discovery["jwks_uri"] = server.url.replace("https", "http")
        configure(node, server)
        assert login(node, old) == LATER and "jwks_uri" in last_outage(node)


@test
def the_provider_judges_opaque_tokens() -> None:
    with online_site() as (server, node):
        secret = server.ca.with_name("secret")
        secret.write_text(SECRET + "\r\n")
        client = {"client_id": "imap", "client_secret_file": secret}
        configure(node, server, require="groups=mail", **client)
        good = {"active": True, "client_id": "imap", "email": JANE,
                "groups": ["web", "mail"]}
        for changes, result in (
                ({"active": False}, WRONG), ({"active": "false"}, LATER),
                ({"aud": "web"}, WRONG), ({"client_id": "web"}, WRONG),
                ({"iss": "other"}, WRONG), ({"exp": 1}, WRONG),
                ({"typ": "Refresh"}, WRONG), ({"groups": ["web"]}, WRONG),
                ({"more": "x" * 263000}, LATER), ({}, "OK")):
            server.tokens["t+k/n=="] = {**good, **changes}
            assert login(node, "t+k/n==") == result, changes.keys()
        signed = server.provider.token(JANE, iss=server.url)
        assert login(node, signed) == WRONG
        configure(node, server, keys_url=server.url + "/keys", **client)
        assert [login(node, signed), login(node, "t+k/n==")] == ["OK", "OK"]
        secret.write_text("old")
        assert login(node, "t+k/n==") == LATER and "401" in last_outage(node)
        configure(node, server, issuer=None, audience="*",
                  userinfo_url=server.url + "/userinfo", require="active=true")
        assert [login(node, "t+k/n=="), login(node, "other")] == ["OK", WRONG]
        assert "t+k" not in node.log_text() and SECRET not in node.log_text()


@test
def not_active_may_be_meant_for_our_own_secret() -> None:
    with online_site("probe_ms=100") as (server, node):
        server.refusal = 200, {"active": False}
        server.tokens = {token: {"active": True, "client_id": "imap",
                                 "email": JANE} for token in "abc"}
        secret = server.ca.with_name("secret")
        secret.write_text(SECRET)
        configure(node, server, client_id="imap", client_secret_file=secret)
        assert [login(node, token) for token in "abcx"] == ["OK"] * 3 + [WRONG]
        secret.write_text("mistyped")
        assert login(node, "a") == LATER and "secret" in last_outage(node)
        assert "secret" in await_trouble(node, "oauth_keys")["problem"]
        secret.write_text(SECRET)
        assert [login(node, token) for token in "abcx"] == ["OK"] * 3 + [WRONG]
        await_well(node)
        server.client = ["imap", "changed at the provider"]
        assert [login(node, token) for token in "abc"] == [WRONG, WRONG, LATER]
        await_trouble(node, "oauth_keys")


@test
def a_provider_that_fails_is_reported_and_holds_nothing_up() -> None:
    with online_site("probe_ms=100") as (server, node):
        server.outage = (503, {})
        configure(node, server)
        assert "503" in await_trouble(node, "oauth_keys")["problem"]
        server.outage = None
        await_well(node)
        server.awake.clear()
        server.paths.clear()
        waiting = Client(node)
        waiting.authenticate("OAUTHBEARER", "n,,\1auth=Bearer %s\1\1"
                             % server.provider.token(JANE, "next"))
        until(lambda: server.paths, node.diagnosis, 30)
        node.user("john")
        node.imap("john").logout()
        node.stop()


@test
def a_refused_secret_is_our_fault() -> None:
    with online_site("probe_ms=100") as (server, node):
        secret = server.ca.with_name("secret")
        secret.write_text("old")
        configure(node, server, client_id="imap", client_secret_file=secret,
                  introspection_url=server.url + "/introspect")
        for server.outage in (None, (400, {"error": "invalid_client"}),
                              (403, {"error": "invalid_request"})):
            assert login(node, "token") == LATER
            assert "oauth.client_id" in last_outage(node), server.outage
        assert "oauth.client_id" in await_trouble(node, "oauth_keys")["problem"]
        assert not events(node, event="login_failed")


@test
def an_old_keys_file_is_our_fault() -> None:
    with online_site("probe_ms=50") as (server, node):
        provider = server.provider
        configure(node, server, keys_file=provider.path)
        old, new = (provider.token(JANE, key, iss=server.url)
                    for key in ("rsa", "next"))
        assert [login(node, old), login(node, new)] == ["OK", LATER]
        assert str(provider.path) in await_trouble(node,
                                                   "oauth_keys")["problem"]
        stranger = Client(node, source="127.0.0.66")
        stranger.authenticate("OAUTHBEARER", "n,,\1auth=Bearer %s\1\1" % (
            provider.token(JANE, header={"kid": "forged"}, iss=server.url)))
        assert stranger.verdict().startswith(LATER)
        provider.publish("rsa", "next")
        await_well(node)
        assert not events(node, event="login_failed")


@test
def a_throttled_token_is_checked_once_when_its_turn_comes() -> None:
    with online_site() as (server, node):
        path = Path(node.config)
        path.write_text(path.read_text().replace(
            "failures_per_address = 0;",
            "failures_per_address = 1;") + "limits.trusted_networks = [];")
        configure(node, server, issuer=None, audience="*",
                  userinfo_url=server.url + "/userinfo")
        server.tokens["good"] = {"email": JANE}
        assert [login(node, "bad"), login(node, "good")] == [WRONG, "OK"]
        assert len(server.paths) == 2


@test
def few_tokens_of_a_burst_reach_the_provider() -> None:
    with online_site() as (server, node):
        path = Path(node.config)
        path.write_text(path.read_text().replace(
            "failures_per_address = 0;", "failures_per_address = 1;"))
        configure(node, server, issuer=None, audience="*",
                  userinfo_url=server.url + "/userinfo")
        server.tokens["good"] = {"email": JANE}
        server.awake.clear()
        guessers = [Client(node, source="127.0.0.66") for _ in range(120)]
        for client in guessers:
            client.authenticate("OAUTHBEARER", "n,,\1auth=Bearer bad\1\1")
        until(lambda: len(server.paths) == 16, node.diagnosis)
        server.awake.set()
        assert login(node, "good") == "OK"
        await_events(node, 80, reason="throttled")
        assert len(server.paths) < 60, len(server.paths)


@test
def a_token_follows_the_account_in_sql() -> None:
    with site() as (provider, node):
        db = source_site.Sqlite(Path(node.folder, "accounts.db"))
        source_site.configure(node, db.settings())
        user = db.add("jane")
        token = provider.token(user)
        for change, result in (("pop3secured = 0", "OK"),
                               ("imapsecured = 0", WRONG),
                               ("imapsecured = 1, nologin = 'y'", WRONG),
                               ("nologin = NULL, active = 0", WRONG),
                               ("active = 1", "OK")):
            db.set(user, change)
            assert login(node, token, user) == result, change
        node.ctl("user", "set", user, "--protocols=-imap")
        assert login(node, token, user) != "OK"


test.run()
