#!/usr/bin/env python3
"""The history and the trace on the administrator's page, in Chromium."""

import browser  # first: it makes the modules of test/scenario importable
from api_client import with_api
from imap_client import Imap
from interop import murder
from page_steps import ENTER, go, log_in
from sieve_site import send

test = murder.Tests()

JANE, BOSS = "jane@example.org", "boss@example.org"
MARKUP = "<img src=x>"


@test
def a_domain_finds_a_lost_message_and_watches_a_phone() -> None:
    with (with_api(murder.Node(settings="admin_page = true;")) as node,
          browser.Browser() as page):
        node.ctl("domain", "add", "example.org")
        for user in JANE, BOSS:
            node.user(user)
        node.ctl("domain", "grant", "example.org", BOSS)
        assert send(node, murder.message(1), JANE) == ["250"]
        with Imap(node.imap_port, JANE, mailbox="INBOX") as imap:
            imap.ok(f'CREATE "{MARKUP}"')
            imap.ok(f'MOVE 1 "{MARKUP}"')
            page.open(f"http://127.0.0.1:{node.api_port}/admin#/users/{JANE}")
            page.type("#welcome [name=user]", BOSS)
            page.type("#welcome [name=password]",
                      murder.PASSWORD % BOSS + "\ue007")
            page.click("#view a[href^='#/history/']")
            page.await_text("h1", "History")
            page.click("#view form button")
            page.await_text("td", "was put into “INBOX” (UID 1)")
            page.await_text("td", f"{JANE} moved 1 message (UID 1) from "
                                  f"“INBOX” of {JANE} to “{MARKUP}”")
            page.await_text("td", f"An administrator: Add the user {JANE}")

            page.click("nav a[href='#/trace']")
            page.await_text("h1", "Trace")
            page.type("#view [name=user]", "jane\ue007")
            page.await_text("#view", "Watching until")
            imap.command(f'SELECT "{MARKUP}x"', "s")
            page.await_text("pre", f'C: s SELECT "{MARKUP}x"')
            page.await_text("pre", "S: s NO [NONEXISTENT]")
            page.click("#view section button")
            page.await_text("#view", "The trace has ended")
        assert not page.texts("#view img") and not page.errors()


@test
def the_history_finds_shared_folders_and_tells_reading_from_changing() -> None:
    with (with_api(murder.Node(settings="admin_page = true;")) as node,
          browser.Browser() as page):
        node.ctl("domain", "add", "example.org")
        for user in JANE, BOSS:
            node.user(user)
        node.ctl("domain", "grant", "example.org", BOSS)
        node.ctl("mailbox", "create", "example.org!news.v1^2")
        node.ctl("mailbox", "acl", "example.org!news.v1^2", JANE, "lrx")
        node.ctl("alias", "add", "in@example.org", JANE, "--folder",
                 "example.org!news.v1^2")
        node.ctl("user", "hold", JANE)
        node.ctl("user", "hold", JANE, "--end")
        for number in 1, 2:
            assert send(node, murder.message(number),
                        "in@example.org") == ["250"]
        page.open(f"http://127.0.0.1:{node.api_port}/admin#/aliases")
        log_in(page, BOSS)
        page.await_text("td", "news/v1.2")
        with Imap(node.imap_port, JANE) as imap:
            imap.ok('DELETE "Shared Folders/news/v1.2"')
        go(page, "deleted")
        assert "pulls=yes" in node.ctl_text("log", "search", "--event", "admin")
        page.type("#view [name=user]", "jane" + ENTER)
        page.await_text("#view", "No deleted messages")
        go(page, "history")
        page.click("#view form button")
        page.await_text("td", f"{BOSS}: List deleted mail of {JANE}.")
        page.await_text("td", f"An administrator: End the hold on {JANE}.")
        page.await_text("td", "put into the shared folder “news/v1.2” (UID 2)")
        assert "Restore" not in page.texts("#view")[0]

        page.type("#view [name=shared]", "news/v1.2" + ENTER)
        page.wait_for("the folder's events", lambda: page.texts("td") and
                      "logged in" not in page.texts("#view")[0])
        page.await_text("td", f"{JANE} deleted the shared folder “news/v1.2”")
        page.type("#view [name=shared]", "")
        page.type("#view [name=folder]", "INBOX")
        page.type("#view [name=uid]", "2" + ENTER)
        page.await_text("h2", "1 event")
        page.await_text("td", f"“INBOX” of {JANE} (UID 2)")
        assert not page.errors()


test.run()
