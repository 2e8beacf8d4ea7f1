#!/usr/bin/env python3
"""The history and the trace on the administrator's page, in Chromium."""

import browser  # first: it makes the modules of test/scenario importable
from api_client import with_api
from imap_client import Imap
from interop import murder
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
            page.await_text("td", f"An administrator ran “user add” for {JANE}")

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


test.run()
