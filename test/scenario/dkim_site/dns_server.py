"""A name server on 127.0.0.1, for a test that is `in_own_network`."""

import contextlib
import os
import shlex
import socket
import socketserver
import struct
import threading
from collections.abc import Iterator
from typing import Any

from bootstrap_site import INSIDE

TYPES = {1: "A", 5: "CNAME", 15: "MX", 16: "TXT", 28: "AAAA", 33: "SRV"}
CODES = {name: code for code, name in TYPES.items()}
SERVFAIL, NXDOMAIN = 2, 3


def counted(*texts: str) -> bytes:
    return b"".join(bytes([len(text)]) + text.encode() for text in texts)


def encode(kind: str, data: str) -> bytes:
    words = shlex.split(data)
    if kind in ("A", "AAAA"):
        return socket.inet_pton(
            socket.AF_INET if kind == "A" else socket.AF_INET6, data)
    if kind == "TXT":
        return counted(*words)
    return (b"".join(struct.pack("!H", int(word)) for word in words[:-1])
            + counted(*words[-1].split(".")))


class Zone:
    """`records` maps (name, type) to a list of data as in a zone file. The
    names in `failing` get SERVFAIL, and those in `silent` nothing."""

    def __init__(self) -> None:
        self.records: dict[tuple[str, str], list[str]] = {}
        self.failing: set[str] = set()
        self.silent: set[str] = set()

    def add(self, text: str) -> None:
        """The lines of a zone file: NAME IN TYPE DATA [; COMMENT]."""
        for line in text.strip().splitlines():
            name, _, kind, data = line.split(" ; ")[0].split(None, 3)
            known = self.records.setdefault((name, kind), [])
            if data not in known:
                known.append(data)

    def answer(self, query: bytes) -> bytes | None:
        at, name = 12, ""
        while query[at]:
            name += query[at + 1:at + 1 + query[at]].decode().lower() + "."
            at += 1 + query[at]
        kind = TYPES[struct.unpack_from("!H", query, at + 1)[0]]
        if name in self.silent:
            return None
        code = (SERVFAIL if name in self.failing else
                0 if any(name == key[0] for key in self.records) else NXDOMAIN)
        found = [(name, "CNAME", data)
                 for data in self.records.get((name, "CNAME"), [])]
        owner = found[0][2] if found else name
        if kind != "CNAME":
            found += [(owner, kind, data)
                      for data in self.records.get((owner, kind), [])]
        found = [] if code else found
        reply = query[:2] + struct.pack("!5H", 0x8580 | code, 1, len(found),
                                        0, 0) + query[12:at + 5]
        for owner, kind, text in found:
            data = encode(kind, text)
            reply += counted(*owner.split(".")) + struct.pack(
                "!HHIH", CODES[kind], 1, 0, len(data)) + data
        return reply


@contextlib.contextmanager
def serving() -> Iterator[Zone]:
    """A long answer needs TCP, as with a real server."""
    assert INSIDE in os.environ
    zone = Zone()

    def by_udp(request: Any, peer: Any, _: Any) -> Any:
        reply = zone.answer(request[0])
        if reply and len(reply) > 512:
            reply = request[0][:2] + b"\x87\x80" + request[0][4:]
        if reply:
            request[1].sendto(reply, peer)

    def by_tcp(sock: Any, *_: Any) -> Any:
        with sock.makefile("rb") as file:
            reply = zone.answer(file.read(int.from_bytes(file.read(2), "big")))
        assert reply
        sock.sendall(struct.pack("!H", len(reply)) + reply)

    with (socketserver.UDPServer(("127.0.0.1", 53), by_udp) as udp,
          socketserver.ThreadingTCPServer(("127.0.0.1", 53), by_tcp) as tcp):
        for server in udp, tcp:
            threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield zone
        finally:
            udp.shutdown()
            tcp.shutdown()
