#!/usr/bin/env python3
"""Jobs that must be finished on the web pages alone, in Chromium."""

import contextlib
import http.client
import http.server
import re
import ssl
import string
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import browser  # first: it makes the modules of test/scenario importable
import cluster
import dav_client
import perimeter
import source_site
from account_client import SETTINGS, Page, delete_mail
from certificate_site import Issued
from imap_client import Imap
from interop import murder
from ldap_cases import node_for
from ldap_server import Directory
from murder import PASSWORD
from page_steps import (
    ENTER,
    JANE,
    answer,
    choose,
    go,
    log_in,
    open_account,
    open_admin,
    set_value,
    with_pages,
)

test = murder.Tests()

BOSS, JOE = "boss@example.org", "joe@example.org"
RAW = re.compile(r"murderctl|\s--[a-z]|\buser\.\w|\w!\w|undefined"
                 r"|limit_bytes|send_limit")
CLIENT = "192.0.2.7"  # as the proxy names it


def shown(page: Any, selector: str, part: str) -> str:
    """Waits for the text. Nothing on the page then comes from the shell."""
    text = str(page.await_text(selector, part))
    [body] = page.texts("body")
    assert not RAW.search(body), body
    return text


def rest(page: Any) -> None:
    page.wait_for("rest", lambda: not page.texts("dialog, [aria-busy=true]"))


@contextlib.contextmanager
def site(more: str = "") -> Iterator[tuple[Any, Any]]:
    with (with_pages(murder.Node(settings=SETTINGS + more)) as node,
          browser.Browser() as page):
        node.user(JANE)
        yield node, page


def open_as_boss(page: Any, node: Any, view: str) -> None:
    node.user(BOSS)
    node.ctl("domain", "add", "example.org")
    node.ctl("domain", "grant", "example.org", BOSS)
    page.open(f"http://127.0.0.1:{node.api_port}/admin#/{view}")
    log_in(page, BOSS)
    page.find("#view h1")


def add_many(node: Any, count: int) -> list[str]:
    users = [f"u{number:03}@example.org" for number in range(count)]
    node.ctl("user", "import", "--format", "passwd-file", "-", stdin="".join(
        f"{user}:{{PLAIN-MD5}}{'0' * 32}\n" for user in users))
    return users


@test
def a_domain_sees_who_deleted_a_shared_folder() -> None:
    with site() as (node, page):
        node.ctl("mailbox", "create", "example.org!team")
        node.ctl("mailbox", "acl", "example.org!team", JANE, "lrswikxte")
        with Imap(node.imap_port, JANE) as imap:
            imap.append('"Shared Folders/team"', murder.message(1))
            imap.ok('DELETE "Shared Folders/team"')
            open_as_boss(page, node, "deleted")
            row = shown(page, "tr", "Shared Folders/team")
            assert JANE in row and "IMAP from 127.0.0.1" in row, row
            choose(page, "Restore: Shared Folders/team (example.org)")
            answer(page, "subscribe again", "Restore")
            shown(page, "#notice", "The folder is back")
            assert imap.count("Shared Folders/team") == 1


@test
def a_pull_leaves_matches_out_and_is_undone_as_a_whole() -> None:
    def copies(subject: str) -> int:
        return int(node.ctl("message", "search", "--all", "SUBJECT",
                            subject)["count"])

    with site() as (node, page):
        users = add_many(node, 300)
        with node.lmtp() as lmtp:
            for subject, to in ("Payroll", users), ("Malware", users[:3]):
                for first in range(0, len(to), 50):
                    lmtp.deliver("a@example.net", to[first:first + 50],
                                 f"Subject: {subject}\r\n\r\nx\r\n".encode())
        node.ctl("message", "expunge", "--all", "--yes", "SUBJECT", "Malware")
        open_admin(page, node, "find")
        page.type("[name=subject]", "Payroll" + ENTER)
        shown(page, "h2", "300 messages")
        page.click(f"[aria-label^='Remove from {users[-1]}']")
        choose(page, "Remove from all mailboxes")
        assert "with “Payroll” in its subject" in shown(
            page, "dialog", "except the 1 message")
        answer(page, "299 folders", "Remove 299 messages")
        assert users[-1] in shown(page, "tbody", "Payroll")
        assert copies("Payroll") == 1
        choose(page, "Undo")
        answer(page, "bring back 299", "Cancel")

        go(page, "deleted")
        assert "root" in shown(page, "tr", "299")
        choose(page, "Undo: Payroll")
        shown(page, "dialog", users[0] + ": INBOX")
        answer(page, "bring back 299", "Bring back")
        shown(page, "#notice", "Restored 299 messages")
        assert (copies("Payroll"), copies("Malware")) == (300, 0)
        assert page.errors() == []


@test
def a_removed_user_is_found_by_address() -> None:
    with site() as (node, page):
        node.user(JOE)
        node.ctl("mailbox", "create", "--user", JANE, "Work")
        delete_mail(node, JANE).logout()
        node.ctl("user", "remove", JOE)
        open_as_boss(page, node, "users/" + JANE)
        choose(page, "Remove")
        shown(page, "dialog", "remove user")
        answer(page, "remove user", "Remove user")
        page.await_text("#view h1", "Users")
        go(page, "deleted")
        shown(page, "tr", JOE)
        assert page.texts("tbody td:first-child") == [JANE, JOE]
        page.type("[aria-label='Search addresses']", "JANE@")
        page.wait_for("one row", lambda: len(page.texts("tbody tr")) == 1)
        choose(page, "Restore: " + JANE)
        answer(page, "brings back the account", "Restore")
        shown(page, "#notice", f"The user {JANE} is back")
        shown(page, "tr", "Plans")  # which she had deleted before
        assert "Work" in node.ctl_text("mailbox", "list", "--user", JANE)


@test
def a_folder_returns_with_its_subfolders_and_subscribed() -> None:
    tree = ("Work", "Work/2025", "Work/2025/May")

    def delete_tree() -> None:
        for name in reversed(tree):
            imap.ok("UNSUBSCRIBE " + name)
            imap.ok("DELETE " + name)

    def subscribed() -> list[str]:
        return sorted(re.findall(r"Work[\w/]*", imap.text('LSUB "" "Work*"')))

    with site() as (node, page), Imap(node.imap_port, JANE) as imap:
        imap.ok("CREATE " + tree[-1])
        imap.append(tree[-1], murder.message(1))
        delete_tree()
        open_admin(page, node, "deleted/" + JANE)
        choose(page, "Restore: Work")
        answer(page, "deleted subfolders", "Restore")
        shown(page, "#notice", "The folder is back")
        assert (subscribed(), imap.count(tree[-1])) == (list(tree), 1)

        delete_tree()
        open_account(page, node, "deleted")
        choose(page, "Restore: Work")
        shown(page, "#deleted [role=status]", "back, with 2 subfolders")
        assert (subscribed(), imap.count(tree[-1])) == (list(tree), 1)


@test
def a_list_keeps_its_place() -> None:
    def search() -> Any:
        return page.run("return document.querySelector('[type=search]').value")

    def to_second_page() -> None:
        page.type("[type=search]", "u0")
        page.wait_for("the search", lambda: page.texts("td a")[0] == users[0])
        choose(page, "Next")
        page.await_text("#view", "Page 2")

    with site() as (node, page):
        users = add_many(node, 52)
        open_admin(page, node, "quotas")
        to_second_page()
        choose(page, "Set quota: " + users[50])
        page.type("dialog [name=bytes]", "7 MB" + ENTER)
        page.await_text("tr", "of 7 MiB")
        assert (search(), page.texts("td a")) == ("u0", users[50:])

        go(page, "users")
        to_second_page()
        page.click("td a")
        page.await_text("#view h1", users[50])
        page.call("POST", "/back", {})
        page.await_text("#view", "Page 2")
        assert (search(), page.texts("td a")) == ("u0", users[50:])
        for user in users[50:]:
            node.ctl("user", "remove", user)
        choose(page, "Refresh")
        page.await_text("td a", users[0])  # page 2 is gone
        go(page, "users")
        page.await_text("td a", JANE)
        assert search() == ""


@test
def users_are_sorted_and_filtered_by_size() -> None:
    def rows(*names: str) -> None:
        page.wait_for(names, lambda: page.texts("td a") == list(names))

    with site() as (node, page):
        node.user(JOE)
        node.ctl("user", "hold", JANE)
        with node.lmtp() as lmtp:
            lmtp.deliver("a@example.net", [JOE], b"Subject: large\r\n\r\n"
                         + (b"x" * 62 + b"\r\n") * 2 ** 15)
        open_as_boss(page, node, "users")
        assert "2 MiB" in shown(page, "tr", JOE)
        choose(page, "Size")
        page.find("[aria-sort=ascending]")
        choose(page, "Size")
        page.wait_for("the largest", lambda: page.texts("td a")[0] == JOE
                      and page.texts("[aria-sort=descending]"))
        page.click("[name=on_hold]")
        rows(JANE)
        page.click("[name=on_hold]")
        page.click("[name=larger] option:nth-child(2)")
        page.run("document.querySelector('[name=larger]').dispatchEvent("
                 "new Event('input', { bubbles: true }))")
        rows(JOE)


@test
def a_stale_unlock_button_does_not_lock_again() -> None:
    with site() as (node, page):
        node.ctl("user", "lock", JANE)
        open_admin(page, node, "users/" + JANE)
        node.ctl("user", "unlock", JANE)
        choose(page, "Unlock")
        shown(page, "#notice", "unlocked already")
        assert not node.ctl("user", "show", JANE)["locked"]


@test
def a_new_domain_and_an_existing_alias_need_a_yes() -> None:
    def add_alias(name: str) -> None:
        choose(page, "Add alias")
        set_value(page, "dialog [name=users]", JOE)
        page.type("dialog [name=name]", name + ENTER)

    with site() as (node, page):
        node.user(JOE)
        node.ctl("alias", "add", "sales@example.org", JANE)
        open_admin(page, node, "users")
        choose(page, "Add user")
        page.type("dialog [name=name]", "bob@example.ogr")
        page.type("dialog [name=password]", "a password" + ENTER)
        shown(page, "dialog", "Is example.ogr spelled right?")
        choose(page, "Cancel")
        page.wait_for("the form", lambda: len(page.texts("dialog")) == 1
                      and not page.texts("form[aria-busy=true]"))
        page.type("dialog [name=name]", "bob@EXAMPLE.org" + ENTER)
        shown(page, "#notice", "Added bob@")
        assert ".ogr" not in node.ctl_text("user", "list")

        go(page, "aliases")
        add_alias("sales@example.org")
        assert JANE in shown(page, "dialog", "exists")
        assert JOE not in node.ctl_text("alias", "list")
        choose(page, "Add to it")
        shown(page, "td", JOE)
        rest(page)
        add_alias("info@new.test")
        shown(page, "dialog", "Is new.test spelled right?")
        choose(page, "Use this domain")
        shown(page, "td", "info@new.test")


@test
def forms_refuse_in_their_own_words_and_the_join_command_is_copied() -> None:
    nodes = cluster.Cluster(1, SETTINGS)
    node = with_pages(nodes[0])
    with nodes, browser.Browser() as page:
        node.user(JANE)
        open_admin(page, node, "users/" + JANE)
        choose(page, "Set quota")
        for typed, words in ("0 GB", "more than 0"), ("99999 TB", "too large"):
            page.type("dialog [name=bytes]", typed + ENTER)
            shown(page, "dialog [role=alert]", words)
        choose(page, "Cancel")
        choose(page, "Set limit")
        for typed, words in (("0", "more than 0"), ("lots", "whole number"),
                             ("9" * 20, "too large")):
            page.type("dialog [name=limit]", typed + ENTER)
            shown(page, "dialog [role=alert]", words)
        choose(page, "Cancel")
        choose(page, "Put on hold")
        page.type("dialog [name=limit]", "none" + ENTER)
        shown(page, "dialog [role=alert]", "is not a size")
        choose(page, "Cancel")
        choose(page, "Edit")
        set_value(page, "dialog [name=full_name]", "x" * 2000)
        choose(page, "Save")
        shown(page, "dialog [role=alert]", "“Full name”")
        choose(page, "Cancel")
        choose(page, "Remove")
        shown(page, "dialog", "This can be undone for")
        choose(page, "Cancel")
        rest(page)

        go(page, "nodes")
        choose(page, "Add node")
        page.type("dialog [name=name]", "n2")
        page.type("dialog [name=zone]", "two words" + ENTER)
        shown(page, "dialog [role=alert]", "zone is one word")
        page.type("dialog [name=zone]", "east" + ENTER)
        command = page.await_text("dialog pre", "murderctl join")
        page.devtools("Browser.grantPermissions", permissions=[
            "clipboardReadWrite", "clipboardSanitizedWrite"])
        page.click("dialog pre + .row button")
        page.await_text("dialog", "Copied.")
        assert page.run("return navigator.clipboard.readText()") == command


def add_app_password(page: Any, user: str) -> str:
    page.type("#apps [name=label]", "iPhone")
    page.type("#apps [name=password]", PASSWORD % user + ENTER)
    return str(page.wait_for("the password",
                             lambda: page.texts("#new-secret code")[0]))


@test
def a_default_application_password_opens_calendars() -> None:
    with site() as (node, page):
        open_account(page, node, "passwords")
        secret = add_app_password(page, JANE)
        Imap(node.imap_port, JANE, secret).logout()
        reply = Page(node).send(
            "PROPFIND", f"/dav/calendars/user/{JANE}/", None,
            {"Depth": "0", "Authorization": dav_client.basic(JANE, secret)})
        assert reply.status == 207, reply.status


@test
def a_warning_comes_before_the_end_of_a_session() -> None:
    def pass_minutes(minutes: int) -> None:
        page.run("const now = Date.now, ms = arguments[0] * 60000;"
                 "Date.now = () => now() + ms", minutes)

    with site() as (node, page):
        open_account(page, node, "passwords")
        secret = add_app_password(page, JANE)
        assert page.texts("#ending") == [""]
        pass_minutes(25)
        page.await_text("#ending", "Your session ends at")
        assert page.texts("#new-secret code") == [secret]
        pass_minutes(5)
        page.await_text("#sign-in .failed", "has ended")
        assert page.texts("#ending") == [""]

        open_admin(page, node, "aliases")
        choose(page, "Add alias")
        pass_minutes(25)
        page.await_text("dialog [role=alert]", "Your session ends at")
        page.type("dialog [name=users]", "nobody@example.org")
        page.type("dialog [name=name]", "a@example.org" + ENTER)
        page.await_text("dialog form [role=alert]", "nobody@example.org")
        pass_minutes(5)
        page.await_text("#welcome [role=alert]", "has ended")


@test
def the_quickstart_shows_its_server_and_the_vacation_reply() -> None:
    script = Path(murder.ROOT, "quickstart").read_text()
    [settings] = re.findall(r"^admin_page = .*?(?=^CONF)", script, re.S | re.M)
    settings = string.Template(settings).substitute(imaps=10993,
                                                    smtp=murder.free_port())
    with (with_pages(murder.Node(settings=settings)) as node,
          browser.Browser() as page):
        node.user(JANE)
        open_account(page, node, "setup")
        shown(page, "#setup dd", "127.0.0.1, port 10993")
        go(page, "vacation")
        page.type("#vacation [name=text]", "Away")
        page.click("#vacation .primary")
        shown(page, "#vacation [role=status]", "is on")


def tour(page: Any, node: Any, user: str, account: str, admin: str) -> None:
    """The user restores one message, and an administrator the other."""
    node.ctl("user", "add", "--no-mailbox", "root", stdin=PASSWORD % "root")
    node.ctl("user", "set", "root", "--admin")
    with delete_mail(node, user) as imap:
        page.open(account + "/account#/passwords")
        log_in(page, user)
        page.find("nav [href='#/passwords'][aria-current=page]")
        Imap(node.imap_port, user, add_app_password(page, user)).logout()
        go(page, "deleted")
        choose(page, "Restore: one")
        shown(page, "#deleted [role=status]", "Restored 1 message")

        page.open(admin + "/admin#/users/" + user)
        log_in(page, "root")
        shown(page, "td", "iPhone")
        page.click("#view a[href^='#/deleted/']")
        choose(page, "Restore: two")
        shown(page, "#notice", "Restored 1 message")
        choose(page, "Restore: Plans")
        answer(page, "deleted subfolders", "Restore")
        assert (imap.count(), imap.count("Plans")) == (2, 1)
    assert page.errors() == []


def tour_directly(node: Any, user: str) -> None:
    with browser.Browser() as page:
        tour(page, node, user, f"https://127.0.0.1:{node.davs_port}",
             f"https://127.0.0.1:{node.apis_port}")


@test
def the_pages_serve_users_of_ldap() -> None:
    settings = SETTINGS + "account.ldap = true;"
    with Directory() as ldap, with_pages(node_for(ldap, settings)) as node:
        ldap.entries[ldap.person("ann")]["pwdlastset"] = ["1"]
        tour_directly(node, "ann")


@test
def the_pages_serve_users_of_sql() -> None:
    node = with_pages(murder.Node(settings=SETTINGS))
    database = source_site.Sqlite(Path(node.folder, "accounts.db"))
    source_site.write(node, database.settings())
    with node:
        tour_directly(node, database.add("ann"))


class Forwarder(http.server.BaseHTTPRequestHandler):
    """A reverse proxy that ends TLS, for both pages under one name."""

    protocol_version = "HTTP/1.1"
    server: Any

    def forward(self) -> None:
        node = self.server.node
        is_admin = self.path.startswith(("/admin", "/api"))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", node.api_port if is_admin else node.dav_port,
                timeout=browser.WAIT_S)) as upstream:
            upstream.request(self.command, self.path, body or None, {
                **self.headers, "X-Forwarded-For": CLIENT,
                "X-Forwarded-Proto": "https"})
            response = upstream.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    do_GET = do_POST = do_DELETE = forward  # noqa: N815


class Proxy(http.server.ThreadingHTTPServer):
    def __init__(self, node: Any) -> None:
        super().__init__(("127.0.0.1", murder.free_port()), Forwarder)
        self.node = node
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*Issued().files(node))
        self.socket = context.wrap_socket(self.socket, server_side=True,
                                          do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: Any) -> None:
        """The browser drops connections that it has opened in advance."""

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()


@test
def the_pages_work_behind_a_proxy_that_ends_tls() -> None:
    node = with_pages(murder.Node(
        settings=SETTINGS + 'proxy.trusted_networks = ["127.0.0.1"];',
        login='plain_networks = ["127.0.0.1"];'))
    with node, Proxy(node) as proxy, browser.Browser() as page:
        node.user(JANE)
        url = f"https://localhost:{proxy.server_port}"
        tour(page, node, JANE, url, url)
        for protocol in "dav", "api":
            perimeter.await_event(
                node, f"event=login .*proto={protocol} .*ip={CLIENT}")


test.run()
