"""A client that logs in over IMAP or MUPDATE with any mechanism, from any
address of the loopback network, and a reader of murderd's key=value lines."""

import base64
import hashlib
import hmac
import re
import socket

from polling import until

MECHANISMS = ("PLAIN", "LOGIN", "SCRAM-SHA-256")
WAYS = [("imap", None)] + [(protocol, mechanism)
                           for protocol in ("imap", "mupdate")
                           for mechanism in MECHANISMS]


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Client:
    def __init__(self, node, protocol="imap", source="127.0.0.1"):
        self.imap = protocol == "imap"
        port = node.imap_port if self.imap else node.mupdate_port
        self.sock = socket.create_connection(("127.0.0.1", port), 30,
                                             (source, 0))
        self.file = self.sock.makefile("rb")
        self.greeting = self.line()
        while not self.greeting.startswith("* OK"):
            self.greeting = self.line()

    def close(self):
        self.file.close()
        self.sock.close()

    def send(self, line):
        self.sock.sendall(line.encode(errors="surrogateescape") + b"\r\n")

    def line(self):
        line = self.file.readline()
        if not line:
            raise EOFError("the connection was closed")
        return line.decode(errors="replace").rstrip("\r\n")

    def reply(self):
        """The tagged line without its tag, or a BYE."""
        while True:
            line = self.line()
            if line.startswith(("a ", "* BYE")):
                return line[2:]

    def command(self, text):
        self.send("a " + text)
        return self.reply()

    def rest(self, seconds):
        """All until the server closes the connection, which it must in time."""
        self.sock.settimeout(max(seconds, 0.001))
        return self.file.read().decode()

    def challenge(self):
        line = self.line()
        return base64.b64decode(line[2:] if self.imap else line).decode()

    def authenticate(self, mechanism, initial=None):
        words = [mechanism] + ([encode(initial)] if initial else [])
        self.send("a AUTHENTICATE " + " ".join(
            word if self.imap else '"%s"' % word for word in words))

    def scram_proof(self, user, password):
        """Starts SCRAM and returns the line with the proof, not yet sent."""
        first = "n=%s,r=nonce" % user
        self.authenticate("SCRAM-SHA-256", "n,," + first)
        answer = self.challenge()
        given = dict(part.split("=", 1) for part in answer.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(),
                                     base64.b64decode(given["s"]),
                                     int(given["i"]))
        final = "c=biws,r=" + given["r"]
        key = hmac.digest(salted, b"Client Key", "sha256")
        signature = hmac.digest(hashlib.sha256(key).digest(),
                                ",".join((first, answer, final)).encode(),
                                "sha256")
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        return encode(final + ",p=" + base64.b64encode(proof).decode())

    def offer(self, user, password, mechanism=None):
        """Sends everything up to the line that shows right from wrong."""
        if mechanism is None:
            size = len(user.encode(errors="surrogateescape"))
            self.send('a LOGIN {%d+}\r\n%s {%d+}\r\n%s' % (
                size, user, len(password.encode()), password))
        elif mechanism == "PLAIN":
            self.authenticate(mechanism, "\0%s\0%s" % (user, password))
        elif mechanism == "LOGIN":
            self.authenticate(mechanism)
            assert self.challenge() == "Username:"
            self.send(encode(user))
            assert self.challenge() == "Password:"
            self.send(encode(password))
        else:
            self.send(self.scram_proof(user, password))

    def verdict(self):
        line = self.line()
        if line.startswith(("a ", "* BYE")):
            return line[2:]
        self.send("")  # that was the server's proof of SCRAM
        return self.reply()

    def login(self, user, password, mechanism=None):
        self.offer(user, password, mechanism)
        return self.verdict()


def events(node, **wanted):
    """The key=value lines of the log that have these fields, as dicts."""
    found = []
    with open(node.log, encoding="utf-8", errors="replace") as log:
        for line in log:
            if re.match(r"\S+ [A-Z]+ event=", line):
                fields = {key: value.strip('"') for key, value in re.findall(
                    r' (\w+)=("[^"]*"|\S+)', line)}
                if wanted.items() <= fields.items():
                    found.append(fields)
    return found


def await_events(node, count, **wanted):
    until(
        lambda: len(events(node, **wanted)) >= count,
        lambda: node.fail("the log has no %d lines with %r" %
                          (count, wanted)), 30)
    return events(node, **wanted)
