"""A site of deploy/site on three machines, set up by the manual's commands."""

import concurrent.futures
import contextlib
import email.utils
import functools
import imaplib
import re
import shutil
import smtplib
import time
from collections.abc import Callable, Iterator

import containers
import machines
import murder
import outside
from compose_site import ANY_CERTIFICATE
from machines import Machine
from polling import until

DOMAIN = "example.org"
JANE, BOSS, POSTMASTER = (name + "@" + DOMAIN
                          for name in ("jane", "boss", "postmaster"))
STRANGER = "sam@" + outside.REMOTE
PASSWORD = "correct horse battery"
FLOATING = machines.NETWORK + "100"
CLIENT_S = 30
CONTAINERS = ("murder", "murder-haproxy", "murder-postfix", "murder-rspamd",
              "murder-webmail", "murder-keepalived")
# Nothing answers for these lists, and compiling the rules takes a minute.
OFFLINE = {
    **{name + ".conf": "enabled = false;\n"
       for name in ("rbl", "fuzzy_check", "asn", "phishing")},
    "options.inc": "disable_hyperscan = true;\ndisable_monitored = true;\n",
}


def manual(first_words: str) -> str:
    """The one command of the manual that begins so."""
    text = (containers.ROOT / "docs/deploy/site.md").read_text()
    found = set(re.findall(rf"^{re.escape(first_words)}(?:.*[\\&]\n)*.*", text,
                           re.M))
    assert len(found) == 1, (first_words, found)
    return str(found.pop())


def message(author: str, to: str, *fields: str) -> tuple[str, str]:
    """A mark that only this message has, and its text."""
    mark = email.utils.make_msgid(domain="mark." + outside.REMOTE)
    return mark, "\r\n".join((
        f"From: {author}", f"To: {to}", "Subject: The plan for Monday",
        f"Date: {email.utils.formatdate()}", f"Message-ID: {mark}", *fields, "",
        "We meet at nine in the small room, and talk about next year's budget.",
        f"Please bring the figures of your own team. Reference: {mark}", ""))


def smtp(address: str, port: int = 25, seconds: float = CLIENT_S) -> smtplib.SMTP:
    return smtplib.SMTP(address, port, "mx." + outside.REMOTE, seconds)


@contextlib.contextmanager
def submission(address: str, user: str,
               seconds: float = CLIENT_S) -> Iterator[smtplib.SMTP]:
    with smtp(address, 587, seconds) as client:
        client.starttls(context=ANY_CERTIFICATE)
        client.login(user, PASSWORD)
        yield client


@contextlib.contextmanager
def imap(address: str, user: str, folder: str = "INBOX",
         seconds: float = CLIENT_S) -> Iterator[imaplib.IMAP4]:
    with imaplib.IMAP4_SSL(address, ssl_context=ANY_CERTIFICATE,
                           timeout=seconds) as client:
        client.login(user, PASSWORD)
        if client.select(folder)[0] != "OK":
            raise imaplib.IMAP4.error("SELECT is refused")
        yield client


def texts(address: str, user: str, folder: str = "INBOX") -> list[bytes]:
    with imap(address, user, folder) as client:
        return [part[1] for part in client.uid("FETCH", "1:*", "BODY.PEEK[]")[1]
                if isinstance(part, tuple)]


class Site:
    def __init__(self, witness: bool = False, *lines: str) -> None:
        """`lines` replace those of site.conf."""
        machines.install_compose()
        containers.enter("site")
        self.witness, self.lines = witness, lines
        machines.make_network()
        self.all = [Machine(f"mx{n}", 10 + n) for n in (1, 2, 3)]
        self.servers = self.all[:2] if witness else self.all
        self.first = self.all[0]
        self.dns, self.remote = outside.Dns(), outside.MailServer()
        for machine in self.all:
            self.dns.add_host(f"{machine.name}.{DOMAIN}", machine.address)
            machine.power_on()
        for machine in self.servers:
            self.dns.add_host("mail." + DOMAIN, machine.address)
        self.dns.restart()
        self.tests = murder.Tests()
        self.printed = ""

    def configure(self) -> None:
        command = manual("./murder-site new")
        self.first.run("sh", "-ec", command.replace(" mx3", " --witness mx3")
                       if self.witness else command)
        file = self.first.settings / "site.conf"
        for line in self.lines:
            file.write_text(re.sub(rf"(?m)^#?{line.partition('=')[0]}=.*", line,
                                   file.read_text()))
        for name, text in OFFLINE.items():
            (self.first.settings / "rspamd" / name).write_text(text)
        for machine in self.all[1:]:
            shutil.copytree(self.first.settings, machine.settings)

    def up(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda machine: machine.run(
                "sh", "-ec", manual("podman-compose up")), self.all))

    @functools.cache  # noqa: B019
    def start(self) -> None:
        began = time.monotonic()
        self.configure()
        self.up()
        self.printed = self.first.run("sh", "-ec",
                                      manual("podman exec murder murder-site"))
        self.await_health()
        print(f"# a healthy site after {time.monotonic() - began:.0f} s")
        self.dns.publish(DOMAIN, self.printed)
        for user in (JANE, BOSS):
            self.first.ctl("user", "add", user, stdin=PASSWORD)
        self.first.ctl("user", "passwd", POSTMASTER, stdin=PASSWORD)

    def await_health(self) -> None:
        for machine in self.all:
            until(functools.partial(machine.ctl, "status", "--check", check=False),
                  "a healthy site", 120, interval=1,
                  accept=lambda line: line.startswith("MURDER OK")
                  and "may_fail=1 nodes=3 " in line)

    def receive(self, text: str, sender: str = STRANGER, to: str = JANE,
                at: Machine | None = None) -> None:
        with smtp((at or self.first).address) as client:
            client.sendmail(sender, to, text)

    def folder_of(self, mark: str, user: str = JANE) -> tuple[str, bytes]:
        """Where the message has arrived, and its text."""
        found: list[tuple[str, bytes]] = until(lambda: [
            (folder, text) for folder in ("INBOX", "Junk")
            for text in texts(self.first.address, user, folder)
            if mark.encode() in text], mark, interval=0.5)
        assert len(found) == 1, found
        return found[0]

    def test(self, function: Callable[[], None]) -> None:
        @self.tests
        @functools.wraps(function)
        def case() -> None:
            try:
                self.start()
                function()
            except Exception:
                for machine in self.all:
                    for name in CONTAINERS if machine.process else ():
                        print(f"---- {machine.name} {name}\n"
                              + machine.log(name, "--tail=5")[-1500:], flush=True)
                raise
