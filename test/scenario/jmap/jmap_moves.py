#!/usr/bin/env python3
"""What JMAP keeps when a user moves to another group."""

import contextlib
import os
import signal

import cluster
import jmap_client
import murder
from jmap_site import User, letter, same
from polling import until
from sieve_site import Relay

test = murder.Tests()
GROUPS = "mail_groups = 2;"
PATIENCE_S = 120


def three_nodes(settings=""):
    nodes = cluster.Cluster(3, GROUPS + settings)
    for node in nodes.nodes:
        jmap_client.enable(node)
    return nodes


def group_of(node, name):
    return node.ctl("user", "show", name)["group"]


def await_moves(node):
    until(lambda: node.status().get("user_moves") == [], node.diagnosis,
          PATIENCE_S)


def restart(nodes, env=None):
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start(env, init=False)
    for node in nodes:
        node.await_port(node.jmap_port)


def is_paused(node):
    return os.waitid(os.P_PID, node.process.pid,
                     os.WSTOPPED | os.WNOHANG | os.WNOWAIT)


def submit(user, recipient):
    [identity] = user.call("Identity/get")["list"]
    email = user.put(letter("sent", f"From: {user.name}\nTo: {recipient}\n"),
                     user.mailbox("inbox"))
    return user.create("EmailSubmission", identityId=identity["id"],
                       emailId=email)


def submissions(user):
    return {one["id"] for one in user.call("EmailSubmission/get")["list"]}


@test
def uploads_and_submissions_survive_a_move_a_sweep_and_a_failover():
    relay = Relay()
    waiting = ["later@example.net", "never@example.net"]
    for recipient in waiting:
        relay.replies["RCPT", recipient] = "450 4.2.0 later"
    with three_nodes(relay.setting) as nodes:
        ann = User(nodes[0], "ann@example.org")
        source = group_of(nodes[0], ann.name)
        text = letter("uploaded")
        blob = ann.upload(text, "message/rfc822")["blobId"]
        sent = {submit(ann, recipient) for recipient in waiting}
        ann.call("Email/set", destroy=ann.query())
        nodes[0].ctl("user", "move", ann.name, str(3 - source))
        await_moves(nodes[0])
        for node in nodes.nodes:
            node.sweep()
        until(lambda: nodes.leader(source), "a leader").kill()
        until(lambda: all(nodes.leader(group) for group in range(3)),
              "new leaders", PATIENCE_S)
        node = nodes.living()[0]
        ann = User(node, ann.name, is_new=False)
        same(ann.download(blob), text)
        assert ann.call("Email/import", emails={"c": {
            "blobId": blob,
            "mailboxIds": {ann.mailbox("inbox"): True}}})["created"]
        sent.add(submit(ann, "now@example.net"))
        same((len(sent), submissions(ann)), (3, sent))
        del relay.replies["RCPT", "later@example.net"]
        relay.replies["RCPT", "never@example.net"] = "550 5.1.1 unknown"

        def all_are_sent():
            node.try_ctl("queue", "flush")
            return all(relay.to(recipient) for recipient in (
                "now@example.net", "later@example.net", ann.name))

        until(all_are_sent, node.diagnosis, PATIENCE_S, interval=0.5)
        node.verify()


@contextlib.contextmanager
def late_runner(nodes, point):
    """Moves john. The first runner is paused at `point` during the block, and
    the other nodes have finished the move. Yields its node and another."""
    source = group_of(nodes[0], "john")
    restart(nodes.nodes, {"MURDER_CRASH_AT": f"user_move_{point}:1:stop"})
    nodes.settle()
    asker = next(node for node in nodes.nodes
                 if node is not nodes.leader(source))
    asker.try_ctl("user", "move", "john", str(3 - source), "--no-wait")
    late = until(lambda: next(filter(is_paused, nodes.nodes), None),
                 "no runner has paused", PATIENCE_S)
    try:
        others = [node for node in nodes.nodes if node is not late]
        restart(others)
        until(lambda: others[0].try_ctl("user", "show", "john")[1].get("group")
              == 3 - source, others[0].diagnosis, PATIENCE_S)
        await_moves(others[0])
        yield late, others[0]
    finally:
        late.process.send_signal(signal.SIGCONT)


@test
def a_late_runner_deletes_no_index_that_has_come_back():
    if not murder.has_faults():
        return
    with three_nodes() as nodes:
        john = User(nodes[0], "john")
        source = group_of(nodes[0], "john")
        john.append("INBOX", letter("one"))
        state = john.state("Email")
        with late_runner(nodes, "emails_copied") as (late, node):
            until(lambda: node.try_ctl("user", "move", "john",
                                       str(source))[0] == 0,
                  node.diagnosis, PATIENCE_S)
            await_moves(node)
        nodes.settle()
        late.stop()  # waits for its runner
        same(User(node, "john", is_new=False).state("Email"), state)
        node.verify()


@test
def a_late_runner_that_is_stopped_leaves_nobody_waiting():
    if not murder.has_faults():
        return
    with three_nodes() as nodes:
        john = User(nodes[0], "john")
        nodes[0].user("jane")
        nodes[0].ctl("mailbox", "acl", "user.john", "jane", "lrs")
        john.append("INBOX", letter("one"))
        state = john.state("Email")
        with late_runner(nodes, "left") as (late, node):
            late.process.terminate()
        nodes.await_end(late)
        jane = User(node, "jane", is_new=False)
        [jane.at] = jane.accounts().values()
        same(len(jane.query()), 1)
        same(User(node, "john", is_new=False).state("Email"), state)
        node.verify()


if __name__ == "__main__":
    test.run()
