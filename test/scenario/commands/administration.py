#!/usr/bin/env python3
"""murderctl: each command, as text and as JSON, and what it refuses."""

import base64
import json
import os
import pty
import signal
import socket
import socketserver
import subprocess
import termios
import threading

import murder
from murder import PASSWORD, message, ok

test = murder.Tests()


def ctl(node, *words, stdin=""):
    """Without --json: (status, output, errors)."""
    done = subprocess.run(
        [os.path.join(murder.BUILD, "murderctl"), "--config", node.config,
         *words], input=stdin, capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout, done.stderr


def refused(node, *words, stdin="", why):
    """Both forms say why it was not done."""
    status, out, err = ctl(node, *words, stdin=stdin)
    assert status == 1 and out == "" and why in err, (words, out, err)
    status, answer = node.try_ctl(*words, stdin=stdin)
    assert status == 1 and not answer["ok"], (words, answer)
    assert why in answer["text"], (words, answer)


@test
def users():
    with murder.Node() as node:
        assert ctl(node, "user", "list") == (0, "no users\n", "")
        assert node.ctl("user", "list")["users"] == []
        assert ctl(node, "user", "add", "jane", stdin="secret\n")[0] == 0
        node.user("john")
        refused(node, "user", "add", "john", stdin="other\n", why="exist")
        refused(node, "user", "add", "a b/c", stdin="other\n", why="no / %")
        status, _, err = ctl(node, "user", "add", "jim", stdin="\n")
        assert status == 1 and "password is empty" in err, err
        status, _, err = ctl(node, "user", "add", "jim")
        assert status == 1 and "no password" in err, err
        # the beginning of a password is another one
        status, _, err = ctl(node, "user", "add", "jim",
                             stdin="x" * 2000 + "\n")
        assert status == 1 and "too long" in err, err
        found = node.ctl("user", "list")["users"]
        assert [user["name"] for user in found] == ["jane", "john"], found
        out = ctl(node, "user", "list")[1]
        assert [line.split()[0] for line in out.splitlines()] == [
            "user", "jane", "john"], out
        # a new password ends the connections that used the old one
        imap = node.imap("john")
        node.ctl("user", "passwd", "john", stdin="new one\n")
        assert imap.readline().startswith(b"* BYE "), "it is still open"
        other = node.imap()
        try:
            other.login("john", PASSWORD % "john")
        except other.error as error:
            assert "AUTHENTICATIONFAILED" in str(error), error
        else:
            raise AssertionError("the old password was taken")
        ok(other.login("john", "new one"))
        refused(node, "user", "passwd", "nobody", stdin="x\n", why="no")
        # a user that goes takes the mailboxes along
        ok(other.create("Work"))
        node.ctl("user", "remove", "john")
        assert [box["name"] for box in
                node.ctl("mailbox", "list")["mailboxes"]] == ["user.jane"]
        gone = node.imap()
        try:
            gone.login("john", "new one")
        except gone.error:
            pass
        else:
            raise AssertionError("a user who is removed could log in")
        refused(node, "user", "remove", "john", why="no")
        node.verify()


@test
def who_speaks_for_foreign_servers():
    with murder.Node() as node:
        node.user("cyrus")
        assert ctl(node, "mupdate", "list") == (0, "no grants\n", "")
        refused(node, "mupdate", "allow", "nobody", why="not exist")
        refused(node, "mupdate", "allow", "cyrus", "be1!x", why="invalid")
        node.ctl("mupdate", "allow", "cyrus", "be1,be2", "--authoritative")
        assert node.ctl("mupdate", "list")["grants"] == [
            {"name": "cyrus", "servers": "be1,be2", "authoritative": True}]
        status, _, err = ctl(node, "mupdate", "allow", "cyrus", "*")
        assert status == 0 and "warning: anyone with this password" in err, err
        assert "warning" not in node.ctl("mupdate", "allow", "cyrus", "be1")
        node.ctl("mupdate", "allow", "cyrus")
        assert ctl(node, "mupdate", "list")[1].split() == [
            "cyrus", "read-only"]
        node.ctl("mupdate", "deny", "cyrus")
        refused(node, "mupdate", "deny", "cyrus", why="not exist")
        # what they have is theirs
        node.ctl("mupdate", "import", "-", stdin="user.a\t0 be1!x b\tl\t\n")
        refused(node, "mailbox", "acl", "user.a", "b", "lr", why="foreign")
        refused(node, "mailbox", "quarantine", "user.a", why="foreign")


@test
def mailboxes():
    with murder.Node() as node:
        node.user("john")
        node.ctl("mailbox", "create", "user.john.Work")
        node.ctl("mailbox", "create", "user.john.Work.Deep")
        refused(node, "mailbox", "create", "user.john.Work", why="exist")
        refused(node, "mailbox", "create", "user.nobody.Work", why="")
        node.ctl("mailbox", "rename", "user.john.Work", "user.john.Play")
        found = [box["name"] for box
                 in node.ctl("mailbox", "list", "user.john")["mailboxes"]]
        assert found == ["user.john", "user.john.Play",
                         "user.john.Play.Deep"], found
        imap = node.imap("john")
        ok(imap.append("Play", None, None, message(1)))
        node.ctl("mailbox", "acl", "user.john.Play", "anyone", "lr")
        assert node.ctl("mailbox", "acl", "user.john.Play")["acl"][
            "anyone"] == "lr"
        assert "anyone lr\n" in ctl(node, "mailbox", "acl",
                                    "user.john.Play")[1]
        refused(node, "mailbox", "acl", "user.john.Play", "anyone", "%",
                why="right")
        node.ctl("mailbox", "acl", "user.john.Play", "anyone")
        node.ctl("mailbox", "acl", "user.john.Play", "anyone", "")
        assert "anyone" not in node.ctl("mailbox", "acl",
                                        "user.john.Play")["acl"]
        for word, inside in (("quarantine", True), ("release", False)):
            node.ctl("mailbox", word, "user.john.Play")
            found = node.ctl("mailbox", "list", "user.john.Play")["mailboxes"]
            assert [box["quarantined"] for box in found] == [inside, False]
            out = ctl(node, "mailbox", "list", "user.john.Play")[1]
            assert ("in quarantine" in out.splitlines()[0]) == inside, out
            refused(node, "mailbox", word, "user.john.Deep", why="no mailbox")
        node.ctl("mailbox", "delete", "user.john.Play.Deep")
        node.ctl("mailbox", "delete", "user.john.Play")
        refused(node, "mailbox", "delete", "user.john.Play", why="no")
        assert imap.select("Play")[0] == "NO"
        imap.logout()
        node.verify()


@test
def status_and_usage():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(1)))
        answer = node.ctl("status")
        assert answer["initialised"] and answer["name"] == "n1", answer
        assert answer["network"] == {"listeners": 4, "connections": 1,
                                     "clients": 1}, answer
        assert len(answer["groups"]) == 5, answer
        assert all(group["leader"] and not group["parked"]
                   for group in answer["groups"]), answer
        status, out, err = ctl(node, "status")
        assert status == 0 and err == "", err
        assert out.startswith("all is "), out  # served, or well
        assert "no node may fail" in out and ", 1 connection, " in out, out
        leaders = [line.split()[1] for line in out.splitlines()
                   if line.startswith(("directory ", "1 ", "2 ", "3 ", "4 "))]
        assert leaders.count("n1") == 6, out  # and its row among the nodes
        refused(node, "init", "n2", why="already initialised")
        for words in ((), ("nonsense",), ("user", "add"), ("user",),
                      ("status", "now"), ("import", "user.john")):
            status, out, err = ctl(node, *words)
            unknown = words in (("nonsense",), ("user",))
            wanted = "unknown command" if unknown else "usage:"
            assert status == 2 and wanted in err, (words, status, err)
        imap.logout()


@test
def results_as_text():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(1)))
        imap.logout()
        node.ctl("mailbox", "acl", "user.john", "anyone", "lr")
        out = ctl(node, "mailbox", "list")[1]
        assert out.startswith("user.john ") and "  anyone lr" in out, out
        out = ctl(node, "verify")[1]
        assert out.startswith("1 message, 1 body, "), out
        assert out.endswith("\nno errors found\n"), out
        out = ctl(node, "sweep")[1]
        assert out.startswith("0 bodies dropped, 0 "), out
        out = ctl(node, "status")[1]
        assert " 1 body (" in out, out
        # the socket is found by the data directory, too
        done = subprocess.run(
            [os.path.join(murder.BUILD, "murderctl"), "--config",
             "/dev/null", "--data", node.data, "user", "list"],
            capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 and "john" in done.stdout, done


@test
def arguments_that_cannot_be():
    with murder.Node() as node:
        for words, why in (
                (("--format", "zip", "import", "user.john", "x"), "zip"),
                (("--nonsense", "status"), "usage:")):
            status, _, err = ctl(node, *words)
            assert status == 2 and why in err, (words, status, err)
        done = subprocess.run(
            [os.path.join(murder.BUILD, "murderctl"), "--config",
             node.config, "mailbox", "create", b"user.\xff"],
            capture_output=True, timeout=60)
        assert done.returncode == 2 and b"not UTF-8" in done.stderr, done


def echoes(terminal):
    return bool(termios.tcgetattr(terminal)[3] & termios.ECHO)


def at_a_terminal(node, *words, answers=()):
    """Its exit status, and what it shows on a terminal of its own."""
    child, terminal = pty.fork()
    if child == 0:
        os.execv(os.path.join(murder.BUILD, "murderctl"),
                 ["murderctl", "--config", node.config, *words])
    shown = b""
    answers = list(answers)
    while True:
        try:
            piece = os.read(terminal, 4096)
        except OSError:  # it has closed its end
            piece = b""
        if not piece:
            break
        shown += piece
        if answers and shown.endswith(b": "):
            assert not echoes(terminal)
            os.write(terminal, answers.pop(0) + b"\n")
    assert echoes(terminal), "it was not given back as it was"
    os.close(terminal)
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    return status, shown


@test
def a_terminal_is_asked_twice_and_shows_no_password():
    with murder.Node() as node:
        status, shown = at_a_terminal(node, "user", "add", "john",
                                      answers=[b"secret", b"secret"])
        assert status == 0 and b"Again: " in shown, shown
        assert b"secret" not in shown, shown
        node.imap().login("john", "secret")
        status, shown = at_a_terminal(node, "user", "passwd", "john",
                                      answers=[b"secret", b"other"])
        assert status == 1 and b"passwords do not match" in shown, shown
        node.imap().login("john", "secret")
        # who gives up leaves the terminal as it was
        status, shown = at_a_terminal(node, "user", "passwd", "john",
                                      answers=[b"other\x03"])
        assert status == -signal.SIGINT, status
        # that of another master is asked for once: a wrong one does no harm
        status, shown = at_a_terminal(node, "migrate", "from-mupdate",
                                      "mupdate://john@localhost:%d/"
                                      % murder.free_port(), answers=[b"x"])
        assert status == 1 and b"refused" in shown, shown


@test
def a_terminal_sees_how_far_it_is():
    with murder.Node() as node:
        node.user("john")
        folder = os.path.join(node.folder, "mail")
        os.mkdir(folder)
        for i in range(64):
            with open(os.path.join(folder, "%02d" % i), "wb") as file:
                file.write(message(i, 3000))
        status, shown = at_a_terminal(node, "import", "user.john", folder)
        assert status == 0 and b"64 messages imported" in shown, shown
        assert b"#" in shown and b"48 messages" in shown, shown
        status, shown = at_a_terminal(node, "verify")
        assert status == 0 and b"groups" in shown, shown


@test
def a_list_of_names_has_a_bar_on_a_terminal_only():
    with murder.Node() as node:
        path = os.path.join(node.folder, "list")
        with open(path, "w") as out:
            out.writelines("user.u%d\t0 be1!default u%d\tlrs\t\n" % (i, i)
                           for i in range(10000))
        status, shown = at_a_terminal(node, "mupdate", "import", path)
        assert status == 0, shown
        *bars, result = shown.split(b"\r\x1b[K")
        assert result == b"10000 names, 10000 changed\r\n", shown
        percents = [int(bar.split(b"] ")[1].split()[0])
                    for bar in b"".join(bars).split(b"\r")[1:]]
        assert len(percents) > 3 and percents == sorted(percents), shown
        assert percents[-1] == 100, shown
        # nobody looks at a pipe
        assert ctl(node, "mupdate", "import", path) == (
            0, "10000 names, 0 changed\n", "")


@test
def a_daemon_that_goes_midway_leaves_it_unknown():
    with murder.Node() as node:
        node.user("john")
        folder = os.path.join(node.folder, "mail")
        os.mkdir(folder)
        for i in range(2000):
            with open(os.path.join(folder, "%04d" % i), "wb") as file:
                file.write(message(i, 20000))
        child = subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--config",
             node.config, "import", "user.john", folder],
            stderr=subprocess.PIPE, text=True)
        while not node.ctl("status")["bodies"]["bodies"] > 200:
            pass
        node.kill()
        err = child.communicate(timeout=60)[1]
        assert child.returncode == 3 and "may not have been" in err, err
        node.start()
        node.verify()


@test
def without_a_daemon():
    with murder.Node() as node:
        node.stop()
        status, _, err = ctl(node, "status")
        assert status == 1 and "no murderd answers there" in err, err


@test
def the_socket_is_for_its_owner_only():
    with murder.Node() as node:
        path = os.path.join(node.data, "admin.sock")
        assert os.stat(path).st_mode & 0o077 == 0, oct(os.stat(path).st_mode)
        if os.getuid() == 0:
            done = subprocess.run(
                ["setpriv", "--reuid", "65534", "--clear-groups",
                 os.path.join(murder.BUILD, "murderctl"), "--socket", path,
                 "status"], capture_output=True, text=True, timeout=60)
            assert done.returncode == 1 and done.stdout == "", done


@test
def nonsense_on_the_socket_is_answered():
    with murder.Node() as node:
        for text in (b"no JSON\n", b"{}\n", b'{"v":1}\n', b"[1]\n",
                     b'{"v":2,"cmd":"status","args":{}}\n',
                     b'{"v":1,"cmd":"nothing","args":{}}\n',
                     b'{"v":1,"cmd":"user.add","args":{"name":7}}\n',
                     b'{"v":1,"cmd":"mailbox.acl","args":[]}\n'):
            with socket.socket(socket.AF_UNIX) as sock:
                sock.settimeout(30)
                sock.connect(os.path.join(node.data, "admin.sock"))
                sock.sendall(text)
                line = sock.makefile().readline()
                assert '"ok":false' in line.replace(" ", ""), (text, line)
        with socket.socket(socket.AF_UNIX) as sock:
            sock.settimeout(30)
            sock.connect(os.path.join(node.data, "admin.sock"))
            try:
                sock.sendall(b"x" * 3000000)
                sock.makefile().read()
            except ConnectionError:
                pass
        node.ctl("status")


class Refuser(socketserver.StreamRequestHandler):
    """Relays to the node, but denies the last part of the directory."""

    def handle(self):
        with socket.socket(socket.AF_UNIX) as node:
            node.connect(self.server.target)
            replies = threading.Thread(target=self.relay, args=(node,))
            replies.start()
            for line in self.rfile:
                if json.loads(line).get("args", {}).get("part") == "mailboxes":
                    self.wfile.write(
                        b'{"ok":false,"error":"DENIED","text":"denied"}\n')
                else:
                    node.sendall(line)
            node.shutdown(socket.SHUT_RDWR)
            replies.join()

    def relay(self, node):
        while data := node.recv(65536):
            self.wfile.write(data)


@test
def a_refused_backup_keeps_what_it_has_copied():
    with murder.Node() as node:
        node.user("john")
        size = 200000
        ok(node.imap("john").append(
            "INBOX", None, None,
            b"Subject: noise\r\n\r\n" + base64.encodebytes(os.urandom(size))))
        backup = os.path.join(node.folder, "backup")
        path = os.path.join(node.folder, "refuser")
        with socketserver.ThreadingUnixStreamServer(path, Refuser) as relay:
            relay.target = os.path.join(node.data, "admin.sock")
            threading.Thread(target=relay.serve_forever).start()
            try:
                status, _, err = ctl(node, "--socket", path, "backup", backup)
            finally:
                relay.shutdown()
        assert status == 1 and "no snapshot was made" in err, err
        assert node.ctl("backup", backup)["written"] < size / 2
        node.ctl("backup", "verify", backup)


@test
def a_privilege_warns_if_a_backend_may_judge_the_password():
    with murder.Node() as node:
        node.ctl("backend", "add", "be1", "--imap",
                 f"127.0.0.1:{murder.free_port()}")
        node.ctl("domain", "add", "a.org")
        node.ctl("user", "add", "ann", "--no-mailbox", "--external")
        node.ctl("user", "add", "bob", "--no-mailbox", stdin="secret\n")
        node.ctl("mupdate", "import", "-", stdin="user.ann\t0 be1!x a\tl\t\n"
                 "user.bob\t0 be1!x b\tl\t\n")
        for words in ("user set %s --admin", "domain grant a.org %s",
                      "mupdate allow %s be1", "mupdate allow %s *"):
            for user, warns in (("ann", True), ("bob", False)):
                warning = node.ctl(*(words % user).split()).get("warning", "")
                assert ("decide on the password" in warning) == warns, words
                assert ("all servers" in warning) == ("*" in words), warning
        assert "warning" not in node.ctl("domain", "revoke", "a.org", "ann")


test.run()
