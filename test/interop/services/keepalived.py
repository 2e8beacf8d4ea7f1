#!/usr/bin/env python3
"""The floating address of docs/pair.md, with Debian's keepalived.

Each machine is a network namespace on one bridge, where the clients are too.
etc/load-balancers/keepalived.conf runs unchanged.
"""

import contextlib
import glob
import imaplib
import itertools
import os
import signal
import subprocess
import time
from collections.abc import Iterator

import balancer
import interop
from interop import murder

import cluster  # isort: skip
from clusters.witness import await_well  # isort: skip
from polling import throughout, until  # isort: skip

test = murder.Tests()

FLOATING = "10.0.0.10"
WAIT_S = 120
CLIENT_S = 5
NUMBERS = itertools.count()
SETTINGS = """data = "%s"; hostname = "localhost"; mail_groups = 1;
cluster_address = "%s:2005"; store.wal_segment = "1M";
login.plain_without_tls = true; mta.trusted_networks = "0.0.0.0/0";
listen = { imap = "*:143"; lmtp = "*:24"; cluster = "*:2005";
    monitor = "127.0.0.1:8080"; };
"""


def ip(words: str) -> str:
    return str(interop.run("ip", *words.split()).decode())


class Machine(murder.Node):
    def __init__(self, name: str, init: bool) -> None:
        super().__init__(name=name, init=init)
        address = "10.0.0.1" + name[1:]
        balancer.write(self.config, SETTINGS % (self.data, address))
        ip(f"netns add {name}")
        ip(f"link add {name} type veth peer name eth0 netns {name}")
        ip(f"link set {name} master lan up")
        for words in (f"address add {address}/24 dev eth0", "link set eth0 up",
                      "link set lo up"):
            ip(f"-n {name} {words}")
        self.inside = ["nsenter", "--net=/run/netns/" + name]
        self.program[:0] = self.inside
        self.keepalived: subprocess.Popen[bytes] | None = None

    def await_port(self, port: int) -> bool:
        return True

    def start_keepalived(self) -> None:
        top = os.environ[balancer.TOP]
        with open(self.log, "ab") as log:
            self.keepalived = subprocess.Popen(
                [*self.inside, top + "/usr/sbin/keepalived", "--dont-fork",
                 "--log-console", "--no-syslog", "--vrrp", "--use-file",
                 os.path.join(balancer.FILES, "keepalived.conf"),
                 f"--pid=/run/{self.name}.pid",
                 f"--vrrp_pid=/run/{self.name}-vrrp.pid"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, env={
                    "PATH": os.environ["PATH"], "LD_LIBRARY_PATH": ":".join(
                        glob.glob(top + "/**/*-linux-gnu*", recursive=True))})

    def kill_keepalived(self) -> None:
        if self.keepalived:
            os.killpg(self.keepalived.pid, signal.SIGKILL)
            self.keepalived.wait()
        self.keepalived = None
        for path in glob.glob(f"/run/{self.name}*.pid"):
            os.unlink(path)

    def has_address(self) -> bool:
        return f" {FLOATING}/" in ip(f"-n {self.name} address show")


class Pair(cluster.Cluster):
    def new_node(self) -> Machine:
        self.made += 1
        self.nodes.append(Machine(f"n{self.made}", self.made == 1))
        node: Machine = self.nodes[-1]
        return node

    def holders(self) -> list[Machine]:
        return [node for node in self.nodes if node.has_address()]

    def await_holder(self, node: Machine) -> None:
        until(lambda: self.holders() == [node], node.diagnosis, WAIT_S)


class Clients:
    """They know only the floating address, and reconnect after a failure."""

    def __init__(self) -> None:
        self.sent: list[int] = []

    def attempt(self) -> bool:
        number = next(NUMBERS)
        with contextlib.suppress(OSError, EOFError, imaplib.IMAP4.error,
                                 murder.Lmtp.Refused):
            with imaplib.IMAP4(FLOATING, timeout=CLIENT_S) as imap:
                imap.login("john", murder.PASSWORD % "john")
                with murder.Lmtp(24, FLOATING) as lmtp:
                    [(code, _)] = lmtp.deliver(
                        "a@example.org", ["john@localhost"],
                        murder.message(number)).values()
                if code != 250:
                    return False
                self.sent.append(number)
                if imap.select()[0] != "OK":
                    return False
                status, found = imap.fetch("1:*", "(BODY.PEEK[])")
            text = repr(found)
            assert status != "OK" or all(
                text.count(f"<{sent}@example.org>") == 1 for sent in self.sent)
            return status == "OK"
        return False

    def go_on(self, after: str) -> None:
        start = time.monotonic()
        until(self.attempt, "clients after " + after, WAIT_S)
        print(f"# {after}: {time.monotonic() - start:.1f} s")


@contextlib.contextmanager
def site() -> Iterator[Pair]:
    ip("address del 10.0.0.1/24 dev lo")
    for words in ("link add lan type bridge", "link set lan up",
                  "address add 10.0.0.1/24 dev lan"):
        ip(words)
    with Pair(2) as pair:
        pair.join(pair.new_node(), "--roles", "witness")
        await_well(pair)
        pair.user("john")
        try:
            for node in pair[:2]:
                node.start_keepalived()
            yield pair
        finally:
            for node in pair.nodes:
                node.kill_keepalived()


def settled(pair: Pair) -> tuple[Machine, Machine]:
    """The server that has the address, and the other."""
    await_well(pair)
    [holder] = until(pair.holders, pair[0].diagnosis, WAIT_S,
                     accept=lambda holders: len(holders) == 1)
    return holder, pair[holder is pair[0]]


def murderd_dies(pair: Pair, clients: Clients) -> None:
    first, second = settled(pair)
    first.kill()
    clients.go_on("murderd is killed")
    pair.await_holder(second)
    first.start()
    await_well(pair)
    for _ in throughout(6):  # keepalived would take it back within 4 s
        assert pair.holders() == [second]


def the_server_dies(pair: Pair, clients: Clients) -> None:
    first, second = settled(pair)
    ip(f"link set {first.name} nomaster")
    first.kill_keepalived()
    first.kill()
    ip(f"-n {first.name} address del {FLOATING}/24 dev eth0")
    clients.go_on("the server is killed")
    pair.await_holder(second)
    ip(f"link set {first.name} master lan")
    first.start_keepalived()
    first.start()


def its_link_is_cut(pair: Pair, clients: Clients) -> None:
    """Without a master the link keeps its carrier, as after a switch fails."""
    for cut, mend in ("down", "up"), ("nomaster", "master lan"):
        first, second = settled(pair)
        ip(f"link set {first.name} {cut}")
        clients.go_on("its link is " + cut)
        pair.await_holder(second)
        ip(f"link set {first.name} {mend}")


def only_the_servers_are_parted(pair: Pair, clients: Clients) -> None:
    def isolate(state: str) -> None:
        for node in pair[:2]:
            ip(f"link set {node.name} type bridge_slave isolated {state}")

    settled(pair)
    isolate("on")
    until(lambda: len(pair.holders()) == 2, pair[0].diagnosis, WAIT_S)
    clients.go_on("both have the address")
    isolate("off")
    settled(pair)
    clients.go_on("the servers meet again")


def a_server_is_drained(pair: Pair, clients: Clients) -> None:
    first, second = settled(pair)
    first.ctl("node", "drain", first.name)
    pair.await_holder(second)
    clients.go_on("a drain")
    second.kill()
    clients.go_on("only the drained server is left")
    pair.await_holder(first)
    pair[2].kill()
    until(lambda: not pair.holders(), first.diagnosis, WAIT_S)


@test
def the_address_follows_a_server_that_serves() -> None:
    clients = Clients()
    with site() as pair:
        clients.go_on("the start")
        for fault in (murderd_dies, the_server_dies, its_link_is_cut,
                      only_the_servers_are_parted, a_server_is_drained):
            fault(pair, clients)


balancer.enter(["keepalived", *(
    name for prefix in ("libnl", "libsnmp", "libmnl", "libnftnl", "libglib")
    for name in balancer.dependencies("keepalived", prefix)),
    "libpci3", "libsensors5", "libwrap0"], npm=False)
test.run()
