#!/usr/bin/env python3
"""Replays how Thunderbird, DAVx5 and Apple's clients find their collections.

Each starts with only a host, a user and a password, and follows what the server
says. The requests are those of Thunderbird's CalDavProvider and CardDAVUtils,
of DAVx5's DavResourceFinder and collection refresh, and of logs that users of
Apple's Calendar have published.
"""

import dav_site
import dav_client as dav
from dav_client import NS, Client, element, prop
from interop import murder

test = murder.Tests()
JOHN = "john.doe@example.org"
PRIVILEGES = "D:current-user-privilege-set"
PRINCIPAL = "D:current-user-principal"
SERVICES = (("caldav", "C:calendar", "calendar-access"),
            ("carddav", "CR:addressbook", "addressbook"))


def ask(john, path, *names, depth=0, **fields):
    """As a client without a cached login does: it waits for the challenge."""
    body = element("D:propfind", prop(*names))
    credentials, john.fields = john.fields, {}
    reply = john.request("PROPFIND", path, body, Depth=str(depth), **fields)
    if reply.status == 301:
        path = reply.fields["Location"]
        assert path.startswith("/"), path
        reply = john.request("PROPFIND", path, body, Depth=str(depth), **fields)
    assert reply.expect(401).fields["WWW-Authenticate"].startswith("Basic ")
    john.fields = credentials
    return john.request("PROPFIND", path, body, Depth=str(depth), **fields)


def href(reply, name):
    return reply.expect(207).find(".//%s/D:href" % name).text


def offers(john, path):
    reply = john.request("OPTIONS", path).expect(200)
    words = {word.strip() for word in reply.fields["DAV"].split(",")}
    assert "calendar-auto-schedule" in words, words
    return words


def collections(reply, kind):
    """Checks a home set: john's own, and jane's, which he may only read."""
    found = {path: props for path, props in reply.responses().items()
             if props.find("D:resourcetype/" + kind, NS) is not None}
    writable = {
        props.findtext("D:displayname", namespaces=NS): any(
            props.find("%s/D:privilege/D:%s" % (PRIVILEGES, name), NS)
            is not None
            for name in ("write", "write-content", "write-properties", "all"))
        for props in found.values()}
    if kind == "CR:addressbook":
        assert writable.pop("Users of example.org") is False
    assert writable == {"Default": True, "Default (jane)": False}, writable
    return {path: props for path, props in found.items()
            if not path.endswith("/~users/")}


def first_sync(john, path, kind):
    """Returns the data of all resources."""
    reports = ask(john, path, "D:resourcetype", "D:owner", PRINCIPAL,
                  "D:supported-report-set", "CS:getctag", "D:sync-token")
    assert reports.find(".//D:report/D:sync-collection") is not None
    assert reports.texts("CS:getctag")[path]
    etags, token = john.sync(path)
    assert john.sync(path, token) == ({}, token)
    data = "C:calendar-data" if kind == "C:calendar" else "CR:address-data"
    reply = john.report(path, kind + "-multiget", prop("D:getetag", data)
                        + "".join("<D:href>%s</D:href>" % one for one in etags))
    assert reply.texts("D:getetag") == etags
    return list(reply.texts(data).values())


def sync_all(john, found, kind):
    texts = [text for path in found for text in first_sync(john, path, kind)]
    assert texts == [(dav.event("a") if kind == "C:calendar"
                      else dav.card("a")).decode()], texts


@test
def thunderbird_finds_calendars():
    john = Client(NODE, JOHN, tls=True)
    for start in "/", "/.well-known/caldav":
        first = ask(john, start, "D:resourcetype", "D:owner", "D:displayname",
                    PRINCIPAL, PRIVILEGES, "A:calendar-color",
                    "C:calendar-home-set")
        home = href(ask(john, href(first, PRINCIPAL), "C:calendar-home-set"),
                    "C:calendar-home-set")
        found = collections(ask(john, home, "D:resourcetype", "D:displayname",
                                PRIVILEGES, "A:calendar-color", depth=1),
                            "C:calendar")
    assert "calendar-access" in offers(john, home)
    sync_all(john, found, "C:calendar")


@test
def thunderbird_finds_address_books():
    john = Client(NODE, JOHN, tls=True)
    principal = href(ask(john, "/.well-known/carddav", PRINCIPAL), PRINCIPAL)
    home = href(ask(john, principal, "CR:addressbook-home-set"),
                "CR:addressbook-home-set")
    reply = ask(john, home, "D:resourcetype", "D:displayname", PRIVILEGES,
                depth=1)
    # It skips a response whose first status is another.
    for response in reply.find("."):
        assert response.find(".//D:status", NS).text == "HTTP/1.1 200 OK"
    sync_all(john, collections(reply, "CR:addressbook"), "CR:addressbook")


@test
def davx5_finds_both():
    john = Client(NODE, JOHN, tls=True)
    for service, kind, word in SERVICES:
        home_set = kind + "-home-set"
        principal = href(ask(john, "/", "D:resourcetype", "D:displayname",
                             kind + "-description", home_set, PRINCIPAL),
                         PRINCIPAL)
        assert principal == href(
            ask(john, "/.well-known/" + service, PRINCIPAL), PRINCIPAL)
        assert word in offers(john, principal)
        name = "C:calendar-user-address-set"
        assert href(ask(john, principal, name), name) == "mailto:" + JOHN
        reply = ask(john, principal, "D:displayname", home_set,
                    "CS:calendar-proxy-read-for", "CS:calendar-proxy-write-for",
                    "D:group-membership")
        # It looks for home sets in each group too.
        ask(john, href(reply, "D:group-membership"), home_set).expect(207)
        found = collections(ask(
            john, href(reply, home_set), "D:resourcetype", PRIVILEGES,
            "D:displayname", "D:owner", "CR:addressbook-description",
            "CR:supported-address-data", "C:calendar-description",
            "A:calendar-color", "C:supported-calendar-component-set",
            "CS:source", depth=1), kind)
        owners = [props.find("D:owner/D:href", NS).text
                  for props in found.values()]
        assert {ask(john, owner, "D:displayname").texts("D:displayname")[owner]
                for owner in owners} == {JOHN, "jane"}
        sync_all(john, found, kind)


@test
def apple_finds_both_and_sets_colours():
    john = Client(NODE, JOHN, tls=True)
    brief = {"Brief": "t", "Prefer": "return=minimal"}
    for service, kind, word in SERVICES:
        principal = href(ask(john, "/.well-known/" + service, PRINCIPAL,
                             "D:principal-URL", "D:resourcetype", **brief),
                         PRINCIPAL)
        assert word in offers(john, principal)
        reply = ask(john, principal, kind + "-home-set",
                    "C:calendar-user-address-set", PRINCIPAL, "D:displayname",
                    "CS:dropbox-home-URL", "CS:email-address-set",
                    "CS:notification-URL", "D:principal-collection-set",
                    "D:principal-URL", "D:resource-id", "C:schedule-inbox-URL",
                    "C:schedule-outbox-URL", "D:supported-report-set", **brief)
        assert b"404" not in reply.body
        for box in "C:schedule-inbox", "C:schedule-outbox":
            assert ask(john, href(reply, box + "-URL"), "D:resourcetype").find(
                ".//" + box) is not None
        assert href(reply, "D:principal-URL") == principal
        john.report(href(reply, "D:principal-collection-set"),
                    "D:principal-search-property-set", "").expect(200)
        john.request("REPORT", principal, element("D:expand-property", (
            '<D:property name="calendar-proxy-write-for" namespace="%s">'
            '<D:property name="displayname"/></D:property>' % NS["CS"])),
            Depth="0").expect(207)
        home = href(reply, kind + "-home-set")
        found = collections(ask(
            john, home, "D:add-member", "A:calendar-color", "A:calendar-order",
            "C:calendar-timezone", "C:calendar-free-busy-set", PRIVILEGES,
            "D:displayname", "CS:getctag", "D:owner", "D:quota-available-bytes",
            "D:quota-used-bytes", "D:resourcetype", "CS:subscribed-strip-todos",
            "C:supported-calendar-component-sets", "D:supported-report-set",
            "D:sync-token", depth=1, **brief), kind)
        sync_all(john, found, kind)
        for path in home, *found:
            assert b" 200 " in john.proppatch(
                path, '<A:calendar-color symbolic-color="purple">#CC73E1FF'
                "</A:calendar-color><A:calendar-order>6</A:calendar-order>"
            ).expect(207).body
        colours = ask(john, home, "A:calendar-color", depth=1)
        assert {colours.texts("A:calendar-color")[path]
                for path in (home, *found)} == {"#CC73E1FF"}
    jane = Client(NODE, "jane")
    assert jane.propfind(jane.calendar, "A:calendar-color").responses() == {
        jane.calendar: 404}


def populate():
    for name in JOHN, "jane":
        NODE.user(name)
    NODE.ctl("acl-group", "add", "staff", JOHN)
    jane = Client(NODE, "jane")
    for path, data in ((jane.calendar, dav.event("a")),
                       (jane.addressbook, dav.card("a"))):
        jane.put(path + "a", data).expect(201)
        jane.share(path, **{"group:staff": "read"}).expect(200)


with dav_site.frontend() as NODE:
    populate()
    STATUS = dav.run_all(test)
raise SystemExit(STATUS)
