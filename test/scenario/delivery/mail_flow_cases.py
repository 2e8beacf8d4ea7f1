#!/usr/bin/env python3
"""Events and quotas when receivers fail, nodes crash and settings change."""

import email.policy
import json
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import cluster
import murder
import perimeter
from event_endpoint import POISON, Endpoint, await_queues, await_sent, queues
from mta_client import Policy
from murder import message, ok
from oauth_server import make_certificate
from polling import until
from quota_words import FOLDERS, deliver, fill, talk, usage
from terminal import is_guarded

test = murder.Tests()


def await_problem(node, text):
    until(lambda: text in str(node.status()), text, interval=0.3)


@test
def a_full_queue_drops_reports_and_holds_up_nothing():
    endpoint = Endpoint()
    endpoint.status = 500
    line = "events.endpoints = %s;" % endpoint.entry("a", 'types = "mess*";')
    with murder.Node(settings=line + "events.queue_max = 20;") as node:
        await_queues(node, a=4)
        node.user("john")
        node.ctl("user", "move", "john", str(node.user("jane")))
        for number in range(5):
            assert deliver(node, ["jane"], number) == [250]
        assert deliver(node, ["john"], 1) == [250]
        row = queues(node)["a"]
        assert (row["queued"], row["dropped"]) == (3, 3), row
        node.await_log("event=events_dropped receiver=a")
        await_problem(node, "HTTP status 500; events for a were dropped")

        config = Path(node.config)
        config.write_text(config.read_text().replace(line, ""))
        node.ctl("reload")
        await_problem(node, "not in this node's settings")
        node.verify()
        is_guarded(node, "with 3 events", "events", "drop", "a")
        assert "3 events" in node.ctl_text("events", "drop", "a")
        assert deliver(node, ["john"], 2) == [250]
        assert queues(node) == {}
        assert node.try_ctl("events", "drop", "a")[0] == 1

        perimeter.configure(node, line + 'events.queue_lifetime = "1s";')
        node.ctl("reload")
        await_queues(node, a=4)
        deliver(node, ["john"], 3)
        node.await_log("not sent within events.queue_lifetime")
        assert queues(node)["a"]["dropped"] == 1


@test
def each_rspamd_gets_every_lesson_through_its_own_queue():
    servers = [Endpoint() for _ in range(3)]
    urls = [server.url for server in servers]
    servers[0].status = 503
    with murder.Node(settings=FOLDERS) as node:
        config = Path(node.config)
        plain = config.read_text()
        config.write_text(f'{plain}rspamd.url = "{urls[0]}";')
        node.ctl("reload")
        assert f'"{urls[0]}"' in (shown := node.ctl_text("config", "show"))
        assert f'[ "{urls[0]}' not in shown
        listed = f"rspamd.url = {json.dumps(urls)};"
        config.write_text(plain + listed + "events.endpoints = "
                          + servers[0].entry("rspamd-3") + ";")
        assert "rename the endpoint" in node.run_ctl("reload").stderr
        config.write_text(plain + listed)
        node.ctl("reload")
        await_queues(node, rspamd=4, rspamd_2=4, rspamd_3=4)
        node.user("jane")
        imap = node.imap("jane")
        fill(imap, "INBOX", [1, 2])
        talk(imap, "SELECT INBOX")
        talk(imap, "MOVE 1:* Junk")
        talk(imap, "SELECT Junk")
        talk(imap, "MOVE 1 INBOX")
        until(lambda: [row["queued"] for row in queues(node).values()],
              accept=[3, 0, 0].__eq__)
        node.stop()
        servers[0].status = 200
        node.start()
        await_sent(node)
        assert [lesson[0] for lesson in servers[0].learned] == [
            "/learnspam", "/learnspam", "/learnham"]
        assert servers[0].learned == servers[1].learned == servers[2].learned
        node.verify()


@test
def a_silent_receiver_delays_neither_others_nor_a_stop():
    endpoint = Endpoint()
    with socket.create_server(("127.0.0.1", 0)) as silent, murder.Node(
            settings=f"""{FOLDERS} events.timeout = "5m";
            rspamd.url = "http://127.0.0.1:{silent.getsockname()[1]}";
            events.endpoints = {endpoint.entry("a")};""") as node:
        await_queues(node, a=5, rspamd=4)
        node.user("jane")
        imap = node.imap("jane")
        fill(imap, "INBOX", [1])
        talk(imap, "SELECT INBOX")
        for _ in range(10):
            talk(imap, "COPY 1:* INBOX")
        talk(imap, "COPY 1:* Junk")
        with silent.accept()[0]:
            until(lambda: endpoint.found("a", type="message.junk"), "an event")
            node.stop()
        node.start()
        row = queues(node)["rspamd"]
        assert (row["queued"], row["dropped"]) == (1024, 0), row
        imap = node.imap("jane")
        talk(imap, "SELECT INBOX")
        for _ in range(4):
            talk(imap, "COPY 1:* INBOX")
        talk(imap, "COPY 1:* Junk")
        row = queues(node)["rspamd"]
        assert (row["queued"], row["dropped"]) == (10000, 7408), row
        with silent.accept()[0]:
            status, answer = node.try_ctl("events", "drop", "rspamd")
        assert status == 1 and "may still arrive" in answer["shortfall"], answer
        await_sent(node)
        node.verify()


@test
def training_survives_an_expunge_and_a_bad_message():
    endpoint = Endpoint()
    endpoint.status = 403
    with murder.Node(settings=f"""{FOLDERS} rspamd.url = "{endpoint.url}";
                     store = {{ keep_expunged = "0s"; }};""") as node:
        await_queues(node, rspamd=4)
        node.user("jane")
        imap = node.imap("jane")
        for _ in range(2):
            ok(imap.append("INBOX", None, None, message(1) + POISON))
        fill(imap, "INBOX", [2], 50000, r"(\Deleted)")
        for command in "SELECT INBOX", "MOVE 1:3 Junk", "SELECT Junk", "CLOSE":
            talk(imap, command)
        node.sweep()
        endpoint.status = 200
        await_sent(node)
        assert set(endpoint.learned) == {
            ("/learnspam", "jane", message(2, 50000))}
        assert queues(node)["rspamd"]["dropped"] == 2
        node.verify()


@test
def the_trainer_of_the_manual_feeds_another_filter():
    page = Path(murder.ROOT, "docs/events.md").read_text()
    script = page.split("```python")[1].split("```")[0]
    port = murder.free_port()
    with murder.Node() as node:
        folder = Path(node.folder)
        (folder / "password").write_text("a password\n")
        (folder / "sa-learn").write_text(f'#!/bin/sh\ncat >"{folder}/got$1"\n')
        (folder / "sa-learn").chmod(0o755)
        perimeter.configure(node, f"""rspamd.url = "http://127.0.0.1:{port}";
            rspamd.password_file = "{folder}/password";""")
        node.ctl("reload")
        await_queues(node, rspamd=4)
        with subprocess.Popen(
                [sys.executable, "-c", script, "127.0.0.1", str(port),
                 folder / "password"],
                env={"PATH": f"{folder}:/usr/bin:/bin"}) as trainer:
            try:
                node.user("jane")
                imap = node.imap("jane")
                fill(imap, "INBOX", [1])
                for command in ("CREATE Spam", "SELECT INBOX", "MOVE 1 Spam",
                                "SELECT Spam", "MOVE 1 INBOX"):
                    talk(imap, command)
                await_sent(node)
            finally:
                trainer.kill()
        for name in "got--spam", "got--ham":
            assert (folder / name).read_bytes() == murder.message(1)


@test
def a_warning_is_stored_once_across_a_crash_and_above_the_limit():
    if not murder.has_faults():
        return
    with tempfile.NamedTemporaryFile("w") as text, murder.Node(
            settings=f"""quota = {{ warn_at = 100; warning_file = "{text.name}";
            warning_from = "Help <help@example.org>"; }};""",
            env={"MURDER_CRASH_AT": "events_sent:1"}) as node:
        text.write("\ufeffZu ${percent}% gefüllt\n\n"
                   "Grüße an ${user}: ${limit}\n")
        text.flush()
        await_queues(node, quota_warnings=4)
        node.user("jane")
        node.ctl("user", "set", "jane", "--quota-messages", "1")
        deliver(node, ["jane"], 1)
        node.process.wait(60)
        del node.env["MURDER_CRASH_AT"]
        node.start()
        await_sent(node)
        assert usage(node, "jane")["messages"] == 2
        imap = node.imap("jane")
        ok(imap.select("INBOX"))
        mail = email.message_from_bytes(ok(imap.fetch("2", "BODY[]"))[0][1],
                                        policy=email.policy.default)
        assert mail["Subject"] == "Zu 100% gefüllt", mail
        assert mail["From"] == "Help <help@example.org>", mail
        assert mail.get_content().startswith("Grüße an jane: 1 "), mail


@test
def quotas_come_back_from_a_deletion_and_a_backup():
    name = "example.net!news"
    with tempfile.TemporaryDirectory() as backup:
        with murder.Node() as node:
            node.user("jane@example.net")
            deliver(node, ["jane@example.net"], 1, 2000)
            node.ctl("mailbox", "create", name)
            node.ctl("quota", "shared", name, "5K")
            node.ctl("quota", "domain", "example.net", "1K")
            node.ctl("mailbox", "delete", name)
            node.ctl("mailbox", "undelete", name)
            node.ctl("backup", backup)
        with murder.Node() as node:
            node.ctl("restore", backup)
            assert "5 KiB" in node.ctl_text("quota", "shared", name)
            assert "full" in node.ctl_text("quota", "domain")
            assert deliver(node, ["jane@example.net"], 2) == [452]


@test
def a_new_group_gets_its_queues_without_waiting_for_a_scan():
    if not murder.has_faults():
        return
    with murder.Node(settings=f"events.endpoints = {Endpoint().entry('a')};",
                     env={"MURDER_TUNE": "event_scan_ms=600000"}) as node:
        await_queues(node, a=5)


@test
def a_group_gets_no_user_before_its_queues():
    if not murder.has_faults():
        return
    endpoint = Endpoint()
    settings = f"mail_groups = 1; events.endpoints = {endpoint.entry('a')};"
    slow = {"MURDER_TUNE": "event_first_job_ms=3000"}
    users = []

    def add_user(node):
        users.append(f"u{len(users)}")
        group = node.user(users[-1])
        assert deliver(node, users[-1:], 1) == [250]
        return group

    with cluster.Cluster(1, settings, env=slow) as nodes:
        node, = nodes.living()
        add_user(node)
        nodes.join(nodes.new_node())
        until(lambda: add_user(node) > 1, "a new group", 120, interval=0.3)
        await_sent(node)
        for kind in "user.added", "message.delivered":
            found = {event["user"] for event in endpoint.found("a", type=kind)}
            assert found == set(users), (kind, set(users) - found)


@test
def https_needs_a_trusted_certificate_for_the_host():
    with tempfile.TemporaryDirectory() as folder:
        trusted = make_certificate(Path(folder, "trusted"))
        good = Endpoint(trusted)
        bad = Endpoint(make_certificate(Path(folder, "other")))
        misnamed = good.entry("c").replace("127.0.0.1", "localhost")
        with murder.Node(settings=f"""events.ca = "{trusted}"; events.endpoints
                = ({good.entry("a")}, {bad.entry("b")},
                   {misnamed});""") as node:
            node.user("jane")
            until(lambda: good.found("a", user="jane"), "an event")
            for name in "bc":
                perimeter.await_event(
                    node,
                    f"event=events_deferred receiver={name} .*certificate")
            assert not bad.events and not good.found("c")
            bad.tls.load_cert_chain(trusted)
            until(lambda: bad.found("b", user="jane"), "the deferred event")


@test
def the_policy_service_reveals_only_nearly_full_users_to_the_mta():
    port = murder.free_port()
    with murder.Node(settings=f"""listen.policy = "127.0.0.1:{port}";
                     mta.trusted_networks = [ "127.0.0.1" ];""") as node:
        node.user("jane@example.org")
        for quota, action in ("1G", "DUNNO"), ("1M", "452"):
            node.ctl("user", "set", "jane@example.org", "--quota", quota)
            answer = Policy(port).ask("jane@example.org", 2 ** 40)
            assert answer.startswith(action), answer
        assert Policy(port, "127.0.0.2").file.read() == b""


@test
def bad_settings_are_named():
    entry = Endpoint().entry
    with murder.Node() as node:
        config = Path(node.config)
        good = config.read_text()
        for key, value, words in (
                ("quota.warn_at", "[ 80, 101 ]", "percentages"),
                ("quota.policy_reply", '"OK"', "SMTP refusal"),
                ("rspamd.url", '"127.0.0.1:11334"', "controller"),
                ("events.endpoints", '"x"', "a list"),
                ("events.endpoints", '{ name = "a"; }', "needs a url"),
                ("events.endpoints", entry("rspamd"), "reserved"),
                ("events.endpoints", entry("a", 'types = "x";'), 'not "x"'),
                ("events.endpoints", entry("a", "typo = 1;"), "typo"),
                ("events.endpoints", f"({entry('a')}, {entry('a')})",
                 "endpoint 2 has the name")):
            config.write_text(f"{good}{key} = {value};\n")
            status, answer = node.try_ctl("reload")
            assert status and key in str(answer), answer
            assert words in str(answer), answer


test.run()
