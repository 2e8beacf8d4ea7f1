#!/usr/bin/env python3
"""1,000 connections on three frontends survive kill -9 of each backend in turn.

The pause is only printed; bench/failover measures it with a release build.
"""

import crowd
import murder

test = murder.Tests()


@test
def one_users_clients_stay_connected():
    result = crowd.survive(crowd.PER_USER, settings="mail_groups = 1;")
    assert [len(pauses) for pauses in result.pauses] == [crowd.PER_USER] * 3


@test
def no_client_is_disconnected():
    result = crowd.survive(1000)
    assert [len(pauses) for pauses in result.pauses] == [1000] * 3
    print("# p99 without a kill %.2f s, with one %s s; %d refusals %r" % (
        crowd.percentile(result.calm, 0.99),
        ", ".join("%.2f" % crowd.percentile(pauses, 0.99)
                  for pauses in result.pauses),
        len(result.refusals), set(result.refusals)))


test.run()
