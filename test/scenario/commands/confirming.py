#!/usr/bin/env python3
"""--dry-run, --yes and the question of commands that cannot be undone."""

import json
import os
import pathlib
import socket
import tempfile
import threading
import types

import cluster
import murder
from polling import until
from terminal import QUESTION, at_terminal, confirm, is_guarded
from backups.undelete import deleted, fill
from backups.unexpunge import expunge, kept
from users_site import add_users, deliver, refused

test = murder.Tests()


def changes(node):
    """The commands of administrators so far."""
    return node.log_text().count("event=admin")


def delete_folder(node, name, numbers):
    fill(node, name, numbers)
    node.ctl("mailbox", "delete", "--user", "john", name)


def write(node, name, text):
    path = pathlib.Path(node.folder, name)
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    return str(path)


def runs_unasked(node, *words):
    status, shown = at_terminal(node, "", *words)
    assert status == 0 and QUESTION not in shown, (words, shown)
    assert "would" not in shown, shown


@test
def a_purge_shows_asks_and_takes_only_what_it_has_shown():
    purge = ("mailbox", "purge", "--all")
    with murder.Node() as node:
        node.user("john")
        runs_unasked(node, *purge)
        delete_folder(node, "A", [1, 2])
        delete_folder(node, "B", [3])
        before = changes(node)
        is_guarded(node, "2 deleted mailboxes with 3 messages", *purge)
        preview = node.ctl(*purge, "--dry-run")
        assert preview["dry_run"] and preview["final"]
        assert [(one["name"], one["messages"]) for one in preview["objects"]
                ] == [("user.john.A", 2), ("user.john.B", 1)]
        assert len(deleted(node)) == 2 and changes(node) == before

        def answer_late(await_text, _):
            await_text(QUESTION)
            delete_folder(node, "C", [4])
            return "yes\n"

        with tempfile.TemporaryFile() as out:
            assert at_terminal(node, answer_late, "--json", *purge,
                               stdout=out)[0] == 0
            out.seek(0)
            assert json.load(out)["purged"] == ["user.john.A", "user.john.B"]
        assert node.ctl(*purge)["purged"] == ["user.john.C"]
        delete_folder(node, "D", [5])
        runs_unasked(node, *purge, "--yes")
        assert not deleted(node)
        refused(node, "no deleted mailbox", "mailbox", "purge", "user.john.X",
                "--dry-run")


@test
def each_final_command_shows_and_asks():
    with murder.Node(settings='smtp = { relay = "127.0.0.1:%d"; };'
                     'store = { keep_deleted = "0s"; keep_expunged = "1d"; };'
                     % murder.free_port()) as node:
        add_users(node, "john", "ann@a.org")
        deliver(node, 1, "ann@a.org")
        fill(node, "A", [1, 2])
        expunge(fill(node, "B", [3]), "B")
        keep = write(node, "keep.sieve", "keep;")
        stop = write(node, "old/main.sieve", "stop;")
        users = write(node, "users", "john:{PLAIN}new-secret\n")
        card = write(node, "a.vcf", "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\n"
                     "FN:A\r\nN:A;;;;\r\nEND:VCARD\r\n")
        backup = node.folder + "/backup"
        for words in (
                "domain add a.org", "api-token create panel",
                "api-token create local --domain a.org",
                "user hold john",
                "app-password add john phone", "app-password add john tablet",
                "alias add info john", "acl-group add staff john",
                "calendar create john work", "addressbook create john friends",
                "backend add old --imap 127.0.0.1:%d" % murder.free_port(),
                "backup " + backup, "backup " + backup):
            node.ctl(*words.split())
        for words in ("vacation set john away", "calendar publish john work",
                      "sieve put john main " + keep,
                      "sieve put john main " + keep,
                      "sieve attach john before " + keep):
            runs_unasked(node, *words.split())
        for wanted, words in (
                ('token "panel"', "api-token revoke panel"),
                ('"phone" of john', "app-password remove john phone"),
                ("tablet", "app-password remove john --all"),
                ("end the hold on john", "user hold john --end"),
                ("john, a member", "alias remove info"),
                ("john, a member", "acl-group remove staff"),
                ("local, an API token", "domain remove a.org"),
                ("replace the text", "vacation set john back"),
                ("present link", "calendar publish john work"),
                ("present link", "calendar unpublish john work"),
                ('"work" of john with 0 items', "calendar delete john work"),
                ("friends", "import --user john --addressbook friends "
                 "--update " + card),
                ("with 1 item", "addressbook delete john friends"),
                ('replace the script "main"',
                 "sieve import john " + os.path.dirname(stop)),
                ('replace the script "main"', "sieve put john main " + keep),
                ('delete the script "main"', "sieve delete john main"),
                ("replace the attached", "sieve attach john before " + stop),
                ("delete the attached", "sieve detach john before"),
                ("with 2 messages", "mailbox delete user.john.A"),
                ("user.john.B: 1 message",
                 "message unexpunge --user john --purge"),
                ("would update john", "user import --update " + users),
                ("with 1 message", "user set ann@a.org --reset-identity"),
                ("ann@a.org with 1 message", "user remove ann@a.org"),
                ("would drop", "backup prune --keep 1 " + backup)):
            before = changes(node)
            is_guarded(node, wanted, *words.split())
            assert changes(node) == before, words
            status, shown = at_terminal(node, "y\n", *words.split())
            assert status == 0 and wanted in shown, (words, shown)
            assert changes(node) > before or "prune" in words, words
        assert kept(node) == 0
        assert len(node.ctl("backup", "list", backup)["snapshots"]) == 1
        assert "old" in node.ctl_text("backend", "remove", "old", "-yn")
        assert "old" in node.ctl_text("backend", "list")
        for words in ("api-token revoke panel", "sieve delete john main",
                      "domain remove a.org", "calendar delete john work",
                      "mailbox delete user.john.A", "user remove nobody",
                      "user set john --disable", "queue remove 1-1"):
            assert node.run_ctl(*words.split(), "-n").returncode == 1, words


@test
def what_can_be_undone_does_not_ask():
    with murder.Node() as node:
        add_users(node, "john", "jane")
        fill(node, "A", [1])
        node.ctl("alias", "add", "info", "john", "jane")
        assert "undelete" in node.ctl_text("mailbox", "delete", "user.john.A",
                                           "--dry-run")
        for words in ("mailbox delete user.john.A", "alias remove info jane",
                      "user set jane --disable",
                      "message unexpunge --user john",
                      "clock accept", "upgrade finish", "forget-restores"):
            runs_unasked(node, *words.split())
        assert len(deleted(node)) == 1


@test
def input_that_can_be_read_once_serves_both_runs():
    put = ("sieve", "put", "john", "main")
    with murder.Node() as node:
        node.user("john")
        node.ctl(*put, "-", stdin="keep;")
        assert at_terminal(node, "stop;\n\x04y\n", *put, "-")[0] == 0
        assert node.ctl_text("sieve", "get", "john", "main") == "stop;\n"
        source, sink = os.pipe()
        os.write(sink, b"discard;")
        os.close(sink)
        assert at_terminal(node, "y\n", *put, "/dev/fd/%d" % source,
                           pass_fds=[source])[0] == 0
        os.close(source)
        assert node.ctl_text("sieve", "get", "john", "main") == "discard;"


@test
def a_node_is_taken_out_only_after_a_yes():
    with cluster.Cluster(4) as nodes:
        nodes.settle()
        first = nodes[0]
        confirm(first, "cluster key of n1", "key", "rotate")
        is_guarded(first, "take n3 out", "node", "replace", "n3", "n4")
        is_guarded(first, "take n3 out", "leave", "n3")
        assert {one["state"] for one in first.status()["members"]} == {"active"}
        nodes[3].kill()
        until(lambda: first.run_ctl("node", "remove", "n4",
                                    "-n").returncode == 0)
        status, shown = at_terminal(first, "n\n", "node", "remove", "n4")
        assert status == 1 and "Remove n4 permanently" in shown, shown
        assert {one["state"] for one in first.status()["members"]} == {"active"}
        assert at_terminal(first, "y\n", "node", "remove", "n4")[0] == 0


@test
def an_old_daemon_never_gets_a_dry_run_that_it_would_ignore():
    """Like release 0.20, this one ignores arguments that it does not know."""
    done = []

    def serve():
        while True:
            try:
                link = server.accept()[0]
            except OSError:
                return
            with link, link.makefile() as lines:
                name = json.loads(lines.readline() or "{}").get("cmd", "")
                if name.endswith(".preview"):
                    link.sendall(b'{"v":1,"ok":false,"error":"NOTFOUND","text":'
                                 b'"unknown command; murderd may be older"}\n')
                elif name:
                    done.append(name)
                    link.sendall(b'{"v":1,"ok":true,"result":{}}\n')

    with tempfile.TemporaryDirectory() as folder, \
            socket.socket(socket.AF_UNIX) as server:
        old = types.SimpleNamespace(data=folder, folder=folder)
        server.bind(folder + "/admin.sock")
        server.listen()
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        script = write(old, "old/a.sieve", "keep;")
        for words in ("mailbox purge --all", "user remove a", "upgrade finish",
                      "message unexpunge --all",
                      "message unexpunge --user a --purge",
                      "sieve put a b " + script,
                      "sieve import a " + folder + "/old", "alias remove a",
                      "backend remove a --yes", "queue remove 1-1", "leave"):
            status, shown = at_terminal(old, "", *words.split(), "--dry-run")
            assert status == 1 and "too old" in shown, (words, shown)
        assert at_terminal(old, "n\n", "mailbox", "purge", "--all")[0] == 1
        assert done == []
        assert at_terminal(old, "y\n", "mailbox", "purge", "--all")[0] == 0
        assert done == ["mailbox.purge"]
        server.shutdown(socket.SHUT_RDWR)
        thread.join()


test.run()
