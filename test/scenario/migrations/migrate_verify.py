#!/usr/bin/env python3
"""The report of a migration, and `migrate verify`."""

import contextlib

import account
import murder
import odd_server
from murder import message, ok

test = murder.Tests()
ANN, BOB = "ann@example.org", "bob@example.org"


@contextlib.contextmanager
def site(settings="", **options):
    with murder.Node(settings=settings) as old, murder.Node(**options) as node:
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
        assert not report(node, "verify", "--all", "--accept-unchecked")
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
def the_quota_of_a_shared_folder_is_kept():
    name = "example.org!news"
    with site() as (old, node):
        old.ctl("mailbox", "create", name)
        old.ctl("mailbox", "acl", name, ANN, "lrswia")
        old.ctl("quota", "shared", name, "5M")
        report(node, "user", ANN, BOB)
        assert "quota" not in report(node, "shared", name, "--user", ANN,
                                     "--from", "old")
        assert "5 MiB" in node.ctl_text("quota", "shared", name)
        assert "5 MiB" not in node.ctl_text("quota", "shared", name, "none")
        node.verify()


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


@test
def a_migrated_reader_whose_login_is_refused_stops_the_switch():
    with site() as (old, node):
        report(node, "user", BOB)
        old.ctl("user", "set", BOB, "--disable")
        ok(old.imap(ANN).setacl("INBOX", "anyone", "lr"))
        assert "wider-rights" in report(node, "user", ANN, status=1)


@test
def an_imported_owner_who_has_not_moved_yet_takes_no_rights_away():
    with site() as (old, node):
        for server in old, node:
            server.user("cat@example.org")
        ok(old.imap("cat@example.org").setacl("INBOX", BOB, "lr"))
        assert set(report(node, "user", BOB)) == {"sharing"}


@test
def more_readers_than_are_compared_stop_the_switch():
    if not murder.has_faults():
        return
    with site(env={"MURDER_TUNE": "migrate_users_max=1"}) as (old, node):
        ann = old.imap(ANN)
        node.ctl("acl-group", "add", "staff@example.org", BOB)
        for identifier in ("anyone", BOB, "group:staff@example.org"):
            ok(ann.setacl("INBOX", identifier, "lr"))
            kinds = report(node, "user", ANN, status=1)
            assert "verify --all" in kinds["wider-rights"]
            report(node, "user", ANN, "--dry-run", "--accept-wider-rights")
            ok(ann.deleteacl("INBOX", identifier))
        node.ctl("acl-group", "add", "alone@example.org", ANN)
        ok(ann.setacl("INBOX", "group:alone@example.org", "lr"))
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
                ("left-out", "", "jane", False),  # Parent
                ("left-out", "user.jane.Par", "", False)}, answer
        assert "seen" in report(node, *words, "--accept-loss")


JANE = "user", "jane", "--from", "old", "--no-password"


@test
def a_failure_to_check_a_reader_stops_the_switch():
    shared = b"Other Users/jane"

    def hang_up(command, arguments):
        if (command, *arguments) == (b"EXAMINE", shared):
            raise EOFError

    with odd_server.Server(b"ACL") as old, murder.Node() as node:
        old.RequestHandlerClass = SharingSession
        old.folders[shared] = old.folder(b"INBOX").add(message(1))
        old.folder(shared).acl += b" bob lrs"
        old.register(node)
        node.user("bob")
        old.refusal = lambda words: words[0] == b"MYRIGHTS" and b"NO oops"
        assert "wider-rights" in report(node, *JANE, status=1)
        old.refusal, old.hook = lambda words: None, hang_up
        assert "again" in report(node, *JANE, status=1)["seen"]
        assert "seen" in report(node, *JANE, "--accept-loss")


class DialectSession(odd_server.Session):
    def do_list(self, *words):
        if words[0] != b"(ACL)":
            return super().do_list(*words)
        fields = self.server.folder(words[2]).acl.split()
        return self.send(b'* LIST () "/" "%s" (("ACL" (%s)))' % (
            words[2], b'("%s" "%s")' * (len(fields) // 2) % tuple(fields)))

    def do_myrights(self, name):
        self.send(b'* MYRIGHTS "%s" lrswipkxtea' % name)


def translated(capabilities, acl):
    """The entries that the ACL has here for others than its owner."""
    with odd_server.Server(capabilities) as old, murder.Node() as node:
        old.RequestHandlerClass = DialectSession
        old.folder(b"INBOX").acl = acl
        old.register(node)
        report(node, *JANE, "--accept-wider-rights")
        node.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        return {name: "".join(sorted(rights)) for name, rights
                in account.acl(node.imap("jane"), "INBOX").items()
                if name not in ("jane", "owner")}


@test
def dovecots_overriding_entries_become_negative_ones():
    assert translated(
        b"ACL RIGHTS=texk", b"jane lrswipkxtea authenticated lrw bob lr "
        b"!$guests l group:staff lra anonymous p") == {
            "anyone": "lrw", "bob": "lr", "-bob": "w", "group:guests": "l",
            "-group:guests": "aeikprstwx"}


@test
def special_identifiers_keep_their_meaning():
    assert translated(  # Courier
        b"ACL ACL2=UNION", b"owner acdilrsw administrators acdilrsw "
        b"anonymous lr -group=temps rd user=bob clr authuser lrw "
        b"user=anyone a") == {
            "anyone": "lr", "-group:temps": "ertx", "bob": "klr"}
    assert not translated(b"ACL", b"owner acdilrsw administrators acdilrsw")


test.run()
