#!/usr/bin/env python3
"""listen.auth, with a client that speaks as Postfix does."""

import base64
import os
import socket
import ssl
import stat
import subprocess

import cluster
import login_client
import murder
import perimeter
from login_client import await_events
from mta_client import Auth, encode

test = murder.Tests()


class Scram(login_client.Client):
    """Carries that client's SCRAM exchange to listen.auth."""

    def __init__(self, auth: Auth) -> None:
        self.auth = auth
        self.answer = ""

    def authenticate(self, mechanism: str, initial: str = "") -> None:
        self.answer = self.auth.ask("AUTH", "5", mechanism,
                                    "resp=" + encode(initial))

    def challenge(self) -> str:
        return base64.b64decode(self.answer.split("\t")[2]).decode()


@test
def every_mechanism_gives_the_stored_name() -> None:
    node = murder.Node()
    port = perimeter.listen(node, "auth")
    with node:
        node.user("jane")
        password = murder.PASSWORD % "jane"
        auth = Auth(port)
        assert "MECH\tPLAIN\tplaintext" in auth.handshake
        assert auth.plain("JANE", password) == "OK\t1\tuser=jane"
        assert auth.plain("jane", "wrong") == "FAIL\t1\tuser=jane"
        assert auth.plain("nobody") == "FAIL\t1\tuser=nobody"
        assert auth.ask("AUTH", "2", "LOGIN", "resp=").startswith("CONT\t2\t")
        assert auth.ask("CONT", "2", encode("jane")).startswith("CONT\t2\t")
        assert auth.ask("CONT", "2", encode(password)) == "OK\t2\tuser=jane"
        proof = Scram(auth).scram_proof("jane", password)
        assert auth.ask("CONT", "5", proof).startswith("CONT\t5\tdj")
        assert auth.ask("CONT", "5", "") == "OK\t5\tuser=jane"
        proof = Scram(auth).scram_proof("jane", "wrong")
        assert auth.ask("CONT", "5", proof) == "FAIL\t5\tuser=jane"
        assert node.ctl("session", "list")["sessions"] == []

        node.user("root")
        node.ctl("user", "set", "root", "--admin")
        assert auth.plain("root", target="jane").endswith("permission denied")
        assert auth.plain("jane*root", murder.PASSWORD % "root").startswith(
            "FAIL")
        node.ctl("user", "set", "jane", "--disable")
        assert auth.plain("jane").endswith("reason=account is disabled")


@test
def the_smtp_client_is_logged_and_throttled() -> None:
    node = murder.Node(login='delay = "0s"; failures_per_address = 1;')
    port = perimeter.listen(node, "auth")
    with node:
        node.user("jane")
        guessers = [Auth(port) for _ in range(30)]
        for number, auth in enumerate(guessers):
            guess = encode(f"\0jane\0wrong{number}")
            auth.sock.sendall(
                f"AUTH\t1\tPLAIN\trip=192.0.2.66\tresp={guess}\n".encode())
        await_events(node, 1, event="refused", reason="throttled",
                     proto="smtp", ip="192.0.2.66", via="127.0.0.1")
        await_events(node, 1, event="login_failed", ip="192.0.2.66",
                     user="jane")
        assert Auth(port).plain("jane", address="fe80::1%eth0").startswith("OK")
        await_events(node, 1, event="login", proto="smtp", ip="fe80::1",
                     user="jane", tls="yes")
        assert Auth(port).plain("jane", address="unknown").startswith("OK")
        await_events(node, 1, event="login", proto="smtp", ip="unknown")


@test
def a_temporary_failure_is_no_fail() -> None:
    nodes = cluster.Cluster(3)
    port = perimeter.listen(nodes[0], "auth")
    with nodes:
        nodes.user("jane")
        nodes[1].kill()
        nodes[2].kill()
        assert Auth(port).plain("jane") == ""
        assert Auth(port).plain("john") == ""


@test
def only_trusted_networks_connect_and_tls_can_be_required() -> None:
    node = murder.Node()
    port = perimeter.listen(node, "auth")
    secure = perimeter.listen(node, "auth", "tls")
    proxied = perimeter.listen(node, "auth", "proxy_protocol")
    perimeter.configure(node, 'proxy.trusted_networks = "127.0.0.1";')
    with node:
        with socket.create_connection(("127.0.0.1", proxied), 60) as sock:
            sock.sendall(perimeter.v1("192.0.2.25"))
            assert sock.recv(100) == b""
        await_events(node, 1, event="refused", proto="auth", ip="192.0.2.25",
                     reason="mta.trusted_networks")
        perimeter.configure(node, 'mta.trusted_networks = "127.0.0.2";')
        node.ctl("reload")
        assert Auth(port).handshake == [""]
        auth = Auth(port, "127.0.0.2")
        assert auth.ask("GET / HTTP/1.0") == ""
        await_events(node, 1, event="refused", ip="127.0.0.2",
                     reason="not Dovecot's authentication protocol")
        context = ssl.create_default_context(cafile=node.data + "/tls/cert.pem")
        with context.wrap_socket(
                socket.create_connection(("127.0.0.1", secure), 60,
                                         ("127.0.0.2", 0)),
                server_hostname="localhost") as tls:
            assert tls.recv(100).startswith(b"VERSION\t1\t")


@test
def a_unix_socket_gets_its_owner_group_and_mode() -> None:
    node = murder.Node()
    path = node.folder + "/with space"
    uid, gid = (1, 2) if os.getuid() == 0 else (os.getuid(), os.getgid())
    perimeter.listen(node, "auth", f"mode=0620 group={gid} owner={uid}",
                     "unix:" + path)
    with node:
        found = os.stat(path)
        assert (found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)) == (
            uid, gid, 0o620)
        assert Auth(path).handshake[-1] == "DONE"
        for options, address in (("owner=no-such-user", "unix:/a"),
                                 ("group=no-such-group", "unix:/b"),
                                 ("mode=0999", "unix:/c"),
                                 ("onwer=root", "unix:/d"),
                                 ("mode=0600", "127.0.0.1:1")):
            perimeter.listen(node, "auth", options, address)
        text = subprocess.run(
            [*node.program, "--config", node.config, "--check"],
            capture_output=True, text=True, check=False).stderr
        for words in ('no user "no-such-user"', 'no group "no-such-group"',
                      'like 0660, not "0999"', 'not "onwer=root"',
                      "only a Unix socket"):
            assert words in text, text


test.run()
