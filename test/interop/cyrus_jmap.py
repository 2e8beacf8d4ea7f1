"""Debian's Cyrus with JMAP, as a single server.

    reason = cyrus_jmap.missing()       skip the test if it is not None
    stock.alone()
    with cyrus_jmap.Server() as cyrus:  IMAP, LMTP and HTTP at cyrus.address
        cyrus.user("jane@example.org")  with stock.PASSWORD
        cyrus.jmap("jane@example.org").call("Mailbox/get")

Its session has relative URLs, and it has neither Bearer tokens nor push.
Without a relay, submitted mail is dropped.
"""

import cyrus_dav
import stock
from cyrus_dav import HTTP, missing  # noqa: F401
from interop import murder
from jmap_client import Client

FOLDERS = ("Archive", "Drafts", "Junk", "Sent", "Trash")

CONFIG = r"""defaultpartition: default
partition-default: {home}/spool
virtdomains: userid
sasl_mech_list: PLAIN LOGIN
httpmodules: jmap
conversations: yes
conversations_db: twoskip
conversations_counted_flags: \Draft \Flagged $HasAttachment
search_engine: xapian
defaultsearchtier: t1
t1searchpartition-default: {home}/search
jmap_preview_length: 256
sendmail: /bin/true
"""

SERVICES = """START {{
recover cmd="ctl_cyrusdb {c} -r"
}}
SERVICES {{
http cmd="{home}/httpd {c}" listen="{at}:{http}" prefork=1 maxchild=-1
lmtp cmd="lmtpd {c} -a" listen="{at}:24" prefork=0 maxchild=-1
imap cmd="imapd {c}" listen="{at}:143" prefork=0 maxchild=-1
}}
"""


class Server(cyrus_dav.Server):
    """`more` is added to imapd.conf. `relay` is an SMTP port on 127.0.0.1."""

    def __init__(self, more: str = "", relay: int | None = None) -> None:
        if relay:
            more += f"smtp_backend: host\nsmtp_host: 127.0.0.1:{relay}\n"
        super().__init__(more)

    def configure(self, _master: str) -> None:
        self.write("imapd.conf", (stock.CONFIG + CONFIG).format(
            home=self.home, top=stock.HOME, name=self.name, short="jmap")
            + self.more)

    def services(self, _kind: str) -> str:
        return SERVICES.format(c=f"-C {self.home}/imapd.conf", home=self.home,
                               at=self.address, http=HTTP)

    def user(self, name: str, password: str = stock.PASSWORD) -> None:
        """With the special-use FOLDERS. The name may have a domain."""
        local, at, domain = name.partition("@")
        stock.run("saslpasswd2", "-p", "-c", "-f", stock.HOME + "/sasldb2",
                  "-u", domain or self.name, local, input=password)
        with self.imap("cyrus") as admin:
            murder.ok(admin.create("user." + name))
            for folder in FOLDERS:
                murder.ok(admin.xatom(
                    "CREATE", f"user.{local}.{folder}{at}{domain}",
                    f"(USE (\\{folder}))"))

    def index(self) -> None:
        """Text searches find only the mail that was there at the last call."""
        self.tool("squatter", "-i")

    def jmap(self, user: str, password: str = stock.PASSWORD) -> Client:
        return Client(HTTP, user, password, host=self.address)
