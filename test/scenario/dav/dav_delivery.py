#!/usr/bin/env python3
"""Invitations reach each attendee once and in order: across groups, crashes,
moves and renames. Rooms, limits, and who may change whose event."""

import concurrent.futures
import contextlib
import functools
import http.client
import re
import sys
import time

import backup_site
import dav_client
import layouts
import murder
import scrape
from dav_client import event
from dav_user import DOMAIN, User, meeting
from polling import until
from sieve_site import Relay

test = murder.Tests()
CRASHED = 86
DAY_S = 86400
stack = contextlib.ExitStack()
relay = Relay()


def new_node(settings="", **options):
    return scrape.monitored(dav_client.listening(murder.Node(
        settings="mail_groups = 2;" + DOMAIN + settings, **options)))


@functools.cache
def shared():
    node = stack.enter_context(new_node(
        relay.setting
        + "dav.max_attendees = 40; dav.invitations_per_day = 60;"))
    stack.callback(node.verify)
    return node


def users(*names, node=None):
    node = node or shared()
    for name in names:
        node.user(name)
    return [User(node, name) for name in names]


@test
def invite_reply_update_and_cancel():
    ann, bob, cat = users("ann", "bob", "cat")
    guests = "bob", "cat", "out@example.net"
    reply = ann.invite("a", *guests).expect(201)
    tag = reply.fields["Schedule-Tag"]
    assert tag and not reply.etag
    for name, status in zip(guests, ("1.2", "1.2", "1.1"), strict=True):
        ann.sees("a", name, "SCHEDULE-STATUS=" + status)
    bob.accept("a")
    for user in (ann, cat):
        user.sees("a", "bob", "ACCEPTED")
    assert ann.get(ann.path("a")).fields["Schedule-Tag"] == tag
    for status in (204, 412):
        ann.put(ann.path("a"), meeting("a", "ann", *guests, title="2"),
                If_Schedule_Tag_Match=tag).expect(status)
    ann.sees("a", "bob", "ACCEPTED")
    ann.delete(ann.path("a"), If_Schedule_Tag_Match=tag).expect(412)
    ann.delete(ann.path("a")).expect(204)
    for user in (bob, cat):
        until(lambda user=user: "STATUS:CANCELLED" in user.copy("a"))
        assert user.notices("a") == ["1", "2", "CANCEL"]
    assert ann.notices("a") == ["REPLY"]
    until(lambda: len(relay.to("out@example.net")) == 3)
    scrape.await_sample(shared(), "murder_scheduling_queued", 0)
    assert bob.propfind(ann.calendars + "~inbox/", "D:getetag",
                        depth=1).status in (403, 404)


@test
def only_its_organiser_changes_an_event():
    dan, eve, fay = users("dan", "eve", "fay")
    dan.invite("b", "fay").expect(201)
    dan.sees("b", "fay", "STATUS=1.2")
    fay.put(fay.path("own"), event("own")).expect(201)
    for uid in ("b", "own"):
        before = fay.copy(uid)
        eve.invite(uid, "fay", title="stolen").expect(201)
        eve.sees(uid, "fay", "STATUS=3.8")
        eve.delete(eve.path(uid)).expect(204)
        eve.put(eve.path(uid), meeting(uid, "dan", "fay", "eve")).expect(201)
        eve.accept(uid)
        eve.sees(uid, "dan", "STATUS=1.2")
        assert fay.copy(uid) == before
    assert "eve@" not in dan.copy("b") and fay.notices("b") == ["1"]

    other = dan.calendars + "Other/"
    dan.request("MKCALENDAR", other).expect(201)
    dan.put(other + "b", meeting("b", "dan", "fay")).expect(
        403, "C:unique-scheduling-object-resource")
    dan.request("COPY", dan.path("b"), Destination=other + "b").expect(
        403, "C:unique-scheduling-object-resource")
    until(lambda: fay.copy("b"))
    fay.share(fay.calendar, dan="read write").expect(200)
    dan.request("MOVE", fay.path("b"), Destination=other + "b").expect(403)
    dan.request("COPY", fay.path("b"), Destination=other + "b").expect(201)
    dan.share(other, eve="read write").expect(200)
    eve.put(other + "b", meeting("b", "dan", "fay", title="stolen")).expect(204)
    assert b"STATUS=3.8" in dan.get(other + "b").body
    dan.delete(other + "b").expect(204)
    dan.request("MOVE", dan.path("b"), Destination=other + "b").expect(201)
    fay.accept("b")
    until(lambda: b"ACCEPTED" in dan.get(other + "b").body)
    assert fay.notices("b") == ["1"]
    dan.put(other + "past", meeting("past", "dan", "fay",
                                    start="20200101T100000Z")).expect(201)
    dan.delete(other).expect(204)
    until(lambda: fay.notices("b") == ["1", "CANCEL"])
    scrape.await_sample(shared(), "murder_scheduling_queued", 0)
    assert "CANCEL" not in fay.notices("past")


@test
def quotas_aliases_domains_imports_and_limits():
    node = shared()
    node.ctl("domain", "add", "apart.example")
    gus, hal, ida, far = users("gus", "hal", "ida", "far@apart.example")
    node.ctl("alias", "add", "boss", "ida")
    node.ctl("user", "set", "hal", "--quota", "0.1K")
    gus.invite("c", "hal", "boss", far.name).expect(201)
    gus.sees("c", "hal", "STATUS=5.1")
    gus.sees("c", "boss", "STATUS=1.2")
    until(lambda: relay.to(far.name))
    assert not hal.copy("c") and not far.copy("c")
    node.ctl("user", "set", "ida", "--quota", "0.1K")
    gus.delete(gus.path("c")).expect(204)
    until(lambda: "STATUS:CANCELLED" in ida.copy("c"))

    with backup_site.directory() as path:
        path.mkdir(exist_ok=True)
        (path / "a.ics").write_bytes(meeting("i", "gus", "never@example.net"))
        node.ctl("import", "--user", "gus", "--calendar", "Default",
                 str(path / "a.ics"))
    crowd = ["p%d@example.net" % n for n in range(41)]
    gus.invite("d", *crowd).expect(403, "C:max-attendees-per-instance")
    # The count starts again at midnight UTC, so both need the same day.
    until(lambda: time.time() % DAY_S < DAY_S - 30, "the next day")
    gus.invite("d", *crowd[1:]).expect(201)
    assert b"dav.invitations_per_day" in gus.invite("e", *crowd[1:]).body
    assert not gus.copy("e")
    gus.delete(gus.path("d")).expect(204)
    until(lambda: all(len(relay.to(name)) == 2 for name in crowd[1:]))
    assert not relay.to("never@example.net")


@test
def a_user_who_may_not_use_dav_is_invited_by_mail():
    node = shared()
    val, wes, zoe, _ = users("val", "wes", "zoe", "attic")
    node.ctl("calendar", "type", "attic", "resource")
    wes.share(wes.calendar, val="read write").expect(200)
    for name in "wes", "attic":
        node.ctl("user", "set", name, "--protocols=-dav")
    val.invite("v", "wes", "attic").expect(201)
    until(lambda: "STATUS=1.0" not in val.copy("v"))
    assert re.search("STATUS=1.1.*mailto:wes@", val.copy("v")), val.copy("v")
    until(lambda: relay.to("wes@example.org"))
    val.sees("v", "attic", "ACCEPTED")
    reply = meeting("v", "val", "wes").replace(b"NEEDS-ACTION", b"TENTATIVE")
    with node.lmtp() as lmtp:
        lmtp.deliver("wes@example.org", ["val@example.org"], (
            b"From: wes@example.org\r\n"
            b"Content-Type: text/calendar; method=REPLY\r\n\r\n"
            + reply.replace(b"VERSION", b"METHOD:REPLY\r\nVERSION")))
    val.sees("v", "wes", "TENTATIVE")
    val.put(wes.path("w"), meeting("w", "wes", "zoe")).expect(201)
    until(lambda: zoe.copy("w"))


@test
def an_invitation_that_the_relay_refuses_bounces():
    max_, = users("max")
    relay.replies["RCPT", "typo@example.net"] = "550 5.1.1 no such user"
    max_.invite("g", "typo@example.net").expect(201)
    bounce, = until(lambda: relay.to("max@example.org"))
    assert bounce["Subject"] == "Undelivered: Invitation: 1"
    text = bounce.get_payload(0).get_payload(decode=True)
    assert b"<typo@example.net> was not delivered" in text, text
    assert b"no such user" in text, text


@test
def a_meeting_above_the_daily_limit_can_be_deleted():
    ned, oli = users("ned", "oli")
    crowd = ["q%d@example.net" % n for n in range(121)]
    for user, target in (ned, "Big/"), (oli, "Big/h.ics"):
        # COPY from another user invites no attendee, like an import.
        other = oli if user is ned else ned
        big = user.calendars + "Big/"
        user.request("MKCALENDAR", big).expect(201)
        other.put(other.path("h"), meeting("h", user.name, *crowd)).expect(201)
        other.share(other.calendar, **{user.name: "read"}).expect(200)
        user.request("COPY", other.path("h"),
                     Destination=big + "h.ics").expect(201)
        other.delete(other.path("h")).expect(204)
        user.delete(user.calendars + target).expect(204)
        until(lambda user=user: any(
            user.name in one["From"] for one in relay.to(crowd[-1])))
    scrape.await_sample(shared(), "murder_scheduling_queued", 0)


@test
def an_inbox_drops_its_oldest_messages():
    joe, kim = users("joe", "kim")
    for title in "123":
        joe.invite("f", "kim", title=title, more=["COMMENT:" + "x" * 1500000])
        joe.sees("f", "kim", "STATUS=1.2")
    assert kim.notices("f") == ["2", "3"]


@test
def a_room_is_booked_once():
    users("lea", "hall")
    shared().ctl("calendar", "type", "hall", "room")
    assert shared().ctl("calendar", "type", "hall")["type"] == "room"

    def book(uid, start="20900104T100000Z", *more):
        lea = User(shared(), "lea")
        assert lea.invite(uid, "hall", start=start, more=more).status < 300
        return until(lambda: re.search("ACCEPTED|DECLINED",
                                       lea.copy(uid)))[0] == "ACCEPTED"

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        won = list(pool.map(book, "012345"))
    assert sum(won) == 1, won
    assert all(User(shared(), "hall").copy(uid) for uid in "012345")
    assert book("next", "20900104T110000Z", "TRANSP:TRANSPARENT")
    assert not book("twice", "20900104T103000Z", "RRULE:FREQ=HOURLY;COUNT=2")
    assert book("daily", "20891201T113000Z", "RRULE:FREQ=DAILY;COUNT=35")
    declined = [part for part in User(shared(), "lea").copy("daily").split(
        "BEGIN:VEVENT") if "DECLINED" in part]
    assert len(declined) == 1 and "ID:20900104T113000Z" in declined[0]
    assert not book("taken", "20900103T113000Z")
    assert book("weekly", "20900105T113000Z", "RRULE:FREQ=WEEKLY")
    assert not book("later", "20900119T120000Z")
    assert book(str(won.index(True)), "20900104T080000Z")
    assert book("freed")


@test
def a_restore_invites_nobody_and_keeps_rooms():
    with new_node() as node, backup_site.directory() as path:
        ann, _, _ = users("ann", "bob", "hall", node=node)
        node.ctl("calendar", "type", "hall", "room")
        ann.invite("a", "bob", "hall").expect(201)
        ann.sees("a", "bob", "STATUS=1.2")
        ann.sees("a", "hall", "ACCEPTED")
        backup_site.run(node, "backup", path)
        with new_node() as other:
            backup_site.run(other, "restore", path)
            ann, bob = User(other, "ann"), User(other, "bob")
            ann.invite("b", "hall").expect(201)
            ann.sees("b", "hall", "DECLINED")
            bob.accept("a")
            ann.sees("a", "bob", "ACCEPTED")
            assert bob.notices("a") == ["1"]
            other.verify()


@test
def an_early_cancellation_survives_a_move_and_a_restore():
    def mail(node, method, sequence):
        text = meeting("a", "out@example.net", "ann",
                       more=["SEQUENCE:%d" % sequence])
        with node.lmtp() as lmtp:
            lmtp.deliver("out@example.net", ["ann"], (
                b"From: out@example.net\r\n"
                b"Content-Type: text/calendar; method=%s\r\n\r\n" % method
                + text.replace(b"VERSION", b"METHOD:%s\r\nVERSION" % method)))

    settings = "dav.mail_invitations = true;"
    with new_node(settings) as node, backup_site.directory() as path:
        users("ann", node=node)
        mail(node, b"CANCEL", 1)
        group = node.ctl("user", "show", "ann")["group"]
        node.ctl("user", "move", "ann", str(3 - group))
        backup_site.run(node, "backup", path)
        node.verify()
        with new_node(settings) as other:
            backup_site.run(other, "restore", path)
            ann = User(other, "ann")
            assert not ann.notices("a")
            mail(other, b"REQUEST", 0)
            assert not ann.copy("a") or "CANCELLED" in ann.copy("a")
            mail(other, b"REQUEST", 2)
            assert ann.copy("a") and "CANCELLED" not in ann.copy("a")
            other.verify()


@test
def a_restored_meeting_books_its_room_again():
    with new_node() as node, backup_site.directory() as path:
        ann, hall = users("ann", "hall", node=node)
        node.ctl("calendar", "type", "hall", "room")
        ann.put(ann.path("plain"), event("plain")).expect(201)
        ann.invite("a", "hall").expect(201)
        ann.sees("a", "hall", "ACCEPTED")
        backup_site.run(node, "backup", path)
        for uid in "plain", "a":
            ann.delete(ann.path(uid)).expect(204)
            done = node.run_ctl("restore", str(path), "--user", "ann")
            assert done.returncode == 0 and ann.copy(uid), done
        ann.sees("a", "hall", "ACCEPTED")
        assert hall.notices("a")[1] == "CANCEL" != hall.notices("a")[2]
        assert "CANCELLED" not in hall.copy("a")


def a_crash_loses_and_repeats_nothing():
    with new_node() as node:
        ann, bob = users("ann", "bob", node=node)
        for title, point in enumerate(("queued", "delivered")):
            node.stop()
            node.start({"MURDER_CRASH_AT": "schedule_%s:1" % point})
            ann.close()
            with contextlib.suppress(OSError, http.client.HTTPException):
                ann.invite("a", "bob", title=str(title))
            assert node.process.wait(60) == CRASHED
            node.start()
            ann.close()
            ann.sees("a", "bob", "STATUS=1.2")
        assert bob.notices("a") == ["0", "1"]
        node.sweep()
        node.verify()


def a_calendar_that_was_not_deleted_cancels_nothing():
    with new_node() as node:
        node.stop()
        node.start({"MURDER_CRASH_AT": "schedule_committed:2"})
        ann, bob = users("ann", "bob", node=node)
        other = ann.calendars + "Other/"
        ann.request("MKCALENDAR", other).expect(201)
        ann.put(other + "a", meeting("a", "ann", "bob")).expect(201)
        with contextlib.suppress(OSError, http.client.HTTPException):
            ann.delete(other)
        assert node.process.wait(60) == CRASHED
        node.start()
        scrape.await_sample(node, "murder_scheduling_queued", 1)
        node.stop()
        node.start({"MURDER_TUNE": "duty_abandoned_ms=0"})
        group = node.ctl("user", "show", "ann")["group"]
        node.ctl("user", "move", "ann", str(3 - group))  # waits for the duty
        User(node, "ann").get(other + "a").expect(200)
        assert bob.notices("a") == ["1"]
        node.verify()


def mail_waits_in_order_for_room_in_the_queue():
    late = Relay(running=False)
    with new_node(late.setting, env={"MURDER_TUNE": "duty_mail_max=1"}) as node:
        ann, bob = users("ann", "bob", node=node)
        for title in "123":
            ann.invite("a", "bob", "out@example.net", title=title)
        until(lambda: bob.notices("a") == list("123"))
        scrape.await_sample(node, "murder_scheduling_queued", 2)
        late.start()
        until(lambda: len(late.received) == 3)
        assert [one["Subject"][-1]
                for one in late.to("out@example.net")] == list("123")
        scrape.await_sample(node, "murder_scheduling_queued", 0)
        node.verify()


@test
def a_reload_turns_it_on_and_off():
    node = new_node("dav.scheduling = false;")

    def is_on(uid):
        return "Schedule-Tag" in User(node, "ann").invite(uid, "bob").fields

    with node:
        users("ann", "bob", node=node)
        assert not is_on("a")
        dav_client.configure(node, "scheduling = false", "scheduling = true")
        node.ctl("reload")
        assert is_on("b")
        dav_client.configure(node, "scheduling = true", "scheduling = false")
        node.ctl("reload")
        assert not is_on("c") and not User(node, "bob").copy("a")


class Site(layouts.Site):
    def new_node(self):
        return dav_client.listening(super().new_node())


def a_group_that_is_down_holds_up_no_other():
    with Site(layouts.DISCRETE, "mail_groups = 1;" + DOMAIN,
              env={"MURDER_TUNE": "duty_stuck_ms=1000"}) as site:
        near, far = site.groups_apart()
        for name, group in (("ann", near), ("bob", near), ("cat", far)):
            site.user_in(name, group)
        node = site.frontends[0]
        ann, bob = User(node, "ann"), User(node, "bob")
        [victim] = site.replicas(far, "voter")
        victim.kill()
        for title in "123":
            assert ann.invite("a", "bob", "cat", title=title).status < 300
        until(lambda: bob.notices("a") == list("123"), "bob's notices", 120)
        until(lambda: "invitations or replies for 1 event"
              in node.run_ctl("status").stdout, "the backlog in status", 120)
        node.ctl("user", "rename", "cat", "kate")
        node.ctl("user", "rename", "ann", "anne", "--keep-address")
        victim.start(init=False)
        node.ctl("user", "move", "anne", str(far))
        node.ctl("user", "move", "kate", str(near))
        kate = User(node, "kate", murder.PASSWORD % "cat")
        assert kate.notices("a") == list("123")
        bob.accept("a")
        User(node, "anne", murder.PASSWORD % "ann").sees("a", "bob", "ACCEPTED")
        for one in site.nodes:
            one.verify()


def a_message_that_cannot_be_delivered_expires():
    with Site(layouts.DISCRETE, "mail_groups = 1;" + DOMAIN,
              env={"MURDER_TUNE": "duty_lifetime_ms=1000"}) as site:
        near, far = site.groups_apart()
        site.user_in("ann", near)
        site.user_in("cat", far)
        [victim] = site.replicas(far, "voter")
        victim.kill()
        ann = User(site.frontends[0], "ann")
        ann.invite("a", "cat").expect(201)
        ann.sees("a", "cat", "STATUS=5.1")
        victim.start(init=False)


if murder.has_faults():
    test(a_calendar_that_was_not_deleted_cancels_nothing)
    test(mail_waits_in_order_for_room_in_the_queue)
    test(a_message_that_cannot_be_delivered_expires)
    test(a_crash_loses_and_repeats_nothing)
    test(a_group_that_is_down_holds_up_no_other)
with stack:
    result = dav_client.run_all(test)
sys.exit(result)
