#!/usr/bin/env python3
"""The unified topology."""

import layouts
import murder
from topology_suite import run_all, run_short

test = murder.Tests()


@test
def unified_serves_mail():
    run_short(layouts.UNIFIED)


@test
def unified():
    run_all(layouts.UNIFIED)


test.run()
