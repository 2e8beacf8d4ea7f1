#!/usr/bin/env python3
"""The preset 389ds with Debian's 389 Directory Server, unpacked.

It runs in namespaces with no network but loopback, with the plug-ins and the
kinds of entries of a new instance.
"""

import base64
import hashlib
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import samba_server
import slapd_server
import stock
from interop import murder
from slapd_server import ADMIN, GROUPS, PEOPLE, READER, SUFFIX, Values

import ldap_cases  # isort: skip
import peers  # isort: skip
from ldap_cases import WRONG, can_read, login, node_for, share  # isort: skip
from users_site import counts, deliver  # isort: skip

test = murder.Tests()

BACKEND = f"""dn: cn=userRoot,cn=ldbm database,cn=plugins,cn=config
changetype: add
objectClass: extensibleObject
objectClass: nsBackendInstance
nsslapd-suffix: {SUFFIX}

dn: cn="{SUFFIX}",cn=mapping tree,cn=config
changetype: add
objectClass: extensibleObject
objectClass: nsMappingTree
cn: {SUFFIX}
nsslapd-state: backend
nsslapd-backend: userRoot
"""
ACCESS = ('(targetattr="*")(version 3.0; acl "reader"; allow (read, search) '
          f'userdn="ldap:///{READER}";)')


class Server(slapd_server.Slapd):
    def __init__(self) -> None:
        self.files = peers.unpacked("389ds")
        self.folder = Path(tempfile.mkdtemp(prefix="389ds-"))
        self.ports = [murder.free_port()]
        self.url = "ldap://127.0.0.1:%d" % self.ports[0]
        self.ca = ""
        self.password_file = str(self.folder / "reader.password")
        Path(self.password_file).write_text(slapd_server.READER_PASSWORD)
        self.configure()
        self.start()
        self.apply(BACKEND)
        self.add(SUFFIX, objectClass="domain", aci=ACCESS)
        for dn in PEOPLE, GROUPS:
            self.add(dn, objectClass="organizationalUnit")
        self.add(READER, objectClass="person", sn="reader",
                 userPassword=slapd_server.READER_PASSWORD)

    def configure(self) -> None:
        digest = base64.b64encode(hashlib.sha256(b"admin").digest()).decode()
        values = {"ds_passwd": "{SHA256}" + digest,
                  "ds_suffix": SUFFIX, "ds_user": "root",
                  "ds_port": f"{self.ports[0]}\nnsslapd-listenhost: 127.0.0.1",
                  "rootdn": ADMIN, "fqdn": "localhost", "db_lib": "bdb",
                  "ldapi_enabled": "off", "ldapi_autobind": "off",
                  "config_dir": str(self.folder / "slapd-test"),
                  "schema_dir": str(self.folder / "slapd-test/schema")}

        def fill(match: re.Match[str]) -> str:
            if match[1] in values:
                return values[match[1]]
            (self.folder / match[1]).mkdir(exist_ok=True)
            return str(self.folder / match[1])

        for name in "config", "schema":
            shutil.copytree(self.files / "etc/dirsrv" / name,
                            values[name + "_dir"])
        template = self.files / "usr/share/dirsrv/data/template-dse.ldif"
        (self.folder / "slapd-test/dse.ldif").write_text(
            re.sub(r"%(\w+)%", fill, template.read_text()).replace(
                "nsslapd-mode:", "nsslapd-cache-autosize: 1\nnsslapd-mode:"))

    def start(self) -> None:
        with open(self.folder / "log", "ab") as log:
            # -d keeps it in the foreground; this is the default log level.
            # Without -i its pid file is /dev/null, whose mode it changes.
            self.process = subprocess.Popen(
                samba_server.with_packages(
                    "sh", "-ec", 'mount -t tmpfs tmpfs /dev/shm; exec "$@"',
                    "sh", "/usr/sbin/ns-slapd", "-d", "266354688", "-D",
                    self.folder / "slapd-test", "-i", self.folder / "pid",
                    program="389ds"),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.await_ports()

    def user(self, name: str, **attributes: Values) -> None:
        self.add(slapd_server.dn_of(name), **{
            "objectClass": ["nsPerson", "nsAccount", "nsOrgPerson",
                            "posixAccount", "mailRecipient"],
            "uid": name, "cn": name, "displayName": name, "uidNumber": "1000",
            "gidNumber": "1000", "homeDirectory": "/home/" + name,
            "userPassword": murder.PASSWORD % name, **attributes})

    def group_record(self, name: str, *members: str, mail: str = "") -> str:
        return super().group_record(name, *members, mail=mail).replace(
            "member:\n", "")

    def preset(self, **changes: Any) -> str:
        return super().preset(**{"preset": "389ds", "group_base": None,
                                 "tls": False, "ca": None, **changes})


@test
def the_preset_knows_locks_and_all_kinds_of_groups() -> None:
    with Server() as ldap, node_for(ldap) as node:
        ann = ldap.person("ann")
        ldap.person("ben")
        ldap.add("cn=unique," + GROUPS, uniqueMember=ann, mail="u@example.org",
                 objectClass=["groupOfUniqueNames", "mailGroup"])
        ldap.add("cn=posix," + GROUPS, gidNumber="7", memberUid="ben",
                 objectClass=["groupOfNames", "posixGroup"])
        share(node, "group:unique", "group:posix")
        assert can_read(node, "ann") and can_read(node, "ben")
        assert deliver(node, 1, "u@example.org") == [250]
        assert counts(node, "ann", "ben") == [1, 0]
        ldap.change("ann", nsAccountLock="true")
        assert login(node, "ann") == WRONG
        assert "disabled" in node.ctl_text("user", "test", "ann")
        ldap.add("ou=far," + GROUPS, ref=f"{ldap.url}/{PEOPLE}",
                 objectClass=["referral", "organizationalUnit"])
        assert login(node, "ben") == ldap_cases.LATER


if subprocess.run([*stock.UNSHARE, "true"], capture_output=True,
                  check=False).returncode != 0:
    print("ok all # SKIP only root makes namespaces")
else:
    peers.unpacked("389ds")
    samba_server.alone()
    ldap_cases.add_cases(test, Server)
    test.run()
