#!/usr/bin/env python3
"""The client's address behind a proxy: the PROXY protocol and IMAP ID."""

import base64
import contextlib
import os
import ssl
import subprocess

import murder
import perimeter
from murder import PASSWORD, message, ok
from perimeter import (LOCAL, TLS_TLV, await_event, connect, connect_imap,
                       listen, v1, v2)
from polling import pace

test = murder.Tests()

TRUST = 'proxy.trusted_networks = [ "127.0.0.1" ];'
STRICT = 'delay = "10ms";'  # no passwords without TLS
ID = 'ID ("x-originating-ip" "%s" "x-originating-port" "777")'


@test
def every_listener_gets_the_address_of_the_client():
    node = murder.Node(settings=TRUST + 'mta.trusted_networks = "192.0.2.3";')
    imap, imaps, lmtp, mupdate, monitor = (
        listen(node, name, "proxy_protocol")
        for name in ("imap", "imaps", "lmtp", "mupdate", "monitor"))
    with node:
        node.user("john")
        node.cyrus_user("cyrus")
        with connect_imap(imap, v1("192.0.2.1", 1001)) as client:
            client.ok("STARTTLS")
            client.start_tls()
            assert client.login("john").startswith("OK")
        await_event(node, r"event=login \S+ proto=imap ip=192.0.2.1 port=1001 "
                          r".* tls=yes via=127.0.0.1")
        with connect_imap(imaps, v2("2001:db8::2", 1002), tls=True) as client:
            assert client.login("john").startswith("OK")
        await_event(node, r"event=login .* ip=2001:db8::2 port=1002 ")
        with connect(lmtp, v2("192.0.2.3") + b"LHLO mx\r\nMAIL FROM:<>\r\n"
                    b"RCPT TO:<john@localhost>\r\nDATA\r\n") as client:
            assert "354 " in client.lines_to("354", "5")
            client.sock.sendall(message(1) + b".\r\n")
            assert client.line().startswith("250 ")
        await_event(node, r"event=delivery \S+ proto=lmtp ip=192.0.2.3 ")
        reader = node.imap("john")
        ok(reader.select("INBOX"))
        assert b"192.0.2.3" in ok(reader.fetch("1", "(BODY[HEADER])"))[0][1]
        reader.logout()
        plain = base64.b64encode(b"\0cyrus\0" + (PASSWORD % "cyrus").encode())
        with connect(mupdate, v1("192.0.2.4")) as client:
            client.send_line('a AUTHENTICATE "PLAIN" "%s"' % plain.decode())
            assert "a OK" in client.lines_to("a ")
        await_event(node, r"event=login \S+ proto=mupdate ip=192.0.2.4 ")
        with connect(monitor,
                    LOCAL + b"GET /health/live HTTP/1.0\r\n\r\n") as client:
            assert client.line() == "HTTP/1.1 200 OK\r\n"


@test
def a_header_may_come_in_pieces_or_with_the_handshake():
    node = murder.Node(settings=TRUST + 'proxy.timeout = "1m";')
    imap = listen(node, "imap", "proxy_protocol")
    imaps = listen(node, "imaps", "proxy_protocol")
    with node:
        node.user("john")
        for header in (v1("192.0.2.1"), v2("192.0.2.2", tlvs=TLS_TLV)):
            with connect_imap(imap) as client:
                for byte in header[:-1]:
                    client.sock.sendall(bytes([byte]))
                    pace(0.002)
                client.sock.sendall(header[-1:] + b"b NOOP\r\n")
                assert "b OK" in client.lines_to("b ")
                assert client.login("john").startswith("OK")
        await_event(node, r"event=login .* ip=192.0.2.1 ")
        await_event(node, r"event=login .* ip=192.0.2.2 ")
        hello = ssl.MemoryBIO()
        tls = ssl._create_unverified_context().wrap_bio(ssl.MemoryBIO(), hello)
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.do_handshake()
        with connect_imap(imaps, v2("192.0.2.3") + hello.read()) as client:
            assert client.read(1) == b"\x16"  # a ServerHello
        # Connections that wait for their header do not hold up a stop.
        with connect_imap(imap) as silent, \
                connect_imap(imap, b"PROXY TCP") as slow:
            with connect_imap(imap, LOCAL) as later:
                assert later.line().startswith("* OK")
            node.stop()
            assert silent.line() == slow.line() == ""


@test
def what_is_refused_is_logged_with_its_reason():
    node = murder.Node(settings=TRUST + 'proxy.timeout = "1s";')
    port = listen(node, "imap", "proxy_protocol")
    with node:
        connect_imap(port).close()  # a TCP health check
        for header, source, logged in (
                (v1("192.0.2.1"), "127.0.0.2", "untrusted .*trusted_networks"),
                (b"a LOGIN john x\r\n", "127.0.0.1", "bad_header .*not begin"),
                (b"PROXY " + b"x" * 200, "127.0.0.1", "bad_header .*107 bytes"),
                (v2("192.0.2.1", tlvs=bytes(6000)), "127.0.0.1",
                 "bad_header .*4096 bytes"),
                (b"", "127.0.0.1", "timeout .*no header"),
                (b"PROXY TCP4 1", "127.0.0.1", "timeout .*incomplete")):
            with connect_imap(port, header, source=source) as client:
                assert client.line() == ""
            await_event(node, r"WARN event=proxy_refused listener=imap ip=%s "
                              r"port=\d+ reason=%s" % (source, logged))
        assert perimeter.log_of(node).count("proxy_refused") == 6
        # Other listeners take no header, even from a trusted address.
        node.user("john")
        with connect_imap(node.imap_port, v1("192.0.2.9")) as client:
            assert "PROXY BAD" in client.lines_to("PROXY ")
            assert client.login("john").startswith("OK")
        await_event(node, r"event=login .* ip=127.0.0.1 ")


@test
def only_tls_at_the_proxy_makes_a_proxied_client_secure():
    node = murder.Node(settings=TRUST, login=STRICT)
    path = os.path.join(node.folder, "proxied")
    port = listen(node, "imap", "proxy_protocol")
    offloaded = listen(node, "imap", "tls_offloaded proxy_protocol")
    imaps = listen(node, "imaps", "proxy_protocol")
    listen(node, "imap", "proxy_protocol", "unix:" + path)
    with node:
        node.user("john")
        for place in (port, path):
            for header in (v1("192.0.2.1"), v2("127.0.0.1"), LOCAL,
                           b"PROXY UNKNOWN\r\n"):
                with connect_imap(place, header) as client:
                    assert "LOGINDISABLED" in client.line()
                    assert "[PRIVACYREQUIRED]" in client.login("john")
        with_tlv = v2("192.0.2.1", tlvs=TLS_TLV)
        for place, header, tls in ((port, with_tlv, False),
                                   (path, with_tlv, False),
                                   (imaps, with_tlv, True),
                                   (offloaded, v1("192.0.2.1"), False)):
            with connect_imap(place, header, tls) as client:
                greeting = client.line()
                assert "STARTTLS" not in greeting, greeting
                assert "SHA-256-PLUS" not in greeting, greeting
                assert client.login("john").startswith("OK")


@test
def limits_count_the_client_and_not_the_proxy():
    node = murder.Node(
        settings=TRUST + 'proxy.id_networks = [ "127.0.0.3" ];'
        'limits = { connections_per_address = 2; '
        'trusted_networks = [ "127.0.0.0/8" ]; };')
    port = listen(node, "imap", "proxy_protocol")
    with node, contextlib.ExitStack() as stack:
        node.user("john")
        for address in ("192.0.2.1", "192.0.2.1", "192.0.2.2"):
            client = stack.enter_context(connect_imap(port, v1(address)))
            assert client.login("john").startswith("OK")
        with connect_imap(port, v1("192.0.2.1")) as client:
            assert "too many connections from this address" in client.line()
        with connect_imap(node.imap_port, source="127.0.0.3") as client:
            client.command(ID % "192.0.2.1")
            assert "too many connections from this address" in client.line()


@test
def the_throttle_counts_the_client_and_not_the_proxy():
    node = murder.Node(
        settings=TRUST + 'limits.trusted_networks = [ "127.0.0.1" ];',
        login='plain_without_tls = true; delay = "0s"; failures_per_user = 1;')
    port = listen(node, "imap", "proxy_protocol")
    with node, contextlib.ExitStack() as stack:
        node.user("john")
        for number in range(30):
            stack.enter_context(connect_imap(
                port, v1("192.0.2.1") + b"a LOGIN john wrong%d\r\n" % number))
        await_event(node, r"event=refused .* ip=192.0.2.1 .*reason=throttled")
        with connect_imap(port, v1("192.0.2.2")) as client:
            assert client.login("john").startswith("OK")


@test
def id_names_the_client_once_and_only_from_a_trusted_proxy():
    node = murder.Node(settings=TRUST + 'proxy.id_networks = [ "127.0.0.1" ];')
    port = listen(node, "imap", "proxy_protocol")
    with node:
        for user, place, header, source, addresses, logged in (
                ("u1", node.imap_port, b"", "127.0.0.1", ["2001:db8::1"],
                 "ip=2001:db8::1 port=777 "),
                ("u2", node.imap_port, b"", "127.0.0.2", ["192.0.2.1"],
                 "ip=127.0.0.2 "),
                ("u3", port, v1("192.0.2.3"), "127.0.0.1", ["192.0.2.1"],
                 "ip=192.0.2.3 "),
                ("u4", node.imap_port, b"", "127.0.0.1",
                 ["no address", "127.0.0.1", "192.0.2.1"],
                 "ip=127.0.0.1 port=777 ")):
            node.user(user)
            with connect_imap(place, header, source=source) as client:
                for address in addresses:
                    client.ok(ID % address)
                client.ok("STARTTLS")
                client.start_tls()
                assert client.login(user).startswith("OK")
                client.ok(ID % "192.0.2.99")
            await_event(node, r"event=logout .* %s.*user=%s " % (logged, user))


@test
def wrong_settings_are_explained():
    node = murder.Node()
    with contextlib.ExitStack() as stack:
        stack.push(node)
        for text, said in (
                ('listen.imap = "*:1 proxy_protocol";',
                 ":1: listen.imap has proxy_protocol, which needs"),
                (TRUST + 'listen.imap = "*:1 tls_offloaded";',
                 "tls_offloaded without proxy_protocol"),
                (TRUST + 'listen.cluster = "*:1 proxy_protocol";',
                 "listen.cluster cannot use the PROXY protocol"),
                ('listen.imap = "*:1 proxy";', "then only proxy_protocol")):
            with open(node.config, "w", encoding="ascii") as out:
                out.write(text)
            done = subprocess.run([*node.program, "--config", node.config,
                                   "--check"], capture_output=True, text=True,
                                  check=False)
            assert done.returncode == 1 and said in done.stderr, done.stderr


test.run()
