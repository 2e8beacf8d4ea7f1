#!/usr/bin/env python3
"""Sieve at delivery: folders, failures, the site's scripts and the records."""

import concurrent.futures
import subprocess
import tempfile
from pathlib import Path

import murder
from login_client import events
from murder import ok
from sieve_site import (REQUIRE, SENDER, Relay, create, deliver, drain, fetch,
                        letter, new_node, numbers, put, send)

test = murder.Tests()

SPAM = "X-Spam-Flag: YES\r\n"


def log_of(node: murder.Node) -> str:
    return Path(node.log).read_text(errors="replace")


@test
def an_inbox_has_dovecots_name_and_its_own_rights() -> None:
    with new_node() as node:
        node.user("jane")
        node.user("john")
        ok(node.imap("john").setacl("INBOX", "jane", "p"))
        ok(node.imap("jane").setacl("INBOX", "-anyone", "w"))
        put(node, "jane", """fileinto "Other Users/john/INBOX";
                             keep :flags "work \\\\Seen";""")
        deliver(node, 1)
        assert numbers(node, user="john") == [1]
        flags = fetch(node, "jane", "INBOX", "FLAGS")
        assert "Seen" in flags and "work" not in flags, flags


@test
def folders_have_the_names_that_clients_see() -> None:
    with new_node('namespace = { altnamespace = false; separator = "."; };'
                  ) as node:
        user = "jörg.b@example.org"
        node.user(user)
        put(node, user, """
            if envelope :detail "to" "lists" { addflag "list"; stop; }
            fileinto :create "INBOX.Büro.2026";
            fileinto :specialuse "\\\\Junk" :create "INBOX.Spam";
            fileinto :specialuse "\\\\Junk" :flags "twice" "INBOX.Unused";
            """)
        assert send(node, letter(1), user) == ["250"]
        node.ctl("mailbox", "create", "--user", user, "INBOX.lists")
        node.ctl("alias", "add", "info@example.org", user)
        assert send(node, letter(2), "info+lists@example.org") == ["250"]
        assert [(line["mailbox"], line["sieve"])
                for line in events(node, event="delivery")] == [
            ("INBOX.Büro.2026", "fileinto"), ("INBOX.Spam", "fileinto"),
            ("INBOX.lists", "keep")]
        assert not events(node, event="sieve_error")


@test
def a_folder_name_may_be_in_modified_utf7() -> None:
    with new_node() as node:
        node.user("jane")
        create(node, "jane", "B&APw-ro", "R&-D", "R&--D")
        put(node, "jane", 'fileinto :create "B&APw-ro"; fileinto "R&-D";')
        deliver(node, 1)
        assert [line["mailbox"] for line in events(node, event="delivery")
                ] == ["Büro", "R&-D"]


@test
def each_address_of_a_user_gets_its_own_actions() -> None:
    with new_node() as node:
        node.user("jane")
        create(node, "jane", "Sales")
        put(node, "jane", """
            if envelope :detail "to" "trap" { discard; }
            if envelope :detail "to" ["a", "b"] { fileinto "Sales"; }""")
        for number, details in enumerate((
                ("+trap", ""), ("", "+trap"), ("", "+a"), ("+a", "+b"),
                ("", "+other"))):
            for _ in ("delivery", "retry"):
                assert send(node, letter(number), *(
                    f"jane{detail}@example.org" for detail in details)) == [
                        "250", "250"]
        assert send(node, letter(5), "jane+trap@example.org") == ["250"]
        deliver(node, 5)
        assert numbers(node) == [0, 1, 2, 4, 5]
        assert numbers(node, "Sales") == [2, 3]


@test
def with_room_for_one_of_two_copies_the_message_is_kept() -> None:
    with new_node() as node:
        node.user("jane")
        create(node, "jane", "A", "B")
        node.ctl("user", "set", "jane", "--quota", "16K")
        put(node, "jane", 'fileinto "A"; fileinto "B";')
        assert send(node, letter(1, size=10_000)) == ["250"]
        assert send(node, letter(2, size=10_000))[0].startswith("452")
        assert [numbers(node, name) for name in ("INBOX", "A", "B")] == [
            [1], [], []]


@test
def a_failure_keeps_the_message_and_spares_other_recipients() -> None:
    with new_node("mail_groups = 2;") as node:
        for user in ("jane", "bob", "eve"):
            node.user(user)
        create(node, "bob", "Private", "Full")
        node.ctl("mailbox", "acl", "user.bob.Full", "jane", "li")
        put(node, "eve", 'fileinto :create "Sorted";')
        failures = {
            'fileinto "Other Users/bob/Private";': "does not give the user",
            'fileinto :create "Other Users/bob/New";': "may not create it",
            'fileinto :create "a//b";': "cannot exist: the name",
            'fileinto :create "Unused"; include "absent";': "absent",
            'redirect "a@example.com";': "smtp.relay is not set",
            'vacation "Away.";': "vacation reply: smtp.relay is not set",
            'fileinto "Other Users/bob/Full";': "quota exceeded",
        }
        for number, (script, reason) in enumerate(failures.items()):
            if "quota" in reason:
                node.ctl("user", "set", "bob", "--quota", "0.1K")
            put(node, "jane", script)
            assert send(node, letter(number), "jane@example.org", "eve") == [
                "250", "250"]
            assert reason in [line for line in log_of(node).splitlines()
                              if "sieve_error" in line][number], script
        every = list(range(len(failures)))
        assert numbers(node) == numbers(node, "Sorted", "eve") == every
        assert numbers(node, "Full", "bob") == []

        put(node, "bob",
            'if size :over 1K { discard; } else { fileinto "Full"; }')
        assert send(node, letter(8), "bob")[0].startswith("452 4.2.2")
        assert send(node, letter(9, size=2000), "bob") == ["250"]
        node.verify()


@test
def many_recipients_with_large_outcomes_get_their_mail() -> None:
    relay = Relay()
    with new_node(relay.setting + "mail_groups = 2;") as node:
        users = [f"u{i}@example.org" for i in range(40)]
        for i, user in enumerate(users):
            node.user(user)
            if i % 4:
                put(node, user, 'vacation "%s";' % ("away\n" * 3000))
        assert send(node, letter(1, to=",\r\n ".join(users)), *users) == [
            "250"] * 40
        drain(node)
        assert len(relay.to(SENDER)) == 30
        assert sorted(line["user"] for line in events(node, event="delivery")
                      ) == sorted(users)
        node.verify()


@test
def of_simultaneous_duplicates_one_is_the_first() -> None:
    with new_node() as node:
        node.user("jane")
        put(node, "jane", """
            if duplicate :header "x-ticket" { fileinto :create "Again"; }""")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            assert list(pool.map(lambda number: send(node, letter(
                number, header="X-Ticket: 7\r\n")), range(8))) == [["250"]] * 8
        [first] = numbers(node)
        assert send(node, letter(first, header="X-Ticket: 7\r\n")) == ["250"]
        assert sorted([first, *numbers(node, "Again")]) == list(range(8))


@test
def reject_sends_a_notice_where_a_refusal_would_not_do() -> None:
    relay = Relay()
    with new_node(relay.setting) as node:
        node.user("jane")
        node.user("bob")
        node.ctl("alias", "add", "team", "jane", "bob")
        put(node, "jane", 'reject "Not here.";')
        assert send(node, letter(1)) == ["550 5.7.1 Not here."]
        assert send(node, letter(2), "team") == ["250"]
        put(node, "jane", 'reject "Für niemanden.";')
        deliver(node, 3, 3)
        assert send(node, letter(4), sender="")[0].startswith("550 5.7.1")
        drain(node)
        assert [mail.get_content_type() for mail in relay.to(SENDER)] == [
            "multipart/report"] * 2
        assert numbers(node) == [] and numbers(node, user="bob") == [2]


@test
def the_sites_scripts_run_around_the_users_and_are_checked() -> None:
    with tempfile.TemporaryDirectory() as temp:
        site = Path(temp)
        for name, script in {
                "before/10.sieve": 'if exists "x-spam-flag" '
                                   '{ fileinto :create "Junk"; stop; }',
                "before/notes.txt": "no script",
                "after.sieve": 'addflag "last";',
                "global/big.sieve": 'if body :contains "message 3" '
                                    '{ fileinto :create "Three"; }'}.items():
            (site / name).parent.mkdir(exist_ok=True)
            (site / name).write_text(REQUIRE + script)
        node = new_node(f"""sieve = {{ before = "{site}/before";
            after = "{site}/after.sieve"; global_directory = "{site}/global";
            }};""")
        with node:
            node.user("jane")
            assert send(node, letter(1, header=SPAM)) == ["250"]
            put(node, "jane", 'include :global "big";', "rules", active=False)
            put(node, "jane", 'include "rules";')
            deliver(node, 2, 3)
            assert [numbers(node, folder) for folder in (
                "Junk", "INBOX", "Three")] == [[1], [2], [3]]
            assert "(last)" in fetch(node, "jane", "INBOX", "FLAGS")

            (site / "after.sieve").write_text("keep;\nfileinto;")
            place = f"sieve.after: {site}/after.sieve:2: "
            done = node.run_ctl("reload")
            assert done.returncode and place in done.stdout + done.stderr, done
            deliver(node, 4)
            assert fetch(node, "jane", "INBOX", "FLAGS").count("last") == 2
            node.stop()
            done = subprocess.run(
                [*node.program, "--config", node.config, "--check"],
                capture_output=True, text=True, check=False)
            assert done.returncode == 1 and place in done.stderr, done
            assert not node.try_start()
            assert "cannot start: " + place in log_of(node)

            (site / "after.sieve").write_text("keep;")
            node.start()
            (site / "after.sieve").write_text("discard;")
            node.ctl("reload")
            deliver(node, 5)
            assert numbers(node) == [2, 4]


@test
def records_follow_a_move_a_rename_and_a_backup() -> None:
    relay = Relay()
    script = """vacation :addresses "jane@example.org" "Away.";
        if duplicate :header "from" { discard; }"""
    with tempfile.TemporaryDirectory() as backup:
        with new_node(relay.setting + "mail_groups = 2;") as node:
            assert node.user("jane") == 1
            put(node, "jane", script)
            deliver(node, 1, 2)
            node.ctl("user", "move", "jane", "2")
            deliver(node, 2, 3)
            assert len(events(node, event="duplicate")) == 1
            assert numbers(node) == [1]
            node.ctl("user", "rename", "jane", "janet")
            assert send(node, letter(4), "janet") == ["250"]
            node.ctl("user", "rename", "janet", "jane")
            node.ctl("backup", backup)
            drain(node)
            assert len(relay.received) == 1

            node.ctl("user", "remove", "jane")
            node.user("jane")
            put(node, "jane", script)
            deliver(node, 5)
            drain(node)
            assert len(relay.received) == 2 and numbers(node) == [5]
            node.verify()
        with new_node(relay.setting) as node:
            node.ctl("restore", backup)
            deliver(node, 6)
            deliver(node, 7, sender="new@example.net")
            drain(node)
            assert [to for _, to, _ in relay.received[2:]] == [
                "new@example.net"]


@test
def deliveries_go_on_while_the_user_moves() -> None:
    with new_node("mail_groups = 2;") as node:
        node.user("jane")
        put(node, "jane", """if header :matches "subject" "*0" { discard; }
            else { fileinto :create "A"; fileinto :create "B"; }""")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            moves = pool.submit(lambda: [
                node.ctl("user", "move", "jane", group) for group in "2121"])
            count = 0
            while not moves.done():
                deliver(node, count, count // 2)
                count += 1
            moves.result()
        assert numbers(node, "A") == numbers(node, "B") == [
            number for number in range(count) if number % 10]
        assert len(events(node, event="duplicate")) == count
        node.verify()


@test
def a_retry_is_stored_again_once_the_user_has_deleted_the_copy() -> None:
    with new_node() as node:
        node.user("jane")
        put(node, "jane", 'fileinto :create "A";')
        deliver(node, 1)
        with node.imap("jane") as imap:
            ok(imap.select("A"))
            ok(imap.store("1", "+FLAGS", r"(\Deleted)"))
        deliver(node, 1)
        put(node, "jane", r'fileinto :flags "\\Deleted" "A";')
        deliver(node, 2, 2)
        assert numbers(node, "A") == [1, 1, 2]


if __name__ == "__main__":
    test.run()
