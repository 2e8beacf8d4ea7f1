#!/usr/bin/env python3
"""Calendars and address books meet what is done to mail: IMAP, MUPDATE, quotas,
undelete, user move, backup, and crashes."""

import concurrent.futures
import contextlib
import http.client

import backup_site
import dav_client
import murder
from dav_client import Client, card, element, event, prop
from dav_user import DOMAIN, meeting
from login_client import events
from murder import message, ok
from polling import until

test = murder.Tests()
COLOUR = "<A:calendar-color>#FF0000</A:calendar-color>"


@contextlib.contextmanager
def started(*users, **options):
    options.setdefault("settings", "mail_groups = 2;")
    with dav_client.listening(murder.Node(**options)) as node:
        for user in users:
            node.user(user)
        yield node
        node.verify()


def fill(client, path, *names):
    return {path + name: client.put(path + name, event(name)).expect(201).etag
            for name in names}


def sync_request(client, path, token, more=""):
    return client.report(path, "D:sync-collection", (
        "<D:sync-token>%s</D:sync-token><D:sync-level>1</D:sync-level>" % token)
        + more + prop("D:getetag"))


def expect_invalid(client, path, token):
    sync_request(client, path, token).expect(403, "D:valid-sync-token")


def colour(client, path):
    return client.propfind(path, "A:calendar-color").texts(
        "A:calendar-color")[path]


def collections(client):
    return sorted(href[len(client.calendars):] for href in client.propfind(
        client.calendars, "D:resourcetype", depth=1).responses()
        if not href.endswith(("/~inbox/", "/~outbox/")))[1:]


@test
def mail_protocols_do_not_see_collections():
    with started("jane", "john") as node:
        imap = node.imap("jane")
        ok(imap.create("#calendars/Default"))
        ok(imap.append("#calendars/Default", None, None, message(1)))
        ok(imap.setacl("INBOX", "john", "lr"))
        folders = ok(imap.list())
        jane, john = Client(node, "jane"), Client(node, "john")
        etags = fill(jane, jane.calendar, "a")
        john.get(jane.calendar + "a").expect(404)  # only INBOX is shared
        jane.share(jane.calendar, john="read").expect(200)
        assert ok(imap.list()) == folders
        assert ok(imap.select("#calendars/Default")) == [b"1"]
        assert jane.sync(jane.calendar)[0] == etags
        assert b"#calendars" not in b"".join(ok(node.imap("john").list()))
        node.cyrus_user("cyrus")
        with node.mupdate("cyrus") as mupdate:
            listed = str(mupdate.list())
        assert "#calendars.Default" in listed and "#calendars/" not in listed
        assert "user.jane.#calendars/Default" in node.ctl_text("mailbox",
                                                               "list")
        with backup_site.directory() as path:
            done = node.run_ctl("export", "--user", "jane", str(path))
            assert done.returncode == 0, done
            assert "not exported: calendars" in done.stderr, done
            assert not any(b"VEVENT" in file.read_bytes()
                           for file in path.rglob("*") if file.is_file())


@test
def the_default_is_made_once_and_only_one_writer_wins():
    with started("j.doe@example.org") as node:
        def create(number):
            client = Client(node, "j.doe@example.org")
            return client.put(client.calendar + "a", event("a", str(number)),
                              If_None_Match="*").status

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            assert sorted(pool.map(create, range(6))) == [201] + [412] * 5
        client = Client(node, "j.doe@example.org")
        odd = client.calendars + "a.b%25%5E%C3%A9/"
        client.request("MKCALENDAR", odd).expect(201)
        client.delete(client.calendar).expect(204)
        assert collections(client) == ["a.b%25%5E%C3%A9/"]


@test
def only_users_with_an_inbox_here_get_collections():
    with started("jane", "john") as node:
        node.ctl("user", "add", "--no-mailbox", "guest",
                 stdin=murder.PASSWORD % "guest")
        jane, john, guest = (Client(node, name)
                             for name in ("jane", "john", "guest"))
        fill(jane, jane.calendar, "a")
        jane.share(jane.calendar, john="read", guest="read").expect(200)
        assert collections(guest) == ["jane~Default/"]
        guest.get(guest.calendars + "jane~Default/a").expect(200)
        assert b"no INBOX" in guest.request(
            "MKCALENDAR", guest.calendars + "Work/").expect(403).body
        assert "user.guest" not in node.ctl_text("mailbox", "list")

        node.ctl("backend", "add", "old", "--tls", "none", "--imap",
                 "127.0.0.1:%d" % murder.free_port())
        node.ctl("user", "set", "jane", "--backend", "old", "--yes")
        assert collections(john) == ["Default/"]
        node.ctl("user", "set", "jane", "--local")
        assert collections(john) == ["Default/", "jane~Default/"]


@test
def share_and_unshare_replace_a_denial():
    with started("jane", "john") as node:
        jane, john = Client(node, "jane"), Client(node, "john")
        fill(jane, jane.calendar, "a")
        for words, status in ((("share", "read"), 200), (("unshare",), 404)):
            jane.request("ACL", jane.calendar, element(
                "D:acl", "<D:ace><D:principal><D:href>%s</D:href></D:principal>"
                "<D:deny><D:privilege><D:read/></D:privilege></D:deny></D:ace>"
                % john.principal)).expect(200)
            node.ctl("calendar", words[0], "jane", "Default", "john",
                     *words[1:])
            john.get(jane.calendar + "a").expect(status)
            assert "denied" not in node.ctl_text("calendar", "list", "jane")


@test
def old_versions_take_no_space():
    with started("jane", settings='store = { keep_expunged = "1d"; };') as node:
        jane = Client(node, "jane")
        path = jane.calendar + "a"
        node.ctl("user", "set", "jane", "--quota", "1K")
        for number in range(1, 10):
            jane.put(path, event("a", str(number) * 800))
        assert jane.get(path).body == event("a", "9" * 800)
        jane.put(path, event("a", "x" * 900)).expect(507)
        jane.put(jane.addressbook + "b", card("b")).expect(507)
        assert node.ctl("message", "unexpunge", "--user", "jane")["count"] == 0
        # The last operation of a slot keeps its hold until the next one.
        jane.delete(jane.calendar + "none").expect(404)
        until(lambda: node.sweep() and node.status()["bodies"]["bodies"] == 1,
              "the sweep", 120)
        assert jane.get(path).body == event("a", "9" * 800)


@test
def large_collections_come_in_pages():
    with started("jane") as node:
        jane = Client(node, "jane")

        def put_some(first):
            client = Client(node, "jane")
            return {client.calendar + str(n): client.put(
                client.calendar + str(n),
                event(str(n), start="20270%d15T100000Z" % (1 + (n % 20 == 0)))
            ).expect(201).etag for n in range(first, 560, 8)}

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            etags = {href: etag for some in pool.map(put_some, range(8))
                     for href, etag in some.items()}
        assert jane.sync(jane.calendar)[0] == etags
        for month, count in ((1, 532), (2, 28), (3, 0)):
            found = jane.report(jane.calendar, "C:calendar-query", prop(
                "D:getetag") + '<C:filter><C:comp-filter name="VCALENDAR">'
                '<C:comp-filter name="VEVENT"><C:time-range '
                'start="20270%d01T000000Z" end="20270%d01T000000Z"/>'
                "</C:comp-filter></C:comp-filter></C:filter>"
                % (month, month + 1)).responses()
            assert len(found) == count, (month, len(found))

        jane.report(jane.calendar, "C:calendar-query", prop("D:getetag")
                    + '<C:filter><C:comp-filter name="VCALENDAR"/></C:filter>'
                    "<C:timezone>none</C:timezone>"
                    ).expect(403, "C:valid-calendar-data")

        # A first sync that is cut short, and changes behind and ahead of it.
        reply = sync_request(jane, jane.calendar, "",
                             "<D:limit><D:nresults>100</D:nresults></D:limit>")
        known = reply.texts("D:getetag")
        assert known.pop(jane.calendar) is None and len(known) == 100
        for href in (min(known), min(etags.keys() - known.keys())):
            jane.delete(href).expect(204)
            del etags[href]
        token = reply.find("D:sync-token").text
        known.update(jane.sync(jane.calendar, token)[0])
        assert {href: etag for href, etag in known.items() if etag} == etags


@test
def tokens_survive_a_user_move_and_a_rename():
    with started("jane", "john") as node:
        jane = Client(node, "jane")
        fill(jane, jane.calendar, "kept", "gone")
        jane.share(jane.calendar, john="read").expect(200)
        token = jane.sync(jane.calendar)[1]
        john = Client(node, "john")
        johns = john.sync(john.calendars + "jane~Default/")[1]
        jane.delete(jane.calendar + "gone").expect(204)
        changes = {jane.calendar + "gone": None}
        for group in ("2", "1", "2"):
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                move = pool.submit(node.ctl, "user", "move", "jane", group)
                while not move.done():
                    changes.update(fill(jane, jane.calendar, str(len(changes))))
                move.result()
            assert jane.sync(jane.calendar, token)[0] == changes
        jane.put(jane.calendar + "twin", event("kept")).expect(
            409, "C:no-uid-conflict")
        node.ctl("user", "rename", "jane", "janet")
        assert collections(john) == ["Default/", "janet~Default/"]
        assert len(john.sync(john.calendars + "janet~Default/", johns)[0]) == (
            len(changes))
        node.ctl("user", "remove", "janet")
        assert collections(john) == ["Default/"]
        node.user("janet")
        janet = Client(node, "janet")
        assert janet.sync(janet.calendar)[0] == {}
        expect_invalid(janet, janet.calendar, token)


@test
def a_deleted_collection_comes_back():
    with started("jane", "john") as node:
        jane = Client(node, "jane")
        work = jane.calendars + "Work/"
        jane.request("MKCALENDAR", work, element(
            "C:mkcalendar", "<D:set><D:prop>%s</D:prop></D:set>" % COLOUR)
        ).expect(201)
        etags = fill(jane, work, "a", "b")
        jane.share(work, john="read").expect(200)
        token = jane.sync(work)[1]
        jane.delete(work).expect(204)
        name = "user.jane.#calendars/Work"
        assert node.try_ctl("mailbox", "undelete", name,
                            "user.jane.Work")[0] == 1
        node.ctl("mailbox", "undelete", name)
        assert jane.sync(work)[0] == etags
        assert colour(jane, work) == "#FF0000"
        Client(node, "john").get(work + "a").expect(200)
        expect_invalid(jane, work, token)


@test
def a_removed_user_comes_back_with_or_without_collections():
    with started("jane", settings="mail_groups = 1;") as node:
        node.ctl("mailbox", "create", "--user", "jane", "Sub")
        jane = Client(node, "jane")
        etags = fill(jane, jane.calendar, "a")
        node.ctl("user", "remove", "jane")
        node.ctl("mailbox", "undelete", "user.jane", "--with-credentials")
        node.ctl("user", "passwd", "jane", stdin=murder.PASSWORD % "jane")
        assert Client(node, "jane").sync(jane.calendar)[0] == etags

        node.ctl("user", "remove", "jane")
        node.user("jane")
        status, done = node.try_ctl("mailbox", "undelete", "user.jane",
                                    "user.jane.Old")
        assert done["undeleted"] == ["user.jane.Old", "user.jane.Old.Sub"], done
        assert status == 1 and "still deleted" in done["warning"], done
        home = "user.jane.#calendars/"
        for name in ("user.jane.Work", home, home + "a~b"):
            assert "of its own kind" in node.run_ctl(
                "mailbox", "undelete", home + "Default", name).stderr
        node.ctl("mailbox", "undelete", home + "Default", home + "Old")
        Client(node, "jane").get(jane.calendars + "Old/a").expect(200)


@test
def a_backup_brings_collections_back():
    with backup_site.directory() as path:
        with started("jane", "john") as old:
            jane, john = Client(old, "jane"), Client(old, "john")
            home = jane.calendar
            etags = fill(jane, home, "a", "b", "caf%C3%A9.ics")
            jane.put(jane.addressbook + "c", card("c")).expect(201)
            jane.proppatch(home, COLOUR).expect(207)
            jane.share(home, john="read").expect(200)
            backup_site.run(old, "backup", path)
            etags[home + "b"] = jane.put(home + "b", event("b", "2")).etag
            backup_site.run(old, "backup", path)
            tokens = [jane.sync(home)[1]]

            # Into the same cluster: what is missing returns, and edits stay.
            jane.delete(home + "a").expect(204)
            edited = jane.put(home + "b", event("b", "3")).etag
            tokens.append(jane.sync(home)[1])
            for restored in (1, 0):
                assert backup_site.run(
                    old, "restore", path, "--user", "jane",
                    "--with-credentials")["messages"] == restored
            assert jane.sync(home, tokens[1])[0] == {
                home + "a": etags[home + "a"]}
            assert jane.get(home + "b").etag == edited
        with started() as new:
            backup_site.run(new, "restore", path)
            jane, john = Client(new, "jane"), Client(new, "john")
            assert jane.sync(home)[0] == etags
            assert jane.get(jane.addressbook + "c").body == card("c")
            assert colour(jane, home) == "#FF0000"
            assert john.get(home + "a").body == event("a")
            jane.put(home + "twin", event("a")).expect(409, "C:no-uid-conflict")
            for token in tokens:
                expect_invalid(jane, home, token)


def move(client, source, target):
    client.request("MOVE", source, Destination=target).expect(201)


def names(client, collection):
    return sorted(href[len(collection):] for href in client.sync(collection)[0])


def with_work(node):
    """Jane with a second calendar, and the paths of both."""
    jane = Client(node, "jane")
    work = jane.calendars + "Work/"
    jane.request("MKCALENDAR", work).expect(201)
    return jane, jane.calendar, work


def import_meeting(node, calendar, uid):
    with backup_site.directory() as path:
        path.mkdir(exist_ok=True)
        (path / "a.ics").write_bytes(meeting(uid, "jane"))
        node.ctl("import", "--user", "jane", "--calendar", calendar,
                 str(path / "a.ics"))


@test
def a_restore_skips_what_has_moved():
    for scheduling in "true", "false":
        with backup_site.directory() as path, started("jane", "john", settings=(
                DOMAIN + "dav.scheduling = %s;" % scheduling)) as node:
            jane, home, work = with_work(node)
            for uid in "moved", "lost":
                jane.put(work + uid, meeting(uid, "jane")).expect(201)
            jane.share(work, john="read write").expect(200)
            john = Client(node, "john")
            for uid in "moved", "lost":  # a sharee's alarm is a row of its own
                john.put(work + uid, john.get(work + uid).body.replace(
                    b"END:VEVENT", b"BEGIN:VALARM\r\nACTION:AUDIO\r\n"
                    b"TRIGGER:-PT5M\r\nEND:VALARM\r\nEND:VEVENT")).expect(204)
            jane.put(work + "plain", event("plain", "Organizer")).expect(201)
            jane.put(jane.addressbook + "c", card("c")).expect(201)
            backup_site.run(node, "backup", path)
            move(jane, work + "moved", home + "other")
            move(jane, work + "plain", home + "plain")
            move(jane, jane.addressbook + "c", jane.addressbook + "d")
            jane.delete(work + "lost").expect(204)

            restore = "restore", path, "--user", "jane"
            for words, count in (["--dry-run"], 3), ([], 3), ([], 0):
                done = backup_site.run(node, *restore, *words)
                assert sorted(done["not_restored"]) == [
                    "user.jane.#addressbooks/Default: c, because d in "
                    "user.jane.#addressbooks/Default has its UID",
                    "user.jane.#calendars/Work: moved, because other in "
                    "user.jane.#calendars/Default has its UID"], done
                assert done["messages"] == count, done
            assert names(jane, work) == ["lost", "plain"]
            assert names(jane, jane.addressbook) == ["d"]

            jane.delete(work).expect(204)
            done = backup_site.run(node, *restore, "--mailbox",
                                   "user.jane.#calendars/Work",
                                   "--with-credentials")
            assert len(done["not_restored"]) == 1, done
            assert names(jane, work) == ["lost", "plain"]
            assert names(jane, home) == ["other", "plain"]


@test
def a_restore_keeps_the_imported_copies_of_the_snapshot():
    with backup_site.directory() as path, started(
            "jane", settings=DOMAIN) as node:
        jane, home, work = with_work(node)
        jane.put(work + "m", meeting("m", "jane")).expect(201)
        import_meeting(node, "Default", "m")
        backup_site.run(node, "backup", path)
        jane.delete(work + "m").expect(204)
        done = backup_site.run(node, "restore", path, "--user", "jane")
        assert (done["messages"], done["not_restored"]) == (1, []), done
        assert len(names(jane, home)) == 1


@test
def an_undelete_makes_no_second_meeting():
    for scheduling in "true", "false":
        with started("jane", settings=(
                DOMAIN + "dav.scheduling = %s;" % scheduling)) as node:
            jane, home, work = with_work(node)
            texts = {"a": meeting("a", "jane"), "plain": event("plain")}
            for name, text in texts.items():
                jane.put(work + name, text).expect(201)
                jane.delete(work + name).expect(204)
                jane.put(home + name, text).expect(201)
            undelete = "calendar", "undelete", "jane", "Work"
            status, done = node.try_ctl(*undelete, "--all")
            assert (status, done["count"], done["skipped"]) == (1, 1, 1), done
            assert names(jane, work) == ["plain"]
            jane.delete(home + "a").expect(204)
            assert node.ctl(*undelete, "a")["count"] == 1


@test
def an_undeleted_calendar_makes_no_second_meeting():
    with started("jane", settings=DOMAIN) as node:
        jane, home, work = with_work(node)
        uids = ["m%02d" % n for n in range(40)]  # more than one query
        for uid in uids:
            jane.put(work + uid, meeting(uid, "jane")).expect(201)
        import_meeting(node, "Default", "m05")
        jane.delete(work).expect(204)
        again = "m00", "m31", "m39"
        for uid in again:
            jane.put(home + uid, meeting(uid, "jane")).expect(201)
        done = node.ctl("mailbox", "undelete", "user.jane.#calendars/Work")
        assert len(done["not_restored"]) == len(again), done
        assert events(node, command="mailbox.undelete")[-1]["result"] == "ok"
        assert names(jane, work) == sorted(set(uids) - set(again))
        assert node.ctl("calendar", "deleted", "jane", "Work")["count"] == 3
        jane.delete(home + "m31").expect(204)
        node.ctl("calendar", "undelete", "jane", "Work", "m31")


def crashes(node, point, request):
    """The client gets no response, and the node is started again."""
    node.stop()
    node.start({"MURDER_CRASH_AT": point + ":1"}, init=False)
    try:
        assert not request(Client(node, "jane"))
    except (OSError, http.client.HTTPException):
        assert node.process.wait(60) == 86
    node.start(init=False)
    return Client(node, "jane")


def a_crash_loses_nothing():
    with started("jane", "john") as node:
        jane = crashes(node, "dav_default_made",
                       lambda jane: jane.get(jane.calendar + "a"))
        assert collections(jane) == ["Default/"]
        path = jane.calendar + "a"
        for point, status in (("dav_put_uploaded", 404),
                              ("dav_put_applied", 200)):
            jane = crashes(node, point, lambda jane: jane.put(path, event("a")))
            jane.get(path).expect(status)
        john = Client(node, "john")
        john.share(john.calendar, jane="read write").expect(200)
        jane = crashes(node, "dav_move_copied", lambda jane: jane.request(
            "MOVE", path, Destination=john.calendar + "a"))
        for place in (path, john.calendar + "a"):
            assert jane.get(place).body == event("a")


if murder.has_faults():
    test(a_crash_loses_nothing)
test.run()
