#!/usr/bin/env python3
"""Scheduling on the wire: discovery, the two boxes, free-busy requests, and
replies that arrive by mail."""

import contextlib
import email.message
import email.policy
import functools
import re
import sys

import dav_client as dav
import layouts
import murder
import sieve_site
from dav_user import DOMAIN, User, address, busy, day, hrefs, meeting, post
from login_client import events
from polling import until

test = murder.Tests()
stack = contextlib.ExitStack()
GUEST = "guest@example.net"


@functools.cache
def frontend():
    """It holds no data."""
    site = layouts.Site(layouts.Layout(
        "two", {"b1": "master,backend", "f1": "frontend"}, "1"),
        "mail_groups = 2; dav.mail_invitations = false;" + DOMAIN)
    node = sieve_site.with_managesieve(dav.listening(site.named("f1")))
    stack.enter_context(site)
    return node


def users(*names):
    for name in names:
        frontend().user(name)
    return [User(frontend(), name) for name in names]


@test
def clients_discover_addresses_and_boxes():
    ann, bob = users("ann", "bob")
    frontend().ctl("alias", "add", "boss@example.org", "ann")
    frontend().ctl("alias", "add", "all@example.org", "ann", "bob")
    assert "calendar-auto-schedule" in ann.request("OPTIONS", "/").fields["DAV"]
    own = ["mailto:ann@example.org", "mailto:boss@example.org", ann.principal]
    assert hrefs(ann, ann.principal, "C:calendar-user-address-set") == own
    assert hrefs(bob, ann.principal, "C:calendar-user-address-set") == own[::2]
    found = bob.report("/dav/principals/", "D:principal-property-search", (
        "<D:property-search>%s<D:match>ann@ex</D:match></D:property-search>"
        % dav.prop("CS:email-address-set")) + dav.prop("C:calendar-user-type"))
    assert found.texts("C:calendar-user-type") == {ann.principal: "INDIVIDUAL"}
    listed = ann.propfind(ann.calendars, "D:resourcetype",
                          "D:current-user-privilege-set", depth=1).responses()
    ann.put(ann.path("a"), dav.event("a")).expect(201)
    for name, privilege in ("inbox", "deliver"), ("outbox", "send"):
        box, = hrefs(ann, ann.principal, f"C:schedule-{name}-URL")
        for word in name, privilege:
            assert listed[box].findall(".//C:schedule-" + word, dav.NS)
        assert ann.sync(box)[0] == {}
        ann.put(box + "a.ics", dav.event("a")).expect(403)
        ann.request("MOVE", ann.path("a"), Destination=box + "a").expect(403)
        ann.request("MOVE", ann.calendar, Destination=box).expect(403)
        ann.delete(box).expect(403)
        ann.share(box, bob="read").expect(403)
        bob.propfind(box, "D:getetag", depth=1).expect(404)


@test
def a_user_chooses_the_calendar_for_invitations():
    cat, dan = users("cat", "dan")
    inbox, mine = dan.calendars + "~inbox/", dan.calendars + "Inbox/"
    name = "C:schedule-default-calendar-URL"
    dan.request("MKCALENDAR", mine).expect(201)
    for target, result in (cat.calendar, dan.calendar), (mine, mine):
        dan.proppatch(inbox, f"<{name}><D:href>{target}</D:href></{name}>")
        assert hrefs(dan, inbox, name) == [result]
    tag = cat.invite("a", "dan").expect(201).fields["Schedule-Tag"]
    assert cat.propfind(cat.path("a"), "C:schedule-tag").texts(
        "C:schedule-tag") == {cat.path("a"): tag}
    copy, = until(lambda: dan.sync(mine)[0])
    notice, = dan.sync(inbox)[0]
    dan.delete(notice).expect(204)
    dan.delete(copy, Schedule_Reply="F").expect(204)
    assert "DECLINED" not in cat.copy("a")


@test
def colleagues_see_when_a_user_is_busy():
    frontend().ctl("domain", "add", "apart.example")
    eve, fay, far = users("eve", "fay", "far@apart.example")
    frontend().ctl("alias", "add", "desk@example.org", "fay")
    twice = "RRULE:FREQ=WEEKLY;COUNT=2"
    for number, line in enumerate(("CLASS:PRIVATE", "TRANSP:TRANSPARENT",
                                   "STATUS:TENTATIVE", twice), 1):
        fay.put(fay.path(str(number)),
                dav.event(str(number), start=day(number), more=[line]))
    eve.invite("once", "desk", start=day(5)).expect(201)
    eve.invite("twice", "fay", start=day(6), more=[twice]).expect(201)
    until(lambda: fay.copy("once") and fay.copy("twice"))
    assert busy(eve, "fay", "DESK") == ["2.0 01 03? 04 05? 06? 11 13?"] * 2
    for uid in "once", "twice":
        fay.put(fay.path(uid), fay.copy(uid).replace(
            "NEEDS-ACTION", "DECLINED").encode()).expect(204)
    assert busy(eve, *["fay"] * 20) == ["2.0 01 03? 04 11"] * 20
    assert busy(eve, far.name, "nobody", "fay@example.net") == ["3.7"] * 3
    assert busy(far, "fay", "desk", far.name) == ["3.7", "3.7", "2.0"]
    post(far, "fay", organizer="eve").expect(403, "C:valid-organizer")
    post(far, "fay", organizer="eve", home=eve.calendars).expect(404)
    post(eve).expect(403, "C:valid-scheduling-message")
    post(eve, *["fay"] * 251).expect(403, "C:max-attendees-per-instance")
    fay.request("ACL", fay.calendar, dav.element("D:acl", (
        f"<D:ace><D:principal><D:href>{eve.principal}</D:href></D:principal>"
        "<D:deny><D:privilege><C:read-free-busy/></D:privilege></D:deny>"
        "</D:ace>"))).expect(200)
    assert busy(eve, "fay") == ["3.8"]
    fay.proppatch(fay.calendar, "<C:schedule-calendar-transp><C:transparent/>"
                                "</C:schedule-calendar-transp>")
    assert busy(fay, "fay") == ["2.0"]


@test
def busy_time_that_needs_several_pages():
    gus, = users("gus")
    path = frontend().folder + "/floating.ics"
    with open(path, "wb") as out:
        out.write(dav.calendar(*(
            "BEGIN:VEVENT\r\nUID:%d\r\nDTSTART:209001%02dT%02d0000%s\r\n"
            "DURATION:PT5M\r\nEND:VEVENT"
            % (n, 1 + n // 24, n % 24, "Z" * (n < 10)) for n in range(520))))
    frontend().ctl("import", "--user", "gus", "--calendar", "Other", path)
    assert post(gus, "gus").body.count(b"FBTYPE") == 520


def mail(author, to, method, text, header=(), size=0):
    message = email.message.EmailMessage(email.policy.SMTP)
    for name, value in ("From", author), *header:
        message[name] = value
    message.set_content("text\n" * size)
    message.add_alternative(
        text.decode().replace("VERSION", f"METHOD:{method}\r\nVERSION"),
        subtype="calendar", params={"method": method}, cte="base64")
    with frontend().lmtp() as lmtp:
        replies = lmtp.deliver(author, [address(to)], message.as_bytes())
    assert "250" in str(replies[address(to)]), replies


def answer(attendee, partstat):
    return dav.calendar(
        "BEGIN:VEVENT", "UID:a", "ORGANIZER:MAILTO:Hal@example.org",
        f"ATTENDEE;PARTSTAT={partstat}:mailto:{attendee}", "END:VEVENT")


@test
def a_reply_by_mail_counts_only_from_its_attendee():
    hal, _ = users("hal", "ida")
    hal.invite("a", GUEST, "ida").expect(201)
    hal.sees("a", GUEST, "SCHEDULE-STATUS=5.2")
    mail(GUEST, "hal", "REPLY", answer(GUEST, "TENTATIVE"), size=60000)
    assert "TENTATIVE" in hal.copy("a")
    sieve_site.put(frontend(), "hal", 'if exists "X-Bad" { fileinto :create '
                                      '"Junk"; }')
    for author, attendee in (("other@example.net", GUEST),
                             ("other@example.net", "other@example.net"),
                             (GUEST, address("ida")),
                             (address("ida"), address("ida"))):
        mail(author, "hal", "REPLY", answer(attendee, "DECLINED"))
    for field in (("X-Bad", "1"), ("X-Spam", "Yes"),
                  ("Authentication-Results", "mx; spf=pass; dmarc=fail")):
        mail(GUEST, "hal", "REPLY", answer(GUEST, "DECLINED"), [field])
    mail(GUEST, "hal", "REPLY", b"BEGIN:nonsense")
    assert "DECLINED" not in hal.copy("a")
    until(lambda: events(frontend(), event="imip_not_applied", user="hal"))
    mail(GUEST, "hal", "REPLY", answer(GUEST, "ACCEPTED"))
    assert "ACCEPTED" in hal.copy("a")
    assert frontend().imap("hal").select()[1] == [b"9"]
    notices = hal.report(hal.calendars + "~inbox/", "C:calendar-query", (
        dav.prop("C:calendar-data") + '<C:filter><C:comp-filter name='
        '"VCALENDAR"><C:prop-filter name="METHOD"/></C:comp-filter></C:filter>'
    )).texts("C:calendar-data").values()
    assert len(notices) == 2 and all(notices), notices


@test
def a_reply_needs_no_organizer():
    lou, = users("lou")
    lou.invite("a", GUEST).expect(201)
    for author in "other@example.net", GUEST:
        mail(author, "lou", "REPLY",
             re.sub(b"ORGANIZER.*\n", b"", answer(GUEST, "ACCEPTED")))
        assert ("ACCEPTED" in lou.copy("a")) == (author == GUEST)


@test
def an_organizer_cannot_accept_for_a_colleague():
    sam, tom, uma = users("sam", "tom", "uma")
    uma.share(uma.calendar, sam="read write").expect(200)
    sam.sync(sam.calendar)
    # First tom has no copy, and then one at another time.
    for start, status in (day(4), 201), (day(5), 204):
        # COPY stores the answer unchecked, and the next change sends it.
        forged = meeting("a", "sam", "tom", start=start).replace(
            b"NEEDS-ACTION", b"ACCEPTED")
        uma.put(uma.path("a"), forged).expect(status)
        sam.request("COPY", uma.path("a"),
                    Destination=sam.path("a")).expect(status)
        sam.put(sam.path("a"),
                forged.replace(b"SUMMARY:1", b"SUMMARY:2")).expect(204)
        until(lambda start=start: start in tom.copy("a"))
        assert "ACCEPTED" not in tom.copy("a")
        sam.sees("a", "tom", "NEEDS-ACTION")
        tom.accept("a")
        sam.sees("a", "tom", "ACCEPTED")


@test
def a_later_privacy_mark_reaches_attendees():
    pam, rob = users("pam", "rob")
    pam.invite("a", "rob").expect(201)
    pam.put(pam.path("a"), meeting("a", "pam", "rob").replace(
        b"VERSION", b"X-CALENDARSERVER-ACCESS:CONFIDENTIAL\r\nVERSION"))
    until(lambda: "CLASS:PRIVATE" in rob.copy("a"))


@test
def what_is_not_sent_is_reported():
    mia, ned, _ = users("mia", "ned", "lab")
    frontend().ctl("calendar", "type", "lab", "room")
    mia.share(mia.calendar, ned="read write").expect(200)
    ned.put(mia.path("b"), meeting("b", "ned", "lab", "mia")).expect(201)
    assert "STATUS=3.8" in mia.copy("b")


@test
def an_undeleted_meeting_is_announced():
    yva, zak, _ = users("yva", "zak", "lounge")
    frontend().ctl("calendar", "type", "lounge", "room")
    yva.invite("c", "lounge", "zak", more=["TRANSP:TRANSPARENT"]).expect(201)
    yva.sees("c", "lounge", "ACCEPTED")
    assert busy(zak, "lounge") == ["2.0 04"]
    yva.delete(yva.path("c")).expect(204)
    until(lambda: "CANCELLED" in zak.copy("c"))
    frontend().ctl("calendar", "undelete", "yva", "Default", "c.ics")
    until(lambda: "CANCELLED" not in zak.copy("c"))
    yva.sees("c", "lounge", "ACCEPTED")
    assert busy(zak, "lounge") == ["2.0 04"]

    zak.accept("c")
    zak.delete(zak.path("c")).expect(204)
    yva.sees("c", "zak", "DECLINED")
    frontend().ctl("calendar", "undelete", "zak", "Default", "c.ics")
    yva.sees("c", "zak", "ACCEPTED")

    work = yva.calendars + "Work/"
    yva.request("MKCALENDAR", work).expect(201)
    yva.put(work + "d.ics", meeting("d", "yva", "zak")).expect(201)
    yva.delete(work).expect(204)
    until(lambda: "CANCELLED" in zak.copy("d"))
    frontend().ctl("mailbox", "undelete", "user.yva.#calendars/Work")
    until(lambda: "CANCELLED" not in zak.copy("d"))

    zak.delete(zak.path("c")).expect(204)
    yva.delete(yva.path("c")).expect(204)
    frontend().ctl("calendar", "undelete", "zak", "Default", "c.ics")
    until(lambda: "CANCELLED" in zak.copy("c"))


@test
def a_meeting_that_a_sharee_saves_is_its_calendars():
    team, vic, wyn = users("team", "vic", "wyn")
    team.share(team.calendar, vic="read write").expect(200)
    vic.put(team.path("a"), meeting("a", "vic", "wyn")).expect(201)
    team.sees("a", "wyn", "STATUS=1.2")
    wyn.sees("a", "team", 'SENT-BY="mailto:vic@example.org"')
    wyn.accept("a")
    team.sees("a", "wyn", "ACCEPTED")


@test
def a_team_address_invites_its_members():
    abe, bea, col = users("abe", "bea", "col")
    frontend().ctl("alias", "add", "crew", "abe", "bea", "col")
    abe.invite("a", "crew").expect(201)
    abe.sees("a", "crew", "STATUS=1.2")
    assert "bea@" not in abe.copy("a") + col.copy("a")
    bea.accept("a")
    abe.sees("a", "bea", "ACCEPTED")
    abe.delete(abe.path("a")).expect(204)
    for user in bea, col:
        until(lambda user=user: "STATUS:CANCELLED" in user.copy("a"))


@test
def a_former_member_gets_a_cancellation():
    dee, eli, fox, gil = users("dee", "eli", "fox", "gil")
    frontend().ctl("alias", "add", "band", "eli", "fox", "gil")
    dee.invite("a", "band").expect(201)
    dee.sees("a", "band", "STATUS=1.2")
    frontend().ctl("alias", "remove", "band", "eli")
    for title in "23":
        dee.invite("a", "band", title=title).expect(204)
        dee.sees("a", "band", "STATUS=1.2")
    until(lambda: fox.notices("a") == ["1", "2", "3"])
    assert eli.notices("a") == ["1", "CANCEL"], eli.notices("a")
    assert "CANCELLED" in eli.copy("a") and "SUMMARY:1" in eli.copy("a")
    frontend().ctl("alias", "remove", "band", "fox")
    dee.delete(dee.path("a")).expect(204)
    for user in fox, gil:
        until(lambda user=user: "STATUS:CANCELLED" in user.copy("a"))


def repoint(alias, old, new):
    frontend().ctl("alias", "add", alias, new)
    frontend().ctl("alias", "remove", alias, old)


def decline(user, uid, name):
    user.put(user.path(uid), re.sub(
        "NEEDS-ACTION(?=.*:mailto:%s)" % address(name), "DECLINED",
        user.copy(uid)).encode()).expect(204)


@test
def a_meeting_follows_an_alias_to_its_new_user():
    hub, old, new = users("hub", "old", "new")
    frontend().ctl("alias", "add", "duty", "old")
    for uid in "abc":
        hub.invite(uid, "duty").expect(201)
        hub.sees(uid, "duty", "STATUS=1.2")
    decline(old, "a", "duty")
    hub.sees("a", "duty", "DECLINED")
    repoint("duty", "old", "new")
    hub.put(hub.path("a"), hub.copy("a").replace(
        "SUMMARY:1", "SUMMARY:2").encode()).expect(204)
    hub.invite("b", "duty", more=["COLOR:red"]).expect(204)
    hub.delete(hub.path("c")).expect(204)
    for uid in "abc":
        until(lambda uid=uid: old.notices(uid) == ["1", "CANCEL"])
        assert "STATUS:CANCELLED" in old.copy(uid)
    until(lambda: new.copy("a") and new.copy("b"))
    assert "DECLINED" not in hub.copy("a") + new.copy("a")
    hub.invite("b", "duty", more=["COLOR:blue"]).expect(204)
    hub.invite("b", "duty", title="2").expect(204)
    until(lambda: new.notices("b") == ["1", "2"])
    assert old.notices("b") == ["1", "CANCEL"] and not new.copy("c")


@test
def an_attendee_who_gets_an_alias_keeps_the_own_answer():
    ike, jan, kai = users("ike", "jan", "kai")
    frontend().ctl("alias", "add", "chair", "jan")
    ike.invite("a", "chair", "kai").expect(201)
    until(lambda: jan.copy("a") and kai.copy("a"))
    kai.accept("a")
    decline(jan, "a", "chair")
    kai.sees("a", "chair", "DECLINED")
    ike.sees("a", "kai", "ACCEPTED")
    repoint("chair", "jan", "kai")
    ike.invite("a", "chair", "kai", title="2").expect(204)
    until(lambda: "SUMMARY:2" in kai.copy("a"))
    assert "DECLINED" not in kai.copy("a") + ike.copy("a"), kai.copy("a")
    ike.sees("a", "kai", "ACCEPTED")
    until(lambda: "STATUS:CANCELLED" in jan.copy("a"))


@test
def an_answer_stays_when_an_alias_becomes_a_team():
    lea, max_, nia = users("lea", "max", "nia")
    frontend().ctl("alias", "add", "sales", "max")
    lea.invite("a", "sales").expect(201)
    until(lambda: max_.copy("a"))
    decline(max_, "a", "sales")
    lea.sees("a", "sales", "DECLINED")
    frontend().ctl("alias", "add", "sales", "nia")
    lea.invite("a", "sales", title="2").expect(204)
    until(lambda: nia.copy("a") and "SUMMARY:2" in max_.copy("a"))
    assert re.search("DECLINED.*:mailto:max@", max_.copy("a")), max_.copy("a")
    lea.sees("a", "max", "DECLINED")
    assert busy(lea, "max", "nia") == ["2.0", "2.0 04?"]


@test
def an_answer_stays_when_a_team_shrinks_to_one():
    ora, pat, _ = users("ora", "pat", "quin")
    frontend().ctl("alias", "add", "duo", "pat", "quin")
    ora.invite("a", "duo").expect(201)
    until(lambda: pat.copy("a"))
    pat.accept("a")
    ora.sees("a", "pat", "ACCEPTED")
    frontend().ctl("alias", "remove", "duo", "quin")
    ora.put(ora.path("a"), ora.copy("a").replace(
        "SUMMARY:1", "SUMMARY:2").encode()).expect(204)
    until(lambda: "SUMMARY:2" in pat.copy("a"))
    assert busy(ora, "pat") == ["2.0 04"]


def take_invitations():
    dav.configure(frontend(), "invitations = false", "invitations = true")
    frontend().ctl("reload")


@test
def invitations_stay_mail_unless_the_setting_is_on():
    joe, = users("joe")
    mail(GUEST, "joe", "REQUEST", meeting("a", GUEST, "joe"))
    assert not joe.copy("a")
    take_invitations()
    mail(GUEST, "joe", "REQUEST", meeting("a", GUEST, "joe"))
    for author in "other@example.net", GUEST:
        assert b"CANCELLED" not in joe.get(joe.path("a")).expect(200).body
        mail(author, "joe", "CANCEL", meeting("a", author, "joe"))
    assert "CANCELLED" in joe.copy("a")
    hall, = users("hall")
    frontend().ctl("calendar", "type", "hall", "room")
    mail(GUEST, "hall", "REQUEST", meeting("a", GUEST, "hall"))
    assert not hall.copy("a")
    until(lambda: events(frontend(), event="imip_not_applied", user="hall"))


@test
def a_cancellation_that_overtakes_its_invitation_holds():
    zed, = users("zed")
    take_invitations()
    for uid, author in ("a", GUEST), ("b", "other@example.net"):
        mail(author, "zed", "CANCEL",
             meeting(uid, GUEST, "zed", more=["SEQUENCE:1"]))
        assert not zed.copy(uid) and not zed.notices(uid)
        mail(GUEST, "zed", "REQUEST", meeting(uid, GUEST, "zed"))
    assert not zed.copy("a") or "STATUS:CANCELLED" in zed.copy("a")
    assert zed.copy("b") and "CANCELLED" not in zed.copy("b")


@test
def the_removal_of_another_guest_cancels_nothing():
    oda, pia = users("oda", "pia")
    frontend().ctl("alias", "add", "pair", "oda", "pia")
    take_invitations()
    mail(GUEST, "pair", "REQUEST", meeting("a", GUEST, "pair", "oda", "x@y.z"))
    for removed, left in ("x@y.z", "2.0 04?"), ("pair", "2.0"):
        mail(GUEST, "pair", "CANCEL",
             meeting("a", GUEST, removed, more=["SEQUENCE:1"]))
        assert busy(pia, oda.name, pia.name) == ["2.0 04?", left]


@test
def removals_of_many_guests_leave_room_for_a_cancellation():
    odo, = users("odo")
    take_invitations()
    mail(GUEST, "odo", "CANCEL",
         meeting("a", GUEST, *(f"g{n}@y.z" for n in range(600))))
    mail(GUEST, "odo", "REQUEST", meeting("a", GUEST, "odo"))
    assert "CANCELLED" not in until(lambda: odo.copy("a"))
    mail(GUEST, "odo", "CANCEL",
         meeting("a", GUEST, "odo", more=["SEQUENCE:1"]))
    until(lambda: "STATUS:CANCELLED" in odo.copy("a"))


@test
def a_full_record_is_logged():
    users("xia")
    take_invitations()
    mail(GUEST, "xia", "CANCEL", dav.calendar(*(
        line for year in range(2090, 2591) for line in (
            "BEGIN:VEVENT", "UID:a", "ORGANIZER:mailto:" + GUEST,
            f"RECURRENCE-ID:{year}0101T100000Z", "END:VEVENT"))))
    until(lambda: len(events(frontend(), event="meeting_record_incomplete",
                             user="xia", uid="a")) == 2)


@test
def the_sender_of_an_invitation_speaks_for_its_organizer():
    yan, = users("yan")
    take_invitations()
    text = meeting("a", "calendar@group.example.net", "yan")
    mail(GUEST, "yan", "REQUEST", text)
    for author in "other@example.net", GUEST:
        assert yan.copy("a") and "CANCELLED" not in yan.copy("a")
        mail(author, "yan", "CANCEL", text)
    assert "STATUS:CANCELLED" in yan.copy("a")
    mail(GUEST, "yan", "REQUEST", meeting("b", "colleague", "yan"))
    assert not yan.copy("b")


@test
def nothing_is_offered_while_it_is_off():
    with dav.listening(murder.Node(
            settings=DOMAIN + "dav.scheduling = false;")) as node:
        node.user("kim")
        kim = User(node, "kim")
        assert "schedule" not in kim.request("OPTIONS", "/").fields["DAV"]
        assert b"~" not in kim.propfind(kim.calendars, depth=1).body
        assert b"~" not in kim.propfind(kim.principal,
                                        "C:schedule-inbox-URL").body
        post(kim, "kim").expect(404)


if __name__ == "__main__":
    with stack:
        status = dav.run_all(test)
    sys.exit(status)
