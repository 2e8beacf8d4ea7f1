"""The steps of bench/scale, in the order in which they run.

Each is a generator: it prepares, yields, does the measured work under traffic,
yields again, and checks the result.
"""

import json
import signal
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from cost_mail import appends
from scale_site import MAIL_GROUPS, MESSAGES_PER_USER, Site, murder
from scale_traffic import ACTIVE_USERS, Traffic

BASELINE_S = 10
LAG_MAX = 100  # entries, of a replica that has caught up under traffic


def one_percent(site: Site, first: int) -> list[int]:
    """Users of all groups."""
    count = max(site.users // 100, 1)
    return [ACTIVE_USERS + first + 97 * number for number in range(count)]


def replicas(site: Site, *groups: int) -> list[Any]:
    return [replica for group in site.node.status()["cluster_groups"]
            if group["group"] in groups for replica in group["replicas"]]


def baseline(site: Site, traffic: Traffic) -> Iterator[None]:
    yield
    time.sleep(BASELINE_S)
    yield
    assert traffic.delivered, "nothing was delivered"


def restart(site: Site, traffic: Traffic) -> Iterator[None]:
    with traffic:  # leaves a log to replay
        time.sleep(BASELINE_S)
    yield
    site.node.kill()
    site.node.start()
    before = traffic.acknowledged()
    site.sessions((user, [b"SELECT INBOX", b"STORE 2 +FLAGS (\\Seen)"])
                  for user in range(ACTIVE_USERS))
    site.wait(lambda: traffic.acknowledged() > before)
    yield
    traffic.errors.clear()  # the clients were disconnected


def audit(site: Site, traffic: Traffic) -> Iterator[None]:
    """The background check that follows an unclean start."""
    yield
    with murder.Admin(site.node, site.patience_s) as admin:
        reply = admin.ask("repair.run")  # waits for the audit
        while reply and "progress" in reply:
            reply = admin.answer()
    yield
    assert reply["result"] == {"failed": False}, reply
    for user, count in traffic.delivered.items():
        with traffic.client(user) as client:
            client.do(b"EXAMINE INBOX")
            found = len(client.do(b"FETCH 1:* UID"))
        assert found >= MESSAGES_PER_USER + count, f"u{user} has lost mail"


def sweep(site: Site, traffic: Traffic) -> Iterator[None]:
    users = one_percent(site, 0)
    expunged = len(users) * MESSAGES_PER_USER
    delete = b"STORE 1:%d +FLAGS.SILENT (\\Deleted)" % MESSAGES_PER_USER
    site.sessions((user, [b"SELECT INBOX", delete, b"CLOSE"]) for user in users)
    site.messages -= expunged
    yield
    result = site.ctl("sweep")
    yield
    assert result["bodies"] >= expunged, (expunged, result)
    assert "warning" not in result, result


def verify(site: Site, traffic: Traffic, node: Any = None) -> Iterator[None]:
    """Reads every body, as the body scrub does in the course of a week."""
    before = traffic.acknowledged()
    yield
    result = site.ctl("verify", node=node)
    yield
    traffic.check_count(result["messages"], before)
    assert result["bodies"] >= site.messages, result


def backup(site: Site, traffic: Traffic) -> Iterator[None]:
    before = traffic.acknowledged()
    yield
    result = site.ctl("backup", site.backup)
    yield
    print(f"   wrote {result['written']:,} bytes")
    assert result["settled"] and result["users"] >= site.users, result
    traffic.check_count(result["messages"], before)


def deliver_to(site: Site, traffic: Traffic, users: list[int]) -> None:
    commands = appends(map(murder.message, traffic.numbers), 1)
    site.sessions((user, [next(commands)]) for user in users)
    site.messages += len(users)


def incremental(site: Site, traffic: Traffic) -> Iterator[None]:
    deliver_to(site, traffic, one_percent(site, 1))
    yield from backup(site, traffic)
    site.ctl("backup", "verify", site.backup)


def continuous(site: Site, traffic: Traffic) -> Iterator[None]:
    """One round of `backup --every`, which is paused during the change."""
    def next_round() -> Any:
        assert process.stdout
        result = next(line for line in map(json.loads, process.stdout)
                      if "complete" in line)
        assert result["complete"], result
        return result

    with site.running("backup", site.backup + "-every", "--every",
                      "2s") as process:
        next_round()
        next_round()  # it is short, so a pause follows
        process.send_signal(signal.SIGSTOP)
        time.sleep(2)
        deliver_to(site, traffic, one_percent(site, 2))
        before, changed_ms = traffic.acknowledged(), time.time() * 1000
        yield
        process.send_signal(signal.SIGCONT)
        written, result = 0, {"began_ms": 0}
        while result["began_ms"] < changed_ms:
            result = next_round()
            written += result["written"]
        yield
    print(f"   wrote {written:,} bytes")
    traffic.check_count(result["messages"], before)


def replica(site: Site, traffic: Traffic) -> Iterator[None]:
    def caught_up() -> bool:
        return sum(row["serving"] and row["is"] == row["wanted"]
                   and row.get("lag", LAG_MAX) < LAG_MAX
                   and not row["missing_bodies"]
                   for row in replicas(site, *groups)) == 2 * len(groups)

    groups = (0, *MAIL_GROUPS)
    node = site.nodes.new_node()
    yield
    site.nodes.join(node)
    site.wait(lambda: caught_up()
              and node.status()["bodies"]["bodies"] >= site.messages)
    yield
    copied = sum(Path(node.data, f"g{group}/import").exists()
                 for group in MAIL_GROUPS)
    print(f"   {copied} of {len(MAIL_GROUPS)} groups needed a snapshot")
    site.nodes.settle()
    list(verify(site, traffic, node))


def scrub(site: Site, traffic: Traffic) -> Iterator[None]:
    """The state scrub is paced and takes the groups in turn, so one will do."""
    before = max(row["applied_index"] for row in replicas(site, 1))
    yield
    site.ctl("scrub", "1")
    site.wait(lambda: all(row.get("scrub_index", 0) > before
                          for row in replicas(site, 1)))
    yield
    rows = replicas(site, 1)
    assert [row["state"] for row in rows] == ["good", "good"], rows


Step = Callable[[Site, Traffic], Iterator[None]]
STEPS: dict[str, Step] = {step.__name__: step for step in list[Step]((
    baseline, restart, audit, sweep, verify, backup, incremental, continuous,
    replica, scrub))}
NEEDS = {"restart": "audit", "audit": "restart",
         "incremental": "backup", "scrub": "replica"}
