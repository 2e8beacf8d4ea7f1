#!/usr/bin/env python3
"""The setting `backup`: the short case. offsite_cases.py has the others."""

import murder
from buckets.offsite_site import (Site, await_offsite, await_runner,
                                  await_snapshot, destroy_under_load,
                                  restore_by_the_manual)
from s3_double import ADD_ONLY

test = murder.Tests()


@test
def a_destroyed_site_is_restored_from_a_bucket_that_allows_no_deletion():
    def before_the_end(nodes):
        first = await_runner(nodes.nodes)
        await_snapshot(first)
        assert "would be lost now; runs on" in nodes[2].ctl_text("status")
        return await_offsite(
            nodes[1], lambda seen: seen["at_risk_ms"] < 2 * seen["every_ms"])

    with Site(every="2s", who=ADD_ONLY) as site:
        loads, _, last = destroy_under_load(site, before_the_end)
        restore_by_the_manual(site, loads, last["last_ms"], 1)


test.run()
