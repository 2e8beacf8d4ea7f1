#!/usr/bin/env python3
"""Reading mail that is in the bucket: what it costs, and how it fails."""

import contextlib
import re
import threading
import time

import backup_site
import jmap_site
import line_clients
import murder
from bucket_site import local_bodies, new_key
from bucket_site.reading import ReadingSite
from imap_client import Imap, literal
from polling import until
from s3_double import CUT_REPLY, DOWN, GARBLE_REPLY, HANG, THROTTLE, S3Double

test = murder.Tests()

TWO_GROUPS = "mail_groups = 2;"
NO_PAUSE = "object_pause_ms=0"
NO_STREAKS = NO_PAUSE + ",object_streak_ms=0"
ANY_STREAK = NO_PAUSE + ",object_streak_ms=600000"
PATIENT = NO_STREAKS + ",object_read_stall_ms=600000"
TRIES = 3  # of one request


def is_for_mail(seen):
    """It is neither a probe nor a read of the bucket's identity."""
    return seen.range not in (None, "bytes=0-0")


class Site(ReadingSite):
    def move_out(self, left=0):
        """Afterwards the nodes have only `left` bodies, and nothing cached."""
        self.flush()
        for node in self.living():
            until(lambda node=node: node.sweep() and local_bodies(node) == left,
                  node.diagnosis)
        self.store.reset_counts()

    def reads(self):
        """The requests, without the nodes' probes of the bucket."""
        return [seen for seen in self.store.requests
                if seen.method == "GET" and is_for_mail(seen)]

    def old_mail(self, count, size=2000):
        self.user("john")
        texts = [murder.noise(number, size) for number in range(count)]
        imap = inbox(self[0])
        for at in range(0, count, 100):
            imap.ok(b"APPEND INBOX" + b"".join(
                b' "01-Jan-2020 12:00:00 +0000" ' + literal(text)
                for text in texts[at:at + 100]))
        self.move_out()
        return texts


def inbox(node, user="john"):
    return Imap(node.imap_port, user, mailbox="INBOX")


def shared_folder_of_another_group(site):
    """Returns the name under which john can write to jane's INBOX."""
    site.user("jane")
    groups = {user["group"] for user in site[0].ctl("user", "list")["users"]}
    assert len(groups) == 2, groups
    inbox(site[0], "jane").ok("SETACL INBOX john lrswite")
    return re.search(r'"[^"]*jane[^"]*"|\S*jane\S*',
                     inbox(site[0]).text('LIST "" *jane'))[0]


@test
def one_message_costs_one_request():
    with Site(3, tune=NO_STREAKS) as site:
        site.user("john")
        texts = site.fill("john", range(5)) + site.fill("john", [5], 3000000)
        site.move_out()
        front = site.add_frontend()
        site.store.delay = 1.2  # longer than a reader waits for a peer
        for uid, node in ((1, site[1]), (3, front), (6, site[2])):
            site.store.reset_counts()
            imap = inbox(node)
            assert imap.body(uid) == texts[uid - 1]
            assert imap.body(uid, "TEXT") in texts[uid - 1]
            imap.ok("UID FETCH %d (BODY.PEEK[]<300.20> BINARY.PEEK[1] PREVIEW)"
                    % uid)
            assert len(site.reads()) == 1, site.reads()
            assert site.store.bytes_sent() < len(texts[uid - 1]) * 1.01 + 100
        assert [local_bodies(node) for node in site.nodes[:3]] == [0, 0, 0]


@test
def lists_and_searches_of_headers_cost_no_request():
    with Site() as site:
        site.old_mail(20)
        site.store.inject(DOWN)
        imap = inbox(site[0])
        assert len(imap.ok("FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE "
                           "BODYSTRUCTURE BODY.PEEK[HEADER.FIELDS "
                           "(From List-Id)])")) == 20
        assert imap.data('SEARCH SUBJECT "message 13" FROM john TO jane '
                         "SENTSINCE 1-Jan-2026") == ["SEARCH 14"]
        assert imap.data("SEARCH HEADER Message-ID <3@") == ["SEARCH 4"]
        imap.ok("SORT (SUBJECT DATE FROM) UTF-8 ALL")
        imap.ok("THREAD REFERENCES UTF-8 ALL")
        imap.ok("CREATE Other")
        imap.ok("COPY 1:3 Other")
        imap.ok("MOVE 4 Other")
        john = jmap_site.User(site[0], "john", is_new=False)
        ids = john.query({"subject": "message 13"})
        assert len(ids) == 1 and john.get(
            "Email", ids[0], properties=["subject", "threadId"]
        )["subject"] == "message 13"
        assert len(site.reads()) == 0, site.reads()


@test
def readers_of_a_whole_mailbox_read_ahead():
    count = 1500

    def synchronise(imap):
        assert site.texts(site[0], "john") == texts

    def backwards(imap):
        for uid in range(count, 0, -1):
            assert imap.body(uid) == texts[uid - 1]

    def search(imap):
        assert imap.data('SEARCH BODY "of message 1499"') == ["SEARCH 1500"]

    def back_up(imap):
        with backup_site.directory() as path:
            backup_site.run(site[0], "backup", path)

    with Site(tune=ANY_STREAK) as site:
        texts = site.old_mail(count, 8000)
        for read in (synchronise, backwards, search, back_up):
            site[0].stop()
            site[0].start()
            site.store.reset_counts()
            read(inbox(site[0]))
            assert 0 < len(site.reads()) <= 30, (read, site.reads())
            assert site.store.bytes_sent() < 1.5 * site.bucket.size(), read


@test
def a_reader_of_scattered_messages_reads_nothing_else():
    with Site(tune=ANY_STREAK) as site:
        texts = site.old_mail(100, 8000)
        imap = inbox(site[0])
        for uid in (100, 75, 50, 25, 1):
            assert imap.body(uid) == texts[uid - 1]
        assert len(site.reads()) == 5 and site.store.bytes_sent() < 45000


@test
def a_mailbox_in_many_objects_is_read_from_several_at_once():
    def round_trips():
        """Requests that arrive within a reply's delay share one."""
        starts = [0]
        for time_s in arrivals:
            if time_s - starts[-1] >= site.store.delay:
                starts.append(time_s)
        return len(starts) - 1

    days = 24
    with Site(tune=ANY_STREAK) as site:
        site.user("john")
        texts = []
        for day in range(days):
            texts += site.fill("john", range(3 * day, 3 * day + 3))
            site.fill("john", [100 + day], 50000, "Other")
            site.flush()
        site.move_out()
        site.store.delay = 0.2
        site.store.on_request = lambda seen: (
            is_for_mail(seen) and arrivals.append(time.monotonic()))
        for step in (1, -1):
            site[0].stop()
            site[0].start()
            site.store.reset_counts()
            arrivals = []
            imap = inbox(site[0])
            for uid in range(1, len(texts) + 1)[::step]:
                assert imap.body(uid) == texts[uid - 1]
            assert len(site.reads()) <= days + 2, site.reads()
            assert round_trips() < days / 2, arrivals
            assert site.store.bytes_sent() < site.bucket.size() / 3


@test
def a_small_cache_and_small_requests_serve_any_message():
    tune = ANY_STREAK + ",object_cache=4000000,object_request_max=100000"
    with Site(tune=tune) as site:
        site.user("john")
        texts = (site.fill("john", range(60), 100000)
                 + site.fill("john", [60], 5000000))
        site.move_out()
        for _ in range(2):
            assert site.texts(site[0], "john") == texts


@test
def one_fetch_may_need_more_bodies_than_the_cache_holds():
    with Site(tune=NO_STREAKS + ",object_cache=4000000") as site:
        site.user("john")
        texts = site.fill("john", range(24), 600000)
        site.move_out()
        parts = inbox(site[0]).ok("FETCH 1:* BODY.PEEK[TEXT]<500000.9>")
        assert len(parts) == len(texts)
        john = jmap_site.User(site[0], "john", is_new=False)
        emails = john.call("Email/get", ids=john.query({}),
                           properties=["bodyValues"], maxBodyValueBytes=9,
                           fetchAllBodyValues=True)["list"]
        assert len(emails) == len(texts)


@test
def an_outage_gives_temporary_errors_and_no_partial_answer():
    with Site(3, tune=NO_STREAKS) as site:
        texts = site.old_mail(3)
        front = site.add_frontend()
        new = site.fill("john", [3], date=None)[0]
        site.store.inject(DOWN)
        for node in (site[1], front):
            imap = inbox(node)
            site.store.reset_counts()
            imap.no("UID FETCH 1 BODY.PEEK[]", "[UNAVAILABLE]")
            assert "BODY" not in "".join(imap.untagged), imap.untagged
            assert len({seen.range for seen in site.reads()}) == 1
            assert len(site.reads()) <= TRIES + 1, site.reads()
            for command in ("SEARCH BODY message", "SEARCH TEXT message",
                            "FETCH 2 BINARY.PEEK[1]",
                            'APPEND INBOX CATENATE (URL "/INBOX/;UID=2")'):
                imap.no(command, "[UNAVAILABLE]")
                assert not re.search("SEARCH|NIL|PREVIEW",
                                     "".join(imap.untagged))
            assert imap.body(4) == new
            pop = line_clients.Pop3(node.pop3_port, "john")
            assert "[SYS/TEMP]" in pop.command("RETR 1")
            pop.close()
            john = jmap_site.User(node, "john", is_new=False)
            email = john.query({"subject": "message 1"})[0]
            with jmap_site.refused("serverUnavailable"):
                john.get("Email", email, properties=["bodyValues"],
                         fetchAllBodyValues=True)
            with backup_site.directory() as path:
                told = backup_site.fails(node, "backup", path,
                                         MURDER_TUNE="patience_ms=300")
                assert "could read the message" not in told, told
        site.store.heal()
        assert site.texts(front, "john") == texts + [new]
        assert line_clients.Pop3(front.pop3_port, "john").get("RETR 1")


@test
def a_message_that_was_not_shown_stays_unseen():
    with Site(tune=NO_STREAKS) as site:
        site.old_mail(2)
        site.fill("john", [2], 300000, date=None)  # fills the first READ
        site.fill("john", [3, 4])
        site.move_out(left=1)
        site[0].stop()  # its cache in memory outlasts the sweep
        site[0].start()
        other = inbox(site[0])
        other.ok("STORE 2 +FLAGS (\\Seen)")
        other.ok("ENABLE CONDSTORE")
        before = other.ok("FETCH 1,4:5 (FLAGS MODSEQ)")
        site.store.inject(DOWN)
        for node in (site.add_frontend(), site[0]):
            imap = inbox(node)
            imap.no("FETCH 3:5 (FLAGS BODY[])", "[UNAVAILABLE]")
            imap.no("FETCH 1:2 (FLAGS BODY[TEXT])", "[UNAVAILABLE]")
            assert imap.data("SEARCH SEEN") == ["SEARCH 2 3"]
            other.ok("NOOP")
            assert other.ok("FETCH 1,4:5 (FLAGS MODSEQ)") == before
        imap.ok("FETCH 3:4 BODY[HEADER]")
        assert imap.data("SEARCH SEEN") == ["SEARCH 2 3 4"]
        site.store.heal()
        site.store.reset_counts()
        imap.ok("FETCH 1 BODY[]")
        imap.ok("FETCH 3,5 BODY[]")
        assert imap.data("SEARCH UNSEEN") == ["SEARCH"]
        assert len(site.reads()) == 2, site.reads()


@test
def seen_that_is_set_during_a_failing_read_stays():
    with Site(tune=PATIENT) as site:
        site.old_mail(1)
        reader, other = inbox(site[0]), inbox(site[0])
        arrived, marked = threading.Event(), threading.Event()

        def hold(seen):
            if is_for_mail(seen):
                arrived.set()
                marked.wait(120)

        site.store.on_request = hold
        site.store.inject(DOWN)
        reader.begin("FETCH 1 BODY[]")
        assert arrived.wait(120)
        assert other.data("SEARCH SEEN") == ["SEARCH"]
        other.ok("STORE 1 +FLAGS (\\Seen)")
        marked.set()
        assert reader.finish().startswith("NO [UNAVAILABLE]")
        assert other.data("SEARCH SEEN") == ["SEARCH 1"]


@test
def a_node_that_alone_is_cut_off_reads_through_the_others():
    with Site(3, tune=NO_STREAKS) as site, S3Double() as blocked:
        texts = site.old_mail(4)
        blocked.inject(DOWN)
        for node in site.nodes[1:]:
            node.stop()
            site.configure(node, blocked.bucket().url)
            node.start()
        site.settle()
        front = site.add_frontend()
        for uid, node in enumerate((site[1], site[2], front), 1):
            imap = inbox(node)
            until(lambda imap=imap, uid=uid: imap.command(
                "FETCH %d BODY.PEEK[]" % uid).startswith("OK"), node.diagnosis)
            assert site.texts(node, "john") == texts
            assert imap.data('SEARCH BODY "of message 3"') == ["SEARCH 4"]


@test
def a_replica_that_has_missed_the_mail_and_its_move_reads_it():
    with Site(3, tune=NO_STREAKS) as site:
        site[2].stop()
        # Until then a flush may give it work, and report that as undone.
        until(lambda: not site.status()["members"][2]["reachable"])
        texts = site.old_mail(5)
        site[2].start()
        site.settle()
        assert site.texts(site[2], "john") == texts
        assert local_bodies(site[2]) == 0


@test
def a_repack_during_a_read_loses_nothing():
    settings = 'mail_groups = 1; store = { keep_expunged = "0s"; };'
    with Site(1, settings, tune=PATIENT + ",object_grace_ms=0") as site:
        texts = site.old_mail(10)
        old, = site.bucket.keys()
        imap, reader = inbox(site[0]), inbox(site[0])
        arrived, repacked = threading.Event(), threading.Event()

        def hold_first(seen):
            if seen.key.endswith(old) and seen.range != "bytes=0-0":
                site.store.on_request = None
                arrived.set()
                repacked.wait(120)

        site.store.on_request = hold_first
        reader.begin("UID FETCH 10 BODY.PEEK[]")
        assert arrived.wait(120)
        imap.ok("STORE 1:8 +FLAGS (\\Deleted)")
        imap.ok("EXPUNGE")
        until(lambda: site.flush() and old not in site.bucket.keys(),
              site.bucket.keys)
        repacked.set()
        assert reader.finish().startswith("OK")
        assert reader.body(10) == texts[9]
        assert "objects verify" not in site[0].log_text()


@test
def the_help_desk_and_an_export_read_old_mail_or_fail():
    with Site(tune=NO_STREAKS) as site, backup_site.directory() as path:
        texts = site.old_mail(3)
        search = ("message", "search", "--user", "john", "BODY", "of message 1")
        fetch = ("message", "fetch", "--user", "john", "ALL")
        export = ("export", "--user", "john")
        site.store.inject(DOWN)
        assert site[0].try_ctl(*search)[0] != 0
        assert site[0].try_ctl(*fetch)[0] != 0
        backup_site.fails(site[0], *export, path.parent / "failed",
                          MURDER_TUNE="patience_ms=300")
        site.store.heal()
        assert len(site[0].ctl(*search)["messages"]) == 1
        site[0].stop()
        site[0].start()
        backup_site.run(site[0], *export, path.parent / "whole")
        files = [file.read_bytes().replace(b"\r\n", b"\n") for file
                 in (path.parent / "whole").rglob("*") if file.is_file()]
        assert all(text.replace(b"\r\n", b"\n") in files for text in texts)


@test
def an_outage_does_not_stop_the_snapshots_of_new_mail():
    with Site(tune=NO_STREAKS) as site, backup_site.directory() as path:
        texts = site.old_mail(3)
        site.store.inject(DOWN)
        texts += site.fill("john", [10], date=None)
        with backup_site.running(site[0], path) as process:
            line = backup_site.next_round(process)
            assert (line["complete"], line["messages"], line["deferred"],
                    line["lost"]) == (False, 1, 3, 0), line
            texts += site.fill("john", [11], date=None)
            backup_site.next_round(process, lambda line: line["messages"] == 2)
            site.store.heal()
            line = backup_site.next_round(process,
                                          lambda line: line["complete"])
            assert line["messages"] == 5 and "deferred" not in line, line
        assert backup_site.run(site[0], "backup", "verify", path)["ok"]
        with murder.Node() as new:
            backup_site.run(new, "restore", path)
            assert site.texts(new, "john") == texts


@test
def a_bad_reply_is_not_a_loss():
    with Site(tune=NO_STREAKS) as site:
        texts = site.old_mail(3)
        imap = inbox(site[0])
        for uid, fault in enumerate((GARBLE_REPLY, CUT_REPLY, THROTTLE), 1):
            injected = site.store.inject(fault, "GET", times=1)
            assert imap.body(uid) == texts[uid - 1]
            assert injected.hits == 1
        assert "objects verify" not in site[0].log_text()


@test
def damage_costs_only_its_own_message():
    with Site(tune=ANY_STREAK) as site:
        texts = site.old_mail(5)
        key, = site.bucket.keys()
        site.bucket.corrupt(key)  # in the middle
        imap = inbox(site[0])
        imap.no("FETCH 1:* BODY.PEEK[]")
        assert [imap.body(uid) for uid in (1, 2, 4, 5)] == texts[:2] + texts[3:]
        imap.no("FETCH 3 BODY.PEEK[]", "lost")
        imap.no("SEARCH BODY message")
        site[0].await_log("is altered")
        site.bucket.forget(key)
        imap.no("FETCH 3 BODY.PEEK[]", "lost")


@test
def a_node_without_the_key_or_the_setting_loses_nothing():
    with Site(3, tune=NO_STREAKS) as site:
        texts = site.old_mail(2)
        site.write_keys(site[1], new_key(), loses=True)
        site[2].stop()
        site.configure(site[2], on=False)
        site[2].start()
        for node in site.nodes[1:]:
            until(lambda node=node: inbox(node).command(
                "FETCH 1 BODY.PEEK[]").startswith("OK"), node.diagnosis)
            assert site.texts(node, "john") == texts
        site[1].await_log("lacks the key")
        site[2].await_log("objects.url is missing")
        site.write_keys(site[0], new_key(), loses=True)
        site[0].stop()
        site[0].start()
        inbox(site[2]).no("FETCH 1 BODY.PEEK[]", "[UNAVAILABLE]")
        site.write_keys(site[1], site.key)
        assert site.texts(site[1], "john") == texts


@test
def new_mail_works_while_many_wait_for_a_hung_store():
    with Site(3, tune=PATIENT) as site, contextlib.ExitStack() as stack:
        texts = site.old_mail(300)
        waiting = [inbox(site[0]) for _ in range(6)]
        site.store.inject(HANG)
        stack.callback(site.store.heal)
        for at, imap in enumerate(waiting):
            imap.begin("FETCH %d:%d BODY.PEEK[]" % (50 * at + 1, 50 * at + 50))
        until(lambda: len(site.reads()) >= 32, site.reads)
        site[1].stop()  # so the others are both needed
        large = site.fill("john", [300], 300000, date=None)[0]
        assert inbox(site[0]).body(301) == large
        assert len(site.reads()) == 32
        site.store.heal()
        for imap in waiting:
            assert re.match(r"OK|NO \[UNAVAILABLE\]", imap.finish())
        assert site.texts(site[0], "john") == texts + [large]


@test
def a_node_stops_while_the_store_hangs():
    with Site(tune=PATIENT) as site:
        site.old_mail(3)
        site.store.inject(HANG)
        imap = inbox(site[0])
        imap.begin("FETCH 1:* BODY.PEEK[]")
        until(site.reads)
        site[0].stop()


def copies_and_moves_between_groups(site, node):
    texts = site.old_mail(4)
    target = shared_folder_of_another_group(site)
    imap = inbox(node)
    site.store.inject(DOWN)
    imap.no("COPY 1 " + target, "[UNAVAILABLE]")
    imap.no("MOVE 2 " + target, "[UNAVAILABLE]")
    site.store.heal()
    until(lambda: imap.command("COPY 1:2 " + target).startswith("OK"),
          lambda: imap.status)
    imap.ok("MOVE 3:4 " + target)
    site.store.inject(DOWN)
    for one in site.living():
        one.stop()
        one.start()
    site.settle()
    assert site.texts(node, "jane") == texts


@test
def a_copy_to_another_group_is_local_again():
    with Site(1, TWO_GROUPS, tune=NO_STREAKS) as site:
        copies_and_moves_between_groups(site, site[0])


@test
def a_hung_store_does_not_keep_moved_mail_claimed():
    with Site(1, TWO_GROUPS, tune=PATIENT) as site:
        texts = site.old_mail(2)
        target = shared_folder_of_another_group(site)
        imap = inbox(site.add_frontend())
        site.store.inject(HANG)
        imap.no("MOVE 1 " + target, "[UNAVAILABLE]")
        imap.ok("STORE 1 +FLAGS (\\Flagged)")
        site.store.heal()
        assert site.texts(site[0], "john") == texts
        assert inbox(site[0], "jane").count() == 0


@test
def a_node_without_the_source_group_gets_the_body_from_one_with_it():
    with Site(2, TWO_GROUPS, tune=NO_STREAKS) as site:
        site[0].ctl("group", "set", "all", "--weight", "0")
        for group, node in enumerate(site.nodes, 1):
            site[0].ctl("node", "set", node.name, "--zone", node.name)
            site[0].ctl("group", "set", str(group), "--replicas", "1",
                        "--zones", node.name, "--weight", "1")
        until(lambda: [[replica["node"] for replica in group["replicas"]]
                       for group in site.status()["cluster_groups"][1:3]]
              == [[1], [2]], site.status, 120)
        copies_and_moves_between_groups(site, site[1])


@test
def a_witness_serves_in_a_copy_and_needs_no_keys():
    with Site(2, TWO_GROUPS, tune=NO_STREAKS) as site:
        texts = site.old_mail(2)
        target = shared_folder_of_another_group(site)
        witness = site.new_node()
        site.configure(witness, on=False)
        site.join(witness, "--roles", "witness")
        until(lambda: site.status()["health"].get("may_fail") == 1, site.status,
              120)
        site[1].stop()
        imap = inbox(site[0])
        until(lambda: imap.command("COPY 1:2 " + target).startswith("OK"),
              lambda: imap.status)
        assert site.texts(site[0], "jane") == texts


@test
def the_search_index_covers_old_mail_and_spares_the_store():
    with Site(1, "mail_groups = 1; search = { index = true; };",
              tune=ANY_STREAK) as site:
        site.old_mail(300)
        site[0].ctl("index", "rebuild")
        until(lambda: site[0].status()["search_index"]["messages"] == 300
              and len(site.reads()), site[0].status)
        site[0].stop()
        site[0].start()
        site.store.reset_counts()
        imap = inbox(site[0])
        assert imap.data("SEARCH HEADER Received nowhere") == ["SEARCH"]
        assert imap.data('SEARCH BODY "of message 299"') == ["SEARCH 300"]
        assert len(site.reads()) == 1, site.reads()


@test
def the_search_index_downloads_old_mail_only_once():
    def indexed():
        return site[0].status()["search_index"]["messages"]

    def found(number):
        return imap.data('UID SEARCH BODY "of message %d"' % number)

    # A tick among the appends could leave too few of them to be indexed.
    tune = NO_STREAKS + ",search_index_min=4,search_index_tick_ms=3600000"
    with Site(1, "mail_groups = 1; search = { index = true; };",
              tune=tune) as site:
        site.old_mail(30)
        site[0].ctl("index", "update")
        site[0].stop()
        site[0].start()
        site.store.reset_counts()
        imap = inbox(site[0])
        imap.ok("STORE 1,15,30 +FLAGS (\\Deleted)")
        imap.ok("EXPUNGE")
        site[0].ctl("index", "update")
        assert indexed() == 27
        site.fill("john", range(100, 200), date=None)  # enough for a merge
        site[0].ctl("index", "update")
        assert indexed() == 127
        imap.ok("NOOP")
        assert len(site.reads()) == 0, site.reads()
        assert found(28) == ["SEARCH 29"] and found(29) == ["SEARCH"]
        assert len(site.reads()) == 1, site.reads()
        for number in range(20, 28):
            assert found(number) == ["SEARCH %d" % (number + 1)]


test.run()
