#!/usr/bin/env python3
"""The client of the SMTP relay: logins, timeouts and missing extensions."""

import tempfile

import murder
from login_client import events
from sieve_site import (SENDER, Relay, deliver, drain, letter, new_node,
                        numbers, put, send)

test = murder.Tests()


@test
def a_slow_relay_with_only_auth_login_gets_one_copy() -> None:
    relay = Relay()
    relay.offers, relay.scan_s = ["AUTH XOAUTH2 LOGIN"], 0.3
    tune = "lmtp_delivery_ms=1,outgoing_retry_ms=1"
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(b"\xef\xbb\xbfsecret\r\n")
        with new_node(relay.setting + 'smtp.user = "me"; smtp.tls = "none"; '
                      f'smtp.password_file = "{file.name}";',
                      env={"MURDER_TUNE": tune}) as node:
            node.user("jane")
            put(node, "jane", 'redirect "kim@example.net";')
            deliver(node, 1)
            drain(node)
    assert len(relay.received) == 1
    assert set(relay.logins) == {b"me", b"secret"}


@test
def what_the_relay_cannot_take_is_kept() -> None:
    relay = Relay()
    relay.offers = ["SIZE 5000"]
    with new_node(relay.setting) as node:
        node.user("jane")
        put(node, "jane", 'redirect "jörg@example.net";')
        deliver(node, 1)
        put(node, "jane", 'redirect "kim@bücher.example";')
        for text in letter(2, size=6000), letter(3) + b"\xe4\r\n", letter(4):
            assert send(node, text) == ["250"]
        drain(node)
        assert sorted(numbers(node)) == [1, 2, 3]
        assert sorted(event["reason"].split()[-1] for event in events(
            node, event="outgoing", result="refused")) == [
                "8BITMIME", "SIZE", "SMTPUTF8"]
        relay.replies["EHLO", ""] = "502 unknown command"
        deliver(node, 5)
        drain(node)
        assert len(relay.to("kim@xn--bcher-kva.example")) == 2
        assert len(relay.received) == 2


@test
def a_whole_vacation_text_passes_a_relay_without_8bitmime() -> None:
    text = "Grüße aus Köln\r\n\r\nJane"
    plain = "Content-Type: text/plain; charset=utf-8\r\n"
    reasons = [text, plain + text, f"{plain}\r\n{text}",
               f"{plain}Content-Transfer-Encoding: 8bit\r\n\r\n{text}",
               "Content-Type: multipart/mixed; boundary=b\r\n\r\n"
               f"--b\r\n{plain}\r\n{text}\r\n--b--"]
    relay = Relay()
    relay.offers = []
    with new_node(relay.setting) as node:
        node.user("jane")
        for number, reason in enumerate(reasons):
            put(node, "jane", f'vacation :mime "{reason}";')
            deliver(node, number)
        drain(node)
    texts = [list(reply.walk())[-1].get_payload(decode=True).decode().strip()
             for reply in relay.to(SENDER)]
    assert texts == [text] * len(reasons), texts


test.run()
