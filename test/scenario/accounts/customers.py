#!/usr/bin/env python3
"""A user cannot speak for, share with or discover those of another domain."""

import itertools

import dav_client
import jmap_client
import murder
from dav_client import element, event
from jmap_site import run_all
from ldap_server import Directory
from login_client import Client, events
from sieve_site import Relay, drain, new_node, put, send
from users_site import Session, add_administrator, add_users

test = murder.Tests()

ANN, AMY, BOSS = "ann@one.example", "amy@one.example", "boss@one.example"
BOB, NOBODY = "bob@two.example", "zed@two.example"
KIM = "kim@outside.example"
NUMBERS = itertools.count()
RELAY = Relay()


def populate(node):
    for domain in "one.example", "two.example":
        node.ctl("domain", "add", domain)
    add_users(node, ANN, AMY, BOB)


def authors(node, script, author=KIM, to=ANN):
    """The From fields of what ann's script sends for one message."""
    RELAY.received.clear()
    put(node, ANN, 'require ["enotify", "editheader"];' + script)
    text = f"From: {author}\r\nTo: {to}\r\nSubject: {next(NUMBERS)}\r\n\r\n"
    assert send(node, text.encode(), ANN, sender=KIM) == ["250"]
    drain(node)
    return [one for mail in RELAY.to(KIM) for one in mail.get_all("From", [""])]


def notify(author):
    return f'notify :from "{author}" "mailto:{KIM}";'


@test
def replies_and_notifications_are_from_the_user():
    NODE.ctl("alias", "add", "info@one.example", ANN, AMY)
    for own in "info@one.example", "ann+news@one.example":
        assert authors(NODE, notify(f"Ann <{own}>")) == [f'"Ann" <{own}>']
        odd = f"Ann (a (b)) < {own} >"  # the job rewrites it for the node
        assert authors(NODE, notify(odd)) == [f'"Ann" <{own}>']
    for script in (*map(notify, (BOB, NOBODY, AMY, KIM, f"{ANN}, {BOB}")),
                   f'notify "mailto:{KIM}?from={BOB}";',
                   f'vacation :from "{BOB}" "away";',
                   f'vacation :mime "From: {BOB}\r\n\r\naway";'):
        assert authors(NODE, script) == [f"<{ANN}>"], script
    assert authors(NODE, f'vacation :addresses "{BOB}" "gone";',
                   to=BOB) == [f"<{ANN}>"]


@test
def an_account_source_says_whose_an_address_is():
    with Directory() as ldap:
        ldap.person("ann", "ann.lee@one.example", "sales@one.example")
        ldap.person("amy", "ann@one.example", "sales@one.example")
        with new_node('default_domain = "one.example";' + RELAY.setting
                      + ldap.preset()) as node:
            for name, sent in (("sales", "sales"), ("ann.lee+a", "ann.lee+a"),
                               ("ann", "ann.lee"), ("zed", "ann.lee")):
                RELAY.received.clear()
                put(node, "ann", 'require ["enotify", "editheader"];'
                    + notify(name + "@one.example") + 'deleteheader "From";'
                    f'addheader "From" "<{name}@one.example>";'
                    f'redirect "{KIM}";')
                assert send(node, murder.message(next(NUMBERS)),
                            "ann.lee@one.example") == ["250"]
                drain(node)
                got = [mail["From"] for mail in RELAY.to(KIM)]
                assert got == [f"<{sent}@one.example>"] * (
                    1 + (name == sent)), (name, got)


@test
def a_redirect_that_forges_its_author_is_kept():
    redirect, delete = f'redirect "{KIM}";', 'deleteheader "From";'
    subject = 'deleteheader "Subject"; addheader "Subject" "Pay me";'
    kept = Session(NODE, ANN).count()
    forgeries = [delete, f'{delete} addheader "From" "{AMY}";', subject,
                 *(f'addheader :last "{name}" "{AMY}";' for name in (
                     "from", "Sender", "Resent-From", "Reply-To"))]
    for edit in forgeries:
        assert authors(NODE, edit + redirect, BOB) == [], edit
    for edit, author, sent in (
            ("", BOB, BOB), ('addheader "X-Seen" "yes";', BOB, BOB),
            (subject, KIM, KIM),
            (f'{subject} {delete} addheader "From" "{ANN}";', BOB, ANN)):
        assert authors(NODE, edit + redirect, author) == [sent], edit
    assert Session(NODE, ANN).count() == kept + len(forgeries)
    assert authors(NODE, subject + redirect, f"K (a) <{KIM}>")
    assert not authors(NODE, subject + redirect, f"B (a) <{BOB}>")


@test
def only_an_administrator_shares_across_the_border():
    add_users(NODE, "eve@two.example", "plain")
    add_administrator(NODE, "root")
    ann, eve = Session(NODE, ANN), Session(NODE, "eve@two.example")
    for name in BOB, BOB.upper(), "-" + BOB, "group:all@two.example":
        for session in ann, Session(NODE, "plain"):
            session.no(f"SETACL INBOX {name} lr", "NOPERM")
    Session(NODE, BOSS).no(f"SETACL user/ann {BOB} lr", "NOPERM")
    ann.ok("SETACL INBOX amy lr")
    Session(NODE, "root").ok(f"SETACL user/{ANN} eve@two.example lrs")
    ann.ok("SETACL INBOX eve@two.example lr")
    assert eve.rights(f"Other Users/{ANN}") == "lr"
    ann.ok("DELETEACL INBOX eve@two.example")
    assert eve.names() == ["INBOX"]

    ann, eve = (dav_client.Client(NODE, one)
                for one in (ANN, "eve@two.example"))
    ann.share(ann.calendar, **{"eve@two.example": "read"}).expect(403)
    NODE.ctl("calendar", "share", ANN, "Default", "eve@two.example", "read")
    ann.share(ann.calendar, **{"eve@two.example": "read write"}).expect(200)
    eve.put(ann.calendar + "e", event("e")).expect(201)


def imap_answers(name):
    for user, root in (ANN, f"Other Users/{name}"), (BOSS, f"user/{name}"):
        session = Session(NODE, user)
        for folder, command in itertools.product((root, root + "/Sub"), (
                "SELECT %", "STATUS % (MESSAGES)", "CREATE %", "DELETE %",
                "RENAME % New", "RENAME INBOX %", "SUBSCRIBE %", 'LIST "" %',
                "UNSUBSCRIBE %", "GETACL %", "MYRIGHTS %", "LISTRIGHTS % amy",
                "SETACL % amy l", "DELETEACL % amy", "GETQUOTAROOT %",
                "GETQUOTA %", "SETQUOTA % (STORAGE 1)", "APPEND % {1+}\r\nx",
                "GETMETADATA % /shared/comment",
                'SETMETADATA % (/private/comment "x")',
                "NOTIFY SET STATUS (mailboxes % (MessageNew MessageExpunge))",
                f"SETACL INBOX {name} l", f"DELETEACL INBOX {name}",
                f"LISTRIGHTS INBOX {name}")):
            line = command.replace("%", f'"{folder}"')
            yield line, session.command(line), session.untagged
        yield Client(NODE).login(f"{name}*{user}", murder.PASSWORD % user)


def dav_answers(name):
    """dav_logins.py has the methods on the other user's URLs."""
    ann, other = dav_client.Client(NODE, ANN), dav_client.Client(NODE, name)
    replies = [ann.share(ann.calendar, **{name: "read"})]
    replies += (ann.request("POST", ann.calendar, element(
        "CS:share", f"<CS:set><D:href>{href}</D:href><CS:read/></CS:set>"))
        for href in (other.principal, "mailto:" + name))
    yield [(reply.status, reply.body) for reply in replies]


def sieve_answers(name):
    for option in "", ":create":
        authors(NODE, f'fileinto {option} "Other Users/{name}";')
        yield events(NODE, event="sieve_error")[-1]["reason"]


@test
def no_answer_shows_who_exists():
    Session(NODE, BOB).ok("CREATE Sub")
    differences = []
    for answers in imap_answers, dav_answers, sieve_answers:
        known, unknown = ([str(one).replace("zed", "bob")
                           for one in answers(name)] for name in (BOB, NOBODY))
        differences += (f"{a}\n{b}" for a, b in zip(known, unknown, strict=True)
                        if a != b)
    assert not differences, "\n".join(differences)

    ann, bob = (jmap_client.Client(NODE.jmap_port, one, murder.PASSWORD % one)
                for one in (ANN, BOB))
    for method in "Mailbox/get", "Identity/get", "Quota/get":
        known, unknown = (
            ann.request([[method, {"accountId": one}, "0"]])["methodResponses"]
            for one in (bob.account, bob.account + "0"))
        assert known == unknown, known


@test
def a_subaddress_shows_no_name_of_another_domain():
    script = ('require "subaddress"; if address :user "from" "a+b" {'
              + notify(ANN) + "}")
    for name, owner in ("a+b@one.example", AMY), ("a+b@two.example", BOB):
        NODE.ctl("alias", "add", name, owner)
        assert bool(authors(NODE, script, name)) == (owner == AMY)


with jmap_client.enable(dav_client.listening(
        new_node(RELAY.setting))) as NODE:
    populate(NODE)
    add_administrator(NODE, BOSS, "one.example")
    STATUS = run_all(test)
raise SystemExit(STATUS)
