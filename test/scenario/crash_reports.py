#!/usr/bin/env python3
"""A node reports its crashes, and sets aside a message that causes them."""

import contextlib
import os
import re
import signal
from pathlib import Path

import murder
import scrape
import search_site
from login_client import await_events, events
from polling import exit_status, until
from troubles import await_trouble, await_well

test = murder.Tests()
TIMES = 3  # CRASHES_TO_SET_ASIDE


def with_bug(**options):
    """The sanitizer leaves signals and their stacks to the node."""
    node = scrape.monitored(murder.Node(**options))
    node.env.update(
        LD_PRELOAD=murder.preload([murder.BUILD + "/test/shim/bugshim.so"]),
        ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "")
        + ":handle_segv=0:use_sigaltstack=0")
    node.program = ["prlimit", "--core=0", "--stack=8388608", *node.program]
    return node


def harmful(word):
    return (b"Message-ID: <%s@b.test>\r\nSubject: =?gb18030?Q?=D6=D0%s?=\r\n"
            b"MIME-Version: 1.0\r\nContent-Type: text/plain; charset=gb18030"
            b"\r\n\r\n\xd6\xd0%s\r\n" % (word, word, word))


def deliver(node, text):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@b.test", ["john"], text)["john"][0]


@contextlib.contextmanager
def crashing(node, number):
    with contextlib.suppress(OSError, EOFError):
        yield
    assert exit_status(node.process) == -number
    node.start()


def edit_records(node, pattern, new):
    node.stop()
    path = Path(node.data, "crashes")
    path.write_text(re.sub(pattern, new, path.read_text()))
    node.start()


@test
def crashes_are_logged_once_and_reported_for_an_hour():
    with with_bug() as node:
        node.kill()
        node.start()
        await_well(node)
        for number in signal.SIGABRT, signal.SIGSEGV:
            with crashing(node, number):
                node.process.send_signal(number)
        assert "crashed 2 times" in await_trouble(node, "crashed")["problem"]
        assert node.run_ctl("status", "--check").returncode != 0
        scrape.await_sample(node, "murder_recent_crashes", 2)
        scrape.await_sample(node, "murder_ready", 1)
        edit_records(node, r"\A", "\0torn\ncrash\t1\t" * 100000)
        scrape.await_sample(node, "murder_recent_crashes", 2)
        assert Path(node.data, "crashes").stat().st_size == 512 * 1024
        edit_records(node, r"(?<=crash\t)\d{10}",
                     lambda time: str(int(time[0]) - 3600))
        await_well(node)
        assert [one["signal"] for one in events(node, event="crashed")] == [
            "ABRT", "SEGV"]


@test
def a_retried_delivery_is_filed_without_its_filter():
    with with_bug() as node:
        node.user("john")
        script = Path(node.folder, "script")
        script.write_text('if not header :is "subject" "x" { discard; }')
        node.ctl("sieve", "put", "john", "s", str(script), "--activate")
        for _ in range(TIMES):
            with crashing(node, signal.SIGSEGV):
                deliver(node, harmful(b"OVERFLOWS"))
        assert len(events(node, event="crashed", task="filtering")) == TIMES
        assert re.search(r"backtrace: \S+bugshim", node.log_text())
        for text in *[harmful(b"OVERFLOWS")] * 2, murder.message(1):
            assert deliver(node, text) == 250
        john = search_site.login(node)
        assert john.count() == 1
        assert "OVERFLOWS" in john.text("FETCH 1 BODY[]")
        assert "for user.john" in await_trouble(node, "set_aside")["problem"]
        edit_records(node, r"\t0\.\d+\.\d+\t", "\t0.1.0\t")
        with crashing(node, signal.SIGSEGV):
            deliver(node, harmful(b"OVERFLOWS"))


@test
def a_stored_message_is_neither_indexed_nor_passed_over_in_a_search():
    off = search_site.ON.replace("true", "false")
    with with_bug(env=search_site.tuned(), settings=off) as node:
        node.user("john")
        for text in harmful(b"ABORTS"), *map(murder.message, range(5)):
            assert deliver(node, text) == 250
        for _ in range(TIMES - 1):
            with crashing(node, signal.SIGABRT):
                search_site.login(node).command("SEARCH BODY absent")
        config = Path(node.config)
        config.write_text(config.read_text().replace(off, search_site.ON))
        with crashing(node, signal.SIGABRT):
            node.process.send_signal(signal.SIGHUP)
        assert [one["task"] for one in events(node, event="crashed", uid="1")
                ] == ["searching", "searching", "indexing"]
        until(lambda: search_site.status(node)["messages"] == 5)
        await_events(node, 1, event="set_aside", uid="1")
        assert "UID 1 in user.john" in await_trouble(
            node, "set_aside")["problem"]
        john = search_site.login(node)
        for key in "BODY", "SUBJECT", "NOT TEXT", "HEADER Subject":
            john.no(f"SEARCH {key} absent", "CANNOT")
        assert john.numbers("SEARCH BODY absent FLAGGED") == []
        assert len(john.numbers("SEARCH UNSEEN LARGER 1")) == 6
        john.ok("STORE 1 +FLAGS (\\Deleted)")
        john.ok("EXPUNGE")
        assert john.numbers("SEARCH BODY absent") == []


test.run()
