"""An IMAP client that reads responses which no command has asked for."""

import re

import murder


class Client:
    def __init__(self, node, user):
        self.imap = node.imap(user)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.imap.shutdown()

    def send(self, text):
        self.imap.send(text.encode())

    def line(self):
        """The next response, with its literals."""
        text = self.imap.readline()
        assert text, "the connection was closed"
        while size := re.search(rb"\{(\d+)\}\r\n\Z", text):
            text += self.imap.read(int(size[1])) + self.imap.readline()
        return text.decode()[:-2]

    def talk(self, command):
        """All responses, the tagged one last and without its tag."""
        self.send("t " + command + "\r\n")
        lines = []
        while not (line := self.line()).startswith("t "):
            lines.append(line)
        return [*lines, line[2:]]

    def ok(self, command):
        """The untagged responses of a command that must succeed."""
        *lines, last = self.talk(command)
        assert last.startswith("OK"), (command, lines, last)
        return lines

    def append(self, mailbox, number):
        text = murder.message(number).decode()
        return self.ok("APPEND %s {%d+}\r\n%s" % (mailbox, len(text), text))

    def expect(self, *wanted):
        """These come next, unasked. A # in them stands for any number."""
        same([self.line() for _ in wanted], *wanted)

    def until(self, wanted):
        """Skips responses, since changes may be reported in several steps."""
        while not fits(self.line(), wanted):
            pass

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
