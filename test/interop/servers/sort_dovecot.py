#!/usr/bin/env python3
"""SORT and THREAD give the same answers as Dovecot, over mail_corpus.py.

A message is left out of a comparison only if a field that it depends on matches
one of the rules below. Each rule says why the two servers may differ.
"""

import os
import re

import dovecot_server
from interop import murder

from sort_client import Client  # of the scenarios
import mail_corpus

test = murder.Tests()

NOT_UTF8 = (rb"\A(?!(?:[\0-\x7f]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]"
            rb"{2}|[\xf0-\xf4][\x80-\xbf]{3})*\Z)|=\?NONE\?",
            "text that cannot be decoded sorts last (RFC 5255 4.6); Dovecot "
            "sorts it among the rest")
KOREAN = (rb"(?i)=\?ks_c_5601", "Dovecot does not know this charset")
ADDRESS = (rb'\A\s*,|<[^<>]*:|\A\s*""|\A\s*\w+ [\w ]+@',
           "not an address (RFC 5322 3.4); each server sorts what its ENVELOPE "
           "makes of it")
RULES = {
    "Date": (
        (rb" (19[0-6]\d|2[2-9]\d\d|[3-9]\d\d\d)\s+\d+:",
         "Dovecot keeps dates as unsigned 32-bit numbers"),
        (rb"\d:\d[: ]|:\d\d [AP]M",
         "not a valid time (RFC 5322 3.3); Murder can still read it"),
        (rb" [-+]\d\d[6-9]\d",
         "an invalid zone counts as UTC (RFC 5256 2.2); Dovecot applies it")),
    "Subject": (
        NOT_UTF8,
        (rb"[ \t]\r\n[ \t]|\r\n[ \t]{2}",
         "spaces at a fold become one (RFC 5256 2.1); Dovecot may keep two"),
        (rb"=C2=A0", "U+00A0 is not WSP (RFC 5256 5); Dovecot strips it")),
    "From": (NOT_UTF8, KOREAN, ADDRESS),
    "To": (NOT_UTF8, KOREAN, ADDRESS),
}
COMMANDS = {
    "SORT (ARRIVAL)": (),
    "SORT (SIZE)": (),
    "SORT (CC)": (),
    "SORT (DATE)": ("Date",),
    "SORT (SUBJECT)": ("Subject",),
    "SORT (FROM)": ("From",),
    "SORT (TO)": ("To",),
    "SORT (DISPLAYFROM)": ("From",),
    "SORT (DISPLAYTO)": ("To",),
    "SORT (REVERSE SIZE ARRIVAL)": (),
    "SORT (FROM REVERSE SUBJECT REVERSE DATE)": ("From", "Subject", "Date"),
    "THREAD ORDEREDSUBJECT": ("Subject", "Date"),
    "THREAD REFERENCES": ("Subject", "Date"),
}


def read_corpus():
    """With CRLF, without NUL and without the first line of an mbox."""
    for _, text in mail_corpus.messages():
        text = text.replace(b"\0", b"\x80")
        if text.startswith(b"From "):
            text = text.partition(b"\n")[2]
        if text:
            yield text.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")


def left_out(messages, name):
    """The numbers of the messages whose field `name` matches a rule."""
    field = re.compile(rb"(?im)^%s[ \t]*:(.*(?:\n[ \t].*)*)" % name.encode())
    values = [field.search(text.partition(b"\r\n\r\n")[0]) for text in messages]
    numbers = set()
    for pattern, why in RULES[name]:
        found = {number for number, value in enumerate(values, 1)
                 if value and re.search(pattern, value[1])}
        print("# %s, %d messages: %s" % (name, len(found), why))
        numbers |= found
    return numbers


def differences(clients, command):
    ours, theirs = (client.result(command) for client in clients)
    at = len(os.path.commonprefix([ours, theirs]))
    near = slice(max(at - 40, 0), at + 40)
    assert ours, command
    return [(command[:60], ours[near], theirs[near])] if ours != theirs else []


@test
def every_key_and_algorithm():
    with murder.Node() as node, \
            dovecot_server.Dovecot(location="mdbox:~/mdbox") as dovecot:
        messages = list(read_corpus())
        node.user("jane")
        dovecot.user("jane")
        clients = [Client(port, "jane", murder.PASSWORD % "jane", "INBOX")
                   for port in (node.imap_port, dovecot.imap_port)]
        for client in clients:
            client.load("INBOX", ((10**9 + number * 7919 % 5003, text)
                                  for number, text in enumerate(messages)))
            client.ok("NOOP")
        odd = {name: left_out(messages, name) for name in RULES}
        found = []
        for command, names in COMMANDS.items():
            numbers = set().union(*(odd[name] for name in names))
            assert len(numbers) < len(messages) / 20, command
            keys = "NOT " + ",".join(map(str, sorted(numbers))) if numbers \
                else "ALL"
            for form in ("%s UTF-8 %s", "UID %s UTF-8 LARGER 4000 %s"):
                found += differences(clients, form % (command, keys))
            print("# compared for %d of %d messages: %s" % (
                len(messages) - len(numbers), len(messages), command))
        assert not found, found


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
else:
    test.run()
