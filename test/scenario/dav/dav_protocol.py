#!/usr/bin/env python3
"""CalDAV and CardDAV on one node: methods, reports, sharing and refusals."""

import contextlib
import socket

import dav_client as dav
import murder
from dav_client import NS, Client, card, element, event, prop

test = murder.Tests()
NODE = dav.listening(murder.Node())
THUNDERBIRD = "Mozilla/5.0 (X11; rv:153.0) Gecko/20100101 Thunderbird/153.9.0"
JANUARY = 'start="20270101T000000Z" end="20270201T000000Z"'


def client(name):
    NODE.user(name)
    return Client(NODE, name)


def query(who, path, inner, wanted="<D:prop><D:getetag/></D:prop>"):
    return who.report(path, "C:calendar-query", wanted + (
        '<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter '
        'name="VEVENT">%s</C:comp-filter></C:comp-filter></C:filter>' % inner))


def privileges(who, path):
    found = who.propfind(path, "D:current-user-privilege-set").responses()[path]
    return {node.tag.split("}")[1] for node in found.findall(".//D:privilege/*",
                                                             NS)}


@test
def resources_are_written_on_conditions_and_returned_unchanged():
    ann = client("ann")
    path = ann.calendar + "caf%C3%A9%20%26.ics"
    data = event("1", "<&> ]]> \N{SNOWMAN}")
    first = ann.put(path, data, If_None_Match="*").expect(201).etag
    ann.put(path, data, If_None_Match="*").expect(412)
    assert ann.get(path).expect(200).body == data
    ann.get(path, If_None_Match="W/" + first).expect(304)
    head = ann.request("HEAD", path).expect(200)
    assert int(head.fields["Content-Length"]) == len(data)
    texts = ann.report(ann.calendar, "C:calendar-multiget", prop(
        "C:calendar-data") + "<D:href>%s</D:href><D:href>/x</D:href>" % path
    ).texts("C:calendar-data")
    assert texts == {path: data.decode(), "/x": None}, texts
    second = ann.put(path, iter([event("1")]), If_Match=first).expect(204).etag
    ann.put(path, data, If_Match=first).expect(412)
    ann.delete(path, If_Match=first).expect(412)
    ann.delete(path, If_Match=second).expect(204)
    ann.get(path).expect(404)


@test
def collections_keep_their_properties_and_exchange_resources():
    bob = client("bob")
    work, moved = bob.calendars + "My.Work/", bob.calendars + "Job/"
    bob.request("MKCALENDAR", work, element("C:mkcalendar", (
        "<D:set><D:prop><D:displayname>W &amp; P</D:displayname>"
        '<C:supported-calendar-component-set><C:comp name="VEVENT"/>'
        "</C:supported-calendar-component-set></D:prop></D:set>"))).expect(201)
    bob.request("MKCALENDAR", work).expect(405)
    bob.proppatch(work, '<x xmlns="urn:y">a<b c="&amp;"/></x>').expect(207)
    failed = bob.proppatch(work, "<D:displayname>N</D:displayname><D:getetag/>")
    assert b" 424 " in failed.body and b" 403 " in failed.body, failed.body
    found = bob.request("PROPFIND", work, Depth="0").responses()[work]
    assert found.findtext("D:displayname", namespaces=NS) == "W & P"
    assert found.find("{urn:y}x/{urn:y}b").get("c") == "&"
    bob.put(work + "t.ics", event("t").replace(b"VEVENT", b"VTODO")).expect(
        403, "C:supported-calendar-component")
    bob.put(work + "a.ics", event("a")).expect(201)
    bob.request("COPY", work + "a.ics", Destination=work + "b.ics").expect(
        409, "C:no-uid-conflict")
    there = bob.calendar + "a.ics"
    bob.request("COPY", work + "a.ics", Destination=there).expect(201)
    bob.request("MOVE", work + "a.ics", Destination=there,
                Overwrite="F").expect(412)
    bob.request("MOVE", work + "a.ics",
                Destination="https://elsewhere" + there).expect(204)
    bob.get(work + "a.ics").expect(404)
    bob.proppatch(work + "a.ics", "<A:x/>").expect(404)
    bob.request("MOVE", work, Destination=moved).expect(201)
    assert set(bob.propfind(bob.calendars, "D:displayname", depth=1).responses()
               ) == {bob.calendars, bob.calendar, moved,
                     bob.calendars + "~inbox/", bob.calendars + "~outbox/"}
    bob.delete(moved).expect(204)
    bob.put(moved + "a.ics", event("a")).expect(409)
    bob.request("MKCOL", bob.addressbooks + "Club/", element("D:mkcol", (
        "<D:set><D:prop><D:resourcetype><D:collection/><CR:addressbook/>"
        "</D:resourcetype></D:prop></D:set>"))).expect(201)


@test
def reports_find_what_matches():
    eve = client("eve")
    weekly, once = eve.calendar + "w.ics", eve.calendar + "o.ics"
    _, token = eve.sync(eve.calendar)
    eve.put(weekly, event("w", start="20260105T100000Z",
                          more=["RRULE:FREQ=WEEKLY"])).expect(201)
    eve.put(once, event("o", start="20270301T100000Z")).expect(201)
    texts = query(eve, eve.calendar, "<C:time-range %s/>" % JANUARY,
                  "<D:prop><C:calendar-data><C:expand %s/></C:calendar-data>"
                  "</D:prop>" % JANUARY).texts("C:calendar-data")
    assert list(texts) == [weekly] and texts[weekly].count("BEGIN:VEVENT") == 4
    busy = eve.report(eve.calendar, "C:free-busy-query",
                      "<C:time-range %s/>" % JANUARY).expect(200)
    assert b"20270104T100000Z/" in busy.body, busy.body
    changes, token = eve.sync(eve.calendar, token)
    assert set(changes) == {weekly, once}
    eve.delete(once).expect(204)
    assert eve.sync(eve.calendar, token)[0] == {once: None}
    eve.report(eve.calendar, "D:sync-collection", "<D:sync-token>data:,x"
               "</D:sync-token>" + prop()).expect(403, "D:valid-sync-token")
    for uid, name in ("1", "Zoë"), ("2", "Max"):
        eve.put(eve.addressbook + uid, card(uid, name, "4.0")).expect(201)
    found = eve.report(eve.addressbook, "CR:addressbook-query", prop() + (
        '<CR:filter><CR:prop-filter name="FN"><CR:text-match>ZOË'
        "</CR:text-match></CR:prop-filter></CR:filter>")).responses()
    assert list(found) == [eve.addressbook + "1"], found


@test
def thunderbird_gets_the_status_that_makes_it_sync_again():
    tom = client("tom")
    foreign = tom.sync(tom.calendar)[1]
    for agent, status in (THUNDERBIRD, 400), ("DAVx5/4.4 Android/14", 403):
        tom.fields["User-Agent"] = agent
        tom.report(tom.addressbook, "D:sync-collection",
                   "<D:sync-token>%s</D:sync-token>" % foreign + prop()
                   ).expect(status, "D:valid-sync-token")
        tom.put(tom.addressbook + "a", b"hello").expect(403)


@test
def a_card_is_repaired_and_comes_in_the_wanted_version():
    vic = client("vic")
    path = vic.addressbook + "a.vcf"
    assert vic.put(path, card("a", "A\1B", "4.0")).expect(201).etag is None
    assert vic.get(path).body == card("a", "A B", "4.0")
    three, four = "text/vcard; version=3.0", 'text/vcard;version="4.0"'
    for version, fields in (("3.0", {"Accept": four + ";q=0.5, " + three}),
                            ("4.0", {"Accept": three + ", " + four}),
                            ("3.0", {"User_Agent": "iOS/17 dataaccessd/1.0"})):
        assert vic.get(path, **fields).body == card("a", "A B", version), fields
    wanted = 'CR:address-data version="3.0"'
    for reply in (vic.propfind(vic.addressbook, wanted, depth=1), vic.report(
            vic.addressbook, "CR:addressbook-query", prop(wanted))):
        assert "VERSION:3.0" in reply.texts("CR:address-data")[path]


@test
def thunderbird_gets_one_spelling_of_a_cards_href():
    tim = client("tim")
    paths = [tim.addressbook + name for name in ("1:ABPerson.vcf", "a+b.vcf")]
    for path in paths:
        tim.put(path, card(path)).expect(201)
    synced = list(tim.sync(tim.addressbook)[0])
    assert synced != paths
    for agent, expected in (THUNDERBIRD, synced), ("vdirsyncer/0.19", paths):
        tim.fields["User-Agent"] = agent
        found = tim.report(tim.addressbook, "CR:addressbook-multiget", prop(
            "D:getetag") + "".join("<D:href>%s</D:href>" % p for p in paths))
        assert list(found.responses()) == expected


@test
def a_shared_calendar_appears_and_stays_the_owners():
    jane, john = client("jane.doe@example.org"), client("john")
    alias = john.calendars + "jane.doe@example.org~Default/"
    jane.put(jane.calendar + "a.ics", event("a")).expect(201)
    john.get(jane.calendar + "a.ics").expect(404)
    jane.share(jane.calendar, nobody="read").expect(403,
                                                    "D:recognized-principal")
    jane.share(jane.calendar, john="C:read-free-busy").expect(200)
    john.get(alias + "a.ics").expect(403, "D:need-privileges")
    assert alias not in john.propfind(john.calendars, depth=1).responses()
    john.report(jane.calendar, "C:free-busy-query",
                "<C:time-range %s/>" % JANUARY).expect(200)
    jane.share(jane.calendar, john="read").expect(200)
    assert "read" in privileges(john, alias)
    assert "write" not in privileges(john, alias)
    assert set(john.sync(alias)[0]) == {alias + "a.ics"}
    john.put(alias + "b.ics", event("b")).expect(403, "D:need-privileges")
    john.share(alias, john="all").expect(403)
    jane.share(jane.calendar, john="read write").expect(200)
    assert "write" in privileges(john, alias)
    john.put(alias + "b.ics", event("b")).expect(201)
    for path in alias, jane.calendar:
        john.proppatch(path, "<D:displayname>Hers</D:displayname>").expect(207)
    john.delete(jane.calendar).expect(403)
    for who, path, name in (john, alias, "Hers"), (jane, jane.calendar,
                                                   "Default"):
        names = who.propfind(who.calendars, "D:displayname", depth=1)
        assert names.texts("D:displayname")[path] == name, names.body
    acl = jane.propfind(jane.calendar, "D:acl").find(".//D:acl")
    assert [ace.findtext(".//D:href", namespaces=NS) for ace in acl
            if ace.find("D:protected", NS) is None] == [john.principal]
    found = john.report("/dav/principals/", "D:principal-property-search", (
        "<D:property-search>%s<D:match>DOE</D:match></D:property-search>%s"
        % (prop("D:displayname"), prop("C:calendar-home-set"))))
    assert found.texts(".//D:href") == {jane.principal: jane.calendars}
    # The form that the Python caldav library sends.
    assert john.report("/", "D:principal-property-search", "<D:prop/>"
                       "<C:calendar-home-set/>").texts(".//D:href")[
        john.principal] == john.calendars
    jane.share(jane.calendar).expect(200)
    john.get(alias + "a.ics").expect(404)
    assert alias not in john.propfind(john.calendars, depth=1).responses()


@test
def bad_requests_get_their_preconditions():
    kim = client("kim")
    path = kim.calendar + "a.ics"
    kim.put(path, b"hello").expect(403, "C:valid-calendar-data")
    kim.put(kim.addressbook + "a", b"hello").expect(
        403, "CR:valid-address-data")
    kim.put(path, event("a"), Content_Type="image/png").expect(
        403, "C:supported-calendar-data")
    kim.put(path, event("a", more=["RRULE:FREQ=SECONDLY"])).expect(
        403, "C:max-instances")
    kim.put(path, event("a", more=["RRULE:FREQ=DAILY"])).expect(201)
    query(kim, kim.calendar, "", '<D:prop><C:calendar-data><C:expand start='
          '"20270101T000000Z" end="99990101T000000Z"/></C:calendar-data>'
          "</D:prop>").expect(403, "D:number-of-matches-within-limits")
    query(kim, kim.calendar, '<C:time-range start="x"/>').expect(
        403, "C:valid-filter")
    kim.propfind(kim.calendars, depth="infinity").expect(
        403, "D:propfind-finite-depth")
    kim.request("PROPFIND", kim.calendar, '<!DOCTYPE a [<!ENTITY b "c">]>'
                + element("D:propfind", "&b;")).expect(400)
    kim.put(path, None, Content_Length=str(1 << 30)).expect(
        403, "C:max-resource-size")
    with contextlib.closing(socket.create_connection(
            ("127.0.0.1", NODE.dav_port), 30)) as sock:
        sock.sendall(b"PUT %s HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n"
                     b"Expect: 100-continue\r\n\r\n" % path.encode())
        assert sock.makefile("rb").read().startswith(b"HTTP/1.1 401 ")


with NODE:
    STATUS = dav.run_all(test)
raise SystemExit(STATUS)
