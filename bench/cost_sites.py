"""The servers that bench/cost compares, on ports that no test has taken."""

import contextlib
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import peers
import sides

os.environ["MURDER_BUILD"] = sides.BUILD
sys.path.insert(0, os.path.join(sides.ROOT, "test/scenario"))
import cluster  # type: ignore[import-not-found]  # noqa: E402
import murder  # type: ignore[import-not-found]  # noqa: E402

LOGIN = "plain_without_tls = true;"
# Without these sections, the tests' nodes get settings made for tests.
DEFAULT_SECTIONS = ("store", "threads")


class Murder:
    """Nodes that clients connect to; `cluster` also has those behind them."""

    def __init__(self, whole: Any, nodes: list[Any], name: str) -> None:
        self.cluster = whole
        self.nodes = nodes
        self.name = name
        self.replicas = len(nodes)

    def ports(self, service: str) -> list[int]:
        return [getattr(node, service + "_port") for node in self.nodes]

    def pids(self) -> list[int]:
        return [node.process.pid for node in self.cluster.living()]

    def entry_pids(self) -> list[int]:
        return [node.process.pid for node in self.nodes]

    def folder(self) -> Path:
        return Path(self.nodes[0].data)

    def add_users(self, count: int) -> None:
        for i in range(1, count + 1):
            self.cluster[0].ctl("user", "add", "user%d" % i, stdin="pass\n")
        self.cluster.settle()

    def flush(self) -> None:
        """Stops the nodes, so that they write all that they have put off."""
        self.cluster.settle()
        for node in self.cluster.living():
            node.process.terminate()
        for node in self.cluster.living():
            self.cluster.await_end(node)

    def resume(self) -> None:
        for node in self.cluster.nodes:
            node.start(init=False)
        for node in self.cluster.nodes:
            node.await_port(node.imap_port)
        self.cluster.settle()


class Peer:
    """Dovecot, or NGINX in front of it. The first server takes the clients."""

    replicas = 1

    def __init__(self, *servers: peers.Server) -> None:
        self.servers = servers
        self.name = servers[0].name

    def ports(self, service: str) -> list[int]:
        return [self.servers[0].ports[service]]

    def pids(self) -> list[int]:
        return [server.process.pid for server in self.servers]

    def entry_pids(self) -> list[int]:
        return self.servers[0].pids()

    def folder(self) -> Path:
        return self.servers[-1].folder / "mail"

    def flush(self) -> None:
        """Dovecot holds nothing back once its clients have left."""

    def resume(self) -> None:
        """It was not stopped."""


Site = Murder | Peer


def free_ports(*services: str) -> dict[str, int]:
    return {service: murder.free_port() for service in services}


@contextlib.contextmanager
def nodes(count: int, users: int, settings: str) -> Iterator[Murder]:
    settings += "".join("%s = { };" % name for name in DEFAULT_SECTIONS
                        if name not in settings)
    with cluster.Cluster(count, settings=settings, login=LOGIN) as whole:
        site = Murder(whole, list(whole.nodes), "murder%d" % count)
        site.add_users(users)
        yield site


def add_frontend(site: Murder) -> Murder:
    """A node that has the directory and no mail."""
    node = site.cluster.add_frontend()
    node.await_port(node.imaps_port)
    return Murder(site.cluster, [node], "frontend")


@contextlib.contextmanager
def dovecot(settings: str = "") -> Iterator[Peer]:
    server = peers.dovecot(settings, free_ports("imap", "imaps", "lmtp"))
    try:
        yield Peer(server)
    finally:
        server.stop()


@contextlib.contextmanager
def nginx(backend: Peer) -> Iterator[Peer]:
    server = peers.nginx(backend.ports("imap")[0], free_ports("imaps", "auth"))
    try:
        yield Peer(server, *backend.servers)
    finally:
        server.stop()
