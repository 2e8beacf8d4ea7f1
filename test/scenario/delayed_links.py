"""TCP relays that put distance between the nodes of a cluster."""

import collections
import contextlib
import os
import pathlib
import queue
import socket
import threading
import time

import cluster
from polling import pace


def spawn(function, *args):
    def run():
        with contextlib.suppress(OSError):
            function(*args)

    threading.Thread(target=run, daemon=True).start()


def forward(source, sink, delay):
    """`delay(size)` gives the seconds for which a chunk is under way."""
    wire = queue.Queue(4096)

    def deliver():
        while (item := wire.get())[1]:
            pace(max(0, item[0] - time.monotonic()))
            sink.sendall(item[1])
        sink.shutdown(socket.SHUT_WR)

    sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    spawn(deliver)
    try:
        while chunk := source.recv(1 << 20):
            wire.put((time.monotonic() + delay(len(chunk)), chunk))
    finally:
        wire.put((0, b""))


def relay_with(port, delays):
    """A port that leads to `port`. `delays(client)` gives both directions'."""
    listener = socket.create_server(("127.0.0.1", 0))

    def connect(client):
        there, back = delays(client)
        server = socket.create_connection(("127.0.0.1", port))
        spawn(forward, client, server, there)
        forward(server, client, back)

    def accept():
        while True:
            spawn(connect, listener.accept()[0])

    spawn(accept)
    return listener.getsockname()[1]


def relay(port, rtt):
    """A port that leads to `port`, `rtt` seconds away."""
    return relay_with(port, lambda _: [lambda _: rtt / 2] * 2)


def advertise(node, port):
    """Before its start: the other nodes are to reach it at this port."""
    setting = 'cluster_address = "127.0.0.1:{}"'.format
    config = pathlib.Path(node.config)
    config.write_text(config.read_text().replace(setting(node.cluster_port),
                                                 setting(port)))


def open_files(node):
    with contextlib.suppress(OSError, AttributeError):  # it has just ended
        for path in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                yield os.readlink(path)


class DistantCluster(cluster.Cluster):
    """`rtt(a, b)` gives seconds, and `sent[a, b]` counts bytes, by node."""

    def __init__(self, *args, **options):
        self.rtt = lambda a, b: 0
        self.sent = collections.Counter()
        super().__init__(*args, **options)

    def new_node(self):
        node = super().new_node()

        def delays(client):
            other = self.dialler(client)
            return self.delay(other, node), self.delay(node, other)

        advertise(node, relay_with(node.cluster_port, delays))
        return node

    def delay(self, source, sink):
        def seconds(size):
            self.sent[source, sink] += size
            return self.rtt(source, sink) / 2

        return seconds

    def dialler(self, client):
        ports = [f"{end[1]:04X}"
                 for end in (client.getpeername(), client.getsockname())]
        rows = pathlib.Path("/proc/net/tcp").read_text().splitlines()
        sockets = {f"socket:[{row[9]}]" for row in map(str.split, rows)
                   if [row[1][-4:], row[2][-4:]] == ports}
        for node in self.living():
            if sockets.intersection(open_files(node)):
                return node
        raise ConnectionError("the node that dialled has gone")
