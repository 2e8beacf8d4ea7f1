#!/usr/bin/env python3
"""Filters that come from Dovecot or Cyrus keep working."""

import base64
import random
import tempfile
from pathlib import Path

import layouts
import murder
from damage import await_whole
from murder import ok
from sieve_site import (
    Relay, create, deliver, drain, fetch, letter, new_node, numbers, put, send)

test = murder.Tests()

EDIT = 'require "editheader";'


def with_photo(number: int, text: str) -> bytes:
    photo = base64.encodebytes(random.Random(number).randbytes(1_200_000))
    return (f"Message-ID: <{number}@example.net>\nDate: 1 Jan 2026 00:00 Z\n"
            "Content-Type: multipart/mixed; boundary=b\n\n"
            f"--b\nContent-Type: image/jpeg\n\n{photo.decode()}"
            f"--b\n\n{text}\n--b--\n").replace("\n", "\r\n").encode()


def force(node: murder.Node, script: str) -> str:
    """Stores it as a migration does, and returns the warning."""
    return str(node.ctl("sieve", "put", "jane", "main", "-", "--activate",
                        "--force", stdin=script).get("warning", ""))


@test
def a_frontend_reads_and_edits_a_large_message() -> None:
    layout = layouts.Layout("replicated", {
        "b1": "master,backend", "b2": "master,backend",
        "b3": "master,backend,frontend", "f1": "frontend"})
    with layouts.Site(layout, "mail_groups = 1;") as site:
        node, front = site[2], site[3]
        node.user("jane")
        force(node, 'require "body"; if not body "ticket" { discard; }')
        assert send(front, with_photo(1, "ticket")) == ["250"]
        assert send(front, with_photo(2, "other")) == ["250"]
        force(node, EDIT + 'addheader "X-Tag" "a";')
        assert send(front, with_photo(3, "end")) == ["250"]
        deliver(front, 4)
        assert send(node, with_photo(5, "end")) == ["250"]
        assert numbers(front) == [1, 3, 4, 5]
        stored = fetch(front, "jane", "INBOX", "BODY.PEEK[]")
        assert stored.count("X-Tag: a") == 3
        assert with_photo(3, "end").decode() in stored
        assert with_photo(5, "end").decode() in stored
        await_whole(node)  # if it dropped out of an upload, it fetches the body


@test
def each_action_has_the_header_of_its_time() -> None:
    relay = Relay()
    with new_node(relay.setting + 'sieve.protected_headers = "Cc To";') as node:
        node.user("jane")
        node.user("bob")
        create(node, "jane", "Before", "After")
        put(node, "jane", EDIT + """fileinto "Before"; addheader "X-Tag" "a";
            redirect "r@example.net"; addheader "X-Tag" "b"; keep;
            deleteheader "to"; deleteheader "subject"; fileinto "After";""")
        for number, size in 2 * [(1, 0), (2, 300_000)]:  # with retries
            assert send(node, letter(number, size=size), "jane", "bob") == [
                "250", "250"]
        for user, folder, counts in (("bob", "INBOX", [0, 2, 2]),
                                     ("jane", "Before", [0, 2, 2]),
                                     ("jane", "INBOX", [4, 2, 2]),
                                     ("jane", "After", [4, 0, 2])):
            text = fetch(node, user, folder, "BODY.PEEK[HEADER]")
            assert [text.count(name) for name in (
                "X-Tag:", "Subject:", "\nTo:")] == counts, text
        drain(node)
        assert [(mail.get_all("X-Tag"), mail["Return-Path"])
                for mail in relay.to("r@example.net")] == 2 * [(["a"], None)]
        node.verify()


@test
def replies_and_their_senders() -> None:
    relay = Relay()
    her = "ann-marie@example.org"
    html = "<p>" + "休暇中です" * 100
    with new_node(relay.setting + """lmtp.detail_separator = "-";
            sieve.redirect_sender = "recipient";
            sieve.vacation_sender = "bounces@example.org";""") as node:
        node.user("ann@example.org")
        node.user(her)
        put(node, "ann@example.org", 'vacation "not asked";')
        put(node, her, f"""require "enotify"; redirect :copy "r@example.net";
            if envelope :detail "to" "x" {{ notify "mailto:n@example.net"; }}
            vacation :mime "Content-Type: multipart/mixed; boundary=b\n\n--b
Content-Type: text/html; charset=utf-8\n\n{html}\n--b--";""")
        to = "ann-marie-x@example.org"
        send(node, letter(1, to), to, "ann@example.org", sender="s@example.net")
        send(node, letter(2, to), to, sender="")
        drain(node)
        assert sorted((to[0], sender) for sender, to, _ in relay.received) == [
            ("n", ""), ("n", her), ("r", ""), ("r", to),
            ("s", "bounces@example.org")], relay.received
        reply, = relay.to("s@example.net")
        assert reply["From"] == f"<{her}>"
        assert list(reply.walk())[1].get_payload(decode=True) == html.encode()


@test
def default_script_new_folders_and_metadata() -> None:
    with tempfile.NamedTemporaryFile("w", buffering=1) as file:
        file.write('require "fileinto"; fileinto "New";\n')
        Path(file.name).chmod(0o644)
        with new_node(f"""sieve = {{ default_script = "{file.name}";
                create_folders = true; subscribe_folders = false; }};"""
                      ) as node:
            for user in ("jane", "bob"):
                node.user(user)
                with node.imap(user) as imap:
                    ok(imap.xatom("SETMETADATA", 'INBOX (/shared/a "on")'))
            deliver(node, 1)
            put(node, "jane", """require "mboxmetadata";
                if metadata "INBOX" "/Shared/A" "on" { fileinto "On"; }
                if metadataexists "Other Users/bob" "/shared/a" {
                    keep;
                }""")
            deliver(node, 2)
            node.ctl("mailbox", "acl", "user.bob", "jane", "lri")
            deliver(node, 3)
            assert "line 1: unknown test" in force(
                node, 'if odd { stop; } fileinto "Other Users/bob";')
            deliver(node, 4)
            assert [numbers(node, name) for name in ("New", "On", "INBOX")] == [
                [1], [2, 3], [3, 4]]
            assert numbers(node, user="bob") == []
            with node.imap("jane") as imap:
                assert "New" not in str(ok(imap.lsub()))


# The path to give, and the files. "a>b" is a link. The first file is active.
LAYOUTS = [
    ("", "sieve/a.sieve sieve/b.sieve sieve/dovecot.sieve>a.sieve"),
    ("sieve", "sieve/a.sieve sieve/b.sieve .dovecot.sieve>/gone/a.sieve"),
    ("", "sieve/dovecot.sieve sieve/b.sieve"),
    ("", ".sieve sieve/b.sieve"),
    ("", ".sieve/a.sieve .sieve/b.sieve current>.sieve/a.sieve"),
    ("", "sieve/scripts/a.sieve sieve/active.sieve>scripts/a.sieve"),
    ("jo/", "jo/a.sieve jo/b.sieve jo.sieve>jo/a.sieve"),
    ("", "other/b.sieve sieve/b.sieve .dovecot.sieve>other/b.sieve"),
    ("", "a.script a.bc b.script defaultbc>a.bc"),
    ("rules", "rules"),
]


def lay_out(folder: Path, files: str) -> None:
    for entry in files.split():
        name, _, target = entry.partition(">")
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        if target:
            (folder / name).symlink_to(target)
        else:
            (folder / name).write_text("# " + name)


@test
def import_finds_the_active_script() -> None:
    with tempfile.TemporaryDirectory() as top, murder.Node() as node:
        node.user("jane")
        for i, (path, files) in enumerate(LAYOUTS):
            lay_out(Path(top, str(i)), files)
            done = node.ctl("sieve", "import", "jane", f"{top}/{i}/{path}")
            assert done["scripts"][0]["active"], files
            assert node.ctl_text("sieve", "get", "jane") == (
                "# " + files.split()[0]), files
        for status, word, files in (
                (0, "no script is marked", "sieve/a.sieve"),
                (1, "not found", "sieve/a.sieve .dovecot.sieve>gone.sieve"),
                (1, "another link", "a.sieve b.sieve x>a.sieve y>b.sieve")):
            home = Path(tempfile.mkdtemp(dir=top))
            lay_out(home, files)
            done = node.run_ctl("sieve", "import", "jane", str(home))
            assert done.returncode == status and word in done.stderr, done


test.run()
