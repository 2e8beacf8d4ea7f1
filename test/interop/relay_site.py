"""What the tests of the relay share: a node in front of Dovecot, and a client
that shows every byte.
"""

import contextlib
import re
import socket

import dovecot_server
from interop import murder

LOGIN = 'plain_without_tls = true; delay = "10ms";'
WAIT_S = 60


@contextlib.contextmanager
def site(*users, login="", proxy=True, default=True, tls="starttls", **options):
    """A node and a Dovecot that is its backend "old" and has these users."""
    with dovecot_server.Dovecot() as old, \
            murder.Node(login=LOGIN + login, **options) as node:
        old.user(*users)
        old.register(node, "old", *(["--default"] if default else []),
                     tls=tls, proxy=proxy)
        yield node, old


class Talk:
    """An IMAP client. A response is one string, with its literals."""

    def __init__(self, port, user=None, source="127.0.0.1"):
        self.sock = socket.create_connection(("127.0.0.1", port), WAIT_S,
                                             (source, 0))
        self.file = self.sock.makefile("rb")
        self.count = 0
        self.greeting = self.response()
        if user:
            self.welcome = self.ok("LOGIN %s %s"
                                   % (user, murder.PASSWORD % user))

    def close(self):
        self.file.close()
        self.sock.close()

    def send(self, text):
        self.sock.sendall(text if isinstance(text, bytes) else text.encode())

    def response(self):
        text = b""
        while True:
            line = self.file.readline()
            if not line.endswith(b"\n"):
                raise EOFError("closed after %r" % (text + line)[-200:])
            text += line
            literal = re.search(rb"\{(\d+)\}\r\n$", line)
            if not literal:
                return text[:-2].decode(errors="replace")
            text += self.file.read(int(literal[1]))

    def until(self, pattern):
        """The responses up to one that starts with the pattern."""
        found = [self.response()]
        while not re.match(pattern, found[-1]):
            found.append(self.response())
        return found

    def command(self, text):
        self.count += 1
        self.send("t%d %s\r\n" % (self.count, text))
        return self.until("t%d " % self.count)

    def ok(self, text):
        found = self.command(text)
        assert found[-1].split()[1] == "OK", (text[:80], found[-3:])
        return found

    def append(self, mailbox, octets, flags=""):
        return self.ok("APPEND %s (%s) {%d+}\r\n%s" % (
            mailbox, flags, len(octets), octets.decode()))

    def idle(self):
        self.send("i IDLE\r\n")
        self.until(r"\+ ")

    def rest(self):
        """All bytes until the connection is closed."""
        data = b""
        with contextlib.suppress(ConnectionResetError):
            while piece := self.file.read1(1 << 20):
                data += piece
        return data
