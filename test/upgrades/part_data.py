"""All data is the same after an upgrade, at once or node by node under load."""

import threading

import cluster
import ledger
import level_8
import murder
from contents import assert_shows, fill, old_site, users_of, view, work
from polling import pace, until
from rig import NEW, assert_replicas_agree, await_level, from_each_release, use


def upgrade_all_at_once(old, end):
    with old_site(old) as nodes:
        fill(nodes[0], old)
        work(nodes[1], old, 100)
        before = view(nodes[2], old)
        assert len(before["john", "INBOX"][1]) > 4, before["john", "INBOX"]
        for node in nodes:
            end(node)
        for node in nodes:
            use(node, NEW)
            node.start(init=False)
        nodes.settle()
        await_level(nodes, lambda level: level > old.level)
        assert_shows(nodes, old, before)
        if old.level >= level_8.LEVEL:
            level_8.assert_kept_mail_returns(nodes[1])
        work(nodes[2], old, 200)
        assert_replicas_agree(nodes)
        # verify reports the odd names, and nothing else
        for name in {"mary", "anyone"}.intersection(users_of(old)):
            nodes[0].ctl("user", "remove", name)
        nodes[0].verify()


@from_each_release
def the_data_is_the_same_after_a_clean_stop(old):
    upgrade_all_at_once(old, murder.Node.stop)


@from_each_release
def the_data_is_the_same_after_kill_9(old):
    upgrade_all_at_once(old, murder.Node.kill)


class Load:
    """Writers and readers that go on at the next node when theirs stops."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.ledger = ledger.Ledger()
        self.ledger.pace = 0.1
        self.errors = []
        clients = (ledger.append, ledger.deliver) * 3 + (ledger.watch,) * 2
        self.threads = [
            threading.Thread(target=self.client, args=(client, i))
            for i, client in enumerate(clients)]

    def client(self, client, number):
        turn = number
        while not self.ledger.over:
            turn += 1
            try:
                client(self.nodes[turn % 3], self.ledger,
                       "user%d" % (number % 6))
            except (*ledger.GONE, ledger.Refused):
                pace(0.1)
            except AssertionError as error:
                self.errors.append(error)
                return

    def await_progress(self):
        wanted = len(self.ledger.acknowledged) + 30
        until(lambda: len(self.ledger.acknowledged) >= wanted,
              "writes stand still", cluster.SETTLE_S)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, value, trace):
        self.ledger.over = True
        for thread in self.threads:
            thread.join()
        assert not self.errors, self.errors


def try_new_formats(node):
    """What only a higher level can store is refused, with a reason."""
    with node.imap("john") as imap:
        kind, text = imap.create('"Important!"')
        assert kind == "NO" and b"release" in text[0], (kind, text)


@from_each_release
def a_rolling_upgrade_under_load_loses_nothing(old):
    with old_site(old) as nodes:
        fill(nodes[0], old)
        for i in range(ledger.USERS):
            nodes.user("user%d" % i)
        with Load(nodes) as load:
            for i, node in enumerate(nodes):
                load.await_progress()
                before = view(node, old)
                assert nodes.status()["feature_level"] == old.level
                node.stop()
                load.await_progress()
                use(node, NEW)
                node.start()
                load.await_progress()
                assert_shows([node], old, before)
                if i < 2:
                    if old.level < 5:
                        try_new_formats(node)
                    work(node, old, 100 + 20 * i)
                    work(nodes[2], old, 110 + 20 * i)
                    assert_replicas_agree(nodes)
            await_level(nodes, lambda level: level > old.level)
            load.await_progress()
        load.ledger.deliver_again(nodes[0])
        for node in nodes:
            load.ledger.judge(node)
        assert_replicas_agree(nodes)
        print("#", load.ledger.numbers())
