#!/usr/bin/env python3
"""In each topology john uses jane's calendar and address book on another
backend. After kill -9 of any node, an old sync token gives exactly the changes.
"""

import dav_client
import layouts
import murder
from dav_client import Client, card, event
from polling import until

test = murder.Tests()


class Site(layouts.Site):
    def new_node(self):
        return dav_client.listening(super().new_node())


def available(request):
    """503 says that nothing was done, as during an election."""
    return until(lambda: (reply := request()).status != 503 and reply,
                 "a response other than 503", 120)


def event_with_alarm(uid, text):
    """john's alarm is stored apart from jane's event."""
    return event(uid, text, more=("BEGIN:VALARM", "TRIGGER:-PT5M",
                                  "DESCRIPTION:" + text, "END:VALARM"))


class Shared:
    """One of jane's collections, at its place in john's home set."""

    def __init__(self, john, home, make):
        self.path = home + "jane~Default/"
        self.make = make
        assert self.path in john.propfind(home, "D:resourcetype",
                                          depth=1).responses()
        self.etags, self.first = john.sync(self.path)
        assert self.etags == {}
        self.token = self.first
        self.changes = {}  # since self.token
        self.all_changes = {}

    def put(self, john, name, text):
        href = self.path + name
        condition = ({"If_Match": self.etags[href]} if href in self.etags
                     else {"If_None_Match": "*"})
        data = self.make(name, text)
        reply = available(lambda: john.put(href, data, **condition))
        reply.expect(204 if href in self.etags else 201)
        self.etags[href] = self.changes[href] = reply.etag
        assert available(lambda: john.get(href)).expect(200).body == data

    def delete(self, john, name):
        href = self.path + name
        etag = self.etags.pop(href)
        available(lambda: john.delete(href, If_Match=etag)).expect(204)
        self.changes[href] = None

    def expect_changes(self, john):
        self.all_changes.update(self.changes)
        changes, self.token = john.sync(self.path, self.token)
        assert changes == self.changes, (changes, self.changes)
        self.changes = {}
        assert john.sync(self.path, self.token) == ({}, self.token)
        assert john.sync(self.path, self.first)[0] == self.all_changes
        assert john.sync(self.path)[0] == self.etags


def survives_each_node(site, group, collections):
    for victim in site.nodes:
        before, after = (next(node for node in nodes if node is not victim)
                         for nodes in (site.frontends, site.frontends[1::-1]))
        john = Client(before, "john")
        for shared in collections:
            shared.put(john, "doomed-" + victim.name, "soon gone")
            shared.expect_changes(john)
            shared.put(john, "before-" + victim.name, "new")
        fails_over = site.replicas(group, "voter") != [victim]
        victim.kill()
        john = Client(after, "john")
        if not fails_over:  # with two backends, a group has one voter
            for shared in collections:
                john.get(shared.path + "edited").expect(503)
            assert collections[0].path in john.propfind(
                john.calendars, "D:resourcetype", depth=1).responses()
            victim.start(init=False)
        for shared in collections:
            shared.put(john, "edited", "without " + victim.name)
            shared.delete(john, "doomed-" + victim.name)
            shared.expect_changes(john)
        if fails_over:
            victim.start(init=False)
        site.settle(layouts.WAIT_S)
        if victim in site.frontends:
            for shared in collections:
                shared.expect_changes(Client(victim, "john"))


def undeletes_and_publishes(site, link):
    """The link and the deletions date from before each node's death."""
    for node in site.frontends:
        entry = "doomed-" + node.name
        node.ctl("calendar", "undelete", "jane", "Default", entry)
        assert entry.encode() in Client(node, None).get(link).expect(200).body
    site.nodes[0].ctl("calendar", "unpublish", "jane", "Default")
    for node in site.frontends:
        Client(node, None).get(link).expect(404)


def run(layout):
    with Site(layout) as site:
        johns, janes = site.groups_apart()
        site.user_in("john", johns)
        site.user_in("jane", janes)
        john = Client(site.frontends[0], "john")
        jane = Client(site.frontends[1], "jane")
        for path in (jane.calendar, jane.addressbook):
            jane.share(path, john="read write").expect(200)
        collections = [Shared(john, john.calendars, event_with_alarm),
                       Shared(john, john.addressbooks, card)]
        link = site.nodes[0].ctl("calendar", "publish", "jane", "Default")
        survives_each_node(site, janes, collections)
        undeletes_and_publishes(site, link["path"])
        john.close()
        jane.close()

        # To john's own calendar, in another group, and large enough to stream.
        large = event("large", more=["COMMENT:" + "x" * 60] * 20000)
        source, target = jane.calendar + "large", john.calendar + "large"
        for status in (201, 204, 204, 204):  # uploads end in many ways
            jane.put(source, large).expect(status)
        john.request("MOVE", source, Destination=target).expect(201)
        assert john.get(target).expect(200).body == large
        jane.get(source).expect(404)

        jane.share(jane.calendar).expect(200)
        for node in site.frontends:
            Client(node, "john").get(jane.calendar + "edited").expect(404)
        assert not site.frontends[0].status()["bodies"]["bodies"]
        for node in site.nodes:
            node.verify()


@test
def discrete():
    run(layouts.DISCRETE)


@test
def replicated():
    run(layouts.REPLICATED)


@test
def unified():
    run(layouts.UNIFIED)


test.run()
