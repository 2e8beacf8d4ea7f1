"""The parts of test/check.py, and the folders that they share."""

import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
BUILDS = os.path.join(ROOT, "build-check")
LOGS = os.path.join(BUILDS, "log")
CORES = len(os.sched_getaffinity(0))
GIT = ("git", "-c", "safe.directory=*", "-c", "core.quotePath=false",
       "--no-optional-locks")

sys.path.append(os.path.join(ROOT, "test/scenario"))  # polling, starvation


def log_path(name, suffix=".log"):
    return os.path.join(LOGS, re.sub(r"\W+", "-", name) + suffix)


def read(path):
    """The text of a file; empty if there is none."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def output(*words):
    """The lines that a command prints; none if it is not installed."""
    try:
        return subprocess.run(words, cwd=ROOT, check=False, text=True,
                              errors="surrogateescape", stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL).stdout.splitlines()
    except FileNotFoundError:
        return []
