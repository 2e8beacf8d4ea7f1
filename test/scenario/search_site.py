"""What the tests of the search index share: a node that indexes at once, mail
that is hard to index, and the comparison with a scan."""

import base64
import glob
import os
import quopri

import murder
from polling import until
from sort_client import Client

ON = "search = { index = true; };"
NEVER_MS = 10**9
WORDS = ["apple", "Birne", "straße", "STRASSE", "ﬁnal", "Ǆungla", "ΟΔΟΣ",
         "привет", "日本語", "検索", "cafe\u0301", "café", 'say "so"', "a*b",
         "NEAR(x y)", "x AND y", "col:umn", "^top", "100%_", "back\\slash"]
KEYS = ["BODY", "TEXT", "BODY", "TEXT", "SUBJECT", "FROM", "TO", "CC", "BCC",
        "HEADER Subject", "HEADER Received"]


def tuned(**values):
    """The environment of a node. The names lack their "search_index_"."""
    values = {"min": 4, "tick_ms": 20, "soon_ms": 50, **values}
    return {"MURDER_TUNE": "search_segment_messages=32" + "".join(
        ",search_index_%s=%d" % item for item in values.items())}


def indexing_node(**options):
    return murder.Node(env=tuned(), settings=ON, **options)


def login(node, mailbox="INBOX", user="john"):
    return Client(node.imap_port, user, murder.PASSWORD % user, mailbox)


def status(node):
    return node.status()["search_index"]


def files(node):
    return sorted(glob.glob(node.data + "/search/*/*"))


def await_indexed(node, count):
    def indexed():
        return (status(node)["messages"] == count
                and status(node)["state"] == "current")

    until(indexed, "%d indexed messages" % count, 120)


def bytes_on_disk(node):
    return sum(map(os.path.getsize, files(node)))


def message(rng, number):
    """Has some of WORDS, and the word mark<number>z that no other one has."""
    def phrase(count):
        return " ".join(rng.sample(WORDS, count))

    def encoded(text):
        return b"=?utf-8?b?%s?=" % base64.b64encode(text.encode())

    charset = rng.choice(["utf-8", "utf-8", "utf-16", "gb18030", "x-unknown"])
    text = ("%s mark%dz %s" % (phrase(2), number, phrase(2))).encode(
        charset.replace("x-unknown", "utf-8"))
    encoding, body = rng.choice([
        (b"base64", base64.encodebytes(text)),
        (b"quoted-printable", quopri.encodestring(text))] + [
        (b"8bit", b"\xff\xc3 " + text),
        (b"base64", base64.encodebytes(b"\0\xe2\x82\0" + text)),
    ] * (charset in ("utf-8", "x-unknown")))
    return (b"Received: by %s\r\nFrom: %s <u%d(note)@example.org>\r\n"
            b"To: team: a%d@example.org;\r\nSubject: %s\r\n %s\r\n"
            b"Content-Type: text/plain; charset=%s\r\n"
            b"Content-Transfer-Encoding: %s\r\n\r\n%s" % (
                phrase(1).encode(), encoded(phrase(1)), number % 7, number % 5,
                encoded(phrase(1)), encoded(phrase(1)), charset.encode(),
                encoding, body.replace(b"\n", b"\r\n")))


def fill(client, rng, numbers, mailbox="INBOX"):
    client.load(mailbox, ((0, message(rng, number)) for number in numbers))
    client.ok("NOOP")


def literal(text):
    text = text if isinstance(text, bytes) else text.encode()
    return b"{%d+}\r\n%s" % (len(text), text)


def some_string(rng):
    word = rng.choice([*WORDS, "mark%dz" % rng.randrange(100), "absent",
                       "<u3@example", "<a2@example.org>"])
    start = rng.choice([0, 0, rng.randrange(len(word))])
    word = word[start:rng.choice([None, None, start + rng.randrange(5)])]
    return rng.choice([str, str.upper, str.lower])(word)


def some_keys(rng, string=some_string, depth=3):
    form = rng.choice([b"", b"", b"", b"NOT %s", b"OR %s %s", b"OR %s %s",
                       b"(%s %s)"]) if depth else b""
    if form:
        return form % tuple(some_keys(rng, string, depth - 1)
                            for _ in range(form.count(b"%s")))
    if rng.random() < 0.1:
        return rng.choice([b"FLAGGED", b"UID 3:40", b"LARGER 400", b"ALL"])
    return b"%s%s %s" % (rng.choice([b"", b"", b"FUZZY "]),
                         rng.choice(KEYS).encode(), literal(string(rng)))


def scanned(keys):
    """The same search in a form for which the index can rule out nothing."""
    return b"OR (%s) KEYWORD unused" % keys


def compare(client, keys, command=b"UID SEARCH CHARSET UTF-8 "):
    """Returns the response, which is the same with and without the index."""
    answers = []
    for form in keys, scanned(keys):
        status = client.command(command + form)
        answers.append(([line[2:] for line in client.untagged], status))
    assert answers[0] == answers[1], (keys, answers)
    return answers[0]


def found(client, text):
    lines, result = compare(client, b"BODY " + literal(text))
    assert result.startswith("OK"), result
    return list(map(int, lines[0].split()[1:]))


def check(client, rng, marks, rounds=10):
    """`marks` has the number of each UID's message."""
    for uid, number in marks.items():
        assert client.numbers("UID SEARCH BODY mark%dz" % number) == [uid]
    for _ in range(rounds):
        assert compare(client, some_keys(rng))[1].startswith("OK")


def ruled_out(node, client, keys):
    before = status(node)["ruled_out"]
    client.ok(b"UID SEARCH " + keys)
    return status(node)["ruled_out"] - before


def reload_with(node, old, new):
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    with open(node.config, "w", encoding="utf-8") as file:
        file.write(text.replace(old, new))
    node.ctl("reload")
