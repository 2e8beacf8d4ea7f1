"""Reads everything that a migration keeps of an account, from any server."""

import collections
import datetime
import re

from murder import ok

Folder = collections.namedtuple("Folder", "uidvalidity uidnext messages")
Message = collections.namedtuple("Message", "flags date text")


def listed(lines):
    """{name: attributes} of a LIST or LSUB."""
    found = {}
    for line in filter(None, lines):
        if isinstance(line, tuple):
            attributes, name = line[0][1:].split(b")")[0], line[1]
        else:
            attributes, name = re.fullmatch(rb'\((.*?)\) "." "?(.*?)"?',
                                            line).groups()
        found[name.decode()] = set(attributes.decode().split())
    return found


def parse_date(text):
    return datetime.datetime.strptime(text.decode().strip(),
                                      "%d-%b-%Y %H:%M:%S %z")


def folder(client, name):
    count = int(ok(client.select('"%s"' % name, readonly=True))[-1])
    uidvalidity, uidnext = (int(client.response(code)[1][-1])
                            for code in ("UIDVALIDITY", "UIDNEXT"))
    data = ok(client.uid("FETCH", "1:*", "(UID FLAGS INTERNALDATE BODY.PEEK[])")
              ) if count else []
    messages = {}
    for head, text in (item for item in data if isinstance(item, tuple)):
        flags = re.search(rb"FLAGS \((.*?)\)", head)[1].decode().split()
        messages[int(re.search(rb"UID (\d+)", head)[1])] = Message(
            set(flags) - {"\\Recent"},
            parse_date(re.search(rb'INTERNALDATE "(.*?)"', head)[1]), text)
    return Folder(uidvalidity, uidnext, messages)


def folders(client, skip=()):
    """{name: Folder}, without the names that begin with one of `skip`."""
    return {name: folder(client, name)
            for name, attributes in listed(ok(client.list())).items()
            if not {"\\Noselect", "\\NonExistent"} & attributes
            and not name.startswith(skip)}


def acl(client, name):
    """{identifier: rights}, without the rights that servers differ in."""
    words = ok(client.getacl('"%s"' % name))[0].decode()
    words = re.sub(r'^("[^"]*"|\S+) ?', "", words).replace('"', "").split()
    return {who: set(rights) - set("cdn")
            for who, rights in zip(words[::2], words[1::2], strict=True)}
