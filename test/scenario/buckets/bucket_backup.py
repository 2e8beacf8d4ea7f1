#!/usr/bin/env python3
"""Backups in a bucket. bucket_backup_cases.py has the rest."""

import hashlib

import backup_site as site
import murder
from backup_bucket import place_and_node
from backup_site import append, expunge, fails, run
from murder import message

test = murder.Tests()


@test
def a_bucket_hides_the_mail_and_brings_it_back():
    with place_and_node() as (place, node):
        site.fill(node)
        run(node, "backup", *place.add)
        jane = node.imap("jane")
        append(jane, "INBOX", 40)
        expunge(jane, "INBOX", "4")
        run(node, "backup", *place.add)
        stored = b"".join(key.encode() + data
                          for key, data in place.bucket.contents().items())
        digest = hashlib.sha256(message(40))
        for sign in (b"message 40", b"example.org", b"jane", digest.digest(),
                     digest.hexdigest().encode(), b'"root"'):
            assert sign not in stored, sign
        written = [seen.key for seen in place.store.requests
                   if seen.method == "PUT"]
        assert len(written) == len(set(written))
        assert place.store.count("DELETE") == 0

        before = place.bucket.contents()
        text = fails(node, "backup", "prune", *place.add, "--thin", "30d")
        assert '"denied":true' in text and "cannot delete" in text, text
        assert place.bucket.contents() == before
        assert len(run(node, *place.keep_newest("--compact"))["dropped"]) == 1
        assert place.bucket.size() < sum(map(len, before.values()))
        assert len(place.verify(node)["intact"]) == 1
        assert place.restored() == site.everything(node)


test.run()
