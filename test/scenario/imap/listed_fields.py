#!/usr/bin/env python3
"""The header fields that clients list are served without the bodies."""

import pathlib
import random
import re

import cluster
import mail_corpus
import murder
from imap_client import Imap, literal
from polling import until

test = murder.Tests()

ONE_GROUP = "mail_groups = 1;"

CLIENTS = {
    "Roundcube": """DATE FROM TO SUBJECT CONTENT-TYPE CC REPLY-TO LIST-POST
        DISPOSITION-NOTIFICATION-TO X-PRIORITY CONTENT-TRANSFER-ENCODING""",
    "Thunderbird": """From To Cc Bcc Subject Date Message-ID Priority X-Priority
        References Newsgroups In-Reply-To Content-Type Reply-To""",
    "K-9 Mail": """date subject from content-type to cc bcc reply-to message-id
        references in-reply-to list-post list-unsubscribe sender
        X-K9mail-Identity Chat-Version""",
    "NeoMutt": """DATE FROM SENDER SUBJECT TO CC MESSAGE-ID REFERENCES
        CONTENT-TYPE CONTENT-DESCRIPTION IN-REPLY-TO REPLY-TO LINES LIST-POST
        LIST-SUBSCRIBE LIST-UNSUBSCRIBE X-LABEL X-ORIGINAL-TO""",
    "SnappyMail": """Message-ID Content-Type From To Cc Bcc Sender Reply-To
        Delivered-To In-Reply-To References Date Subject X-MSMail-Priority
        Importance X-Priority X-Draft-Info Disposition-Notification-To
        X-Confirm-Reading-To Authentication-Results List-Unsubscribe Autocrypt
        X-DKIM-Authentication-Results X-Spamd-Result X-Spam-Status X-Spam-Flag
        X-Spam-Info X-Bogosity X-Virus X-Virus-Scanned X-Virus-Status""",
    "Windows Live Mail": """References X-Ref X-Priority X-MSMail-Priority
        Importance X-MSOESRec Newsgroups""",
    "Apple Mail": """date subject from to cc message-id in-reply-to references
        content-type x-priority x-uniform-type-identifier
        x-universally-unique-identifier list-id list-unsubscribe bimi-indicator
        bimi-location x-bimi-indicator-hash authentication-results
        dkim-signature x-spam-status x-spam-flag received-spf
        X-Forefront-Antispam-Report""",
}
LISTS = [" ".join(names.split()) for names in CLIENTS.values()]
UNLISTED = "X-Not-Listed"  # no message has it, and only the body can tell

ODD_MAIL = [
    b"\r\n", b"\r\ntext", b"Subject: no end", b"Subject: no body\r\n",
    b"Subject: a\r\n b\r\n\tc\r\nTO : x\r\nsubject:again\r\n\r\nSubject: no",
    b" folded: first\r\nFrom me Mon 00:00\r\nno field\r\n To: y\r\nCc:\r\n\r\n",
    b"Subject: bare\nTo: a@b\n\ntext\n", b"Subject: \xff\r\r\n\rTo: c\r\n\r\n",
    b"Subject" + b" " * 1000 + b": a\r\nAutocrypt: key\r\n\r\n",
    b"".join(b"%s: a\r\n" % name.encode()
             for name in " ".join(LISTS).split()) + b"\r\n",
    b"X-Big: " + b"x" * 70_000 + b"\r\nSubject: a late one\r\n\r\n",
    b"References: %s\r\n\r\n" % b"".join(murder.noise(1, 9000).split()),
    b"Subject: a\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\n",
]


def load(imap, messages):
    for first in range(0, len(messages), 100):
        imap.ok(b"APPEND INBOX " + b" ".join(
            map(literal, messages[first:first + 100])))


def compare(imap):
    """Each answer against one that needs the body."""
    def fetch(section, names, partial):
        return [re.sub(r" \(.*?\)\]", "]", response, count=1)
                for response in imap.ok(
                    f"FETCH 1:* BODY.PEEK[{section} ({names})]{partial}")]

    imap.ok("SELECT INBOX")
    for case in [("HEADER.FIELDS", names, "") for names in LISTS] + [
            ("HEADER.FIELDS", LISTS[0], "<7.40>"),
            ("HEADER.FIELDS", "Subject", "<30.9>"),
            ("HEADER.FIELDS.NOT", "Subject", "<0.3000>"),
            ("1.HEADER.FIELDS", "Subject", "")]:
        section, names, partial = case
        assert fetch(*case) == fetch(section, f"{names} {UNLISTED}",
                                     partial), case
    for name in "Subject", "to", "References", "List-Id", "DKIM-Signature":
        for needle in "", "a", "a b", "Re: ", "@example":
            key = f'HEADER {name} "{needle}"'
            assert imap.ok("SEARCH " + key) == imap.ok(
                f"SEARCH OR HEADER {UNLISTED} x {key}"), key


@test
def the_answers_are_those_of_the_bodies():
    real = [re.sub(rb"\r?\n", b"\r\n", text)
            for _, text in mail_corpus.messages()
            if 0 < len(text) < 100_000 and b"\0" not in text]
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("john")
        imap = Imap(node.imap_port, "john")
        load(imap, ODD_MAIL + random.Random(1).sample(real, 300))
        compare(imap)


def store(node, user, count=20, references=b"<a@b>"):
    """The noise makes reading a header show in the node's I/O."""
    load(Imap(node.imap_port, user), [
        b"X-Noise: %s\r\nSubject: report %d\r\nReferences: %s\r\n\r\ntext"
        % (b"".join(murder.noise(number, 30_000).split()), number, references)
        for number in range(count)])


def reads_bodies(node, user, through=None, numbers="1:20"):
    """For the clients' lists, a search and threads."""
    def bytes_read():
        io = pathlib.Path("/proc/%d/io" % node.process.pid).read_text()
        return int(re.search(r"rchar: (\d+)", io)[1])

    def cost():
        node.stop()  # empties the cache of bodies
        node.start()
        imap = Imap((through or node).imap_port, user)
        until(lambda: imap.command("EXAMINE INBOX").startswith("OK"))
        imap.ok("SEARCH SUBJECT x")  # starts a worker
        before = bytes_read()
        for names in LISTS:
            assert "report 7" in imap.text(
                f"FETCH {numbers} BODY.PEEK[HEADER.FIELDS (Subject {names})]")
        assert imap.ok('SEARCH 1:20 HEADER Subject "t 7"') == ["* SEARCH 8"]
        imap.ok("THREAD REFERENCES UTF-8 1:20")
        return bytes_read() - before

    # Start-up jobs may read at the same time.
    return all(cost() > 200_000 for _ in range(3))


@test
def lists_read_no_bodies_wherever_the_mail_goes():
    with cluster.Cluster(1, "mail_groups = 2;") as nodes:
        node = nodes[0]
        group = node.user("john")
        assert node.user("jane") != group
        store(node, "john")
        load(Imap(node.imap_port, "john"), ODD_MAIL)
        assert not reads_bodies(node, "john", nodes.add_frontend())
        Imap(node.imap_port, "jane").ok("SETACL INBOX john lri")
        Imap(node.imap_port, "john", mailbox="INBOX").ok(
            'MOVE 1:* "Other Users/jane"')
        node.ctl("user", "move", "jane", str(group))
        assert not reads_bodies(node, "jane")
        jane = Imap(node.imap_port, "jane", mailbox="INBOX")
        jane.ok("COPY 1:* INBOX")
        compare(jane)


@test
def a_restore_makes_them_also_where_they_are_large():
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("john")
        store(node, "john", 100, b"".join(murder.noise(1, 2000).split()))
        load(Imap(node.imap_port, "john"), ODD_MAIL)
        node.ctl("backup", node.folder + "/backup")
        with murder.Node(settings=ONE_GROUP) as other:
            other.ctl("restore", node.folder + "/backup")
            assert not reads_bodies(other, "john", numbers="8,81:100")
            compare(Imap(other.imap_port, "john"))


if __name__ == "__main__":
    test.run()
