#!/usr/bin/env python3
"""Two servers and a witness."""

import contextlib
import functools
import imaplib
import os
import shutil

import cluster
from storage import full_map
import murder
from clusters import new_replica
import small_disk
from murder import noise, ok
from polling import until

test = murder.Tests()

WAIT_S = 120
FULL = "master,frontend,backend"
TUNE = ("upkeep_ms=200,witness_waiting_ms=1000,witness_leftover_ms=1000,"
        "repair_first_ms=500,repair_retry_ms=1000,")


@contextlib.contextmanager
def pair(settings="mail_groups = 1;", tune=TUNE, witness=None, **options):
    with cluster.Cluster(2, settings, env={"MURDER_TUNE": tune},
                         **options) as nodes:
        if witness:
            nodes.nodes.append(witness())
        else:
            nodes.new_node()
        nodes.join(nodes[2], "--roles", "witness")
        await_well(nodes)
        nodes.user("john")
        yield nodes


def await_well(nodes):
    until(lambda: nodes.status()["health"], nodes.status, WAIT_S, interval=0.2,
          accept=lambda h: h["state"] == "well" and h["may_fail"] == 1)


def stored(node):
    return node.status()["bodies"]["bodies"]


def await_stored(node, count):
    until(lambda: stored(node) == count, node.diagnosis, WAIT_S, interval=0.2)


def await_status(node, words):
    return until(lambda: node.run_ctl("status").stdout, node.diagnosis, WAIT_S,
                 accept=lambda text: words in " ".join(text.split()),
                 interval=0.2)


def deliver(node, text):
    with node.lmtp() as lmtp:
        return lmtp.deliver("jane@example.org", ["john"], text)["john"][0]


def add_mail(node, mail):
    """Bodies in the log, in a shared segment, and in their own."""
    for size in (500, 30000, 200000) * 2:
        mail.append(noise(len(mail), size))
        assert deliver(node, mail[-1]) == 250
    return mail


def check_mail(node, mail):
    with node.imap("john") as imap:
        assert int(ok(imap.select("INBOX"))[0]) == len(mail)
        for number, text in enumerate(mail, 1):
            found = ok(imap.fetch(str(number), "BODY.PEEK[]"))[0][1]
            assert found.endswith(text), number


def await_leading(node):
    until(lambda: all(group["leader"] for group in node.status()["groups"]),
          node.diagnosis, WAIT_S, interval=0.2)


def troubles(node):
    return {trouble["kind"] for trouble in node.status()["troubles"]}


def refused(node, words, *command):
    done = node.run_ctl(*command)
    assert done.returncode != 0 and words in done.stderr, done


@test
def the_witness_has_the_only_copy():
    with pair(new_replica.SETTINGS, TUNE + new_replica.CUT_SOON) as nodes:
        a, b, w = nodes.nodes
        mail = add_mail(a, [])
        w.sweep()
        await_stored(w, 0)
        a.kill()
        await_leading(b)
        add_mail(b, mail)
        await_status(b, "at this rate its disk lasts")
        assert w.status()["witness"]["disk_lasts_s"] > 0
        w.kill()
        w.start()
        w.sweep()
        assert stored(w) >= 6
        b.kill()
        a.start()
        await_leading(a)
        check_mail(a, mail)
        add_mail(a, mail)

        nodes.join(nodes.new_node())
        a.ctl("node", "replace", "n2", "n4")
        await_well(nodes)
        await_stored(w, 0)
        a.kill()
        await_leading(nodes[3])
        check_mail(nodes[3], mail)


@test
def the_first_mail_of_an_outage_gives_a_rate():
    with pair() as nodes:
        a, b, w = nodes.nodes
        leader = nodes.leader(1)
        (b if leader is a else a).kill()
        for number in range(2):
            assert deliver(leader, noise(number, 30000)) == 250
        await_status(w, "at this rate its disk lasts")


@test
def roles_change_in_both_directions():
    with pair("mail_groups = 1; search = { index = true; };") as nodes:
        a, b, w = nodes.nodes
        mail = add_mail(a, [])
        w.sweep()
        await_stored(w, 0)
        assert a.status()["members"][2]["roles"] == ["witness"]
        assert a.ctl("user", "show", "john")["nodes"] == ["n1", "n2"]
        refused(a, "two other active", "node", "set-roles", "n2", "witness")
        refused(a, "alone", "node", "set-roles", "n3", "witness,frontend")
        refused(a, "another witness", "node", "replace", "n2", "n3")
        refused(a, "exists to vote", "node", "demote", "n3")

        # The new witness must keep what the old one has yet to fetch.
        w.stop()
        a.ctl("node", "set-roles", "n3", FULL)
        a.ctl("node", "set-roles", "n2", "witness")
        await_status(b, "this witness keeps")
        b.sweep()
        assert stored(b) == len(mail)
        w.start()
        await_stored(b, 0)
        assert w.verify()["bodies"] == len(mail)
        await_well(nodes)
        a.kill()
        await_leading(w)
        check_mail(w, mail)


@test
def jobs_do_not_expect_bodies_on_a_witness():
    with pair(new_replica.SETTINGS, TUNE + new_replica.CUT_SOON) as nodes:
        a, b, w = nodes.nodes
        w.kill()
        mail = add_mail(a, [])
        new_replica.cut_log(a)
        w.start()
        await_well(nodes)
        nodes.settle()
        assert w.verify()["messages"] == len(mail)
        a.ctl("node", "enforce-roles", "off")
        a.ctl("user", "move", "john", "2")
        backup = os.path.join(w.folder, "backup")
        w.ctl("backup", backup)
        w.ctl("backup", "verify", backup)
        refused(w, "full node", "recover", "bodies")
        with contextlib.suppress(imaplib.IMAP4.error):
            w.imap("john")
            w.fail("a user has logged in at a witness")
        check_mail(nodes.add_frontend(), mail)
        await_stored(w, 0)
        assert not w.status()["repair"]["lacked"]

        nodes.leave(b)
        refused(a, "last active", "leave")
        add_mail(a, mail)
        w.sweep()
        await_stored(w, 0)
        w.kill()
        check_mail(a, add_mail(a, mail))


@test
def a_witness_that_has_lost_bodies_is_not_counted_on():
    with pair() as nodes:
        a, b, w = nodes.nodes
        a.kill()
        await_leading(b)
        mail = add_mail(b, [])
        w.stop()
        shutil.rmtree(os.path.join(w.data, "bodies"))
        w.start()
        a.start()
        until(lambda: b.status()["health"]["may_fail"], b.diagnosis, WAIT_S)
        b.kill()
        await_leading(a)
        check_mail(a, mail)


@test
def the_last_server_serves_with_a_slow_disk():
    with pair(sick=True) as nodes:
        a, b, _ = nodes.nodes
        mail = add_mail(a, [])
        await_stored(b, len(mail))
        b.sick.disk(sync_ms=300)
        until(lambda: "disk_slow" in troubles(b), b.diagnosis, WAIT_S)
        a.kill()
        await_leading(b)
        check_mail(b, mail)
        until(lambda: "disk_slow" not in troubles(b), b.diagnosis, WAIT_S,
              interval=0.5)
        check_mail(b, mail)
        b.sick.disk()


@test
def a_move_waits_for_both_servers_and_spares_the_witness():
    with pair() as nodes:
        a, b, w = nodes.nodes
        mail = add_mail(a, [])
        w.sweep()
        await_stored(w, 0)
        a.kill()
        await_leading(b)
        b.ctl("user", "move", "john", "2", "--no-wait")
        until(lambda: stored(w) or "lacks a full replica" in b.run_ctl(
            "status").stdout, b.diagnosis, WAIT_S, interval=0.2)
        assert stored(w) == 0
        add_mail(b, mail)
        a.start()
        until(lambda: not b.status()["user_moves"], b.diagnosis, WAIT_S)
        assert b.ctl("user", "show", "john")["group"] == 2
        check_mail(b, mail)


@test
def a_witness_releases_mail_during_a_move():
    with pair() as nodes:
        a, _, w = nodes.nodes
        a.ctl("placement", "off")
        nodes.join(nodes.new_node(), "--roles", "backend", "--zone", "far")
        a.ctl("group", "set", "2", "--replicas", "1", "--zones", "far")
        until(lambda: len(a.status()["cluster_groups"][2]["replicas"]) == 1,
              a.diagnosis, WAIT_S, interval=0.2)
        nodes[3].kill()
        a.ctl("user", "move", "john", "2", "--no-wait")
        mail = add_mail(a, [])
        w.sweep()
        await_stored(w, 0)
        assert a.status()["user_moves"]
        check_mail(a, mail)


@test
def a_witness_closes_and_reopens_a_group():
    def small():
        return murder.Node(cluster=True, init=False, name="n3",
                           settings=full_map.SETTINGS.replace("= 10", "= 30"))

    with pair(witness=small) as nodes:
        a, _, w = nodes.nodes
        full_map.fill_until_reported(w, "john", through=a)
        w.await_log("group 1 is closed to new users")
        full_map.enlarge_map(w)
        w.await_log("group 1 is open to new users again")


@test
def a_former_witness_is_not_damaged_after_a_restart():
    with pair('mail_groups = 1; store = { import_rate = "256K"; };') as nodes:
        a, _, w = nodes.nodes
        for number in range(40):
            assert deliver(a, noise(number, 150000)) == 250
        w.sweep()
        await_stored(w, 0)
        a.ctl("node", "set-roles", "n3", FULL)

        def has_fetched(count):
            assert "bodies_damaged" not in troubles(w)
            return stored(w) >= count

        for count, end in (5, w.kill), (20, w.stop), (40, w.stop):
            until(functools.partial(has_fetched, count), w.diagnosis, WAIT_S,
                  interval=0.2)
            end()
            w.start()
        await_well(nodes)
        assert w.verify()["bodies"] == 40


@test
def a_witness_is_replaced():
    with pair() as nodes:
        mail = add_mail(nodes[0], [])
        nodes[2].kill()
        nodes.join(nodes.new_node(), "--roles", "witness")
        nodes[0].ctl("node", "replace", "n3", "n4")
        await_well(nodes)
        await_stored(nodes[3], 0)
        nodes[0].kill()
        await_leading(nodes[1])
        check_mail(nodes[1], add_mail(nodes[1], mail))


@test
def only_the_witness_and_a_backup_are_left():
    with pair() as nodes:
        a, b, w = nodes.nodes
        mail = add_mail(a, [])
        backup = os.path.join(a.folder, "backup")
        a.ctl("backup", backup)
        w.sweep()
        await_stored(w, 0)
        a.kill()
        b.kill()
        await_status(w, "majority")
        assert "is a witness" in w.ctl_text("recover", "--yes")
        nodes.settle()
        await_status(w, "with only a witness")
        w.ctl("node", "set-roles", "n3", FULL)
        await_status(w, "bodies are missing or damaged")
        w.ctl("repair", "--from", backup)
        check_mail(w, mail)


@test
def a_full_witness_defers_mail():
    def small():
        return small_disk.SmallDisk(tune=TUNE + small_disk.TUNE, cluster=True,
                                    init=False, name="n3")

    small_disk.need_root()
    with pair(witness=small) as nodes:
        a, b, w = nodes.nodes
        a.kill()
        await_leading(b)
        w.disk.fill(leave=10 << 20)
        mail = []
        for size in 500000, 15000:
            while (code := deliver(b, text := noise(len(mail), size))) == 250:
                mail.append(text)
            assert mail and code // 100 == 4, code
        await_status(b, "its disk is full")
        check_mail(b, mail)
        a.start()
        await_stored(w, 0)
        await_well(nodes)
        check_mail(a, add_mail(a, mail))


if __name__ == "__main__":
    test.run()
