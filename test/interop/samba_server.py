"""Debian's Samba as an Active Directory domain controller, unpacked.

    reason = samba_server.missing()     skip the test if it is not None
    samba_server.alone()                first of all
    with samba_server.Samba() as ldap:  like slapd_server.Slapd; one at a time

Its ports are fixed, so the whole test runs in namespaces with no network but
loopback. Only the LDAP service runs, unless a subclass adds to `services`.
"""

import atexit
import base64
import functools
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import dovecot_server
import interop
import slapd_server
import stock
from interop import murder
from slapd_server import GROUPS, PEOPLE, READER, SUFFIX, Values, ldif

import peers  # isort: skip

ADMIN_PASSWORD = "admin-Secret-42"
SLOW_S = 240
CONFIG = """[global]
netbios name = DC
realm = EXAMPLE.ORG
workgroup = EXAMPLE
server role = active directory domain controller
server services = ldap
interfaces = 127.0.0.1
bind interfaces only = yes
allow dns updates = disabled
old password allowed period = 0
ldb:nosync = true
tls keyfile = {folder}/key.pem
tls certfile = {folder}/cert.pem
tls cafile =
log file = {folder}/samba.log
private dir = {folder}/private
binddns dir = {folder}/bind-dns
lock directory = {folder}/lock
state directory = {folder}/state
cache directory = {folder}/cache
pid directory = {folder}/run
ncalrpc dir = {folder}/run/ncalrpc
winbindd socket directory = {folder}/run/winbindd
[sysvol]
path = {folder}/state/sysvol
[netlogon]
path = {folder}/state/sysvol/example.org/scripts
"""
# The file shares are not used, and their ACLs need a special file system.
PROVISION = """
import logging, sys
import samba.auth, samba.dsdb, samba.param, samba.provision
settings = samba.param.LoadParm()
settings.load(sys.argv[1])
samba.provision.provision(
    logging.getLogger(), samba.auth.system_session(), smbconf=sys.argv[1],
    lp=settings, realm="EXAMPLE.ORG", domain="EXAMPLE", hostname="dc",
    hostip="127.0.0.1", adminpass=sys.argv[2], dns_backend="NONE",
    dom_for_fun_level=samba.dsdb.DS_DOMAIN_FUNCTION_2008_R2,
    serverrole="dc", skip_sysvolacl=True, useeadb=False)
"""
# What stands for slapd's attributes in the schema of Active Directory.
ATTRIBUTES = {"mailQuota": "pager", "mailAlternateAddress": "proxyAddresses"}


def missing() -> str | None:
    """Also downloads what the tests need, as alone() leaves no network."""
    if subprocess.run([*stock.UNSHARE, "true"], capture_output=True,
                      check=False).returncode != 0:
        return "only root makes namespaces"
    if b"Version: 2:4.17" not in interop.run("apt-cache", "show", "samba",
                                             status=None):
        return "it needs the Samba of Debian 12"
    peers.unpacked("samba")
    if not dovecot_server.missing():
        peers.unpacked("dovecot")
    return slapd_server.missing()


def alone() -> None:
    """Does not return the first time."""
    if stock.INSIDE not in os.environ:
        os.execvpe("unshare", [*stock.UNSHARE, sys.executable, *sys.argv],
                   {**os.environ, stock.INSIDE: "1"})
    stock.raise_loopback()


def with_packages(*command: str | Path,
                  program: str = "samba") -> list[str | Path]:
    """The program's files lie over /usr for this command alone."""
    return ["unshare", "--mount", "sh", "-ec",
            'mount -t overlay overlay -o "lowerdir=$0/usr:/usr" /usr; '
            'exec "$@"', peers.unpacked(program), *command]


@functools.cache
def new_domain() -> Path:
    """Files to copy to the folder "live" beside them."""
    top = Path(tempfile.mkdtemp(prefix="samba-"))
    atexit.register(shutil.rmtree, top, ignore_errors=True)
    folder = top / "live"
    for name in "private", "lock", "state", "cache", "run":
        (folder / name).mkdir(parents=True)
    (folder / "smb.conf").write_text(CONFIG.format(folder=folder))
    (folder / "reader.password").write_text(slapd_server.READER_PASSWORD)
    slapd_server.make_certificate(folder)
    interop.run(*with_packages("/usr/bin/python3", "-c", PROVISION,
                               folder / "smb.conf", ADMIN_PASSWORD),
                timeout=SLOW_S)
    return folder.rename(top / "new")


def dn_of(name: str) -> str:
    return "cn" + slapd_server.dn_of(name).removeprefix("uid")


def translate(key: str, values: Values) -> tuple[str, str]:
    """The name of one of slapd's attributes here, and its lines."""
    if key == "userPassword":
        return "unicodePwd", "unicodePwd:: %s\n" % base64.b64encode(
            f'"{values}"'.encode("utf-16-le")).decode()
    key = ATTRIBUTES.get(key, key)
    if key == "proxyAddresses":
        values = ["smtp:" + value for value in as_list(values)]
    return key, ldif(key, values)


def as_list(values: Values) -> list[str]:
    return [values] if isinstance(values, str) else values


class Samba(slapd_server.Slapd):
    services = "ldap"

    def __init__(self) -> None:
        self.folder = new_domain().with_name("live")
        interop.run("cp", "-aT", new_domain(), self.folder)
        self.ports = [389, 636]
        self.url, self.tls_url = "ldap://127.0.0.1", "ldaps://127.0.0.1"
        self.ca = str(self.folder / "cert.pem")
        self.password_file = str(self.folder / "reader.password")
        self.groups_of: dict[str, list[str]] = {}
        self.start()
        self.modify(SUFFIX, "changetype: modify\nreplace: pwdProperties\n"
                    "pwdProperties: 0\n")  # simple passwords
        for dn in PEOPLE, GROUPS:
            self.add(dn, objectClass="organizationalUnit")
        self.add(READER, objectClass="user", userAccountControl="512",
                 userPassword=slapd_server.READER_PASSWORD)

    def start(self) -> None:
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                with_packages("/usr/sbin/samba", "--interactive",
                              "--option=server services=" + self.services,
                              "--model=single", "-s", self.folder / "smb.conf"),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.await_ports()

    def has_used_starttls(self) -> bool:
        """It keeps no record, but refuses a bind without TLS."""
        return not interop.run(
            "ldapsearch", "-x", "-H", self.url, "-D", READER, "-w",
            slapd_server.READER_PASSWORD, "-b", PEOPLE, status=None)

    def apply(self, records: str) -> None:
        interop.run("ldapmodify", "-x", "-H", self.tls_url, "-D",
                    "Administrator@example.org", "-w", ADMIN_PASSWORD,
                    input=records.encode(), env={"LDAPTLS_CACERT": self.ca},
                    timeout=SLOW_S)

    def add(self, dn: str, **attributes: Values) -> None:
        self.modify(dn, "changetype: add\n" + "".join(
            translate(*attribute)[1] for attribute in attributes.items()))

    def user(self, name: str, **attributes: Values) -> None:
        groups = attributes.pop("memberOf", [])
        self.add(dn_of(name), **{
            "objectClass": "user", "userAccountControl": "512", "uid": name,
            "userPassword": murder.PASSWORD % name, **attributes})
        self.set_groups(name, groups)

    def change(self, name: str, **attributes: Values) -> None:
        if "memberOf" in attributes:
            self.set_groups(name, attributes.pop("memberOf"))
        self.modify(dn_of(name), "changetype: modify\n" + "".join(
            "replace: %s\n%s-\n" % translate(*attribute)
            for attribute in attributes.items()))

    def set_groups(self, name: str, dns: Values) -> None:
        """The server computes memberOf, so the groups must exist."""
        for group in self.groups_of.get(name, []):
            self.modify(group, "changetype: delete\n")
        self.groups_of[name] = [self.group(dn.split(",")[0][3:], dn_of(name))
                                for dn in as_list(dns)]

    def remove(self, name: str) -> None:
        self.modify(dn_of(name), "changetype: delete\n")

    def settings(self, **changes: Any) -> str:
        return super().settings(**{
            "alias_attributes": ["mail", "proxyAddresses"],
            "quota_attribute": "pager", **changes})

    def person(self, name: str, *addresses: str) -> str:
        self.user(name, sAMAccountName=name, mail=list(addresses[:1]),
                  proxyAddresses=list(addresses[1:]))
        return dn_of(name)

    def group_record(self, name: str, *members: str, mail: str = "") -> str:
        return (f"dn: cn={name},{GROUPS}\nchangetype: add\nobjectClass: group\n"
                + ldif("sAMAccountName", [name] if name.isalnum() else [])
                + ldif("member", list(members)) + ldif("mail", mail.split()))

    def preset(self, **changes: Any) -> str:
        """A search of the domain's root also returns referrals."""
        return super().preset(**{"preset": "active-directory", "base": SUFFIX,
                                 "group_base": None, **changes})
