#!/usr/bin/env python3
"""Batches of pipelined commands, and nodes that are far apart."""

import base64
import os
import re

import batches
import cluster
import murder
from delayed_links import DistantCluster
from imap_client import Imap, literal
from murder import message
from polling import pace, until

SETTINGS = 'mail_groups = 1; election_timeout = "1s";'

test = murder.Tests()


def statuses(client, commands):
    return [status.split()[0] for status, _ in client.pipeline(commands)]


def last_index(node, group):
    return next(row["last_index"] for row in node.status()["groups"]
                if row["group"] == group)


@test
def pipelined_commands_give_the_same_responses():
    with cluster.Cluster(1, SETTINGS) as nodes:
        frontend = nodes.add_frontend()
        nodes.user("jane")
        for seed in range(8):
            batches.compare(frontend if seed & 4 else nodes[0], "jane", seed)
        nodes[0].verify()


@test
def a_run_of_writes_shares_its_log_entries():
    with murder.Node() as node:
        group = node.user("jane")
        jane = batches.connect(node, "jane", "", False)
        for first, command in ((1, "STORE {} +FLAGS (\\Deleted)"),
                               (1, "UID COPY {} to"), (1, "UID EXPUNGE {}"),
                               (21, "UID MOVE {} to")):
            before = last_index(node, group)
            assert statuses(jane, [command.format(first + n)
                                   for n in range(20)]) == ["OK"] * 20
            assert last_index(node, group) - before < 5, command
        assert (jane.count("from"), jane.count("to")) == (0, 40)


@test
def pipelined_appends_keep_their_own_messages_and_results():
    with cluster.Cluster(3, SETTINGS) as nodes:
        frontend = nodes.add_frontend()
        group = nodes[0].user("jane")
        leader = until(lambda: nodes.leader(group))
        texts = [message(n // 2) for n in range(100)]
        for node in (leader, frontend):
            jane = Imap(node.imap_port, "jane")
            jane.ok(f"CREATE {node.name}")
            jane.ok(f"SELECT {node.name}")
            before = last_index(leader, group)
            answers = jane.pipeline([
                f"APPEND {node.name} (k{n}) ".encode()
                + literal(text.replace(b"\r", b"") if n % 3 else text)
                for n, text in enumerate(texts)])
            assert last_index(leader, group) - before < 20
            for n, (status, _) in enumerate(answers):
                assert re.match(rf"OK \[APPENDUID \d+ {n + 1}\]", status)
                assert f"(k{n})" in jane.text(f"FETCH {n + 1} FLAGS")
                assert jane.body(n + 1) == texts[n]
        leader.ctl("user", "set", "jane", "--quota-messages", "203")
        assert statuses(jane, [b"APPEND INBOX " + literal(text) for text
                               in texts[:5]]) == ["OK"] * 3 + ["NO"] * 2
        assert jane.count("INBOX") == 3


@test
def with_condstore_each_pipelined_append_has_its_own_modseq():
    with murder.Node() as node:
        node.user("jane")
        jane = Imap(node.imap_port, "jane")
        jane.ok("SELECT INBOX (CONDSTORE)")
        jane.pipeline([b"APPEND INBOX " + literal(message(0))] * 4)
        rows = jane.text("FETCH 1:* MODSEQ")
        assert len(set(re.findall(r"MODSEQ \((\d+)", rows))) == 4, rows


@test
def a_refusal_affects_only_its_own_command():
    with murder.Node() as node:
        node.user("jane")
        node.user("john")
        jane = batches.connect(node, "jane", "", False)
        many = [" ".join(f"{stem}{n}" for n in range(100)) for stem in "ab"]
        assert statuses(jane, [
            f"STORE 2 FLAGS ({many[0]})", f"STORE 2 +FLAGS (\\Seen {many[1]})",
            "STORE 3 FLAGS (\\Seen)", "STORE 99 FLAGS (\\Seen)",
            "STORE 4 FLAGS (\\Seen)"]) == ["OK", "NO", "OK", "BAD", "OK"]
        assert jane.ok("SEARCH SEEN") == ["* SEARCH 3 4"]

        node.ctl("user", "set", "jane", "--quota-messages", "42")
        assert statuses(jane, [f"UID COPY {uids} to" for uids in (
            "1", "2:3", "4", "5")]) == ["OK", "NO", "OK", "NO"]
        assert jane.count("to") == 2

        jane.ok("SETACL from john lrs")
        john = Imap(node.imap_port, "john", mailbox='"Other Users/jane/from"')
        assert statuses(john, [
            "STORE 5 +FLAGS (\\Seen)", "STORE 6 +FLAGS (\\Deleted)",
            "STORE 7 +FLAGS (\\Seen \\Deleted)"]) == ["OK", "NO", "OK"]
        assert john.ok("SEARCH OR SEEN DELETED") == ["* SEARCH 5 7"]
        assert john.ok("SEARCH DELETED") == ["* SEARCH"]


@test
def a_batch_hides_no_change_of_another_session():
    with murder.Node() as node:
        node.user("jane")
        jane = batches.connect(node, "jane", "", False)
        other = Imap(node.imap_port, "jane", mailbox="from")
        other.ok("STORE 2 +FLAGS (\\Flagged)")
        other.append("from", message(0))
        answers = jane.pipeline([f"UID STORE {uids} +FLAGS.SILENT (\\Seen)"
                                 for uids in ("1", "2", "40:41")])
        assert re.search(r"UID 2 FLAGS [^)]*Flagged", str(answers)), answers
        assert jane.ok("SEARCH SEEN") == ["* SEARCH 1 2 40 41"]


@test
def stores_keep_their_order_across_a_change_of_leader():
    with DistantCluster(3, SETTINGS) as nodes:
        frontend = nodes.add_frontend()
        group = nodes[0].user("jane")
        jane = batches.connect(frontend, "jane", "", True)
        leader = until(lambda: nodes.leader(group))
        nodes.rtt = lambda a, b: 0.1
        before = last_index(leader, group)
        commands = [f"UID STORE {n % 40 + 1} FLAGS (k{n // 40})"
                    for n in range(120)]
        jane.send("".join(f"a {command}\r\n" for command in commands))
        until(lambda: last_index(leader, group) > before, interval=0.005)
        leader.kill()
        nodes.rtt = lambda a, b: 0
        modseqs = []
        for n in range(len(commands)):
            if jane.finish().startswith("NO [UNAVAILABLE]"):
                continue  # a slow election; the MODSEQs show that it is true
            row = re.search(rf"UID {n % 40 + 1} FLAGS \(k{n // 40}\) "
                            r"MODSEQ \((\d+)", jane.untagged[-1])
            assert row, (n, jane.status, jane.untagged)
            modseqs.append(int(row[1]))
        assert modseqs == list(range(modseqs[0], modseqs[-1] + 1)), modseqs


@test
def a_read_index_serves_no_command_that_is_sent_later():
    with DistantCluster(3, SETTINGS) as nodes:
        group = nodes[0].user("jane")
        leaders = [until(lambda g=g: nodes.leader(g)) for g in (group, 0)]
        far = next(node for node in nodes if node not in leaders)
        writer = Imap(leaders[0].imap_port, "jane")
        reader = Imap(far.imap_port, "jane")
        nodes.rtt = lambda a, b: 0.2 * (far in (a, b))
        for count in range(1, 4):
            reader.send("a STATUS INBOX (MESSAGES)\r\nb STATUS INBOX (MESS")
            reader.finish("a")
            writer.append("INBOX", message(count))
            reader.send("AGES)\r\n")
            reader.finish("b")
            assert f"MESSAGES {count}" in reader.untagged[0], reader.untagged


@test
def a_frontend_reads_from_the_nearest_replica():
    tune = {"MURDER_TUNE": "nearer_check_ms=0"}
    with DistantCluster(3, SETTINGS, env=tune) as nodes:
        frontend = nodes.add_frontend()
        nodes.user("jane")
        jane = Imap(frontend.imap_port, "jane", mailbox="INBOX")
        text = message(0, 200000)
        jane.append("INBOX", text)

        def source():
            nodes.sent.clear()
            assert jane.body(1) == text
            return max(nodes[:3], key=lambda node: nodes.sent[node, frontend])

        first = source()
        near = next(node for node in nodes if node is not first)
        nodes.rtt = lambda *pair: 0.1 * (frontend in pair and near not in pair)
        until(lambda: source() is near, interval=0.5)
        near.kill()
        assert source() is not near


@test
def large_messages_cross_a_long_link_whole():
    with DistantCluster(1, SETTINGS) as nodes:
        frontend = nodes.add_frontend()
        nodes.user("jane")
        data = os.urandom(4_000_000)
        text = (b"Content-Transfer-Encoding: base64\r\n\r\n"
                + base64.encodebytes(data).replace(b"\n", b"\r\n"))
        local = Imap(nodes[0].imap_port, "jane", mailbox="INBOX")
        local.ok(b"APPEND INBOX " + b" ".join(
            literal(message(number, 500)) for number in range(70)))
        for _ in range(4):
            local.ok("COPY 1:* INBOX")
        nodes.rtt = lambda a, b: 0.05
        remote = Imap(frontend.imap_port, "jane", mailbox="INBOX")
        remote.append("INBOX", text)
        local.ok("NOOP")
        assert remote.body(70 * 16 + 1) == text
        for command in ("FETCH 1:* (BODY.PEEK[HEADER] BODY.PEEK[])",
                        "FETCH * (BINARY.SIZE[1] BINARY.PEEK[1]<9.2000000>)"):
            assert remote.ok(command) == local.ok(command), command


@test
def a_backend_answers_within_its_own_memory_budget():
    small = SETTINGS + 'limits = { memory = "8M"; };'
    with DistantCluster(1, small) as nodes:
        nodes.settings = SETTINGS
        backend, frontend = nodes[0], nodes.add_frontend()
        nodes.user("jane")
        text = message(0, 3_000_000)
        Imap(backend.imap_port, "jane").append("INBOX", text)
        jane = Imap(frontend.imap_port, "jane", mailbox="INBOX")

        def first_answer():
            """Its bytes: the second request is held up until they are known."""
            sizes = []

            def rtt(source, _):
                if (source is frontend and not sizes
                        and nodes.sent[backend, frontend] > 100_000):
                    pace(0.5)
                    sizes.append(nodes.sent[backend, frontend])
                return 0.1

            nodes.sent.clear()
            nodes.rtt = rtt
            assert jane.body(1) == text
            return until(lambda: sizes)[0]

        def is_wide():
            size = first_answer()
            assert size < 1_000_000, size
            return size > 500_000

        until(is_wide)
        idle, jane = jane, Imap(frontend.imap_port, "jane", mailbox="INBOX")
        until(is_wide)  # so the idle session has returned its share
        idle.close()


test.run()
