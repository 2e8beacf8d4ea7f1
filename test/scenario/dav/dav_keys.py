#!/usr/bin/env python3
"""A query by UID or name of a large collection finds exactly what matches."""

import pathlib
import re

import cluster
import dav_client
import murder
from dav_client import Client, card, element, event, prop
from jmap_site import run_all, same
from polling import until

test = murder.Tests()
COUNT = 520  # more than a page


class Site(cluster.Cluster):
    def new_node(self):
        return dav_client.listening(super().new_node())


def text(value, attributes=""):
    return f"<C:text-match {attributes}>{value}</C:text-match>"


def having(name, *tests, attributes=""):
    return (f'<C:prop-filter name="{name}" {attributes}>{"".join(tests)}'
            "</C:prop-filter>")


def found(client, path, kind, content):
    """Twice: the first query may still derive keys."""
    first, second = (sorted(
        href.split("/")[-1] for href in client.report(
            path, kind, prop("D:getetag") + content).expect(207).responses())
        for _ in range(2))
    same(first, second)
    return first


def fill(client, path, make):
    for n in range(COUNT):
        client.put(f"{path}{n}", make(f"id-{n:04}", f"Name {n:04}")).expect(201)


@test
def cards_are_found_in_every_collation_and_after_changes():
    SITE[0].user("ann")
    ann, other = Client(FRONTEND, "ann"), Client(SITE[0], "ann")
    book = ann.addressbook

    def cards(*tests, attributes=""):
        content = f'<C:filter {attributes}>{"".join(tests)}</C:filter>'
        return found(ann, book, "CR:addressbook-query",
                     content.replace("C:", "CR:"))

    other.propfind(book, "D:displayname")
    fill(other, book, card)
    other.put(book + "jose", card("j", "José\\, Ma\r\n ria")).expect(201)
    other.put(book + "long", card("l", "x" * 5000 + "tail")).expect(201)
    same(cards(having("FN", text("name 0517"))), ["517"])
    same(cards(having("uid", text("ID-0007", 'match-type="equals"'))), ["7"])
    same(cards(having("FN", text("JOSÉ, maria"))), ["jose"])
    same(cards(having("FN", text("jose"))), ["jose"])
    same(cards(having("FN", text("osé", 'collation="i;octet"'))), ["jose"])
    same(cards(having("FN", text("JOSé", 'collation="i;ascii-casemap"'))),
         ["jose"])
    same(cards(having("FN", text("josé", 'collation="i;octet"'))), [])
    same(cards(having("FN", text("tail"))), ["long"])
    same(cards(having("FN", text("id-0007"))), [])
    same(len(cards(having("FN", text("name")))), COUNT)
    no_name = text("name", 'negate-condition="yes"')
    same(cards(having("FN", text("0003"), no_name)), ["3", "jose", "long"])
    same(cards(having("FN", no_name, text("jos"), attributes='test="allof"')),
         ["jose"])
    same(cards(having("FN", text("0003")), having("UID", text("0004"))),
         ["3", "4"])
    either = having("FN", text("0003")), having("VERSION", text("3"))
    same(len(cards(*either)), COUNT + 2)
    same(cards(*either, attributes='test="allof"'), ["3"])
    other.put(book + "3", card("id-0003", "Changed")).expect(204)
    other.delete(book + "4").expect(204)
    same(cards(having("FN", text("0003"), text("0004"))), [])
    same(cards(having("FN", text("changed"))), ["3"])


@test
def events_are_found_by_what_their_reader_sees():
    for name in "bob", "eve":
        SITE[0].user(name)
    bob, eve = Client(SITE[0], "bob"), Client(FRONTEND, "eve")

    def events(client, test):
        return found(client, bob.calendar, "C:calendar-query", element(
            "C:filter", '<C:comp-filter name="VCALENDAR"><C:comp-filter '
            f'name="VEVENT">{test}</C:comp-filter></C:comp-filter>'))

    bob.propfind(bob.calendar, "D:displayname")
    fill(bob, bob.calendar, event)
    bob.put(bob.calendar + "p", event("own", "Secret", more=["CLASS:PRIVATE"]))
    bob.share(bob.calendar, eve="read").expect(200)
    for client in bob, eve:
        same(events(client, having("UID", text("id-0300"))), ["300"])
        same(events(client, having("UID", text("OWN"))), ["p"])
        same(events(client, having("SUMMARY", text("name 0009"))), ["9"])
    same(events(bob, having("SUMMARY", text("secret"))), ["p"])
    same(events(eve, having("SUMMARY", text("secret"))), [])
    eve.put(bob.calendar + "5", event("id-0005", "Name 0005", more=(
        "BEGIN:VALARM", "UID:mine", "ACTION:AUDIO", "TRIGGER:-PT5M",
        "END:VALARM"))).expect(204)
    same(events(eve, '<C:comp-filter name="VALARM">'
                + having("UID", text("mine")) + "</C:comp-filter>"), ["5"])
    shown = eve.get(bob.calendar + "p").body.decode().split("SUMMARY:")[1]
    same(events(eve, having("SUMMARY", text(shown.split()[0]))), ["p"])


@test
def keys_are_derived_of_bodies_that_were_damaged_at_first():
    def bytes_read():
        io = pathlib.Path(f"/proc/{site[1].process.pid}/io").read_text()
        return int(re.search(r"rchar: (\d+)", io)[1])

    def is_cheap():
        before = bytes_read()
        same(found(cat, cat.addressbook, "CR:addressbook-query", element(
            "C:filter", having("FN", text("0017"))).replace("C:", "CR:")),
             ["17"])
        return bytes_read() - before < COUNT * 10

    with Site(2, "mail_groups = 1;") as site:
        site.user("cat")
        cat = Client(site[0], "cat")
        cat.propfind(cat.addressbook, "D:displayname")
        fill(cat, cat.addressbook, card)
        site.settle()
        site[1].stop()
        site[1].start()
        site.settle()
        for path in pathlib.Path(site[1].data).glob("bodies/**/*.seg"):
            with path.open("r+b") as file:
                file.write(bytes(path.stat().st_size))
        cat = Client(site[1], "cat")
        until(is_cheap, "each query reads all cards")


with Site(1) as SITE:
    FRONTEND = SITE.add_frontend()
    status = run_all(test)
raise SystemExit(status)
