"""What the tests of proxies, certificates and the HTTP listener share."""

import http.client
import os
import re
import socket
import ssl
import struct
import urllib.parse

import murder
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


class Client:
    """A connection that begins with `header`; `port` may be a path."""

    def __init__(self, port, header=b"", tls=False, source="127.0.0.1",
                 host="127.0.0.1"):
        if isinstance(port, str):
            self.sock = socket.socket(socket.AF_UNIX)
            self.sock.settimeout(WAIT_S)
            self.sock.connect(port)
        else:
            self.sock = socket.create_connection((host, port), WAIT_S,
                                                 (source, 0))
        self.sock.sendall(header)
        self.file = self.sock.makefile("rb")
        if tls:
            self.start_tls()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.file.close()
        self.sock.close()

    def start_tls(self):
        self.file.close()
        self.sock = ssl._create_unverified_context().wrap_socket(self.sock)
        self.file = self.sock.makefile("rb")

    def line(self):
        """Empty if the connection was closed."""
        try:
            return self.file.readline().decode(errors="replace")
        except ConnectionResetError:
            return ""

    def until(self, *starts):
        """The lines up to one that begins so, or up to the end."""
        text = ""
        while True:
            line = self.line()
            text += line
            if not line or line.startswith(starts):
                return text

    def command(self, text):
        self.sock.sendall(b"a %s\r\n" % text.encode())
        return self.until("a ")

    def login(self, user, password=None):
        return self.command('LOGIN "%s" "%s"'
                            % (user, password or murder.PASSWORD % user))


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
        assert status == (200 if text == "ready\n" else 503), (status, text)
        return text.startswith(word)
    until(says, "/health/ready to say " + word)


def log_of(node):
    with open(node.log, errors="replace") as file:
        return file.read()


def await_event(node, pattern):
    """Until a line of the log matches the regular expression."""
    return until(lambda: re.search(pattern, log_of(node)), pattern)
