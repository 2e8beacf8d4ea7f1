#!/usr/bin/env python3
"""The programs here that test a client, run against a node in front of Dovecot.

Some of their tests expect what only Murder does. Those are run against Dovecot
itself and must fail there, which shows that the relay is not the reason.
"""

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
                 "changes_flags",
                 "copies_moves_and_deletes", "is_notified_while_idle",
                 "resynchronises_quickly"],
    "mbsync": [],
    "neomutt": [],
    "python": ["move_and_uidplus_tell_the_uids",
               "search_reads_charsets_and_all_its_keys",
               "a_session_that_does_not_look_keeps_its_numbers",
               "many_messages_and_large_ones"],
}
NOT_DOVECOT = {
    "imapflow": ["appends_and_fetches_everything",  # OBJECTID
                 "fetches_what_has_changed"],  # UNCHANGEDSINCE after the flags
    "python": ["every_command_of_imaplib",  # the names of the namespaces
               "names_are_utf7_or_utf8",  # UTF8=ACCEPT
               "idle_tells_what_others_do"],  # no RECENT after an EXPUNGE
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


class Bypassed(Frontend):
    """Sends the clients straight to Dovecot."""

    def start(self, env=None, init=True):
        super().start(env, init)
        self.imap_port = self.old.imap_port
        self.imaps_port = self.old.imaps_port
        interop.certificate = lambda _: self.old.ca
        return self


def run_inside(name, *direct):
    murder.Node = Bypassed if direct else Frontend
    path = interop.program(name)
    sys.argv = [path, *(direct or PROGRAMS[name])]
    runpy.run_path(path, run_name="__main__")


def dovecot_fails(name, tests):
    done = subprocess.run([sys.executable, __file__, name, *tests], text=True,
                          capture_output=True)
    failed = [line.split()[2] for line in done.stdout.splitlines()
              if line.startswith("not ok ")]
    good = sorted(failed) == sorted(tests)
    print("ok" if good else "not ok", name + "_differs_without_the_relay_too",
          flush=True)
    return good


def main():
    if len(sys.argv) > 1:
        return run_inside(*sys.argv[1:])
    reason = dovecot_server.missing()
    if reason:
        print("ok all # SKIP " + reason)
        return 0
    good = [subprocess.run([sys.executable, __file__, name]).returncode == 0
            for name in PROGRAMS]
    good += [dovecot_fails(*item) for item in NOT_DOVECOT.items()]
    return 0 if all(good) else 1


sys.exit(main())
