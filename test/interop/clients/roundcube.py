#!/usr/bin/env python3
"""The Roundcube of deploy/site/webmail in a browser, at two machines."""

import contextlib
import email
import json
import os
import signal
import sys
import tempfile
from pathlib import Path

import browser
import interop
import postfix_server
import webmail_site
import webmail_steps as steps
from interop import murder
from murder import ok

import dav_client  # of the scenarios
from polling import until

test = murder.Tests()

NEW_PASSWORD = "ein neues Paßwort"
ENTRIES = "/private/vendor/murder/webmail/"

# Roundcube's own editor would lose or change most of these.
CARD = """BEGIN:VCARD
VERSION:4.0
UID:ann
FN:Ann Smith
N:Smith;Ann;;;
ORG:Acme\\, Inc.;Sales;North
BDAY:--0412
item1.EMAIL;PREF=1:ann@example.net
item1.X-ABLabel:Club
EMAIL;TYPE=work;X-SEEN="a:b":ann@acme.example
TEL;VALUE=uri;TYPE="voice,cell":tel:+1-555-0100
ADR;TYPE=home:Box 7;;1 Main St\\nRear;Town;;12345;
NOTE:First <b>note</b>\\nin two lines
NOTE:Second note
CATEGORIES:friends,golf
X-SHOE-SIZE;UNIT=eu:39
END:VCARD
""".replace("\n", "\r\n")


def new_user(name, *webmails):
    one.node.user(name)
    for webmail in webmails:
        steps.login(page, webmail.url, name, murder.PASSWORD % name)


def deliver(user, subject, header=""):
    with postfix.smtp() as smtp:
        smtp.sendmail(
            "john@example.org", user + "@example.org",
            f"From: john@example.org\r\nTo: {user}@example.org\r\n"
            f"Message-ID: <{subject.replace(' ', '')}@example.org>\r\n"
            f"Subject: {subject}\r\n{header}\r\nHello\r\n")


def page_size(webmail, new=None):
    steps.visit(page, webmail.url,
                "_task=settings&_action=edit-prefs&_section=mailbox")
    if new:
        page.type("#rcmfd_mail_pagesize", new)
        steps.expect(steps.save(page))
    return steps.value_of(page, "#rcmfd_mail_pagesize")


def listed(webmail, what):
    steps.visit(page, webmail.url, "_task=settings&_action=" + what)
    return page.texts(f"#{what}-table td")


def create(webmail, what, **fields):
    listed(webmail, what)
    page.click("#toolbar-menu a.create:not(.disabled)")
    page.frame("#preferences-frame")
    for name, text in fields.items():
        page.type(f"[name=_{name}]", text)
    if what == "identities":
        page.run("document.querySelector('[name=_standard]').checked = true")
    steps.expect(steps.save(page))


@test
def mail_is_sent_read_and_filed():
    new_user("jane", one)
    new_user("mike", two)
    steps.send(page, one.url, "mike@example.org", "Grüße", "Lunch at noon?")
    assert "Lunch at noon?" in steps.read(page, two.url, "Grüße")
    assert steps.subjects(page, one.url, "Sent") == ["Grüße"]
    deliver("mike", "Pills")
    steps.file_away(page, two.url, "Pills", "junk")
    steps.file_away(page, two.url, "Grüße", "archive")
    assert steps.subjects(page, two.url, "Junk") == ["Pills"]
    assert steps.subjects(page, two.url, "Archive") == ["Grüße"]
    folders = b" ".join(ok(one.node.imap("mike").list()))
    assert b"\\Junk" in folders and b"\\Archive" in folders, folders
    assert not [error for error in page.errors() if "/webmail/" in error]


@test
def threads():
    new_user("tina", one)
    deliver("tina", "Lunch")
    deliver("tina", "Re: Lunch", "References: <Lunch@example.org>\r\n")
    until(lambda: len(steps.subjects(page, one.url)) == 2, "both messages")
    page.run("rcmail.set_list_options([], undefined, undefined, 1)")
    page.wait_for("a thread", lambda: page.run(
        "return Object.values(rcmail.env.messages).some(row => row.depth)"))


@test
def an_attachment_fills_the_limit():
    new_user("lars", one)
    content = os.urandom(43_000_000)  # 58.8 MB in base64
    with tempfile.NamedTemporaryFile(suffix=".bin") as file:
        file.write(content)
        file.flush()
        steps.send(page, one.url, "lars@example.org", "Big", "Here", file.name)
    (_, text), = until(lambda: interop.messages(one.node, "lars", "INBOX"),
                       "the delivery", interval=1)
    attached = email.message_from_bytes(text).get_payload(1)
    assert attached.get_payload(decode=True) == content
    size = page.run(
        "return fetch('?_task=mail&_action=get&_mbox=INBOX&_uid=1&_part=2"
        "&_download=1&_token=' + rcmail.env.request_token)"
        ".then(answer => answer.blob()).then(blob => blob.size)")
    assert size == len(content), size


@test
def a_filter_and_the_vacation_reply_both_act():
    new_user("john")
    new_user("fred", one, two)
    one.node.ctl("vacation", "set", "fred", "Back on Monday", "--subject=Away")
    steps.add_filter(page, one.url, "Rechnungen für mich", "Invoice", "Archive")
    assert steps.filters(page, two.url) == ["Rechnungen für mich"]
    deliver("fred", "Invoice 42")
    assert "Hello" in steps.read(page, two.url, "Invoice 42", "Archive")
    (_, reply), = until(lambda: interop.messages(one.node, "john", "INBOX"),
                        "the reply")
    assert b"Subject: Away" in reply and b"Back on Monday" in reply
    steps.visit(page, two.url, "_task=settings")
    assert page.texts("#settings-menu .vacation a") == ["Account and vacation"]
    page.click("#settings-menu .vacation a")
    page.wait_for("the account page", lambda: page.run(
        "return location.pathname == '/account'"))


@test
def the_password_changes_and_the_session_goes_on():
    new_user("paul", one, two)
    old = murder.PASSWORD % "paul"
    deliver("paul", "Before")
    for current, new, complaint in (("wrong", NEW_PASSWORD, "incorrect"),
                                    (old, "short", "at least 10 characters")):
        steps.expect(steps.try_change_password(page, one.url, current, new),
                     complaint)
    steps.change_password(page, one.url, old, NEW_PASSWORD)
    assert "Hello" in steps.read(page, one.url, "Before")
    steps.add_contact(page, one.url, "Bob", "Brown", "bob@example.net")
    steps.send(page, one.url, "paul@example.org", "After", "Still here")
    page.open(two.url + "?_task=settings")
    page.find("#rcmloginuser")
    assert not steps.try_login(page, two.url, "paul", old)
    steps.login(page, two.url, "paul", NEW_PASSWORD)


@test
def an_application_password_does_not_change_the_real_one():
    new_user("anna")
    secret = one.node.ctl("app-password", "add", "anna", "webmail")["password"]
    steps.login(page, one.url, "anna", secret)
    steps.expect(steps.try_change_password(page, one.url, secret, NEW_PASSWORD),
                 "https://mail.example.org/account")
    steps.add_contact(page, one.url, "Bob", "Brown", "bob@example.net")
    one.node.imap("anna").logout()


@test
def settings_are_the_same_at_both_machines():
    new_user("sara", one)
    steps.login(page, two.url, "SARA@Example.org", murder.PASSWORD % "sara")
    steps.set_signature(page, one.url, "Grüße\n\"Sara\" \\o/")
    assert steps.signature(page, two.url) == "Grüße\n\"Sara\" \\o/"
    steps.expect(steps.try_set_signature(page, two.url, "x" * 40000),
                 "too large")
    assert steps.signature(page, two.url).startswith("Grüße")
    page_size(one, "17")
    assert page_size(two) == "17"
    create(two, "responses", name="Thanks", text="Thank you")
    assert listed(one, "responses") == ["Thanks"]
    create(two, "identities", name="Sales", email="sales@example.org",
           signature="The team")
    assert steps.signature(page, one.url) == "The team"
    steps.open_first(page, one.url, "identities", "#identities-table")
    page.frame()
    page.click("#toolbar-menu a.delete:not(.disabled)")
    page.click(".ui-dialog button.mainaction")
    steps.expect(steps.report(page))
    assert listed(two, "identities") == ["<sara@example.org>"]

    one.node.ctl("user", "rename", "sara", "sally")
    steps.login(page, one.url, "sally", murder.PASSWORD % "sara")
    assert page_size(one) == "17"


@test
def metadata_cannot_change_the_settings_of_the_site():
    new_user("eric")
    imap = one.node.imap("eric")
    for name, value in (
            ("preferences", {"product_name": "Mine", "mail_pagesize": 9,
                             "language": "../x"}),
            ("identity-1", {"email": "eric@example.org", "user_id": 1,
                            "name": ["x"]}),
            ("response-x", 5)):
        ok(imap.xatom("SETMETADATA", '""', "(%s%s %s)" % (
            ENTRIES, name, json.dumps(json.dumps(value)))))
    steps.login(page, one.url, "eric", murder.PASSWORD % "eric")
    assert page_size(one) == "9"
    assert page.run("return document.title").startswith("Roundcube")
    assert listed(one, "identities") == ["<eric@example.org>"]


@test
def contacts_are_those_of_carddav():
    new_user("carl", one, two)
    dav = dav_client.Client(one.node, "carl")
    path = dav.addressbook + "ann%20s.vcf"
    dav.request("PUT", path, CARD.encode(),
                Content_Type="text/vcard").expect(201)
    steps.add_contact(page, one.url, "Jörg", "Brown", "joerg@example.net")
    assert steps.contacts(page, two.url) == ["Jörg Brown", "Ann Smith"]
    assert steps.contacts(page, two.url, "jörg") == ["Jörg Brown"]
    assert "joerg@example.net" in steps.suggestion(page, two.url, "bro")

    steps.edit_contact(page, two.url, "Ann Smith")
    page.type("[name=_firstname]", "Anne; Marie")
    page.type("[value='ann@acme.example']", "anne@acme.example")
    steps.expect(steps.save(page))
    card = dav.request("GET", path).expect(200).body.decode()
    assert card == CARD.replace(";Ann;", ";Anne\\; Marie;").replace(
        "ann@acme", "anne@acme"), card

    steps.edit_contact(page, two.url, "Ann Smith")
    dav.request("PUT", path, CARD.encode(),
                Content_Type="text/vcard").expect(204)
    steps.expect(steps.save(page), "changed elsewhere")
    steps.delete_contact(page, one.url, "Ann Smith")
    dav.request("GET", path).expect(404)
    assert steps.contacts(page, two.url) == ["Jörg Brown"]

    dav.request("DELETE", dav.addressbook).expect(204)
    assert steps.contacts(page, two.url) == []
    steps.add_contact(page, one.url, "Bob", "Brown", "bob@example.net")
    assert steps.contacts(page, two.url) == ["Bob Brown"]


@test
def a_long_address_book_and_a_sender():
    new_user("lena", one)
    with tempfile.NamedTemporaryFile(suffix=".vcf") as file:
        for number in range(450):
            file.write(dav_client.card(number, "Person %03d" % number))
        file.flush()
        one.node.ctl("import", "--user", "lena", file.name)
    deliver("lena", "Hi")
    steps.read(page, one.url, "Hi")
    page.run("rcmail.command('add-contact', 'john@example.org')")
    steps.expect(steps.report(page))
    steps.contacts(page, one.url)
    page.await_text(".pagenav-text", "of 451")


@test
def nothing_seems_saved_while_murder_is_away():
    new_user("dora", one)
    steps.set_signature(page, one.url, "Dora")
    socket = one.folder / "run/site/webmail-imap/imap"
    away = socket.rename(socket.with_name("away"))
    try:
        steps.expect(steps.try_set_signature(page, one.url, "Lost"), "error")
    finally:
        away.rename(socket)
    assert steps.signature(page, one.url) == "Dora"


@test
def the_next_user_of_a_name_inherits_nothing():
    new_user("nina", one, two)
    steps.set_signature(page, one.url, "The first Nina")
    steps.add_contact(page, one.url, "Bob", "Brown", "bob@example.net")
    page_size(one, "17")
    one.node.ctl("user", "remove", "nina")
    one.node.ctl("user", "add", "nina", stdin=NEW_PASSWORD + "\n")
    steps.login(page, one.url, "nina", NEW_PASSWORD)
    assert steps.signature(page, one.url) == ""
    assert steps.contacts(page, one.url) == []
    assert page_size(one) == "50"
    page.open(two.url + "?_task=settings&_action=identities")
    page.find("#rcmloginuser")


@test
def guesses_are_throttled_by_the_address_of_the_browser():
    new_user("gina")

    def throttled():
        assert not steps.try_login(page, one.url, "gina", os.urandom(8).hex())
        return [line for line in one.node.log_text().splitlines()
                if "throttl" in line]

    lines = until(throttled, "the throttle")
    assert all("ip=" + one.client in line for line in lines), lines
    steps.login(page, two.url, "gina", murder.PASSWORD % "gina")
    assert "ip=" + two.client in two.node.log_text()
    assert "throttl" not in two.node.log_text()


@test
def only_public_files_are_served():
    for path in ("skins/elastic/styles/styles.min.css", "program/js/app.min.js",
                 "program/js/jquery.min.js", "skins/elastic/watermark.html"):
        assert one.get(path) == 200, path
    for path in ("config/config.inc.php", "plugins/murder/murder.php",
                 "plugins/password/config.inc.php", "installer/", "logs/",
                 "SQL/sqlite.initial.sql", "skins/elastic/meta.json", "skins/",
                 "skins/elastic/templates/login.html", ".htaccess"):
        assert one.get(path) == 404, path


def descendants(pid):
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return [found for child in children
            for found in (int(child), *descendants(child))]


def runs(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    return False


@test
def all_processes_end_together():
    new_user("otto", two)
    steps.set_signature(page, two.url, "Otto")
    for victim, status in ((None, 0), (0, 1), (-2, 1)):
        run = two.processes.pop()
        others = descendants(run.pid)
        if victim is None:
            run.terminate()
        else:  # the master of PHP, or that of NGINX
            os.kill(others[victim], signal.SIGKILL)
        assert run.wait(postfix_server.WAIT_S) == status
        until(lambda pids=others: not any(map(runs, pids)), "the workers' end")
        two.start()
    steps.login(page, two.url, "otto", murder.PASSWORD % "otto")
    assert steps.signature(page, two.url) == "Otto"


if reason := webmail_site.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
with webmail_site.site() as (one, two, postfix), browser.Browser() as page:
    failed = dav_client.run_all(test)
    logs = one.log() + two.log()
    if failed:
        sys.stderr.write(logs[-4000:])
    assert "murder-site/webmail/plugin" not in logs, logs  # a warning of PHP
sys.exit(failed)
