"""A buffered connection to a server, for clients and for raw exchanges.

Text is UTF-8. Other bytes appear as surrogates, so decoding loses nothing.
"""

import contextlib
import socket
import ssl
import struct

TLS = ssl._create_unverified_context()


class Closed(EOFError):
    """The server has closed. The argument is its incomplete last response."""


def encode(data):
    if isinstance(data, str):
        return data.encode(errors="surrogateescape")
    return data


def decode(data):
    return data.decode(errors="surrogateescape")


def connect(where, source=None, host="127.0.0.1", seconds=60):
    """`where` is a port, or the path of a Unix socket."""
    if isinstance(where, int):
        sock = socket.create_connection((host, where), seconds,
                                        source and (source, 0))
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return sock
    sock = socket.socket(socket.AF_UNIX)
    # With a timeout, a full backlog would fail at once. Let the kernel wait.
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO,
                    struct.pack("ll", seconds, 0))
    sock.connect(where)
    sock.settimeout(seconds)
    return sock


class Connection:
    """Sends `header` before TLS. With `may_reset`, a reset counts as a close.

    The other options are those of connect().
    """

    def __init__(self, where, header=b"", tls=False, may_reset=False,
                 **options):
        self.sock = connect(where, **options)
        self.may_reset = may_reset
        self.unread = bytearray()
        if header:
            self.sock.sendall(header)
        if tls:
            self.start_tls()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()

    def close(self):
        self.sock.close()

    def start_tls(self):
        assert not self.unread, self.unread
        self.sock = TLS.wrap_socket(self.sock)

    def send(self, data):
        self.sock.sendall(encode(data))

    def send_line(self, data):
        self.send(encode(data) + b"\r\n")

    def try_send(self, data):
        """For input that the server may cut short."""
        with contextlib.suppress(OSError):
            self.send(data)

    def receive(self):
        try:
            return self.sock.recv(1 << 16)
        except ConnectionResetError:
            if not self.may_reset:
                raise
            return b""

    def fill(self):
        """Waits for more input. False at the end of the connection."""
        data = self.receive()
        self.unread += data
        return bool(data)

    def read(self, count):
        """`count` bytes; fewer at the end of the connection."""
        while len(self.unread) < count and self.fill():
            pass
        data = bytes(self.unread[:count])
        del self.unread[:count]
        return data

    def line(self):
        """With its line end; empty at the end of the connection."""
        searched = 0
        while (end := self.unread.find(b"\n", searched)) < 0:
            searched = len(self.unread)
            if not self.fill():
                return decode(self.read(searched))
        return decode(self.read(end + 1))

    def lines_to(self, *starts):
        """The text up to a line that begins so, or up to the end."""
        text = ""
        while True:
            line = self.line()
            text += line
            if not line or line.startswith(starts):
                return text

    def rest(self, seconds=None):
        """The text up to the end of the connection."""
        if seconds is not None:
            self.sock.settimeout(max(seconds, 0.001))
        while self.fill():
            pass
        return decode(self.read(len(self.unread)))
