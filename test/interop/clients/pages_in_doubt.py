#!/usr/bin/env python3
"""The web pages in Chromium, when they cannot know: a node that is frozen or
has no majority, a cut network, changes by other programs, other time zones, and
actions that may reach more than was meant."""

import contextlib
import datetime
import signal
import threading
from collections.abc import Iterator
from typing import Any
from zoneinfo import ZoneInfo

import browser  # first: it makes the modules of test/scenario importable
import cluster
import jmap_client
import jmap_site
import perimeter
import sieve_site
from account_client import SETTINGS, Page, delete_mail
from certificate_site import Issued, write
from interop import murder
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
from polling import until
from scrape import QUEUE, publish, watched

test = murder.Tests()


@contextlib.contextmanager
def blocked(page: Any, pattern: str) -> Iterator[None]:
    page.devtools("Network.enable")
    page.devtools("Network.setBlockedURLs", urls=[pattern])
    yield
    page.devtools("Network.setBlockedURLs", urls=[])


@contextlib.contextmanager
def frozen(node: Any) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


def zone_on_another_day(page: Any) -> ZoneInfo:
    """Moves the browser to where the date differs from UTC's for an hour."""
    is_late = datetime.datetime.now(datetime.timezone.utc).hour >= 11
    name = "Pacific/Kiritimati" if is_late else "Etc/GMT+12"
    page.devtools("Emulation.setTimezoneOverride", timezoneId=name)
    return ZoneInfo(name)


def midnight(zone: ZoneInfo) -> datetime.datetime:
    return datetime.datetime.now(zone).replace(
        hour=0, minute=0, second=0, microsecond=0)


@test
def the_account_page_reads_again_and_admits_failures() -> None:
    with (with_pages(murder.Node(settings=SETTINGS)) as node,
          browser.Browser() as page):
        node.user(JANE)
        open_account(page, node, "deleted")
        page.await_text("#deleted li", "nothing to restore")
        go(page, "overview")
        with delete_mail(node, JANE):
            go(page, "deleted")
            page.await_text("#deleted .member", "two")

        with blocked(page, "*/account/deleted"):
            page.click("footer button")
            page.await_text("#deleted .unloaded", "cannot be shown now")
            assert not page.texts("#deleted li")
        page.await_text("#deleted .member", "two")
        assert not page.texts("#deleted .unloaded")

        go(page, "passwords")
        choose(page, "Set up two-factor login")
        with blocked(page, "*/account/overview"):
            choose(page, "Cancel")
            page.await_text("#two-factor", "It is not known")
        choose(page, "Try again")
        page.await_text("#two-factor", "login is off")

        with blocked(page, "*/account/*"):
            page.click("#sign-out")
            page.await_text("#sign-in .failed", "has not confirmed")
            page.await_text("#outage", "does not answer")
        assert page.run("return sessionStorage.length") == 0


@test
def the_checks_of_other_programs_are_shown_as_text() -> None:
    markup = "<img src=x onerror=alert(1)>&amp;"
    node = watched(with_pages(murder.Node(settings=SETTINGS)))
    with node, browser.Browser() as page:
        publish(node, QUEUE)
        open_admin(page, node, "health")
        page.await_text("#view td", "2 messages")
        publish(node, f"filter CRITICAL {markup}")
        page.await_text("#view td", markup)
        page.await_text(".verdict", "check filter")

        publish(node, f"{QUEUE}filter WARNING {markup}{'x' * 200}")
        page.open(node.url)
        page.await_text("#checks td", "2 messages")
        page.await_text("#checks td", markup)
        page.await_text("#problems li", f"check filter: {markup}")
        page.emulate(360, 1500, phone=True)
        assert page.run("return document.documentElement.scrollWidth") <= 360


@test
def a_frozen_node_is_not_well() -> None:
    with (with_pages(murder.Node(settings=SETTINGS)) as node,
          browser.Browser() as page):
        open_admin(page, node, "health")
        page.await_text(".verdict", "All is well")
        with frozen(node):
            page.await_text("#view [role=alert]")
            assert not page.texts(".verdict")
            page.await_text("#outage", "does not answer")
        page.await_text(".verdict", "All is well")

        go(page, "find")
        with frozen(node):  # a search has no deadline of its own
            page.type("[name=subject]", "x" + ENTER)
            page.await_text("#view [role=alert]", "does not answer")
        go(page, "domains")
        page.await_text("#as-of", "As of")
        choose(page, "Add domain")
        with frozen(node):
            page.type("dialog [name=name]", "example.org" + ENTER)
            page.await_text("dialog [role=alert]", "check whether the change")

        page.open(node.url)
        page.await_text("#live", "Live")
        with frozen(node):
            until(lambda: page.texts("main.stale"), "a warning", 15)
        page.await_text("#live", "Live")


@test
def without_a_majority_the_pages_lead_to_the_remedy() -> None:
    site = cluster.Cluster(3, SETTINGS)
    node = with_pages(site[0])
    tls_port = perimeter.listen(node, "monitor", "tls")
    with site, browser.Browser() as page:
        site.user(JANE)
        open_admin(page, node, "nodes")
        choose(page, "Drain: n2")
        assert "Its mail stays" in page.await_text("dialog", "leaves the load")
        choose(page, "Cancel")
        go(page, "health")
        page.await_text("#view li", "There is no spare")  # only n1 has DAV
        site[2].kill()
        page.await_text("#view li", "Unreachable: n3")
        site[1].kill()
        page.await_text("#view [role=alert]", "cannot reach a majority")
        page.run("sessionStorage.clear(); location.reload()")
        page.await_text("#outage", "cannot reach a majority")
        log_in(page, "root")
        page.await_text("#welcome [role=alert]", "the status page")
        page.find(f"#outage a[href='{node.url}']")
        page.open(f"https://localhost:{tls_port}/")
        page.await_text("h1", "Not all is served")
        remedy = page.await_text("#problems li", "What to do")
        assert "murderctl" in remedy, remedy

        page.open(f"http://127.0.0.1:{node.dav_port}/account")
        page.await_text("#outage", "cannot reach a majority")
        log_in(page, JANE)
        page.await_text("#sign-in .failed", "cannot reach a majority")
        site[1].start(init=False)
        page.wait_for("the end of the outage",
                      lambda: page.texts("#outage") == [""])


@test
def days_are_those_of_the_browser() -> None:
    def save(words: str) -> None:
        page.click("#vacation .primary")
        page.await_text("#vacation [role=status]", words)

    def is_answered(sender: str) -> bool:
        sieve_site.deliver(node, 1, sender=sender)
        sieve_site.drain(node)
        return bool(relay.to(sender))

    relay = sieve_site.Relay()
    node = murder.Node(settings=SETTINGS + relay.setting, env={"TZ": "UTC"})
    with with_pages(node), browser.Browser() as page:
        node.user(JANE)
        start = midnight(zone_on_another_day(page))
        open_account(page, node, "vacation")
        page.type("#vacation [name=text]", "Away")
        for name in "first_day", "last_day":
            set_value(page, f"[name={name}]", start.date())
        save("is on")
        assert is_answered("a@example.net")
        stored = node.ctl("vacation", "show", JANE)
        assert stored["begins_ms"] == 1000 * start.timestamp(), stored
        assert stored["ends_ms"] - stored["begins_ms"] == 86_400_000, stored

        # That day of the node's zone is not the present one.
        node.ctl("vacation", "set", JANE, "Gone", "--first-day",
                 str(start.date()), "--last-day", str(start.date()))
        page.click("footer button")
        page.wait_for("the new state", lambda: page.texts("#vacation .badge")
                      in (["Planned"], ["Ended"]))
        assert not is_answered("b@example.net")

        with node.imap(JANE) as imap:
            for number, minutes in (10, -5), (11, 0):
                at = start + datetime.timedelta(minutes=minutes, seconds=30)
                murder.ok(imap.append(
                    "INBOX", None, at.astimezone(datetime.timezone.utc),
                    b"Subject: edge %d\r\n\r\nx\r\n" % number))
        open_admin(page, node, "find")
        set_value(page, "[name=since]", start.date())
        page.type("[name=subject]", "edge" + ENTER)
        assert "edge 10" not in page.await_text("tbody", "edge 11")


@test
def the_vacation_form_keeps_what_it_does_not_show() -> None:
    def save() -> Any:
        page.run("document.querySelector('#vacation [role=status]')"
                 ".textContent = ''")
        page.click("#vacation .primary")
        page.await_text("#vacation [role=status]", "Your vacation reply")
        return jane.get("VacationResponse", "singleton")

    node = murder.Node(settings=SETTINGS + sieve_site.Relay(False).setting)
    with jmap_client.enable(with_pages(node)), browser.Browser() as page:
        jane = jmap_site.User(node, JANE)
        zone_on_another_day(page)
        open_account(page, node, "vacation")
        for text in None, "Two\r\nlines":
            assert jane.update("VacationResponse", "singleton", {
                "isEnabled": True, "textBody": text, "htmlBody": "<p>Away</p>",
                "fromDate": "2001-01-01T10:30:00Z",
                "toDate": "2200-01-01T17:15:00Z"}) == "ok"
            before = jane.get("VacationResponse", "singleton")
            page.click("footer button")
            page.await_text("#vacation-html:not([hidden])")
            assert save() == before

        page.type("#vacation [name=subject]", "Typed")
        set_value(page, "[name=last_day]", "2199-06-01")
        go(page, "overview")
        go(page, "vacation")
        page.find("#vacation .badge:not([hidden])")
        after = save()
        assert after["toDate"].startswith("2199-06-0"), after
        assert {**after, "toDate": 0} == {**before, "toDate": 0,
                                          "subject": "Typed"}
        page.type("#vacation [name=text]", "New")
        assert save() == {**after, "textBody": "New", "htmlBody": None}
        assert Page(node, JANE).call("vacation")["state"] == "on"


@test
def the_administrator_is_promised_only_what_happens() -> None:
    relay = sieve_site.Relay()
    relay.replies["RCPT", "away@example.net"] = "451 try later"
    node = with_pages(murder.Node(settings=SETTINGS + relay.setting))
    expired = Issued(issuer=Issued("ca", is_ca=True), days=(-90, -1))
    perimeter.configure(node, 'tls.certificate = "%s"; tls.key = "%s";' % (
        write(node, "own.pem", expired.pem),
        write(node, "own.key", expired.key_pem)))
    with node, browser.Browser() as page:
        node.user(JANE)
        node.ctl("user", "add", "--no-mailbox", "robot", stdin="a password")
        open_admin(page, node, "health")
        page.await_text("#view li", "expired")
        go(page, "certificate")
        page.await_text("td", "Expired")
        go(page, "nodes")
        choose(page, "Drain: n1")
        page.await_text("dialog", "No other frontend")
        choose(page, "Cancel")

        for user, words in (JANE, "undone for"), ("robot", "cannot be undone"):
            page.run("location.hash = arguments[0]", "/users/" + user)
            page.await_text("#view h1", user)
            choose(page, "Remove")
            shown = page.await_text("dialog", words)
            assert ("undone for" in shown) != (
                "cannot be undone" in shown), shown
            choose(page, "Cancel")

        go(page, "queue")
        node.ctl("sieve", "put", JANE, "main", "-", "--activate",
                 stdin='redirect "away@example.net";')
        sieve_site.deliver(node, 1)
        page.await_text("td", "try later")
        relay.replies.clear()
        choose(page, "Send all now")
        until(lambda: relay.to("away@example.net"), "the message", 20)
        page.await_text("#view", "The queue is empty")

        relay.hangs["RCPT"] = threading.Event()
        sieve_site.deliver(node, 2)
        until(lambda: relay.hanging, "the relay to hang")
        closed = relay.closed
        choose(page, "Delete: away@example.net")
        page.click("dialog .primary")
        page.await_text("#notice", "is deleted")
        relay.hangs["RCPT"].set()
        until(lambda: relay.closed > closed, "the end of the attempt")
        assert len(relay.to("away@example.net")) == 1

        page.open(node.url)
        page.await_text("#fact-certificate", "Expired")
        assert "All is well" not in page.await_text("h1")


def open_view(page: Any, view: str, name: str) -> None:
    page.run("location.hash = arguments[0]", f"/{view}/{name}")
    page.await_text("#view h1", name)


def click_twice(page: Any, selector: str) -> None:
    """The second click comes just as another button has taken the place."""
    script = """
        const [selector, done] = arguments;
        performance.now = () => Number.MAX_VALUE; // no load makes it too late
        const [first, second] = document.querySelectorAll(selector);
        const { x, y } = first.getBoundingClientRect();
        const click = (button) => button.dispatchEvent(new MouseEvent("click",
          { bubbles: true, detail: 1, clientX: x, clientY: y }));
        new MutationObserver((_, observer) => {
          const next = document.querySelector(selector);
          if (next?.ariaLabel !== second.ariaLabel) return;
          observer.disconnect();
          setTimeout(() => done(click(next)));
        }).observe(document.body, { childList: true, subtree: true });
        click(first);"""
    page.call("POST", "/execute/async", {"script": script, "args": [selector]})


@test
def a_restore_takes_only_the_rows_that_were_meant() -> None:
    subjects = ["plan A", "plan B", "other", *(f"row {n}" for n in range(4))]
    with with_pages(murder.Node(settings=SETTINGS)) as node, \
            browser.Browser() as page:
        node.user(JANE)
        with delete_mail(node, JANE, subjects=subjects) as imap:
            open_admin(page, node, "deleted/" + JANE)
            page.type("[type=search]", "plan")
            page.wait_for("the search", lambda: not any(
                "other" in text for text in page.texts("td")))
            delete_mail(node, JANE, "Later", ["plan C"]).close()
            choose(page, "Restore all")
            answer(page, "bring back 2 ", "Restore")
            assert imap.count() == 2

            page.call("POST", "/refresh", {})
            page.await_text("td", "other")
            click_twice(page, "[aria-label^='Restore: row']")
            page.await_text("#notice", "Restored 1 message")
            page.wait_for("rest", lambda: not page.texts("[aria-busy=true]"))
            assert imap.count() == 3

            open_account(page, node, "deleted")
            page.await_text("#deleted li", "other")
            click_twice(page, "[aria-label^='Restore: row']")
            page.await_text("#deleted [role=status]", "Restored 1 message")
            page.wait_for("rest", lambda: not page.texts("[aria-busy=true]"))
            assert imap.count() == 4
            delete_mail(node, JANE, "Last", ["not shown"]).close()
            page.click("#deleted [aria-label^='Restore all']")
            page.await_text("#deleted [role=status]", "Restored 4 messages")


@test
def aliases_are_not_hidden_or_ended_in_silence() -> None:
    sales, boss, bob = "sales@example.org", "boss@example.org", "bob@other.test"
    with with_pages(murder.Node(settings=SETTINGS)) as node, \
            browser.Browser() as page:
        for user in JANE, boss, bob:
            node.user(user)
        node.ctl("domain", "add", "example.org")
        node.ctl("domain", "grant", "example.org", boss)
        node.ctl("alias", "add", sales, JANE, bob)
        node.ctl("alias", "add", "own@example.org", JANE)
        node.ctl("acl-group", "add", "club@other.test", JANE)
        open_admin(page, node, "users")
        for verb, users in ("Cancel", 4), ("Hide the alias", 5):
            choose(page, "Add user")
            page.type("dialog [name=name]", sales)
            page.type("dialog [name=password]", "a password" + ENTER)
            answer(page, "An alias has this name", verb)
            assert len(node.ctl("user", "list")["users"]) == users
        page.await_text("#view h1", sales)
        go(page, "aliases")
        assert sales in page.await_text("tr", "Hidden by a user")
        assert "hidden by" in node.ctl_text("alias", "list", sales)
        node.ctl("user", "remove", sales, "--yes")
        open_view(page, "users", JANE)
        choose(page, "Rename")
        page.type("dialog [name=to]", sales + ENTER)
        answer(page, "An alias has this name", "Cancel")
        choose(page, "Remove")
        shown = answer(page, "club@other.test", "Cancel")
        assert "own@example.org" in shown and sales not in shown, shown

        choose(page, "Log out")
        page.find("#welcome:not([hidden])")
        log_in(page, boss)
        page.await_text("#view h1", JANE)
        choose(page, "Remove")
        shown = answer(page, "1 outside your domain", "Cancel")
        assert "own@example.org" in shown and "club" not in shown, shown
        go(page, "aliases")
        page.await_text("td", JANE + " and 1 outside your domain")
        open_view(page, "aliases", sales)
        choose(page, "Remove alias")
        assert bob not in answer(page, "1 outside your domain", "Cancel")
        choose(page, "Remove: " + JANE)
        assert "ends" not in answer(page, "1 outside your domain", "Remove")
        assert page.texts("#view li") == ["1 outside your domain"]


@test
def an_administrator_is_asked_before_a_lock_out() -> None:
    with with_pages(murder.Node(settings=SETTINGS)) as node, \
            browser.Browser() as page:
        node.user(JANE)
        node.ctl("user", "set", JANE, "--admin", "--protocols=-account")
        open_admin(page, node, "users/root")
        choose(page, "Remove")
        answer(page, "No other administrator", "Cancel")
        choose(page, "Edit")
        page.click("dialog [value=account]")
        choose(page, "Save")
        answer(page, "No other administrator", "Cancel")
        assert "account" in node.ctl("user", "show", "root")["protocols"]
        node.ctl("user", "set", JANE, "--protocols=all")
        choose(page, "Edit")
        set_value(page, "dialog [name=state]", "disabled")
        choose(page, "Save")
        answer(page, "Another administrator", "Lock me out")
        page.await_text("#welcome [role=alert]", "has ended")


@test
def a_new_password_can_take_the_application_passwords_along() -> None:
    with with_pages(murder.Node(settings=SETTINGS)) as node, \
            browser.Browser() as page:
        def apps() -> int:
            return len(node.ctl("app-password", "list", JANE)["app_passwords"])

        password = PASSWORD % JANE
        node.user(JANE)
        node.ctl("app-password", "add", JANE, "phone")
        open_admin(page, node, "users/" + JANE)
        for left in 1, 0:
            choose(page, "Set password")
            if not left:
                page.click("dialog [name=revoke]")
            page.type("dialog [name=password]", password)
            page.click("dialog .primary")
            page.await_text("#notice", "password is set")
            page.wait_for("rest", lambda: not page.texts("dialog"))
            assert apps() == left

        node.ctl("app-password", "add", JANE, "phone")
        page.open(f"http://127.0.0.1:{node.dav_port}/account#/passwords")
        for left, words in (1, "still have 1 application"), (0, "were revoked"):
            page.type("#welcome [name=user]", JANE)
            page.type("#welcome [name=password]", password + ENTER)
            page.await_text("#apps li", "phone")
            if not left:
                page.click("#password [name=revoke]")
            page.type("#password [name=password]", password)
            password += " anew"
            for name in "new_password", "repeated":
                page.type(f"#password [name={name}]", password)
            choose(page, "Change password")
            page.await_text("#sign-in [role=status]", words)
            assert apps() == left


test.run()
