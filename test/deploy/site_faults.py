#!/usr/bin/env python3
"""A site of deploy/site while machines and programs fail, are upgraded and are
restored."""

import functools
import shutil
import time

import containers
import site_harness
from machines import Machine
from outside import signer
from polling import until
from site_harness import (
    DOMAIN,
    FLOATING,
    JANE,
    STRANGER,
    manual,
    message,
    smtp,
    submission,
)
from traffic import RECOVERY_S, Traffic

site = site_harness.Site(False, "FLOATING_ADDRESS=" + FLOATING)
test = site.test
CAUSES = {"murder-haproxy": "HAProxy does not answer",
          "murder-postfix": "Postfix does not answer",
          "murder-rspamd": "rspamd does not answer",
          "murder-keepalived": "keepalived does not answer",
          "murder": "unreachable=1"}


def holder() -> Machine:
    found: list[Machine] = until(lambda: [
        machine for machine in site.servers
        if FLOATING + "/" in machine.run("ip", "address")],
        accept=lambda machines: len(machines) == 1, interval=1)
    return found[0]


def recovers(traffic: Traffic, victim: Machine, what: str, cause: str) -> None:
    began = time.monotonic()
    served = traffic.await_service()
    other = next(machine for machine in site.servers if machine is not victim)
    until(functools.partial(other.ctl, "status", "--check", check=False), cause,
          RECOVERY_S - served, interval=0.5,
          accept=lambda line: cause in line and victim.name in line)
    print(f"# {what}: served after {served:.0f} s, named after "
          f"{time.monotonic() - began:.0f} s")


@test
def each_machine_in_turn_loses_power() -> None:
    traffic = Traffic(site)
    for machine in site.servers:
        machine.power_off()
        recovers(traffic, machine, "power of " + machine.name, "unreachable=1")
        machine.power_on()
        site.await_health()
    traffic.end()


@test
def each_program_is_stopped_on_the_machine_with_the_address() -> None:
    traffic = Traffic(site)
    for container, cause in CAUSES.items():
        victim = holder()
        victim.run("podman", "stop", container)
        recovers(traffic, victim, "stop of " + container, cause)
        if container != "murder-haproxy":  # it uses the others' programs
            for name in ("sender", "user", "reader"):
                until(functools.partial(traffic.try_once, name, victim.address),
                      (container, name), RECOVERY_S, interval=1)
        victim.run("podman", "start", container)
        site.await_health()
    traffic.end()


@test
def each_program_hangs() -> None:
    traffic = Traffic(site)
    for container, cause in CAUSES.items():
        victim = holder()
        victim.run("podman", "pause", container)
        try:
            recovers(traffic, victim, "hang of " + container, cause)
        finally:
            victim.run("podman", "unpause", container)
        site.await_health()
    traffic.end()


@test
def a_rolling_upgrade_refuses_no_mail() -> None:
    traffic = Traffic(site)
    for machine in site.servers:
        old = set(machine.run("podman", "ps", "--quiet").split())
        machine.run(
            "sh", "-ec", manual("podman exec murder murderctl node may")
        )
        assert not old & set(machine.run("podman", "ps", "--quiet").split())
    site.await_health()
    assert traffic.unserved == 0
    traffic.end()


@test
def the_first_machine_is_replaced_by_an_empty_one() -> None:
    site.first.destroy()
    traffic = Traffic(site)
    site.first.run("sh", "-ec", manual("podman-compose up"))
    site.await_health()
    assert traffic.try_once("user", site.first.address)
    traffic.end()


def reply_to_rcpt(machine: Machine) -> int:
    """It must be a temporary error; 0 if Postfix is not there yet."""
    try:
        with smtp(machine.address) as client:
            client.ehlo()
            client.mail(STRANGER)
            code = client.rcpt(JANE)[0]
    except OSError:
        return 0
    assert code // 100 == 4, code
    return code


@test
def the_site_is_destroyed_and_restored_with_its_keys() -> None:
    mark, text = message(STRANGER, JANE)
    site.receive(text)
    site.folder_of(mark)
    site.first.run("sh", "-ec", manual("podman exec murder murderctl backup"))
    for machine in site.all:
        machine.destroy()
    last = site.all[-1]
    shutil.rmtree(last.folder / "backups/murder")
    containers.run("mv", site.first.folder / "backups/murder",
                   last.folder / "backups")
    site.up()
    until(lambda: last.ctl("status", "--check", check=False),
          accept=lambda line: " nodes=3 " in line, interval=1)
    until(lambda: reply_to_rcpt(last), "an empty site defers mail", interval=1)
    last.run("sh", "-ec", manual("podman exec murder murderctl restore"))
    site.await_health()
    assert site.folder_of(mark)[0] == "INBOX"
    for server in site.servers:
        mark, text = message(JANE, STRANGER)
        with submission(server.address, JANE) as client:
            client.sendmail(JANE, STRANGER, text)
        assert signer(site.remote.await_mail(mark).text) == DOMAIN


site.tests.run()
