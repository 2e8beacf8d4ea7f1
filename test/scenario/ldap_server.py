"""A small LDAP server that answers as Active Directory does, on loopback.

It has what the real servers of test/interop lack: it sends long attributes in
ranges, refers to other servers, and refuses a bind with any result code.
"""

import contextlib
import io
import json
import socketserver
import threading
from collections.abc import Callable, Iterator
from typing import Any

import murder

BASE = "dc=example,dc=org"
RANGE = 1500
BIND, SEARCH, ENTRY = 0x60, 0x63, 0x64
PRESENT, AND, OR, EQUAL = 0x87, 0xA0, 0xA1, 0xA3
INTEGER, TEXT, ENUM, SEQUENCE, SET = 2, 4, 10, 0x30, 0x31
NO_SUCH_OBJECT, INVALID_CREDENTIALS, UNAVAILABLE, UNWILLING = 32, 49, 52, 53
REFERRAL, REFERENCE, REFERRAL_URLS = 10, 0x73, 0xA3

Entry = dict[str, list[str]]


def ldap_settings(values: dict[str, Any]) -> str:
    """The ldap group of murderd.conf. None leaves a setting out."""
    return "ldap = {\n%s};\n" % "".join(
        "  %s = %s;\n" % (key, json.dumps(value))
        for key, value in values.items() if value is not None)


def pack(tag: int, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return bytes([tag, 0x84]) + len(body).to_bytes(4, "big") + body


def read(stream: Any) -> Iterator[tuple[int, bytes]]:
    while head := stream.read(2):
        size = head[1]
        if size > 0x80:
            size = int.from_bytes(stream.read(size - 0x80), "big")
        yield head[0], stream.read(size)


def unpack(body: bytes) -> list[tuple[int, bytes]]:
    return list(read(io.BytesIO(body)))


def matches(entry: Entry, tag: int, body: bytes) -> bool:
    if tag == PRESENT:
        return body.decode().lower() in entry
    if tag == EQUAL:
        name, value = (text.decode().lower() for _, text in unpack(body))
        return value in map(str.lower, entry.get(name, []))
    results = (matches(entry, *part) for part in unpack(body))
    return {AND: all, OR: any}[tag](results)


def attribute(entry: Entry, wanted: str) -> bytes:
    name, _, span = wanted.partition(";range=")
    first = int(span.removesuffix("-*") or 0)
    values = entry.get(name.lower(), [])[first:]
    if len(values) > RANGE:
        wanted = f"{name};range={first}-{first + RANGE - 1}"
    if not values:
        return b""
    return pack(SEQUENCE, pack(TEXT, wanted.encode()), pack(
        SET, *(pack(TEXT, value.encode()) for value in values[:RANGE])))


class Directory(socketserver.ThreadingTCPServer):
    """`bind_code` and `search_code`, unless 0, are the result of each bind of
    a user and of each search."""

    allow_reuse_address = daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", murder.free_port()), Session)
        self.entries: dict[str, Entry] = {}
        self.url = "ldap://127.0.0.1:%d" % self.server_address[1]
        self.referrals: dict[str, str] = {}  # the URL of a subtree's server
        self.bind_code = self.search_code = 0
        self.before_search: Callable[[], object] = lambda: None
        threading.Thread(target=self.serve_forever, args=(0.02,),
                         daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def person(self, name: str, *addresses: str) -> str:
        dn = f"cn={name},{BASE}"
        self.entries[dn] = {
            "objectclass": ["person", "user"], "objectcategory": ["person"],
            "samaccountname": [name], "mail": list(addresses[:1]),
            "proxyaddresses": ["smtp:" + one for one in addresses[1:]]}
        return dn

    def group(self, name: str, *members: str, mail: str = "") -> str:
        dn = f"cn={name},{BASE}"
        self.entries[dn] = {"objectclass": ["group"], "mail": mail.split(),
                            "samaccountname": [name], "member": []}
        for member in members:
            self.join(dn, member)
        return dn

    def groups(self, names: list[str], member: str) -> None:
        for name in names:
            self.group(name, member)

    def join(self, group: str, member: str) -> None:
        self.entries[group]["member"].append(member)
        self.entries[member].setdefault("memberof", []).append(group)

    def leave(self, group: str, member: str) -> None:
        self.entries[group]["member"].remove(member)
        self.entries[member]["memberof"].remove(group)

    def remove(self, name: str) -> None:
        del self.entries[f"cn={name},{BASE}"]

    def kill(self) -> None:
        self.search_code = UNAVAILABLE

    def preset(self, **changes: Any) -> str:
        return ldap_settings({
            "servers": [self.url],
            "tls": False, "base": BASE, "timeout": "1m",
            "preset": "active-directory", **changes})


class Session(socketserver.StreamRequestHandler):
    server: Directory
    disable_nagle_algorithm = True

    def handle(self) -> None:
        for _, message in read(self.rfile):
            (_, self.number), (kind, body), *_ = unpack(message)
            if kind == SEARCH and self.refer(unpack(body)):
                continue
            if kind in (BIND, SEARCH):
                code = (self.bind if kind == BIND else self.search)(
                    unpack(body))
                self.send(BIND + 1 if kind == BIND else ENTRY + 1,
                          pack(ENUM, bytes([code])), pack(TEXT), pack(TEXT))

    def send(self, kind: int, *parts: bytes) -> None:
        with contextlib.suppress(ConnectionError):  # the node has given up
            self.wfile.write(pack(SEQUENCE, pack(INTEGER, self.number),
                                  pack(kind, *parts)))

    def refer(self, fields: list[tuple[int, bytes]]) -> bool:
        """True if that is the whole answer."""
        base = fields[0][1].decode()
        for subtree, url in self.server.referrals.items():
            if base.endswith(subtree):
                self.send(ENTRY + 1, pack(ENUM, bytes([REFERRAL])), pack(TEXT),
                          pack(TEXT), pack(REFERRAL_URLS, pack(
                              TEXT, f"{url}/{base}".encode())))
                return True
            if any(fields[1][1]) and subtree.endswith(base):
                self.send(REFERENCE, pack(TEXT, f"{url}/{subtree}".encode()))
        return False

    def bind(self, fields: list[tuple[int, bytes]]) -> int:
        dn, password = fields[1][1].decode(), fields[2][1].decode()
        if not dn:
            return 0
        name = self.server.entries[dn]["samaccountname"][0]
        return self.server.bind_code or (
            0 if password == murder.PASSWORD % name else INVALID_CREDENTIALS)

    def search(self, fields: list[tuple[int, bytes]]) -> int:
        self.server.before_search()
        entries = self.server.entries.copy()  # a test may remove one meanwhile
        base = fields[0][1].decode()
        is_subtree = any(fields[1][1])
        if self.server.search_code or not (is_subtree or base in entries):
            return self.server.search_code or NO_SUCH_OBJECT
        for dn in entries if is_subtree else [base]:
            if dn.endswith(base) and matches(entries[dn], *fields[6]):
                self.send(ENTRY, pack(TEXT, dn.encode()), pack(SEQUENCE, *(
                    attribute(entries[dn], name.decode())
                    for _, name in unpack(fields[7][1]))))
        return 0
