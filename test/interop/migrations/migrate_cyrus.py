#!/usr/bin/env python3
"""Live migration from a Cyrus murder whose master is this cluster."""

import imaplib
import sys

import cyrus_site
import live_migration
import stock
from interop import murder
from murder import message, ok

import account  # of the scenarios

# Else imaplib allows it only in the state of its first use.
imaplib.Commands["GETMETADATA"] = ("AUTH", "SELECTED")

test = murder.Tests()
site = cyrus_site.Site()
TOGETHER = ["t%d" % number for number in range(4)]
stock.CONFIG += "annotation_allow_undefined: yes\n"
stock.USERS = ("cyrus", "murder", "jane", "john", "ann", "bob", *TOGETHER,
               "eve", "max", *live_migration.USERS)


def register():
    for backend in (site.first, site.second):
        site.nodes[0].try_ctl(
            "backend", "add", backend.name, "--tls", "none", "--user", "murder",
            "--imap", "%s:%d" % (backend.address, stock.IMAP),
            "--lmtp", "%s:%d" % (backend.address, stock.LMTP),
            stdin=stock.PASSWORD + "\n")


def add_user(name, backend):
    admin = backend.imap("cyrus")
    ok(admin.create("user." + name))
    admin.logout()
    site.nodes[0].ctl("user", "add", "--no-mailbox", name,
                      stdin=murder.PASSWORD % name)
    return backend.imap(name)


def seen(client, name):
    return {uid for uid, one in account.folder(client, name).messages.items()
            if "\\Seen" in one.flags}


@test
def shared_folders_move_and_cyrus_keeps_its_copies():
    node = site.nodes[0]
    register()
    jane, john = add_user("jane", site.first), add_user("john", site.first)
    admin = site.first.imap("cyrus")
    ok(admin.create("news"))
    ok(admin.setacl("news", "anyone", "lrsi"))
    ok(jane.xatom("CREATE", "INBOX.Out", "(USE (\\Sent))"))
    ok(jane.create("INBOX.Team"))
    ok(jane.setacl("INBOX.Team", "john", "lrs"))
    ok(jane.subscribe("news"))
    ok(admin.setquota("user.jane", "(STORAGE 2048)"))
    ok(admin.setquota("news", "(STORAGE 3072)"))
    for number in range(1, 4):
        for name in ("INBOX.Team", "news"):
            ok(jane.append(name, None, None, message(number)))
    for client, name, uid in ((jane, "news", 1), (john, "news", 2),
                              (jane, "INBOX.Team", 3),
                              (john, "user.jane.Team", 1)):
        ok(client.select(name))
        ok(client.uid("STORE", str(uid), "+FLAGS", "(\\Seen)"))
        ok(client.close())
    ok(jane.xatom("SETMETADATA", 'INBOX.Team (/private/comment "mine" '
                  '/shared/comment "ours")'))
    before = account.folders(jane)
    acl = account.acl(jane, "INBOX.Team")
    for client in (jane, john, admin):
        client.logout()

    answer = node.ctl("migrate", "user", "--all")
    # The backends have no ManageSieve address.
    assert [(one["name"], one["outcome"],
             [note for note in one["findings"] if "Sieve" not in note["text"]])
            for one in sorted(answer["migrations"],
                              key=lambda one: one["name"])] == [
        (name, "switched", []) for name in ("jane", "john", "news")], answer

    def check():
        jane, john = node.imap("jane"), node.imap("john")
        assert account.folders(jane) == {
            "Shared Folders/news" if name == "news"
            else name.removeprefix("INBOX."): folder
            for name, folder in before.items()}
        assert account.acl(jane, "Team") == acl
        ok(jane.xatom("GETMETADATA",
                      "(DEPTH infinity) Team (/private /shared)"))
        assert jane.response("METADATA")[1] == [
            b'Team (/private/comment "mine" /shared/comment "ours")']
        assert "\\Sent" in account.listed(ok(jane.list()))["Out"]
        assert "Shared Folders/news" in account.listed(ok(jane.lsub()))
        assert seen(john, "Shared Folders/news") == {2}
        assert seen(john, "Other Users/jane/Team") == {1}
        assert node.ctl("user", "show", "jane")["limit_bytes"] == 2 << 20
        assert "3 MiB" in node.ctl_text("quota", "shared", "news")
        node.ctl("migrate", "verify", "jane", "john", "--from", site.first.name)
    check()

    # Its start runs `ctl_mboxlist -m`.
    site.first.__exit__()
    site.first.__enter__()
    assert not stock.said("Remove Local Mailbox")
    assert account.folders(site.first.imap("jane")) == before
    assert {server for _, server in cyrus_site.places("jane").values()
            }.isdisjoint({"be1"})
    check()

    # The way back.
    node.ctl("user", "set", "jane", "--backend", site.first.name, "--yes")
    assert account.folders(node.imap("jane")) == before
    node.ctl("user", "set", "jane", "--local")


@test
def calendars_are_named_and_stay_behind():
    node = site.nodes[0]
    register()
    names = ["#addressbooks.Default", "#calendars.Default", "#calendars.Work"]
    for user in ("ann", "bob"):
        add_user(user, site.first).logout()
        admin = site.first.imap("cyrus")
        for name in ("#addressbooks", "#calendars", *names):
            ok(admin.create("user.%s.%s" % (user, name)))
        admin.logout()
    # As on a single Cyrus server, of which MUPDATE knows nothing.
    with stock.mupdate(node.master) as master:
        for record in cyrus_site.records(master, "bob"):
            master.delete(record.name)
    node.ctl("user", "set", "bob", "--backend", site.first.name)

    for user in ("ann", "bob"):
        done, = node.ctl("migrate", "user", user)["migrations"]
        notes = [note for note in done["findings"] if note["kind"] != "names"]
        assert done["outcome"] == "switched", done
        assert sorted(note["folder"] for note in notes) == [
            "user.%s.%s" % (user, name) for name in names], notes
        assert all("not migrated" in note["text"] for note in notes), notes
        assert [name for name in account.listed(ok(node.imap(user).list()))
                if not name.startswith("Shared Folders")] == ["INBOX"]
        node.ctl("calendar", "create", user, "Work")


@test
def sharedseen_is_kept_and_the_quota_of_a_folder_is_reported():
    node = site.nodes[0]
    register()
    eve, max_ = add_user("eve", site.first), add_user("max", site.first)
    admin = site.first.imap("cyrus")
    ok(eve.create("INBOX.Desk"))
    ok(eve.setacl("INBOX.Desk", "max", "lrs"))
    ok(admin.setquota("user.eve.Desk", "(STORAGE 100)"))
    ok(eve.xatom("SETMETADATA", "INBOX.Desk",
                 '(/shared/vendor/cmu/cyrus-imapd/sharedseen "true")'))
    for number, flags in enumerate(("(\\Seen)", None, None)):
        ok(eve.append("INBOX.Desk", flags, None, message(number)))
    for client in (eve, max_, admin):
        client.logout()
    kind, = node.ctl("migrate", "user", "eve", "max")["kinds"]
    assert kind["kind"] == "quota", kind
    _, answer = node.try_ctl("migrate", "verify", "eve", "--from",
                             site.second.name)
    assert answer["migrations"][0]["outcome"] == "absent", answer
    max_ = node.imap("max")
    ok(max_.select('"Other Users/eve/Desk"'))
    ok(max_.store("2", "+FLAGS", "(\\Seen)"))
    assert seen(node.imap("eve"), "Desk") == {1, 2}

    assert not node.ctl("migrate", "user", "eve")["kinds"]
    ok(site.first.imap("eve").append("INBOX.Desk", None, None, message(4)))
    assert "from UID 4 on" in node.run_ctl("migrate", "user", "eve").stderr


@test
def twenty_users_migrate_while_they_work():
    register()
    backends = dict(zip(live_migration.USERS, (site.first, site.second) * 10,
                        strict=True))
    live_migration.run(site.nodes, lambda name: add_user(name, backends[name]),
                       "INBOX.", ".")


@test
def copying_server_entries_leaves_cyrus_with_distinct_mailbox_ids():
    node = site.nodes[0]
    entries = ["/private/" + name for name in (
        "comment", "one/two/three", "filters/values/a/b", "vendor/acme/a/b/c",
        "vendor/cool/a/b", "vendor/3com/a/b", "vendor/cmu/a")]
    expire = "/shared/vendor/cmu/cyrus-imapd/expire"
    # A process of Cyrus reseeds only once, so it takes new ones.
    site.first.__exit__()
    site.first.__enter__()
    register()
    for name in TOGETHER:
        client = add_user(name, site.first)
        for entry in entries:
            ok(client.xatom("SETMETADATA", '"" (%s "%s")' % (entry, name)))
        ok(client.xatom("SETMETADATA", 'INBOX (%s "30")' % expire))
        client.logout()
    node.ctl("migrate", "user", "--all")
    # METADATA is not offered while a backend has mailboxes.
    for backend in (site.first, site.second):
        node.ctl("backend", "remove", backend.name, "--yes")
    for name in TOGETHER:
        client = node.imap(name)
        for entry in entries:
            ok(client.xatom("GETMETADATA", '"" ' + entry))
            assert client.response("METADATA")[1] == [
                ('"" (%s "%s")' % (entry, name)).encode()]
        ok(client.xatom("GETMETADATA", "INBOX " + expire))
        assert client.response("METADATA")[1][0].endswith(b' "30")')

    # So many at once that they occupy all processes that the migration used.
    admins = [site.first.imap("cyrus") for _ in range(4 * len(TOGETHER))]
    ids = [ok(admin.create("user.new%d" % number))[0]
           for number, admin in enumerate(admins)]
    assert len(set(ids)) == len(ids), ids


if reason := live_migration.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
site.run(test)
