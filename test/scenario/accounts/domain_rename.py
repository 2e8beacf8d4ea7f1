#!/usr/bin/env python3
"""murderctl domain rename: what moves, the old names, and interruptions."""

import os
from pathlib import Path

import cluster
import dav_client
import murder
import sieve_site
import source_site
from api_client import Api, log_in, new_token, with_api
from crash_pair import CRASH_STATUS
from imap_client import Imap
from login_client import MECHANISMS, Client
from mta_client import Auth
from murder import PASSWORD
from panel_site import Panel, send, subjects
from perimeter import listen
from polling import exit_status, until
from source_site import accounts, configure, deliver
from users_site import Session, add_administrator, add_users, refused

test = murder.Tests()

OLD, NEW = "old.test", "new.test"
EVE = "eve@other.test"
NEWS = "Shared Folders/news"


def new_node(settings="", **options):
    return murder.Node(settings="mail_groups = 2;" + settings, **options)


def session(node, local, domain):
    """A password stays that of the first name."""
    return Session(node, f"{local}@{domain}", PASSWORD % f"{local}@{OLD}")


def fill(node):
    """Tom is kept out of the shared folder by a denial for his group."""
    ann, bob, tom = (f"{local}@{OLD}" for local in ("ann", "bob", "tom"))
    for domain in OLD, "other.test":
        node.ctl("domain", "add", domain)
    add_users(node, ann, bob, tom, EVE)
    add_administrator(node, "boss@" + OLD, OLD)
    for words in (
            ("alias", "add", "info@" + OLD, ann),
            ("alias", "add", "all@other.test", "info@" + OLD, EVE),
            ("alias", "add", "@" + OLD, tom),
            ("alias", "add", "@brand.test", "@" + OLD),
            ("acl-group", "add", "staff@" + OLD, ann, bob, tom),
            ("acl-group", "add", "temps@" + OLD, tom),
            ("quota", "domain", OLD, "1G"),
            ("mailbox", "create", OLD + "!news"),
            ("mailbox", "acl", OLD + "!news", "anyone", "p"),
            ("mailbox", "acl", OLD + "!news", "group:staff@" + OLD, "lrs"),
            ("mailbox", "acl", OLD + "!news", "--", "-group:temps@" + OLD,
             "lr"),
            ("mailbox", "acl", OLD + "!news", "--", "-future@" + OLD, "lr"),
            ("mailbox", "create", OLD + "!news.gone"),
            ("mailbox", "delete", OLD + "!news.gone"),
            ("mailbox", "subscribe", OLD + "!news", bob),
            ("mailbox", "acl", "--user", ann, "INBOX", "anyone", "lr"),
            ("mailbox", "acl", "--user", ann, "INBOX", EVE, "lrs"),
            ("mailbox", "acl", "--user", EVE, "INBOX", bob, "lr")):
        node.ctl(*words)
    assert deliver(node, ann) == deliver(node, "+news@" + OLD) == 250


def view(node, domain):
    """What the users of the domain see, without its name."""
    seen = []
    for local in "ann", "bob", "tom":
        client = session(node, local, domain)
        seen.append(client.names("*", "LSUB"))
        for name in client.names():
            status = client.command(f'STATUS "{name}" (MESSAGES UIDVALIDITY)')
            if status.startswith("OK"):
                seen.append((list(client.untagged), client.rights(name)))
    return seen


def check_mail(node, *domains):
    """Each address reaches Ann, and nothing goes to the catch-all."""
    def count(local):
        return session(node, local, OLD).count()

    ann, tom = count("ann"), count("tom")
    for domain in domains:
        for local in "ann", "info+x", "+news":
            assert deliver(node, f"{local}@{domain}") == 250, (local, domain)
    assert (count("ann"), count("tom")) == (ann + 2 * len(domains), tom)


def is_renamed(node):
    """False also while the node cannot tell."""
    return "renamed to " + NEW in node.run_ctl("domain", "list").stdout.replace(
        "being renamed", "")


@test
def everything_moves_and_the_old_names_work():
    node = dav_client.listening(with_api(new_node("admin_page = true;")))
    auth_port = listen(node, "auth")
    with node:
        fill(node)
        ann, secret = "ann@" + OLD, PASSWORD % ("ann@" + OLD)
        phone = node.ctl("app-password", "add", ann, "phone")["password"]
        token = Api(node, new_token(node, "own", "--domain", OLD))
        dav = dav_client.Client(node, ann)
        event = dav.calendar + "a.ics"
        dav.put(event, dav_client.event("a")).expect(201)
        before = view(node, OLD)
        request = "POST", f"/domains/{OLD}/rename", {"to": NEW}
        assert token.send(*request)[0] == 403
        assert log_in(node, "boss@" + OLD).send(*request)[0] == 403
        assert "users: 4" in node.ctl_text("domain", "rename", OLD, NEW,
                                           "--dry-run")
        assert ann in accounts(node)

        assert node.ctl("domain", "rename", OLD.upper(), NEW)["done"]
        assert accounts(node) == {EVE, *(
            f"{local}@{NEW}" for local in ("ann", "bob", "tom", "boss"))}
        assert view(node, NEW) == before and is_renamed(node)
        assert f"-future@{NEW}" in node.ctl("mailbox", "acl",
                                            NEW + "!news")["acl"]
        assert Session(node, EVE).rights("Other Users/ann@" + NEW) == "lrs"
        assert [(one["name"], one["administrators"], one.get("renamed_to"))
                for one in node.ctl("domain", "list")["domains"][:2]] == [
                    (NEW, ["boss@" + NEW], None), (OLD, [], NEW)]
        assert [one["name"] for one
                in node.ctl("quota", "domain")["quotas"]] == [NEW]
        assert len(token.items("/users")) == 4
        node.ctl("mailbox", "undelete", NEW + "!news.gone")
        assert NEWS + "/gone" in session(node, "bob", NEW).names()
        assert NEWS + "/gone" not in session(node, "tom", NEW).names()

        check_mail(node, OLD, NEW, "brand.test")
        for address in "nobody@" + OLD, "nobody@" + NEW, "all@other.test":
            assert deliver(node, address) == 250
        assert session(node, "tom", NEW).count() == 2
        for mechanism in None, *MECHANISMS:
            assert Client(node).login(ann, secret, mechanism).startswith("OK")
        assert Client(node).login(ann, "wrong").startswith("NO")
        assert Client(node).login("ann@brand.test", secret).startswith("NO")
        Session(node, ann, phone)
        Session(node, f"{ann}*boss@{OLD}", PASSWORD % ("boss@" + OLD))
        assert f"user=ann@{NEW}" in Auth(auth_port).plain(ann)
        dav = dav_client.Client(node, ann)
        dav.propfind(dav.principal, "D:displayname").expect(207)
        dav.get(event).expect(200)

        node.ctl("alias", "remove", "@" + OLD)
        assert Client(node).login(ann, secret).startswith("NO")
        assert deliver(node, ann) == 550
        node.verify()


@test
def a_refusal_changes_nothing():
    with new_node('lmtp.domains = ["old.test", "new.test"];') as node:
        fill(node)
        add_administrator(node, "root@taken.test")
        rename = "domain", "rename"
        for words, old, new in (
                ("does not exist", "unknown.test", NEW),
                ("same domain", OLD, OLD.upper()),
                ("cannot be merged", OLD, "other.test"),
                ("cannot be merged", OLD, "taken.test"),
                ("only another name", "brand.test", NEW),
                ("lmtp.domains", OLD, "unlisted.test"),
                ("domain name", OLD, "a b")):
            refused(node, words, *rename, old, new)
        node.user("x" * 150 + "@" + OLD)
        refused(node, "too long", *rename, OLD, "n" * 60 + ".test")
        assert "domain_rename" not in node.status()
        assert "ann@" + OLD in accounts(node)
    if murder.has_faults():
        with new_node(env={"MURDER_TUNE": "feature_level=26"}) as node:
            node.user("ann@" + OLD)
            refused(node, "upgraded", "domain", "rename", OLD, NEW)


@test
def a_domain_is_renamed_again_and_back():
    with new_node() as node:
        fill(node)
        before = view(node, OLD)
        for old, new in ((OLD, "Bücher.test"), ("xn--bcher-kva.test", NEW),
                         (NEW, OLD)):
            assert node.ctl("domain", "rename", old, new)["done"]
            assert view(node, OLD) == before, new
        assert "ann@" + OLD in accounts(node)
        assert view(node, "xn--bcher-kva.test") == before
        check_mail(node, OLD, NEW, "xn--bcher-kva.test", "brand.test")
        node.verify()


@test
def the_job_resumes_after_a_crash_at_each_batch():
    if not murder.has_faults():
        return
    crash = {"MURDER_CRASH_AT": "domain_rename_batch:1"}
    with new_node() as node:
        fill(node)
        before = view(node, OLD)
        node.stop()
        node.start(crash)
        assert node.run_ctl("domain", "rename", OLD, NEW).returncode != 0
        crashes = 0
        while not node.await_or_end(lambda: is_renamed(node), "no progress"):
            assert exit_status(node.process) == CRASH_STATUS
            crashes += 1
            node.try_start(crash, init=False)
        assert crashes >= 7, crashes
        assert view(node, NEW) == before
        check_mail(node, OLD, NEW)
        node.verify()


@test
def mail_and_denials_hold_while_names_are_left():
    """The default domain holds all back, and then namesakes hold some."""
    with new_node(f'default_domain = "{OLD}";') as node:
        fill(node)
        node.user("kim")
        node.ctl("mailbox", "acl", "--user", EVE, "INBOX", "late@" + OLD, "lr")
        node.user("late")
        status, answer = node.try_ctl("domain", "rename", OLD, NEW)
        assert status == 1 and not answer["done"], answer
        assert "default_domain" in answer["waiting"][0]["reason"]
        assert "is being renamed" in node.run_ctl("status").stdout
        assert "late" in node.ctl("mailbox", "acl", "--user", EVE,
                                  "INBOX")["acl"]
        check_mail(node, OLD, NEW, "brand.test")
        assert deliver(node, "kim@" + NEW) == deliver(node, "kim@" + OLD) == 250
        assert NEWS in session(node, "bob", NEW).names()
        for words in (("domain", "remove", OLD), ("domain", "remove", NEW),
                      ("alias", "remove", "@" + OLD),
                      ("domain", "rename", "other.test", "else.test")):
            refused(node, "being renamed", *words)

        node.ctl("acl-group", "add", "temps@" + NEW, "bob@" + OLD)
        assert NEWS not in session(node, "bob", OLD).names()
        node.ctl("alias", "add", "info@" + NEW, "ann@" + OLD)
        add_administrator(node, "boss@" + NEW)
        node.stop()
        config = Path(node.config)
        config.write_text(config.read_text().replace(OLD, NEW))
        node.start()
        status, answer = node.try_ctl("domain", "rename", OLD, NEW)
        assert status == 1 and [one["name"] for one in answer["waiting"]] == [
            "boss@" + OLD, "info@" + OLD], answer
        check_mail(node, OLD, NEW, "brand.test")
        node.ctl("alias", "remove", "info@" + NEW)
        node.ctl("user", "remove", "boss@" + NEW)
        until(lambda: is_renamed(node))
        for name in "kim", "kim@" + OLD, "kim@" + NEW:
            assert Session(node, name, PASSWORD % "kim").count() == 2
        Session(node, "ann", PASSWORD % ("ann@" + OLD))
        node.verify()


@test
def another_leader_finishes_the_rename():
    if not murder.has_faults():
        return
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        fill(nodes[0])
        before = view(nodes[1], OLD)
        nodes[0].stop()
        nodes[0].start({"MURDER_CRASH_AT": "domain_rename_batch:2"})
        nodes.settle()
        assert nodes[0].run_ctl("domain", "rename", OLD, NEW).returncode != 0
        assert exit_status(nodes[0].process) == CRASH_STATUS
        nodes[0].process = None
        until(lambda: is_renamed(nodes[2]))
        assert view(nodes[2], NEW) == before
        check_mail(nodes[1], OLD, NEW)
        nodes[0].start()
        nodes.settle()
        nodes[0].verify()


@test
def users_of_a_source_wait_for_their_new_names():
    with source_site.new_node() as node:
        panel = Panel(source_site.Sqlite(Path(node.folder, "accounts.db")))
        configure(node, panel.settings)
        for local in "ann", "bob", "gone":
            assert send(node, panel.add(f"{local}@{OLD}"), local) == 250
        panel.add("late@" + OLD)
        panel.delete("gone@" + OLD)
        node.ctl("mailbox", "create", OLD + "!news")
        panel.rename("ann@" + OLD, "ann@" + NEW)
        with panel.down():
            refused(node, "not ended", "domain", "rename", OLD, NEW)
            assert "bob@" + OLD in accounts(node)
        status, answer = node.try_ctl("domain", "rename", OLD, NEW)
        assert status == 1 and answer["waiting"] == [{
            "name": "bob@" + OLD,
            "reason": "rename the user in the account source"}], answer
        assert node.ctl("mailbox", "list", OLD + "!news")["mailboxes"]
        for address in "ann@" + OLD, "bob@" + NEW, "late@" + OLD:
            assert send(node, address, "meanwhile") == 250
        assert subjects(node, "bob@" + OLD) == ["bob", "meanwhile"]
        for local in "bob", "late":
            panel.rename(f"{local}@{OLD}", f"{local}@{NEW}")
        assert node.ctl("domain", "rename", OLD, NEW)["done"]
        assert accounts(node) == {
            f"{local}@{NEW}" for local in ("ann", "bob", "gone", "late")}
        assert subjects(node, "ann@" + OLD) == ["ann", "meanwhile"]
        assert subjects(node, "late@" + NEW) == ["meanwhile"]
        node.verify()


@test
def what_returns_later_is_moved_by_another_run():
    with new_node() as node, new_node() as restored:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        node.ctl("user", "remove", "tom@" + OLD)
        node.ctl("domain", "rename", OLD, NEW)
        answer = node.ctl("mailbox", "undelete", OLD + "!user.tom",
                          "--subfolders", "--with-credentials")
        assert "domain rename" in answer["warning"], answer
        assert node.ctl("user", "show", "tom@" + OLD)["acl_groups"] == [
            "staff@" + NEW, "temps@" + NEW]
        assert node.ctl("domain", "rename", OLD, NEW)["done"]
        assert NEWS not in session(node, "tom", NEW).names()
        assert deliver(node, "nobody@" + OLD) == 250
        node.ctl("backup", backup)
        restored.ctl("restore", backup)
        assert view(restored, OLD) == view(node, NEW)
        check_mail(restored, OLD, NEW)
        node.verify()
        restored.verify()


@test
def a_backup_from_before_keeps_its_denials():
    with new_node() as node:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        node.ctl("mailbox", "create", "--user", EVE, "Team")
        for entry in ("group:staff@" + OLD, "-group:temps@" + OLD):
            node.ctl("mailbox", "acl", "--user", EVE, "Team", "--", entry, "lr")
        node.ctl("backup", backup)
        node.ctl("domain", "rename", OLD, NEW)
        node.ctl("mailbox", "delete", "--user", EVE, "Team")
        node.ctl("user", "remove", "bob@" + NEW)
        done = node.run_ctl("restore", backup, "--merge", "--with-credentials")
        assert "domain rename" in done.stdout + done.stderr, done
        assert node.ctl("domain", "rename", OLD, NEW)["done"]
        assert {"group:staff@" + NEW, "-group:temps@" + NEW} < set(node.ctl(
            "mailbox", "acl", "--user", EVE, "Team")["acl"])
        assert session(node, "ann", NEW).count() == 1
        assert node.ctl("user", "show", "bob@" + NEW)["acl_groups"] == [
            "staff@" + NEW]
        node.verify()


@test
def an_older_backup_restores_to_the_new_names():
    def restore(*words):
        return node.ctl("restore", backup, *words)["mailboxes"]

    def folders(domain):
        return node.ctl("mailbox", "list", domain + "!news")["mailboxes"]

    with new_node() as node:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        node.ctl("mailbox", "create", OLD + "!news.sub")
        node.ctl("alias", "add", "team@" + OLD, "bob@" + OLD, "--folder",
                 OLD + "!news.sub")
        node.ctl("mailbox", "create", "--user", "ann@" + OLD, "Work/Old")
        assert deliver(node, "team@" + OLD) == 250
        with Imap(node.imap_port, "ann@" + OLD) as imap:
            imap.ok("SELECT INBOX")
            imap.ok("COPY 1 Work/Old")
        node.ctl("backup", backup)
        new = "longer-" + NEW
        node.ctl("domain", "rename", OLD, new)
        assert restore("--merge") == 0 and not folders(OLD)

        node.ctl("mailbox", "delete", new + "!news.sub")
        assert restore("--mailbox", OLD + "!news", "--subfolders",
                       "--with-credentials") == 1
        assert not folders(OLD)
        assert deliver(node, "team@" + OLD) == 250
        bob = session(node, "bob", new)
        assert (bob.count(), bob.count(NEWS + "/sub")) == (2, 2)

        node.ctl("mailbox", "delete", "--user", "ann@" + new, "Work/Old")
        work = "--user", "ann@" + OLD, "--mailbox", "Work", "--subfolders"
        assert restore(*work) == restore(*work, "--to", "Back") == 1
        ann = session(node, "ann", new)
        assert ann.count("Work/Old") == ann.count("Back/Old") == 1
        node.verify()


def all_folders(node):
    return sorted(one["name"]
                  for one in node.ctl("mailbox", "list")["mailboxes"])


@test
def a_merge_follows_renamed_folders_and_lists():
    """In the snapshot's own cluster, and in one that was restored from it."""
    def rename_and_merge(node):
        node.ctl("mailbox", "rename", OLD + "!news", OLD + "!press")
        node.ctl("mailbox", "rename", "--user", ann, "Work", "Job")
        before = all_folders(node)
        assert node.ctl("restore", backup, "--merge")["mailboxes"] == 0
        assert all_folders(node) == before
        node.ctl("domain", "rename", OLD, NEW)
        before, aliases = all_folders(node), node.ctl("alias", "list")
        node.ctl("mailbox", "delete", NEW + "!press.sub")
        node.ctl("mailbox", "delete", "--user", "ann@" + NEW, "Job/Sub")
        for missing in 2, 0:
            done = node.ctl("restore", backup, "--merge", "--with-credentials")
            assert done["mailboxes"] == missing, done
            assert all_folders(node) == before
            assert node.ctl("alias", "list") == aliases
        assert session(node, "bob", NEW).count("Shared Folders/press") == 1
        node.verify()

    ann = "ann@" + OLD
    with new_node() as node, new_node() as successor:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        node.ctl("mailbox", "create", OLD + "!news.sub")
        node.ctl("alias", "add", "board@" + OLD, ann, "far@example.net",
                 "group:staff@" + OLD, "--list", "--from", "@" + OLD)
        for name in "Work", "Work/Sub":
            node.ctl("mailbox", "create", "--user", ann, name)
        node.ctl("backup", backup)
        successor.ctl("restore", backup)
        rename_and_merge(node)
        rename_and_merge(successor)


@test
def a_restore_follows_no_folder_to_the_trash_or_to_another_user():
    ann = "ann@" + OLD
    with new_node() as node:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        with Imap(node.imap_port, ann) as imap:
            imap.command("CREATE Trash")
            for number, name in enumerate("ABC"):
                imap.ok("CREATE " + name)
                imap.append(name, murder.message(number))
            node.ctl("backup", backup)
            imap.ok("RENAME A Trash/A")
            imap.ok("RENAME C D")
        node.ctl("mailbox", "rename", OLD + "!user.ann.B", OLD + "!user.bob.B")
        assert node.ctl("restore", backup, "--user", ann)["messages"] == 2
        assert {"A", "B", "C"} & set(Session(node, ann).names()) == {"A", "B"}
        node.ctl("restore", backup, "--user", ann, "--mailbox", "C")
        assert Session(node, ann).count("C") == 1


@test
def a_merge_leaves_out_the_quota_of_the_old_name():
    with new_node() as node:
        fill(node)
        backup = os.path.join(node.folder, "backup")
        node.ctl("backup", backup)
        node.ctl("domain", "rename", OLD, NEW)
        node.ctl("quota", "domain", NEW, "2G")
        node.ctl("restore", backup, "--merge")
        assert [(one["name"], one["limit_bytes"]) for one in node.ctl(
            "quota", "domain")["quotas"]] == [(NEW, 2 << 30)]


@test
def the_history_is_found_under_all_names_of_the_domain():
    def deliveries(*words):
        return len(node.ctl("log", "search", "--event", "delivery",
                            *words)["events"])

    with new_node() as node:
        fill(node)
        domains = OLD, "between.test", NEW
        for old, new in zip(domains, domains[1:], strict=False):
            node.ctl("domain", "rename", old, new)
            for local in "ann", "+news":
                assert deliver(node, f"{local}@{new}") == 250
        assert deliver(node, EVE) == 250
        for domain in domains:
            assert deliveries("--user", "ann@" + domain) == 3, domain
            assert deliveries("--address", "ann@" + domain) == 3, domain
            assert deliveries("--folder", domain + "!news") == 3, domain
        assert deliveries("--address", "ann@other.test") == 0
        node.ctl("user", "remove", "ann@" + NEW)
        for domain in domains:
            assert deliveries("--user", "ann@" + domain) == 3, domain


@test
def holds_locks_lists_grants_and_rules_outlast_a_rename_that_crashes():
    def senders(domain):
        return [str(node.ctl("user", "show", user)["senders"])
                for user in ("ann@" + domain, EVE)]

    ann, bob, tom = (f"{local}@{OLD}" for local in ("ann", "bob", "tom"))
    with sieve_site.with_managesieve(dav_client.listening(new_node())) as node:
        fill(node)
        for words in (("user", "hold", ann), ("send-as", "add", ann, bob),
                      ("send-as", "add", EVE, "group:staff@" + OLD),
                      ("alias", "add", "board@" + OLD, tom, "--list", "--from",
                       bob)):
            node.ctl(*words)
        sieve_site.put(node, ann, 'if envelope :is "to" "ann@%s" '
                       '{ fileinto :create "Ruled"; }' % OLD)
        dav = dav_client.Client(node, ann)
        dav.put(dav.calendar + "a.ics", dav_client.event("a")).expect(201)
        dav.share(dav.calendar, **{bob: "read"}).expect(200)
        node.ctl("user", "lock", tom)
        grants = senders(OLD)
        assert bob in grants[0] and "staff@" + OLD in grants[1], grants
        node.stop()
        node.try_start({"MURDER_CRASH_AT": "domain_rename_batch:1"}, init=False)
        node.run_ctl("domain", "rename", OLD, NEW)
        assert exit_status(node.process) == CRASH_STATUS
        node.start(init=False)
        until(lambda: is_renamed(node))

        assert senders(NEW) == [text.replace(OLD, NEW) for text in grants]
        refused(node, "is on hold", "user", "remove", "ann@" + NEW, "--yes")
        for n, domain in enumerate((OLD, NEW)):
            assert Client(node).login("tom@" + domain,
                                      PASSWORD % tom).startswith("NO")
            for local, is_poster in ("bob", True), ("ann", False):
                [reply] = sieve_site.send(node, murder.message(n), "board@" +
                                          domain, sender=f"{local}@{domain}")
                assert (reply == "250") == is_poster, (local, domain, reply)
        assert node.ctl("user", "show", "tom@" + NEW)["messages"] == 2
        assert deliver(node, ann) == 250
        assert session(node, "ann", NEW).count("Ruled") == 1
        dav_client.Client(node, bob).get(dav.calendar + "a.ics").expect(200)
        node.verify()


@test
def a_list_for_a_domain_takes_senders_of_both_names():
    with new_node() as node:
        fill(node)
        node.ctl("alias", "add", "board@" + OLD, "ann@" + OLD, "--list",
                 "--from", "@" + OLD)
        node.ctl("domain", "rename", OLD, NEW)
        to = "board@" + NEW
        for n, domain in enumerate((OLD, NEW, "stranger.test")):
            with node.lmtp() as lmtp:
                replies = lmtp.deliver("bob@" + domain, [to],
                                       murder.message(n))
            assert (replies[to][0] == 250) == (n < 2), (domain, replies)


test.run()
