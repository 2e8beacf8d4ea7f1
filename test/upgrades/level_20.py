"""What release 0.20.0 stores besides: JMAP state, invitations, application
passwords and API tokens."""

import contextlib
import imaplib

import api_client
import dav_user
import jmap_client
import jmap_site
from jmap_site import letter, same
from polling import until

LEVEL = 20
ANN, BOB = "ann@example.org", "bob@example.org"
TYPES = ("Mailbox", "Email", "Thread")
UPLOAD = b"an upload that no email refers to yet"


class Held:
    """What the clients of the current site keep from any release."""

    def __init__(self):
        self.passwords = {}  # application password -> whether it is valid
        self.tokens = {}  # the same for API tokens
        self.rounds = []  # (states before, ids created since) by type
        self.fleeting = set()  # ids created and destroyed within a round
        self.meetings = []
        self.upload = self.link = self.sync_token = None


held = Held()


def configure(node):
    jmap_client.enable(api_client.with_api(node))


def jmap(node):
    return jmap_site.User(node, ANN, is_new=False)


def dav(node, name):
    return contextlib.closing(dav_user.User(node, name))


def fill(node):
    held.__init__()
    for name in (ANN, BOB):
        node.user(name)
    node.ctl("user", "set", ANN, "--full-name", "Ann Example")
    node.ctl("sieve", "attach", ANN, "before", "-", stdin="keep;\r\n")
    node.ctl("acl-group", "add", "staff", ANN, BOB)
    with jmap(node) as ann:
        ann.append("INBOX", letter("first", "Message-ID: <1@example.org>\n"))
        held.upload = ann.upload(UPLOAD, "text/plain")["blobId"]
        same(ann.update("VacationResponse", "singleton",
                        {"subject": "Away", "textBody": "Until May."}), "ok")
    with dav(node, ANN) as ann:
        ann.propfind(ann.calendars, "D:displayname", depth=1).expect(207)
        held.sync_token = ann.sync(ann.calendar)[1]
    node.ctl("calendar", "delegate", ANN, BOB, "read")
    held.link = node.ctl("calendar", "publish", ANN, "Default")["path"]


def work(node, number):
    """Also uses what an earlier round, by another release, has left open."""
    change_mail(node, number)
    meet(node, "meeting-%d" % number)
    for secrets, add, remove in (
            (held.passwords, ("app-password", "add", ANN),
             ("app-password", "remove", ANN)),
            (held.tokens, ("api-token", "create"), ("api-token", "revoke"))):
        for name in ("kept", "gone"):
            secret = node.ctl_text(*add, f"{name}{number}").strip()
            secrets[secret] = name == "kept"
        node.ctl(*remove, f"gone{number}")


def change_mail(node, number):
    with jmap(node) as ann:
        held.rounds.append(({kind: ann.state(kind) for kind in TYPES},
                            {kind: set() for kind in TYPES}))
        box = ann.create("Mailbox", name=f"Round {number}", sortOrder=7)
        reply = ann.put(letter("Re: first", f"X-Round: {number}\n"
                               "In-Reply-To: <1@example.org>\n"), box,
                        keywords={"$flagged": True, "work": True})
        same(ann.update("Email", reply,
                        {"mailboxIds/" + ann.mailbox("inbox"): True}), "ok")
        gone = ann.put(letter(f"gone {number}"), box)
        held.fleeting |= {gone, ann.get("Email", gone)["threadId"]}
        same(ann.destroy("Email", gone), "ok")
        other = ann.append("INBOX", letter(f"by IMAP {number}"), "(\\Seen)")
        thread = ann.get("Email", other)["threadId"]
    for _, created in held.rounds:
        created["Mailbox"].add(box)
        created["Email"] |= {reply, other}
        created["Thread"].add(thread)


def meet(node, uid):
    """Bob accepts the last invitation, and gets the next."""
    with dav(node, ANN) as ann, dav(node, BOB) as bob:
        for last in held.meetings[-1:]:
            bob.accept(last)
            ann.sees(last, BOB, "ACCEPTED")
            bob.sees(last, ANN, "SCHEDULE-STATUS=1.2")
        ann.invite(uid, BOB).expect(201)
        ann.sees(uid, BOB, "SCHEDULE-STATUS=1.2")
        until(lambda: bob.notices(uid), "no invitation")
    held.meetings.append(uid)


def opens(node, password):
    with node.imap() as imap:
        try:
            return imap.login(ANN, password)[0] == "OK"
        except imaplib.IMAP4.error as error:
            assert "AUTHENTICATIONFAILED" in str(error), error
            return False


def view(node):
    """What a backup restores too."""
    for password, is_valid in held.passwords.items():
        same(opens(node, password), is_valid)
    for token, is_valid in held.tokens.items():
        same(api_client.Api(node, token).send("GET", "/users/" + ANN)[0],
             200 if is_valid else 401)
    seen = {"attached": node.ctl_text("sieve", "attached", ANN, "before"),
            "groups": node.ctl("acl-group", "list"),
            "delegates": node.ctl("calendar", "delegates", ANN)}
    assert BOB in str(seen["groups"]) and BOB in str(seen["delegates"]), seen
    for name in (ANN, BOB):
        with dav(node, name) as user:
            seen[name, "meetings"] = [user.copy(uid) for uid in held.meetings]
            assert all(seen[name, "meetings"]), seen
    with jmap(node) as ann:
        paths = {box["id"]: path for path, box in ann.tree().items()}
        seen["emails"] = sorted(
            (email["subject"], sorted(email["keywords"]), email["size"],
             sorted(map(paths.get, email["mailboxIds"])))
            for email in ann.call("Email/get", ids=ann.query())["list"])
        seen["vacation"] = ann.get("VacationResponse", "singleton")
        same(seen["vacation"]["subject"], "Away")
    return seen


def view_ids(node):
    """What lets a client go on without downloading everything again."""
    seen = {}
    with jmap(node) as ann:
        seen["account"] = ann.account
        seen["query"] = ann.call("Email/query", sort=[{"property": "subject"}])
        emails = ann.call("Email/get", ids=seen["query"]["ids"])
        seen["Email"] = emails
        seen["Mailbox"] = ann.call("Mailbox/get")
        seen["Thread"] = ann.call("Thread/get", ids=sorted(
            {email["threadId"] for email in emails["list"]}))
        seen["blobs"] = [ann.download(email["blobId"])
                         for email in emails["list"]]
        same(ann.download(held.upload), UPLOAD)
        for states, created in held.rounds:
            for kind in TYPES:
                changes = ann.call(kind + "/changes", sinceState=states[kind])
                same(set(changes["created"]), created[kind])
                same(changes["newState"], seen[kind]["state"])
                # Only later releases list these; RFC 8620 allows both.
                changes["destroyed"] = set(changes["destroyed"]) - held.fleeting
                seen[kind, states[kind]] = changes
    with dav(node, ANN) as ann, dav(node, BOB) as bob:
        seen["sync"] = ann.sync(ann.calendar, held.sync_token)
        same(len(seen["sync"][0]), len(held.meetings))
        same(ann.get(held.link).expect(200).body.count(b"BEGIN:VEVENT"),
             len(held.meetings))
        for uid in held.meetings:
            seen[uid] = [(user.get(user.path(uid)).fields["Schedule-Tag"],
                          user.notices(uid)) for user in (ann, bob)]
    return seen
