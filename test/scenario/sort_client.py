"""IMAP commands for tests of SEARCH, SORT and THREAD on large mailboxes."""

import time

from imap_client import Imap

BATCH = 500


class Client(Imap):
    def __init__(self, port, user, password, mailbox=None):
        super().__init__(port, user, password, mailbox, seconds=600)

    def result(self, command):
        """What follows the name of the SORT, THREAD or SEARCH response."""
        found, = (line for line in self.data(command)
                  if line.startswith(("SORT", "THREAD", "SEARCH")))
        return found.rstrip().partition(" ")[2]

    def numbers(self, command):
        return list(map(int, self.result(command).split()))

    def load(self, mailbox, messages):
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
