"""Runs commands in process groups of their own, and ends what they leave."""

import collections
import contextlib
import ctypes
import glob
import hashlib
import math
import os
import re
import resource
import shutil
import signal
import subprocess
import tempfile
import threading
import time

from starvation import Meter, family, processes, read_proc, threads, time_limit

from . import BUILDS, ROOT, log_path, read
from .results import STOP_NOTE

PR_SET_CHILD_SUBREAPER = 36
STOPPED = -1000  # a status that is neither an exit code nor a signal
CPU_PER_LIMIT = 2  # a test may keep two cores busy
GRACE_S = 5  # for a process to exit
COMMAND_SHOWN_MAX = 120  # characters

# With autogroups, Linux shares the CPU between sessions before it looks at the
# priority of a process, so the session needs the low priority too. An even
# lower one would starve builds on a machine that has other work.
LOW_PRIORITY = ["sh", "-c", "{ echo 5 >/proc/self/autogroup; } 2>/dev/null; "
                'exec nice -n 5 "$@"', "sh"]


@contextlib.contextmanager
def fresh_temp():
    """
    The TMPDIR of the jobs. First ends the processes and removes the files of a
    run that was killed, so the caller must hold the lock of the tree.
    """
    end_all(lambda: family(lambda process: process.pid != os.getpid()
                           and variable(process, "CHECK_TREE") == ROOT))
    prefix = "check-%s-" % hashlib.sha256(os.fsencode(ROOT)).hexdigest()[:6]
    for path in glob.glob(os.path.join(glob.escape(tempfile.gettempdir()),
                                       prefix + "*")):
        shutil.rmtree(path, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix=prefix,
                                     ignore_cleanup_errors=True) as temp:
        os.chmod(temp, 0o711)  # Dovecot runs as another user
        yield temp


class Runner:
    """Safe from any thread, except strays()."""

    def __init__(self, temp, limit_s=None):
        """`limit_s` is the wall time of the whole run."""
        self.env = dict(os.environ, TMPDIR=temp, LC_ALL="C.UTF-8",
                        PYTHONPYCACHEPREFIX=os.path.join(BUILDS, "pycache"),
                        PYTHONFAULTHANDLER="1", CHECK_TREE=ROOT)
        self.temp = temp
        self.deadline = time.monotonic() + (limit_s or math.inf)
        self.lock = threading.RLock()
        self.groups = set()
        self.stopping = False
        # Processes that outlive their parents become our children.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def is_late(self):
        return time.monotonic() > self.deadline

    def run(self, job, command, limit_s, env=None, cwd=ROOT):
        """
        Returns the exit status and the log, and adds to the job's CPU time.

        The job fails with the status STOPPED if, since its last result, it has
        been idle for `limit_s` or has used CPU_PER_LIMIT times as much CPU.
        """
        log = log_path(job.name)
        with open(log, "wb") as out, self.lock:
            if self.stopping:
                return STOPPED, log
            child = subprocess.Popen(
                LOW_PRIORITY + command if job.yields else command,
                cwd=cwd, stdin=subprocess.DEVNULL, stdout=out,
                stderr=subprocess.STDOUT, start_new_session=True,
                env=dict(self.env, CHECK_JOB=job.name, **job.env,
                         **(env or {})))
            self.groups.add(child.pid)
        watch = Watch(self, job, child.pid, limit_s)
        watch.start()
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        watch.ended.set()
        watch.join()
        job.cpu_s += max(usage.ru_utime + usage.ru_stime, watch.meter.cpu_s)
        if not watch.has_stopped and not self.stopping:
            for process in lingering(watch.members):
                job.results.fail(job.name, "left a process behind: %s (%d)"
                                 % (process.name, process.pid))
        end_all(watch.members)
        with self.lock:
            self.groups.discard(child.pid)
        return STOPPED if watch.has_stopped else child.returncode, log

    def strays(self):
        """Ends what has escaped from its job, and returns the names."""
        def children():
            return family(lambda process: process.parent == os.getpid())

        found = living(children())
        end_all(children)
        while reap():
            pass
        return ["%s (%d)" % (process.name, process.pid) for process in found]

    def stop(self):
        """From a signal or at the end: nothing is started any more."""
        with self.lock:
            self.stopping = True
            for group in self.groups:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(group, signal.SIGKILL)


class Watch(threading.Thread):
    """Stops a command that spins or hangs."""

    def __init__(self, runner, job, pid, limit_s):
        super().__init__(daemon=True)
        self.runner, self.job, self.pid = runner, job, pid
        self.limit_s = limit_s
        self.meter = Meter(self.members, limit_s)
        self.ended = threading.Event()
        self.has_stopped = False

    def members(self):
        """With the daemons that have left the process group."""
        return family(lambda process: process.group == self.pid or (
            process.parent == os.getpid()
            and variable(process, "CHECK_JOB") == self.job.name))

    def run(self):
        meter, seen = self.meter, None
        while not self.ended.wait(meter.interval_s):
            meter.sample()
            count = len(set(re.findall(self.job.PROGRESS + ".*",
                                       read(log_path(self.job.name)), re.M)))
            if count != seen:
                seen, since, before = count, time.monotonic(), meter.threads
                cpu_s, idle_s = meter.cpu_s, meter.idle_s
            if why := self.verdict(meter.cpu_s - cpu_s, meter.idle_s - idle_s):
                self.stop("%s (%.0f s since its last result: %.1f s of CPU, "
                          "%.1f s idle)" % (why, time.monotonic() - since,
                                            meter.cpu_s - cpu_s,
                                            meter.idle_s - idle_s), before)
                return

    def verdict(self, cpu_s, idle_s):
        if cpu_s >= CPU_PER_LIMIT * self.limit_s:
            return "stopped for too much CPU time"
        if idle_s >= self.limit_s:
            return "stopped for lack of progress"
        return self.runner.is_late() and "stopped because no time is left"

    def stop(self, why, before):
        members = living(self.members())
        self.has_stopped = True
        self.job.results.fail(self.job.name, why)
        lines = [line for process in members
                 for line in describe(process, before)]
        self.job.results.lines += ["    " + line for line in lines]
        for process in reversed(members):
            if process.name.startswith("python"):
                print_traceback(process)
        end_all(self.members)
        with open(log_path(self.job.name), "a", encoding="utf-8") as log:
            print(STOP_NOTE + why, *lines, sep="\n", file=log)


def describe(process, before):
    """A line for the process, and one for its threads in each state."""
    command = " ".join(read_proc("%d/cmdline" % process.pid)
                       .replace("\0", " ").split())
    yield "process %d: %s" % (process.pid, command[:COMMAND_SHOWN_MAX])
    alike = collections.defaultdict(list)
    for thread in threads([process]):
        old = before.get(thread.path, thread._replace(ran_s=0, waited_s=0))
        doing = {"R": "running", "T": "stopped by a signal"}.get(
            thread.state, "%s in %s" % (
                "blocked" if thread.state == "D" else "sleeping",
                read_proc(thread.path + "/wchan").strip("0") or "the kernel"))
        alike[doing].append((thread.name, thread.ran_s - old.ran_s,
                             thread.waited_s - old.waited_s))
    for doing, rows in alike.items():
        names, ran_s, waited_s = zip(*rows, strict=True)
        yield "  %s: %s; ran %.1f s, waited %.1f s for a CPU" % (
            doing, " ".join(sorted({name.rstrip("-0123456789")
                                    for name in names})),
            sum(ran_s), sum(waited_s))


def print_traceback(process):
    """With PYTHONFAULTHANDLER, Python prints its stacks when it is aborted."""
    with contextlib.suppress(OSError):
        resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
        os.kill(process.pid, signal.SIGABRT)
        lingering(lambda: family(lambda other: other.pid == process.pid)[:1])


def variable(process, name):
    found = re.search(r"(?:^|\0)%s=([^\0]*)" % name,
                      read_proc("%d/environ" % process.pid))
    return found and found[1]


def living(members):
    return [process for process in members if process.state not in "ZX"]


def lingering(find):
    """Those that still run after a grace."""
    if found := living(find()):
        with time_limit(GRACE_S) as is_over:
            while (found := living(find())) and not is_over():
                time.sleep(0.05)
    return found


def end_all(find):
    """Kills and waits: a killed process takes time to exit."""
    pids = set()
    while True:
        # One that exits has lost its environment, and may not be found again.
        pids |= {process.pid for process in find()}
        pids = {process.pid for process in living(processes())} & pids
        if not pids:
            return
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.01)


def reap():
    """Whether there was a dead child."""
    try:
        return os.waitpid(-1, os.WNOHANG)[0] != 0
    except ChildProcessError:
        return False
