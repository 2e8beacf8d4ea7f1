#!/usr/bin/env python3
"""`user hold`: nothing of the user is destroyed, and all of it can be read."""

import hashlib
import json
import re
from pathlib import Path

import backup_site
import cluster
import dav_client
import jmap_client
import jmap_site
import line_clients
import murder
from account_client import Page
from api_client import Api, log_in, new_token, with_api
from commands.troubles import await_trouble, await_well
from imap_client import Imap, literal
from murder import message
from polling import until
from search_site import ON as INDEX
from users_site import refused

test = murder.Tests()

KIM, NEAR, FAR = "kim@a.test", "near@a.test", "far@a.test"
SETTINGS = """mail_groups = 2; store = { wal_segment = "1M";
    keep_deleted = "0s"; keep_removed = "0s"; };"""
EXPIRE = 'expire = { folders = [ "Old 1s" ]; interval = "0s"; };'
TUNE = {"MURDER_TUNE": "expiry_margin_ms=0,expiry_round_ms=1"}
NO_MORE = "nothing more can be deleted"


def with_clients(node):
    return dav_client.listening(
        jmap_client.enable(line_clients.listening(node)))


def number_of(text):
    return int(re.search(r"message (\d+)", text)[1])


def search(node, user=KIM, *words):
    """The number of each message, and why it is kept."""
    words = ("--user", user, *words) if user else words
    found = node.ctl("message", "search", *words,
                     "TEXT message SUBJECT message")["messages"]
    return sorted((number_of(one["subject"]), one.get("held", "live"))
                  for one in found)


def numbers(node, user=KIM):
    return [number for number, _ in search(node, user)]


def expunge(imap, number, folder="INBOX", how="EXPUNGE", size=0):
    imap.append(folder, message(number, size), r"\Deleted")
    imap.ok("SELECT " + folder)
    return imap.command(how)


def delete_some(node, user=KIM):
    """Leaves 1 live, 2 and 3 expunged, and 4 in a deleted folder."""
    with Imap(node.imap_port, user) as imap:
        imap.append("INBOX", message(1))
        assert expunge(imap, 2).startswith("OK")
        imap.ok("CREATE Plans")
        assert expunge(imap, 3, "Plans", "CLOSE").startswith("OK")
        imap.append("Plans", message(4))
        imap.ok("DELETE Plans")


SOME = [(1, "live"), (2, "expunged"), (3, "expunged"), (4, "deleted")]


def hold_some(node):
    node.user(KIM)
    node.ctl("user", "hold", KIM, "--reason", "case 7")
    delete_some(node)


def export(node, user, *options):
    """Checks the manifest, and returns its messages and the directory."""
    top = Path(node.folder, f"export{len(list(Path(node.folder).iterdir()))}")
    result = node.ctl("export", "--user", user, *options, str(top))
    text = (top / result["manifest"]).read_bytes()
    assert hashlib.sha256(text).hexdigest() == result["manifest_sha256"]
    *lines, last = map(json.loads, text.splitlines())
    assert (last["user"], last["messages"], last["complete"]) == (
        user, len(lines), True), last
    return lines, top


def exported(node, user=KIM):
    """The text of each file of a Maildir, and its line of the manifest."""
    lines, top = export(node, user)
    files = [path.read_bytes() for path in top.glob("**/cur/*")]
    by_hash = {hashlib.sha256(text).hexdigest(): text for text in files}
    assert len(files) == len(lines)
    return [(by_hash[line["sha256"]].decode(), line) for line in lines]


def hold_of(node, user=KIM):
    return node.ctl("user", "show", user).get("hold")


def other_group(node, user=KIM):
    return str(3 - node.ctl("user", "show", user)["group"])


def delete_by_mail_clients(node):
    """The messages 5 to 11."""
    with Imap(node.imap_port, KIM) as imap:
        imap.append("INBOX", message(5))
        imap.ok("SELECT INBOX")
        imap.ok(b"REPLACE 2 INBOX " + literal(message(6)))
        pop3 = line_clients.Pop3(node.pop3_port, KIM)
        pop3.ok("DELE 2")
        pop3.quit()
        kim = jmap_site.User(node, KIM, is_new=False)
        kim.destroy("Email", kim.append("INBOX", message(7)))
        for number, user in ((8, NEAR), (9, FAR)):
            imap.append("INBOX", message(number))
            imap.ok("SELECT INBOX")
            imap.ok('MOVE 2 "Other Users/%s"' % user.split("@")[0])
        imap.ok("CREATE Old")
        imap.append("Old", message(10))
    until(lambda: node.ctl("message", "expire", "--user", KIM,
                           "--yes")["count"] == 1, "its age")
    with Imap(node.imap_port, FAR) as imap:
        assert expunge(imap, 11, '"Other Users/kim"').startswith("OK")


def delete_by_dav(node):
    dav = dav_client.Client(node, KIM)
    path = dav.calendar + "a.ics"
    dav.put(path, dav_client.event("a", "message 21")).expect(201)
    dav.put(path, dav_client.event("a", "message 22")).expect(204)
    dav.delete(path).expect(204)
    dav.request("MKCALENDAR", dav.calendars + "Work/").expect(201)
    dav.put(dav.calendars + "Work/b.ics",
            dav_client.event("b", "message 23")).expect(201)
    dav.delete(dav.calendars + "Work/").expect(204)


@test
def no_way_of_deleting_destroys_held_mail():
    with cluster.Cluster(1, SETTINGS + EXPIRE + INDEX, env=TUNE) as site:
        node = with_clients(site.new_node())
        site.join(node, "--roles", "frontend")
        for user, group in ((KIM, "1"), (NEAR, "1"), (FAR, "2")):
            node.user(user)
            site[0].ctl("user", "move", user, group)
        for owner, user in ((NEAR, KIM), (FAR, KIM), (KIM, FAR)):
            node.ctl("mailbox", "acl", "--user", owner, "INBOX", user,
                     "lrswikxte")
        node.ctl("user", "hold", KIM)
        delete_some(node)
        delete_by_mail_clients(node)
        delete_by_dav(node)
        with Imap(node.imap_port, KIM) as imap:
            imap.no("SELECT Plans")
        for user in ("near", "far"):
            refused(node, "is on hold", "mailbox", "rename",
                    "a.test!user.kim.Old", f"a.test!user.{user}.Old")
        refused(node, "is on hold", "user", "remove", KIM, "--yes")
        refused(node, "is on hold", "mailbox", "undelete", "a.test!user.kim."
                "Plans", "a.test!user.near.Plans")
        for words in (("mailbox", "purge", "--all"),
                      ("message", "unexpunge", "--all", "--purge"),
                      ("message", "expunge", "--user", KIM, "--no-keep",
                       "ALL")):
            done = node.run_ctl(*words, "--yes")
            assert done.returncode == 1, done
            assert "on hold" in done.stdout + done.stderr, done
        site[0].sweep()

        wanted = SOME + [(number, "expunged") for number in range(5, 12)]
        assert search(node) == search(site[0]) == wanted, search(node)
        assert search(node, None, "--all") == sorted(
            wanted + [(8, "live"), (9, "live")])
        assert search(node, KIM, "--mailbox", "Plans") == SOME[2:]
        assert message(4).decode() in node.ctl_text(
            "message", "fetch", "--user", KIM, "SUBJECT",
            "message 4").replace("\n", "\r\n")
        found = sorted((number_of(text), line.get("held", "live"))
                       for text, line in exported(node))
        assert found == wanted + [(21, "expunged"), (22, "expunged"),
                                  (23, "deleted")], found
        assert len(export(node, KIM, "--format", "mbox")[0]) == len(found)
        site[0].verify()


@test
def no_overwriting_destroys_held_mail():
    """Each event and message is replaced, or its folder is."""
    with with_clients(murder.Node(settings=SETTINGS)) as node:
        backup, ics = Path(node.folder, "backup"), Path(node.folder, "a.ics")
        node.user(KIM)
        node.ctl("user", "hold", KIM)
        dav = dav_client.Client(node, KIM)
        work = dav.calendars + "Work/"
        dav.request("MKCALENDAR", work).expect(201)
        for number, (home, name) in enumerate(
                ((dav.calendar, "a"), (dav.calendar, "b"), (work, "b"),
                 (dav.calendar, "c"), (work, "c")), 21):
            dav.put(home + name, dav_client.event(
                name, f"message {number}")).expect(201)
        for method, name in ("MOVE", "b"), ("COPY", "c"):
            dav.request(method, work + name, Destination=dav.calendar + name,
                        Overwrite="T").expect(204)
        ics.write_bytes(dav_client.event("a", "message 26"))
        node.ctl("import", "--user", KIM, "--update", str(ics))
        with Imap(node.imap_port, KIM) as imap:
            imap.append("INBOX", message(1))
            imap.ok("RENAME INBOX Before")
            imap.ok("CREATE Plans")
            imap.append("Plans", message(2))
            node.ctl("backup", str(backup))
            imap.ok("DELETE Plans")
            imap.ok("CREATE Plans")
            expunge(imap, 3, "Plans")
            imap.ok("CREATE Box")
            imap.append("Box", message(4))
        kim = jmap_site.User(node, KIM, is_new=False)
        [box] = [one["id"] for one in kim.call("Mailbox/get")["list"]
                 if one["name"] == "Box"]
        assert kim.call("Mailbox/set", destroy=[box],
                        onDestroyRemoveEmails=True)["destroyed"]
        node.ctl("mailbox", "delete", "--user", KIM, "Before", "--yes")
        node.ctl("user", "set", KIM, "--quota", "1K")
        node.ctl("restore", str(backup), "--user", KIM)
        node.ctl("user", "move", KIM, other_group(node))
        node.sweep()
        found = {number_of(text) for text, _ in exported(node)}
        assert found == {1, 2, 3, 4, 21, 22, 24}, found
        node.verify()


@test
def held_mail_comes_back_or_goes_when_the_hold_ends():
    with murder.Node(settings=SETTINGS, env=TUNE) as node:
        hold_some(node)
        node.user(NEAR)
        hold = hold_of(node)
        assert (hold["reason"], hold["limit_bytes"]) == ("case 7", 10 << 30)
        assert "case 7" in node.ctl_text("user", "show", KIM)
        assert [one["name"] for one in node.ctl(
            "user", "list", "--on-hold")["users"]] == [KIM]
        assert node.ctl("user", "hold", KIM)["hold"]["since"] == hold["since"]
        assert "on hold" in node.ctl_text("mailbox", "deleted")
        node.ctl("mailbox", "undelete", "--user", KIM, "Plans")
        assert node.ctl("message", "unexpunge", "--user", KIM)["count"] == 2
        assert search(node) == [(number, "live") for number in range(1, 5)]
        assert hold_of(node)["bytes"] == 0

        node.ctl("mailbox", "delete", "--user", KIM, "Plans", "--yes")
        assert "end the hold" in node.ctl_text("user", "hold", KIM, "--end",
                                               "--dry-run")
        assert numbers(node) == [1, 2, 3, 4]
        node.ctl("user", "hold", KIM, "--end", "--yes")
        assert (hold_of(node), numbers(node)) == (None, [1, 2])
        node.stop()
        node.start()  # its first round looks at all deleted mailboxes
        until(lambda: node.sweep()["bodies"] > 0, "the purge")
        node.ctl("user", "remove", KIM, "--yes")
        node.verify()


@test
def the_owner_does_not_see_the_hold():
    node = murder.Node(settings=SETTINGS + "account.page = true;")
    with dav_client.listening(node):
        hold_some(node)
        page = Page(node, KIM)
        deleted = page.call("deleted")
        assert (deleted["folders"], deleted["mailboxes"]) == ([], []), deleted
        assert search(node) == SOME


@test
def a_full_hold_refuses_deletions_and_takes_deliveries():
    with with_clients(murder.Node(settings=SETTINGS)) as node:
        node.user(KIM)
        refused(node, "must be a size", "user", "hold", KIM, "--limit", "none")
        dav = dav_client.Client(node, KIM)
        path = dav.calendar + "a.ics"
        dav.put(path, dav_client.event("a")).expect(201)
        node.ctl("user", "hold", KIM, "--limit", "20K")
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Plans")
            imap.append("Plans", message(1))
            assert expunge(imap, 2, size=18500).startswith("OK")
            assert expunge(imap, 3).startswith("NO [LIMIT] " + NO_MORE)
            imap.ok(r"STORE 1 -FLAGS (\Deleted)")
            imap.no("DELETE Plans", NO_MORE)
        dav.delete(path).expect(507)
        dav.delete(dav.calendar).expect(507)
        pop3 = line_clients.Pop3(node.pop3_port, KIM)
        pop3.ok("DELE 1")
        assert pop3.command("QUIT").startswith("-ERR")
        kim = jmap_site.User(node, KIM, is_new=False)
        email = kim.append("Plans", message(4))
        answer = kim.call("Email/set", destroy=[email])
        assert [one["type"] for one in answer["notDestroyed"].values()] == [
            "forbidden"]
        with node.lmtp() as lmtp:
            assert lmtp.deliver("a@b.test", [KIM], message(5))[KIM][0] == 250
        assert KIM in await_trouble(node, "hold_full")["problem"]

        node.ctl("user", "move", KIM, other_group(node))
        with Imap(node.imap_port, KIM) as imap:
            imap.no("DELETE Plans", NO_MORE)
            node.ctl("user", "hold", KIM, "--limit", "1M")
            imap.ok("DELETE Plans")
        await_well(node)
        assert numbers(node) == [1, 2, 3, 4, 5]
        node.verify()


@test
def a_refused_move_keeps_no_copy():
    with murder.Node(settings=SETTINGS) as node:
        for user, group in (KIM, "1"), (FAR, "2"):
            node.user(user)
            node.ctl("user", "move", user, group)
        node.ctl("mailbox", "acl", "--user", FAR, "INBOX", KIM, "lrswi")
        node.ctl("user", "set", FAR, "--quota", "1K")
        node.ctl("user", "hold", KIM, "--limit", "20K")
        with Imap(node.imap_port, KIM) as imap:
            for number in 1, 2:
                imap.append("INBOX", message(number, 2000))
            expunge(imap, 2, size=2000)
            move = 'MOVE 1:2 "Other Users/far"'
            for _ in range(5):
                imap.no(move, "OVERQUOTA")
            assert search(node) == [(1, "live"), (2, "expunged"), (2, "live")]
            node.ctl("user", "set", FAR, "--quota", "1M")
            imap.ok(move)
        assert search(node) == [(number, "expunged") for number in (1, 2, 2)]
        node.verify()


@test
def held_folders_with_long_names_are_exported():
    with murder.Node(settings=SETTINGS) as node:
        node.user(KIM)
        node.ctl("user", "hold", KIM)
        with Imap(node.imap_port, KIM) as imap:
            for number, name in enumerate(
                    ("x" * 245 + "a", "x" * 245 + "b",
                     "&" + "AOQA5ADk" * 30 + "-")):
                imap.ok("CREATE " + name)
                expunge(imap, number, name)
        assert sorted(number_of(text) for text, _ in exported(node)) == [
            0, 1, 2]


@test
def a_hold_follows_renames_and_moves():
    with murder.Node(settings=SETTINGS) as node:
        hold_some(node)
        node.ctl("user", "rename", KIM, NEAR)
        node.ctl("user", "move", NEAR, other_group(node, NEAR))
        node.ctl("user", "rename", NEAR, KIM)
        with Imap(node.imap_port, KIM) as imap:
            expunge(imap, 5)
            assert search(node) == [*SOME, (5, "expunged")]

            # The first group still has the hold's old state.
            node.ctl("user", "hold", KIM, "--end", "--yes")
            node.ctl("user", "move", KIM, other_group(node))
            expunge(imap, 6)
        assert "message 6" not in node.ctl_text(
            "message", "unexpunge", "--user", KIM, "--list")

        # Whichever comes first, the user arrives with the hold.
        for number in range(7, 10):
            node.ctl("user", "hold", KIM, "--end", "--yes")
            move = backup_site.start(node, "user", "move", KIM,
                                     other_group(node))
            node.ctl("user", "hold", KIM)
            backup_site.finish(move)
            with Imap(node.imap_port, KIM) as imap:
                expunge(imap, number)
            assert (number, "expunged") in search(node)
        node.verify()


@test
def a_backup_has_the_hold_and_its_mail():
    with backup_site.directory() as path:
        with with_clients(murder.Node(settings=SETTINGS)) as node:
            node.user(KIM)
            node.ctl("user", "hold", KIM, "--reason", "case 7")
            with backup_site.running(node, path) as backup:
                backup_site.next_round(backup)
                delete_some(node)
                delete_by_dav(node)
                backup_site.next_round(backup,
                                       lambda line: line["messages"] == 7)
            node.ctl("backup", str(path))
            node.ctl("backup", "verify", str(path))
            assert node.ctl("restore", "--user", KIM,
                            str(path))["messages"] == 0
            node.user(NEAR)
            node.ctl("restore", "--user", KIM, "--into", NEAR, "--to", "Case",
                     str(path))
            assert search(node, NEAR)[:4] == [(n, "live") for n in range(1, 5)]
            assert hold_of(node, NEAR) is None
            before = hold_of(node)
        for options in ((), ("--user", KIM)):
            with murder.Node(settings=SETTINGS) as node:
                backup_site.fails(node, "restore", *options, path,
                                  status=backup_site.CRASHED,
                                  MURDER_CRASH_AT="restore_message_sent:3")
                node.ctl("restore", *options, str(path))
                assert node.ctl("restore", "--user", KIM,
                                str(path))["messages"] == 0
                hold = hold_of(node)
                assert {**hold, "bytes": 0} == {**before, "bytes": 0}, hold
                found = sorted((number_of(text), line.get("held", "live"))
                               for text, line in exported(node))
                assert found == [(1, "live")] + [
                    (n, "deleted") for n in (2, 3, 4, 21, 22, 23)], found
                assert numbers(node)[:4] == [1, 2, 3, 4]
                node.verify()


@test
def an_undeleted_folder_without_messages_keeps_its_expunged_ones():
    with murder.Node(settings=SETTINGS, env=TUNE) as node:
        node.user(KIM)
        node.ctl("user", "hold", KIM)
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Plans")
            expunge(imap, 1, "Plans", "CLOSE")
            imap.ok("DELETE Plans")
        node.ctl("mailbox", "undelete", "--user", KIM, "Plans", "Back")

        # Expiry walks the kept mailboxes in the order of their ids.
        node.user(NEAR)
        node.ctl("user", "move", NEAR,
                 str(node.ctl("user", "show", KIM)["group"]))
        node.ctl("user", "hold", NEAR)
        with Imap(node.imap_port, NEAR) as imap:
            expunge(imap, 2)
        node.ctl("user", "hold", NEAR, "--end", "--yes")
        until(lambda: "message 2" not in node.ctl_text(
            "message", "unexpunge", "--user", NEAR, "--list"), "expiry")
        assert search(node) == [(1, "expunged")]
        node.verify()


@test
def an_empty_deleted_folder_leaves_all_readers_complete():
    with backup_site.directory() as path, murder.Node() as node:
        hold_some(node)
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Empty")
            imap.ok("DELETE Empty")
        node.ctl("user", "hold", KIM)  # its intent follows that of the seal
        assert search(node) == SOME
        node.ctl("backup", str(path))
        assert len(exported(node)) == len(SOME)


@test
def a_user_who_exists_in_the_new_cluster_gets_the_held_mail():
    with backup_site.directory() as path:
        words = ("restore", "--user", KIM, str(path))
        with murder.Node() as node:
            hold_some(node)
            node.ctl("backup", str(path))
            node.ctl("user", "hold", KIM, "--end", "--yes")
            assert node.ctl(*words)["messages"] == 0
        with murder.Node() as node:
            node.user(KIM)
            refused(node, "murderctl user hold", *words)
            node.ctl("user", "hold", KIM)
            node.ctl(*words)
            assert numbers(node) == [1, 2, 3, 4]
            assert node.ctl(*words)["messages"] == 0


@test
def held_mail_follows_a_return_and_a_new_domain():
    with murder.Node() as node:
        node.ctl("domain", "add", "a.test")
        node.user(KIM)
        delete_some(node)
        node.ctl("user", "remove", KIM, "--yes")
        node.ctl("mailbox", "undelete", "--user", KIM)
        node.ctl("user", "hold", KIM)
        before = search(node)
        assert (4, "deleted") in before, before
        node.ctl("domain", "rename", "a.test", "b.test", "--yes")
        assert search(node, "kim@b.test") == before
        assert len(exported(node, "kim@b.test")) == len(before)


@test
def a_domain_places_holds_and_only_the_cluster_ends_them():
    with with_api(murder.Node(settings=SETTINGS)) as node:
        node.ctl("domain", "add", "a.test")
        for user in (KIM, NEAR, "bob@b.test", "root"):
            node.user(user)
        node.ctl("domain", "grant", "a.test", NEAR)
        node.ctl("user", "set", "root", "--admin")
        domain, root = log_in(node, NEAR), log_in(node, "root")
        desk = Api(node, new_token(node, "desk", "--allow", "helpdesk"))
        path = f"/users/{KIM}/hold"
        assert domain.ok("PUT", path, {"reason": "<b>"})["hold"][
            "reason"] == "<b>"
        assert domain.send("PUT", "/users/bob@b.test/hold",
                           {"reason": ""})[0] == 403
        for api in (domain, desk):
            assert api.send("PUT", path, {"limit_bytes": 1})[0] == 403
            assert api.send("DELETE", path)[0] == 403
        assert root.send("DELETE", f"/users/{KIM}")[0] == 409
        delete_some(node)
        assert sorted(one.get("held", "live") for one in domain.ok(
            "GET", f"/users/{KIM}/messages?query=ALL")["items"]
        ) == sorted(how for _, how in SOME)
        assert [one["name"] for one in domain.items(
            "/users", on_hold="true")] == [KIM]
        root.ok("PUT", path, {"limit_bytes": 1 << 20})
        assert domain.ok("GET", f"/users/{KIM}")["hold"][
            "limit_bytes"] == 1 << 20
        assert root.ok("DELETE", path + "?dry_run=true")["final"]
        root.ok("DELETE", path)
        assert not domain.ok("GET", f"/users/{KIM}")["on_hold"]


@test
def a_hold_needs_the_level_and_a_user_who_lives_here():
    with murder.Node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.user(KIM)
        refused(node, "upgrade finish", "user", "hold", KIM)
    with murder.Node() as node:
        node.ctl("backend", "add", "old", "--imap",
                 f"127.0.0.1:{murder.free_port()}")
        node.ctl("user", "set", FAR, "--backend", "old")
        refused(node, "foreign backend", "user", "hold", FAR)
        node.user(KIM)
        node.ctl("user", "remove", KIM, "--yes")
        refused(node, "undelete", "user", "hold", KIM)
        node.user(NEAR)
        node.ctl("user", "hold", NEAR)
        refused(node, "is on hold", "user", "set", NEAR, "--backend", "old",
                "--yes")


test.run()
