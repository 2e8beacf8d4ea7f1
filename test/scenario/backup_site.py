"""What the tests of backup, restore and export share."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
import types

import account
import murder
from murder import message, ok

murder.imaplib.Commands["MOVE"] = ("SELECTED",)

CRASHED = 86  # the exit status at a crash point
JANES = "Other Users/jane"
NEWS = "Shared Folders/shared/news"
FOLDERS = ("Work/2026", "Empty", "Caf&AOk-", "v1.2")


@contextlib.contextmanager
def directory():
    """A path that does not exist yet."""
    with tempfile.TemporaryDirectory(prefix="murder-") as folder:
        yield pathlib.Path(folder) / "the backup"


def key_option(node):
    """For an encrypted backup."""
    path = pathlib.Path(node.folder, "backup.key")
    path.write_text("5a" * 32 + "\n", encoding="ascii")
    return "--key-file", str(path)


def start(node, *words, **env):
    """murderctl --json in the background, with more environment."""
    return subprocess.Popen(
        [os.path.join(murder.BUILD, "murderctl"), "--json", "--socket",
         os.path.join(node.data, "admin.sock"), *map(str, words)],
        env=dict(os.environ, **env), stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, text=True)


def finish(process):
    """The result of a murderctl that must succeed."""
    out, errors = process.communicate(timeout=600)
    assert process.returncode == 0, (process.args, out, errors)
    return json.loads(out)


def run(node, *words, **env):
    return finish(start(node, *words, **env))


def fails(node, *words, status=1, **env):
    """All that a failing murderctl prints."""
    process = start(node, *words, **env)
    out, errors = process.communicate(timeout=600)
    assert process.returncode == status, (words, process.returncode, errors)
    return out + errors


@contextlib.contextmanager
def paused(node, point, *words, **env):
    """Holds murderctl at a crash point during the block."""
    process = start(node, *words, MURDER_CRASH_AT=point + ":stop", **env)
    try:
        event = os.waitid(os.P_PID, process.pid,
                          os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        assert event and event.si_code == os.CLD_STOPPED, process.communicate()
        yield process
    except BaseException:
        process.kill()
        raise
    process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def relay(node, intercept):
    """Stands in for the node. `intercept(args)` may return another reply."""
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with socket.socket(socket.AF_UNIX) as daemon:
                daemon.connect(node.data + "/admin.sock")
                replies = daemon.makefile("rb")
                for line in self.rfile:
                    reply = intercept(json.loads(line)["args"])
                    if not reply:
                        daemon.sendall(line)
                        while "ok" not in json.loads(
                                reply := replies.readline()):
                            self.wfile.write(reply)  # progress
                        result = json.loads(reply).get("result", {})
                        reply += replies.read(result.get("size", 0))
                    self.wfile.write(reply)

    with tempfile.TemporaryDirectory(prefix="murder-") as folder, \
            socketserver.ThreadingUnixStreamServer(folder + "/admin.sock",
                                                   Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield types.SimpleNamespace(data=folder)
        finally:
            server.shutdown()


@contextlib.contextmanager
def running(node, path, period="1s", **env):
    process = start(node, "backup", path, "--every", period, **env)
    try:
        yield process
        # A later SIGCONT could cancel the SIGSTOP that the leak check awaits.
        process.send_signal(signal.SIGCONT)
        process.send_signal(signal.SIGTERM)
        errors = process.communicate(timeout=600)[1]
        assert process.returncode == 0, (process.returncode, errors)
    finally:
        process.kill()
        process.wait()


def next_round(process, wanted=lambda _: True):
    for text in itertools.islice(process.stdout, 600):
        line = json.loads(text)
        if "complete" in line and wanted(line):
            return line
    process.kill()
    raise AssertionError(process.stderr.read())


def append(client, folder, number, size=0, flags=None):
    ok(client.append('"%s"' % folder, flags, '"24-Nov-2026 18:00:%02d +0530"'
                     % (number % 60), message(number, size)))


def expunge(client, folder, uids):
    ok(client.select('"%s"' % folder))
    ok(client.uid("STORE", uids, "+FLAGS", r"(\Deleted)"))
    ok(client.uid("EXPUNGE", uids))


def fill(node):
    """Two users with some of everything that a mailbox can have."""
    node.user("jane")
    node.user("john")
    jane, john = node.imap("jane"), node.imap("john")
    for folder in FOLDERS:
        ok(jane.create('"%s"' % folder))
        ok(jane.subscribe('"%s"' % folder))
    ok(jane.xatom("CREATE", "Sent", r"(USE (\Sent))"))
    flags = (None, r"(\Seen)", r"(\Answered \Flagged $Label1)", r"(\Draft)")
    for number in range(8):
        append(jane, "INBOX", number, 600000 * (number == 3), flags[number % 4])
    for number, folder in enumerate(("Work", "Work/2026", "Caf&AOk-", "v1.2")):
        append(jane, folder, 10 + number, flags=r"(\Seen Done)")
    append(jane, "Work", 0)  # a body that INBOX has too
    append(jane, "Empty", 20)
    expunge(jane, "Empty", "1")
    expunge(jane, "INBOX", "5,8")
    ok(jane.uid("STORE", "7", "+FLAGS", r"(\Deleted)"))
    ok(jane.setacl("INBOX", "john", "lrswite"))
    node.ctl("mailbox", "create", "shared.news")
    node.ctl("mailbox", "acl", "shared.news", "anyone", "lrsi")
    for number in (30, 31):
        append(john, NEWS, number, flags=r"(\Seen)" if number == 30 else None)
    ok(john.select('"%s"' % JANES))
    ok(john.uid("STORE", "3:4", "+FLAGS", r"(\Seen)"))
    jane.logout()
    john.logout()


def mail(client, skip=()):
    """{folder: (UIDVALIDITY, messages)}; a restore raises UIDNEXT."""
    return {name: (folder.uidvalidity, folder.messages)
            for name, folder in account.folders(client, skip).items()}


def everything(node, users=("jane", "john")):
    """What these users' clients can see."""
    seen = {}
    for user in users:
        client = node.imap(user)
        names = account.listed(ok(client.list()))
        seen[user] = {
            "mail": mail(client), "names": names,
            "subscribed": set(account.listed(ok(client.lsub()))),
            "acls": {name: account.acl(client, name) for name in names
                     if not name.startswith(("Other", "Shared"))}}
        client.logout()
    return seen
