"""POP3 and ManageSieve for tests: listeners on a node, and strict clients.

    node = line_clients.listening(murder.Node())     before it starts
    pop = line_clients.Pop3(node.pop3_port, "jane")
    sieve = line_clients.Sieve(node.sieve_port, "jane")
"""

import base64
import os
import re
import socket
import ssl
from pathlib import Path

import murder


def listening(node, options=""):
    """Gives the node pop3_port, pop3s_port and sieve_port."""
    lines = ""
    for name in ("pop3", "pop3s", "sieve"):
        port = murder.free_port()
        setattr(node, name + "_port", port)
        lines += '    %s = [ "127.0.0.1:%d%s" ];\n' % (name, port, options)
    config = Path(node.config)
    config.write_text(config.read_text().replace(
        "listen = {\n", "listen = {\n" + lines, 1))
    return node


def all_listening(nodes):
    for node in nodes.nodes:
        listening(node)
    return nodes


def plain(user, password=None, target=""):
    text = "%s\0%s\0%s" % (target, user, password or murder.PASSWORD % user)
    return base64.b64encode(text.encode()).decode()


class Lines:
    def __init__(self, port, host="127.0.0.1", first=b"", seconds=120):
        self.sock = socket.create_connection((host, port), seconds)
        self.sock.sendall(first)
        self.file = self.sock.makefile("rb")

    def start_tls(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        self.sock = context.wrap_socket(self.sock)
        self.file = self.sock.makefile("rb")

    def send(self, text):
        self.sock.sendall(
            (text if isinstance(text, bytes) else text.encode()) + b"\r\n")

    def line(self):
        """Without its end; None when the server has closed."""
        line = self.file.readline()
        assert line == b"" or line.endswith(b"\r\n"), line
        return line[:-2] if line else None

    def close(self):
        self.file.close()
        self.sock.close()


class Pop3(Lines):
    def __init__(self, port, user=None, password=None, tls=False, **options):
        super().__init__(port, **options)
        if tls:
            self.start_tls()
        assert self.line().startswith(b"+OK")
        if user:
            self.ok("USER " + user)
            self.ok("PASS " + (password or murder.PASSWORD % user))

    def command(self, text):
        self.send(text)
        return self.line().decode()

    def ok(self, text):
        reply = self.command(text)
        assert reply.startswith("+OK"), (text, reply)
        return reply[4:]

    def data(self):
        lines = []
        while (line := self.line()) != b".":
            lines.append(line.removeprefix(b".") + b"\r\n")
        return b"".join(lines)

    def get(self, text):
        self.ok(text)
        return self.data()

    def column(self, command):
        return [line.split()[1]
                for line in self.get(command).decode().splitlines()]

    def quit(self):
        self.ok("QUIT")
        assert self.line() is None
        self.close()


def uidls(port, user, **options):
    pop = Pop3(port, user, **options)
    found = pop.column("UIDL")
    pop.quit()
    return found


def write_maildir(folder, count):
    """As Dovecot leaves it; the second message has a saved UIDL."""
    (folder / "cur").mkdir(parents=True)
    lines = ["3 V77 N%d" % (count + 1)]
    for uid in range(1, count + 1):
        path = folder / "cur" / ("17000000%02d.M1.host:2,S" % uid)
        path.write_bytes(murder.message(uid))
        os.utime(path, (1700000000, 1700000000))
        lines.append("%d %s:17000000%02d.M1.host" % (
            uid, "Psaved " if uid == 2 else "", uid))
    (folder / "dovecot-uidlist").write_text("\n".join(lines) + "\n")


class Sieve(Lines):
    def __init__(self, port, user=None, password=None, **options):
        super().__init__(port, **options)
        self.capabilities = self.reply()[0]
        if user:
            self.ok('AUTHENTICATE "PLAIN" "%s"' % plain(user, password))

    def reply(self):
        """The lines, with literals in place, and the status."""
        lines = []
        while True:
            line = self.line()
            while size := re.search(rb"\{(\d+)\}$", line):
                rest = self.file.read(int(size[1]))
                line = line[:size.start()] + rest
                line += self.line()
                if line.endswith(rest):
                    break
            if re.match(rb"(OK|NO|BYE)\b", line):
                return lines, line.decode()
            lines.append(line.decode())

    def command(self, text, script=None):
        if script is not None:
            text += " {%d+}\r\n%s" % (len(script.encode()), script)
        self.send(text)
        return self.reply()

    def ok(self, text, script=None):
        lines, status = self.command(text, script)
        assert status.startswith("OK"), (text, status)
        return lines

    def status(self, text, script=None):
        return self.command(text, script)[1]
