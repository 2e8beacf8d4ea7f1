"""The CPU time of a flag change on three nodes, beside bench/load/bare_store.

The changes come at a site's pace, so that few of them share a sync or a
wake-up. Clients use TLS, and are spread over the nodes and mail groups.
"""

import contextlib
import os
import random
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Iterator

import sides

RATE = 100  # changes a second, at Poisson times
CHANGES = 500  # in a round
CLIENTS = 24
MESSAGE = "Subject: flags\r\n\r\nSome text.\r\n"


class Client:
    def __init__(self, port: int) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        self.sock = context.wrap_socket(
            socket.create_connection(("127.0.0.1", port), 60))
        self.file = self.sock.makefile("rb")
        self.file.readline()
        self.flagged = False

    def do(self, command: str) -> None:
        self.sock.sendall(b"a %s\r\n" % command.encode())
        while not (line := self.file.readline()).startswith(b"a "):
            assert line, "the connection was closed"
        assert line.startswith(b"a OK"), line

    def select(self, user: str) -> None:
        self.do("LOGIN %s pass" % user)
        self.do("APPEND INBOX {%d+}\r\n%s" % (len(MESSAGE), MESSAGE))
        self.do("SELECT INBOX")

    def change(self) -> None:
        self.do(r"UID STORE 1 %sFLAGS (\Flagged)" % "+-"[self.flagged])
        self.flagged = not self.flagged

    def close(self) -> None:
        self.file.close()
        self.sock.close()


@contextlib.contextmanager
def clients_of(ports: list[int]) -> Iterator[list[Client]]:
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(
            Client(ports[i % len(ports)]))) for i in range(CLIENTS)]


def load(clients: list[Client]) -> None:
    chance = random.Random(1)
    due = time.monotonic()
    for _ in range(CHANGES):
        due += chance.expovariate(RATE)
        time.sleep(max(0, due - time.monotonic()))
        chance.choice(clients).change()


@contextlib.contextmanager
def bare_nodes(ports: list[int]) -> Iterator[list[int]]:
    """Their process ids."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        cert, key = (os.path.join(folder, name) for name in ("cert", "key"))
        sides.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                  "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=bare",
                  "-out", cert, "-keyout", key)
        pids = []
        for number, port in enumerate(ports):
            process = stack.enter_context(subprocess.Popen(
                [os.path.join(sides.Tools.folder, "bare_store"), str(number),
                 str(port), str(ports[0]), cert, key,
                 os.path.join(folder, "log%d" % number)],
                stdout=subprocess.PIPE))
            stack.callback(process.kill)
            assert process.stdout and process.stdout.readline() == b"ready\n"
            pids.append(process.pid)
        yield pids
