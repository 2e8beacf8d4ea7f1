#!/usr/bin/env python3
"""GSSAPI logins with the tickets of Samba as a domain controller."""

import os
import re
from collections.abc import Callable
from pathlib import Path

import interop
import kerberos_tickets
import line_clients
import perimeter
import samba_server
from interop import murder
from login_client import Client, events
from mta_client import Auth
from samba_server import with_packages
from commands.troubles import await_trouble, await_well

import peers  # isort: skip

test = murder.Tests()

IMAP, WEB = "imap/mail.example.org", "HTTP/mail.example.org"
MAIL_NAMES = ["smtp/mail.example.org", IMAP, "pop/mail.example.org",
              "sieve/mail.example.org", "mupdate/mail.example.org"]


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


def converse(service: str, send: Callable[[str], str], first: str,
             challenge: str, response: str) -> str:
    """Returns the first reply that does not match `challenge`."""
    initiator = kerberos_tickets.Initiator(service + "/mail.example.org")
    reply = send(first % initiator.respond())
    while asked := re.fullmatch(challenge, reply):
        reply = send(response % initiator.respond(asked[1]))
    return reply


def talking(port: int, greeted: bytes) -> Callable[[str], str]:
    client = line_clients.Lines(port)
    while not client.line().startswith(greeted):
        pass

    def send(text: str) -> str:
        # A ticket with Active Directory's groups is too long for quotes.
        client.send(re.sub(r'"([^"]{900,})"',
                           lambda m: f"{{{len(m[1])}+}}\r\n{m[1]}", text))
        line = client.line().decode()
        if re.fullmatch(r"{\d+}", line):
            return f'"{client.line().decode()}"'
        return str(line)
    return send


def check_other_protocols(node: murder.Node, ports: dict[str, int]) -> None:
    assert converse("pop", talking(ports["pop3"], b"+OK"), "AUTH GSSAPI %s",
                    r"\+ (.*)", "%s").startswith("+OK")
    assert converse("sieve", talking(ports["sieve"], b"OK"),
                    'AUTHENTICATE "GSSAPI" "%s"', '"(.*)"',
                    '"%s"').startswith("OK")
    assert converse("smtp", Auth(ports["auth"]).ask,
                    "AUTH\t1\tGSSAPI\tservice=smtp\tresp=%s", "CONT\t1\t(.*)",
                    "CONT\t1\t%s").startswith("OK\t1\tuser=jane")
    node.cyrus_user("murder")
    Path(node.folder, "map").write_text("jane@EXAMPLE.ORG murder\n")
    assert converse("mupdate", talking(node.mupdate_port, b"* OK"),
                    'a AUTHENTICATE "GSSAPI" "%s"', r"(\S*)",
                    "%s").startswith("a OK")
    Path(node.folder, "map").write_text("")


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
        node = murder.Node(env={"MURDER_TUNE": "probe_ms=100"})
        Path(node.folder, "map").touch()
        with open(node.config, "a", encoding="ascii") as out:
            out.write(f'kerberos = {{ keytab = "{keytab}"; '
                      f'map_file = "{node.folder}/map"; }};\n')
        ports = {name: perimeter.listen(node, name)
                 for name in ("pop3", "sieve", "auth")}
        with node:
            assert login(node, IMAP) == "OK"
            check_other_protocols(node, ports)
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
