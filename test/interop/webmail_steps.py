"""What a user does in the site's Roundcube.

`page` is a browser.Browser, and `url` ends in /webmail/. Each step opens its
page anew, and returns when Roundcube has reported the result.
"""

from urllib.parse import quote

from browser import Browser

SAVE = ".formbuttons button.submit"
# Otherwise they vanish after 5 s, which a busy machine may not look within.
KEEP_REPORTS = """addEventListener("DOMContentLoaded", () => {
    if (window.rcmail) rcmail.message_time = 600000; })"""


def choose(page: Browser, selector: str, value: str) -> None:
    """Roundcube draws its own menus over a <select>."""
    page.run("arguments[0].value = arguments[1];"
             "arguments[0].dispatchEvent(new Event('change'))",
             page.find(selector), value)


def value_of(page: Browser, selector: str) -> str:
    return str(page.run("return arguments[0].value", page.find(selector)))


def await_idle(page: Browser) -> None:
    page.wait_for("Roundcube", lambda: page.run(
        "return window.rcmail?.loaded && !rcmail.busy && !$.active"))


def visit(page: Browser, url: str, query: str) -> None:
    page.frame()
    page.open(url + "?" + query)
    await_idle(page)


def report(page: Browser) -> str:
    """The next confirmation or complaint."""
    page.frame()
    return str(page.await_text("#messagestack > :is(.confirmation, .error, "
                               ".warning)"))


def save(page: Browser) -> str:
    page.click(SAVE)
    return report(page)


def expect(text: str, part: str = "uccessfully") -> None:
    assert part in text, text


def try_login(page: Browser, url: str, user: str, password: str) -> bool:
    """Forgets the session that the browser had at this host."""
    page.devtools("Page.addScriptToEvaluateOnNewDocument", source=KEEP_REPORTS)
    page.frame()
    page.open(url)
    page.call("DELETE", "/cookie")
    page.open(url)
    page.type("#rcmloginuser", user)
    page.type("#rcmloginpwd", password)
    page.click("#rcmloginsubmit")
    page.find("#messagelist, #messagestack > .warning")
    return not page.texts("#rcmloginuser")


def login(page: Browser, url: str, user: str, password: str) -> None:
    assert try_login(page, url, user, password), page.texts("#messagestack")


def subjects(page: Browser, url: str, folder: str = "INBOX") -> list[str]:
    visit(page, url, "_task=mail&_mbox=" + quote(folder))
    return list(page.texts("#messagelist td.subject span.subject a"))


def select(page: Browser, url: str, subject: str, folder: str) -> None:
    """Waits for the message to arrive."""
    page.wait_for(subject, lambda: subject in subjects(page, url, folder))
    page.run("rcmail.message_list.select([...document.querySelectorAll("
             "'#messagelist span.subject a')].find(link => link.innerText == "
             "arguments[0]).closest('tr').uid)", subject)


def read(page: Browser, url: str, subject: str, folder: str = "INBOX") -> str:
    """The text of the message."""
    select(page, url, subject, folder)
    uid = page.run("return rcmail.get_single_uid()")
    visit(page, url,
          f"_task=mail&_action=show&_mbox={quote(folder)}&_uid={uid}")
    return str(page.await_text("#messagebody"))


def file_away(page: Browser, url: str, subject: str, button: str) -> None:
    """`button` is junk or archive."""
    select(page, url, subject, "INBOX")
    page.click(f"#toolbar-menu a.{button}:not(.disabled)")
    expect(report(page))


def send(page: Browser, url: str, to: str, subject: str, text: str,
         attachment: str | None = None) -> None:
    """`attachment` is the path of a file."""
    visit(page, url, "_task=mail&_action=compose")
    page.type("#compose_to .recipient-input input", to + ",")
    page.type("#compose-subject", subject)
    page.on_element("#composebody", "value", {"text": text})
    if attachment:
        page.on_element("#uploadformInput", "value", {"text": attachment})
        page.find("#attachment-list li:not(.uploading) a.delete")
        await_idle(page)
    page.click(".formbuttons button.send")
    page.await_text("#messagestack", "sent successfully")
    page.find("#messagelist")  # going there would cancel the next visit


def add_filter(page: Browser, url: str, name: str, subject: str,
               folder: str) -> None:
    visit(page, url, "_task=settings&_action=plugin.managesieve")
    page.click("#toolbar-menu a.create:not(.disabled)")
    page.frame("#filter-box")
    page.type("#_name", name)
    page.type("#rule_target0_list input", subject)
    choose(page, "#action_mailbox0", folder)
    page.click(SAVE)
    page.frame()
    page.await_text("#filterslist", name)


def filters(page: Browser, url: str) -> list[str]:
    visit(page, url, "_task=settings&_action=plugin.managesieve")
    return list(page.texts("#filterslist td"))


def try_change_password(page: Browser, url: str, old: str, new: str) -> str:
    """What Roundcube says to it."""
    visit(page, url, "_task=settings&_action=plugin.password")
    page.type("#curpasswd", old)
    page.type("#newpasswd", new)
    page.type("#confpasswd", new)
    return save(page)


def change_password(page: Browser, url: str, old: str, new: str) -> None:
    expect(try_change_password(page, url, old, new))


def open_first(page: Browser, url: str, action: str, table: str) -> None:
    visit(page, url, "_task=settings&_action=" + action)
    page.click(table + " td")
    page.frame("#preferences-frame")
    page.find(SAVE)
    await_idle(page)


def try_set_signature(page: Browser, url: str, text: str) -> str:
    open_first(page, url, "identities", "#identities-table")
    page.run("arguments[0].value = arguments[1]",
             page.find("#rcmfd_signature"), text)
    return save(page)


def set_signature(page: Browser, url: str, text: str) -> None:
    expect(try_set_signature(page, url, text))


def signature(page: Browser, url: str) -> str:
    """As a new message has it."""
    visit(page, url, "_task=mail&_action=compose")
    return value_of(page, "#composebody").strip().removeprefix("-- \n")


def add_contact(page: Browser, url: str, first_name: str, surname: str,
                address: str) -> None:
    visit(page, url, "_task=addressbook")
    page.click("#toolbar-menu a.create:not(.disabled)")
    page.frame("#contact-frame")
    page.type("[name=_firstname]", first_name)
    page.type("[name=_surname]", surname)
    page.type("[name='_email[]']", address)
    expect(save(page))


def contacts(page: Browser, url: str, search: str = "") -> list[str]:
    visit(page, url, "_task=addressbook")
    if search:
        page.type("#searchform", search + "\n")
        await_idle(page)
    return list(page.texts("#contacts-table td.name"))


def select_contact(page: Browser, url: str, name: str) -> None:
    row = contacts(page, url).index(name) + 1
    page.click(f"#contacts-table tr:nth-child({row}) td.name")
    page.frame("#contact-frame")
    page.find("#contacthead")
    page.frame()


def edit_contact(page: Browser, url: str, name: str) -> None:
    """Opens the form; `save` sends it."""
    select_contact(page, url, name)
    page.run("rcmail.command('edit')")
    page.frame("#contact-frame")
    page.find("[name=_surname]")
    await_idle(page)


def delete_contact(page: Browser, url: str, name: str) -> None:
    select_contact(page, url, name)
    page.click("#toolbar-menu a.delete:not(.disabled)")
    page.click(".ui-dialog button.mainaction")
    expect(report(page))


def suggestion(page: Browser, url: str, typed: str) -> str:
    """The first recipient that a new message offers."""
    visit(page, url, "_task=mail&_action=compose")
    page.type("#compose_to .recipient-input input", typed)
    return str(page.await_text("#rcmKSearchpane li"))
