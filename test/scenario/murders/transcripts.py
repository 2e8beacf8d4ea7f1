#!/usr/bin/env python3
"""Murder in the place of a Cyrus master: its recorded talks once more.

mupdate_cyrus.txt has what was said, mupdate_differences.txt where Murder answers
otherwise, and why. A difference that is not listed fails, and so does one that is
listed and is none.
"""

import contextlib
import os
import re
import socket
import subprocess
import time

import murder
from mupdate_client import Client, Closed

test = murder.Tests()

HERE = os.path.dirname(os.path.abspath(__file__))
LINE = re.compile(r"(?:(\w+) )?([CSM]):(?: (.*))?")
RECORD = re.compile(rb"\w+ (?:MAILBOX|RESERVE|DELETE) \{\d+\+\}\r\n([^\r ]*)")
CLOSE = "<close>"
VERSION = subprocess.run(
    [os.path.join(murder.BUILD, "murderd"), "--version"], check=True,
    capture_output=True, text=True).stdout.split()[1]


class Exchange:
    """What a client says, and what it hears upon that."""

    def __init__(self, who):
        self.who = who
        self.said = []    # lines; none: it only listens
        self.answer = []  # of Cyrus
        self.ours = []

    def __repr__(self):
        return "\n  ".join(["%s:" % (self.who or "client"), *self.said,
                            "hears", *self.answer])


def read(name):
    """Headings, as text, and exchanges; what stands before them is for people."""
    found = []
    with open(os.path.join(HERE, name), encoding="utf-8") as file:
        for line in file.read().splitlines():
            match = LINE.fullmatch(line)
            if line.startswith("=="):
                found.append(line)
            if not match or not found:
                continue
            who, side, text = match[1] or "", match[2], match[3] or ""
            last = found[-1]
            if (isinstance(last, str) or last.who != who
                    or side == "C" and last.answer
                    or side != "M" and last.ours):
                found.append(Exchange(who))
            {"C": found[-1].said, "S": found[-1].answer,
             "M": found[-1].ours}[side].append(text)
    return found


def octets(texts):
    data = "".join(text + "\r\n" for text in texts if text != CLOSE)
    for name, text in (("<TAB>", "\t"), ("<SP>", " "), ("<LF>\r\n", "\n"),
                       ("<version>", VERSION)):
        data = data.replace(name, text)
    return re.sub(r"<(\d+) (.)>", lambda match: int(match[1]) * match[2],
                  data).encode()


class Differences:
    def __init__(self):
        self.listed = [one for one in read("mupdate_differences.txt")
                       if isinstance(one, Exchange)]
        self.met = set()

    def apply(self, exchange):
        """What Murder answers."""
        answer = list(exchange.answer)
        for number, one in enumerate(self.listed):
            if one.said and one.said != exchange.said:
                continue
            for start in range(len(answer) - len(one.answer) + 1):
                if answer[start:start + len(one.answer)] == one.answer:
                    answer[start:start + len(one.answer)] = one.ours
                    self.met.add(number)
                    break
        return answer

    def judge(self):
        for number, one in enumerate(self.listed):
            assert one.answer != one.ours, "no difference: %r" % one
            assert number in self.met, "not met: %r" % one


def newest(records):
    """The last that is told of each name, in order."""
    last = {}
    for record in records:
        name = RECORD.match(record)[1]
        last.pop(name, None)
        last[name] = record
    return list(last.values())


class Talker(Client):
    """A client whose banner is heard like the rest."""

    def __init__(self, node):
        super().__init__(node.mupdate_port)
        self.streams = False
        self.unread_banner()

    def unread_banner(self):
        self.heard = b"".join(self.banner) + self.heard

    def login(self):
        """As who is not shown to do it."""
        self.take(len(self.heard))
        self.plain("murder", "pass")

    def talk(self, exchange, answer):
        self.say(octets(exchange.said))
        if CLOSE in exchange.said:
            with contextlib.suppress(OSError):  # the master may be faster
                self.sock.shutdown(socket.SHUT_WR)
        if self.streams:
            self.hear_stream(exchange, answer)
        else:
            self.hear_lines(exchange, answer)
        if CLOSE in answer:
            try:
                self.hear(time.monotonic() + self.patience)
            except Closed:
                return
            raise AssertionError("%r\nand more: %r" % (exchange, self.heard))

    def hear_lines(self, exchange, answer):
        """Octet by octet."""
        for text in answer:
            want = octets([text])
            heard = self.take(len(want))
            assert heard == want, "%r\nnot %r" % (
                exchange, heard + self.heard)
            if " OK " in text and "TLS" in text:
                self.tls_up()
                self.unread_banner()
            elif "DEFLATE active" in text:
                self.deflate_on()
            elif "streaming starts" in text:
                self.streams = True

    def hear_stream(self, exchange, answer):
        """Cyrus tells a name once for each change, each time as it is at last.

        Murder tells it as it was seen: once for each change at most.
        """
        want = re.findall(rb"(?:[^\r]*\{\d+\+\}\r\n)*[^\r]*\r\n",
                          octets(answer))
        records = [line for line in want if RECORD.match(line)]
        others = [line for line in want if not RECORD.match(line)]
        told, heard = [], []
        while (len(heard) < len(others) if others
               else newest(told) != newest(records)):
            line = self.line()
            (told if RECORD.match(line) else heard).append(line)
            assert len(told) <= len(records), "%r\nnot %r" % (exchange, told)
        assert heard == others, "%r\nnot %r" % (exchange, heard)
        assert newest(told) == newest(records), "%r\nnot %r" % (exchange, told)


class Stage:
    """A master, and the clients of the part that is played."""

    def __init__(self, node):
        self.node = node
        self.clients = {}

    def end_part(self):
        for who, client in self.clients.items():
            assert not client.heard, (who, client.heard)
            client.close()
        self.clients = {}

    def forget_names(self):
        with Talker(self.node) as client:
            client.login()
            for record in client.list():
                client.delete(record.name)

    def client(self, exchange):
        if exchange.who not in self.clients:
            client = self.clients[exchange.who] = Talker(self.node)
            if exchange.said and "AUTHENTICATE" in exchange.said[0].upper():
                client.take(len(client.heard))
            elif exchange.said:
                client.login()
        return self.clients[exchange.who]


@test
def the_answers_are_those_of_cyrus():
    differences = Differences()
    with murder.Node() as node:
        node.cyrus_user("murder")
        node.ctl("user", "passwd", "murder", stdin="pass\n")
        node.ctl("user", "add", "--no-mailbox", "john", stdin="pass\n")
        stage = Stage(node)
        for one in read("mupdate_cyrus.txt"):
            if isinstance(one, Exchange):
                stage.client(one).talk(one, differences.apply(one))
            else:
                stage.end_part()
                if one.startswith("==="):
                    stage.forget_names()
        stage.end_part()
    differences.judge()


test.run()
