#!/usr/bin/env python3
"""Events and quotas when receivers fail, nodes crash and settings change."""

import email.policy
import socket
import tempfile
from pathlib import Path

import murder
import perimeter
from event_endpoint import POISON, Endpoint, await_queues, await_sent, queues
from mta_client import Policy
from murder import message, ok
from polling import until
from quota_words import FOLDERS, deliver, fill, talk, usage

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
        assert (row["queued"], row["dropped"]) == (1000, 24), row
        node.ctl("events", "drop", "rspamd")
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
def a_warning_is_stored_once_across_a_crash_and_above_the_limit():
    if not murder.has_faults():
        return
    with tempfile.NamedTemporaryFile("w") as text, murder.Node(
            settings=f"""quota = {{ warn_at = 100; warning_file = "{text.name}";
            warning_from = "Help <help@example.org>"; }};""",
            env={"MURDER_CRASH_AT": "events_sent:1"}) as node:
        text.write("Zu ${percent}% gefüllt\n\nGrüße an ${user}: ${limit}\n")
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


@test
def all_of_it_waits_for_the_feature_level():
    if not murder.has_faults():
        return
    endpoint = Endpoint()
    with murder.Node(settings=f'{FOLDERS} rspamd.url = "{endpoint.url}";',
                     env={"MURDER_TUNE": "feature_level=15"}) as node:
        node.user("jane")
        imap = node.imap("jane")
        fill(imap, "INBOX", [1])
        talk(imap, "SELECT INBOX")
        talk(imap, "MOVE 1 Junk")
        for words in "events list", "quota domain", "quota shared news 1G":
            status, answer = node.try_ctl(*words.split())
            assert status == 1 and "older release" in answer["text"], answer
        await_problem(node, "until the upgrade")
        node.stop()
        node.start(env={"MURDER_TUNE": ""})
        await_queues(node, rspamd=4)
        await_sent(node)
        assert not endpoint.learned


test.run()
