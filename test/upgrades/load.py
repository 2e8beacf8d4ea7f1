"""Clients that work on a cluster while its nodes come and go."""

import threading

import cluster
import ledger
from polling import pace, until


class Load:
    """Writers and readers that go on at the next node when theirs stops."""

    def __init__(self, nodes):
        self.nodes = list(nodes)
        self.ledger = ledger.Ledger()
        self.ledger.pace = 0.1
        self.errors = []
        clients = (ledger.append, ledger.deliver) * 3 + (ledger.watch,) * 2
        self.threads = [
            threading.Thread(target=self.client,
                             args=(client, i, "user%d" % (i % 6)))
            for i, client in enumerate(clients)]

    @staticmethod
    def add_users(node):
        for i in range(ledger.USERS):
            node.user("user%d" % i)

    def add(self, client, user):
        """One more client, before the load starts."""
        self.threads.append(
            threading.Thread(target=self.client, args=(client, 0, user)))

    def client(self, client, turn, user):
        while not self.ledger.over:
            turn += 1
            try:
                client(self.nodes[turn % len(self.nodes)], self.ledger, user)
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
