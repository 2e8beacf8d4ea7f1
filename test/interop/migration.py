"""A Cyrus murder changes its master while it works: to three Murders, and back.

    migration.py [MAILBOXES] [--results FILE]

All the time clients go on to make and to delete mailboxes through the frontend.
"""

import argparse
import contextlib
import re
import subprocess
import sys
import tempfile
import threading

import masters
import stock
from interop import murder

import ledger  # of the scenarios
from polling import until

test = murder.Tests([])  # the words are options

OLD = "mu." + stock.DOMAIN
PLACES = ("be1.murder.test!default", "be2.murder.test!default")
CLIENTS = 8
AGAIN_S = 90  # Cyrus's frontend may wait 20 s before it follows a new master
LOST = (OSError, EOFError, murder.imaplib.IMAP4.error)


class Client(threading.Thread):
    """Makes mailboxes through the frontend, and deletes each third again."""

    def __init__(self, number, count):
        super().__init__()
        self.prefix = "user.c%dm" % number
        self.count = count  # None: until it is told to stop
        self.over = False
        self.made = set()  # and nobody has touched them since
        self.unsure = set()

    def change(self, admin, name, command, *words):
        """Whether it was done; a refusal may have left half of it."""
        self.unsure.add(name)
        self.made.discard(name)
        if admin.xatom(command, name, *words)[0] != "OK":
            return False
        self.unsure.discard(name)
        return True

    def work(self, admin, number):
        name = "%s%d" % (self.prefix, number)
        if self.change(admin, name, "CREATE", PLACES[number % 2]):
            self.made.add(name)
        if self.count is None and number % 3 == 0 and name in self.made:
            self.change(admin, name, "DELETE")

    def run(self):
        number = 0
        while not self.over and number != self.count:
            with contextlib.suppress(*LOST):  # the frontend starts again
                admin = frontend.imap("cyrus")
                while not self.over and number != self.count:
                    number += 1
                    self.work(admin, number)

    def await_more(self):
        """Until it can make mailboxes again."""
        wanted = len(self.made) + len(PLACES)
        until(lambda: len(self.made) >= wanted, "no mailbox can be made",
              AGAIN_S, interval=0.01)


def stored():
    """All mailboxes that the backends have: {name: location}."""
    found = {}
    for place, backend in zip(PLACES, backends):
        for name in re.findall(r'^"([^"]+)"', backend.tool(
                "ctl_mboxlist", "-d"), re.M):
            assert name not in found, name
            found[name] = place
    return found


def known(address):
    """What a master says of them, in the same form."""
    with stock.mupdate(address) as master:
        return {record.name: record.location for record in master.list()
                if record.kind == "MAILBOX" and record.location in PLACES}


def move(master):
    """One after the other, as an administrator does."""
    for node in (frontend, *backends):
        node.__exit__()
        node.configure(master)
        node.__enter__()


@contextlib.contextmanager
def following():
    """What the old master hears is told to the new one."""
    with open(nodes[0].log, "ab") as log:
        follower = subprocess.Popen(
            [murder.BUILD + "/murderctl", "--socket",
             nodes[0].data + "/admin.sock", "migrate", "from-mupdate", OLD,
             "murder", "--follow"], stdin=subprocess.PIPE, stdout=log,
            stderr=log)
    follower.stdin.write(stock.PASSWORD.encode() + b"\n")
    follower.stdin.close()
    try:
        yield
        assert follower.poll() is None, log.name
    finally:
        follower.kill()
        follower.wait()


@contextlib.contextmanager
def busy(first):
    """Clients are at work meanwhile; what they were told is true."""
    clients = [Client(first + number, None) for number in range(2)]
    for client in clients:
        client.start()
    try:
        yield
        for client in clients:
            client.await_more()
    finally:
        for client in clients:
            client.over = True
        for client in clients:
            client.join()
    there = stored()
    for client in clients:
        assert client.made <= set(there), client.made - set(there)
        extra = {name for name in there if name.startswith(client.prefix)}
        assert extra <= client.made | client.unsure, extra - client.made


def expect_all_known(address):
    """The master has what the backends have, and nothing else."""
    there, said = stored(), known(address)
    assert there == said, dict(set(there.items()) ^ set(said.items()))
    return len(there)


moved = []  # the way there has been gone


@test
def three_murders_take_over():
    clients = [Client(number, options.mailboxes // CLIENTS)
               for number in range(CLIENTS)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    created = options.mailboxes // CLIENTS * CLIENTS
    assert expect_all_known(OLD) >= created
    with busy(100), following():
        until(lambda: len(known(masters.NAME)), "names are missing", 3600,
              accept=lambda count: count >= created, interval=0.1)
        move(masters.NAME)
    moved.append(expect_all_known(masters.NAME))


@test
def the_old_master_takes_it_back():
    with busy(200):
        nodes[0].ctl("migrate", "to-mupdate", OLD, "murder", "--drop",
                     stdin=stock.PASSWORD + "\n")
        move(OLD)
    count = expect_all_known(OLD)
    if options.results and moved:
        ledger.record(options.results, "migration", murder.kind_of_build(),
                      "%d mailboxes of a Cyrus murder to three nodes and back, "
                      "in use: none lost" % count)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("mailboxes", type=int, nargs="?", default=80)
    parser.add_argument("--results", help="a table that gets a row")
    options = parser.parse_args()
    missing = stock.missing()
    if missing:
        print("ok all # SKIP " + missing)
        sys.exit()
    stock.alone(masters.HOSTS)
    # In memory: a Cyrus waits for the disk many times for each mailbox.
    tempfile.tempdir = "/dev/shm"
    stock.settle(tempfile.tempdir)
    with masters.Masters() as nodes, stock.Cyrus("mu"), \
            stock.Cyrus("be1", OLD) as one, stock.Cyrus("be2", OLD) as other, \
            stock.Cyrus("fe", OLD) as frontend:
        backends = (one, other)
        status = 0
        try:
            test.run()
        except SystemExit as end:
            status = end.code
        if status:
            sys.stderr.write(stock.log_tail())
    sys.exit(status)
