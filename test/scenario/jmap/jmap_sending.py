#!/usr/bin/env python3
"""Submissions, identities and the vacation reply of JMAP, with a relay."""

from concurrent.futures import ThreadPoolExecutor

import jmap_client
import murder
from jmap_site import User, letter, run_all, same
from polling import until
from sieve_site import Relay, send

test = murder.Tests()
RELAY = Relay()


def identity(user):
    return next(one["id"] for one in user.call("Identity/get")["list"]
                if one["email"] == user.name)


def submit(user, header, sender=None, to=()):
    """"ok", or the type of the error."""
    envelope = sender and {"mailFrom": {"email": sender},
                           "rcptTo": [{"email": one} for one in to]}
    done = user.call("EmailSubmission/set", create={"s": {
        "identityId": identity(user), "envelope": envelope,
        "emailId": user.put(letter("sent", header), user.mailbox("inbox"))}})
    return done["notCreated"]["s"]["type"] if done["notCreated"] else "ok"


def received(recipient):
    return until(lambda: RELAY.to(recipient), "mail to " + recipient, 60)[0]


@test
def a_draft_is_sent_without_bcc_and_filed():
    ann = User(NODE, "ann@example.org")
    sent = ann.create("Mailbox", name="Out")
    responses = ann.request([
        ["Email/set", {"accountId": ann.account, "create": {"d": {
            "mailboxIds": {ann.mailbox("inbox"): True},
            "keywords": {"$draft": True},
            "from": [{"name": "Änn", "email": "Ann@Example.org"}],
            "to": [{"email": "to@example.net"}],
            "bcc": [{"email": "bcc@example.net"}],
            "textBody": [{"partId": "1"}],
            "bodyValues": {"1": {"value": ".\nend"}}}}}, "0"],
        ["EmailSubmission/set", {
            "accountId": ann.account, "onSuccessDestroyEmail": ["#bad"],
            "create": {"s": {"emailId": "#d", "identityId": identity(ann)},
                       "bad": {"emailId": "#d", "identityId": "none"}},
            "onSuccessUpdateEmail": {"#s": {"mailboxIds": {sent: True},
                                            "keywords/$draft": None}}}, "1"]])
    same([response[0] for response in responses["methodResponses"]],
         ["Email/set", "EmailSubmission/set", "Email/set"])
    for recipient in "to@example.net", "bcc@example.net":
        same(received(recipient)["Bcc"], None)
        same(received(recipient).get_payload(decode=True), b".\r\nend")
    same(ann.flags("Out"), [set()])
    (record,) = ann.call("EmailSubmission/get")["list"]
    same(ann.get("Email", record["emailId"])["bcc"][0]["email"],
         "bcc@example.net")
    same(ann.update("EmailSubmission", record["id"],
                    {"undoStatus": "canceled"}),
         "cannotUnsend")
    same(ann.destroy("EmailSubmission", record["id"]), "ok")


@test
def only_own_addresses_can_send():
    bob = User(NODE, "bob@example.org")
    own, to = "From: bob@example.org\n", "To: forged@example.net\n"
    many = "From: " + "bob@example.org,\n " * 10000
    for header in ("From: boss@example.org\n", own
                   + "Sender: boss@example.org\n",
                   own + "from : boss@example.org\n", "From: bob\n", "",
                   "From: bob@example.org, boss@example.org\n",
                   "From: <bob@example.org> <boss@example.org>\n",
                   "From: bob@example.org boss@example.org\n",
                   "From: bob@example.org <boss@example.org>\n",
                   "From: boss@example.org:; bob@example.org\n", own + own,
                   "From: bob@example.org@example.com\n",
                   own + "X: y\rFrom: boss@example.org\n",
                   many + "boss@example.org\n",
                   many + "bob@example.org\nFrom: boss@example.org\n"):
        outcome = submit(bob, to + header)
        assert outcome in ("forbiddenFrom", "invalidEmail"), (header[:99],
                                                              outcome)
    same(submit(bob, own, "boss@example.org", ["a@b.c"]), "forbiddenMailFrom")
    same(submit(bob, own + "A: 1\n", bob.name, ["a@b.c>\r\nDATA"]),
         "invalidRecipients")
    same(submit(bob, own + "A: 2\n"), "noRecipients")
    same(submit(bob, own + "To: " + "a@b.c,\n " * 10000 + "last@b.c\n"),
         "tooManyRecipients")
    same(bob.create("Identity", email="sales@example.org"), "forbiddenFrom")
    NODE.ctl("alias", "add", "sales@example.org", bob.name)
    same(submit(bob, 'From: "a@b \\" (" <sales@example.org> (c@d)\n'
                "To: us: sold@example.net;\nbcc : x@b.c\n"), "ok")
    assert "x@b.c" not in str(received("sold@example.net"))
    same(RELAY.to("forged@example.net"), [])


@test
def members_send_as_their_team():
    una, vic, wes = (User(NODE, name + "@example.org")
                     for name in ("una", "vic", "wes"))
    header = "From: help@example.org\nTo: helped@example.net\n"
    NODE.ctl("alias", "add", "help@example.org", una.name, vic.name)
    assert "help@example.org" in [
        one["email"] for one in una.call("Identity/get")["list"]]
    same(submit(wes, header), "forbiddenFrom")
    same(submit(una, header, "help@example.org", ["helped@example.net"]), "ok")
    same(received("helped@example.net")["From"], "help@example.org")
    same(submit(una, "From: una+a@example.org\nTo: a@example.net\n"), "ok")
    same(submit(una, "From: una@example.com\nTo: a@example.net\n"),
         "forbiddenFrom")
    NODE.ctl("alias", "remove", "help@example.org", una.name)
    same(submit(una, header + "A: 1\n"), "forbiddenFrom")


@test
def a_granted_user_sends_as_another_and_no_member_as_a_list():
    pia, boss = User(NODE, "pia@example.org"), User(NODE, "chief@example.org")
    header = "From: chief@example.org\nTo: granted@example.net\n"
    NODE.ctl("alias", "add", "all@example.org", pia.name, "--list")
    same(submit(pia, "From: all@example.org\nTo: a@example.net\n"),
         "forbiddenFrom")
    same(submit(pia, header + "A: 1\n"), "forbiddenFrom")
    NODE.ctl("send-as", "add", boss.name, pia.name)
    same(sorted(one["email"] for one in pia.call("Identity/get")["list"]),
         [boss.name, pia.name])
    same(submit(pia, header, boss.name, ["granted@example.net"]), "ok")
    same(received("granted@example.net")["From"], boss.name)


@test
def mail_is_sent_as_twake_and_bulwark_send_it():
    tia = User(NODE, "tia@example.org")
    responses = tia.request([
        ["Email/set", {"accountId": tia.account, "create": {"d": {
            "mailboxIds": {tia.mailbox("inbox"): True},
            "keywords": {"$draft": True, "$seen": False},
            "from": [{"email": tia.name}], "to": [{"email": "t@example.net"}],
            "header:Return-Path:asText": "boss@example.org",
            "textBody": [{"partId": "1"}],
            "bodyValues": {"1": {
                "value": "hi", "header:Accept-Language:asText": "fr"}}}}}, "0"],
        ["EmailSubmission/set", {"accountId": tia.account,
                                 "create": {"s": {"emailId": "#d"}}}, "1"]],
        using=[jmap_client.CORE, jmap_client.MAIL])["methodResponses"]
    assert responses[1][1]["created"], responses
    assert "boss" not in str(received("t@example.net"))
    same(tia.call("EmailSubmission/get")["list"][0]["identityId"],
         identity(tia))


@test
def refused_mail_bounces_and_deferred_mail_is_queued():
    eve = User(NODE, "eve@example.org")
    RELAY.replies["RCPT", "no@example.net"] = "550 5.1.1 unknown"
    RELAY.replies["RCPT", "later@example.net"] = "450 4.2.0 later"
    same(submit(eve, "From: eve@example.org\n", eve.name,
                ["no@example.net", "later@example.net", "yes@example.net"]),
         "ok")
    received("yes@example.net")
    assert "5.1.1 unknown" in str(received(eve.name))
    assert "later@example.net" in NODE.ctl_text("queue", "list")


@test
def identities_are_in_backups():
    kim = User(NODE, "kim@example.org")
    state = kim.state("Identity")
    same(kim.update("Identity", identity(kim), {"textSignature": "Grüße"}),
         "ok")
    same(kim.destroy("Identity", identity(kim)), "forbidden")
    same(kim.update("Identity", identity(kim), {"email": "a@b.c"}),
         "invalidProperties")
    same(kim.update("Identity", identity(kim), {"htmlSignature": "x" * 999999}),
         "tooLarge")
    more = kim.create("Identity", email=kim.name, name="Kim at work")
    same(kim.call("Identity/changes", sinceState=state)["created"], [more])
    before = kim.call("Identity/get")["list"]
    NODE.ctl("backup", NODE.folder + "/backup")
    NODE.ctl("user", "remove", kim.name, "--yes")
    NODE.ctl("restore", NODE.folder + "/backup", "--user", kim.name,
             "--with-credentials")
    same(User(NODE, kim.name, False).call("Identity/get")["list"], before)


@test
def the_vacation_reply_is_sent_between_its_dates():
    joe = User(NODE, "joe@example.org")

    def change(**patch):
        return joe.update("VacationResponse", "singleton", patch)

    def write(sender):
        same(send(NODE, letter("hi", f"From: {sender}\nTo: {joe.name}\n"),
                  joe.name, sender=sender), ["250"])

    same(change(isEnabled=True, subject='Weg "ü" \\',
                htmlBody="<p>Bis bald ü</p>",
                fromDate="2200-01-01T00:00:00Z"), "ok")
    write("early@example.net")
    same(change(fromDate=None, toDate="2001-01-01T00:00:00Z"), "ok")
    write("late@example.net")
    same(change(fromDate="2001-01-01T10:00:00Z", toDate="2200-01-01T00:00:00Z"),
         "ok")
    write("now@example.net")
    same([part.get_payload(decode=True).decode().strip()
          for part in received("now@example.net").get_payload()],
         ["Bis bald ü", "<p>Bis bald ü</p>"])
    same(RELAY.to("early@example.net") + RELAY.to("late@example.net"), [])
    assert "Bis bald" in NODE.ctl_text("vacation", "show", joe.name)
    same(change(subject="a\r\nBcc: x@y"), "invalidProperties")
    NODE.ctl("vacation", "off", joe.name)
    reply = joe.get("VacationResponse", "singleton")
    same((reply["isEnabled"], reply["textBody"], reply["htmlBody"]),
         (False, None, "<p>Bis bald ü</p>"))
    NODE.ctl("vacation", "set", joe.name, "Gone", "--first-day", "1969-01-01",
             "--last-day", "9999-12-31")
    same(change(isEnabled=False), "ok")
    same(joe.get("VacationResponse", "singleton")["htmlBody"], None)


@test
def a_query_of_submissions_has_the_state_of_its_results():
    writer = User(NODE, "lou@example.org")
    reader = User(NODE, writer.name, is_new=False)
    calls = [["EmailSubmission/query", {"accountId": reader.account}, "0"]] * 30
    results = []

    def send_some():
        for number in range(10):
            same(submit(writer, f"From: {writer.name}\n"
                                f"To: query{number}@example.net\n"), "ok")

    with ThreadPoolExecutor() as pool:
        sending = pool.submit(send_some)
        while not sending.done():
            results.append(reader.request(calls)["methodResponses"][-1][1])
        sending.result()
    wanted = reader.call("EmailSubmission/query")["ids"]
    for result in results:
        changes = reader.call("EmailSubmission/queryChanges",
                              sinceQueryState=result["queryState"])
        ids = [id for id in result["ids"] if id not in changes["removed"]]
        for added in changes["added"]:
            ids.insert(added["index"], added["id"])
        same(ids, wanted)


with jmap_client.enable(murder.Node(settings=RELAY.setting)) as NODE:
    status = run_all(test)
raise SystemExit(status)
