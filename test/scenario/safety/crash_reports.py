#!/usr/bin/env python3
"""A node reports its crashes, and sets aside work that causes them."""

import contextlib
import re
import signal
from pathlib import Path

import murder
import planted
import scrape
import search_site
from login_client import events
from planted import TIMES
from polling import exit_status, until
from commands.troubles import await_trouble, await_well

test = murder.Tests()


def with_bug():
    """The sanitizer leaves signals and their stacks to the node."""
    node = scrape.monitored(murder.Node())
    node.env.update(
        planted.ENV, **murder.asan_options("handle_segv=0:use_sigaltstack=0"))
    node.program = ["prlimit", "--core=0", "--stack=8388608", *node.program]
    return node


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
        assert [one["signal"] for one in events(
            node, task="a signal from outside")] == ["ABRT", "SEGV"]


@test
def mail_is_split_in_the_sandbox_once_that_has_crashed_the_node():
    harmful = b"Subject: mime-crashes\r\n\r\nmime-crashes\r\n"
    with with_bug() as node:
        node.user("john")
        for _ in range(TIMES):
            with crashing(node, signal.SIGSEGV):
                deliver(node, harmful)
        assert len(events(node, event="crashed",
                          task="splitting new mail into parts")) == TIMES
        assert re.search(r"backtrace: \S+murderd", node.log_text())
        for text in harmful, murder.message(1):
            assert deliver(node, text) == 250
        assert "splitting" in await_trouble(node, "set_aside")["problem"]
        john = search_site.login(node)
        assert "mime-crashes" in john.text("FETCH 1 BODY[]")
        john.no("FETCH 1 ENVELOPE", "CANNOT")
        john.ok("FETCH 2 (ENVELOPE BODYSTRUCTURE)")
        for field, other in ((r"(?<=crash\t)\d{10}", "1000000000"),
                             (r"\t0\.\d+\.\d+\t", "\t0.1.0\t")):
            assert deliver(node, harmful) == 250
            edit_records(node, field, other)
            with crashing(node, signal.SIGSEGV):
                deliver(node, harmful)


@test
def an_endless_loop_in_the_split_counts_as_a_crash():
    harmful = b"Subject: mime-loops\r\n\r\n"
    node = with_bug()
    node.env["MURDER_TUNE"] += ",watchdog_ticks=3"
    with node:
        node.user("john")
        for _ in range(TIMES):
            with crashing(node, signal.SIGXCPU):
                deliver(node, harmful)
        assert deliver(node, harmful) == 250
        assert "splitting" in await_trouble(node, "set_aside")["problem"]


def outdate(mark, boot=""):
    mark.write_text(boot + mark.read_text().replace("kill ", "kill -"))


@test
def an_oom_kill_that_the_node_has_survived_does_not_count():
    with murder.Node() as node:
        mark = Path(node.data, "running")
        outdate(mark)
        until(lambda: "kill -" not in mark.read_text())
        node.kill()
        node.start()
        assert not events(node, event="crashed")


@test
def a_kill_counts_if_the_oom_killer_has_acted():
    with with_bug() as node:
        mark = Path(node.data, "running")
        for boot, number, count in (("another", signal.SIGKILL, 0),
                                    ("", signal.SIGABRT, 1),
                                    ("", signal.SIGKILL, 2)):
            with crashing(node, number):
                node.process.send_signal(number)
                exit_status(node.process)
                outdate(mark, boot)
            scrape.await_sample(node, "murder_recent_crashes", count)
        node.stop()
        assert not mark.exists()
        node.start()
        assert "out of memory" in await_trouble(node, "crashed")["problem"]
        assert len(events(node, event="crashed")) == 2


test.run()
