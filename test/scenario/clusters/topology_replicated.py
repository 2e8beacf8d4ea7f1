#!/usr/bin/env python3
"""The replicated topology."""

import layouts
import murder
from topology_suite import run_all, run_short

test = murder.Tests()


@test
def replicated_serves_mail():
    run_short(layouts.REPLICATED)


@test
def replicated():
    run_all(layouts.REPLICATED)


test.run()
