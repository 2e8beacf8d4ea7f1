#!/usr/bin/env python3
"""Application passwords, protocol switches, full names and linked aliases."""

import tempfile

import cluster
import dav_client
import line_clients
import murder
import perimeter
from ldap_cases import DENIED, LATER, LOGIN, WRONG, login, node_for
from ldap_server import UNAVAILABLE, Directory
from login_client import await_events
from mta_client import Auth, Socketmap
from murder import PASSWORD
from polling import until
from users_site import (WAIT_S, Session, add_administrator, add_users, counts,
                        deliver, refused)

test = murder.Tests()

JANE, BOB = "jane@example.org", "bob@example.org"
ALL = {"imap", "pop3", "smtp", "sieve", "dav"}


def new_password(node, user, label, *options):
    return node.ctl_text("app-password", "add", user, label, *options).strip()


def opens(node, user, password):
    """The protocols that accept the password."""
    plain = line_clients.plain(user, password)
    accepted = {
        "imap": login(node, user, password) == "OK",
        "pop3": line_clients.Pop3(node.pop3_port).command(
            "AUTH PLAIN " + plain).startswith("+OK"),
        "smtp": Auth(node.auth_port).plain(user, password).startswith("OK"),
        "sieve": line_clients.Sieve(node.sieve_port).status(
            f'AUTHENTICATE "PLAIN" "{plain}"').startswith("OK"),
        "dav": dav_client.Client(node, user, password=password).request(
            "OPTIONS", "/dav/").status == 200,
    }
    return {name for name in accepted if accepted[name]}


def check_application_passwords(admin, node):
    phone = new_password(admin, JANE, "My phone", "--protocols", "imap,smtp")
    laptop = new_password(admin, JANE, "laptop")
    assert opens(node, JANE, phone) == {"imap", "smtp"}
    assert opens(node, JANE, laptop) == ALL
    assert login(node, BOB, laptop) == WRONG
    await_events(node, 2, event="login", app_password="My phone")
    until(lambda: all(one["last_used"] for one in admin.ctl(
        "app-password", "list", JANE)["app_passwords"]))
    assert "imap, smtp" in admin.ctl_text("app-password", "list", JANE)
    for words, *rest in (("already has one", "laptop"), ("is empty", ""),
                         ("control character", "a\nb"), ("too long", "x" * 65),
                         ('"account" is not', "x", "--protocols", "account"),
                         ("at least one", "x", "--protocols", "none")):
        refused(admin, words, "app-password", "add", JANE, *rest)
    assert admin.run_ctl("user", "passwd", JANE, stdin=phone).returncode == 1

    revoked, kept = Session(node, JANE, phone), Session(node, JANE, laptop)
    admin.ctl("app-password", "remove", JANE, "My phone")
    assert "was revoked" in revoked.rest(WAIT_S)
    kept.ok("NOOP")
    assert login(node, JANE, phone) == WRONG
    assert login(node, JANE + "*root",
                 new_password(admin, "root", "x")) == DENIED
    assert laptop not in admin.log_text() + node.log_text()
    return laptop


def check_protocols(admin, node, password):
    session = Session(node, JANE)
    admin.ctl("user", "set", JANE, "--protocols", "pop3,dav")
    assert "turned off" in session.rest(WAIT_S)
    assert opens(node, JANE, PASSWORD % JANE) == {"pop3", "dav"}
    admin.ctl("user", "set", BOB, "--proxy")
    assert login(node, f"{JANE}*{BOB}", PASSWORD % BOB) != "OK"
    assert login(node, JANE + "*root", PASSWORD % "root") == "OK"
    node.ctl("user", "set", JANE, "--protocols", "-pop3,+imap,-dav,+smtp")
    assert opens(node, JANE, password) == {"imap", "smtp"}
    refused(admin, '"pop" is not', "user", "set", JANE, "--disable",
            "--protocols", "pop")


@test
def passwords_and_protocols_hold_at_every_node():
    nodes = cluster.Cluster(3, login=LOGIN)
    node = dav_client.listening(line_clients.listening(nodes[2]))
    node.auth_port = perimeter.listen(node, "auth")
    with nodes:
        add_users(node, JANE, BOB)
        add_administrator(node, "root")
        password = check_application_passwords(nodes[0], node)
        check_protocols(nodes[0], node, password)
        nodes[0].kill()
        assert login(node, JANE, password) == "OK"


@test
def they_follow_the_user_through_rename_undelete_and_restore():
    def check(node):
        user = node.ctl("user", "show", "ann")
        assert user["full_name"] == "Jané <Doe>", user
        assert user["disabled_protocols"] == ["pop3"], user
        assert login(node, "ann", password) == "OK"
        assert deliver(node, 1, "all@old.test") == [250]
        node.verify()

    with murder.Node() as node, tempfile.TemporaryDirectory() as path:
        node.ctl("user", "add", "jane", "--full-name", "Jané <Doe>",
                 "--protocols=-pop3", stdin="secret")
        password = new_password(node, "jane", "phone")
        node.ctl("alias", "add", "sales", "jane")
        node.ctl("alias", "add", "all@new.test", "sales", "jane")
        node.ctl("alias", "add", "@old.test", "@new.test")
        assert "still work" in node.ctl("user", "passwd", "jane",
                                        stdin="other")["warning"]
        node.ctl("user", "rename", "jane", "ann")
        assert login(node, "ann", password) == "OK"
        node.user("jane")
        assert login(node, "jane", password) == WRONG
        for group in "12":
            node.ctl("user", "move", "ann", group)
            assert login(node, "ann", password) == "OK"
        node.ctl("backup", path)
        with murder.Node() as other:
            done = other.run_ctl("restore", path)
            assert login(other, "ann", password) == WRONG
            assert done.returncode == 1 and "ann: the app" in done.stderr
            other.ctl("restore", path, "--merge", "--with-credentials")
            check(other)
            assert other.ctl("alias", "list") == node.ctl("alias", "list")
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        check(node)
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann")
        node.ctl("restore", path, "--user", "ann")
        assert login(node, "ann", password) == WRONG
        node.ctl("user", "remove", "ann")
        node.ctl("restore", path, "--user", "ann", "--with-credentials")
        check(node)


@test
def ldap_never_sees_an_application_password_but_can_end_it():
    with Directory() as ldap, node_for(ldap) as node:
        entry = ldap.entries[ldap.person("ann", "a.smith@example.org")]
        entry["objectguid"] = ["1"]
        node.ctl("alias", "add", "@old.test", "@example.org")
        assert deliver(node, 1, "a.smith@old.test", "x@old.test") == [250, 550]
        password, old = (new_password(node, "ann", name) for name in "ab")
        node.ctl("app-password", "remove", "ann", "b")
        ldap.bind_code = UNAVAILABLE
        for name in ("ann", "a.smith@example.org"):
            assert login(node, name, password) == "OK"
            assert login(node, name, old) == WRONG
        ldap.person("ben")
        assert login(node, "ben", password) == WRONG
        entry["useraccountcontrol"] = ["514"]
        assert login(node, "ann", password) == WRONG
        ldap.remove("ann")
        assert login(node, "ann", password) == WRONG
        ldap.kill()
        assert login(node, "ann", password) == LATER


def check_nested_aliases(node, maps):
    node.ctl("alias", "add", "sales@example.org", JANE, BOB)
    node.ctl("alias", "add", "staff", "Sales@example.org", JANE)
    node.ctl("alias", "add", "all@example.org", "staff")
    node.ctl("alias", "add", "sales@example.org", "all@example.org")  # a loop
    assert deliver(node, 1, "all@example.org") == [250]
    assert counts(node, JANE, BOB) == [1, 1]
    assert maps.ask("aliases", "all@example.org") == f"OK {JANE}, {BOB}"
    assert f"{JANE}, sales@" in node.ctl_text("alias", "list", "staff")
    assert "still lists" in node.ctl("alias", "remove", "staff")["warning"]
    assert deliver(node, 2, "all@example.org") == [550]
    node.ctl("alias", "remove", "all@example.org", "staff")


def check_alias_domain(node, maps):
    add_users(node, "jane", "bob@old.test")
    Session(node, JANE).ok("CREATE Lists")
    node.ctl("alias", "add", "@old.test", "@example.org")
    assert deliver(node, 3, "bob@old.test", "Jane+Lists@OLD.test",
                   "x@old.test") == [250, 250, 550]
    assert Session(node, JANE).count("Lists") == 1
    assert counts(node, "jane", "bob@old.test", BOB) == [0, 1, 1]
    for name in ("recipients", "senders"):
        assert maps.ask(name, "jane@old.test") == "OK " + JANE
    assert login(node, "jane@old.test", PASSWORD % JANE) == WRONG
    node.ctl("alias", "add", "@example.org", BOB)
    assert deliver(node, 4, "x@old.test") == [250]
    for words in (("@old.test", JANE), ("@older.test", "@old.test"),
                  ("info", "@example.org"), ("@x.test", "@example.org", JANE)):
        refused(node, "an alias domain is", "alias", "add", *words)
    refused(node, "not a domain", "alias", "add", "@x.test", "@typo.test")


@test
def aliases_lead_to_aliases_and_domains():
    node = murder.Node()
    port = perimeter.listen(node, "socketmap")
    with node:
        add_users(node, JANE, BOB)
        check_nested_aliases(node, Socketmap(port))
        check_alias_domain(node, Socketmap(port))
        node.verify()


@test
def too_many_aliases_defer_mail_and_passwords_are_limited():
    with murder.Node() as node:
        node.user("a0")
        for number in range(102):
            result = node.ctl("alias", "add", f"a{number + 1}", f"a{number}")
        assert "deferred" in result["warning"]
        assert deliver(node, 1, "a101@x.test", "a102@x.test") == [250, 451]
        for number in range(50):
            new_password(node, "a0", str(number))
        refused(node, "at most 50", "app-password", "add", "a0", "more")
        node.ctl("app-password", "remove", "a0", "--all")
        assert not node.ctl("user", "show", "a0")["app_passwords"]


test.run()
