#!/usr/bin/env python3
"""Sieve scripts file, redirect and answer mail, and a retry repeats nothing."""

import concurrent.futures
import itertools

import murder
from imap_client import Imap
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


def keywords(count: int, size: int = 10) -> list[str]:
    return [f"k{number}".ljust(size, "x") for number in range(count)]


@test
def too_many_flags_misfile_nothing() -> None:
    many = keywords(3000)
    words, last = " ".join(many), many[-1]
    file = 'fileinto :create "Work";'
    scripts = (
        f'fileinto :create :flags "{words} \\\\Seen" "Work";',
        f'setflag "{words}"; addflag "\\\\Seen";' + file,
        "".join(f'addflag "{one}";' for one in [*many, "\\\\Seen"]) + file,
        f'addflag "v" "{words} \\\\Seen"; if hasflag "v" "{last}"'
        '{ fileinto :create :flags "${v}" "Work"; }',
        f'addflag ["{"x" * 5000}", "\\\\Seen", "{many[0]}"];' + file)
    with new_node() as node:
        node.user("jane")
        jane = Imap(node.imap_port, "jane")
        for number, script in enumerate(scripts, 1):
            put(node, "jane", script)
            deliver(node, number)
            assert not numbers(node), number
            jane.ok("EXAMINE Work")
            flags = jane.text(f"FETCH {number} FLAGS")
            assert "\\Seen" in flags and many[0] in flags, number
            assert node.log_text().count("without keywords such as '") == number

        put(node, "jane", f'addflag "{words} last"; removeflag "{words}";'
            + file)
        deliver(node, 6)
        assert "FLAGS (last)" in fetch(node, "jane", "Work", "FLAGS")

        put(node, "jane", f'addflag "{words} \\\\Seen";')
        deliver(node, 7)
        assert "\\Seen" in fetch(node, "jane", "INBOX", "FLAGS")


@test
def keywords_that_fit_no_command_misfile_nothing() -> None:
    with new_node() as node:
        node.user("jane")
        put(node, "jane", 'addflag "%s";' % " ".join(keywords(64, 63))
            + "".join(f'fileinto :create "F{n}";' for n in range(32)))
        deliver(node, 1)
        assert (numbers(node), numbers(node, "F31")) == ([], [1])
        assert "without keywords" in node.log_text()


def deliver_during(node: murder.Node, commands: list[str], count: int,
                   size: int = 0) -> None:
    """While jane repeats the commands, in which # is a new number each time."""
    jane, serial = Imap(node.imap_port, "jane"), itertools.count()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for number in range(count):
            text = letter(number, size=size)
            sending = pool.submit(send, node, text)
            for command in commands * 40:
                if not sending.done():
                    jane.command(command.replace("#", str(next(serial))))
            if (reply := sending.result()) != ["250"]:
                assert reply[0].startswith("451"), reply
                assert send(node, text) == ["250"]
    assert not numbers(node), events(node, event="sieve_error")


def numbers_in(node: murder.Node, pattern: str) -> list[int]:
    with Imap(node.imap_port, "jane") as jane:
        return sorted(number for line in jane.ok('LIST "" ' + pattern)
                      for number in numbers(
                          node, line.split('"/" ')[1].strip('"')))


def two_groups() -> murder.Node:
    return new_node("mail_groups = 2;")


def add_users(node: murder.Node) -> None:
    assert node.user("jane") != node.user("bob")
    create(node, "bob", "Team")
    node.ctl("mailbox", "acl", "user.bob.Team", "jane", "lrswipkxte")


@test
def a_folder_of_create_that_is_renamed_is_created_again() -> None:
    for to in "Work#", '"Other Users/bob/Team/Work#"':
        with two_groups() as node:
            add_users(node)
            put(node, "jane", 'fileinto :create "Work";')
            deliver_during(node, ["RENAME Work " + to], 8)
            assert numbers_in(node, "*Work*") == list(range(8))


@test
def a_folder_of_create_that_is_deleted_is_created_again() -> None:
    with new_node() as node:
        node.user("jane")
        put(node, "jane", 'require "editheader"; addheader "X" "y";'
            'fileinto :create "Work";')
        deliver_during(node, ["DELETE Work", "CREATE Work"], 6, 2000000)


@test
def a_script_that_has_seen_the_old_name_runs_again() -> None:
    with two_groups() as node:
        add_users(node)
        create(node, "jane", "WorkA")
        put(node, "jane", """
            if header :matches "subject" "*" { fileinto :create "Copy ${1}"; }
            if mailboxexists "WorkA" { fileinto "WorkA"; }
            else { fileinto "WorkB"; }""")
        deliver_during(node, ["RENAME WorkA WorkB", "RENAME WorkB WorkA"], 24)
        assert numbers_in(node, "Work*") == list(range(24))


@test
def a_folder_counts_if_it_exists_when_the_message_is_stored() -> None:
    with new_node() as node:
        node.user("jane")
        put(node, "jane", 'fileinto "Work"; fileinto :create "Work/New";')
        deliver(node, 1)
        assert (numbers(node), numbers(node, "Work")) == ([], [1])
        assert not events(node, event="sieve_error")


@test
def mail_does_not_follow_a_folder_to_another_owner() -> None:
    for groups, with_script in (1, False), (2, False), (2, True):
        with new_node(f"mail_groups = {groups};") as node:
            for user in "jane", "bob":
                node.user(user)
                create(node, user, "Team")
            put(node, "bob", "keep;")
            node.ctl("mailbox", "acl", "user.bob.Team", "jane", "lk")
            with node.lmtp() as lmtp:
                lmtp.expect(250, f"MAIL FROM:<{SENDER}>")
                lmtp.expect(250, "RCPT TO:<jane+Team@example.org>")
                if with_script:
                    lmtp.expect(250, "RCPT TO:<bob@example.org>")
                Imap(node.imap_port, "jane").ok(
                    'RENAME Team "Other Users/bob/Team/Old"')
                lmtp.expect(354, "DATA")
                lmtp.expect(451, letter(1).decode() + ".")
            assert send(node, letter(1), "jane+Team@example.org") == ["250"]
            assert numbers(node) == [1]


if __name__ == "__main__":
    test.run()
