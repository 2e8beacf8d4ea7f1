"""The jobs that configure and compile. Each kind has its own folder."""

import os
import shutil
import subprocess

from . import BUILDS, CORES, ROOT, read
from .schedule import Job

BUILD_S = 60 * 60  # it includes the time that a build yields to tests

# -g1 gives sanitizers their line numbers, and compiles faster than -g.
KINDS = {
    "gcc": ["CC=gcc", "CFLAGS=-O2", "--enable-werror"],
    "clang": ["CC=clang", "CFLAGS=-O0", "--enable-werror"],
    "asan": ["CC=gcc", "CFLAGS=-g1 -O1", "--enable-werror", "--enable-asan",
             "--enable-faults"],
    "tsan": ["CC=gcc", "CFLAGS=-g1 -O1", "--enable-werror", "--enable-tsan",
             "--enable-faults"],
    "fuzz": ["CC=clang", "CFLAGS=-g1 -O1", "--enable-werror", "--enable-fuzz"],
    "dist": ["CC=gcc", "CFLAGS=-O0"],
}
# For test programs, which take longer to compile than to run. The libraries
# must be built first, or they get these flags too.
UNOPTIMIZED = "CFLAGS=-g1 -O0"

# Only this compiler's -fanalyzer is free of false alarms on this code.
ANALYZER_GCC = "12"


def folder(kind):
    return os.path.join(BUILDS, kind)


class Build(Job):
    """A command that other jobs need."""

    def __init__(self, name, command, needs=(), cwd=ROOT):
        super().__init__(name, needs, slots=0, lock="build")
        self.command = command
        self.cwd = cwd
        self.results.are_tests = False

    def run(self, runner):
        status, log = runner.run(self, self.command, BUILD_S, cwd=self.cwd)
        if status == 0:
            self.results.ok()
        elif status != 77:  # the tests that need it report the skip
            self.results.fail(self.name, "the build failed")
            self.results.tail(
                log, 40, r"(error|warning|undefined reference|\*\*\*)[: ]")


class Autogen(Build):
    def __init__(self):
        super().__init__("build/autogen", ["./autogen.sh"])

    def run(self, runner):
        # Makefile.in is the last that autogen.sh makes.
        if os.path.exists(os.path.join(ROOT, "Makefile.in")):
            self.results.ok()
        else:
            super().run(runner)


class Configure(Build):
    """Runs again only when the options have changed."""

    def __init__(self, kind):
        super().__init__("build/configure-" + kind,
                         ["../../configure", "--quiet"], ["build/autogen"],
                         folder(kind))
        self.kind = kind

    def run(self, runner):
        options = configure_options(self.kind)
        seal = os.path.join(self.cwd, "configured-as")
        if read(seal) == "\n".join(options):
            # Or several jobs would regenerate the makefile at the same time.
            self.command = ["make", "-s", "Makefile", "config.h"]
            super().run(runner)
            return
        shutil.rmtree(self.cwd, ignore_errors=True)
        os.makedirs(self.cwd)
        self.command += options
        super().run(runner)
        if not self.results.failures:
            with open(seal, "w", encoding="utf-8") as file:
                file.write("\n".join(options))


def configure_options(kind):
    options = list(KINDS[kind])
    if kind == "gcc" and gcc_version() == ANALYZER_GCC:
        options.append("--enable-analyzer")
    if shutil.which("ccache"):
        options[0] = options[0].replace("CC=", "CC=ccache ")
    return options


def gcc_version():
    return subprocess.run(["gcc", "-dumpversion"], check=False,
                          stdout=subprocess.PIPE,
                          text=True).stdout.strip().split(".")[0]


def make(name, kind, words, after=None):
    """
    Pass "all" alone: it is a make of its own, and would build the same
    libraries as the other targets at the same time.
    """
    return Build(name, ["make", "-k", "-j%d" % CORES, *words],
                 [after or "build/configure-" + kind], folder(kind))
