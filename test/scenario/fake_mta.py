"""An SMTP server that passes each message on to a node by LMTP."""

from sieve_site import Relay


class Mta(Relay):
    """`routes` has other nodes for some domains."""

    def __init__(self, node, routes=None):
        super().__init__()
        self.node, self.routes = node, routes or {}
        self.address = f"127.0.0.1:{self.port}"
        self.received = self  # a session calls `extend`

    def extend(self, mail):
        for sender, to, text in mail:
            with self.routes.get(to.split("@")[1], self.node).lmtp() as lmtp:
                assert lmtp.deliver(sender, [to], text)[to][0] == 250
