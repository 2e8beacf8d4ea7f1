#!/usr/bin/env python3
"""A cluster forms itself, and a node that has lost its disk comes back."""

import murder
from bootstrap_site import (Site, await_waiting, deliver, expect_mail, start,
                            wipe)

test = murder.Tests()


@test
def a_cluster_forms_and_its_first_node_replaces_itself():
    with Site() as site:
        first, second, third = site.nodes
        site.write_secret(second, site.secret + "\r\n")
        site.write_secret(third, site.secret)
        site.configure(first, 'bootstrap.name = "n1"; bootstrap.zone = "a";')
        start(third, first)
        await_waiting(first, "waiting for " + site.members[1])
        refusal = first.run_ctl("init")
        assert refusal.returncode != 0 and "bootstrap" in refusal.stderr
        start(second)
        cluster = site.await_formed()
        assert site.member("n1")["zone"] == "a"
        site.user("john")
        deliver(first, 1)

        wipe(first)
        start(first)
        assert site.await_formed() == cluster
        assert site.member("n1")["node"] == 4
        second.kill()
        deliver(first, 2)
        expect_mail(first, 1, 2)
        assert site.secret not in "".join(n.log_text() for n in site.nodes)


if __name__ == "__main__":
    test.run()
