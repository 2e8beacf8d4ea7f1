#!/usr/bin/env python3
"""The image murder by itself, with no privilege and a read-only root."""

import contextlib
import imaplib
import json
import re
import smtplib
import subprocess
import urllib.request
from collections.abc import Iterator

import containers
import murder
from compose_site import ANY_CERTIFICATE, CLIENT_S
from containers import HOST, podman
from polling import until

containers.enter("murder")
test = murder.Tests()
SECRET = "5e1f0c9a7b3d4862a0f1e2d3c4b5a697"
BOOTSTRAP = ("--env", "MURDER_CONF_BOOTSTRAP_MEMBERS=n1:2005")
FORMS_ITSELF = (*BOOTSTRAP, "--env", "MURDER_CONF_BOOTSTRAP_SECRET=" + SECRET)
# Its text needs a worker of the sandbox.
MESSAGE = ("Subject: hello\r\nContent-Type: text/html; charset=koi8-r\r\n\r\n"
           "<p>nee<b>dle</b></p>\r\n")


def execute(*words: str, stdin: str = "", check: bool = True) -> str:
    return podman("exec", "--interactive", "n1", *words, stdin=stdin,
                  check=check)


def is_healthy() -> bool:
    return subprocess.run(["podman", "healthcheck", "run", "n1"], check=False,
                          capture_output=True).returncode == 0


@contextlib.contextmanager
def node(*options: str) -> Iterator[None]:
    """At the end it must stop cleanly."""
    podman("run", "--detach", "--name=n1", "--hostname=n1", "--read-only",
           "--read-only-tmpfs=false", "--cap-drop=all",
           "--security-opt=no-new-privileges", "--publish=993:1993",
           "--publish=24:2024",
           "--env=MURDER_CONF_MTA_TRUSTED_NETWORKS=0.0.0.0/0,::/0", *options,
           containers.image("murder"))
    try:
        yield
        podman("stop", "--time=120", "n1")
        assert podman("wait", "n1").strip() == "0"
        assert podman("logs", "n1").endswith(" INFO stopped\n")
    except Exception:
        subprocess.run(["podman", "logs", "--tail=20", "n1"], check=False)
        raise
    finally:
        podman("rm", "--force", "--time=0", "--volumes", "n1")


def serves_mail() -> None:
    until(is_healthy, "a healthy node", interval=1)
    execute("murderctl", "user", "add", "jane", stdin="letmein\n")
    with smtplib.LMTP(HOST, 24, "mx.example.org", timeout=CLIENT_S) as mta:
        mta.sendmail("john@example.net", "jane@example.org", MESSAGE)
    with imaplib.IMAP4_SSL(HOST, ssl_context=ANY_CERTIFICATE,
                           timeout=CLIENT_S) as client:
        client.login("jane", "letmein")
        client.select()
        assert client.search(None, "BODY", "nee") == ("OK", [b"1"])
        assert b"needle" in repr(client.fetch("1", "(PREVIEW)")).encode()


def processes() -> list[dict[str, str]]:
    """/proc/PID/status of each process in the container."""
    text = execute("sh", "-c", "cat /proc/[0-9]*/status", check=False)
    return [dict(re.findall(r"^(\w+):\t(.*)", "Name:" + one, re.M))
            for one in text.split("Name:")[1:]]


def threads(name: str) -> int:
    names = execute("sh", "-c", "cat /proc/$(pgrep -ox murderd)/task/*/comm")
    return sum(line.startswith(name) for line in names.splitlines())


def metric(name: str) -> float:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            f"http://{HOST}:8080/metrics", timeout=CLIENT_S) as reply:
        text = reply.read().decode()
    return float(re.findall(rf"^{name} (.*)", text, re.M)[0])


@test
def it_is_healthy_once_it_has_a_cluster_and_logs_to_standard_output() -> None:
    with node():
        until(lambda: "not initialised" in podman("logs", "n1"), interval=1)
        assert not is_healthy()
        execute("murderctl", "init")
        serves_mail()
        assert execute("murderctl", "status")
        podman("kill", "--signal=HUP", "n1")
        until(lambda: "reload" in podman("logs", "n1"), interval=1)


@test
def nothing_is_root_and_the_workers_have_their_own_filter() -> None:
    with node(*FORMS_ITSELF):
        serves_mail()
        found = processes()
        assert {one["Uid"].split()[0] for one in found} == {"10143"}, found
        assert {int(one["CapBnd"], 16) for one in found} == {0}, found
        filters = {one["Name"]: int(one["Seccomp_filters"]) for one in found}
        assert 0 < filters["tini"] < filters["murderd"] < filters[
            "murder-sandbox"], filters
        assert not re.search("WARN|ERROR", podman("logs", "n1"))
        execute("sh", "-c", "true & exit")
        until(processes, "the orphan is reaped", interval=1, accept=lambda all_:
              not any(one["State"].startswith("Z") for one in all_))


@test
def any_uid_works() -> None:
    with node(*FORMS_ITSELF, "--user=123456:0", "--passwd=false"):
        serves_mail()


@test
def a_mounted_file_and_secrets_as_kubernetes_mounts_them() -> None:
    folder = containers.folder() / "etc"
    (folder / "..2027").mkdir(parents=True)
    (folder / "..data").symlink_to("..2027")
    files = {
        "secret": SECRET,
        "tls.pem": containers.run(
            "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj",
            "/CN=mounted", "-keyout", "-"),
        "murderd.conf": """
            listen = { imaps = "*:1993"; lmtp = "*:2024"; cluster = "*:2005"; };
            tls.certificate = "/etc/murder/tls.pem";
            tls.key = "/etc/murder/tls.pem";
            bootstrap.secret_file = "/etc/murder/secret";"""}
    for name, text in files.items():
        (folder / "..2027" / name).write_text(text)
        (folder / "..2027" / name).chmod(0o440)
        (folder / name).symlink_to("..data/" + name)
    with node(*BOOTSTRAP, f"--volume={folder}:/etc/murder:ro", "--group-add=0"):
        serves_mail()
        shown = json.loads(
            execute("murderctl", "-j", "config", "show", "tls.key"))
        assert shown["settings"][0]["source"] == "file", shown


@test
def a_wrong_variable_stops_it_with_the_reason() -> None:
    done = subprocess.run(
        ["podman", "run", "--rm", "--env=MURDER_CONF_MESSAGE_MAX=big",
         containers.image("murder")], capture_output=True, text=True,
        check=False)
    assert done.returncode == 1, done
    assert done.stdout.startswith("MURDER_CONF_MESSAGE_MAX: "), done


@test
def it_keeps_to_its_limits_of_memory_cpus_and_files() -> None:
    with node(*FORMS_ITSELF, "--memory=300m", "--cpus=1", "--publish=8080:8080",
              "--ulimit=nofile=1024:1024", "--ulimit=nproc=1024:1024",
              "--env=MURDER_CONF_MONITOR_METRICS_NETWORKS=0.0.0.0/0"):
        serves_mail()
        assert metric("murder_client_memory_limit_bytes") == 100 << 20
        assert "limit of 1024 open files allows" in podman("logs", "n1")
        # The least that a node has, whatever the machine's cores.
        assert (threads("session"), threads("worker")) == (1, 3)


test.run()
