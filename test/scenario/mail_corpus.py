"""A collection of messages for tests and benchmarks.

$MURDER_CORPUS names a directory with folders of messages, one in each file, or
with .tar.zst archives of such folders. Without it, messages are generated.

    python3 mail_corpus.py EMPTY_DIRECTORY    prints where the folders are
"""

import email.policy
import email.utils
import os
import random
import subprocess
import sys
import tempfile
from email.message import EmailMessage
from pathlib import Path

COUNT = 1000
WORDS = {
    "us-ascii": "the patch kernel meeting free money report please thanks list",
    "iso-8859-1": "Grüße café déjà mañana über naïve façade",
    "koi8-r": "привет письмо отчёт завтра спасибо",
    "utf-8": "καλημέρα 会議 報告 żółć příliš €",
}
NAMES = ("Jane Doe", "Doe, John", "Jörg Müller", "ann", "Борис", "")


def phrase(rng, charset, count):
    """Common words, and rare ones for searches."""
    words = WORDS[charset].split()
    return " ".join(rng.choice(words) if rng.random() < 0.8
                    else "w%x" % rng.getrandbits(20) for _ in range(count))


def address(rng):
    return email.utils.formataddr((rng.choice(NAMES), "user%d@example.%s" % (
        rng.randrange(40), rng.choice(("org", "com", "net")))))


def add_body(rng, mail, charset):
    text = "".join(phrase(rng, charset, 8) + "\n"
                   for _ in range(rng.choice((1, 10, 40, 200))))
    coding = {"charset": charset,
              "cte": rng.choice(("8bit", "quoted-printable", "base64"))}
    mail.set_content(text, **coding)
    if rng.random() < 0.3:
        mail.add_alternative("<p>%s</p>" % text, subtype="html", **coding)
    if rng.random() < 0.2:
        mail.add_attachment(rng.randbytes(rng.randrange(1, 30000)),
                            "application", "pdf", filename="report 1.pdf")
    for part in mail.walk():
        if part.is_multipart():
            part.set_boundary("=_%x" % rng.getrandbits(64))


def generate():
    """Threads of valid MIME mail, the same in each run."""
    rng = random.Random(1)
    earlier = []
    # Long lines: Python's folding can add spaces between encoded words.
    policy = email.policy.default.clone(max_line_length=200)
    for number in range(COUNT):
        charset = rng.choice(list(WORDS))
        subject, references = phrase(rng, charset, 3), []
        mail = EmailMessage(policy)
        if earlier and rng.random() < 0.5:
            subject, references = rng.choice(earlier)
            mail["In-Reply-To"] = references[-1]
            mail["References"] = " ".join(references[-5:])
        mail["Subject"] = "Re: " + subject if references else subject
        mail["Message-ID"] = identifier = "<%d@example.org>" % number
        mail["Date"] = email.utils.formatdate(10**9 + rng.randrange(10**8))
        for field in ("From", "To", "Cc")[:rng.randint(2, 3)]:
            mail[field] = address(rng)
        if rng.random() < 0.3:
            mail["List-Id"] = "<talk.example.org>"
            mail["Precedence"] = "bulk"
        add_body(rng, mail, charset)
        earlier.append((subject, [*references, identifier]))
        yield mail.as_bytes()


def prepare(scratch):
    """The directory with the folders: `scratch` if files had to be written."""
    named = os.environ.get("MURDER_CORPUS")
    if not named:
        print("# generated mail: MURDER_CORPUS is not set", file=sys.stderr)
        folder = Path(scratch, "generated")
        folder.mkdir()
        for number, text in enumerate(generate()):
            (folder / ("%04d.eml" % number)).write_bytes(text)
        return scratch
    if not os.path.isdir(named) or not os.listdir(named):
        raise ValueError("MURDER_CORPUS: %s is empty or no directory" % named)
    archives = sorted(Path(named).glob("*.tar.zst"))
    for archive in archives:
        subprocess.run(["tar", "--zstd", "-xf", archive, "-C", scratch],
                       check=True)
    return scratch if archives else named


def messages():
    """Yields (relative path, bytes) for each file, sorted by path."""
    with tempfile.TemporaryDirectory() as scratch:
        top = Path(prepare(scratch))
        for path in sorted(top.rglob("*"), key=str):
            if path.is_file():
                yield str(path.relative_to(top)), path.read_bytes()


if __name__ == "__main__":
    print(prepare(sys.argv[1]))
