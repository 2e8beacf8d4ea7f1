#!/usr/bin/env python3
"""Accounts in SQLite, in a passwd-file and behind HTTP, all on one node."""

import contextlib
import http.server
import json
import re
import shutil
import threading
import urllib.parse
from base64 import b64encode
from pathlib import Path

import dav_client
import murder
import source_site
from account_client import Page
from api_client import Api, new_token, with_api
from authenticator import enrol
from ldap_server import Directory
from login_client import Client
from mta_client import Auth, Policy, Socketmap
from murder import PASSWORD
from accounts.pam import LATER, WRONG, login
from polling import until
from source_site import accounts, configure, deliver, hashed, section, session
from commands.troubles import await_trouble
from users_site import add_administrator, refused

test = murder.Tests()

PAGE = "account.page = true;"
HELD = "NO [CONTACTADMIN]"


@test
def sqlite_passes_the_cases_of_every_database():
    source_site.check_database(node, db)


@test
def the_mta_and_own_accounts_work_beside_sql():
    configure(node, db.settings())
    sender, namesake, own = map(db.add, ("sender", "boss", "own"))
    assert Socketmap(node.map_port).ask("recipients", sender).startswith("OK")
    assert Auth(node.auth_port).plain(sender).startswith("OK")
    db.set(sender, "smtpsecured = 0")
    assert Auth(node.auth_port).plain(sender).startswith("FAIL")
    node.imap(sender, tls=True).logout()
    node.user("boss")
    assert deliver(node, namesake) == deliver(node, "boss") == 250
    assert session(node, namesake).count() == session(node, "boss").count() == 1
    node.ctl("user", "add", own, stdin="its own\n")
    assert login(node, own) == WRONG
    db.set(own, "active = 0")
    assert login(node, own, "its own") == "OK" and deliver(node, own) == 250


@test
def an_application_password_follows_the_source():
    configure(node, db.settings())
    user = db.add("phone")
    assert login(node, user) == "OK"
    secret = node.ctl("app-password", "add", user, "phone")["password"]
    for change in ("active = 0", "nologin = 'y'", "imapsecured = 0"):
        client = session(node, user, secret)
        db.set(user, change)
        assert login(node, user, secret) == WRONG
        assert client.response().startswith("* BYE")
        db.set(user, "active = 1, nologin = NULL")


@test
def credentials_end_with_the_password_or_the_identity():
    configure(node, PAGE + db.settings(
        password_query=source_site.PASSWORD_QUERY.replace(
            "nologin,", "login AS account_id,")))
    for name, identity, result in (("anon", "NULL", WRONG),
                                   ("known", "'1'", "OK")):
        user = db.add(name)
        db.set(user, "login = " + identity)
        page = Page(node, user)
        secret = page.call("app-password-add", label="a", protocols="imap",
                           password=PASSWORD % user)["password"]
        db.set(user, f"password = '{hashed('new')}'")
        Page(node).call("overview", 401, **page.login)
        assert login(node, user, secret) == result
    client = session(node, user, secret)
    db.set(user, "login = '2'")
    assert login(node, user, secret) == WRONG
    assert client.response().startswith("* BYE")

    assert deliver(node, user) == 451
    node.ctl("user", "set", user, "--reset-identity")
    assert login(node, user, secret) == WRONG
    db.set(user, "active = 0")  # so nothing could bind it
    refused(node, "does not let", "app-password", "add", user, "b")
    db.set(user, "active = 1")
    secret = node.ctl("app-password", "add", user, "b")["password"]
    assert login(node, user, secret) == "OK"
    db.set(user, "login = '3'")
    assert login(node, user, secret) == WRONG


def with_ids(**changes):
    return db.settings(user_query=db.user_query.replace(
        "SELECT", "SELECT login AS account_id,"), **changes)


@test
def a_recreated_name_waits_for_the_administrator():
    configure(node, with_ids())
    add_administrator(node, "root")
    node.user("front")
    node.ctl("user", "set", "front", "--proxy")
    user = db.add("again")
    db.set(user, "login = 'first'")
    assert deliver(node, user) == 250
    for identity in ("NULL", "'second'"):
        db.set(user, "login = " + identity)
        assert login(node, user + "*front", PASSWORD % "front") == HELD
        assert login(node, user) == HELD
    # The user's own login makes the account dormant, which bars proxies.
    node.await_log("change=replaced user=" + user)
    assert login(node, user + "*front", PASSWORD % "front") == (
        "NO [AUTHORIZATIONFAILED]")
    assert login(node, user) == HELD
    assert deliver(node, user) == 451
    assert session(node, user + "*root", PASSWORD % "root").count() == 1
    assert "--reset-identity" in node.run_ctl("user", "test", user).stdout
    node.ctl("backup", node.folder + "/backup")
    node.ctl("user", "remove", user)
    node.ctl("restore", node.folder + "/backup", "--user", user,
             "--with-credentials")
    assert login(node, user) == HELD

    node.ctl("user", "set", user, "--reset-identity")
    client = session(node, user)
    assert client.count() == 1
    assert login(node, user + "*front", PASSWORD % "front") == "OK"
    db.set(user, "login = 'third'")
    assert client.response().startswith("* BYE")
    node.ctl("user", "rename", user, "old." + user)
    assert session(node, user).count() == 0
    assert session(node, f"old.{user}*root", PASSWORD % "root").count() == 1


@test
def a_proxy_cannot_pass_a_lock_in_the_source():
    def by(actor, user):
        return login(node, f"{user}*{actor}", PASSWORD % actor)

    configure(node, db.settings())
    add_administrator(node, "desk")
    node.user("webmail")
    node.ctl("user", "set", "webmail", "--proxy")
    user = db.add("proxied")
    db.set(user, "nologin = 'y'")
    assert by("webmail", user) != "OK" and user not in accounts(node)
    for change in ("active = 0", "nologin = 'y'", "imapsecured = 0",
                   "password = '!' || password"):
        db.set(user, "active = 1, nologin = NULL, imapsecured = 1")
        client = session(node, user + "*webmail", PASSWORD % "webmail")
        db.set(user, change)
        assert by("webmail", user) == HELD, change
        assert client.response().startswith("* BYE")
        assert by("desk", user) == "OK"
    node.user("unlisted")
    assert by("webmail", "unlisted") == "OK"

    # Both the proxy and its user are in the source.
    front, user = db.add("sso"), db.add("behind")
    assert login(node, front) == "OK"
    node.ctl("user", "set", front, "--proxy")
    for locked in (user, front):
        client = session(node, f"{user}*{front}", PASSWORD % front)
        db.set(locked, "active = 0")
        assert client.response().startswith("* BYE")
        db.set(locked, "active = 1")


def add_proxy(node, name):
    """Returns a function that logs in for a user."""
    node.user(name)
    node.ctl("user", "set", name, "--proxy")
    return lambda user: login(node, f"{user}*{name}", PASSWORD % name)


@test
def a_proxy_cannot_pass_a_lock_in_ldap():
    by_proxy = add_proxy(node, "portal")
    add_administrator(node, "chief")
    with Directory() as ldap:
        # This filter does not find an entry by the name of its account.
        configure(node, ldap.preset(filter="(mail=%u)"))
        entry = ldap.entries[ldap.person("lee", "l.reed@ldap.test")]
        entry["useraccountcontrol"] = ["514"]
        assert by_proxy("l.reed@ldap.test") != "OK"
        assert "lee" not in accounts(node)
        del entry["useraccountcontrol"]
        assert by_proxy("l.reed@ldap.test") == "OK"
        for key, value in (("useraccountcontrol", "514"),
                           ("accountexpires", "130000000000000000")):
            client = session(node, "lee*portal", PASSWORD % "portal")
            entry[key] = [value]
            assert by_proxy("lee") == by_proxy("l.reed@ldap.test") == HELD
            assert Client(node).command("AUTHENTICATE PLAIN " + b64encode(
                f"lee\0portal\0{PASSWORD % 'portal'}".encode()).decode()
                ).startswith(HELD)
            assert client.response().startswith("* BYE")
            assert login(node, "lee*chief", PASSWORD % "chief") == "OK"
            del entry[key]
        ldap.person("stays", "stays@ldap.test")  # or LDAP has lost all users
        assert by_proxy("stays@ldap.test") == "OK"
        ldap.remove("lee")
        assert by_proxy("lee") == HELD
        assert login(node, "lee*chief", PASSWORD % "chief") == "OK"

        # A source that needs the password cannot say which users it has.
        with panel({}) as server:
            configure(node, ldap.preset() + server.settings
                      + section("http_lookup", password_url=server.url))
            assert by_proxy("lee") == "OK"
        node.ctl("user", "passwd", "lee", stdin="its own\n")
        ldap.kill()
        configure(node, ldap.preset())
        assert by_proxy("lee") == "OK"
        configure(node, "")


@test
def an_alias_does_not_take_the_name_of_a_user_in_a_source():
    def check(user):
        refused(node, "is a user of an account source", "alias", "add", user,
                member)
        assert user not in accounts(node)

    def add(api, name, **more):
        return api.send("POST", "/aliases",
                        {"name": name, "users": [member], **more})[0]

    member, path = "member@alias.test", Path(node.folder, "aliased")
    node.user(member)
    path.write_text("filed@alias.test:one\nlocked@alias.test:one::::::nologin\n")
    with Directory() as ldap, panel({"web@alias.test": {}}) as server:
        configure(node, ldap.preset() + db.settings() + server.settings
                  + section("passwd_file", path=str(path))
                  + section("http_lookup", user_url=server.url + "%u"))
        ldap.person("una", "u.smith@alias.test")
        ldap.entries[ldap.person("off")]["useraccountcontrol"] = ["514"]
        reader, receiver = db.add("reader"), db.add("receiver")
        db.set(reader, "lmtp = 0")
        db.set(receiver, "imap = 0, imaptls = 0")
        for user in ("Una", "off", reader, receiver, "filed@alias.test",
                     "locked@alias.test", "web@alias.test"):
            check(user)
        for name in ("u.smith@alias.test", "una@alias.test", "filed"):
            node.ctl("alias", "add", name, member)
            node.ctl("alias", "remove", name)
        assert login(node, "una") == "OK"
        node.ctl("user", "rename", "una", "una.new", "--keep-address")
        node.ctl("alias", "add", "una", member)
        node.ctl("alias", "add", "--force", "off", member)

        node.ctl("domain", "add", "alias.test")
        root = Api(node, new_token(node, "aliases"))
        own = Api(node, new_token(node, "alias", "--domain", "alias.test"))
        user = "filed@alias.test"
        assert add(root, user) == add(own, user, force=False) == 409
        assert add(own, user, force=True) == 403
        assert add(root, user, force=True) == 201
        assert add(own, "free@alias.test") == 201

        ldap.kill()
        refused(node, "try again", "alias", "add", "new@alias.test", member)
        assert add(own, "new@alias.test") == 503
        node.ctl("alias", "add", "--force", "new@alias.test", member)
        node.ctl("alias", "add", "free@alias.test", "new@alias.test")
        node.ctl("alias", "add", "@alias.test", member)
        node.ctl("backup", node.folder + "/aliases")
        node.ctl("user", "remove", member)
        node.ctl("restore", node.folder + "/aliases", "--user", member,
                 "--with-credentials")
        assert user in node.ctl("user", "show", member)["aliases"]


@test
def a_calendar_link_follows_its_owner_in_the_source():
    configure(node, with_ids())
    user, anyone = db.add("publisher"), dav_client.Client(node, None)
    db.set(user, "login = 'first'")
    owner = dav_client.Client(node, user)
    owner.get(owner.calendar).expect(200)
    link = node.ctl("calendar", "publish", user, "Default")["path"]
    db.set(user, "allow_nets = '192.0.2.0/24'")
    for change in ("active = 0", "nologin = 'y'", "imaptls = 0",
                   "login = 'second'"):
        db.set(user, "active = 1, nologin = NULL, imaptls = 1")
        anyone.get(link).expect(200)
        db.set(user, change)
        anyone.get(link).expect(404)
    configure(node, db.settings(password_query="SELECT '%u' FROM nowhere"))
    anyone.get(link).expect(503)

    with Directory() as ldap:
        configure(node, ldap.preset())
        entry = ldap.entries[ldap.person("pia")]
        owner = dav_client.Client(node, "pia")
        owner.get(owner.calendar).expect(200)
        link = node.ctl("calendar", "publish", "pia", "Default")["path"]
        anyone.get(link).expect(200)
        entry["mail"] = ["p.berg@ldap.test"]
        configure(node, ldap.preset(filter="(mail=%u)"))
        anyone.get(link).expect(200)
        entry["useraccountcontrol"] = ["514"]
        anyone.get(link).expect(404)
        configure(node, "")


@test
def a_locked_hash_stops_application_passwords():
    configure(node, with_ids())
    user = db.add("locked")
    db.set(user, "login = 'lock'")
    assert login(node, user) == "OK"
    secret = node.ctl("app-password", "add", user, "a")["password"]
    for value, result in (("!$6$a$b", WRONG), ("{SHA512-CRYPT}!$6$a$b", WRONG),
                          ("*LK*", WRONG), ("*LOCKED*$6$a$b", WRONG),
                          ("*", "OK"), ("{PLAIN}!valid", "OK")):
        db.set(user, f"password = '{value}'")
        assert login(node, user, secret) == result, value


@test
def each_source_can_give_the_id():
    ids = iter((1, 22, 3, 44, 5, 66))

    def check(user, settings, set_id):
        set_id(next(ids))
        configure(node, settings)
        assert deliver(node, user) == 250 and login(node, user, "one") == "OK"
        set_id(next(ids))
        assert login(node, user, "one") == HELD
        configure(node, settings + "sources.check_identity = false;")
        assert login(node, user, "one") == "OK"

    path, split = Path(node.folder, "ids"), db.add("split")
    passwords = section("passwd_file", path=str(path))
    check("filed", passwords, lambda value: path.write_text(
        f"filed:{hashed('one')}::::::account_id={value}\n"
        f"{split}:{hashed('one')}\n"))
    check(split, passwords + with_ids(password_query=None),
          lambda value: db.set(split, f"login = '{value}'"))
    fields = {"password": hashed("one")}
    with panel({"id@web.test": fields}) as server:
        check("id@web.test", server.settings + section(
            "http_lookup", user_url=server.url + "%u"),
            lambda value: fields.update(account_id=value))


@test
def a_source_without_id_or_hash_gets_no_credentials():
    user = db.add("blind")
    configure(node, PAGE + db.settings(password_query=(
        "SELECT password, '%w' AS typed FROM account WHERE email = '%u'")))
    node.user(user)
    secret = node.ctl("app-password", "add", user, "early")["password"]
    node.ctl("user", "passwd", user, "--external")
    assert login(node, user) == "OK" and login(node, user, secret) == WRONG
    refused(node, "neither an id", "app-password", "add", user, "a")
    Page(node).call("sign-in", 403, user=user, password=PASSWORD % user)


@test
def credentials_follow_the_ldap_entry():
    with Directory() as ldap:
        configure(node, PAGE + ldap.preset())
        entry = ldap.entries[ldap.person("eve")]
        entry.update(objectguid=["1"], pwdlastset=["1"])
        Page(node).call("sign-in", 403, user="eve", password=PASSWORD % "eve")
        configure(node, PAGE + ldap.preset() + "account.ldap = true;")
        page = Page(node, "eve")
        page.call("overview")
        secret = node.ctl("app-password", "add", "eve", "a")["password"]
        entry["pwdlastset"] = ["2"]
        Page(node).call("overview", 401, **page.login)
        assert login(node, "eve", secret) == "OK"
        entry["objectguid"] = ["2"]
        assert login(node, "eve", secret) == WRONG
        assert login(node, "eve") == HELD
        configure(node, "")


@test
def two_sources_neither_hide_a_lock_nor_bounce_mail():
    user, other = db.add("listed"), db.add("unlisted")
    path = Path(node.folder, "passwords")
    path.write_text(f"{user}:{hashed('one')}\n")
    passwords = section("passwd_file", path=str(path))
    configure(node, passwords + db.settings(password_query=None))
    assert login(node, user, "one") == "OK"
    secret = node.ctl("app-password", "add", user, "a")["password"]
    assert login(node, user, secret) == "OK"
    path.write_text(f"{user}:{hashed('one')}::::::nologin\n")
    assert login(node, user, secret) == WRONG
    configure(node, passwords + db.settings(user_query=None, password_query=(
        "SELECT password, '%w' AS typed FROM account WHERE email = '%u'")))
    assert login(node, other) == "OK" and deliver(node, other) == 250
    configure(node, "")
    assert deliver(node, user) == 250


@test
def a_session_ends_when_ldap_disables_its_user():
    with Directory() as ldap:
        configure(node, ldap.preset() + db.settings())
        entry = ldap.entries[ldap.person("lou")]
        ldap.person("max")
        leaving, *staying = (session(node, name)
                             for name in ("lou", "max", db.add("beside")))
        entry["useraccountcontrol"] = ["514"]
        assert leaving.response().startswith("* BYE")
        for client in staying:
            client.ok("NOOP")
        configure(node, "")


@test
def a_query_without_the_domain_admits_no_other_domain():
    user = db.add("short")
    db.set(user, "login = 'short'")
    configure(node, db.settings(user_query=None, password_query=(
        "SELECT password FROM account WHERE login = '%n'")))
    assert login(node, "short", PASSWORD % user) == "OK"
    assert login(node, "short@any.test", PASSWORD % user) == WRONG


@test
def a_replaced_database_file_is_opened_again():
    configure(node, db.settings())
    assert login(node, db.add("before")) == "OK"
    Path(shutil.copy(db.path, f"{db.path}.new")).replace(db.path)
    assert login(node, db.add("after")) == "OK"


def converted(*texts):
    """The settings of the sources, and the losses."""
    for number, text in enumerate(texts):
        Path(node.folder, f"{number}.ext").write_text(text)
    result = node.ctl("import-config", *(
        f"{node.folder}/{number}.ext" for number in range(len(texts))))
    assert "hidden" not in str(result)
    return ("".join(re.findall(r"(?m)^sql\..*\n", result["config"])),
            [one["setting"] for one in result["not_mapped"]
             if one["effect"] != "none"])


@test
def import_config_keeps_the_queries():
    main = "".join(f"{kind} {{\ndriver = sql\nargs = /etc/1.ext\n}}\n"
                   for kind in ("passdb", "userdb"))
    queries = """
        password_query = SELECT password FROM account\\
            WHERE email = '%u' \\
            # AND quota = 7 \\
            AND active = 1
        user_query = SELECT '%d' AS home FROM account WHERE email = '%u';"""
    own = f"driver = sqlite\nconnect = {db.path}" + queries
    settings, losses = converted(main, own)
    assert not losses and converted(own)[0] == settings
    assert converted(main, own, own.replace("account", "other"))[0] == settings
    configure(node, settings)
    user = db.add("converted")
    assert login(node, user) == "OK"
    db.set(user, "active = 0")
    assert login(node, user) == WRONG
    assert converted(main) == ("", ["passdb", "userdb"])
    assert "sql.driver" not in converted(main, own.replace("%d", "%h"))[0]
    for texts in (
            (main, "driver = pgsql\nconnect = host=a host=::2 port=7 dbname=m "
             "password='hidden user=hidden'" + queries),
            ("sql_driver = pgsql\npgsql a {\nparameters {\nport = 7\n"
             "dbname = m\npassword = hidden\n}\n}\npgsql b {\nhost = ::2\n}\n"
             "passdb sql {\nquery = SELECT '%{user}'\n}\n",)):
        settings, losses = converted(*texts)
        assert 'sql.servers = [ "a:7", "[::2]:7" ]' in settings, settings
        assert "sql.password_query" in settings and not losses


@test
def bad_settings_are_named():
    for settings, text in (
            (section("oauth", userinfo_url="https://127.0.0.1/"), "confirm"),
            (db.settings(driver="oracle"), "sql.driver needs"),
            (db.settings(driver="mysql", database="a"), "needs sql.servers"),
            (db.settings(scheme="NTLM"), "sql.scheme needs"),
            (db.settings(user_query="SELECT 1"), "needs %u or %n"),
            (db.settings(user_query="SELECT '%u' FROM t_%d"), "name of a"),
            (db.settings(user_query="SELECT '%u', '%h'"), "not supported"),
            (db.settings(user_query="SELECT '%u"), "not closed"),
            (db.settings(user_query="SELECT '%u'; END"), "more than one")):
        source_site.write(node, settings)
        assert text in node.run_ctl("reload").stderr, text


@test
def a_passwd_file_is_followed():
    path = Path(node.folder, "users")
    path.write_text(
        f"\ufeff# users\r\nAnn:{hashed('one')}:1:1::/home::"
        "userdb_quota_rule=*:storage=2048:messages=7\r\n"
        "ben:two::::::nologin\nann:second\nanne:three::::::user=ann\n"
        "open:::::::nopassword\nshared:four::::::user=%n")
    configure(node, section("passwd_file", path=str(path), scheme="PLAIN"))
    client = session(node, "ann", "one")
    quota = client.text("GETQUOTAROOT INBOX")
    assert "STORAGE 0 2048" in quota and "MESSAGE 0 7" in quota, quota
    for name, password, result in (
            ("ben", "two", WRONG), ("ann", "second", WRONG),
            ("anne", "three", "OK"), ("open", "any", WRONG),
            ("shared", "four", LATER)):
        assert login(node, name, password) == result, name
    assert deliver(node, "ben") == 250 and "anne" not in accounts(node)
    node.await_log("users:4: an earlier line")
    path.write_text("ben:two\n")
    assert login(node, "ben", "two") == "OK"
    assert client.response().startswith("* BYE")
    assert deliver(node, "ann") == 550
    path.write_text("")
    assert deliver(node, "ben") == 451
    path.unlink()
    assert login(node, "ben", "two") == LATER and deliver(node, "ben") == 451
    assert str(path) in await_trouble(node, "passwd_file")["problem"]


@test
def a_damaged_passwd_file_unlocks_and_bounces_nobody():
    path = Path(node.folder, "damaged")
    whole = ("tab:one::::::quota=1G\tnologin\nlock:one::::::nologin\n"
             "real:one::::::quota=2048.0\n")
    path.write_text(whole)
    configure(node, section("passwd_file", path=str(path), scheme="PLAIN"))
    assert login(node, "tab", "one") != "OK"
    path.write_text(whole.partition("::::::nologin")[0])
    assert login(node, "lock", "one") == LATER and deliver(node, "real") == 451
    path.write_text(whole.rstrip())
    assert "STORAGE 0 2)" in session(node, "real", "one").text(
        "GETQUOTAROOT INBOX")


@test
def a_user_counts_before_the_first_login():
    path = Path(node.folder, "domains")
    path.write_text("".join(f"{user}.test:one\n" for user in (
        "sam@new", "sam@old", "tom@new", "uma@new")))
    configure(node, section("passwd_file", path=str(path), scheme="PLAIN"))
    node.user("own@new.test")
    namesake = session(node, "sam@new.test", "one")
    node.ctl("alias", "add", "@old.test", "@new.test")
    for address, user in (("sam+x@old.test", "sam@old.test"),
                          ("tom@old.test", "tom@new.test")):
        assert user in Socketmap(node.map_port).ask("recipients", address)
        assert deliver(node, address) == 250
        assert session(node, user, "one").count() == 1
    assert namesake.count() == 0 and deliver(node, "none@old.test") == 550
    node.ctl("quota", "domain", "new.test", "--messages", "1")
    assert Policy(node.policy_port).ask("uma@new.test").startswith("452")


@test
def only_the_administrator_takes_a_user_from_the_source():
    user, path = "val@own.test", Path(node.folder, "leaving")
    path.write_text(user + ":one\n")
    configure(node, section("passwd_file", path=str(path), scheme="PLAIN"))
    assert login(node, user, "one") == "OK"
    secret = node.ctl("app-password", "add", user, "a")["password"]
    assert login(node, user, secret) == "OK"
    assert "source" in node.ctl("user", "set", user, "--quota", "1G")["warning"]
    path.write_text(user + ":two::::::nologin\n")
    node.ctl("domain", "add", "own.test")
    api = Api(node, new_token(node, "own", "--domain", "own.test"))
    for request in (
            ("PUT", f"/users/{user}/password", {"password": "a new secret"}),
            ("POST", f"/users/{user}/rename", {"to": "x@own.test"}),
            ("POST", "/users", {"name": "x@own.test", "password": "a secret"})):
        assert api.send(*request)[0] == 403, request
    assert "no longer" in node.ctl("user", "passwd", user,
                                   stdin="three\n")["warning"]
    assert login(node, user, "three") == "OK"
    assert login(node, user, secret) == WRONG


class Panel(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, value):
        if self.headers["Authorization"] != "Bearer key":
            status, value = 401, "no token"
        status, value = self.server.fixed or (status, value)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def do_GET(self):
        user = self.server.users.get(urllib.parse.unquote(self.path[1:]))
        self.reply(404 if user is None else 200, user or {})

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        right = asked == {
            "username": asked["username"], "real_rip": "127.0.0.1",
            "password": PASSWORD % asked["username"], "service": "imap"}
        self.reply(200 if right else 401, {"success": right})


@contextlib.contextmanager
def panel(users):
    token = Path(node.folder, "token")
    token.write_text("key\n")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Panel) as server:
        server.users, server.fixed = users, None
        server.url = f"http://127.0.0.1:{server.server_port}/"
        server.settings = section("http_lookup", token_file=str(token),
                                  timeout="30s")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        configure(node, "")
        server.shutdown()


@test
def http_finds_users_at_the_server_that_answers():
    user = "a&b@web.test"
    fields = {"password": hashed("one"), "quota": 4096, "nologin": False}
    with panel({user: fields}) as server:
        dead = f"http://127.0.0.1:{murder.free_port()}/%u"
        configure(node, server.settings + section(
            "http_lookup", user_url=[dead, server.url + "%u"]))
        assert login(node, user) == WRONG
        client = session(node, user, "one")
        assert "STORAGE 0 4" in client.text("GETQUOTAROOT INBOX")
        assert deliver(node, user) == 250 and deliver(node, "a@web.test") == 550
        assert dead in await_trouble(node, "http_lookup")["problem"]
        for server.fixed in ((500, {}), (200, "a page"), (302, {}),
                             (404, "a page")):
            assert login(node, user, "one") == LATER
            assert deliver(node, user) == 451
        client.ok("NOOP")
        server.fixed, fields["nologin"] = None, True
        assert client.response().startswith("* BYE")


@test
def http_checks_the_passwords_of_users_in_sql():
    user = db.add("cow")
    db.set(user, "password = NULL, quota = 8192")
    with panel({}) as server:
        settings = server.settings + section("http_lookup",
                                             password_url=server.url)
        configure(node, settings)
        assert login(node, "only@web.test") == "OK"
        assert deliver(node, "only@web.test") == 250
        configure(node, settings + db.settings(password_query=None))
        until(lambda: {trouble["kind"] for trouble in node.status()["troubles"]}
              <= {"account_held"}, node.diagnosis)  # by the earlier tests
        assert login(node, user, "wrong") == WRONG
        assert login(node, "absent@" + db.domain) == WRONG
        client = session(node, user)
        assert "STORAGE 0 8" in client.text("GETQUOTAROOT INBOX")
        for server.fixed in ((200, {}), (401, {}), (500, {"success": False}),
                             (200, {"success": "false"})):
            assert login(node, user) == LATER, server.fixed
        db.set(user, "active = 0")
        assert client.response().startswith("* BYE")


@test
def a_panels_application_password_opens_only_its_protocol():
    user = db.add("calf")
    with panel({}) as server:
        configure(node, PAGE + server.settings
                  + section("http_lookup", password_url=server.url)
                  + db.settings(password_query=None, user_query=(
                      "SELECT quota AS password_version FROM account "
                      "WHERE email = '%u'")))
        assert login(node, user) == "OK"
        Page(node).call("sign-in", 403, user=user, password=PASSWORD % user)
        Page(node).send("OPTIONS", "/dav/", None, {
            "Authorization": dav_client.basic(user, PASSWORD % user),
        }).expect(401)
        server.fixed = (200, {"success": True})
        page = Page(node, user)
        page.call("overview")
        db.set(user, "quota = 1")
        Page(node).call("overview", 401, **page.login)


@test
def two_factor_login_bars_a_password_that_a_panel_accepts():
    user, other = "coded@web.test", "other-name@web.test"
    password = PASSWORD % user
    fields = {"user": user, "password": hashed(password)}
    with panel({user: fields, other: fields}) as server:
        finds = section("http_lookup", user_url=server.url + "%u")
        checks = section("http_lookup", password_url=server.url)
        configure(node, PAGE + server.settings + finds)
        assert login(node, other, password) == "OK"
        enrol(Page(node, user))
        # The last one names the account only after it has seen the password.
        right = 200, {"success": True, **fields}
        for settings, server.fixed in ((finds, None), (finds + checks, right),
                                       (checks, right)):
            configure(node, PAGE + server.settings + settings)
            for name in user, other:
                assert login(node, name, password) == WRONG, (settings, name)
        node.ctl("two-factor", "reset", user)
        assert login(node, other, password) == "OK"


node = source_site.new_node()
# Each test has other sources, so a pass would miss the earlier tests' users.
node.env["MURDER_TUNE"] += ",reconcile_pause_ms=3600000"
with dav_client.listening(with_api(node)):
    db = source_site.Sqlite(Path(node.folder, "accounts.db"))
    try:
        test.run()
    finally:
        node.stop()
