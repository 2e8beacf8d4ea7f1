"""Earlier releases, built from the repository's history in build-check/."""

import os
import shutil
import subprocess
import typing

import murder

GIT = ["git", "-c", "safe.directory=*", "-C", murder.ROOT]


class Release(typing.NamedTuple):
    commit: str
    level: int

    @property
    def build(self):
        return os.path.join(murder.ROOT, "build-check",
                            "release-" + self.commit)

    def is_in_history(self):
        return subprocess.run([*GIT, "cat-file", "-e", self.commit],
                              check=False,
                              stderr=subprocess.DEVNULL).returncode == 0

    def make(self, folder, *commands):
        """Runs the commands in a new copy of the source, unless it is built."""
        if os.path.exists(os.path.join(folder, "built")):
            return
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        tree = subprocess.run([*GIT, "archive", self.commit], check=True,
                              stdout=subprocess.PIPE).stdout
        subprocess.run(["tar", "-x"], input=tree, cwd=folder, check=True)
        for words in (*commands, ["touch", "built"]):
            subprocess.run(words, cwd=folder, check=True)

    def make_programs(self):
        compiler = ["CC=ccache gcc"] if shutil.which("ccache") else []
        self.make(self.build, ["./autogen.sh"],
                  ["./configure", "--quiet", "CFLAGS=-O0", *compiler,
                   "--disable-dependency-tracking"],
                  ["make", "-s", "-j%d" % len(os.sched_getaffinity(0)),
                   "murderd", "murderctl"])

    def make_package(self):
        """Returns the folder whose deb/ has it, as after `make deb`."""
        folder = self.build + "-package"
        self.make(folder + "/deb/source",
                  ["env", "DEB_BUILD_OPTIONS=noopt noautodbgsym terse",
                   "dpkg-buildpackage", "--build=binary", "--no-sign",
                   "--no-pre-clean"])
        return folder


RELEASES = (Release("526945c", 4), Release("d5103ac2", 8),
            Release("6a42063d", 10))
PREVIOUS = RELEASES[-1]
