"""A message that takes the way of a user's: submission, the filter, Postfix's
queue, LMTP and IMAP."""

import email.utils
import imaplib
import smtplib
import socket
import ssl
import time

from . import settings
from .settings import Settings

USER = "site-probe"
WAIT_S = 20
# The node's own checks judge the certificate, and the host is this machine.
ANY_CERTIFICATE = ssl.create_default_context()
ANY_CERTIFICATE.check_hostname = False
ANY_CERTIFICATE.verify_mode = ssl.CERT_NONE
HOST = "127.0.0.1"
GREETINGS = {25: b"220", 587: b"220", 143: b"* OK", 4190: b'"'}


def account(site: Settings) -> tuple[str, str]:
    return f"{USER}@{site.domain}", settings.derive("probe")


def check_greetings() -> None:
    """Of the ports that the message does not take."""
    for port, wanted in GREETINGS.items():
        try:
            with socket.create_connection((HOST, port), WAIT_S) as link:
                greeting = link.recv(4096)
        except OSError as error:
            raise OSError(f"port {port}: {error}") from None
        if not greeting.startswith(wanted):
            raise OSError(f"port {port} greets with {greeting[:80]!r}")


def await_header(client: imaplib.IMAP4, name: str) -> bytes:
    deadline = time.monotonic() + WAIT_S
    while time.monotonic() < deadline:
        client.noop()
        if uids := client.uid("SEARCH", "HEADER", "Message-ID", name)[1][0]:
            return repr(client.uid("FETCH", uids.split()[0],
                                   "BODY.PEEK[HEADER]")).encode()
        time.sleep(0.1)
    raise OSError(f"it has not arrived within {WAIT_S} s")


def send_and_read(site: Settings, me: str) -> float:
    """The seconds that it took. Raises OSError or an error of imaplib."""
    address, password = account(site)
    name = email.utils.make_msgid(domain=me)
    check_greetings()
    with imaplib.IMAP4_SSL(HOST, ssl_context=ANY_CERTIFICATE,
                           timeout=WAIT_S) as client:
        client.login(address, password)
        client.select()
        with smtplib.SMTP_SSL(HOST, local_hostname=me, timeout=WAIT_S,
                              context=ANY_CERTIFICATE) as sender:
            sender.login(address, password)
            began = time.monotonic()
            sender.sendmail(address, address, (
                f"From: {address}\r\nTo: {address}\r\nSubject: Probe of {me}\r\n"
                f"Date: {email.utils.formatdate()}\r\nMessage-ID: {name}\r\n"
                "Auto-Submitted: auto-generated\r\n\r\nThis tests the site.\r\n"))
        header = await_header(client, name)
        seconds = time.monotonic() - began
        # Also the earlier ones that came too late.
        uids = client.uid("SEARCH", "HEADER", "Message-ID", f"@{me}>")[1][0]
        uids = uids.decode().replace(" ", ",")
        client.uid("STORE", uids, "+FLAGS.SILENT", r"(\Deleted)")
        client.uid("EXPUNGE", uids)
    if b"DKIM-Signature" not in header:
        raise OSError("it was not signed")
    return seconds
