"""Earlier releases, built from the repository's history.

Each is built once and kept in $MURDER_RELEASES, by default in
~/.cache/murder/releases, where all clones and worktrees find it.
"""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import typing

import murder

GIT = ["git", "-c", "safe.directory=*", "-C", murder.ROOT]
CACHE = os.path.abspath(os.environ.get("MURDER_RELEASES") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"),
    "murder", "releases"))


@contextlib.contextmanager
def locked(folder):
    """Another clone may be building the same release."""
    os.makedirs(CACHE, exist_ok=True)
    with open(folder + ".lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


class Release(typing.NamedTuple):
    commit: str
    level: int

    @property
    def build(self):
        """The folder with its sources, murderd and murderctl."""
        return os.path.join(CACHE, self.commit)

    def is_in_history(self):
        return subprocess.run([*GIT, "cat-file", "-e", self.commit],
                              check=False,
                              stderr=subprocess.DEVNULL).returncode == 0

    def is_built(self):
        """False too if the system no longer has its libraries."""
        return os.path.exists(self.build + "/built") and subprocess.run(
            [self.build + "/murderd", "--version"], check=False,
            capture_output=True).returncode == 0

    def make(self, folder, *commands):
        """Runs the commands in a new copy of the source."""
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        tree = subprocess.run([*GIT, "archive", self.commit], check=True,
                              stdout=subprocess.PIPE).stdout
        subprocess.run(["tar", "-x"], input=tree, cwd=folder, check=True)
        for words in commands:
            subprocess.run(words, cwd=folder, check=True)
        pathlib.Path(folder, "built").touch()

    def make_programs(self):
        """False if they are not built and the history lacks the commit."""
        with locked(self.build):
            if not self.is_built() and self.is_in_history():
                self.make(self.build, ["./autogen.sh"],
                          ["./configure", "--quiet", "CFLAGS=-O0 -w",
                           "--disable-dependency-tracking"],
                          ["make", "-j%d" % len(os.sched_getaffinity(0)),
                           "murderd", "murderctl"],
                          ["find", "src", "-name", "*.[oa]", "-delete"])
            return self.is_built()

    def make_package(self):
        """Returns the folder whose deb/ has it, as after `make deb`."""
        folder = self.build + "-package"
        with locked(folder):
            if not os.path.exists(folder + "/deb/source/built"):
                self.make(folder + "/deb/source",
                          ["env", "DEB_BUILD_OPTIONS=noopt noautodbgsym terse",
                           "dpkg-buildpackage", "--build=binary", "--no-sign",
                           "--no-pre-clean"])
        return folder


RELEASES = (Release("526945c", 4), Release("6a42063d", 10),
            Release("ea0ec8df", 20), Release("ee781132", 26))
