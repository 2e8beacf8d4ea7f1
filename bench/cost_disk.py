"""The rows of bench/cost that need much mail, which is loaded only once."""

import collections
import contextlib
import os
import re
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

import cost_mail
import cost_meters
import sides
from cost_run import Run
from cost_sites import Murder, Peer, Site

MB = 1_000_000
REAL_BYTES, SHORT_BYTES = 550 * MB, 250 * MB
SEARCHED = 200_000
HITS = 10  # messages that have one rare word
USERS = ["user%d" % i for i in range(1, sides.USERS + 1)]
LOG, INDEX = "wal", "search"  # in the data directory
QUIET_S, SETTLE_S = 5, 120
# Neither changes what Dovecot stores. They only shorten the run.
PEER_SETTINGS, PEER_BATCH = "mail_fsync = never", 100

Sizes = collections.Counter[str]


def load(run: Run, name: str, site: Site, users: Sequence[str],
         messages: Iterable[bytes]) -> None:
    """Murder gets the messages one by one, as mail arrives."""
    batch = 1
    if isinstance(site, Peer):
        batch, users = PEER_BATCH, sorted(set(users))
    with run.observed(name, site) as done:
        done.append(batch * cost_mail.in_waves(
            site.ports("imap")[0], users, cost_mail.appends(messages, batch)))


def settled(site: Murder) -> Sizes:
    """The disk use once background work has stopped changing it."""
    began = changed = time.monotonic()
    sizes: Sizes = collections.Counter()
    while time.monotonic() < min(changed + QUIET_S, began + SETTLE_S):
        now = cost_meters.allocated(site.folder())
        del now[LOG]
        if now != sizes:
            sizes, changed = now, time.monotonic()
        time.sleep(0.5)
    return sizes


def disk_use(run: Run, site: Site) -> Sizes:
    """Without the log. A running node may hold rows only in memory, and a
    stopped one may have trimmed its files, so the larger figure counts."""
    if isinstance(site, Peer):
        return cost_meters.allocated(site.folder())
    running = settled(site)
    site.flush()
    stopped = cost_meters.allocated(site.folder())
    site.resume()
    if run.args.detail:
        for state, sizes in (("running", running), ("stopped", stopped)):
            print("   MB, %s: %s" % (state, ", ".join(
                "%s %.1f" % (name, size / MB)
                for name, size in sorted(sizes.items()) if size > MB / 20)))
    del stopped[LOG]
    return max(running, stopped, key=Sizes.total)


def mail_mb(run: Run, site: Site) -> list[float]:
    sizes = disk_use(run, site)
    return [(sizes.total() - sizes[INDEX]) / MB]


def expunge_all(site: Site) -> None:
    for user in USERS:
        with cost_mail.Client(site.ports("imap")[0], user) as client:
            if b"* 0 EXISTS\r\n" not in client.do(b"SELECT INBOX"):
                client.do(rb"STORE 1:* +FLAGS.SILENT (\Deleted)")
                client.do(b"CLOSE")
    if isinstance(site, Murder):
        site.nodes[0].sweep()
    else:
        for user in USERS:
            site.servers[0].doveadm("purge", "-u", user)


def real_mail(run: Run) -> None:
    """real mail"""
    messages = cost_mail.corpus()
    with contextlib.ExitStack() as stack:
        ours = run.murder(stack, 1, len(USERS))
        sites: list[Site] = [ours, *run.dovecot(stack, PEER_SETTINGS)]
        for site in sites:
            load(run, "disk/full", site, USERS,
                 cost_mail.copies(messages, run.scaled(REAL_BYTES)))
        run.report("disk/full", *(mail_mb(run, site) for site in sites))
        if run.wants("disk/swept"):
            ours.nodes[0].sweep()
            run.report("disk/swept", mail_mb(run, ours))
        if run.wants("disk/empty"):
            for site in sites:
                expunge_all(site)
            run.report("disk/empty", *(mail_mb(run, site) for site in sites))


def rare_word(number: int) -> str:
    """Of the same syllables as the text, but longer than its words."""
    return "mandolinaret%svo" % "".join("bcdfghlmnp"[int(digit)] + "a"
                                        for digit in str(number))


def short_messages(run: Run) -> list[bytes]:
    """Each round, and the search before them, has a rare word of its own."""
    searched, words = run.scaled(SEARCHED), run.args.rounds + 1
    rare = {i * searched // (words * HITS): rare_word(i % words) + " "
            for i in range(words * HITS)}
    if len(rare) < words * HITS:
        raise RuntimeError("--scale leaves too few messages to search")
    mail = cost_mail.ShortMail()
    return [mail.message(i, rare.get(i, "")) for i in
            range(run.scaled(SHORT_BYTES) // cost_mail.SHORT_SIZE)]


def search_ms(run: Run, site: Site, number: int) -> float:
    with cost_mail.Client(site.ports("imap")[0], USERS[0]) as client:
        client.do(b"EXAMINE INBOX")
        with run.observed("search/time", site) as done:
            began = time.monotonic()
            lines = client.do(b"SEARCH BODY " + rare_word(number).encode())
            taken = time.monotonic() - began
            done.append(1)
    found = len(re.findall(rb"\d+", b"".join(
        line for line in lines if line.startswith(b"* SEARCH"))))
    if found != HITS:
        raise RuntimeError("%s found %d messages, not %d" % (site.name, found,
                                                             HITS))
    return taken * 1000


def build_index(site: Murder) -> int:
    """Returns the bytes of the search index, or 0 if the release has none."""
    node = site.nodes[0]
    if node.try_ctl("index", "status")[0] != 0:
        print("   this build has no search index")
        return 0
    if "search =" not in Path(node.config).read_text():
        with open(node.config, "a", encoding="utf-8") as config:
            config.write("search = { index = true; };\n")
        node.ctl("reload")
    began = time.monotonic()
    sides.run(os.path.join(sides.BUILD, "murderctl"), "--data", node.data,
              "index", "update")
    print("   indexed in %.1f s" % (time.monotonic() - began), flush=True)
    return cost_meters.allocated(site.folder())[INDEX]


def search(run: Run, ours: Murder, peers: list[Peer]) -> None:
    index = build_index(ours)
    search_ms(run, ours, run.args.rounds)
    sites: list[Site] = [ours, *peers]
    run.report("search/time", *zip(*(
        [search_ms(run, site, turn) for site in sites]
        for turn in range(run.args.rounds)), strict=True))
    if index:
        run.report("search/disk", [index / MB])


def short_mail(run: Run) -> None:
    """short mail"""
    messages, searched = short_messages(run), run.scaled(SEARCHED)
    with contextlib.ExitStack() as stack:
        ours = run.murder(stack, 1, len(USERS))
        peers = run.dovecot(stack, PEER_SETTINGS)
        sites: list[Site] = [ours, *peers]
        for site in sites:
            load(run, "disk/small", site, USERS[:1] * len(USERS),
                 messages[:searched])
            load(run, "disk/small-rest", site, USERS[1:], messages[searched:])
        if run.wants("disk/small"):
            run.report("disk/small", [disk_use(run, ours)["bodies"] / MB], *(
                [sum(cost_meters.allocated(storage).total() for storage
                     in peer.folder().glob("*/storage")) / MB]
                for peer in peers))
        if run.wants("search"):
            search(run, ours, peers)
