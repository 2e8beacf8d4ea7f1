"""Many IMAP connections on three frontends, while backends are killed in turn.

For failover.py and bench/failover. A connection's pause lasts from its command,
sent around the moment of a kill, to the OK; for one in IDLE, from the kill to
the news of a message that was appended after it.
"""

import asyncio
import collections
import math
import resource
import time

import layouts
import murder
from murder import message

LAYOUT = layouts.Layout("tiers", {
    "b1": "master,backend", "b2": "master,backend", "b3": "master,backend",
    "f1": "frontend", "f2": "frontend", "f3": "frontend"})
PER_USER = 20
# What the connections of one user do.
KINDS = ("APPEND", "STORE", "STORE", "IDLE", "IDLE", "STATUS", "SEARCH",
         *("FETCH",) * 6, *("NOOP",) * 7)
WAIT_S = 180


class Connection:
    def __init__(self, user, kind):
        self.user, self.kind = user, kind
        self.reader = self.writer = None
        self.exists = 0
        self.refusals = []
        self.done = 0

    async def open(self, node):
        self.reader, self.writer = await asyncio.open_connection(
            "127.0.0.1", node.imap_port)
        await self.line()
        await self.command(b"LOGIN %s %s" % (
            self.user.encode(), (murder.PASSWORD % self.user).encode()))
        await self.command(b"SELECT INBOX")
        if self.kind == "IDLE":
            self.writer.write(b"i IDLE\r\n")
            while not (await self.line()).startswith(b"+"):
                pass

    async def line(self):
        line = await self.reader.readline()
        assert line and not line.startswith(b"* BYE"), (
            "disconnected", self.user, self.kind, line)
        if line.endswith(b" EXISTS\r\n"):
            self.exists = int(line.split()[1])
        return line

    async def command(self, text):
        """The reply. A NO changed nothing, so the command is sent again."""
        while True:
            self.writer.write(b"a " + text + b"\r\n")
            lines = [await self.line()]
            while not lines[-1].startswith(b"a "):
                lines.append(await self.line())
            if lines[-1].startswith(b"a OK"):
                return b"".join(lines)
            assert lines[-1].startswith(b"a NO [UNAVAILABLE]"), (text, lines)
            self.refusals.append((self.kind, lines[-1]))
            await asyncio.sleep(0.2)

    async def work(self):
        """One round; returns its duration in seconds."""
        began = time.monotonic()
        self.done += 1
        if self.kind == "IDLE":
            while self.exists < 1 + self.done:
                await self.line()
        elif self.kind == "APPEND":
            text = message(self.done, 4000)
            await self.command(b"APPEND INBOX {%d+}\r\n%s" % (len(text), text))
        elif self.kind == "FETCH":
            assert message(0) in await self.command(b"FETCH 1 BODY.PEEK[]")
        elif self.kind == "SEARCH":
            assert b"* SEARCH 1\r\n" in await self.command(
                b'SEARCH SUBJECT "message 0"')
        else:
            await self.command({
                "STORE": b"STORE 1 +FLAGS (round%d)" % self.done,
                "STATUS": b"STATUS INBOX (MESSAGES)",
                "NOOP": b"NOOP"}[self.kind])
        return time.monotonic() - began


Result = collections.namedtuple("Result", "calm pauses refusals")


def percentile(values, share):
    return sorted(values)[math.ceil(len(values) * share) - 1]


async def work(crowd, victim=None):
    """Half of the commands are under way when the victim is killed."""
    tasks = [asyncio.create_task(one.work()) for one in crowd[::2]]
    await asyncio.sleep(0)
    if victim:
        victim.kill()
    tasks += [asyncio.create_task(one.work()) for one in crowd[1::2]]
    return await asyncio.wait_for(asyncio.gather(*tasks), WAIT_S)


async def drive(site, users, rounds):
    # The kinds are rotated, so that each is in both halves of the crowd.
    crowd = [Connection(user, KINDS[(number + place) % PER_USER])
             for number, user in enumerate(users) for place in range(PER_USER)]
    for first in range(0, len(crowd), PER_USER):
        await asyncio.wait_for(asyncio.gather(*(
            crowd[at].open(site.frontends[at % 3])
            for at in range(first, first + PER_USER))), WAIT_S)
    calm = await work(crowd)
    pauses = []
    for victim in site.having("backend") * rounds:
        pauses.append(await work(crowd, victim))
        victim.start()
        site.settle(WAIT_S)
    await work(crowd)
    for one in crowd:
        if one.kind == "NOOP":
            await one.command(b"NOOP")
            assert one.exists == 1 + one.done, (one.user, one.exists, one.done)
        one.writer.close()
    return Result(calm, pauses, [no for one in crowd for no in one.refusals])


def survive(connections, rounds=1, settings="mail_groups = 2;"):
    """Fails on a disconnect, a wrong reply, or a message lost or doubled."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    users = ["user%d" % number for number in range(connections // PER_USER)]
    with layouts.Site(LAYOUT, settings) as site:
        for user in users:
            site.user(user)
            with site.frontends[0].imap(user) as imap:
                murder.ok(imap.append("INBOX", None, None, message(0)))
        return asyncio.run(drive(site, users, rounds))
