#!/usr/bin/env python3
"""What Thunderbird, Outlook and Apple's devices are told; `murderctl dns`."""

import contextlib
import http.client
import json
import plistlib
import uuid
from pathlib import Path
from urllib.parse import quote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

import murder
import planted
from dav_client import run_all
from perimeter import listen

test = murder.Tests()

SERVERS = """servers = [ "imaps://mail.a.test", "imap://mail.a.test:1143",
    "submission://smtp.a.test", "sieve://mail.a.test",
    "https://web.a.test/" ];"""
ODD = "j+<é>&\"@a.test"
SCHEMAS = "http://schemas.microsoft.com/exchange/autodiscover/"
OUTLOOK = "/Autodiscover/Autodiscover.xml"


def reload(settings):
    Path(NODE.config).write_text(BASE + "autoconfig = { %s };" % settings)
    return NODE.try_ctl("reload")


def get(path, body=None, status=200):
    with contextlib.closing(http.client.HTTPConnection(
            "127.0.0.1", PORT, timeout=60)) as connection:
        connection.request("GET" if body is None else "POST", path, body)
        response = connection.getresponse()
        assert response.status == status, (path, response.status)
        return response.read()


def discover(address, schema="outlook"):
    return f"""<Autodiscover xmlns="{SCHEMAS}{schema}/requestschema/2006">
        <Request><EMailAddress>{escape(address)}</EMailAddress></Request>
        </Autodiscover>""".encode()


def rows(document, path, *names):
    return [[element.findtext("{*}" + name) for name in names]
            for element in ElementTree.fromstring(document).iterfind(path)]


@test
def it_is_off_until_valid_servers_are_named():
    for url, fault in (("imaps://a", "submission"), ("lmtp://a", "lmtp://a"),
                       ("smtp://a:587", "smtp://a:587"),
                       ("imaps://a<b", "a<b"), ("imaps://a:0", "a:0")):
        status, answer = reload('servers = [ "%s" ];' % url)
        assert status == 1 and fault in str(answer), answer
    get("/mail/config-v1.1.xml", status=401)
    assert "autoconfig.servers" in NODE.try_ctl("dns", "a.test")[1]["text"]


@test
def thunderbird_gets_the_servers_in_order():
    reload(SERVERS + 'name = "A & B";')
    for path in ("/mail/config-v1.1.xml?emailaddress=" + quote(ODD),
                 "/.well-known/autoconfig/mail/config-v1.1.xml"):
        assert rows(get(path), "*", "displayName") == [["A & B"]]
        assert rows(get(path), "*/*[@type]", "hostname", "port", "socketType",
                    "username") == [
            ["mail.a.test", "993", "SSL", "%EMAILADDRESS%"],
            ["mail.a.test", "1143", "STARTTLS", "%EMAILADDRESS%"],
            ["smtp.a.test", "587", "STARTTLS", "%EMAILADDRESS%"]]


@test
def outlook_gets_one_server_of_each_kind():
    reload(SERVERS + 'login = "local_part";')
    login = ODD.split("@")[0]
    assert rows(get(OUTLOOK, discover(ODD)), ".//{*}Protocol", "Type", "Port",
                "Encryption", "LoginName") == [
        ["IMAP", "993", "SSL", login], ["SMTP", "587", "TLS", login]]
    pointer = "/autodiscover/autodiscover.json/v1.0/j@a.test?Protocol="
    assert json.loads(get(pointer + "AutodiscoverV1"))["Url"] == (
        "https://web.a.test:443" + OUTLOOK.lower())
    get(pointer + "ActiveSync", status=404)
    get(OUTLOOK, discover(ODD, "mobilesync"), 404)
    get(OUTLOOK, status=405)
    for body in (b"", b"<a", discover(""), discover("jane"),
                 b"<!DOCTYPE a>" + discover(ODD)):
        get(OUTLOOK, body, 400)


@test
def a_bug_in_the_xml_parser_costs_one_request():
    if not murder.has_faults():
        return
    reload(SERVERS)
    get(OUTLOOK, discover("xml-crashes@a.test"), 500)
    planted.reported(NODE, "autodiscover", "crashes")
    assert b"j@a.test" in get(OUTLOOK, discover("j@a.test").decode().encode(
        "utf-16"))


@test
def an_apple_profile_has_mail_calendars_and_contacts():
    reload(SERVERS)
    profile = plistlib.loads(
        get("/mail.mobileconfig?emailaddress=" + quote(ODD)))
    mail, calendars, contacts = profile["PayloadContent"]
    assert mail["EmailAddress"] == calendars["CalDAVUsername"] == ODD
    assert mail["OutgoingMailServerPortNumber"] == 587
    assert contacts["CardDAVHostName"] == "web.a.test"
    blank = plistlib.loads(get("/mail.mobileconfig"))
    assert "EmailAddress" not in blank["PayloadContent"][0]
    assert len({uuid.UUID(payload["PayloadUUID"]) for payload in (
        profile, mail, calendars, contacts, blank)}) == 5
    get("/mail.mobileconfig?emailaddress=a%0A@b", status=400)


@test
def dns_prints_the_lines_of_a_zone():
    reload(SERVERS)
    assert NODE.ctl_text("dns", "b.test").split() == """
        _imaps._tcp.b.test.        IN SRV 0 1 993 mail.a.test.
        _imap._tcp.b.test.         IN SRV 1 1 1143 mail.a.test.
        _submission._tcp.b.test.   IN SRV 2 1 587 smtp.a.test.
        _sieve._tcp.b.test.        IN SRV 3 1 4190 mail.a.test.
        _caldavs._tcp.b.test.      IN SRV 4 1 443 web.a.test.
        _carddavs._tcp.b.test.     IN SRV 4 1 443 web.a.test.
        _autodiscover._tcp.b.test. IN SRV 4 1 443 web.a.test.
        autoconfig.b.test.         IN CNAME web.a.test.""".split()
    assert NODE.try_ctl("dns", "b test")[0] == 1


if __name__ == "__main__":
    NODE = murder.Node(env=planted.ENV)
    PORT = listen(NODE, "dav")
    BASE = Path(NODE.config).read_text()
    with NODE:
        STATUS = run_all(test)
    raise SystemExit(STATUS)
