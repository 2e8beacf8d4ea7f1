"""Drivers for the limits of JMAP."""

import itertools

from jmap import jmap_push
from imap_client import literal
from jmap_client import JmapError
from jmap_site import User
from limits_site import together
from polling import until
from table import LIMIT, drives


def refusal(ann, method, **arguments):
    try:
        return ann.call(method, **arguments).get("notUpdated")
    except JmapError as error:
        return error.type


@drives("JMAP_OUTPUT_VALUES_MAX")
def many_values(site):
    def get(_):
        return refusal(User(site.node, "ann", False), "Email/get", ids=[email],
                       properties=names)

    email = User(site.node, "ann", False).append(
        site.box, b"abcdefgh:\r\n" * 20000 + b"\r\n")
    names = ["header:%s:asAddresses:all" % "".join(letters) for letters in
             itertools.product(*(c + c.upper() for c in "abcdefgh"))][:250]
    site.expect(set(together(get)) == {"requestTooLarge"}, "Email/get")


@drives("EMAILS_BOUNDED_COPIES_MAX")
def many_copies(site):
    def accepts(count):
        site.multiply(site.imap(), site.box, count)
        return not refusal(ann, "Email/set",
                           update={email: {f"keywords/k{count}": True}})

    ann = User(site.node, "ann", False)
    email = ann.append(site.box, b"Subject: copied\r\n\r\n")
    site.edge("EMAILS_BOUNDED_COPIES_MAX", accepts,
              LIMIT["EMAILS_BOUNDED_COPIES_MAX"] // 10)


def succeeds(site, calls, user="ann", count=1):
    """In so many requests at once."""
    def run(_):
        with User(site.node, user, False) as client:
            try:
                responses = client.request(calls)["methodResponses"]
            except JmapError:
                return False
        return all(response[0] != "error" for response in responses)

    return all(together(run, range(count), count))


@drives("JMAP_REQUEST_MAX JMAP_VALUES_MAX JMAP_CALLS_MAX JMAP_RESPONSE_MAX "
        "JMAP_REFERENCES_MAX JMAP_CONCURRENT_MAX")
def large_api_requests(site):
    def echo(value, references=0):
        reference = {"resultOf": "0", "name": "Core/echo", "path": "/a"}
        return [["Core/echo", {"a": value}, "0"], [
            "Core/echo", {f"#{n}": reference for n in range(references)}, "1"]]

    for name, margin, calls in (
            ("JMAP_REQUEST_MAX", 1000, lambda n: echo("x" * n)),
            ("JMAP_VALUES_MAX", 100, lambda n: echo([0.1] * n)),
            ("JMAP_CALLS_MAX", 0, lambda n: echo(0)[:1] * n),
            ("JMAP_REFERENCES_MAX", 0, lambda n: echo([0] * 10000, n)),
            ("JMAP_RESPONSE_MAX", 10000, lambda n: echo("x" * (n // 32), 31))):
        site.edge(name, lambda n, calls=calls: succeeds(site, calls(n)), margin)
    site.note("JMAP_CONCURRENT_MAX")
    site.expect(succeeds(site, echo([0] * 10000, 100),
                         count=LIMIT["JMAP_CONCURRENT_MAX"] + 1))


@drives("JMAP_GET_MAX JMAP_SET_MAX JMAP_QUERY_MAX JMAP_KEYWORD_MAX "
        "EMAILS_CHANGES_MAX")
def many_emails(site):
    def marks(count, keyword):
        return not refusal(owner, "Email/set", update={
            id: {"keywords": {keyword: True}} for id in ids[:count]})

    imap, owner = site.owner(), User(site.node, site.box, False)
    for start in range(0, LIMIT["JMAP_QUERY_MAX"] + 1, 100):
        imap.ok("APPEND INBOX " + " ".join(
            literal(f"Subject: {start + n}\r\n\r\n") for n in range(100)))
    site.note("JMAP_QUERY_MAX")
    ids = owner.query(sort=[{"property": "subject"}])
    site.expect(len(ids) == LIMIT["JMAP_QUERY_MAX"], len(ids))
    site.edge("JMAP_GET_MAX", lambda n: succeeds(site, [[
        "Email/get", {"accountId": owner.account, "ids": ids[:n]}, "0"]],
        site.box))
    site.edge("JMAP_SET_MAX", lambda n: marks(n, "a"))
    site.edge("JMAP_KEYWORD_MAX", lambda n: marks(1, "k" * n))
    site.note("EMAILS_CHANGES_MAX")
    imap.ok("SELECT INBOX")
    states = []
    for n in range(LIMIT["EMAILS_CHANGES_MAX"] // len(ids)):
        states.append(owner.state("Email"))
        imap.ok(f"STORE 1:* FLAGS.SILENT (k{n})")
    found = [refusal(owner, "Email/changes", sinceState=state)
             for state in states[:2]]
    site.expect(found == ["cannotCalculateChanges", None], found)
    site.note("a reader's unread counts")
    site.node.user(name := site.box + "-reader")
    imap.ok(f"SETACL INBOX {name} lrs")
    for method, count in ("Email/query", 1), ("Mailbox/get", 4):
        call = [method, {"accountId": owner.account}, "0"]
        site.expect(succeeds(site, [call], name, count), method)


@drives("EMAILS_UPLOADS_MAX JMAP_LOADED_MAX message_max")
def many_blobs(site):
    def uploads(data):
        try:
            return owner.upload(data, "a/b")["blobId"]
        except JmapError:
            return None

    owner, size = User(site.node, site.box), 16 << 20
    blob = uploads(b"x" * size)
    site.note("JMAP_LOADED_MAX")
    count = LIMIT["JMAP_LOADED_MAX"] // size
    draft = {"mailboxIds": {owner.mailbox("inbox"): True},
             "attachments": [{"blobId": blob}, {"blobId": "G0"}]}

    def refusals(count):
        done = owner.call("Email/set", create=dict.fromkeys(
            map(str, range(count)), draft))
        return list(done["notCreated"].values())

    found = [one["type"] for one in refusals(count + 1)]
    site.expect(found[0] != "rateLimit" == found[-1], found)
    site.note("EMAILS_UPLOADS_MAX")
    assert all(uploads(b"%d" % n) for n in range(LIMIT["EMAILS_UPLOADS_MAX"]))
    site.expect(blob in refusals(1)[0]["notFound"], "the oldest upload")
    site.edge("message_max", lambda n: uploads(b"x" * n))


@drives("JMAP_PUSH_MAX JMAP_PUSH_URL_MAX JMAP_PUSH_BURST")
def many_subscriptions(site):
    def create(size):
        made = jmap_push.create(owner, receiver.url("").ljust(size, "x"))
        if "id" in made:
            jmap_push.change(owner, destroy=[made["id"]])
        return made.get("type")

    receiver = site.servers.enter_context(jmap_push.receiving())
    site.configure(receiver.settings)
    owner = User(site.node, site.box)
    site.edge("JMAP_PUSH_URL_MAX", lambda n: not create(n))
    ids = [jmap_push.subscribe(receiver, owner, str(n))
           for n in range(LIMIT["JMAP_PUSH_MAX"])]
    site.expect(create(0) == "overQuota", "JMAP_PUSH_MAX")
    owner.append("INBOX", b"\r\n")
    for n in range(len(ids)):
        receiver.await_state(str(n), owner)
    jmap_push.change(owner, destroy=ids)
    site.expect(any(create(0) == "rateLimit"
                    for _ in range(LIMIT["JMAP_PUSH_BURST"])), "the burst")


@drives("JMAP_RECIPIENTS_MAX JMAP_SENDERS_MAX EMAILS_SUBMISSIONS_MAX")
def many_submissions(site):
    def submits(recipients, count=1, senders=1):
        authors = ",\r\n ".join(identity["email"].replace("@", f"+{n}@")
                                for n in range(senders))
        email = owner.append("INBOX", f"From: {authors}\r\n\r\n".encode())
        one = {"identityId": identity["id"], "emailId": email, "envelope": {
            "mailFrom": {"email": identity["email"]},
            "rcptTo": [{"email": f"{site.box}{n}@example.net"}
                       for n in range(recipients)]}}
        return not owner.call("EmailSubmission/set", create=dict.fromkeys(
            map(str, range(count)), one))["notCreated"]

    owner, limit = User(site.node, site.box), LIMIT["EMAILS_SUBMISSIONS_MAX"]
    [identity] = owner.call("Identity/get")["list"]
    site.edge("JMAP_RECIPIENTS_MAX", submits)
    site.edge("JMAP_SENDERS_MAX", lambda n: submits(1, senders=n))
    site.note("EMAILS_SUBMISSIONS_MAX")
    assert submits(1, limit)
    site.expect(len(owner.call("EmailSubmission/get")["list"]) == limit)
    until(lambda: len(site.relay.to(f"{site.box}0@example.net")) > limit)
