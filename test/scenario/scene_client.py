"""A client of a scene: says lines, and waits for what is expected."""

import re
import time

from imap_client import Imap

PATIENCE_S = 20


def octets(text):
    return text.encode("latin-1")


class Client(Imap):
    """One connection; what it hears is kept until it is taken."""

    def __init__(self, node, tls=True):
        super().__init__(node.imaps_port if tls else node.imap_port, tls=tls,
                         seconds=PATIENCE_S)
        assert self.greeting.startswith("* OK ["), self.greeting
        self.closed = False
        self.user = None
        self.selected = None

    def say(self, text):
        self.sock.settimeout(PATIENCE_S)
        self.try_send(text)  # the response shows why it failed

    def more(self, end):
        """False: there is no more, or not in time."""
        left = end - time.monotonic()
        if self.closed or left <= 0:
            return False
        self.sock.settimeout(left)
        try:
            self.closed = not self.fill()
        except TimeoutError:
            return False
        except OSError:
            self.closed = True
        return not self.closed

    def hear(self, expected):
        """As many lines as are expected, or up to the same tagged answer."""
        end = time.monotonic() + PATIENCE_S
        tag = re.match(rb"[^ *+]+ (?=OK|NO|BAD)",
                       expected.split(b"\r\n")[-2])
        last = tag and re.compile(rb"^" + re.escape(tag[0]) +
                                  rb"(OK|NO|BAD) .*\r\n", re.M)
        while (self.unread.count(b"\r\n") < expected.count(b"\r\n") and
               not (last and last.search(self.unread)) and self.more(end)):
            pass
        return self.read(len(self.unread))

    def ends(self):
        """Whether the server closes without another word."""
        end = time.monotonic() + PATIENCE_S
        while self.more(end):
            pass
        return self.closed and not self.unread

    def run(self, *commands):
        """Says all, then looks at the answers, which must be OK."""
        self.say(octets("".join("%d %s\r\n" % item
                                for item in enumerate(commands))))
        answers = []
        for number, command in enumerate(commands):
            status = self.finish(str(number))
            assert status.startswith("OK"), (command, status)
            answers.append(self.untagged)
        return answers

    def log_in_as(self, user, password):
        self.run("LOGIN %s %s" % (user, password))
        self.user = user
