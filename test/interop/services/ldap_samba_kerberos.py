#!/usr/bin/env python3
"""GSSAPI logins with the tickets of Samba as a domain controller."""

import os
from pathlib import Path

import interop
import kerberos_tickets
import samba_server
from interop import murder
from login_client import Client, events
from samba_server import with_packages
from commands.troubles import await_trouble, await_well

import peers  # isort: skip

test = murder.Tests()

IMAP, WEB = "imap/mail.example.org", "HTTP/mail.example.org"
MAIL_NAMES = ["smtp/mail.example.org", IMAP, "pop/mail.example.org"]


class Controller(samba_server.Samba):
    services = "ldap kdc"

    def service_account(self, name: str, principals: list[str]) -> None:
        self.user(name, sAMAccountName=name, servicePrincipalName=principals,
                  **{"msDS-SupportedEncryptionTypes": "24"})  # AES only

    def export_keys(self, keytab: Path, *principals: str) -> None:
        for principal in principals:
            interop.run(*with_packages(
                "/usr/bin/python3", "/usr/bin/samba-tool", "domain",
                "exportkeytab", keytab, "--principal", principal, "-s",
                self.folder / "smb.conf"), timeout=samba_server.SLOW_S)


def login(node: murder.Node, service: str) -> str:
    interop.run(*with_packages("/usr/bin/kinit", "jane", program="kerberos"),
                input=(murder.PASSWORD % "jane" + "\n").encode())
    return kerberos_tickets.imap_login(Client(node), service)


@test
def one_account_has_the_mail_services_and_changes_its_password() -> None:
    with Controller() as domain:
        os.environ.update(kerberos_tickets.environment(domain.folder))
        with open(os.environ["KRB5_CONFIG"], "a", encoding="ascii") as out:
            out.write("[realms]\nEXAMPLE.ORG = {\nkdc = 127.0.0.1\n}\n")
        domain.person("jane")
        domain.service_account("mail", MAIL_NAMES)
        domain.service_account("web", [WEB])
        keytab = domain.folder / "murder.keytab"
        domain.export_keys(keytab, WEB, *MAIL_NAMES)
        with murder.Node(env={"MURDER_TUNE": "probe_ms=100"},
                         settings=f'kerberos.keytab = "{keytab}";') as node:
            assert login(node, IMAP) == "OK"
            assert login(node, WEB) == "NO [AUTHENTICATIONFAILED]"
            domain.change("mail", userPassword="another-Secret-43")
            assert login(node, IMAP) == "NO [UNAVAILABLE]"
            assert IMAP in await_trouble(node, "kerberos")["problem"]
            domain.export_keys(keytab, IMAP)
            await_well(node)
            assert login(node, IMAP) == "OK"
            assert len(events(node, event="login_failed")) == 1


if REASON := samba_server.missing():
    print("ok all # SKIP " + REASON)
else:
    peers.unpacked("kerberos")
    samba_server.alone()
    test.run()
