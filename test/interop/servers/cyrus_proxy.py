#!/usr/bin/env python3
"""One connection works with mailboxes here and on two stock Cyrus backends."""

import concurrent.futures
import itertools
import re
import subprocess

from cyrus_front import Client, Site, masters, stock, text
from interop import murder
from murder import ok
from polling import until
from imap_client import literal

test = murder.Tests()
site = Site()

DATE = '"17-Jul-1996 09:44:25 +0000"'
MARKED = r"(\Flagged \Seen $Label1) %s " % DATE


def three_servers(name):
    """A session of a local user, and its names for a mailbox on each server."""
    site.user(name)
    shared = [site.share(site.user(name + letter, backend), backend, name)
              for letter, backend in (("a", site.first), ("b", site.second))]
    return site.login(name), ["INBOX", *shared]


def describe(client, mailbox):
    """[(flags, date, message)]"""
    client.ok("EXAMINE " + mailbox)
    return [(set(re.search(r"FLAGS \((.*?)\)", line)[1].split()) - {r"\Recent"},
             re.search(r'INTERNALDATE (".*?")',
                       line)[1], line.split("}\r\n", 1)[1][:-1])
            for line in client.data("UID FETCH 1:* (FLAGS INTERNALDATE BODY[])")
            ]


@test
def lists_during_the_first_scan_are_complete():
    """It must run first: only the first LIST scans the directory."""
    site.user("crowd")
    with stock.mupdate(masters.NAME) as master:
        for first in range(0, 5000, 500):
            for tag in [master.begin("ACTIVATE", "many.%d" % number,
                                     site.first.name + "!default", "crowd\tl\t")
                        for number in range(first, first + 500)]:
                master.end(tag)
    clients = [site.login("crowd") for _ in range(6)]
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        for names in pool.map(Client.listed, clients):
            assert len(names) == 5001, len(names)


@test
def a_group_opens_a_mailbox_on_cyrus():
    """Cyrus takes its groups from the system, where games is in games."""
    site.user("games")
    shared = site.share(site.user("referee", site.first), site.first,
                        "group:games", "lr")
    client = site.login("games")
    assert set(client.listed()) == {"INBOX"}
    site.node.ctl("acl-group", "add", "games", "games")
    assert set(client.listed()) == {"INBOX", "Other Users/referee"}
    client.ok("EXAMINE " + shared)


@test
def john_moves_a_message_to_jane_and_back():
    site.user("john")
    jane = site.share(site.user("jane", site.first), site.first, "john")
    john = site.login("john")
    john.add("INBOX", 1, 2)
    assert set(john.listed()) == {"INBOX", "Other Users/jane"}
    john.ok("SELECT INBOX")
    told = john.data("MOVE 1 " + jane)
    assert re.match(r"OK \[COPYUID \d+ 1 1\]", told[0]), told
    assert "1 EXPUNGE" in told, told
    told = john.data("SELECT " + jane)
    assert told[0].startswith("OK [CLOSED]") and "1 EXISTS" in told, told
    assert john.numbers() == [1]
    told = john.data("UID MOVE 1 INBOX")
    assert re.match(r"OK \[COPYUID \d+ 1 3\]", told[0]), told
    assert "1 EXPUNGE" in told, told
    assert john.numbers() == []
    assert john.data("SELECT INBOX")[0].startswith("OK [CLOSED]")
    assert john.numbers() == [2, 1]


@test
def a_user_who_is_unknown_here_logs_in_with_the_backends_password():
    site.first.admin("CREATE", "user.u3")
    box = site.share(site.user("host"), None, "u3")
    client = Client(site.node.imap_port)
    client.fails("AUTHENTICATIONFAILED", "LOGIN u3 wrong")
    client.ok("LOGIN u3 " + stock.PASSWORD)
    client.add("INBOX", 1)
    client.ok("SELECT INBOX")
    client.ok("MOVE 1 " + box)
    assert site.login("host").numbers("INBOX") == [1]


@test
def copies_keep_flags_dates_and_bytes():
    client, boxes = three_servers("copier")
    for source, target in itertools.permutations(boxes, 2):
        client.add(source, 1, options=MARKED)
        client.add(source, 2, options="() %s " % DATE, size=3000000)
        before = describe(client, source)
        assert before[0][:2] == ({r"\Flagged", r"\Seen", "$Label1"}, DATE)
        assert [entry[2] for entry in before] == [text(1), text(2, 3000000)]
        client.ok("SELECT " + source)
        assert re.match(r"OK \[COPYUID \d+ \d+:\d+ \d+:\d+\]",
                        client.command("COPY 1:2 " + target))
        assert describe(client, source) == before
        client.ok("SELECT " + source)
        client.ok("MOVE 1:* " + target)
        assert client.numbers() == []
        assert describe(client, target) == before * 2, (source, target)
        client.ok("SELECT " + target)
        client.ok(r"STORE 1:* +FLAGS.SILENT (\Deleted)")
        client.ok("CLOSE")


@test
def a_move_takes_several_batches_and_spares_other_deleted_messages():
    client, (inbox, first, second) = three_servers("mover")
    numbers = list(range(1, 1004))
    client.add(first, *numbers[:600])
    client.add(first, *numbers[600:])
    client.add(first, 9999, options=r"(\Deleted) ")
    for source, target in ((first, second), (second, inbox)):
        client.ok("SELECT " + source)
        told = client.data("MOVE 1:1003 " + target)
        assert re.match(r"OK \[COPYUID \d+ 1:1003 1:1003\]", told[0]), told[0]
    assert client.numbers(inbox) == numbers
    assert client.numbers(second) == []
    assert client.numbers(first) == [9999]


@test
def keywords_never_fail_a_move_from_cyrus():
    client, (inbox, first, _) = three_servers("tagger")
    known = {f"{n:0100}" for n in range(50)}
    for start in range(0, 4224, 128):  # MAILBOX_KEYWORDS_MAX
        client.add(inbox, start, options="(%s) " % " ".join(
            f"{n:0100}" for n in range(start, start + 128)))
    for count, kept, lost in ((1, set(), "another"), (1, set(), "w" * 101),
                              (30, known, "")):
        client.add(first, *range(count))
        client.ok("SELECT " + first)
        client.ok("STORE 1:* FLAGS (%s)" % (lost or " ".join(kept)))
        client.ok("MOVE 1:* " + inbox)
        assert client.numbers() == []
        assert [flags for flags, _, _ in describe(client, inbox)[-count:]] == [
            kept] * count
        site.node.await_log('stored without keywords such as "' + lost[:100])


@test
def a_refused_move_changes_nothing():
    client, boxes = three_servers("tight")
    site.second.admin("SETQUOTA", "user.tightb", "(STORAGE 20)")
    for source in boxes[:2]:
        client.add(source, 1)
        client.add(source, 2, size=100000)
        client.ok("SELECT " + source)
        assert client.command("MOVE 1:2 " + boxes[2]).startswith("NO ")
        client.fails("TRYCREATE", "MOVE 1:2 nowhere")
        assert client.numbers() == [1, 2]
    assert client.command(
        "APPEND %s %s" % (boxes[2], literal(text(3, 100000)))).startswith("NO ")
    assert client.numbers(boxes[2]) == []


@test
def folders_are_made_at_their_owner_under_our_names():
    for name, backend in (("dots", site.first), ("slashes", site.second)):
        client = site.login(site.user(name, backend))
        client.ok("CREATE work")
        client.ok("CREATE work/&AOQ-")
        client.fails("ALREADYEXISTS", "CREATE work")
        client.add("work/&AOQ-", 1)
        client.ok("RENAME work v1.2")
        assert set(client.listed()) == {"INBOX", "v1.2", "v1.2/&AOQ-"}
        assert client.listed('LIST "" %')["v1.2"] == {r"\HasChildren"}
        assert client.data("STATUS v1.2/&AOQ- (MESSAGES APPENDLIMIT)")[
            0].startswith("STATUS v1.2/&AOQ- (MESSAGES 1 APPENDLIMIT ")
        client.ok("SELECT v1.2/&AOQ-")
        client.ok("COPY 1 INBOX")
        assert client.data("DELETE v1.2/&AOQ-")[-1].startswith("OK [CLOSED]")
        assert client.command("FETCH 1 UID").startswith("BAD ")
        client.fails("NONEXISTENT", "SELECT v1.2/&AOQ-")
        assert client.numbers("INBOX") == [1]
    site.share("dots", site.first, "slashes")
    client.fails("CANNOT", 'RENAME v1.2 "Other Users/dots/x"')


@test
def rights_are_checked_before_the_backend_hears_of_a_command():
    owner = site.login(site.user("owner", site.first))
    guest = site.login(site.user("guest"))
    owner.add("INBOX", 1)
    guest.add("INBOX", 2)
    box = '"Other Users/owner"'
    for command in ("SELECT %s", "STATUS %s (MESSAGES)", "DELETE %s",
                    "GETACL %s", "MYRIGHTS %s", "SUBSCRIBE %s"):
        guest.fails("NONEXISTENT", command % box)
    guest.fails("TRYCREATE", "APPEND %s {5}" % box)
    guest.fails("NOPERM", 'CREATE "Other Users/owner/x"')
    owner.ok("SETACL INBOX guest l")
    assert "Other Users/owner" in guest.listed()
    guest.ok("SELECT INBOX")
    for command in ("COPY 1 %s", "SELECT %s", "APPEND %s {5}",
                    "SETACL %s guest lra"):
        guest.fails("NOPERM", command % box)
    assert stock.said(" guest PLAIN") == 0 < stock.said(" owner PLAIN")
    owner.ok("SETACL INBOX guest +r")
    assert re.fullmatch("ACL INBOX owner \\w+ guest lr",
                        owner.data("GETACL INBOX")[0])
    assert guest.data("MYRIGHTS " + box) == ["MYRIGHTS %s lr" % box]
    assert guest.command("SELECT " + box).startswith("OK [READ-ONLY]")
    guest.fails("NOPERM", "MOVE 1 INBOX")
    assert guest.numbers() == [1]
    owner.ok("DELETEACL INBOX guest")
    guest.begin("FETCH 1 BODY[]")
    assert [line[:5] for line in guest.last_responses()] == ["* BYE"]


@test
def subscriptions_and_special_use_stay_as_they_were():
    site.user("u1", site.second)
    direct = site.second.imap("u1")
    ok(direct.xatom("CREATE", r"Outbox (USE (\Sent))"))
    ok(direct.create("old"))
    ok(direct.subscribe("old"))
    others = [site.share(site.user("far", site.first), site.first, "u1"),
              site.share(site.user("near"), None, "u1")]
    client = site.login("u1")
    assert r"\Sent" in client.listed()["Outbox"]
    assert set(client.listed('LSUB "" *')) == {"old"}
    client.ok(r"CREATE Bin (USE (\Trash))")
    assert set(client.listed('LIST (SPECIAL-USE) "" *')) == {"Outbox", "Bin"}
    for name in ("Bin", *others):
        client.ok("SUBSCRIBE " + name)
    client.ok("UNSUBSCRIBE old")
    assert set(site.login("u1").listed('LIST (SUBSCRIBED) "" *')) == {
        "Bin", "Other Users/far", "Other Users/near"}
    assert [line.split()[-1] for line in ok(direct.lsub())] == [b"Bin"]
    for name in ("Bin", *others):
        client.ok("UNSUBSCRIBE " + name)
    assert client.listed('LSUB "" *') == {}
    assert set(client.listed()) == {"INBOX", "Outbox", "old", "Bin",
                                    "Other Users/far", "Other Users/near"}


@test
def list_status_asks_every_server():
    client, boxes = three_servers("counter")
    expected = {}
    for count, box in enumerate(boxes, 1):
        client.add(box, *range(count))
        expected[box] = count
    for number in range(70):
        name = '"Other Users/countera/f%d"' % number
        client.ok("CREATE " + name)
        expected[name] = 0
    found = (re.fullmatch(r"STATUS (.*) \(MESSAGES (\d+)\)", line)
             for line in client.data('LIST "" * RETURN (STATUS (MESSAGES))'))
    assert sorted((match[1], int(match[2])) for match in found if match) \
        == sorted(expected.items())


@test
def sorting_works_on_each_server():
    client, boxes = three_servers("sorter")
    for box in boxes:
        client.add(box, 3, 1, 2)
        client.ok("SELECT " + box)
        assert client.data("SORT (SUBJECT) UTF-8 ALL") == ["SORT 2 3 1"]
        assert client.data("UID THREAD REFERENCES UTF-8 2:3") == [
            "THREAD (2)(3)"
        ]
    client.fails("CANNOT", "SEARCH RETURN (UPDATE) ALL")
    client.fails("CANNOT", "ESEARCH IN (personal) ALL")


@test
def only_what_all_can_do_is_offered():
    extra = {"IMAP4rev2", "UTF8=ACCEPT", "SEARCHRES", "CONTEXT=SEARCH",
             "CONTEXT=SORT", "MULTISEARCH", "PARTIAL", "CATENATE", "REPLACE",
             "METADATA", "LIST-METADATA", "NOTIFY", "ESORT", "PREVIEW",
             "SEARCH=FUZZY"}
    backends = (site.first, site.second)
    for backend in backends:
        site.node.ctl("backend", "remove", backend.name, "--yes")
    local = site.login(site.user("alone"))
    ours = set(local.data("CAPABILITY")[0].split())
    local.ok("ENABLE IMAP4rev2")
    for backend in backends:
        backend.register(site.node)
    client = site.login(site.user("u2", site.first))
    offered = set(client.data("CAPABILITY")[0].split())
    assert ours - offered == extra, ours - offered
    theirs = set(ok(site.first.imap("u2").capability())[0].decode().split())
    assert {name.split("=")[0] for name in offered - theirs} <= {
        "CAPABILITY", "APPENDLIMIT", "RIGHTS", "SASL-IR",
        "QUOTA", "QUOTASET",  # the frontend answers for these itself
        "UNAUTHENTICATE"}, offered - theirs
    assert client.data("ENABLE IMAP4rev2 QRESYNC") == ["ENABLED QRESYNC"]
    local.fails("UNAVAILABLE",
                "SELECT " + site.share("u2", site.first, "alone"))


@test
def enable_is_replayed_on_each_backend():
    client, boxes = three_servers("syncer")
    client.add(boxes[1], 1, 2)  # this connection is older than the ENABLE
    client.ok("ENABLE QRESYNC")
    client.add(boxes[2], 1, 2)
    for box in boxes[1:]:
        picture = " ".join(client.data("SELECT " + box))
        state = [re.search(name + r" (\d+)", picture)[1]
                 for name in ("UIDVALIDITY", "HIGHESTMODSEQ")]
        assert "MODSEQ" in client.data(r"STORE 1 +FLAGS (\Deleted)")[0]
        assert "VANISHED 1" in client.data("EXPUNGE")
        client.ok("UNSELECT")
        assert "VANISHED (EARLIER) 1" in client.data(
            "SELECT %s (QRESYNC (%s %s))" % (box, *state))


@test
def searches_literals_and_pipelines_pass():
    client = site.login(site.user("seeker", site.second))
    client.add("INBOX", 1, 2, 3)
    assert client.command("SELECT {5}").startswith("+")
    client.send("INBOX\r\n")
    assert client.finish().startswith("OK [READ-WRITE]")
    assert client.command("SEARCH SUBJECT {9}").startswith("+")
    client.send("message 2 NOT BODY %s\r\n" % literal("x {1}\r\n9 LOGOUT"))
    assert client.finish().startswith("OK") and client.untagged == [
        "* SEARCH 2"
    ]
    assert client.data("UID SEARCH RETURN (COUNT) ALL") == [
        'ESEARCH (TAG "a") UID COUNT 3'
    ]
    snowman = "\N{SNOWMAN}"
    client.ok("CREATE other")
    client.ok("APPEND other " + literal(
        "Content-Type: text/plain; charset=utf-8\r\n\r\n%s\r\n" % snowman))
    client.ok("SELECT other")
    assert client.data("SEARCH RETURN (MIN) BODY "
                       + literal(snowman)) == ['ESEARCH (TAG "a") MIN 1']
    client.ok("SELECT INBOX")
    client.send("a FETCH 1 UID\r\na CAPABILITY\r\na FETCH 3 UID\r\n")
    for expected in ("1 FETCH (UID 1)", "CAPABILITY ", "3 FETCH (UID 3)"):
        assert client.finish().startswith("OK")
        assert client.untagged[0].startswith("* " + expected), client.untagged
    # A bad end of a MULTIAPPEND stores none of its messages.
    assert client.command("APPEND INBOX %s junk"
                          % literal(text(4))).startswith("BAD ")
    assert client.command("APPEND INBOX %s {0+}\r\n"
                          % literal(text(5))).startswith("NO ")
    assert client.numbers() == [1, 2, 3]


@test
def idle_reports_what_others_do():
    site.user("idler", site.first)
    idler, other = site.login("idler"), site.login("idler")
    idler.ok("SELECT INBOX")
    assert idler.command("IDLE").startswith("+")
    other.add("INBOX", 1)
    idler.until(r"\* 1 EXISTS")
    other.ok("SELECT INBOX")
    other.ok(r"STORE 1 +FLAGS (\Flagged)")
    idler.until(r"\* 1 FETCH .*\\Flagged")
    idler.send("DONE\r\n")
    assert idler.finish().startswith("OK")
    assert idler.numbers() == [1]


@test
def what_is_not_on_a_registered_backend_stays_invisible():
    client = site.login(site.user("viewer", site.first))
    client.ok("CREATE gone")
    client.ok("DELETE gone")
    with stock.mupdate(site.node.master) as master:
        for name, location in (("elsewhere", "be9.murder.test!default"),
                               ("user.viewer.#calendars", site.first.name),
                               ("DELETED.user.viewer.x.5F", site.first.name)):
            master.activate(name, location, "viewer\tlrswi\t")
    assert set(client.listed()) == {"INBOX"}
    client.fails("NONEXISTENT", 'SELECT "Shared Folders/elsewhere"')
    site.first.admin("CREATE", "news")
    site.first.admin("DELETEACL", "news", "anyone")
    site.first.admin("SETACL", "news", "viewer", "lrswi")
    client.add('"Shared Folders/news"', 1)
    assert client.numbers('"Shared Folders/news"') == [1]


@test
def a_backend_connection_ends_with_its_client():
    def connections():
        with open("/proc/net/tcp", encoding="ascii") as file:
            return {line.split()[1] for line in file
                    if line.split()[2:4] == ["0301007F:008F", "01"]}

    site.user("leaver", site.first)
    before = connections()
    client = site.login("leaver")
    client.add("INBOX", 1, size=20000000)
    client.ok("SELECT INBOX")
    mine = connections() - before
    assert len(mine) == 1
    client.begin("FETCH 1 BODY[]")
    client.read(100000)
    client.close()
    until(lambda: not mine & connections(), "the connection stays", 90)


# The last test: it gives the second backend to another master.
@test
def writes_are_read_back_while_the_cluster_follows_an_old_master():
    client = site.login(site.user("follower", site.second))
    with stock.Cyrus("mu") as old:
        site.second.__exit__()
        site.second.configure(old.name)
        site.second.revive()
        with subprocess.Popen(
                [murder.BUILD + "/murderctl", "--socket",
                 site.node.data + "/admin.sock", "migrate", "from-mupdate",
                 old.name, "murder", "--follow"], stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL, text=True) as follower:
            try:
                follower.stdin.write(stock.PASSWORD + "\n")
                follower.stdin.close()
                site.second.admin("CREATE", "user.follower.first")
                until(lambda: "first" in client.listed(), "no update", 90)
                client.ok("CREATE a")
                client.add("a", 1)
                client.ok("RENAME a b")
                assert client.numbers("b") == [1]
                client.ok("DELETE first")
                assert set(client.listed()) == {"INBOX", "b"}
            finally:
                follower.kill()


site.run(test)
