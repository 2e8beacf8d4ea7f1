#!/usr/bin/env python3
"""A bug that a message reaches costs one job."""

import base64
import os
import resource
import signal
from pathlib import Path

import murder
import planted
import scrape
import search_site
from clusters import witness
from login_client import events
from planted import BUGS, TIMES, harmful
from polling import until
from commands.troubles import await_trouble, await_well

test = murder.Tests()
DISCARDS = 'if not header :is "subject" "x" { discard; }'


def deliver(node, text, user="john"):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@b.test", [user], text)[user][0]


def add_user(node, user, script):
    node.user(user)
    path = Path(node.folder, "script")
    path.write_text(script)
    node.ctl("sieve", "put", user, "s", str(path), "--activate")


def search(node, user, *keys):
    imap = node.imap(user)
    imap.select()
    return imap.search(None, *keys)


def state(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2]
    except OSError:
        return "Z"


@test
def mail_that_breaks_a_filter_is_kept_and_filtered_for_others():
    with scrape.monitored(murder.Node(env=planted.ENV)) as node:
        add_user(node, "john", DISCARDS)
        add_user(node, "jane", "discard;")
        for bug in BUGS:
            assert deliver(node, harmful(bug)) == 250
            assert "for user.john" in planted.reported(node, "filtering", bug)
            assert deliver(node, harmful(bug), "jane") == 250
        for text in *[harmful("crashes")] * (TIMES + 1), murder.message(1):
            assert deliver(node, text) == 250
        assert len(events(node, event="job_failed")) == len(BUGS) + TIMES - 1
        scrape.await_sample(node, "murder_sandbox_failures_total",
                            len(BUGS) + TIMES + 1)
        assert search(node, "john", "ALL") == ("OK", [b"1 2 3"])
        assert search(node, "jane", "ALL") == ("OK", [b""])


@test
def the_sites_script_counts_when_a_reply_of_the_user_crashes():
    node = murder.Node(env=planted.ENV)
    site = Path(node.folder, "site.sieve")
    site.write_text('require "imap4flags"; addflag "site";')
    with open(node.config, "a", encoding="utf-8") as config:
        config.write(f'sieve.before = ["{site}"];\n')
    with node:
        add_user(node, "john", 'require "reject"; reject "no";')
        assert deliver(node, harmful("crashes")) == 250
        planted.reported(node, "filtering", "crashes")
        assert search(node, "john", "KEYWORD", "site") == ("OK", [b"1"])


@test
def a_search_or_sort_fails_rather_than_pass_over_a_message():
    with murder.Node(env=planted.ENV) as node:
        node.user("john")
        assert deliver(node, murder.message(1)) == 250
        john = search_site.login(node)
        for uid, bug in enumerate(BUGS, 2):
            assert deliver(node, harmful(bug)) == 250
            john.ok("NOOP")
            for task, command in (("searching", "SEARCH NOT BODY absent"),
                                  ("sorting", "SORT (SUBJECT) UTF-8 ALL")):
                john.no(command, "CANNOT")
                assert f"{task}, UID {uid} in user.john" in planted.reported(
                    node, task, bug)
            assert john.numbers("SEARCH 1 NOT BODY absent") == [1]
            assert john.numbers("SEARCH UNSEEN LARGER 1") == [1, 2]
            assert bug in john.text("FETCH 2 (ENVELOPE BODY.PEEK[])")
            john.ok("STORE 2 +FLAGS (\\Deleted)")
            john.ok("EXPUNGE")
            john.ok("THREAD REFERENCES UTF-8 NOT BODY absent")


@test
def a_body_that_is_given_up_leaves_its_header_searchable():
    with murder.Node(env=planted.ENV) as node:
        node.user("john")
        assert deliver(node, b"X-Note: hi\r\n" + harmful("crashes")) == 250
        john = search_site.login(node)
        for _ in range(TIMES):
            john.no("SEARCH BODY absent", "CANNOT")
        assert "interpret a message" in john.status
        assert john.numbers("SEARCH HEADER X-Note hi") == [1]


@test
def a_message_that_cannot_be_parsed_can_still_be_fetched_whole():
    with murder.Node(env=planted.ENV) as node:
        node.user("john")
        for number, bug in enumerate(BUGS, 1):
            # The node stops splitting such a message long before its end.
            assert deliver(
                node, b"Content-Type: multipart/mixed; boundary=b\r\n\r\n"
                + b"--b\r\n\r\nx\r\n" * 3000
                + b"mime-%s\r\n" % bug.encode()) == 250
            john = search_site.login(node)
            john.no(f"FETCH {number} BODYSTRUCTURE", "CANNOT")
            planted.reported(node, "parsing", bug)
            assert bug in john.text(f"FETCH {number} BODY.PEEK[]")


@test
def unusual_addresses_are_parsed_in_a_job():
    def mail(to, lines=1):
        return b"From: a@b.test\r\nTo: %s\r\n\r\n" % to + b"text\r\n" * lines

    with murder.Node(env=planted.ENV) as node:
        node.user("john")
        john = search_site.login(node)
        assert deliver(node, mail(b"J <j@b.test>")) == 250
        assert not planted.workers(node.process.pid)
        for lines in 1, 100000:  # in its command, and uploaded
            assert deliver(node, mail(b"team: j@b.test;", lines)) == 250
            node.imap("john").append("INBOX", None, None,
                                     mail(b"team: j@b.test;", lines))
        (worker,) = planted.workers(node.process.pid)
        os.kill(worker, signal.SIGKILL)
        john.ok("NOOP")
        assert john.text("FETCH 2:5 ENVELOPE").count(
            '((NIL NIL "team" NIL)(NIL NIL "j" "b.test")') == 4
        assert planted.workers(node.process.pid) == [worker]  # all were cached
        for number, bug in enumerate(BUGS, 6):
            assert deliver(node, mail(b"address-%s" % bug.encode())) == 250
            planted.reported(node, "addressing", bug)
            john.ok("NOOP")
            assert bug in john.text(f"FETCH {number} BODY.PEEK[]")


@test
def the_index_leaves_out_only_what_breaks_it():
    env = search_site.tuned(min=1)  # or the last few may stay unindexed
    env["MURDER_TUNE"] += "," + planted.TUNE
    with murder.Node(env=env, settings=search_site.ON) as node:
        node.user("john")
        for text in *map(harmful, BUGS), *map(murder.message, range(5)):
            assert deliver(node, text) == 250
        until(lambda: search_site.status(node)["messages"] == 5, seconds=120)
        for uid, bug in enumerate(BUGS, 1):
            assert 1 <= len(events(node, event="job_failed", task="indexing",
                                   uid=str(uid), reason=BUGS[bug])) <= TIMES
        search_site.login(node).no("SEARCH BODY absent", "CANNOT")


@test
def endless_jobs_hold_up_nobody_and_end_with_their_clients():
    endless = {"MURDER_TUNE": "planted_bugs=1,sandbox_cpu_percent=100000"}
    with murder.Node(env=endless, settings="threads.workers = 2;") as node:
        def busy():
            return [pid for pid in planted.workers(node.process.pid)
                    if state(pid) == "R"]

        def start(names):
            clients = [node.imap(name) for name in names]
            for imap in clients:
                imap.select()
            for imap in clients:
                imap.send(b"a SEARCH BODY absent\r\n")
            until(lambda: len(busy()) >= 2)
            return clients

        users = [f"user{i}" for i in range(10)]
        for user in users:
            add_user(node, user, "keep;")
            assert deliver(node, harmful("loops"), user) == 250
        add_user(node, "jane", "keep;")
        for names in users[:1] * 10, users:
            assert "too many long jobs" not in node.log_text()
            clients = start(names)
            if len(set(names)) > 1:
                node.await_log("too many long jobs")
            for user in "jane", users[0]:
                assert deliver(node, murder.message(1), user) == 250
            assert search(node, "jane", "1 NOT BODY absent") == ("OK", [b"1"])
            for imap in clients:
                imap.shutdown()
            until(lambda: not busy())
        clients = start(users[:2])
        orphans = busy()
        node.kill()
        until(lambda: all(state(pid) == "Z" for pid in orphans))
        assert not events(node, event="job_failed")


@test
def many_keys_in_a_large_message_take_several_jobs():
    with murder.Node() as node:
        node.user("john")
        for word in b"first", b"second":
            assert deliver(node, murder.message(len(word))) == 250
            assert deliver(node, b"Subject: x\r\n\r\n"
                           + b"some text\r\n" * 70000 + word + b"\r\n") == 250
        absent = [f"NOT BODY absent{i}" for i in range(10)]
        for key, found in ("BODY first", b"2"), ("NOT BODY first", b"1 3 4"):
            assert search(node, "john", *absent, key, *absent)[1] == [found]


@test
def a_lost_worker_costs_no_filtering():
    with murder.Node(env={"MURDER_TUNE": "sandbox_stalled_ms=3000"}) as node:
        pid = node.process.pid
        add_user(node, "john", DISCARDS)
        for number in signal.SIGSTOP, signal.SIGKILL, signal.SIGKILL:
            assert deliver(node, murder.message(1)) == 250
            (worker,) = planted.workers(pid)
            os.kill(worker, number)
        # A new worker inherits this, and cannot load its libraries.
        usual = resource.prlimit(pid, resource.RLIMIT_STACK)
        resource.prlimit(pid, resource.RLIMIT_STACK, (4096, usual[1]))
        assert deliver(node, murder.message(2)) == 451
        await_trouble(node, "sandbox")
        resource.prlimit(pid, resource.RLIMIT_STACK, usual)
        assert deliver(node, murder.message(2)) == 250
        await_well(node)
        assert search(node, "john", "ALL") == ("OK", [b""])
        assert not events(node, event="job_failed")
        node.kill()


def convert_charsets(env):
    words = {"koi8-r": "привет", "cp866": "привет", "iso-8859-7": "γεια",
             "shift_jis": "日本", "iso-2022-jp": "日本", "euc-jp": "日本",
             "gb18030": "中文", "big5": "中文", "euc-kr": "한국",
             "iso-2022-kr": "한국", "utf-16": "é", "utf-7": "é", "cp500": "é",
             "windows-1255": "שלום", "tis-620": "ไทย", "macintosh": "é"}
    with murder.Node(env=env) as node:
        node.user("john")
        imap = node.imap("john")
        imap.select()
        for number, (charset, word) in enumerate(words.items(), 1):
            text = f"{word}{number}."
            imap.append("INBOX", None, None, b"Subject: =?%s?B?%s?=\r\n\r\n" % (
                charset.encode(), base64.b64encode(text.encode(charset))))
            imap.literal = text.encode()
            assert imap.search("UTF-8", "SUBJECT")[1] == [
                b"%d" % number], charset
        return str(witness.troubles(node))


@test
def a_worker_converts_every_family_of_charsets_without_files():
    assert "sandbox" not in convert_charsets({})


@test
def so_does_one_on_a_kernel_without_seccomp():
    assert "sandbox" in convert_charsets(
        {"MURDER_TUNE": "sandbox_no_seccomp=1"})


test.run()
