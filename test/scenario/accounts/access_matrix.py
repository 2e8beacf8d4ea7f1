#!/usr/bin/env python3
"""Each actor and credential tries each action on folders and calendars, in
each protocol that offers it. The table of actions says what must happen."""

import contextlib
import dataclasses
import itertools
import re
import sys

import dav_client
import jmap_client
import line_clients
import murder
from accounts.access_table import ROWS, Reach
from api_client import Api, with_api
from dav_client import event, prop
from imap_client import Imap, literal
from murder import PASSWORD

test = murder.Tests()
node = with_api(dav_client.listening(jmap_client.enable(line_clients.listening(
    murder.Node(settings="admin_page = true;",
                login='plain_without_tls = true; delay = "1ms";'
                "failures_per_user = 0; failures_per_address = 0;")))))

PLAIN, CHIEF, FAR = "own@a.test", "chief@a.test", "far@b.test"
GUEST, ROOT, BOSS, FRONT = (name + "@a.test"
                            for name in ("guest", "root", "boss", "front"))
REACH = {(ROOT, PLAIN): Reach.CLUSTER, (ROOT, CHIEF): Reach.CLUSTER,
         (ROOT, FAR): Reach.CLUSTER, (BOSS, PLAIN): Reach.DOMAIN,
         (BOSS, CHIEF): Reach.PRIVILEGED}
LETTER = "Subject: secret\r\n\r\ntext\r\n"
NUMBERS = itertools.count()


class Login:
    """Only a user's own password carries the powers of the account."""

    def __init__(self, user, by_application=False):
        self.user, self.has_powers = user, not by_application
        password = (node.ctl("app-password", "add", user, "phone",
                             "--protocols", "all")["password"]
                    if by_application else PASSWORD % user)
        self.password = password
        self.imap = Imap(node.imap_port, user, password)
        self.dav = dav_client.Client(node, user, password)
        self.jmap = jmap_client.Client(node.jmap_port, user, password)

    def __repr__(self):
        return self.user + ("" if self.has_powers else " (application)")


def set_up():
    for domain in ("a.test", "b.test"):
        node.ctl("domain", "add", domain)
    for user in (PLAIN, CHIEF, FAR, GUEST, ROOT, BOSS, FRONT):
        node.user(user)
    for user, flag in ((CHIEF, "--admin"), (ROOT, "--admin"),
                       (FRONT, "--proxy")):
        node.ctl("user", "set", user, flag)
    node.ctl("domain", "grant", "a.test", BOSS)
    OWNERS.update({user: Login(user) for user in (PLAIN, CHIEF, FAR)})
    ACTORS.extend([Login(GUEST), Login(FRONT)] + [
        Login(user, by_application) for user in (ROOT, BOSS)
        for by_application in (False, True)])


OWNERS, ACTORS = {}, []


@dataclasses.dataclass
class Folder:
    """It has one message, and gives `actor` the rights `acl`."""
    owner: Login
    actor: Login
    acl: frozenset

    def __post_init__(self):
        self.name = f"f{next(NUMBERS):04}"
        self.own = self.owner.imap
        self.own.ok("CREATE " + self.name)
        self.id = re.search(r"MAILBOXID \((\w+)", self.own.status)[1]
        self.own.append(self.name, (LETTER + self.name).encode())
        if self.acl:
            self.own.ok(f"SETACL {self.name} {self.actor.user} "
                        + "".join(sorted(self.acl)))

    def imap(self, *commands):
        """Runs them under each spelling of the name, up to the first refusal.
        Returns the responses to the last, if it was accepted."""
        local, domain = self.owner.user.split("@")
        for start, end in ((f"Other Users/{local}/", ""),
                           (f"user/{local}/", "@" + domain)):
            names = {"it": f'"{start}{self.name}{end}"',
                     "pattern": f'"{start}{self.name}%"',
                     "child": f'"{start}{self.name}/child{end}"'}
            client = self.actor.imap
            if all(client.command(re.sub(r"<(\w+)>", lambda m, n=names: n[m[1]],
                                         command)).startswith("OK")
                   for command in commands):
                found = " ".join([*client.untagged, client.status])
                client.command("UNSELECT")
                if commands[-1].startswith("LIST") and self.name not in found:
                    continue
                return found
            client.command("UNSELECT")
        return ""

    def jmap(self, method, **args):
        try:
            return self.actor.jmap.call(
                method, accountId=self.owner.jmap.account, **args)
        except jmap_client.JmapError:
            return {}

    def email(self):
        return self.owner.jmap.call("Email/query", filter={
            "inMailbox": self.id})["ids"][0]

    def update(self, patch):
        return self.jmap("Email/set",
                         update={self.email(): patch}).get("updated")

    def as_owner(self, *commands):
        for command in ("SELECT " + self.name, *commands):
            found = self.own.text(command)
        self.own.ok("UNSELECT")
        return found

    def has_flag(self, flag):
        return flag in self.as_owner("FETCH 1:* FLAGS")

    def count(self):
        return self.own.count(self.name)


@dataclasses.dataclass
class Calendar:
    """It has one event, and gives `actor` the rights `acl`."""
    owner: Login
    actor: Login
    acl: frozenset

    def __post_init__(self):
        name = f"c{next(NUMBERS)}"
        self.uid, self.path = name, self.owner.dav.calendars + name + "/"
        self.item = self.path + "e.ics"
        self.own, self.dav = self.owner.dav, self.actor.dav
        self.own.request("MKCALENDAR", self.path).expect(201)
        self.own.put(self.item, event(name, "secret")).expect(201)
        if self.acl:
            self.own.share(self.path, **{self.actor.user: " ".join(
                PRIVILEGES[right] for right in self.acl)}).expect(200)

    def text(self, path=None):
        return self.own.get(path or self.item).body


# No privilege gives "x", and each gives "l" as well.
PRIVILEGES = {"l": "C:read-free-busy", "r": "read", "w": "write-content",
              "i": "bind", "t": "unbind", "a": "write-acl"}
PROBES = []


def probe(protocol, actions, function):
    """`function` returns whether its object has let the actor do them all."""
    PROBES.append((protocol, actions.split(), function))


def store(flag):
    def run(f):
        f.imap("SELECT <it>", f"STORE 1 +FLAGS ({flag})")
        return f.has_flag(flag)
    return run


def expunge(f):
    f.as_owner(r"STORE 1 +FLAGS (\Deleted)")
    f.imap("SELECT <it>", "EXPUNGE")
    return f.count() == 0


def copy_into(f):
    f.actor.imap.append("INBOX", LETTER.encode())
    return f.imap("EXAMINE INBOX", "COPY 1 <it>")


def jmap_download(f):
    blob = f.owner.jmap.call("Email/get", ids=[f.email()],
                             properties=["blobId"])["list"][0]["blobId"]
    try:
        return f.actor.jmap.download(blob, f.owner.jmap.account)
    except jmap_client.JmapError:
        return None


def changes(request, path):
    """A probe whose request changes what the owner gets at `path`."""
    def run(c):
        before = c.text(c.path + path)
        request(c)
        return c.text(c.path + path) != before
    return run


probe("imap", "KNOW", lambda f: f.imap("MYRIGHTS <it>"))
probe("imap", "LIST", lambda f: f.imap('LIST "" <pattern>'))
probe("imap", "READ", lambda f: f.imap("STATUS <it> (MESSAGES)"))
probe("imap", "READ", lambda f: f.imap("EXAMINE <it>", "FETCH 1 BODY[]"))
probe("imap", "READ", lambda f: f.imap("EXAMINE <it>", "COPY 1 INBOX"))
probe("imap", "READ MARK_SEEN", lambda f: r"\Seen" in f.imap(
    "SELECT <it>", r"STORE 1 +FLAGS (\Seen)", "FETCH 1 FLAGS"))
probe("imap", "READ MARK_DELETED", store(r"\Deleted"))
probe("imap", "READ WRITE", store(r"\Flagged"))
probe("imap", "READ WRITE", store("keyword"))
probe("imap", "INSERT", lambda f: f.imap(
    "APPEND <it> " + literal(LETTER)))
probe("imap", "INSERT", copy_into)
probe("imap", "READ EXPUNGE", expunge)
probe("imap", "READ REMOVE", lambda f: f.imap("SELECT <it>", "MOVE 1 INBOX"))
probe("imap", "CREATE_BELOW", lambda f: f.imap("CREATE <child>")
      and f.own.ok(f'LIST "" {f.name}/child'))
probe("imap", "DELETE", lambda f: f.imap("DELETE <it>"))
probe("imap", "SHARE", lambda f: f.imap("GETACL <it>"))
probe("imap", "SHARE", lambda f: f.imap("SETACL <it> anyone l"))
probe("imap", "LIST READ", lambda f: "MESSAGES" in f.imap(
    'LIST "" <pattern> RETURN (STATUS (MESSAGES))'))
probe("imap", "LIST ANNOTATE",
      lambda f: f.imap("GETMETADATA <it> /shared/comment"))
probe("imap", "LIST ANNOTATE ANNOTATE_FOR_ALL",
      lambda f: f.imap('SETMETADATA <it> (/shared/comment "x")'))
probe("imap", "DELETE HAND_OVER", lambda f: f.imap(f"RENAME <it> my{f.name}"))

probe("jmap", "LIST", lambda f: f.jmap("Mailbox/get", ids=[f.id]).get("list"))
probe("jmap", "LIST READ",
      lambda f: f.jmap("Email/get", ids=[f.email()]).get("list"))
probe("jmap", "LIST READ", jmap_download)
probe("jmap", "LIST READ MARK_SEEN",
      lambda f: f.update({"keywords/$seen": True}))
probe("jmap", "LIST READ WRITE",
      lambda f: f.update({"keywords/$flagged": True}))
probe("jmap", "LIST READ REMOVE", lambda f: f.jmap(
    "Email/set", destroy=[f.email()]).get("destroyed"))
probe("jmap", "LIST CREATE_BELOW", lambda f: f.jmap("Mailbox/set", create={
    "a": {"name": "child", "parentId": f.id}}).get("created"))

probe("dav", "LIST",
      lambda c: c.dav.propfind(c.path, "D:displayname").status == 207)
probe("dav", "READ", lambda c: b"secret" in c.dav.get(c.item).body)
probe("dav", "READ", lambda c: b"secret" in c.dav.report(
    c.path, "C:calendar-multiget",
    prop("C:calendar-data") + f"<D:href>{c.item}</D:href>").body)
probe("dav", "SEE_BUSY_TIME", lambda c: b"FREEBUSY:" in c.dav.report(
    c.path, "C:free-busy-query", '<C:time-range start="20270101T000000Z" '
    'end="20270201T000000Z"/>').body.replace(b";FBTYPE=BUSY", b""))
probe("dav", "PUT_ITEM SET_OWN_ALARMS INSERT", changes(
    lambda c: c.dav.put(c.path + "n.ics", event(c.uid + "n")), "n.ics"))
probe("dav", "PUT_ITEM SET_OWN_ALARMS WRITE", changes(
    lambda c: c.dav.put(c.item, event(c.uid, "new")), "e.ics"))
probe("dav", "DELETE_ITEM", changes(lambda c: c.dav.delete(c.item), "e.ics"))
probe("dav", "SHARE", lambda c: c.dav.share(c.path).status == 200)
probe("dav", "OWN_COLLECTIONS", lambda c: c.dav.request(
    "MKCALENDAR", c.path[:-1] + "-new/").status == 201)


def acls_for(protocol, rows):
    """Those that just suffice, and those that just do not."""
    acls = {frozenset().union(*each) for each in itertools.product(
        *(row.least_acls() for row in rows))}
    acls.update(acl for row in rows for acl in row.lacking_acls())
    if protocol == "dav":
        acls = {(acl & frozenset(PRIVILEGES)) | {"l"} for acl in acls if acl}
    return sorted(acls, key=sorted)


def check(protocol, make):
    wrong, outcomes = [], set()
    for its_protocol, actions, function in PROBES:
        if its_protocol != protocol:
            continue
        rows = [ROWS[action] for action in actions]
        cells = [(ACTORS[0], PLAIN, acl) for acl in acls_for(protocol, rows)]
        cells += itertools.product(ACTORS, OWNERS, [frozenset()])
        spare = {}  # a refusal leaves the object as it was
        for actor, owner, acl in cells:
            reach = REACH.get((actor.user, owner), Reach.NONE)
            if protocol != "imap" or not actor.has_powers:
                reach = Reach.NONE
            it = (spare.pop((owner, acl), None)
                  or make(OWNERS[owner], actor, acl))
            it.actor, it.dav = actor, actor.dav
            allowed = bool(function(it))
            if not allowed and not acl:
                spare[owner, acl] = it
            outcomes.add(allowed)
            if allowed != all(row.allows_user(acl, reach) for row in rows):
                wrong.append(f"line {function.__code__.co_firstlineno} "
                             f"{actions}: {actor} at {owner} with "
                             f"'{''.join(sorted(acl))}': allowed={allowed}")
    assert not wrong and outcomes == {False, True}, "\n".join(wrong)


@test
def imap_follows_the_table():
    check("imap", Folder)


@test
def jmap_follows_the_table():
    check("jmap", Folder)


@test
def caldav_follows_the_table():
    check("dav", Calendar)


@test
def lmtp_follows_the_table():
    row = ROWS["POST"]
    for acl in acls_for("lmtp", [row]):
        folder = Folder(OWNERS[PLAIN], ACTORS[0], frozenset("lr"))
        folder.own.ok(f"SETACL {folder.name} anyone " + "".join(acl))
        with node.lmtp() as lmtp:
            lmtp.deliver("a@example.net", [f"own+{folder.name}@a.test"],
                         LETTER.encode())
        assert (folder.count() == 2) == row.allows_user(acl, Reach.NONE), acl


@test
def sieve_follows_the_table():
    row = ROWS["FILE_BY_RULE"]
    for acl in acls_for("sieve", [row]):
        folder = Folder(OWNERS[PLAIN], ACTORS[0], acl)
        node.ctl("sieve", "put", GUEST, "rule", "-", "--activate", stdin=(
            f'require "fileinto"; fileinto "Other Users/own/{folder.name}";'))
        with node.lmtp() as lmtp:
            lmtp.deliver("a@example.net", [GUEST], LETTER.encode())
        assert (folder.count() == 2) == row.allows_user(acl, Reach.NONE), acl


@test
def a_read_only_account_of_jmap_follows_the_table():
    row, guest = ROWS["CHANGE_ANYTHING"], ACTORS[0].jmap
    for acl in acls_for("jmap", [row]):
        folder = Folder(OWNERS[CHIEF], ACTORS[0], acl | {"l"})
        vars(guest).pop("session", None)
        account = guest.session["accounts"][folder.owner.jmap.account]
        assert account["isReadOnly"] != row.allows_user(acl, Reach.NONE), acl
        folder.own.ok("DELETE " + folder.name)


POWERS = {ROOT: "POWER_CLUSTER", BOSS: "POWER_DOMAIN", FRONT: "POWER_PROXY"}


def logins_of(actor, target=""):
    """Whether each door lets the actor in, for `target` if there is one."""
    plain = line_clients.plain(actor.user, actor.password, target)
    with (Imap(node.imap_port) as imap, node.lmtp() as lmtp,
          contextlib.closing(line_clients.Pop3(node.pop3_port)) as pop3,
          contextlib.closing(line_clients.Sieve(node.sieve_port)) as sieve):
        if target:
            return [("LOG_IN_FOR", reply.startswith(("OK", "+OK"))) for reply in
                    (imap.command("AUTHENTICATE PLAIN " + plain),
                     pop3.command("AUTH PLAIN " + plain),
                     sieve.status(f'AUTHENTICATE "PLAIN" "{plain}"'))]
        page = Api(node, None).send("POST", "/login", {
            "user": actor.user, "password": actor.password})
        code, _ = lmtp.command("AUTH PLAIN " + plain)
        return [("LOG_IN_TO_LMTP", code == 235),
                ("USE_ADMIN_PAGE", page[0] in (200, 201))]


@test
def logins_follow_the_table():
    for actor, target in itertools.product(ACTORS, ("", *OWNERS)):
        power = POWERS.get(actor.user) if actor.has_powers else None
        reach = {"POWER_CLUSTER": Reach.CLUSTER, None: Reach.NONE}.get(
            power, REACH.get((actor.user, target), Reach.NONE))
        for action, allowed in logins_of(actor, target):
            row = ROWS[action]
            by_power = power and (power in row.user or (
                (row.user, actor.user) == ("PROXY", FRONT) and target != CHIEF))
            assert allowed == bool(by_power or row.allows_user(
                frozenset(), reach)), (action, actor, target, allowed)


@test
def each_action_that_takes_rights_is_tried():
    tried = {action for _, actions, _ in PROBES for action in actions}
    untried = {name for name, row in ROWS.items() if row.rights} - tried
    assert untried == {"POST", "FILE_BY_RULE", "CHANGE_ANYTHING"}, untried


with node:
    set_up()
    status = dav_client.run_all(test)
sys.exit(status)
