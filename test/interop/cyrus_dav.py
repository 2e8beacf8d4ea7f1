"""Debian's Cyrus with CalDAV, CardDAV and scheduling, as a single server.

    reason = cyrus_dav.missing()        skip the test if it is not None
    stock.alone()
    with cyrus_dav.Server() as cyrus:   IMAP and HTTP at cyrus.address
        cyrus.user("jane")              jane@example.org, with stock.PASSWORD
        cyrus.url + "dav/calendars/user/jane/Default/"

The user `murder` may act for all others. Mail for outside attendees is dropped.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import stock
from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402

DOMAIN = "example.org"
HTTP = 8008

CONFIG = """defaultpartition: default
partition-default: {home}/spool
proxyservers: murder
httpmodules: caldav carddav
caldav_allowscheduling: on
calendar_user_address_set: {domain}
sasl_mech_list: PLAIN LOGIN
sendmail: /bin/true
"""

SERVICES = """START {{
recover cmd="ctl_cyrusdb {c} -r"
}}
SERVICES {{
http cmd="{home}/httpd {c}" listen="{at}:{http}" prefork=0 maxchild=-1
imap cmd="imapd {c}" listen="{at}:143" prefork=0 maxchild=-1
}}
"""


def missing() -> str | None:
    """Why it cannot run here, or None. Call it before stock.alone()."""
    try:
        peers.unpacked("cyrus-caldav")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download cyrus-caldav"
    return stock.missing()


class Server(stock.Cyrus):
    """`more` is added to imapd.conf."""

    def __init__(self, more: str = "", name: str = "be1") -> None:
        self.more = more
        super().__init__(name)
        self.url = f"http://{self.address}:{HTTP}/"
        # The user cyrus may be unable to reach the source tree.
        shutil.copy(peers.unpacked("cyrus-caldav") / "usr/lib/cyrus/bin/httpd",
                    Path(self.home))

    def configure(self, _master: str) -> None:
        self.write("imapd.conf", (stock.CONFIG + CONFIG).format(
            home=self.home, top=stock.HOME, name=self.name, short="dav",
            domain=DOMAIN) + self.more)

    def services(self, _kind: str) -> str:
        return SERVICES.format(c=f"-C {self.home}/imapd.conf", home=self.home,
                               at=self.address, http=HTTP)

    def user(self, name: str, password: str = stock.PASSWORD) -> None:
        """Cyrus creates the collections at the user's first HTTP request."""
        stock.run("saslpasswd2", "-p", "-c", "-f", stock.HOME + "/sasldb2",
                  "-u", self.name, name, input=password)
        with self.imap("cyrus") as admin:
            murder.ok(admin.create("user." + name))
