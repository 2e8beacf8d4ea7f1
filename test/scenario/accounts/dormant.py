#!/usr/bin/env python3
"""Access ends when a user leaves, and does not return with the mail."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import dav_client
import murder
import source_site
from accounts import pam
from accounts.pam import HELD, WRONG, login
from murder import PASSWORD
from panel_site import Panel, salted, send, subjects
from polling import until
from sieve_site import Relay, drain, queue
from source_site import configure, section, session
from users_site import refused

test = murder.Tests()

HOME = "jane@home.test"
RULES = f'''require ["vacation", "enotify", "reject"];
if header :is "subject" "unwanted" {{ reject "no"; stop; }}
notify "mailto:{HOME}"; vacation :addresses "team@example.org" "away";
redirect "{HOME}";'''


class Site:
    """jane and three others are in a passwd-file without ids."""

    def __init__(self, node: murder.Node, relay: Relay) -> None:
        self.node, self.relay = node, relay
        self.path = Path(node.folder, "users")
        self.write("secret")
        self.settings = relay.setting + section("passwd_file",
                                                path=str(self.path))
        configure(node, self.settings)
        for name in "bob", "cy", "di", "jane":
            assert send(node, name, "private") == 250
        node.ctl("alias", "add", "team@example.org", "jane", "bob")
        node.ctl("sieve", "put", "jane", "main", "-", "--activate", stdin=RULES)
        node.ctl("source", "reconcile")

    def write(self, password: str | None) -> None:
        new = self.path.with_suffix(".new")
        new.write_text("".join(f"{name}:{{PLAIN}}secret\n"
                               for name in ("bob", "cy", "di"))
                       + (f"jane:{{PLAIN}}{password}\n" if password else ""))
        new.rename(self.path)

    def leave(self) -> None:
        self.write(None)
        until(lambda: self.node.try_ctl("source", "reconcile") and
              is_dormant(self.node, "jane"))

    def forwards(self, subject: str = "minutes") -> bool:
        self.relay.received.clear()
        assert send(self.node, "team@example.org", subject) == 250
        drain(self.node)
        return bool(self.relay.received)


@contextlib.contextmanager
def site(relay_runs: bool = True, tune: str = "") -> Iterator[Site]:
    node = dav_client.listening(source_site.new_node())
    node.env["MURDER_TUNE"] += tune
    with Relay(relay_runs) as relay, node:
        yield Site(node, relay)
        node.ctl("verify")


def is_dormant(node: murder.Node, user: str) -> bool:
    return bool(node.ctl("user", "show", user)["dormant"])


def acl(node: murder.Node, mailbox: str) -> dict[str, str]:
    return dict(node.ctl("mailbox", "acl", mailbox)["acl"])


@test
def a_leavers_rules_send_nothing_until_the_same_user_is_back() -> None:
    with site() as s:
        assert s.forwards("before")
        s.leave()
        assert not s.forwards() and not s.forwards("unwanted")
        assert "dormant" in s.node.ctl_text("user", "show", "jane")
        refused(s.node, "no account source", "user", "set", "jane", "--wake")
        s.write("secret")
        until(lambda: login(s.node, "jane", "secret") != WRONG)
        assert subjects(s.node, "jane") == ["private", "minutes", "unwanted"]
        assert s.forwards("after")


@test
def a_name_with_another_password_is_held() -> None:
    for option in "--login", "--admin":
        with site() as s:
            s.node.ctl("user", "set", "jane", option)
            s.leave()
            s.write("another")
            until(lambda: login(s.node, "jane", "another") != WRONG)
            for name in "jane", "bob*jane":
                assert login(s.node, name, "another") == HELD
            assert send(s.node, "jane", "new") == 451
            assert s.node.ctl("source", "reconcile")["held"] == 1
            assert not s.forwards()
            s.node.ctl("user", "set", "jane", "--wake")
            assert subjects(s.node, "jane", "another") == ["private", "minutes"]


@test
def level_26_protects_a_gone_account_without_the_new_flags() -> None:
    if not murder.has_faults():
        return
    with site(tune=",feature_level=26") as s:
        s.leave()
        assert not s.forwards()
        s.write("another")
        until(lambda: login(s.node, "jane", "another") == HELD)
        s.node.ctl("user", "set", "jane", "--wake")
        assert login(s.node, "jane", "another") == "OK"
        s.node.user("kim")
        s.node.ctl("user", "remove", "kim")
        s.node.ctl("mailbox", "undelete", "user.kim")
        assert login(s.node, "kim") == WRONG and not is_dormant(s.node, "kim")


@test
def an_account_that_is_kept_stays_dormant() -> None:
    with site() as s:
        s.node.ctl("user", "set", "bob", "--no-login")
        s.leave()
        s.node.ctl("user", "rename", "jane", "jane.old")
        s.node.ctl("user", "set", "jane.old", "--no-login")
        s.path.unlink()
        s.node.try_ctl("source", "reconcile")
        s.write("another")
        until(lambda: login(s.node, "jane", "another") == "OK")
        assert not s.forwards() and subjects(s.node, "jane", "another") == []
        assert not is_dormant(s.node, "bob") and not is_dormant(s.node, "cy")
        s.node.ctl("user", "set", "jane.old", "--wake")
        s.node.ctl("source", "reconcile")
        assert s.forwards("after")


@test
def a_queued_redirect_is_kept_instead() -> None:
    with site(relay_runs=False) as s:
        assert send(s.node, "team@example.org", "minutes") == 250
        assert queue(s.node)
        s.leave()
        s.relay.start()
        s.node.ctl("queue", "flush")
        drain(s.node)
        assert s.relay.received == []
        assert s.node.ctl("user", "show", "jane")["messages"] == 2


@test
def a_removed_users_redirect_waits_for_an_undelete() -> None:
    with site(relay_runs=False) as s:
        assert send(s.node, "team@example.org", "minutes") == 250
        s.node.ctl("user", "remove", "jane")
        s.relay.start()
        s.node.ctl("queue", "flush")
        until(lambda: s.relay.received or len(queue(s.node)) == 1 and
              "was removed" in s.node.ctl_text("queue", "list"))
        s.node.ctl("mailbox", "undelete", "user.jane")
        s.node.ctl("queue", "flush")
        drain(s.node)
        assert s.relay.received == []
        assert s.node.ctl("user", "show", "jane")["messages"] == 2


@test
def the_sites_rules_go_on_for_a_dormant_account() -> None:
    with site() as s:
        script = Path(s.node.folder, "site.sieve")
        script.write_text("""require ["copy", "reject"];
            if header :is "subject" "virus" { reject "no"; stop; }
            redirect :copy "archive@vault.test";""")
        configure(s.node, s.settings + f'sieve.before = ["{script}"];')
        s.leave()
        assert s.forwards()
        assert [to for _, to, _ in s.relay.received] == [
            "archive@vault.test"] * 2
        assert s.forwards("virus") and len(s.relay.received) == 2
        assert s.node.ctl("user", "show", "jane")["messages"] == 2
        s.node.ctl("sieve", "put", "jane", str(script), "-", "--activate",
                   stdin=RULES)
        assert s.forwards("again") and not s.relay.to(HOME)


@test
def a_namesake_revives_no_link() -> None:
    with site() as s:
        anyone = dav_client.Client(s.node, None)
        s.node.ctl("calendar", "create", "jane", "Work")
        link = s.node.ctl("calendar", "publish", "jane", "Work")["path"]
        s.leave()
        s.write("another")
        until(lambda: login(s.node, "jane", "another") == HELD)
        anyone.get(link).expect(404)
        s.node.ctl("user", "set", "jane", "--wake")
        anyone.get(link).expect(200)


@test
def an_id_that_is_used_again_needs_the_password() -> None:
    with source_site.new_node() as node:
        panel = Panel(source_site.Sqlite(Path(node.folder, "accounts.db")))
        configure(node, panel.settings)
        for row, name in enumerate(("ann", "bob", "cy"), 1):
            assert send(node, panel.add(name, row), name) == 250
        node.ctl("source", "reconcile")
        panel.delete("ann")
        panel.set("bob", "active = 0")
        node.ctl("source", "reconcile")
        panel.add("ann", 1, "another")
        panel.set("bob", f"active = 1, password = '{salted('new')}'")
        assert login(node, "ann", "another") == HELD
        assert subjects(node, "bob", "new") == ["bob"]


@test
def a_system_user_of_the_same_name_is_held() -> None:
    if not pam.has_namespaces():
        return
    with pam.site(pam.UNIX) as (folder, node):
        pam.write_users(folder, john=(1001, ""), jane=(1000, ""))
        node.program = ["unshare", "--mount", "sh", "-c", pam.ENTER,
                        str(folder), *node.program]
        with node:
            assert login(node, "jane") == login(node, "john") == "OK"
            node.ctl("source", "reconcile")
            first = {name: (folder / name).read_text()
                     for name in ("passwd", "shadow")}
            pam.write_users(folder, john=(1001, ""))
            assert node.ctl("source", "reconcile")["gone"] == 1
            pam.write_users(folder, john=(1001, ""), jane=(1000, ""))
            assert login(node, "jane") == HELD
            for name, text in first.items():
                (folder / name).write_text(text)
            assert login(node, "jane") == "OK"


@test
def a_restore_keeps_an_account_dormant() -> None:
    with site() as s, source_site.new_node() as new:
        s.leave()
        s.node.user("kim")
        s.node.ctl("user", "remove", "kim")
        s.node.ctl("mailbox", "undelete", "user.kim")
        s.node.ctl("backup", s.node.folder + "/backup")
        new.ctl("restore", s.node.folder + "/backup")
        assert [is_dormant(new, user) for user in ("jane", "kim", "bob")] == [
            True, True, False]


@test
def an_undeleted_user_of_a_source_is_dormant() -> None:
    with site() as s:
        s.node.ctl("user", "remove", "jane")
        assert "--wake" in s.node.ctl_text("mailbox", "undelete", "user.jane")
        s.node.ctl("source", "reconcile")
        assert login(s.node, "jane", "secret") == HELD and not s.forwards()
        s.node.ctl("user", "set", "jane", "--wake")
        assert subjects(s.node, "jane") == ["private", "minutes"]


@contextlib.contextmanager
def backed_up() -> Iterator[tuple[murder.Node, str, str]]:
    """ann is an administrator who shares, and is shared with. Also yields the
    backup, and her application password."""
    with source_site.new_node() as node:
        for name in "ann", "bob", "boss", "web":
            node.user(name)
        for name, right in (("ann", "--admin"), ("boss", "--admin"),
                            ("web", "--proxy")):
            node.ctl("user", "set", name, right)
        phone = node.ctl("app-password", "add", "ann", "phone")["password"]
        node.ctl("alias", "add", "team@example.org", "ann", "bob")
        node.ctl("acl-group", "add", "staff", "ann", "bob")
        session(node, "ann").ok("CREATE Pay")
        node.ctl("mailbox", "acl", "user.ann.Pay", "bob", "lr")
        session(node, "ann").ok("SETACL Pay -web r")
        node.ctl("mailbox", "acl", "user.bob", "ann", "lr")
        assert send(node, "ann", "private") == 250
        node.ctl("backup", node.folder + "/backup")
        yield node, node.folder + "/backup", phone


def check_only_mail(node: murder.Node, phone: str) -> None:
    shown = node.ctl("user", "show", "ann")
    assert shown["dormant"] and not shown["admin"], shown
    assert subjects(node, "ann*boss", PASSWORD % "boss") == ["private"]
    assert login(node, "ann*web", PASSWORD % "web") != "OK"
    node.ctl("user", "set", "ann", "--wake")
    assert login(node, "ann") == login(node, "ann", phone) == WRONG


@test
def an_undelete_returns_no_access() -> None:
    with backed_up() as (node, _, phone):
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann")
        check_only_mail(node, phone)


@test
def a_share_can_be_withdrawn_while_its_user_is_removed() -> None:
    for back in "undelete", "restore":
        with backed_up() as (node, path, _):
            for folder in "Gone", "Less", "Same":
                session(node, "bob").ok(f"CREATE {folder}")
                node.ctl("mailbox", "acl", f"user.bob.{folder}", "ann", "lr")
            session(node, "bob").ok("SETACL Gone -ann w")
            node.ctl("user", "remove", "ann")
            until(lambda: "ann" not in acl(node, "user.bob.Same"))
            node.ctl("mailbox", "acl", "user.bob", "ann")
            session(node, "bob").ok("DELETEACL Gone Ann")
            session(node, "bob").ok("SETACL Less ann -r")
            if back == "undelete":
                node.ctl("mailbox", "undelete", "user.ann")
            else:
                node.run_ctl("restore", path, "--user", "ann")
            rights = [acl(node, "user.bob" + folder).get("ann")
                      for folder in ("", ".Gone", ".Less", ".Same")]
            assert rights == [None, None, "l", "lr"], rights
            assert "-ann" in acl(node, "user.bob.Gone")
            node.ctl("verify")


@test
def the_last_password_does_not_return_with_a_new_one() -> None:
    with backed_up() as (node, path, _):
        assert login(node, "ann", PASSWORD % "ann") == "OK"
        node.ctl("user", "remove", "ann")
        node.run_ctl("restore", path, "--user", "ann")
        node.ctl("user", "passwd", "ann", stdin="another")
        node.ctl("user", "set", "ann", "--wake")
        assert login(node, "ann", PASSWORD % "ann") == WRONG
        assert login(node, "ann", "another") == "OK"


@test
def a_restore_returns_nothing_that_may_have_been_withdrawn() -> None:
    for options in ("--user", "ann"), ("--merge",):
        with backed_up() as (node, path, phone):
            node.ctl("mailbox", "acl", "user.bob", "ann")
            node.ctl("user", "remove", "ann")
            done = node.run_ctl("restore", path, *options)
            assert done.returncode == 1 and all(
                text in done.stderr for text in ("team@", "staff", "of bob"))
            shown = node.ctl("user", "show", "ann")
            assert shown["aliases"] == shown["acl_groups"] == []
            assert set(acl(node, "user.bob")) == {"bob"}
            assert set(acl(node, "user.ann.Pay")) == {"ann", "-web"}
            check_only_mail(node, phone)


@test
def a_folder_returns_unshared_and_all_returns_on_request() -> None:
    with backed_up() as (node, path, phone):
        for options, shares in ((), False), (("--with-credentials",), True):
            node.ctl("mailbox", "delete", "user.ann.Pay")
            done = node.run_ctl("restore", path, "--mailbox", "user.ann.Pay",
                                *options)
            assert ("share it again" in done.stderr) != shares
            assert ("bob" in acl(node, "user.ann.Pay")) == shares
        node.ctl("user", "remove", "ann")
        node.run_ctl("restore", path, "--user", "ann")
        node.ctl("restore", path, "--user", "ann", "--with-credentials")
        assert login(node, "bob*ann", PASSWORD % "ann") == "OK"
        assert login(node, "ann", phone) == "OK"
        assert node.ctl("user", "show", "ann")["acl_groups"] == ["staff"]


@test
def only_the_first_merge_of_a_lost_site_returns_access() -> None:
    with backed_up() as (_, path, phone), source_site.new_node() as new:
        new.user("other")
        new.run_ctl("restore", path, "--merge")
        assert login(new, "bob*ann", PASSWORD % "ann") == "OK"
        new.ctl("user", "remove", "ann")
        new.run_ctl("restore", path, "--merge")
        check_only_mail(new, phone)


test.run()
