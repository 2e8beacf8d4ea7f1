#!/usr/bin/env python3
"""Clients that do not read, or do not finish, hold bounded memory."""

import contextlib
import socket

import dav_client
import murder
import scrape
from polling import outlast, until, until_asleep

test = murder.Tests()

MIB = 1 << 20
USED = "murder_client_memory_bytes"
LIMIT = "murder_client_memory_limit_bytes"
EVENT = dav_client.event("a", more=["DESCRIPTION:" + "x" * (9 * MIB)])
QUERY = dav_client.element(
    "C:calendar-query",
    dav_client.prop("C:calendar-data") + "<C:filter/>").encode()


def new_node(budget, env=None):
    return scrape.monitored(dav_client.listening(murder.Node(
        settings=f'mail_groups = 1; limits = {{ memory = "{budget}"; }};',
        env=env)))


def with_event(node, user):
    node.user(user)
    client = dav_client.Client(node, user)
    client.put(client.calendar + "a.ics", EVENT).expect(201)
    return client


def request(user, method, name="", body=b""):
    login = dav_client.basic(user, murder.PASSWORD % user)
    return (f"{method} /dav/calendars/user/{user}/Default/{name} HTTP/1.1\r\n"
            f"Authorization: {login}\r\nConnection: close\r\n"
            f"Host: x\r\nContent-Length: {len(body)}\r\n\r\n").encode() + body


def send_all(stack, node, requests):
    """Each on a connection of its own, which takes little of the response."""
    socks = []
    for text in requests:
        sock = stack.enter_context(socket.socket())
        sock.settimeout(120)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        sock.connect(("127.0.0.1", node.dav_port))
        with contextlib.suppress(ConnectionError):
            sock.sendall(text)
        socks.append(sock)
    return socks


def statuses(socks):
    """Waits until each has a status line, or is closed."""
    found = set()
    for sock in socks:
        with contextlib.suppress(ConnectionError):
            found.add(sock.recv(12)[9:])
    return found - {b""}


def await_used(node, most):
    until(lambda: 0 < scrape.samples(node)[USED] <= most,
          "memory within the limit")


@test
def unread_responses_count_for_their_user():
    with new_node("4G") as node:
        john = with_event(node, "john")
        with contextlib.ExitStack() as stack:
            get = [request("john", "GET", "a.ics")]
            # Responses that pass the limit together may be cut off instead.
            found = statuses(send_all(stack, node, get * 40))
            # The kernel takes up to 4 MiB of each, so 33 may fit the limit.
            for _ in range(40):
                last = statuses(send_all(stack, node, get))
                found |= last
                if last == {b"503"} and b"200" in found:
                    break
            assert found == {b"200", b"503"}, found
            node.await_log("reason=memory_per_user")
            await_used(node, (128 + 40) * MIB)
            john.propfind(john.calendar, "D:getetag", depth=1).expect(207)
        scrape.await_sample(node, USED, 0)
        assert john.get(john.calendar + "a.ics").expect(200).body == EVENT


@test
def a_slow_client_gets_all_of_its_last_response_and_delays_no_stop():
    with contextlib.ExitStack() as stack, new_node("4G") as node:
        with_event(node, "john")
        slow, _ = send_all(stack, node, [request("john", "GET", "a.ics")] * 2)
        assert statuses([slow]) == {b"200"}
        until_asleep()  # the response is queued
        outlast(6)  # IO_STREAM_LINGER_MS
        with slow.makefile("rb") as rest:
            assert rest.read().endswith(EVENT)


@test
def a_few_users_cannot_use_up_the_budget():
    unfinished = request("john", "PUT", "b.ics", EVENT)[:-1]
    with new_node("100M") as node:
        assert scrape.samples(node)[LIMIT] == 100 * MIB
        *_, ann = [with_event(node, user) for user in ("john", "jane", "ann")]
        with contextlib.ExitStack() as stack:
            send_all(stack, node, [unfinished] * 7)
            statuses(send_all(stack, node,
                              [request("jane", "REPORT", body=QUERY)] * 3 +
                              [request("jane", "GET", "a.ics")] * 10))
            node.await_log("reason=limits.memory")
            await_used(node, 100 * MIB)
            assert ann.get(ann.calendar + "a.ics").expect(200).body == EVENT
            ann.put(ann.calendar + "a.ics", EVENT).expect(204)
        scrape.await_sample(node, USED, 0)
        assert scrape.samples(node)["murder_client_memory_refusals_total"] > 0


@test
def there_is_a_budget_by_default():
    with new_node("0") as node:
        assert scrape.samples(node)[LIMIT] > 0


test.run()
