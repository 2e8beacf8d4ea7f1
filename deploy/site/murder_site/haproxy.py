"""HAProxy, through which every program and client reaches every other.

It prefers this machine's program. Otherwise it goes to another machine's
HAProxy, through a tunnel whose key comes from the site's secret.
"""

import base64
import signal
import socket
from pathlib import Path
from typing import NamedTuple, NoReturn

from . import processes, settings
from .processes import CERTIFICATE, SHARED, output
from .settings import Settings

TUNNEL_PORT = 2006
TUNNEL = "tunnel.invalid"  # SNI names a service in this domain
PRIVATE = Path("/run/haproxy")
HEALTH = SHARED / "haproxy/health"
# Roundcube's source address (RFC 7600). It names its clients by ID.
WEBMAIL_SOURCE = "192.0.0.8"
ED25519_PKCS8 = "302e020100300506032b657004220420"  # before the seed: RFC 8410

# Each program's socket for checks, and what HAProxy asks there.
PROGRAMS = {
    "ready": ("node/monitor", "option httpchk GET /health/ready"),
    "live": ("node/monitor", "option httpchk GET /health/live"),
    "postfix": ("postfix/ping",
                "option tcp-check\n\ttcp-check expect string protocol"),
    "rspamd": ("rspamd/learn", "option httpchk GET /ping"),
    "webmail": ("webmail/http", "option httpchk GET /webmail/ping"),
}


class Service(NamedTuple):
    socket: str  # in the shared volume
    program: str  # a key of PROGRAMS
    binds: tuple[int | str, ...] = ()  # public ports, and sockets
    options: str = ""  # for its servers
    # If no node is ready, users can still read mail, or delete some.
    or_live: bool = False


NAMED = "send-proxy-v2"
CUT = "on-marked-down shutdown-sessions"
SERVICES = {
    "smtp": Service("postfix/smtp", "postfix", (25,), NAMED),
    "submission": Service("postfix/submission", "postfix", (587,), NAMED),
    "submissions": Service("postfix/submissions", "postfix", (465,), NAMED),
    "relay": Service("postfix/nodes", "postfix", ("for-node/relay",), CUT),
    "milter": Service("rspamd/milter", "rspamd", ("for-postfix/milter",)),
    "imap": Service("node/imap", "ready", (143,), NAMED, True),
    "imaps": Service("node/imaps", "ready", (993,), NAMED, True),
    "sieve": Service("node/sieve", "ready", (4190,), NAMED, True),
    "acme": Service("node/acme", "ready", (80,), NAMED, True),
    "plain": Service("node/plain", "ready", ("webmail-imap/imap",), NAMED, True),
    "lmtp": Service("node/lmtp", "ready", ("for-postfix/lmtp",)),
    "policy": Service("node/policy", "ready", ("for-postfix/policy",), CUT),
    "auth": Service("node/auth", "ready", ("for-postfix/auth",), CUT),
    "map": Service("node/map", "ready", ("for-postfix/map", "for-rspamd/map"),
                   CUT),
    # The frontends https and learn-* choose these.
    "web": Service("node/web", "ready", or_live=True),
    "webmail": Service("webmail/http", "webmail"),
    "learn": Service("rspamd/learn", "rspamd"),
}
HTTP = ("web", "webmail")

GLOBAL = f"""\
global
	log stdout format raw daemon
	user haproxy
	group haproxy
	# It would reserve memory for all the files that a runtime allows.
	fd-hard-limit 200000
	stats socket {SHARED}/haproxy/stats mode 600 level admin expose-fd listeners

defaults
	mode tcp
	balance leastconn
	option allbackups
	timeout connect 3s
	timeout check 2s
	timeout http-request 30s
	timeout http-keep-alive 60s
	# Longer than Murder's idle_timeout
	timeout client 35m
	timeout server 35m
	retries 3
	option redispatch 1
	# A machine without power closes no connection.
	option srvtcpka
	srvtcpka-idle 10s
	srvtcpka-intvl 3s
	srvtcpka-cnt 3
	default-server inter 1s fastinter 500ms fall 2 rise 2
"""
CREDENTIALS = f"crt {PRIVATE}/tunnel.pem ca-file {PRIVATE}/ca.pem verify required"


def bind(where: int | str, options: str = "") -> str:
    if isinstance(where, str):
        return f"\tbind {SHARED}/{where} mode 666 {options}\n"
    text = f"\tbind 0.0.0.0:{where} {options}\n"
    if socket.has_dualstack_ipv6():
        text += f"\tbind :::{where} v6only {options}\n"
    return text


def through_tunnel(name: str, address: str, service: str, options: str) -> str:
    return (f"\tserver {name} {address}:{TUNNEL_PORT} ssl {CREDENTIALS} "
            f"sni str({service}.{TUNNEL}) send-proxy-v2 tcp-ut 20s {options}\n")


def watchers(peers: dict[str, str]) -> str:
    """Each HAProxy checks its own programs, and tells the others."""
    text = ("frontend health\n\tmode http\n" + bind("haproxy/health")
            + "\thttp-request return status 200 if { path /haproxy }\n"
            + "\thttp-request return status 200 if { path /serves } "
            "{ nbsrv(ready) gt 0 } { nbsrv(postfix) gt 0 } "
            "{ nbsrv(rspamd) gt 0 }\n"
            + "\thttp-request return status 200 if { path /reads } "
            "{ nbsrv(live) gt 0 }\n")
    for program in PROGRAMS:
        text += (f"\thttp-request return status 200 if {{ path /{program} }} "
                 f"{{ srv_is_up(own-{program}/own) }}\n")
    text += "\thttp-request return status 503\n"
    for program, (path, check) in PROGRAMS.items():
        text += (f"backend own-{program}\n\t{check}\n"
                 f"\tserver own {SHARED}/{path} check\n")
    for program in (*PROGRAMS, "haproxy"):
        text += f"backend {program}\n\toption httpchk GET /{program}\n"
        if program in PROGRAMS:
            text += f"\tserver own {HEALTH} track own-{program}/own\n"
        for name, address in peers.items():
            text += through_tunnel(name, address, "health",
                                   f"check check-sni health.{TUNNEL} "
                                   "check-send-proxy check-ssl")
    return text


def tunnel() -> str:
    text = ("frontend tunnel\n"
            + bind(TUNNEL_PORT, f"accept-proxy ssl {CREDENTIALS} "
                   "ssl-min-ver TLSv1.3")
            + "\tuse_backend tunnel-%[ssl_fc_sni,field(1,.)]\n"
            f"backend tunnel-health\n\tserver own {HEALTH}\n")
    for name, service in SERVICES.items():
        text += (f"backend tunnel-{name}\n\tserver own {SHARED}/"
                 f"{service.socket} {NAMED if NAMED in service.options else ''}\n")
    return text


def choice(name: str) -> str:
    live = f"\tuse_backend to-{name}-live if {{ nbsrv(ready) eq 0 }}\n"
    return (live if SERVICES[name].or_live else "") + (
        f"\tdefault_backend to-{name}-{SERVICES[name].program}\n")


def backend(name: str, program: str, me: str, peers: dict[str, str]) -> str:
    service = SERVICES[name]
    text = f"backend to-{name}-{program}\n"
    if name in HTTP:
        text += "\tmode http\n"
    if name == "webmail":  # a session is on one machine
        text += "\tcookie server insert indirect nocache httponly secure\n"

    def cookie(server: str) -> str:
        return "cookie " + server if name == "webmail" else ""

    text += (f"\tserver own {SHARED}/{service.socket} {service.options} "
             f"track own-{program}/own {cookie(me)}\n")
    for peer, address in peers.items():
        text += through_tunnel(peer, address, name, f"{service.options} backup "
                               f"track {program}/{peer} {cookie(peer)}")
    return text


def frontends(me: str, peers: dict[str, str]) -> str:
    text = f"""\
frontend https
	mode http
{bind(443, f"ssl crt {CERTIFICATE}")}\
	http-request set-header X-Forwarded-For %[src]
	http-request set-header X-Forwarded-Proto https
	http-request redirect location /webmail/ if {{ path /webmail }}
	http-request redirect location /webmail/ if METH_GET {{ path / }} \
{{ nbsrv(webmail) gt 0 }}
	use_backend to-webmail-webmail if {{ path_beg /webmail/ }}
{choice("web")}"""
    for name, service in SERVICES.items():
        if not service.binds:
            continue
        text += f"frontend {name}\n" + "".join(map(bind, service.binds))
        if name == "plain":
            for end in ("src", "dst"):
                text += (f"\ttcp-request connection set-{end} "
                         f"ipv4({WEBMAIL_SOURCE})\n")
        if name == "auth":  # Postfix reconnects only after a full close
            text += "\ttimeout client-fin 10ms\n"
        text += choice(name)
    # Each filter gets each lesson, so there is no other in its place.
    text += (f"listen learn-{me}\n" + bind("for-node/learn-" + me)
             + f"\tserver own {SHARED}/rspamd/learn\n")
    for peer, address in peers.items():
        text += (f"listen learn-{peer}\n" + bind("for-node/learn-" + peer)
                 + through_tunnel(peer, address, "learn", "track rspamd/" + peer))
    return text


def render(me: str, peers: dict[str, str]) -> str:
    """`peers` has the address of each other server."""
    text = GLOBAL + watchers(peers) + tunnel() + frontends(me, peers)
    for name, service in SERVICES.items():
        if name != "learn":
            text += backend(name, service.program, me, peers)
        if service.or_live:
            text += backend(name, "live", me, peers)
    return text


def make_tunnel_certificate() -> None:
    """Ed25519 uses no randomness, so all machines make the same one."""
    PRIVATE.mkdir(mode=0o700, exist_ok=True)
    seed = bytes.fromhex(ED25519_PKCS8 + settings.derive("tunnel"))
    key = ("-----BEGIN PRIVATE KEY-----\n" + base64.b64encode(seed).decode()
           + "\n-----END PRIVATE KEY-----\n")
    processes.write(PRIVATE / "key.pem", key)
    # Of OpenSSL 3.0's commands, only `ca` takes fixed dates.
    processes.write(PRIVATE / "index", "")
    processes.write(PRIVATE / "serial", "01\n")
    processes.write(PRIVATE / "ca.cnf", f"""\
[ca]
default_ca = site
[site]
database = {PRIVATE}/index
serial = {PRIVATE}/serial
new_certs_dir = {PRIVATE}
default_md = default
policy = names
[names]
commonName = supplied
""")
    request = output("openssl", "req", "-new", "-key", PRIVATE / "key.pem",
                     "-subj", "/CN=*." + TUNNEL)
    processes.write(PRIVATE / "request.pem", request)
    certificate = output(
        "openssl", "ca", "-batch", "-notext", "-selfsign", "-config",
        PRIVATE / "ca.cnf", "-keyfile", PRIVATE / "key.pem", "-in",
        PRIVATE / "request.pem", "-startdate", "20200101000000Z", "-enddate",
        "21000101000000Z")
    processes.write(PRIVATE / "ca.pem", certificate)
    processes.write(PRIVATE / "tunnel.pem", certificate + key)


def run(site: Settings, me: str) -> NoReturn:
    file = PRIVATE / "haproxy.cfg"
    peers: dict[str, str] = {}

    def configure() -> tuple[str, str]:
        """A server keeps its last address while DNS fails."""
        for name in site.servers:
            if name != me and (found := settings.addresses(name)):
                peers[name] = peers[name] if peers.get(name) in found else found[0]
        text = render(me, peers)
        processes.write(file, text)
        return text, CERTIFICATE.read_text()

    make_tunnel_certificate()
    processes.await_certificate()
    loaded = configure()
    haproxy = processes.start("root", "haproxy", "-W", "-db", "-f", file)
    processes.follow(configure, loaded,
                     lambda: haproxy.send_signal(signal.SIGUSR2))
    processes.supervise(haproxy)
