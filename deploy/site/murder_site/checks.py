"""Checks this machine's programs, for the node's setting monitor.checks."""

import csv
import imaplib
import json
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from . import probe, processes, settings
from .haproxy import TUNNEL_PORT
from .postfix import QUEUE
from .processes import SHARED, STATE, output
from .programs import KEEPALIVED_SIGN
from .settings import Refusal, Settings

RESULTS = STATE / "checks"
ANSWER_S = 3
PROBE_EVERY_S = 300
QUEUE_WARNING_S = 4 * 3600  # as Postfix's delay_warning_time
QUEUE_SUMMARY_S = 60
SIGN_S = 10
TEXT_MAX = 200


def ask(path: str, request: bytes = b"", whole: bool = False) -> bytes:
    """Empty if the program does not answer."""
    try:
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(ANSWER_S)
            link.connect(str(SHARED / path))
            link.sendall(request)
            return link.makefile("rb").read() if whole else link.recv(4096)
    except OSError:
        return b""


def serves(path: str, url: str) -> bool:
    request = f"GET {url} HTTP/1.0\r\nHost: site\r\n\r\n".encode()
    return ask(path, request)[8:13] == b" 200 "


def age(file: Path) -> float:
    return time.time() - (file.stat().st_mtime if file.exists() else 0)


def program(name: str, answers: bool, state: str = "CRITICAL") -> str:
    if answers:
        return f"OK {name} answers"
    container = "murder-" + ("webmail" if name == "Roundcube" else name.lower())
    return (f"{state} {name} does not answer; see `podman logs {container}`, "
            "and restart that container")


def check_ports(site: Settings, me: str) -> str:
    text = ask("haproxy/stats", b"show stat\n", whole=True).decode()
    rows = list(csv.DictReader(text.removeprefix("# ").splitlines()))
    if not rows:
        return program("HAProxy", False).replace(
            "answer;", "answer, so the public ports are closed;")
    reached = {row["svname"] for row in rows
               if row["pxname"] == "haproxy" and row["status"].startswith("UP")}
    if missing := sorted(set(site.servers) - reached - {me}):
        return (f"WARNING HAProxy does not reach {', '.join(missing)} on port "
                f"{TUNNEL_PORT}; check that machine, its name, the firewall, "
                "and that the secrets are the same")
    return "OK HAProxy serves the public ports"


def check_queue() -> str:
    if age(QUEUE) > QUEUE_SUMMARY_S:
        return "WARNING Postfix's queue cannot be listed"
    queue = json.loads(QUEUE.read_text())
    count = queue["messages"]
    waited = max(0, int(time.time() - queue["arrived"])) if count else 0
    text = (f"{count} in Postfix's queue, the oldest for {waited} s" if count
            else "Postfix's queue is empty")
    if waited > QUEUE_WARNING_S:
        text = (f"WARNING {count} in Postfix's queue, the oldest for "
                f"{waited // 3600} hours; see `podman exec murder-postfix mailq`")
    else:
        text = "OK " + text
    return f"{text} | messages={count} age_seconds={waited}"


def plain(text: str) -> str:
    return " ".join(text.replace("|", " ").split())[:TEXT_MAX]


class Prober:
    def __init__(self, me: str) -> None:
        self.me = me
        self.result = "WARNING the first probe message is under way"
        self.due = 0.0

    def probe_if_due(self) -> None:
        if time.monotonic() < self.due:
            return
        try:
            site = settings.read()
            self.find_account(site)
            seconds = probe.send_and_read(site, self.me)
        except (OSError, imaplib.IMAP4.error, subprocess.SubprocessError,
                Refusal) as error:
            self.result = ("CRITICAL the probe message fails: "
                           + plain(processes.reason(error)))
            return
        self.due = time.monotonic() + PROBE_EVERY_S
        self.result = (f"OK a signed message arrived in {seconds:.2f} s "
                       f"| seconds={seconds:.3f}")

    @staticmethod
    def find_account(site: Settings) -> None:
        """A failed login would be throttled."""
        try:
            output("murderctl", "user", "show", probe.account(site)[0])
        except subprocess.CalledProcessError as error:
            raise Refusal(f"{processes.reason(error)[:100]}; a new site needs "
                          "`podman exec murder murder-site init`") from None


def checks(site: Settings, me: str) -> dict[str, Callable[[], str]]:
    found = {
        "ports": lambda: check_ports(site, me),
        "mta": lambda: program("Postfix", b"protocol" in ask("postfix/ping")),
        "filter": lambda: program("rspamd", serves("rspamd/learn", "/ping")),
        "queue": check_queue,
    }
    if site.webmail:
        found["webmail"] = lambda: program(
            "Roundcube", serves("webmail/http", "/webmail/ping"), "WARNING")
    if site.floating:
        found["address"] = lambda: program(
            "keepalived", age(KEEPALIVED_SIGN) < SIGN_S, "WARNING")
    return found


def start(me: str) -> None:
    prober = Prober(me)

    def report() -> None:
        try:
            results = {name: check()
                       for name, check in checks(settings.read(), me).items()}
        except Refusal as error:
            results = {"settings": "CRITICAL " + plain(str(error))}
        results["probe"] = prober.result
        processes.write(RESULTS, "".join(
            f"{name} {result}\n" for name, result in results.items()), 0o644)

    RESULTS.unlink(missing_ok=True)
    processes.repeat(prober.probe_if_due, 3)
    processes.repeat(report, 2)
