"""Steps on the web pages, for a browser.Browser. Import browser first."""

from typing import Any

import scrape
from api_client import with_api
from dav_client import listening
from murder import PASSWORD

JANE = "jane@example.org"
ENTER = "\ue007"


def with_pages(node: Any) -> Any:
    return scrape.monitored(with_api(listening(node)))


def log_in(page: Any, user: str) -> None:
    page.type("#welcome [name=user]", user)
    page.type("#welcome [name=password]", PASSWORD % user + ENTER)


def open_account(page: Any, node: Any, view: str) -> None:
    page.open(f"http://127.0.0.1:{node.dav_port}/account#/{view}")
    log_in(page, JANE)
    page.find(f"nav [href='#/{view}'][aria-current=page]")


def open_admin(page: Any, node: Any, view: str) -> None:
    node.ctl("user", "add", "--no-mailbox", "root", stdin=PASSWORD % "root")
    node.ctl("user", "set", "root", "--admin")
    page.open(f"http://127.0.0.1:{node.api_port}/admin#/{view}")
    log_in(page, "root")
    page.find("#view h1")


def go(page: Any, view: str) -> None:
    page.click(f"nav [href='#/{view}']")
    page.find(f"nav [href='#/{view}'][aria-current=page]")


def choose(page: Any, label: str) -> None:
    page.wait_for(label, lambda: page.run(
        "const found = [...document.querySelectorAll('button')].findLast(one =>"
        "one.offsetParent && (one.ariaLabel ?? one.textContent) === "
        "arguments[0]); found?.click(); return Boolean(found)", label))


def set_value(page: Any, selector: str, value: object) -> None:
    page.run("document.querySelector(arguments[0]).value = arguments[1]",
             selector, str(value))


def answer(page: Any, shown: str, verb: str) -> str:
    """Returns the text of the dialog that has `shown`."""
    text = str(page.await_text("dialog", shown))
    page.wait_for("one dialog", lambda: len(page.texts("dialog")) == 1)
    choose(page, verb)
    page.wait_for("the dialog to close", lambda: not page.texts("dialog"))
    return text
