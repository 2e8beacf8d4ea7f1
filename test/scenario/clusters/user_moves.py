#!/usr/bin/env python3
"""Users move between mail groups, and their clients notice nothing."""

import concurrent.futures
import re
import threading

import cluster
import murder
from imap_client import exchange
from murder import message, ok
from polling import pace, until

test = murder.Tests()
murder.imaplib.Commands["MOVE"] = ("SELECTED",)

JOHNS = '"Other Users/john"'
JANES = '"Other Users/jane"'
PATIENCE_S = 120
SMALL_BATCHES = {"MURDER_TUNE": "user_move_batch=7"}


def group_of(node, name):
    return {user["name"]: user["group"]
            for user in node.ctl("user", "list")["users"]}[name]


def moves(node):
    return node.status()["user_moves"]


def deliver(node, user, number, size=0):
    with node.lmtp() as lmtp:
        answer = lmtp.deliver("a@example.org", [user], message(number, size))
    assert answer[user][0] == 250, answer


def talk(imap, command):
    """The untagged responses to a command that must succeed."""
    *lines, last = exchange(imap, command)
    assert last.startswith(b"t OK"), (command, last)
    return lines


def snapshot(node, user, folders):
    """All that a client can learn about the folders."""
    imap = node.imap(user)
    lines = talk(imap, "ENABLE QRESYNC")
    for folder in folders:
        status = talk(imap, "STATUS %s (UIDVALIDITY UIDNEXT HIGHESTMODSEQ "
                      "MESSAGES UNSEEN SIZE MAILBOXID)" % folder)
        validity = int(re.search(rb"UIDVALIDITY (\d+)", status[0])[1])
        lines += status
        for since in (1, 20):
            lines += talk(imap, "EXAMINE %s (QRESYNC (%d %d))" % (
                folder, validity, since))
        lines += talk(imap, "UID FETCH 1:* (FLAGS MODSEQ INTERNALDATE "
                      "EMAILID BODYSTRUCTURE BODY.PEEK[])")
    imap.logout()
    return lines


FOLDERS = ("INBOX", "Work", "Empty")


def everything(node):
    return snapshot(node, "john", FOLDERS), snapshot(node, "jane", [JOHNS])


def fill(node):
    """Gives john a history, of which jane has seen a part."""
    for number in range(12):
        deliver(node, "john", number, 100000 if number == 3 else 0)
    john = node.imap("john")
    for folder in ("Work", "Empty", "Old"):
        ok(john.create(folder))
    ok(john.setacl("INBOX", "jane", "lrswite"))
    ok(john.select("INBOX"))
    ok(john.store("2:5", "+FLAGS", r"(\Seen $work)"))
    ok(john.copy("1:*", "Work"))
    ok(john.copy("2:4", "Old"))
    ok(john.delete("Old"))
    for number in ("7", "9"):
        ok(john.store(number, "+FLAGS", r"(\Deleted)"))
        ok(john.expunge())
    jane = node.imap("jane")
    ok(jane.select(JOHNS))
    ok(jane.store("4:8", "+FLAGS", r"(\Seen)"))
    ok(john.store("1", "+FLAGS", r"(\Deleted \Flagged)"))


def two_users(node):
    assert [node.user(name) for name in ("john", "jane")] == [1, 2]


@test
def everything_is_kept_there_and_back():
    with murder.Node(settings="mail_groups = 3;", env=SMALL_BATCHES) as node:
        two_users(node)
        fill(node)
        before = everything(node)
        assert any(b"VANISHED (EARLIER) 7,10" in line for line in before[0])
        for source, target in ((1, 3), (3, 2), (2, 1), (1, 3)):
            assert node.ctl_text("user", "move", "John", str(target)) == (
                "moved john from group %d to group %d\n" % (source, target))
            assert group_of(node, "john") == target
            deliver(node, "john", 5)  # a retry of the MTA
            node.sweep()
            assert everything(node) == before
            assert node.verify()["messages"] == 10 + 12 + 3
        node.stop()
        node.start()
        assert everything(node) == before
        node.ctl("mailbox", "undelete", "--user", "john", "Old")
        assert ok(node.imap("john").select("Old")) == [b"3"]
        node.verify()


@test
def mistakes_are_explained():
    with murder.Node(settings="mail_groups = 2;") as node:
        two_users(node)
        for words, text in ((("jim", "2"), 'user "jim" does not exist'),
                            (("john", "9"), "there is no mail group 9"),
                            (("john", "0"), "number of a mail group"),
                            (("john", "two"), "number of a mail group")):
            status, answer = node.try_ctl("user", "move", *words)
            assert status != 0 and text in answer["text"], answer
        assert node.ctl_text("user", "move", "john", "1") == (
            "john is already in group 1\n")


CRASH_POINTS = ("taken", "opened", "reset", "rows:1", "rows:6", "frozen",
                "copied", "switched", "left", "arrived", "cleaned")


def crash_in_move(node, point, target):
    node.stop()
    node.start({"MURDER_CRASH_AT": "user_move_" + point})
    node.try_ctl("user", "move", "john", str(target), "--no-wait")
    assert node.process.wait(PATIENCE_S) != 0
    node.process = None
    node.start()


@test
def a_move_finishes_after_a_crash_at_each_step():
    if not murder.has_faults():
        return
    with murder.Node(settings="mail_groups = 2;", env=SMALL_BATCHES) as node:
        two_users(node)
        fill(node)
        before = everything(node)
        for number, point in enumerate(CRASH_POINTS):
            target = 2 - number % 2
            crash_in_move(node, point if ":" in point else point + ":1", target)
            assert everything(node) == before, point

            def moved(target=target):
                return group_of(node, "john") == target and not moves(node)

            until(moved, point, PATIENCE_S, interval=0.02)
            assert everything(node) == before, point
            assert node.verify()["messages"] == 10 + 12 + 3, point


class Apart(cluster.Cluster):
    """Group 1 is on n2 alone and group 2 on n3; n1 is only a frontend."""

    def __init__(self, **options):
        super().__init__(3, "mail_groups = 1;", **options)

    def __enter__(self):
        super().__enter__()
        try:
            self.separate()
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def separate(self):
        first = self.nodes[0]
        two_users(first)
        for number in (1, 2):
            first.ctl("node", "set", self.nodes[number].name, "--zone",
                      "z%d" % number)
        first.ctl("group", "set", "all", "--replicas", "1", "--zones", "z2")
        first.ctl("group", "set", "1", "--zones", "z1")
        until(self.is_apart, "the groups share a node", PATIENCE_S,
              interval=0.02)
        self.settle()

    def is_apart(self):
        held = [{group["group"] for group in node.status()["groups"]}
                for node in self.nodes]
        return held[0] == {0} and held[1] == {0, 1} and 1 not in held[2]


class Client:
    """Repeats a step on one connection. Every command must succeed."""

    def __init__(self, node, number, over):
        self.node, self.number, self.over = node, number, over
        self.steps = 0

    def run(self, step):
        imap = self.node.imap("john")
        ok(imap.select("INBOX"))
        while not self.over.is_set():
            step(self, imap, self.number * 100000 + self.steps)
            self.steps += 1

    def append(self, imap, number):
        """Also reads its own write, without a synchronisation point."""
        done = ok(imap.append("INBOX", None, None, message(number)))[0]
        uid = re.search(rb"APPENDUID \d+ (\d+)", done)[1].decode()
        ok(imap.uid("STORE", uid, "+FLAGS", "($mine)"))
        data = ok(imap.uid("FETCH", uid, "(FLAGS BODY.PEEK[])"))
        [(head, text)] = [part for part in data if isinstance(part, tuple)]
        assert b"$mine" in head and text == message(number), data
        return uid

    def deliver(self, imap, number):
        deliver(self.node, "john", number)
        ok(imap.noop())
        found = ok(imap.uid("SEARCH", "SUBJECT", '"message %d"' % number))
        assert len(found[0].split()) == 1, found

    def move_to_jane_and_back(self, imap, number):
        uid = self.append(imap, number)
        for folder in (JANES, "INBOX"):
            ok(imap.uid("MOVE", uid, folder))
            uid = imap.response("COPYUID")[1][0].split()[2].decode()
            ok(imap.select(folder))

    def use_a_folder(self, imap, number):
        uid = self.append(imap, number)
        ok(imap.create("new%d" % number))
        ok(imap.uid("COPY", uid, "new%d" % number))
        ok(imap.rename("new%d" % number, "old%d" % number))
        assert b"MESSAGES 1" in ok(imap.status("old%d" % number,
                                               "(MESSAGES)"))[0]
        ok(imap.delete("old%d" % number))
        pace(0.3)  # a move needs a moment in which no folder is new


def idle(node):
    imap = node.imap("john")
    ok(imap.select("INBOX"))
    imap.send(b"i IDLE\r\n")
    assert imap.readline().startswith(b"+ ")
    return imap


def await_exists(imap, count):
    while (line := imap.readline()) != b"* %d EXISTS\r\n" % count:
        assert line.startswith(b"* ") and b"BYE" not in line, line


def work_while_moving(nodes, groups):
    ok(nodes[0].imap("jane").setacl("INBOX", "john", "lrswite"))
    idlers = [idle(node) for node in nodes]
    over = threading.Event()
    steps = (Client.append, Client.deliver, Client.move_to_jane_and_back,
             Client.use_a_folder, Client.deliver, Client.append)
    clients = [Client(nodes[number % len(nodes)], number + 1, over)
               for number in range(len(steps))]
    with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
        running = [pool.submit(client.run, step)
                   for client, step in zip(clients, steps, strict=True)]
        try:
            for group in groups:
                seen = [(client, client.steps) for client in clients]
                nodes[0].ctl("user", "move", "john", str(group))

                def all_advanced(seen=seen):
                    return any(one.done() for one in running) or all(
                        client.steps > old for client, old in seen)

                until(all_advanced, "a client hangs", PATIENCE_S, interval=0.02)
        finally:
            over.set()
            for one in running:
                one.result()
    total = sum(client.steps for client in clients)
    assert ok(nodes[0].imap("john").select("INBOX")) == [b"%d" % total]
    assert ok(nodes[0].imap("jane").select("INBOX")) == [b"0"]
    nodes[0].ctl("user", "move", "john", str(groups[-2]))
    deliver(nodes[0], "john", 1)
    deliver(nodes[0], "john", 2)
    for imap in idlers:
        await_exists(imap, total + 2)
    pauses = [int(ms) for node in nodes for ms in re.findall(
        r"writes paused for (\d+) ms", open(node.log).read())]
    print("# %d steps; writes paused for %s ms" % (total, sorted(pauses)))


@test
def clients_of_one_node_work_on():
    with murder.Node(settings="mail_groups = 3;") as node:
        two_users(node)
        work_while_moving([node], (2, 3, 1, 3, 2, 1))
        node.verify()


@test
def clients_work_on_between_groups_without_a_common_node():
    with Apart() as nodes:
        work_while_moving(nodes.nodes, (2, 1, 2, 1))
        nodes.settle()
        for node in nodes:
            node.verify()


@test
def a_move_waits_for_its_target_and_can_be_cancelled():
    with Apart() as nodes:
        front, target = nodes[0], nodes[2]
        fill(front)
        before = everything(front)
        target.kill()
        assert front.ctl("user", "move", "john", "2",
                         "--no-wait")["state"] == "started"
        assert "moving user john, group 1 to 2" in front.ctl_text("status")
        status, answer = front.try_ctl("user", "move", "john", "3")
        assert status == 1 and "user move john 1" in answer["text"], answer
        front.ctl("user", "move", "john", "1", "--no-wait")
        assert moves(front)[0]["state"] == "rolling back"
        assert everything(front) == before
        deliver(front, "john", 99)
        target.start()
        until(lambda: not moves(front), "the rollback does not end", PATIENCE_S,
              interval=0.02)
        assert group_of(front, "john") == 1

        before = everything(front)
        front.ctl("user", "move", "john", "2")
        nodes[1].kill()
        assert everything(front) == before


@test
def a_sweep_frees_space_while_a_user_moves():
    with Apart() as nodes:
        front, source, target = nodes.nodes
        for number in range(3):
            deliver(front, "john", number)
        target.kill()
        front.ctl("user", "move", "john", "2", "--no-wait")
        deliver(front, "john", 3, 50_000)
        with source.imap("john") as imap:
            ok(imap.select("INBOX"))
            ok(imap.store("2:4", "+FLAGS.SILENT", r"(\Deleted)"))
            ok(imap.expunge())
        swept = source.sweep()
        # A refused upload would be needed again, so its hold stays.
        assert (swept["bodies"], swept["holds"]) == (2, 0), swept
        target.start()
        until(lambda: not moves(front), "the move does not end", PATIENCE_S)
        assert target.verify()["messages"] == 1


@test
def a_sweep_keeps_the_uploads_that_the_target_may_have_refused():
    with Apart() as nodes:
        _, source, target = nodes.nodes
        target.sweep()
        source.kill()
        target.ctl("user", "move", "john", "2", "--no-wait")
        deliver(target, "jane", 1, 50_000)
        assert target.sweep()["holds"] == 0
        source.start()
        until(lambda: not moves(target), "the move does not end", PATIENCE_S)
        assert target.sweep()["holds"] == 1


@test
def a_node_that_stops_during_a_move_ends_it_after_its_start():
    with Apart() as nodes:
        front, source, target = nodes.nodes
        deliver(front, "john", 0)
        target.kill()
        front.ctl("user", "move", "john", "2", "--no-wait")
        source.await_log("moving user john")
        source.stop()
        source.start()
        deliver(front, "john", 1)
        target.start()
        until(lambda: not moves(front), "the move does not end", PATIENCE_S)
        assert group_of(front, "john") == 2
        assert ok(front.imap("john").select("INBOX")) == [b"2"]


@test
def a_dead_target_does_not_keep_the_source_frozen():
    if not murder.has_faults():
        return
    with Apart() as nodes:
        front, source, target = nodes.nodes
        deliver(front, "john", 0)
        source.stop()
        source.start({"MURDER_CRASH_AT": "user_move_frozen:1"})
        front.try_ctl("user", "move", "john", "2", "--no-wait")
        assert source.process.wait(PATIENCE_S) != 0
        source.process = None
        target.kill()
        source.start()
        imap = source.imap("john")
        until(lambda: moves(front)[0]["attempt"] > 1, "no new runner",
              PATIENCE_S, interval=0.02)
        ok(imap.append("INBOX", None, None, message(1)))
        target.start()
        until(lambda: not moves(front), "the move does not end", PATIENCE_S,
              interval=0.02)
        assert group_of(front, "john") == 2
        assert ok(imap.select("INBOX")) == [b"2"]


@test
def rebalance_follows_the_weights():
    with murder.Node(settings="mail_groups = 4;") as node:
        for group in "234":
            node.ctl("group", "set", group, "--weight", "0")
        names = ["user%d" % number for number in range(8)]
        for name in names:
            assert node.user(name) == 1
            deliver(node, name, 1)
        assert node.ctl_text("rebalance") == "no user needs to move\n"
        node.ctl("group", "set", "2", "--weight", "1")
        node.ctl("group", "set", "3", "--weight", "2")
        plan = node.ctl("rebalance", "--dry-run")
        assert [(row["group"], row["before"], row["after"])
                for row in plan["groups"]] == [(1, 8, 2), (2, 0, 2), (3, 0, 4)]
        assert "would move user0" in node.ctl_text("rebalance", "--dry-run")
        assert {group_of(node, name) for name in names} == {1}
        assert node.ctl("rebalance")["moves"] == plan["moves"]
        assert sorted(group_of(node, name) for name in names) == [
            1, 1, 2, 2, 3, 3, 3, 3]
        assert node.ctl("rebalance")["moves"] == []
        for name in names:
            assert ok(node.imap(name).select("INBOX")) == [b"1"]
        node.verify()


@test
def rebalance_goes_by_bytes_and_moves_shared_folders():
    with murder.Node(settings="mail_groups = 2;") as node:
        node.ctl("group", "set", "2", "--weight", "0")
        node.ctl("mailbox", "create", "news")
        for name in ("john", "jane", "news", "joe"):
            node.user(name)
            deliver(node, name, 1, 110000)
        node.ctl("mailbox", "acl", "news", "john", "lrswipkxtea")
        john = node.imap("john")
        top, below, old = (f'"Shared Folders/news{name}"'
                           for name in ("", "/2026", "/old"))
        for folder in (below, old):
            ok(john.create(folder))
        for number, folder in enumerate((top, below, old)):
            ok(john.append(folder, r"(\Seen)", None, message(number, 220000)))
        ok(john.delete(old))
        ok(john.select(top))
        before = snapshot(node, "john", (top, below))

        node.ctl("group", "set", "2", "--weight", "1")
        assert "would move shared folder news from group 1 to group 2 (4" in (
            node.ctl_text("rebalance", "--dry-run"))
        assert [(move["name"], move["shared"])
                for move in node.ctl("rebalance")["moves"]] == [("news", True)]
        assert group_of(node, "news") == 1
        assert node.ctl("rebalance")["moves"] == []
        node.sweep()
        assert snapshot(node, "john", (top, below)) == before
        ok(john.store("1", "+FLAGS", r"(\Flagged)"))
        node.ctl("mailbox", "undelete", "news.old")
        assert ok(john.select(old)) == [b"1"]
        assert [group["homes"] for group
                in node.status()["cluster_groups"][1:]] == [4, 1]
        node.verify()


@test
def moves_of_shared_folders_survive_a_crash_a_writer_and_a_rename():
    if not murder.has_faults():
        return
    with murder.Node(settings="mail_groups = 2;",
                     env={"MURDER_TUNE": "user_move_batch=2"}) as node:
        node.ctl("group", "set", "2", "--weight", "0")
        node.user("john")
        john = node.imap("john")
        for name in "ab":
            node.ctl("mailbox", "create", name)
            node.ctl("mailbox", "acl", name, "john", "lrswi")
            folder = f'"Shared Folders/{name}"'
            ok(john.append(folder, None, None, message(0)))
            ok(john.select(folder))
            for _ in range(8):
                ok(john.copy("1:*", folder))
                ok(john.noop())
        node.ctl("group", "set", "2", "--weight", "100")
        node.stop()
        node.start({"MURDER_CRASH_AT": "user_move_rows:100"})
        node.try_ctl("rebalance")
        assert node.process.wait(PATIENCE_S) != 0
        node.process = None
        for name in "ab":  # in parallel: neither can have ended
            assert f"moving shared folder {name} from" in node.log_text(), (
                node.diagnosis())

        node.start()
        node.ctl("mailbox", "rename", "b", "c")
        john = node.imap("john")
        count = 256
        while moves(node):
            count += 1
            ok(john.append('"Shared Folders/a"', None, None, message(count)))
        node.ctl("rebalance")
        node.sweep()
        assert ok(john.select('"Shared Folders/a"')) == [b"%d" % count]
        assert ok(john.select('"Shared Folders/c"')) == [b"256"]
        assert node.status()["cluster_groups"][1]["homes"] <= 1
        assert node.verify()["messages"] == count + 256


test.run()
