#!/usr/bin/env python3
"""Uploads share their syncs; large ones travel compressed, on many cores."""

import base64
import random
import re
import subprocess
from pathlib import Path

import cluster
import murder
from imap_client import exchange, literal
from murder import message, ok
from polling import until
from storage.small_messages import append_raw, mail_of

test = murder.Tests()
BLOCK = 4096


def written_blocks(node):
    """Each sync of the body writer begins a new one."""
    data = b"".join(path.read_bytes() for path in
                    Path(node.data, "bodies").glob("*.seg"))
    return sum(any(data[at:at + BLOCK]) for at in range(0, len(data), BLOCK))


def bytes_read(node, nodes):
    """From each of its links to the other nodes, by the link's addresses."""
    ports = " or ".join(f"{end} = :{one.cluster_port}" for one in nodes
                        for end in ("sport", "dport"))
    text = subprocess.check_output(["ss", "-tinpO", ports], text=True)
    return {(near, far): int(count) for near, far, count in re.findall(
        rf"(\S+) +(\S+) +users:\S*pid={node.process.pid},.*? "
        r"bytes_received:(\d+)", text)}


def attachment(number, size):
    return message(number) + base64.encodebytes(
        random.Random(number).randbytes(size)).replace(b"\n", b"\r\n")


@test
def a_multiappend_shares_its_syncs():
    texts = [message(n) for n in range(250)]
    with murder.Node() as node:
        node.user("john")
        append_raw(node.imap("john"), *texts)
        assert 0 < written_blocks(node) < len(texts) / 2, written_blocks(node)
        node.kill()
        node.start()
        assert mail_of(node, "john") == texts


@test
def slow_sessions_leave_others_their_shared_syncs():
    users = ["slow%d" % n for n in range(3)]
    counts = 101, 101, 57  # all but the first of each run ahead: 256
    with murder.Node() as node:
        for user in *users, "john":
            node.user(user)
        slow = [node.imap(user) for user in users]
        for n, (imap, count) in enumerate(zip(slow, counts, strict=True)):
            imap.send(b"t APPEND INBOX " + b" ".join(
                literal(message(1000 * (n + 1) + i)) for i in range(count))
                + b" {100}\r\n")
            assert imap.readline().startswith(b"+")
        before = written_blocks(node)
        texts = [message(n) for n in range(250)]
        append_raw(node.imap("john"), *texts)
        assert written_blocks(node) - before < len(texts) / 2
        for imap in slow:
            imap.send(b"x" * 100 + b"\r\n")
            assert imap.readline().startswith(b"t OK")
        for user, count in zip(users, counts, strict=True):
            assert len(mail_of(node, user)) == count + 1


@test
def a_pausing_client_keeps_no_messages_in_memory():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        imap.send(b"t APPEND INBOX " + b" ".join(
            literal(murder.noise(n, 20_000)) for n in range(20))
            + b" {100}\r\n")
        assert imap.readline().startswith(b"+")
        until(lambda: written_blocks(node) * BLOCK > 10 * 20_000)
        imap.send(b"x" * 100 + b"\r\n")
        assert imap.readline().startswith(b"t OK")
        assert len(mail_of(node, "john")) == 21


@test
def messages_of_all_sizes_mix_and_a_refusal_stores_none():
    sizes = [0, 40_000, 0, 32_700, 300_000, 0, 65_400, 0] * 15
    texts = [message(n, size) for n, size in enumerate(sizes)]
    with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
        nodes.user("john")
        imap = nodes[1].imap("john")
        for _ in range(3):  # more than a node lets run ahead
            refused = exchange(imap, b"APPEND INBOX " + b" ".join(
                map(literal, [*map(message, range(90)), b""])))
            assert refused[-1].startswith(b"t NO"), refused
        append_raw(imap, *texts)
        for node in nodes:
            assert mail_of(node, "john") == texts
            node.verify()


@test
def large_messages_travel_compressed():
    texts = [attachment(1, 3_000_000), message(2, 3_000_000)]
    size = sum(map(len, texts))
    with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
        nodes.user("john")
        nodes[2].stop()  # so the upload waits for node 1
        imap = nodes[0].imap("john")
        for text in texts:
            ok(imap.append("INBOX", None, None, text))
        received = bytes_read(nodes[1], nodes)
        assert size * 0.4 < sum(received.values()) < size * 0.7, received
        nodes[2].start()
        for node in nodes:
            assert mail_of(node, "john") == texts
            node.verify()
        fetched = bytes_read(nodes[2], nodes)
        assert size * 0.4 < sum(fetched.values()) < size * 0.7, fetched


def cpu_of(node, name):
    """Of each thread with that name, in ns."""
    return [int((task / "schedstat").read_text().split()[0])
            for task in sorted(Path(f"/proc/{node.process.pid}/task").iterdir())
            if (task / "comm").read_text().strip() == name]


@test
def a_large_machine_gives_each_bulk_link_its_own_thread():
    texts = [murder.noise(number, 4_000_000) for number in range(5)]
    with murder.Node(settings="threads.sessions = 3;") as small:
        assert not cpu_of(small, "socket")
    with cluster.Cluster(3, "mail_groups = 1; threads.sessions = 4;") as nodes:
        nodes.user("john")
        with nodes[0].imap("john") as imap:
            for text in texts:
                ok(imap.append("INBOX", None, None, text))
        for node in nodes:
            assert mail_of(node, "john") == texts
        first, second = sorted(cpu_of(nodes[0], "socket"))
        assert first > second / 10, (first, second)


if __name__ == "__main__":
    test.run()
