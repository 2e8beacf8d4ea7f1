"""Valid IMAP commands, and other ways in which a client might spell them.

Text is Latin-1: one character is one byte on the wire.
"""

import random
import re
from collections.abc import Iterator
from typing import NamedTuple

# COMMAND | commands that show its effect | commands that undo it
# Every session has INBOX selected, with three messages. "@" is a message.
TABLE = r'''
NOOP
CHECK
NAMESPACE
CAPABILITY
EXPUNGE
UID EXPUNGE 1:2
ID ("name" "probe" "version" NIL)
ID NIL
ENABLE CONDSTORE QRESYNC
CLOSE || SELECT INBOX
UNSELECT || SELECT INBOX
SELECT "Box" || SELECT INBOX
EXAMINE INBOX (CONDSTORE) || SELECT INBOX
EXAMINE INBOX (QRESYNC (7 1 1:3 (1:2 1:2))) || SELECT INBOX
STATUS Box (MESSAGES UNSEEN)
STATUS INBOX (MESSAGES)
LIST "" "*"
LIST "" B%
LIST "" ""
LIST "B" "%"
LIST (SUBSCRIBED) "" ("B*" INBOX) RETURN (CHILDREN STATUS (MESSAGES))
LIST (SUBSCRIBED RECURSIVEMATCH) "" "*"
LSUB "" "*"
CREATE "New" | LIST "" N* | DELETE New
CREATE "N[e]w" | LIST "" N* | DELETE "N[e]w"
CREATE New (USE (\Junk)) | LIST "" N* | DELETE New
DELETE Spare | LIST "" Sp* | CREATE Spare
RENAME Spare New | LIST "" N* | RENAME New Spare
SUBSCRIBE Spare | LSUB "" * | UNSUBSCRIBE Spare
UNSUBSCRIBE Box | LSUB "" * | SUBSCRIBE Box
GETACL Box
MYRIGHTS Box
LISTRIGHTS Box u2
SETACL Box u2 +lr | GETACL Box | DELETEACL Box u2
DELETEACL Box u2
GETQUOTAROOT INBOX
GETMETADATA Box /private/comment
GETMETADATA "B*" (/private/comment /shared/comment)
GETMETADATA (DEPTH 1 MAXSIZE 100) Box (/private/comment)
GETMETADATA (DEPTH infinity) "B%" (/private/comment)
SETMETADATA Box (/shared/comment "new") | GETMETADATA Box /shared/comment \
    | SETMETADATA Box (/shared/comment NIL)
SETMETADATA Box (/shared/comment NIL) | GETMETADATA Box /shared/comment
FETCH 1 FAST
FETCH 1 ALL
FETCH 1:* FLAGS
FETCH 1,2:3 (UID RFC822.SIZE ENVELOPE)
UID FETCH 2:* (BODYSTRUCTURE INTERNALDATE)
UID FETCH 1:3 (UID) (CHANGEDSINCE 1 VANISHED)
FETCH 1:3 (UID) (CHANGEDSINCE 1)
FETCH 1 BODY.PEEK[]<0.20>
FETCH 1 (BODY.PEEK[1]<1.2> BODY.PEEK[1.MIME] BODY.PEEK[TEXT])
FETCH 1 (BODY.PEEK[HEADER.FIELDS (Subject From)] UID)
FETCH 1 BODY.PEEK[HEADER.FIELDS.NOT (Subject)]
FETCH 1 (BINARY.PEEK[1] BINARY.SIZE[1] RFC822.HEADER)
FETCH 1 (PREVIEW (LAZY))
STORE 3 +FLAGS (\Flagged work) | FETCH 3 FLAGS | STORE 3 FLAGS ()
STORE 3 FLAGS.SILENT \Draft work | FETCH 3 FLAGS | STORE 3 FLAGS ()
STORE 3 FLAGS ()
UID STORE 3 (UNCHANGEDSINCE 9999999999) +FLAGS (\Seen) | FETCH 3 FLAGS \
    | STORE 3 FLAGS ()
COPY 1:2 Out | OUT
UID COPY 2 Out | OUT
UID MOVE 99 Out
APPEND Out @ | OUT
APPEND Out (\Seen work) "07-Feb-2020 01:02:03 +0100" @ | OUT
APPEND Out () " 7-Feb-2020 01:02:03 -0000" @ (\Draft) @ | OUT
APPEND Out CATENATE (URL "/INBOX/;UID=1" TEXT @) | OUT
SEARCH ALL
SEARCH 1:2 UID 2:*
UID SEARCH OR (SEEN KEYWORD work) NOT LARGER 1
SEARCH UNKEYWORD work SMALLER 9999
SEARCH SUBJECT "50%"
SEARCH BODY "a*b"
SEARCH BODY "[x]"
SEARCH BODY "c\\d"
SEARCH BODY "e{f}"
SEARCH BODY "g  h"
SEARCH FROM "ann@example.net" HEADER Subject ""
SEARCH CHARSET UTF-8 SUBJECT "MÃ¼ller"
SEARCH CHARSET ISO-8859-1 SUBJECT "Müller"
SEARCH ON 1-Feb-2020 SENTON "01-Feb-2020"
SEARCH OLDER 1 NOT YOUNGER 1
SEARCH MODSEQ 1
SEARCH MODSEQ "/flags/\\seen" all 1
SEARCH RETURN (MIN COUNT) CHARSET UTF-8 UNSEEN
SEARCH RETURN () SEEN
SORT (REVERSE SUBJECT DATE) UTF-8 ALL
SORT (SIZE) ISO-8859-1 SUBJECT "Müller"
UID SORT RETURN (ALL) (DATE) US-ASCII UNSEEN
THREAD REFERENCES UTF-8 ALL
LOGIN u1 "pass"
AUTHENTICATE PLAIN AHUxAHBhc3M=
'''

MESSAGE = "{19+}\r\nSubject: new\r\n\r\nx\r\n"
SHOW_OUT = ["SELECT Out", "FETCH 1:* (FLAGS RFC822.SIZE INTERNALDATE)"]
EMPTY_OUT = [r"STORE 1:* FLAGS (\Deleted)", "CLOSE", "SELECT INBOX"]
TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[ ()\[\]]|[^ ()\[\]]+')


class Case(NamedTuple):
    """The tokens of a command begin with the space after its tag."""

    tokens: list[str]
    show: list[str]
    undo: list[str]


class Edit(NamedTuple):
    """Replaces the tokens from `begin` up to `end`."""

    begin: int
    end: int
    text: str


def cases() -> Iterator[Case]:
    """The rows of the table."""
    for line in TABLE.replace("\\\n", "").strip().split("\n"):
        command, show, undo = map(str.strip, (line + "||").split("|")[:3])
        tokens = [MESSAGE if token == "@" else token
                  for token in TOKEN.findall(" " + command)]
        if show == "OUT":
            yield Case(tokens, SHOW_OUT, EMPTY_OUT)
        else:
            yield Case(tokens, [show] if show else [], [undo] if undo else [])


def word_spellings(token: str) -> Iterator[str]:
    """Other forms of an atom or a quoted string."""
    quoted = token.startswith('"')
    text = re.sub(r"\\(.)", r"\1", token[1:-1]) if quoted else token
    yield text if quoted else '"' + text.replace("\\", "\\\\") + '"'
    yield f"{{{len(text)}+}}\r\n{text}"
    yield f"({token})"
    yield f"{token} {token}"
    if token.isupper() or re.search(r"^\\|Feb", token):
        yield token.swapcase()
    if quoted:
        yield f"{{0{len(text)}+}}\r\n{text}"
        yield f'"{text}"'
        yield '"\\' + token[1:] if text else "NIL"
    if re.fullmatch(r"[\d:,*]+", token):
        yield from (token + ",", "," + token, token.replace(",", ",,"),
                    ":".join(reversed(token.split(":"))))
    if "-0000" in token:
        yield token.replace("-0000", "GMT")
    if not re.search(r"u\d|=|FC|[A-Z]-\d", token):
        for number in re.finditer(r"\d+", token):
            for other in ("0" + number[0], "+" + number[0], "0",
                          number[0].lstrip("0"), number[0][-2:]):
                yield token[:number.start()] + other + token[number.end():]


def edits(tokens: list[str]) -> Iterator[Edit]:
    """Every single change. Many are wrong; the other servers judge that."""
    opened = []
    for at, token in enumerate(tokens):
        if token == " ":
            others = ["  ", "\t", ""] if at else ["  "]
        elif token in "()[]":
            others = [" " + token, token + " "]
        elif token == MESSAGE:
            others = ["~" + token, "{0" + token[1:]]
        else:
            others = list(word_spellings(token))
        yield from (Edit(at, at + 1, other)
                    for other in dict.fromkeys(others) if other != token)
        if token == "(":
            opened.append(at)
        elif token == ")":
            begin = opened.pop()
            inner = "".join(tokens[begin + 1:at])
            for other in (inner, f"(({inner}))", f"({inner} {inner})", "()",
                          "NIL"):
                yield Edit(begin, at + 1, other)
    for tail in (" ", " ()"):
        yield Edit(len(tokens), len(tokens), tail)


def spell(tokens: list[str], changes: list[Edit]) -> str:
    """The command with these changes, except for those that overlap."""
    text, at = "", 0
    for change in sorted(changes):
        if change.begin >= at:
            text += "".join(tokens[at:change.begin]) + change.text
            at = change.end
    return text + "".join(tokens[at:])


def sample(changes: list[Edit], most: int, rng: random.Random) -> list[Edit]:
    """At most `most` of the changes."""
    return rng.sample(changes, min(most, len(changes)))
