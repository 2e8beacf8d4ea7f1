"""What the tests of users, aliases, ACL groups and domains share."""

import re

import murder
from login_client import Client
from murder import PASSWORD

WAIT_S = 60


class Session(Client):
    """An IMAP session that keeps the untagged lines of its last command."""

    def __init__(self, node, user, password=None):
        super().__init__(node)
        self.lines = []
        self.ok('LOGIN "%s" "%s"' % (user, password or PASSWORD % user))

    def command(self, text):
        self.send("a " + text)
        self.lines = []
        while True:
            line = self.line()
            if line.startswith(("a ", "* BYE")):
                return line[2:]
            self.lines.append(line)

    def ok(self, text):
        reply = self.command(text)
        assert reply.startswith("OK"), (text, reply)
        return "\n".join(self.lines)

    def no(self, text, words=""):
        reply = self.command(text)
        assert reply.startswith("NO") and words in reply, (text, reply)

    def names(self, pattern="*", command="LIST"):
        self.ok('%s "" "%s"' % (command, pattern))
        return sorted(re.sub(r'^[^)]*\) "." ', "", line).strip('"')
                      for line in self.lines)

    def rights(self, folder):
        letters = self.ok('MYRIGHTS "%s"' % folder).split()[-1]
        return re.sub("[cd]", "", letters)

    def count(self, folder="INBOX"):
        status = self.ok('STATUS "%s" (MESSAGES)' % folder)
        return int(re.search(r"MESSAGES (\d+)", status)[1])


def add_users(node, *names):
    for name in names:
        node.user(name)


def add_administrator(node, name, domain=None):
    """One without an INBOX, of the cluster or of a domain."""
    node.ctl("user", "add", "--no-mailbox", name, stdin=PASSWORD % name)
    if domain:
        node.ctl("domain", "grant", domain, name)
    else:
        node.ctl("user", "set", name, "--admin")


def deliver(node, number, *addresses):
    """The code of the last reply to each address."""
    with node.lmtp() as lmtp:
        answers = lmtp.deliver("a@example.net", addresses,
                               murder.message(number))
        assert lmtp.command("NOOP")[0] == 250, "a reply too many"
    return [answers[address][0] for address in addresses]


def counts(node, *users):
    return [Session(node, user).count() for user in users]


def refused(node, words, *command):
    done = node.run_ctl(*command)
    assert done.returncode == 1 and words in done.stderr, (command, done)
