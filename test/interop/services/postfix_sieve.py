#!/usr/bin/env python3
"""Debian's Postfix delivers to Sieve scripts, and relays what they send."""

import email
from pathlib import Path

import balancer
import interop
import postfix_server
from interop import murder
from login_client import events
from sieve_site import (drain, fetch, letter, new_node, numbers, put, queue,
                        send)
from polling import until

test = murder.Tests()

ANN, JANE, BOB = (name + "@example.org" for name in ("ann", "jane", "bob"))

MAIN = """
virtual_mailbox_domains = example.org
virtual_transport = lmtp:inet:127.0.0.1:%d
smtpd_sasl_type = dovecot
smtpd_sasl_path = inet:127.0.0.1:%d
smtpd_recipient_restrictions =
  check_recipient_access inline:{gone@example.com=REJECT}
"""


def inbox(node: murder.Node, user: str, count: int) -> list[str]:
    """The subjects, once there are so many."""
    until(lambda: len(events(node, event="delivery", user=user, mailbox="INBOX")
                      ) >= count)
    text = fetch(node, user, "INBOX", "BODY.PEEK[HEADER.FIELDS (SUBJECT)]")
    return sorted(email.message_from_string(part)["Subject"]
                  for part in text.split("}")[1:])


def exercise(node: murder.Node, postfix: postfix_server.Postfix,
             password: Path) -> None:
    def mail(number: int) -> None:
        with postfix.smtp() as client:
            client.sendmail(ANN, [JANE], letter(number, JANE))

    put(node, JANE, f"""
        if header :is "subject" "message 1" {{
            fileinto :create "Work"; redirect "{BOB}"; redirect "a@example.com";
            vacation :subject "Away" "Back on Monday.";
        }} elsif header :is "subject" "message 2" {{ redirect "{BOB}"; }}
        elsif header :is "subject" "message 3" {{
            redirect "gone@example.com";
        }} else {{ ereject "No, thanks."; }}""")
    mail(1)
    assert "AUTH failed: 535" in until(lambda: node.status()["troubles"
                                                             ])[0]["problem"]
    assert len(queue(node)) == 3
    password.write_text(murder.PASSWORD % "relay" + "\n")
    node.ctl("reload")
    assert inbox(node, ANN, 1) == ["Away"]
    assert inbox(node, BOB, 1) == ["message 1"]
    postfix.await_log("to=<a@example.com>")
    assert "sasl_username=relay" in postfix.log()
    assert numbers(node, "Work", JANE) == [1]

    put(node, BOB, f'redirect "{JANE}";')
    mail(2)
    assert inbox(node, JANE, 1) == ["message 2"]
    mail(3)
    until(lambda: events(node, event="outgoing", stored="INBOX"))
    assert numbers(node, user=JANE) == [2, 3]
    mail(4)
    assert inbox(node, ANN, 2) == [
        "Away", "Undelivered Mail Returned to Sender"]
    assert "No, thanks." in fetch(node, ANN, "INBOX", "BODY.PEEK[]")
    drain(node)


@test
def postfix_is_the_source_and_the_relay_with_starttls_and_auth() -> None:
    node, auth_port = new_node(), murder.free_port()
    postfix = postfix_server.Postfix(MAIN % (node.lmtp_port, auth_port))
    interop.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                "-subj", "/CN=localhost", "-addext",
                "subjectAltName=IP:127.0.0.1", "-out", "cert.pem",
                cwd=postfix.config)
    config, password = Path(node.config), Path(node.folder, "password")
    password.write_text("wrong\n")
    config.write_text(config.read_text().replace(
        "listen = {", f'listen = {{ auth = "127.0.0.1:{auth_port}";') + f"""
        smtp = {{ relay = "127.0.0.1:{postfix.submission_port}"; user = "relay";
            password_file = "{password}"; ca = "{postfix.config}/cert.pem"; }};
        """)
    with node, postfix:
        for user in (ANN, JANE, BOB, "relay"):
            node.user(user)
        exercise(node, postfix, password)


@test
def postfix_learns_the_author_only_of_what_murder_writes() -> None:
    postfix = postfix_server.Postfix(master="""
relay-in unix - - y - - smtpd
  -o smtpd_authorized_xclient_hosts=static:all
  -o smtpd_relay_restrictions=permit_mynetworks,reject
  -o mynetworks=127.0.0.0/8""")
    author = "jö=rg@example.org"
    with postfix, new_node(
            f'smtp.relay = "unix:{postfix.private}/relay-in";') as node:
        def relayed(user: str, script: str, number: int) -> str:
            """What Postfix logs about the client."""
            put(node, user, script)
            assert send(node, letter(number, user), user) == ["250"]
            drain(node)
            postfix.await_log(": client=", number)
            return postfix.log().split(": client=")[number].split("\n")[0]

        node.user(JANE)
        login = "sasl_username=" + JANE
        assert relayed(JANE, 'vacation "Away.";', 1).endswith(login)
        assert "sasl" not in relayed(JANE, 'redirect "a@example.com";', 2)
        assert relayed(JANE, 'reject "Nö.";', 3).endswith(login)
        node.user(author)
        assert relayed(author, 'require "enotify"; '
                       'notify "mailto:a@example.com";', 4).endswith(author)


if __name__ == "__main__":
    if reason := postfix_server.missing():
        balancer.skip(reason)
    test.run()
