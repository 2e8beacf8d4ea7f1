#!/usr/bin/env python3
"""The calls of the account page. test/interop has the page in a browser."""

import itertools
import json
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import murder
from account_client import JSON, SETTINGS, Page, delete_mail
from dav_client import basic, configure, listening
from ldap_cases import LOGIN, WRONG, login, node_for
from ldap_server import INVALID_CREDENTIALS, Directory
from login_client import events
from murder import PASSWORD
from polling import until
from quota_words import fill
from sieve_site import Relay, drain, letter, send
from users_site import Session, add_administrator, add_users

test = murder.Tests()

JANE, BOB = "jane@example.org", "bob@example.org"
NEW = "a new pässword"
TABLE = Path(murder.ROOT, "src/server/web/account/account_site.c").read_text()
ACTIONS = re.findall(r'^\t{ "([a-z-]+)", (?:.table = )?&', TABLE, re.MULTILINE)


def new_node(more="", **options):
    return listening(murder.Node(settings=SETTINGS + more, login=LOGIN,
                                 **options))


def check_requests(node, page):
    body = json.dumps(page.login)
    for status, method, text, fields in (
            (403, "GET", body, JSON), (403, "OPTIONS", None, {}),
            (403, "POST", body, {"Content-Type": "text/plain"}),
            (403, "POST", body, {**JSON, "Sec-Fetch-Site": "same-site"}),
            (403, "POST", body, {**JSON, "X-Forwarded-For": "192.0.2.1"}),
            (400, "POST", "[]", JSON), (400, "POST", "", JSON),
            (413, "POST", " " * 40000, JSON)):
        Page(node).send(method, "/account/overview", text,
                        fields).expect(status)
    assert {"sign-in", "two-factor-off", "dav-leave"} <= set(ACTIONS)
    for action in ACTIONS:
        Page(node).send("POST", "/account/" + action, body, {
            **JSON, "Sec-Fetch-Site": "cross-site"}).expect(403)
    until(lambda: events(node, event="refused", status="413"), "a log line")
    for user in (BOB, "", "x" * 9000, 7):
        page.call("overview", 401, user=user)
    for status, password in ((403, ""), (403, page.login["session"]),
                             (200, PASSWORD % JANE)):
        page.call("app-password-add", status, label="x", protocols="imap",
                  password=password, name=BOB)
    assert not node.ctl("user", "show", BOB)["app_passwords"]


@test
def only_the_users_own_password_opens_the_page():
    node = new_node()
    configure(node, "plain_without_tls = true", 'plain_networks = "127.0.0.1"')
    with node:
        add_users(node, JANE, BOB)
        add_administrator(node, "root")
        page = Page(node, "JANE@example.org", PASSWORD % JANE)
        secret = page.login["session"]
        app = page.call("app-password-add", label="phone", protocols="all",
                        password=PASSWORD % JANE)["password"]
        check_requests(node, page)
        page.send("OPTIONS", "/dav/", None,
                  {"Authorization": basic(JANE, secret)}).expect(401)
        page.send("OPTIONS", "/dav/", None,
                  {"Authorization": basic(JANE, app)}).expect(200)
        assert Page(node).call("state") == {"no_majority": False}
        for action, wrong in itertools.product(
                set(ACTIONS) - {"sign-in", "state"}, (app, "", None)):
            page.call(action, 401, session=wrong)
        for user, wrong in ((JANE, app), (JANE, secret), (JANE, ""), ("", ""),
                            (JANE + "*root", PASSWORD % "root")):
            Page(node).call("sign-in", 403, user=user, password=wrong)
        assert login(node, JANE, secret) == WRONG

        page.call("password", 403, password=app, new_password=NEW)
        for bad in ("short", app, JANE, "a control\x07character"):
            page.call("password", 400, password=PASSWORD % JANE,
                      new_password=bad)
        page.call("password", password=PASSWORD % JANE, new_password=NEW,
                  revoke=True)
        assert login(node, JANE) == login(node, JANE, app) == WRONG
        Page(node).call("overview", 401, **page.login)
        page = Page(node, JANE, NEW)
        node.ctl("user", "set", JANE, "--protocols=-account")
        Page(node).call("overview", 401, **page.login)
        assert events(node, event="password_change", user=JANE, result="ok")
        assert events(node, caller="account:" + JANE, label="phone")
        logs = node.log_text() + node.ctl_text("log", "dump")
        assert "PROFILE_EDIT" in logs
        assert not any(text in logs for text in (app, secret, NEW))


@test
def a_password_of_ldap_is_not_changed():
    settings = SETTINGS + "account.ldap = true;"
    with Directory() as ldap, listening(node_for(ldap, settings)) as node:
        entry = ldap.entries[ldap.person("ann", "a.smith@example.org")]
        entry["pwdlastset"] = ["1"]
        page = Page(node, "a.smith@example.org", PASSWORD % "ann")
        assert not page.call("overview")["can_change_password"]
        assert "not changed" in page.call(
            "password", 409, password=PASSWORD % "ann", new_password=NEW)
        assert node.ctl("user", "show", "ann")["password"] == "none"
        app = page.call("app-password-add", label="phone", protocols="imap",
                        password=PASSWORD % "ann")
        assert login(node, "ann", app["password"]) == "OK"
        Page(node).call("sign-in", 403, user="ann", password=app["password"])
        assert "smtp.relay" in page.call("vacation-set", 400, text="Away")
        ldap.bind_code = INVALID_CREDENTIALS  # the password was changed there
        page.call("app-password-add", 403, label="other", protocols="imap",
                  password=PASSWORD % "ann")
        ldap.remove("ann")
        Page(node).call("overview", 401, **page.login)


@test
def a_passwd_file_keeps_its_password_and_a_full_domain_restores_nothing():
    def write(fields):
        new = path.with_suffix(".new")
        new.write_text(f"{JANE}:{{PLAIN}}{PASSWORD % JANE}::::::{fields}\n")
        new.replace(path)

    node = new_node('passwd_file.path = "USERS";')
    path = Path(node.folder, "users")
    configure(node, "USERS", str(path))
    write("")
    with node:
        page = Page(node, JANE)
        page.call("password", 409, password=PASSWORD % JANE, new_password=NEW)
        app = page.call("app-password-add", label="phone", protocols="imap",
                        password=PASSWORD % JANE)["password"]
        assert login(node, JANE, app) == "OK"

        delete_mail(node, JANE).append("INBOX", murder.message(1, 2000))
        node.ctl("quota", "domain", "example.org", "1K")
        assert send(node, letter(2))[0].startswith("452")
        page.call("restore-folder", 507,
                  id=page.call("deleted")["folders"][0]["id"])

        write("nologin")
        until(lambda: login(node, JANE, app) == WRONG)
        Page(node).call("overview", 401, **page.login)


RULES = """require ["fileinto", "reject", "vacation"];
if header :is "Rule" "file" { fileinto "Work"; stop; }
if header :is "Rule" "junk" { fileinto "Ads"; }
if header :is "Rule" "discard" { discard; }
if header :is "Rule" "reject" { reject "No"; }
if header :is "Rule" "own" { vacation "My own"; }
"""


@test
def the_vacation_reply_leaves_other_rules_alone():
    def replies(header="Rule: none"):
        number = next(numbers)
        sender = f"s{number}@example.net"
        send(node, letter(number, header=header + "\r\n"), sender=sender)
        drain(node)
        return [reply.get_payload(decode=True).decode().strip()
                for reply in relay.to(sender) if not reply.is_multipart()]

    text = 'Grüße"; discard; # \\ ${hex:41}\r\n.\r\nJane'
    numbers, relay = itertools.count(), Relay()
    with new_node(relay.setting) as node, tempfile.TemporaryDirectory() as path:
        node.user(JANE)
        page, imap = Page(node, JANE), Session(node, JANE)
        imap.ok("CREATE Work")
        imap.ok("CREATE Ads (USE (\\Junk))")
        page.call("vacation-set", subject='"Away"', text=text)
        assert replies() == [text]
        node.ctl("sieve", "put", JANE, "rules", "-", "--activate", stdin=RULES)
        assert replies("Rule: file") == [text]
        assert replies("Rule: own") == ["My own"]
        for header in ("Rule: junk", "Rule: discard", "Rule: reject",
                       "X-Spam-Flag: YES", "List-Id: <a.example.net>"):
            assert not replies(header), header
        assert list(map(imap.count, ("INBOX", "Work", "Ads"))) == [4, 1, 1]
        for bad in ({"text": ""}, {"text": "x" * 8193}, {"subject": "a\nb: c"},
                    {"last_day": "2027-02-30"}, {"first_day": "2027-2-3"},
                    {"first_day": "2027-02-03", "last_day": "2027-02-02"}):
            page.call("vacation-set", 400, **{"text": "Away", **bad})
        for first, last, due in (("2999-01-01", "", 0), ("", "2001-01-01", 0),
                                 ("2001-01-01", "2999-01-01", 1)):
            page.call("vacation-set", text=text, first_day=first, last_day=last)
            assert len(replies()) == due
        node.ctl("backup", path)
        node.ctl("user", "remove", JANE)
        node.ctl("mailbox", "purge", "--all")
        node.ctl("restore", path, "--user", JANE, "--with-credentials")
        assert replies() == [text]
        node.ctl("vacation", "off", JANE)
        assert not replies()
        assert "Grüße" in node.ctl_text("vacation", "show", JANE)


@test
def a_user_restores_only_own_mail_within_the_quota():
    with new_node() as node:
        add_users(node, JANE, BOB)
        imap = delete_mail(node, JANE)
        imap.ok(f"SETACL INBOX {BOB} lrswipkxtea")
        page, bob = Page(node, JANE), Page(node, BOB)
        listed = page.call("deleted")
        (folder,), (inbox,) = listed["folders"], listed["mailboxes"]
        assert [one["subject"] for one in inbox["listed"]] == ["two", "one"]
        others = bob.call("deleted")
        assert others["folders"] == others["mailboxes"] == []
        bob.call("restore-messages", 404, mailbox=inbox["name"])
        bob.call("restore-folder", 404, id=folder["id"])

        node.ctl("user", "set", JANE, "--quota-messages", "1")
        page.call("restore-messages", mailbox=inbox["name"],
                  id=inbox["listed"][0]["id"])
        page.call("restore-messages", 507, mailbox=inbox["name"])
        page.call("restore-folder", 507, id=folder["id"])
        node.ctl("user", "set", JANE, "--quota-messages", "3")
        page.call("restore-messages", mailbox=inbox["name"])
        imap.ok("CREATE Plans")
        name = page.call("restore-folder", id=folder["id"])["folder"]
        assert list(map(imap.count, ("INBOX", "Plans", name))) == [2, 0, 1]

        imap.ok("DELETE Plans")
        node.ctl("user", "rename", JANE, "ann")
        assert Page(node, "ann", PASSWORD % JANE).call("deleted")["folders"]
        node.ctl("user", "remove", BOB)
        node.user(BOB)
        Page(node).call("deleted", 401, **bob.login)
        assert not Page(node, BOB).call("deleted")["folders"]


@test
def a_user_restores_expired_mail_but_not_what_an_administrator_has_pulled():
    with new_node('expire = { folders = [ "* 1s" ]; interval = "0s"; };',
                  env={"MURDER_TUNE": "expiry_margin_ms=0"}) as node:
        node.user(JANE)
        fill(node.imap(JANE), "INBOX", [1, 2])
        node.ctl("message", "expunge", "--all", "--yes", "UID", "1")
        until(lambda: node.ctl("message", "expire", "--all", "--yes")["count"],
              "its age")
        page = Page(node, JANE)
        (inbox,) = page.call("deleted")["mailboxes"]
        assert [one["id"] for one in inbox["listed"]] == [2]
        page.call("restore-messages", 404, mailbox=inbox["name"], id=1)
        done = page.call("restore-messages", mailbox=inbox["name"])
        assert done["count"] == 1 and "rule of expiry" in done["warning"]
        assert node.ctl("message", "unexpunge", "--user", JANE)["count"] == 1


@test
def simultaneous_restores_stay_within_the_quota():
    def restore(folder):
        return Page(node).send("POST", "/account/restore-folder", json.dumps(
            {**page.login, "id": folder["id"]})).status

    with new_node() as node, ThreadPoolExecutor(4) as pool:
        node.user(JANE)
        for name in "abcd":
            delete_mail(node, JANE, name, ())
        node.ctl("user", "set", JANE, "--quota-messages", "1")
        page = Page(node, JANE)
        until(lambda: page.call("overview")["messages"] == 0)
        first, *rest = sorted(pool.map(restore,
                                       page.call("deleted")["folders"]))
        assert first == 200 and set(rest) <= {409, 507}, (first, rest)
        assert page.call("overview")["messages"] == 1
        node.verify()


@test
def a_session_holds_at_a_frontend_after_its_node_has_died():
    nodes = cluster.Cluster(3, SETTINGS)
    listening(nodes[0])
    with nodes:
        front = listening(nodes.new_node())
        nodes.join(front, "--roles", "frontend")
        nodes.user(JANE)
        imap = delete_mail(nodes[1], JANE)
        page = Page(nodes[0], JANE)
        nodes[0].kill()
        until(lambda: front.try_ctl("message", "unexpunge", "--user", JANE,
                                    "--list")[0] == 0)
        page.connect(front)
        open_now = page.call("connections")
        assert open_now["incomplete"]
        assert {one["protocol"] for one in open_now["connections"]} == {
            "imap", "account"}
        listed = page.call("deleted")
        page.call("restore-messages", mailbox=listed["mailboxes"][0]["name"])
        page.call("restore-folder", id=listed["folders"][0]["id"])
        assert imap.count("Plans") == 1
        assert page.call("overview")["messages"] == 3
        page.call("sign-out")
        Page(front).call("overview", 401, **page.login)


@test
def sessions_end_and_the_page_can_be_turned_off():
    with new_node() as node:
        add_administrator(node, "root")
        pages = [Page(node, "root") for _ in range(11)]

        def count_valid():
            return sum(Page(node).send("POST", "/account/deleted",
                                       json.dumps(page.login)).status == 200
                       for page in pages)

        assert count_valid() == 10
        configure(node, "account.page",
                  'account.session_lifetime = "1s"; account.page')
        node.ctl("reload")
        until(lambda: count_valid() == 0)
        configure(node, "account.page = true;", "")
        node.ctl("reload")
        Page(node).send("GET", "/account").expect(401)
        node.verify()


test.run()
