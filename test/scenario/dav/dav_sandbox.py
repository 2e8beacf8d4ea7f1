#!/usr/bin/env python3
"""A bug in the reading of calendar data costs one job, on every route to it."""

import contextlib
from pathlib import Path

import dav_client
import murder
import planted
import scrape
from dav_client import calendar, card, event
from dav_user import DOMAIN, User, busy, day, meeting, post
from login_client import await_events, events
from polling import until
from sieve_site import Relay

test = murder.Tests()
relay = Relay()
FAILED = "the server has failed to process the data"
JANUARY = 'start="20900101T000000Z" end="20900201T000000Z"'
TWICE = ["RRULE:FREQ=DAILY;COUNT=2"]
OUTSIDER = "out@example.net"
SETTINGS = DOMAIN + relay.setting + "dav.mail_invitations = true;"


@contextlib.contextmanager
def site(**options):
    with scrape.monitored(dav_client.listening(murder.Node(
            settings=SETTINGS, **options))) as node:
        for name in "ann", "bob":
            node.user(name)
        yield node, User(node, "ann"), User(node, "bob")


def plant(node, *users):
    """What has been stored so far becomes harmful."""
    scrape.await_sample(node, "murder_scheduling_queued", 0)
    for user in users:
        user.close()
    node.stop()
    node.env.update(planted.ENV)
    node.start(init=False)


def mail(node, uid, to, title="1"):
    text = meeting(uid, OUTSIDER, to, title=title, more=["SEQUENCE:1"])
    with node.lmtp() as lmtp:
        lmtp.deliver(OUTSIDER, [to + "@example.org"], (
            b"From: out@example.net\r\n"
            b"Content-Type: text/calendar; method=REQUEST\r\n\r\n"
            + text.replace(b"VERSION", b"METHOD:REQUEST\r\nVERSION")))


def expanded(user, path):
    """For each event with a SUMMARY, its data or else the status."""
    found = user.report(path, "C:calendar-query", (
        "<D:prop><C:calendar-data><C:expand %s/></C:calendar-data></D:prop>"
        '<C:filter><C:comp-filter name="VCALENDAR">'
        '<C:comp-filter name="VEVENT"><C:prop-filter name="SUMMARY"/>'
        "</C:comp-filter></C:comp-filter></C:filter>" % JANUARY)).responses()
    return {href[len(path):-4]: one if isinstance(one, int) else one[0].text
            for href, one in found.items()}


def free_busy(user):
    return user.report(user.calendar, "C:free-busy-query",
                       "<C:time-range %s/>" % JANUARY)


def harmful_mail_is_delivered_and_not_applied():
    with site(env=planted.ENV) as (node, ann, bob):
        for count, bug in enumerate(planted.BUGS, 1):
            mail(node, bug, "ann", "calendar-" + bug)
            planted.reported(node, "calendar", bug)
            await_events(node, count, event="imip_not_applied", reason=FAILED)
            mail(node, bug, "bob")
            assert bob.copy(bug) and not ann.copy(bug)
        with node.imap("ann") as imap:
            assert imap.select("INBOX") == ("OK", [b"3"])


def harmful_requests_are_refused():
    word = "calendar-crashes"
    with site(env=planted.ENV) as (node, ann, bob):
        for _ in range(planted.TIMES + 2):
            ann.put(ann.path("a"), event("a", word)).expect(500)
        assert len(events(node, event="job_failed")) == planted.TIMES
        ann.put(ann.addressbook + "a.vcf", card("a", word)).expect(500)
        post(ann, word).expect(500)
        ann.proppatch(ann.calendar, "<C:calendar-timezone>%s"
                      "</C:calendar-timezone>" % word).expect(500)
        ann.invite("b", "bob", OUTSIDER, title="invitation-crashes").expect(201)
        ann.sees("b", OUTSIDER, "STATUS=5.1")
        ann.sees("b", "bob", "STATUS=1.2")
        assert bob.copy("b") and not relay.to(OUTSIDER)


def a_stored_event_fails_alone():
    with site() as (node, ann, bob):
        for uid, title in ("a", "1"), ("b", "calendar-crashes"), ("c", "1"):
            ann.put(ann.path(uid), event(uid, title, day(4), TWICE)).expect(201)
        ann.share(ann.calendar, bob="read write").expect(200)
        plant(node, ann, bob)
        for user in [ann] * (planted.TIMES + 1) + [bob]:
            found = expanded(user, ann.calendar)
            assert found["b"] == 503, found
            assert day(5) in found["a"] and day(5) in found["c"]
        assert len(events(node, event="entry_failed",
                          entry="b.ics")) == planted.TIMES + 1
        free_busy(ann).expect(500)
        assert busy(bob, "ann", "bob") == ["5.1", "2.0"]
        ann.get(ann.calendar).expect(503)
        bob.get(ann.path("b")).expect(503)
        bob.put(ann.path("b"), event("b")).expect(500)
        for user in ann, bob:
            assert len(user.sync(ann.calendar)[0]) == 3
        assert ann.copy("b")
        ann.delete(ann.path("b")).expect(204)
        assert node.ctl("calendar", "deleted", "ann", "Default")["count"] == 1
        assert busy(bob, "ann") == ["2.0 04 05"]


def a_stored_meeting_holds_up_no_other():
    word = "calendar-crashes"
    with site() as (node, ann, bob):
        node.user("hall")
        node.ctl("calendar", "type", "hall", "room")
        for uid in "a", "b":
            ann.invite(uid, "bob", "hall", title=word).expect(201)
        ann.sees("a", "hall", "ACCEPTED")
        ann.sees("b", "hall", "DECLINED")
        mail(node, "m", "bob", word)
        plant(node, ann, bob)
        mail(node, "m", "bob")
        await_events(node, 1, event="imip_not_applied", reason=FAILED)
        ann.invite("a", "bob").expect(500)
        ann.delete(ann.path("a")).expect(204)
        await_events(node, 1, event="invitation_failed", uid="a", reason=FAILED)
        ann.invite("a", "bob").expect(201)
        ann.sees("a", "bob", "STATUS=5.1")
        ann.invite("c", "bob", "hall").expect(201)
        ann.sees("c", "hall", "DECLINED")
        ann.delete(ann.calendar).expect(204)
        until(lambda: "STATUS:CANCELLED" in bob.copy("c"))
        await_events(node, 1, event="invitation_failed", uid="b", reason=FAILED)
        scrape.await_sample(node, "murder_scheduling_queued", 0)


def an_undelete_reports_a_second_meeting_that_it_cannot_read():
    with site() as (node, ann, bob):
        file = Path(node.folder, "a.ics")
        file.write_bytes(meeting("a", "ann", title="calendar-crashes"))
        for name in "Default", "Work":
            node.ctl("import", "--user", "ann", "--calendar", name, str(file))
        work = ann.calendars + "Work/"
        [entry] = expanded(ann, work)
        ann.delete(work).expect(204)
        plant(node, ann, bob)
        status, done = node.try_ctl("mailbox", "undelete",
                                    "user.ann.#calendars/Work")
        assert status == 1 and "another calendar" in str(done), done
        ann.delete(work + entry + ".ics").expect(204)
        status, done = node.try_ctl("calendar", "undelete", "ann", "Work",
                                    "--all")
        assert (status, done["skipped"]) == (1, 1), done


@test
def time_zones_reach_the_worker_and_outlast_a_batch():
    with site() as (_, ann, _):
        for uid in "abc":
            ann.put(ann.path(uid), calendar(
                "BEGIN:VEVENT", "UID:" + uid, "DTSTAMP:20261201T000000Z",
                "DTSTART;TZID=Asia/Tokyo:20900104T190000",
                "SUMMARY:" + "x" * 600000, "END:VEVENT")).expect(201)
        found = expanded(ann, ann.calendar)
        assert all(day(4) in found[uid] for uid in "abc")
        whole = ann.get(ann.calendar).expect(200).body
        assert whole.count(b"BEGIN:VTIMEZONE") == 1
        assert whole.count(b"BEGIN:VEVENT") == 3


if murder.has_faults():
    test(harmful_mail_is_delivered_and_not_applied)
    test(harmful_requests_are_refused)
    test(a_stored_event_fails_alone)
    test(a_stored_meeting_holds_up_no_other)
    test(an_undelete_reports_a_second_meeting_that_it_cannot_read)
test.run()
