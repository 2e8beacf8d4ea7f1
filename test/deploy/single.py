#!/usr/bin/env python3
"""deploy/compose/single.yaml under podman-compose."""

import contextlib
from collections.abc import Iterator

import containers
import murder
from compose_site import Site, container, execute, log
from containers import podman
from polling import until

containers.enter("murder", "haproxy", "postfix")
test = murder.Tests()


@contextlib.contextmanager
def single_site() -> Iterator[Site]:
    site = Site("single.yaml", "n1")
    try:
        with site.showing_logs():
            site.up()
            site.await_health(60)
            site.await_setup()
            site.carries_mail()
            yield site
    finally:
        site.remove()


@test
def it_survives_a_kill_and_grows_to_three_nodes() -> None:
    with single_site() as site:
        podman("kill", container("n1"))
        podman("start", container("n1"))
        site.carries_mail()
        site.compose("down")
        site.file, site.nodes = "compose.yaml", ("n1", "n2", "n3")
        site.up()
        site.await_health()
        podman("kill", container("n1"))
        site.carries_mail()


@test
def a_lost_volume_bounces_no_mail_and_is_restored_from_the_backup() -> None:
    with single_site() as site:
        execute("n1", "murderctl", "backup", "/var/backups/murder")
        podman("rm", "--force", "--time=0", container("n1"))
        podman("volume", "rm", "murder-n1")
        site.up("n1")
        until(lambda: log("n1"), accept=lambda text: "bootstrap.create" in text,
              interval=1)
        assert not site.try_to_send("Subject: early\r\n\r\n")
        site.compose("down")
        site.add_setting("nodes.env", "MURDER_CONF_BOOTSTRAP_CREATE=true")
        site.up("n1")
        site.await_health()
        execute("n1", "murderctl", "restore", "/var/backups/murder")
        site.up()
        site.carries_mail()


test.run()
