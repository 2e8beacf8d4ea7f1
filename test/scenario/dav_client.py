"""A small CalDAV and CardDAV client for scenarios, and sample objects.

    node = dav_client.listening(murder.Node())     before the node starts
    john = dav_client.Client(node, "john")
    john.put(john.calendar + "a.ics", dav_client.event("a")).expect(201)
"""

import base64
import http.client
import ssl
import xml.etree.ElementTree as ET
from urllib.parse import quote
from xml.sax.saxutils import escape

import murder

NS = {"D": "DAV:", "C": "urn:ietf:params:xml:ns:caldav",
      "CR": "urn:ietf:params:xml:ns:carddav",
      "CS": "http://calendarserver.org/ns/", "A": "http://apple.com/ns/ical/"}
XMLNS = " ".join('xmlns:%s="%s"' % pair for pair in NS.items())


def configure(node, old, new):
    """Replaces text in the configuration of a node that has not started."""
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    with open(node.config, "w", encoding="utf-8") as file:
        file.write(text.replace(old, new, 1))


def listening(node):
    """Gives a node that has not started `dav_port` and `davs_port`."""
    node.dav_port, node.davs_port = murder.free_port(), murder.free_port()
    configure(node, "listen = {",
              'listen = { dav = "127.0.0.1:%d"; davs = "127.0.0.1:%d";'
              % (node.dav_port, node.davs_port))
    return node


def run_all(test):
    """Returns the exit status, so that a shared node can be stopped cleanly."""
    try:
        return test.run()
    except SystemExit as end:
        return end.code


def calendar(*lines):
    return "".join(line + "\r\n" for line in (
        "BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Murder//tests//EN", *lines,
        "END:VCALENDAR")).encode()


def event(uid, summary="Meeting", start="20270104T100000Z", more=()):
    return calendar("BEGIN:VEVENT", "UID:" + uid, "DTSTAMP:20261201T000000Z",
                    "DTSTART:" + start, "DURATION:PT1H", "SUMMARY:" + summary,
                    *more, "END:VEVENT")


def card(uid, name="Jane Doe", version="3.0"):
    return ("BEGIN:VCARD\r\nVERSION:%s\r\nUID:%s\r\nFN:%s\r\nN:%s;;;;\r\n"
            "END:VCARD\r\n" % (version, uid, name, name)).encode()


def element(name, content="", attributes=""):
    """A document whose root declares the prefixes of NS."""
    return "<%s %s %s>%s</%s>" % (name, XMLNS, attributes, content, name)


def prop(*names):
    return "<D:prop>%s</D:prop>" % "".join("<%s/>" % name for name in names)


def basic(user, password):
    return "Basic " + base64.b64encode(
        ("%s:%s" % (user, password)).encode()).decode()


class Reply:
    def __init__(self, response):
        self.status = response.status
        self.fields = response.headers
        self.body = response.read()
        self.etag = self.fields["ETag"]

    def expect(self, status, precondition=None):
        assert self.status == status, (self.status, self.body[:2000])
        if precondition:
            assert self.find(".//" + precondition) is not None, self.body
        return self

    def find(self, path):
        return ET.fromstring(self.body).find(path, NS)

    def responses(self):
        """href: its prop element with the status 200, or else its status."""
        found = {}
        for response in ET.fromstring(self.expect(207).body).findall(
                "D:response", NS):
            href = response.findtext("D:href", namespaces=NS)
            assert href not in found, href
            found[href] = int(response.findtext(".//D:status",
                                                namespaces=NS).split()[1])
            for propstat in response.findall("D:propstat", NS):
                if " 200 " in propstat.findtext("D:status", namespaces=NS):
                    found[href] = propstat.find("D:prop", NS)
        return found

    def texts(self, path):
        """href: the text at `path` in its properties; None without one."""
        return {href: None if isinstance(found, int)
                else found.findtext(path, namespaces=NS)
                for href, found in self.responses().items()}


class Client:
    """One connection. It is opened again after a response has closed it."""

    def __init__(self, node, user, password=None, tls=False, timeout=90):
        self.fields = {"Authorization": basic(
            user, password or murder.PASSWORD % user)} if user else {}
        name = quote(user or "", safe="@")
        self.principal = "/dav/principals/user/%s/" % name
        self.calendars = "/dav/calendars/user/%s/" % name
        self.addressbooks = "/dav/addressbooks/user/%s/" % name
        self.calendar = self.calendars + "Default/"
        self.addressbook = self.addressbooks + "Default/"
        if tls:
            self.http = http.client.HTTPSConnection(
                "127.0.0.1", node.davs_port, timeout=timeout,
                context=ssl._create_unverified_context())
        else:
            self.http = http.client.HTTPConnection("127.0.0.1", node.dav_port,
                                                   timeout=timeout)

    def close(self):
        self.http.close()

    def request(self, method, path, body=None, **fields):
        """In the name of a field, _ stands for -."""
        fields = {name.replace("_", "-"): value
                  for name, value in fields.items()}
        if isinstance(body, str):
            body = body.encode()
            fields.setdefault("Content-Type", "application/xml")
        try:
            self.http.request(method, path, body, {**self.fields, **fields})
            return Reply(self.http.getresponse())
        except (OSError, http.client.HTTPException):
            self.close()
            raise

    def get(self, path, **fields):
        return self.request("GET", path, **fields)

    def put(self, path, data, **fields):
        fields.setdefault("Content_Type", "text/calendar"
                          if "/calendars/" in path else "text/vcard")
        return self.request("PUT", path, data, **fields)

    def delete(self, path, **fields):
        return self.request("DELETE", path, **fields)

    def propfind(self, path, *names, depth=0):
        return self.request("PROPFIND", path,
                            element("D:propfind", prop(*names)),
                            Depth=str(depth))

    def proppatch(self, path, properties):
        return self.request("PROPPATCH", path, element(
            "D:propertyupdate",
            "<D:set><D:prop>%s</D:prop></D:set>" % properties))

    def report(self, path, name, content):
        return self.request("REPORT", path, element(name, content), Depth="1")

    def sync(self, path, token=""):
        """({href: its ETag, or None if it was deleted}, the next token)"""
        reply = self.report(path, "D:sync-collection", (
            "<D:sync-token>%s</D:sync-token><D:sync-level>1</D:sync-level>"
            % escape(token)) + prop("D:getetag"))
        return reply.texts("D:getetag"), reply.find("D:sync-token").text

    def share(self, path, **privileges):
        """Replaces the ACL: share(path, john="read write")."""
        return self.request("ACL", path, element("D:acl", "".join(
            "<D:ace><D:principal><D:href>/dav/principals/%s/</D:href>"
            "</D:principal><D:grant>%s</D:grant></D:ace>" % (
                name.replace(":", "/") if name.startswith("group:")
                else "user/" + quote(name),
                "".join("<D:privilege><%s/></D:privilege>"
                        % (word if ":" in word else "D:" + word)
                        for word in words.split()))
            for name, words in privileges.items())))
