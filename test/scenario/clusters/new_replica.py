#!/usr/bin/env python3
"""A node joins a group that has much mail and has lost the start of its log."""

import pathlib
import re

import cluster
import murder
from murder import message, ok
from polling import until

test = murder.Tests()

COUNT = 12000
SETTINGS = """mail_groups = 1;
store = { wal_keep = "0"; wal_segment = "128K"; };"""
CUT_SOON = "snapshot_entries=8,trailing_entries=4,checkpoint_age_ms=2000"
TUNE = {"MURDER_TUNE": CUT_SOON + ",sorter_memory=50000,scrub_look_ms=200,"
                                  "scrub_command_ms=1000000,"
                                  "scrub_progress_ms=1"}


def fill(node, texts):
    node.user("john")
    path = pathlib.Path(node.folder, "mbox")
    path.write_bytes(b"".join(
        b"From x Tue Nov 24 18:00:00 2026\n" + text.replace(b"\r", b"") + b"\n"
        for text in texts))
    node.ctl("import", "user.john", str(path))
    path.unlink()


def cut_log(node):
    """Writes entries until the start of the log is gone."""
    files = sorted(pathlib.Path(node.data, "wal").glob("[0-9]*"))

    def is_cut():
        for sign in "+-" * 10:
            ok(imap.store("1", sign + "FLAGS.SILENT", r"(\Seen)"))
        return not any(file.exists() for file in files[:2])

    with node.imap("john") as imap:
        ok(imap.select("INBOX"))
        until(is_cut, node.log_text, 600, interval=0.01)


def configure(node, old, new):
    path = pathlib.Path(node.config)
    path.write_text(path.read_text().replace(old, new))


def group(node):
    return next((g for g in node.status()["groups"] if g["group"] == 1), {})


@test
def the_tables_stay_small_and_the_scrub_takes_few_entries():
    with cluster.Cluster(1, SETTINGS, env=TUNE) as nodes:
        fill(nodes[0], (message(i, 0 if i % 1000 else 100000)
                        for i in range(COUNT)))
        cut_log(nodes[0])
        nodes.join(nodes.new_node())
        nodes.settle()
        tables = pathlib.Path(nodes[1].data, "g1")
        assert (tables / "import").exists(), "no snapshot was sent"
        size = (tables / "data.mdb").stat().st_blocks * 512
        source = group(nodes[0])["map_used"]
        assert size < 1.5 * source + (1 << 20), (size, source)
        nodes[1].verify()

        def scrubbed():
            return min(replica["scrub_index"]
                       for row in nodes.status()["cluster_groups"]
                       if row["group"] == 1 for replica in row["replicas"])

        before = group(nodes[0])["last_index"]
        nodes[0].ctl("scrub", "1")
        entries = until(scrubbed, nodes[0].log_text, cluster.SETTLE_S) - before
        assert entries < COUNT / 100, entries
        shown = re.findall(r"group 1: state scrub: .* (\d+) of about (\d+) r",
                           nodes[0].log_text())
        done, total = map(int, shown[-1])
        assert COUNT < total / 2 < done <= total, shown


def join_with_a_power_cut(nodes, point, mode):
    """Returns what the new node logs after the cut."""
    node = nodes.new_node()
    token = nodes[0].ctl("token", "create", node.name)["token"]
    node.start({"MURDER_CRASH_AT": point + ":1"}, init=False)
    node.run_ctl("join", token)
    assert node.process.wait(120) != 0
    node.process = None
    node.power_cut(mode, 1)
    before = len(node.log_text())
    node.start()
    nodes.settle()
    assert node.verify()["bodies"] == nodes[0].verify()["bodies"]
    return node.log_text()[before:]


@test
def a_power_cut_in_a_bulk_fetch_loses_nothing():
    if not murder.has_faults():
        return
    with cluster.Cluster(1, SETTINGS, env=TUNE) as nodes:
        fill(nodes[0], (murder.noise(i, 3000 if i % 50 else 100000)
                        for i in range(300)))
        cut_log(nodes[0])
        nodes.options = {"shim": True, "env": {
            "MURDER_TUNE": "checkpoint_age_ms=1,sorter_memory=6400"}}
        log = join_with_a_power_cut(nodes, "bulk_fetch_ended", "lose")
        assert "repair of bodies" not in log, "fetched bodies were lost"
        join_with_a_power_cut(nodes, "body_put_before_sync", "tear")


if __name__ == "__main__":
    test.run()
