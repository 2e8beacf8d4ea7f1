"""Clusters in the topologies of docs/topologies.md.

    with layouts.Site(layouts.DISCRETE) as site:
        site.frontends[0].imap("john")

After isolate(), each node has an address of its own, and a discrete cluster
runs under the example firewall, etc/topologies/discrete.nft.
"""

import dataclasses
import json
import os
import shutil
import subprocess
import sys

import cluster
import murder
from polling import until

RULES = os.path.join(murder.ROOT, "etc/topologies/discrete.nft")
INSIDE = "MURDER_ISOLATED"
PORT = 2005
ALL = "master,frontend,backend"
WAIT_S = 120


@dataclasses.dataclass(frozen=True)
class Layout:
    name: str
    roles: dict  # by node name; the first node runs `init`
    replicas: str = "3"


DISCRETE = Layout("discrete", {
    "m1": "master", "m2": "master", "m3": "master", "b1": "backend",
    "b2": "backend", "f1": "frontend", "f2": "frontend"})
REPLICATED = Layout("replicated", {
    "b1": "master,backend", "b2": "master,backend", "b3": "master,backend",
    "b4": "backend", "f1": "frontend", "f2": "frontend"}, "all")
UNIFIED = Layout("unified", {
    "n1": ALL, "n2": ALL, "n3": ALL, "f1": "frontend", "f2": "frontend"})


def isolate():
    """Starts this program again in a network of its own, if it can."""
    if INSIDE in os.environ:
        run("ip", "link", "set", "lo", "up")
        run("ip", "address", "add", "192.0.2.0/24", "dev", "lo")
    elif os.getuid() == 0 and shutil.which("nft") and subprocess.run(
            ["unshare", "--net", "true"], check=False).returncode == 0:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv],
                   {**os.environ, INSIDE: "1"})


def is_isolated():
    return INSIDE in os.environ


def run(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE,
                          text=True).stdout


def nft(*words):
    assert is_isolated(), "these rules are not for the machine's own network"
    return run("nft", *words)


def host_of(name):
    """The last byte of a node's address, as in the example firewall."""
    return {"m": 10, "b": 20, "f": 30, "n": 40}[name[0]] + int(name[1:])


class Site(cluster.Cluster):
    """`filtered`: the example firewall applies. `backends_meet`: it lets
    backends connect to each other."""

    def __init__(self, layout, settings="mail_groups = 1;", backends_meet=True,
                 **options):
        super().__init__(0, settings, **options)
        self.layout = layout
        self.filtered = is_isolated() and layout.name == "discrete"
        self.backends_meet = backends_meet
        for name, roles in layout.roles.items():
            self.add(name, roles)

    def add(self, name, roles):
        """One more node, not started."""
        node = self.new_node()
        node.name, node.roles = name, roles
        if self.filtered:
            self.give_address(node)
        return node

    @staticmethod
    def give_address(node):
        """The firewall tells a node's packets by their group id."""
        host = host_of(node.name)
        with open(node.config, encoding="utf-8") as file:
            text = file.read()
        with open(node.config, "w", encoding="utf-8") as out:
            out.write(text.replace("127.0.0.1:%d" % node.cluster_port,
                                   "192.0.2.%d:%d" % (host, PORT)))
        node.program = ["setpriv", "--regid=%d" % host, "--clear-groups",
                        *node.program]

    def load_filter(self):
        nft("flush ruleset")
        nft("-f", RULES)
        nft("table ip hosts { chain out { type nat hook postrouting priority "
            "srcnat; %s }; }" % " ".join(
                "meta skgid %d snat to 192.0.2.%d;" % (host, host)
                for host in range(11, 40)))
        if not self.backends_meet:
            nft("flush chain inet murder shared_groups")

    def denied(self):
        """Packets that the firewall has dropped since the last call."""
        listed = json.loads(nft("-j", "reset counter inet murder denied"))
        return listed["nftables"][1]["counter"]["packets"]

    def __enter__(self):
        """As docs/topologies.md does it."""
        first = self.nodes[0]
        try:
            if self.filtered:
                self.load_filter()
            first.start()
            first.ctl("group", "set", "all", "--replicas", self.layout.replicas)
            for node in self.nodes[1:]:
                self.join(node)
            first.ctl("node", "set-roles", first.name, first.roles)
            self.settle(WAIT_S)
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def join(self, node, member=None):
        token = (member or self.living()[0]).ctl(
            "token", "create", node.name, "--roles", node.roles)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    # ---- who is what ----

    def named(self, name):
        return next(node for node in self.nodes if node.name == name)

    def having(self, role):
        return [node for node in self.nodes if role in node.roles]

    @property
    def frontends(self):
        """Those with no other role first."""
        return sorted(self.having("frontend"), key=lambda node: len(node.roles))

    def replicas(self, group, vote=None):
        """The nodes of a group, its leader first."""
        status = self.status()
        names = {row["node"]: row["name"] for row in status["members"]}
        row = next(row for row in status["cluster_groups"]
                   if row["group"] == group)
        return [self.named(names[replica["node"]]) for replica
                in sorted(row["replicas"], key=lambda one: not one["leader"])
                if vote in (None, replica["is"])]

    def user_in(self, name, group):
        """Adds a user to this mail group."""
        first = self.living()[0]
        first.ctl("group", "set", "all", "--weight", "0")
        first.ctl("group", "set", str(group), "--weight", "1")
        assert first.user(name) == group
        first.ctl("group", "set", "all", "--weight", "1")

    def groups_apart(self):
        """Two mail groups that different backends lead."""
        def pair():
            leaders = {row["leader"]: row["group"]
                       for row in self.status()["cluster_groups"][1:]
                       if row["leader"]}
            return len(leaders) > 1 and list(leaders.values())[:2]
        return until(pair, "two backends that lead", 120)

    # ---- waiting ----

    def unsettled(self):
        """Every node must be content and hear every other one."""
        for node in self.living():
            status = node.status()
            if status.get("health", {}).get("state") != "well":
                return "%s: %r %r" % (node.name, status.get("health"),
                                      status.get("troubles"))
            for member in status["members"]:
                if member.get("heard_ms", 9999) > 2000:
                    return "%s does not hear %s" % (node.name, member["name"])
            for group in status["cluster_groups"]:
                for replica in group["replicas"]:
                    if (replica["is"] != replica["wanted"]
                            or not replica["serving"] or not replica["open"]
                            or replica["missing_bodies"]):
                        return "group %d: %r" % (group["group"], replica)
        return None
