"""Checks of IMAP responses that no command has asked for."""

import re

import murder
from imap_client import Imap


class Client(Imap):
    def __init__(self, node, user):
        super().__init__(node.imap_port, user, seconds=30)

    def talk(self, command):
        """All responses, the tagged one last and without its tag."""
        status = self.command(command)
        return [*self.untagged, status]

    def add(self, mailbox, number):
        return self.append(mailbox, murder.message(number))

    def expect(self, *wanted):
        """These come next, unasked. A # in them stands for any number."""
        same([self.response() for _ in wanted], *wanted)

    def quiet(self):
        """NOOP reports all that was acknowledged before it: nothing."""
        same(self.ok("NOOP"))


def fits(line, wanted):
    return re.fullmatch(re.escape(wanted).replace(r"\#", r"\d+"), line)


def same(lines, *wanted):
    assert len(lines) == len(wanted) and all(map(fits, lines, wanted)), lines


def deliver(node, user, number):
    with node.lmtp() as lmtp:
        answer = lmtp.deliver("a@example.org", [user], murder.message(number))
    assert answer[user][0] == 250, answer
