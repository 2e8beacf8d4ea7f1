#!/usr/bin/env python3
"""Debian's HAProxy in front of Murder, as docs/load-balancers.md sets it up."""

import balancer
import perimeter
from interop import murder
from polling import until

test = murder.Tests()


class Terminating(balancer.Haproxy):
    file = "haproxy-tls.cfg"


@test
def drained_and_killed_nodes_are_taken_out():
    with balancer.Cluster(3) as murders, balancer.Haproxy(murders[0]):
        murders.user("john")
        balancer.nodes_come_and_go(murders)
        # No node is ready now, so clients go to the one that lives.

        def no_server_left():
            return "backend 'imaps' has no server" in balancer.read(
                murders[0].folder + "/balancer.log")

        until(no_server_left, "HAProxy to notice")
        murders.await_serving("n2")
        for node in murders.nodes:
            assert "proxy_refused" not in perimeter.log_of(node)


@test
def tls_may_end_at_haproxy():
    with balancer.Cluster(1) as murders, Terminating(murders[0]):
        murders.user("john")
        murders.await_serving("n1")


balancer.add_client_tests(test, balancer.Haproxy)
balancer.enter_with_haproxy()
test.run()
