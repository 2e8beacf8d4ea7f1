#!/usr/bin/env python3
"""A Cyrus murder of a million mailboxes comes out of a file, in each form.

    names.py [--results FILE] [NAMES]

Three nodes import what `ctl_mboxlist -d` writes, as lines of text (Cyrus 2.4 to
3.4) and as JSON (3.6). Prints how long it took, and how much of a processor the
nodes and murderctl had, which a busy machine does not change much.
"""

import argparse
import os
import resource
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "../scenario"))
import cluster  # noqa: E402
import ledger  # noqa: E402
import murder  # noqa: E402

parser = argparse.ArgumentParser()
parser.add_argument("--results", help="a table that gets a row")
parser.add_argument("names", nargs="?", type=int, default=1000000)
OPTIONS = parser.parse_args()

TEXT = "%s\t0 be%d.example.org!default %s\tlrswipkxtecdan\t\n"
JSON = """"%s": {"name": "%s", "mtime": "1766400000", "uidvalidity": "1766400000",
 "createdmodseq": "0", "foldermodseq": "0", "mbtype": "er", "partition":
 "default", "server": "be%d.example.org", "acl": {"%s": "lrswipkxtecdan"},
 "uniqueid": "%032x"}""".replace("\n", "")


def write_text(out, names):
    for number, (name, user) in enumerate(names):
        out.write(TEXT % (name, number % 10, user))


def write_json(out, names):
    out.write("{\n")
    for number, (name, user) in enumerate(names):
        out.write(",\n" * (number > 0)
                  + JSON % (name, name, number % 10, user, number))
    out.write("\n}\n")


def cpu_s(nodes):
    """Seconds of a processor, of the nodes and of children that have ended."""
    ticks = 0
    for node in nodes.nodes:
        with open("/proc/%d/stat" % node.process.pid, encoding="ascii") as file:
            ticks += sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return ticks / os.sysconf("SC_CLK_TCK") + ended.ru_utime + ended.ru_stime


def load(write, names):
    """Seconds, and those of a processor, for a new cluster."""
    with cluster.Cluster(3, 'store = { wal_segment = "16M"; };') as nodes:
        path = os.path.join(nodes[0].folder, "list")
        with open(path, "w", encoding="ascii") as out:
            write(out, names)
        began, cpu = time.monotonic(), cpu_s(nodes)
        answer = nodes[0].ctl("mupdate", "import", path)
        taken = time.monotonic() - began, cpu_s(nodes) - cpu
        assert answer["changed"] == len(names), answer
        return taken


def main():
    # four folders each, in the order of their octets as Cyrus has them
    users = sorted("u%d" % number for number in range(OPTIONS.names // 5))
    names = [("user.%s%s" % (user, folder), user) for user in users
             for folder in ("", ".Drafts", ".Sent", ".Spam", ".Trash")]
    told = []
    for form, write in (("text", write_text), ("JSON", write_json)):
        taken, cpu = load(write, names)
        told.append("%s in %.1f s, %.1f s of processors" % (form, taken, cpu))
        print(told[-1], flush=True)
    if OPTIONS.results:
        ledger.record(OPTIONS.results, "names out of a list",
                      murder.kind_of_build(), "%d into three nodes: %s"
                      % (len(names), "; ".join(told)))


main()
