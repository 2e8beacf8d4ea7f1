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

WAIT_S = 90


class Closed(Exception):
    """The server has closed the connection. Its argument is what it had sent
    of the last response."""


class Client:
    """Shows every byte. Responses are strings that include their literals."""

    def __init__(self, port):
        self.sock = socket.create_connection(("127.0.0.1", port), WAIT_S)
        self.file = self.sock.makefile("rb")
        self.untagged = []
        self.read()

    def close(self):
        self.file.close()
        self.sock.close()

    def send(self, text):
        self.sock.sendall(text.encode("latin-1"))

    def read(self):
        data = b""
        while True:
            line = self.file.readline()
            data += line
            if not line.endswith(b"\r\n"):
                raise Closed(data.decode("latin-1"))
            size = re.search(rb"\{(\d+)\}\r\n$", line)
            if not size:
                return data[:-2].decode("latin-1")
            data += self.file.read(int(size[1]))

    def finish(self):
        """The tagged response without its tag, or a continuation request."""
        self.untagged = []
        while (response := self.read()).startswith("* "):
            self.untagged.append(response[2:])
        assert response.startswith(("tag ", "+")), response
        return response.removeprefix("tag ")

    def run(self, command):
        self.send("tag %s\r\n" % command)
        return self.finish()

    def ok(self, command):
        """The untagged responses."""
        answer = self.run(command)
        assert answer.startswith("OK "), (command[:200], answer)
        return self.untagged

    def no(self, code, command):
        answer = self.run(command)
        assert answer.startswith("NO [%s]" % code), (command[:200], answer)

    def until(self, pattern):
        while not re.search(pattern, response := self.read()):
            pass
        return response

    def rest(self):
        """The responses up to the end of the connection."""
        responses = []
        with contextlib.suppress(ConnectionResetError):
            try:
                while True:
                    responses.append(self.read())
            except Closed as cut:
                responses += filter(None, cut.args)
        return responses

    def append(self, mailbox, *numbers, options="", size=0):
        self.ok("APPEND %s%s" % (mailbox, "".join(
            " %s%s" % (options, literal(text(number, size)))
            for number in numbers)))

    def numbers(self, mailbox=None):
        """Those in the subjects of a mailbox, or of the selected one."""
        if mailbox:
            self.ok("EXAMINE " + mailbox)
        return [int(number) for number in re.findall(
            r"Subject: message (\d+)", "".join(self.ok(
                "UID FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")))]

    def listed(self, command='LIST "" *'):
        """{name: attributes}"""
        found = (re.fullmatch(r'(?:LIST|LSUB) \((.*?)\) "/" "?(.*?)"?', line)
                 for line in self.ok(command))
        return {match[2]: set(match[1].split()) for match in found if match}


def text(number, size=0):
    return murder.message(number).decode() + "%062d\r\n" % number * (size // 64)


def literal(data):
    return "{%d+}\r\n%s" % (len(data), data)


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
        until(lambda: not self.listens(), "its processes live on", 90)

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

        until(backend_added, "backend add fails", 90)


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
