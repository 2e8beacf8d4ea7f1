"""The rest of the Internet, for a site: the DNS, and another mail server."""

import base64
import re
import socketserver
import subprocess
import threading
from typing import NamedTuple

import containers
from containers import run
from machines import OUTSIDE
from polling import until

REMOTE = "example.net"  # its mail server is the test
DEBIAN_PYTHON = "/usr/bin/python3"


class Dns:
    """dnsmasq, which answers NXDOMAIN for all that it has not been told."""

    def __init__(self) -> None:
        self.process: subprocess.Popen[bytes] | None = None
        self.lines = {"hosts": [f"mx-host={REMOTE},mx.{REMOTE}",
                                f"host-record=mx.{REMOTE},{OUTSIDE}",
                                f'txt-record={REMOTE},"v=spf1 mx -all"']}

    def add_host(self, name: str, address: str) -> None:
        self.lines["hosts"].append(f"host-record={name},{address}")

    def publish(self, zone: str, text: str) -> None:
        """Replaces a zone by the records that `murderctl dns` has printed."""
        self.lines[zone] = []
        for name, kind, data in re.findall(
                r"^(\S+)\.\s+(?:\d+\s+)?(?:IN\s+)?(MX|TXT|SRV|CNAME)\s+(.*)", text,
                re.M):
            words = [word.removesuffix(".") for word in data.split()]
            self.lines[zone].append({
                "MX": "mx-host={0},{2},{1}", "SRV": "srv-host={0},{4},{3},{1},{2}",
                "CNAME": "cname={0},{1}", "TXT": "txt-record={0},{texts}",
            }[kind].format(name, *words,
                           texts=",".join(re.findall(r'"[^"]*"', data))))
        self.restart()

    def restart(self) -> None:
        if self.process:
            self.process.terminate()  # it ends its children, which have the port
            self.process.wait()
        file = containers.folder() / "dnsmasq.conf"
        file.write_text("".join(line + "\n" for lines in self.lines.values()
                                for line in lines))
        self.process = subprocess.Popen(
            ["dnsmasq", "--keep-in-foreground", f"--conf-file={file}",
             "--no-resolv", "--no-hosts", "--local=/#/", "--bind-interfaces",
             f"--listen-address={OUTSIDE}", "--except-interface=lo", "--pid-file=",
             "--user=root"])
        until(lambda: run("getent", "hosts", "mx." + REMOTE, check=False))


class Mail(NamedTuple):
    client: str
    sender: str
    recipients: list[str]
    text: bytes


class Session(socketserver.StreamRequestHandler):
    server: "MailServer"

    def handle(self) -> None:
        addresses: list[str] = []
        self.wfile.write(b"220 mx.example.net\r\n")
        for line in self.rfile:
            verb, reply = line[:4].upper(), b"250 ok\r\n"
            address = re.search(rb"<(.*?)>", line)
            if verb == b"MAIL":
                addresses = []
            if address and b"unknown@" in line and verb == b"RCPT":
                reply = b"550 5.1.1 no such user\r\n"
            elif address:
                addresses.append(address[1].decode())
            elif verb == b"DATA":
                self.wfile.write(b"354 go on\r\n")
                text = b""
                while (part := self.rfile.readline()) != b".\r\n":
                    if not part:
                        return
                    text += part.removeprefix(b".")
                self.server.mails.append(Mail(self.client_address[0], addresses[0],
                                              addresses[1:], text))
            elif verb == b"QUIT":
                self.wfile.write(b"221 bye\r\n")
                return
            self.wfile.write(reply)


class MailServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True

    def __init__(self) -> None:
        super().__init__((OUTSIDE, 25), Session)
        self.mails: list[Mail] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def having(self, mark: str) -> list[Mail]:
        return [mail for mail in self.mails if mark.encode() in mail.text]

    def await_mail(self, mark: str) -> Mail:
        found: list[Mail] = until(lambda: self.having(mark), mark)
        return found[0]


def signer(text: bytes) -> str:
    """The domain of a signature that python3-dkim accepts; empty if there is no
    signature. A bad one fails."""
    header = re.search(rb"^DKIM-Signature:(?s:.*?)\bd=([^;]+)",
                       text.partition(b"\r\n\r\n")[0], re.M | re.I)
    if not header:
        return ""
    run(DEBIAN_PYTHON, "-c", "import base64, dkim, sys; "
        "assert dkim.verify(base64.b64decode(sys.stdin.read()))",
        stdin=base64.b64encode(text).decode())
    return header[1].decode()


def spf(mail: Mail) -> str:
    return run(DEBIAN_PYTHON, "-c", "import spf, sys; "
               "print(spf.check2(sys.argv[1], sys.argv[2], 'unknown')[0])",
               mail.client, mail.sender).strip()
