#!/usr/bin/env python3
"""A name passes to another user while work that was begun for it is waiting."""

import contextlib
import os
import socket
import subprocess
import threading

import jmap_client
import murder
from jmap_site import User, letter
from polling import until
from sieve_site import Relay, drain, queue
from terminal import QUESTION, at_terminal

test = murder.Tests()

PASSED = "another user has been given the name"


def pass_on(node, name, new_name):
    node.ctl("user", "rename", name, new_name)
    node.user(name)


def messages(node, user):
    return node.ctl("user", "show", user)["messages"]


@test
def a_bounce_goes_to_the_user_who_has_written():
    relay = Relay()
    relay.replies["RCPT", "no@example.net"] = "450 4.2.0 later"
    with jmap_client.enable(murder.Node(settings=relay.setting)) as node:
        for name in "ann@example.org", "bob@example.org":
            user = User(node, name)
            text = letter("private", f"From: {name}\nTo: no@example.net\n")
            user.create("EmailSubmission",
                        identityId=user.call("Identity/get")["list"][0]["id"],
                        emailId=user.put(text, user.mailbox("inbox")))
        until(lambda: [entry["attempts"] for entry in queue(node)] == [1, 1])
        pass_on(node, "ann@example.org", "anna@example.org")
        node.ctl("user", "remove", "bob@example.org")
        node.user("bob@example.org")
        relay.replies["RCPT", "no@example.net"] = "550 5.1.1 unknown"
        node.ctl("queue", "flush")
        drain(node)
        assert not relay.received, relay.received
        assert [messages(node, local + "@example.org")
                for local in ("anna", "ann", "bob")] == [2, 0, 0]
        with node.imap() as imap:
            imap.login("anna@example.org", murder.PASSWORD % "ann@example.org")
            imap.select()
            assert b"5.1.1 unknown" in imap.fetch("2", "BODY[]")[1][0][1]
        node.verify()


@test
def a_yes_is_for_the_user_who_was_shown():
    settings = 'mail_groups = 1; store.keep_deleted = "0s";'
    with murder.Node(settings=settings) as node:
        for name, words in (("ann", ("user", "remove", "ann")),
                            ("bob", ("calendar", "delete", "bob", "work"))):
            node.user(name)
            node.ctl("calendar", "create", name, "work")

            def answer(read_until, _, name=name):
                read_until(QUESTION)
                pass_on(node, name, name + "2")
                node.ctl("calendar", "create", name, "work")
                return "y\n"

            status, shown = at_terminal(node, answer, *words)
            assert status == 1 and PASSED in shown, shown
            assert "work" in node.ctl_text("calendar", "list", name)


@test
def a_yes_expunges_only_the_mail_that_was_counted():
    with murder.Node(settings="mail_groups = 1;") as node:
        for user in "ann", "bob":
            node.user(user)
            with node.imap(user) as imap:
                imap.append("INBOX", None, None, murder.message(1))

        def answer(read_until, _):
            read_until(QUESTION)
            node.ctl("user", "rename", "ann", "anna")
            node.ctl("user", "rename", "bob", "ann")
            return "y\n"

        status, shown = at_terminal(node, answer, "message", "expunge",
                                    "--user", "ann", "ALL")
        assert messages(node, "ann") == 1
        assert status == 1 and PASSED in shown, shown


def relay_requests(listener, node, before_second):
    """Passes one connection on to the admin socket."""
    def copy(source, sink, note=lambda piece: None):
        with contextlib.suppress(OSError):
            while piece := source.recv(65536):
                note(piece)
                sink.sendall(piece)
            sink.shutdown(socket.SHUT_WR)

    def note_request(piece):
        if b'"import.folder"' in piece:
            requests.append(piece)
            if len(requests) == 2:
                before_second()

    requests = []
    with listener.accept()[0] as ours, socket.socket(socket.AF_UNIX) as its:
        its.connect(os.path.join(node.data, "admin.sock"))
        answers = threading.Thread(target=copy, args=(its, ours))
        answers.start()
        copy(ours, its, note_request)
        answers.join()


@test
def an_import_stays_with_its_user():
    with murder.Node(settings="mail_groups = 1;") as node, \
            socket.socket(socket.AF_UNIX) as listener:
        node.user("ann")
        with open(node.folder + "/mbox", "wb") as mbox:
            mbox.write(b"From a@example.net Thu Jan  1 00:00:00 2026\n"
                       + murder.message(1))
        listener.bind(node.folder + "/relay")
        listener.listen()
        with subprocess.Popen(
                [os.path.join(murder.BUILD, "murderctl"), "--socket",
                 node.folder + "/relay", "import", "--user", "ann", mbox.name],
                stderr=subprocess.PIPE, stdout=subprocess.DEVNULL,
                text=True) as process:
            relay_requests(listener, node, lambda: pass_on(node, "ann", "anna"))
            shown = process.communicate()[1]
        assert messages(node, "ann") == 0
        assert process.returncode != 0 and PASSED in shown, shown


if __name__ == "__main__":
    test.run()
