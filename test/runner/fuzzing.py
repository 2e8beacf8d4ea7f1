"""The jobs that run libFuzzer, with a dictionary and a corpus that is kept."""

import glob
import os
import re
from pathlib import Path

from . import ROOT, log_path, read
from .builds import folder
from .processes import STOPPED
from .programs import PROGRAM_S
from .schedule import Job

FUZZ_S = int(os.environ.get("MURDER_FUZZ_S") or 10)
FUZZ_INPUT_S = 10  # for one input, as Runner.run counts it
FUZZ_TIMED_OUT = 70  # libFuzzer's exit status
KEPT = os.path.join(os.environ.get("XDG_CACHE_HOME")
                    or os.path.expanduser("~/.cache"), "murder", "fuzz")

# Comments, includes and characters are matched only to be passed over.
LITERAL = re.compile(r"/\*.*?\*/|#include[^\n]*|'(?:\\.|[^'\\])+'"
                     r'|"((?:\\.|[^"\\\n])*)"', re.S)
WORD = re.compile(r"(?:[!#$&-\[\]-~]|\\\\){2,64}")  # no space, format or escape


def dictionary(target, path):
    """The one-word literals of the folders that it includes or is named for."""
    source = read(os.path.join(ROOT, path))
    folders = set(re.findall(r'#include "(\w\S*)/\w+\.h"', source))
    folders.add(target.split("_")[0])
    paths = [path for name in folders - {"base"}
             for path in glob.glob("src/%s/*.*" % name, root_dir=ROOT)]
    words = {text.strip() for path in paths
             for text in LITERAL.findall(read(os.path.join(ROOT, path)))}
    return "".join('"%s"\n' % word for word in [
        r"\x0d\x0a", *sorted(filter(WORD.fullmatch, words))])


class Fuzz(Job):
    """A fuzz target, run for FUZZ_S from its corpus."""

    def __init__(self, source):
        self.source = source
        self.target = Path(source).stem.removeprefix("fuzz_")
        super().__init__("fuzz/" + self.target, ["build/fuzz"])

    def run(self, runner):
        status, log = self.fuzz(runner, FUZZ_INPUT_S)
        slow = re.search(r"Test unit written to (.*)", read(log))
        if status == FUZZ_TIMED_OUT and slow:
            # libFuzzer counts wall time. Is the input slow by itself?
            status, log = self.start(runner, [slow[1], "-timeout=0"],
                                     FUZZ_INPUT_S)
            if status == 0:
                status, log = self.fuzz(runner, 0)
        if status == 0:
            self.results.ok()
            return
        if status != STOPPED:
            self.results.fail(self.name, "exit status %d" % status)
        self.results.tail(log, 40)

    def fuzz(self, runner, timeout_s):
        words = log_path(self.name, ".dict")
        Path(words).write_text(dictionary(self.target, self.source),
                               encoding="ascii")
        kept = os.path.join(KEPT, self.target)
        os.makedirs(kept, exist_ok=True)
        return self.start(runner, [
            kept, os.path.join(ROOT, "test/fuzz/corpus", self.target),
            "-max_total_time=%d" % FUZZ_S, "-timeout=%d" % timeout_s,
            "-print_final_stats=1", "-dict=" + words], PROGRAM_S + FUZZ_S)

    def start(self, runner, options, limit_s):
        return runner.run(
            self, [self.source.removesuffix(".c"), *options,
                   "-rss_limit_mb=2048",
                   "-artifact_prefix=" + log_path(self.name, "-")],
            limit_s, cwd=folder("fuzz"))
