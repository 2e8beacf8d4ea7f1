#!/usr/bin/env python3
"""A reader of the log that stands still does not stop the node."""

import concurrent.futures
import contextlib
import fcntl
import os

import murder
from murder import message

test = murder.Tests()
PIPE_BYTES = 4096
DELIVERIES = 100  # their lines fill the pipe several times


@contextlib.contextmanager
def stalled():
    """A node that has logged more than its pipe holds, and that pipe."""
    with murder.Node() as node:
        node.user("ann")
        node.stop()
        path = os.path.join(node.folder, "pipe")
        os.mkfifo(path)
        with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK)) as pipe:
            os.set_blocking(pipe.fileno(), True)
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
            node.program = ["sh", "-c", 'exec "$@" 2>"$0"', path, *node.program]
            with node.start().lmtp() as lmtp:
                for i in range(DELIVERIES):
                    answer = lmtp.deliver("b@example.org", ["ann"], message(i))
                    assert answer["ann"][0] == 250, answer
            yield node, pipe


@test
def the_node_serves_and_stops_meanwhile():
    with stalled() as (node, _):
        with node.imap("ann") as imap:
            assert murder.ok(imap.select("INBOX")) == [b"%d" % DELIVERIES]
        node.stop()


@test
def a_reader_that_returns_gets_all_lines_in_order():
    with stalled() as (node, pipe), \
            concurrent.futures.ThreadPoolExecutor() as reader:
        lines = (line for line in pipe if "event=delivery" in line)
        for i in range(DELIVERIES):
            assert f" message_id=<{i}@example.org> " in next(lines)
        rest = reader.submit(pipe.read)
        node.stop()
        assert rest.result().endswith(" INFO stopped\n")


test.run()
