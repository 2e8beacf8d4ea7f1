#!/usr/bin/env python3
"""The administrator's page in Chromium.

$MURDER_SCREENSHOTS names a folder for pictures of what the test sees.
"""

import os

import browser  # first: it makes the modules of test/scenario importable
import bootstrap_site
import cluster
import sieve_site
from account_client import SETTINGS, delete_mail
from api_client import with_api
from certificate_site import NAME, Issued
from imap_client import Imap
from interop import murder
from murder import PASSWORD
from polling import until

test = murder.Tests()

JANE = "jane@example.org"
BOSS = "boss@example.org"
MARKUP = "<img src=x onerror=alert(1)>&amp;"
TAB, ENTER, ESCAPE = "\ue004", "\ue007", "\ue00c"
PEOPLE = ("Ada Brook", "Ben Okafor", "Carla Ruiz", "Dev Patel", "Emma Lind")
PHISHING = (b"From: billing@evil.example\r\n"
            b"Subject: Your invoice is overdue\r\n"
            b"Message-ID: <1@evil.example>\r\n\r\nPay here.\r\n")


def press(page, keys):
    """Types into whatever has the focus."""
    page.call("POST", "/actions", {"actions": [{
        "type": "key", "id": "keyboard",
        "actions": [{"type": kind, "value": key} for key in keys
                    for kind in ("keyDown", "keyUp")]}]})


def choose(page, label, within="#app"):
    """When the page rests, presses Enter on a link or button."""
    page.wait_for(label, lambda: page.run(
        "const [within, label] = arguments;"
        "if (document.querySelector('[aria-busy=true]')) return false;"
        "const found = [...document.querySelectorAll("
        "`${within} :is(a, button)`)]"
        ".find(one => (one.ariaLabel ?? one.textContent) === label);"
        "found?.focus(); return found === document.activeElement",
        within, label))
    press(page, ENTER)


def go(page, title):
    choose(page, title, "nav")
    page.await_text("#view h1", title)


def fill(page, opener, keys, notice):
    choose(page, opener, "#view")
    page.find("dialog[open]")
    press(page, keys + ENTER)
    await_notice(page, notice)


def await_notice(page, words):
    page.await_text("#notice", words)
    page.wait_for("the dialog to close", lambda: not page.texts("dialog"))


def look(page, name):
    """Checks the layout on a phone and on a desktop."""
    folder = os.environ.get("MURDER_SCREENSHOTS")
    for width, dark in ((360, True), (1200, False)):
        page.emulate(width, 720, dark, phone=width < 500)
        full_width, height = page.run(
            "const root = document.documentElement;"
            "return [root.scrollWidth, root.scrollHeight]")
        assert full_width == width, (name, width, full_width)
        if folder:
            page.emulate(width, min(height, 1400), dark, phone=width < 500)
            page.screenshot(f"{folder}/admin-{name}-{width}.png")
    assert not page.texts("img")
    assert page.run("return [...document.querySelectorAll("
                    "'input, select, textarea')].every(field =>"
                    "field.ariaLabel || field.labels[0].textContent)"), name


def log_in(page, user, password=None):
    page.type("#welcome [name=user]", user)
    press(page, TAB + (password or PASSWORD % user) + ENTER)


def add_domain_and_user(page, node):
    go(page, "Domains")
    fill(page, "Add domain", "example.org", "Added example.org")
    page.await_text("td", "example.org")
    go(page, "Users")
    choose(page, "Add user")
    page.find("dialog[open]")
    press(page, JANE + TAB + PASSWORD % JANE + TAB + "Jane <i>Doe" + TAB + "5")
    press(page, ENTER)
    page.await_text("dialog [role=alert]", "not a size")
    look(page, "new-user")
    press(page, " GB" + ENTER)
    page.await_text("#view h1", JANE)
    await_notice(page, "Added " + JANE)
    fill(page, "Set quota", "1 MB", "quota is set")
    page.await_text("dd", "of 1 MiB")
    assert node.ctl("user", "show", JANE)["limit_bytes"] == 1 << 20


def browse_accounts(page, node):
    go(page, "Aliases")
    fill(page, "Add alias", f"info@example.org{TAB}{JANE} ada@example.org"
         + 2 * TAB, "Saved info@example.org")
    page.await_text("td", "ada@example.org")
    [lookup] = page.errors()  # the page has asked whether the alias exists
    assert "/aliases/info" in lookup and "404" in lookup, lookup
    look(page, "aliases")
    node.ctl("acl-group", "add", "staff@example.org", JANE)
    go(page, "Groups")
    choose(page, "staff@example.org")
    page.await_text("li", JANE)
    choose(page, "Remove group")
    page.await_text("dialog", "cannot be undone")
    look(page, "remove-group")
    press(page, ENTER)  # on "Cancel"
    page.wait_for("the dialog to close", lambda: not page.texts("dialog"))
    assert node.ctl("acl-group", "list")["groups"]
    go(page, "Users")
    look(page, "users")
    choose(page, "Next")
    page.await_text("#view", "Page 2")
    page.type("[type=search]", "JAN")
    page.wait_for("one row", lambda: len(page.texts("tbody tr")) == 1)
    choose(page, JANE)
    page.await_text("#view", "IMAP")
    look(page, "user")
    for title, words in ("Quotas", "no limit"), ("Sessions", JANE):
        go(page, title)
        page.await_text("td", words)
        look(page, title.lower())


def confirm(page, opener, shown, verb, notice):
    choose(page, opener, "#view")
    page.await_text("dialog", shown)
    choose(page, verb, "dialog")
    await_notice(page, notice)


def change_user(page, node):
    name = "benjamin@example.org"
    node.ctl("app-password", "add", "ben@example.org", "phone")
    go(page, "Users")
    choose(page, "ben@example.org")
    confirm(page, "Revoke: phone", "cannot be undone", "Revoke", "is revoked")
    fill(page, "Edit", 2 * TAB + " ", "is saved")
    user = node.ctl("user", "show", "ben@example.org")
    assert "imap" not in user["protocols"] and "pop3" in user["protocols"], user
    fill(page, "Set password", "a new one", "password is set")
    fill(page, "Put on hold", MARKUP, "is on hold")
    page.await_text("#view dd", MARKUP)
    confirm(page, "End the hold", "cannot be undone", "End the hold",
            "has ended")
    choose(page, "Rename")
    page.type("dialog [name=to]", name + ENTER)
    page.await_text("#view h1", name)
    confirm(page, "Remove", "remove user " + name, "Remove user", "Removed")
    go(page, "Deleted mail")
    confirm(page, "Restore: " + name, "brings back the account",
            "Restore", "without a password")


def restore_mail(page, imap):
    go(page, "Deleted mail")
    page.type("#view [name=user]", JANE + ENTER)
    assert JANE in page.await_text("tr", MARKUP)  # as the deleter
    look(page, "deleted")
    choose(page, "Restore: " + MARKUP)
    await_notice(page, "Restored 1 message")
    fill(page, "Restore: <b>Plans", "", "folder is back")
    assert [imap.count(), imap.count("<b>Plans")] == [2, 1]
    confirm(page, "Restore all", "bring back 2", "Restore", "Restored 2")


def pull_mail(page, node, imap):
    with Imap(node.imap_port, "ada@example.org") as ada:
        for client in (imap, ada):
            client.append("INBOX", PHISHING)
        go(page, "Find mail")
        page.type("[name=from]", "evil.example" + ENTER)
        page.await_text("h2", "2 messages")
        look(page, "find")
        choose(page, "All copies: Your invoice is overdue")
        page.await_text("h2", "2 messages")
        choose(page, "Remove from all mailboxes")
        page.await_text("dialog", "from 2 folders")
        look(page, "pull")
        choose(page, "Remove 2 messages", "dialog")
        await_notice(page, "Removed 2 messages")
        assert [imap.count(), ada.count()] == [4, 0]


def manage_cluster(page, site):
    node = site[0]
    node.user("joe")
    node.ctl("sieve", "put", "joe", "main", "-", "--activate",
             stdin='redirect "away@example.net";')
    sieve_site.send(node, sieve_site.letter(1), "joe")
    for title, words in ("Queue", "away@"), ("Migration", "No migration"):
        go(page, title)
        page.await_text("#view", words)
        look(page, title.lower())
    go(page, "Queue")
    confirm(page, "Delete: away@example.net", "unsent", "Delete", "is deleted")
    go(page, "Nodes")
    choose(page, "Add node")
    page.find("dialog[open]")
    look(page, "new-node")
    press(page, "n4" + ENTER)
    words = page.await_text("dialog pre", "murderctl join").split()
    look(page, "join")
    press(page, ESCAPE)
    site.new_node().start(init=False)
    site[3].ctl(*words[1:])
    page.await_text("td", "n4")
    confirm(page, "Drain: n2", "Its mail moves", "Drain", "Draining n2")
    page.await_text("td", "Drained")
    page.await_text("#view", "take n2 out")
    fill(page, "Edit: n1", 4 * TAB + "east", "Saved n1")
    page.await_text("td", "east")
    look(page, "nodes")
    choose(page, "Rebalance")
    page.await_text("dialog, #notice", "move")  # or that nothing needs to
    press(page, ESCAPE)
    until(lambda: "caller=admin:root command=node.drain result=ok name=n2"
          in node.log_text())


def administer_domain(page, node):
    node.user(BOSS)
    go(page, "Domains")
    choose(page, "example.org")
    page.await_text("#view h1", "example.org")
    fill(page, "Add", BOSS, "Added " + BOSS)
    page.await_text("li", BOSS)
    page.await_text("dd", "no limit")
    look(page, "domain")
    choose(page, "List its users")
    assert "example.net" not in page.await_text("tbody", JANE)
    choose(page, "Log out")
    page.wait_for("the login", lambda: not page.texts("#view *"))
    assert page.run("return sessionStorage.length") == 0
    log_in(page, BOSS)
    go(page, "Users")
    page.await_text("td", JANE)
    assert not {"Nodes", "Health"} & set(page.texts("nav a"))
    assert "example.net" not in page.texts("body")[0]
    node.ctl("domain", "revoke", "example.org", BOSS)
    choose(page, "Aliases", "nav")
    page.await_text("#welcome [role=alert]", "has ended")


def add_users(node):
    for person in PEOPLE:
        name = person.split()[0].lower() + "@example.org"
        node.ctl("user", "add", name, "--full-name", person,
                 stdin=PASSWORD % name)
    node.ctl("user", "set", "dev@example.org", "--disable")
    node.ctl("user", "import", "--format", "passwd-file", "-", stdin="".join(
        f"user{number}@example.net:{{PLAIN-MD5}}{'0' * 32}\n"
        for number in range(60)))


def add_root(node):
    """Returns the page's URL."""
    node.ctl("user", "add", "--no-mailbox", "root", stdin=PASSWORD % "root")
    node.ctl("user", "set", "root", "--admin")
    return f"https://127.0.0.1:{node.apis_port}/admin"


def watch_migration(page, node):
    with murder.Node(name="old") as old:
        for name in "amy", "bob", "proxy":
            old.user(name)
        old.ctl("user", "set", "proxy", "--proxy")
        node.ctl("backend", "add", "old",
                 "--imap", f"127.0.0.1:{old.imap_port}",
                 "--lmtp", f"127.0.0.1:{old.lmtp_port}", "--tls", "none",
                 "--user", "proxy", stdin=PASSWORD % "proxy")
        for name in "amy", "bob":
            node.ctl("user", "add", name, "--no-mailbox", stdin=PASSWORD % name)
            node.ctl("user", "set", name, "--backend", "old")
        go(page, "Migration")
        page.await_text("td", "0 of 2")
        node.ctl("migrate", "user", "amy")
        page.await_text("td", "1 of 2")
        look(page, "migrating")


@test
def a_present_and_a_removed_user_are_erased():
    def confirm(name):
        page.await_text("dialog", "cannot be undone")
        page.type("dialog [name=again]", "x" + ENTER)
        page.await_text("dialog [role=alert]", "does not match")
        page.run("document.querySelector('dialog [name=again]').value = ''")
        page.type("dialog [name=again]", name + ENTER)
        await_notice(page, "has begun")
        page.await_text("td", name)

    with (with_api(murder.Node(settings=SETTINGS)) as node,
          browser.Browser() as page):
        for user in JANE, BOSS:
            node.user(user)
        node.ctl("user", "remove", BOSS)
        page.open(add_root(node))
        log_in(page, "root")
        go(page, "Users")
        choose(page, JANE, "#view")
        choose(page, "Erase", "#view")
        confirm(JANE)
        choose(page, "Erase a user", "#view")
        page.type("dialog [name=name]", BOSS + ENTER)
        confirm(BOSS)
        until(lambda: not any(
            one["left"] for one in node.ctl("user", "erasures")["erasures"]))
        choose(page, "Refresh")
        page.wait_for("both", lambda: page.texts(".badge") == ["Nothing"] * 2)
        look(page, "erasures")
        assert not node.ctl("mailbox", "deleted")["mailboxes"]


@test
def a_list_and_a_sender_are_managed():
    with with_api(murder.Node()) as node, browser.Browser() as page:
        for name in JANE, BOSS:
            node.user(name)
        node.ctl("mailbox", "create", "example.org!desk")
        page.open(add_root(node))
        log_in(page, "root")
        go(page, "Aliases")
        fill(page, "Add alias", TAB.join((
            "all@example.org", JANE, "guest@example.net", "desk", BOSS)),
            "smtp.relay")
        choose(page, "all@example.org")
        page.await_text("#view", "Takes mail from")
        fill(page, "Add a sender", "anyone", "smtp.relay")
        look(page, "list")
        for member in "guest@example.net", "desk":
            choose(page, "Remove: " + member)
            choose(page, "Remove", "dialog")
            page.wait_for(member + " to go", lambda gone=member: not (
                page.texts("dialog") or gone in page.texts("#view")[0]))
        assert node.ctl("alias", "list")["aliases"] == [{
            "name": "all@example.org", "users": [JANE], "list": True,
            "posters": ["anyone", BOSS]}]
        choose(page, JANE)
        fill(page, "Allow someone", BOSS, "Allowed " + BOSS)
        assert node.ctl("user", "show", JANE)["senders"] == [BOSS]
        choose(page, "Revoke: the sender " + BOSS)
        await_notice(page, "Revoked " + BOSS)
        assert node.ctl("user", "show", JANE)["senders"] == []


@test
def every_section_opens():
    site = bootstrap_site.Site(1)
    node = with_api(site[0])
    with site, browser.Browser() as page:
        node.start(init=False)
        site.await_formed()
        page.open(add_root(node))
        log_in(page, "root")
        add_domain_and_user(page, node)
        for title in page.texts("nav a"):
            go(page, title)
            assert not any(page.texts("#view [role=alert]")), title
        go(page, "Certificate")
        page.await_text("#view", "has no certificate")
        node.ctl("certificate", "install", *Issued().files(node))
        choose(page, "Refresh")
        page.await_text("dd", NAME)
        page.await_text("td", "The cluster's certificate")
        look(page, "certificate")
        assert page.run("const side = document.querySelector('#app > header');"
                        "return side.scrollHeight <= side.clientHeight")
        go(page, "Nodes")
        choose(page, "Add node")
        page.await_text("dialog pre", site.members[0])
        look(page, "bootstrap")
        choose(page, "Use a join command instead", "dialog")
        page.find("dialog [name=name]:focus")
        assert page.errors() == []


@test
def a_stolen_account_is_locked_and_cleaned():
    relay = sieve_site.Relay()
    relay.replies = {("RCPT", "away@example.net"): "451 4.3.0 later"}
    node = with_api(murder.Node(settings=SETTINGS + relay.setting))
    with node, browser.Browser() as page:
        node.user(JANE)
        node.ctl("app-password", "add", JANE, MARKUP)
        node.ctl("sieve", "put", JANE, "main", "-", "--activate",
                 stdin='redirect "away@example.net";')
        for subject in "=?utf-8?q?Gr=C3=BC=C3=9Fe?=", MARKUP, "Third":
            sieve_site.send(node, f"Subject: {subject}\r\n\r\nHi\r\n".encode())
        until(lambda: all(one["attempts"] for one in sieve_site.queue(node)))
        page.open(add_root(node))
        log_in(page, "root")
        go(page, "Queue")
        page.await_text("td", "Third")
        for row, subject in zip(page.texts("tbody tr"),
                                ("Grüße", MARKUP, "Third"), strict=True):
            for words in subject, sieve_site.SENDER, "Only copy", "bytes":
                assert words in row, (words, row)
        look(page, "forwards")
        relay.replies = {}
        choose(page, "Send now: away@example.net")
        page.wait_for("two rows", lambda: len(page.texts("tbody tr")) == 2)

        choose(page, JANE)
        page.await_text("dd", "away@example.net")
        page.await_text("td", "Third")
        fill(page, "Set limit", "50", "limit is set")
        page.await_text("dd", "0 of 50")
        choose(page, "Lock")
        choose(page, "Lock", "dialog")
        page.await_text("dialog", MARKUP)
        look(page, "locked")
        choose(page, "Close", "dialog")
        page.await_text("dd", "Locked")
        confirm(page, "Unlock", "2 messages", "Unlock", "is unlocked")
        sieve_site.drain(node)
        user = node.ctl("user", "show", JANE)
        assert not user["locked"] and not user["app_passwords"], user
        assert user["messages"] == 2 and len(relay.received) == 1
        assert page.errors() == []


@test
def an_administrator_needs_no_shell():
    site = cluster.Cluster(3, SETTINGS + sieve_site.Relay(False).setting)
    node = with_api(site[0])
    with site, browser.Browser() as page:
        url = add_root(node)
        page.open(url)
        log_in(page, "root", "wrong")
        page.await_text("[role=alert]", "password is wrong")
        look(page, "login")
        page.errors()
        log_in(page, "root")
        page.await_text("#view", "There is no backup yet")
        page.open(url + "/")  # the login lasts
        page.await_text("#view", "3 of 3")
        look(page, "health")

        add_domain_and_user(page, node)
        add_users(node)
        with delete_mail(node, JANE, "<b>Plans",
                         ("Lunch on Friday?", "W" * 70, MARKUP)) as imap:
            imap.append("INBOX", murder.message(1, 400_000))
            browse_accounts(page, node)
            change_user(page, node)
            restore_mail(page, imap)
            pull_mail(page, node, imap)
        manage_cluster(page, site)
        watch_migration(page, node)
        assert page.errors() == []
        administer_domain(page, node)


def first_cells(page):
    return [cell.split()[0] for cell in page.texts("tbody td:first-child")]


def await_rows(page, *names):
    page.wait_for(names, lambda: first_cells(page) == list(names))


def pick(page, name, value):
    page.run("const [name, value] = arguments;"
             "const box = document.querySelector(`#view [name=${name}]`);"
             "box.value = value;"
             "box.dispatchEvent(new Event('input', { bubbles: true }))",
             name, value)


@test
def lists_find_users_and_a_domain_is_renamed():
    ada = "ada@example.org"
    with with_api(murder.Node(settings="admin_page = true;")) as node, \
            browser.Browser() as page:
        url = add_root(node)
        node.ctl("domain", "add", "example.org")
        for user in ada, JANE:
            node.user(user)
        node.ctl("user", "set", JANE, "--full-name", "Jane Okafor")
        node.ctl("mailbox", "create", "example.org!news")
        node.ctl("mailbox", "acl", "example.org!news", "anyone", "lr")
        with node.lmtp() as lmtp:
            lmtp.deliver("a@example.net", [JANE], murder.message(1))
        node.ctl("quota", "domain", "example.org", "--messages", "1")
        until(lambda: node.ctl("quota", "list", "--full")["users"])
        page.open(url)
        log_in(page, "root")
        go(page, "Quotas")
        pick(page, "over", "full")
        page.await_text("td", "Domain is full")
        choose(page, "Storage", "#view")
        page.find("[aria-sort=ascending]")
        choose(page, "Storage", "#view")
        await_rows(page, JANE, ada)
        until(lambda: node.ctl("user", "show", "root")["last_login"])
        go(page, "Users")
        pick(page, "unused", "30")
        await_rows(page, ada, JANE)
        page.type("[type=search]", "okaf")
        await_rows(page, JANE)

        choose(page, JANE)
        news = "Shared Folders/news"
        choose(page, "Subscribe: " + news)
        await_notice(page, "is subscribed")
        choose(page, "Unsubscribe: " + news)
        await_notice(page, "is unsubscribed")
        confirm(page, "For everyone: " + news, "everyone with access",
                "Subscribe", "is subscribed")
        assert node.ctl("mailbox", "shares", ada)["mailboxes"][0]["subscribed"]
        look(page, "shared-folders")

        go(page, "Domains")
        choose(page, "example.org", "#view")
        choose(page, "Rename", "#view")
        page.type("dialog [name=to]", "example.com" + ENTER)
        page.await_text("dialog", "users: 2")
        choose(page, "Rename domain", "dialog")
        await_notice(page, "is now example.com")
        page.await_text("td", "Renamed to example.com")
        assert node.ctl("user", "show", "jane@example.com")["messages"] == 1
        assert page.errors() == []


test.run()
