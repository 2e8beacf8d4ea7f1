#!/usr/bin/env python3
"""The search index never changes a result on real mail.

The messages come from mail_corpus.py. $SEARCHES is the number of searches for
each 500 messages.
"""

import contextlib
import email
import os
import random
import re

import mail_corpus
import murder
import search_site as site

test = murder.Tests()


def real_mail():
    return [
        re.sub(rb"\r?\n", b"\r\n", text) for _, text in mail_corpus.messages()
        if text and b"\0" not in text
    ]


def substring(rng, texts):
    """Of a message as it is stored, or of one of its parts, decoded."""
    raw = rng.choice(texts)
    text = raw.decode("utf-8", "ignore")
    if rng.random() < 0.7:
        part = rng.choice(list(email.message_from_bytes(raw).walk()))
        with contextlib.suppress(LookupError, ValueError):
            text = (part.get_payload(decode=True) or raw).decode(
                part.get_content_charset("utf-8"), "ignore")
    foreign = [match.start() for match in re.finditer("[^\0-~]", text[:9999])]
    start = (max(0, rng.choice(foreign) - rng.randrange(3))
             if foreign and rng.random() < 0.7
             else rng.randrange(len(text) + 1))
    text = text[start:start + rng.choice([2, 3, 4, 6, 9, 14, 30, 90])]
    return rng.choice([str, str, str.swapcase])(text).replace("\0", "")


@test
def real_mail_gives_the_same_results():
    rng = random.Random(2)
    texts = real_mail()
    with murder.Node(settings=site.ON) as node:
        node.user("john")
        client = site.login(node)
        hits = searches = 0
        for first in range(0, len(texts), 500):
            some = texts[first:first + 500]
            client.ok("CREATE Box%d" % first)
            client.load("Box%d" % first, ((0, text) for text in some))
            client.ok("SELECT Box%d" % first)
            node.ctl("index", "update")
            for _ in range(int(os.environ.get("SEARCHES", "20"))):
                lines, result = site.compare(client, site.some_keys(
                    rng, lambda rng, some=some: substring(rng, some),
                    rng.choice([0, 0, 2])))
                assert result.startswith("OK"), result
                hits += lines != ["SEARCH"]
                searches += 1
        status = site.status(node)
        print("# %d searches, %d with hits; %d bytes of mail; %r" % (
            searches, hits, sum(map(len, texts)), status))
        assert hits > searches / 4 and status["searches"] > searches / 2


test.run()
