"""Drivers for the limits of WebDAV, calendars and scheduling."""

import datetime
import http.client
import json
import re

from account_client import Page
from dav_client import calendar, element, event, prop
from limits_site import repeat, together
from murder import PASSWORD
from polling import until
from table import LIMIT, drives

YEAR = 'start="20900101T000000Z" end="20910101T000000Z"'
START = "20900101T000000Z"
EXPANDED = (f"<D:prop><C:calendar-data><C:expand {YEAR}/></C:calendar-data>"
            "</D:prop>")
ORGANIZER = "ORGANIZER:mailto:ann@example.org"


def hour(number):
    time = datetime.datetime(2090, 1, 1) + datetime.timedelta(hours=number)
    return time.strftime("%Y%m%dT%H%M%SZ")


def padding(size, letter="x"):
    return "DESCRIPTION:" + letter * size


def attendees(names):
    return [ORGANIZER, *(f"ATTENDEE:mailto:{name}@example.org"
                         for name in names)]


def series(uid, count, *lines):
    """An hourly event with so many changed instances, which have `lines`."""
    return event(uid, start=START, more=["RRULE:FREQ=HOURLY", *lines, *(
        line for n in range(1, count + 1) for line in (
            "END:VEVENT", "BEGIN:VEVENT", "UID:" + uid, "DTSTAMP:" + START,
            "RECURRENCE-ID:" + hour(n), "DTSTART:" + hour(n),
            *(each.replace("-PT5M", f"-PT{n}S") for each in lines)))])


def with_zones(uid, zones, observances, name="z"):
    rules = "".join(f"BEGIN:STANDARD\r\nDTSTART:{1000 + n}0101T000000\r\n"
                    "TZOFFSETFROM:+0100\r\nTZOFFSETTO:+0100\r\nEND:STANDARD\r\n"
                    for n in range(observances))
    return calendar(
        repeat(f"BEGIN:VTIMEZONE\r\nTZID:{name}#\r\n{rules}END:VTIMEZONE",
               zones, "\r\n"),
        "BEGIN:VEVENT", "UID:" + uid, "DTSTAMP:" + START, "DTSTART:" + START,
        repeat(f"RDATE;TZID={name}#:20900102T000000", zones, "\r\n"),
        "END:VEVENT")


class Calendar:
    """A new one of the user. Each method returns whether it has succeeded."""

    def __init__(self, site, user="ann"):
        self.site, self.user = site, user
        self.at_once = LIMIT["MEMORY_READS_PER_USER"] + 1
        self.home = site.dav(user).calendars
        self.path = self.home + site.box + "/"
        assert self.send("MKCALENDAR")

    def send(self, method, body=None, path=None, **fields):
        client = self.site.dav(self.user)
        try:
            reply = client.request(method, path or self.path, body, **fields)
        except (http.client.HTTPException, ConnectionError):
            return False
        finally:
            client.close()
        return reply.status < 300 and b"HTTP/1.1 507" not in reply.body

    def put(self, name, data):
        return self.send("PUT", data, self.path + name,
                         Content_Type="text/calendar")

    def add(self, uid, *lines, start=START):
        uid = f"{self.site.box}{uid}"
        return self.put(uid, event(uid, start=start, more=lines))

    def ask(self, root, content, method="REPORT", path=None, depth="1"):
        count = self.at_once
        return any(together(lambda _: self.send(
            method, element(root, content), path, Depth=depth),
            range(count), count))

    def query(self, tests=f"<C:time-range {YEAR}/>", wanted=None):
        return self.ask("C:calendar-query", (wanted or prop("D:getetag")) + (
            '<C:filter><C:comp-filter name="VCALENDAR">'
            f'<C:comp-filter name="VEVENT">{tests}</C:comp-filter>'
            "</C:comp-filter></C:filter>"))

    def free_busy(self):
        self.site.note("free-busy-query")
        return self.send("REPORT", element(
            "C:free-busy-query", f"<C:time-range {YEAR}/>"), Depth="1")


@drives("XML_BODY_MAX XML_TREE_MAX XML_DEPTH_MAX XML_ATTRIBUTES_MAX "
        "XML_NAME_MAX XML_TAG_MAX MEMORY_READS_PER_USER")
def large_xml(site):
    def parses(text):
        return cal.ask("D:propfind", prop("D:getetag") + text, "PROPFIND")

    cal = Calendar(site)
    site.edge("XML_BODY_MAX", lambda n: parses("&#32;" * (n // 5)), 500)
    site.note("XML_TREE_MAX")
    site.expect(not parses("<a/>" * (LIMIT["XML_TREE_MAX"] // 16)), "tree")
    site.edge("XML_DEPTH_MAX", lambda n: parses("<a>" * n + "</a>" * n), 1)
    site.edge("XML_ATTRIBUTES_MAX",
              lambda n: parses("<a%s/>" % repeat(' a#=""', n) * 5000))
    site.edge("XML_NAME_MAX", lambda n: parses(f"<{'a' * n}/>" * 5000))
    site.edge("XML_TAG_MAX", lambda n: parses(f"<a b='{'a' * n}'/>" * 100),
              9000)


@drives("DAV_NAME_MAX DAV_COLLECTION_MAX DAV_PROPERTIES_MAX DAV_WANTED_MAX "
        "DAV_NESTED_MAX DAV_MATCH_MAX DAV_ETAGS_MAX DAV_ACES_MAX DAV_TERMS_MAX "
        "DAV_PAGE_COUNT COLLECTIONS_MAX VOBJECT_FILTER_NODES_MAX")
def dav_requests(site):
    cal, users = Calendar(site), site.users(LIMIT["DAV_PAGE_COUNT"] + 1)
    site.edge("DAV_NAME_MAX", lambda n: cal.put("x" * n, event(str(n))))
    site.edge("DAV_COLLECTION_MAX",
              lambda n: cal.send("MKCALENDAR", path=cal.home + "x" * n))
    site.edge("DAV_PROPERTIES_MAX", lambda n: cal.send("PROPPATCH", element(
        "D:propertyupdate", "<D:set><D:prop>%s</D:prop></D:set>"
        % repeat(f"<A:p#>{'x' * (n // 4)}</A:p#>", 4))), 1000)
    site.edge("DAV_ETAGS_MAX", lambda n: cal.send(
        "PUT", event("tags"), cal.path + "tags", Content_Type="text/calendar",
        If_None_Match=repeat('"#"', n, ",")))
    site.edge("DAV_MATCH_MAX", lambda n: cal.query(
        f'<C:prop-filter name="SUMMARY"><C:text-match>{"x" * n}</C:text-match>'
        "</C:prop-filter>"))
    site.edge("VOBJECT_FILTER_NODES_MAX",
              lambda n: cal.query('<C:prop-filter name="UID"/>' * n), 3)
    site.edge("DAV_ACES_MAX", lambda n: site.dav().share(
        cal.path, **dict.fromkeys(users[:n], "read")).status == 200)
    for text in users[-1], site.box:
        term = (f"<D:property-search>{prop('D:displayname')}<D:match>{text}"
                "</D:match></D:property-search>")
        site.edge("DAV_TERMS_MAX", lambda n, term=term: site.dav().request(
            "REPORT", "/dav/principals/", element(
                "D:principal-property-search",
                term * n + prop("D:displayname"))).status == 207, 1)
    site.note("COLLECTIONS_MAX")
    site.expect(not all(cal.send("MKCALENDAR", path=f"{cal.home}c{n}")
                        for n in range(LIMIT["COLLECTIONS_MAX"])), "calendars")
    site.edge("DAV_WANTED_MAX", lambda n: cal.ask(
        "D:propfind", prop(*(f"A:p{k}" for k in range(n))), "PROPFIND",
        cal.home))
    site.edge("DAV_NESTED_MAX", lambda n: cal.ask(
        "D:expand-property", '<D:property name="principal-URL">%s</D:property>'
        % repeat('<D:property name="p#"/>', n), path=site.dav().principal,
        depth="0"))


@drives("DAV_RESOURCE_MAX VOBJECT_UID_MAX VOBJECT_LINES_MAX VOBJECT_DEPTH_MAX "
        "VOBJECT_ZONES_MAX VOBJECT_OBSERVANCES_MAX VOBJECT_JOIN_ZONES_BYTES")
def large_events(site):
    cal, zones = Calendar(site), LIMIT["VOBJECT_ZONES_MAX"]
    site.edge("DAV_RESOURCE_MAX", lambda n: cal.add(1, padding(n, "<")), 500)
    site.edge("VOBJECT_UID_MAX", lambda n: cal.put(str(n), event("u" * n)))
    site.edge("VOBJECT_LINES_MAX", lambda n: cal.add(2, *["X-A:b"] * n), 20)
    site.edge("VOBJECT_DEPTH_MAX", lambda n: cal.add(
        3, *["BEGIN:X-A"] * (n - 2), *["END:X-A"] * (n - 2)))
    site.edge("VOBJECT_ZONES_MAX",
              lambda n: cal.put("z", with_zones("z", n, 1)))
    site.edge("VOBJECT_OBSERVANCES_MAX",
              lambda n: cal.put("o", with_zones("o", zones // 2, n)))
    site.note("calendar-query")
    site.expect(cal.query(wanted=EXPANDED), "query")
    site.note("VOBJECT_JOIN_ZONES_BYTES")
    for n in range(LIMIT["VOBJECT_JOIN_ZONES_BYTES"] // zones // 150):
        assert cal.put(f"j{n}", with_zones(f"j{n}", zones, 1, f"{n:x<100}"))
    cal.send("GET")


@drives("VOBJECT_RULES_MAX VOBJECT_INSTANCES_MAX VOBJECT_OUTPUT_MAX "
        "VOBJECT_STEPS_MAX VOBJECT_QUERY_STEPS_MAX VOBJECT_PERIODS_MAX")
def recurring_events(site):
    cal = Calendar(site)
    cal.at_once = 2  # enough for both workers
    site.edge("VOBJECT_RULES_MAX", lambda n: cal.add(
        "rules", repeat("RRULE:FREQ=DAILY;BYHOUR=#", n, "\r\n")))
    site.edge("VOBJECT_INSTANCES_MAX", lambda n: cal.add(
        "often", f"RRULE:FREQ=MINUTELY;COUNT={n}"), 1)
    site.edge("VOBJECT_OUTPUT_MAX", lambda n: cal.add(
        "long", "RRULE:FREQ=HOURLY;COUNT=1000", padding(n // 1000))
        and cal.query(wanted=EXPANDED), 1 << 20)
    for n in range(LIMIT["VOBJECT_PERIODS_MAX"] // 8000 + 1):
        assert cal.put(f"p{n}", event(
            f"p{n}", start=f"20900101T00{n:02}00Z",
            more=["RRULE:FREQ=HOURLY"]).replace(b"PT1H", b"PT1S"))
    site.expect(not cal.free_busy(), "VOBJECT_PERIODS_MAX")
    site.note("VOBJECT_STEPS_MAX")
    for n in range(LIMIT["VOBJECT_QUERY_STEPS_MAX"]
                   // LIMIT["VOBJECT_STEPS_MAX"] + 1):
        assert cal.add(n, "RRULE:FREQ=HOURLY;COUNT=2000000",
                       start="19000101T000000Z")
    site.note("VOBJECT_QUERY_STEPS_MAX")
    cal.query()


@drives("FREE_BUSY_BYTES_MAX")
def large_calendar(site):
    cal, size = Calendar(site), LIMIT["DAV_RESOURCE_MAX"] - 500
    site.expect(all(together(
        lambda n: cal.add(n, "RRULE:FREQ=YEARLY", padding(size)),
        range(LIMIT["FREE_BUSY_BYTES_MAX"] // size + 2))), "PUT")
    site.expect(not cal.free_busy(), "FREE_BUSY_BYTES_MAX")


@drives("VOBJECT_PERSONAL_BYTES VOBJECT_PERSONAL_OVERRIDE_BYTES "
        "VOBJECT_PERSONAL_MAX")
def personal_alarms(site):
    def sets(count, size):
        return cal.put(f"s{count}", series(
            f"s{count}", count, "BEGIN:VALARM", "ACTION:DISPLAY",
            "TRIGGER:-PT5M", padding(size), "END:VALARM"))

    site.node.user("sharer")
    cal = Calendar(site, "sharer")
    for count in 0, 100, 500:
        assert cal.put(f"s{count}", series(f"s{count}", count))
    site.dav("sharer").share(cal.path, ann="read write").expect(200)
    cal.user = "ann"
    site.edge("VOBJECT_PERSONAL_BYTES", lambda n: sets(0, n), 400)
    site.edge("VOBJECT_PERSONAL_OVERRIDE_BYTES", lambda n: sets(100, n), 300)
    site.edge("VOBJECT_PERSONAL_MAX", lambda n: sets(500, n // 500), 100000)


@drives("dav.max_attendees dav.invitations_per_day AVAILABILITY_ATTENDEES_MAX "
        "SCHEDULE_INBOX_MAX")
def many_invitations(site):
    cal, users = Calendar(site), site.users(LIMIT["dav.max_attendees"] + 1)
    site.edge("dav.max_attendees", lambda n: cal.add(n, *attendees(users[:n])))
    site.edge("AVAILABILITY_ATTENDEES_MAX", lambda n: cal.send("POST", calendar(
        "METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:f", "DTSTAMP:" + START,
        "DTSTART:" + START, "DTEND:" + hour(999), *attendees(users[:n]),
        "END:VFREEBUSY"), cal.home + "~outbox/", Content_Type="text/calendar"))
    site.note("SCHEDULE_INBOX_MAX")
    for n in range(LIMIT["SCHEDULE_INBOX_MAX"] + 1):
        assert cal.add(f"one{n}", *attendees(users[:1]))
    site.note("dav.invitations_per_day")
    site.expect(not all(
        cal.add(f"all{n}", *attendees(users[1:])) for n in range(
            LIMIT["dav.invitations_per_day"] // len(users) + 1)), "a day")


@drives("CALENDAR_ADDRESS_MAX")
def long_addresses(site):
    """No user has such an address. The event is stored all the same."""
    cal, count = Calendar(site), LIMIT["dav.max_attendees"]
    fits = LIMIT["CALENDAR_ADDRESS_MAX"] - len("@example.org")
    for size in fits - len("mailto:"), fits, fits + 1:
        lines = attendees(f"{n:0{size}}" for n in range(count))
        assert cal.add(size, *lines)
        text = site.dav().get(f"{cal.path}{site.box}{size}").body
        site.expect(text.replace(b"\r\n ", b"").count(b"STATUS=3.7") == count,
                    size, text[:400])


@drives("ROOM_BOOKINGS_BYTES_MAX SCHEDULE_INBOX_BYTES_MAX")
def large_bookings(site):
    cal, size = Calendar(site), LIMIT["SCHEDULE_INBOX_BYTES_MAX"] // 2
    site.node.user("hall")
    site.node.ctl("calendar", "type", "hall", "room")
    last = LIMIT["ROOM_BOOKINGS_BYTES_MAX"] // size + 1

    def book(n):
        assert cal.add(n, *attendees(["hall"]), "RRULE:FREQ=WEEKLY;COUNT=9",
                       padding(size), start=hour(n))

    def answer(n):
        ann = site.dav()
        return until(lambda: re.search(b"ACCEPTED|DECLINED", ann.get(
            f"{cal.path}{site.box}{n}").body.replace(b"\r\n ", b"")),
            interval=1)[0]

    for n in range(last):
        book(n)
    # Different events reach the room in any order.
    for n in range(last):
        answer(n)
    book(last)
    site.expect(answer(last) == b"DECLINED", "ROOM_BOOKINGS_BYTES_MAX")


@drives("APP_PASSWORDS_MAX PAGE_SESSIONS_MAX CREDENTIAL_NAME_MAX AWAY_TEXT_MAX "
        "DELETED_LISTED_MAX")
def account_page(site):
    def adds(label, status=200):
        page.call("app-password-add", status, label=label, protocols="imap",
                  password=PASSWORD % "ann")

    pages = [Page(site.node, "ann")
             for _ in range(LIMIT["PAGE_SESSIONS_MAX"] + 1)]
    site.expect([page.send("POST", "/account/overview", json.dumps(page.login)
                           ).status for page in pages].count(401) == 1)
    page = pages[-1]
    adds("x" * (LIMIT["CREDENTIAL_NAME_MAX"] + 1), 400)
    for n in range(LIMIT["APP_PASSWORDS_MAX"]):
        adds(str(n).zfill(LIMIT["CREDENTIAL_NAME_MAX"]))
    adds("more", 400)
    page.call("vacation-set", text="x" * LIMIT["AWAY_TEXT_MAX"])
    page.call("vacation-set", 400, text="x" * (LIMIT["AWAY_TEXT_MAX"] + 1))
    path, ann = Calendar(site).path, site.dav()
    for n in range(LIMIT["DELETED_LISTED_MAX"] + 1):
        ann.put(f"{path}{n}", event(f"deleted{n}")).expect(201)
        ann.delete(f"{path}{n}").expect(204)
    site.note("DELETED_LISTED_MAX")
    for found in together(lambda _: Page(site.node, "ann").call(
            "calendar-deleted", name=site.box)):
        site.expect(len(found["entries"]) == LIMIT["DELETED_LISTED_MAX"])
