#!/usr/bin/env python3
"""Shares, delegates, links, the address book of users, and deleted entries."""

import contextlib
import sys

import backup_site
import dav_client
import murder
from account_client import Page
from admin_client import Admin
from dav_client import NS, Client, card, element, event, prop
from dav_user import User, meeting
from polling import until

test = murder.Tests()
SETTINGS = ('account.page = true; mail_groups = 2; log_level = "debug"; '
            'default_domain = "example.org";')
ALARM = ("BEGIN:VALARM", "ACTION:DISPLAY", "DESCRIPTION:Wake up",
         "TRIGGER:-PT5M", "END:VALARM")


@contextlib.contextmanager
def started(settings=SETTINGS, **options):
    with dav_client.listening(murder.Node(settings=settings, **options)) as new:
        yield new
        new.verify()


def users(*names, at=None):
    for name in names:
        (at or node).user(name)
    return [Client(at or node, name) for name in names]


def titles(client, home):
    """The collections in their order, without inbox and outbox."""
    found = client.propfind(home, "D:displayname", depth=1).texts(
        "D:displayname")
    return {href[len(home):-1]: title for href, title in found.items()
            if href[len(home):] not in ("", "~inbox/", "~outbox/")}


def hrefs(client, path, name):
    found = client.propfind(path, name).responses()[path]
    return [href.text for href in found.findall(".//D:href", NS)]


def share(client, path, *changes):
    return client.request("POST", path, element("CS:share", "".join(
        f"<CS:set><D:href>{href}</D:href><CS:{access}/></CS:set>" if access
        else f"<CS:remove><D:href>{href}</D:href></CS:remove>"
        for href, access in changes)))


def delegate(client, group, *members):
    return client.proppatch(group, "<D:group-member-set>" + "".join(
        f"<D:href>{each.principal}</D:href>" for each in members)
        + "</D:group-member-set>")


def publish(user, name="Default", at=None):
    return (at or node).ctl("calendar", "publish", user, name)["path"]


def deleted(user, kind="calendar", at=None):
    return {each["entry"]: each["title"] for each in
            (at or node).ctl(kind, "deleted", user, "Default")["entries"]}


@test
def the_home_set_starts_with_the_default_and_names_owners():
    _, zoe = users("abe", "zoe")
    for user in "abe", "zoe":
        node.ctl("addressbook", "create", user, "Club", "--title", "A & B")
    node.ctl("addressbook", "share", "abe", "Club", "zoe", "read")
    assert list(titles(zoe, zoe.addressbooks).items()) == [
        ("Default", "Default"), ("Club", "A & B"), ("abe~Club", "A & B (abe)"),
        ("~users", "Users of example.org")]


@test
def an_address_book_that_is_unshared_cannot_be_read():
    una, uwe = users("una", "uwe")
    una.put(una.addressbook + "a", card("a")).expect(201)
    paths = una.addressbook + "a", uwe.addressbooks + "una~Default/a"
    node.ctl("addressbook", "share", "una", "Default", "uwe", "read")
    for path in paths:
        uwe.get(path).expect(200)
    node.ctl("addressbook", "unshare", "una", "Default", "uwe")
    assert all(uwe.get(path).status in (403, 404) for path in paths)


@test
def a_group_of_another_domain_is_seen_only_by_its_members():
    for domain in "p.example", "q.example":
        node.ctl("domain", "add", domain)
    gus, hank, hugo = users("gus@p.example", "hank@q.example", "hugo@q.example")
    node.ctl("acl-group", "add", "board@p.example", "hugo@q.example")
    path = "/dav/principals/group/board@p.example/"
    for client, status in (gus, 207), (hugo, 207), (hank, 404):
        client.propfind(path, "D:displayname").expect(status)
        found = client.report(
            "/dav/principals/", "D:principal-property-search",
            element("D:property-search",
                    prop("D:displayname") + element("D:match", "board"))
            + prop("D:displayname")).expect(207)
        assert (b"board" in found.body) == (status == 207), found.body


@test
def a_user_leaves_a_share():
    bea, bob = users("bea", "bob")
    alias = bob.calendars + "bea~Default/"
    bea.put(bea.calendar + "a", event("a")).expect(201)
    bea.delete(bea.calendars + "bea~Default/").expect(403)
    node.ctl("acl-group", "add", "team", "bob")
    for who, status in ("bob", 404), ("group:team", 200), ("bob", 200):
        node.ctl("calendar", "share", "bea", "Default", who, "admin")
        assert "bea~Default" in titles(bob, bob.calendars)
        bob.delete(alias).expect(204)
        assert list(titles(bob, bob.calendars)) == ["Default"]
        bob.propfind(alias, "D:displayname").expect(404)
        bob.get(bea.calendar + "a").expect(status)
    bea.get(bea.calendar + "a").expect(200)
    Page(node, "bob").call("dav-leave", owner="bea", name="Default",
                           returns="yes")
    assert "bea~Default" in titles(bob, bob.calendars)


@test
def apple_clients_share():
    node.ctl("domain", "add", "apart.example")
    cal, cid, coy, far = users("cal", "cid", "coy", "far@apart.example")
    node.ctl("alias", "add", "desk@example.org", "cid")
    offered = cal.request("OPTIONS", cal.calendars).fields["DAV"].split(", ")
    assert {"calendarserver-sharing", "calendar-proxy"} <= set(offered)
    alias = cid.calendars + "cal~Default/"
    for href in ("mailto:nobody@example.org", "mailto:anyone", "mailto:%00", "",
                 "mailto:far@apart.example", far.principal):
        share(cal, cal.calendar, (cid.principal, "read"),
              (href, "read")).expect(403, "D:recognized-principal")
    cid.propfind(alias).expect(404)
    share(cal, cal.calendar, ("mailto:desk@example.org", "read-write"),
          ("MAILTO:Coy@example.org", "read")).expect(200)
    cal.propfind(cal.calendar, "D:resourcetype").expect(207, "CS:shared-owner")
    cid.propfind(alias, "D:resourcetype").expect(207, "CS:shared")
    assert hrefs(cal, cal.calendar, "CS:invite") == [
        cid.principal, coy.principal]
    assert hrefs(cid, alias, "CS:invite") == [cal.principal, cid.principal]
    assert hrefs(cid, alias, "CS:shared-url") == [cal.calendar]
    cid.put(alias + "a", event("a")).expect(201)
    coy.put(cal.calendar + "b", event("b")).expect(403)
    share(cid, alias, (coy.principal, "read-write")).expect(403)
    for _ in range(2):
        share(cal, cal.calendar, (cid.principal, "read"),
              (cid.principal, None)).expect(200)
        cid.get(alias + "a").expect(404)
    coy.get(cal.calendar + "a").expect(200)


@test
def delegates_reach_all_calendars_and_nothing_else():
    dee, dan, dot = users("dee", "dan", "dot")
    read, write = (f"{dee.principal}calendar-proxy-{word}/"
                   for word in ("read", "write"))
    assert list(dee.propfind(dee.principal, "D:resourcetype", depth=1).expect(
        207, "CS:calendar-proxy-write").responses()) == [
            dee.principal, read, write]
    delegate(dee, read, dan, dot).expect(207)
    delegate(dee, write, dan).expect(207)
    delegate(dee, read, dot).expect(207)
    delegate(dan, write, dot).expect(403)
    assert hrefs(dee, write, "D:group-member-set") == [dan.principal]
    assert dan.propfind(read, "D:group-member-set").responses() == {read: 403}
    assert hrefs(dot, dot.principal, "CS:calendar-proxy-read-for") == [
        dee.principal]
    assert hrefs(dan, dan.principal, "D:group-membership") == [write]
    assert dan.request("REPORT", dan.principal, element("D:expand-property", (
        f'<D:property name="calendar-proxy-write-for" namespace="{NS["CS"]}">'
        '<D:property name="displayname"/></D:property>'))).find(
            ".//D:displayname").text == "dee"

    later = dee.calendars + "Later/"
    dee.request("MKCALENDAR", later).expect(201)
    dee.put(later + "p",
            event("p", "Doctor", more=["CLASS:PRIVATE"])).expect(201)
    dee.put(dee.addressbook + "c", card("c")).expect(201)
    assert list(titles(dan, dee.calendars)) == ["Default", "Later"]
    assert list(titles(dan, dan.calendars)) == ["Default"]
    dan.put(later + "a", event("a")).expect(201)
    dot.put(later + "b", event("b")).expect(403)
    assert b"Doctor" not in dan.get(later + "p").expect(200).body
    dan.delete(later).expect(403)
    dan.share(later, dot="all").expect(403)
    dan.get(dee.addressbook + "c").expect(404)
    dan.propfind(dee.calendars + "~inbox/", depth=1).expect(404)
    dan.proppatch(dee.calendars, "<D:displayname>x</D:displayname>").expect(404)
    dee.request("ACL", later, element("D:acl", (
        f"<D:ace><D:principal><D:href>{dot.principal}</D:href></D:principal>"
        "<D:deny><D:privilege><D:all/></D:privilege></D:deny></D:ace>"
    ))).expect(200)
    assert list(titles(dot, dee.calendars)) == ["Default"]

    delegate(dee, write).expect(207)
    dan.get(later + "a").expect(404)
    node.ctl("user", "rename", "dot", "dora")
    assert "delegates: dora (read)" in node.ctl_text(
        "calendar", "delegates", "dee")
    assert node.try_ctl("calendar", "delegate", "dee", "anyone", "read")[0] == 1


@test
def a_link_shows_one_calendar_until_it_is_revoked():
    (eve,), anyone = users("eve"), Client(node, None)
    eve.put(eve.calendar + "a", event("a", "Concert", more=ALARM)).expect(201)
    eve.put(eve.calendar + "p",
            event("p", "Doctor", more=["CLASS:PRIVATE"])).expect(201)
    node.ctl("calendar", "create", "eve", "Other")
    old, other = publish("eve"), publish("eve", "Other")
    link = Page(node, "eve").call("calendar-publish", name="Default")["path"]
    path, secret = link.split("?key=")
    for client in anyone, eve:
        reply = client.get(link).expect(200)
        assert b"Concert" in reply.body
        assert reply.body.count(b"BEGIN:VEVENT") == 2
        assert b"Doctor" not in reply.body and b"VALARM" not in reply.body
    anyone.get(link, If_None_Match=reply.etag).expect(304)
    for wrong in (old, path, link[:-1], link.replace("?", "%3F"),
                  other[:-len(secret)] + secret):
        anyone.get(wrong).expect(404)
    anyone.get("/x" + link).expect(401)
    anyone.delete(link).expect(405)
    node.ctl("user", "set", "eve", "--disable")
    anyone.get(link).expect(404)
    node.ctl("user", "set", "eve", "--enable", "--protocols", "imap")
    anyone.get(link).expect(404)
    node.ctl("user", "set", "eve", "--protocols", "imap,dav")
    node.ctl("user", "rename", "eve", "eva")
    anyone.get(link).expect(200)
    node.ctl("calendar", "unpublish", "eva", "Default")
    anyone.get(link).expect(404)
    anyone.get(other).expect(200)
    node.ctl("calendar", "delete", "eva", "Other")
    node.ctl("mailbox", "undelete", "user.eva.#calendars/Other")
    anyone.get(other).expect(404)
    assert "published" not in node.ctl_text("calendar", "list", "eva")
    assert "/dav/published/" in node.log_text()
    assert secret not in node.log_text()


@test
def a_restore_revives_no_link():
    with backup_site.directory() as path, started() as old, started() as new:
        fay, fox = users("fay", "fox", at=old)
        fay.put(fay.calendar + "a", event("a")).expect(201)
        old.ctl("calendar", "delegate", "fay", "fox", "read")
        link = publish("fay", at=old)
        backup_site.run(old, "backup", path)
        old.ctl("calendar", "unpublish", "fay", "Default")
        old.ctl("calendar", "undelegate", "fay", "fox")
        backup_site.run(old, "restore", path, "--user", "fay")
        backup_site.run(new, "restore", path)
        for each in old, new:
            Client(each, None).get(link).expect(404)
        fox.get(fay.calendar + "a").expect(404)
        Client(new, "fox").get(fay.calendar + "a").expect(200)


@test
def the_book_of_users_has_one_domain():
    names = ["g@g.example", "g-h@g.example", "g.h@G.example"]
    gil, *_, plain, _ = users(*names, "g@g.example.net",
                              "gus", "guy@example.org")
    book = gil.addressbooks + "~users/"

    def ctag():
        return gil.propfind(book, "CS:getctag").texts("CS:getctag")[book]

    def listed(client):
        return {name.lower() for name in client.propfind(
            client.addressbooks + "~users/", "D:getetag", depth=1).responses()}

    assert listed(gil) == {
        book, *(f"{book}{name}.vcf".lower() for name in names)}
    cards = plain.get(plain.addressbooks + "~users/").expect(200).body
    assert b":gus@example.org" in cards and b":guy@example.org" in cards
    assert b"g.example" not in cards
    for name in "gus.vcf", "g@g.example.net.vcf", ".vcf", "g":
        gil.get(book + name).expect(404)
    plain.get(book + "g@g.example.vcf").expect(404)
    before = ctag()
    node.ctl("user", "set", "gus", "--full-name", "Gus")
    assert ctag() == before
    node.ctl("user", "set", names[1], "--full-name", "Zoë; Hall")
    assert ctag() != before
    data = prop("CR:address-data")
    (href, text), = gil.report(book, "CR:addressbook-query", data + (
        '<CR:filter><CR:prop-filter name="FN">'
        '<CR:text-match>ZOË</CR:text-match>'
        "</CR:prop-filter></CR:filter>")).texts("CR:address-data").items()
    assert "FN:Zoë\\; Hall" in text
    gil.proppatch(book, "<D:displayname>Office</D:displayname>").expect(207)
    assert titles(gil, gil.addressbooks)["~users"] == "Office"
    assert b"Office" not in gil.propfind(gil.addressbooks, "D:displayname").body
    gil.put(href, card("c")).expect(403)
    gil.delete(href).expect(403)
    gil.delete(book).expect(403)
    node.ctl("user", "set", names[1], "--disable")
    assert href not in listed(gil)


@test
def the_book_of_users_has_many_pages():
    (first,) = users("first@big.example")
    node.ctl("user", "import", "-", stdin="".join(
        f"u{n}@big.example:{{SHA}}{'A' * 27}=\n" for n in range(1100)))
    book = first.addressbooks + "~users/"
    tags = [first.propfind(book, "CS:getctag", depth=1).texts("CS:getctag")
            for _ in range(2)]
    assert len(tags[0]) == 1102 and tags[0] == tags[1]


@test
def deleted_entries_come_back():
    group = node.user("hal")
    hal, _ = Client(node, "hal"), users("hub")
    hal.put(hal.calendar + "b", event("b", "B", more=[
        "ORGANIZER:mailto:hal@example.org", "ATTENDEE:mailto:hub@example.org"]))
    hal.delete(hal.calendar + "b").expect(204)
    for name, title in ("a", "First"), ("a", "Second"), ("c", "C"):
        hal.put(hal.calendar + name, event(name, title)).expect(201)
        hal.delete(hal.calendar + name).expect(204)
    hal.put(hal.addressbook + "k", card("k", "Kim")).expect(201)
    hal.delete(hal.addressbook + "k").expect(204)
    hal.put(hal.calendar + "new", event("c", "Newer")).expect(201)
    node.ctl("calendar", "delete", "hal", "Default")
    node.ctl("mailbox", "undelete", "user.hal.#calendars/Default")
    node.ctl("user", "move", "hal", str(3 - group))
    assert deleted("hal") == {"a": "Second", "b": "B", "c": "C"}
    assert "Kim" in node.ctl_text("addressbook", "deleted", "hal", "Default",
                                  "--since", "1h")
    token = hal.sync(hal.calendar)[1]
    undelete = "calendar", "undelete", "hal", "Default"
    for words in (), ("",), ("nothing",), ("a", "--all"):
        assert node.try_ctl(*undelete, *words)[0] == 1
    assert node.ctl(*undelete, "a")["count"] == 1
    assert hal.get(hal.calendar + "a").body == event("a", "Second")
    done = node.run_ctl(*undelete, "--all")
    assert done.returncode == 1 and "1 brought back, 1 skipped" in done.stdout
    assert set(hal.sync(hal.calendar, token)[0]) == {
        hal.calendar + "a", hal.calendar + "b"}

    node.ctl("addressbook", "share", "hal", "Default", "hub", "admin")
    other, own = Page(node, "hub"), Page(node, "hal")
    assert other.call("addressbook-deleted", name="Default",
                      owner="hal")["count"] == 0
    other.call("addressbook-deleted", 400, name="hal~Default")
    assert own.call("addressbook-undelete", name="Default",
                    since_ms=2**50)["count"] == 0
    assert own.call("addressbook-undelete", name="Default",
                    since_ms=0)["count"] == 1
    assert hal.get(hal.addressbook + "k").body == card("k", "Kim")


@test
def an_entry_that_a_sharee_moves_away_comes_back():
    group = node.user("lea")
    if node.user("lou") != group:
        node.ctl("user", "move", "lou", str(group))
    lea, lou = Client(node, "lea"), Client(node, "lou")
    lea.put(lea.calendar + "a", event("a", "Taken")).expect(201)
    lou.propfind(lou.calendar).expect(207)
    node.ctl("calendar", "share", "lea", "Default", "lou", "write")
    lou.request(
        "MOVE", lea.calendar + "a", Destination=lou.calendar + "a"
    ).expect(201)
    assert deleted("lea") == {"a": "Taken"}
    node.ctl("calendar", "undelete", "lea", "Default", "a")
    assert lea.get(lea.calendar + "a").body == event("a", "Taken")


@test
def a_private_meeting_is_private_for_its_attendees():
    users("mia", "max")
    mia, guest, link = User(node, "mia"), User(node, "max"), publish("max")
    mark = b"X-CALENDARSERVER-ACCESS:PRIVATE\r\n"
    begin, end, daily = (
        b"BEGIN:VEVENT\r\n",
        b"END:VCALENDAR\r\n",
        "RRULE:FREQ=DAILY",
    )

    def with_instance(uid, series):
        one = meeting(
            uid,
            "mia",
            "max",
            title="Secret",
            start="20900105T100000Z",
            more=["RECURRENCE-ID:20900105T100000Z"],
        )
        return series.replace(end, one[one.index(begin):])

    def stays_hidden(uid, text):
        assert mia.put(mia.path(uid), text).status in (201, 204)
        until(lambda: "Secret" in guest.copy(uid), "the invitation", 120)
        assert b"Secret" not in Client(node, None).get(link).expect(200).body, (
            uid
        )

    def guest_marks(uid, line):
        until(lambda: guest.copy(uid), "the invitation", 120)
        guest.put(guest.path(uid), guest.copy(uid).encode().replace(
            b"RRULE:", line + b"RRULE:")).expect(204)

    stays_hidden(
        "a",
        meeting("a", "mia", "max", title="Secret").replace(begin, mark + begin),
    )
    stays_hidden(
        "b",
        with_instance("b", meeting("b", "mia", more=[daily, "CLASS:PRIVATE"])),
    )
    mia.invite("c", "max", more=[daily]).expect(201)
    guest_marks("c", mark)
    stays_hidden("c", meeting("c", "mia", "max", title="Secret", more=[daily]))
    mia.put(
        mia.path("d"),
        with_instance("d", meeting("d", "mia", "max", more=[daily])).replace(
            b"Secret", b"Open"
        ),
    ).expect(201)
    guest_marks("d", b"CLASS:PRIVATE\r\n")
    stays_hidden("d", with_instance("d", meeting("d", "mia", more=[daily])))


@test
def a_reader_with_an_old_schedule_tag_is_told_to_fetch_again():
    _, ned, _ = users("nia", "ned", "noa")
    nia = User(node, "nia")
    nia.invite("a", "noa").expect(201)
    node.ctl("calendar", "share", "nia", "Default", "ned", "read")
    old = ned.get(nia.path("a"))
    nia.invite("a", "noa", title="2").expect(204)
    nia.sees("a", "noa", "STATUS=1.2")  # changes the text, but not the tag
    new = ned.get(nia.path("a"))
    for text, tag, status in (old, old, 412), (new, old, 412), (new, new, 204):
        ned.put(nia.path("a"), text.body,
                If_Schedule_Tag_Match=tag.fields["Schedule-Tag"]).expect(status)


@test
def a_request_of_the_page_ends_when_its_name_is_reused():
    (oda,) = users("oda")
    oda.propfind(oda.calendar).expect(207)
    for command in "calendar.list", "calendar.deleted":
        admin = Admin(node)
        assert admin.ask(command, user="oda", name="Default")["ok"]
        assert not admin.ask(
            command, user="oda", name="Default", as_user_id=2**40
        )["ok"]
        admin.close()


@test
def the_page_refuses_bad_names_and_users_without_dav():
    users("kai", "kit")
    page = Page(node, "kai")
    for bad in "", "x" * 600, "x" * 20000, "a\tb", "~inbox", "~users", "../x":
        for action in ("calendar-publish", "addressbook-share",
                       "calendar-share", "calendar-undelete",
                       "addressbook-undelete", "dav-leave"):
            page.call(action, 400, name=bad, identifier="kit", rights="read",
                      owner="kit", entry="a")
        page.call("dav-leave", 400, name="Default", owner=bad)
        page.call("calendar-delegate", 400, identifier=bad, rights="read")
    page.call("calendar-share", name="Default", identifier="KIT", rights="read")
    node.ctl("user", "set", "kit", "--protocols=-dav")
    Page(node, "kit").call("calendar-list", 403)


def deleted_entries_expire_by_their_own_setting():
    with started('store = { keep_deleted = "7d"; };',
                 env={"MURDER_TUNE": "expiry_round_ms=1"}) as own:
        (ida,) = users("ida", at=own)
        ida.put(ida.calendar + "a", event("a")).expect(201)
        ida.delete(ida.calendar + "a").expect(204)
        assert deleted("ida", at=own)
        dav_client.configure(own, 'keep_deleted = "7d"',
                             'keep_deleted = "0s"; keep_expunged = "7d"')
        own.ctl("reload")
        until(lambda: not deleted("ida", at=own), "the expiry", 120)


@test
def a_reload_switches_links_and_the_book_of_users():
    with started(SETTINGS + "dav.users_addressbook = false;") as site:
        jan, = users("jan", at=site)
        jan.put(jan.calendar + "a", event("a")).expect(201)
        link = publish("jan", at=site)
        assert list(titles(jan, jan.addressbooks)) == ["Default"]
        dav_client.configure(site, "users_addressbook = false;",
                             "users_addressbook = true; dav.links = false;")
        site.ctl("reload")
        assert list(titles(jan, jan.addressbooks)) == ["Default", "~users"]
        Client(site, None).get(link).expect(404)


if murder.has_faults():
    test(deleted_entries_expire_by_their_own_setting)
with started() as node:
    exit_status = dav_client.run_all(test)
sys.exit(exit_status)
