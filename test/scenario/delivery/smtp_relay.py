#!/usr/bin/env python3
"""The client of the SMTP relay: logins, timeouts and missing extensions."""

import tempfile
from email.header import decode_header, make_header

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


@test
def replies_with_utf8_addresses_pass_a_7bit_relay_or_are_logged() -> None:
    domain, labels = "bücher.example", "xn--bcher-kva.example"
    jane = f"jane@{domain}"
    relay = Relay()
    relay.offers = []
    with new_node(relay.setting + "sieve.restrict_from = false;"
                  + 'sieve.vacation_sender = "recipient";') as node:
        node.user(jane)
        for sender, script in (
                (f"ann@{domain}", f'vacation :from "Jäne <{jane}>" "weg";'),
                (SENDER, 'vacation :from "jörg@example.org" "weg";'),
                ("zoë@example.net", 'vacation "weg";'),
                ("sam@example.net", 'require "enotify"; '
                 'notify "mailto:kim@b%C3%BCcher.example";')):
            put(node, jane, script)
            with node.lmtp() as lmtp:
                lmtp.expect(250, f"MAIL FROM:<{sender}> SMTPUTF8")
                lmtp.expect(250, f"RCPT TO:<jane+ö@{domain}>")
                lmtp.expect(354, "DATA")
                lmtp.expect(250, letter(len(script), jane).decode() + ".")
        drain(node)
        refused = events(node, event="outgoing", result="refused")
    assert [(event["kind"], event["reason"].split()[-1])
            for event in refused] == [("vacation", "SMTPUTF8")], refused
    assert all(text.isascii() for _, _, text in relay.received)
    assert sorted(sender for sender, _, _ in relay.received) == [
        "", "", f"jane@{labels}"]
    for to, name, value in (
            (f"ann@{labels}", "From", f"Jäne <jane@{labels}>"),
            (f"ann@{labels}", "To", f"<ann@{labels}>"),
            (SENDER, "From", "<jörg@example.org> :;"),
            (f"kim@{labels}", "Auto-Submitted",
             f'auto-notified; owner-email="jane@{labels}"')):
        reply, = relay.to(to)
        assert str(make_header(decode_header(reply[name]))) == value, str(reply)


test.run()
