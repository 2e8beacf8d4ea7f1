"""Nodes with the bugs of src/base/sandbox/planted.h, and mail to reach them."""

import contextlib
from pathlib import Path

from login_client import await_events
from commands.troubles import await_trouble

# 5 % of the CPU time of a job is 250 ms.
TUNE = "planted_bugs=1,sandbox_cpu_percent=5"
ENV = {"MURDER_TUNE": TUNE}
TIMES = 3  # JOB_FAILURES_MAX, CRASHES_TO_SET_ASIDE
BUGS = {"crashes": "crashed or ran out of memory",
        "loops": "took too much CPU time",
        "allocates": "crashed or ran out of memory"}


def harmful(bug):
    """Converting its subject, sender or text has the bug."""
    word = b"=?gb18030?Q?=D6=D0charset-%s?=" % bug.encode()
    return (b"Message-ID: <%s@b.test>\r\nFrom: %s <a@b.test>\r\nSubject: %s\r\n"
            b"MIME-Version: 1.0\r\nContent-Type: text/plain; charset=gb18030"
            b"\r\n\r\n\xd6\xd0charset-%s\r\n"
            % (bug.encode(), word, word, bug.encode()))


def reported(node, task, bug):
    """Waits for the log and the status, and returns the latter's text."""
    await_events(node, 1, event="job_failed", task=task, reason=BUGS[bug])
    assert node.process.poll() is None
    return await_trouble(node, "job_failed")["problem"]


def workers(pid):
    """The processes of a node's sandbox."""
    found = []
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = path.read_text().split()
            if fields[1] == "(murder-sandbox)" and fields[3] == str(pid):
                found.append(int(fields[0]))
    return found
