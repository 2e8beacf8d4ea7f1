"""Bob uses the node without a break, and notes its CPU time during each wait.

He is a process of his own, on the one CPU that the node may use. So neither the
drivers nor a loaded machine let the node work on while he is starved.
"""

import glob
import itertools
import multiprocessing
import os
import time

import murder
from imap_client import Imap
from starvation import read_proc, read_stat

ADDRESS = "127.0.0.9"  # trusted, so that his failed logins are not throttled
PAUSE_S = 0.02
PATIENCE_S = 600


def cpu_s(pid):
    """Of the process and its descendants, living or not."""
    while process := read_stat(str(pid)):
        before = children(pid)
        total = process.cpu_s + sum(map(cpu_s, before))
        # The time of a child that ends meanwhile moves to its parent.
        again = read_stat(str(pid))
        if not again or again.cpu_s - process.cpu_s < 0.025:
            return total
    return 0


def children(pid):
    return [child for path in glob.glob(f"{pid}/task/*/children",
                                        root_dir="/proc")
            for child in read_proc(path).split()]


def steps(node, number):
    """Yields the name of each step that has ended."""
    with Imap(node.imap_port, source=ADDRESS, seconds=PATIENCE_S) as bob:
        assert bob.login("bob").startswith("OK"), bob.status
        yield "login"
        with murder.Lmtp(node.lmtp_port, source=ADDRESS) as lmtp:
            lmtp.sock.settimeout(PATIENCE_S)
            answer = lmtp.deliver("kim@example.net", ["bob"],
                                  murder.message(number))
        assert answer["bob"][0] == 250, answer
        yield "delivery"
        assert f"* {number} EXISTS" in bob.ok("SELECT INBOX")
        assert "READ-WRITE" in bob.status, bob.status
        yield "SELECT"
        assert bob.ok("SEARCH * BODY line") == [f"* SEARCH {number}"]
        yield "SEARCH"
    # The node remembers bob's password, but hashes a wrong one.
    with Imap(node.imap_port, source=ADDRESS, seconds=PATIENCE_S) as other:
        assert "AUTHENTICATIONFAILED" in other.login("bob", "wrong")
        yield "login with hashing"


def watch(node, pipe):
    pid, waits = node.process.pid, []
    os.sched_setaffinity(0, os.sched_getaffinity(pid))
    for number in itertools.count(1):
        is_last = pipe.poll(PAUSE_S)
        began, before = time.monotonic(), cpu_s(pid)
        for step in steps(node, number):
            now, after = time.monotonic(), cpu_s(pid)
            waits.append((after - before, step, (began + now) / 2))
            began, before = now, after
        if is_last:
            pipe.send(waits)
            return
        if number == 1:
            pipe.send(None)


class Bystander:
    """Afterwards `waits` has (CPU seconds, step, monotonic time) of each."""

    def __init__(self, node):
        assert os.path.exists("/proc/thread-self/children")
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(
            target=watch, args=(node, theirs), daemon=True)
        self.process.start()
        theirs.close()
        self.waits = self.pipe.recv()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        try:
            self.pipe.send(None)
            self.waits = self.pipe.recv()
        except (OSError, EOFError):
            raise AssertionError("bob was not served") from None
        finally:
            self.process.join()
            self.pipe.close()
