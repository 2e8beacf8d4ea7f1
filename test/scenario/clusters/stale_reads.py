#!/usr/bin/env python3
"""Without a majority, a node never shows less than it has shown."""

import imaplib
import pathlib
import shutil

import cluster
import dav_client
import jmap_client
import line_clients
import murder
from damage import ONE_GROUP
from murder import message, ok
from polling import until

test = murder.Tests()


def append(node, count):
    with node.imap("ann") as imap:
        for number in range(count):
            ok(imap.append("INBOX", None, None, message(number)))


def shown(node):
    """The count of STATUS and of SELECT; None if the node refuses."""
    try:
        with node.imap("ann") as imap:
            kind, data = imap.status("INBOX", "(MESSAGES)")
            selected = imap.select("INBOX", readonly=True)
    except imaplib.IMAP4.error as error:
        assert "UNAVAILABLE" in str(error), error
        return None
    if kind != "OK":
        assert b"UNAVAILABLE" in data[0] and selected[0] == "NO", data
        return None
    assert b"MESSAGES %s)" % selected[1][0] in data[0], (data, selected)
    return int(selected[1][0])


def hints(node):
    return list(pathlib.Path(node.data).glob("*/committed"))


def await_hints(node):
    """Until each file names the last entry that its replica has applied."""
    def missing():
        for group in node.status()["groups"]:
            name = f"g{group['group']}" if group["group"] else "directory"
            path = pathlib.Path(node.data, name, "committed")
            hint = path.read_bytes() if path.exists() else b""
            if int.from_bytes(hint[16:24], "little") < group["applied_index"]:
                return name
        return None

    until(missing, node.diagnosis, accept=lambda name: name is None)


def given(nodes):
    """The first node's checkpoints have one message of the five it shows."""
    first = nodes[0]
    nodes.user("ann")
    append(first, 1)
    first.stop()
    first.start()
    nodes.settle()
    before = {path: path.read_bytes() for path in hints(first)}
    append(first, 4)
    assert shown(first) == 5
    return first, before


def kill_all(nodes):
    for node in nodes.living():
        node.kill()


@test
def a_crashed_node_shows_what_it_had_shown():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, _ = given(nodes)
        nodes.settle()
        await_hints(first)
        kill_all(nodes)
        first.start(init=False)
        until(lambda: shown(first), first.diagnosis)
        assert shown(first) == 5


@test
def a_node_that_cannot_know_refuses_until_it_has_a_majority():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, before = given(nodes)
        kill_all(nodes)
        for path, content in before.items():  # as after a power cut
            path.write_bytes(content)
        for _ in range(2):
            first.start(init=False)
            assert shown(first) is None
            first.stop()
        first.start(init=False)
        nodes[1].start(init=False)
        assert until(lambda: shown(first), first.diagnosis) == 5
        nodes[1].kill()
        first.stop()
        first.start(init=False)
        assert shown(first) == 5


@test
def an_old_password_does_not_come_back():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, before = given(nodes)
        first.ctl("user", "passwd", "ann", stdin="another password\n")
        kill_all(nodes)
        for path, content in before.items():
            if path.parent.name == "directory":
                path.write_bytes(content)
        first.start(init=False)
        try:
            first.imap("ann")
        except imaplib.IMAP4.error as error:
            assert "UNAVAILABLE" in str(error), error
        else:
            first.fail("the old password was accepted")


@test
def a_frontend_does_not_switch_to_an_older_replica():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        front = nodes.add_frontend()
        first, second, third = nodes.nodes[:3]
        nodes.user("ann")
        append(first, 1)
        nodes.settle()
        third.stop()
        append(first, 4)
        assert shown(front) == 5
        first.stop()
        second.stop()
        third.start(init=False)
        assert shown(third) == 1
        assert shown(front) is None
        for end in front.stop, front.kill:
            end()
            front.start(init=False)
            assert shown(front) is None


@test
def a_frontend_reads_a_replica_that_has_all_it_has_shown():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        front = nodes.add_frontend()
        nodes.user("ann")
        append(front, 5)
        nodes.settle()
        assert shown(front) == 5
        front.stop()
        nodes[0].kill()
        nodes[1].kill()
        front.start(init=False)
        assert until(lambda: shown(front), front.diagnosis) == 5


@test
def older_tables_are_not_shown():
    with cluster.Cluster(3, ONE_GROUP) as nodes:
        first, _ = given(nodes)
        first.stop()
        kill_all(nodes)
        for path in pathlib.Path(first.data).glob("g[0-9]*"):
            shutil.rmtree(path)
        first.start(init=False)
        assert shown(first) is None


def pop3_count(node):
    pop = line_clients.Pop3(node.pop3_port)
    pop.ok("USER ann")
    reply = pop.command("PASS " + murder.PASSWORD % "ann")
    if reply.startswith("+OK"):
        reply = pop.command("STAT")
    pop.close()
    if reply.startswith("+OK"):
        return int(reply.split()[1])
    assert "SYS/TEMP" in reply, reply
    return None


def jmap_count(node):
    with jmap_client.Client(node.jmap_port, "ann",
                            murder.PASSWORD % "ann") as client:
        try:
            return len(client.call("Email/query")["ids"])
        except jmap_client.JmapError as error:
            assert error.status == 503 or "serverUnavailable" in str(error)
            return None


def dav_count(node):
    client = dav_client.Client(node, "ann")
    reply = client.propfind(client.calendar, "D:getetag", depth=1)
    return None if reply.status == 503 else len(reply.responses()) - 1


def sieve_count(node):
    sieve = line_clients.Sieve(node.sieve_port)
    status = sieve.status('AUTHENTICATE "PLAIN" "%s"'
                          % line_clients.plain("ann"))
    if status.startswith("OK"):
        lines, status = sieve.command("LISTSCRIPTS")
        if status.startswith("OK"):
            return len(lines)
    assert "TRYLATER" in status, status
    return None


def mupdate_count(node):
    if not (client := node.try_mupdate()):
        return None
    with client:
        client.plain("cyrus", murder.PASSWORD % "cyrus")
        return sum(record.name.startswith("box") for record in client.list())


def counts(node):
    return [count(node) for count in (shown, pop3_count, jmap_count, dav_count,
                                      sieve_count, mupdate_count)]


def add_one_of_each(node, number):
    with node.imap("ann") as imap:
        ok(imap.append("INBOX", None, None, message(number)))
    client = dav_client.Client(node, "ann")
    client.put(f"{client.calendar}{number}.ics",
               dav_client.event(str(number))).expect(201)
    line_clients.Sieve(node.sieve_port, "ann").ok(f'PUTSCRIPT "{number}"',
                                                  "keep;")
    node.ctl("mailbox", "create", f"box{number}")


@test
def no_protocol_goes_back_after_a_power_cut():
    nodes = cluster.Cluster(3, ONE_GROUP, shim=True)
    for node in line_clients.all_listening(nodes):
        jmap_client.enable(dav_client.listening(node))
    with nodes:
        first = nodes[0]
        nodes.user("ann")
        first.cyrus_user("cyrus")
        for number, mode in enumerate(("lose", "tear", None), 1):
            add_one_of_each(first, number)
            assert set(counts(first)) == {number}, counts(first)
            if not mode:  # a crash of an idle node
                nodes.settle()
                await_hints(first)
            kill_all(nodes)
            if mode:
                first.power_cut(mode, number)
            first.start(init=False)
            found = counts(first)
            assert set(found) <= {number, None}, (mode, found)
            for node in nodes.nodes[1:]:
                node.start(init=False)
            nodes.settle()
            assert "log_lost" not in str(first.status()["troubles"])


if __name__ == "__main__":
    test.run()
