#!/usr/bin/env python3
"""Debian's NGINX in front of Murder, as docs/load-balancers.md sets it up."""

import balancer
import dovecot_server
import perimeter
from interop import murder
from line_clients import Pop3, plain
from polling import until

test = murder.Tests()


def expect_no(client, user, password, code):
    answer = client.login(user, password)
    assert answer.startswith("NO [%s]" % code), answer
    assert not client.untagged, client.untagged


def expect_unavailable():
    for password in (None, "perhaps a new one"):
        with balancer.connect() as client:
            expect_no(client, "john", password, "UNAVAILABLE")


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
            expect_no(client, "jö hn", "wrong", "AUTHENTICATIONFAILED")
            assert client.login("jö hn", odd).startswith("OK")
        perimeter.await_event(node, r"event=login_failed \S+ proto=nginx ip="
                              + balancer.CLIENT)
        with perimeter.connect_imap(143) as client:  # without TLS
            client.begin('LOGIN "jö hn" "%s"' % odd)
            assert "a OK" not in client.lines_to("a ")


@test
def pop3_passes():
    with balancer.Node() as node, balancer.Nginx(node):
        node.user("jane")
        murder.ok(node.imap("jane").append("INBOX", None, None,
                                           murder.message(1)))
        pop = Pop3(110)
        assert pop.command("USER jane").startswith("-ERR")
        pop.ok("STLS")
        pop.start_tls()
        assert pop.command("AUTH PLAIN " + plain("jane", "no")).startswith(
            "-ERR [AUTH]")
        pop.ok("AUTH PLAIN " + plain("jane"))
        assert pop.get("RETR 1") == murder.message(1)
        pop.ok("DELE 1")
        pop.quit()
        assert Pop3(995, "jane", tls=True).ok("STAT") == "0 0"


def users_of_a_foreign_backend_pass_and_its_death_is_theirs_alone():
    with balancer.Node() as node, balancer.Nginx(node), \
            dovecot_server.Dovecot() as old:
        node.user("jane")
        old.user("john")
        old.register(node, "old", "--default")
        with balancer.connect() as client:
            expect_no(client, "john", "wrong", "AUTHENTICATIONFAILED")
            assert client.login("john").startswith("OK")
            client.ok("SELECT INBOX")
        until(lambda: "rip=" + balancer.CLIENT in old.log(),
              "the address in Dovecot's log")
        old.kill()
        expect_unavailable()
        with balancer.connect() as client:
            assert client.login("jane").startswith("OK")
        answer = perimeter.get(
            balancer.MONITOR_PORT, "/nginx/auth",
            perimeter.nginx_fields("john"), node.address)
        assert answer[0] == 200, "NGINX would avoid the node"


if not dovecot_server.missing():
    test(users_of_a_foreign_backend_pass_and_its_death_is_theirs_alone)
balancer.add_client_tests(test, balancer.Nginx)
balancer.enter(["nginx", "libnginx-mod-mail", "libnginx-mod-stream"])
test.run()
