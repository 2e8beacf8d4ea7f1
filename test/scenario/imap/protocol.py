#!/usr/bin/env python3
"""Corners of IMAP and LMTP, at a mail node and at a node without mail."""

import os
import re
import time

import cluster
import murder
from imap_client import Imap, literal
from murder import message
from polling import outlast, until

test = murder.Tests()

ALARM = b"Subject: disk is full\r\n\r\nagain\r\n"


def connect(node, user=None):
    return Imap(node.imap_port, user)


def append(imap, mailbox, text=ALARM, before="", after=""):
    """The status."""
    head = "APPEND %s %s" % (mailbox, before)
    return imap.command(head.encode() + literal(text) + after.encode())


def deliver(node, recipients, text, sender="a@example.org"):
    """Returns the text of the last 250."""
    with node.lmtp() as lmtp:
        answers = lmtp.deliver(sender, recipients, text)
    assert {code for code, _ in answers.values()} == {250}, answers
    return answers[recipients[-1]][1]


def await_event(node, *fields):
    """A line of the log that has all of these."""
    node.await_log(" ".join(fields[:2]))
    with open(node.log, errors="replace") as log:
        lines = log.readlines()
    assert any(all(field in line for field in fields) for line in lines), (
        fields, lines[-10:])


# Each of these runs once at each kind of node, with a new user.


def only_a_retry_is_suppressed(node, user):
    imap = connect(node, user)
    for count, text in enumerate((message(1), b"Received: by x\r\n" + ALARM)):
        deliver(node, [user], text)
        deliver(node, [user], text)
        assert imap.count() == count + 1
    imap.ok("SELECT INBOX")
    imap.ok(r"STORE 1:* +FLAGS.SILENT (\Deleted)")
    imap.ok("CLOSE")
    deliver(node, [user], message(1))
    assert imap.count() == 1
    deliver(node, [user], ALARM)
    deliver(node, [user, user + "+none"], ALARM)
    assert imap.count() == 3


def deliveries_and_refusals_are_logged(node, user):
    connect(node, user).ok("CREATE Lists")
    address = user + "+Lists@example.org"
    for event in ("delivery", "duplicate"):
        reply = deliver(node, [address], message(2), '""@x')
        await_event(node, "event=" + event, "conn=" + reply.split("id=")[1],
                    "ip=127.0.0.1", "recipient=" + address, "mailbox=Lists",
                    "uid=1", "message_id=<2@example.org>")
    with node.lmtp() as lmtp:
        lmtp.deliver("a@example.org", ["no" + user], ALARM)
    node.await_log("recipient=no" + user)
    imap = connect(node, user)
    imap.ok("SELECT Lists")
    assert ('Return-Path: <""@x>\r\nDelivered-To: %s\r\n'
            % address) in imap.text("FETCH 1 BODY[]")


def append_makes_crlf_unless_it_is_binary(node, user):
    imap = connect(node, user)
    text = b"Subject: a\n\nb\r\nc\n"
    crlf = b"Subject: a\r\n\r\nb\r\nc\r\n"
    imap.ok("ENABLE UTF8=ACCEPT")
    imap.ok("SELECT INBOX")
    for before, after, stored in (("", "", crlf), ("~", "", text),
                                  ("UTF8 (~", ")", crlf)):
        assert append(imap, "INBOX", text, before, after).startswith("OK")
        got = imap.text("FETCH * (RFC822.SIZE BODY.PEEK[])").encode()
        assert b"RFC822.SIZE %d " % len(stored) in got, got
        assert b"{%d}\r\n%s" % (len(stored), stored) in got, got


def store_and_noop_bear_what_others_do(node, user):
    imap, other = connect(node, user), connect(node, user)
    imap.ok("CREATE box")
    for _ in range(2):
        append(imap, "box")
    imap.ok("SELECT box")
    other.ok("SELECT box")
    other.ok(r"STORE 1 +FLAGS (\Deleted)")
    other.ok("CLOSE")
    imap.ok(r"STORE 1:2 +FLAGS.SILENT (\Seen)")
    assert "\\Flagged \\Seen" in imap.text(r"STORE 1:2 +FLAGS (\Flagged)")
    assert imap.command(r"STORE 2 +FLAGS (\Recent)").startswith("BAD")
    other.ok("DELETE box")
    imap.ok("NOOP")


def sets_of_a_megabyte_are_taken(node, user):
    imap = connect(node, user)
    for _ in range(3):
        append(imap, "INBOX")
    imap.ok("CREATE box")
    imap.ok("ENABLE QRESYNC")
    selected = imap.text("SELECT INBOX")
    validity = int(re.search(r"UIDVALIDITY (\d+)", selected)[1])
    uids = ",".join(map(str, range(315001, 0, -2)))
    assert len(uids) > 1000000
    imap.ok(r"UID STORE %s +FLAGS.SILENT (\Deleted)" % uids)
    assert "* SEARCH 1 3" in imap.ok("UID SEARCH UID " + uids)
    assert imap.text("UID FETCH %s FLAGS" % uids).count("\\Deleted") == 2
    imap.ok("UID COPY %s box" % uids)
    assert imap.count("box") == 2
    assert "VANISHED 1,3" in imap.text("UID EXPUNGE " + uids)
    assert "VANISHED (EARLIER) 1,3" in imap.text(
        "SELECT INBOX (QRESYNC (%d 1 %s))" % (validity, uids))


def the_longest_id_is_taken_before_login(node, _user):
    imap = connect(node)
    field, value = '\\"' * 30, '\\"' * 1024
    imap.ok("ID (%s)" % " ".join(['"%s" "%s"' % (field, value)] * 30))
    pair = "{30+}\r\n%s {1024+}\r\n%s" % ("f" * 30, "v" * 1024)
    imap.ok("ID (%s)" % " ".join([pair] * 30))


def new_keywords_are_offered_while_there_is_room(node, user):
    imap = connect(node, user)
    append(imap, "INBOX")
    imap.ok("SELECT INBOX")
    for number in range(2, 34):  # 4,096 of MAILBOX_KEYWORDS_MAX
        imap.append("INBOX", murder.message(number),
                    " ".join("k%dx%d" % (number, i) for i in range(128)))
    words = " ".join("k%d" % i for i in range(127))
    assert "\\*" in imap.text("STORE 1 +FLAGS (%s)" % words)
    full = imap.text("STORE 1 +FLAGS (last)")
    assert "PERMANENTFLAGS" in full and "\\*" not in full, full
    assert "\\*" not in imap.text("SELECT INBOX")
    assert imap.command("STORE 1 +FLAGS (more)").startswith("NO [LIMIT]")
    freed = imap.text("STORE 1 -FLAGS (k7)")
    assert "\\*" in freed and "  " not in freed, freed
    assert "more" in imap.text("STORE 1 +FLAGS (more)")


def uids_are_not_told_without_the_right_to_read(node, user):
    node.user(user + "2")
    owner, guest = connect(node, user + "2"), connect(node, user)
    box = '"Other Users/%s2/INBOX/in"' % user
    owner.ok("CREATE INBOX/in")
    guest.ok("SELECT INBOX")
    for rights in ("i", "ri"):
        owner.ok("SETACL INBOX/in %s %s" % (user, rights))
        append(guest, "INBOX")
        for command in ("APPEND %s %s" % (box, literal(ALARM.decode())),
                        "COPY 1 " + box, "MOVE 1 " + box):
            said = guest.command(command), guest.untagged
            assert "completed" in repr(said), said
            assert ("UID " in repr(said)) == ("r" in rights), said
    assert owner.count("INBOX/in") == 6


def each_command_needs_only_its_own_right(node, user):
    node.user(user + "2")
    owner, guest = connect(node, user + "2"), connect(node, user)
    box = '"Other Users/%s2/box"' % user
    commands = (
        ("r", "SELECT %s"), ("r", "EXAMINE %s"), ("r", "STATUS %s (UNSEEN)"),
        ("i", "APPEND %s {1+}\r\nx"), ("i", "COPY 1 %s"), ("l", "SUBSCRIBE %s"),
        ("a", "GETACL %s"), ("a", "LISTRIGHTS %s anyone"),
        ("a", "DELETEACL %s anyone"), ("lrikxa", "MYRIGHTS %s"),
        ("lrikxaw", "UNSUBSCRIBE %s"), ("x", "DELETE %s"))
    owner.ok("CREATE box")
    append(guest, "INBOX")
    for right in "lrikawx":
        guest.ok("SELECT INBOX")
        owner.ok("SETACL box %s %s" % (user, right))
        assert bool(guest.text('LIST "" ' + box)) == (right == "l")
        for enough, command in commands:
            guest.ok("SELECT INBOX")
            end = guest.command(command % box)
            assert end.startswith("OK") == (right in enough), (right, command)
            if right not in enough + "l":  # as if it did not exist
                assert end == guest.command(command
                                            % box.replace("box", "none"))


AT_BOTH = (only_a_retry_is_suppressed, deliveries_and_refusals_are_logged,
           append_makes_crlf_unless_it_is_binary,
           store_and_noop_bear_what_others_do, sets_of_a_megabyte_are_taken,
           the_longest_id_is_taken_before_login,
           new_keywords_are_offered_while_there_is_room,
           uids_are_not_told_without_the_right_to_read,
           each_command_needs_only_its_own_right)


class MailNodeAndFrontend(cluster.Cluster):
    def __init__(self):
        super().__init__(2)

    def join(self, node):
        token = self[0].ctl("token", "create", "--roles", "master,frontend",
                            node.name)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    def unsettled(self):
        for group in self.status()["cluster_groups"]:
            if not group["leader"]:
                return "group %d has no leader" % group["group"]
        return None


@test
def a_mail_node_and_a_frontend_answer_alike():
    with MailNodeAndFrontend() as nodes:
        for number, check in enumerate(AT_BOTH):
            for node in nodes:
                user = "u%d%s" % (number, node.name)
                node.user(user)
                check(node, user)
        nodes[0].verify()


@test
def the_window_for_retries_runs_on_real_time():
    settings = 'lmtp = { duplicate_window = "%s"; };'
    for window, pause in (("0s", 0), ("1s", 1.1)):
        with murder.Node(settings=settings % window) as node:
            node.user("john")
            deliver(node, ["john"], message(1))
            outlast(pause)
            deliver(node, ["john"], message(1))
            assert connect(node, "john").count() == 2


def listed(imap, command):
    """Lines by the name that they end in."""
    lines = imap.ok(command)
    return {line.split('"/" ')[1].strip('"'): line for line in lines}


def compare_with_listing_all(imap):
    extended = 'LIST "" "%s" RETURN (CHILDREN SUBSCRIBED)'
    for form in ('LIST "" "%s"', 'LSUB "" "%s"', extended):
        everything = listed(imap, form % "*")
        prefixes = {name[:end] for name in everything
                    for end in range(1, len(name) + 1)}
        for prefix in prefixes:
            assert listed(imap, form % (prefix + "*")) == {
                name: line for name, line in everything.items()
                if name.startswith(prefix)}, form % prefix
        for name, line in everything.items():
            assert listed(imap, form % name) == {name: line}, form % name
        # No name has a "|", and its "*" makes the server read all levels.
        for pattern in ("%", "%/%", "%/%/%", "%/%/%/%", "INBOX/%", "O%/%"):
            for select in ("", "SUBSCRIBED"):
                both = 'LIST (%s) "" ("%s" %%s) RETURN (CHILDREN SUBSCRIBED)'
                both %= (select, pattern.replace("%", "%%"))
                assert (listed(imap, both % '"|"')
                        == listed(imap, both % '"*|"')), both
    assert listed(imap, 'LIST "" inbox*') == listed(imap, 'LIST "" INBOX*')
    tops = {name.split("/")[0] for name in listed(imap, 'LSUB "" *')}
    assert set(listed(imap, 'LSUB "" %')) == tops


@test
def a_prefix_lists_what_listing_all_does():
    for alternate, own, others in (("true", "", "Other Users"),
                                   ("false", "INBOX/", "user")):
        settings = "namespace = { altnamespace = %s; };" % alternate
        with murder.Node(settings=settings) as node:
            node.user("john")
            node.user("jane")
            john, jane = connect(node, "john"), connect(node, "jane")
            for name in ("INBOX/x/y", own + "a.b/c", own + "a-b", own + "Oth",
                         own + "s/t", own + "gone/u", own + "s/t/u",
                         own + "s/v", own + "s-/w", own + "s0/x"):
                john.ok("CREATE " + name)
                john.ok("SUBSCRIBE " + name)
            john.ok("SUBSCRIBE INBOX")
            john.ok("DELETE %sgone/u" % own)
            jane.ok("CREATE %sp/q/r" % own)
            for name in ("INBOX", own + "p/q", own + "p/q/r"):
                jane.ok("SETACL %s john lr" % name)
            john.ok('SUBSCRIBE "%s/jane/p/q"' % others)
            compare_with_listing_all(john)
            assert not listed(john, 'LSUB "" %ss' % own)
            parent = listed(john, 'LIST "" "%s/jane/p"' % others)
            assert "\\HasChildren" in repr(parent), parent


def work(node, client, command):
    """CPU time of the server for the command: the median of 20, in ns.

    Unlike the time to the answer, it does not depend on what else is running.
    """
    clock = (~node.process.pid << 3) | 2  # as clock_getcpuclockid(3) gives it
    used = []
    for _ in range(20):
        before = time.clock_gettime_ns(clock)
        client.ok(command)
        used.append(time.clock_gettime_ns(clock) - before)
    return sorted(used)[len(used) // 2]


@test
def listing_one_name_does_not_read_all_names():
    with murder.Node() as node:
        node.user("john")
        john = connect(node, "john")
        for i in range(100):  # each makes the names above it, too
            john.ok("CREATE INBOX/%d%s" % (i, "/a" * 15))
        john.ok("CREATE Sent")
        all_names = work(node, john, 'LIST "" *none')
        # Not "S*": it also matches "Shared Folders", which are searched for.
        for pattern in ("INBOX", "Sent", "Se*", "INBOX/7/%"):
            some = work(node, john, 'LIST "" ' + pattern)
            assert some < all_names / 10, (pattern, some, all_names)


@test
def an_idling_client_hears_from_the_server():
    with murder.Node(settings='idle_notify = "100ms";') as node:
        node.user("john")
        imap = connect(node, "john")
        for command in ("NOOP", "SELECT INBOX"):
            imap.ok(command)
            imap.begin("IDLE")
            assert imap.line().startswith("+")
            for _ in range(3):
                assert imap.line() == "* OK still here\r\n"
            imap.sock.sendall(b"DONE\r\n")
            assert imap.finish().startswith("OK")
        outlast(0.3)  # idle_notify
        assert imap.text("NOOP") == ""


def keepalive_s(local_port, remote_port):
    """Until the first probe; None while no keepalive timer runs."""
    with open("/proc/net/tcp") as table:
        for row in map(str.split, table):
            if (row[1].endswith(":%04X" % local_port)
                    and row[2].endswith(":%04X" % remote_port)
                    and row[5].startswith("02:")):
                return int(row[5][3:], 16) / os.sysconf("SC_CLK_TCK")
    return None


@test
def connections_have_tcp_keepalive():
    with murder.Node() as node:
        imap = connect(node)
        ports = node.imap_port, imap.sock.getsockname()[1]
        # The timer shows once all is acknowledged.
        seconds = until(lambda: keepalive_s(*ports), "no keepalive timer", 10,
                        accept=lambda found: found is not None)
        assert seconds < 240


test.run()
