#!/usr/bin/env python3
"""Two-factor login on the account page and the administrator's, in Chromium.

$MURDER_SCREENSHOTS names a folder for pictures of what the test sees.
"""

import base64
import os
import subprocess
import tempfile
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

import browser
from account_client import SETTINGS, Page
from api_client import with_api
from authenticator import Authenticator, enrol
from dav_client import listening
from interop import murder
from ldap_cases import LOGIN, WRONG, login
from murder import PASSWORD

test = murder.Tests()

JANE = "jane@example.org"
ENTER = "\ue007"


def choose(page: Any, label: str) -> None:
    page.wait_for(label, lambda: page.run(
        "const found = [...document.querySelectorAll('a, button')].findLast("
        "one => one.offsetParent && one.textContent === arguments[0]);"
        "found?.click(); return Boolean(found)", label))


def look(page: Any, name: str) -> None:
    """Checks the layout on a phone and on a desktop."""
    folder = os.environ.get("MURDER_SCREENSHOTS")
    for width, dark in (360, True), (1200, False):
        page.emulate(width, 800, dark, phone=width < 500)
        assert page.run("document.activeElement.scrollIntoView();"
                        "scrollBy(0, -90);"
                        "return document.documentElement.scrollWidth") == width
        if folder:
            page.screenshot(f"{folder}/two-factor-{name}-{width}.png")


def scan(page: Any) -> str:
    """What a phone reads from the QR code."""
    page.find("canvas")
    url = page.run("return document.querySelector('canvas').toDataURL()")
    with tempfile.NamedTemporaryFile(suffix=".png") as picture:
        picture.write(base64.b64decode(url.split(",")[1]))
        picture.flush()
        return subprocess.run(
            ["zbarimg", "--quiet", "--raw", "--nodbus", picture.name],
            check=True, capture_output=True, text=True).stdout.strip()


def turn_on(page: Any, name: str, within: str, user: str) -> Authenticator:
    choose(page, "Set up two-factor login")
    page.type(f"{within} [name=password]", "wrong" + ENTER)
    page.await_text(f"{within} [role=alert]", "password is wrong")
    page.type(f"{within} [name=password]", PASSWORD % user + ENTER)
    uri = urlsplit(scan(page))
    assert (uri.scheme, uri.netloc) == ("otpauth", "totp"), uri
    assert unquote(uri.path).endswith(":" + user), uri
    app = Authenticator(parse_qs(uri.query)["secret"][0])
    assert page.texts(f"{within} code")[0].replace(" ", "") == app.secret
    assert page.run("return document.querySelector('[href^=otpauth]').href"
                    ) == uri.geturl()
    look(page, name + "-scan")
    page.type(f"{within} [name=code]", app.code() + ENTER)
    page.find(".recovery-codes")
    app.recovery = page.texts(".recovery-codes code")
    assert len(set(app.recovery)) == 10
    look(page, name + "-codes")
    choose(page, "I have saved them")
    page.await_text(within, "10 recovery codes left")
    assert not page.texts(".recovery-codes, canvas")
    return app


def log_in(page: Any, user: str) -> None:
    page.type("#welcome [name=user]", user)
    page.type("#welcome [name=password]", PASSWORD % user + ENTER)


def log_in_with_code(page: Any, name: str, user: str,
                     app: Authenticator) -> None:
    log_in(page, user)
    page.type("#welcome [name=code]", app.wrong_code() + ENTER)
    page.await_text("#welcome", "The code is wrong")
    look(page, name + "-login")
    page.type("#welcome [name=code]", app.code() + ENTER)
    page.wait_for("the login", lambda: page.run(
        "const welcome = document.querySelector('#welcome');"
        "return welcome.hidden && !welcome.querySelector('[name=code]') &&"
        "!welcome.querySelector('[name=password]').value"))


def renew_and_turn_off(page: Any, within: str, user: str, code: str) -> None:
    def confirm(label: str, typed: str) -> None:
        page.await_text(within, "recovery codes left")
        page.run("[...document.querySelectorAll(arguments[0] + ' button')]"
                 ".find(one => one.textContent === arguments[1]).click()",
                 within, label)
        page.type(f"{within} [name=password]", PASSWORD % user)
        page.type(f"{within} [name=code]", typed + ENTER)

    confirm("New recovery codes", code)
    page.find(".recovery-codes")
    code = page.texts(".recovery-codes code")[0]
    choose(page, "I have saved them")
    confirm("Turn off", code)
    page.await_text(within, "Two-factor login is off")


@test
def a_user_turns_it_on_and_off() -> None:
    with (listening(murder.Node(settings=SETTINGS, login=LOGIN)) as node,
          browser.Browser() as page):
        node.user(JANE)
        page.open(f"https://127.0.0.1:{node.davs_port}/account#/passwords")
        log_in(page, JANE)
        app = turn_on(page, "account", "#two-factor", JANE)
        assert login(node, JANE) == WRONG
        choose(page, "Sign out")
        log_in_with_code(page, "account", JANE, app)
        renew_and_turn_off(page, "#two-factor", JANE, app.recovery[0])
        assert login(node, JANE) == "OK"


@test
def an_administrator_without_a_mailbox_uses_it_and_resets_a_user() -> None:
    node = with_api(listening(murder.Node(settings=SETTINGS, login=LOGIN)))
    with node, browser.Browser() as page:
        node.ctl("user", "add", "--no-mailbox", "root", stdin=PASSWORD % "root")
        node.ctl("user", "set", "root", "--admin")
        node.user(JANE)
        enrol(Page(node, JANE))
        url = f"https://127.0.0.1:{node.apis_port}/admin"
        page.open(url)
        log_in(page, "root")
        choose(page, "Two-factor login")
        app = turn_on(page, "admin", "#view", "root")
        choose(page, "Log out")
        log_in_with_code(page, "admin", "root", app)
        renew_and_turn_off(page, "#view", "root", app.recovery[0])

        page.open(f"{url}#/users/{JANE}")
        page.await_text("#view h1", JANE)
        look(page, "admin-user")
        choose(page, "Reset")
        page.await_text("dialog[open]", "turn off the two-factor login of")
        assert login(node, JANE) == WRONG
        page.click("dialog .primary")
        page.await_text("#notice", "Two-factor login is off for " + JANE)
        assert login(node, JANE) == "OK"


test.run()
