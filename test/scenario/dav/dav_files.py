#!/usr/bin/env python3
"""murderctl for calendars and address books: import, export and share."""

import concurrent.futures
import contextlib
import json
import os
import zipfile

import dav_client as dav
import murder

tests = murder.Tests()


def calendar(*parts):
    return "BEGIN:VCALENDAR\nVERSION:2.0\n%sEND:VCALENDAR\n" % "".join(parts)


def event(uid, summary="Meeting", start="DTSTART:20270104T100000Z"):
    return "BEGIN:VEVENT\nUID:%s\n%s\nSUMMARY:%s\nEND:VEVENT\n" % (
        uid, start, summary)


def card(name):
    return "BEGIN:VCARD\r\nVERSION:2.1\r\nN:%s\r\nEND:VCARD\r\n" % name


def write(node, name, text, encoding="utf-8"):
    path = os.path.join(node.folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(text.encode(encoding))
    return path


def counts(answer, key="imported"):
    return {(row["kind"], row["name"]): row[key]
            for row in answer["collections"]}


def load(node, *words, key="imported", user="jane"):
    return counts(node.ctl("import", "--user", user, *words), key)


def exported(node, *words):
    return node.ctl_text("export", "--user", "jane", *words, "-")


def listed(node, kind="calendar", user="jane"):
    return {row["name"]: row
            for row in node.ctl(kind, "list", user)["collections"]}


def refused(node, text, *words, status=1):
    done = node.run_ctl(*words)
    assert done.returncode == status and text in done.stderr, done
    return done


DEFAULT = ("calendar", "Default")


@tests
def an_import_can_be_repeated_and_names_what_it_skips():
    with murder.Node() as node:
        node.user("jane")
        many = [event("u%d" % i) for i in range(600)]
        path = write(node, "a.ics", calendar(
            "METHOD:PUBLISH\n", event("bad", start="DTSTART:soon"), *many))
        assert counts(node.try_ctl("import", "--user", "jane", "--dry-run",
                                   path)[1]) == {DEFAULT: 600}
        done = refused(node, path + ":6: DTSTART has the invalid value",
                       "import", "--user", "jane", path)
        assert "Default: 600 imported" in done.stdout, done

        path = write(node, "a.ics", calendar(event("u1", "Café"), event("new")),
                     "utf-16")
        assert load(node, path, key="present") == {DEFAULT: 1}
        assert "Café" not in exported(node, "--format", "ics")
        assert load(node, "--update", path, key="updated") == {DEFAULT: 2}
        text = exported(node, "--calendar", "Default")
        assert text.count("BEGIN:VEVENT") == 601 and "Café" in text

        path = write(node, "b.vcf", card("Müller") + card("Doe"), "cp1252")
        book = ("addressbook", "Default")
        assert load(node, path) == {book: 2}
        assert load(node, path, key="present") == {book: 2}
        assert "FN:Müller" in exported(node, "--format", "vcf")
        refused(node, "a calendar cannot hold a contact",
                "import", "--user", "jane", "--calendar", "Default", path)
        refused(node, "nobody", "import", "--user", "nobody", "--format", "dav",
                path)


@tests
def folders_and_archives_become_collections_and_come_back():
    with murder.Node() as node:
        node.user("jane")
        node.user("john")
        google = os.path.join(node.folder, "google.zip")
        with zipfile.ZipFile(google, "w") as archive:
            archive.writestr("Team_x@group.calendar.google.com.ics", calendar(
                "X-WR-CALNAME:R&D\n", event("g")))
        write(node, "radicale/work/.Radicale.props", json.dumps(
            {"D:displayname": "Work", "ICAL:calendar-color": "#112233ff"}))
        write(node, "radicale/work/.Radicale.cache/item/1.ics", "pickled")
        write(node, "radicale/work/1.ics", calendar(event("w1")))
        write(node, "radicale/work/2.ics", calendar(event("w2")))
        write(node, "radicale/friends/displayname", "Friends\n")
        write(node, "radicale/friends/1.vcf", card("Doe"))
        team = "Team_x@group.calendar.google.com"
        expected = {("calendar", team): 1, ("calendar", "work"): 2,
                    ("addressbook", "friends"): 1}
        assert load(node, google, node.folder + "/radicale") == expected
        assert listed(node)["work"]["color"] == "#112233ff"
        assert listed(node, "addressbook")["friends"]["title"] == "Friends"
        write(node, "radicale/.old/work/3.ics", calendar(event("w3")))
        done = node.run_ctl("import", "--user", "jane",
                            node.folder + "/radicale")
        assert done.stderr.count("hidden folder is skipped") == 1, done

        out = node.folder + "/out"
        node.ctl("export", "--user", "jane", "--format", "dav", out)
        refused(node, "not an empty directory",
                "export", "--user", "jane", "--format", "dav", out)
        refused(node, "exists",
                "export", "--user", "jane", out + "/calendars/work.ics")
        with contextlib.chdir(node.folder):
            node.ctl("export", "--user", "jane", "here.vcf")
            assert os.path.exists("here.vcf")
        assert load(node, out, user="john") == expected
        assert listed(node, user="john")[team]["title"] == "R&D"

        write(node, "mixed/a.eml", murder.message(1).decode())
        write(node, "mixed/a.ics", calendar(event("m")))
        done = refused(node, "--format dav",
                       "import", "--user", "jane", node.folder + "/mixed")
        assert "1 message imported" in done.stdout, done
        assert load(node, "--format", "dav",
                    node.folder + "/mixed") == {DEFAULT: 1}


@tests
def several_files_lose_nothing():
    def instance(day):
        return calendar(event("s", start="DTSTART:20270201T100000Z\n"
                              "RECURRENCE-ID:202701%02dT100000Z" % day))

    with murder.Node() as node:
        node.user("jane")
        write(node, "s/.1.ics", instance(5))
        write(node, "s/2.ics", calendar(
            "X-WR-TIMEZONE:Asia/Tokyo\n", event("s", "x\nRRULE:FREQ=DAILY")))
        assert load(node, node.folder + "/s") == {DEFAULT: 1}
        assert load(node, node.folder + "/s", key="different") == {DEFAULT: 0}
        later = write(node, "later.ics", instance(6))
        refused(node, "later.ics:3: not imported",
                "import", "--user", "jane", later, status=0)
        assert load(node, "--update", later, key="updated") == {DEFAULT: 1}
        text = exported(node, "--format", "ics")
        assert text.count("BEGIN:VEVENT") == 3, text
        assert "X-WR-TIMEZONE:Asia/Tokyo" in text

        ann, ben = (write(node, name + ".vcf", card(name + "\r\nUID:1"))
                    for name in ("Ann", "Ben"))
        for words in (), ("--dry-run",), ("--update",):
            done = refused(node, ben + ":1: left out",
                           "import", "--user", "jane", *words, ann, ben)
            assert ann + ":1" in done.stderr, done

        for folder in "work/Events", "home/Events", "a~b", "a_b":
            write(node, "apple/%s/1.ics" % folder, calendar(event("1", folder)))
        apart = load(node, node.folder + "/apple")
        assert list(apart.values()) == [1] * 4, apart
        os.rename(node.folder + "/apple", node.folder + "/moved")
        assert load(node, node.folder + "/moved", key="present") == apart


@tests
def conversions_keep_privacy_and_names():
    private = "X-CALENDARSERVER-ACCESS:CONFIDENTIAL\n"
    with dav.listening(murder.Node()) as node:
        node.user("jane")
        jane = dav.Client(node, "jane")
        jane.put(jane.calendar + "a", calendar(private, event("a"))).expect(201)
        path = write(node, "a.ics", calendar(
            "COLOR:teal\nX-WR-TIMEZONE:Asia/Tokyo\n", private,
            event("b", "x\nCLASS:PUBLIC")
        ) + calendar("X-WR-TIMEZONE:Europe/Rome\n", event("c")))
        refused(node, '"Europe/Rome" is ignored', "import", "--user", "jane",
                "--calendar", "Work", path, status=0)
        for name in "Default", "Work":
            text = exported(node, "--calendar", name)
            assert text.count("CLASS:") == text.count("CLASS:PRIVATE") == 1

        load(node, write(node, "a.vcf", card(
            "a\r\nORG;CHARSET=windows-1251;ENCODING=BASE64:yCDi\r\n")))
        assert "ORG:И в" in exported(node, "--format", "vcf")
        path = jane.addressbook + "b"
        jane.put(path, "BEGIN:VCARD\nVERSION:4.0\nUID:b\nFN:A\\, B;C\n"
                 "END:VCARD\n").expect(201)
        assert b"\nN:A\\, B\\;C;;;;" in jane.get(
            path, Accept="text/vcard; version=3.0").body


@tests
def collections_are_created_shared_and_deleted():
    with murder.Node() as node:
        for name in ("jane", "john"):
            node.user(name)
        node.ctl("acl-group", "add", "staff", "john")
        work = ("jane", "Wörk v1.2")
        node.ctl("calendar", "create", *work, "--title", "<Work>")
        refused(node, "exist", "calendar", "create", *work)
        refused(node, '"a~b"', "calendar", "create", "jane", "a~b")
        refused(node, "--color",
                "calendar", "create", "jane", "x", "--color", "red")
        node.ctl("calendar", "share", *work, "john", "read")
        node.ctl("calendar", "share", *work, "john", "write")
        node.ctl("calendar", "share", *work, "group:staff", "free-busy")
        assert {s["with"]: s["access"] for s in listed(node)[work[1]]["shares"]
                } == {"john": "write", "group:staff": "free-busy"}
        assert "<Work>" in node.ctl_text("calendar", "list", "jane")
        refused(node, "no such user or group",
                "calendar", "share", *work, "staff", "read")
        refused(node, "read, write or admin",
                "calendar", "share", *work, "john", "lrs")
        refused(node, "owner", "calendar", "unshare", *work, "jane")
        node.ctl("calendar", "unshare", *work, "john")
        refused(node, "not shared", "calendar", "unshare", *work, "john")
        node.ctl("addressbook", "share", "jane", "Default", "anyone", "read")
        assert "anyone (read)" in node.ctl_text("addressbook", "list", "jane")
        node.ctl("calendar", "delete", *work)
        assert list(listed(node)) == ["Default"]
        refused(node, "exist", "calendar", "delete", *work)


@tests
def simultaneous_shares_all_take_effect():
    with murder.Node() as node:
        names = ["u%d" % number for number in range(8)]
        node.user("jane")
        for name in names:
            node.ctl("acl-group", "add", name, "jane")
        groups = ["group:" + name for name in names]
        node.ctl("calendar", "share", "jane", "Default", "anyone", "read")

        def change(who):
            words = ("unshare",) if who == "anyone" else ("share", "read")
            node.ctl("calendar", words[0], "jane", "Default", who, *words[1:])

        with concurrent.futures.ThreadPoolExecutor(len(groups) + 1) as pool:
            list(pool.map(change, ["anyone", *groups]))
        assert sorted(share["with"] for share in
                      listed(node)["Default"]["shares"]) == groups


@tests
def names_with_domains_and_a_deleted_calendar():
    with murder.Node() as node:
        node.ctl("domain", "add", "example.org")
        jane, joerg = "jane.doe@example.org", "jörg@example.org"
        node.user(jane)
        node.user(joerg)
        path = write(node, "a.ics", calendar(event("a")))
        load(node, "--calendar", "Work", path, user=jane)
        node.ctl("calendar", "share", jane, "Work", "Jörg@Example.org", "read")
        node.ctl("calendar", "share", jane, "Work", joerg, "write")
        assert listed(node, user=jane)["Work"]["shares"] == [
            {"with": joerg, "access": "write"}]
        node.ctl("calendar", "delete", jane, "Work")
        deleted, = node.ctl("mailbox", "deleted")["mailboxes"]
        node.ctl("mailbox", "undelete", deleted["name"])
        assert load(node, "--calendar", "Work", path, user=jane,
                    key="present") == {("calendar", "Work"): 1}


@tests
def an_import_stops_at_the_quota():
    with murder.Node() as node:
        node.user("jane")
        node.ctl("user", "set", "jane", "--quota", "10K")
        path = write(node, "a.ics", calendar(
            *(event("u%d" % i, "x" * 1000) for i in range(30))))
        refused(node, "quota", "import", "--user", "jane", path)
        node.ctl("user", "set", "jane", "--quota", "none")
        load(node, path)
        assert exported(node, "--format", "ics").count("BEGIN:VEVENT") == 30


tests.run()
