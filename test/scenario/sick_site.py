"""Three mail nodes and a frontend whose disks can fall sick, with some mail."""

import contextlib

import cluster
import dav_client
import line_clients
import perimeter
import scrape
from murder import noise, ok
from polling import until

USERS = ("ann", "bob", "cyd")  # one in each group, so each node is read
EVENT = dav_client.event("a")


class Site(cluster.Cluster):
    def __init__(self, settings=""):
        super().__init__(3, "mail_groups = 3;" + settings, sick=True)
        self.mail = {user: [] for user in USERS}
        self.sent = 0

    def new_node(self):
        node = super().new_node()
        line_clients.listening(node)
        return scrape.monitored(dav_client.listening(node))

    def deliver(self, node, size):
        """To each user; messages that do not compress are never cached."""
        with node.lmtp() as lmtp:
            for user in USERS:
                self.sent += 1
                text = noise(self.sent, size)
                answer = lmtp.deliver("s@example.org", [user], text)
                assert answer[user][0] == 250, answer
                self.mail[user].append(text)

    def put_events(self, node):
        for user in USERS:
            with contextlib.closing(dav_client.Client(node, user)) as dav:
                dav.put(dav.calendar + "a.ics", EVENT).expect(201)

    def check_fetch(self, node, user):
        with selected(node, user) as imap:
            parts = ok(imap.fetch("1:*", "BODY[]"))
        texts = [part[1] for part in parts if isinstance(part, tuple)]
        for got, sent in zip(texts, self.mail[user], strict=True):
            assert got.endswith(sent)

    def check_search(self, node, user):
        with selected(node, user) as imap:
            found = ok(imap.search(None, "BODY", '"line of message"'))
        assert len(found[0].split()) == len(self.mail[user]), found

    def check_multisearch(self, node, user):
        with node.imap(user) as imap:
            ok(imap.xatom("ESEARCH", "IN (personal) RETURN (COUNT) BODY line"))
            found = imap.response("ESEARCH")[1]
        assert found[0].endswith(b"COUNT %d" % len(self.mail[user])), found

    def check_thread(self, node, user):
        with selected(node, user) as imap:
            found = ok(imap.thread("REFERENCES", "UTF-8", "ALL"))
        assert found[0].count(b"(") == len(self.mail[user]), found

    def check_pop3(self, node, user):
        with contextlib.closing(line_clients.Pop3(node.pop3_port, user)) as pop:
            for number, sent in enumerate(self.mail[user], 1):
                assert pop.get("RETR %d" % number).endswith(sent)

    def check_dav(self, node, user):
        with contextlib.closing(dav_client.Client(node, user)) as dav:
            assert dav.get(dav.calendar + "a.ics").expect(200).body == EVENT

    def checks(self):
        """Every way of reading mail; each takes a node and a user."""
        return (self.check_fetch, self.check_search, self.check_multisearch,
                self.check_thread, self.check_pop3, self.check_dav)

    def check_all(self, *nodes):
        for node in nodes:
            for user in USERS:
                for check in self.checks():
                    check(node, user)

    def troubles_of(self, node):
        """As the first node sees them."""
        return {trouble["kind"] for trouble in self.status()["troubles"]
                if trouble["name"] == node.name}

    def await_evicted(self, node):
        until(lambda: self.troubles_of(node)
              & {"disk_slow", "disk_stalled"}, "the trouble")

        def others_lead():
            return all(
                self.leader(group) not in (None, node) for group in range(4))

        until(others_lead, "other leaders")
        until(lambda: not is_ready(node), "the end of readiness")


def selected(node, user):
    imap = node.imap(user)
    ok(imap.select("INBOX", readonly=True))
    return imap


def is_ready(node):
    return perimeter.get(node.monitor_port, "/health/ready")[0] == 200


@contextlib.contextmanager
def running(settings=""):
    with Site(settings) as site:
        for user in USERS:
            site.user(user)
        site.add_frontend()
        site.deliver(site[0], 100_000)
        try:
            yield site
        finally:
            for node in site.nodes:
                node.sick.disk()
