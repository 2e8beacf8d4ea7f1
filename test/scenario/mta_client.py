"""Clients of listen.auth, listen.policy and listen.socketmap."""

import base64

import murder
from connection import connect


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Auth:
    """Speaks as Postfix does. A closed connection reads as ""."""

    def __init__(self, where: int | str, source: str = "127.0.0.1") -> None:
        self.sock = connect(where, source)
        self.file = self.sock.makefile("rb")
        self.handshake = [self.line()]
        while self.handshake[-1] not in ("DONE", ""):
            self.handshake.append(self.line())
        if self.handshake[-1]:
            self.sock.sendall(b"VERSION\t1\t0\nCPID\t1\n")

    def line(self) -> str:
        return self.file.readline().decode().rstrip("\n")

    def ask(self, *fields: str) -> str:
        self.sock.sendall("\t".join(fields).encode() + b"\n")
        return self.line()

    def plain(self, user: str, password: str | None = None,
              address: str = "192.0.2.7", target: str = "") -> str:
        text = "\0".join((target, user, password or murder.PASSWORD % user))
        return self.ask("AUTH", "1", "PLAIN", "service=smtp", "nologin",
                        "rip=" + address, "secured", "resp=" + encode(text))


class Socketmap:
    def __init__(self, where: int | str, source: str = "127.0.0.1") -> None:
        self.sock = connect(where, source)
        self.file = self.sock.makefile("rb")

    def send(self, name: str, key: str) -> None:
        request = f"{name} {key}".encode()
        self.sock.sendall(b"%d:%s," % (len(request), request))

    def reply(self) -> str:
        length = b""
        while (byte := self.file.read(1)) != b":":
            if not byte:
                raise EOFError("the connection was closed")
            length += byte
        data = self.file.read(int(length) + 1)
        assert data.endswith(b","), data
        return data[:-1].decode()

    def ask(self, name: str, key: str) -> str:
        self.send(name, key)
        return self.reply()


class Policy:
    def __init__(self, where: int | str, source: str = "127.0.0.1") -> None:
        self.sock = connect(where, source)
        self.file = self.sock.makefile("rb")

    def ask(self, recipient: str, size: object = 0, **more: str) -> str:
        """The action; "" if the connection was closed."""
        fields = {"request": "smtpd_access_policy", "protocol_state": "RCPT",
                  "recipient": recipient, "size": size, **more}
        self.sock.sendall("".join(f"{name}={value}\n" for name, value
                                  in fields.items()).encode() + b"\n")
        action = self.file.readline().decode()
        assert self.file.readline() == (b"\n" if action else b"")
        return action.rstrip("\n").removeprefix("action=")
