#!/usr/bin/env python3
"""METADATA, CATENATE, SAVEDATE and COMPRESS beside a real Dovecot: the same
answers, a relayed session, and a migration."""

import re
import sys

import dovecot_server
import relay_site
from interop import murder
from murder import message

from imap_client import CompressingImap, Imap, literal
from connection import encode

test = murder.Tests()

METADATA = """
mail_attribute_dict = file:%h/attributes
protocol imap {
  imap_metadata = yes
}
"""

MIXED = (b"Subject: parts\r\nTo: a@example.org\r\n"
         b"Content-Type: multipart/mixed; boundary=b\r\n\r\n"
         b"--b\r\n\r\none\r\n--b\r\nContent-Type: message/rfc822\r\n\r\n"
         b"Subject: inner\r\n\r\ndeep\r\n--b--\r\n")

COMMANDS = r'''
SETMETADATA INBOX (/private/a "1" /private/a/b "2" /private/a/b/c "")
SETMETADATA INBOX (/shared/x "long value")
GETMETADATA INBOX (/private/a /PRIVATE/A/b /shared/none)
GETMETADATA (DEPTH 1) INBOX /private/a
GETMETADATA (DEPTH infinity) INBOX /private/a
GETMETADATA (DEPTH 1) INBOX /private/none
GETMETADATA (MAXSIZE 5) INBOX (/shared/x /private/a)
SETMETADATA INBOX (/private/a NIL /private/none NIL)
GETMETADATA (DEPTH 1) INBOX /private/a
SETMETADATA "" (/private/comment "mine")
GETMETADATA "" (/private/comment /shared/comment)
SETMETADATA "" (/shared/admin "mailto:a@example.org")
GETMETADATA Nothing /private/a
SETMETADATA Nothing (/private/a "1")
GETMETADATA INBOX /other/a
GETMETADATA INBOX /private//a
GETMETADATA INBOX /private/a/
GETMETADATA INBOX "/private/*"
GETMETADATA (DEPTH 2) INBOX /private/a
SETMETADATA INBOX (/private/a)
CREATE Box
SETMETADATA Box (/shared/comment "stays")
RENAME Box Moved
GETMETADATA Moved /shared/comment
DELETE Moved
CREATE Moved
GETMETADATA Moved /shared/comment
SEARCH SAVEDSINCE 1-Jan-2020 SAVEDATESUPPORTED
SEARCH SAVEDBEFORE 1-Jan-2020
'''.strip().split("\n")

URLS = '''
/INBOX/;UID=1
/inbox/;uid=1/;section=header
/INBOX/;UID=1/;SECTION=TEXT
/INBOX/;UID=1/;SECTION=1
/INBOX/;UID=1/;SECTION=2.MIME
/INBOX/;UID=1/;SECTION=2.HEADER
/INBOX/;UID=1/;SECTION=2.1
/INBOX/;UID=1/;SECTION=HEADER.FIELDS%20(To)
/INBOX/;UID=1/;SECTION=HEADER.FIELDS.NOT%20(To)
/INBOX/;UID=1/;PARTIAL=9.5
/INBOX/;UID=1/;PARTIAL=100
/INBOX/;UID=1/;SECTION=1/;PARTIAL=1.100
;UID=1
/INBOX/;UID=999
/INBOX/;UID=0
/INBOX;UIDVALIDITY=1/;UID=1
/INBOX/;UID=1/;SECTION=X
/Nothing/;UID=1
/INBOX
/INBOX/;UID=1/;PARTIAL=1.0
'''.split()


def entries(responses):
    """Servers differ in order, quoting, and the entries in one response."""
    found = {}
    for text in map(encode, responses):
        if not text.startswith(b"* METADATA "):
            continue
        rest = text[text.index(b"(") + 1:-1]
        while rest:
            entry = re.match(rb' ?(\S+) (?:NIL|"(.*?)"|~?\{(\d+)\}\r\n)', rest)
            end = entry.end() + int(entry[3] or 0)
            found[entry[1].lower()] = (rest[entry.end():end] if entry[3]
                                       else entry[2])
            rest = rest[end:]
    return found


def answers(port):
    client = Imap(port, "jane")
    client.append("INBOX", MIXED)
    client.ok("SELECT INBOX")
    said = {}
    for number, text in enumerate(COMMANDS):
        status = client.command(text)
        found = [*client.untagged, status]
        said[number, text] = (status.split()[0], entries(found),
                              re.findall(r"LONGENTRIES \d+|\* SEARCH[ \d]*",
                                         "\n".join(found)))
    client.ok("CREATE Out")
    reader = Imap(port, "jane")
    for url in URLS:
        last = client.command('APPEND Out CATENATE (TEXT {3+}\r\n<\r\n '
                              'URL "%s" TEXT {1+}\r\n>)' % url)
        uid = re.search(r"APPENDUID \d+ (\d+)", last)
        reader.ok("EXAMINE Out")
        # Dovecot has other codes than BADURL for some.
        said[url] = reader.body(int(uid[1])) if uid else last.split()[0]
    return said


@test
def both_give_the_same_answers():
    with dovecot_server.Dovecot(METADATA) as old, murder.Node() as node:
        old.user("jane")
        node.user("jane")
        theirs, ours = answers(old.imap_port), answers(node.imap_port)
        differ = {key: (theirs[key], ours[key]) for key in ours
                  if theirs[key] != ours[key]}
        assert not differ, "\n".join(map(repr, differ.items()))


@test
def a_compressed_session_and_metadata_survive_a_migration():
    with dovecot_server.Dovecot(METADATA) as old, \
            murder.Node(login=relay_site.LOGIN + "learn = true;"
                        'confirm_learned = "try";') as node:
        old.user("jane")
        old.register(node, "old", "--default")
        jane = CompressingImap(node.imaps_port, "jane", tls=True)
        assert "COMPRESS=DEFLATE" in jane.capabilities()
        assert "UNAUTHENTICATE" not in jane.capabilities()
        jane.compress()
        text = message(1) + b"the same line\r\n" * 100000
        jane.append("INBOX", text)
        jane.ok('CREATE "100%"')
        jane.ok('SETMETADATA "" (/private/comment "of the server")')
        jane.ok(b'SETMETADATA INBOX (/shared/comment "ours" %s)' % b" ".join(
            b"/private/big%d %s" % (n, literal(b"\xc3\xa4" * 15000))
            for n in range(5)))
        jane.ok('SETMETADATA "100%%" (/private/a "1" /private/huge "%s")'
                % ("x" * 40000))
        jane.ok("SELECT INBOX")
        assert jane.body(1) == text and jane.received < len(text) / 20

        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1 and "METADATA entries" in done.stderr, done
        jane.ok('SETMETADATA "100%" (/private/huge NIL /private/a NIL '
                '/private/b "2")')

        def everything():
            return [
                entries(
                    jane.ok("GETMETADATA (DEPTH infinity) %s "
                            "(/private /private/comment /shared)" % name))
                for name in ('""', "INBOX", '"100%"')
            ]

        before = everything()
        assert [len(one) for one in before] == [1, 6, 1], before
        node.ctl("migrate", "user", "jane")
        node.await_log("event=session_moved")
        old.kill()
        assert everything() == before
        assert "COMPRESSIONACTIVE" in jane.no("COMPRESS DEFLATE")
        assert jane.body(1) == text
        jane.unauthenticate()
        assert jane.login("jane").startswith("OK")
        node.verify()


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
