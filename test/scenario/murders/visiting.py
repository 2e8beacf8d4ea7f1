#!/usr/bin/env python3
"""murderctl mupdate: a look at a master, by a person or a script."""

import contextlib
import json
import os
import pty
import signal
import socket
import subprocess
import threading

import murder
from polling import has_room

test = murder.Tests()

SECRET = murder.PASSWORD % "murder"


def command(*words):
    return [os.path.join(murder.BUILD, "murderctl"), "mupdate", *words]


def visit(*words, typed="", env=None):
    """(status, what the master said, what was told beside it)"""
    done = subprocess.run(command(*words), input=SECRET + "\n" + typed,
                          capture_output=True, text=True, timeout=60,
                          env={**os.environ, **(env or {})})
    assert SECRET not in done.stdout + done.stderr, done
    return done.returncode, done.stdout, done.stderr


@contextlib.contextmanager
def master():
    """A node with three names of a murder, and where he is."""
    with murder.Node() as node:
        node.cyrus_user("murder")
        with node.mupdate("murder") as client:
            client.activate("user.jane", "be1!default", "jane\tlrs\tjo\tl\t")
            client.activate("user.&ZYdO9g-", "be2!default", "anyone\tl\t")
            client.reserve("user.new", "be1!")
        yield node, "mupdate://murder@localhost:%d/" % node.mupdate_port


@test
def one_question_is_answered():
    with master() as (_, url):
        status, out, err = visit(url, "find", "user.jane")
        assert (status, out.split(), err) == (0, [
            "user.jane", "be1!default", "jane", "lrs", "jo", "l"], ""), out
        # names are in UTF-8, and a URL may ask by itself
        status, out, _ = visit(url + "user.%E6%96%87%E4%BB%B6", "--json")
        assert status == 0 and json.loads(out) == {
            "name": "user.\u6587\u4ef6", "state": "active",
            "location": "be2!default", "acl": "anyone\tl\t"}, out
        status, out, _ = visit(url, "list")
        assert [line.split()[0] for line in out.splitlines()] == [
            "user.\u6587\u4ef6", "user.jane", "user.new"], out  # as in Cyrus
        status, out, _ = visit(url, "list", "be1!", "--json")
        assert status == 0 and [json.loads(line)["state"] for line
                                in out.splitlines()] == ["active", "reserved"]
        status, out, err = visit(url, "find", "user.nobody")
        assert (status, out) == (1, "") and "does not know" in err, err
        with subprocess.Popen(command(url, "list"), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.PIPE) as unheard:
            unheard.stdout.close()
            _, err = unheard.communicate(SECRET + "\n")
            assert unheard.returncode == 1 and "output was closed" in err, err


@test
def changes_are_followed():
    with master() as (node, url):
        with subprocess.Popen(
                command(url, "follow"), stdin=subprocess.PIPE, text=True,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
            follower.stdin.write(SECRET + "\n")
            follower.stdin.flush()
            line = follower.stderr.readline()
            assert line == "3 names; waiting for changes\n", line
            with node.mupdate("murder") as client:
                client.delete("user.jane")
                assert follower.stdout.readline().split() == ["user.jane",
                                                              "deleted"]
                client.activate("user.new", "be1!x", "")
                assert follower.stdout.readline().split() == ["user.new",
                                                              "be1!x"]
            follower.send_signal(signal.SIGINT)
            assert follower.wait(60) == -signal.SIGINT


@test
def a_script_talks():
    """Its answers are the master's, octet by octet; the rest is beside them."""
    with master() as (node, url):
        status, out, err = visit(url, typed='a FIND "user.jane"\n'
                                            "b NONSENSE")
        assert status == 0, (status, out, err)
        assert out == ("a MAILBOX {9+}\nuser.jane {11+}\nbe1!default {14+}\n"
                       "jane\tlrs\tjo\tl\t\n"
                       'a OK "Search completed"\n'
                       'b BAD "Unrecognized command"\n'
                       'Q01 BYE "bye-bye"\n'), out
        assert "\nS: * OK MUPDATE " in err, err
        assert "\nC: A01 AUTHENTICATE " in err and "\nS: A01 OK " in err, err
        # what stands behind a LOGOUT was not said
        status, out, _ = visit(url, typed='x logout\ny FIND "user.jane"\n')
        assert (status, out) == (0, 'x BYE "bye-bye"\n'), out
        trust = {"SSL_CERT_FILE": os.path.join(node.data, "tls", "cert.pem")}
        status, _, err = visit("--tls", url, env=trust)
        assert status == 0 and "C: S01 STARTTLS\n" in err, err


@test
def a_refusal_is_told():
    with master() as (node, url):
        node.ctl("mupdate", "deny", "murder")
        for words in ([], ["list"]):
            status, out, err = visit(url, *words)
            assert (status, out) == (1, "") and url in err, err
        status, _, err = visit("--tls", url)
        assert status == 1 and "certificate" in err, err
        for words, why in (([url, "finds"], "find NAME"),
                           ([url, "find"], "find NAME"),
                           (["localhost"], "no login name"),
                           (["imap://localhost/"], "not a valid")):
            status, _, err = visit(*words)
            assert status == 2 and why in err, err
    status, _, err = visit(url)
    assert status == 1 and "refused" in err, err


def at_a_terminal(*words):
    """The process, and the other end of a terminal of its own."""
    child, terminal = pty.fork()
    if child == 0:
        os.execv(command()[0], command(*words))
    return child, terminal


def await_text(terminal, text):
    shown = b""
    while text not in shown:
        shown += os.read(terminal, 4096)
    return shown


@test
def a_person_talks():
    with master() as (_, url):
        child, terminal = at_a_terminal(url)
        await_text(terminal, b"Password: ")
        os.write(terminal, SECRET.encode() + b"\n")
        await_text(terminal, b"S: A01 OK ")
        os.write(terminal, b'a FIND "user.jane"\n')
        await_text(terminal, b"a OK")
        os.write(terminal, b"\x04")
        await_text(terminal, b"bye-bye")
        assert os.waitpid(child, 0)[1] == 0
        os.close(terminal)
        # an interrupt ends it at once
        child, terminal = at_a_terminal(url)
        await_text(terminal, b"Password: ")
        os.write(terminal, SECRET.encode() + b"\n")
        await_text(terminal, b"S: A01 OK ")
        os.write(terminal, b"\x03")
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        assert status == -signal.SIGINT, status
        os.close(terminal)


# ---- masters that misbehave ----


@contextlib.contextmanager
def visited(behave):
    """A visitor who is let in; `behave` gets the master's end."""
    def serve(listener):
        client, _ = listener.accept()
        with client, client.makefile("rwb") as file:
            file.write(b'* AUTH PLAIN\r\n* OK MUPDATE "x"\r\n')
            file.flush()
            assert file.readline().startswith(b"A01 AUTHENTICATE")
            file.readline()
            file.write(b'A01 OK "in"\r\n')
            file.flush()
            behave(file)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        with subprocess.Popen(
                command("murder@localhost:%d" % listener.getsockname()[1]),
                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=subprocess.PIPE) as visitor:
            visitor.stdin.write(SECRET.encode() + b"\n")
            visitor.stdin.flush()
            yield visitor


@test
def a_master_that_hangs_up_is_told():
    """Nobody waits for what is not typed any more."""
    with visited(lambda master: master.write(b"* odd\r\n")) as visitor:
        assert visitor.stdout.read() == b"* odd\r\n"
        told = visitor.stderr.read()
        assert b"connection closed" in told, told
        assert visitor.wait(60) == 1


@test
def what_a_master_does_not_take_is_not_read():
    """Else a script would fill the memory; later all of it arrives."""
    line = b"x" * 1023 + b"\n"
    much = 32 << 20
    goes_on = threading.Event()
    taken = []

    def behave(master):
        goes_on.wait(60)
        while (text := master.readline()) != b"Q01 LOGOUT\r\n":
            taken.append(len(text))
        master.write(b'Q01 BYE "bye"\r\n')

    with visited(behave) as visitor:
        said = 0
        os.set_blocking(visitor.stdin.fileno(), False)
        while said < much and has_room(visitor.stdin):
            # a pipe takes a whole line, or nothing of it
            with contextlib.suppress(BlockingIOError):
                said += os.write(visitor.stdin.fileno(), line)
        assert said < much, "all was read"
        goes_on.set()
        visitor.stdin.close()
        assert visitor.stdout.read() == b'Q01 BYE "bye"\r\n'
        assert visitor.wait(60) == 0
        assert sum(taken) == said + said // len(line), (sum(taken), said)


test.run()
