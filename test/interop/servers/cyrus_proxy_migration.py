#!/usr/bin/env python3
"""Sessions that have a Cyrus mailbox selected while its owner is migrated."""

import concurrent.futures
import itertools

from cyrus_front import Site, text
from interop import murder
from murder import ok
from imap_client import literal

test = murder.Tests()
site = Site()


def migrate(name, kind="user"):
    answer = site.node.ctl("migrate", kind, name)
    assert [one["outcome"] for one in answer["migrations"]] == ["switched"]


@test
def sessions_go_on_here_and_the_old_server_stays_as_it_was():
    site.user("u1", site.first)
    box = site.share("u1", site.first, site.user("guest"))
    owner, idler, behind = map(site.login, ("u1", "guest", "u1"))
    owner.add("INBOX", 1, 2, 3)
    owner.ok("SELECT INBOX")
    behind.ok("SELECT INBOX")
    owner.ok(r"STORE 1 +FLAGS (\Deleted)")
    owner.ok("EXPUNGE")
    idler.ok("SELECT " + box)
    assert idler.command("IDLE").startswith("+")
    migrate("u1")
    owner.add("INBOX", 4)
    owner.ok(r"UID STORE 2,4 +FLAGS (\Flagged)")
    assert owner.numbers() == [2, 3, 4]
    assert owner.data("UID SEARCH FLAGGED") == ["SEARCH 2 4"]
    idler.until(r"\* 3 EXISTS")
    idler.send("DONE\r\n")
    assert idler.finish().startswith("OK")
    assert idler.numbers() == [2, 3, 4]
    # Its message 2 is no longer the second one.
    behind.begin("STORE 2 +FLAGS (\\Draft)")
    assert behind.last_responses()[-1].startswith("* BYE [UNAVAILABLE]")
    assert owner.data("SEARCH DRAFT") == ["SEARCH"]
    old = site.first.imap("u1")
    assert ok(old.select("INBOX")) == [b"2"]
    assert ok(old.search(None, "OR FLAGGED DRAFT")) == [b""]


@test
def no_acknowledged_write_is_lost_at_the_switch():
    site.user("u2", site.second)
    site.first.admin("CREATE", "news")
    site.first.admin("SETACL", "news", "u2", "lrswi")
    for name, kind, box in (("news", "shared", '"Shared Folders/news"'),
                            ("u2", "user", "INBOX")):
        client = site.login("u2")
        client.ok("SELECT " + box)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            migration = pool.submit(migrate, name, kind)
            for count in itertools.count(1):
                over = migration.done()
                client.add(box, count)
                client.ok(r"UID STORE %d +FLAGS (\Flagged)" % count)
                if over:
                    break
            migration.result()
        assert site.login("u2").numbers(box) == list(range(1, count + 1))
        assert "SEARCH" in client.data("SEARCH UNFLAGGED"), client.untagged


@test
def slow_clients_do_not_stop_a_migration():
    site.user("u3", site.first)
    reader, writer = site.login("u3"), site.login("u3")
    reader.add("INBOX", 1, size=20000000)
    reader.ok("SELECT INBOX")
    reader.begin("FETCH 1 BODY[]")
    reader.fill()
    assert writer.command("APPEND INBOX {1000}").startswith("+")
    migrate("u3")
    assert writer.last_responses()[-1].startswith("* BYE")
    assert reader.finish().startswith("OK")
    assert reader.untagged[0].endswith(literal(text(1, 20000000)).replace(
        "+}", "}") + ")")
    assert "SEARCH 1" in reader.data("SEARCH SEEN"), reader.untagged


site.run(test)
