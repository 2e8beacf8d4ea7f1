#!/usr/bin/env python3
"""murderctl migrate late stores each message once, in the right folder."""

import concurrent.futures
import threading

import account
import cluster
import murder
import odd_server
from migrations import pulling
from migrations.pulling import migrate
from murder import message, ok
from polling import until

test = murder.Tests()


def fetch(node, *words, status=0):
    found, answer = node.try_ctl("migrate", "late", *(words or ["jane"]))
    assert found == status, answer
    entry, = answer["migrations"]
    return entry


def texts(client, name):
    return [one.text for one in account.folder(client, name).messages.values()]


def errors(node, user="jane"):
    entry, = node.try_ctl("migrate", "verify", user)[1]["migrations"]
    assert "text" not in entry, entry
    return [one for one in entry["findings"] if one["loss"]]


@test
def late_mail_arrives_once_with_flags_and_dates():
    with pulling.site() as (old, node):
        old.folder(b"INBOX").add(message(1))
        assert "not migrated yet" in fetch(node, status=1)["text"]
        migrate(node)
        jane = node.imap("jane")
        ok(jane.append("INBOX", None, None, message(2)))
        old.folder(b"INBOX").add(message(3), flags=b"\\Seen \\Deleted work")
        old.folder(b"INBOX").add(message(3), uid=9)
        old.folder(b"New").add(message(4, 3000000))
        old.subscribed.append(b"New")
        for words in (("migrate", "user", "jane"), ("backend", "remove", "old"),
                      ("migrate", "verify", "jane")):
            done = node.run_ctl(*words)
            assert done.returncode == 1 and "migrate late" in done.stderr, done

        assert fetch(node, "--all")["messages"] == 3
        date = account.parse_date(odd_server.DATE)
        assert list(account.folder(jane, "INBOX").messages.values())[2:] == [
            account.Message({"\\Seen", "\\Deleted", "work"}, date, message(3)),
            account.Message(set(), date, message(3))]
        assert texts(jane, "New") == [message(4, 3000000)]
        ok(jane.select("INBOX"))
        ok(jane.expunge())
        sent = old.sent
        assert "no late mail" in node.ctl_text("migrate", "late", "jane")
        assert old.sent == sent and len(texts(jane, "INBOX")) == 3
        node.ctl("migrate", "verify", "jane")
        assert "no user" in fetch(node, "nobody", status=1)["text"]
        node.ctl("backend", "remove", "old")


@test
def status_reports_late_mail():
    def problems():
        return [one["problem"] for one in node.try_ctl("status")[1]["troubles"]
                if one["kind"] == "late_mail"]

    if not murder.has_faults():
        return
    with pulling.site() as (old, node):
        migrate(node)
        node.stop()
        node.start({"MURDER_TUNE": "late_round_ms=200"})
        old.folder(b"Lists").add(message(1))
        until(problems, "status reports no late mail")
        assert "jane" in problems()[0]
        fetch(node)
        until(lambda: not problems(), "status still reports late mail")


@test
def status_reports_that_the_searches_fail():
    def kinds():
        return [one["kind"] for one in node.try_ctl("status")[1]["troubles"]]

    if not murder.has_faults():
        return
    with pulling.site() as (old, node):
        migrate(node)
        node.stop()
        node.start({"MURDER_TUNE": "late_round_ms=200"})
        for command in b"AUTHENTICATE", b"LIST":
            old.refusal = lambda words, refused=command: (
                b"NO refused" if words[0] == refused else None)
            until(lambda: "late_mail_unchecked" in kinds(), "status is well")
            old.refusal = lambda words: None
            until(lambda: not kinds(), "the trouble stays")


@test
def late_mail_follows_folders_and_users():
    with pulling.site() as (old, node):
        for name in (b"Lists", b"Gone", b"Binned", b"Trash"):
            old.folder(name).add(message(1))
        old.folder(b"Trash").attributes = b"\\Trash"
        migrate(node)
        jane = node.imap("jane")
        ok(jane.rename("Lists", "Kept"))
        ok(jane.create("Lists"))
        ok(jane.delete("Gone"))
        ok(jane.rename("Binned", "Trash/Binned"))
        ok(jane.setacl("INBOX", "anyone", "lr"))
        for name in (b"Lists", b"Lists/Sub", b"Gone", b"Binned", b"New"):
            old.folder(name).add(message(2))
        fetch(node)
        ok(jane.rename("New", "Newer"))
        old.folder(b"New").add(message(3))
        jane.logout()

        node.ctl("user", "rename", "jane", "joan")
        node.user("jane")
        assert fetch(node, "joan")["messages"] == 1
        node.ctl("user", "passwd", "joan", stdin=murder.PASSWORD % "joan")
        joan = node.imap("joan")
        assert {name: texts(joan, name) for name in (
            "Kept", "Kept/Sub", "Lists", "Gone", "Binned", "Newer")} == {
                "Kept": [message(1), message(2)], "Kept/Sub": [message(2)],
                "Lists": [], "Gone": [message(2)], "Binned": [message(2)],
                "Newer": [message(2), message(3)]}
        assert "anyone" not in str(account.acl(joan, "Gone"))
        assert not errors(node, "joan")
        assert not texts(node.imap("jane"), "INBOX")


@test
def a_changed_old_copy_doubles_nothing():
    with pulling.site() as (old, node):
        old.folder(b"INBOX").add(message(1))
        old.folder(b"Reset").add(message(2))
        old.folder(b"Before").add(message(3))
        migrate(node)
        old.folder(b"Reset").add(message(4)).uidvalidity = 7
        old.folders[b"After"] = old.folders.pop(b"Before").add(message(4))
        assert fetch(node)["messages"] == 2
        jane = node.imap("jane")
        assert texts(jane, "Reset") == [message(2), message(4)]
        assert texts(jane, "After") == [message(4)]

        old.folders[b"INBOX"] = odd_server.Folder(8).add(message(5))
        assert "another person" in fetch(node, status=1)["text"]
        assert texts(jane, "INBOX") == [message(1)]
        assert fetch(node, "jane", "--merge")["messages"] == 1
        assert not fetch(node, "jane", "--merge")["messages"]


@test
def a_damaged_message_holds_up_no_other():
    with pulling.site('message_max = "100K";') as (old, node):
        migrate(node)
        inbox = old.folder(b"INBOX")
        for number, fault in enumerate(("hang up", None, "no", "omit", "nil",
                                        "cut once", None), 1):
            inbox.add(message(number), fault=fault)
        inbox.add(message(8, 200000)).add(b"", size=0)
        entry = fetch(node, status=1)
        assert {text for _, text in pulling.findings(entry, True)} == {
            "UID %d" % uid for uid in (1, 3, 4, 5, 6, 8)}, entry
        assert node.try_ctl("backend", "remove", "old")[0] == 1
        for one in inbox.messages.values():
            one.fault = None
        inbox.expunge(8)
        assert fetch(node)["messages"] == 5
        assert sorted(texts(node.imap("jane"), "INBOX")) == sorted(
            map(message, range(1, 8)))
        node.ctl("backend", "remove", "old")


@test
def a_crash_doubles_nothing():
    if not murder.has_faults():
        return
    with pulling.site() as (old, node):
        migrate(node)
        for number in range(3):
            old.folder(b"INBOX").add(message(number))
        node.stop()
        node.start({"MURDER_CRASH_AT": "late_stored:2"})
        fetch(node, status=3)
        assert node.process.wait(murder.START_S) == 86
        node.start()
        jane = node.imap("jane")
        ok(jane.create("Read"))
        ok(jane.select("INBOX"))
        ok(jane.uid("MOVE", "1:*", "Read"))
        assert fetch(node)["messages"] == 1
        assert texts(jane, "INBOX") == [message(2)]


@test
def two_nodes_fetch_at_once():
    with odd_server.Server() as old, cluster.Cluster(3) as nodes:
        frontend = nodes.add_frontend()
        old.register(nodes[0])
        frontend.ctl("user", "set", "jane", "--backend", "old")
        frontend.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        migrate(frontend)
        mail = [message(number, 30000 * (number % 2)) for number in range(30)]
        for text in mail:
            old.folder(b"Lists").add(text)
        both = threading.Barrier(2, timeout=murder.START_S)
        old.hook = lambda command, _: command == b"EXAMINE" and both.wait()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            entries = list(pool.map(fetch, (nodes[0], frontend)))
        assert sum(entry["messages"] for entry in entries) == len(mail)
        assert texts(frontend.imap("jane"), "Lists") == mail


test.run()
