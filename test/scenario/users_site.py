"""What the tests of users, aliases, ACL groups and domains share."""

import re

import murder
from login_client import Client
from murder import PASSWORD

WAIT_S = 60


class Session(Client):
    """A logged-in session, with commands on folders."""

    def __init__(self, node, user, password=None):
        super().__init__(node)
        self.ok('LOGIN "%s" "%s"' % (user, password or PASSWORD % user))

    def names(self, pattern="*", command="LIST"):
        self.ok('%s "" "%s"' % (command, pattern))
        return sorted(
            re.sub(r'^[^)]*\) "." ', "", line).strip('"')
            for line in self.untagged)

    def rights(self, folder):
        letters = self.text('MYRIGHTS "%s"' % folder).split()[-1]
        return re.sub("[cd]", "", letters)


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
