#!/usr/bin/env python3
"""LMTP forwarding to scripted backends: what real servers rarely do.

test/interop/servers/forwarding.py has Dovecot and Cyrus.
"""

import pathlib
import socketserver
import threading

import murder
import perimeter
from mta_client import Socketmap
from murder import message, ok
from polling import has_room

test = murder.Tests()

PATIENCE_S = 120
MESSAGE = message(1)
HANG, CLOSE = object(), object()
USUAL = {"greeting": "220 hello", "LHLO": "250-backend\r\n250 SIZE",
         "DATA": "354 go on", "QUIT": CLOSE}


class Handler(socketserver.StreamRequestHandler):
    def reply(self, *keys):
        """By the first key that the script has."""
        script = {**USUAL, **self.server.script}
        text = next((script[key] for key in keys if key in script), "250 ok")
        if text is HANG:
            self.server.hangs.set()
            threading.Event().wait()  # not even a closed connection ends it
        if text in (HANG, CLOSE):
            raise ConnectionError
        self.wfile.write(text.encode("latin-1") + b"\r\n")
        return text

    def take_message(self, recipients):
        self.server.reads.wait()
        lines = []
        while (line := self.rfile.readline()) != b".\r\n":
            if not line:
                raise ConnectionError
            lines.append(line.removeprefix(b"."))
        self.server.messages.append(b"".join(lines))
        self.server.ended += recipients
        for recipient in recipients:
            self.reply("end " + recipient, "end")

    def handle(self):
        recipients = []
        try:
            self.reply("greeting")
            for line in self.rfile:
                line = line.decode().rstrip()
                self.server.commands.append(line)
                verb = line.split()[0]
                path = line.partition("<")[2].partition(">")[0]
                text = self.reply(verb + " " + path, verb)
                if verb == "RCPT" and text[0] == "2":
                    recipients.append(path)
                if verb == "DATA" and text[0] == "3":
                    self.take_message(recipients)
        except ConnectionError:
            pass


class Backend(socketserver.ThreadingTCPServer):
    """`script` has the replies by "VERB" or "VERB address"; "end" is the
    reply to a message."""

    daemon_threads = True
    block_on_close = False

    def __init__(self, node, name, *more):
        super().__init__(("127.0.0.1", murder.free_port()), Handler)
        self.script, self.commands, self.messages = {}, [], []
        self.ended = []  # the recipients of all messages
        self.reads, self.hangs = threading.Event(), threading.Event()
        self.reads.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()
        add(node, name, self.server_address[1], *more)


def add(node, name, port, *more):
    address = "127.0.0.1:%d" % port
    node.ctl("backend", "add", name, "--imap", address, "--lmtp", address,
             "--tls", "none", *more, stdin="secret\n")


def deliver(node, *recipients, text=MESSAGE):
    with node.lmtp() as lmtp:
        lmtp.sock.settimeout(PATIENCE_S)
        answers = lmtp.deliver("a@example.org", recipients, text)
    return [answers[name] for name in recipients]


def codes(node, *recipients, **options):
    return [code for code, _ in deliver(node, *recipients, **options)]


def begin(node, *recipients):
    lmtp = node.lmtp()
    lmtp.sock.settimeout(PATIENCE_S)
    lmtp.expect(250, "MAIL FROM:<a@example.org>")
    for name in recipients:
        lmtp.expect(250, "RCPT TO:<%s>" % name)
    return lmtp


def send(lmtp, text=MESSAGE):
    lmtp.expect(354, "DATA")
    lmtp.sock.sendall(text + b".\r\n")


def is_closed(lmtp):
    return lmtp.file.read() == b""


def count(node, user):
    with node.imap(user) as imap:
        return int(ok(imap.select())[0])


@test
def each_recipient_gets_the_reply_of_its_own_server():
    with murder.Node() as node:
        first, second = Backend(node, "a", "--default"), Backend(node, "b")
        node.user("john")
        node.ctl("user", "set", "jane", "--backend", "b")
        first.script = {"RCPT nobody": "550-5.1.1 well\r\n550 5.1.1 who\xe9?",
                        "end full": "452 mailbox is full"}
        text = message(1) + b".\r\n..x\r\n"
        answers = deliver(node, "full", "john", "nobody", "jane+x", "fine",
                          text=text)
        assert [code for code, _ in answers] == [452, 250, 550, 250, 250]
        assert answers[0][1] == "4.0.0 mailbox is full"
        assert answers[2][1] == "5.1.1 who??"
        for backend in first, second:
            got, = backend.messages
            assert got.startswith(b"Received: ") and got.endswith(text), got
        assert "RCPT TO:<jane+x>" in second.commands
        assert count(node, "john") == 1
        node.await_log("event=forward ")


@test
def a_script_gives_its_reason_beside_a_foreign_recipient():
    with murder.Node() as node:
        Backend(node, "a", "--default")
        node.user("john")
        node.ctl("sieve", "put", "john", "a", "-", "--activate",
                 stdin='require "ereject"; ereject "write to sales";')
        jane, john = deliver(node, "jane", "john")
        assert jane[0] == 250, jane
        assert john[0] == 550 and "write to sales" in john[1], john


@test
def a_retry_of_an_alias_skips_the_members_who_have_the_message():
    with murder.Node() as node:
        backend = Backend(node, "a")
        node.user("john")
        for name in ("jane", "full"):
            node.ctl("user", "set", name, "--backend", "a")
        node.ctl("alias", "add", "all", "jane", "full", "john")
        backend.script = {"end full": "452 mailbox is full"}
        assert codes(node, "all") == [452]
        backend.script = {}
        assert codes(node, "all") == [250]
        assert backend.ended.count("jane") == count(node, "john") == 1
        assert backend.ended.count("full") == 2


@test
def a_catch_all_gets_what_the_default_backend_does_not_know():
    node = murder.Node()
    port = perimeter.listen(node, "socketmap")
    with node:
        node.user("john")
        node.ctl("alias", "add", "@example.org", "john")
        backend = Backend(node, "a", "--default")
        replies = {"none@example.org": "550 5.1.1 who?",
                   "known@example.org": "250 ok",
                   "locked@example.org": "550 5.2.1 disabled",
                   "later@example.org": "451 4.3.0 later",
                   "none@example.net": "550 5.1.1 who?"}
        backend.script = {"RCPT " + to: text for to, text in replies.items()}
        assert codes(node, *replies) == [250, 250, 550, 451, 550]
        assert codes(node, "none@example.org", text=message(2)) == [250]
        assert backend.ended == ["known@example.org"]
        assert count(node, "john") == 2
        assert node.await_port(port)
        assert [Socketmap(port).ask("recipients", to)[:4] for to in replies
                ] == ["OK j", "OK k", "NOTF", "TEMP", "NOTF"]


@test
def a_catch_all_that_is_too_large_defers_unknown_addresses():
    with murder.Node() as node:
        node.user("a0")
        for number in range(101):
            node.ctl("alias", "add", f"a{number + 1}", f"a{number}")
        node.ctl("alias", "add", "@example.org", "a101")
        backend = Backend(node, "a", "--default")
        backend.script = {"RCPT none@example.org": "550 5.1.1 who?"}
        found = codes(node, "none@example.org", "known@example.org")
        assert found == [451, 250], found


@test
def the_envelope_and_chunks_are_passed_on():
    with murder.Node() as node, node.lmtp() as lmtp:
        backend = Backend(node, "a", "--default", "--user", "proxy")
        backend.script = {"XCLIENT": "220 hello", "AUTH": "235 welcome",
                          "LHLO": "250-a\r\n250-AUTH LOGIN PLAIN\r\n250-SIZE"
                                  "\r\n250-8BITMIME\r\n250 XCLIENT ADDR TTL"}
        lmtp.expect(220, "XCLIENT TTL=3")
        lmtp.expect(250, 'MAIL FROM:<"a b"@x> SIZE=9 BODY=8BITMIME SMTPUTF8')
        lmtp.expect(250, 'RCPT TO:<"c d"@x>')
        lmtp.sock.sendall(b"BDAT 3\r\na\n.BDAT 2 LAST\r\n\nb")
        assert lmtp.reply()[0] == lmtp.reply()[0] == 250
        assert backend.commands[:7] == [
            "LHLO localhost", "XCLIENT ADDR=127.0.0.1 TTL=2", "LHLO localhost",
            "AUTH PLAIN AHByb3h5AHNlY3JldA==",
            'MAIL FROM:<"a b"@x> SIZE=9 BODY=8BITMIME', 'RCPT TO:<"c d"@x>',
            "DATA"], backend.commands
        assert backend.messages[0].endswith(b"\r\na\r\n.\r\nb\r\n")


@test
def trouble_before_the_end_is_temporary_and_spares_the_others():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        node.user("john")
        scripts = [{step: text}
                   for step in ("greeting", "LHLO", "MAIL", "RCPT", "DATA")
                   for text in (CLOSE, "421 bye", "530 5.7.0 log in", "* OK",
                                "503 what", "554 5.4.6 loop", "2" * 5000)]
        scripts += [{"MAIL": "550 no"}, {"DATA": "250 ok"}, {"RCPT": "354 x"},
                    {"MAIL": "250 ok\r\n" * 3}, {"LHLO": "250-x\r\n" * 200}]
        for number, backend.script in enumerate(scripts):
            got = deliver(node, "jane", "john", "jim", text=message(number))
            assert [code for code, _ in got] == [451, 250, 451], (
                backend.script, got)
        assert not backend.messages and count(node, "john") == len(scripts)
        node.ctl("backend", "set", "a", "--lmtp", "")
        assert "no LMTP address" in deliver(node, "jane")[0][1]


@test
def a_full_disk_here_spares_the_backend():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        node.user("john")
        node.stop()
        config = pathlib.Path(node.config)
        config.write_text(config.read_text().replace(
            "store = {", 'message_max = "1M"; store = { space_min = "1024G";'))
        node.start()
        for size in (0, 900000):
            text = message(size, size)
            assert codes(node, "john", "jane", text=text) == [452, 250]
            assert backend.messages.pop().endswith(text)
        text = message(2, 1100000)
        assert codes(node, "john", "jane", text=text) == [552, 552]
        assert not backend.messages


@test
def an_unknown_outcome_closes_after_the_known_replies():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        node.user("john")
        for end in (CLOSE, "421 bye", "nonsense"):
            backend.script = {"end second": end}
            with begin(node, "john", "first", "second") as lmtp:
                send(lmtp)
                assert lmtp.reply()[0] == lmtp.reply()[0] == 250
                assert is_closed(lmtp)
        assert count(node, "john") == 1


@test
def a_backend_that_hangs_is_given_up():
    if not murder.has_faults():
        return
    tune = "lmtp_command_ms=2000,lmtp_delivery_ms=500,lmtp_stall_ms=500"
    with murder.Node(env={"MURDER_TUNE": tune}) as node:
        backend = Backend(node, "a", "--default")
        for step in ("greeting", "RCPT", "DATA"):
            backend.script = {step: HANG}
            assert codes(node, "jane") == [451], step
    tune = tune.partition(",")[2]
    with murder.Node(env={"MURDER_TUNE": tune}) as node:
        backend = Backend(node, "a", "--default")
        backend.script = {"end": HANG}
        with begin(node, "jane") as lmtp:
            send(lmtp)
            assert is_closed(lmtp)
        backend.reads.clear()
        assert codes(node, "jane", text=b"x" * 30000000 + b"\r\n") == [451]


@test
def one_backend_cannot_take_all_connections():
    if not murder.has_faults():
        return
    with murder.Node(env={"MURDER_TUNE": "forward_connections=8"}) as node:
        Backend(node, "a", "--default")
        Backend(node, "b")
        node.ctl("user", "set", "john", "--backend", "b")
        waiting = [begin(node, "jane") for _ in range(4)]
        [(code, text)] = deliver(node, "jane")
        assert code == 451 and "too many deliveries" in text, text
        assert codes(node, "john") == [250]
        with waiting.pop() as lmtp:
            lmtp.expect(250, "RSET")
            assert codes(node, "jane") == [250]
        for lmtp in waiting:
            lmtp.sock.close()


@test
def a_slow_backend_slows_the_sender_down():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        backend.reads.clear()
        text = (b"x" * 998 + b"\r\n") * 40000
        with begin(node, "jane") as lmtp:
            lmtp.expect(354, "DATA")
            sent = 0
            while sent < len(text) and has_room(lmtp.sock):
                sent += lmtp.sock.send(text[sent:sent + 65536])
            assert sent < len(text), "the node has buffered the whole message"
            backend.reads.set()
            lmtp.sock.settimeout(PATIENCE_S)
            lmtp.sock.sendall(text[sent:] + b".\r\n")
            assert lmtp.reply()[0] == 250
        assert backend.messages[0].endswith(text)


@test
def an_abandoned_or_rerouted_message_is_not_delivered():
    with murder.Node() as node:
        backend = Backend(node, "a")
        node.user("jane")
        node.ctl("user", "set", "jane", "--backend", "a")
        with begin(node, "jane") as lmtp:
            lmtp.expect(250, "RSET")
        with begin(node, "jane") as lmtp:
            lmtp.expect(354, "DATA")
            lmtp.sock.sendall(message(1))
        with begin(node, "jane") as lmtp:
            node.ctl("user", "set", "jane", "--local")
            send(lmtp)
            assert lmtp.reply()[0] == 451
        assert codes(node, "jane") == [250]
        assert not backend.messages and count(node, "jane") == 1


@test
def a_local_shared_folder_takes_mail_if_anyone_may_post():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        node.user("john")
        node.ctl("mailbox", "create", "news")
        node.ctl("mailbox", "acl", "user.john", "anyone", "p")
        assert codes(node, "+news@example.org") == [550]
        node.ctl("mailbox", "acl", "news", "anyone", "lrsp")
        assert codes(node, "+news@example.org") == [250]
        assert not backend.commands
        node.ctl("backend", "remove", "a", "--accept-unchecked")
        assert codes(node, "+news", "+user.john", text=message(2)) == [250, 550]
        with node.imap("john") as imap:
            assert ok(imap.select('"Shared Folders/news"')) == [b"2"]
        node.verify()


@test
def a_node_stops_although_a_backend_hangs():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        backend.script = {"end": HANG}
        with begin(node, "jane") as lmtp:
            send(lmtp)
            assert backend.hangs.wait(PATIENCE_S)
            node.stop()
            assert is_closed(lmtp)


@test
def a_node_stops_with_connections_in_any_state():
    with murder.Node() as node:
        backend = Backend(node, "a", "--default")
        backend.script = {"QUIT": HANG, "RCPT slow": HANG}
        idle, asking = begin(node, "jane"), begin(node)
        asking.sock.sendall(b"RCPT TO:<slow>\r\n")
        assert backend.hangs.wait(PATIENCE_S)
        assert codes(node, "jane") == [250]
        backend.hangs.clear()
        backend.script = {"greeting": HANG, "QUIT": HANG}
        check = threading.Thread(target=node.run_ctl, args=("backend", "check"))
        check.start()
        assert backend.hangs.wait(PATIENCE_S)
        node.stop()
        check.join()
        assert idle.reply()[0] == 421 and asking.reply()[0] in (421, 451)


@test
def check_says_that_a_host_name_is_unknown():
    """The label is too long for DNS, so no name server is asked."""
    place = "x" * 64 + ".invalid:1"
    with murder.Node() as node:
        node.ctl("backend", "add", "a", "--imap", place, "--lmtp", place,
                 "--user", "")
        status, answer = node.try_ctl("backend", "check")
        assert status == 1, answer
        for protocol in ("imap", "lmtp"):
            text = answer["backends"][0][protocol]["text"]
            assert text.startswith("cannot resolve the host name"), text


@test
def loops_end_with_a_temporary_failure():
    with murder.Node() as node, murder.Node() as other:
        add(node, "next", node.lmtp_port, "--default")
        (code, text), = deliver(node, "jane")
        assert code == 451 and "back to this cluster" in text, text
        node.ctl("backend", "set", "next", "--imap",
                 "127.0.0.1:%d" % node.imap_port)
        status, answer = node.try_ctl("backend", "check")
        assert status == 1, answer
        for protocol in ("imap", "lmtp"):
            assert "loop" in answer["backends"][0][protocol]["text"], answer
        node.ctl("backend", "set", "next", "--lmtp",
                 "127.0.0.1:%d" % other.lmtp_port)
        add(other, "next", node.lmtp_port, "--default")
        (code, text), = deliver(node, "jane")
        assert code == 451 and "too many proxies" in text, text


if __name__ == "__main__":
    test.run()
