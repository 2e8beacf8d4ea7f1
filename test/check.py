#!/usr/bin/env python3
"""Builds Murder and runs its tests; ./check starts it.

    ./check                  a sample of every kind of test: 20 minutes at most
    ./check --quick          the tests of the changed files: 3 minutes at most
    ./check --lint           the linters and type checks
    ./check --full           all tests, and the linters
    ./check --rest           the tests that the default run leaves out
    ./check unit sim/new     these stages and jobs, whole
    ./check --list           the stages

A job is one build or one test program. test/runner/catalog.py finds the jobs,
and test/plan says which of them are slow.

Each kind of build has its folder build-check/KIND, and each job its log in
build-check/log. The last line is "N passed, N failed, N skipped" over the tests
that ran; the exit status is 1 if something failed or nothing ran.

What counts as a test: each criterion test, each rule of test/tidy, each fuzz
target, each scenario. Builds and linted files count only if they fail or are
skipped. A program may report its own tests in TAP
("ok NAME", "not ok NAME", "ok NAME # SKIP reason"); if it prints none, its exit
status is one test (0 passed, 77 skipped with the last line as the reason).

Every command gets a process group of its own, no input and a temporary
directory (TMPDIR) that goes when ./check ends. What it leaves running is
killed, and is a failure.
"""

import argparse
import fcntl
import os
import signal
import sys
import tempfile
import time

from runner import BUILDS, LOGS, ROOT, read
from runner.catalog import STAGES, all_jobs
from runner.plan import Plan, changed_files, missing_packages
from runner.processes import FULL_S, TOTAL_S, Runner
from runner.results import Results, counts, read_skips, summary
from runner.schedule import run_jobs, with_needs

SLOWEST_SHOWN = 15


def parse_options():
    parser = argparse.ArgumentParser(
        prog="./check", description="Builds Murder and runs a sample of every "
        "kind of test.")
    levels = parser.add_mutually_exclusive_group()
    for level, text in (("quick", "run the tests of the changed files"),
                        ("lint", "run the linters and type checks"),
                        ("full", "run all tests, and the linters"),
                        ("rest", "run the tests that the default run omits")):
        levels.add_argument("--" + level, dest="level", action="store_const",
                            const=level, help=text)
    parser.add_argument("--list", action="store_true", help="list the stages")
    parser.add_argument("--jobs", action="store_true",
                        help="list the jobs that would run, and run none")
    parser.add_argument("names", nargs="*", metavar="STAGE",
                        help="run only this stage or job, with its slow tests")
    return parser.parse_args()


def choose_jobs(options, results):
    """The jobs to run, in order; `results` gets those that are skipped."""
    jobs = all_jobs()
    plan = Plan(read(os.path.join(ROOT, "test/plan")), jobs)
    level = options.level
    if options.names and level not in ("rest", "lint"):
        level = "full"
    changed = changed_files() if level == "quick" else ()
    missing, wanted = missing_packages(), []
    for job in plan.choose(level or "default", options.names, changed):
        if absent := sorted(plan.words("packages", job) & missing):
            results.excuse(job.name, "it needs " + ", ".join(absent)
                           + ", which only root can install")
        else:
            wanted.append(job)
    return plan.order(with_needs(wanted, jobs))


def catch_signals(runner):
    def end(*_):
        runner.stop()
        sys.exit(130)

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, end)


def run(jobs, results, limit_s):
    with tempfile.TemporaryDirectory(prefix="murder-check-",
                                     ignore_cleanup_errors=True) as temp:
        os.chmod(temp, 0o711)  # Dovecot runs as another user
        runner = Runner(temp, limit_s)
        catch_signals(runner)
        try:
            not_run = run_jobs(jobs, runner)
        finally:
            runner.stop()
            strays = runner.strays()
    if not_run:
        results.fail("check", "a failed build kept %d jobs from running"
                     % len(not_run))
    for pid, (job, program) in strays.items():
        results.fail(job, "left a process behind: %s (%d)" % (program, pid))


def show_times(jobs, wall_s):
    row = "%6.0f %6.0f  %s"
    print("\n  time    CPU  in seconds, of the slowest jobs")
    for job in sorted(jobs, key=lambda job: -job.wall_s)[:SLOWEST_SHOWN]:
        print(row % (job.wall_s, job.cpu_s, job.name))
    print("\n  time    CPU  in seconds, summed over the jobs of each stage")
    for stage in ("build", *STAGES):
        if own := [job for job in jobs if job.stage == stage]:
            print(row % (sum(job.wall_s for job in own),
                         sum(job.cpu_s for job in own),
                         stage + ": " + summary([j.results for j in own])))
    print(row % (wall_s, sum(job.cpu_s for job in jobs), "the whole run\n"))


def main():
    options = parse_options()
    if options.list:
        for name, text in STAGES.items():
            print("%-10s %s" % (name, text))
        return 0
    read_skips()  # a malformed line ends the run before it starts
    results = Results()
    try:
        jobs = choose_jobs(options, results)
    except ValueError as error:
        print("./check: %s" % error, file=sys.stderr)
        return 2
    if options.jobs:
        print(*(job.name for job in jobs), sep="\n")
        return 0
    os.makedirs(LOGS, exist_ok=True)
    with open(os.path.join(BUILDS, "lock"), "w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            sys.exit("another ./check runs in this tree")
        results.show("%d jobs; their logs are in build-check/log" % len(jobs))
        start = time.monotonic()
        run(jobs, results,
            FULL_S if options.level in ("full", "rest") else TOTAL_S)
    show_times(jobs, time.monotonic() - start)
    everything = [*(job.results for job in jobs), results]
    failures = [failure for each in everything for failure in each.failures]
    for name, why in failures:
        print("FAILED %s: %s" % (name, why))
    print(counts(everything))
    return 1 if failures or not any(each.passed for each in everything) else 0


if __name__ == "__main__":
    sys.exit(main())
