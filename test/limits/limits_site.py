"""A node with every listener, and what a driver does there as ann."""

import contextlib
import os
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import dav_client
import jmap_client
import line_clients
import murder
from admin_client import Admin
from bystander import ADDRESS, PATIENCE_S
from connection import Connection, encode
from imap_client import Imap
from table import LIMIT

STRANGER = "127.0.0.66"
IP_BIND_ADDRESS_NO_PORT = 24
AT_ONCE = 4  # more than there are workers
DELETIONS = 2000  # TREE_DELETIONS_MAX in a build with faults
SETTINGS = f"""
mail_groups = 1; default_domain = "example.org"; account.page = true;
threads = {{ sessions = 1; workers = 2; }};
store = {{ wal_segment = "16M"; keep_expunged = "1d"; }};
limits.trusted_networks = [ "{ADDRESS}" ];
proxy.trusted_networks = [ "127.0.0.67" ];
"""
CONFIGURING = threading.Lock()


def new_node(settings):
    """Ann and bob share one mail group, one loop and two workers."""
    node = murder.Node(settings=SETTINGS + settings,
                       env={"MURDER_TUNE": f"tree_deletions={DELETIONS}"},
                       login='plain_without_tls = true; delay = "0s"; '
                             'timeout = "10m"; failures_per_user = 0;')
    dav_client.listening(line_clients.listening(node))
    jmap_client.enable(node)
    for name in "auth", "socketmap", "policy", "monitor":
        setattr(node, name + "_port", port := murder.free_port())
        dav_client.configure(node, "listen = {",
                             f'listen = {{ {name} = "127.0.0.1:{port}";')
    node.proxy_port, node.imap2_port = murder.free_port(), murder.free_port()
    dav_client.configure(
        node, "imap = [",
        f'imap = [ "127.0.0.1:{node.proxy_port} proxy_protocol",'
        f' "127.0.0.1:{node.imap2_port}",')
    cpus = sorted(os.sched_getaffinity(0))
    node.program[:0] = ["taskset", "-c", str(cpus[os.getpid() % len(cpus)])]
    return node


def repeat(pattern, count, between=""):
    """The pattern for each number, which replaces # in it."""
    return between.join(pattern.replace("#", str(n)) for n in range(count))


def together(action, items=range(AT_ONCE), threads=AT_ONCE):
    with ThreadPoolExecutor(threads) as pool:
        return list(pool.map(action, items))


class Stranger(Connection):
    """Binds no port: thousands of those would leave none for other tests."""

    def __init__(self, port, source):
        self.sock, self.unread = socket.socket(), bytearray()
        self.may_reset = True
        self.sock.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        self.sock.settimeout(PATIENCE_S)
        self.sock.bind((source, 0))
        self.sock.connect(("127.0.0.1", port))


class Site(contextlib.ExitStack):
    """One driver's view. Its connections close when it ends."""

    def __init__(self, node, relay, servers, name):
        super().__init__()
        self.node, self.relay = node, relay
        self.servers = servers  # an ExitStack that outlasts the node
        self.box = name  # of its own mailbox, calendar or script
        self.notes = [(0, encode(name))]
        self.missed = []

    def note(self, text):
        """Names what follows, for the report of a long wait."""
        self.notes.append((time.monotonic(), encode(text[:60])))

    def edge(self, name, accepts, margin=0):
        """`accepts(n)` holds at the limit and not above it, within `margin`."""
        for size, wanted in ((LIMIT[name] - margin, True),
                             (LIMIT[name] + margin + 1, False)):
            self.note(name)
            try:
                accepted = bool(accepts(size))
            except (EOFError, ConnectionError):
                accepted = False
            self.expect(accepted == wanted, name, size, accepted)

    def expect(self, holds, *what):
        """The driver goes on if it has missed a limit."""
        if not holds:
            self.missed.append(repr(what)[:300])

    def configure(self, settings):
        with CONFIGURING:
            with open(self.node.config, "a", encoding="utf-8") as file:
                file.write(settings + "\n")
            self.node.ctl("reload")

    def users(self, count):
        """The names of so many new users."""
        names = [f"{self.box}{n}" for n in range(count)]
        self.note("user add")
        with Admin(self.node, PATIENCE_S) as admin:
            for name in names:
                assert admin.ask("user.add", name=name, password="secret")["ok"]
        return names

    def owner(self, *options):
        """A user named like the driver, for limits that would stop ann."""
        self.node.user(self.box)
        if options:
            self.node.ctl("user", "set", self.box, *options)
        return self.keep(Imap(self.node.imap_port, self.box,
                              seconds=PATIENCE_S))

    # clients

    def keep(self, client):
        self.callback(client.close)
        return client

    def stranger(self, listener="imap", source=STRANGER):
        return self.keep(
            Stranger(getattr(self.node, listener + "_port"), source))

    def imap(self, mailbox=None):
        return self.keep(Imap(self.node.imap_port, "ann", mailbox=mailbox,
                              seconds=PATIENCE_S))

    def dav(self, user="ann"):
        return self.keep(dav_client.Client(self.node, user, timeout=PATIENCE_S))

    def sieve(self):
        return self.keep(line_clients.Sieve(self.node.sieve_port, "ann",
                                            seconds=PATIENCE_S))

    def deliver(self, text, to=("ann",), sender="kim@example.net"):
        """Whether every recipient gets it."""
        with self.node.lmtp() as lmtp:
            lmtp.sock.settimeout(PATIENCE_S)
            answers = lmtp.deliver(sender, to, encode(text))
        return all(code == 250 for code, _ in answers.values())

    # IMAP

    def fill(self, *messages, count=0):
        """Makes the mailbox, and copies within it until it has `count`."""
        ann = self.imap()
        ann.ok("CREATE " + self.box)
        self.note("APPEND")
        for text in messages:
            ann.append(self.box, encode(text))
        self.multiply(ann, self.box, count)
        return ann

    def multiply(self, ann, mailbox, count):
        ann.ok("SELECT " + mailbox)
        while (have := ann.count(mailbox)) < count:
            self.note("COPY")
            ann.ok("NOOP")
            ann.ok(f"COPY 1:{min(have, count - have)} {mailbox}")

    def ok(self, command, at_once=1, selects=True):
        """Whether it succeeds on new connections. Its data is skipped."""
        def run(ann):
            with ann:
                ann.try_send(b"end-tag %s\r\n" % encode(command))
                tail = b"\n"
                while not (status := tail.partition(b"\nend-tag ")[2])[1:]:
                    if not (data := ann.receive()):
                        return False
                    tail = tail[-20:] + data
                return status.startswith(b"OK")

        clients = [self.imap(selects and self.box) for _ in range(at_once)]
        self.note(command)
        return all(together(run, clients, at_once))

    def reads(self, *commands):
        """Each must succeed on several connections at once."""
        for command in commands:
            self.expect(self.ok(command, AT_ONCE), command)

    def batch(self, commands):
        """How many of them succeed, pipelined on several connections."""
        def run(start):
            with self.imap() as ann:
                return sum(status.startswith("OK") for status, _
                           in ann.pipeline(commands[start:start + 200]))

        self.note(commands[0])
        return sum(together(run, range(0, len(commands), 200)))
