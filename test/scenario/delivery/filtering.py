#!/usr/bin/env python3
"""Sieve scripts file, redirect and answer mail, and a retry repeats nothing."""

import murder
from login_client import events
from sieve_site import (SENDER, Relay, create, deliver, drain, fetch, letter,
                        new_node, numbers, put, send)

test = murder.Tests()


@test
def a_script_acts_once_however_often_the_mta_retries() -> None:
    relay = Relay()
    with new_node(relay.setting + "mail_groups = 2;") as node:
        assert node.user("jane") != node.user("bob")
        create(node, "bob", "Team")
        node.ctl("mailbox", "acl", "user.bob.Team", "jane", "lp")
        put(node, "jane", """
            vacation :subject "Away" "Back on Monday.";
            if header :is "subject" "message 1" {
                fileinto :create :flags ["\\\\Seen", "work"] "Work/New";
                fileinto :flags "\\\\Flagged" "Other Users/bob/Team";
                redirect "jane@example.com";
            } elsif header :is "subject" "message 2" {
                discard;
            } elsif header :is "subject" "message 3" {
                fileinto "Missing";
            }""")
        deliver(node, 1, 2, 3, 4, 1, 2)
        put(node, "jane", 'fileinto :create "Other";')
        deliver(node, 1, 2, 3)
        put(node, "jane", None)
        deliver(node, 1, 2, 3)
        drain(node)

        assert numbers(node) == [3, 4]
        assert numbers(node, "Work/New") == numbers(node, "Team", "bob") == [1]
        assert "(\\Seen work)" in fetch(node, "jane", "Work/New", "FLAGS")
        assert "FLAGS ()" in fetch(node, "bob", "Team", "FLAGS")
        with node.imap("jane") as imap:
            assert imap.select("Other")[0] == "NO"
            assert b"Work/New" in imap.lsub()[1][-1]

        assert [mail[:2] for mail in relay.received] in (
            [("", SENDER), (SENDER, "jane@example.com")],
            [(SENDER, "jane@example.com"), ("", SENDER)])
        [reply], [redirect] = relay.to(SENDER), relay.to("jane@example.com")
        assert reply["Subject"] == "Away" and "Monday" in reply.get_payload()
        assert redirect["X-Sieve-Redirected-From"] == "jane@example.org"
        assert redirect["Return-Path"] is None
        assert redirect.get_payload() == "line of message 1\r\n"

        assert len(events(node, event="duplicate")) == 8
        assert len(events(node, event="delivery", sieve="fileinto")) == 2
        assert len(events(node, event="sieve", action="discard")) == 1
        assert events(node, event="sieve_error", script="main", line="11")

        put(node, "bob", 'ereject "No, thanks.";')
        assert send(node, letter(5), "bob", "jane") == [
            "550 5.7.1 No, thanks.", "250"]
        assert numbers(node, user="bob") == []
        node.verify()


@test
def a_script_sees_the_address_that_the_mta_expanded() -> None:
    with new_node('sieve.recipient_header = "X-Original-To";') as node:
        node.user("jane")
        put(node, "jane", """
            if envelope :localpart "to" "sales" { fileinto :create "Sales"; }
            """)
        for number, header in enumerate((
                b"X-Original-To: sales@example.org\r\n", b"",
                b"X-Original-To: jane\r\nX-Original-To: sales@a.b\r\n"), 1):
            assert send(node, header + letter(number), "jane") == ["250"]
        assert (numbers(node, "Sales"), numbers(node)) == ([1], [2, 3])


@test
def the_expanded_address_is_parsed() -> None:
    sales = ("Sales <sales@a.b>", '"Doe, J" <sales@a.b> (x@y.z)', "<sales@a.b>",
             "sales@a.b (the team)", "Sales\r\n\t<sales@a.b>", "\r\n sales@a.b",
             '"sales"@a.b', "sales@a.b, x@y.z", "<@relay.example:sales@a.b>")
    quoted = ('"a \\"b"@a.b', 'A <"a \\"b"@a.b>')
    invalid = ("", "<>", "sales", "Team: sales@a.b;", "The sales@a.b", "(x)")
    with new_node('sieve.recipient_header = "X-Original-To";') as node:
        node.user("jane")
        create(node, "jane", "Sales", "Quoted", "Own")
        put(node, "jane", """
            if allof(envelope "to" "sales@a.b", envelope :user "to" "sales",
                     envelope :domain "to" "a.b") { fileinto "Sales"; }
            if envelope :localpart "to" "a \\"b" { fileinto "Quoted"; }
            if envelope "to" "jane@example.org" { fileinto "Own"; }
            """)
        for folder, values in dict(Sales=sales, Quoted=quoted,
                                   Own=invalid).items():
            for number, value in enumerate(values):
                assert send(node, letter(
                    number, header=f"X-Original-To: {value}\r\n")) == ["250"]
            assert numbers(node, folder) == list(range(len(values))), folder


if __name__ == "__main__":
    test.run()
