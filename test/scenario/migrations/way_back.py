#!/usr/bin/env python3
"""murderctl migrate back: repeated passes, refusals, and the switch."""

import contextlib
import imaplib
import json
import os
import re
import socket

import account
import backup_site as site
import murder
import source_site
from line_clients import Sieve, listening, uidls, write_maildir
from murder import message, ok
from panel_site import Panel, send, share
from polling import until, within

test = murder.Tests()
ACCEPT = "--accept-loss"
MOVED_WAIT_S = 30  # NODE_MOVED_WAIT_MS
SWITCH = ("--switch", "old", "--accept-unchecked")


def back(node, path, *words, **env):
    return site.run(node, "migrate", "back", path, ACCEPT, *words, **env)


def refused(node, path, *words, **options):
    return site.fails(node, "migrate", "back", path, ACCEPT, *words, **options)


def written(maildir):
    """{directory: {UID: (letters of the flags, bytes)}}"""
    found = {}
    for uidlist in maildir.rglob("dovecot-uidlist"):
        files = {one.name.split(":")[0]: one
                 for one in (uidlist.parent / "cur").iterdir()}
        lines = uidlist.read_text().splitlines()[1:]
        assert len(lines) == len(files)
        found[str(uidlist.parent.relative_to(maildir))] = {
            int(line.split()[0]): (file.name.split(",")[-1], file.read_bytes())
            for line in lines for file in [files[line.split(":")[1]]]}
    return found


def times(path):
    return {one: one.stat().st_ctime_ns for one in path.rglob("*")}


@contextlib.contextmanager
def with_backend():
    """The backend has no proxy user, and refuses connections."""
    with site.directory() as path, listening(murder.Node()) as node, \
            socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        node.ctl("backend", "add", "old", "--tls", "none", "--imap",
                 "127.0.0.1:%d" % closed.getsockname()[1])
        node.user("jane")
        site.append(node.imap("jane"), "INBOX", 1)
        yield path, node
        node.verify()


def delivery(node):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@example.org", ["jane"], message(9))["jane"][0]


@test
def a_second_pass_copies_the_changes_and_switches():
    with with_backend() as (path, node):
        jane = node.imap("jane")
        for number, folder in enumerate(("A", "B", "Gone", "INBOX"), 2):
            jane.create(folder)
            site.append(jane, folder, number)
        assert back(node, path)["messages"] == 5
        before = times(path)
        assert back(node, path)["messages"] == 0 and times(path) == before
        assert "1 user is here, 0 are on a backend" in node.ctl_text(
            "migrate", "back", str(path), ACCEPT)

        for old, new in (("A", "C"), ("B", "A"), ("C", "B")):
            ok(jane.rename(old, new))
        ok(jane.delete("Gone"))
        site.append(jane, "INBOX", 6)
        site.expunge(jane, "INBOX", "1")
        ok(jane.uid("STORE", "2", "+FLAGS", r"(\Seen Later)"))
        assert back(node, path, *SWITCH)["messages"] == 1
        found = written(path / "jane/Maildir")
        assert {name: found[name] for name in found if found[name]} == {
            ".": {2: ("Sa", message(5)), 3: ("", message(6))},
            ".A": {1: ("", message(3))}, ".B": {1: ("", message(2))}}
        assert ".Gone" not in found
        with contextlib.suppress(imaplib.IMAP4.abort):
            jane.noop()
            raise AssertionError("the session still shows the old mailbox")

        node.ctl("user", "set", "jane", "--local")
        assert delivery(node) == 250
        assert "Dovecot has served" in refused(node, path)


@test
def an_interrupted_switch_defers_and_resumes():
    with with_backend() as (path, node), node.lmtp() as early:
        early.expect(250, "MAIL FROM:<a@example.org>")
        early.expect(250, "RCPT TO:<jane>")
        refused(node, path, "jane", *SWITCH, status=site.CRASHED,
                MURDER_CRASH_AT="way_back_closed:1")
        early.expect(354, "DATA")
        early.sock.sendall(message(2) + b".\r\n")
        codes = early.reply()[0], delivery(node)
        assert codes == (451, 451), codes
        try:
            node.imap("jane")
            raise AssertionError("the login has succeeded")
        except imaplib.IMAP4.error as error:
            assert "UNAVAILABLE" in str(error), error
        assert "unfinished" in refused(node, path, "jane")
        assert "no server serves jane" in node.run_ctl("status").stdout

        assert back(node, path, "jane", *SWITCH)["switched"] == 1
        assert written(path / "jane/Maildir")["."] == {1: ("", message(1))}
        assert "no server serves" not in node.run_ctl("status").stdout


@test
def the_copy_here_is_frozen_until_it_is_removed():
    with with_backend() as (path, node):
        node.user("john")
        ok(node.imap("jane").setacl("INBOX", "john", "lri"))
        back(node, path, "jane", *SWITCH)
        john = node.imap("john")
        status, text = john.append(f'"{site.JANES}"', None, None, message(2))
        assert status == "NO" and b"UNAVAILABLE" in text[0], text
        assert len(account.folder(john, site.JANES).messages) == 1

        node.ctl("user", "remove", "jane", "--yes")
        node.ctl("mailbox", "undelete", "user.jane", "--with-credentials")
        node.ctl("user", "set", "jane", "--local")
        until(lambda: delivery(node) == 250, "jane gets no mail")
        assert len(account.folder(node.imap("jane"), "INBOX").messages) == 2


@test
def other_users_cannot_change_a_tree_that_has_left():
    """Such a change would be acknowledged, and never reach Dovecot."""
    with with_backend() as (path, node):
        node.user("john")
        jane, john = node.imap("jane"), node.imap("john")
        ok(jane.setacl("INBOX", "john", "lrswipkxtea"))
        for client, folder in ((jane, "INBOX/Work"), (john, "Mine")):
            ok(client.create(folder))
            site.append(client, folder, 2)
        top, work = f'"{site.JANES}"', f'"{site.JANES}/INBOX/Work"'
        ok(john.select(work))
        sieve = Sieve(node.sieve_port, "john")
        sieve.ok('PUTSCRIPT "s"', f'require "fileinto"; fileinto {work};')
        sieve.ok('SETACTIVE "s"')
        back(node, path, "jane", *SWITCH)

        new = f'"{site.JANES}/INBOX/Work/New"'
        changes = {
            "create": lambda: john.create(new),
            "rename into": lambda: john.rename("Mine", new),
            "rename out": lambda: john.rename(work, "Taken"),
            "setacl": lambda: john.setacl(top, "anyone", "l"),
            "delete": lambda: john.delete(work),
            "append": lambda: john.append(top, None, None, message(3)),
            "copy": lambda: john.copy("1", top),
            "store": lambda: john.store("1", "+FLAGS", r"(\Flagged)"),
            "move out": lambda: john.uid("MOVE", "1", "Mine"),
        }
        with within(MOVED_WAIT_S, "a write waits for the end of a move"):
            for name, change in changes.items():
                status, text = change()
                assert status == "NO" and re.match(
                    rb"\[(INUSE|UNAVAILABLE)", text[0]), (name, status, text)
            assert send(node, "john", "filed") == 451
        assert ok(john.fetch("1", "BODY[]"))[0][1] == message(2)
        ok(john.copy("1", "Mine"))
        assert "frozen copy" in node.run_ctl(
            "mailbox", "acl", "user.jane", "john", "lrswipkxte").stderr

        assert back(node, path, *SWITCH)["switched"] == 1
        assert len(written(path / "john/Maildir")[".Mine"]) == 2
        for user in ("jane", "john"):
            node.ctl("user", "set", user, "--local")
        ok(node.imap("john").create(new))


@test
def a_name_that_has_passed_on_gets_no_mail_and_no_shares():
    with site.directory() as path, source_site.new_node() as node:
        panel = Panel(source_site.Sqlite(path.parent / "accounts.db"))
        source_site.configure(node, panel.settings)
        for name in ("ann", "bob", "cay"):
            assert send(node, panel.add(name), name) == 250
        share(node, "bob", "anyone")
        node.ctl("source", "reconcile")
        panel.delete("ann")
        panel.add("ann", password="another")
        panel.delete("bob")
        node.ctl("source", "reconcile")
        assert "ann is held" in refused(node, path)
        assert not (path / "ann").exists()
        assert not (path / "bob/Maildir/dovecot-acl").exists()

        node.ctl("user", "rename", "ann", "ann.old")
        result = back(node, path)
        assert "the shares of INBOX" in str(result["not_carried"])
        assert "the home of bob" in str(result["set_up"])
        assert len(written(path / "ann.old/Maildir")["."]) == 1


@test
def nor_the_rights_and_the_earlier_copy_of_its_former_user():
    with site.directory() as path, source_site.new_node() as node:
        panel = Panel(source_site.Sqlite(path.parent / "accounts.db"))
        source_site.configure(node, panel.settings)
        for name in ("ann", "bob", "cay"):
            assert send(node, panel.add(name), name) == 250
        share(node, "bob", "ann")
        back(node, path)
        acl = path / "bob/Maildir/dovecot-acl"
        assert "user=ann lr\n" in acl.read_text()
        panel.delete("ann")
        panel.add("ann", password="another")
        node.ctl("source", "reconcile")
        assert "rights of ann" in str(back(node, path, "bob")["not_carried"])
        assert "user=ann \n" in acl.read_text()

        node.ctl("user", "rename", "ann", "ann.old")
        assert "was written for ann" in refused(node, path)
        (path / "ann").rename(path.parent / "ann")
        back(node, path)
        assert "user=ann.old lr\n" in acl.read_text()


@test
def a_failed_last_pass_leaves_the_user_here():
    with with_backend() as (path, node):
        node.ctl("mailbox", "create", "news")
        node.ctl("mailbox", "acl", "news", "jane", "lri")
        ok(node.imap("jane").setacl("INBOX", "anyone", "l"))
        with site.paused(node, "way_back_closed:1", "migrate", "back", path,
                         ACCEPT, *SWITCH) as process:
            (path / "jane/Maildir/new/1.other").write_bytes(message(2))
        assert "did not write" in process.communicate()[1]
        assert process.returncode == 1 and delivery(node) == 250
        node.ctl("migrate", "reopen", "news")
        site.append(node.imap("jane"), "Shared Folders/news", 3)


@test
def uidls_of_an_earlier_server_are_kept():
    with site.directory() as path, listening(murder.Node()) as node:
        node.user("jane")
        write_maildir(path.parent / "old", 3)
        node.ctl("import", "--user", "jane", str(path.parent / "old"))
        assert delivery(node) == 250
        back(node, path)
        text = (path / "jane/Maildir/dovecot-uidlist").read_text()
        known = uidls(node.pop3_port, "jane")
        assert re.findall(r" P(\S+) :", text) == known and "saved" in known


@test
def damage_from_an_interruption_is_repaired():
    with with_backend() as (path, node):
        back(node, path)
        maildir = path / "jane/Maildir"
        state = json.loads((maildir / "murder-state").read_text())
        (maildir / "murder-state").write_text(json.dumps(
            {key: state[key] for key in ("cluster", "owner", "id")}))
        (maildir / "dovecot-uidlist").write_text("")
        (maildir / "dovecot-uidlist.lock").write_text("murderctl\n")
        file, = (maildir / "cur").iterdir()
        date = file.stat().st_mtime
        file.write_bytes(bytes(len(message(1))))
        os.utime(file, (date, date))
        assert back(node, path)["messages"] == 1
        assert written(maildir)["."] == {1: ("", message(1))}
        assert not (maildir / "dovecot-uidlist.lock").exists()


@test
def nothing_else_is_written_or_replaced():
    with with_backend() as (path, node):
        old = path / "jane/Maildir/.Old/cur/1.host:2,S"
        old.parent.mkdir(parents=True)
        old.write_bytes(message(2))
        before = times(path)
        assert "did not write" in refused(node, path)
        assert times(path) == before
        old.unlink()

        outside = path.parent / "outside"
        outside.mkdir()
        (path / "link").symlink_to(outside)
        assert "symbolic links" in refused(node, path, "--home", "link/%u")
        refused(node, path, "--home", "../%u", status=2)
        homes = path.parent / "homes"
        for home in (outside, path / "../outside", "../outside"):
            homes.write_text(f"jane {home}\n")
            assert "is not below" in refused(node, path, "--homes", homes)
        node.user("jane@example.org")
        assert "overlaps" in refused(node, path, "--home", "%n")
        back(node, path, "--home", "%n", "jane")
        assert "another account" in refused(node, path, "--home", "%n",
                                            "jane@example.org")
        ok(node.imap("jane").create("../../outside/x"))
        back(node, path, "jane")
        assert not list(outside.iterdir())

        node.ctl("user", "set", "jane", "--backend", "old", "--yes")
        assert "was not copied" in refused(node, path, "jane")


@test
def losses_are_listed_and_stop_the_switch():
    with with_backend() as (path, node):
        jane = node.imap("jane")
        site.append(jane, "INBOX", 2,
                    flags="(%s)" % " ".join(f"k{n}" for n in range(28)))
        ok(jane.xatom("SETMETADATA", 'INBOX (/private/comment "x")'))
        node.ctl("alias", "add", "sales@example.org", "jane")
        node.ctl("app-password", "add", "jane", "phone")
        node.ctl("domain", "add", "example.org")
        node.user("ann@example.org")
        ok(node.imap("ann@example.org").setacl("INBOX", "anyone", "lr"))
        for group, sign in (("staff", ""), ("guests", "-")):
            node.ctl("acl-group", "add", group, "ann@example.org")
            ok(jane.setacl("INBOX", f"{sign}group:{group}", "lr"))
        for _ in range(2):  # also if the folder is not read again
            done = node.run_ctl("migrate", "back", str(path), *SWITCH)
            assert done.returncode == 1 and "no user was" in done.stderr, done
            assert set(re.findall("jane: not carried: (.*)", done.stdout)) == {
                "the password that is stored here",
                'the application password "phone"',
                "the alias sales@example.org",
                "the METADATA entry /private/comment of INBOX",
                "2 of the keywords in INBOX, as a Maildir holds 26"}, done
            assert 'the rights of "anyone" in INBOX' in done.stdout
            assert re.search("= staff .* no other user", done.stdout)
            assert re.search("= guests .* denials", done.stdout)
        assert not (path / "example.org/ann/Maildir/dovecot-acl").exists()
        assert delivery(node) == 250


if __name__ == "__main__":
    test.run()
