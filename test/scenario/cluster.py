"""Several murderds that are one cluster.

    with cluster.Cluster(3) as murders:
        murders.user("john")
        murders[2].imap("john")

The first is made by `murderctl init`, the others join by tokens, as an
operator would do it. $MURDER_PROGRAMS has commands that start a murderd, with
semicolons between them: the nodes take them in turn (test/slow/mixed).
"""

import os

import murder
from polling import exit_status, until

SETTLE_S = 60
PROGRAMS = [words.split() for words
            in os.environ.get("MURDER_PROGRAMS", "").split(";") if words]


class Cluster:
    def __init__(self, count, settings="", **options):
        self.settings = settings
        self.options = options
        self.nodes = []
        self.made = 0
        for _ in range(count):
            self.new_node()

    def new_node(self):
        """One more murderd, not started; the first will be initialised."""
        self.made += 1
        node = murder.Node(cluster=True, init=self.made == 1,
                           name="n%d" % self.made, settings=self.settings,
                           **self.options)
        if PROGRAMS:
            node.program = PROGRAMS[(self.made - 1) % len(PROGRAMS)]
        self.nodes.append(node)
        return node

    def __getitem__(self, index):
        return self.nodes[index]

    def __enter__(self):
        try:
            self.nodes[0].start()
            for node in self.nodes[1:]:
                self.join(node)
            self.settle()
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def __exit__(self, kind, value, trace):
        for node in reversed(self.nodes):
            node.__exit__(kind, value, trace)

    def living(self):
        return [node for node in self.nodes if node.process]

    def join(self, node, *options):
        """A node that was never initialised becomes a member."""
        token = self.living()[0].ctl("token", "create", node.name,
                                     *options)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    def add_frontend(self):
        """A new member that has the directory and no mail."""
        node = self.new_node()
        token = self.living()[0].ctl("token", "create", node.name, "--roles",
                                     "frontend")["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)
        return node

    def leave(self, node):
        """The node gives away what it has, is let go and ends."""
        node.ctl("leave")
        self.await_end(node)

    def await_end(self, node):
        """murderd ends by itself, and in good order."""
        status = exit_status(node.process, SETTLE_S)
        node.process = None
        if status != 0:
            node.fail("murderd ended with status %d" % status)

    def user(self, name):
        self.living()[0].user(name)

    # waiting

    def status(self):
        """Of the first that can read the directory: who starts may not yet."""
        def readable():
            statuses = (node.status() for node in self.living())
            return next((s for s in statuses if "cluster_groups" in s), None)

        return until(
            readable,
            lambda: self.living()[0].fail("no node can read the directory"),
            SETTLE_S, interval=0.1)

    def unsettled(self):
        """What is not as it shall be; None if all is well."""
        status = self.status()
        heard = {member["node"] for member in status["members"]
                 if member.get("heard_ms", 9999) < 3000}
        members = len(status["members"])
        for group in status["cluster_groups"]:
            if not group["leader"]:
                return "group %d has no leader" % group["group"]
            if group["leader"] not in heard:
                return "group %d: its leader is silent" % group["group"]
            replicas = [r for r in group["replicas"] if r["wanted"] != "gone"]
            if len(replicas) != len(group["replicas"]):
                return "group %d has a replica that goes" % group["group"]
            wanted = group["wanted"] if group["group"] else "all"
            wanted = members if wanted == "all" else min(members, wanted)
            if len(replicas) != wanted:
                return "group %d has %d replicas, not %d" % (
                    group["group"], len(replicas), wanted)
            voters = [r for r in replicas if r["wanted"] == "voter"]
            if members > 2 and len(voters) == 2:
                return "group %d waits for its third voter" % group["group"]
            if len(voters) == 2:
                return "group %d has a surplus voter" % group["group"]
            for replica in replicas:
                if (replica["is"] != replica["wanted"] or replica["parked"]
                        or not replica["serving"] or not replica["open"]):
                    return "group %d: %r" % (group["group"], replica)
                if replica.get("lag", 0) or replica["missing_bodies"]:
                    return "group %d lags: %r" % (group["group"], replica)
        for step in status["managers"]:
            if step["step"] in ("GROUP_NEW", "GROUP_LEVEL", "TRANSFER"):
                return step["why"]
        return None

    def settle(self, seconds=SETTLE_S):
        """Until every group has its replicas, and they are level."""
        def diagnosis():
            for node in self.living():
                print(node.log_text()[-3000:])
            return "not settled; managers: %r" % self.status()["managers"]

        until(self.unsettled, diagnosis, seconds,
              accept=lambda why: why is None, interval=0.1)
        self.await_commits(seconds)

    def await_commits(self, seconds):
        """Reports can be older than an entry that a spare follower lacks."""
        heard = {member["name"] for member in self.status()["members"]
                 if member.get("heard_ms", 9999) < 3000}
        members = [node for node in self.living() if node.name in heard]

        def commits():
            return [(group["group"], group["commit_index"])
                    for status in map(murder.Node.try_status, members)
                    for group in (status or {}).get("groups", [])
                    if not group["parked"]]

        first = commits()
        wanted = dict(sorted(first))

        def are_level(indexes):
            return all(index >= wanted.get(group, 0)
                       for group, index in indexes)

        if not are_level(first):
            until(commits, lambda: "wanted: %r" % wanted, seconds,
                  accept=are_level)

    def leader(self, group):
        """The node that leads the group; None: nobody is known to."""
        for row in self.status()["cluster_groups"]:
            if row["group"] == group:
                for node in self.living():
                    if node.status()["node"] == row["leader"]:
                        return node
        return None
