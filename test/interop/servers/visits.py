#!/usr/bin/env python3
"""Who looks at an MUPDATE master: murderctl at Cyrus's, mupdatetest at ours."""

import json
import os
import subprocess
import sys

import stock
from interop import murder

test = murder.Tests()

MASTER = "mupdate://murder@mu.%s/" % stock.DOMAIN
ACL = "jane\tlrs\t"


def visit(*words, typed=""):
    """(status, what the master said, what was told beside it)"""
    done = subprocess.run(
        [os.path.join(murder.BUILD, "murderctl"), "mupdate", *words],
        input=stock.PASSWORD + "\n" + typed, capture_output=True, text=True,
        timeout=murder.START_S)
    return done.returncode, done.stdout, done.stderr


@test
def murderctl_asks_a_cyrus_master():
    status, out, err = visit(MASTER, "--json", "list")
    assert status == 0 and [json.loads(line) for line in out.splitlines()] == [
        {"name": "user.jane", "state": "active", "location": "be1!default",
         "acl": ACL},
        {"name": "user.new", "state": "reserved", "location": "be2!"}], out
    status, out, err = visit(MASTER + "user.jane")
    assert status == 0 and out.split()[:2] == ["user.jane", "be1!default"], out
    assert visit(MASTER + "user.nobody")[0] == 1
    status, out, err = visit(MASTER.replace("murder@", "nobody@"), "list")
    assert (status, out) == (1, "") and MASTER[17:] in err, err


@test
def murderctl_talks_to_a_cyrus_master():
    status, out, err = visit(MASTER, typed='a FIND "user.new"\nb Nonsense\n')
    assert status == 0, (status, err)
    assert out == ('a RESERVE {8+}\nuser.new {4+}\nbe2!\n'
                   'a OK "Search completed"\n'
                   'b BAD "Unrecognized command"\n'
                   'Q01 OK "bye-bye"\n'), out
    assert 'S: A01 OK "Authenticated"\n' in err, err


@test
def murderctl_follows_a_cyrus_master():
    with subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "mupdate", MASTER,
             "follow"], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
        follower.stdin.write(stock.PASSWORD + "\n")
        follower.stdin.flush()
        line = follower.stderr.readline()
        assert line.startswith("2 names;"), line
        with stock.mupdate(cyrus.address) as client:
            client.activate("user.more", "be1!default", ACL)
        assert follower.stdout.readline().split() == [
            "user.more", "be1!default", "jane", "lrs"]
        follower.terminate()


@test
def mupdatetest_talks_to_a_node():
    with murder.Node() as node:
        node.cyrus_user("murder")
        typed = ('a RESERVE "user.x" "be1!p"\nb FIND "user.x"\n'
                 'c DELETE "user.x"\nd LOGOUT\n')
        for words in ([], ["-m", "PLAIN"], ["-q"], ["-t", ""],
                      ["-t", "", "-m", "SCRAM-SHA-256"],
                      ["-t", "", "-m", "PLAIN", "-q"]):
            out = stock.run(
                os.path.join(stock.BIN, "mupdatetest"), "-u", "murder", "-a",
                "murder", "-w", murder.PASSWORD % "murder", *words, "-p",
                str(node.mupdate_port), "localhost", input=typed,
                timeout=murder.START_S)
            assert "Authenticated." in out, (words, out)
            assert out.endswith('a OK "done"\n'
                                'b RESERVE {6+}\nuser.x {5+}\nbe1!p\n'
                                'b OK "Search completed"\n'
                                'c OK "done"\n'
                                'd BYE "bye-bye"\n'
                                'Connection closed.\n'), (words, out)


if __name__ == "__main__":
    missing = stock.missing()
    if missing:
        print("ok all # SKIP " + missing)
        sys.exit()
    stock.alone()
    with stock.Cyrus("mu") as cyrus:
        with stock.mupdate(cyrus.address) as backend:
            backend.activate("user.jane", "be1!default", ACL)
            backend.reserve("user.new", "be2!")
        test.run()
