"""The clients of bench/site. Each operation checks the server's answers."""

import contextlib
import re
import socket
import ssl
from collections.abc import Sequence

import site_mail
from cost_mail import REPLY_S
from site_mail import Message

TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
TLS.set_ecdh_curve("prime256v1")  # the same cost with any openssl.cnf
FOLDERS = ("Sent", "Trash")
PAGE = 50  # messages of a webmail listing
SUMMARY = ("(FLAGS RFC822.SIZE INTERNALDATE BODYSTRUCTURE BODY.PEEK["
           "HEADER.FIELDS (DATE FROM TO CC SUBJECT MESSAGE-ID)])")

Messages = dict[int, Message]  # by UID
Flags = dict[int, frozenset[str]]
Response = tuple[str, bytes]  # the line, and the content of its literals


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise RuntimeError("%s: got %.300r, expected %.300r"
                           % (what, found, wanted))


def field(pattern: str, text: str) -> str:
    if not (found := re.search(pattern, text)):
        raise RuntimeError("no %r in the answer %.300r" % (pattern, text))
    return found[1]


def flags_of(line: str) -> frozenset[str]:
    return frozenset(field(r"FLAGS \((.*?)\)", line).split()) - {"\\Recent"}


def uid_of(line: str) -> int:
    return int(field(r"UID (\d+)", line))


class Connection:
    def __init__(self, port: int, tls: bool) -> None:
        self.sock = socket.create_connection(("127.0.0.1", port), REPLY_S)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.sock = TLS.wrap_socket(self.sock)
        self.file = self.sock.makefile("rb", 1 << 16)
        self.line()

    def line(self) -> str:
        # A server without TCP_NODELAY must not wait for a delayed ACK.
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        if not (line := self.file.readline()):
            raise RuntimeError("the server closed the connection")
        return line.decode()

    def close(self) -> None:
        self.file.close()
        self.sock.close()


class Lmtp(Connection):
    """Pipelines its commands, as Postfix does."""

    def __init__(self, port: int) -> None:
        super().__init__(port, tls=False)
        self.do(b"LHLO localhost\r\n", "250")

    def do(self, data: bytes, *codes: str) -> None:
        self.sock.sendall(data)
        for code in codes:
            while (line := self.line())[3] == "-":
                pass
            expect(line.strip(), line[:3], code)

    def deliver(self, user: str, data: bytes) -> None:
        self.do(b"MAIL FROM:<a@site.example>\r\nRCPT TO:<%s@localhost>\r\n"
                b"DATA\r\n" % user.encode(), "250", "250", "354")
        self.do(data.replace(b"\n.", b"\n..") + b".\r\n", "250")


class Imap(Connection):
    def __init__(self, port: int, user: str, tls: bool = True) -> None:
        super().__init__(port, tls)
        self.do("LOGIN %s pass" % user)

    def responses(self, command: str, data: bytes = b"") -> list[Response]:
        """Up to and including the tagged one, which must be OK."""
        self.sock.sendall(b"a %s%s\r\n" % (command.encode(), data))
        found: list[Response] = []
        while True:
            line, literals = self.line(), b""
            while line.endswith("}\r\n"):
                literals += self.file.read(int(line[line.rindex("{") + 1:-3]))
                line += self.line()
            found.append((line, literals))
            if line.startswith("a "):
                expect("%s: %s" % (command, line.strip()), line[2:4], "OK")
                return found

    def do(self, command: str, data: bytes = b"") -> str:
        return "".join(line for line, _ in self.responses(command, data))

    def fetch(self, uids: Sequence[int], items: str) -> dict[int, Response]:
        found = {uid_of(line): (line, literals) for line, literals in
                 self.responses("UID FETCH %s %s" % (",".join(map(str, uids)),
                                                     items)) if literals}
        expect("fetched UIDs", sorted(found), sorted(uids))
        return found

    def summaries(self, uids: Sequence[int], inbox: Messages) -> None:
        for uid, (line, header) in self.fetch(uids, SUMMARY).items():
            message = inbox[uid]
            expect("Message-ID", field(r"(?i)Message-ID: (\S+)",
                                       header.decode()),
                   site_mail.message_id(message.number))
            expect("attachment in BODYSTRUCTURE", '"base64"' in line.lower(),
                   message.shape == "attachment")

    def read(self, uid: int, message: Message) -> None:
        _, data = self.fetch([uid], "BODY.PEEK[]")[uid]
        expect("UID %d is intact" % uid, message.is_in(data), True)

    def uids(self, command: str) -> list[int]:
        return [int(uid) for uid in field(r"\* (?:SEARCH|SORT)(.*)",
                                          self.do(command)).split()]

    def first_page(self, inbox: Messages) -> None:
        self.do("SELECT INBOX")
        uids = self.uids("UID SORT (REVERSE DATE) UTF-8 ALL")
        expect("SORT", uids, sorted(inbox, reverse=True))
        self.summaries(uids[:PAGE], inbox)

    def append(self, folder: str, uid: int, data: bytes) -> None:
        answer = self.do("APPEND %s (\\Seen) {%d+}\r\n" % (folder, len(data)),
                         data)
        expect("APPENDUID", int(field(r"APPENDUID \d+ (\d+)", answer)), uid)


class User:
    """One user on one side: a phone, webmail, and two sessions that stay open.

    One of those waits in IDLE.
    """

    session: Imap
    idler: Imap

    def __init__(self, name: str, ports: dict[str, int],
                 idle_lmtp: list[Lmtp]) -> None:
        self.name = name
        self.ports = ports
        self.idle_lmtp = idle_lmtp
        self.has_news = False
        self.phone_flags: Flags = {}
        self.is_owed_exists = False  # the session in IDLE
        self.phone_state = ""  # the argument of QRESYNC

    def fill(self, messages: list[bytes]) -> None:
        with contextlib.closing(Imap(self.ports["imap"], self.name,
                                     tls=False)) as client:
            for folder in FOLDERS:
                client.do("CREATE " + folder)
            for uid, data in enumerate(messages, 1):
                client.append("INBOX", uid, data)

    def connect(self, inbox: Messages) -> None:
        self.session = Imap(self.ports["imaps"], self.name)
        self.session.first_page(inbox)
        self.has_news = self.is_owed_exists = False
        self.idler = Imap(self.ports["imaps"], self.name)
        self.idler.do("SELECT INBOX")
        self.idler.sock.sendall(b"a IDLE\r\n")
        expect("IDLE", self.idler.line()[0], "+")

    def check_idler(self) -> None:
        """It must hear of new mail without asking."""
        while self.is_owed_exists:
            self.is_owed_exists = not self.idler.line().endswith(" EXISTS\r\n")

    def renew_idle(self) -> None:
        """A server may close a session after 30 minutes in IDLE."""
        self.idler.sock.sendall(b"DONE\r\n")
        while not self.idler.line().startswith("a "):
            pass
        self.idler.sock.sendall(b"a IDLE\r\n")
        while not self.idler.line().startswith("+"):
            pass

    def disconnect(self) -> None:
        self.session.close()
        self.idler.close()

    def click(self) -> contextlib.closing[Imap]:
        """Webmail runs beside the server, and logs in for each request."""
        return contextlib.closing(Imap(self.ports["imap"], self.name,
                                       tls=False))

    def current(self) -> Imap:
        """The session, after it has learnt of new mail."""
        if self.has_news:
            self.session.do("NOOP")
            self.has_news = False
        return self.session

    def deliver(self, data: bytes) -> None:
        try:
            lmtp = self.idle_lmtp.pop()
        except IndexError:
            lmtp = Lmtp(self.ports["lmtp"])
        lmtp.deliver(self.name, data)
        self.idle_lmtp.append(lmtp)
        self.has_news = self.is_owed_exists = True

    def resync(self, phone: Imap) -> None:
        if self.phone_state:
            answer = phone.do("SELECT INBOX (QRESYNC (%s))" % self.phone_state)
        else:
            answer = phone.do("SELECT INBOX") + phone.do("UID FETCH 1:* FLAGS")
        self.phone_state = "%s %s" % (field(r"UIDVALIDITY (\d+)", answer),
                                      field(r"HIGHESTMODSEQ (\d+)", answer))
        for line in answer.splitlines():
            if line.startswith("* VANISHED"):
                for first, last in re.findall(r"(\d+):?(\d*)", line):
                    for uid in range(int(first), int(last or first) + 1):
                        self.phone_flags.pop(uid, None)
            elif " FETCH (" in line:
                self.phone_flags[uid_of(line)] = flags_of(line)

    def phone(self, inbox: Messages, flags: Flags,
              counts: dict[str, int]) -> None:
        known = set(self.phone_flags if self.phone_state else inbox)
        with contextlib.closing(Imap(self.ports["imaps"], self.name)) as phone:
            phone.do("ENABLE QRESYNC")
            answer = phone.do('LIST "" * RETURN (STATUS (MESSAGES UNSEEN))')
            expect("messages by folder", {
                name: int(count) for name, count in re.findall(
                    r'\* STATUS "?(\w+).*MESSAGES (\d+)', answer)}, counts)
            self.resync(phone)
            expect("flags after QRESYNC", self.phone_flags, flags)
            if new := sorted(inbox.keys() - known):
                phone.summaries(new, inbox)
                previews = phone.fetch(new, "BODY.PEEK[1]<0.2048>")
                for uid, (_, text) in previews.items():
                    expect("preview", inbox[uid].first_line in text, True)
            phone.do("LOGOUT")

    def listing(self, inbox: Messages) -> None:
        with self.click() as client:
            client.first_page(inbox)
            client.do("LOGOUT")

    def show(self, uid: int, message: Message) -> None:
        with self.click() as client:
            client.do("SELECT INBOX")
            client.read(uid, message)
            client.do("LOGOUT")

    def read(self, uid: int, message: Message) -> None:
        self.current().read(uid, message)

    def download(self, messages: Messages) -> None:
        """Without TLS, which Dovecot handles in a second process."""
        with contextlib.closing(Imap(self.ports["imap"], self.name,
                                     tls=False)) as client:
            client.do("EXAMINE INBOX")
            found = client.fetch(list(messages), "BODY.PEEK[]")
        for uid, (_, data) in found.items():
            expect("UID %d is intact" % uid, messages[uid].is_in(data), True)

    def search(self, key: str, uids: list[int]) -> None:
        expect(key, sorted(self.current().uids("UID SEARCH " + key)), uids)

    def send(self, uid: int, data: bytes) -> None:
        self.session.append("Sent", uid, data)

    def flag(self, uid: int, change: str, flags: frozenset[str]) -> None:
        answer = self.current().do("UID STORE %d %s" % (uid, change))
        expect("flags", flags_of(field(r"(.*UID %d\b.*)" % uid, answer)), flags)

    def move(self, uid: int) -> None:
        self.is_owed_exists = False  # it may be the new message
        answer = self.current().do("UID MOVE %d Trash" % uid)
        expect("COPYUID", int(field(r"COPYUID \d+ (\d+)", answer)), uid)

    def expunge(self, uid: int) -> None:
        self.is_owed_exists = False
        self.current().do("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid)
        answer = self.session.do("UID EXPUNGE %d" % uid)
        expect("expunged", len(re.findall(r"\* \d+ EXPUNGE", answer)), 1)

    def verify(self, folder: str, messages: Messages) -> None:
        """Checks the UIDs of the folder, and its newest message."""
        with contextlib.closing(Imap(self.ports["imap"], self.name,
                                     tls=False)) as client:
            client.do("EXAMINE " + folder)
            expect(folder, client.uids("UID SEARCH ALL"), list(messages))
            client.read(max(messages), messages[max(messages)])
