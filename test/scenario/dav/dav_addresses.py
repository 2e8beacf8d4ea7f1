#!/usr/bin/env python3
"""For calendars, an address means the user who gets its mail, whatever account
source says so: in invitations, replies, availability, shares and principals."""

import contextlib
import re

import backup_site
import dav_client
import layouts
import murder
from dav_client import element
from dav_user import DOMAIN, User, busy, day, hrefs, meeting, post
from ldap_server import Directory
from login_client import events
from polling import until
from sieve_site import Relay

test = murder.Tests()
relay = Relay()
ADDRESSES = "C:calendar-user-address-set"


def new_node(settings=""):
    return dav_client.listening(murder.Node(
        settings="mail_groups = 2;" + DOMAIN + relay.setting + settings))


def logged_in(node, *names):
    everyone = [User(node, name) for name in names]
    for user in everyone:
        user.sync(user.calendar)
    return everyone


def with_people(ldap):
    """john@example.org is the name of one and an address of another."""
    ldap.person("ann", "ann.lee@example.org", "boss@example.org")
    ldap.person("john", "john.smith@example.org")
    ldap.person("jdoe", "john@example.org")
    return ldap.preset()


@contextlib.contextmanager
def office():
    with Directory() as ldap, new_node(with_people(ldap)) as node:
        yield ldap, node, *logged_in(node, "ann", "john", "jdoe")


def share(user, address, verb="set"):
    return user.request("POST", user.calendar, element(
        "CS:share", f"<CS:{verb}><D:href>mailto:{address}</D:href>"
        + "<CS:read/>" * (verb == "set") + f"</CS:{verb}>"))


def answer(user, uid, address, word, count=0):
    user.put(user.path(uid), re.sub(
        "NEEDS-ACTION(?=.*:mailto:%s@)" % address, word, user.copy(uid),
        count=count).encode()).expect(204)


def moved_series(*people):
    """On the days 4 and 6."""
    series = meeting("s", *people, start=day(4),
                     more=["RRULE:FREQ=DAILY;COUNT=2"])
    moved = meeting("s", *people, start=day(6),
                    more=["RECURRENCE-ID:" + day(5)])
    return (series[:series.index(b"END:VCALENDAR")]
            + moved[moved.index(b"BEGIN:VEVENT"):])


@test
def leaving_an_ldap_group_cancels_its_meeting():
    with office() as (ldap, node, ann, _, _):
        members = [ldap.person(name, name + ".roe@example.org")
                   for name in ("kim", "lou", "max")]
        group = ldap.group("all", *members, mail="all@example.org")
        kim, lou, _ = logged_in(node, "kim", "lou", "max")
        ann.put(ann.path("a"), meeting("a", "ann.lee", "all")).expect(201)
        ann.sees("a", "all", "STATUS=1.2")
        ldap.leave(group, members[0])
        ann.put(ann.path("a"),
                meeting("a", "ann.lee", "all", title="2")).expect(204)
        until(lambda: kim.notices("a") == ["1", "CANCEL"]
              and lou.notices("a") == ["1", "2"])


@test
def ldap_addresses_invite_and_answer():
    with office() as (ldap, node, ann, john, jdoe):
        ldap.person("new", "new.hire@example.org")
        ldap.group("all", *ldap.entries, mail="all@example.org")
        node.ctl("alias", "add", "@example.org", "john")
        by_mail = "new.hire@example.org", "all@example.org", "typo@example.org"
        ann.put(ann.path("a"),
                meeting("a", "ann.lee", "john", *by_mail)).expect(201)
        ann.sees("a", "john", "STATUS=1.2")
        assert jdoe.copy("a") and not john.copy("a")
        until(lambda: all(map(relay.to, by_mail)))
        answer(jdoe, "a", "john", "ACCEPTED")
        ann.sees("a", "john", "PARTSTAT=ACCEPTED")

        ann.put(ann.path("a"), meeting("a", "boss", "john", "john.smith",
                                       title="2")).expect(204)
        ann.sees("a", "john.smith", "STATUS=1.2")
        answer(john, "a", "john.smith", "DECLINED")
        jdoe.sees("a", "john.smith", "PARTSTAT=DECLINED")
        ann.delete(ann.path("a")).expect(204)
        for user in john, jdoe:
            until(lambda user=user: "STATUS:CANCELLED" in user.copy("a"))

        john.invite("b", "ann").expect(201)  # in jdoe's name
        assert not ann.notices("b")


@test
def any_listed_address_of_an_attendee_can_answer():
    with office() as (_, _, ann, _, jdoe):
        ann.invite("a", "john", "jdoe").expect(201)
        ann.sees("a", "jdoe", "STATUS=1.2")
        answer(jdoe, "a", "jdoe", "ACCEPTED")
        ann.sees("a", "john", "PARTSTAT=ACCEPTED")
        jdoe.put(jdoe.path("a"), jdoe.copy("a").replace(
            "ACCEPTED", "DECLINED", 1).encode()).expect(204)
        ann.sees("a", "jdoe", "PARTSTAT=DECLINED")


@test
def a_declined_meeting_stays_free_time_after_an_edit():
    with office() as (_, _, ann, john, _):
        ann.invite("a", "john.smith+lab").expect(201)
        until(lambda: john.copy("a"))
        answer(john, "a", r"john.smith\+lab", "DECLINED")
        until(lambda: "STATUS=1.2" in john.copy("a"))
        john.put(john.path("a"), john.copy("a").replace(
            "END:VEVENT", "CATEGORIES:Lab\r\nEND:VEVENT").encode()).expect(204)
        assert busy(ann, "john.smith") == ["2.0"]


@test
def principals_and_shares_follow_ldap():
    with office() as (ldap, _, ann, john, jdoe):
        assert hrefs(ann, ann.principal, ADDRESSES) == [
            "mailto:ann.lee@example.org", "mailto:boss@example.org",
            "mailto:ann@example.org", ann.principal]
        assert hrefs(john, john.principal, ADDRESSES) == [
            "mailto:john.smith@example.org", john.principal]
        assert hrefs(ann, john.principal, ADDRESSES) == [john.principal]
        ann.propfind(ann.addressbooks + "~users/", "D:getetag").expect(404)

        def readers():
            return [user.name for user in (john, jdoe) if user.propfind(
                ann.calendar, "D:resourcetype").status == 207]

        share(ann, "john@example.org").expect(200)
        assert readers() == ["jdoe"]
        share(ann, "john@example.org", "remove").expect(200)
        share(ann, "john.smith@example.org").expect(200)
        assert readers() == ["john"]
        share(ann, "john@example.org").expect(200)
        share(ann, "john@example.org", "remove").expect(200)
        assert readers() == ["john"]
        ldap.person("twin", "john@example.org")
        share(ann, "john@example.org").expect(403)
        share(ann, "john.smith@example.org", "remove").expect(200)
        assert readers() == []


@test
def availability_follows_ldap_at_a_frontend():
    with Directory() as ldap:
        site = layouts.Site(layouts.Layout(
            "two", {"b1": "master,backend", "f1": "frontend"}, "1"),
            DOMAIN + with_people(ldap))
        node = dav_client.listening(site.named("f1"))
        with site:
            ann, john, jdoe = logged_in(node, "ann", "john", "jdoe")
            ann.put(ann.path("s"),
                    moved_series("boss", "john", "john.smith")).expect(201)
            until(lambda: john.copy("s") and jdoe.copy("s"))
            answer(jdoe, "s", "john", "DECLINED", count=1)
            john.sees("s", "john", "PARTSTAT=DECLINED")
            answer(john, "s", "john.smith", "ACCEPTED")
            assert busy(ann, "john", "jdoe", "john.smith", "nobody") == [
                "2.0 06?", "2.0 06?", "2.0 04 06", "3.7"]
            post(ann, "john", organizer="boss").expect(200)
            post(john, "ann").expect(403, "C:valid-organizer")


@test
def nothing_is_guessed_while_ldap_is_down():
    with office() as (ldap, node, _, john, jdoe):
        node.user("own")
        own = User(node, "own")
        ldap.kill()
        assert b"account source" in own.invite("d", "john").expect(503).body
        share(own, "john@example.org").expect(503)
        post(own, "john").expect(503)
        found = own.propfind(john.principal, ADDRESSES, "D:displayname")
        assert b" 503 " in found.expect(207).body and b" 200 " in found.body
        own.put(own.path("e"), dav_client.event("e")).expect(201)
        ldap.search_code = 0
        assert not own.copy("d")
        own.invite("d", "john").expect(201)
        assert until(lambda: jdoe.copy("d")) and not john.copy("d")

        # One faulty entry does not hold up the others.
        nameless = ldap.person("bad", "bad@example.org")
        ldap.entries[nameless]["samaccountname"] = []
        own.invite("f", "bad", "jdoe").expect(201)
        own.sees("f", "jdoe", "STATUS=1.2")
        until(lambda: relay.to("bad@example.org"))


@test
def an_invitation_goes_to_no_namesake_of_a_sources_user():
    with backup_site.directory() as path:
        path.mkdir(exist_ok=True)
        others = "admin@new.test", "sam@old.test", "sam+lab@new.test"
        (path / "users").write_text("".join(
            "%s:{PLAIN}%s\n" % (name, murder.PASSWORD % name)
            for name in (*others, "sam@new.test")))
        with new_node('passwd_file.path = "%s/users";' % path) as node:
            for name in "ann", "admin", "own@new.test":
                node.user(name)
            ann, admin, sam = logged_in(node, "ann", "admin", "sam@new.test")
            node.ctl("alias", "add", "@old.test", "@new.test")
            ann.invite("n", *others).expect(201)  # they have never logged in
            until(lambda: "STATUS=1.0" not in ann.copy("n"))
            assert not admin.copy("n") and not sam.copy("n")
            until(lambda: all(map(relay.to, others)))
            ann.invite("o", "admin", "sam+home@new.test").expect(201)
            until(lambda: admin.copy("o") and sam.copy("o"))


@test
def a_lost_address_is_reported():
    with office() as (ldap, node, ann, _, jdoe):
        ann.put(ann.path("a"), meeting("a", "boss", "john")).expect(201)
        ann.sees("a", "john", "STATUS=1.2")
        ldap.person("jdoe", "jane@example.org")
        answer(jdoe, "a", "john", "ACCEPTED")
        jdoe.sees("a", "boss", "STATUS=3.8")
        ldap.person("ann", "ann.lee@example.org")
        ann.put(ann.path("a"),
                meeting("a", "boss", "john", title="2")).expect(204)
        ann.sees("a", "john", "STATUS=3.8")
        assert len(events(node, event="invitation_failed")) == 2


@test
def a_user_who_is_absent_from_a_source_misses_no_cancellation():
    def write_users(*names):
        (path / "new").write_text("".join(
            "%s:{PLAIN}%s\n" % (name, murder.PASSWORD % name)
            for name in names))
        (path / "new").rename(path / "users")

    with backup_site.directory() as path:
        path.mkdir(exist_ok=True)
        everyone = "ann", "bob", "eve@unhosted.test"
        write_users(*everyone)
        with new_node('passwd_file.path = "%s/users"; sources.cache = "0s";'
                      % path) as node:
            ann, bob, eve = logged_in(node, *everyone)
            eve.invite("e", "ann").expect(201)
            eve.sees("e", "ann", "STATUS=1.2")
            ann.invite("a", "bob+x").expect(201)
            until(lambda: bob.copy("a"))
            ann.put(ann.path("s"), moved_series("ann", "bob+x")).expect(201)
            until(lambda: bob.copy("s"))
            answer(bob, "s", r"bob\+x", "DECLINED")
            assert busy(ann, "bob") == ["2.0 04?"]

            write_users("ann")
            ann.delete(ann.path("a")).expect(204)
            write_users(*everyone)
            until(lambda: "STATUS:CANCELLED" in User(node, "bob").copy("a"))


@test
def a_disabled_user_gets_changes_but_no_new_meeting():
    with new_node() as node:
        for name in "ann", "bob":
            node.user(name)
        ann, bob = logged_in(node, "ann", "bob")
        ann.invite("old", "bob").expect(201)
        ann.sees("old", "bob", "STATUS=1.2")
        node.ctl("user", "set", "bob", "--disable")
        ann.invite("new", "bob").expect(201)
        ann.sees("new", "bob", "STATUS=5.1")
        ann.delete(ann.path("old")).expect(204)
        node.ctl("user", "set", "bob", "--enable")
        bob = User(node, "bob")
        until(lambda: "STATUS:CANCELLED" in bob.copy("old"))
        assert not bob.copy("new")


if __name__ == "__main__":
    test.run()
