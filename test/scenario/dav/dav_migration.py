#!/usr/bin/env python3
"""`migrate user --dav`, with another node as the old server."""

import http.server
import threading
from pathlib import Path

import dav_client as dav
import murder
from dav_client import Client, card, event

test = murder.Tests()
OLD, NEW = dav.listening(murder.Node()), dav.listening(murder.Node())


def clients(name):
    OLD.user(name)
    NEW.user(name)
    return Client(OLD, name), Client(NEW, name)


def migrate(name, *words, status=0, login=None, option="--passwords",
            port=None):
    """Returns all output."""
    login = login or name
    logins = Path(NEW.folder, "logins.csv")
    logins.write_text(
        "user,password\n%s,%s\n" % (login, murder.PASSWORD % login))
    done = NEW.run_ctl("migrate", "user", name, option, str(logins), *words,
                       "--dav", "http://127.0.0.1:%d" % (port or OLD.dav_port))
    assert done.returncode == status, done
    return done.stdout + done.stderr


def contents(client, path=None):
    return {href: client.get(href).body
            for href in client.sync(path or client.calendar)[0]}


def put(client, uid, summary="Meeting"):
    assert client.put(client.calendar + uid, event(uid, summary)).status < 300


@test
def collections_keep_names_properties_and_shares():
    jane, john = "jane@example.org", "john@example.org"
    old, new = clients(jane)
    OLD.user(john)
    guest = clients("guest@example.org")[1]
    work = old.calendars + "W%C3%B6rk/"
    OLD.ctl("calendar", "create", jane, "Wörk", "--title", "R&D",
            "--color", "#112233")
    OLD.ctl("calendar", "share", jane, "Wörk", john, "write")
    old.proppatch(work, '<x xmlns="urn:y">z</x>').expect(207)
    old.put(work + "a%20%23.ics", event("a", more=[
        "ORGANIZER:mailto:" + jane, "ATTENDEE:mailto:guest@example.org"
    ])).expect(201)
    for number in range(20):
        old.put(old.addressbook + str(number), card(str(number))).expect(201)

    assert "21 entries: would-copy" in migrate(jane, "--dry-run")
    new.propfind(work).expect(404)
    assert "cannot share it with " + john in migrate(jane, status=1)
    NEW.user(john)
    assert "21 entries: copied" in migrate(jane)
    for path in work, old.addressbook:
        assert contents(new, path) == contents(old, path)
    assert (NEW.ctl("calendar", "list", jane)["collections"][1]
            == OLD.ctl("calendar", "list", jane)["collections"][1])
    assert new.propfind(work, 'x xmlns="urn:y"').texts("{urn:y}x")[work] == "z"
    assert "is another user's" in migrate(john)
    assert contents(guest) == {}

    NEW.ctl("calendar", "unshare", jane, "Wörk", john)
    migrate(jane)
    Client(NEW, john).propfind(work).expect(404)
    new.delete(work).expect(204)
    assert "deleted or renamed here" in migrate(jane)
    new.propfind(work).expect(404)


@test
def a_repetition_follows_the_side_that_has_changed():
    old, new = clients("ann")
    for uid in "abc":
        put(old, uid)
    migrate("ann")
    old.delete(old.calendar + "a").expect(204)
    put(old, "b", "Changed")
    put(old, "d")
    migrate("ann")
    assert contents(new) == contents(old)

    new.delete(new.calendar + "c").expect(204)
    put(new, "e")
    edited = contents(new)
    migrate("ann")
    put(old, "b", "Again")
    assert "UID b differs" in migrate("ann", status=1)
    assert contents(new) == edited
    migrate("ann", "--dav-update")
    assert contents(new) == edited | contents(old)


@test
def a_copy_that_stops_at_the_quota_resumes():
    old, new = clients("bob")
    for uid in "abcd":
        put(old, uid, "x" * 4000)
    NEW.ctl("user", "set", "bob", "--quota", "10K")
    assert "quota" in migrate("bob", "--accept-loss", status=1)
    NEW.ctl("user", "set", "bob", "--quota", "none")
    migrate("bob")
    assert contents(new) == contents(old)


@test
def no_user_gains_access():
    old, new = clients("eve")
    clients("max")
    assert "does not let max act for eve" in migrate(
        "eve", login="max", option="--dav-proxy", status=1)
    assert "lacks this user" in migrate("eve", login="max", status=1)
    put(old, "a")
    put(new, "secret")
    OLD.ctl("calendar", "share", "eve", "Default", "max", "read")
    assert "lets max read" in migrate("eve", "--accept-loss", status=1)
    assert Client(NEW, "max").get(new.calendar + "secret").status >= 403
    migrate("eve", "--accept-wider-rights")
    assert len(contents(Client(NEW, "max"), new.calendar)) == 2


@test
def a_revoked_reader_gets_no_new_entries():
    old, new = clients("kim")
    clients("lee")
    share = "kim", "Default", "lee"
    OLD.ctl("calendar", "share", *share, "read")
    migrate("kim")
    NEW.ctl("calendar", "share", "kim", "Default", "anyone", "free-busy")
    OLD.ctl("calendar", "unshare", *share)
    put(old, "secret")
    assert "changed on both" in migrate("kim", status=1)
    assert contents(new) == {}
    migrate("kim", "--dav-update")
    assert contents(new) == contents(old)
    assert Client(NEW, "lee").get(new.calendar + "secret").status >= 403


@test
def the_default_calendar_is_copied_once():
    old, new = clients("pat")
    name, inbox = "C:schedule-default-calendar-URL", old.calendars + "~inbox/"

    def choose(client, path):
        client.proppatch(
            inbox, dav.element(name, dav.element("D:href", path))).expect(207)

    OLD.ctl("calendar", "create", "pat", "Work")
    choose(old, old.calendars + "Work/")
    assert "default calendar" not in migrate("pat")
    assert b"/Work/" in new.propfind(inbox, name).body
    choose(new, new.calendar)
    assert "is Default here, and Work on" in migrate("pat")
    assert b"/Default/" in new.propfind(inbox, name).body


@test
def the_password_goes_to_no_other_server():
    """Following either pointer to OLD would make the migration succeed."""
    old, new = clients("sam")
    put(old, "a")
    other = "http://127.0.0.1:%d" % OLD.dav_port
    body = ('<multistatus xmlns="DAV:"><response><propstat><prop>'
            "<current-user-principal><href>%s/dav/principals/user/sam/</href>"
            "</current-user-principal></prop><status>HTTP/1.1 200 OK</status>"
            "</propstat></response></multistatus>" % other).encode()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_PROPFIND(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/":
                self.send_response_only(207)
            else:
                self.send_response_only(307)
                self.send_header("Location", other + self.path)
            self.end_headers()
            self.wfile.write(body)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        output = migrate("sam", port=server.server_port, status=1)
        server.shutdown()
    assert "it redirects to " + other in output, output
    assert contents(new) == {}


with OLD, NEW:
    STATUS = dav.run_all(test)
raise SystemExit(STATUS)
