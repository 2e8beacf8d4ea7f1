"""A plain IMAP client for tests of SORT and THREAD: imaplib is too slow for
large mailboxes, and knows neither MULTIAPPEND nor ESEARCH."""

import socket
import time

BATCH = 500


class Client:
    def __init__(self, port, user, password, mailbox=None):
        self.sock = socket.create_connection(("127.0.0.1", port), timeout=600)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.sock.makefile("rb", buffering=1 << 20)
        self.file.readline()
        self.ok("LOGIN %s %s" % (user, password))
        if mailbox:
            self.ok("SELECT " + mailbox)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.file.close()
        self.sock.close()

    def send(self, command, tag="a"):
        text = command if isinstance(command, bytes) else command.encode()
        self.sock.sendall(b"%s %s\r\n" % (tag.encode(), text))

    def read(self):
        """The untagged lines without "* ", and the tagged one."""
        lines = []
        while (line := self.file.readline().decode("latin-1"))[:2] == "* ":
            lines.append(line[2:].rstrip())
        assert line, "the server has closed the connection"
        return lines, line.rstrip().split(" ", 1)[1]

    def ok(self, command, tag="a"):
        self.send(command, tag)
        lines, status = self.read()
        assert status.startswith("OK"), (command[:80], status)
        return lines

    def result(self, command):
        """What follows the name of the SORT, THREAD or SEARCH response."""
        found, = (line for line in self.ok(command)
                  if line.startswith(("SORT", "THREAD", "SEARCH")))
        return found.partition(" ")[2]

    def numbers(self, command):
        return list(map(int, self.result(command).split()))

    def append(self, mailbox, messages):
        """`messages` yields (arrival in seconds since 1970, bytes)."""
        batch = []
        for arrival, text in messages:
            date = time.strftime("%d-%b-%Y %H:%M:%S", time.gmtime(arrival))
            batch.append(b' "%s +0000" {%d+}\r\n%s' % (date.encode(), len(text),
                                                       text))
            if len(batch) == BATCH:
                self.ok(b"APPEND " + mailbox.encode() + b"".join(batch))
                batch = []
        if batch:
            self.ok(b"APPEND " + mailbox.encode() + b"".join(batch))
