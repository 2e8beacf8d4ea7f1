"""What the tests of proxies, certificates and the HTTP listener share."""

import http.client
import os
import re
import socket
import struct
import urllib.parse

import murder
from connection import Connection
from imap_client import Imap
from polling import until

WAIT_S = 60
V2 = b"\r\n\r\n\0\r\nQUIT\n"
TLS_TLV = b"\x20\0\5\1\0\0\0\1"
LOCAL = V2 + b"\x20\0\0\0"
SECRET = "0123456789abcdef0123"


def configure(node, text):
    """Adds settings to a node that does not run yet."""
    with open(node.config, "a", encoding="utf-8") as out:
        out.write(text + "\n")


def listen(node, service, options="", address=None):
    """One more address for a service; returns its port."""
    port = murder.free_port()
    entry = '"%s %s"' % (address or "127.0.0.1:%d" % port, options)
    entry = entry.replace(' "', '"')
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    if " %s = [" % service not in text:
        text = text.replace("listen = {", "listen = { %s = [ ];" % service)
    with open(node.config, "w", encoding="utf-8") as out:
        out.write(text.replace(" %s = [" % service,
                               " %s = [ %s," % (service, entry)))
    return port


def with_secret(node):
    """Lets the node answer /nginx/auth; returns the path of the secret."""
    path = os.path.join(node.folder, "secret")
    with open(path, "w", encoding="ascii") as out:
        out.write(SECRET + "\n")
    configure(node, 'nginx.secret_file = "%s";' % path)
    return path


def nginx_fields(user, password=None, **changes):
    """What NGINX sends; a change to None leaves the field out."""
    fields = {"X-Auth-Key": SECRET, "Auth-Method": "plain",
              "Auth-Protocol": "imap", "Auth-Login-Attempt": "1",
              "Client-IP": "192.0.2.1", "Auth-SSL": "on",
              "Auth-User": urllib.parse.quote(user),
              "Auth-Pass": urllib.parse.quote(password
                                              or murder.PASSWORD % user)}
    fields.update((name.replace("_", "-"), value)
                  for name, value in changes.items())
    return {name: value for name, value in fields.items() if value is not None}


def v1(address, port=40000):
    family, server = ("TCP6", "::1") if ":" in address else ("TCP4", "10.0.0.1")
    return ("PROXY %s %s %s %d 143\r\n"
            % (family, address, server, port)).encode()


def v2(address, port=40000, tlvs=b""):
    six = ":" in address
    packed = socket.inet_pton(socket.AF_INET6 if six else socket.AF_INET,
                              address)
    body = packed + bytes(len(packed)) + struct.pack("!HH", port, 143) + tlvs
    return V2 + struct.pack("!BBH", 0x21, 0x21 if six else 0x11,
                            len(body)) + body


def connect(where, header=b"", tls=False, **options):
    """A raw connection that begins with `header`."""
    return Connection(where, header, tls, may_reset=True, **options)


def connect_imap(where, header=b"", tls=False, **options):
    """The same for IMAP. The greeting is not read yet."""
    return Imap(where, header=header, tls=tls, greet=False, may_reset=True,
                **options)


def get(port, path, fields=None, host="127.0.0.1"):
    """(status, fields, text) of one request."""
    connection = http.client.HTTPConnection(host, port, timeout=WAIT_S)
    try:
        connection.request("GET", path, headers=fields or {})
        response = connection.getresponse()
        return response.status, response.headers, response.read().decode()
    finally:
        connection.close()


def await_readiness(port, word, host="127.0.0.1"):
    """Until /health/ready says "ready", or gives this reason."""
    def says():
        status, _, text = get(port, "/health/ready", host=host)
        serves = text == "ready\n" or text.startswith("degraded: ")
        assert status == (200 if serves else 503), (status, text)
        return text.startswith(word)
    until(says, "/health/ready to say " + word)


def log_of(node):
    with open(node.log, errors="replace") as file:
        return file.read()


def await_event(node, pattern):
    """Until a line of the log matches the regular expression."""
    return until(lambda: re.search(pattern, log_of(node)), pattern)
