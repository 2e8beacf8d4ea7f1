#!/usr/bin/env python3
"""murderctl session list and kick."""

import cluster
import murder
from login_client import Client, await_events

test = murder.Tests()


def login(node: murder.Node, name: str, actor: str = "",
          protocol: str = "imap") -> Client:
    client = Client(node, protocol)
    reply = client.login(f"{name}*{actor}" if actor else name,
                         murder.PASSWORD % (actor or name), "PLAIN")
    assert reply.startswith("OK"), reply
    return client


def listed(node: murder.Node, *user: str) -> list[tuple[str, str]]:
    return sorted((row["user"], row["node"])
                  for row in node.try_ctl("session", "list",
                                          *user)[1]["sessions"])


@test
def any_node_lists_and_closes_the_sessions_of_all() -> None:
    with cluster.Cluster(3) as nodes:
        for name in ("jane", "john", "root"):
            nodes.user(name)
        nodes[0].ctl("user", "set", "root", "--admin")
        assert nodes[1].ctl_text("session", "list") == "no sessions\n"
        janes = [login(node, "jane") for node in nodes.nodes]
        janes[1].command("SELECT INBOX")
        janes[1].begin("IDLE")
        assert janes[1].response().startswith("+")
        john, acting = login(nodes[0], "john"), login(nodes[0], "john", "root")
        waiting = Client(nodes[0])
        assert listed(nodes[2], "JANE") == [
            ("jane", "n1"), ("jane", "n2"), ("jane", "n3")]
        lines = nodes[2].ctl_text("session", "list").splitlines()
        assert len(lines) == 6 and lines[1].split()[0:4:2] == ["jane", "imap"]
        assert sum(line.endswith("by root") for line in lines) == 1

        assert nodes[1].ctl_text("session", "kick",
                                 "jane") == "3 sessions closed\n"
        assert nodes[1].ctl("session", "kick", "root")["count"] == 1
        for client in (*janes, acting):
            assert "disconnected by an administrator" in client.rest(60)
        await_events(nodes[2], 1, event="logout", user="jane",
                     reason="disconnected by an administrator")
        for name in ("nobody", ""):
            done = nodes[0].run_ctl("session", "kick", name)
            assert done.returncode != 0 and not done.stdout, done
        assert john.command("NOOP").startswith("OK")
        assert waiting.command("NOOP").startswith("OK")

        nodes[1].kill()
        nodes[2].kill()
        done = nodes[0].run_ctl("session", "kick", "john")
        assert (done.returncode, done.stdout) == (1, "1 session closed\n"), done
        assert "node n2 does not answer" in done.stderr
        assert "node n3 does not answer" in done.stderr


@test
def a_long_list_comes_in_pages() -> None:
    with cluster.Cluster(2, "threads.sessions = 2;") as nodes:
        nodes.user("jane")
        clients = [login(nodes[1], "jane") for _ in range(500)]
        rows = nodes[0].ctl("session", "list")["sessions"]
        assert len({row["id"] for row in rows}) == len(rows) == len(clients)
        assert nodes[0].ctl("session", "kick", "jane")["count"] == len(clients)
        assert listed(nodes[0]) == []


test.run()
