"""The topologies of docs/topologies.md: one suite that passes unchanged in each
of them, and the failure tables of that page, row by row.

The programs topology_*.py run them.
"""

import imaplib
import os
import re

import layouts
import murder
from murder import message, ok
from polling import until

PAGE = os.path.join(murder.ROOT, "docs/topologies.md")
JANE = '"Other Users/jane"'
# More than the windows of a forwarded stream hold.
LARGE = message(1) + b"".join(b"%070d\r\n" % line for line in range(30000))


def deliver(node, number, *users):
    with node.lmtp() as lmtp:
        answers = lmtp.deliver("a@example.org", users, message(number))
    return {code for code, _ in answers.values()}


def contents(imap, mailbox):
    if ok(imap.select(mailbox)) == [b"0"]:
        return []
    return [part[1] for part in ok(imap.fetch("1:*", "(BODY.PEEK[])"))
            if isinstance(part, tuple)]


def add_users(site):
    """john and jane on different backends; john may write to her INBOX."""
    site.johns, site.janes = site.groups_apart()
    site.user_in("john", site.johns)
    site.user_in("jane", site.janes)
    with site.frontends[1].imap("jane") as imap:
        ok(imap.setacl("INBOX", "john", "lrswite"))


# ---- the suite ----

def a_message_goes_to_jane_and_back(site):
    """One connection, two backends."""
    # After an election one node may lead both, until the planner moves one.

    def leaders_differ():
        return (len({site.leader(site.johns), site.leader(site.janes)} - {None})
                == 2)

    until(leaders_differ, "different leaders", 120)
    text = LARGE
    with site.frontends[0].imap("john") as imap:
        ok(imap.append("INBOX", r"(\Flagged $Work)",
                       '"24-Nov-2026 18:00:00 +0000"', text))
        for source, target in (("INBOX", JANE), (JANE, "INBOX")):
            assert ok(imap.select(source)) == [b"1"]
            ok(imap.uid("MOVE", "1:*", target))
            assert contents(imap, source) == []
            assert contents(imap, target) == [text]
            data = ok(imap.fetch("1", "(FLAGS INTERNALDATE)"))[0]
            for kept in (rb"\Flagged", b"$Work", b"24-Nov-2026 18:00:00"):
                assert kept in data, data
        ok(imap.copy("1", JANE))
    with site.frontends[1].imap("jane") as imap:
        assert contents(imap, "INBOX") == [text]


def every_node_takes_deliveries(site):
    for number, node in enumerate(site.nodes, 100):
        assert deliver(node, number, "john", "jane") == {250}, node.name
    for node in site.frontends:
        for user in ("john", "jane"):
            with node.imap(user) as imap:
                texts = contents(imap, "INBOX")[1:]
            assert len(texts) == len(site.nodes), (node.name, user)
            for number, text in enumerate(texts, 100):
                assert text.endswith(message(number)), text


def frontends_see_each_others_changes(site):
    one, other = (node.imap("john") for node in site.frontends[:2])
    ok(one.create("Lists"))
    ok(one.rename("Lists", "News"))
    assert ok(other.select("News")) == [b"0"]
    other.send(b"i IDLE\r\n")
    assert other.readline().startswith(b"+ ")
    ok(one.append("News", None, None, message(2)))
    assert other.readline() == b"* 1 EXISTS\r\n"
    other.send(b"DONE\r\n")
    while not other.readline().startswith(b"i OK"):
        pass
    ok(other.store("1", "+FLAGS", r"(\Answered)"))
    ok(one.select("News"))
    assert ok(one.search(None, 'ANSWERED BODY "message 2"')) == [b"1"]
    one.logout()
    other.logout()


def only_frontends_admit_users(site):
    for node in site.nodes:
        with node.imap() as imap:
            try:
                imap.login("john", murder.PASSWORD % "john")
                assert "frontend" in node.roles, node.name
            except imap.error as error:
                assert "frontend" not in node.roles, (node.name, error)
                assert "not a frontend" in str(error), error


def only_backends_store_mail(site):
    groups = [row["group"] for row in site.status()["cluster_groups"]]
    for node in site.nodes:
        status = node.status()
        here = sorted(row["group"] for row in status["groups"])
        if "backend" not in node.roles:
            assert here == [0] and not status["bodies"]["bodies"], status
        elif site.layout.replicas == "all":
            assert here == groups, (node.name, here)
    site.settle()
    for node in site.having("backend"):
        node.verify()


def any_node_administers(site):
    """A new key needs an answer from every member."""
    for node in (site.frontends[0], site.having("backend")[-1]):
        node.user("by-" + node.name)
        node.ctl("key", "rotate")
        site.settle()
    names = {user["name"] for user in site[0].ctl("user", "list")["users"]}
    assert "by-" + site.frontends[0].name in names, names


SUITE = (a_message_goes_to_jane_and_back, every_node_takes_deliveries,
         frontends_see_each_others_changes, only_frontends_admit_users,
         only_backends_store_mail)


def expect_no_alarm(site):
    site.settle()
    for node in site.nodes:
        with open(node.log, encoding="utf-8", errors="replace") as log:
            alarms = [line for line in log
                      if re.search(r"link failed|trouble", line)]
        assert not alarms, (node.name, alarms)

        def linked(node=node):
            return all(link["up"] for link in node.status()["links"])

        until(linked, "all links", 120)
        page = node.ctl_text("status")
        assert "remedy" not in page and "not enforced" not in page, page


def run_suite(site):
    add_users(site)
    if site.filtered:
        site.denied()  # a node dials all members until it has their roles
    for check in SUITE:
        check(site)
    expect_no_alarm(site)
    assert not site.filtered or site.denied() == 0
    any_node_administers(site)


# ---- the failure tables ----

def voters(site):
    return site.replicas(site.johns, "voter")


VICTIMS = {
    "One frontend": lambda site: site.frontends[1:2],
    "One master": lambda site: site.replicas(0, "voter")[:1],
    "Two masters": lambda site: site.replicas(0, "voter")[:2],
    "The group's standby": lambda site: site.replicas(site.johns, "standby"),
    "The group's voter": voters,
    "Both backends": lambda site: site.having("backend"),
    "One backend": lambda site: voters(site)[:1],
    "One full node": lambda site: voters(site)[:1],
    "Two full nodes": lambda site: voters(site)[:2],
    "Two backends that vote": lambda site: sorted(
        voters(site), key=lambda node: "master" not in node.roles)[:2],
    "All backends but one": lambda site: site.having("backend")[:-1],
}


def can_log_in(node):
    node.imap("john").logout()
    return True


def can_read(node):
    with node.imap("john") as imap:
        return (imap.select("INBOX", readonly=True)[0] == "OK" and imap.fetch(
            "1", "(BODY.PEEK[])")[1][0][1] == LARGE)


def can_store(node):
    codes = deliver(node, 3, "john")
    assert codes <= {250, 451}, codes
    return codes == {250}


def can_change_folders(node):
    with node.imap("john") as imap:
        try:
            return (imap.create("Probe")[0] == "OK"
                    and imap.delete("Probe")[0] == "OK")
        except imaplib.IMAP4.abort:
            return False


PROBES = {"Log in": can_log_in, "Read mail": can_read, "Store mail": can_store,
          "Change folders": can_change_folders}


def failure_table(layout):
    """[(what stops, {probe: whether it works})] from the page."""
    with open(PAGE, encoding="utf-8") as file:
        section = file.read().split("\n## %s\n" % layout.name.title())[1]
    table = re.search(r"^\| Down \|.*?\n\n", section, re.M | re.S).group(0)
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")]
                      for line in table.strip().splitlines())
    assert head[1:] == list(PROBES) and rows, head
    return [(row[0], {probe: {"yes": True, "no": False}[cell]
                      for probe, cell in zip(head[1:], row[1:], strict=True)})
            for row in rows]


def check_row(site, down, expected):
    front = site.frontends[0]
    victims = VICTIMS[down](site)
    assert victims and front not in victims, down
    for node in victims:
        node.kill()
    if not all(expected.values()):
        until(lambda: front.status()["health"]["state"] == "stopped", down, 120)
    found = {name: probe(front) for name, probe in PROBES.items()}
    assert found == expected, (down, found)
    for node in victims:
        node.start()
    site.settle(layouts.WAIT_S)


def run_short(layout):
    """The suite without administration and failures."""
    with layouts.Site(layout) as site:
        add_users(site)
        for check in SUITE:
            check(site)


def run_all(layout):
    with layouts.Site(layout) as site:
        run_suite(site)
        for down, expected in failure_table(layout):
            check_row(site, down, expected)
        assert all(probe(site.frontends[1]) for probe in PROBES.values())
