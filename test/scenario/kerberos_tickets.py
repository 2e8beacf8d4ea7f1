"""Kerberos without a KDC: this seals the tickets, and MIT's library is the
client."""

import base64
import ctypes
import os
import struct
import time
from collections.abc import Iterable
from pathlib import Path

from imap_client import Imap

REALM = "EXAMPLE.ORG"
AES128, AES256 = 17, 18
MUTUAL = 2


class Data(ctypes.Structure):
    _fields_ = (("magic", ctypes.c_int), ("length", ctypes.c_uint),
                ("data", ctypes.c_char_p))


class Keyblock(ctypes.Structure):
    _fields_ = (("magic", ctypes.c_int), ("enctype", ctypes.c_int),
                ("length", ctypes.c_uint), ("data", ctypes.c_char_p))


class Sealed(ctypes.Structure):
    _fields_ = (("magic", ctypes.c_int), ("enctype", ctypes.c_int),
                ("version", ctypes.c_uint), ("text", Data))


class Buffer(ctypes.Structure):
    _fields_ = (("length", ctypes.c_size_t), ("data", ctypes.c_void_p))


class Key:
    def __init__(self, version: int = 2, enctype: int = AES256) -> None:
        self.version, self.enctype = version, enctype
        self.secret = os.urandom(32 if enctype == AES256 else 16)

    def seal(self, plain: bytes) -> bytes:
        room = ctypes.create_string_buffer(len(plain) + 28)
        key = Keyblock(0, self.enctype, len(self.secret), self.secret)
        out = Sealed(text=Data(0, len(room),
                               ctypes.cast(room, ctypes.c_char_p)))
        assert ctypes.CDLL("libk5crypto.so.3").krb5_c_encrypt(
            None, ctypes.byref(key), 2, None,
            ctypes.byref(Data(0, len(plain), plain)), ctypes.byref(out)) == 0
        return room.raw


def counted(data: bytes, size: int = 4) -> bytes:
    return len(data).to_bytes(size, "big") + data


def der(tag: int, data: bytes) -> bytes:
    if len(data) > 255:
        return bytes([tag, 0x82]) + counted(data, 2)
    return bytes([tag]) + b"\x81" * (len(data) > 127) + counted(data, 1)


def fields(*items: bytes | None) -> bytes:
    return der(0x30, b"".join(der(0xA0 + i, item)
                              for i, item in enumerate(items) if item))


def number(value: int) -> bytes:
    return der(2, bytes([value]))


def principal(name: str) -> bytes:
    return fields(number(1), der(0x30, b"".join(
        der(0x1B, part.encode()) for part in name.split("/"))))


def parts(name: str, size: int) -> bytes:
    return b"".join(counted(part.encode(), size)
                    for part in [REALM, *name.split("/")])


def write_keytab(path: Path, entries: Iterable[tuple[str, Key]]) -> None:
    new = path.with_suffix(".new")
    new.write_bytes(b"\5\2" + b"".join(counted(
        struct.pack(">H", name.count("/") + 1) + parts(name, 2)
        + struct.pack(">IIBH", 1, 0, key.version, key.enctype)
        + counted(key.secret, 2)) for name, key in entries))
    new.rename(path)


def environment(folder: Path) -> dict[str, str]:
    """For the server and the client. Neither looks for a KDC."""
    (folder / "krb5.conf").write_text(
        f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\n"
        "dns_canonicalize_hostname = false\n")
    return {"KRB5_CONFIG": str(folder / "krb5.conf"),
            "KRB5CCNAME": str(folder / "tickets"), "KRB5RCACHEDIR": str(folder)}


def issue(user: str, service: str, key: Key, age: int = 0) -> None:
    """Into $KRB5CCNAME. It is valid for an hour from `age` seconds ago."""
    session, now = os.urandom(32), int(time.time())
    realm = der(0x1B, REALM.encode())
    start, end = (der(0x18, time.strftime(
        "%Y%m%d%H%M%SZ", time.gmtime(now - age + later)).encode())
        for later in (0, 3600))
    plain = der(0x63, fields(
        der(3, bytes(5)), fields(number(AES256), der(4, session)), realm,
        principal(user), fields(number(1), der(4, b"")), start, None, end))
    ticket = der(0x61, fields(number(5), realm, principal(service), fields(
        number(key.enctype), number(key.version), der(4, key.seal(plain)))))
    Path(os.environ["KRB5CCNAME"]).write_bytes(
        b"\5\4\0\0" + b"".join(
            struct.pack(">II", 1, name.count("/") + 1) + parts(name, 4)
            for name in (user, user, service))
        + struct.pack(">H", AES256) + counted(session)
        + struct.pack(">4IB3I", now, now, now + 3600, 0, 0, 0, 0, 0)
        + counted(ticket) + counted(b""))


def given(data: bytes) -> object:
    return ctypes.byref(Buffer(
        len(data), ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p)))


class Initiator:
    """The client's side of one exchange, with the tickets in $KRB5CCNAME."""

    def __init__(self, service: str) -> None:
        self.library = ctypes.CDLL("libgssapi_krb5.so.2")
        self.minor = ctypes.byref(ctypes.c_uint())
        self.target, self.context = ctypes.c_void_p(), ctypes.c_void_p()
        self.is_open = False
        name = f"{service}@{REALM}".encode()
        self.library.gss_import_name(self.minor, given(name), None,
                                     ctypes.byref(self.target))

    def respond(self, challenge: str = "") -> str:
        """Both are in base64."""
        out, data = Buffer(), base64.b64decode(challenge)
        if self.is_open:
            major = self.library.gss_wrap(
                self.minor, self.context, 0, 0, given(b"\1\0\0\0"), None,
                ctypes.byref(out))
        else:
            major = self.library.gss_init_sec_context(
                self.minor, None, ctypes.byref(self.context), self.target, None,
                MUTUAL, 0, None, given(data), None, ctypes.byref(out), None,
                None)
            self.is_open = major == 0
        assert major in (0, 1), hex(major)
        return base64.b64encode(ctypes.string_at(out.data, out.length)).decode()


def imap_login(client: Imap, service: str) -> str:
    """"OK", or "NO" and the response code. Closes the client."""
    initiator = Initiator(service)
    client.begin("AUTHENTICATE GSSAPI " + initiator.respond())
    while (line := client.response()).startswith("+"):
        client.send_line(initiator.respond(line[2:]))
    client.close()
    return "OK" if line.startswith("a OK") else " ".join(line.split()[1:3])
