#!/usr/bin/env python3
"""The Roundcube of a site of deploy/site, in Chromium."""

import functools

import containers
import site_harness
import webmail_steps as steps
from browser import Browser
from machines import OUTSIDE
from outside import signer
from polling import until
from site_harness import DOMAIN, JANE, PASSWORD, STRANGER, message

site = site_harness.Site()
NEW_PASSWORD = "another long password"


@site.test
def one_switch_gives_a_webmail_that_outlives_its_node() -> None:
    first, second = site.servers[:2]
    url, other = (f"https://{server.address}/webmail/"
                  for server in (first, second))
    for server in site.servers:
        file = server.settings / "site.conf"
        file.write_text(file.read_text().replace("WEBMAIL=no", "WEBMAIL=yes"))
        server.run("podman", "restart", "murder-webmail")
    for address in (url, other):
        until(functools.partial(containers.run, "curl", "-skf", address,
                                check=False), address, interval=1)
    site.await_health()
    assert "Roundcube answers" in first.ctl("status")
    with Browser(["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 198.51.100.*"]
                 ) as page:
        steps.login(page, url, JANE, PASSWORD)
        assert f"ip={OUTSIDE} " in first.log("murder", "--tail=50") + "".join(
            server.log("murder", "--tail=50") for server in site.servers[1:])
        steps.set_signature(page, url, "Jane Doe")
        steps.add_contact(page, url, "Sam", "Smith", STRANGER)

        first.run("podman", "kill", "murder")
        until(lambda: "unreachable=1" in second.ctl("status", "--check",
                                                    check=False), interval=1)
        steps.add_filter(page, url, "plans", "The plan", "Archive")
        site.receive(message(STRANGER, JANE)[1])
        assert "at nine" in steps.read(page, url, "The plan for Monday", "Archive")
        steps.send(page, url, STRANGER, "From the webmail", "Hello")
        assert signer(site.remote.await_mail("From the webmail").text) == DOMAIN
        steps.change_password(page, url, PASSWORD, NEW_PASSWORD)

        first.power_off()
        assert not steps.try_login(page, other, JANE, PASSWORD)
        steps.login(page, other, JANE, NEW_PASSWORD)
        assert steps.signature(page, other) == "Jane Doe"
        assert steps.contacts(page, other) == ["Sam Smith"]
        assert steps.filters(page, other) == ["plans"]


site.tests.run()
