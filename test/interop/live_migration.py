"""Twenty users migrate while they work, whatever their old server is.

    live_migration.run(nodes, old_imap)

`nodes` are three. The first migrates and is killed; mail and clients come
through the other two. `old_imap(user)` logs in at the old server directly.
"""

import imaplib
import itertools
import os
import re
import shutil
import subprocess
import threading

import interop
from interop import murder
from murder import message, ok

import account  # of the scenarios
from polling import until

COUNT = 20
USERS = ["u%d" % number for number in range(1, COUNT + 1)]
MESSAGES = 30  # in each INBOX at the start
WAIT_S = 120
NOT_OWN = ("Other Users", "Shared", "user.", "news")

MBSYNC = """
IMAPStore far
Host 127.0.0.1
Port {port}
User {user}
Pass {password}
{tls} None
AuthMechs LOGIN

MaildirStore near
Path {mail}/
Inbox {mail}/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns * "!Other Users/*" "!Shared*/*"
Create Near
Expunge Near
Sync Pull
SyncState *
"""

OFFLINEIMAP = """
[general]
accounts = all
metadata = {mail}.state
fsync = no

[Account all]
localrepository = near
remoterepository = far

[Repository near]
type = Maildir
localfolders = {mail}

[Repository far]
type = IMAP
remotehost = 127.0.0.1
remoteport = {port}
remoteuser = {user}
remotepass = {password}
ssl = no
starttls = no
readonly = yes
folderfilter = lambda name: not name.startswith(("Other Users", "Shared"))
"""


def missing():
    for program in ("mbsync", "offlineimap"):
        if not shutil.which(program):
            return program + " is not installed"
    return None


def number_of(text):
    return int(re.search(rb"Subject: message (\d+)", text)[1])


class Mirror:
    """A Maildir that mbsync or offlineimap fills through a node."""

    def __init__(self, program, node, user):
        self.program = program
        self.node = node
        self.mail = os.path.join(node.folder, program + "-" + user)
        self.user = user
        os.mkdir(self.mail)
        old = b" 1.4" in interop.run("mbsync", "--version")
        with open(self.mail + ".rc", "w", encoding="ascii") as out:
            out.write((MBSYNC if program == "mbsync" else OFFLINEIMAP).format(
                port=node.imap_port, user=user, mail=self.mail,
                password=murder.PASSWORD % user,
                tls="SSLType" if old else "TLSType"))
        self.before = self.sync()

    def sync(self):
        """The number of the message in each file, whatever its flags."""
        interop.run(self.program, "-c", self.mail + ".rc",
                    "-a" if self.program == "mbsync" else "-o",
                    env={"HOME": self.node.folder}, timeout=WAIT_S)
        files = {}
        for base, _, names in os.walk(self.mail):
            if os.path.basename(base) not in ("cur", "new"):
                continue
            for name in names:
                with open(os.path.join(base, name), "rb") as file:
                    files[os.path.dirname(base), name.split(":")[0]] = (
                        number_of(file.read()))
        return files

    def check(self, folders):
        """Each message that it had is still in the same file, or is gone."""
        after = self.sync()
        numbers = sorted(number_of(one.text) for folder in folders.values()
                         for one in folder.messages.values())
        assert sorted(after.values()) == numbers, self.program
        kept = {file: number for file, number in self.before.items()
                if number in numbers}
        assert len(kept) > MESSAGES / 2
        assert kept.items() <= after.items(), self.program + " loaded again"


class User:
    """What the user's INBOX must hold, by what was acknowledged."""

    def __init__(self, name, node):
        self.name = name
        self.node = node
        self.client = None
        self.reconnects = 0
        self.delivered = []
        self.rounds = 0

    def fill(self, client, prefix, separator):
        """On the old server. The UIDs have gaps, also at the end."""
        for number in range(1, MESSAGES + 5):
            ok(client.append(
                "INBOX",
                "(\\Seen old%d)" % (number % 3) if number % 2 else None,
                '"%02d-Feb-2011 04:05:06 +0000"' % (number % 28 + 1),
                message(number, 100000 if number == 7 else 2000)))
        ok(client.select("INBOX"))
        ok(client.uid("STORE", "1,5,%d:*" % (MESSAGES + 3), "+FLAGS",
                      "\\Deleted"))
        ok(client.close())
        for number, name in enumerate(("Lists/deep/er", "Entw&APw-rfe"), 100):
            name = prefix + name.replace("/", separator)
            ok(client.create(name))
            ok(client.subscribe(name))
            ok(client.append(name, "(\\Draft)", None, message(number)))
        client.logout()

    def remember(self):
        """Through Murder, which still passes everything on."""
        client = self.node.imap(self.name)
        self.folders = account.folders(client, NOT_OWN)
        self.subscribed = set(account.listed(ok(client.lsub())))
        client.logout()
        client = self.node.imap(self.name)
        ok(client.xatom("ENABLE", "QRESYNC"))
        ok(client.select("INBOX", readonly=True))
        self.modseq = int(client.response("HIGHESTMODSEQ")[1][-1])
        client.logout()
        self.inbox = self.folders["INBOX"].messages
        self.first_uids = set(self.inbox)
        self.changed = set()

    def command(self, *words):
        """Repeats it on a new connection if the old one is closed."""
        while True:
            try:
                if self.client is None:
                    self.client = self.node.imap(self.name)
                    self.client.sock.settimeout(WAIT_S)
                    ok(self.client.select("INBOX"))
                return ok(self.client.uid(*words))
            except (imaplib.IMAP4.abort, ConnectionError):
                self.reconnects += 1
                assert self.reconnects < 5
                self.client = None

    def work(self, number):
        with self.node.lmtp() as lmtp:
            lmtp.sock.settimeout(WAIT_S)
            code, text = lmtp.deliver("a@example.org", [self.name],
                                      message(number))[self.name]
        assert code < 500, (code, text)
        if code == 250:
            self.delivered.append(number)
        uid = sorted(self.inbox)[self.rounds * 7 % len(self.inbox)]
        flag = ("\\Flagged", "\\Seen", "new")[self.rounds % 3]
        flags = self.inbox[uid].flags
        self.command("STORE", str(uid), "-FLAGS" if flag in flags else "+FLAGS",
                     "(%s)" % flag)
        flags ^= {flag}
        self.changed.add(uid)
        if self.rounds % 4 == 0 and len(self.inbox) > MESSAGES - 8:
            self.command("STORE", str(uid), "+FLAGS", "(\\Deleted)")
            self.command("EXPUNGE", str(uid))
            del self.inbox[uid]
        self.rounds += 1

    def check(self, node):
        client = node.imap(self.name)
        found = account.folders(client, NOT_OWN)
        assert set(account.listed(ok(client.lsub()))) == self.subscribed
        client.logout()
        assert set(found) == set(self.folders), (set(found), set(self.folders))
        for name in set(found) - {"INBOX"}:
            assert found[name] == self.folders[name], (
                self.name, name, found[name], self.folders[name])
        before, now = self.folders["INBOX"], found["INBOX"]
        assert now.uidvalidity == before.uidvalidity
        assert {uid: one for uid, one in now.messages.items()
                if uid < before.uidnext} == self.inbox, self.name
        new = [number_of(one.text) for uid, one in sorted(now.messages.items())
               if uid >= before.uidnext]
        assert new == self.delivered, (self.name, new, self.delivered)
        self.check_qresync(node, now)
        return found

    def check_qresync(self, node, now):
        client = node.imap(self.name)
        ok(client.xatom("ENABLE", "QRESYNC"))
        ok(client.select("INBOX (QRESYNC (%d %d))" % (now.uidvalidity,
                                                      self.modseq), True))
        assert int(client.response("HIGHESTMODSEQ")[1][-1]) > self.modseq
        vanished = set()
        for line in client.response("VANISHED")[1]:
            for part in line.split()[-1].split(b","):
                ends = [int(end) for end in part.split(b":")]
                vanished |= set(range(ends[0], ends[-1] + 1))
        assert self.first_uids - set(self.inbox) <= vanished
        assert not vanished & set(now.messages)
        assert {int(re.search(rb"UID (\d+)", line)[1])
                for line in client.response("FETCH")[1]} == {
            uid for uid in now.messages
            if uid in self.changed or uid not in self.first_uids}
        client.logout()


class Traffic:
    """Some threads that let the users work in turn, until the block ends."""

    def __init__(self, users):
        self.users = users
        self.numbers = itertools.count(1000)
        self.done = threading.Event()
        self.errors = []
        self.threads = [threading.Thread(target=self.work, args=(users[i::5],))
                        for i in range(5)]

    def work(self, users):
        try:
            for user in itertools.cycle(users):
                if self.done.wait(0.02):
                    return
                user.work(next(self.numbers))
        except Exception as error:
            self.errors.append(error)

    def await_round(self):
        rounds = [user.rounds for user in self.users]

        def all_advanced():
            return self.errors or all(
                user.rounds > before + 1
                for user, before in zip(self.users, rounds, strict=True))

        until(all_advanced, "users cannot work", WAIT_S)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *exception):
        self.done.set()
        for thread in self.threads:
            thread.join()
        if self.errors:
            raise self.errors[0]


def migrate_all(node):
    return subprocess.Popen(
        [os.path.join(murder.BUILD, "murderctl"), "--data", node.data,
         "migrate", "user", "--all"], stdout=subprocess.PIPE, text=True)


def run(nodes, old_imap, prefix="", separator="/"):
    """`prefix` and `separator` are those of the old server's folders."""
    users = [User(name, nodes[1 + number % 2])
             for number, name in enumerate(USERS)]
    for user in users:
        user.fill(old_imap(user.name), prefix, separator)
    for user in users:
        user.remember()
    mirrors = [Mirror(program, nodes[1], user) for program, user in zip(
        ("mbsync", "offlineimap") * 2, USERS[:2] + USERS[-2:], strict=True)]
    with Traffic(users) as traffic:
        traffic.await_round()
        with migrate_all(nodes[0]) as first:
            for _ in range(COUNT // 4):
                assert ": migrated " in first.stdout.readline()
            nodes[0].kill()
            assert first.wait() == 3
        nodes[0].start()
        with migrate_all(nodes[1]) as second:
            assert ": migrated " in second.communicate()[0]
            assert second.returncode == 0
        traffic.await_round()
    assert nodes[2].ctl("migrate", "user", "--all")["migrations"] == []
    found = {user.name: user.check(nodes[0]) for user in users}
    for mirror in mirrors:
        mirror.check(found[mirror.user])
    for node in nodes.living():
        node.verify()
    print("# %d deliveries, %d reconnections" % (
        sum(len(user.delivered) for user in users),
        sum(user.reconnects for user in users)))
