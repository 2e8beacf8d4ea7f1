"""Murder as the master and the frontend of two stock Cyrus backends.

    test = murder.Tests()
    site = cyrus_front.Site()

    @test
    def somebody_reads_mail():
        site.login(site.user("jane", site.first)).ok("SELECT INBOX")

    site.run(test)

The second backend has the alternate namespace and '/' as its separator, so the
two spell every name differently.
"""

import contextlib
import os
import re
import signal
import socket
import sys

import masters
import stock
from interop import murder
from murder import ok
from polling import until
from imap_client import Imap, literal

WAIT_S = 90


class Client(Imap):
    """Adds commands on the numbered messages of text()."""

    def __init__(self, port):
        super().__init__(port, may_reset=True, seconds=WAIT_S)

    def fails(self, code, command):
        answer = self.no(command)
        assert answer.startswith("[%s]" % code), (command[:200], answer)

    def add(self, mailbox, *numbers, options="", size=0):
        self.ok("APPEND %s%s" % (mailbox, "".join(
            " %s%s" % (options, literal(text(number, size)))
            for number in numbers)))

    def numbers(self, mailbox=None):
        """Those in the subjects of a mailbox, or of the selected one."""
        if mailbox:
            self.ok("EXAMINE " + mailbox)
        return [
            int(number) for number in re.findall(
                r"Subject: message (\d+)", "".join(
                    self.data(
                        "UID FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")))
        ]

    def listed(self, command='LIST "" *'):
        """{name: attributes}"""
        found = (re.fullmatch(r'(?:LIST|LSUB) \((.*?)\) "/" "?(.*?)"?', line)
                 for line in self.data(command))
        return {match[2]: set(match[1].split()) for match in found if match}


def text(number, size=0):
    return murder.message(number).decode() + "%062d\r\n" % number * (size // 64)


class Backend(stock.Cyrus):
    def __init__(self, name, alternate):
        self.alternate = alternate
        super().__init__(name, masters.NAME)

    def write(self, name, text):
        if name == "imapd.conf":
            if self.alternate:
                text = re.sub(r"(altnamespace|unixhierarchysep): no",
                              r"\1: yes", text)
            text += "imapidlepoll: 1s\n"
        super().write(name, text)

    def admin(self, verb, name, *words):
        """A command of the administrator on an internal name."""
        client = self.imap("cyrus")
        if self.alternate:
            name = name.replace(".", "/")
        ok(client.xatom(verb, name, *words))
        client.logout()

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.process.wait()
        until(lambda: not self.listens(), "its processes live on", WAIT_S)

    def listens(self):
        with socket.socket() as sock:
            return sock.connect_ex((self.address, stock.IMAP)) == 0

    def revive(self):
        if self.process.poll() is not None:
            self.__enter__()

    def register(self, node):
        def backend_added():
            status, _ = node.try_ctl("backend", "add", self.name, "--imap",
                                     self.address + ":143", "--tls", "none",
                                     "--user", "murder",
                                     stdin=stock.PASSWORD + "\n")
            return status == 0

        until(backend_added, "backend add fails", WAIT_S)


class Site:
    backend = Backend

    def __init__(self, count=1, alternate=True, **options):
        self.alternate = alternate
        self.count, self.options = count, options
        self.nodes = self.node = self.first = self.second = None

    def user(self, name, backend=None):
        """A user with our password, and an INBOX on `backend` or with us."""
        self.node.ctl("user", "add", *["--no-mailbox"] * bool(backend), name,
                      stdin=murder.PASSWORD % name + "\n")
        if backend:
            backend.admin("CREATE", "user." + name)
        return name

    def share(self, owner, backend, guest, rights="lrswipkxte"):
        """The owner's INBOX; returns the name under which the guest sees it."""
        if backend:
            backend.admin("SETACL", "user." + owner, guest, rights)
        else:
            self.node.ctl("mailbox", "acl", "user." + owner, guest, rights)
        return '"Other Users/%s"' % owner

    def login(self, name, node=None):
        client = Client((node or self.node).imap_port)
        client.ok('LOGIN %s "%s"' % (name, murder.PASSWORD % name))
        return client

    def run(self, test):
        """Does not return."""
        missing = stock.missing()
        if missing:
            print("ok all # SKIP " + missing)
            sys.exit()
        stock.alone(masters.HOSTS)
        with contextlib.ExitStack() as stack:
            self.nodes = stack.enter_context(
                masters.Masters(count=self.count, **self.options))
            self.node = self.nodes[0]
            self.first = stack.enter_context(self.backend("be1", False))
            self.second = stack.enter_context(
                self.backend("be2", self.alternate))
            for backend in (self.first, self.second):
                backend.register(self.node)
            status = 0
            try:
                test.run()
            except SystemExit as end:
                status = end.code
            if status:
                sys.stderr.write(stock.log_tail(20))
        sys.exit(status)
