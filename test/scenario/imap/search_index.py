#!/usr/bin/env python3
"""The search index follows a mailbox, and searches give what a scan gives.
Damage, crashes and clusters are in search_index_cases.py, and real mail in
search_index_corpus.py."""

import os
import random
import shutil

import murder
import search_site as site
from polling import until

test = murder.Tests()


def it_follows_new_mail(node, client, rng):
    for first in range(1, 97, 8):
        site.fill(client, rng, range(first, first + 8))
        site.await_indexed(node, first + 7)
    assert len(site.files(node)) <= 6, "small segments are merged"
    assert site.status(node)["bytes"] == site.bytes_on_disk(node)
    site.fill(client, rng, (97, 98))  # too few to be indexed
    client.ok(r"STORE 5:30 +FLAGS.SILENT (\Flagged)")
    site.check(client, rng, {n: n for n in range(1, 99)}, 150)
    assert site.ruled_out(node, client, b"BODY absent") == 96
    assert site.ruled_out(node, client, b"OR FROM absent TEXT absent") == 96
    assert site.ruled_out(node, client, site.scanned(b"BODY absent")) == 0
    for command in (b"UID SORT (SUBJECT) UTF-8 ", b"THREAD REFERENCES UTF-8 ",
                    b"ESEARCH IN (personal) RETURN (ALL) "):
        before = site.status(node)["searches"]
        assert site.compare(client, b"BODY apple", command)[0]
        assert site.status(node)["searches"] == before + 1


def it_drops_what_has_gone(node, client, rng):
    client.ok("CREATE Box")
    client.ok("UID MOVE 1:10,97:98 Box")
    assert node.ctl("index", "update")["messages"] == 98
    site.check(client, rng, {11: 11, 96: 96})
    assert site.found(client, "mark3z") == []
    with site.login(node, "Box") as other:
        site.check(other, rng, {3: 3, 12: 98})
    client.ok("DELETE Box")
    site.await_indexed(node, 86)
    until(lambda: len(os.listdir(node.data + "/search")) == 1,
          "the folder of the deleted mailbox to go", 120)


def it_can_be_deleted(node, client, rng):
    shutil.rmtree(node.data + "/search")
    site.check(client, rng, {50: 50})
    until(lambda: site.ruled_out(node, client, b"BODY absent") == 86,
          "the index to come back", 120)
    assert "86 messages in 3 files" in node.ctl_text("index", "rebuild")
    site.reload_with(node, "index = true", "index = false")
    until(lambda: not os.path.exists(node.data + "/search"),
          "the index to be deleted", 120)
    code, answer = node.try_ctl("index", "update")
    assert code != 0 and "search.index" in str(answer), answer
    assert node.ctl("index", "status")["state"] == "off"
    site.reload_with(node, "index = false", "index = true")
    site.await_indexed(node, 86)
    assert site.status(node)["discarded"] == 0


@test
def searches_equal_the_scan():
    if not murder.has_faults():
        return
    rng = random.Random(1)
    with site.indexing_node() as node:
        node.user("john")
        with site.login(node) as client:
            it_follows_new_mail(node, client, rng)
            it_drops_what_has_gone(node, client, rng)
            it_can_be_deleted(node, client, rng)


@test
def a_fuzzy_search_finds_what_the_reader_sees():
    if not murder.has_faults():
        return
    html = b"Content-Type: text/html\r\n\r\n"
    texts = [
        html + b"<table><tr><td>Caf&eacute; <b>in</b>voice</td></tr></table>",
        b"Subject: =?utf-8?q?caf=C3=A9?=\r\n\r\na table\r\nfor   two",
        b"Content-Type: image/png; name*=utf-8''Men%C3%BC.png\r\n\r\n",
        b"Received: by cafe\r\n\r\ntwo for a table"]
    with site.indexing_node() as node:
        node.user("john")
        with site.login(node) as client:
            client.load("INBOX", ((0, text) for text in texts))
            client.ok("NOOP")
            site.await_indexed(node, 4)
            for keys, wanted in (
                    (b"BODY table", "1 2 4"), (b"FUZZY BODY table", "2 4"),
                    (b"FUZZY TEXT cafe", "1 2"), (b"FUZZY BODY menu", "3"),
                    (b'FUZZY BODY "invo* cafe"', "1"),
                    (b'FUZZY BODY "two table"', "2 4"),
                    (b'FUZZY BODY "\\"table for two\\""', "2"),
                    (b"FUZZY (OR SUBJECT cafe NOT BODY table)", "1 2 3")):
                assert site.compare(client, keys)[0][0].split()[1:] == (
                    wanted.split()), keys
            assert site.ruled_out(node, client, b"FUZZY BODY invoice") == 3
            client.ok("SEARCH RETURN (ALL RELEVANCY) FUZZY TEXT cafe")
            assert "ALL 1:2 RELEVANCY (100 100)" in client.untagged[0]
            assert len(client.numbers(
                "SORT (RELEVANCY) UTF-8 FUZZY TEXT cafe")) == 2


test.run()
