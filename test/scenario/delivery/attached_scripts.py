#!/usr/bin/env python3
"""Scripts that run before and after a single user's: stored, and in files."""

import contextlib
import itertools
import re
from pathlib import Path

import murder
from dav_client import run_all
from line_clients import Sieve
from perimeter import await_event, configure
from sieve_site import fetch, letter, new_node, put, send

test = murder.Tests()
SERIAL = itertools.count()


def marks(word):
    return f'require "editheader"; addheader :last "X-Ran" "{word}";'


def attach(user, place, text, *options):
    return NODE.try_ctl("sieve", "attach", user, place, "-", *options,
                        stdin=text)


def ran(user, node=None):
    """Delivers a message; which scripts have marked it."""
    node = node or NODE
    assert send(node, letter(next(SERIAL)), user) == ["250"]
    header = fetch(node, user, "INBOX", "BODY.PEEK[HEADER]")
    return re.findall(r"X-Ran: (\w+)", header.split("BODY[HEADER]")[-1])


@test
def they_run_around_the_users_script_and_out_of_its_reach():
    user = "jane@a.test"
    NODE.user(user)
    assert attach(user, "after", marks("after"))[0] == 0
    assert ran(user) == ["after"]
    attach(user, "before", marks("before"))
    with contextlib.closing(Sieve(NODE.sieve_port, user, seconds=30)) as sieve:
        assert sieve.ok("LISTSCRIPTS") == []
        sieve.ok('PUTSCRIPT "after"', "keep;")
        sieve.ok('DELETESCRIPT "after"')
    put(NODE, user, marks("own"), name="before")
    assert ran(user) == ["before", "own", "after"]
    assert NODE.ctl_text("sieve", "attached", user, "before") == marks("before")
    assert "(after)" in NODE.ctl_text("sieve", "list", user)

    assert "before or after" in attach(user, "main", "keep;")[1]["text"]
    assert "line 1" in attach(user, "before", "if {")[1]["text"]
    attach(user, "before", "if {", "--force")
    assert ran(user) == ["own", "after"]
    await_event(NODE, r"event=sieve_error .*\(before\)")
    NODE.ctl("sieve", "detach", user, "after")
    assert ran(user) == ["own"]
    NODE.verify()


@test
def they_stay_with_the_user():
    user = "kim@a.test"
    NODE.ctl("user", "add", "old@a.test", stdin=murder.PASSWORD % user)
    attach("old@a.test", "before", marks("kim"))
    NODE.ctl("user", "rename", "old@a.test", user)
    assert ran(user) == ["kim"]
    group = NODE.ctl("user", "show", user)["group"]
    NODE.ctl("user", "move", user, "2" if group == 1 else "1")
    assert ran(user) == ["kim"]
    NODE.user("old@a.test")
    assert ran("old@a.test") == []
    NODE.ctl("user", "remove", user)
    NODE.verify()
    NODE.ctl("mailbox", "undelete", "a.test!user.kim", "--with-credentials")
    assert ran(user) == ["kim"]
    backup = NODE.folder + "/backup"
    NODE.ctl("backup", backup)
    NODE.ctl("sieve", "detach", user, "before")
    NODE.ctl("restore", backup, "--merge")
    assert ran(user) == []
    NODE.ctl("user", "remove", user)
    NODE.ctl("restore", backup, "--user", user, "--with-credentials")
    assert NODE.ctl_text("sieve", "attached", user, "before") == marks("kim")
    with murder.Node() as new:
        new.ctl("restore", backup)
        assert ran(user, new) == ["kim"]


@test
def the_files_of_a_panel_are_read_at_each_delivery():
    user = "lee@a.test"
    vmail = Path(NODE.folder, "vmail")
    home = vmail / "a.test/lee"
    home.mkdir(parents=True)
    (vmail / "site.sieve").write_text(marks("site"))
    done = NODE.run_ctl("import-config", "-", stdin=f"""protocols = imap lmtp
        plugin {{
          sieve_before = {vmail}/site.sieve
          sieve_before2 = {vmail}/%d/%n/before.sieve
          sieve_after = file:{vmail}/%d/%n/after.sieve;bindir=/tmp
          sieve_after2 = dict:proxy::sieve_after;name=active
        }}""")
    assert "sieve attach" in done.stderr and "sieve_before" not in done.stderr
    configure(NODE, "\n".join(re.findall(r"(?m)^sieve\..*", done.stdout)))
    NODE.ctl("reload")
    NODE.user(user)
    assert ran(user) == ["site"]
    (home / "after.sieve").write_text(marks("after"))
    for word in ("one", "two"):
        (home / "before.sieve").write_text(marks(word))
        assert ran(user) == ["site", word, "after"]
    (home / "before.sieve").write_bytes(marks("cut").encode("utf-16")[:-1])
    assert ran(user) == ["site", "after"]
    await_event(NODE, r"event=sieve_error .*before\.sieve")
    attach(user, "before", marks("stored"))
    assert ran(user) == ["site", "stored", "after"]

    config = Path(NODE.config).read_text()
    Path(NODE.config).write_text(config.replace("%n/after", "%h/after"))
    assert NODE.try_ctl("reload")[1]["refused"]
    Path(NODE.config).write_text(config)

    (vmail / "before.sieve").write_text("discard;")
    NODE.user("..@a.test")
    assert "discard" not in NODE.ctl_text("sieve", "test", "..@a.test", "-",
                                          stdin=letter(0).decode())
    vmail.rename(vmail.with_name("unmounted"))
    assert send(NODE, letter(next(SERIAL)), user)[0].startswith("451")
    assert "sieve.user_after" in str(NODE.try_ctl("reload"))


@test
def a_file_is_found_whichever_form_the_name_has():
    with murder.Node(settings='default_domain = "a.test";') as node:
        vmail = Path(node.folder, "vmail")
        for name in ("a.test/ann", "a.test/ben", "b.test/cyd", "a.test/Dan",
                     "ann", "ben", "cyd", "Dan"):
            (vmail / name).mkdir(parents=True)
            (vmail / name / "x.sieve").write_text(
                marks("long" if "/" in name else "short"))
        configure(node, f"""sieve.user_before = "{vmail}/%d/%n/x.sieve";
                            sieve.user_after = "{vmail}/%u/x.sieve";""")
        node.ctl("reload")
        (vmail / "ann/x.sieve").unlink()
        for user, scripts in (("ann", ["long"]),
                              ("Ben@A.test", ["long", "short"]),
                              ("Cyd@B.test", ["long"]),
                              ("Dan@a.test", ["long"]), ("ann@b.test", [])):
            node.user(user)
            assert ran(user, node) == scripts, user


if __name__ == "__main__":
    with new_node() as NODE:
        STATUS = run_all(test)
    raise SystemExit(STATUS)
