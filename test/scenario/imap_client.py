"""The IMAP client for tests that need more than imaplib shows or allows.

    jane = Imap(node.imap_port, "jane")
    assert "* 0 EXISTS" in jane.ok("SELECT INBOX")
    jane.no("COPY 1:* Absent", "[TRYCREATE]")

Commands are str or bytes, and are sent unchanged. A response is one str, with
its literals and without its last CRLF. A status is a tagged response without
its tag.
"""

import re
import zlib

import murder
from connection import Closed, Connection, decode, encode


def literal(data):
    """Non-synchronizing, and of the same type as `data`."""
    if isinstance(data, str):
        return decode(literal(encode(data)))
    return b"{%d+}\r\n%s" % (len(data), data)


class Imap(Connection):
    """Reads the greeting if `greet` is set, and logs in if there is a `user`.

    Commands have the tag "a", or with `numbered` a new tag each. The other
    options are those of Connection.
    """

    literal_start = r"\{(\d+)\}\r\n"
    shows_recent = False

    def __init__(self, where, user=None, password=None, mailbox=None, *,
                 greet=True, numbered=False, **options):
        super().__init__(where, **options)
        self.numbered, self.commands = numbered, 0
        self.tag = "a"
        self.untagged, self.status = [], None  # of the last command
        self.greeting = self.response() if greet else None
        if user:
            assert self.login(user, password).startswith("OK "), self.status
        if mailbox:
            self.ok("SELECT " + mailbox)

    # Responses

    def response(self):
        text = ""
        while True:
            line = self.line()
            if not self.shows_recent and line.startswith("* "):
                line = decode(murder.without_recent(encode(line)))
            text += line
            if not line.endswith("\n"):
                raise Closed(text)
            assert line.endswith("\r\n"), line
            size = re.search(self.literal_start, line[-30:])
            if not size:
                return text[:-2]
            text += decode(self.read(int(size[1])))

    def until(self, pattern):
        """The responses up to one that starts with the regular expression."""
        found = [self.response()]
        while not re.match(pattern, found[-1]):
            found.append(self.response())
        return found

    def last_responses(self):
        """Those up to the end of the connection; the last may be cut short."""
        found = []
        try:
            while True:
                found.append(self.response())
        except Closed as cut:
            return found + list(filter(None, cut.args))

    # Any command

    def begin(self, command, tag=None):
        self.commands += 1
        self.tag = tag or ("t%d" % self.commands if self.numbered else "a")
        self.send_line(encode(self.tag + " ") + encode(command))

    def finish(self, tag=None):
        """The status, a continuation request, or "BYE ..." if that is first."""
        start = (tag or self.tag) + " "
        self.untagged = []
        while re.match(r"\* (?!BYE)", response := self.response()):
            self.untagged.append(response)
        assert response.startswith((start, "+", "* BYE")), response
        self.status = response.removeprefix("* ").removeprefix(start)
        return self.status

    def command(self, command, tag=None):
        self.begin(command, tag)
        return self.finish()

    def ok(self, command, tag=None):
        """The untagged responses of a command that must succeed."""
        status = self.command(command, tag)
        assert status.startswith("OK "), (command[:200], status)
        return self.untagged

    def pipeline(self, commands):
        """Sends them in one write. Returns (status, untagged) of each."""
        self.send(b"".join(b"p%d %s\r\n" % (number, encode(command))
                           for number, command in enumerate(commands)))
        return [(self.finish("p%d" % number), self.untagged)
                for number in range(len(commands))]

    def data(self, command):
        """As ok(), without the leading "* "."""
        return [response[2:] for response in self.ok(command)]

    def text(self, command):
        """As ok(), joined by newlines."""
        return "\n".join(self.ok(command))

    def no(self, command, words=""):
        """The code and text of the NO, which must contain `words`."""
        status = self.command(command)
        assert status.startswith("NO ") and words in status, (command[:200],
                                                              status)
        return status[3:]

    # Common commands

    def login(self, user, password=None):
        """The status."""
        return self.command('LOGIN "%s" "%s"'
                            % (user, password or murder.PASSWORD % user))

    def logout(self):
        assert self.command("LOGOUT").startswith("BYE"), self.status
        assert self.finish().startswith("OK "), self.status

    def capabilities(self):
        return set(self.ok("CAPABILITY")[0].split()[2:])

    def append(self, mailbox, message, flags=""):
        return self.ok(encode("APPEND %s (%s) " % (mailbox, flags))
                       + literal(message))

    def body(self, uid, section=""):
        data = encode(self.text("UID FETCH %d BODY.PEEK[%s]" % (uid, section)))
        size = re.search(rb"\{(\d+)\}\r\n", data)
        return data[size.end():size.end() + int(size[1])]

    def count(self, mailbox="INBOX"):
        status = self.text('STATUS "%s" (MESSAGES)' % mailbox)
        return int(re.search(r"MESSAGES (\d+)", status)[1])

    def idle(self):
        """Enters IDLE, with the tag "i"."""
        assert self.command("IDLE", "i").startswith("+ "), self.status


class CompressingImap(Imap):
    """Adds COMPRESS (RFC 4978), and counts the bytes that it has received."""

    def __init__(self, *arguments, **options):
        self.deflate = self.inflate = None
        self.raw = b""  # received, and not inflated yet
        self.received = 0
        self.tail = None  # the last compressed bytes, while compression ends
        super().__init__(*arguments, **options)

    def pack(self, data, flush=zlib.Z_SYNC_FLUSH):
        if not self.deflate:
            return data
        return self.deflate.compress(data) + self.deflate.flush(flush)

    def send(self, data):
        super().send(self.pack(encode(data)))

    def fill(self):
        if not self.raw:
            self.raw = self.receive()
            self.received += len(self.raw)
        count = len(self.raw)
        if self.tail is not None:  # plain text may follow the flush
            count = 1
            self.tail = (self.tail + self.raw[:1])[-4:]
        piece, self.raw = self.raw[:count], self.raw[count:]
        self.unread += self.inflate.decompress(piece) if self.inflate else piece
        return bool(piece)

    def compress(self):
        self.ok("COMPRESS DEFLATE")
        self.raw = self.read(len(self.unread)) + self.raw
        self.deflate = zlib.compressobj(wbits=-15)
        self.inflate = zlib.decompressobj(-15)

    def unauthenticate(self, then=b"", flush=zlib.Z_SYNC_FLUSH, split=False):
        """Ends compression too; `then` is pipelined in plain text."""
        data = self.pack(b"u UNAUTHENTICATE\r\n", flush) + then
        for piece in ([bytes([byte]) for byte in data] if split else [data]):
            self.sock.sendall(piece)
        self.tail = b"" if self.inflate else None
        assert self.response().startswith("u OK")
        while self.inflate and self.tail != b"\0\0\xff\xff":
            assert self.fill(), "closed before the end of compression"
        self.deflate = self.inflate = self.tail = None


def exchange(imap, command):
    """Runs a command on a connection of imaplib, bypassing its parser.

    Returns the lines as they came. The last one has the tag "t".
    """
    imap.send(b"t %s\r\n" % encode(command))
    lines = []
    while not lines or not lines[-1].startswith(b"t "):
        lines.append(imap.readline())
        assert lines[-1], "the connection was closed"
    return lines
