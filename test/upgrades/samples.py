"""Messages whose stored form can be told from the files."""

import contextlib
import pathlib
import random
import re

from murder import message, ok

PACKED_LEVEL = 9  # compressed bodies, and small ones in the log
# On both sides of the limits for the log and for a shared segment.
SIZES = (300, 4096, 16384, 16385, 65536, 65537, 1500000)
WORDS = [b"%x" % (i * 2654435761 % 2 ** 24) for i in range(500)]


class Samples:
    """Messages of every size that are known byte for byte, in one INBOX."""

    USER = "samples"

    def __init__(self, node):
        self.group = node.user(self.USER)
        self.texts = []
        self.chance = random.Random(1)

    def new(self, size):
        text = message(self.chance.getrandbits(48))
        text += b"\r\n".join(b" ".join(self.chance.choices(WORDS, k=10))
                             for _ in range(size // 60))
        return text[:size - 2].rstrip().ljust(size - 2, b"x") + b"\r\n"

    def write(self, node):
        """By APPEND and by LMTP; returns the new messages."""
        first = len(self.texts)
        with node.imap(self.USER) as imap, node.lmtp() as lmtp:
            for size in SIZES:
                self.texts += [self.new(size), self.new(size)]
                ok(imap.append("INBOX", None, None, self.texts[-2]))
                answers = lmtp.deliver("x@example.org", [self.USER],
                                       self.texts[-1])
                assert answers[self.USER][0] == 250, answers
        return self.texts[first:]

    def expunge_most(self, node):
        """Leaves sparse segments for compaction."""
        with node.imap(self.USER) as imap:
            ok(imap.select("INBOX"))
            ok(imap.store(",".join(str(i + 1) for i in range(len(self.texts))
                                   if i % 3), "+FLAGS", "(\\Deleted)"))
            ok(imap.expunge())
        self.texts = self.texts[::3]

    def assert_whole(self, nodes):
        """LMTP puts header fields in front. The tail is also read alone."""
        for node in nodes:
            with node.imap(self.USER) as imap:
                count = ok(imap.select("INBOX", readonly=True))[0]
                assert int(count) == len(self.texts), (node.name, count)
                for number, text in enumerate(self.texts, 1):
                    found = ok(imap.fetch(str(number), "BODY.PEEK[]"))[0][1]
                    assert found.endswith(text), (node.name, number)
                    start = len(found) // 2
                    part = ok(imap.fetch(str(number),
                                         "BODY.PEEK[]<%d.70000>" % start))[0][1]
                    assert part == found[start:start + 70000], (node.name,
                                                                number)


def stored_plainly(node, texts, pattern="bodies/**/*.seg"):
    """Those of the messages that these files have uncompressed."""
    files = []
    for path in pathlib.Path(node.data).glob(pattern):
        with contextlib.suppress(FileNotFoundError):  # compaction removed it
            files.append(path.read_bytes().rstrip(b"\0"))
    return [text for text in texts if any(text in file for file in files)]


def inline_sizes(node):
    """Of the messages in the log, compressed or not."""
    dump = node.ctl_text("--json", "log", "dump")
    return [int(size) for size in re.findall(r'"inline_bytes": ?(\d+)', dump)]


def assert_old_formats(node, texts):
    assert stored_plainly(node, texts) == texts, node.name
    assert not stored_plainly(node, texts, "wal/*.wal"), node.name
    assert not inline_sizes(node), node.name
