#!/usr/bin/env python3
"""Settings and secrets from MURDER_CONF_* variables."""

import ipaddress
import os
import socket
import subprocess
import sys
import textwrap
from pathlib import Path

import murder
from polling import until

test = murder.Tests()
SECRET = "5e1f0c9a7b3d4862a0f1e2d3c4b5a697"


def variables(**settings):
    return {"MURDER_CONF_" + name: text for name, text in settings.items()}


def shown(node, name):
    [setting] = node.ctl("config", "show", name)["settings"]
    assert "pending" not in setting, setting
    return setting["value"], setting["source"]


def problems(**settings):
    done = subprocess.run(
        [os.path.join(murder.BUILD, "murderd"), "--config", "/dev/null",
         "--check"],
        env=dict(os.environ, **variables(**settings)), capture_output=True,
        text=True, check=False)
    assert done.returncode == 1, done
    return done.stderr


@test
def variables_override_the_file_and_text_stays_text():
    name = '[a], "b"; data = \\n # ü'
    env = variables(MESSAGE_MAX="3 MiB", IDLE_TIMEOUT="", AUTOCONFIG_NAME=name,
                    AUTOCONFIG_SERVERS="imaps://a.test,submissions://a.test",
                    LMTP_DOMAINS=" a.example, b.example,", LISTEN_MUPDATE="[]",
                    SPECIAL_USE_SENT='[ "Sent, old", "Out" ]',
                    LIMITS_TRUSTED_NETWORKS="[2001:db8::1],192.0.2.0/24",
                    DAV_SCHEDULING="off")
    with murder.Node(env, 'message_max = "2M"; idle_timeout = "40m";'
                          'lmtp.domains = [ "c.example" ];') as node:
        node.ctl("reload")
        assert node.ctl_text("config", "show", "message_max") == (
            'message_max = "3M"  # environment; cluster-wide\n')
        assert shown(node, "idle_timeout") == ("40m", "file")
        assert shown(node, "autoconfig.name")[0] == name
        assert shown(node, "lmtp.domains")[0] == ["a.example", "b.example"]
        assert shown(node, "listen.mupdate")[0] == []
        assert shown(node, "special_use.sent")[0] == ["Sent, old", "Out"]
        assert len(shown(node, "limits.trusted_networks")[0]) == 2
        # A default that depends on the cluster's level yields too.
        assert shown(node, "dav.scheduling") == (False, "environment")


@test
def quotes_and_line_ends_of_an_env_file_are_dropped():
    env = variables(LMTP_DOMAINS='"a.example,b.example"\r', IDLE_TIMEOUT='""',
                    DEFAULT_DOMAIN="'a.example'", MESSAGE_MAX='"3M"',
                    SPECIAL_USE_SENT='"Sent", "Out"',
                    SPECIAL_USE_JUNK="""'[ "Spam, old" ]'""")
    with murder.Node(env) as node:
        assert shown(node, "default_domain")[0] == "a.example"
        assert shown(node, "special_use.sent")[0] == ["Sent", "Out"]
        assert shown(node, "special_use.junk")[0] == ["Spam, old"]
        node.user("jo")
        with node.lmtp() as lmtp:
            assert lmtp.deliver("a@example.net", ["jo@b.example"],
                                murder.message(1))["jo@b.example"][0] == 250
    assert "is not a domain" in problems(LMTP_DOMAINS='"a.example,b.example')


@test
def each_problem_names_its_variable():
    text = problems(MESSAGE_MAX="big", LISTEN_IMAPP="*:143", SMTP_USER="a",
                    LMTP_DOMAINS='["a"]; data = "/x"', LISTEN_POP3="*:110,oops",
                    SQL_PASSWORD=SECRET, SQL_PASSWORD_FILE="/a")
    for line in ("MURDER_CONF_MESSAGE_MAX: message_max needs a size",
                 "unknown setting; did you mean MURDER_CONF_LISTEN_IMAP?",
                 "MURDER_CONF_SMTP_USER: smtp.user needs smtp.password_file",
                 "MURDER_CONF_LMTP_DOMAINS: expected a list",
                 "MURDER_CONF_LISTEN_POP3: listen.pop3 needs",
                 "set either the secret or its file"):
        assert line in text, (line, text)
    assert SECRET not in text


@test
def a_secret_in_a_variable_equals_one_in_a_file():
    first, second = (murder.Node(init=False, cluster=True, name=name)
                     for name in ("n1", "n2"))
    file = Path(second.folder, "secret")
    file.write_text(SECRET + "\n")
    members = ",".join(f"127.0.0.1:{node.cluster_port}"
                       for node in (first, second))
    first.env.update(variables(BOOTSTRAP_MEMBERS=members, BOOTSTRAP_NAME="n1",
                               BOOTSTRAP_SECRET=SECRET))
    second.env.update(variables(BOOTSTRAP_MEMBERS=members, BOOTSTRAP_NAME="n2",
                                BOOTSTRAP_SECRET_FILE=str(file)))
    with first, second:
        until(lambda: second.status()["initialised"], second.log_text)
        first.ctl("reload")
        assert shown(first, "bootstrap.secret_file")[1] == "environment"
        assert SECRET not in first.ctl_text("config", "show") + first.log_text()


@test
def murderctl_finds_the_socket_by_a_variable():
    with murder.Node() as node:
        subprocess.run([os.path.join(murder.BUILD, "murderctl"), "--config",
                        "/dev/null", "status"], check=True, capture_output=True,
                       env=dict(os.environ, **variables(DATA=node.data)))


@test
def samenet_is_the_subnets_of_the_interfaces():
    port = murder.free_port()
    env = variables(MTA_TRUSTED_NETWORKS="samenet",
                    LISTEN_SOCKETMAP=f"127.0.0.1:{port}")
    with murder.Node(env) as node:
        networks = shown(node, "mta.trusted_networks")[0]
        assert "127.0.0.0/8" in networks and "0.0.0.0/0" not in networks
        node.user("john")
        with socket.create_connection(("127.0.0.1", port), 60,
                                      ("127.0.0.9", 0)) as client:
            client.sendall(b"17:domains a.example,")
            assert b"NOTFOUND" in client.makefile("rb").read(12)


def samenet_has_no_default_gateway():
    routed = ("unshare", "--net", "sh", "-ec", """
        ip link set lo up
        ip link add eth0 type veth peer name eth1
        ip link set eth0 up
        ip link set eth1 up
        ip address add 192.0.2.2/24 dev eth0
        ip address add 2001:db8::2/120 dev eth0 nodad
        ip address add fe80::2/64 dev eth0 nodad
        ip route add default via 192.0.2.1
        ip route add default metric 9 nexthop via 192.0.2.77 \\
            nexthop via 192.0.2.254
        ip route add 198.51.100.0/24 via 192.0.2.9
        ip route add default via 2001:db8::1
        exec "$@"
        """, "sh")
    program = textwrap.dedent("""
        import murder
        with murder.Node() as node:
            result = node.ctl("config", "show", "mta.trusted_networks")
            print(*result["settings"][0]["value"])
        """)
    output = subprocess.check_output(
        [*routed, sys.executable, "-B", "-c", program], text=True,
        env=dict(os.environ, PYTHONPATH=os.pathsep.join(sys.path),
                 **variables(MTA_TRUSTED_NETWORKS="samenet")))
    networks = [ipaddress.ip_network(text) for text in output.split()]
    missing = [str(host) for subnet in ("192.0.2.0/24", "2001:db8::/120")
               for host in ipaddress.ip_network(subnet)
               if not any(host in network for network in networks)]
    assert missing == ["192.0.2.1", "192.0.2.77", "192.0.2.254", "2001:db8::1"]
    assert sum(network.num_addresses for network in networks
               if not network.is_loopback) == 512 - len(missing), networks


if subprocess.run(["unshare", "--net", "true"], check=False).returncode == 0:
    test(samenet_has_no_default_gateway)
else:
    print("ok samenet_has_no_default_gateway # SKIP no network namespace")
test.run()
