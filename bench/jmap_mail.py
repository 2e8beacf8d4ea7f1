"""The mail of bench/jmap: an INBOX with threads, the same in each run."""

import dataclasses
import email.utils
import random
import time
from collections.abc import Iterator
from typing import Any

import site_mail

VERSION = 2  # raise it when the mail changes: kept folders are then not used
REPLIES = 0.5  # of all messages
RECENT = 200  # a reply answers one of the last so many messages
THREAD_MAX = 60  # Cyrus splits a thread at 100 messages
UNREAD = 200  # the newest messages
BATCH = 500  # messages in one APPEND


@dataclasses.dataclass(frozen=True)
class Message:
    number: int
    ancestors: tuple[int, ...]  # from the first of its thread to its parent

    @property
    def thread(self) -> int:
        return self.ancestors[0] if self.ancestors else self.number

    @property
    def arrival(self) -> int:
        return 1_700_000_000 + 600 * self.number

    @property
    def received_at(self) -> str:
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.arrival))

    @property
    def greeting(self) -> str:
        """Its text starts with this."""
        return f"Note {self.number}:"


def threads(count: int) -> list[list[Message]]:
    """Each thread in order of arrival; the one with the newest mail first."""
    chance = random.Random(1)
    messages: list[Message] = []
    found: dict[int, list[Message]] = {}
    for number in range(count):
        ancestors: tuple[int, ...] = ()
        if messages and chance.random() < REPLIES:
            parent = chance.choice(messages[-RECENT:])
            if len(found[parent.thread]) < THREAD_MAX:
                ancestors = (*parent.ancestors, parent.number)
        messages.append(Message(number, ancestors))
        found.setdefault(messages[-1].thread, []).append(messages[-1])
    return sorted(found.values(), key=lambda thread: -thread[-1].number)


class Mail(site_mail.Mail):
    """Smaller than the mail of bench/site, so that it loads in minutes."""

    def subject(self, message: Message) -> str:
        self.chance.seed(message.thread)
        return "Re: " * bool(message.ancestors) + self.phrase(5)

    def thread_header(self, message: Message) -> bytes:
        lines = ["Subject: " + self.subject(message),
                 "Date: " + email.utils.formatdate(message.arrival - 5),
                 "Message-ID: " + site_mail.message_id(message.number)]
        if ids := [site_mail.message_id(one) for one in message.ancestors]:
            lines += ["In-Reply-To: " + ids[-1],
                      "References: " + "\r\n ".join(ids)]
        self.chance.seed(-1 - message.number)
        lines[:0] = [line for line in self.header(message.number).splitlines()
                     if line and not line.startswith(
                         ("Subject", "Date", "Message-ID", "Content-Type"))]
        return "".join(line + "\r\n" for line in lines).encode()

    def render(self, message: Message) -> bytes:
        header = self.thread_header(message)
        shape = self.chance.random()
        scale = self.chance.lognormvariate(0, 0.8)
        body = b"Content-Type: text/plain; charset=utf-8\r\n\r\n%s %s" % (
            message.greeting.encode(), self.text(int(1200 * scale)))
        if shape < 0.5:
            body = self.multipart(b"alternative", body,
                                  self.html_part(int(4000 * scale)))
        if shape < 0.05:
            body = self.multipart(b"mixed", body,
                                  self.attachment(int(20_000 * scale)))
        return header + body

    def appends(self, count: int) -> Iterator[bytes]:
        messages = sorted((one for thread in threads(count) for one in thread),
                          key=lambda one: one.number)
        for first in range(0, count, BATCH):
            parts = [b"APPEND INBOX"]
            for message in messages[first:first + BATCH]:
                text = self.render(message)
                date = time.strftime("%d-%b-%Y %H:%M:%S +0000",
                                     time.gmtime(message.arrival))
                parts.append(b'(%s) "%s" {%d+}\r\n%s' % (
                    b"\\Seen" * (message.number < count - UNREAD),
                    date.encode(), len(text), text))
            yield b" ".join(parts)

    def fill(self, imap: Any, count: int) -> None:
        for command in self.appends(count):
            imap.ok(command)
