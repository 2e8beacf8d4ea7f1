#!/usr/bin/env python3
"""Headers and previews of old mail come from the tables, not from the store."""

import base64
import random
import re

import jmap_site
import line_clients
import murder
from bucket_site import OLD, local_bodies
from bucket_site.reading import ReadingSite
from imap_client import Imap
from murder import ok
from polling import until
from s3_double import DOWN

test = murder.Tests()

NO_STREAKS = "object_streak_ms=0"
TWO_GROUPS = "mail_groups = 2;"
NO_KEEPING = 'store = { keep_expunged = "0"; };'
HEADER_MAX = 64 * 1024
BODIES = (
    b"\r\n> quoted\r\nplain words\r\n" + b"more\r\n" * 30000,
    b"Content-Type: text/html; charset=iso-8859-1\r\n\r\n"
    b"<style>p {}</style><p>Gr\xfc\xdfe &amp; more</p>\r\n",
    b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n"
    b"Content-Transfer-Encoding: base64\r\n\r\naW5zaWRl\r\n--b--\r\n",
    b"Content-Type: image/png\r\n\r\nno text\r\n",
    b"\r\n \r\n",
    b"",
)
PREVIEWS = ("plain words more", "Grüße & more", "inside", "", "", "")
COMMANDS = (
    "FETCH 1:* BODY.PEEK[HEADER]",
    "FETCH 1:* (RFC822.HEADER PREVIEW ENVELOPE)",
    "FETCH 1:* (PREVIEW (LAZY) BODY.PEEK[HEADER]<7.20>)",
    "FETCH 1:* BODY.PEEK[HEADER.FIELDS (X-Rare From)]",
    "FETCH 1:* BODY.PEEK[HEADER.FIELDS.NOT (From)]",
    "SEARCH HEADER X-Rare rare-1",
    "SEARCH NOT HEADER Received nowhere",
)


class Site(ReadingSite):
    def move_out(self):
        self.flush()
        for node in self.nodes:
            until(lambda node=node: node.sweep() and local_bodies(node) == 0,
                  node.diagnosis)
            node.stop()  # its cache in memory outlasts the sweep
            node.start()
        self.store.reset_counts()

    def reads(self):
        """The requests for records, without the nodes' probes."""
        return [seen for seen in self.store.requests if seen.method == "GET"
                and seen.range and seen.range != "bytes=0-0"]


def inbox(node):
    return Imap(node.imap_port, "john", mailbox="INBOX")


def message(number, body=b"\r\ntext\r\n", padding=0):
    """`padding` is the size of further fields, which compress to 3/4."""
    noise = random.Random(number).randbytes(padding * 57 // 85)
    return (b"From: ann@example.org\r\nSubject: number %d\r\n"
            b"X-Rare: rare-%d\r\n" % (number, number)
            + b"".join(b"X-Pad: %s\r\n" % line
                       for line in base64.encodebytes(noise).splitlines())
            + body)


def store(site, texts):
    site.user("john")
    with site[0].imap("john") as imap:
        for text in texts:
            ok(imap.append("INBOX", None, OLD, text))


def samples():
    return [message(number, body) for number, body in enumerate(BODIES)]


def answers(node):
    """All that the three protocols say about headers and previews."""
    imap = inbox(node)
    pop = line_clients.Pop3(node.pop3_port, "john")
    john = jmap_site.User(node, "john", is_new=False)
    found = {command: imap.ok(command) for command in COMMANDS}
    found["TOP"] = [pop.get("TOP %d 0" % (number + 1))
                    for number in range(len(pop.column("LIST")))]
    pop.quit()
    found["filter"] = john.query({"header": ["X-Rare", "rare-1"]})
    found["get"] = [
        john.get("Email", one, properties=["headers", "header:X-Rare",
                                           "preview", "subject"])
        for one in sorted(john.query({}))]
    assert len(found["filter"]) >= 1 and found["TOP"]
    return found


def expect_without_store(site, nodes, expected):
    site.store.inject(DOWN)
    site.store.reset_counts()
    for node in nodes:
        found = answers(node)
        for key, value in expected.items():
            assert found[key] == value, (key, found[key], value)
    assert site.reads() == []
    site.store.heal()


@test
def an_outage_changes_no_header_and_no_preview():
    with Site(3, tune=NO_STREAKS) as site:
        store(site, samples() + [message(9, padding=30000)])
        expected = answers(site[0])
        previews = {email["subject"]: email["preview"][:16]
                    for email in expected["get"]}
        assert tuple(previews["number %d" % number]
                     for number in range(len(BODIES))) == PREVIEWS, previews
        site.move_out()
        front = site.add_frontend()
        expect_without_store(site, (site[1], front), expected)


@test
def heads_survive_a_repack_a_move_and_a_restart():
    with Site(1, TWO_GROUPS + NO_KEEPING, "object_grace_ms=0") as site:
        node = site[0]
        store(site, samples() + [message(number, padding=30000)
                                 for number in range(20, 30)])
        site.fill("john", [99], 1000000)
        site.move_out()
        imap = inbox(node)
        imap.ok(r"STORE * +FLAGS (\Deleted)")
        imap.ok("EXPUNGE")
        expected = answers(node)
        assert site.flush()["repacked"] == len(BODIES) + 10
        expect_without_store(site, [node], expected)
        for group in "2", "1":
            node.ctl("user", "move", "john", group)
            site.flush()
            node.stop()
            node.start()
            expect_without_store(site, [node], expected)
            node.verify()
        site.objects("recall")
        assert node.verify()["bodies"] >= len(BODIES) + 10
        expect_without_store(site, [node], expected)


@test
def a_header_above_a_limit_is_read_from_the_store():
    fitting = message(0, b"")
    fitting += b"X-Pad: %s\r\n\r\n" % (b"x" * (HEADER_MAX - len(fitting) - 11))
    headers = [fitting, b"X" + fitting, message(2, b"\r\n", padding=60000)]
    with Site(tune=NO_STREAKS) as site:
        store(site, [header + b"text\r\n" for header in headers])
        site.move_out()
        imap = inbox(site[0])
        assert imap.text("FETCH 1:* PREVIEW").count('"text"') == 3
        for uid, header in enumerate(headers, 1):
            assert imap.body(uid, "HEADER") == header
            assert len(site.reads()) == uid - 1, (uid, site.reads())


def expect_right_or_unavailable(node, expected):
    """Returns the commands that have failed."""
    imap = inbox(node)
    failed = set()
    for command, lines in expected.items():
        status = imap.command(command)
        if status.startswith("OK"):
            assert imap.untagged == lines, (command, imap.untagged, lines)
            continue
        assert status.startswith("NO [UNAVAILABLE]"), (command, status)
        assert not re.search(r"SEARCH|SORT|THREAD|HEADER|MIME|\] NIL",
                             "".join(imap.untagged)), (command, imap.untagged)
        failed.add(command)
    return failed


def outage_without_a_head(odd, need_store):
    """`odd` becomes the second message. Its X-Late is its last field."""
    commands = (
        "SEARCH HEADER X-Late late", "SEARCH NOT HEADER X-Late late",
        "SEARCH OR SUBJECT 0 HEADER X-Late late", "SEARCH SUBJECT 1",
        "SORT (REVERSE SUBJECT) UTF-8 ALL", "THREAD REFERENCES UTF-8 ALL",
        "SORT (SUBJECT) UTF-8 HEADER X-Late late", "FETCH 2 ENVELOPE",
        "THREAD REFERENCES UTF-8 HEADER X-Late late",
        "FETCH 2 BODY.PEEK[HEADER.FIELDS (X-Late)]",
        "FETCH 2 BODY.PEEK[2.MIME]")
    with Site(tune=NO_STREAKS + ",object_pause_ms=0") as site:
        store(site, [message(0), odd, message(2)])
        imap = inbox(site[0])
        expected = {command: imap.ok(command) for command in commands}
        site.move_out()
        site.store.inject(DOWN)
        for node in site[0], site.add_frontend():
            failed = expect_right_or_unavailable(node, expected)
            assert failed == set(filter(need_store, commands)), failed
            john = jmap_site.User(node, "john", is_new=False)
            for condition in ({"header": ["X-Late"]}, {
                    "operator": "NOT", "conditions": [{"header": ["X-Late"]}]}):
                with jmap_site.refused("serverUnavailable"):
                    john.query(condition)
        site.store.heal()
        assert not expect_right_or_unavailable(site[0], expected)


def multipart(count):
    part = b"--b\r\nContent-Type: text/plain; name=%d\r\n\r\ntext\r\n"
    return (b"Content-Type: multipart/mixed; boundary=b\r\nX-Late: late\r\n\r\n"
            + b"".join(part % number for number in range(count))
            + b"--b--\r\n")


@test
def an_outage_fails_a_search_of_a_long_header():
    outage_without_a_head(
        message(1, multipart(2), padding=HEADER_MAX),
        lambda command: re.search("X-Late|MIME|THREAD", command))


@test
def an_outage_fails_a_search_of_a_message_without_a_cached_structure():
    outage_without_a_head(message(1, multipart(900)), lambda command: True)


@test
def a_node_without_the_setting_serves_heads():
    with Site(tune=NO_STREAKS) as site:
        store(site, samples())
        expected = answers(site[0])
        site.move_out()
        site[0].stop()
        site.configure(site[0], on=False)
        site[0].start()
        expect_without_store(site, [site[0]], expected)


@test
def a_head_at_hand_does_not_begin_the_whole_message():
    with Site(tune=NO_STREAKS) as site:
        store(site, [message(0, b"\r\n" + b"more\r\n" * 100000)])
        site.move_out()
        site.store.inject(DOWN)
        imap = inbox(site[0])
        imap.no("FETCH 1 (BODY.PEEK[HEADER] BODY[])", "[UNAVAILABLE]")
        assert imap.data("SEARCH SEEN") == ["SEARCH"]


@test
def a_head_goes_when_jmap_destroys_its_message():
    with Site(1, NO_KEEPING) as site:
        store(site, samples())
        site.move_out()
        john = jmap_site.User(site[0], "john", is_new=False)
        john.call("Email/set", destroy=john.query({})[:1])
        assert len(john.query({})) == len(BODIES) - 1
        site[0].verify()


@test
def heads_leave_room_for_new_mail():
    small = 'store = { map_size = "16M"; fill_limit = 10; };'
    with Site(1, "mail_groups = 1;" + small, "object_size=1") as site:
        store(site, [message(number, padding=30000) for number in range(80)])
        flush = site[0].run_ctl("objects", "flush")
        assert flush.returncode == 1, flush
        assert "raise store.map_size" in flush.stdout + flush.stderr, flush
        assert site.bucket.keys()
        site.fill("john", [100], date=None)


test.run()
