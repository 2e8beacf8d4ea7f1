#!/usr/bin/env python3
"""IMAP's THREADID shows the threads of JMAP (RFC 8474)."""

import re
from typing import Any

import cluster
import jmap_client
import murder
from imap_client import Imap

test = murder.Tests()


def add(imap: Imap, mailbox: str, name: str, parent: str = "",
        flags: str = "") -> None:
    references = f"References: <{parent}@x>\r\n" if parent else ""
    imap.append(mailbox, (
        f"Message-ID: <{name}@x>\r\nSubject: Lunch\r\n{references}"
        f"\r\n{name}\r\n").encode(), flags)


def fetched(imap: Imap) -> list[str | None]:
    imap.ok("NOOP")
    return [found or None for found in re.findall(
        r"THREADID (?:NIL|\((\w+)\))", imap.text("FETCH 1:* THREADID"))]


def jmap(node: Any, user: str) -> jmap_client.Client:
    return jmap_client.Client(node.jmap_port, user, murder.PASSWORD % user)


def threads(client: jmap_client.Client, imap: Imap,
            account: str | None = None) -> list[str]:
    """What JMAP shows for the messages of the selected mailbox."""
    ids = re.findall(r"EMAILID \((\w+)\)", imap.text("FETCH 1:* EMAILID"))
    found = {email["id"]: email["threadId"] for email in client.call(
        "Email/get", accountId=account or client.account, ids=ids,
        properties=["threadId"])["list"]}
    return [found[one] for one in ids]


def check_searches(imap: Imap, a: str | None, b: str | None) -> None:
    """INBOX has the threads a, b, a, a, b. Work has b, a."""
    for command, result in (
            (f"SEARCH THREADID {a}", "SEARCH 1 3 4"),
            (f"SEARCH NOT THREADID {a}", "SEARCH 2 5"),
            (f"SEARCH OR (threadid {b} 3:*) THREADID {a} UNDELETED",
             "SEARCH 1 3 5"),
            (f"SEARCH BODY {{2+}}\r\na2 THREADID {a} NOT THREADID T1",
             "SEARCH 3"),
            (f"SEARCH THREADID {a}0", "SEARCH"),
            (f"SORT (REVERSE SIZE) UTF-8 THREADID {b}", "SORT 5 2")):
        assert imap.data(command) == [result], (command, imap.untagged)
    text = imap.text(f"ESEARCH IN (personal) THREADID {a}")
    assert dict(re.findall(r'MAILBOX "?(\w+).* ALL (\S+)', text)) == {
        "INBOX": "1,3:4", "Work": "2"}, text
    assert "NOUPDATE" in imap.text(f"SEARCH RETURN (UPDATE) THREADID {a}")


@test
def a_frontend_shows_and_finds_threads() -> None:
    site = cluster.Cluster(1, "mail_groups = 2;",
                           env={"MURDER_TUNE": "thread_id_page=2"})
    back = jmap_client.enable(site[0])
    with site:
        front = site.add_frontend()
        group = back.user("john")
        imap = Imap(front.imap_port, "john")
        add(imap, "INBOX", "a")
        add(imap, "INBOX", "b")
        imap.ok("SELECT INBOX")
        assert fetched(imap) == [None, None]
        assert imap.data("SEARCH NOT THREADID T1") == ["SEARCH 1 2"]

        with jmap(back, "john") as john:
            a, b = threads(john, imap)
        assert a != b and fetched(imap) == [a, b]
        add(imap, "INBOX", "a2", "a")
        add(imap, "INBOX", "a3", "a", r"\Deleted")
        assert fetched(imap) == [a, b, a, a]
        add(imap, "INBOX", "b2", "b")
        imap.ok("CREATE Work")
        add(imap, "Work", "b3", "b")
        add(imap, "Work", "a4", "a")
        check_searches(imap, a, b)

        back.ctl("user", "move", "john", str(3 - group))
        assert fetched(imap) == [a, b, a, a, b]
        check_searches(imap, a, b)

        # A message that is gone gets no response, rather than NIL.
        Imap(back.imap_port, "john", mailbox="INBOX").ok("EXPUNGE")
        assert imap.text("FETCH 3:5 THREADID").count("THREADID (") == 2
        imap.ok("UID MOVE 1:2 Work")
        imap.ok("SELECT Work")
        assert fetched(imap) == [b, a, a, b]

        back.stop()
        for command in "FETCH 1 THREADID", f"SEARCH THREADID {a}":
            assert not imap.command(command).startswith("OK"), imap.untagged
            assert not re.search("NIL|SEARCH", " ".join(imap.untagged))
            if imap.status.startswith("BYE"):
                break
        back.start(init=False)


@test
def they_can_be_read_without_a_majority() -> None:
    site = cluster.Cluster(3, "mail_groups = 1;")
    node = jmap_client.enable(site[0])
    with site:
        for name in "john", "jane":
            node.user(name)
        john, jane = Imap(node.imap_port, "john"), Imap(node.imap_port, "jane")
        for imap in john, jane:
            add(imap, "INBOX", "a")
            imap.ok("SELECT INBOX")
        with jmap(node, "john") as client:
            thread, = threads(client, john)
        assert fetched(john) == [thread]
        for other in site[1], site[2]:
            other.stop()
        assert f"THREADID ({thread})" in john.text("FETCH 1 THREADID")
        assert "THREADID NIL" in jane.text("FETCH 1 THREADID")
        for other in site[1], site[2]:
            other.start(init=False)


@test
def each_reader_has_an_index_or_none() -> None:
    with jmap_client.enable(murder.Node(settings="mail_groups = 1;")) as node:
        for name in "john", "jane":
            node.user(name)
        john, jane = Imap(node.imap_port, "john"), Imap(node.imap_port, "jane")
        add(john, "INBOX", "a")
        john.ok("SETACL INBOX jane lr")
        john.ok("SELECT INBOX")
        with jmap(node, "john") as client:
            account = client.account
            assert threads(client, john) == fetched(john)
        shared, = [line.split(" ", 3)[3] for line in jane.data('LIST "" *john')]
        jane.ok("EXAMINE " + re.findall(r'"[^"]+"$|\S+$', shared)[0])
        assert fetched(jane) == [None]
        with jmap(node, "jane") as client:
            assert threads(client, jane, account) == fetched(jane)
        node.verify()


if __name__ == "__main__":
    test.run()
