#!/usr/bin/env python3
"""A node without mail of its own: its clients see no difference."""

import cluster
import murder
from imap_client import exchange
from murder import message, ok
from polling import until

test = murder.Tests()


class Frontend(cluster.Cluster):
    """Some nodes with mail, and one that has none."""

    def __init__(self, backends, **options):
        super().__init__(backends + 1, **options)
        self.front = self.nodes[-1]

    def join(self, node):
        roles = "master,frontend"
        if node is not self.front:
            roles += ",backend"
        token = self.living()[0].ctl("token", "create", "--roles", roles,
                                     node.name)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    def unsettled(self):
        """Groups of mail are not on the frontend."""
        for group in self.status()["cluster_groups"]:
            has = {replica["node"] for replica in group["replicas"]
                   if replica["is"] == replica["wanted"] and replica["open"]}
            wanted = len(self.nodes)
            if group["group"] != 0:
                wanted = min(wanted - 1, 3)
            if not group["leader"] or len(has) != wanted:
                return "group %d: %r" % (group["group"], group)
        return None


def deliver(node, count, user="john", first=0):
    with node.lmtp() as lmtp:
        for i in range(first, first + count):
            answers = lmtp.deliver("a@example.org", [user], message(i))
            assert answers[user][0] == 250, answers


def has_no_mail(node):
    groups = [group["group"] for group in node.ctl("status")["groups"]]
    assert groups == [0], groups


@test
def mail_is_read_and_changed():
    with Frontend(1) as nodes:
        nodes.user("john")
        deliver(nodes[0], 5)
        has_no_mail(nodes.front)
        imap = nodes.front.imap("john")
        assert ok(imap.select("INBOX")) == [b"5"]
        data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
        texts = [part[1] for part in data if isinstance(part, tuple)]
        assert len(texts) == 5
        for i, text in enumerate(texts):
            assert text.endswith(message(i)), text
        ok(imap.store("2:3", "+FLAGS", r"(\Deleted $x)"))
        assert ok(imap.search(None, "KEYWORD $x")) == [b"2 3"]
        assert ok(imap.expunge()) == [b"3", b"2"]
        ok(imap.create("Sent"))
        ok(imap.copy("1:*", "Sent"))
        status = ok(imap.status("Sent", "(MESSAGES UIDNEXT)"))
        assert b"MESSAGES 3 UIDNEXT 4" in status[0], status
        ok(imap.select("Sent"))
        assert ok(imap.search(None, "ALL")) == [b"1 2 3"]
        # The others see the same.
        other = nodes[0].imap("john")
        assert ok(other.select("INBOX")) == [b"3"]
        assert ok(other.select("Sent")) == [b"3"]


@test
def a_session_hears_what_happens_elsewhere():
    with Frontend(1) as nodes:
        nodes.user("john")
        deliver(nodes[0], 1)
        imap = nodes.front.imap("john")
        assert ok(imap.select("INBOX")) == [b"1"]
        imap.send(b"i IDLE\r\n")
        assert imap.readline().startswith(b"+ ")
        deliver(nodes[0], 1, first=1)
        line = imap.readline()
        assert line == b"* 2 EXISTS\r\n", line
        imap.send(b"DONE\r\n")
        line = imap.readline()
        while line.startswith(b"*"):
            line = imap.readline()
        assert line.startswith(b"i OK"), line


@test
def mail_is_given_to_a_node_without_any():
    with Frontend(1) as nodes:
        nodes.user("john")
        deliver(nodes.front, 3)
        imap = nodes.front.imap("john")
        ok(imap.append("INBOX", r"(\Flagged)", None, message(9)))
        assert ok(imap.select("INBOX")) == [b"4"]
        data = ok(imap.fetch("4", "(FLAGS BODY.PEEK[])"))
        assert data[0][1] == message(9), data
        assert nodes.front.ctl("status")["bodies"]["bodies"] == 0
        other = nodes[0].imap("john")
        assert ok(other.select("INBOX")) == [b"4"]
        nodes[0].verify()


def said(imap, text):
    """What is said to a command; it must be done."""
    lines = exchange(imap, text)
    assert lines[-1].startswith(b"t OK"), lines
    return b"".join(lines).decode()


@test
def mail_goes_to_another_group():
    """COPY and MOVE, though the node can read neither side."""
    with Frontend(3) as nodes:
        groups = {nodes[0].user(user) for user in ("john", "jane")}
        assert len(groups) == 2, groups
        deliver(nodes[0], 8)
        ok(nodes[0].imap("jane").setacl("INBOX", "john", "lrswite"))
        imap = nodes.front.imap("john")
        assert ok(imap.select("INBOX")) == [b"8"]
        ok(imap.store("2", "+FLAGS", r"(\Flagged $Label)"))
        text = said(imap, 'COPY 1:3 "Other Users/jane"')
        assert " 1:3 1:3] " in text and "COPYUID" in text, text
        text = said(imap, 'MOVE 5:6 "Other Users/jane"')
        assert "COPYUID" in text and " 5:6 4:5] " in text, text
        assert "* 6 EXPUNGE" in text and "* 5 EXPUNGE" in text, text
        for node in nodes:
            for user, numbers in (("john", (0, 1, 2, 3, 6, 7)),
                                  ("jane", (0, 1, 2, 4, 5))):
                imap = node.imap(user)
                assert ok(imap.select("INBOX")) == [b"%d" % len(numbers)]
                data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
                texts = [part[1] for part in data if isinstance(part, tuple)]
                assert len(texts) == len(numbers)
                for text, number in zip(texts, numbers):
                    assert text.endswith(message(number)), (user, text)
                assert ok(imap.search(None, "KEYWORD $Label")) == [b"2"]
                assert ok(imap.search(None, "FLAGGED")) == [b"2"]
                imap.logout()
        for node in nodes:
            node.verify()


@test
def a_refused_move_leaves_the_mail_where_it_is():
    with Frontend(1) as nodes:
        for user in ("john", "jane"):
            nodes[0].user(user)
        deliver(nodes[0], 3)
        ok(nodes[0].imap("jane").setacl("INBOX", "john", "lr"))
        imap = nodes.front.imap("john")
        assert ok(imap.select("INBOX")) == [b"3"]
        for word in ("COPY", "MOVE"):
            imap.send(b'x2 %s 1 "Other Users/jane"\r\n' % word.encode())
            assert imap.readline().startswith(b"x2 NO [NOPERM]")
        assert ok(imap.search(None, "ALL")) == [b"1 2 3"]
        ok(imap.store("1", "+FLAGS", r"(\Seen)"))


@test
def one_replica_that_is_left_is_read():
    """It cannot lead, and this node has no copy of its own."""
    with Frontend(3) as nodes:
        nodes.user("john")
        deliver(nodes[0], 4)
        # A delivery needs only the other two; this read waits for the third.
        assert ok(nodes[2].imap("john").select("INBOX")) == [b"4"]
        imap = nodes.front.imap("john")
        nodes[0].kill()
        nodes[1].kill()
        text = said(imap, "SELECT INBOX")
        assert "* 4 EXISTS" in text and "\nt OK [READ-ONLY]" in text, text
        assert "line of message 2" in said(imap, "FETCH 3 BODY.PEEK[TEXT]")
        imap.send(b"x2 STORE 1 +FLAGS (\\Flagged)\r\n")
        line = imap.readline()
        assert line.startswith(b"x2 NO [UNAVAILABLE]"), line
        nodes[0].start()
        until(lambda: "* OK [READ-WRITE]" in said(imap, "NOOP"), seconds=30,
              interval=0.2)
        assert "Flagged" in said(imap, r"STORE 1 +FLAGS (\Flagged)")
        nodes[1].start()


@test
def another_replica_takes_over():
    with Frontend(3) as nodes:
        nodes.user("john")
        deliver(nodes[0], 4)
        imap = nodes.front.imap("john")
        assert ok(imap.select("INBOX")) == [b"4"]
        for victim in nodes.nodes[:3]:
            victim.kill()
            data = ok(imap.fetch("1:4", "(UID BODY.PEEK[HEADER.FIELDS (SUBJECT)])"))
            assert len([p for p in data if isinstance(p, tuple)]) == 4, data
            ok(imap.store("1", "+FLAGS", r"(\Answered)"))
            ok(imap.noop())
            victim.start()
            nodes.settle()


class WholeFrontend(Frontend):
    """Settled only when the frontend has no reason to pass over a replica."""

    def unsettled(self):
        status = self.front.status()
        if sum(link["up"] for link in status["links"]) < 6:
            return "links: %r" % status["links"]
        for group in status["cluster_groups"][1:]:
            if not all(replica["wanted"] == "voter" and replica["serving"]
                       for replica in group["replicas"]):
                return "group %d: %r" % (group["group"], group)
        return super().unsettled()


@test
def one_frontend_reads_evenly_from_all_mail_nodes():
    equally_near = {"MURDER_TUNE": "rtt_noise_ms=60000"}  # under any load
    with WholeFrontend(3, env=equally_near) as nodes:
        groups = len(nodes.status()["cluster_groups"]) - 1
        for user in ("user%d" % i for i in range(groups)):
            nodes.user(user)
            ok(nodes.front.imap(user).select("INBOX"))
        seats = [node.ctl("status")["channels"]["seats"]
                 for node in nodes.nodes[:3]]
        assert min(seats) >= groups // 3 > 0, (groups, seats)


@test
def messages_around_the_window_of_a_channel_are_read_again_and_again():
    """The later reads come from the cache, wholly or in part."""
    window = 256 * 1024
    sizes = (3000, window - 2100, window - 8, window, window + 1, 3 * window)
    sent = [message(i, size + 500)[:size - 4].rstrip().ljust(size - 2) + b"\r\n"
            for i, size in enumerate(sizes)]
    with Frontend(1) as nodes:
        nodes.user("john")
        imap = nodes.front.imap("john")
        for text in sent:
            ok(imap.append("INBOX", None, None, text))
        ok(imap.select("INBOX"))
        for count in (1, 2, 3, 6, 6, 6):
            data = ok(imap.fetch("1:%d" % count, "BODY.PEEK[]"))
            assert [p[1] for p in data if isinstance(p, tuple)] == sent[:count]
        data = ok(imap.fetch("6", "BODY.PEEK[]<65000.140000>"))
        assert data[0][1] == sent[5][65000:205000]


test.run()
