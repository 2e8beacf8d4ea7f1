#!/usr/bin/env python3
"""Debian's rspamd, in a private network: moves into and out of Junk train it,
and the manual's rule files what it calls spam."""

import re
from pathlib import Path

import balancer
import cluster
import layouts
import rspamd_server
from event_endpoint import await_queues, await_sent, queues
from interop import murder
from polling import until
from quota_words import FOLDERS, talk

test = murder.Tests()


def text(number):
    """rspamd knows a repeated message by its stemmed words. Without stop words
    it guesses their language from a random sample."""
    words = " ".join(f"this would have been their offer{number}x{i}"
                     for i in range(24))
    return murder.message(number) + words.encode() + b"\r\n"


def report(node, *texts):
    imap = node.imap("jane")
    for one in texts:
        murder.ok(imap.append("INBOX", None, None, one))
    talk(imap, "SELECT INBOX")
    talk(imap, "MOVE 1:* Junk")
    return imap


@test
def rspamd_learns_also_with_a_node_killed():
    with rspamd_server.Rspamd() as rspamd, cluster.Cluster(
            3, FOLDERS + rspamd.settings()) as site:
        assert rspamd.learned() == 0
        group = site[0].user("jane")
        await_queues(site[0], rspamd=12)
        report(site[1], b"Subject: a\r\n\r\nshort\r\n", text(1), text(1), b"x")
        await_sent(site[0])
        assert rspamd.learned() == 1
        until(lambda: site.leader(group), "a leader").kill()
        node = site.living()[0]
        await_sent(node)
        imap = report(node, text(2))
        talk(imap, "SELECT Junk")
        talk(imap, "MOVE 2 INBOX")
        await_sent(node)
        assert rspamd.learned() == 3
        assert queues(node)["rspamd"]["dropped"] == 0


@test
def a_wrong_password_loses_no_message():
    with rspamd_server.Rspamd(own_network=False) as rspamd:
        assert rspamd.learned() == 0
        password = rspamd.folder / "password"
        password.write_text("wrong\n")
        with murder.Node(settings=f"""{FOLDERS}
                rspamd.url = "http://127.0.0.1:11334";
                rspamd.password_file = "{password}";""") as node:
            node.user("jane")
            await_queues(node, rspamd=4)
            report(node, text(1))
            node.await_log("Unauthorized")
            password.write_text("secret of rspamd\n")
            await_sent(node)
            assert rspamd.learned() == 1
            assert "secret of" not in node.log_text()


@test
def the_manuals_rule_files_spam_into_junk():
    manual = Path(murder.ROOT, "docs/sieve.md").read_text()
    rule = re.findall(r"```sieve\n(# \S+/spam.sieve\n.*?)```", manual, re.S)[0]
    with rspamd_server.Rspamd() as rspamd:
        script = rspamd.folder / "spam.sieve"
        script.write_text(rule)
        settings = f'{FOLDERS} sieve.before = "{script}";'
        with murder.Node(settings=settings) as node:
            node.user("jane")
            with node.lmtp() as lmtp:
                for one in (rspamd.filtered("pills"), rspamd.filtered("lunch"),
                            b"Subject: pills\r\nX-Spam-Flag: YES\r\n\r\nx\r\n"):
                    assert lmtp.deliver("a@b", ["jane"], one)["jane"][0] == 250
            imap = node.imap("jane")
            assert imap.select("INBOX")[1] == [b"1"]
            assert imap.select("Junk")[1] == [b"2"]
            assert imap.search(None, "SUBJECT pills")[1] == [b"1 2"]


if reason := rspamd_server.missing():
    balancer.skip(reason)
layouts.isolate()
if not layouts.is_isolated():
    balancer.skip("needs a private network")
test.run()
