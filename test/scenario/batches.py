"""Pipelined commands must give what the same commands give one by one."""

import random
import re

from imap_client import Imap, literal
from murder import message

MESSAGES = 40
FLAGS = ("\\Seen", "\\Flagged", "\\Deleted", "\\Deleted \\Seen", "work", "")
ITEMS = ("FLAGS", "BODY.PEEK[]", "(BODY.PEEK[HEADER] BODY.PEEK[])", "ENVELOPE",
         "BODY[TEXT]", "BINARY.PEEK[1]", "BODY.PEEK[]<10.50>", "RFC822.SIZE")


def some_set(draw, near):
    other = draw.randint(1, MESSAGES + 3)
    return draw.choices([f"{near}", f"{near}:{near + 1}", f"{other}", "*"],
                        [12, 4, 3, 1])[0]


def some_store(draw, condstore):
    condition = draw.choice(["", "", "(UNCHANGEDSINCE 20) "]) * condstore
    return (f"STORE {{set}} {condition}{draw.choice(['+', '+', '-', ''])}FLAGS"
            f"{draw.choice(['', '.SILENT'])} ({draw.choice(FLAGS)})")


def some_append(draw):
    """Only the first forms can join a batch."""
    text = "{{5+}}\r\nab\ncd"
    return draw.choices(
        [text, f"({draw.choice(FLAGS)}) {text}", f"~{text}", f"{text} {text}",
         f"CATENATE (TEXT {text})", "{{0+}}\r\n", f"{text} junk"],
        [8, 8, 3, 1, 1, 1, 1])[0]


def some_run(draw, condstore, removes):
    """Commands of one kind; "@" stands for the prefix of the mailboxes."""
    def target():
        return draw.choices(["@to", "@other", "@absent"], [10, 1, 1])[0]

    uid = draw.choice(["", "UID "])
    kinds = [lambda: uid + some_store(draw, condstore)] * 3 + [
        lambda: uid + "FETCH {set} " + draw.choice(ITEMS),
        lambda: "UID COPY {set} " + target(),
        lambda: f"APPEND {target()} {some_append(draw)}",
        lambda: "STATUS {} ({})".format(
            draw.choice(["@from", target()]),
            draw.choice(["MESSAGES UNSEEN", "UIDNEXT", "DELETED-STORAGE"])),
        lambda: draw.choice(["NOOP", "SEARCH SEEN", "STORE", "MYRIGHTS @to"]),
    ] + [lambda: "UID MOVE {set} " + target(),
         lambda: "UID EXPUNGE {set}"] * removes
    kind = draw.choice(kinds)
    first = draw.randint(1, MESSAGES // 2)
    return [kind().format(set=some_set(draw, first + 2 * step))
            for step in range(draw.randint(2, 7))] + ["CHECK"]


def normalise(answer, prefix, modseqs):
    """A batch may announce keywords early, and its expunges share a MODSEQ."""
    status, untagged = answer
    lines = [line for line in untagged if not re.match(
        r"\* (FLAGS|OK \[PERMANENTFLAGS|OK \[HIGHESTMODSEQ)", line)]
    if "STORE" in status:
        lines.sort()
    text = "\n".join([*lines, status]).replace(prefix, "@")
    if not modseqs:
        text = re.sub(r"MODSEQ \(\d+\)|\[HIGHESTMODSEQ \d+\] ", "", text)
    return re.sub(r"(COPYUID|APPENDUID) \d+", r"\1", text)


def connect(node, user, prefix, condstore):
    client = Imap(node.imap_port, user)
    if condstore:
        client.ok("ENABLE QRESYNC")
    for name in ("from", "to", "other"):
        client.ok(f"CREATE {prefix}{name}")
    client.ok(f"APPEND {prefix}from ".encode() + b" ".join(
        literal(message(number, 300)) for number in range(MESSAGES)))
    client.ok(f"SELECT {prefix}from")
    return client


def compare(node, user, seed, runs=20):
    """The low bits of `seed` choose QRESYNC, and whether messages go."""
    draw = random.Random(seed)
    condstore, removes = bool(seed & 1), bool(seed & 2)
    commands = [command for _ in range(runs) for command in some_run(
        draw, condstore and not removes, removes)]
    commands += ["UID FETCH 1:* FLAGS",
                 "STATUS @to (MESSAGES UNSEEN UIDNEXT SIZE)"]
    results = []
    for size in (1, len(commands)):
        prefix = f"{node.name}-{seed}-{size}-"
        client = connect(node, user, prefix, condstore)
        lines = [command.replace("@", prefix) for command in commands]
        results.append([normalise(answer, prefix, not removes)
                        for at in range(0, len(lines), size)
                        for answer in client.pipeline(lines[at:at + size])])
        client.close()
    for at, (alone, pipelined) in enumerate(zip(*results, strict=True)):
        assert alone == pipelined, (node.name, seed, alone, pipelined,
                                    commands[max(0, at - 5):at + 1])
