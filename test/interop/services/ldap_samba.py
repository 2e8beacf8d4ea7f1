#!/usr/bin/env python3
"""Groups and addresses in Samba as an Active Directory domain controller."""

import samba_server
from interop import murder
from samba_server import Samba

import ldap_cases  # isort: skip
from ldap_cases import WRONG, can_read, login, node_for, share  # isort: skip
from murder import PASSWORD  # isort: skip
from users_site import deliver  # isort: skip

test = murder.Tests()


@test
def the_preset_knows_the_entries_of_a_domain() -> None:
    with Samba() as ldap, node_for(ldap) as node:
        ldap.person("ann")
        ldap.change("ann", userPrincipalName="a.smith@corp.test")
        ldap.add(samba_server.dn_of("pat"), objectClass="contact",
                 mail="pat@example.org")
        assert login(node, "a.smith@corp.test", PASSWORD % "ann") == "OK"
        share(node, "group:Domain Users")  # her primary group
        assert can_read(node, "ann")
        assert deliver(node, 1, "pat@example.org", "DC$@example.org",
                       "users@example.org") == [550, 550, 550]
        ldap.change("ann", userAccountControl="514")
        assert login(node, "ann") == WRONG
        assert "disabled" in node.ctl_text("user", "test", "ann")
        assert deliver(node, 2, "ann@example.org") == [250]


if REASON := samba_server.missing():
    print("ok all # SKIP " + REASON)
else:
    samba_server.alone()
    ldap_cases.add_cases(test, Samba)
    test.run()
