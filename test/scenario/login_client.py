"""A client that logs in over IMAP or MUPDATE with any mechanism, from any
address of the loopback network, and a reader of murderd's key=value lines."""

import base64
import hashlib
import hmac
import re

from imap_client import Imap
from polling import until

MECHANISMS = ("PLAIN", "LOGIN", "SCRAM-SHA-256")
WAYS = [("imap", None)] + [(protocol, mechanism)
                           for protocol in ("imap", "mupdate")
                           for mechanism in MECHANISMS]


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Client(Imap):
    """Adds SASL step by step. MUPDATE frames its login as IMAP does."""

    def __init__(self, node, protocol="imap", source="127.0.0.1"):
        self.imap = protocol == "imap"
        if not self.imap:
            self.literal_start = r"\{(\d+)\+?\}\r\n"
        super().__init__(node.imap_port if self.imap else node.mupdate_port,
                         source=source, seconds=30)
        while not self.greeting.startswith("* OK"):
            self.greeting = self.response()

    def challenge(self):
        line = self.response()
        return base64.b64decode(line[2:] if self.imap else line).decode()

    def authenticate(self, mechanism, initial=None):
        words = [mechanism] + ([encode(initial)] if initial else [])
        self.begin("AUTHENTICATE "
                   + " ".join(word if self.imap else '"%s"' % word
                              for word in words))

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
            self.begin('LOGIN {%d+}\r\n%s {%d+}\r\n%s' %
                       (size, user, len(password.encode()), password))
        elif mechanism == "PLAIN":
            self.authenticate(mechanism, "\0%s\0%s" % (user, password))
        elif mechanism == "LOGIN":
            self.authenticate(mechanism)
            assert self.challenge() == "Username:"
            self.send_line(encode(user))
            assert self.challenge() == "Password:"
            self.send_line(encode(password))
        else:
            self.send_line(self.scram_proof(user, password))

    def verdict(self):
        line = self.response()
        if line.startswith(("a ", "* BYE")):
            return line[2:]
        self.send_line("")  # that was the server's proof of SCRAM
        return self.finish()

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
