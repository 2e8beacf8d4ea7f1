#!/usr/bin/env python3
"""The programs here that test a client, run against a node in front of Dovecot.

Tests that expect Murder's own texts, limits or extensions are left out.
"""

import os
import runpy
import subprocess
import sys

import dovecot_server
import interop
from interop import murder

# The tests of each program; none: all of them.
PROGRAMS = {
    "curl": ["a_wrong_password_and_a_foreign_certificate_are_told",
             "starttls_is_used_when_it_is_asked_for",
             "an_upload_is_appended_and_found"],
    "imapflow": ["connects_with_tls_and_lists", "starttls_is_used",
                 "a_wrong_password_is_told", "downloads_parts", "searches",
                 "copies_moves_and_deletes", "is_notified_while_idle",
                 "resynchronises_quickly"],
    "mbsync": [],
    "neomutt": [],
    "python": ["move_and_uidplus_tell_the_uids",
               "many_messages_and_large_ones"],
}


class Frontend(murder.Node):
    """A node whose users are added to its default backend instead."""

    def start(self, env=None, init=True):
        self.old = dovecot_server.Dovecot()
        super().start(env, init)
        self.old.register(self, "old", "--default")
        return self

    def user(self, name):
        self.old.user(name)

    def __exit__(self, kind, value, trace):
        try:
            if not kind:
                assert self.ctl("user", "list")["users"] == []
            super().__exit__(kind, value, trace)
        finally:
            self.old.__exit__(kind, value, trace)


def run_inside(name):
    murder.Node = Frontend
    path = os.path.join(interop.HERE, name + ".py")
    sys.argv = [path, *PROGRAMS[name]]
    runpy.run_path(path, run_name="__main__")


def main():
    if len(sys.argv) > 1:
        return run_inside(sys.argv[1])
    reason = dovecot_server.missing()
    if reason:
        print("ok all # SKIP " + reason)
        return 0
    return max(subprocess.run([sys.executable, __file__, name]).returncode != 0
               for name in PROGRAMS)


sys.exit(main())
