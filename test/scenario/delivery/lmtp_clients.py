#!/usr/bin/env python3
"""LMTP takes mail only from the site's MTAs, or after a login."""

import base64
import socket
import subprocess
from pathlib import Path

import murder
import perimeter
from polling import until

test = murder.Tests()
MAIL = "MAIL FROM:<a@example.net>"
MTA, STRANGER = "127.0.0.2", "127.0.0.3"


def report(node: murder.Node) -> str:
    return "".join(trouble["problem"] for trouble in node.status()["troubles"]
                   if trouble["kind"] == "lmtp_refused")


def log_in(lmtp: murder.Lmtp, user: str) -> int:
    text = f"\0{user}\0{murder.PASSWORD % user}".encode()
    return int(lmtp.command("AUTH PLAIN " + base64.b64encode(text).decode())[0])


def mail_code(family: int, address: object, header: bytes = b"") -> int:
    with socket.socket(family) as sock:
        sock.settimeout(60)
        sock.connect(address)  # type: ignore[arg-type]
        sock.sendall(header + f"LHLO a\r\n{MAIL}\r\nQUIT\r\n".encode())
        with sock.makefile("rb") as replies:
            return int(replies.readlines()[-2][:3])


@test
def a_stranger_is_deferred_and_reported_until_it_is_named() -> None:
    with murder.Node(settings=f'mta.trusted_networks = "{MTA}";') as node:
        node.user("jane")
        with murder.Lmtp(node.lmtp_port, source=MTA) as lmtp:
            assert lmtp.deliver("a@example.net", ["jane"],
                                murder.message(1))["jane"][0] == 250
        assert not report(node)
        with murder.Lmtp(node.lmtp_port, source=STRANGER) as lmtp:
            assert lmtp.command("XCLIENT ADDR=" + MTA)[0] == 501
            assert lmtp.command(MAIL + " SIZE=9999999999")[0] == 451
            assert lmtp.command("RCPT TO:<jane>")[0] == 503
            until(lambda: STRANGER in report(node), node.diagnosis)
            with node.lmtp() as local:
                assert local.command(MAIL)[0] == 451
            until(lambda: f"{STRANGER}, 127.0.0.1" in report(node),
                  node.diagnosis)
            config = Path(node.config)
            config.write_text(config.read_text().replace(MTA, "127.0.0.0/8"))
            node.ctl("reload")
            assert lmtp.command(MAIL)[0] == 250
        until(lambda: not report(node), node.diagnosis)


@test
def only_the_login_of_a_proxy_or_an_administrator_admits_a_stranger() -> None:
    with murder.Node(settings=f'mta.trusted_networks = "{MTA}";') as node:
        for user in "jane", "proxy", "admin":
            node.user(user)
        with node.lmtp() as lmtp:
            assert (log_in(lmtp, "jane"), lmtp.command(MAIL)[0]) == (535, 451)
        for user in "proxy", "admin":
            node.ctl("user", "set", user, "--" + user)
            with node.lmtp() as lmtp:
                assert log_in(lmtp, user) == 235
                assert lmtp.deliver("a@example.net", ["jane"],
                                    murder.message(1))["jane"][0] == 250


@test
def a_proxy_lends_no_trust_and_a_unix_socket_needs_none() -> None:
    node = murder.Node(settings='proxy.trusted_networks = "127.0.0.1";'
                       'mta.trusted_networks = [ "127.0.0.1", "192.0.2.25" ];')
    proxied = "127.0.0.1", perimeter.listen(node, "lmtp", "proxy_protocol")
    path = node.folder + "/lmtp"
    perimeter.listen(node, "lmtp", address="unix:" + path)
    with node:
        assert mail_code(socket.AF_UNIX, path) == 250
        for client, code in ("192.0.2.25", 250), ("192.0.2.66", 451):
            assert mail_code(socket.AF_INET, proxied,
                             perimeter.v1(client)) == code
        until(lambda: "192.0.2.66" in report(node), node.diagnosis)


@test
def the_check_fails_if_an_mta_would_be_cut_off() -> None:
    node = murder.Node()
    local, socket_path = '"127.0.0.1:0"', f'"unix:{node.folder}/lmtp"'
    for listeners, networks, status, is_mentioned in (
            (local, "", 0, False),
            (f'"localhost:0", {socket_path}', "", 0, False),
            ('"*:0"', "", 1, True),
            ('"127.0.0.1:0 proxy_protocol"', "", 1, True),
            ('"*:0"', '"192.0.2.25"', 0, False),
            (local, f'"{MTA}"', 0, False),
            (local, '"0.0.0.0/0"', 0, False),
            (local, '"192.0.2.25"', 1, True),
            (f"{local}, {socket_path}", '"192.0.2.25"', 0, True)):
        Path(node.config).write_text(
            f'data = "{node.data}"; listen.lmtp = [ {listeners} ];'
            f"mta.trusted_networks = [ {networks} ];"
            'proxy.trusted_networks = "127.0.0.1";')
        done = subprocess.run(
            [murder.BUILD + "/murderd", "--config", node.config, "--check"],
            capture_output=True, text=True, check=False)
        assert (done.returncode, "mta.trusted_networks" in done.stderr) == (
            status, is_mentioned), (listeners, networks, done)


if __name__ == "__main__":
    test.run()
