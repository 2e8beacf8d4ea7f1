"""A real murderd for scenarios: starts, asks, kills it.

    with murder.Node() as node:
        node.user("john")
        imap = node.imap("john")

Everything lives in a temporary directory and on free ports of 127.0.0.1.
$MURDER_BUILD names the build directory ("build" if it is unset).

With shim=True murderd has a disk that forgets: after kill(), power_cut() takes
back what was not synced (test/shim/shim.h). With sick=True, node.sick slows or
hangs its disk and shifts its clock (test/shim/sick.py).
"""

import imaplib
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
BUILD = os.environ.get("MURDER_BUILD", os.path.join(ROOT, "build"))
PASSWORD = "pass-%s-word"
START_S = 30
SHIM = os.path.join(BUILD, "test/shim/faultshim.so")
SICK_SHIM = os.path.join(BUILD, "test/shim/sickshim.so")

sys.path.insert(0, os.path.join(ROOT, "test/shim"))
sys.dont_write_bytecode = True
import mupdate_client  # noqa: E402
from powercut import PowerCut  # noqa: E402
from sick import FAILS, HUNG, Sick  # noqa: E402, F401
from polling import exit_status, until  # noqa: E402
from admin_client import Admin  # noqa: E402


def has_faults():
    """Whether the build has crash points, mutants and tuning."""
    if not os.path.isdir(BUILD):  # as for `test/upgrade --build`
        return False
    with open(os.path.join(BUILD, "config.h"), encoding="utf-8") as file:
        return "#define ENABLE_FAULTS 1" in file.read()


def kind_of_build():
    """For tables of results."""
    kind = "ASan" if "asan" in preload() else "release"
    return kind + (" with faults" if has_faults() else "")


def preload(shims=(SHIM,)):
    """LD_PRELOAD; the runtime of a sanitizer must stand in front."""
    done = subprocess.run(["ldd", os.path.join(BUILD, "murderd")],
                          capture_output=True, text=True, check=True)
    sanitizers = re.findall(r"lib[at]san\S* => (\S+)", done.stdout)
    return " ".join(sanitizers + list(shims))


def foreign_ports():
    """Those that the kernel gives to no client; a listener may have them."""
    path = "/proc/sys/net/ipv4/ip_local_port_range"
    with open(path, encoding="ascii") as file:
        first, last = map(int, file.read().split())
    return [port for port in range(10000, 65536)
            if not first <= port <= last]


CLAIMS = []  # until this process ends


def claim(port):
    """Whether no other test has it: its node may not listen there yet."""
    taken = socket.socket(socket.AF_UNIX)
    try:
        taken.bind("\0murder-test-port-%d" % port)
    except OSError:
        taken.close()
        return False
    CLAIMS.append(taken)
    return True


def free_port():
    """By chance: other tests look for some at the same time."""
    for port in random.sample(foreign_ports(), 1000):
        if not claim(port):
            continue
        with socket.socket() as sock:
            try:
                sock.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise AssertionError("no port is free")


class Lmtp:
    """An LMTP client that knows of one reply per recipient (RFC 2033)."""

    class Refused(AssertionError):
        """Before any octet of the message was sent."""

    def __init__(self, port, host="127.0.0.1", source=None):
        self.sock = socket.create_connection((host, port), 30,
                                             source and (source, 0))
        self.file = self.sock.makefile("rb")
        self.reply()
        self.command("LHLO localhost")

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.file.close()  # it holds the socket open, too
        self.sock.close()

    def reply(self):
        while True:
            line = self.file.readline()
            if not line:
                raise EOFError("connection closed without a reply")
            if line[3:4] != b"-":
                return int(line[:3]), line[4:].decode().strip()

    def command(self, text):
        self.sock.sendall(text.encode() + b"\r\n")
        return self.reply()

    def expect(self, code, text):
        answer = self.command(text)
        if answer[0] != code:
            raise self.Refused(text, answer)

    def deliver(self, sender, recipients, text):
        """The last reply to each recipient: a dict of (code, text)."""
        answers = {}
        self.expect(250, "MAIL FROM:<%s>" % sender)
        for recipient in recipients:
            answers[recipient] = self.command("RCPT TO:<%s>" % recipient)
        accepted = [r for r in recipients if answers[r][0] == 250]
        if not accepted:
            self.command("RSET")
            return answers
        self.expect(354, "DATA")
        text = text.replace(b"\r\n.", b"\r\n..")
        self.sock.sendall(text + b".\r\n")
        for recipient in accepted:
            answers[recipient] = self.reply()
        return answers


def asan_options(options):
    """An environment that adds these to the options of ./check."""
    return {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":" + options}


RECENT_FLAG = re.compile(rb" \\Recent\b|(?<=\()\\Recent ?")
RECENT_COUNT = re.compile(rb"^\* \d+ RECENT")


def without_recent(line):
    """Which session has the flag depends on timing; recent.py tests it."""
    return RECENT_COUNT.sub(b"* 0 RECENT", RECENT_FLAG.sub(b"", line))


class PlainImap(imaplib.IMAP4):
    def readline(self):
        return without_recent(super().readline())


class TlsImap(PlainImap, imaplib.IMAP4_SSL):
    pass


class Node:
    def __init__(self, env=None, settings="", keep=False, shim=False,
                 init=True, hostname="localhost", name="n1", cluster=False,
                 login='plain_without_tls = true; delay = "10ms";',
                 inline=True, sick=False):
        """Without `inline`, small messages are uploaded like large ones."""
        self.folder = tempfile.mkdtemp(prefix="murder-")
        self.data = os.path.join(self.folder, "data")
        self.log = os.path.join(self.folder, "log")
        self.config = os.path.join(self.folder, "murderd.conf")
        self.env = dict(os.environ, **(env or {}))
        if shim:
            self.env.update(LD_PRELOAD=preload(), MURDER_SHIM_DIR=self.data)
        if sick:
            self.sick = Sick(self.data)
            self.env.update(self.sick.env, LD_PRELOAD=preload(
                [SICK_SHIM, SHIM] if shim else [SICK_SHIM]))
        self.process = None
        self.program = [os.path.join(BUILD, "murderd")]
        self.keep = keep
        self.init = init
        self.name = name
        others = ""
        if cluster:  # it may join others, and others may join it
            self.cluster_port = free_port()
            address = "127.0.0.1:%d" % self.cluster_port
            others = 'cluster = [ "%s" ];' % address
            settings += 'cluster_address = "%s";' % address
        if "store" not in settings:
            # a start reads a whole file of the log: slow with sanitizers
            settings += 'store = { wal_segment = "1M"; };'
        if "threads" not in settings:
            # two cores would give one loop, and no test of sessions on two
            settings += "threads = { sessions = 2; };"
        if not inline:
            settings = settings.replace("store = {",
                                        'store = { inline_max = "0";')
        self.imap_port, self.imaps_port, self.lmtp_port, self.mupdate_port = (
            free_port(), free_port(), free_port(), free_port())
        with open(self.config, "w") as out:
            out.write("""data = "%s";
hostname = "%s";
listen = {
    imap = [ "127.0.0.1:%d" ];
    imaps = [ "127.0.0.1:%d" ];
    lmtp = [ "127.0.0.1:%d" ];
    mupdate = [ "127.0.0.1:%d" ];
    %s
};
login = { %s };
%s
""" % (self.data, hostname, self.imap_port, self.imaps_port, self.lmtp_port,
       self.mupdate_port, others, login, settings))

    # life

    def start(self, env=None, init=True):
        if not self.try_start(env, init):
            self.fail("murderd did not start")
        return self

    def try_start(self, env=None, init=True):
        """False if murderd ends before it is ready; it may not hang."""
        env = dict(self.env, **(env or {}))
        # Scripted servers expect only the connections that their test causes.
        env["MURDER_TUNE"] = "probe_ms=0," + env.get("MURDER_TUNE", "")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*self.program, "--config", self.config],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=env)

        def ready():
            # An init that was cut off goes on by itself.
            status = self.try_status()
            return status and (not init or status["initialised"]
                               or self.try_ctl("init", self.name)[0] == 0)

        return self.await_or_end(ready, "murderd hangs at its start") and (
            not init or self.await_port(self.imap_port))

    def await_or_end(self, condition, failure):
        """False if murderd ends before the condition holds."""
        return bool(until(
            condition, lambda: self.fail(failure), START_S, interval=0.02,
            accept=lambda holds: holds or self.process.poll() is not None))

    def await_port(self, port):
        """False if murderd ends before it listens."""
        def listens():
            try:
                socket.create_connection(("127.0.0.1", port), 1).close()
            except OSError:
                return False
            return True

        return self.await_or_end(listens, "port %d stays closed" % port)

    def stop(self):
        """A clean stop; the exit status must be 0."""
        self.process.send_signal(signal.SIGTERM)
        status = exit_status(self.process, 30)
        self.process = None
        if status != 0:
            self.fail("murderd ended with status %d" % status)
        if ("planted_bugs" not in self.env.get("MURDER_TUNE", "")
                and os.path.isfile(self.log)):
            lines = re.findall("event=(?:job_failed|sandbox_output).*",
                               self.log_text())
            assert not lines, "\n".join(lines[:60])

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process = None

    def roll_back(self, copy):
        """Puts a copy of the data directory back unnoticed, as a disk can."""
        for entry in os.scandir(self.data):
            (shutil.rmtree if entry.is_dir() else os.unlink)(entry.path)
        shutil.copytree(copy, self.data, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("stamp"))

    def power_cut(self, mode, seed):
        """murderd is dead; what it has not synced is lost or torn."""
        return PowerCut(self.data, mode, seed).run()

    def log_text(self):
        with open(self.log, errors="replace") as log:
            return log.read()

    def diagnosis(self):
        """The status and the end of the log, for a wait that has failed."""
        return self.run_ctl("status").stdout + self.log_text()[-4000:]

    def await_log(self, text):
        until(lambda: text in self.log_text(),
              lambda: self.fail("the log does not say: " + text), START_S)

    def fail(self, text):
        with open(self.log, errors="replace") as log:
            sys.stderr.write("".join(log.readlines()[-30:]))
        raise AssertionError(text)

    def __enter__(self):
        return self.start(init=self.init)

    def __exit__(self, kind, value, trace):
        try:
            if self.process and kind is None:
                self.stop()
            elif self.process:
                status = self.process.poll()
                self.kill()
                sys.stderr.write(open(self.log, errors="replace").read()[-4000:])
                if status is not None:
                    sys.stderr.write("it had ended, with status %d\n" % status)
        finally:
            if not self.keep:
                shutil.rmtree(self.folder, ignore_errors=True)

    # the admin socket, for polling: a start of murderctl costs far more CPU

    def try_status(self):
        """As `murderctl --json status`; None if murderd does not give it."""
        try:
            with Admin(self, 120) as admin:
                return (admin.ask("status") or {}).get("result")
        except (FileNotFoundError, ConnectionError, BlockingIOError):
            return None

    def status(self):
        """murderctl waits for a socket that is not there, or says why not."""
        return self.try_status() or self.ctl("status")

    # murderctl

    def run_ctl(self, *words, stdin="", seconds=120):
        return subprocess.run(
            [os.path.join(BUILD, "murderctl"), "--socket",
             os.path.join(self.data, "admin.sock"), *words],
            input=stdin, capture_output=True, text=True, timeout=seconds)

    def ctl_text(self, *words, stdin=""):
        """What a person reads."""
        done = self.run_ctl(*words, stdin=stdin)
        if done.returncode != 0:
            self.fail("murderctl %s: status %d, %r" % (
                " ".join(words), done.returncode, done.stderr))
        return done.stdout

    def try_ctl(self, *words, stdin=""):
        done = self.run_ctl("--json", *words, stdin=stdin)
        try:
            answer = json.loads(done.stdout) if done.stdout.strip() else {}
        except ValueError:
            answer = {"text": done.stdout}
        answer.setdefault("stderr", done.stderr)
        return done.returncode, answer

    def ctl(self, *words, stdin=""):
        status, answer = self.try_ctl(*words, stdin=stdin)
        if status != 0:
            self.fail("murderctl %s: status %d, %r" % (" ".join(words), status,
                                                       answer))
        return answer

    def user(self, name):
        """Gives the mail group that the user has got."""
        return self.ctl("user", "add", name,
                        stdin=PASSWORD % name + "\n")["group"]

    def sweep(self):
        """Drops bodies; soon after a start it waits by itself."""
        return self.ctl("sweep")

    def settle_claims(self):
        """Until no MOVE to another group is left open: all of the log is
        applied, and what it has begun was carried out."""
        def settled():
            return not any(group.get("claims")
                           or not group["leader"]
                           or group["applied_index"] < group["last_index"]
                           for group in self.status()["groups"])

        until(settled, lambda: self.fail("a MOVE is left open"), START_S,
              interval=0.02)

    def verify(self):
        answer = self.ctl("verify")
        if answer["findings"] != 0:
            self.fail("verify: %r" % answer)
        return answer

    # clients

    def imap(self, user=None, tls=False):
        if tls:
            context = ssl._create_unverified_context()
            client = TlsImap("127.0.0.1", self.imaps_port,
                             ssl_context=context, timeout=30)
        else:
            client = PlainImap("127.0.0.1", self.imap_port, timeout=30)
        if user:
            client.login(user, PASSWORD % user)
        return client

    def lmtp(self):
        return Lmtp(self.lmtp_port)

    def cyrus_user(self, name):
        """Speaks for all servers of a Cyrus murder; has no mailbox here."""
        def added():  # fails until all nodes know of each other
            return self.try_ctl("user", "add", "--no-mailbox", name,
                                stdin=PASSWORD % name + "\n")[0] == 0

        def allowed():
            return self.try_ctl("mupdate", "allow", name, "*",
                                "--authoritative")[0] == 0

        until(added, self.diagnosis, START_S)
        until(allowed, self.diagnosis, START_S)

    def try_mupdate(self):
        """None while the node refuses MUPDATE: it has no leader, or has not
        caught up since its start."""
        try:
            return mupdate_client.Client(self.mupdate_port)
        except ConnectionRefusedError:
            return None

    def mupdate(self, user=None):
        """Waits until the node accepts MUPDATE; see try_mupdate."""
        client = until(self.try_mupdate,
                       lambda: self.fail("MUPDATE stays refused"), START_S,
                       interval=0.02)
        if user:
            client.plain(user, PASSWORD % user)
        return client


class Tests:
    """Collects functions and reports them in TAP.

    The arguments name the tests to run, or after --except those to leave out.
    """

    def __init__(self, wanted=None):
        self.tests = []
        self.wanted = sys.argv[1:] if wanted is None else wanted

    def __call__(self, function):
        self.tests.append(function)
        return function

    def run(self):
        import traceback
        failed = 0
        excepting = "--except" in self.wanted
        for test in self.tests:
            if self.wanted and (test.__name__ in self.wanted) == excepting:
                continue
            try:
                test()
                print("ok", test.__name__, flush=True)
            except Exception as error:
                failed += 1
                traceback.print_exc()
                # ./check quotes the last line, and CI may keep no more.
                frames = traceback.extract_tb(error.__traceback__)[1:4]
                print(*("%s:%d:" % (os.path.basename(frame.filename),
                                    frame.lineno) for frame in frames),
                      repr(error)[:500], file=sys.stderr, flush=True)
                print("not ok", test.__name__, flush=True)
        sys.exit(1 if failed else 0)


def ok(answer):
    """The data of an imaplib answer, which must be OK."""
    kind, data = answer
    assert kind == "OK", answer
    return data


def message(number, size=0):
    """A message that can be told from others, with CRLF line ends."""
    text = ("From: john@example.org\r\nTo: jane@example.org\r\n"
            "Subject: message %d\r\nMessage-ID: <%d@example.org>\r\n"
            "Date: Tue, 24 Nov 2026 18:00:00 +0000\r\n\r\n" % (number, number))
    line = "line of message %d\r\n" % number
    text += line
    text += line * -((len(text) - size) // len(line))  # until it has `size`
    return text.encode()


def noise(number, size):
    """A message that takes its size on the disk: it cannot be compressed."""
    text = random.Random(number).randbytes(size).translate(None, b"\0\r\n")
    return message(number) + b"".join(
        text[at:at + 900] + b"\r\n" for at in range(0, len(text), 900))
