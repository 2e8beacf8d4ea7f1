"""murderd, and the certificate that it passes on to the other programs."""

import json
import tempfile
from pathlib import Path
from typing import NoReturn

from . import checks, processes, settings
from .haproxy import WEBMAIL_SOURCE
from .processes import CERTIFICATE, SHARED, output
from .settings import Settings

DATA = Path("/var/lib/murder")
SECRET = Path("/run/bootstrap.secret")
CLUSTER_PORT = 2005


def listener(name: str, options: str = "") -> str:
    return f"unix:{SHARED}/node/{name} mode=0666 {options}".strip()


def variables(site: Settings, me: str) -> dict[str, str]:
    """The settings of murderd that the other programs rely on."""
    values = {
        "hostname": me,
        "bootstrap.members": ",".join(f"{name}:{CLUSTER_PORT}"
                                      for name in site.machines),
        "bootstrap.secret_file": str(SECRET),
        "listen.imap": listener("imap", "proxy_protocol") + ","
        + listener("plain", "proxy_protocol tls_offloaded"),
        "listen.monitor": f"{site.admin}:8080," + listener("monitor"),
    }
    if me == site.witness:
        values["bootstrap.roles"] = "witness"
    else:
        values |= {
            "listen.imaps": listener("imaps", "proxy_protocol"),
            "listen.sieve": listener("sieve", "proxy_protocol"),
            "listen.acme": listener("acme", "proxy_protocol"),
            "listen.dav": listener("web"),
            "listen.jmap": listener("web"),
            "listen.apis": f"{site.admin}:8444",
            "listen.lmtp": listener("lmtp"),
            "listen.policy": listener("policy"),
            "listen.auth": listener("auth"),
            "listen.socketmap": listener("map"),
            "proxy.id_networks": WEBMAIL_SOURCE,
            "smtp.relay": f"unix:{SHARED}/for-node/relay",
            "rspamd.url": ",".join(f"unix:{SHARED}/for-node/learn-{name}"
                                   for name in site.servers),
            "monitor.checks": str(checks.RESULTS),
            "autoconfig.servers": ",".join(
                [f"{scheme}://{site.host}"
                 for scheme in ("imaps", "submissions", "sieve", "https")]
                + ["smtp://" + name for name in site.servers]),
        }
    return {"MURDER_CONF_" + name.replace(".", "_").upper(): value
            for name, value in values.items()}


def copy_certificate() -> None:
    """The cluster's, or until there is one, the node's self-signed one."""
    files = [DATA / "certificate/current.pem"]
    if not files[0].exists():
        files = [DATA / "tls/cert.pem", DATA / "tls/key.pem"]
    if all(file.exists() for file in files):
        text = "".join(file.read_text() for file in files)
        if not CERTIFICATE.exists() or CERTIFICATE.read_text() != text:
            processes.write(CERTIFICATE, text)


def add_certificate(site: Settings) -> None:
    """Otherwise each server would show a self-signed one of its own."""
    acme = json.loads(output("murderctl", "--json", "config", "show",
                             "tls.acme.directory"))["settings"][0]["value"]
    if acme or (DATA / "certificate/current.pem").exists():
        return
    names = ",".join("DNS:" + name for name in (site.host, *site.servers))
    with tempfile.TemporaryDirectory() as folder:
        chain, key = Path(folder, "chain.pem"), Path(folder, "key.pem")
        output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
               "ec_paramgen_curve:P-256", "-noenc", "-days", "3650", "-subj",
               "/CN=Murder", "-addext", "subjectAltName=" + names, "-addext",
               "basicConstraints=critical,CA:FALSE", "-keyout", key,
               "-out", chain)
        output("murderctl", "certificate", "install", chain, key)


def run(site: Settings, me: str) -> NoReturn:
    processes.write(SECRET, settings.derive("cluster"), user="murder")
    if me != site.witness:
        processes.repeat(copy_certificate, 1)
        checks.start(me)
    processes.supervise(
        processes.start("murder", "murderd", variables=variables(site, me)))
