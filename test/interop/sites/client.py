"""What the users of a site do and see. The same code, on Python's imaplib, runs
against the old server and against Murder."""

import dataclasses
import hashlib
import imaplib
import re
import socket
from typing import NamedTuple

from interop import murder
from murder import ok

from line_clients import Sieve  # of the scenarios

from .plan import ALL_RIGHTS, OUTSIDER, PASSWORD, Key, domain_of

USES = {"\\Sent", "\\Trash", "\\Drafts", "\\Junk", "\\Archive"}
# Cyrus sets the second when a delivery falls back to INBOX.
IGNORED_FLAGS = {b"\\Recent", b"$SieveFailed"}
PERSONAL, OTHERS, PUBLIC = range(3)


class Service(NamedTuple):
    host: str
    imap: int
    lmtp: int
    sieve: int
    owners: tuple      # formats of an owner in folder names
    by_domain: bool    # each domain has its own public folders
    inbox: tuple = ()  # the path of another user's INBOX


@dataclasses.dataclass
class Folder:
    names: frozenset = frozenset()  # in LIST, as a mailbox
    placeholder: bool = False       # \Noselect, with no mailbox below it
    levels: frozenset = frozenset()  # all other \Noselect names in LIST
    uses: frozenset = frozenset()
    subscribed: bool = False
    rights: frozenset = frozenset()
    uids: tuple = None              # UIDVALIDITY and UIDNEXT; None: unreadable
    messages: tuple = ()            # UID, date, flags, hash
    seen: frozenset = frozenset()
    quota: tuple = ()               # of an own folder
    delivered: tuple = ()           # subject and flags


def decode(name):
    """From modified UTF-7."""
    return re.sub(r"&([^-]*)-", lambda found: (
        f"+{found[1].replace(',', '/')}-".encode().decode("utf-7")
        if found[1] else "&"), name)


class Session(imaplib.IMAP4):
    def __init__(self, service, user):
        super().__init__(service.host, service.imap, timeout=120)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.service, self.user = service, user
        self.login(user, PASSWORD)
        text = ok(self.namespace())[0].decode()
        self.separator = re.search(r'" "(.)"', text)[1]
        self.prefixes = [None if one == "NIL" else one.split('"')[1]
                         for one in re.findall(r"NIL|\(\(.*?\)\)", text)]

    # ---- names ----

    def tops(self, owner):
        """The ways in which the names of shared folders may begin."""
        local, _, domain = owner.partition("@")
        near = domain == domain_of(self.user)
        prefix = self.prefixes[OTHERS if local else PUBLIC]
        if prefix is None:
            return []
        if not local:
            return [prefix] if near or not self.service.by_domain else []
        spellings = [form.format(user=owner, local=local, domain=domain)
                     for form in self.service.owners
                     if (near if form == "{local}" else domain)]
        return [prefix + (one.replace(".", "^") if self.separator == "."
                          else one) + self.separator for one in spellings]

    def spellings(self, key):
        if key == Key(self.user):
            return ["INBOX"]
        path = self.separator.join(key.path or self.service.inbox)
        if key.owner == self.user:
            return [self.prefixes[PERSONAL] + path]
        return [(top + path).removesuffix(self.separator)
                for top in self.tops(key.owner)]

    def quoted(self, key):
        return f'"{self.spellings(key)[0]}"'

    def key_of(self, name, owners):
        if name == "INBOX":
            return Key(self.user)
        tops = [(self.prefixes[PERSONAL], self.user),
                (self.prefixes[OTHERS], "unknown")] + [
            (top, owner) for owner in owners for top in self.tops(owner)]
        top, owner = max(
            (one for one in tops if (name + self.separator).startswith(one[0])),
            key=lambda pair: len(pair[0]), default=("", "unknown"))
        path = tuple(name[len(top):].split(self.separator))
        return Key(owner, () if path in (("",), ("INBOX",)) else path)

    # ---- reading ----

    def listing(self, answer):
        for line in filter(None, ok(answer)):
            found = re.fullmatch(r'\((.*?)\) "." "?(.*?)"?', line.decode())
            yield found[2], set(found[1].split())

    def everywhere(self, command, options=""):
        """Dovecot's `list = no` shows a namespace only to its own prefix."""
        return {name: marks for prefix in ["", *filter(None, self.prefixes[1:])]
                for name, marks in self.listing(
                    command('""', f'"{prefix}*"{options}'))}

    def exists(self, name):
        """Dovecot may list a name whose owner it cannot find, and then crashes
        on MYRIGHTS."""
        return not name.startswith(self.prefixes[OTHERS]) or not self.status(
            f'"{name}"', "(UIDNEXT)")[1][0].startswith(b"Mailbox doesn't exist")

    def rights(self, name):
        status, data = self.myrights(f'"{name}"')
        letters = data[0].decode().rpartition(" ")[2] if status == "OK" else ""
        return frozenset(letters) & frozenset(ALL_RIGHTS)

    def limits(self, name):
        status, data = self.getquotaroot(f'"{name}"')
        text = b" ".join(filter(None, data[1])) if status == "OK" else b""
        return tuple(sorted(re.findall(r"(STORAGE|MESSAGE) \d+ (\d+)",
                                       text.decode())))

    def read_mail(self, name, folder):
        status, count = self.select(f'"{name}"', readonly=True)
        if status != "OK":
            return
        folder.uids = tuple(int(self.response(code)[1][0])
                            for code in ("UIDVALIDITY", "UIDNEXT"))
        data = ok(self.uid("FETCH", "1:*", "(FLAGS INTERNALDATE BODY.PEEK[])")
                  ) if int(count[0]) else []
        for head, text in (one for one in data if isinstance(one, tuple)):
            uid = int(re.search(rb"UID (\d+)", head)[1])
            flags = set(imaplib.ParseFlags(head)) - IGNORED_FLAGS
            if subject := re.search(rb"Subject: (delivery .*)\r", text):
                folder.delivered += ((subject[1].decode(), sorted(flags)),)
                continue
            if b"\\Seen" in flags:
                folder.seen |= {uid}
            folder.messages += ((uid, imaplib.Internaldate2tuple(head)[:6],
                                 sorted(flags - {b"\\Seen"}),
                                 hashlib.sha256(text).hexdigest()[:16]),)

    def listed_folders(self, owners):
        """Dovecot's first LIST of a session may or may not show the INBOX of
        an owner whom it cannot find. Every later one does."""
        self.everywhere(self.list)
        folders = {}
        listed = self.everywhere(self.list, " RETURN (SPECIAL-USE)")
        real = [name for name, marks in listed.items()
                if not marks & {"\\Noselect", "\\NonExistent"}]
        for name, marks in listed.items():
            key = self.key_of(name, owners)
            if name in real:
                folder = folders.setdefault(key, Folder())
                folder.names |= {name}
                folder.uses |= marks & USES
        for name in self.everywhere(self.list):
            key = self.key_of(name, owners)
            if key.owner == self.user and not any(
                    (one + self.separator).startswith(name + self.separator)
                    for one in real + list(filter(None, self.prefixes))):
                folders.setdefault(key, Folder()).placeholder = True
            elif name not in real:
                folders.setdefault(key, Folder()).levels |= {
                    name.removesuffix(self.separator)}
        for name in self.everywhere(self.lsub):
            folders.setdefault(self.key_of(name, owners),
                               Folder()).subscribed = True
        return folders

    def view(self, plan):
        """{Key: Folder}. All folders of the site are tried, listed or not."""
        folders = self.listed_folders(plan.keepers)
        listed = {key for key, folder in folders.items() if folder.names}
        for key in sorted(listed | set(plan.folders)):
            folder = folders.setdefault(key, Folder())
            names = sorted(filter(self.exists, folder.names))[-1:]
            if key in plan.folders and (key.owner == self.user or not names):
                names = self.spellings(key)
            for name in names:
                folder.rights |= self.rights(name)
                if not folder.uids:
                    self.read_mail(name, folder)
                if key.owner == self.user:
                    folder.quota = self.limits(name)
        return folders


def managesieve(service, user):
    return Sieve(service.sieve, user, PASSWORD, host=service.host)


def scripts(service, user):
    sieve = managesieve(service, user)
    found = {line: sieve.ok("GETSCRIPT " + line.removesuffix(" ACTIVE"))
             for line in sieve.ok("LISTSCRIPTS")}
    sieve.close()
    return found


def views(service, plan):
    found = {}
    for user in plan.users:
        with Session(service, user) as session:
            found[user] = session.view(plan)
    return found


# ---- before the move ----

def fill(session, key, plan):
    """Up to three messages, after a gap in the UIDs."""
    name = session.quoted(key)
    for number in range(plan.rng.choice([0, 3, 4])):
        flags = plan.some(["\\Seen", "\\Answered", "$Label1"], 0, 2)
        ok(session.append(
            name, "(%s)" % (" ".join(flags) if number else "\\Deleted"),
            plan.rng.randrange(10**9, 17 * 10**8),
            murder.message(plan.rng.randrange(10**9))))
    ok(session.select(name))
    ok(session.close())


def mark_read(session, key, uid):
    try:
        ok(session.select(session.quoted(key)))
    except session.readonly:  # \Seen may be allowed all the same
        session.is_readonly = True
    session.uid("STORE", str(uid), "+FLAGS.SILENT", "(\\Seen)")


def settle_in(service, user, plan):
    """The user subscribes, reads shared mail and writes a script."""
    with Session(service, user) as session:
        # Dovecot creates an `auto` folder when its owner first opens it.
        session.select(session.quoted(Key(user, ("Junk",))), readonly=True)
        writable = []
        for key in filter(session.spellings, plan.folders):
            rights = session.rights(session.spellings(key)[0])
            if "l" in rights and plan.chance(0.6):
                session.subscribe(session.quoted(key))
            if key.owner != user and rights >= set("rs"):
                mark_read(session, key, plan.rng.randint(2, 4))
            if key.owner != user and "p" in rights:
                writable.append(key)
        if plan.chance(0.3):
            for command in session.create, session.subscribe, session.delete:
                ok(command(session.quoted(Key(user, ("Gone",)))))
        if user in plan.rules:
            sieve = managesieve(service, user)
            sieve.ok('PUTSCRIPT "spare"', "discard;\r\n")
            sieve.ok('PUTSCRIPT "main"', plan.script(
                user, lambda key: decode(session.spellings(key)[0]), writable))
            sieve.ok('SETACTIVE "main"')
            sieve.close()


# ---- after the move ----

class Delivery(NamedTuple):
    user: str  # or "" for none
    kind: str
    address: str

    @property
    def subject(self):
        return f"delivery {self.kind} to {self.address}"


def deliveries(plan, default_domain):
    def address(user, detail=""):
        local, _, domain = user.partition("@")
        return f"{local}{detail}@{domain or default_domain}"

    found = [Delivery("", "unknown", address("nobody-here"))]
    for user in plan.users:
        kinds = ["plain", "spam", *plan.rules.get(user, [])]
        kinds += ["large"] * (plan.quotas.get(user) == 100)
        found += [Delivery(user, kind, address(user)) for kind in kinds]
        found += [Delivery(user, "detail", address(user, detail))
                  for detail in ("+Team", "+Lists")]
    found += [Delivery("", "post", address(key.owner, "+" + key.path[0]))
              for key in plan.folders
              if key.public and key.path in (("News",), ("Board",))]
    return sorted(found, key=lambda one: one.kind == "large")


def go_on_working(service, plan, mail):
    """Each user makes a folder and gets mail. Returns the replies' classes."""
    for user in plan.users:
        with Session(service, user) as session:
            ok(session.create(session.quoted(Key(user, ("Later",)))))
    replies = {}
    with murder.Lmtp(service.lmtp, service.host) as lmtp:
        for number, one in enumerate(mail):
            text = (f"From: {OUTSIDER}\r\nTo: all@example.org\r\n"
                    f"Message-ID: <{number}@outside.test>\r\n"
                    f"Subject: {one.subject}\r\n\r\n"
                    + "text\r\n" * (30000 if one.kind == "large" else 1))
            answers = lmtp.deliver(OUTSIDER, [one.address], text.encode())
            replies[one] = answers[one.address][0] // 100
    return replies
