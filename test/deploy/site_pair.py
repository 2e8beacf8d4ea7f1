#!/usr/bin/env python3
"""A site of deploy/site with two servers and a witness."""

import re

import site_harness
from traffic import Traffic

site = site_harness.Site(True)


@site.test
def the_witness_serves_nobody_and_any_machine_may_fail() -> None:
    witness = site.all[2]
    assert "mx3" not in site.printed
    ports = set(re.findall(r"(?:0\.0\.0\.0|\*):(\d+)", witness.run("ss", "-Hltn")))
    assert ports == {"2005"}, ports
    traffic = Traffic(site, floating=False)
    for machine in (site.first, witness):
        machine.power_off()
        traffic.await_service()
        machine.power_on()
        site.await_health()
    traffic.end()


site.tests.run()
