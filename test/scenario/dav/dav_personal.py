#!/usr/bin/env python3
"""Each user's own alarms, private events, and GET of a whole collection."""

import concurrent.futures
import contextlib
import itertools
import re
import sys

import backup_site
import dav_client
import murder
from dav_client import Client, calendar, card, event, prop
from polling import until

test = murder.Tests()
SETTINGS = 'mail_groups = 2; default_domain = "example.org";'
USERS = ("jane", "john", "rita")
ALL = '<C:filter><C:comp-filter name="VCALENDAR">%s</C:comp-filter></C:filter>'
numbers = itertools.count()


@contextlib.contextmanager
def started(users=USERS, **options):
    with dav_client.listening(murder.Node(settings=SETTINGS, **options)) as new:
        for user in users:
            new.user(user)
        yield new
        new.verify()


def office(at=None):
    """A new calendar of jane, which john may write and rita may read."""
    jane, john, rita = (Client(at or node, user) for user in USERS)
    home = jane.calendars + "c%d/" % next(numbers)
    jane.request("MKCALENDAR", home).expect(201)
    jane.share(home, john="read write", rita="read").expect(200)
    return home, jane, john, rita


def alarm(minutes, *more):
    return ("BEGIN:VALARM", "ACTION:DISPLAY", "TRIGGER:-PT%dM" % minutes, *more,
            "END:VALARM")


def alarms(path, *clients):
    return [[int(minutes) for minutes in re.findall(
        rb"TRIGGER:-PT(\d+)M", client.get(path).expect(200).body)]
        for client in clients]


def adding(body, *lines):
    return body.replace(b"END:VEVENT", "\r\n".join(
        (*lines, "END:VEVENT")).encode(), 1)


def set_alarms(path, uid, *clients):
    for minutes, client in enumerate(clients, 1):
        assert client.put(path, event(uid, more=alarm(minutes))).status < 300


def matches(client, home, inner):
    return list(client.report(
        home, "C:calendar-query", prop("D:getetag") + ALL % (
            '<C:comp-filter name="VEVENT">%s</C:comp-filter>' % inner)
    ).responses())


def is_busy(client, home):
    return b"FREEBUSY;" in client.report(home, "C:free-busy-query", (
        '<C:time-range start="20270101T000000Z" end="20270201T000000Z"/>')
    ).expect(200).body


@test
def alarms_and_their_dismissal_are_personal():
    home, jane, john, rita = office()
    path = home + "a"
    hers = event("a", more=("X-MOZ-LASTACK:20270101T000000Z", *alarm(15)))
    etag = jane.put(path, hers).expect(201).etag
    assert john.get(path).body == event("a")
    assert matches(john, home, '<C:comp-filter name="VALARM"/>') == []
    tokens = {client: client.sync(home)[1] for client in (jane, john, rita)}

    own = event("a", more=(
        "TRANSP:TRANSPARENT", "X-MOZ-SNOOZE-TIME-17990:20270104T095500Z",
        *alarm(45, "ACKNOWLEDGED:20270104T091500Z")))
    for client in (rita, john):
        assert client.sync(home, tokens[client])[0] == {}
        before = client.get(path).etag
        client.put(path, own, If_Match=etag).expect(412)
        after = client.put(path, own, If_Match=before).expect(204).etag
        client.put(path, event("a"), If_Match=before).expect(412)
        assert (client.get(path).body, client.get(path).etag) == (own, after)
        assert client.sync(home, tokens[client])[0] == {path: after}
        assert client.sync(home)[0] == {path: after}
    assert matches(john, home, '<C:comp-filter name="VALARM"/>') == [path]
    assert (jane.get(path).body, jane.get(path).etag) == (hers, etag)
    assert jane.sync(home, tokens[jane])[0] == {}
    assert list(jane.propfind(home, "D:getetag", depth=1).responses()) == [
        home, path]
    assert is_busy(jane, home)

    # A reader changes nothing else, however the client rewrites the event.
    rita.put(path, event("a", "Mine", more=alarm(1))).expect(403)
    rita.put(home + "b", event("b")).expect(403)
    assert not rita.put(path, event("a", more=(
        "SEQUENCE:1", "X-MOZ-GENERATION:2", *alarm(5)))).expect(204).etag
    assert jane.get(path).body == hers
    rita.put(path, event("a", more=alarm(5) * 100)).expect(
        403, "C:max-resource-size")

    john.put(path, event("a", "Moved", more=alarm(30))).expect(204)
    assert jane.get(path).body == hers.replace(b"Meeting", b"Moved")
    jane.put(path, event("a", "Again", more=alarm(20))).expect(204)
    assert alarms(path, jane, john, rita) == [[20], [30], [5]]
    changed, token = rita.sync(home, tokens[rita])
    assert changed == {path: rita.get(path).etag}
    rita.put(path, event("a", "Again")).expect(204)
    assert list(rita.sync(home, token)[0]) == [path]
    assert alarms(path, rita) == [[]]

    john.delete(path, If_Match=jane.get(path).etag).expect(412)
    john.delete(path, If_Match=john.get(path).etag).expect(204)
    assert rita.sync(home, tokens[rita])[0] == {path: None}
    jane.put(path, event("a")).expect(201)
    assert alarms(path, john) == [[]]
    john.put(home + "b", event("b", more=alarm(7))).expect(201)
    assert alarms(home + "b", jane, john) == [[], [7]]


@test
def a_calendars_default_alarms_are_personal():
    home, jane, john, rita = office()
    name = "C:default-alarm-vevent-datetime"
    for minutes, client in enumerate((jane, john), 1):
        client.proppatch(home, "<%s>%s</%s><A:calendar-color>#%d"
                         "</A:calendar-color>" % (
                             name, "\n".join(alarm(minutes)), name, minutes))
    for client, wanted in (jane, [b"1"]), (john, [b"2"]), (rita, []):
        for reply in (client.propfind(home, name),
                      client.request("PROPFIND", home, Depth="0")):
            assert re.findall(rb"-PT(\d+)M", reply.expect(207).body) == wanted
    assert b"#1" in rita.propfind(home, "A:calendar-color").body


def series(master, override=None, instance=":20270111T100000Z"):
    lines = ("BEGIN:VEVENT", "UID:s", "DURATION:PT1H")
    return calendar(
        *lines, "DTSTART:20270104T100000Z", "RRULE:FREQ=WEEKLY", *master,
        "END:VEVENT", *(() if override is None else (
            *lines, "RECURRENCE-ID" + instance, "DTSTART:20270112T100000Z",
            *override, "END:VEVENT")))


@test
def a_moved_instance_inherits_everybodys_alarms():
    home, jane, john, rita = office()
    path = home + "s"
    jane.put(path, series(alarm(1))).expect(201)
    rita.put(path, series(alarm(3))).expect(204)
    john.put(path, series(alarm(2), alarm(22))).expect(204)
    assert alarms(path, jane, john, rita) == [[1, 1], [2, 22], [3, 3]]
    jane.put(path, series(alarm(1), (), ";TZID=Europe/Berlin:20270111T110000"))
    assert alarms(path, jane, john, rita) == [[1], [2, 22], [3, 3]]


@test
def of_concurrent_writers_with_one_etag_one_wins():
    home, jane, john, _ = office()
    path = home + "a"
    jane.put(path, event("a", more=alarm(99))).expect(201)

    def race(bodies, **fields):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return sorted(pool.map(lambda body: Client(node, "john").put(
                path, body, **fields).status, bodies))

    for bodies in ([event("a", more=alarm(n)) for n in range(4)],
                   [event("a", str(n)) for n in range(4)]):
        assert race(bodies, If_Match=john.get(path).etag) == [204] + [412] * 3
    assert race(event("a", "x%d" % n) for n in range(4)) == [204] * 4
    assert alarms(path, jane) == [[99]]


@test
def copies_take_only_the_alarms_that_belong_there():
    home, jane, john, rita = office()
    other = office()[0]
    for client in (john, rita):  # creates their own calendars
        client.get(client.calendar).expect(200)
    set_alarms(home + "a", "copied", jane, john, rita)
    john.request("MOVE", home + "a", Destination=home + "b").expect(201)
    john.request("MOVE", home + "b", Destination=other + "a").expect(201)
    assert alarms(other + "a", jane, john, rita) == [[1], [2], [3]]
    rita.request("COPY", other + "a",
                 Destination=rita.calendar + "a").expect(201)
    john.request("MOVE", other + "a",
                 Destination=john.calendar + "a").expect(201)
    assert alarms(rita.calendar + "a", rita) == [[3]]
    assert jane.sync(other)[0] == {}
    john.request("COPY", john.calendar + "a",
                 Destination=home + "a").expect(201)
    assert alarms(home + "a", jane, john, rita) == [[], [2], []]
    john.put(john.calendar + "a", event("copied", "New")).expect(204)
    for overwrite, status in (("F", 412), ("T", 204)):
        john.request("MOVE", john.calendar + "a", Destination=home + "a",
                     Overwrite=overwrite).expect(status)
    assert jane.get(home + "a").body == event("copied", "New")
    john.get(john.calendar + "a").expect(404)


def private(text, kind="PRIVATE"):
    return event("p", text, more=(
        "CLASS:" + kind, "LOCATION:" + text, "X-NOTE:" + text,
        "STATUS;X-WHY=%s:CONFIRMED" % text, "BEGIN:VLOCATION", "NAME:" + text,
        "END:VLOCATION", *alarm(5, "DESCRIPTION:" + text))).replace(
            b"VERSION", b"X-TITLE:%s\r\nVERSION" % text.encode())


def everything(client, home):
    """What each way of reading returns, apart from sync tokens."""
    wanted = prop("D:getetag", "D:getcontentlength", "C:calendar-data")
    expanded = ('<D:prop><C:calendar-data><C:expand start="20270101T000000Z" '
                'end="20270201T000000Z"/></C:calendar-data></D:prop>')
    href = "<D:href>%sp</D:href>" % home
    return [re.sub(rb"data:,[-\d]+", b"", reply.body) for reply in (
        client.get(home + "p").expect(200), client.get(home).expect(200),
        client.propfind(home, "D:getetag", "D:getcontentlength", depth=1),
        client.report(home, "C:calendar-query", wanted + ALL % ""),
        client.report(home, "C:calendar-query", expanded + ALL % ""),
        client.report(client.calendars, "C:calendar-multiget", wanted + href),
        client.report(home, "D:sync-collection", "<D:sync-token/>" + wanted))]


@test
def private_events_show_only_their_time():
    home, jane, john, _ = office()
    path = home + "p"
    for kind in ("PRIVATE", "confidential", "X-UNKNOWN"):
        jane.put(path, private("something longer", kind))
        before = everything(john, home)
        etag = jane.put(path, private("secret", kind)).etag
        assert everything(john, home) == before
        assert sum(b"DTSTART:20270104T100000Z" in body for body in before) == 6
    assert sum(b"secret" in body for body in everything(jane, home)) == 6
    john.get(path, If_None_Match=etag).expect(200)
    for inner in ('<C:prop-filter name="LOCATION"/>',
                  '<C:prop-filter name="SUMMARY"><C:text-match>secr'
                  "</C:text-match></C:prop-filter>"):
        assert [matches(c, home, inner) for c in (jane, john)] == [[path], []]
    assert is_busy(john, home)

    jane.put(home + "s", series(["SUMMARY:open"], ["SUMMARY:secret",
                                                   "CLASS:PRIVATE"]))
    assert re.findall(rb"SUMMARY:(\w+)", john.get(home + "s").body) == [
        b"open", b"Private"]
    jane.put(home + "s", series(["CLASS:PRIVATE"], ["SUMMARY:secret"]))
    assert b"secret" not in john.get(home + "s").body


@test
def private_events_are_not_overwritten():
    home, jane, john, _ = office()
    path, his = home + "p", john.calendar + "p"
    jane.put(path, private("secret")).expect(201)
    redacted = john.get(path).body
    john.put(path, redacted).expect(204)
    john.put(path, adding(redacted, *alarm(9))).expect(204)
    assert alarms(path, john) == [[9]]
    for body in (redacted.replace(b"PRIVATE", b"PUBLIC"), private("secret"),
                 redacted.replace(b"T10", b"T11"), event("p")):
        john.put(path, body).expect(403, "D:need-privileges")
    john.delete(path).expect(403)
    john.put(his, event("p")).expect(201)
    for method in ("COPY", "MOVE"):
        john.request(method, path, Destination=his).expect(403)
        john.request(method, his, Destination=path).expect(403)
    assert john.get(his).body == event("p")
    jane.put(path, redacted).expect(403)
    assert jane.get(path).body == private("secret")
    jane.put(path, private("open", "PUBLIC")).expect(204)
    john.put(path, redacted).expect(403)
    assert b"LOCATION:open" in john.get(path).body


def people(organiser, attendee, answer="NEEDS-ACTION"):
    return ("ORGANIZER:mailto:%s@example.org" % organiser,
            "ATTENDEE;PARTSTAT=%s:mailto:%s@example.org" % (answer, attendee))


@test
def scheduling_neither_shows_nor_changes_a_private_event():
    home, jane, john, rita = office()
    other = office()[0]
    path, hers = home + "m", rita.calendar + "m.ics"
    jane.put(path, event("m", "secret", more=(
        "CLASS:PRIVATE", *people("jane", "rita"), *alarm(1)))).expect(201)
    until(lambda: b"STATUS=1.2" in jane.get(path).body.replace(b"\r\n ", b""),
          "the delivery")
    before = jane.get(path).body, rita.get(hers).body
    seen = john.get(path)
    tag, own = seen.fields["Schedule-Tag"], adding(seen.body, *alarm(2))
    assert b"mailto" not in seen.body
    john.put(path, own, If_Schedule_Tag_Match='"1"').expect(412)
    assert john.put(path, own, If_Schedule_Tag_Match=tag).expect(
        204).fields["Schedule-Tag"] == tag

    # john knows the UID: he answers uninvited, invites, and acts for jane.
    for lines in (people("jane", "john", "ACCEPTED"), people("john", "jane")):
        john.put(john.calendar + "m", event("m", more=lines)).expect(201)
        assert b"secret" not in john.get(john.calendar).body
        john.delete(john.calendar + "m").expect(204)
    john.put(other + "m", event("m", more=people("jane", "rita"))).expect(403)
    assert (jane.get(path).body, rita.get(hers).body) == before


@test
def a_collection_is_one_file():
    home, jane, john, rita = office()
    for number in range(5):
        jane.put(home + str(number), event(str(number), "x" * 300000).replace(
            b"DTSTART:20270104T100000Z",
            b"DTSTART;TZID=Europe/Berlin:20270104T100000")).expect(201)
    reply = rita.get(home).expect(200)
    assert reply.fields["Transfer-Encoding"] == "chunked"
    assert reply.fields["Content-Type"].startswith("text/calendar")
    assert re.findall(rb"BEGIN:(V\w+)", reply.body) == [
        b"VCALENDAR", b"VTIMEZONE", *[b"VEVENT"] * 5]
    assert reply.body.endswith(b"END:VEVENT\r\nEND:VCALENDAR\r\n")
    assert rita.request("HEAD", home).expect(200).etag == reply.etag
    rita.get(home, If_None_Match=reply.etag).expect(304)
    for number in range(5):
        jane.delete(home + str(number)).expect(204)
    assert b"VEVENT" not in rita.get(
        home, If_None_Match=reply.etag).expect(200).body
    jane.share(home, rita="C:read-free-busy").expect(200)
    rita.get(home).expect(403)
    john.get(home).expect(404)

    jane.put(jane.addressbook + "a", card("a").rstrip()).expect(201)
    jane.put(jane.addressbook + "b", card("b")).expect(201)
    assert jane.get(jane.addressbook).body == card("a") + card("b")


@test
def alarms_survive_what_administrators_do():
    home, jane, john, rita = office()
    path, wanted = home + "a", [[1], [2], [3]]
    token = rita.sync(home)[1]
    set_alarms(path, "a", jane, john, rita)
    etag = rita.get(path).etag
    for group in ("2", "1"):
        node.ctl("user", "move", "jane", group)
        assert rita.sync(home, token)[0] == {path: etag}
    node.ctl("user", "rename", "rita", "rose")
    node.ctl("user", "passwd", "rose", stdin=murder.PASSWORD % "rita")
    assert Client(node, "rose", murder.PASSWORD % "rita").get(path).etag == etag
    node.ctl("user", "rename", "rose", "rita")
    rita = Client(node, "rita")
    name = home.split("/")[-2]
    jane.delete(path).expect(204)
    assert node.ctl("calendar", "undelete", "jane", name, "--all")["count"] == 1
    assert alarms(path, jane, john, rita) == wanted
    jane.delete(home).expect(204)
    node.ctl("mailbox", "undelete", "user.jane.#calendars/" + name)
    assert alarms(path, jane, john, rita) == wanted

    with backup_site.directory() as backup:
        backup_site.run(node, "backup", backup)
        jane.delete(path).expect(204)
        backup_site.run(node, "restore", backup, "--user", "jane",
                        "--with-credentials")
        assert alarms(path, jane, john, rita) == wanted
        # A whole cluster, and one in which the users have each other's ids.
        for users, only in (((), ()), (USERS[::-1], (
                "--user", "jane", "--with-credentials"))):
            with started(users) as new:
                backup_site.run(new, "restore", backup, *only)
                assert alarms(path, *(Client(new, u) for u in USERS)) == wanted
                assert backup_site.run(new, "restore", backup, "--user",
                                       "jane")["messages"] == 0


with started() as node:
    status = dav_client.run_all(test)
sys.exit(status)
