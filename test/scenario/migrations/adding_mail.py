#!/usr/bin/env python3
"""Whatever its source, a mailbox gets the mail that it lacks, and only once."""

import contextlib
import os
import select
import socket
import subprocess
from pathlib import Path

import account
import murder
import odd_server
from migrations import pulling
from murder import message, ok
from polling import until

test = murder.Tests()

# More than one batch. The last ten are copies of the first.
TEXTS = [message(number % 105) for number in range(115)]
CUT_AT = 103
DATE = account.parse_date(odd_server.DATE)
MAIL = [account.Message({"\\Seen"}, DATE, text) for text in TEXTS]
CRASHED = 86


def append(node, texts):
    with node.imap("jane") as imap:
        imap.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for text in texts:
            ok(imap.append("INBOX", "(\\Seen)",
                           '"%s"' % odd_server.DATE.decode(), text))


def inbox(node):
    with node.imap("jane") as imap:
        return account.folder(imap, "INBOX")


def mail(node):
    return list(inbox(node).messages.values())


def in_any_order(messages):
    return sorted(messages, key=lambda one: one.text)


def relay_until(listener, node, process, marker, stored, hidden=None):
    """Connects `process` with the admin socket, until it sends `marker`, and
    returns whether it has. The key `hidden` is renamed in answers."""
    peers, sent = {}, b""
    with contextlib.ExitStack() as stack:
        while process.poll() is None:
            for source in select.select([listener, *peers], [], [], 0.1)[0]:
                if source is listener:
                    ours = stack.enter_context(listener.accept()[0])
                    its = stack.enter_context(socket.socket(socket.AF_UNIX))
                    its.connect(os.path.join(node.data, "admin.sock"))
                    peers.update({ours: its, its: ours})
                elif not (piece := source.recv(65536 if hidden else 1024)):
                    peers.pop(source).shutdown(socket.SHUT_WR)
                elif marker in (sent := sent[-len(marker):] + piece):
                    peers[source].sendall(piece.partition(marker)[0])
                    until(lambda: len(mail(node)) >= stored, "a batch")
                    process.kill()
                    return True
                else:
                    peers[source].sendall(
                        piece.replace(hidden, hidden.upper()) if hidden
                        else piece)
    return False


class Command:
    """Adds MAIL to jane's INBOX."""

    def __init__(self, node, *words):
        self.node, self.words = node, words

    def run(self):
        return self.node.run_ctl(*self.words)

    def finish(self):
        self.node.ctl(*self.words)

    def interrupt(self, stored=0):
        """Not before the mailbox has `stored` messages."""
        assert self.relay(b"Subject: message %d\r" % CUT_AT, stored)

    def relay(self, marker, stored=0, hidden=None):
        path = self.node.folder + "/relay"
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            listener.listen()
            with subprocess.Popen([os.path.join(murder.BUILD, "murderctl"),
                                   "--socket", path, *self.words],
                                  stdout=subprocess.DEVNULL) as process:
                return relay_until(listener, self.node, process, marker,
                                   stored, hidden)


class LateCommand(Command):
    """The daemon fetches the mail, so it is the daemon that stops."""

    def interrupt(self):
        if murder.has_faults():
            self.node.stop()
            self.node.start({"MURDER_CRASH_AT": "late_stored:%d" % CUT_AT})
            assert self.run().returncode == 3
            assert self.node.process.wait(murder.START_S) == CRASHED
            self.node.start()


@contextlib.contextmanager
def node_with_jane():
    with murder.Node(settings="mail_groups = 1;") as node:
        node.user("jane")
        yield node


@contextlib.contextmanager
def maildir(uids=False):
    with node_with_jane() as node:
        folder = Path(node.folder, "Maildir")
        (folder / "cur").mkdir(parents=True)
        lines = ["3 V77 N%d\n" % (len(TEXTS) + 1)]
        for uid, text in enumerate(TEXTS, 1):
            name = "1700000%03d.M1.host" % uid
            path = folder / "cur" / (name + ":2,S")
            path.write_bytes(text)
            os.utime(path, (DATE.timestamp(),) * 2)
            lines.append("%d :%s\n" % (uid, name))
        if uids:
            (folder / "dovecot-uidlist").write_text("".join(lines))
        yield Command(node, "import", "--user", "jane", str(folder))


def maildir_with_uids():
    return maildir(uids=True)


@contextlib.contextmanager
def salvage():
    with node_with_jane() as old, node_with_jane() as node:
        append(old, TEXTS)
        old.stop()
        old.ctl("salvage", old.data, old.folder + "/out")
        yield Command(node, "import-salvaged", old.folder + "/out")


@contextlib.contextmanager
def backup():
    with node_with_jane() as node:
        append(node, TEXTS)
        node.ctl("backup", node.folder + "/backup")
        with node.imap("jane") as imap:
            ok(imap.select("INBOX"))
            ok(imap.store("1:*", "+FLAGS.SILENT", "(\\Deleted)"))
            ok(imap.expunge())
        yield Command(node, "restore", node.folder + "/backup", "--user",
                      "jane")


@contextlib.contextmanager
def late_mail():
    with pulling.site() as (old, node):
        pulling.migrate(node)
        for text in TEXTS:
            old.folder(b"INBOX").add(text, flags=b"\\Seen")
        yield LateCommand(node, "migrate", "late", "jane")


def each_source():
    for source in maildir, maildir_with_uids, salvage, backup, late_mail:
        print("#", source.__name__)
        with source() as command:
            yield source, command, command.node
            command.node.verify()


@test
def a_second_run_completes_an_interrupted_one_and_a_third_adds_nothing():
    for _, command, node in each_source():
        command.interrupt()
        assert len(mail(node)) <= CUT_AT
        command.finish()
        complete = inbox(node)
        assert list(complete.messages.values()) == MAIL
        command.finish()
        assert inbox(node) == complete


@test
def a_full_mailbox_with_one_of_two_copies_takes_all_the_rest():
    for source, command, node in each_source():
        append(node, TEXTS[:1])
        node.ctl("user", "set", "jane", "--quota-messages", "1")
        with node.imap("jane") as imap:
            assert imap.append("INBOX", None, None, TEXTS[1])[0] == "NO"
        command.finish()
        # Late mail is known by its UID on the old server, not by its text.
        extra = MAIL[:1] if source is late_mail else []
        assert in_any_order(mail(node)) == in_any_order(MAIL + extra)


def unseen_by_bob(node, change=None):
    with node.imap("bob") as imap:
        ok(imap.select('"Other Users/jane"'))
        if change:
            ok(imap.store(*change, "(\\Seen)"))
        return [int(one) for one in ok(imap.search(None, "UNSEEN"))[0].split()]


@test
def a_repeated_restore_keeps_what_other_readers_have_seen():
    with node_with_jane() as node:
        node.user("bob")
        append(node, TEXTS)
        with node.imap("jane") as imap:
            ok(imap.setacl("INBOX", "bob", "lrs"))
            assert unseen_by_bob(node, ("2:49,51:*", "+FLAGS")) == [1, 50]
            node.ctl("backup", node.folder + "/backup")
            ok(imap.select("INBOX"))
            ok(imap.store("3:*", "+FLAGS.SILENT", "(\\Deleted)"))
            ok(imap.expunge())
        unseen_by_bob(node, ("1", "+FLAGS"))
        assert unseen_by_bob(node, ("2", "-FLAGS")) == [2]
        command = Command(node, "restore", node.folder + "/backup", "--user",
                          "jane")
        command.interrupt(stored=100)
        unseen_by_bob(node, ("7", "-FLAGS"))
        command.finish()
        assert mail(node) == MAIL
        assert unseen_by_bob(node) == [2, 7, 50], unseen_by_bob(node)
        node.verify()


@test
def a_daemon_of_0_26_gets_the_readers_after_the_messages():
    with node_with_jane() as node:
        node.user("bob")
        append(node, TEXTS[:3])
        with node.imap("jane") as imap:
            ok(imap.setacl("INBOX", "bob", "lrs"))
            assert unseen_by_bob(node, ("2", "+FLAGS")) == [1, 3]
            node.ctl("backup", node.folder + "/backup")
            ok(imap.select("INBOX"))
            ok(imap.store("2:*", "+FLAGS.SILENT", "(\\Deleted)"))
            ok(imap.expunge())
        command = Command(node, "restore", node.folder + "/backup", "--user",
                          "jane")
        assert not command.relay(b'{"reader":', hidden=b"takes_readers")
        assert mail(node) == MAIL[:3]
        assert unseen_by_bob(node) == [1, 3]


test.run()
