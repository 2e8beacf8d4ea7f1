"""A load balancer in front of Murder, with the files of etc/load-balancers.

The files run unchanged: each test has a private network with their addresses,
and a private /etc. That needs root. Debian's packages are unpacked and not
installed, since they would start a service.

    balancer.py KIND CLIENT    runs CLIENT.py through it, in that network
"""

import atexit
import glob
import imaplib
import os
import re
import runpy
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile

import interop
from interop import murder

import cluster  # after interop, which sets the path
import perimeter
from polling import until

FILES = os.path.join(murder.ROOT, "etc", "load-balancers")
CLIENTS = ("python", "curl", "mbsync", "neomutt", "imapflow", "swaks")
CLIENT = "192.0.2.7"
MONITOR_PORT = 8080
TOP = "MURDER_BALANCER"  # in the environment: where the packages are
UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
           "--mount-proc")
PRIVATE = """
ip link set lo up
ip address add 10.0.0.1/24 dev lo
ip address add %s/32 dev lo
cp -a /etc "$1/private-etc"
mount --bind "$1/private-etc" /etc
for folder in /run /var/log /var/lib; do
    mount -t tmpfs -o mode=755 tmpfs $folder
done
rm -rf /etc/nginx /etc/haproxy /etc/murder
mkdir -p /etc/nginx/modules-enabled /etc/haproxy /etc/murder /etc/ssl/private \\
    /run/haproxy /var/log/nginx /var/lib/nginx
id haproxy || useradd --system --user-group haproxy
""" % CLIENT


def write(path, text):
    with open(path, "w", encoding="utf-8") as out:
        out.write(text)


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def skip(reason):
    print("ok all # SKIP " + reason)
    sys.exit()


def enter(packages, npm=True):
    """Runs this program again in its namespaces; returns only there."""
    if TOP in os.environ:
        interop.run("sh", "-ec", PRIVATE, "sh", os.environ[TOP])
        write("/etc/murder/nginx.secret", perimeter.SECRET + "\n")
        return
    if subprocess.run([*UNSHARE, "true"], capture_output=True,
                      check=False).returncode != 0:
        skip("needs root, for a private network")
    with tempfile.TemporaryDirectory(prefix="balancer.") as top:
        os.chmod(top, 0o755)
        try:
            interop.run(os.path.join(murder.ROOT, "tools/unpack"), top,
                        *packages)
        except (AssertionError, subprocess.TimeoutExpired):
            skip("apt-get cannot download " + packages[0])
        if npm and (not sys.argv[1:]
                    or any("imapflow" in word for word in sys.argv)):
            fill_npm_cache(top)
        sys.exit(subprocess.run([*UNSHARE, sys.executable, *sys.argv],
                                env={**os.environ, TOP: top},
                                check=False).returncode)


def fill_npm_cache(top):
    """The private network has no registry."""
    for name in ("package.json", "package-lock.json"):
        shutil.copy(os.path.join(interop.HERE, name), top)
    interop.run("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund",
                "--ignore-scripts", cwd=top)


def dependencies(package, prefix):
    """The libraries that a package needs, whatever this release calls them."""
    text = interop.run("apt-cache", "depends", package).decode()
    return re.findall(r"Depends: (%s\S*)" % prefix, text)


def enter_with_haproxy(npm=True):
    libraries = dependencies("haproxy", "lib(?:lua|opentracing|jemalloc)")
    for library in list(libraries):
        libraries += dependencies(library, "libopentracing")
    enter(["haproxy", *libraries], npm)


class Balancer:
    """Runs with the certificate of `node`, which the clients verify."""

    def __init__(self, node):
        self.top = os.environ[TOP]
        self.certificate = read(interop.certificate(node))
        self.key = read(os.path.join(node.data, "tls", "key.pem"))
        self.log = os.path.join(node.folder, "balancer.log")
        self.process = None

    def __enter__(self):
        libraries = ":".join(glob.glob(self.top + "/usr/lib/*-linux-gnu*")
                             + [self.top + "/usr/lib"])
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.prepare(), stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, env={"LD_LIBRARY_PATH": libraries})
        until(self.listens, "the balancer")
        return self

    def listens(self):
        assert self.process.poll() is None, read(self.log)
        with socket.socket() as sock:
            return sock.connect_ex(("127.0.0.1", 993)) == 0

    def __exit__(self, kind, value, trace):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(perimeter.WAIT_S)
        if kind:
            sys.stderr.write(read(self.log)[-3000:])


class Haproxy(Balancer):
    file = "haproxy.cfg"

    def prepare(self):
        write("/etc/haproxy/mail.pem", self.certificate + self.key)
        return [self.top + "/usr/sbin/haproxy", "-db", "-f",
                os.path.join(FILES, self.file)]


class Nginx(Balancer):
    def prepare(self):
        write("/etc/ssl/mail.pem", self.certificate)
        write("/etc/ssl/private/mail.key", self.key)
        write("/etc/nginx/murder-secret.conf",
              'auth_http_header X-Auth-Key "%s";\n' % perimeter.SECRET)
        write("/etc/nginx/modules-enabled/all.conf", "".join(
            "load_module %s;\n" % path
            for path in glob.glob(self.top + "/usr/lib/nginx/modules/*.so")))
        self.log = "/var/log/nginx/error.log"
        return [self.top + "/usr/sbin/nginx", "-g", "daemon off;", "-c",
                os.path.join(FILES, "nginx.conf")]


class Node(murder.Node):
    """Node n1, n2 or n3 of the examples. Its ports are the balancer's."""

    def __init__(self, name="n1", **options):
        super().__init__(name=name, **options)
        self.address = "10.0.0.1" + name[1:]
        self.imap_port, self.imaps_port, self.lmtp_port = 143, 993, 24
        write(self.config,
              read(os.path.join(FILES, "murderd.conf")).replace(
                  "10.0.0.11", self.address)
              + 'data = "%s"; hostname = "localhost"; login.delay = "10ms";'
              'cluster_address = "%s:2005"; store.wal_segment = "1M";'
              % (self.data, self.address))

    def await_port(self, port):
        self.await_readiness("ready")
        return True

    def await_readiness(self, word):
        perimeter.await_readiness(MONITOR_PORT, word, self.address)

    def imap(self, user=None, tls=False):
        if tls:
            return super().imap(user, tls)
        client = imaplib.IMAP4("127.0.0.1", self.imap_port, timeout=30)
        client.starttls(ssl._create_unverified_context())
        if user:
            client.login(user, murder.PASSWORD % user)
        return client


class Cluster(cluster.Cluster):
    def new_node(self):
        self.made += 1
        self.nodes.append(Node("n%d" % self.made, init=self.made == 1))
        return self.nodes[-1]

    def logins(self):
        """How many logins of CLIENT through the balancer each node has."""
        line = r"event=login .* ip=%s .* tls=yes via=10.0.0.1\n" % CLIENT
        return [len(re.findall(line, perimeter.log_of(node)))
                for node in self.nodes]

    def serving(self, count=6):
        """The nodes that `count` clients reach; None if one is refused."""
        before = self.logins()
        for _ in range(count):
            try:
                with connect() as client:
                    if not client.login("john").startswith("OK"):
                        return None
            except (OSError, EOFError):
                return None
        return {node.name for node, old, new
                in zip(self.nodes, before, self.logins(), strict=True)
                if new > old}

    def await_serving(self, *names):
        until(lambda: self.serving() == set(names),
              "clients on %s only" % " ".join(names))


def connect():
    """A client from the address CLIENT, after the greeting."""
    client = perimeter.connect_imap(993, tls=True, source=CLIENT,
                                    host="10.0.0.1")
    client.line()
    return client


def nodes_come_and_go(murders):
    """What both balancers must do; leaves n2 as the only node."""
    n1, n2, n3 = murders.nodes
    murders.await_serving("n1", "n2", "n3")
    kept = [connect() for _ in range(6)]
    for client in kept:
        assert client.login("john").startswith("OK")
    n1.ctl("node", "drain", "n1")
    murders.await_serving("n2", "n3")
    for client in kept:
        client.ok("SELECT INBOX")
        client.close()
    n1.ctl("node", "undrain", "n1")
    murders.await_serving("n1", "n2", "n3")
    murders.settle()
    n3.kill()
    murders.await_serving("n1", "n2")
    with n2.lmtp() as lmtp:
        assert lmtp.deliver("a@example.org", ["john@localhost"],
                            murder.message(1))["john@localhost"][0] == 250
    n1.kill()
    n2.await_readiness("no_majority")


def add_client_tests(test, kind):
    """One test for each interop client."""
    for name in CLIENTS:
        def passes(name=name):
            out = interop.run(sys.executable, __file__, kind.__name__, name,
                              timeout=600).decode()
            assert re.search("^ok ", out, re.M) and "not ok" not in out, out
        passes.__name__ = name + "_passes"
        test(passes)


def run_client(kind, name):
    class Behind(Node):
        balancer = None

        def start(self, *words, **options):
            super().start(*words, **options)
            self.balancer = kind(self).__enter__()
            atexit.register(self.balancer.process.terminate)
            return self

        def __exit__(self, *exception):
            self.balancer.__exit__(*exception)
            super().__exit__(*exception)

    murder.Node = Behind
    sys.argv = [interop.program(name)]
    runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    run_client({"Haproxy": Haproxy, "Nginx": Nginx}[sys.argv[1]], sys.argv[2])
