#!/usr/bin/env python3
"""The report of a migration, and `migrate verify`."""

import contextlib

import murder
import odd_server
from murder import message, ok

test = murder.Tests()
ANN, BOB = "ann@example.org", "bob@example.org"


@contextlib.contextmanager
def site(settings=""):
    with murder.Node(settings=settings) as old, murder.Node() as node:
        for user in (ANN, BOB, "mover"):
            old.ctl("user", "add", user, stdin=murder.PASSWORD % user)
        old.ctl("user", "set", "mover", "--proxy")
        node.ctl("backend", "add", "old", "--tls", "none", "--user", "mover",
                 "--imap", f"127.0.0.1:{old.imap(ANN).port}",
                 stdin=murder.PASSWORD % "mover")
        for user in (ANN, BOB):
            node.ctl("user", "set", user, "--backend", "old")
            node.ctl("user", "passwd", user, stdin=murder.PASSWORD % user)
        yield old, node


def report(node, *words, status=0):
    """The remedies of each kind of finding."""
    found, answer = node.try_ctl("migrate", *words)
    assert found == status, answer
    return {kind["kind"]: " ".join(kind["cures"]) for kind in answer["kinds"]}


@test
def a_site_is_compared_before_and_after_the_switch():
    with site() as (old, node):
        old.ctl("user", "set", ANN, "--quota", "10M", "--quota-messages", "50")
        old.ctl("acl-group", "add", "staff@example.org", BOB)
        ann, bob = old.imap(ANN), old.imap(BOB)
        ok(ann.create("Team"))
        ok(ann.setacl("Team", "group:staff@example.org", "lrsw"))
        ok(ann.setacl("Team", "-group:staff@example.org", "w"))
        for number in (1, 2):
            ok(ann.append("Team", None, None, message(number)))
        ok(bob.subscribe('"Other Users/ann/Team"'))
        ok(bob.select('"Other Users/ann/Team"'))
        ok(bob.store("1", "+FLAGS", "\\Seen"))

        kinds = report(node, "user", "--all", "--dry-run", status=1)
        assert "acl-group add staff@example.org" in kinds["wider-rights"]
        assert "narrower-rights" in kinds
        report(node, "user", ANN, "--dry-run", "--accept-wider-rights")
        report(node, "user", ANN, status=1)
        assert not node.ctl("user", "show", ANN).get("limit_bytes")
        kinds = report(node, "verify", "--all", status=1)
        assert "not migrated" in kinds["failed"]

        node.ctl("acl-group", "add", "staff@example.org", BOB)
        assert set(report(node, "user", "--all")) <= {"sharing"}
        assert node.ctl("user", "show", ANN)["limit_bytes"] == 10 << 20
        node.ctl("user", "add", "new", stdin="secret")
        assert not report(node, "verify", "--all")
        report(node, "verify", "new", status=1)

        ok(bob.store("2", "+FLAGS", "\\Seen"))
        ok(ann.setacl("Team", "-" + BOB, "s"))
        assert set(report(node, "verify", BOB, status=1)) == {
            "seen", "wider-rights"}
        # Both servers give the same UID to different messages.
        ok(ann.append("INBOX", None, 1e9, message(3)))
        ok(node.imap(ANN).append("INBOX", None, None, message(4)))
        ok(ann.subscribe("Team"))
        old.ctl("user", "set", ANN, "--quota", "20M")
        assert set(report(node, "verify", ANN, status=1)) == {
            "mail-left", "subscriptions", "quota"}


@test
def the_summary_names_the_setting_that_keeps_a_name():
    with site('namespace.others = "People";') as (old, node):
        ok(old.imap(ANN).setacl("INBOX", BOB, "lr"))
        done = node.run_ctl("migrate", "user", ANN, "--dry-run")
        assert done.returncode == 0, done
        assert '"People/ann" becomes "Other Users/ann"' in done.stderr, done
        assert 'remedy: set namespace.others = "People"' in done.stderr, done


@test
def a_quota_that_was_set_here_stays_and_is_reported():
    with site() as (old, node):
        old.ctl("user", "set", ANN, "--quota", "10M")
        node.ctl("user", "set", ANN, "--quota", "5M")
        assert set(report(node, "user", ANN)) == {"quota"}
        assert node.ctl("user", "show", ANN)["limit_bytes"] == 5 << 20


@test
def a_reader_whose_login_is_refused_stops_the_switch():
    with site() as (old, node):
        old.ctl("user", "set", BOB, "--disable")
        for identifier in ("anyone", BOB):
            ok(old.imap(ANN).setacl("INBOX", identifier, "lr"))
            kinds = report(node, "user", ANN, status=1)
            assert "--no-login" in kinds["wider-rights"]
        node.ctl("user", "set", BOB, "--no-login")
        assert "unchecked" in report(node, "user", ANN)


class SharingSession(odd_server.Session):
    def do_namespace(self):
        self.send(b'* NAMESPACE (("" "/")) (("Other Users/" "/")) NIL')

    def do_list(self, reference, pattern):
        for name in self.server.folders:
            if pattern == b"*" and not name.startswith(b"Other"):
                super().do_list(reference, name)

    def do_myrights(self, name):
        self.send(b'* MYRIGHTS "%s" lrs' % name)


@test
def seen_flags_and_empty_parents_are_not_dropped_in_silence():
    shared = b"Other Users/jane"
    with odd_server.Server(b"ACL") as old, murder.Node() as node:
        old.RequestHandlerClass = SharingSession
        old.folders[shared] = old.folder(b"INBOX").add(message(1))
        old.folder(shared).acl += b" bob lrs"
        old.refusal = lambda words: words == (b"EXAMINE", shared) and b"NO oops"
        old.folder(b"Parent/Child")
        for name in (b"Parent", b"Par"):
            old.folder(name).attributes = b"\\Noselect"
        old.register(node)
        node.user("bob")
        words = "user", "jane", "--from", "old", "--no-password"
        status, answer = node.try_ctl("migrate", *words)
        assert status == 1 and {
            (one["kind"], one["folder"], one["user"], one["loss"])
            for one in answer["migrations"][0]["findings"]} == {
                ("seen", "user.jane", "bob", True),
                ("names", "user.jane", "bob", False),
                ("left-out", "user.jane.Par", "", False)}, answer
        assert "seen" in report(node, *words, "--accept-loss")


test.run()
