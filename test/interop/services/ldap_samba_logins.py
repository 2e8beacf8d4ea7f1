#!/usr/bin/env python3
"""The tests of ldap_logins.py against Samba as a domain controller."""

from services import ldap_logins
import samba_server

if REASON := samba_server.missing():
    print("ok all # SKIP " + REASON)
else:
    samba_server.alone()
    ldap_logins.Slapd = samba_server.Samba
    ldap_logins.test.run()
