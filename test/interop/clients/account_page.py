#!/usr/bin/env python3
"""The account page in Chromium.

$MURDER_SCREENSHOTS names a folder for pictures of what the test sees.
"""

import os

import browser
from account_client import SETTINGS, delete_mail
from dav_client import Client, event, listening
from interop import murder
from ldap_cases import WRONG, login, node_for
from ldap_server import Directory
from murder import PASSWORD
from sieve_site import Relay

test = murder.Tests()

JANE = "jane@example.org"
JOHN = "john@example.org"
MARKUP = "<img src=x onerror=alert(1)>&amp;"
NEW = "a new password"
URL = "https://login.example.org/password"
TAB, ENTER = "\ue004", "\ue007"


def press(page, keys):
    """Types into whatever has the focus."""
    page.call("POST", "/actions", {"actions": [{
        "type": "key", "id": "keyboard",
        "actions": [{"type": kind, "value": key} for key in keys
                    for kind in ("keyDown", "keyUp")]}]})


def await_status(page, section, words):
    page.await_text(f"#{section} [role=status]", words)


def await_loaded(page):
    page.find("#usage > *")
    page.wait_for("all sections", lambda: not page.texts("[aria-busy=true]"))


def look(page, name):
    """Checks the layout at each size."""
    folder = os.environ.get("MURDER_SCREENSHOTS")
    for width, dark in ((320, True), (390, False), (1280, False)):
        page.emulate(width, 700, dark, phone=width < 500)
        full_width, height = page.run(
            "const root = document.documentElement;"
            "return [root.scrollWidth, root.scrollHeight]")
        assert full_width == width, (name, width, full_width)
        if folder:
            page.emulate(width, height, dark, phone=width < 500)
            page.screenshot(f"{folder}/account-{name}-{width}.png")
    assert not page.texts("img")
    assert page.run("return [...document.querySelectorAll("
                    "'input, select, textarea')]"
                    ".every(field => field.hidden || field.labels.length)")


def use_by_keyboard(page, node):
    """Returns a new application password."""
    press(page, JANE + TAB + PASSWORD % JANE + ENTER)
    await_loaded(page)
    press(page, 2 * TAB + "Away" + TAB + "Back on Monday." + TAB + ENTER)
    await_status(page, "vacation", "is on")
    assert node.ctl("vacation", "show", JANE)["text"] == "Back on Monday."
    page.type("#apps [name=label]", MARKUP)
    press(page, 6 * TAB + PASSWORD % JANE + ENTER)
    page.await_text("#apps li", MARKUP)
    press(page, TAB)
    assert page.run("return document.activeElement.id") == "copy"
    return page.texts("#new-secret code")[0]


def restore_mail(page, imap):
    page.await_text("#deleted .member", MARKUP)
    page.click("#deleted .member button")
    await_status(page, "deleted", "Restored 1 message")
    page.click("#deleted .group button")
    await_status(page, "deleted", "“<b>Plans” is back")
    page.click("#deleted .group button")
    page.await_text("#deleted li", "nothing to restore")
    assert [imap.count(), imap.count("<b>Plans")] == [4, 1]
    page.await_text("#usage", "5 messages")


def make_calendars(node):
    node.user(JOHN)
    node.ctl("calendar", "create", JOHN, "Team", "--title", MARKUP)
    node.ctl("calendar", "share", JOHN, "Team", JANE, "write")
    jane = Client(node, JANE)
    for name, title in ("a", "Budget review"), ("b", "<img src=x>"):
        jane.put(jane.calendar + name, event(name, title)).expect(201)
        jane.delete(jane.calendar + name).expect(204)
    return jane.calendar


def share_calendars(page, node, calendar):
    page.type("#sharing input", "nobody" + ENTER)
    await_status(page, "sharing", "no such user")
    page.type("#sharing input", JOHN + ENTER)
    await_status(page, "sharing", "Shared with")
    page.click("#sharing [name=collection] option:last-child")
    page.type("#sharing input", JOHN + ENTER)
    page.await_text("#sharing ul", "Delegates")
    page.click("#links li button")
    page.await_text("#links li", "Has a link")
    link = "/" + page.texts("#new-link code")[0].split("/", 3)[3]
    look(page, "sharing")
    page.find("#entries [value='0']:checked")
    page.click("#entries .member button")
    await_status(page, "entries", "Restored 1 item")
    page.click("#entries .group button")
    page.await_text("#entries li", "nothing to restore")
    assert b"Budget review" in Client(node, None).get(link).expect(200).body
    for section, words in ("links", "was revoked"), ("received", "have left"):
        page.click(f"#{section} li button")
        page.call("POST", "/alert/accept", {})
        await_status(page, section, words)
    Client(node, None).get(link).expect(404)
    for status in 200, 404:
        page.click("#sharing .member button")
        await_status(page, "sharing", "Removed")
        Client(node, JOHN).get(calendar + "a").expect(status)


def change_password(page, node):
    for current, repeated, section, words in (
            ("wrong", "other", "password", "differ"),
            ("wrong", NEW, "password", "current password is wrong"),
            (PASSWORD % JANE, NEW, "sign-in", "was changed")):
        page.type("#password [name=password]", current)
        page.type("#password [name=new_password]", NEW)
        page.type("#password [name=repeated]", repeated + ENTER)
        await_status(page, section, words)
    assert [login(node, JANE), login(node, JANE, NEW)] == [WRONG, "OK"]
    assert not page.texts("#account *")


def use_as_ldap_user(page, node):
    press(page, "ann" + TAB + PASSWORD % "ann" + ENTER)
    await_loaded(page)
    assert "Change password" not in page.await_text("#password", "cannot be")
    page.find(f"#password a[href='{URL}']")
    look(page, "ldap")
    node.ctl("app-password", "remove", "ann", "--all")
    page.click("#connections button")
    await_status(page, "sign-in", "session has ended")
    press(page, "ann" + TAB + PASSWORD % "ann" + ENTER)
    await_loaded(page)
    press(page, TAB + ENTER)
    await_status(page, "sign-in", "signed out")
    assert page.run("return sessionStorage.length") == 0


@test
def a_user_manages_the_account():
    settings = SETTINGS + Relay().setting + f'account.password_url = "{URL}";'
    settings += "account.ldap = true;"
    with Directory() as ldap, listening(node_for(ldap, settings)) as node, \
            browser.Browser() as page:
        ldap.entries[ldap.person("ann")]["pwdlastset"] = ["1"]
        node.ctl("user", "add", JANE, "--full-name", "Jane <i>Doe", "--quota",
                 "1M", stdin=PASSWORD % JANE)
        imap = delete_mail(node, JANE, "<b>Plans",
                           ("Lunch on Friday?", "W" * 70, MARKUP))
        imap.append("INBOX", murder.message(1, 400_000))
        calendar = make_calendars(node)
        url = f"https://127.0.0.1:{node.davs_port}/account"
        page.open(url)
        secret = use_by_keyboard(page, node)
        assert login(node, JANE, secret) == "OK"
        assert page.texts("#who h1") == ["Jane <i>Doe"]
        page.await_text("#connections", "IMAP from 127.0.0.1")
        look(page, "full")

        page.open(url + "/")
        await_loaded(page)
        assert secret not in page.texts("body")[0]
        page.click("#vacation-off")
        await_status(page, "vacation", "is off")
        page.click("#apps li button")
        page.call("POST", "/alert/accept", {})
        await_status(page, "apps", "was revoked")
        assert login(node, JANE, secret) == WRONG
        restore_mail(page, imap)
        assert page.errors() == []
        share_calendars(page, node, calendar)
        change_password(page, node)
        look(page, "sign-in")
        use_as_ldap_user(page, node)


test.run()
