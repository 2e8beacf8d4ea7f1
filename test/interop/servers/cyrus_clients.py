#!/usr/bin/env python3
"""The programs here that test a client, run against a node in front of two
stock Cyrus backends. New users go to each backend in turn.

Tests that expect Murder's own texts, limits or extensions are left out.
"""

import itertools
import os
import runpy
import shutil
import stat
import subprocess
import sys
import tempfile

from cyrus_front import Backend, masters, stock
from interop import HERE, murder, program, run
from polling import until

# The tests of each program; none: all of them.
PROGRAMS = {
    # Not the test of the quickstart's sample, which needs `murderctl import`.
    "curl": ["a_wrong_password_and_a_foreign_certificate_are_told",
             "starttls_is_used_when_it_is_asked_for",
             "an_upload_is_appended_and_found"],
    # Not "searches": Cyrus 3.6 misses the last line of a quoted-printable part.
    "imapflow": ["connects_with_tls_and_lists", "starttls_is_used",
                 "a_wrong_password_is_told", "appends_and_fetches_everything",
                 "downloads_parts", "changes_flags", "copies_moves_and_deletes",
                 "is_notified_while_idle", "fetches_what_has_changed",
                 "resynchronises_quickly"],
    "mbsync": [],
    "neomutt": [],
    # Not "every_command_of_imaplib": it expects Murder's order of FETCH items,
    # and no \Recent. Not "names_are_utf7_or_utf8": it needs UTF8=ACCEPT.
    "python": ["search_reads_charsets_and_all_its_keys",
               "move_and_uidplus_tell_the_uids", "idle_tells_what_others_do",
               "a_session_that_does_not_look_keeps_its_numbers",
               "many_messages_and_large_ones"],
}
TURNS = itertools.cycle((0, 1))


class Frontend(murder.Node):
    """The master and the frontend of two new backends."""

    def start(self, env=None, init=True):
        with open(self.config, encoding="utf-8") as file:
            text = file.read()
        with open(self.config, "w", encoding="utf-8") as out:
            out.write(text.replace("127.0.0.1:%d" % self.mupdate_port, "%s:%d"
                                   % (masters.ADDRESSES[0], stock.MUPDATE)))
        super().start(env, init)

        def user_added():
            status, _ = self.try_ctl("user", "add", "--no-mailbox", "murder",
                                     stdin=stock.PASSWORD + "\n")
            return status == 0

        until(user_added, "user add fails", 90)
        self.ctl("mupdate", "allow", "murder", "*")
        self.backends = [Backend("be1", False), Backend("be2", True)]
        for backend in self.backends:
            backend.__enter__().register(self)
        return self

    def user(self, name):
        self.ctl("user", "add", "--no-mailbox", name,
                 stdin=murder.PASSWORD % name + "\n")
        self.backends[next(TURNS)].admin("CREATE", "user." + name)

    def __exit__(self, kind, value, trace):
        try:
            super().__exit__(kind, value, trace)
        finally:
            for backend in self.backends:
                backend.__exit__()
                shutil.rmtree(backend.home)


def fill_npm_cache():
    """There is no network beside Cyrus."""
    with tempfile.TemporaryDirectory() as folder:
        for name in ("package.json", "package-lock.json"):
            shutil.copy(os.path.join(HERE, name), folder)
        run("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund",
            "--ignore-scripts", cwd=folder)


def add_terminals():
    os.mkdir("/dev/pts")
    stock.run("mount", "-t", "devpts", "-o", "newinstance,ptmxmode=0666",
              "devpts", "/dev/pts")
    os.symlink("pts/ptmx", "/dev/ptmx")
    os.mknod("/dev/tty", stat.S_IFCHR | 0o666, os.makedev(5, 0))


def run_inside(name):
    if name == "imapflow" and stock.INSIDE not in os.environ:
        fill_npm_cache()
    stock.alone(masters.HOSTS)
    add_terminals()
    murder.Node = Frontend
    path = program(name)
    sys.argv = [path, *PROGRAMS[name]]
    runpy.run_path(path, run_name="__main__")


def main():
    missing = stock.missing()
    if missing:
        print("ok all # SKIP " + missing)
        return 0
    if len(sys.argv) > 1:
        return run_inside(sys.argv[1])
    return max(subprocess.run([sys.executable, __file__, name]).returncode != 0
               for name in PROGRAMS)


sys.exit(main())
