#!/usr/bin/env python3
"""Debian's NGINX in front of Murder, as docs/load-balancers.md sets it up."""

import balancer
import perimeter
from interop import murder

test = murder.Tests()


def expect_unavailable():
    for password in (None, "perhaps a new one"):
        with balancer.connect() as client:
            answer = client.login("john", password)
            assert answer.startswith("a NO [UNAVAILABLE]"), answer


@test
def drained_and_killed_nodes_are_taken_out():
    with balancer.Cluster(3) as murders, balancer.Nginx(murders[0]):
        murders.user("john")
        balancer.nodes_come_and_go(murders)
        expect_unavailable()
        murders[1].kill()
        expect_unavailable()


@test
def passwords_are_judged_and_failures_name_the_client():
    odd = "ä b%20:x"
    with balancer.Node() as node, balancer.Nginx(node):
        node.ctl("user", "add", "jö hn", stdin=odd + "\n")
        with balancer.connect() as client:
            assert client.login("jö hn", "wrong").startswith(
                "a NO [AUTHENTICATIONFAILED]")
            assert "a OK" in client.login("jö hn", odd)
        perimeter.await_event(node, r"event=login_failed \S+ proto=nginx ip="
                              + balancer.CLIENT)
        with perimeter.Client(143) as client:
            assert "a OK" not in client.login("jö hn", odd)  # without TLS


balancer.add_client_tests(test, balancer.Nginx)
balancer.enter(["nginx", "libnginx-mod-mail", "libnginx-mod-stream"])
test.run()
