#!/usr/bin/env python3
"""What JMAP does for large accounts, with thresholds that make all large."""

import itertools
import random

import jmap_client
import murder
from imap_client import Imap, literal
from jmap_site import User, letter, refused, same

test = murder.Tests()
NEWEST_FIRST = [{"property": "receivedAt", "isAscending": False}]
NO_UPKEEP = ",emails_upkeep_ms=3600000"
ORDERS = ("subject", "from", "size", "sentAt", "receivedAt")


def site(tune):
    return jmap_client.enable(murder.Node(env={"MURDER_TUNE": tune}))


def add(imap, number, folder="INBOX", flags=""):
    """Three messages make a thread."""
    topic = number // 3
    imap.ok(f'APPEND {folder} ({flags}) "01-Nov-2026 12:{number // 60:02}:'
            f'{number % 60:02} +0000" '.encode() + literal(letter(
                f"topic {topic * 7 % 10}-{topic}",
                f"From: s{number * 5 % 7}@example.org\n"
                f"Date: {number * 11 % 28 + 1} Oct 2026 12:00 +0000\n"
                f"References: <t{topic}@example.org>\n",
                f"{number} " + "x" * (number * 13 % 17))))


def queries(inbox):
    filters = ({}, {"inMailbox": inbox}, {"hasKeyword": "work"},
               {"inMailbox": inbox, "notKeyword": "$seen"},
               {"someInThreadHaveKeyword": "work"})
    for at, (filter, order) in enumerate(itertools.product(filters, ORDERS)):
        yield {"filter": filter, "calculateTotal": True, "position": at % 3,
               "limit": 7, "collapseThreads": at % 2 == 1,
               "sort": [{"property": order, "isAscending": at % 4 < 2}]}


def check_tables(john):
    """A condition on a header, though always true, makes the query scan."""
    for query in queries(john.mailbox("inbox")):
        got = john.call("Email/query", **query)
        query["filter"] = {**query["filter"], "header": ["Subject"]}
        wanted = john.call("Email/query", **query)
        same((got["ids"], got["total"], query),
             (wanted["ids"], wanted["total"], query))


@test
def tables_follow_changes_and_answer_as_a_scan():
    if not murder.has_faults():
        return
    chance = random.Random(1)
    with site("jmap_shelved=1") as node, User(node, "john") as john:
        imap = Imap(node.imap_port, "john", mailbox="INBOX")
        imap.ok("CREATE Work")
        numbers = chance.sample(range(90), 90)
        for turn in range(3):
            for _ in range(5 if turn else 40):
                add(imap, numbers.pop(),
                    chance.choice(("INBOX",) * 3 + ("Work",)),
                    chance.choice(("", r"\Seen", "work")))
            imap.ok("NOOP")
            for command in ("STORE %d +FLAGS (work)", "STORE %d FLAGS ()",
                            r"STORE %d +FLAGS (\Deleted)", "COPY %d Work",
                            "MOVE %d Work"):
                imap.ok(command % chance.randint(1, 15))
            check_tables(john)


def screen(client, inbox, limit):
    query, emails = (answer for _, answer, _ in client.request([
        ["Email/query", {"accountId": client.account, "sort": NEWEST_FIRST,
                         "filter": {"inMailbox": inbox}, "limit": limit}, "0"],
        ["Email/get", {"accountId": client.account, "properties": ["subject"],
                       "#ids": {"resultOf": "0", "name": "Email/query",
                                "path": "/ids"}}, "1"]])["methodResponses"])
    return query, emails


@test
def the_first_screen_does_not_wait_for_the_index():
    if not murder.has_faults():
        return
    with site("jmap_early=10" + NO_UPKEEP) as node, User(node, "john") as john:
        imap = Imap(node.imap_port, "john")
        for number in range(230):
            add(imap, number, flags=r"\Seen" * (number < 200))
        boxes = john.call("Mailbox/get")
        inbox, = (box for box in boxes["list"] if box["role"] == "inbox")
        same((inbox["totalEmails"], inbox["unreadEmails"]), (230, 30))
        early, emails = screen(john, inbox["id"], 20)
        assert not early["canCalculateChanges"] and len(emails["list"]) == 20
        same(len(john.query()), 230)
        late, complete = screen(john, inbox["id"], 20)
        assert late["canCalculateChanges"]
        same((early["ids"], emails["list"]), (late["ids"], complete["list"]))
        for kind, state in (("Email", emails["state"]),
                            ("Mailbox", boxes["state"])):
            with refused("cannotCalculateChanges"):
                john.call(kind + "/changes", sinceState=state)
        same(john.get("Mailbox", inbox["id"])["totalThreads"], 77)
        node.verify()


@test
def ids_from_another_call_wait_for_the_index():
    if not murder.has_faults():
        return
    with site("jmap_early=2" + NO_UPKEEP) as node, User(node, "john") as john:
        ids = [john.append(folder, letter(folder))
               for folder in ("INBOX", "Old", "Older")]
        query, _, emails = (response[1] for response in john.request([
            ["Email/query", {
                "accountId": john.account, "sort": NEWEST_FIRST, "limit": 5,
                "filter": {"inMailbox": john.mailbox("inbox")}}, "0"],
            ["Core/echo", {"accountId": john.account, "ids": ids}, "1"],
            ["Email/get", {"accountId": john.account, "#ids": {
                "resultOf": "1", "name": "Core/echo", "path": "/ids"}}, "2"]
        ])["methodResponses"])
        assert not query["canCalculateChanges"]
        same(emails["notFound"], [])


@test
def a_reader_sees_early_only_what_it_may_read():
    if not murder.has_faults():
        return
    with site("jmap_early=10" + NO_UPKEEP) as node, User(node, "jane") as jane:
        node.user("john")
        imap = Imap(node.imap_port, "john")
        imap.ok("CREATE Listed")
        for number in range(24):
            add(imap, number, "Listed" if number % 2 else "INBOX")
        imap.ok("SETACL INBOX jane lrs")
        imap.ok("SETACL Listed jane l")
        jane.at, = jane.accounts().values()
        boxes = {box["name"].upper(): box
                 for box in jane.call("Mailbox/get")["list"]}
        same({name: box["totalEmails"] for name, box in boxes.items()},
             {"INBOX": 12, "LISTED": 0})
        for name, count in ("INBOX", 12), ("LISTED", 0):
            same(len(screen(jane, boxes[name]["id"], 20)[1]["list"]), count)


test.run()
