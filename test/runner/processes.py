"""Runs commands in process groups of their own, and ends what they leave."""

import ctypes
import glob
import os
import re
import signal
import subprocess
import threading
import time

from . import ROOT, log_path, read

TOTAL_S = 80 * 60  # CI ends after 90 minutes; this says why before it does
FULL_S = 3 * TOTAL_S  # with the slow tests, which CI does not run
PR_SET_CHILD_SUBREAPER = 36
TOO_LONG = -1000  # a status that is neither an exit code nor a signal

# With autogroups, Linux shares the CPU between sessions before it looks at the
# priority of a process, so the session needs the low priority too. An even
# lower one would starve builds on a machine that has other work.
LOW_PRIORITY = ["sh", "-c", "{ echo 5 >/proc/self/autogroup; } 2>/dev/null; "
                'exec nice -n 5 "$@"', "sh"]


class Runner:
    """Safe from any thread, except strays()."""

    def __init__(self, temp, limit_s=TOTAL_S):
        self.env = dict(os.environ, TMPDIR=temp, LC_ALL="C.UTF-8",
                        PYTHONDONTWRITEBYTECODE="1")
        self.temp = temp
        self.deadline = time.monotonic() + limit_s
        self.lock = threading.RLock()
        self.groups = set()
        self.stopping = False
        self.left = {}  # pid -> (job, program) of what was left running
        # Processes that outlive their parents become our children.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def run(self, job, command, timeout, env=None, cwd=ROOT):
        """Returns the exit status and the log; adds to the job's CPU time."""
        log = log_path(job.name)
        timeout = max(1, min(timeout, self.deadline - time.monotonic()))
        with open(log, "wb") as out:
            with self.lock:
                if self.stopping:
                    return TOO_LONG, log
                child = subprocess.Popen(
                    LOW_PRIORITY + command if job.yields else command,
                    cwd=cwd, stdin=subprocess.DEVNULL, stdout=out,
                    stderr=subprocess.STDOUT, start_new_session=True,
                    env=dict(self.env, CHECK_JOB=job.name, **(env or {})))
                self.groups.add(child.pid)
            status = self.wait(job, child, timeout)
            if status == TOO_LONG:
                out.write(b"\ncheck: no result for %d s\n" % timeout)
        return status, log

    def wait(self, job, child, timeout):
        ended, expired = threading.Event(), threading.Event()

        def watch():
            """The limit is for one test, however many a program has."""
            seen = 0
            while not ended.wait(timeout):
                count = len(re.findall(r"^(?:not )?ok ",
                                       read(log_path(job.name)), re.M))
                if count == seen or time.monotonic() > self.deadline:
                    expired.set()
                    kill_group(child.pid)
                    return
                seen = count

        threading.Thread(target=watch, daemon=True).start()
        _, status, usage = os.wait4(child.pid, 0)
        ended.set()
        child.returncode = os.waitstatus_to_exitcode(status)
        job.cpu_s += usage.ru_utime + usage.ru_stime
        late = child.returncode == -signal.SIGKILL and expired.is_set()
        if not late:
            for pid, program in lingering(child.pid).items():
                self.left[pid] = job.name, program
        end_group(child.pid)
        with self.lock:
            self.groups.discard(child.pid)
        return TOO_LONG if late else child.returncode

    def strays(self):
        """Ends what all jobs have left; returns pid -> (job, program)."""
        while True:
            found = [(pid, name) for pid, name, parent, _ in processes()
                     if parent == os.getpid()]
            for pid, name in found:
                self.left.setdefault(pid, (job_of(pid), name))
                kill_group(pid)
            while reap():
                pass
            if not found:
                left, self.left = self.left, {}
                return left
            time.sleep(0.01)

    def stop(self):
        """From a signal or at the end: nothing is started any more."""
        with self.lock:
            self.stopping = True
            for group in self.groups:
                kill_group(group)


def job_of(pid):
    try:
        found = re.search(r"CHECK_JOB=([^\0]*)", read("/proc/%d/environ" % pid))
    except OSError:
        found = None
    return found[1] if found else "check"


def members(group):
    return {pid: name for pid, name, _, its_group in processes()
            if its_group == group}


def end_group(group):
    """Kills a group and waits: a killed process takes time to exit."""
    kill_group(group)
    while members(group):
        time.sleep(0.01)


def lingering(group):
    """What still runs in a group whose leader has ended, after a grace."""
    for _ in range(20):
        found = members(group)
        if not found:
            break
        time.sleep(0.05)
    return found


def kill_group(pid):
    """Kills the group that `pid` leads or is in, but never our own."""
    try:
        group = os.getpgid(pid)
    except ProcessLookupError:
        group = pid
    try:
        if group != os.getpgrp():
            os.killpg(group, signal.SIGKILL)
    except ProcessLookupError:
        pass


def reap():
    """Whether there was a dead child."""
    try:
        return os.waitpid(-1, os.WNOHANG)[0] != 0
    except ChildProcessError:
        return False


def processes():
    """(pid, name, parent, group) of what lives, zombies apart."""
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                text = file.read()
        except (FileNotFoundError, ProcessLookupError):
            continue
        pid, name, rest = re.fullmatch(r"(\d+) \((.*)\) (.*)", text,
                                       re.S).groups()
        state, parent, group = rest.split()[:3]
        if state not in "ZX":
            yield int(pid), name, int(parent), int(group)
