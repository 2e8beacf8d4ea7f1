#!/usr/bin/env python3
"""What one account or one domain can store, and a map full of pinned pages."""

from pathlib import Path

import cluster
import jmap_client
import murder
from api_client import Api, new_token, with_api
from mta_client import Policy
from murder import message, ok
from perimeter import configure
from polling import until

test = murder.Tests()

BOUNCES = "lmtp.bounce_over_quota = true;"
LARGE = murder.noise(1, 90000)
TRASH_COPIES = (1 << 20) // len(LARGE) - 1


def refused(reply, text):
    assert reply[0] == "NO" and text in reply[1][-1].decode(), reply


def deliver(node, user, number=2):
    with node.lmtp() as lmtp:
        return lmtp.deliver("x@example.org", [user], message(number))[user][0]


def problem(node, kind):
    return "".join(trouble["problem"] for trouble in node.status()["troubles"]
                   if trouble["kind"] == kind)


def jmap_of(node, user):
    return jmap_client.Client(node.jmap_port, user, murder.PASSWORD % user)


def churn(imap, rounds):
    """Fills and deletes a folder. Its mail counts as usage until the SEAL."""
    for _ in range(rounds):
        ok(imap.create("box"))
        ok(imap.append("box", None, None, LARGE))
        ok(imap.delete("box"))
        until(lambda: "STORAGE 0 " in str(imap.getquotaroot("INBOX")))


def share_widely(imap, folder, count, length):
    ok(imap.create(folder))
    for number in range(count):
        ok(imap.setacl(folder, f"group:{number:0{length}}", "l"))


@test
def deleted_folders_trash_and_uploads_follow_the_quota():
    with jmap_client.enable(murder.Node()) as node:
        node.user("john")
        node.ctl("user", "set", "john", "--quota", "100K")
        imap = node.imap("john")
        ok(imap.create("Trash"))
        churn(imap, 4)
        node.await_log("clients cannot add mail to user.john")
        refused(imap.append("INBOX", None, None, message(1)), "OVERQUOTA")
        assert deliver(node, "john") == 250
        kept = node.ctl("mailbox", "deleted")["mailboxes"]
        assert [one["messages"] for one in kept] == [1] * 4, kept

        john = jmap_of(node, "john")
        [email] = john.call("Email/query")["ids"]
        trash = john.mailbox("Trash")
        reply = john.call("Email/set",
                          update={email: {f"mailboxIds/{trash}": True}})
        assert reply["notUpdated"][email]["type"] == "overQuota", reply
        assert john.call("Email/set", update={
            email: {"mailboxIds": {trash: True}}})["updated"]
        core = john.session["capabilities"]["urn:ietf:params:jmap:core"]
        assert core["maxSizeUpload"] == 1 << 20, core

        node.ctl("mailbox", "purge", "--user", "john", "--all", "--yes")
        ok(imap.append("INBOX", None, None, LARGE))
        ok(imap.select("INBOX"))
        for _ in range(TRASH_COPIES):
            ok(imap.copy("1", "Trash"))
        refused(imap.copy("1", "Trash"), "OVERQUOTA")
        ok(imap.xatom("MOVE", "1", "Trash"))
        node.verify()


@test
def deleted_folders_only_defer_deliveries():
    with murder.Node(settings=BOUNCES) as node:
        for name in "john", "jane":
            node.user(name)
            node.ctl("user", "set", name, "--quota", "100K",
                     "--quota-messages", "1")
            imap = node.imap(name)
            for number in range(16):
                assert deliver(node, name, number) == 250
                ok(imap.rename("INBOX", "box"))
                ok(imap.delete("box"))
                until(lambda imap=imap: "MESSAGE 0 " in str(
                    imap.getquotaroot("INBOX")))
            if name == "jane":
                node.ctl("sieve", "put", name, "s", "-", "--activate",
                         stdin='require ["fileinto", "mailbox"]; '
                         'fileinto :create "filed";')
            assert deliver(node, name, 20) == 452
            assert name in problem(node, "deleted_mail")
            node.ctl("mailbox", "purge", "--user", name, "--all", "--yes")
            assert deliver(node, name, 20) == 250
            assert not problem(node, "deleted_mail")
            assert deliver(node, name, 21) == 552


def empty(imap, folder):
    ok(imap.select(folder))
    ok(imap.store("1:*", "+FLAGS.SILENT", r"(\Deleted)"))
    ok(imap.expunge())


def fill(imap, text, doublings):
    ok(imap.append("INBOX", None, None, text))
    for _ in range(doublings):
        ok(imap.select("INBOX"))
        ok(imap.copy("1:*", "INBOX"))
    ok(imap.select("INBOX"))


@test
def a_user_far_above_the_quota_deletes_through_trash():
    with murder.Node() as node:
        # Jane's copies are staged.
        for name, text, doublings in ("john", LARGE, 5), ("jane", b"\r\n", 13):
            node.user(name)
            imap = node.imap(name)
            ok(imap.create("Trash"))
            fill(imap, text, doublings)
            node.ctl("user", "set", name, "--quota", "100K",
                     "--quota-messages", "100")
            ok(imap.copy("1:*", "Trash"))
            refused(imap.copy("1", "Trash"), "OVERQUOTA")

            # Only an expunge makes room for more.
            ok(imap.rename("Trash", "old"))
            ok(imap.create("Trash"))
            ok(imap.xatom("MOVE", "1", "old"))
            node.ctl("user", "set", name, "--quota", "101K")
            refused(imap.copy("1", "Trash"), "OVERQUOTA")
            empty(imap, "old")
            ok(imap.select("INBOX"))
            ok(imap.copy("1:*", "Trash"))
            empty(imap, "INBOX")
            empty(imap, "Trash")
            assert deliver(node, name) == 250
        node.verify()


@test
def copies_in_a_deleted_trash_count_far_above_the_quota():
    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")
        fill(imap, LARGE, 6)
        node.ctl("user", "set", "john", "--quota", "100K")
        ok(imap.create("Trash"))
        ok(imap.copy("1:*", "Trash"))
        ok(imap.delete("Trash"))
        node.await_log("clients cannot add mail to user.john")
        ok(imap.create("Trash"))
        refused(imap.copy("1", "Trash"), "OVERQUOTA")


@test
def a_user_who_was_removed_in_steps_comes_back_whole():
    with murder.Node() as node:
        node.user("john")
        node.user("root")
        node.ctl("user", "set", "root", "--admin")
        for through_imap in (False, True):
            imap = node.imap("john")
            top = f"top{through_imap}"
            share_widely(imap, top, 40, 185)
            for number in range(35):
                ok(imap.create(f"{top}/{number}"))
            ok(imap.append(f"{top}/9", None, None, message(1)))
            before = ok(imap.list())
            if through_imap:
                ok(node.imap("root").delete("user/john"))
            else:
                removed = node.ctl("user", "remove", "john")
                assert removed["mailboxes"] == len(before), removed
            node.ctl("mailbox", "undelete", "user.john", "--with-credentials")
            imap = node.imap("john")
            assert ok(imap.list()) == before
            assert ok(imap.select(f"{top}/9")) == [b"1"]
        node.verify()


@test
def an_interrupted_removal_is_finished():
    with murder.Node(env={"MURDER_CRASH_AT": "user_removal_step:1"}) as node:
        node.user("john")
        imap = node.imap("john")
        share_widely(imap, "top", 40, 185)
        for number in range(70):
            ok(imap.create(f"top/{number}"))
        ok(imap.append("top/9", None, None, message(1)))
        before = ok(imap.list())
        assert node.run_ctl("user", "remove", "john").returncode != 0
        assert node.process.wait() == 86
        node.start({"MURDER_TUNE": "removal_stalled_ms=0"})
        until(lambda: not node.ctl("user", "list")["users"])

        # Also a folder's children come back, which went in earlier steps.
        node.ctl("mailbox", "undelete", "user.john.top", "saved")
        left = node.ctl("mailbox", "deleted")["mailboxes"]
        assert len(left) == len(before) - 71, left
        node.verify()


@test
def an_interrupted_undelete_is_rolled_back():
    with murder.Node(env={"MURDER_CRASH_AT": "user_undelete_step:1"}) as node:
        node.user("john")
        node.user("kim")
        kim = node.imap("kim")
        ok(kim.create("top"))
        ok(kim.setacl("top", "john", "lr"))
        for number in range(450):
            ok(kim.create(f"top/{number}"))
        before = ok(node.imap("john").list())
        node.ctl("user", "remove", "john")
        assert node.run_ctl("mailbox", "undelete", "user.john",
                            "--with-credentials").returncode != 0
        assert node.process.wait() == 86
        node.start({"MURDER_TUNE": "removal_stalled_ms=0"})
        kim = node.imap("kim")
        until(lambda: b"john" not in ok(kim.getacl("top"))[0])
        assert len(node.ctl("user", "list")["users"]) == 1
        node.verify()

        node.stop()
        del node.env["MURDER_CRASH_AT"]
        node.start()
        assert not node.ctl("mailbox", "undelete", "user.john",
                            "--with-credentials")["not_restored"]
        assert ok(node.imap("john").list()) == before
        node.verify()


@test
def no_other_user_gets_the_rights_of_an_interrupted_undelete():
    node = murder.Node(env={"MURDER_CRASH_AT": "user_undelete_step:1"})
    source = Path(node.folder, "users")
    source.touch()
    configure(node,
              f'passwd_file.path = "{source}"; default_domain = "a.test";')
    with node:
        for name in "john", "kim", "eve":
            node.user(name)
        kim = node.imap("kim")
        ok(kim.create("top"))
        ok(kim.setacl("top", "john", "lr"))
        ok(kim.setacl("top", "-john", "w"))
        for number in range(210):
            ok(kim.create(f"top/{number}"))
        before = sorted(ok(kim.getacl("top"))[0].split())
        backup = Path(node.folder, "backup")
        node.ctl("backup", str(backup))
        node.ctl("user", "remove", "john")
        assert node.run_ctl("mailbox", "undelete", "user.john",
                            "--with-credentials").returncode != 0
        assert node.process.wait() == 86
        del node.env["MURDER_CRASH_AT"]
        source.write_text("john:{PLAIN}%s\n" % (murder.PASSWORD % "john"),
                          encoding="ascii")
        node.start({"MURDER_TUNE": "removal_stalled_ms=3600000"})
        assert b"john" in ok(node.imap("kim").getacl("top"))[0]
        for name in "john", "JOHN", "john@a.test":
            assert node.run_ctl("user", "add", name, stdin="x" * 20).returncode
            assert node.run_ctl("user", "rename", "eve", name).returncode
            assert deliver(node, name) == 451
        assert node.imap().xatom(
            "LOGIN", "john", '"%s"' % (murder.PASSWORD % "john"))[0] == "NO"
        assert len(node.ctl("user", "list")["users"]) == 2
        node.ctl("alias", "add", "john", "eve", "--force")
        assert "top" not in str(ok(node.imap("eve").list()))
        node.ctl("alias", "remove", "john")
        node.ctl("backup", f"{backup}2")
        with murder.Node(settings='default_domain = "a.test";') as restored:
            restored.ctl("restore", f"{backup}2")
            restored.user("john")
            assert "top" not in str(ok(restored.imap("john").list()))

        # After the rollback, a restore has all rights to return.
        node.stop()
        source.write_text("", encoding="ascii")
        node.start({"MURDER_TUNE": "removal_stalled_ms=0"})
        kim = node.imap("kim")
        until(lambda: b"john" not in ok(kim.getacl("top"))[0])
        node.stop()
        node.start()
        node.ctl("restore", str(backup), "--user", "john", "--with-credentials")
        assert sorted(ok(node.imap("kim").getacl("top"))[0].split()) == before
        assert str(ok(node.imap("john").list())).count("kim/top") == 211
        node.verify()


@test
def deleted_mail_and_uploads_are_summed_over_a_domain():
    node = murder.Node(env={"MURDER_TUNE": "domain_quota_ms=100"})
    with jmap_client.enable(with_api(node)):
        node.ctl("domain", "add", "a.test")
        node.ctl("quota", "domain", "a.test", "100K")
        api = Api(node, new_token(node, "a", "--domain", "a.test"))
        for name in "kim@a.test", "other@b.test":
            node.user(name)
            ok(node.imap(name).create("box"))
        for name in (f"u{number}@a.test" for number in range(4)):
            node.user(name)
            ok(node.imap(name).append("INBOX", None, None, LARGE))
            jmap_of(node, name).upload(LARGE, "text/plain")
            api.ok("DELETE", "/users/" + name)
        node.await_log("a.test: refusing deletions")
        node.await_log("a.test: refusing uploads")

        kim = node.imap("kim@a.test")
        refused(kim.delete("box"), "3 times its quota")
        assert api.send("DELETE", "/users/kim@a.test")[0] == 403
        client = jmap_of(node, "kim@a.test")
        url = jmap_client.expand(client.session["uploadUrl"],
                                 accountId=client.account)
        assert client.http("POST", url, b"x",
                           {"Content-Type": "text/plain"}).status == 413
        assert deliver(node, "kim@a.test") == 250
        ok(node.imap("other@b.test").delete("box"))

        node.ctl("mailbox", "purge", "a.test!user.u0", "--yes")
        node.await_log("a.test: accepting deletions")
        ok(kim.delete("box"))
        node.verify()


@test
def a_purge_lets_a_domain_delete_again():
    env = {"MURDER_TUNE": "domain_quota_ms=100"}
    with murder.Node(env=env) as node:
        node.ctl("domain", "add", "a.test")
        node.ctl("quota", "domain", "a.test", "100K")
        for name in (f"u{number}@a.test" for number in range(4)):
            node.user(name)
            imap = node.imap(name)
            until(lambda imap=imap: imap.append("INBOX", None, None, LARGE),
                  accept=lambda reply: reply[0] == "OK")
            node.ctl("user", "remove", name)
        node.await_log("a.test: refusing deletions")
        node.ctl("mailbox", "purge", "a.test!user.u0", "--yes")
        node.await_log("a.test: accepting deletions")
        node.ctl("quota", "domain", "a.test", "10K")
        until(lambda: node.log_text().count("a.test: refusing deletions") > 1)


@test
def kept_mail_is_summed_over_a_domain():
    # A quarter of this map is less than 4,096 messages.
    settings = ('mail_groups = 1; store = { map_size = "16M"; '
                'wal_segment = "1M"; keep_expunged = "1d"; };')
    env = {"MURDER_TUNE": "domain_quota_ms=100,kept_page=2"}
    with cluster.Cluster(1, settings + BOUNCES, env=env) as site:
        # This node leads the directory, and has no mail.
        node = site.new_node()
        policy = murder.free_port()
        configure(node, f'listen.policy = "127.0.0.1:{policy}";')
        site.join(node, "--roles", "master,frontend")
        node.ctl("node", "set-roles", "n1", "backend,frontend")
        until(lambda: site.leader(0) is node)

        def keep(name, doublings):
            node.user(name)
            imap = node.imap(name)
            fill(imap, message(1), doublings)
            empty(imap, "INBOX")
            node.ctl("user", "remove", name)

        def limit(domain, count):
            node.ctl("quota", "domain", domain, "1G", "--messages", str(count))

        def append(name):
            return node.imap(name).append("INBOX", None, None, message(1))

        for number in range(3):
            keep(f"u{number}@a.test", 7)
        keep("alone@b.test", 12)
        for domain in "b.test", "a.test":
            node.user("kim@" + domain)
            limit(domain, 20)
        node.await_log("a.test: refusing mail from clients")
        refused(append("kim@a.test"), "OVERQUOTA")
        assert deliver(node, "kim@a.test") == 250
        assert "clients cannot" in problem(node, "kept_mail")
        node.ctl("alias", "add", "all@b.test", "kim@a.test", "kim@b.test")
        limit("a.test", 10)
        node.await_log("a.test: refusing deliveries")
        assert deliver(node, "kim@a.test", 3) == 452
        assert deliver(site[0], "all@b.test", 4) == 452
        assert Policy(policy).ask("kim@a.test").startswith("452 ")
        assert Policy(policy).ask("kim@b.test") == "DUNNO"
        found = problem(site[0], "kept_mail")
        assert "deferred" in found and "(a.test)" in found, found
        empty(node.imap("kim@a.test"), "INBOX")
        ok(append("kim@b.test"))

        # With enough space, a domain may keep more.
        node.ctl("mailbox", "purge", "b.test!user.alone", "--yes")
        node.await_log("a.test: accepting deliveries")
        ok(append("kim@a.test"))
        assert deliver(node, "kim@a.test", 3) == 250
        assert not problem(node, "kept_mail")
        assert "destroy" not in site[0].log_text()


@test
def one_jmap_call_changes_a_bounded_number_of_copies():
    with jmap_client.enable(murder.Node()) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(1)))
        for _ in range(11):
            ok(imap.select("INBOX"))
            ok(imap.copy("1:*", "INBOX"))
        john = jmap_of(node, "john")
        [email] = john.call("Email/query")["ids"]
        reply = john.call("Email/set", destroy=[email])
        assert reply["notDestroyed"][email]["type"] == "tooLarge", reply
        ok(imap.store("1:48", "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())
        assert john.call("Email/set", destroy=[email])["destroyed"] == [email]


@test
def a_domain_has_a_number_of_users_and_members():
    with with_api(murder.Node(settings="quota.domain_users = 2;")) as node:
        node.ctl("domain", "add", "a.test")
        node.user("boss@a.test")
        node.user("other@b.test")
        root = Api(node, new_token(node, "root"))
        api = Api(node, new_token(node, "a", "--domain", "a.test"))
        node.ctl("domain", "grant", "a.test", "boss@a.test")

        def add(name, caller=api):
            return caller.send("POST", "/users",
                               {"name": name, "password": "a-secret"})[0]

        assert (add("kim@a.test"), add("lee@a.test")) == (201, 403)
        boss = node.imap("boss@a.test")
        refused(boss.create("user/lee@a.test"), "quota.domain_users")
        api.ok("DELETE", "/users/kim@a.test")
        assert add("lee@a.test") == 403
        node.ctl("mailbox", "purge", "a.test!user.kim", "--yes")
        assert (add("lee@a.test"), add("max@a.test", root)) == (201, 201)

        statuses = [api.send("POST", "/aliases" if n % 2 else "/groups",
                             {"name": f"n{n}@a.test",
                              "users": ["lee@a.test", "max@a.test"]})[0]
                    for n in range(12)]
        assert statuses == [201] * 10 + [403] * 2, statuses


@test
def pinned_pages_do_not_park_the_directory():
    settings = 'store = { map_size = "16M"; wal_segment = "1M"; };'
    with murder.Node(settings=settings) as node:
        node.user("john")
        node.user("mary")
        imap = node.imap("john")
        share_widely(imap, "top", 150, 40)  # each CREATE changes 150 pages
        number = 0
        while (reply := imap.create(f"top/{number}"))[0] == "OK":
            number += 1
        refused(reply, "UNAVAILABLE")
        kinds = [one["kind"] for one in node.status()["troubles"]]
        assert "map_full" in kinds, kinds
        assert deliver(node, "mary") == 250
        ok(imap.delete("top/0"))


if __name__ == "__main__":
    test.run()
