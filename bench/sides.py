"""What the benches share: both sides, what loads them, and the results.

Each bench overwrites its own tables in docs/performance.md.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import chart

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# With programs that are already built, nothing is built and nothing recorded.
PREBUILT = os.environ.get("BENCH_BUILD")
BUILD = os.path.abspath(PREBUILT or os.path.join(ROOT, "build-bench"))
TEST_BUILD = False
PAGE = os.path.join(ROOT, "docs/performance.md")
# The part of a report that is for developers, and its page.
INTERNALS = "internals"
INTERNALS_PAGE = os.path.join(ROOT, "docs/design/measurements.md")
USERS = 64
# Above the local ports, which sysctl.conf widens to 60999.
PORT, PORT_OTHER = 61143, 61243
START_S = 30


def run(*words, **options):
    return subprocess.run(words, check=True, text=True, capture_output=True,
                          **options).stdout


class Murder:
    """A release node in a temporary directory."""

    name = "murder"

    def __init__(self, port, login="", listen="", settings=""):
        self.ports = {"imap": port, "imaps": port + 1, "lmtp": port + 2}
        self.folder = tempfile.mkdtemp(prefix="bench-", dir=ROOT)
        self.data = os.path.join(self.folder, "data")
        config = os.path.join(self.folder, "murderd.conf")
        with open(config, "w") as out:
            out.write("""data = "%s"; hostname = "localhost";
listen = { imap = "127.0.0.1:%d"; imaps = "127.0.0.1:%d";
           lmtp = "127.0.0.1:%d"; %s };
login = { plain_without_tls = true; %s };
%s
""" % (self.data, *self.ports.values(), listen, login, settings))
        self.log = open(os.path.join(self.folder, "log"), "w")
        self.config = config
        self.launch()
        self.ctl("init", "bench")
        for i in range(1, USERS + 1):
            self.ctl("user", "add", "user%d" % i, stdin="pass\n")

    def start(self):
        """Starts it again after its process has ended."""
        self.launch()
        end = time.monotonic() + START_S
        while not self.try_ctl("user", "show", "user1"):
            if time.monotonic() > end:
                sys.exit("murderd does not serve")
            time.sleep(0.1)

    def launch(self):
        self.process = subprocess.Popen(
            [os.path.join(BUILD, "murderd"), "--config", self.config],
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)
        end = time.monotonic() + START_S
        while not self.try_ctl("status"):
            if time.monotonic() > end:
                sys.exit("murderd does not start")
            time.sleep(0.1)

    def try_ctl(self, *words, stdin=""):
        return subprocess.run(
            [os.path.join(BUILD, "murderctl"), "--data", self.data, *words],
            input=stdin, text=True, capture_output=True).returncode == 0

    def ctl(self, *words, stdin=""):
        if not self.try_ctl(*words, stdin=stdin):
            sys.exit("murderctl %s failed" % " ".join(words))

    def pids(self):
        return [self.process.pid]

    def stop(self):
        self.process.terminate()
        self.process.wait(60)
        shutil.rmtree(self.folder, ignore_errors=True)


class Tools:
    """The programs of bench/load, built."""

    folder = os.path.join(ROOT, "build-bench/load")
    proctree = os.path.join(ROOT, "bench/proctree.py")

    def __init__(self):
        run("make", "-C", os.path.join(ROOT, "bench/load"))

    def load(self, port, mode, *words):
        """What imap_load says of a run."""
        text = run(os.path.join(self.folder, "imap_load"), mode, "--port",
                   str(port), *words, "--timeout", "300")
        return json.loads(text)

    def tree(self, pids):
        """CPU and memory of processes and all that they have started."""
        return json.loads(run(self.proctree, *map(str, pids)))

    def disk_limit(self, writers, seconds, kind):
        """A raw limit of the disk: appends of 4 KiB made durable."""
        with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT) as temp:
            return json.loads(run(os.path.join(self.folder, "disk_limit"),
                                  os.path.join(temp, "file"), str(writers),
                                  str(seconds), kind))


def positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError("%s is not above 0" % text)
    return float(text)


def add_arguments(parser):
    """What every bench can be told."""
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="",
                        help="rows that begin so; several with commas")


def use_test_build():
    """For a bench that only counts. Before any other module reads BUILD."""
    global BUILD, TEST_BUILD
    TEST_BUILD = True
    if not PREBUILT:
        BUILD = os.path.join(ROOT, "build-bench-faults")


def build(*programs):
    """In build-bench, optimised as the Debian package is."""
    if PREBUILT:
        return
    if not os.path.exists(os.path.join(BUILD, "config.status")):
        run(os.path.join(ROOT, "autogen.sh"), cwd=ROOT)
        os.makedirs(BUILD, exist_ok=True)
        run(os.path.join(ROOT, "configure"), "--quiet",
            *["--enable-faults"] * TEST_BUILD, cwd=BUILD)
    print("Building; after a change this takes about 15 minutes", flush=True)
    if not TEST_BUILD:
        run("make", "-C", BUILD, "-j2", "--silent", "pgo")
    run("make", "-C", BUILD, "-j2", "--silent", *programs)


def conns(number):
    return ["--conns", str(number), "--users", str(min(number, USERS))]


def record(name, args, loaded, report):
    """Overwrites this bench's tables and the chart, after a full run."""
    if args.only or PREBUILT:
        return
    caption = "`%s` at commit @COMMIT@. Rounds: %d. Machine: @MACHINE@; load " \
        "average %.2f at the start." % (
            " ".join([name, *sys.argv[1:]]), args.rounds, loaded)
    for part in report.rows:
        subprocess.run([os.path.join(ROOT, "tools/record"),
                        INTERNALS_PAGE if part == INTERNALS else PAGE,
                        ("%s %s" % (name, part)).strip()],
                       input="\n".join([*report.lines(part), "", caption]),
                       text=True, check=True)
    chart.draw()


class Report:
    """Results with what they are compared with. Each part is one table."""

    def __init__(self):
        self.rows = {}

    def row(self, name, unit, ours, beside="", others=(), less=False, part=""):
        """`ours` and `others` are all values; `less` of it is better."""
        times = ratio(ours, others, less)
        cells = (name.replace(", 1 connections", ", 1 connection"), unit,
                 cell(ours), "%s %s" % (beside, cell(others)) if others else "",
                 number(times) if times else "")
        print("%-48s %-5s %-26s %-34s %6s" % cells, flush=True)
        mark = "**" if times and float("%.3g" % times) < 1 else ""
        self.rows.setdefault(part, []).append(
            "| %s |" % " | ".join([*cells[:-1], mark + cells[-1] + mark]))

    def lines(self, *parts):
        """One table of these parts, or of all."""
        yield "| Measure | Unit | Murder | Compared with | Ratio |"
        yield "|---|---|---:|---:|---:|"
        for part in parts or self.rows:
            yield from self.rows[part]


def ratio(ours, others, less):
    """Of the medians, above 1 if ours is better. None if either is missing."""
    one = statistics.median(ours)
    other = statistics.median(others) if others else 0
    if not one or not other:
        return None
    return other / one if less else one / other


def number(value):
    """Three significant digits, or all digits of a larger number."""
    return "{:,.0f}".format(value) if value >= 100 else "%.3g" % value


def cell(values):
    """The median, then the lowest and the highest value."""
    text = number(statistics.median(values))
    if min(values) < max(values):
        text += " (%s to %s)" % (number(min(values)), number(max(values)))
    return text
