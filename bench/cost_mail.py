"""The mail that bench/cost stores, and a small IMAP client that loads it."""

import base64
import contextlib
import email.utils
import itertools
import os
import random
import re
import socket
import sys
import time
from collections.abc import Iterable, Iterator, Sequence

import sides

sys.path.insert(0, os.path.join(sides.ROOT, "test/scenario"))
import mail_corpus  # type: ignore[import-not-found]  # noqa: E402

REPLY_S = 300
PROGRESS_S = 10
SHORT_SIZE = 1100
COMMON_WORDS = (
    "the to and of a in I is that for you it on be this with have we are not "
    "as at can will if but from or was please thanks meeting would about what "
    "there know your next week time should just see when could new work")


class Client:
    """Logged in, without TLS."""

    def __init__(self, port: int, user: str) -> None:
        self.sock = socket.create_connection(("127.0.0.1", port), REPLY_S)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.sock.makefile("rb")
        self.file.readline()
        self.do(b"LOGIN %s pass" % user.encode())

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.file.close()
        self.sock.close()

    def send(self, command: bytes) -> None:
        self.sock.sendall(b"a %s\r\n" % command)

    def receive(self) -> list[bytes]:
        """The untagged lines before an OK. They may not have literals."""
        lines = []
        while (line := self.file.readline()).startswith(b"* "):
            lines.append(line)
        if not line.startswith(b"a OK"):
            raise RuntimeError("the server replied %r" % line)
        return lines

    def do(self, command: bytes) -> list[bytes]:
        self.send(command)
        return self.receive()


def in_waves(port: int, users: Sequence[str], commands: Iterable[bytes]) -> int:
    """Deals commands to a connection for each user, one at a time on each."""
    count, shown = 0, time.monotonic()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port, user)) for user in users]
        for command in commands:
            client = clients[count % len(clients)]
            if count >= len(clients):
                client.receive()
            client.send(command)
            count += 1
            if time.monotonic() > shown + PROGRESS_S:
                shown = time.monotonic()
                print("   %d commands so far" % count, flush=True)
        for client in clients[:count]:
            client.receive()
    return count


def appends(messages: Iterable[bytes], batch: int) -> Iterator[bytes]:
    """APPEND commands with `batch` messages each."""
    rest = iter(messages)
    while some := list(itertools.islice(rest, batch)):
        yield b"APPEND INBOX" + b"".join(
            b" {%d+}\r\n%s" % (len(message), message) for message in some)


def corpus() -> list[bytes]:
    """With CRLF, without an mbox's From line. APPEND cannot carry a NUL."""
    texts = (text for _, text in mail_corpus.messages())
    return [re.sub(rb"\AFrom .*\n", b"", text).replace(b"\r\n", b"\n")
            .replace(b"\n", b"\r\n")
            for text in texts if text and b"\0" not in text]


def copies(messages: Sequence[bytes], size: int) -> Iterator[bytes]:
    """`size` bytes of the messages, shuffled. A header makes each distinct."""
    chance = random.Random(1)
    while True:
        for message in chance.sample(messages, len(messages)):
            if size <= 0:
                return
            copy = b"X-Delivery-ID: %032x\r\n%s" % (chance.getrandbits(128),
                                                    message)
            size -= len(copy)
            yield copy


class ShortMail:
    """Messages of about SHORT_SIZE bytes, the same in each run.

    Half of one is the header of delivered mail, with random identifiers. The
    text has common English words and 20,000 invented ones, by Zipf's law.
    """

    def __init__(self) -> None:
        self.chance = chance = random.Random(1)
        syllables = [first + vowel + last for first in "bcdfghlmnprstvw"
                     for vowel in "aeiou" for last in ("", "n", "r", "s", "t")]
        words = COMMON_WORDS.split() + [
            "".join(chance.choices(syllables, k=chance.randint(1, 3)))
            for _ in range(20_000)]
        weights = list(itertools.accumulate(
            1 / rank for rank in range(2, len(words) + 2)))
        self.words = chance.choices(words, cum_weights=weights, k=1_000_000)
        self.people = [(chance.choice(words[50:]), chance.choice(words[50:]),
                        chance.choice(words[50:350]) + ".example")
                       for _ in range(2000)]

    def phrase(self, words: int) -> str:
        at = self.chance.randrange(len(self.words) - words)
        return " ".join(self.words[at:at + words])

    def header(self, number: int) -> str:
        first, last, domain = self.chance.choice(self.people)
        sender = "%s.%s@%s" % (first, last, domain)
        date = email.utils.formatdate(1_700_000_000 + 97 * number)
        token = base64.b32encode(self.chance.randbytes(25)).decode()
        address = "198.51.100.%d" % self.chance.randrange(256)
        return (
            f"Return-Path: <{sender}>\r\n"
            f"Received: from mail.{domain} (mail.{domain} [{address}])\r\n"
            f"\tby mx.example.org (Postfix) with ESMTPS id {token[:10]}\r\n"
            f"\tfor <jane@example.org>; {date}\r\n"
            f"From: {first.title()} {last.title()} <{sender}>\r\n"
            "To: Jane Doe <jane@example.org>\r\n"
            f"Subject: {self.phrase(5)}\r\nDate: {date}\r\n"
            f"Message-ID: <{token[10:]}@{domain}>\r\nMIME-Version: 1.0\r\n"
            "Content-Type: text/plain; charset=utf-8\r\n\r\n")

    def message(self, number: int, word: str = "") -> bytes:
        text = self.header(number) + word
        while len(text) < SHORT_SIZE:
            text += self.phrase(11) + "\r\n"
        return text[:SHORT_SIZE - 2].rstrip().encode() + b"\r\n"
