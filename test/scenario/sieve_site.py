"""What the tests of Sieve at delivery share: scripts, mail and a relay."""

import base64
import contextlib
import email.message
import re
import socketserver
import threading
from collections.abc import Iterable
from pathlib import Path

import murder
from line_clients import Sieve
from murder import ok
from polling import pace, until

SENDER = "ann@example.net"
REQUIRE = ('require ["fileinto", "copy", "mailbox", "special-use", "body", '
           '"imap4flags", "envelope", "subaddress", "variables", "include", '
           '"duplicate", "reject", "ereject", "vacation", "vacation-seconds"];'
           "\n")


class Relay(socketserver.ThreadingTCPServer):
    """Accepts all mail, except for what `replies` says: it maps (command,
    recipient) to a reply, or to None to close the connection."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, running: bool = True) -> None:
        self.port = murder.free_port()
        super().__init__(("127.0.0.1", self.port), Session, False)
        self.setting = f'smtp.relay = "127.0.0.1:{self.port}";'
        self.replies: dict[tuple[str, str], str | None] = {}
        self.offers = ["8BITMIME", "SMTPUTF8"]
        self.logins: list[bytes] = []
        self.scan_s = 0.0  # before the reply to a message
        self.hangs: dict[str, threading.Event] = {}  # before a command's reply
        self.hanging: list[str] = []
        self.closed = 0  # connections
        self.received: list[tuple[str, str, bytes]] = []
        if running:
            self.start()

    def start(self) -> None:
        self.server_bind()
        self.server_activate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def to(self, recipient: str) -> list[email.message.Message]:
        return [email.message_from_bytes(text)
                for _, to, text in self.received if to == recipient]


class Session(socketserver.StreamRequestHandler):
    server: Relay

    def handle(self) -> None:
        sender = recipient = ""
        recipients: list[str] = []
        reply: str | None = "220 relay"
        while reply:
            self.wfile.write(reply.encode() + b"\r\n")
            line = self.rfile.readline().decode()
            command = line[:4]
            if command == "MAIL":
                sender = re.findall("<(.*)>", line)[0]
                recipients = []
            elif command == "RCPT":
                recipient = re.findall("<(.*)>", line)[0]
                answer = self.server.replies.get((command, recipient), "250")
                if answer and answer.startswith("2"):
                    recipients.append(recipient)
            elif command == "DATA":
                self.wfile.write(b"354 go on\r\n")
                text = self.read_message()
                if text is None:
                    return
                if not self.server.replies.get(("DATA", recipient)):
                    self.server.received.extend(
                        [(sender, one, text) for one in recipients])
                pace(self.server.scan_s)
            elif line == "AUTH LOGIN\r\n":
                self.read_login()
            elif command not in ("EHLO", "HELO"):
                return
            if command in self.server.hangs:
                self.server.hanging.append(command)
                self.server.hangs[command].wait()
            reply = self.server.replies.get((command, recipient),
                                            self.usual_reply(command))

    def finish(self) -> None:
        self.server.closed += 1
        super().finish()

    def usual_reply(self, command: str) -> str:
        lines = ["relay", *self.server.offers] if command == "EHLO" else []
        return "".join(f"250-{line}\r\n" for line in lines) + "250 ok"

    def read_login(self) -> None:
        for prompt in b"User Name", b"Password":
            self.wfile.write(b"334 %s\r\n" % base64.b64encode(prompt))
            self.server.logins.append(base64.b64decode(self.rfile.readline()))

    def read_message(self) -> bytes | None:
        lines = []
        for line in self.rfile:
            if line == b".\r\n":
                return b"".join(lines)
            lines.append(line.removeprefix(b"."))
        return None


def with_managesieve(node: murder.Node) -> murder.Node:
    """Before the node starts."""
    node.sieve_port = murder.free_port()
    config = Path(node.config)
    config.write_text(config.read_text().replace(
        "listen = {", f'listen = {{ sieve = "127.0.0.1:{node.sieve_port}";'))
    return node


def new_node(settings: str = "", **options: object) -> murder.Node:
    return with_managesieve(murder.Node(settings=settings, **options))


def put(node: murder.Node, user: str, script: str | None, name: str = "main",
        active: bool = True) -> None:
    """Stores a script, with all extensions required. None: deactivates."""
    with contextlib.closing(Sieve(node.sieve_port, user, seconds=30)) as sieve:
        if script is not None:
            sieve.ok(f'PUTSCRIPT "{name}"', REQUIRE + script)
        if active:
            sieve.ok('SETACTIVE "%s"' % ("" if script is None else name))


def letter(number: int, to: str = "jane@example.org", header: str = "",
           size: int = 0) -> bytes:
    return header.encode() + murder.message(number, size).replace(
        b"To: jane@example.org", b"To: " + to.encode())


def send(node: murder.Node, text: bytes, *recipients: str,
         sender: str = SENDER) -> list[str]:
    """The last reply to each recipient; just "250" for a success."""
    recipients = recipients or ("jane@example.org",)
    with node.lmtp() as lmtp:
        answers = lmtp.deliver(sender, recipients, text)
    return ["250" if answers[one][0] == 250 else "%d %s" % answers[one]
            for one in recipients]


def deliver(node: murder.Node, *numbers: int, sender: str = SENDER) -> None:
    for number in numbers:
        assert send(node, letter(number), sender=sender) == ["250"]


def create(node: murder.Node, user: str, *folders: str) -> None:
    with node.imap(user) as imap:
        for folder in folders:
            ok(imap.create(folder))


def fetch(node: murder.Node, user: str, folder: str, items: str) -> str:
    with node.imap(user) as imap:
        ok(imap.select(f'"{folder}"', readonly=True))
        parts: Iterable[bytes | tuple[bytes, ...] | None] = ok(
            imap.uid("FETCH", "1:*", items))
    return b"\n".join(b"".join(part) if isinstance(part, tuple) else part
                      for part in parts if part).decode()


def numbers(node: murder.Node, folder: str = "INBOX",
            user: str = "jane") -> list[int]:
    """Of the messages in a folder."""
    text = fetch(node, user, folder, "BODY.PEEK[HEADER.FIELDS (MESSAGE-ID)]")
    return [int(number) for number in re.findall(r"<(\d+)@", text)]


def queue(node: murder.Node) -> list[dict]:
    return list(node.ctl("queue", "list")["messages"])


def drain(node: murder.Node) -> None:
    until(lambda: node.try_ctl("queue", "list")[1].get("failed") == 0 and
          not queue(node))
