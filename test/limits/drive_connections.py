"""Drivers for the limits of connections, logins and listeners."""

import contextlib
import resource
import ssl
import struct
from pathlib import Path

import ldap_server
import murder
import scrape
from bystander import PATIENCE_S
from connection import TLS
from imap_client import Imap
from limits_site import STRANGER, repeat, together
from login_client import encode, events
from murder import PASSWORD, message
from oauth_provider import Provider
from oauth_server import Server
from polling import until
from source_site import Sqlite
from table import LIMIT, drives


def greeted(site, count):
    """At two listeners, as the kernel is slow to find 20,000 ports for one."""
    clients = []
    while more := [site.stranger("imap2" if n % 2 else "imap")
                   for n in range(min(count - len(clients), 200))]:
        for client in more:
            client.line()
        clients += more
    return clients


def at_once(site, clients, command):
    """The status that each client gets."""
    site.note(f"{len(clients)} times {command}")
    for client in clients:
        client.begin(command)
    return [client.finish() for client in clients]


@drives("limits.connections limits.connections_per_address "
        "LOGIN_LANE_ACTIVE_MAX LOGIN_LANE_WAITING_MAX")
def guesses(site):
    """With few files, the limit of the node comes before that of an address."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    clients = greeted(site, min(LIMIT["limits.connections_per_address"] + 1,
                                files - 800))
    site.expect(events(site.node, event="refused"), "connections")
    site.note("LOGIN")
    for n, client in enumerate(clients):
        client.try_send(f"a LOGIN guess{n} wrong\r\n")
    # The refused connections may have used up this second's lines in the log.
    until(lambda: any(count for name, count in scrape.samples(site.node).items()
                      if "logins_total" in name and "refused" in name))
    clients[-2].line()


@drives("limits.connections_per_address")
def handshakes(site):
    """Connections that never log in."""
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        TLS.wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
    hello = hello.read()
    clients = [site.stranger("imaps") for _ in range(1000)]
    site.note("TLS handshakes")
    for client in clients:
        client.send(hello)
    site.expect(any([client.receive() for client in clients]))  # or timed out
    clients = greeted(site, 50)
    site.note("pipelined commands")
    for client in clients:
        client.try_send("a NOOP\r\n" * 2000 + "b LOGOUT\r\n")
    for client in clients:
        client.rest()


@drives("limits.connections_per_user IO_STREAM_COMPRESS_BYTES")
def many_sessions(site):
    ann = site.fill(message(1, 2000), count=200)
    clients = [site.imap(site.box)
               for _ in range(LIMIT["limits.connections_per_user"] - 1)]
    with Imap(site.node.imap_port) as extra:
        site.expect(not extra.login("ann").startswith("OK"), "connections")
    for command in ("SELECT " + site.box, "SEARCH 1:20 TEXT absent",
                    'LIST "" *', "FETCH 1:20 FULL",
                    "SEARCH " + "3,1," * 4000 + "1",
                    "STORE 1:9 +FLAGS.SILENT (a)", "IDLE"):
        statuses = {status[:2] for status in at_once(site, clients, command)}
        site.expect(statuses <= {"OK", "+ "}, command, statuses)
    ann.ok("STORE 1:* +FLAGS.SILENT (\\Seen)")
    for client in clients:
        client.send_line("DONE")
        client.lines_to("a ")
    site.expect("[LIMIT]" in str(at_once(site, clients, "COMPRESS DEFLATE")))


@drives("limits.uploads_per_user limits.uploads")
def many_uploads(site):
    site.fill()
    text = message(1, 200000)
    clients = [site.imap() for _ in range(LIMIT["limits.uploads"] + 1)]
    site.note("APPEND")
    for client in clients:
        client.begin(f"APPEND {site.box} {{{len(text)}}}")
    count = LIMIT["limits.uploads_per_user"]

    def upload(client):
        if client.finish().startswith("+"):
            client.send_line(text)
            client.finish()
        return client.status.startswith("OK")

    site.expect(sum(together(upload, clients, len(clients))) >= count)


@drives("limits.memory", 'limits.memory = "64M";')
def little_memory(site):
    unread_responses(site, "limits.memory")


@drives("MEMORY_PER_USER")
def unread_responses(site, reason="memory_per_user"):
    site.fill(message(1, 1 << 20), count=16)
    clients = [site.imap(site.box) for _ in range(40)]
    site.note("long commands")
    for client in clients:
        client.try_send("a FETCH %s1:* BODY.PEEK[]" % ("1," * 500000))
    for client in clients:
        client.try_send("\r\n")
    for client in clients:
        client.may_reset = True
        client.receive()
    site.expect(events(site.node, reason=reason), reason)


@drives("NAMES_USER_MAX AUTH_PASSWORD_MAX AUTH_RESPONSE_MAX GSSAPI_LINE_MAX "
        "CONVERSATION_LINE_MAX login.failures_per_connection")
def long_logins(site):
    for listener, start, name in (
            ("imap", "a LOGIN ann ", "AUTH_PASSWORD_MAX"),
            ("pop3", "USER ", "NAMES_USER_MAX"),
            ("imap", "a AUTHENTICATE PLAIN ", "AUTH_RESPONSE_MAX"),
            ("imap", "a AUTHENTICATE GSSAPI ", "GSSAPI_LINE_MAX"),
            ("pop3", "USER ", "CONVERSATION_LINE_MAX")):
        site.note(name)
        for size in LIMIT[name] - len(start), LIMIT[name], 2 * LIMIT[name]:
            client = site.stranger(listener)
            client.line()
            client.try_send(start + "A" * size + "\r\n")
            site.expect(not client.line().startswith("a OK"), name)
    client = site.stranger()
    client.send(f"a LOGIN {'x' * LIMIT['NAMES_USER_MAX']} wrong\r\n"
                * (LIMIT["login.failures_per_connection"] + 1))
    site.expect("* BYE" in client.rest())


@drives("HTTP_HEAD_MAX HTTP_TARGET_MAX HTTP_FIELDS_MAX DOVECOT_AUTH_LINE_MAX "
        "SOCKETMAP_REQUEST_MAX POLICY_REQUEST_MAX PROXY_HEADER_MAX "
        "IO_PROXY_WAITING_MAX")
def listeners(site):
    def answers(listener, request, wanted, source="127.0.0.1"):
        clients = [site.stranger(listener, source) for _ in range(20)]
        for client in clients:
            client.try_send(request)
        for client in clients:
            while wanted not in client.unread and client.fill():
                pass
            client.close()
        return all(wanted in client.unread for client in clients)

    def gets(query="", fields=""):
        return answers("monitor", f"GET /health/live?{query} HTTP/1.0\r\n"
                       f"{fields}\r\n", b" 200 ", STRANGER)

    site.edge("HTTP_HEAD_MAX", lambda n: gets(fields=f"X: {'x' * n}\r\n"), 50)
    site.edge("HTTP_TARGET_MAX", lambda n: gets("x" * n), 20)
    site.edge("HTTP_FIELDS_MAX", lambda n: gets(fields=repeat("X#: x\r\n", n)))
    site.edge("DOVECOT_AUTH_LINE_MAX", lambda n: answers(
        "auth", "VERSION\t1\t0\nCPID\t1\nAUTH\t1\tPLAIN\tservice=smtp\tsecured"
        + "\tx" * (n // 2) + "\n", b"CONT"), 50)
    site.edge("POLICY_REQUEST_MAX", lambda n: answers(
        "policy", "request=smtpd_access_policy\n" + "a=b\n" * (n // 4) + "\n",
        b"action="), 50)
    for size in (LIMIT["SOCKETMAP_REQUEST_MAX"] + more for more in (0, 1)):
        site.expect(answers("socketmap", f"{size}:{'users ':x<{size}},", b","))
    site.edge("PROXY_HEADER_MAX", lambda n: answers(
        "proxy", b"\r\n\r\n\0\r\nQUIT\n\x20\0" + struct.pack(">H", n - 16)
        + bytes(n - 16), b"* OK", "127.0.0.67"))
    site.note("IO_PROXY_WAITING_MAX")
    for _ in range(LIMIT["IO_PROXY_WAITING_MAX"] + 1):
        site.stranger("proxy", "127.0.0.67")


@drives("AUTH_HASH_MEMORY_MAX AUTH_HASH_PASSES_MAX AUTH_HASH_BCRYPT_MAX "
        "AUTH_HASH_ROUNDS_MAX")
def costly_hashes(site):
    hashes = {
        "argon": "$argon2id$v=19$m=%d,t=%d,p=1$%s$%s" % (
            LIMIT["AUTH_HASH_MEMORY_MAX"] >> 10, LIMIT["AUTH_HASH_PASSES_MAX"],
            "A" * 22, "A" * 43),
        "bcrypt": "$2b$%d$%s" % (LIMIT["AUTH_HASH_BCRYPT_MAX"], "." * 53),
        "sha": "$6$rounds=%d$salt$%s" % (LIMIT["AUTH_HASH_ROUNDS_MAX"],
                                         "." * 86)}
    path = Path(site.node.folder, "hashes")
    path.write_text("".join(f"{user}:{text}\n"
                            for user, text in hashes.items()))
    site.node.ctl("user", "import", str(path))
    site.note("guesses")
    clients = greeted(site, len(hashes))
    for client, user in zip(clients, hashes, strict=True):
        client.send_line(f"a LOGIN {user} wrong")
    for client in clients:
        site.expect("AUTHENTICATIONFAILED" in client.line())


@drives("LOGIN_DIALS_MAX RELAY_TAG_MAX RELAY_PENDING_MAX")
def relayed_sessions(site):
    old = site.enter_context(murder.Node())
    old.user("far")
    site.node.ctl("backend", "add", "old", "--imap",
                  f"127.0.0.1:{old.imap_port}", "--tls", "none")
    site.node.ctl("user", "set", "far", "--backend", "old")
    clients = [site.keep(Imap(site.node.imap_port, seconds=PATIENCE_S))
               for _ in range(LIMIT["LOGIN_DIALS_MAX"] + 1)]
    at_once(site, clients, "LOGIN far " + PASSWORD % "far")
    clients = [client for client in clients if client.status.startswith("OK")]
    site.note("RELAY_PENDING_MAX")
    tag = "t" * LIMIT["RELAY_TAG_MAX"]
    for client in clients[:20]:
        client.send(repeat("p# NOOP\r\n", 2 * LIMIT["RELAY_PENDING_MAX"])
                    + tag + " NOOP\r\n")
    site.expect(clients and all(tag + " OK" in client.lines_to(tag)
                                for client in clients[:20]))


@drives("GROUPS_OF_USER_MAX EXTERNAL_USERS_MAX EXTERNAL_LDAP_CONNECTIONS")
def large_ldap_entries(site):
    ldap = site.servers.enter_context(ldap_server.Directory())
    ldap.group("staff", *(ldap.person(f"staff{n}") for n in range(
        LIMIT["EXTERNAL_USERS_MAX"])), mail="staff@example.org")
    site.configure(ldap.preset(nested_groups=False))
    site.note("EXTERNAL_USERS_MAX")
    site.expect(site.deliver(message(1), ["staff@example.org"]))
    ldap.groups([f"g{n}" for n in range(LIMIT["GROUPS_OF_USER_MAX"])],
                ldap.person("joiner"))
    clients = [site.keep(Imap(site.node.imap_port, seconds=PATIENCE_S))
               for _ in range(LIMIT["EXTERNAL_LDAP_CONNECTIONS"] + 1)]
    for command in "LOGIN joiner " + PASSWORD % "joiner", 'LIST "" *':
        site.expect(all(status.startswith("OK")
                        for status in at_once(site, clients, command)), command)


@drives("SQL_CONNECTIONS RECIPIENT_CACHE_MAX")
def unknown_recipients(site):
    def probe(first):
        with site.node.lmtp() as lmtp:
            lmtp.expect(250, "MAIL FROM:<>")
            for n in range(first, first + 10):
                lmtp.expect(550, f"RCPT TO:<nobody{n}@{database.domain}>")

    database = Sqlite(Path(site.node.folder, "accounts.db"))
    site.configure(database.settings())
    together(probe, range(0, LIMIT["RECIPIENT_CACHE_MAX"] + 1, 10),
             2 * LIMIT["SQL_CONNECTIONS"])


@drives("OAUTH_CONNECTIONS")
def many_tokens(site):
    provider = site.enter_context(Provider(Path(site.node.folder, "keys")))
    server = site.servers.enter_context(Server(provider))
    server.tokens["good"] = {"email": "ann"}
    site.configure(f'oauth = {{ userinfo_url = "{server.url}/userinfo"; '
                   f'audience = "*"; ca = "{server.ca}"; timeout = "1m"; }};')
    clients = greeted(site, 8 * LIMIT["OAUTH_CONNECTIONS"])
    for client in clients:
        client.send_line("a AUTHENTICATE OAUTHBEARER "
                         + encode("n,,\1auth=Bearer good\1\1"))
    site.expect(all(client.line().startswith("a OK") for client in clients))
