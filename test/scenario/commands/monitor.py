#!/usr/bin/env python3
"""listen.monitor: health checks, and the authentication server for NGINX."""

import contextlib
import http.client
import os
import signal
import subprocess

import cluster
import murder
import perimeter
from murder import PASSWORD
from perimeter import (SECRET, await_event, await_readiness, connect, get,
                       listen, nginx_fields)
from polling import until

test = murder.Tests()

LIVE = b"GET /health/live HTTP/1.1\r\nHost: a\r\n\r\n"


def for_nginx(node):
    """Gives a node what it needs behind NGINX."""
    node.monitor_port = listen(node, "monitor")
    node.nginx_port = listen(node, "imap", "proxy_protocol tls_offloaded")
    node.secret_file = perimeter.with_secret(node)
    perimeter.configure(node, 'proxy.trusted_networks = "127.0.0.1";')
    return node


def auth(node, *words, **changes):
    """(HTTP status, Auth-Status, all fields)"""
    status, fields, _ = get(node.monitor_port, "/nginx/auth",
                            nginx_fields(*words, **changes))
    return status, fields["Auth-Status"], fields


def port_for(node, user):
    """Where the node sends NGINX; None: nowhere."""
    _, verdict, fields = auth(node, user)
    assert verdict == "OK" or verdict.startswith("[UNAVAILABLE]"), verdict
    return int(fields["Auth-Port"]) if verdict == "OK" else None


@test
def a_node_is_live_from_its_start_and_ready_after_init():
    node = murder.Node(init=False)
    port = listen(node, "monitor")
    with node:
        assert get(port, "/health/live")[::2] == (200, "live\n")
        await_readiness(port, "starting: ")
        node.ctl("init", "n1")
        await_readiness(port, "ready")
        assert get(port, "/health/ready?role=master")[0] == 200
        assert get(port, "/health/ready?role=chef")[0] == 400
        assert get(port, "/nginx/auth", nginx_fields("john"))[0] == 403
        await_event(node, "nginx.secret_file is not set")
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        sockets = set()
        for method, path, status in (("HEAD", "/health/ready", 200),
                                     ("GET", "/nothing", 404),
                                     ("DELETE", "/health/live", 405),
                                     ("GET", "/health/live", 200)):
            connection.request(method, path)
            sockets.add(connection.sock.getsockname())
            response = connection.getresponse()
            assert response.status == status
            assert bool(response.read()) == (method != "HEAD")
        assert len(sockets) == 1
        with connect(port, LIVE * 300) as client:
            client.sock.shutdown(1)
            client.may_reset = False
            assert client.rest().count(" 200 OK\r\n") == 300
        with connect(port, b"GET /health/live HTTP/1.1\r\nA: "
                    + b"a" * 20000) as client:
            assert " 431 " in client.line()
        node.stop()  # with a connection open
        connection.close()


@test
def a_node_that_is_full_or_stopping_says_so():
    node = murder.Node(settings="limits.connections = 2;")
    port = listen(node, "monitor")
    with node:
        node.user("john")
        await_readiness(port, "ready")
        clients = [node.imap("john") for _ in range(2)]
        await_readiness(port, "degraded: connections: ")
        clients[0].logout()
        await_readiness(port, "ready")
        # One request is answered in a turn, and the signal comes in the first.
        with connect(port, LIVE) as client:
            client.lines_to("live")
            node.process.send_signal(signal.SIGSTOP)
            os.waitpid(node.process.pid, os.WUNTRACED)
            client.sock.sendall(LIVE.replace(b"live", b"ready") * 20)
            node.process.send_signal(signal.SIGTERM)
            node.process.send_signal(signal.SIGCONT)
            assert "\nstopping: " in client.lines_to("stopping")
        assert node.process.wait(60) == 0
        node.process = None


@test
def a_full_disk_makes_a_node_the_last_resort():
    node = for_nginx(murder.Node())
    with node:
        node.user("john")
        node.stop()
        perimeter.configure(node, 'store.space_min = "16T";')
        node.start()
        await_readiness(node.monitor_port, "degraded: disk_full: ")
        assert port_for(node, "john") == node.nginx_port


@test
def idle_connections_do_not_lock_out_a_health_check():
    node = murder.Node()
    port = listen(node, "monitor")
    node.program = ["prlimit", "--nofile=1024"] + node.program
    with node, contextlib.ExitStack() as stack:
        checker = stack.enter_context(connect(port, LIVE))
        assert " 200 " in checker.lines_to("live")
        for _ in range(300):
            stack.enter_context(connect(port, source="127.0.0.2"))
        assert get(port, "/health/live")[0] == 200
        checker.sock.sendall(LIVE)
        assert " 200 " in checker.lines_to("live")


@test
def nginx_gets_a_verdict_and_a_frontend():
    node = for_nginx(murder.Node(login='delay = "1500ms";'))
    odd = "ä b%20:\"x"
    with node:
        node.user("john")
        node.ctl("user", "add", "jö hn", stdin=odd + "\n")
        await_readiness(node.monitor_port, "ready")
        status, verdict, fields = auth(node, "john")
        assert (status, verdict, fields["Auth-Server"], fields["Auth-Port"]) \
            == (200, "OK", "127.0.0.1", str(node.nginx_port))
        assert auth(node, "jö hn", odd)[1] == "OK"
        for user, password in (("john", "wrong"), ("nobody", "x"), ("", "x"),
                               ("john", PASSWORD % "john" + "\0"),
                               ("john", "x" * 3000),
                               ("john\r\nAuth-Status: OK", "x")):
            status, verdict, fields = auth(node, user, password)
            assert (status, fields["Auth-Wait"]) == (200, "2"), user
            assert fields.get_all("Auth-Status") == [
                "[AUTHENTICATIONFAILED] wrong user or password"]
        await_event(node, r"event=login_failed \S+ proto=nginx ip=192.0.2.1 "
                          r"port=0 reason=credentials user=john ")
        assert "Auth-Wait" not in auth(node, "john", "wrong",
                                       Auth_Login_Attempt="4")[2]
        assert auth(node, "john", Auth_SSL=None)[1].startswith(
            "[PRIVACYREQUIRED]")
        for status, change in ((403, {"X_Auth_Key": None}),
                               (403, {"X_Auth_Key": SECRET[:-1]}),
                               (400, {"Client_IP": "somewhere"}),
                               (400, {"Auth_Pass": "100%"}),
                               (400, {"Auth_Method": "cram-md5"}),
                               (400, {"Auth_Protocol": "smtp"})):
            answer = auth(node, "john", **change)
            assert answer[0] == status, change
            assert answer[1].startswith("[UNAVAILABLE]"), change
        await_event(node, "event=nginx_refused ip=127.0.0.1 reason=secret")
        log = perimeter.log_of(node)
        assert SECRET[:-1] not in log and PASSWORD % "john" not in log


@test
def the_secret_is_checked_and_reloaded():
    node = for_nginx(murder.Node())
    with node:
        node.user("john")
        await_readiness(node.monitor_port, "ready")
        for secret in ("another secret, long enough", "short"):
            with open(node.secret_file, "w", encoding="ascii") as out:
                out.write(secret + "\r\n")
            node.process.send_signal(signal.SIGHUP)
            until(lambda: auth(node, "john")[0] == 403, "the new secret")
        await_event(node, "not reloaded: .*secret: the first line must be")
        assert auth(node, "john",
                    X_Auth_Key="another secret, long enough")[1] == "OK"
        node.stop()
        for words in (["--check"], []):
            done = subprocess.run([*node.program, "--config", node.config,
                                   *words], capture_output=True, text=True,
                                  check=False, timeout=60)
            assert done.returncode == 1, done.stderr
            assert node.secret_file + ": the first line" in done.stderr


@test
def guesses_are_throttled_by_the_address_of_the_client():
    node = for_nginx(murder.Node(login="failures_per_user = 1;"))
    request = "GET /nginx/auth HTTP/1.0\r\n%s\r\n" % "".join(
        "%s: %s\r\n" % pair for pair in nginx_fields("john", "wrongN").items())
    with node, contextlib.ExitStack() as stack:
        node.user("john")
        await_readiness(node.monitor_port, "ready")
        guesses = [
            stack.enter_context(
                connect(node.monitor_port, request.replace(
                    "wrongN", f"wrong{number}").encode()))
            for number in range(20)
        ]
        await_event(node, r"event=refused \S+ proto=nginx ip=192.0.2.1 .*"
                          r"reason=throttled")
        assert auth(node, "john", Client_IP="192.0.2.2")[1] == "OK"
        for guess in guesses[::2]:
            guess.__exit__()
        node.stop()  # while some wait for their turn


@test
def drained_and_isolated_nodes_are_not_ready():
    murders = cluster.Cluster(3)
    n1, n2, n3 = map(for_nginx, murders.nodes)
    with murders:
        murders.user("john")
        for node in murders.nodes:
            await_readiness(node.monitor_port, "ready")
            assert port_for(node, "john") == node.nginx_port
        n1.ctl("node", "set", "n1", "--roles", "master,backend")
        await_readiness(n1.monitor_port, "wrong_role: ")
        assert get(n1.monitor_port, "/health/ready?role=backend")[0] == 200
        until(lambda: port_for(n1, "john") in (n2.nginx_port, n3.nginx_port),
              "another frontend")
        n1.ctl("node", "set", "n1", "--roles", "master,frontend,backend")
        await_readiness(n1.monitor_port, "ready")
        n1.ctl("node", "drain", "n1")
        await_readiness(n1.monitor_port, "draining: ")

        def both_named():
            return {port_for(n1, "john") for _ in range(4)} == {
                n2.nginx_port,
                n3.nginx_port}

        until(both_named, "both other frontends")
        n3.kill()

        def only_n2_named():
            return {port_for(n1, "john") for _ in range(4)} == {n2.nginx_port}

        until(only_n2_named, "the living frontend")
        n1.kill()
        await_readiness(n2.monitor_port, "no_majority: ")
        assert get(n2.monitor_port, "/health/live")[0] == 200
        for password in (None, "perhaps a new one"):
            status, verdict, _ = auth(n2, "john", password)
            assert status == 503 and verdict.startswith("[UNAVAILABLE]")
        n1.start()
        n3.start()
        await_readiness(n2.monitor_port, "ready")


test.run()
