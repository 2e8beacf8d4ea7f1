"""A whole site: three nodes, and the machine mx with slapd, Postfix, HAProxy
and Roundcube. Postfix and HAProxy get the files of docs/postfix.md.
"""

import json
import os
import re
import smtplib
import ssl
from email.message import EmailMessage
from pathlib import Path

import browser
import lifecycle
import murder
from machines import ADDRESSES, COMMAND_S, Machine, Network
from polling import until

MX = ADDRESSES["mx"]
PEOPLE = "ou=people,dc=example,dc=org"
USERS = ("jane", "john", "mary", "mike")
CERTIFICATE = "/etc/ssl/site.pem"
KEY = "/etc/ssl/private/site.key"

IMAPS_PROXY = """
listen imaps
    bind :993
    server n1 10.0.0.11:993 track map/n1
    server n2 10.0.0.12:993 track map/n2
    server n3 10.0.0.13:993 track map/n3
"""

SLAPD_TLS = """\
dn: cn=config
changetype: modify
add: olcTLSCertificateFile
olcTLSCertificateFile: /etc/ldap/site.pem
-
add: olcTLSCertificateKeyFile
olcTLSCertificateKeyFile: /etc/ldap/site.key
-
add: olcSecurity
olcSecurity: ssf=1
"""


def manual_file(path: str) -> str:
    page = Path(murder.ROOT, "docs/postfix.md").read_text(encoding="utf-8")
    [text] = re.findall(f"```ini\n(# {path}\n.*?)```", page, re.S)
    return str(text)


# ---- setting up ----

def share_certificate(mx: Machine, nodes: list[Machine]) -> None:
    mx.run(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
        -nodes -subj /CN=mail.example.org -keyout {KEY} -out {CERTIFICATE} \
        -addext subjectAltName=DNS:mail.example.org""")
    for machine in (mx, *nodes):
        for path in (CERTIFICATE, KEY):
            machine.write(path, mx.run("cat " + path))
        machine.run(f"""chmod 600 {KEY}
            cat {CERTIFICATE} >>/etc/ssl/certs/ca-certificates.crt""")


def start_slapd(mx: Machine) -> None:
    people = "".join(f"""
dn: uid={name},{PEOPLE}
objectClass: inetOrgPerson
cn: {name}
sn: {name}
userPassword: {murder.PASSWORD % name}
""" for name in USERS)
    mx.run(f"""
        runuser -u openldap -- slapadd
        install -o openldap -m 600 {CERTIFICATE} {KEY} /etc/ldap/
        systemctl start slapd""",
           f"dn: {PEOPLE}\nobjectClass: organizationalUnit\n" + people)
    mx.run("ldapmodify -Y EXTERNAL -H ldapi:///", SLAPD_TLS)


def status(node: Machine) -> dict[str, object]:
    return dict(json.loads(node.run("murderctl --json status"))["health"])


def form_cluster(nodes: list[Machine], package: str) -> None:
    """Joining nodes run the command that the first `setup` has printed."""
    command = (f"murderctl setup --cluster first --domain example.org "
               f"--ldap ldap://mail.example.org --ldap-base {PEOPLE} "
               f"--mta {MX}")
    for node in nodes:
        lifecycle.install(node, package)
        printed = node.run(
            f"{command} --yes --certificate {CERTIFICATE} --key {KEY} "
            f"--private-address {node.address}")
        node.run("systemctl enable --now murderd")
        if node is nodes[0]:
            [command] = re.findall("murderctl setup --cluster join .*", printed)
            node.run("murderctl init n1; murderctl quota default 1M")
        else:
            token = nodes[0].run("murderctl token create " + node.name)
            node.run(re.findall(r"murderctl join \S+$", token, re.M)[0])
    until(lambda: status(nodes[0])["may_fail"] == 1, "three replicas",
          COMMAND_S, interval=0.3)


def start_postfix(mx: Machine) -> None:
    mx.run("cp /usr/share/postfix/main.cf.debian /etc/postfix/main.cf")
    for path in ("/etc/postfix/main.cf", "/etc/postfix/master.cf"):
        mx.write(path, manual_file(path), "a")
    path = "/etc/haproxy/haproxy.cfg"
    mx.write(path, manual_file(path) + IMAPS_PROXY)
    mx.run(f"""
        postconf myhostname=mx.example.org mydestination= mynetworks= \
            inet_protocols=ipv4 smtpd_peername_lookup=no \
            smtpd_tls_cert_file={CERTIFICATE} smtpd_tls_key_file={KEY}
        systemctl daemon-reload
        systemctl start postfix
        systemctl start haproxy""")


def start_roundcube(mx: Machine) -> None:
    mx.write("/etc/roundcube/config.inc.php", """
        $config['imap_host'] = 'ssl://mail.example.org';
        $config['imap_conn_options'] = [
            'ssl' => ['cafile' => '/etc/ssl/site.pem']];""", "a")
    mx.run(f"""systemd-run --unit=roundcube --uid=www-data \
        php -S {MX}:8000 -t /var/lib/roundcube/public_html""")
    until(lambda: mx.succeeds(f"curl -sSf http://{MX}:8000/"), "Roundcube",
          COMMAND_S, interval=0.3)


# ---- what users do ----

def submit(sender: str, recipient: str, subject: str) -> None:
    """The message takes a quarter of the quota."""
    message = EmailMessage()
    message["From"] = sender + "@example.org"
    message["To"] = recipient + "@example.org"
    message["Subject"] = subject
    message.set_content(f"Hello {recipient}, from {sender}.")
    message.add_attachment(os.urandom(192_000), "application", "octet-stream")
    with smtplib.SMTP(MX, 587, "client.test", COMMAND_S) as smtp:
        smtp.starttls(context=ssl._create_unverified_context())
        smtp.ehlo()
        try:
            smtp.login(sender, "wrong")
            raise AssertionError("a wrong password was accepted")
        except smtplib.SMTPAuthenticationError as refusal:
            assert refusal.smtp_code == 535, refusal
        smtp.login(sender, murder.PASSWORD % sender)
        smtp.send_message(message)


def check_recipients(known: str) -> None:
    with smtplib.SMTP(MX, 25, "other.test", COMMAND_S) as smtp:
        smtp.ehlo()
        smtp.mail("somebody@example.net")
        for name, code in (("nobody", 550), (known, 250)):
            reply = smtp.rcpt(name + "@example.org")
            assert reply[0] == code, (name, reply)


def read_in_roundcube(page: browser.Browser, sender: str, user: str,
                      subject: str) -> None:
    page.devtools("Network.clearBrowserCookies")
    page.open(f"http://{MX}:8000/")
    page.type("#rcmloginuser", user)
    page.type("#rcmloginpwd", murder.PASSWORD % user)
    page.click("#rcmloginsubmit")
    page.await_text("#messagelist .subject", subject)
    for use in ("sent", "drafts", "trash", "junk", "archive"):
        page.await_text("#mailboxlist li", use.title())
    page.await_text("#rcmquotadisplay", "25%")
    page.click("#messagelist tr.message td.subject")
    page.frame("#messagecontframe")
    page.await_text("#messagebody", f"Hello {user}, from {sender}.")
    page.frame()


def exchange_mail(mx: Machine, page: browser.Browser, sender: str,
                  recipient: str) -> None:
    """Neither user has an account in the cluster yet."""
    submit(sender, recipient, "Grüße an " + recipient)
    check_recipients(sender)
    until(lambda: mx.succeeds(f"journalctl | grep 'to=<{recipient}@.*status='"),
          "the delivery", COMMAND_S, interval=0.3)
    mx.run(f"journalctl | grep 'to=<{recipient}@.*status=sent'")
    read_in_roundcube(page, sender, recipient, "Grüße an " + recipient)


def run(network: Network, package: str) -> None:
    mx, *nodes = (Machine(network, name) for name in ("mx", "n1", "n2", "n3"))
    share_certificate(mx, nodes)
    start_slapd(mx)
    form_cluster(nodes, package)
    start_postfix(mx)
    start_roundcube(mx)
    resolves = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE " + MX
    with browser.Browser([resolves]) as page:
        exchange_mail(mx, page, "john", "jane")

        nodes[0].pull_plug()

        def marked_down():
            return mx.succeeds("journalctl -u haproxy | grep 'map/n1 is DOWN'")

        until(marked_down, "HAProxy to notice", COMMAND_S, interval=0.3)
        read_in_roundcube(page, "john", "jane", "Grüße an jane")
        exchange_mail(mx, page, "mike", "mary")
        page.screenshot(os.path.dirname(package) + "/roundcube.png")
    assert status(nodes[1])["may_fail"] == 0
