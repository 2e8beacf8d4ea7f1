"""An IMAP client that shows every byte, and can compress (RFC 4978)."""

import re
import socket
import ssl
import zlib

import murder

WAIT_S = 60


def literal(data):
    return b"{%d+}\r\n%s" % (len(data), data)


class Wire:
    """A response is one string of bytes, with its literals."""

    def __init__(self, port, user=None, tls=False, host="127.0.0.1"):
        self.sock = socket.create_connection((host, port), WAIT_S)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.deflate = self.inflate = None
        self.heard = b""
        self.raw = b""  # received, and not inflated yet
        self.received = 0
        self.ends = None  # true while the last compressed bytes are read
        self.tail = b""
        if tls:
            self.start_tls()
        self.response()
        if user:
            self.login(user)

    def start_tls(self):
        self.sock = ssl._create_unverified_context().wrap_socket(self.sock)

    def login(self, user):
        return self.ok("LOGIN %s %s" % (user, murder.PASSWORD % user))

    def pack(self, data, flush=zlib.Z_SYNC_FLUSH):
        if not self.deflate:
            return data
        return self.deflate.compress(data) + self.deflate.flush(flush)

    def send(self, data):
        self.sock.sendall(self.pack(data))

    def more(self):
        if not self.raw:
            self.raw = self.sock.recv(1 << 16)
            self.received += len(self.raw)
        if not self.raw:
            raise EOFError("closed after %r" % self.heard[-200:])
        count = len(self.raw)
        if self.ends:  # plain text may follow the flush
            count = 1
        piece, self.raw = self.raw[:count], self.raw[count:]
        self.heard += self.inflate.decompress(piece) if self.inflate else piece
        if self.ends:
            self.tail = (self.tail + piece)[-4:]

    def take(self, count):
        while len(self.heard) < count:
            self.more()
        data, self.heard = self.heard[:count], self.heard[count:]
        return data

    def response(self):
        text = b""
        while True:
            while b"\r\n" not in self.heard:
                self.more()
            line = self.take(self.heard.index(b"\r\n") + 2)
            size = re.search(rb"\{(\d+)\}\r\n$", line)
            if not size:
                return text + line[:-2]
            text += line + self.take(int(size[1]))

    def until(self, start):
        found = [self.response()]
        while not found[-1].startswith(start):
            found.append(self.response())
        return found

    def command(self, text):
        self.send(b"t %s\r\n" % (text.encode() if isinstance(text, str)
                                 else text))
        return self.until(b"t ")

    def ok(self, text):
        found = self.command(text)
        assert found[-1].startswith(b"t OK"), (text[:80], found[-3:])
        return b"\n".join(found)

    def no(self, text):
        """The code and text of the NO."""
        last = self.command(text)[-1]
        assert last.startswith(b"t NO "), (text[:80], last)
        return last[5:].decode()

    def capabilities(self):
        return set(self.ok("CAPABILITY").decode().split("\n")[0].split()[2:])

    def append(self, mailbox, data, flags=""):
        self.ok(b"APPEND %s (%s) %s" % (mailbox.encode(), flags.encode(),
                                       literal(data)))

    def body(self, uid, section=""):
        text = self.ok("UID FETCH %d BODY.PEEK[%s]" % (uid, section))
        size = re.search(rb"\{(\d+)\}\r\n", text)
        return text[size.end():size.end() + int(size[1])]

    def compress(self):
        self.ok("COMPRESS DEFLATE")
        self.raw, self.heard = self.heard + self.raw, b""
        self.deflate = zlib.compressobj(wbits=-15)
        self.inflate = zlib.decompressobj(-15)

    def unauthenticate(self, then=b"", flush=zlib.Z_SYNC_FLUSH, split=False):
        """Ends compression too; `then` is pipelined in plain text."""
        data = self.pack(b"u UNAUTHENTICATE\r\n", flush) + then
        for piece in ([data[i:i + 1] for i in range(len(data))] if split
                      else [data]):
            self.sock.sendall(piece)
        self.ends, self.tail = self.inflate, b""
        assert self.response().startswith(b"u OK")
        while self.ends and self.tail != b"\0\0\xff\xff":
            self.more()
        self.deflate = self.inflate = self.ends = None
