"""A whole Cyrus murder: a frontend and two backends, with three Murders as their
master.

    test = murder.Tests()
    site = cyrus_site.Site()

    @test
    def somebody_gets_mail():
        site.new_user("u1", cyrus_site.BE1)

    site.run(test)
"""

import contextlib
import sys

import masters
import stock
from interop import murder
from murder import message, ok
from starvation import time_limit

BE1, BE2 = "be1.murder.test!default", "be2.murder.test!default"
FOLLOW_S = 30  # a frontend that has lost its master


def listed(client, pattern="*"):
    """Names that LIST shows."""
    return {line.decode().split(' "." ')[1].strip('"')
            for line in ok(client.list('""', pattern)) if line}


def subjects(client, mailbox="INBOX"):
    count = int(ok(client.select(mailbox))[0])
    if count == 0:
        return []
    data = ok(client.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (SUBJECT)])"))
    return [int(item[1].split()[-1]) for item in data
            if isinstance(item, tuple)]


def records(master, user):
    """What the master knows of a user's mailboxes."""
    return [record for record in master.list()
            if (record.name + ".").startswith("user.%s." % user)]


def places(user):
    """The same in short: {name: (kind, server)}."""
    with stock.mupdate(masters.NAME) as master:
        return {record.name: (record.kind, record.location.split(".")[0])
                for record in records(master, user)}


def has_clients(node):
    """Whether Cyrus is connected to this master."""
    octets = [int(octet) for octet in node.master.split(".")]
    here = "%02X%02X%02X%02X:%04X" % (*reversed(octets), stock.MUPDATE)
    with open("/proc/net/tcp", encoding="ascii") as file:
        return any(line.split()[1] == here and line.split()[3] == "01"
                   for line in file)


class Site:
    """`nodes` are the masters, `first` and `second` the backends."""

    def __init__(self):
        self.nodes = self.first = self.second = self.frontend = None

    def new_user(self, name, where):
        """INBOX at a backend of the admin's choice; the user's session."""
        admin = self.frontend.imap("cyrus")
        ok(admin.xatom("CREATE", "user." + name, where))
        admin.logout()
        return self.frontend.imap(name)

    def deliver(self, number, *recipients):
        """As a mail server does: what is put off it tries again."""
        with time_limit(FOLLOW_S) as is_over:
            while recipients:
                assert not is_over(), "put off for too long"
                with murder.Lmtp(stock.LMTP, self.frontend.address) as lmtp:
                    answers = lmtp.deliver("sender@example.org", recipients,
                                           message(number))
                assert all(code < 500 for code, _ in answers.values()), answers
                recipients = [name for name in recipients
                              if answers[name][0] != 250]

    def master_of_frontend(self):
        """It stays connected to one; backends come for each change."""
        node, = (node for node in self.nodes if has_clients(node))
        return node

    def run(self, test):
        """Does not return."""
        missing = stock.missing()
        if missing:
            print("ok all # SKIP " + missing)
            sys.exit()
        stock.alone(masters.HOSTS)
        with contextlib.ExitStack() as stack:
            self.nodes = stack.enter_context(masters.Masters())
            self.first, self.second, self.frontend = (
                stack.enter_context(stock.Cyrus(name, masters.NAME))
                for name in ("be1", "be2", "fe"))
            self.frontend.await_list()
            status = 0
            try:
                test.run()
            except SystemExit as end:
                status = end.code
            if status:
                sys.stderr.write(stock.log_tail())
        sys.exit(status)
