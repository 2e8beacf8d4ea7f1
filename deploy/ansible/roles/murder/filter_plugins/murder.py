"""The role's decisions on the controller: settings, members and their order."""

import base64
import hashlib
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

Node = dict[str, Any]  # host, name, address, roles, zone
Settings = dict[str, Any]  # by dotted name

LISTED_MAX = 8  # of bootstrap.members
NAME = re.compile(r"[a-z][a-z0-9_]*(\.[a-z][a-z0-9_]*)*")
OWN_SETTINGS = re.compile(r"bootstrap(\..*)?|cluster_address|user")
NOT_FOR_WITNESSES = re.compile(r"tls\..*|listen\.(?!cluster$|monitor$).*")


# ---- settings ----

def flatten(section: Mapping[str, Any],
            prefix: str = "") -> Iterator[tuple[str, Any]]:
    for key, value in section.items():
        name = f"{prefix}{key}"
        if not NAME.fullmatch(name):
            raise ValueError(f"{name!r} is not the name of a setting")
        if isinstance(value, Mapping):
            yield from flatten(value, name + ".")
        else:
            yield name, value


def by_name(section: Mapping[str, Any]) -> Settings:
    settings: Settings = {}
    for name, value in flatten(section):
        if name in settings:
            raise ValueError(f"the setting {name} is given twice")
        settings[name] = value
    return settings


def merge(common: Mapping[str, Any], own: Mapping[str, Any],
          node: Node) -> Settings:
    settings = by_name(common)
    if node["roles"] == ["witness"]:
        settings = {name: value for name, value in settings.items()
                    if not NOT_FOR_WITNESSES.fullmatch(name)}
        # Without any such listener, murderd would open its default ones.
        settings["listen.imap"] = "127.0.0.1:143"
    for name, value in by_name(own).items():
        settings = {other: kept for other, kept in settings.items()
                    if not other.startswith(name + ".")}
        settings[name] = value
    for name in filter(OWN_SETTINGS.fullmatch, settings):
        raise ValueError(f"the role writes the setting {name} itself; see "
                         "murder_address, murder_name, murder_roles and "
                         "murder_zone")
    return {name: value for name, value in settings.items()
            if value is not None}


def literal(name: str, value: Any) -> str:
    if isinstance(value, (bool, int)):
        return str(value).lower()
    if isinstance(value, Mapping):
        return "{ " + render(by_name(value)).replace("\n", " ") + "}"
    if isinstance(value, (list, tuple)):
        has_groups = any(isinstance(item, Mapping) for item in value)
        items = ", ".join(
            literal(name, item if has_groups else text(name, item))
            for item in value)
        return f"( {items} )" if has_groups else f"[ {items} ]"
    escaped = re.sub(r'["\\]', r"\\\g<0>", text(name, value))
    return '"' + re.sub(r"[\x01-\x1f\x7f]",
                        lambda found: f"\\x{ord(found[0]):02x}", escaped) + '"'


def text(name: str, value: Any) -> str:
    if value is None or isinstance(value, (list, tuple)) or "\0" in str(value):
        raise ValueError(f"the setting {name} has a null, a NUL character or "
                         "a list where a text belongs")
    return str(value)


def render(settings: Settings) -> str:
    return "".join(f"{name} = {literal(name, settings[name])};\n"
                   for name in sorted(settings))


def bootstrap(node: Node, nodes: list[Node], creates: bool) -> Settings:
    roles = node["roles"]
    if creates and roles:
        roles = sorted({*roles, "backend"})  # until node_commands takes it away
    settings = {
        "user": "murder",
        "cluster_address": node["address"],
        "bootstrap.members": [each["address"] for each in nodes[:LISTED_MAX]],
        "bootstrap.secret_file": "/etc/murder/bootstrap.secret",
        "bootstrap.create": creates,
        "bootstrap.name": node["name"],
        "bootstrap.roles": roles,
        "bootstrap.zone": node["zone"],
    }
    return {name: value for name, value in settings.items()
            if value not in ("", [])}


# ---- the inventory ----

def will_be(node: Node, role: str) -> bool:
    return not node["roles"] or role in node["roles"]


def read_node(host: str, variables: Mapping[str, Any]) -> Node:
    node = {"host": host,
            "name": str(variables.get("murder_name", host.split(".")[0])),
            "address": str(variables.get("murder_address", host + ":2005")),
            "roles": variables.get("murder_roles", []),
            "zone": str(variables.get("murder_zone", ""))}
    if not re.fullmatch(r"(?!\d+$)[A-Za-z0-9][A-Za-z0-9-]{0,62}", node["name"]):
        raise ValueError(f"{host}: {node['name']!r} cannot name a node; set "
                         "murder_name to a name such as n1")
    if not re.fullmatch(r"\S+:\d+", node["address"]):
        raise ValueError(f"{host}: murder_address must be HOST:PORT")
    if not isinstance(node["roles"], list):
        raise ValueError(f"{host}: murder_roles must be a list")
    return node


def inventory(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[Node]:
    """Masters first, in an order that the inventory's does not affect."""
    nodes = [read_node(host, hostvars[host]) for host in hosts]
    for key in ("name", "address"):
        owners: dict[str, str] = {}
        for node in nodes:
            owner = owners.setdefault(node[key].lower(), node["host"])
            if owner != node["host"]:
                raise ValueError(f"{owner} and {node['host']} have the same "
                                 f"murder_{key}, {node[key]}")
    for role in ("master", "backend"):
        if not any(will_be(node, role) for node in nodes):
            raise ValueError(f"no host has the role {role} in murder_roles")
    return sorted(nodes, key=lambda node: (
        not will_be(node, "master"), not will_be(node, "backend"),
        node["name"]))


def plan(hosts: Sequence[str], hostvars: Mapping[str, Any], nodes: list[Node],
         create: bool) -> dict[str, Any]:
    """The host that may create a cluster, and the order of the changes."""
    states = {host: hostvars[host]["murder_state"] for host in sorted(hosts)}
    clusters = {state["cluster"]: host for host, state in states.items()
                if state["cluster"]}
    if len(clusters) > 1:
        raise ValueError(" and ".join(clusters.values()) + " are in different "
                         "clusters; give each cluster its own murder_group")
    is_empty = not any(state["has_data"] for state in states.values())
    is_whole = len(states) == len(nodes)
    if is_empty and is_whole and not create:
        raise ValueError("no host has the data of a cluster; bring the data "
                         "back, or add `-e murder_create=true` to create a "
                         "new, empty cluster")
    if is_empty and create and not is_whole:
        raise ValueError("murder_create needs all hosts at once, because the "
                         "others may have a cluster; run without --limit and "
                         "serial")
    turns = [host for host, state in states.items() if state["takes_turn"]]
    # A node in trouble holds up the others, and the change may be its remedy.
    turns.sort(key=lambda host: not states[host]["troubled"])
    return {"founder": nodes[0]["host"] if is_empty and create else "",
            "turns": turns}


# ---- the running cluster ----

def joined(members: list[Node], nodes: list[Node]) -> list[tuple[Node, Node]]:
    return [(member, node) for node in nodes for member in members
            if member["name"] == node["name"] and member["state"] != "removed"]


def pick_master(members: list[Node], nodes: list[Node],
                hosts: Sequence[str]) -> str:
    """If possible one that stays a master, and that the run includes."""
    masters = [node for member, node in joined(members, nodes)
               if "master" in member["roles"] and member.get("reachable", True)]
    if not masters:
        raise ValueError("no master of the inventory is running")
    return str(min(masters, key=lambda node: (
        not will_be(node, "master"), node["host"] not in hosts))["host"])


def node_commands(members: list[Node], nodes: list[Node],
                  hosts: Sequence[str]) -> list[list[str]]:
    """Nodes that lose a role come last, so that another has it by then."""
    commands = []
    for member, node in joined(members, nodes):
        options = []
        roles = set(node["roles"] or member["roles"])
        if roles != set(member["roles"]):
            options.append("--roles=" + ",".join(node["roles"]))
        if node["zone"] not in ("", member["zone"]):
            options.append("--zone=" + node["zone"])
        lost = set(member["roles"]) - roles
        if options and node["host"] in hosts:
            commands.append(("master" in lost, bool(lost),
                             ["node", "set", node["name"], *options]))
    return [command for _, _, command in sorted(commands)]


def domain_commands(wanted: list[str], present: list[str]) -> list[list[str]]:
    return [["domain", "add", "--if-missing", "--", domain]
            for domain in wanted if domain.lower() not in present]


def fingerprint(chain: str) -> str:
    """The SHA-256 of the first certificate."""
    found = re.search(r"BEGIN CERTIFICATE-----([^-]*)", chain)
    if not found:
        raise ValueError("murder_certificate has no certificate in PEM format")
    return hashlib.sha256(base64.b64decode(found[1])).hexdigest()


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        functions: list[Callable[..., Any]] = [
            merge, render, bootstrap, inventory, plan, pick_master,
            node_commands, domain_commands, fingerprint]
        return {"murder_" + each.__name__: each for each in functions}
