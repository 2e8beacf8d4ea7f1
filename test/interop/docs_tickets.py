"""The steps of test/docs for docs/tickets.md.

Debian's Postfix has the files of docs/postfix.md, and reaches n1 through its
Unix sockets. It discards mail for other sites.
"""

import re
import smtplib
import subprocess
from pathlib import Path

import postfix_server
from interop import murder

JANE, STOLEN = "jane@example.org", "stolen"
PAGE = Path(murder.ROOT, "docs/postfix.md").read_text()
missing = postfix_server.missing


def block(title):
    return re.search(r"```ini\n#[^\n]*%s\n(.*?)```" % title, PAGE, re.S)[1]


class Steps:
    """Part of Site, whose methods it uses."""

    postfix = None

    def given_postfix(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.postfix = postfix_server.Postfix(block("main.cf"),
                                              block("master.cf"))
        sockets = "".join(re.findall(r".*unix:.*\n", block("of Postfix")))
        sockets = sockets.replace("/var/spool/postfix", str(self.postfix.queue))
        sockets = sockets.replace("=postfix", "=%d" % postfix_server.UID)
        config = Path("n1/etc/murder/murderd.conf")
        config.write_text(re.sub(r"\tlmtp = .*\n", sockets, config.read_text(),
                                 count=1))
        self.run("n1", "systemctl restart murderd")
        self.step_await_well()
        self.run("n1", f"""murderctl domain add example.org
            echo {STOLEN} | murderctl user add {JANE}
            for user in bob carol; do murderctl user add $user@example.org
            done""")
        self.postfix.start()

    def end_postfix(self):
        if self.postfix:
            print(self.postfix.log()[-2000:])
            self.postfix.__exit__(None)

    def imap(self, user, folder, command):
        return self.run("n2", f"curl -sSk -u {user}:{self.answer} "
                        f"imaps://n2/{folder} -X '{command}' || true")

    def send(self, client, sender, recipient):
        """Returns the message's number when Postfix has handed it on."""
        number = self.postfix.log().count(": removed")
        with client:
            client.sendmail(sender, recipient, murder.message(number))
        self.postfix.await_log(": removed", number + 1)
        return number

    def step_arrives(self, address, user, sender="a@example.net"):
        number = self.send(self.postfix.smtp(), sender, address)
        assert re.search(r"SEARCH \d", self.imap(
            user, "INBOX", f"SEARCH HEADER Message-ID <{number}@"))

    def step_sends(self, user):
        self.send(self.postfix.submission(user, self.answer), user,
                  "friend@example.net")

    def step_steal(self):
        self.run("n1", f"""echo 'redirect "thief@example.net";' >/run/script
            murderctl sieve put --activate {JANE} rules /run/script""")
        self.thief = self.postfix.submission(JANE, STOLEN, "127.0.0.66")
        self.thief.sendmail(JANE, "victim@example.net", murder.message(0))
        self.postfix.await_log(": removed")

    def step_thief_is_out(self):
        try:
            self.thief.sendmail(JANE, "victim@example.net", murder.message(0))
        except smtplib.SMTPRecipientsRefused as refusal:
            [(code, _)] = refusal.recipients.values()
            assert code == 421, refusal
        else:
            raise AssertionError("the thief's session still sends")
        self.step_sends(JANE)
        self.step_arrives(JANE, JANE)

    def step_lose_message(self):
        self.step_arrives(JANE, JANE, "boss@example.net")
        self.imap(JANE, "INBOX", "UID MOVE 3 Trash")

    def step_phone_fails(self):
        self.imap(JANE, "", "SELECT Gesendet")
