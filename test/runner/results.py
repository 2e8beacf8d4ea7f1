"""Counts what passed, failed or was skipped, and shows why."""

import fnmatch
import os
import re
import subprocess
import sys
import threading

from . import ROOT, read

REASON_MAX = 300  # characters of a reason in the list of failures
STOP_NOTE = "\ncheck: "  # in a log, before what the runner adds to it


class Results:
    """The results of one job. Its output is printed together, at its end."""

    printing = threading.Lock()

    def __init__(self):
        self.passed = 0
        self.are_tests = True  # not builds or linted files
        self.failures = []
        self.skipped = 0
        self.lines = []

    def ok(self, count=1):
        self.passed += count

    def fail(self, name, why):
        self.failures.append((name, why))
        self.lines.append("  FAILED %s: %s" % (name, why))

    def excuse(self, name, why):
        self.skipped += 1
        self.lines.append("  skipped %s: %s" % (name, why))

    def skip(self, name, why):
        """A skip that a test asks for; a failure unless test/skips has it."""
        for pattern, condition, allowed in read_skips():
            if fnmatch.fnmatchcase(name, pattern) and holds(condition):
                self.excuse(name, allowed)
                return
        self.fail(name, "skipped (%s), which test/skips does not allow" % why)

    def tail(self, log, count=25, interesting=None):
        """Shows the end of a log, or the lines that say what is wrong."""
        lines = read(log).split(STOP_NOTE + "stopped")[0].splitlines()
        if interesting:
            chosen = [line for line in lines if re.search(interesting, line)]
            lines = chosen or lines
        self.lines += ["    " + line for line in lines[-count:]]
        self.lines.append("    (%s)" % os.path.relpath(log, ROOT))

    def show(self, heading):
        with self.printing:
            print(heading, *self.lines, sep="\n", flush=True)


def counts(results):
    """The line "N passed, N failed, N skipped" over several Results."""
    return "%d passed, %d failed, %d skipped" % (
        sum(each.passed for each in results if each.are_tests),
        sum(len(each.failures) for each in results),
        sum(each.skipped for each in results))


def summary(results):
    """The same, or "done" for builds and linters that have no complaint."""
    if any(each.are_tests or each.failures or each.skipped for each in results):
        return counts(results)
    return "done" if all(each.passed for each in results) else "not done"


def read_skips():
    skips = []
    with open(os.path.join(ROOT, "test/skips"), encoding="utf-8") as file:
        for line in file:
            line = line.strip()
            if line and not line.startswith("#"):
                fields = [field.strip().replace("\\|", "|")
                          for field in re.split(r"(?<!\\)\|", line)]
                if len(fields) != 3 or not all(fields):
                    sys.exit("test/skips: not name | condition | reason: "
                             + line)
                skips.append(fields)
    return skips


def holds(condition):
    return subprocess.run(["sh", "-c", condition], cwd=ROOT, check=False,
                          stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL).returncode == 0


def join_assertions(text: str) -> str:
    """Puts each failed assertion on one line with what identifies it."""
    criterion = r"(Assertion Failed)\n\[----\] *\n\[----\] +"
    python = (r'^  File ".*?([^/\n]*)", line (\d+).*\n +(.*)\n'
              r"(?:    .*\n)*AssertionError$")
    text = re.sub(criterion, r"\1: ", text)
    return re.sub(python, r"\1:\2: \3", text, flags=re.M)


def reason(text, verdict, told=r".*\S"):
    """What a log says last before the verdict on a test, in one line."""
    before = join_assertions(text[:text.find(verdict)])
    found = re.findall(r"^(%s.*)$" % told, before, re.M)
    return found[-1].strip()[:REASON_MAX] if found else "see the log"
