#!/usr/bin/env python3
"""The replicated topology."""

import layouts
import murder
from topology_suite import run_all

test = murder.Tests()


@test
def replicated():
    run_all(layouts.REPLICATED)


test.run()
