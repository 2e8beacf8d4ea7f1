#!/usr/bin/env python3
"""Destroyed mail leaves every file of every node, and other mail stays."""

import base64
import contextlib
import random
import signal
import threading
import time
from pathlib import Path

import cluster
import murder
import search_site
from admin_client import Admin
from commands.troubles import await_trouble
from murder import ok
from polling import exit_status, until
from storage import traces

test = murder.Tests()

SETTINGS = (
    'store = { wal_segment = "64K"; wal_keep = "256K"; }; ' + search_site.ON
)
TUNE = "search_index_min=4,search_index_tick_ms=50,sort_save_min=4"
ENV = {"MURDER_TUNE": TUNE}
KINDS = ("inline", "small", "large", "base64")
NEEDLES = [traces.needle(k + part) for k in KINDS for part in ("", " subject")]
PURGE_ALL = '{"v": 1, "cmd": "mailbox.purge", "args": {"all": "yes"}}\n'
CRASHED = 86
STAGES = 10


def secret(kind):
    """A message with one needle in its subject and one in its body."""
    word = traces.needle(kind)
    head = b"From: a@b.test\r\nSubject: %s\r\n" % traces.needle(
        kind + " subject"
    )
    if kind == "base64":
        data = word + random.Random(1).randbytes(90000)
        return (
            head
            + b"Content-Transfer-Encoding: base64\r\n\r\n"
            + base64.encodebytes(data).replace(b"\n", b"\r\n")
        )
    lines = {"inline": 10, "small": 2000, "large": 8000}[kind]
    return head + b"\r\n" + word + b"\r\n" + b"a line of text\r\n" * lines


def fill(node, mailbox="INBOX"):
    """John's secrets lie among his other mail and Jane's, which it returns."""
    others = {"john": [], "jane": []}
    with node.imap("john") as john, node.imap("jane") as jane:
        if mailbox != "INBOX":
            ok(john.create(mailbox))
        for n, kind in enumerate(KINDS):
            ok(john.append(mailbox, r"(\Flagged)", None, secret(kind)))
            for size in 300, 3000, 30000:
                others["john"].append(murder.noise(n * size + 1, size))
                ok(john.append("INBOX", None, None, others["john"][-1]))
                others["jane"].append(murder.noise(n * size + 2, size))
                ok(jane.append("INBOX", None, None, others["jane"][-1]))
    return others


def derive(node, mailbox="INBOX"):
    """Has the node sort and index the secrets, and write its tables."""
    with node.imap("john") as john:
        ok(john.select(mailbox))
        ok(john.sort("(SUBJECT)", "UTF-8", "ALL"))
    node.ctl("index", "update")
    assert "wiped" not in node.sweep()


def mail_of(node, user):
    with node.imap(user) as imap:
        ok(imap.select("INBOX"))
        rows = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
    return [row[1] for row in rows if isinstance(row, tuple)]


def destroy(node):
    answer = node.ctl(
        "message", "expunge", "--user", "john", "--no-keep", "--yes", "FLAGGED"
    )
    assert answer["count"] == len(KINDS), answer
    return answer


def assert_found(node, *kinds):
    """Every needle is on the disk, and some are in each kind of file."""
    found = traces.find(node, NEEDLES)
    assert set().union(*found.values()) == set(NEEDLES), found
    for kind in kinds:
        assert any(path.startswith(kind) for path in found), (kind, found)


def assert_clean(node):
    assert not traces.find(node, NEEDLES), traces.find(node, NEEDLES)


def assert_whole(node, others):
    for user, mail in others.items():
        assert mail_of(node, user) == mail, user
    node.verify()


def wipe(node):
    answer = node.sweep()
    assert answer["wiped"], answer
    assert_clean(node)
    return answer


def assert_falls_short(node, why):
    status, answer = node.try_ctl("sweep")
    assert status == 1 and not answer["wiped"], answer
    assert why in answer["shortfall"], answer


def await_wipe(node):
    """One that the node starts by itself."""
    node.await_log("wipe: no file of this node has destroyed mail")
    assert_clean(node)


def inodes(node):
    data = Path(node.data)
    paths = [*data.glob("g*/data.mdb"), *data.glob("bodies/*.seg")]
    return {path: path.stat().st_ino for path in paths}


@contextlib.contextmanager
def filled_node(mailbox="INBOX", settings=SETTINGS, tune="", **options):
    env = {"MURDER_TUNE": tune + TUNE}
    with murder.Node(env=env, settings=settings, **options) as node:
        node.user("john")
        node.user("jane")
        yield node, fill(node, mailbox)


@test
def destroyed_mail_leaves_every_file():
    with filled_node(shim=True) as (node, others):
        derive(node)
        assert_found(node, "bodies", "g", "wal", "search", "sort")
        destroy(node)
        assert "wiped: no file" in node.ctl_text("sweep")
        assert_clean(node)
        before = inodes(node)
        assert "wiped" not in node.sweep()
        assert inodes(node) == before
        derive(node)
        node.kill()
        node.power_cut("drop", 1)
        assert_clean(node)
        node.start()
        assert_whole(node, others)
        assert_clean(node)


@test
def purges_request_a_wipe_and_previews_do_not():
    with filled_node("Old") as (node, others):
        with node.imap("john") as john:
            ok(john.delete("Old"))
        purge = ("mailbox", "purge", "--user", "john", "Old")
        node.ctl(*purge, "--dry-run")
        for words in (
            "mailbox purge --user john Typo",
            "message unexpunge --user john --mailbox Typo --purge",
            "message expunge --user john --mailbox Typo --no-keep ALL",
        ):
            done = node.run_ctl(*words.split(), "--yes")
            assert done.returncode == 1 and "Typo" in done.stderr, done
        assert "wiped" not in node.sweep()
        assert_found(node, "bodies", "g")
        node.ctl(*purge, "--yes")
        wipe(node)
        with node.imap("john") as john:
            for kind in KINDS:
                ok(john.append("INBOX", r"(\Flagged)", None, secret(kind)))
        expunge = ("message", "expunge", "--user", "john", "FLAGGED")
        node.ctl(*expunge, "--no-keep", "--dry-run")
        node.ctl(*expunge, "--yes")
        assert "wiped" not in node.sweep()
        assert_found(node, "bodies", "g")
        node.ctl("message", "unexpunge", "--user", "john", "--purge", "--yes")
        wipe(node)
        assert_whole(node, others)


@test
def every_member_wipes_also_one_that_was_down():
    env = {"MURDER_TUNE": TUNE + ",wipe_overdue_ms=0"}
    with cluster.Cluster(3, SETTINGS + "mail_groups = 1;", env=env) as nodes:
        frontend = nodes.add_frontend()
        group = nodes[0].user("john")
        nodes[0].user("jane")
        others = fill(frontend)
        nodes[0].ctl("user", "move", "john", str(group % 3 + 1))
        for node in nodes[:3]:
            derive(node)
            assert_found(node, "bodies", "g", "search", "sort")
        nodes[2].kill()
        await_leaders(nodes)
        destroy(frontend)
        assert wipe(nodes[0])["not_wiped"] == "n2, n3, n4"
        wipe(nodes[1])
        assert wipe(frontend)["not_wiped"] == "n3"
        assert "n3" in await_trouble(nodes[0], "wipe_overdue")["problem"]
        nodes[2].start(env={"MURDER_TUNE": TUNE + ",wipe_ms=200"}, init=False)
        until(lambda: "not_wiped" not in nodes[0].sweep(), nodes[2].diagnosis)
        assert_clean(nodes[2])
        assert "wiped" not in nodes.add_frontend().sweep()
        for node in nodes[:3]:
            assert_whole(node, others)


def await_leaders(nodes):
    """Until running nodes lead all groups."""
    running = {node.status()["node"] for node in nodes.living()}
    until(
        lambda: all(
            group["leader"] in running
            for group in nodes.status()["cluster_groups"]
        ),
        nodes.status,
    )


@test
def a_witness_wipes_and_keeps_the_only_other_copy():
    with cluster.Cluster(2, SETTINGS + "mail_groups = 1;", env=ENV) as nodes:
        witness = nodes.new_node()
        nodes.join(witness, "--roles", "witness")
        until(lambda: nodes.status()["health"].get("may_fail") == 1)
        nodes.user("john")
        nodes.user("jane")
        nodes[1].stop()
        await_leaders(nodes)
        others = fill(nodes[0])
        assert_found(witness, "bodies", "wal")
        destroy(nodes[0])
        wipe(witness)
        wipe(nodes[0])
        nodes[0].kill()
        nodes[1].start(init=False)
        await_leaders(nodes)
        until(lambda: nodes[1].try_ctl("verify")[0] == 0, nodes[1].diagnosis)
        assert_whole(nodes[1], others)


@test
def a_replica_from_a_peer_that_has_not_wiped_makes_its_node_due_again():
    with cluster.Cluster(2, SETTINGS + "mail_groups = 1;", env=ENV) as nodes:
        nodes.user("john")
        nodes.user("jane")
        fill(nodes[0])
        late = nodes.add_frontend()
        destroy(nodes[0])
        wipe(late)
        nodes[0].ctl("node", "set", "n3", "--roles", "master,backend,frontend")
        until(lambda: len(late.status()["groups"]) > 1, late.diagnosis)
        nodes.settle()
        wipe(late)


class Deliveries(threading.Thread):
    """Appends to Jane's INBOX until the node ends."""

    def __init__(self, node, first):
        super().__init__()
        self.imap = node.imap("jane")
        self.first = first
        self.acknowledged = []
        self.start()

    def run(self):
        with contextlib.suppress(OSError, murder.imaplib.IMAP4.abort):
            for n in range(self.first, self.first + 20):
                text = murder.noise(n, 500 if n % 3 else 20000)
                if self.imap.append("INBOX", None, None, text)[0] == "OK":
                    self.acknowledged.append(text)


def crash_while_wiping(points):
    for number, point in enumerate(points):
        with filled_node(shim=True) as (node, others):
            derive(node)
            assert_found(node, "bodies", "g", "wal", "search", "sort")
            destroy(node)
            node.stop()
            if node.try_start(env={"MURDER_CRASH_AT": point}):
                with contextlib.suppress(OSError, murder.imaplib.IMAP4.abort):
                    load = Deliveries(node, 1000)
                    node.run_ctl("sweep")
                    load.join()
                    others["jane"] += load.acknowledged
            assert exit_status(node.process) == CRASHED, point
            node.power_cut("tear", number)
            node.start()
            node.sweep()
            assert_clean(node)
            assert mail_of(node, "john") == others["john"], point
            assert set(mail_of(node, "jane")) >= set(others["jane"]), point
            node.verify()


@test
def a_power_cut_after_each_stage_loses_nothing():
    crash_while_wiping(f"wipe_after_stage:{n}" for n in range(3, STAGES + 1))


@test
def a_power_cut_within_a_stage_loses_nothing():
    crash_while_wiping(
        [
            "snapshot_marker:2",
            "compact_before_commit:2",
            "compact_before_remove:2",
            "compaction_decided:2",
            "compaction_half_swapped:2",
            "wal_file_before_name:3",
        ]
    )


@test
def a_dropped_segment_in_a_subdirectory_goes_after_a_crash():
    tune = "body_top_files=1,upkeep_ms=50,"
    with filled_node(tune=tune) as (node, others):
        node.stop()
        node.start()
        bodies = Path(node.data, "bodies")
        until(lambda: not list(bodies.glob("*.seg")), node.diagnosis)
        assert_found(node, "bodies/seg")
        destroy(node)
        node.stop()
        node.start(env={"MURDER_CRASH_AT": "compact_before_remove:2"})
        node.run_ctl("sweep")
        assert exit_status(node.process) == CRASHED
        node.start(env={"MURDER_TUNE": TUNE})
        node.sweep()
        assert_clean(node)
        assert_whole(node, others)


@test
def a_due_node_wipes_after_its_start():
    with filled_node() as (node, _):
        destroy(node)
        node.kill()
        node.start()
        await_wipe(node)


@test
def a_replica_in_quarantine_stays_and_is_reported():
    with filled_node() as (node, others):
        replica = Path(node.data, "quarantine", "g9-100000009")
        replica.mkdir(parents=True)
        destroy(node)
        assert_falls_short(node, "quarantine/")
        before = inodes(node)
        assert hours_to_retry(node, "quarantine/") < 1.1
        assert inodes(node) == before, "a second try has copied files again"
        replica.rmdir()
        wipe(node)
        assert_whole(node, others)


@test
def new_requests_do_not_hide_that_a_wipe_is_overdue():
    def troubles_after_a_request():
        node.ctl("message", "expunge", "--all", "--no-keep", "--yes", "SEEN")
        assert_falls_short(node, "quarantine/")
        return [one["kind"] for one in node.ctl("status")["troubles"]]

    with filled_node(tune="wipe_overdue_ms=5000,") as (node, _):
        replica = Path(node.data, "quarantine", "g9-100000009")
        replica.mkdir(parents=True)
        destroy(node)
        assert_falls_short(node, "quarantine/")
        await_trouble(node, "wipe_overdue")
        assert "wipe_overdue" in troubles_after_a_request()
        replica.rmdir()
        wipe(node)
        assert not node.ctl("status")["troubles"]


@test
def new_requests_do_not_hide_a_node_that_is_down():
    env = {"MURDER_TUNE": "wipe_overdue_ms=5000"}
    with cluster.Cluster(1, "mail_groups = 1;", env=env) as nodes:
        node, frontend = nodes[0], nodes.add_frontend()
        node.user("john")
        frontend.kill()
        request = "message", "expunge", "--all", "--no-keep", "--yes", "ALL"
        node.ctl(*request)
        await_trouble(node, "wipe_overdue")
        node.ctl(*request)
        status = node.try_ctl("status")[1]
        (late,) = (t for t in status["troubles"] if t["kind"] == "wipe_overdue")
        assert "n2" in late["problem"], late
        frontend.start(init=False)
        until(lambda: frontend.try_ctl("sweep")[0] == 0, frontend.diagnosis)
        until(lambda: "not_wiped" not in node.sweep(), node.diagnosis)


def hours_to_retry(node, why):
    """After so many failures that the back-off is above two hours."""
    for _ in range(10):
        assert_falls_short(node, why)
    (job,) = (j for j in node.ctl("job", "list")["jobs"] if j["name"] == "wipe")
    return (job["next_run_ms"] / 1000 - time.time()) / 3600


@test
def a_segment_with_a_damaged_message_stays_and_is_reported():
    with filled_node() as (node, others):
        node.stop()
        sample = others["jane"][2][-100:-50]
        (path,) = (
            path
            for path in Path(node.data, "bodies").glob("*.seg")
            if sample in path.read_bytes()
        )
        node.start()
        with path.open("r+b") as file:
            file.seek(path.read_bytes().index(sample))
            file.write(bytes(len(sample)))
        destroy(node)
        assert_falls_short(node, "murderctl verify")
        assert path.exists()


@test
def an_index_without_space_is_reported():
    with filled_node() as (node, _):
        derive(node)
        destroy(node)
        node.stop()
        node.start(env={"MURDER_TUNE": f"search_index_space={2**60},{TUNE}"})
        assert_falls_short(node, "free some space")


@test
def a_node_without_a_majority_does_not_claim_a_wipe():
    with cluster.Cluster(3, SETTINGS + "mail_groups = 1;", env=ENV) as nodes:
        nodes.user("john")
        nodes.user("jane")
        fill(nodes[0])
        nodes[0].sweep()
        destroy(nodes[0])
        nodes[1].kill()
        nodes[2].kill()
        status, answer = nodes[0].try_ctl("sweep")
        assert status != 0 and not answer.get("wiped"), answer
        nodes[1].start(init=False)
        await_leaders(nodes)
        until(lambda: nodes[0].try_ctl("sweep")[0] == 0, nodes[0].diagnosis)
        assert_clean(nodes[0])


@test
def an_upload_without_an_outcome_is_reported():
    env = {"MURDER_TUNE": TUNE + ",wipe_holds_wait_ms=0"}
    with cluster.Cluster(1, SETTINGS + "mail_groups = 1;", env=env) as nodes:
        nodes.user("john")
        nodes.user("jane")
        others = fill(nodes[0])
        frontend = nodes.add_frontend()
        frontend.stop()
        frontend.start({"MURDER_CRASH_AT": "bodies_not_proposed:1"}, False)
        frontend.await_port(frontend.imap_port)
        with contextlib.suppress(OSError, murder.imaplib.IMAP4.abort):
            frontend.imap("john").append("INBOX", None, None, secret("large"))
        assert exit_status(frontend.process) == CRASHED
        destroy(nodes[0])
        assert hours_to_retry(nodes[0], "an upload") > 2
        assert traces.find(nodes[0], [traces.needle("large")])
        frontend.start(init=False)
        until(lambda: nodes[0].try_ctl("sweep")[0] == 0, nodes[0].diagnosis)
        assert_clean(nodes[0])
        assert_whole(nodes[0], others)


@test
def an_upload_that_a_quiet_frontend_has_abandoned_goes():
    with cluster.Cluster(1, SETTINGS + "mail_groups = 1;", env=ENV) as nodes:
        nodes.user("john")
        nodes.user("jane")
        others = fill(nodes[0])
        frontend = nodes.add_frontend()
        word = abandon_upload(frontend, "john", nodes[0])
        destroy(nodes[0])
        wipe(nodes[0])
        assert not traces.find(nodes[0], [word])
        assert_whole(frontend, others)


def abandon_upload(frontend, user, holder):
    """Returns the word that stays on the holder's disk."""
    word = traces.needle("abandoned " + user)
    text = b"Subject: x\r\n\r\n" + word + murder.noise(1, 200000)
    imap = frontend.imap(user)
    imap.send(b"a APPEND INBOX {%d}\r\n" % len(text))
    assert imap.readline().startswith(b"+")
    imap.send(text + b" {9}\r\n")  # the second message never comes
    until(lambda: traces.find(holder, [word]), holder.diagnosis)
    imap.shutdown()
    return word


@test
def a_silent_group_does_not_keep_the_uploads_of_another():
    with cluster.Cluster(1, "mail_groups = 1;", env=ENV) as nodes:
        first, second = nodes[0], nodes.new_node()
        first.ctl("group", "set", "all", "--replicas", "1")
        nodes.join(second)
        nodes.settle()
        for user, group in ("john", "2"), ("jane", "1"):
            first.user(user)
            first.ctl("user", "move", user, group)
        until(lambda: nodes.leader(2) is second, nodes.status)
        frontend = nodes.add_frontend()
        abandon_upload(frontend, "john", second)
        word = abandon_upload(frontend, "jane", first)
        second.process.send_signal(signal.SIGSTOP)
        try:
            first.ctl("message", "expunge", "--user", "jane", "--no-keep",
                      "--yes", "SEEN")
            assert first.sweep()["wiped"]
            assert not traces.find(first, [word])
        finally:
            second.process.send_signal(signal.SIGCONT)


@test
def a_purge_that_has_not_ended_is_reported():
    env = {"MURDER_TUNE": TUNE + ",wipe_purge_wait_ms=0"}
    with cluster.Cluster(1, SETTINGS + "mail_groups = 1;", env=env) as nodes:
        first, second = nodes[0], nodes.new_node()
        first.ctl("group", "set", "all", "--replicas", "1")
        nodes.join(second)
        nodes.settle()
        assert first.user("john") == 1
        first.user("jane")
        fill(first, "Old")
        first.ctl("user", "move", "john", "2")
        until(lambda: nodes.leader(2) is second, nodes.status)
        with first.imap("john") as john:
            ok(john.delete("Old"))
        first.sweep()
        second.kill()
        with Admin(first, 120) as caller:  # it hangs up
            caller.send(PURGE_ALL)
            until(lambda: not first.ctl("mailbox", "deleted")["mailboxes"])
        assert_falls_short(first, "still being purged")
        second.start(init=False)
        until(lambda: first.try_ctl("sweep")[0] == 0, first.diagnosis)
        assert_clean(first)
        second.sweep()
        assert_clean(second)


@test
def below_the_level_the_commands_warn():
    with filled_node(tune="feature_level=26,") as (node, _):
        assert "stays in the nodes' files" in destroy(node)["warning"]
        assert "wiped" not in node.sweep()


test.run()
