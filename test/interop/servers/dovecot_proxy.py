#!/usr/bin/env python3
"""A Dovecot proxy in front of Murder passes on its client's address by ID."""

import sys

import dovecot_server
import perimeter
from interop import murder

test = murder.Tests()


@test
def the_client_of_the_proxy_is_logged():
    with murder.Node(settings='proxy.id_networks = "127.0.0.3";',
                     login='delay = "10ms";') as node, \
            dovecot_server.Dovecot() as proxy:
        for user, how in (
                ("john", "port=%d starttls=any-cert" % node.imap_port),
                ("jane", "port=%d ssl=any-cert" % node.imaps_port)):
            node.user(user)
            proxy.users[user] = (
                "%s:{PLAIN}%s::::::proxy=y host=127.0.0.1 source_ip=127.0.0.3 "
                "%s\n" % (user, murder.PASSWORD % user, how))
        proxy.user()  # writes the file
        for user in proxy.users:
            with perimeter.connect_imap(proxy.imaps_port, tls=True,
                                  source="127.0.0.9") as client:
                assert client.login(user).startswith("OK")
                client.ok("SELECT INBOX")
                perimeter.await_event(
                    node, r"event=login .* ip=127.0.0.9 port=%d user=%s .*"
                    r"via=127.0.0.3" % (client.sock.getsockname()[1], user))


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
