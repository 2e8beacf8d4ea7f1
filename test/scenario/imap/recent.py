#!/usr/bin/env python3
r"""\Recent, for sessions of IMAP4rev1 (RFC 3501 section 2.3.2)."""

import cluster
import imap_client
import murder
from murder import message
from polling import until

test = murder.Tests()


class Imap(imap_client.Imap):
    shows_recent = True


def deliver(node, number):
    with node.lmtp() as lmtp:
        assert lmtp.deliver("a@example.org", ["john"],
                            message(number))["john"][0] == 250


def recent(node):
    with Imap(node.imap_port, "john") as imap:
        return imap.data("STATUS INBOX (RECENT)")[0].split()[-1].rstrip(")")


@test
def the_first_session_that_may_write_takes_it():
    with murder.Node() as node:
        node.user("john")
        for number in range(3):
            deliver(node, number)
        first, second = (Imap(node.imap_port, "john") for _ in range(2))
        assert "3 RECENT" in second.data("EXAMINE INBOX")
        with Imap(node.imap_port, "john") as rev2:
            rev2.ok("ENABLE IMAP4rev2")
            assert "RECENT" not in rev2.text("SELECT INBOX")
            assert "Recent" not in rev2.text("FETCH 1:* FLAGS")
        assert recent(node) == "3"
        assert "3 RECENT" in first.data("SELECT INBOX")
        assert "0 RECENT" in second.data("SELECT INBOX")
        assert first.data(r"STORE 1 +FLAGS (\Seen)") == [
            r"1 FETCH (UID 1 FLAGS (\Recent \Seen))"]
        deliver(node, 3)
        assert {"4 EXISTS", "1 RECENT"} <= set(second.data("NOOP"))
        first.ok("NOOP")
        for key, found in ("RECENT", "1 2 3"), ("NEW", "2 3"), ("OLD", "4"):
            assert first.data("SEARCH " + key) == ["SEARCH " + found]
        assert first.data("SORT (REVERSE ARRIVAL) UTF-8 OLD") == ["SORT 4"]
        first.ok("CREATE Work")
        first.ok("COPY 4 Work")
        assert "1 RECENT" in first.data("SELECT Work")


@test
def other_nodes_learn_of_it_and_a_user_move_keeps_it():
    with cluster.Cluster(1, "mail_groups = 2;") as site:
        back, front = site[0], site.add_frontend()
        group = back.user("john")
        deliver(back, 0)
        assert "1 RECENT" in Imap(front.imap_port, "john").data("SELECT INBOX")
        until(lambda: recent(back) == "0", back.diagnosis, 30)
        front.stop()
        deliver(back, 1)
        back.ctl("user", "move", "john", str(3 - group))
        back.stop()
        back.start(init=False)
        with Imap(back.imap_port, "john", mailbox="INBOX") as imap:
            assert imap.data("SEARCH RECENT") == ["SEARCH 2"]
        front.start(init=False)


@test
def searches_without_a_selected_mailbox_see_it_too():
    with murder.Node() as node:
        node.user("john")
        first, second = (Imap(node.imap_port, "john") for _ in range(2))

        def found(key):
            return [item["uid"] for item in node.ctl(
                "message", "search", "--user", "john", key)["messages"]]

        for number in range(2):
            deliver(node, number)
            first.ok("SELECT INBOX")
            first.ok("UNSELECT")
            assert second.data("ESEARCH IN (personal) RECENT") == []
            assert found("RECENT") == []
        deliver(node, 2)
        first.append("INBOX", message(3), flags=r"\Seen")
        for key, uids in ("RECENT", [3, 4]), ("NEW", [3]), ("OLD", [1, 2]):
            assert found(key) == uids, key
        assert "ALL 3:4" in second.text("ESEARCH IN (personal) RECENT")
        node.ctl("message", "expunge", "--user", "john", "--yes", "OLD")
        assert found("RECENT") == found("ALL") == [3, 4]
        for key in "$", "UID $", "THREADID T1":
            done = node.run_ctl("message", "search", "--user", "john",
                                "NOT " + key)
            assert done.returncode != 0 and "IMAP session" in done.stderr, key


test.run()
