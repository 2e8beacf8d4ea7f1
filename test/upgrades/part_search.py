"""Old mail is searched and sorted as new mail is."""

import pathlib
import random
import re

from imap import large_mailbox
from imap import lenient
import murder
import search_site
from contents import one_node
from jmap_site import User, letter, same
from murder import ok
from rig import NEW, from_each_release, from_releases, restart, use


@from_each_release
def stored_mail_is_searched_as_new_mail_is(old):
    node = murder.Node()
    use(node, old.build)
    with node:
        node.user("john")
        lenient.store_odd_mail(node)
        restart(node, NEW)
        lenient.assert_odd_mail_is_found(node)


@from_releases(lambda level: level < 14)
def stored_message_ids_are_searched_without_bodies(old):
    node = murder.Node(settings="mail_groups = 1;")
    use(node, old.build)
    with node:
        node.user("john")
        large_mailbox.store_ids(node)
        node.stop()
        use(node, NEW)
        large_mailbox.upgrade_ids(node)
        large_mailbox.assert_ids_are_cached(node)


def fetch_structures(node):
    """Those of jane's INBOX, and how many bytes the node reads for them."""
    def bytes_read():
        io = pathlib.Path("/proc/%d/io" % node.process.pid).read_text()
        return int(re.search(r"rchar: (\d+)", io)[1])

    with node.imap("jane") as imap:
        ok(imap.select("INBOX"))
        before = bytes_read()
        found = ok(imap.fetch("1:*", "(MODSEQ BODYSTRUCTURE)"))
        return found, bytes_read() - before


@from_releases(lambda level: level < 12)
def stored_plain_text_is_parsed_only_once(old):
    node = murder.Node(settings="mail_groups = 1;")
    use(node, old.build)
    with node:
        node.user("john")
        node.user("jane")
        lenient.store_odd_mail(node)
        with node.imap("jane") as imap:
            for number in range(120):
                ok(imap.append("INBOX", None, None,
                               murder.noise(number, 30_000)))
        structures, _ = fetch_structures(node)
        node.stop()
        use(node, NEW)
        node.start(env={"MURDER_TUNE": "reparse_round_ms=100"})
        node.await_log("all MIME structures are up to date")
        restart(node, NEW)  # empties the cache of bodies
        costs = [fetch_structures(node) for _ in range(3)]
        assert all(found == structures for found, _ in costs)
        assert min(read for _, read in costs) < 100_000
        lenient.assert_odd_mail_is_found(node)
        node.verify()


@from_releases(lambda level: level >= 10)
def the_search_index_and_the_sort_cache_are_rebuilt_once(old):
    def use_both(node):
        node.ctl("index", "update")
        with search_site.login(node) as client:
            assert len(client.numbers("SORT (SUBJECT) UTF-8 ALL")) == 4096
            assert search_site.ruled_out(node, client, b"BODY absent") == 4096
        node.stop()
        return [{path: path.stat().st_mtime_ns
                 for path in pathlib.Path(node.data).glob(pattern)}
                for pattern in ("search/*/*", "sort/*")]

    with one_node(old, settings=search_site.ON) as node:
        node.user("john")
        with search_site.login(node) as client:
            search_site.fill(client, random.Random(1), range(4))
            for _ in range(10):
                client.ok("COPY 1:* INBOX")
        before = use_both(node)
        assert all(before), before
        use(node, NEW)
        rebuilt = use_both(node.start())
        # Level 27 indexes documents, and level 12 reads charsets in a new way.
        assert (rebuilt[0] != before[0]) == (old.level < 27)
        assert (rebuilt[1] != before[1]) == (old.level < 12)
        assert use_both(node.start()) == rebuilt


@from_releases(lambda level: level == 20)
def replies_in_other_languages_join_their_threads(old):
    with one_node(old) as node:
        with User(node, "john") as john:
            ids = [john.append("INBOX", letter(subject, header), day=day)
                   for day, (subject, header) in enumerate((
                       ("Termin", "Message-ID: <a@x>\n"),
                       ("AW: Termin",
                        "Message-ID: <b@x>\nIn-Reply-To: <a@x>\n"),
                       ("Other", "")), 1)]
            same(john.tree()["Inbox"]["totalThreads"], 3)
        restart(node, NEW)
        with User(node, "john", is_new=False) as john:
            ids.append(john.append("INBOX", letter(
                "AW: Termin", "Message-ID: <c@x>\nIn-Reply-To: <b@x>\n"),
                day=4))
            state = john.state("Email")
            john.append("INBOX", letter("Not indexed yet"))
        node.stop()
        node.start({"MURDER_TUNE": "emails_upkeep_ms=50,emails_sweep_ms=50"})
        node.await_log("mended the threads")
        with User(node, "john", is_new=False) as john:
            same(john.tree()["Inbox"]["totalThreads"], 3)
            thread = john.get("Email", ids[0])["threadId"]
            same(john.get("Thread", thread)["emailIds"], [*ids[:2], ids[3]])
            changes = john.call("Email/changes", sinceState=state)
            assert {ids[1], ids[3]} <= {*changes["created"],
                                        *changes["updated"]}
        node.verify()
