#!/usr/bin/env python3
"""A Cyrus user's calendars and contacts migrate, unnoticed by vdirsyncer."""

import http.client
import json
import sys
from pathlib import Path

import cyrus_dav
import dav_site
import dav_client as dav
import interop
import stock
from interop import murder

test = murder.Tests()
VENV = Path(murder.ROOT, "build-peers", "dav-clients")
ALARM = ["BEGIN:VALARM", "ACTION:AUDIO", "TRIGGER:-PT5M", "END:VALARM"]
ZONE = dav.calendar(
    "BEGIN:VTIMEZONE", "TZID:Asia/Tokyo", "BEGIN:STANDARD",
    "DTSTART:19700101T000000", "TZOFFSETFROM:+0900", "TZOFFSETTO:+0900",
    "END:STANDARD", "END:VTIMEZONE").decode()


class Cyrus(cyrus_dav.Server):
    """With the second HTTP service of docs/calendar-migration.md."""

    def __init__(self):
        super().__init__("migrate_mupdate_server: localhost\n")
        self.proxy_url = self.url.replace(str(cyrus_dav.HTTP), "8009")

    def services(self, kind):
        return super().services(kind).replace("SERVICES {\n", (
            'SERVICES {{\nmigrate cmd="{0}/httpd -C {0}/imapd.conf" '
            'listen="{1}:8009"\n').format(self.home, self.address))


def set_acl(mailbox, entries):
    with CYRUS.imap("cyrus") as admin:
        for entry in entries.items():
            murder.ok(admin.setacl(mailbox, *entry))


def old_user(name):
    CYRUS.user(name, murder.PASSWORD % name)
    NODE.user(name)
    client = dav.Client(NODE, name)
    client.http = http.client.HTTPConnection(CYRUS.address, cyrus_dav.HTTP)
    client.propfind(client.calendars, "D:owner").expect(207)
    return client


def migrate(*words, status=0):
    """Returns all output."""
    proxy = Path(NODE.folder, "proxy")
    proxy.write_text("murder:{PLAIN}%s\n" % stock.PASSWORD)
    done = NODE.run_ctl("migrate", *words, "--dav", CYRUS.proxy_url,
                        "--dav-proxy", str(proxy))
    assert done.returncode == status, done
    return done.stdout + done.stderr


def synchronize(url):
    """Returns the files of jane's device."""
    folder = Path(NODE.folder, "device")
    sections = {"general": {"status_path": str(folder / "status")}}
    for kind in "caldav", "carddav":
        (folder / kind).mkdir(parents=True, exist_ok=True)
        sections["pair " + kind] = {"a": kind + "_a", "b": kind + "_b",
                                    "collections": ["from b"]}
        sections["storage %s_a" % kind] = {
            "type": "filesystem", "path": str(folder / kind), "fileext": ".x"}
        sections["storage %s_b" % kind] = {
            "type": kind, "url": url, "username": "jane",
            "password": murder.PASSWORD % "jane"}
    (folder / "config").write_text("".join(
        "[%s]\n" % name + "".join("%s = %s\n" % (key, json.dumps(value))
                                  for key, value in values.items())
        for name, values in sections.items()))
    for command in "discover", "sync":
        interop.run(str(VENV / "bin/python"), "-I", "-m", "vdirsyncer", "-c",
                    "config", command, cwd=folder, input=b"y\n" * 9)
    return {path: path.read_bytes() for path in folder.glob("*/*/*.x")}


def shares(user, name):
    row, = (row for row in NODE.ctl("calendar", "list", user)["collections"]
            if row["name"] == name)
    return {share["with"]: share["access"] for share in row["shares"]}


@test
def a_synchronized_client_finds_nothing_changed():
    jane, john, _ = map(old_user, ("jane", "john", "ann"))
    work = jane.calendars + "Work/"
    properties = {"D:displayname": "Büro", "A:calendar-color": "#112233",
                  "C:calendar-description": "Desk", "A:other": "1",
                  "C:calendar-timezone": ZONE}
    jane.request("MKCALENDAR", work).expect(201)
    jane.proppatch(work, "".join("<%s>%s</%s>" % (name, value, name)
                                 for name, value in properties.items()))
    set_acl("user.jane.#calendars.Work", {"john": "lrswipten", "ann": "lrw"})
    for number in range(40):
        jane.put(work + "e%%20%d@x.ics" % number,
                 dav.event(str(number), "Zoë " * 40, more=ALARM)).expect(201)
    jane.put(jane.calendar + "m.ics", dav.event("m", more=[
        "ORGANIZER:mailto:jane@example.org",
        "ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:john@example.org"])).expect(201)
    for version in "3.0", "4.0":
        jane.put(jane.addressbook + version + ".vcf",
                 dav.card(version, version=version)).expect(201)
    before = synchronize(CYRUS.url)
    assert len(before) == 43, list(before)

    assert "43 entries: would-copy" in migrate("user", "jane", "--dry-run")
    assert "43 entries: copied" in migrate("user", "jane")
    jane, john = dav.Client(NODE, "jane"), dav.Client(NODE, "john")
    assert john.sync(john.calendar)[0] == {}
    assert "notices of invitations" in migrate("user", "--all")
    john.close()  # the node has ended it, as john was assigned to Cyrus
    assert len(john.sync(john.calendar)[0]) == 1
    assert shares("jane", "Work").items() >= {
        ("john", "write"), ("ann", "read")}
    found = jane.propfind(work, *properties)
    for name, value in (properties | {"C:calendar-timezone": "Tokyo"}).items():
        assert value in (found.texts(name)[work] or ""), (name, found.body)

    stored = jane.sync(work)
    assert synchronize(NODE.url).items() >= before.items()
    assert len(list(Path(NODE.folder).glob("device/*/[DW]*/*.x"))) == 43
    assert jane.sync(work) == stored
    assert "43 entries: same" in migrate("verify", "jane")
    jane.delete(work + "e%201@x.ics").expect(204)
    assert "UID 1 is missing" in migrate("verify", "jane", status=1)


@test
def what_stays_behind_is_reported():
    bob = old_user("bob")
    old_user("eve")
    bob.put(bob.calendar + "odd.ics", dav.event("o", "a\vb")).expect(201)
    bob.put(bob.calendar + "dense.ics",
            dav.event("d", more=["RRULE:FREQ=MINUTELY"])).expect(201)
    set_acl("user.bob.#calendars.Default",
            {"anyone": "lr", "-eve": "r", "-gone": "lr"})
    output = migrate("user", "bob", status=1)
    assert "cannot copy dense.ics" in output, output
    assert "denies access to gone" in output, output
    assert shares("bob", "Default") == {}
    NODE.user("gone")
    migrate("user", "bob", "--accept-loss")
    dav.Client(NODE, "bob").get(bob.calendar + "odd.ics").expect(200)
    assert shares("bob", "Default") == {
        "anyone": "read", "eve": "denied", "gone": "denied"}


@test
def a_user_who_never_had_a_calendar_migrates():
    CYRUS.user("max")
    NODE.user("max")
    assert "0 entries: absent" in migrate("user", "max")
    migrate("user", "max", status=1)
    migrate("user", "max", "--accept-unchecked")


if reason := cyrus_dav.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
interop.pip_install(VENV, Path(interop.HERE, "dav_requirements.txt"))
stock.alone()
with Cyrus() as CYRUS, dav_site.frontend() as NODE:
    NODE.master.ctl(
        "backend", "add", "old", "--tls", "none", "--user", "murder", "--imap",
        "%s:%d" % (CYRUS.address, stock.IMAP), stdin=stock.PASSWORD + "\n")
    STATUS = dav.run_all(test)
raise SystemExit(STATUS)
