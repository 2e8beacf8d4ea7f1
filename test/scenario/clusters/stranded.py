#!/usr/bin/env python3
"""One node is down, one has lost its tables, and the third is far behind."""

import os
import pathlib
import shutil

import cluster
import murder
from clusters import new_replica
from clusters import witness
from polling import until
from clusters.witness import add_mail, await_status, check_mail

test = murder.Tests()

TUNE = witness.TUNE + new_replica.CUT_SOON


def strand(nodes, *patterns):
    """Returns the mail that the third node has, and all mail."""
    first, second, behind = nodes.nodes
    old = add_mail(first, [])
    nodes.settle()
    behind.stop()
    for number in range(20):
        first.user(f"user{number}")
    mail = add_mail(first, old.copy())
    for _ in range(4):
        new_replica.cut_log(first)
    second.kill()
    first.stop()
    for pattern in patterns:
        for path in pathlib.Path(first.data).glob(pattern):
            shutil.rmtree(path)
    first.start(init=False)
    behind.start(init=False)
    for node in behind, first:
        await_status(node, behind.name + " has the newest that are left")
    return old, mail


def recover(nodes):
    first, _, behind = nodes.nodes
    done = first.run_ctl("recover", "--yes")
    assert done.returncode == 1 and behind.name in done.stdout, done
    until(lambda: "GOES BACK" in behind.run_ctl("recover", "--dry-run").stdout,
          behind.diagnosis)
    behind.ctl_text("recover", "--yes")
    await_status(first, "the cluster has lost acknowledged changes")


def await_quarantine(node):
    until(lambda: list(pathlib.Path(node.data).glob("quarantine/g[1-9]*")),
          node.diagnosis)


def serves_all(node):
    """A witness leads before that, but serves no reads."""
    status = node.status()
    return status["health"]["state"] != "stopped" and all(
        any(replica["node"] == 1 and replica["serving"]
            for replica in group["replicas"])
        for group in status["cluster_groups"])


def salvaged(node):
    node.run_ctl("sweep")
    node.stop()
    out = pathlib.Path(node.folder, "salvaged")
    node.run_ctl("salvage", "--quarantine", node.data, str(out))
    node.start()
    return [path.read_bytes().replace(b"\r", b"")
            for path in (out / "other/unreferenced").rglob("*")
            if path.is_file()]


def goes_on(nodes, *patterns):
    first = nodes[0]
    old, mail = strand(nodes, *patterns)
    recover(nodes)
    if "directory" in patterns:
        until(lambda: os.path.exists(first.data + "/directory/diverged"),
              first.diagnosis)
        first.stop()
        first.start(init=False)
    await_quarantine(first)
    until(lambda: serves_all(first), first.diagnosis, witness.WAIT_S)
    check_mail(first, add_mail(first, old.copy()))
    found = salvaged(first)
    for text in mail[len(old):]:
        assert any(it.endswith(text.replace(b"\r", b"")) for it in found)


@test
def a_pair_goes_on_from_its_witness():
    with witness.pair(new_replica.SETTINGS, TUNE) as nodes:
        goes_on(nodes, "directory", "g[0-9]")


@test
def three_full_nodes_go_on_after_the_loss_of_mail_tables():
    with cluster.Cluster(3, new_replica.SETTINGS,
                         env={"MURDER_TUNE": TUNE}) as nodes:
        nodes.user("john")
        goes_on(nodes, "g[0-9]")


@test
def the_missing_node_heals_it_without_loss():
    with witness.pair(new_replica.SETTINGS, TUNE) as nodes:
        mail = strand(nodes, "directory", "g[0-9]")[1]
        nodes[1].start(init=False)
        witness.await_well(nodes)
        check_mail(nodes[0], mail)


if __name__ == "__main__":
    test.run()
