"""A small IMAP server with the faults of real ones, as a migration's source.

    with odd_server.Server() as old:
        old.folder(b"INBOX").add(murder.message(1))
        old.register(node)

Every valid name logs in to the same mail. It knows only the commands that read,
and records all others in `forbidden`.
"""

import base64
import contextlib
import dataclasses
import re
import socketserver
import threading

DATE = b"07-Mar-2019 10:20:30 -0330"


@dataclasses.dataclass
class Message:
    text: bytes
    flags: bytes = b""
    date: bytes = DATE
    size: int = None    # RFC822.SIZE, if it is wrong
    fault: str = None   # "omit", "nil", "no", "hang up", "cut once"
    modseq: int = 1


class Folder:
    def __init__(self, uidvalidity):
        self.uidvalidity = uidvalidity
        self.uidnext = 1
        self.modseq = 1
        self.messages = {}
        self.attributes = b""
        self.acl = b"jane lrswipkxtea"
        self.readable = True
        self.unlisted = 0  # messages that it counts but does not list

    def change(self):
        self.modseq += 1
        return self.modseq

    def add(self, text, uid=None, **fields):
        uid = uid or self.uidnext
        self.uidnext = uid + 1
        self.messages[uid] = Message(text, modseq=self.change(), **fields)
        return self

    def store(self, uid, flags):
        self.messages[uid].flags = flags
        self.messages[uid].modseq = self.change()

    def expunge(self, uid):
        del self.messages[uid]
        self.change()


def literal(text):
    return b"{%d}\r\n%s" % (len(text), text)


def in_set(uid, text):
    ranges = (part.replace(b"*", b"4294967295").split(b":")
              for part in text.split(b","))
    return any(int(ends[0]) <= uid <= int(ends[-1]) for ends in ranges)


class Session(socketserver.StreamRequestHandler):
    wbufsize = -1
    selected = None

    def send(self, line):
        self.wfile.write(line + b"\r\n")

    def words(self):
        """The next command; its lists are split like the rest."""
        words = []
        while line := self.rfile.readline():
            size = re.search(rb"\{(\d+)\+\}\r\n$", line)
            for quoted, atom in re.findall(
                    rb'("(?:\\.|[^"\\])*")|(\S+)',
                    line[:size.start()] if size else line):
                words.append(atom or re.sub(rb"\\(.)", rb"\1", quoted[1:-1]))
            if not size:
                break
            words.append(self.rfile.read(int(size[1])))
        return words

    def handle(self):
        try:
            self.send(b"* OK [CAPABILITY %s] hello" % self.server.capabilities)
            self.wfile.flush()
            while words := self.words():
                self.command(*words)
                self.wfile.flush()
        except (EOFError, ConnectionError):
            pass

    def finish(self):
        with contextlib.suppress(ConnectionError):
            super().finish()

    def command(self, tag, name, *args):
        self.server.hook(name, args)
        run = getattr(self, "do_" + name.decode().lower(), None)
        if run is None:
            self.server.forbidden.append(name)
        answer = self.server.refusal((name, *args)) or (
            run(*args) if run else b"BAD no such command")
        self.send(tag + b" " + (answer or b"OK done"))

    def do_capability(self):
        self.send(b"* CAPABILITY " + self.server.capabilities)

    def do_authenticate(self, _, response):
        fields = base64.b64decode(response).split(b"\0")
        self.server.logins.append(fields)
        if self.server.reads_authzid and b":" in fields[0]:
            return b"NO [AUTHORIZATIONFAILED] invalid name"
        return None

    def do_close(self):
        pass

    do_logout = do_close

    def do_namespace(self):
        self.send(b'* NAMESPACE (("%s" "%s")) NIL NIL'
                  % (self.server.prefix, self.server.separator))

    def do_list(self, _, pattern):
        for name, folder in list(self.server.folders.items()):
            if name == pattern or (pattern.endswith(b"*")
                                   and name.startswith(pattern[:-1])):
                self.send(b'* LIST (%s) "%s" %s' % (
                    folder.attributes, self.server.separator, literal(name)))

    def do_lsub(self, *_):
        for name in self.server.subscribed:
            self.send(b'* LSUB () "%s" %s' % (self.server.separator,
                                              literal(name)))

    def find(self, name):
        folder = self.server.folders.get(name)
        return folder if folder and folder.readable else None

    def do_status(self, name, *items):
        if not (folder := self.find(name)):
            return b"NO cannot open it"
        self.send(b"* STATUS %s (MESSAGES %d UIDNEXT %d UIDVALIDITY %d%s)" % (
            literal(name), len(folder.messages), folder.uidnext,
            folder.uidvalidity, b" HIGHESTMODSEQ %d" % folder.modseq
            if b"HIGHESTMODSEQ)" in items else b""))
        return None

    def do_getacl(self, name):
        if folder := self.find(name):
            self.send(b"* ACL %s %s" % (literal(name), folder.acl))

    def do_examine(self, name, *condstore):
        self.selected = folder = self.find(name)
        if not folder:
            return b"NO cannot open \x1b[31mit {5}"
        self.send(b"* %d EXISTS" % (len(folder.messages) + folder.unlisted))
        self.send(b"* OK [UIDVALIDITY %d] ." % folder.uidvalidity)
        self.send(b"* OK [UIDNEXT %d] ." % folder.uidnext)
        if condstore:
            self.send(b"* OK [HIGHESTMODSEQ %d] ." % folder.modseq)
        return None

    def do_uid(self, verb, uids, *items):
        items = b" ".join(items)
        if verb != b"FETCH" or b"BODY[" in items:
            self.server.forbidden.append(items)
        since = re.search(rb"CHANGEDSINCE (\d+)", items)
        rows = [(b"* %d FETCH (" % number, uid, message) for number,
                (uid, message) in enumerate(self.selected.messages.items(), 1)
                if in_set(uid, uids)
                and (not since or message.modseq > int(since[1]))]
        if b"BODY" in items:
            return self.send_bodies(rows)
        for start, uid, message in reversed(rows):
            size = len(message.text) if message.size is None else message.size
            date = (b'INTERNALDATE "%s" ' % message.date
                    if b"INTERNALDATE" in items else b"")
            self.send(start + date + b"FLAGS (%s) RFC822.SIZE %d%s UID %d)" % (
                message.flags, size, b" MODSEQ (%d)" % message.modseq
                if b"MODSEQ" in items else b"", uid))
        return None

    def send_bodies(self, rows):
        for start, uid, message in rows:
            body = b"NIL" if message.fault == "nil" else literal(message.text)
            if message.fault == "no":
                return b"NO [SERVERBUG] read error"
            if message.fault == "hang up":
                self.send(b"* BYE internal error")
                raise EOFError
            if message.fault == "cut once":
                message.fault = None
                self.wfile.write(start + b"BODY[] " + body[:-10])
                raise EOFError
            if message.fault != "omit":
                self.server.sent += 1
                self.send(start + b'BODY[] %s INTERNALDATE "%s" UID %d)'
                          % (body, message.date, uid))
        return None


class Server(socketserver.ThreadingTCPServer):
    """`hook(command, arguments)` runs before each command."""

    daemon_threads = True

    def __init__(self, extensions=b"", prefix=b"", separator=b"/"):
        super().__init__(("127.0.0.1", 0), Session)
        self.capabilities = (b"IMAP4rev1 SASL-IR AUTH=PLAIN NAMESPACE "
                             + extensions).strip()
        self.prefix = prefix
        self.separator = separator
        self.folders = {}
        self.subscribed = []
        self.forbidden = []
        self.sent = 0  # messages
        self.hook = lambda command, arguments: None
        self.refusal = lambda words: None  # or the reply to a command
        self.reads_authzid = True
        self.logins = []  # the fields of PLAIN
        self.folder(b"INBOX")

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,),
                         daemon=True).start()
        return self

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()
        assert not self.forbidden, self.forbidden

    def folder(self, name, uidvalidity=None):
        if name not in self.folders:
            self.folders[name] = Folder(uidvalidity or 100 + len(self.folders))
        return self.folders[name]

    def register(self, node, name="old"):
        node.ctl("backend", "add", name, "--imap",
                 "127.0.0.1:%d" % self.server_address[1], "--tls", "none",
                 "--user", "master", stdin="secret\n")
