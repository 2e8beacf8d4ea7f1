#!/usr/bin/env python3
"""murderctl migrate user, from a server that misbehaves (odd_server.py)."""

import contextlib
import os
import subprocess
import tempfile
import threading
from pathlib import Path

import account
import murder
import odd_server
from cluster import Cluster
from murder import message, ok
from polling import until
from terminal import confirm

test = murder.Tests()
TUNE = {"MURDER_TUNE": "migrate_pause_ms=10"}


@contextlib.contextmanager
def site(settings="", **options):
    with odd_server.Server(**options) as old, \
            murder.Node(env=TUNE, settings=settings) as node:
        old.register(node)
        node.ctl("user", "set", "jane", "--backend", "old")
        node.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        yield old, node
        node.verify()


def migrate(node, *options, status=0):
    found, answer = node.try_ctl("migrate", "user", "jane", *options)
    assert found == status, answer
    entry, = answer["migrations"]
    return entry


def findings(entry, loss):
    return {(one["folder"], one["text"].split(": ")[0])
            for one in entry["findings"] if one["loss"] == loss}


def expected(folder):
    return account.Folder(folder.uidvalidity, folder.uidnext, {
        uid: account.Message(set(one.flags.decode().split()),
                             account.parse_date(one.date), one.text)
        for uid, one in folder.messages.items()})


def check(old, node):
    assert account.folders(node.imap("jane")) == {
        name.decode(): expected(folder) for name, folder in old.folders.items()}


def on_pass(old, actions):
    """Runs actions[n] before the n-th pass from now."""
    passes = []

    def hook(command, arguments):
        if command == b"LIST" and arguments[1] == b"INBOX":
            passes.append(None)
            actions.get(len(passes), lambda: None)()
    old.hook = hook


def states(node):
    return [one["state"] for one in node.ctl("migrate", "list")["migrations"]]


def changes_between_passes(extensions):
    with site(extensions=extensions) as (old, node):
        inbox = old.folder(b"INBOX")
        for number in range(1, 1201):
            inbox.add(message(number), uid=number * 3, flags=b"\\Seen $Junk")
        for name in (b"Gone", b"Renamed", b"Reset", b"Restored"):
            old.folder(name).add(message(1)).add(message(2))

        def first_changes():
            inbox.store(6, b"\\Flagged work")
            inbox.expunge(9)
            inbox.expunge(3600)
            del old.folders[b"Gone"]
            old.folders[b"New name"] = old.folders.pop(b"Renamed")
            old.folders[b"Reset"] = odd_server.Folder(7).add(message(3))
            old.folders[b"Restored"] = odd_server.Folder(
                old.folders[b"Restored"].uidvalidity).add(message(9))

        def last_changes():
            assert states(node) == ["held"]
            inbox.add(message(5000)).store(3003, b"")
            inbox.expunge(3)
            old.folder(b"Late", 55).add(message(4), uid=4000000000)

        on_pass(old, {2: first_changes, 3: last_changes})
        entry = migrate(node)
        assert b"Late" in old.folders and not entry["findings"], entry
        assert old.sent < 1220
        check(old, node)


@test
def follows_changes_with_plain_imap():
    changes_between_passes(b"")


@test
def follows_changes_with_condstore():
    changes_between_passes(b"CONDSTORE")


@test
def notices_folders_with_one_uidvalidity_that_swap_names():
    with site(extensions=b"CONDSTORE") as (old, node):
        one = old.folder(b"a", 5).add(message(1)).add(message(22))
        two = old.folder(b"b", 5).add(message(33)).add(message(4))
        on_pass(old, {2: lambda: old.folders.update({b"a": two, b"b": one})})
        migrate(node)
        assert old.folders[b"a"] is two
        check(old, node)


def replace_a_twin(between_runs, recreate):
    """The two agree in everything but their bytes."""
    with site(extensions=b"CONDSTORE") as (old, node):
        old.folder(b"a", 5).add(message(1))
        old.folder(b"b", 5).add(message(2))

        def replace():
            old.folders[b"a"] = old.folders.pop(b"b")
            if recreate:
                old.folder(b"b", 6)

        if between_runs:
            old.folder(b"Locked").readable = False
            migrate(node, status=1)
            del old.folders[b"Locked"]
            replace()
        else:
            on_pass(old, {2: replace})
        migrate(node)
        assert old.folders[b"a"].messages[1].text == message(2)
        check(old, node)


@test
def notices_a_folder_that_replaces_one_with_the_same_uidvalidity():
    replace_a_twin(between_runs=False, recreate=False)
    replace_a_twin(between_runs=False, recreate=True)
    replace_a_twin(between_runs=True, recreate=False)


@test
def refuses_a_cyrus_backend_of_another_master():
    with tempfile.NamedTemporaryFile("w") as password:
        print("secret", file=password, flush=True)
        with site('master = { address = "127.0.0.1:%d"; user = "murder"; '
                  'password_file = "%s"; };'
                  % (murder.free_port(), password.name),
                  extensions=b"MUPDATE=mupdate://other/") as (_, node):
            assert "must be its master" in migrate(node, status=1)["text"]


@test
def maps_names_and_rights():
    with site(extensions=b"LITERAL+ ACL RIGHTS=kxte", prefix=b"INBOX.",
              separator=b".") as (old, node):
        names = {b"a.b": "a/b", b"x/y": None, b"x_y": "x_y", b"R&D": "R&-D",
                 b"&AOQ-": "&AOQ-", b"a&Awg-": None, b"caf\xe9": "caf_",
                 b"line\r\nend": "line__end", b"50% *!": "50% *!",
                 b"l" * 600: None, b"e..f": "e/_/f", b"INBOX": "INBOX_",
                 b"Inbox.Sent": "Inbox_/Sent", b"INBOX.Sent": "INBOX/Sent"}
        for number, name in enumerate(names):
            old.folder(b"INBOX." + name).add(message(number))
        old.folder(b"INBOX.a").attributes = b"\\Noselect"
        old.folder(b"INBOX.Empty").attributes = b"\\Sent"
        old.folder(b"INBOX.x_y").attributes = b"\\Sent"
        old.folder(b"INBOX.a.b").acl = (b"jane lrkc9 authenticated l $staff lr "
                                        b"-john r")
        old.subscribed = [b"INBOX.a.b", b"INBOX.x/y", b"INBOX.missing"]
        entry = migrate(node)
        assert len([one for one in entry["findings"]
                    if one["text"].startswith("renamed")]) == 9, entry
        client = node.imap("jane")
        found = account.folders(client)
        where = {folder.messages[1].text: name
                 for name, folder in found.items() if folder.messages}
        assert len(found) == len(names) + 2
        for number, name in enumerate(names.values()):
            assert name in (None, where[message(number)]), (name, where)
            assert message(number) in where
        assert set(account.listed(ok(client.lsub()))) == {
            "a/b", where[message(1)], "missing"}
        assert [name for name, attributes in account.listed(
            ok(client.list())).items() if "\\Sent" in attributes] == ["x_y"]
        assert account.acl(client, "a/b") == {
            "jane": set("lrk"), "anyone": {"l"}, "group:staff": set("lr"),
            "-john": {"r"}}


@test
def reports_each_loss_and_switches_only_if_it_is_accepted():
    with site('message_max = "64K";', extensions=b"ACL") as (old, node):
        inbox = old.folder(b"INBOX")
        faults = (None, "omit", "nil", None, "no", None, "hang up", "cut once")
        for number, fault in enumerate(faults, 1):
            inbox.add(message(number), fault=fault)
        inbox.add(message(9, 70000)).add(message(10, 70000), size=10)
        inbox.add(message(11), size=5).add(b"").add(message(13), date=b"never")
        inbox.add(message(14), flags=b"good " + b"k" * 101)
        inbox.add(b"bare\nline ends and a \0")
        old.folder(b"Locked").readable = False
        old.folder(b"Short").add(message(1)).unlisted = 1
        old.folder(b"Denied").acl = b"anyone lr -$students lr"

        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1 and "\x1b" not in done.stderr, done
        assert "user.jane: error: UID 2:3,5,7: the old server" in done.stderr
        assert "--accept-loss" in done.stderr and states(node) == ["copying"]

        entry = migrate(node, "--accept-loss")
        assert {text for folder, text in findings(entry, True)
                if folder == "user.jane"} == {"UID 2:3,5,7", "UID 9:10",
                                              "UID 14"}, entry
        assert {folder for folder, _ in findings(entry, True)} == {
            "user.jane", "user.jane.Locked", "user.jane.Short",
            "user.jane.Denied"}, entry
        assert {("user.jane", "UID %d" % uid) for uid in (11, 12, 13)} <= \
            findings(entry, False), entry
        found = account.folders(node.imap("jane"))
        assert set(found) == {"INBOX", "Short", "Denied"}
        messages = found["INBOX"].messages
        assert set(messages) == {1, 4, 6, 8, 11, 13, 14, 15}
        assert messages[14].flags == {"good"} and found["INBOX"].uidnext == 16
        for uid in (8, 11):
            assert messages[uid].text == message(uid)
        assert len(messages[15].text) == len(inbox.messages[15].text)


@test
def resumes_after_a_crash_at_each_step():
    if not murder.has_faults():
        return
    with site(extensions=b"CONDSTORE") as (old, node):
        inbox = old.folder(b"INBOX")
        for number in range(1, 1001):
            inbox.add(message(number))
        old.folder(b"Dropped").add(message(1))
        for uid, point in enumerate(("message:900", "pass:1", "held:1",
                                     "switch:1", "switched:1"), 1):
            inbox.store(uid, b"\\Answered")
            inbox.expunge(500 + uid)
            node.stop()
            node.start({"MURDER_CRASH_AT": "migrate_" + point})
            assert migrate(node, status=3)["outcome"] == "unknown"
            assert node.process.wait(murder.START_S) == 86
            node.start()
            old.folders.pop(b"Dropped", None)
        assert migrate(node)["outcome"] == "local"
        assert old.sent <= 2001
        check(old, node)


@test
def does_not_switch_while_others_write_to_the_old_server():
    with site() as (old, node):
        on_pass(old, {number: lambda: old.folder(b"INBOX").add(message(1))
                      for number in range(100)})
        assert "reach it directly" in migrate(node, status=1)["text"]
        assert states(node) == ["copying"]
        on_pass(old, {})
        assert migrate(node)["copied"] == 0
        check(old, node)


@contextlib.contextmanager
def stuck_in_hold(old, node):
    """A murderctl whose held pass waits until the block ends."""
    stuck, free = threading.Event(), threading.Event()
    on_pass(old, {2: lambda: (stuck.set(), free.wait())})
    with subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--data", node.data,
             "migrate", "user", "jane"], stderr=subprocess.PIPE,
            text=True) as process:
        try:
            assert stuck.wait(murder.START_S)
            yield process, free
        finally:
            free.set()


@test
def can_be_interrupted_stopped_and_aborted():
    with site() as (old, node):
        old.folder(b"INBOX").add(message(1))
        with stuck_in_hold(old, node) as (process, _):
            process.terminate()
            node.await_log("result=CANCELLED")
            assert states(node) == ["copying"]
        with stuck_in_hold(old, node) as (process, _):
            node.stop()
            assert process.wait() == 1
            assert "murderd is stopping" in process.stderr.read()
        node.start()
        with stuck_in_hold(old, node) as (process, free):
            confirm(node, "partial copy", "migrate", "abort", "JANE")
            free.set()
            assert process.wait() == 1 and "aborted" in process.stderr.read()
        assert states(node) == []
        assert node.try_ctl("migrate", "abort", "jane")[0] == 1
        assert migrate(node)["copied"] == 1
        check(old, node)


@test
def chooses_users_and_refuses_what_cannot_work():
    with site() as (old, node):
        old.folder(b"INBOX").add(message(1))

        def refused(*words, status=1):
            done = node.run_ctl("migrate", *words)
            assert done.returncode == status, done
            return done.stderr

        assert "either names or --all" in refused("user", status=2)
        assert "either" in refused("user", "--all", "jane", status=2)
        assert "1 to 32" in refused("user", "jane", "--jobs", "0", status=2)
        assert "--from" in refused("user", "john")
        assert "no backend" in refused("user", "--all", "--from", "new")
        assert "contains '/'" in refused("user", "a/b", "--from", "old")
        assert "internal name" in refused("shared", "a.b", "--from", "old")
        assert "no such shared" in refused("shared", "a", "--from", "old")
        node.ctl("migrate", "abort", "a")
        assert "no password" in refused("user", "john", "--from", "old", "-n")
        text = node.ctl_text("migrate", "user", "--all", "--dry-run")
        assert text.startswith("jane: would migrate 1 message ("), text
        assert old.sent == 0 and states(node) == []

        text = node.ctl_text("migrate", "user", "-", "--from", "old",
                             "--no-password", "--accept-unchecked",
                             stdin="\ufeffJohn\r\n\n jim\njohn")
        assert text.endswith("2 of 2 are in this cluster\n"), text
        entry, = node.ctl("migrate", "user", "--all",
                          "--accept-unchecked")["migrations"]
        assert (entry["name"], entry["outcome"]) == ("jane", "switched")
        assert "nothing to" in node.ctl_text("migrate", "user", "--all")
        check(old, node)


@test
def a_user_can_go_back_and_migrate_again():
    with site() as (old, node):
        inbox = old.folder(b"INBOX").add(message(1))

        def start_again():
            node.ctl("user", "remove", "jane")
            node.user("jane")

        migrate(node)
        node.ctl("user", "set", "jane", "--backend", "old", "--yes")
        assert "user remove" in migrate(node, status=1)["text"]
        start_again()
        migrate(node, "--reuse-uidvalidity")
        check(old, node)
        start_again()
        assert "new UIDVALIDITY" in migrate(node)["findings"][0]["text"]
        found = account.folder(node.imap("jane"), "INBOX")
        assert found.uidvalidity != inbox.uidvalidity
        assert found.messages == expected(inbox).messages
        assert migrate(node, "--from", "old")["outcome"] == "local"


@test
def every_node_refuses_to_leave_scripts_and_uidls_behind():
    both = "old --sieve HOST:4190 --pop3 HOST:110`"

    def refusal(node):
        done = node.run_ctl("migrate", "user", "jane", "--dry-run")
        return done.stderr if done.returncode else ""

    def restart(node, listeners=""):
        node.stop()
        path = Path(node.config)
        path.write_text(path.read_text().replace("listen = {",
                                                 "listen = {" + listeners))
        node.start()

    with odd_server.Server() as old, Cluster(3, "mail_groups = 1;") as nodes:
        asked, _, other = nodes
        old.register(asked)
        asked.ctl("user", "set", "jane", "--backend", "old")
        asked.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        until(lambda: not refusal(asked), "no node listens")
        restart(other, 'sieve = [ "127.0.0.1:%d" ];' % murder.free_port())
        for node in nodes:
            until(lambda node=node: "old --sieve HOST:4190`" in refusal(node),
                  "a refusal", 20)
        other.stop()
        restart(asked)  # which forgets what the other has reported
        until(lambda: both in refusal(asked), "a refusal", 20)
        assert both in asked.run_ctl("migrate", "user", "jane").stderr
        asked.ctl("backend", "set", "old", "--sieve", "none", "--pop3", "none")
        other.start()  # a switch needs every node
        nodes.settle()
        assert migrate(asked)["outcome"] == "switched"


if __name__ == "__main__":
    test.run()
