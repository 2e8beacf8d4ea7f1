"""What the postmaster has written in /etc/murder-site."""

import dataclasses
import hashlib
import hmac
import ipaddress
import re
import socket
from pathlib import Path

FOLDER = Path("/etc/murder-site")
SHIPPED = Path(__file__).resolve().parents[1]
SERVERS_MAX = 7  # with a witness, as many as bootstrap.members takes
SECRET_MIN = 32
KEYS = ("MAIL_DOMAIN", "SERVERS", "WITNESS", "MAIL_HOST", "WEBMAIL",
        "FLOATING_ADDRESS", "ADMIN_ADDRESS")
LABEL = "[a-z0-9]([a-z0-9-]*[a-z0-9])?"
SWITCH = {"yes": True, "on": True, "true": True,
          "no": False, "off": False, "false": False, "": False}


class Refusal(Exception):
    """Its text is for the postmaster."""


@dataclasses.dataclass(frozen=True)
class Settings:
    domain: str
    servers: tuple[str, ...]
    witness: str
    host: str
    webmail: bool
    floating: str
    admin: str

    @property
    def machines(self) -> tuple[str, ...]:
        return self.servers + ((self.witness,) if self.witness else ())


def dns_name(text: str) -> str:
    name = text.lower().removesuffix(".")
    if not re.fullmatch(rf"({LABEL}\.)+(?!\d+$){LABEL}", name):
        raise ValueError(f"{text!r} is no name like mail.example.org; give an "
                         "international one in its xn-- form")
    return name


def switch(text: str) -> bool:
    if text.lower() not in SWITCH:
        raise ValueError(f"{text!r} is neither yes nor no")
    return SWITCH[text.lower()]


def server_names(text: str) -> tuple[str, ...]:
    names = tuple(map(dns_name, text.replace(",", " ").split()))
    if not 1 <= len(set(names)) == len(names) <= SERVERS_MAX:
        raise ValueError(f"it needs 1 to {SERVERS_MAX} different names")
    return names


def parse(text: str, file: str) -> Settings:
    values = dict.fromkeys(KEYS, "")
    places: dict[str, str] = {}
    for number, line in enumerate(text.splitlines(), 1):
        if not (line := line.partition("#")[0].strip()):
            continue
        key, equals, value = map(str.strip, line.partition("="))
        if not equals or key not in KEYS:
            raise Refusal(f"{file}:{number}: it needs NAME=VALUE, with one of "
                          + ", ".join(KEYS))
        if key in places:
            raise Refusal(f"{file}:{number}: {key} is also set at {places[key]}")
        values[key], places[key] = value.strip("\"'"), f"{file}:{number}"
    try:
        domain = dns_name(values[key := "MAIL_DOMAIN"])
        servers = server_names(values[key := "SERVERS"])
        witness = values[key := "WITNESS"] and dns_name(values[key])
        if witness and (witness in servers or len(servers) < 2):
            raise ValueError("it needs another machine, beside two servers")
        host = dns_name(values[key := "MAIL_HOST"] or "mail." + domain)
        webmail = switch(values[key := "WEBMAIL"])
        floating = (values[key := "FLOATING_ADDRESS"]
                    and str(ipaddress.IPv4Address(values[key])))
        admin = values[key := "ADMIN_ADDRESS"] or "127.0.0.1"
        if admin != "*" and ipaddress.ip_address(admin).version == 6:
            admin = f"[{admin}]"
    except ValueError as error:
        raise Refusal(f"{places.get(key, file)}: {key}: {error}") from None
    return Settings(domain, servers, witness, host, webmail, floating, admin)


def read_text(name: str) -> str:
    try:
        return (FOLDER / name).read_text("utf-8-sig")
    except FileNotFoundError:
        raise Refusal(f"{FOLDER / name} is missing; copy the folder from "
                      "another machine, or for a new site run `murder-site "
                      "new`") from None
    except UnicodeError:
        raise Refusal(f"{FOLDER / name}: save it as UTF-8") from None


def read() -> Settings:
    return parse(read_text("site.conf"), str(FOLDER / "site.conf"))


def derive(purpose: str) -> str:
    """A secret that is the same on all machines, as 64 hexadecimal digits."""
    secret = read_text("secret").strip()
    if len(secret) < SECRET_MIN:
        raise Refusal(f"{FOLDER}/secret has less than {SECRET_MIN} characters")
    return hmac.new(secret.encode(), purpose.encode(), hashlib.sha256).hexdigest()


def addresses(name: str) -> list[str]:
    """IPv4 first; none while the name cannot be resolved."""
    try:
        found = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
    except OSError:
        return []
    return sorted({str(one[4][0]) for one in found},
                  key=lambda address: (":" in address, address))


def is_local(address: str) -> bool:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        # The source for one of the machine's own addresses is that address.
        with socket.socket(family, socket.SOCK_DGRAM) as route:
            route.connect((address, 9))
            return bool(route.getsockname()[0] == address)
    except OSError:
        return False


def this_machine(site: Settings) -> str:
    host = socket.gethostname().lower()
    names = [name for name in site.machines if f"{name}.".startswith(host + ".")]
    if len(names) != 1:
        names = [name for name in site.machines
                 if any(map(is_local, addresses(name)))]
    if len(names) != 1:
        raise Refusal(f"which of {', '.join(site.machines)} is this machine? "
                      f"Its host name is {host}; give it one of those, or let "
                      "exactly one of them resolve to an address of its own")
    return names[0]
