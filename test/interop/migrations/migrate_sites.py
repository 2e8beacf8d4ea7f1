#!/usr/bin/env python3
"""Moves generated Dovecot and Cyrus sites, and compares what their users see.

Odd seeds are Dovecot sites, even seeds Cyrus sites. See docs/testing.md.
"""

import argparse
import collections
import contextlib
import sys
import tempfile
import traceback
from pathlib import Path

import dovecot_server
import stock
from interop import murder
from murder import ok
from sites import client, cyrus, dovecot, judge
from sites.move import Move
from sites.plan import Key, Plan

import ledger  # of the scenarios
from polling import outlast
from sieve_site import Relay, drain


@contextlib.contextmanager
def moved_site(seed):
    """Gives the move, and the users' views from before it."""
    plan = Plan(seed)
    with (dovecot if seed % 2 else cyrus).Site(plan, relay.port) as old:
        old.build()
        for user in plan.users:
            client.settle_in(old.service, user, plan)
        before = client.views(old.service, plan)
        move = Move(old)
        with move.node:
            if options.verbose:
                print(Path(old.configuration()[0]).read_text(),
                      *move.converted.values(), plan.groups, plan.absent,
                      *plan.folders.items(), sep="\n")
            move.prepare()
            if seed % 2:  # a LIST can make Dovecot rebuild its ACL index
                changed = judge.of_views(before,
                                         client.views(old.service, plan))
                assert not changed, ("the dry run has changed", changed)
            move.run()
            yield move, before


def views_after(move, before):
    """Murder refuses MYRIGHTS without one of the rights lrikxa (RFC 4314).
    Dovecot does not, so `murderctl explain` supplies such rights."""
    after = client.views(move.service, move.plan)
    for user, view in after.items():
        for key in move.plan.folders:
            if before[user][key].rights and not view[key].rights:
                answer = move.node.ctl("explain", user,
                                       judge.internal_name(key))
                rights = frozenset(answer["mailbox"]["rights"]) - {"n"}
                if rights.isdisjoint("lrikxa"):
                    view[key].rights = rights
    return after


def compare(move, before):
    """Returns the differences after the move, and after more work on both."""
    plan, services = move.plan, (move.old.service, move.service)
    found = judge.of_views(before, views_after(move, before))
    for user in plan.users:
        old, new = (client.scripts(service, user) for service in services)
        if old != new:
            found.append(judge.Difference("scripts", user, None, old, new))
        plan.folders[Key(user, ("Later",))] = []
    mail = client.deliveries(plan, move.old.default_domain)
    views, outcomes = [], []
    for service in services:
        relay.received.clear()
        replies = client.go_on_working(service, plan, mail)
        drain(move.node)
        views.append(client.views(service, plan))
        outcomes.append([judge.outcome(one, plan, replies[one], views[-1],
                                       relay.received) for one in mail])
    found += [one for one in judge.of_views(*views) if one.kind == "wider"
              and one.what.owner != one.user and one not in found]
    found += [judge.Difference("delivery", one.user, one, old, new)
              for one, old, new in zip(mail, *outcomes, strict=True)
              if old != new]
    size = {"users": len(plan.users), "deliveries": len(mail),
            "views": sum(map(len, before.values()))}
    totals.update(size)
    print("#", size, dict(collections.Counter(one.kind for one in found)))
    return found


def unreported(move, differences):
    report = judge.Report(move, differences)
    return [one for one in differences if not report.names(one)]


def check_site(seed):
    with moved_site(seed) as (move, before):
        differences = compare(move, before)
    if options.verbose:
        print(*move.findings, *differences, sep="\n")
    reported.update(one.kind for one in differences)
    silent = unreported(move, differences)
    assert not silent, "not reported:\n" + "\n".join(map(str, silent))
    move.findings, move.converted = [], {"steps": [], "not_mapped": []}
    assert unreported(move, differences) == differences, "named by no report"


def sabotage(move, before):
    """Changes the cluster in ways that no finding can name."""
    ann, bob = move.plan.users[:2]
    own = [key for key in move.plan.own(ann) if before[ann][key].messages]
    key = next(key for key in own if not before[bob][key].rights)
    with client.Session(move.service, ann) as session:
        name, folder = session.quoted(key), before[ann][key]
        ok((session.unsubscribe if folder.subscribed
            else session.subscribe)(name))
        ok(session.select(name))
        ok(session.uid("STORE", "2", "FLAGS",
                       "($Odd)" if 2 in folder.seen else "($Odd \\Seen)"))
        ok(session.setacl(name, bob, "r"))
        ok(session.setacl(name, ann, "-w"))
        ok(session.create(session.quoted(Key(ann, ("Odd",)))
                          + " (USE (\\Archive))"))
    move.node.ctl("user", "set", ann, "--quota", "77M")
    sieve = client.managesieve(move.service, bob)
    sieve.ok('PUTSCRIPT "odd"', "discard;")
    sieve.ok('SETACTIVE "odd"')


def check_the_check(seed):
    with moved_site(seed) as (move, before):
        sabotage(move, before)
        caught = {one.kind for one in unreported(move, compare(move, before))}
    assert caught >= {"wider", "narrower", "names", "uses", "subscribed",
                      "seen", "messages", "quota", "scripts",
                      "delivery"}, caught


def check_shared_inbox(seed):
    """This site has the prefix "INBOX." and a hidden namespace without one."""
    plan = Plan(seed)
    with dovecot.Site(plan, relay.port) as old, murder.Node() as node:
        old.build()
        old.go_behind(node)
        for user in plan.users:
            node.ctl("user", "set", user, "--backend", "old")
        cat = plan.users[2]
        for _ in range(3):
            outlast(1.1)  # Dovecot compares the files' times in seconds
            with client.Session(old.service, cat) as session:
                ok(session.setacl("INBOX", "kim", "l"))
                ok(session.deleteacl("INBOX", "kim"))
            node.ctl("migrate", "user", cat, "--dry-run", "--no-password",
                     "--accept-wider-rights")
            assert "INBOX" in (
                old.folder / f"mail/{cat}/Maildir/dovecot-acl-list").read_text()


def passes(name, check, seed):
    try:
        check(seed)
    except Exception:
        traceback.print_exc()
        print("not ok", name, flush=True)
        return False
    print("ok", name, flush=True)
    return True


def seed_list(text):
    ranges = [part.split("-") for part in text.split(",")]
    return [seed for ends in ranges
            for seed in range(int(ends[0]), int(ends[-1]) + 1)]


def main():
    seeds = options.seeds or (4, 37, 47, 59, 61, 81, 91)
    results = [passes(f"site_{seed}", check_site, seed) for seed in seeds]
    if not options.seeds:
        results += [passes(f"sabotage_of_site_{seed}_is_caught",
                           check_the_check, seed) for seed in (1, 2)]
        results.append(passes("a_dry_run_leaves_a_shared_inbox_listed",
                              check_shared_inbox, 37))
    if not all(results) or not options.seeds:
        return int(not all(results))
    summary = (
        f"{len(seeds)} sites, {totals['users']} users, {totals['views']} pairs "
        f"of user and folder, {totals['deliveries']} deliveries: no right is "
        "wider, and all differences are reported (" + ", ".join(
            f"{kind} {count}" for kind, count in reported.most_common()) + ")")
    print("#", summary)
    if options.results:
        ledger.record(options.results, "generated sites",
                      murder.kind_of_build(), summary)
    return 0


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("seeds", nargs="?", type=seed_list, help="such as 1-20,35")
parser.add_argument("--verbose", action="store_true",
                    help="print each site, its findings and its differences")
parser.add_argument("--results", help="a page whose table gets a row")
options = parser.parse_args()
if reason := dovecot_server.missing() or stock.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
stock.USERS = ("cyrus", "murder")
stock.alone()
tempfile.tempdir = "/dev/shm"  # Cyrus syncs many times for each mailbox
stock.settle(tempfile.tempdir)
relay = Relay()
totals, reported = collections.Counter(), collections.Counter()
sys.exit(main())
