#!/usr/bin/env python3
"""listen.socketmap, with a client that speaks as Postfix does."""

import contextlib
import socketserver
import threading
from collections.abc import Iterator

import cluster
import murder
import perimeter
from mta_client import Socketmap

test = murder.Tests()
NOTFOUND = "NOTFOUND "


class Lmtp(socketserver.StreamRequestHandler):
    """A backend whose reply to RCPT depends on the recipient."""

    REPLIES = {b"<jane@": b"250 2.1.5 ok", b'<"a> b"@': b"250 2.1.5 ok",
               b"<full@": b"552 5.2.2 over quota",
               b"<later@": b"451 4.3.0 later",
               b"<policy@": b"554 5.7.1 go away", b"<silent@": b""}
    silent = threading.Event()

    def handle(self) -> None:
        self.wfile.write(b"220 old\r\n")
        for line in self.rfile:
            assert not line.startswith(b"DATA")
            reply = b"250 ok"
            if line.startswith(b"RCPT"):
                reply = next((text for start, text in self.REPLIES.items()
                              if start in line), b"550 5.1.1 unknown")
            if reply:
                self.wfile.write(reply + b"\r\n")
            else:
                self.silent.set()


@contextlib.contextmanager
def backend() -> Iterator[int]:
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Lmtp) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@test
def the_maps_agree_with_lmtp() -> None:
    node = murder.Node(settings='default_domain = "example.org";')
    port = perimeter.listen(node, "socketmap")
    with node:
        for name in ("jane", "john", "gone", "ann@example.net"):
            node.user(name)
        node.ctl("alias", "add", "info", "jane", "john", "gone")
        node.ctl("alias", "add", "@example.net", "ann@example.net")
        node.ctl("user", "set", "gone", "--disable")
        node.ctl("user", "add", "--no-mailbox", "printer", stdin="secret")
        node.ctl("alias", "add", "office", "jane", "printer")
        node.ctl("domain", "add", "example.edu")
        node.ctl("mailbox", "create", "desk")
        node.ctl("alias", "add", "help", "jane", "--folder", "desk")
        node.ctl("alias", "add", "@example.edu", "help")
        maps = Socketmap(port)
        for key in ("+desk@example.org", "help+x@example.org", "x@example.edu"):
            assert maps.ask("folders", key) == "OK " + key
        for name, key, reply in (
                ("folders", "info@example.org", NOTFOUND),
                ("folders", "jane@example.org", NOTFOUND),
                ("folders", "help@example.com", NOTFOUND),
                ("aliases", "office@example.edu", "OK jane@example.org"),
                ("recipients", "printer@example.org", NOTFOUND),
                ("senders", "printer@example.org", "OK printer"),
                ("aliases", "office@example.org", "OK jane@example.org"),
                ("domains", "example.org", "OK example.org"),
                ("domains", "EXAMPLE.net", "OK EXAMPLE.net"),
                ("domains", "example.com", NOTFOUND),
                ("domains", ".example.org", NOTFOUND),
                ("recipients", "Jane+x@example.org", "OK jane"),
                ("recipients", "info@example.org", "OK jane, john"),
                ("recipients", "any@example.net", "OK ann@example.net"),
                ("recipients", "jane", NOTFOUND),
                ("recipients", "@example.net", NOTFOUND),
                ("recipients", "x" * 3000 + "@example.org", NOTFOUND),
                ("senders", "jane@example.org", "OK jane"),
                ("senders", "jane@example.com", NOTFOUND),
                ("aliases", "info@example.org",
                 "OK jane@example.org, john@example.org"),
                ("aliases", "info@example.com", NOTFOUND),
                ("aliases", "info+x@example.org", NOTFOUND),
                ("aliases", "jane@example.org", NOTFOUND),
                ("aliases", "example.org", NOTFOUND)):
            assert maps.ask(name, key) == reply, (name, key)
        addresses = [local + "@" + domain
                     for local in ("jane", "gone", "ann", "info", "x", "+news")
                     for domain in ("example.org", "example.net", "other.test")]
        with node.lmtp() as lmtp:
            replies = lmtp.deliver("a@example.com", addresses,
                                   murder.message(1))
        for address, (code, _) in replies.items():
            assert (maps.ask("recipients", address) != NOTFOUND) == (
                code == 250), address


@test
def the_default_backend_is_asked() -> None:
    node = murder.Node(settings='default_domain = "example.org";')
    port = perimeter.listen(node, "socketmap")
    with backend() as lmtp_port, node:
        node.user("john")
        node.ctl("backend", "add", "old", "--default", "--tls", "none",
                 "--imap", f"127.0.0.1:{murder.free_port()}", "--lmtp",
                 f"127.0.0.1:{lmtp_port}")
        maps = Socketmap(port)
        for local, reply in (("jane", "OK jane, jane@example.org"),
                             ("john", "OK john"), ("a> b", "OK *"),
                             ("full", "OK full, full@example.org"),
                             ("nobody", NOTFOUND),
                             ("later", "TEMP backend old: 451 4.3.0 later"),
                             ("policy", "TEMP backend old: 554 5.7.1 go away")):
            address = local + "@example.org"
            assert maps.ask("recipients", address) == reply, address
        maps.send("recipients", "silent@example.org")
        assert Lmtp.silent.wait(60)
        node.stop()
        assert maps.reply() == "TEMP backend old: the lookup was cancelled"


@test
def without_a_majority_every_answer_is_temporary() -> None:
    nodes = cluster.Cluster(3)
    port = perimeter.listen(nodes[0], "socketmap")
    with nodes:
        nodes[1].kill()
        nodes[2].kill()
        clients = {name: Socketmap(port) for name in
                   ("recipients", "senders", "aliases", "domains")}
        for name, client in clients.items():
            client.send(name, "nobody@example.org")
        for client in clients.values():
            assert client.reply().startswith("TEMP the node reaches no")


test.run()
