"""What the tests of the relay share: a node in front of Dovecot, and a client
that shows every byte.
"""

import contextlib

import dovecot_server
from interop import murder
from imap_client import Imap

LOGIN = 'plain_without_tls = true; delay = "10ms";'


@contextlib.contextmanager
def site(*users, login="", proxy=True, default=True, tls="starttls", **options):
    """A node and a Dovecot that is its backend "old" and has these users."""
    with dovecot_server.Dovecot() as old, \
            murder.Node(login=LOGIN + login, **options) as node:
        old.user(*users)
        old.register(node, "old", *(["--default"] if default else []),
                     tls=tls, proxy=proxy)
        yield node, old


def connect(port, user=None, **options):
    """The relay tracks commands by their tags, so each gets its own."""
    return Imap(port, user, numbered=True, may_reset=True, **options)
