"""A real OpenLDAP server on loopback. It needs no root.

    reason = slapd_server.missing()         skip the test if it is not None
    with slapd_server.Slapd() as ldap:
        ldap.user("jane", mail="jane@example.org")
        text = ldap.settings()              the ldap group of murderd.conf

A user's password is murder.PASSWORD % name. Only READER may search.
"""

import base64
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import interop
from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
from ldap_server import ldap_settings  # noqa: E402
from polling import until  # noqa: E402

SUFFIX = "dc=example,dc=org"
PEOPLE = "ou=people," + SUFFIX
GROUPS = "ou=groups," + SUFFIX
ADMIN = "cn=admin," + SUFFIX
READER = "cn=reader," + SUFFIX
READER_PASSWORD = "reader-Secret-42"

# bind_anon_dn makes an empty password "succeed", as Active Directory does.
CONFIG = """
include {files}/etc/ldap/schema/core.schema
include {files}/etc/ldap/schema/cosine.schema
include {files}/etc/ldap/schema/inetorgperson.schema
attributetype ( 1.3.6.1.4.1.32473.1.1 NAME 'mailQuota'
  SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 SINGLE-VALUE )
attributetype ( 1.3.6.1.4.1.32473.1.2 NAME 'mailAlternateAddress'
  EQUALITY caseIgnoreMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 )
attributetype ( 1.3.6.1.4.1.32473.1.3 NAME 'memberOf'
  EQUALITY distinguishedNameMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.12 )
modulepath {files}/usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
sizelimit unlimited
TLSCertificateFile {folder}/cert.pem
TLSCertificateKeyFile {folder}/key.pem
database mdb
dbnosync
suffix "{suffix}"
rootdn "{admin}"
rootpw admin
directory {folder}/db
access to attrs=userPassword by * auth
access to * by dn.exact="{reader}" read by * auth
"""

Values = str | list[str]


def missing() -> str | None:
    """Why slapd cannot run here, or None. Call it before stock.alone()."""
    try:
        peers.unpacked("slapd")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download slapd"
    return None


def ldif(name: str, values: Values) -> str:
    """The lines of one attribute."""
    return "".join(
        "%s:: %s\n" % (name, base64.b64encode(value.encode()).decode())
        for value in ([values] if isinstance(values, str) else values))


def dn_of(name: str) -> str:
    return "uid=%s,%s" % ("".join("\\%02x" % c for c in name.encode()), PEOPLE)


def make_certificate(folder: Path) -> None:
    interop.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                "-subj", "/CN=slapd", "-addext",
                "subjectAltName=IP:127.0.0.1", "-out", "cert.pem",
                cwd=folder)


class Slapd:
    """Listens on `url` (with STARTTLS) and on `tls_url`. `ca` is its
    certificate, for 127.0.0.1 only. `password_file` has READER's password."""

    def __init__(self) -> None:
        self.files = peers.unpacked("slapd")
        self.folder = Path(tempfile.mkdtemp(prefix="slapd-"))
        self.ports = [murder.free_port(), murder.free_port()]
        self.url = "ldap://127.0.0.1:%d" % self.ports[0]
        self.tls_url = "ldaps://127.0.0.1:%d" % self.ports[1]
        self.ca = str(self.folder / "cert.pem")
        self.password_file = str(self.folder / "reader.password")
        Path(self.password_file).write_text(READER_PASSWORD + "\n")
        (self.folder / "db").mkdir()
        (self.folder / "slapd.conf").write_text(CONFIG.format(
            files=self.files, folder=self.folder, suffix=SUFFIX, admin=ADMIN,
            reader=READER))
        make_certificate(self.folder)
        self.start()
        self.add(SUFFIX, objectClass=["dcObject", "organization"],
                 dc="example", o="Example")
        self.add(PEOPLE, objectClass="organizationalUnit", ou="people")
        self.add(GROUPS, objectClass="organizationalUnit", ou="groups")
        self.add(READER, objectClass="person", cn="reader", sn="reader",
                 userPassword=READER_PASSWORD)

    def __enter__(self) -> "Slapd":
        return self

    def __exit__(self, *failure: object) -> None:
        if failure[0]:
            sys.stderr.write(self.log()[-3000:])
        self.kill()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        libraries = next(self.files.glob("usr/lib/*/libslapi*")).parent
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [self.files / "usr/sbin/slapd", "-d", "stats", "-f",
                 self.folder / "slapd.conf", "-h",
                 self.url + " " + self.tls_url], stdout=log, stderr=log,
                env={"LD_LIBRARY_PATH": str(libraries)})
        self.await_ports()

    def await_ports(self) -> None:
        def listens():
            assert self.process.poll() is None, self.log()
            return all(map(peers.listens, self.ports))

        until(listens, "slapd does not listen", peers.START_S)

    def kill(self) -> None:
        """start() starts it again, with the same entries."""
        self.process.kill()
        self.process.wait()

    def hang(self) -> None:
        """It accepts connections and answers nothing, until resume()."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def has_used_starttls(self) -> bool:
        return "STARTTLS" in self.log()

    def apply(self, records: str) -> None:
        interop.run("ldapmodify", "-x", "-H", self.url, "-D", ADMIN, "-w",
                    "admin", input=records.encode())

    def modify(self, dn: str, text: str) -> None:
        self.apply(ldif("dn", dn) + text)

    def add(self, dn: str, **attributes: Values) -> None:
        self.modify(dn, "changetype: add\n" + "".join(
            ldif(*attribute) for attribute in attributes.items()))

    def user(self, name: str, **attributes: Values) -> None:
        """Useful attributes: mail, mailAlternateAddress, mailQuota, memberOf
        and userPassword."""
        self.add(dn_of(name), **{
            "objectClass": ["inetOrgPerson", "extensibleObject"], "uid": name,
            "cn": name, "sn": name, "userPassword": murder.PASSWORD % name,
            **attributes})

    def change(self, name: str, **attributes: Values) -> None:
        """Replaces attributes of a user; an empty list removes one."""
        self.modify(dn_of(name), "changetype: modify\n" + "".join(
            "replace: %s\n%s-\n" % (key, ldif(key, values))
            for key, values in attributes.items()))

    def remove(self, name: str) -> None:
        self.modify(dn_of(name), "changetype: delete\n")

    def settings(self, **changes: Any) -> str:
        """A change to None leaves the setting out."""
        values = {"servers": [self.url], "ca": self.ca, "bind_dn": READER,
                  "bind_password_file": self.password_file, "base": PEOPLE,
                  "alias_attributes": ["mail", "mailAlternateAddress"],
                  "quota_attribute": "mailQuota",
                  "group_attribute": "memberOf", **changes}
        return ldap_settings(values)

    # ---- for ldap_cases.py ----

    def person(self, name: str, *addresses: str) -> str:
        self.user(name, mail=list(addresses[:1]),
                  mailAlternateAddress=list(addresses[1:]))
        return dn_of(name)

    def group_record(self, name: str, *members: str, mail: str = "") -> str:
        """A groupOfNames needs a member; the empty DN is the usual filler."""
        return (f"dn: cn={name},{GROUPS}\nchangetype: add\ncn: {name}\n"
                + ldif("objectClass", ["groupOfNames", "extensibleObject"])
                + "member:\n" + ldif("member", list(members))
                + ldif("mail", mail.split()))

    def group(self, name: str, *members: str, mail: str = "") -> str:
        self.apply(self.group_record(name, *members, mail=mail))
        return f"cn={name},{GROUPS}"

    def groups(self, names: list[str], member: str) -> None:
        self.apply("\n".join(self.group_record(name, member) for name in names))

    def join(self, group: str, member: str) -> None:
        self.modify(group, "changetype: modify\nadd: member\n"
                    + ldif("member", member))

    def leave(self, group: str, member: str) -> None:
        self.modify(group, "changetype: modify\ndelete: member\n"
                    + ldif("member", member))

    def preset(self, **changes: Any) -> str:
        return self.settings(**{
            "preset": "openldap", "group_base": GROUPS, "timeout": "1m",
            "alias_attributes": None, "group_attribute": None, **changes})
