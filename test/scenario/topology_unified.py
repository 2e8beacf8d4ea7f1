#!/usr/bin/env python3
"""The unified topology."""

import layouts
import murder
from topology_suite import run_all

test = murder.Tests()


@test
def unified():
    run_all(layouts.UNIFIED)


test.run()
