"""What the tests of locks and of the sending limit share."""

import contextlib
import uuid
from typing import Any

import cluster
import dav_client
import jmap_client
import murder
from api_client import with_api
from jmap_site import User, letter
from line_clients import listening
from mta_client import Auth, Policy
from perimeter import listen
from sieve_site import Relay, queue

JANE = "jane@example.org"
JOHN = "john@example.org"
HOME = "192.0.2.7"
# No hour ends during a test.
TUNE = "outgoing_wait_ms=300,sending_hour_ms=1000000000000"


def equip(node: Any) -> Any:
    """Before the node starts."""
    dav_client.listening(with_api(jmap_client.enable(listening(node))))
    node.auth_port = listen(node, "auth")
    node.policy_port = listen(node, "policy")
    return node


def one_node(relay: Relay, settings: str = "", tune: str = "") -> Any:
    return equip(murder.Node(settings=relay.setting + settings,
                             env={"MURDER_TUNE": TUNE + tune}))


def three_nodes(relay: Relay, tune: str = "", **env: str) -> cluster.Cluster:
    nodes = cluster.Cluster(3, relay.setting,
                            env={"MURDER_TUNE": TUNE + tune, **env})
    for node in nodes.nodes:
        equip(node)
    return nodes


def submit(node: Any, name: str, count: int, prefix: str = "r",
           padding: int = 0) -> None:
    """One message by JMAP, to r0@example.net and so on."""
    text = letter("Offer", f"From: {name}\n", uuid.uuid4().hex
                  + padding // 100 * ("\n" + 98 * "x"))
    to = [{"email": f"{prefix}{n}@example.net"} for n in range(count)]
    with User(node, name, is_new=False) as user:
        done = user.call("EmailSubmission/set", create={"s": {
            "identityId": user.call("Identity/get")["list"][0]["id"],
            "emailId": user.put(text, user.mailbox("inbox")),
            "envelope": {"mailFrom": {"email": name}, "rcptTo": to}}})
    assert done["created"], done


def waiting(node: murder.Node) -> int:
    return sum(one.get("waits", False) for one in queue(node))


def recipients(relay: Relay) -> list[str]:
    return sorted(to.split("@")[0] for _, to, _ in relay.received)


def rcpt(node: Any, login: str, address: str = HOME, **more: str) -> str:
    """What Postfix is told about one more recipient of an SMTP session."""
    policy = Policy(node.policy_port)
    with contextlib.closing(policy.sock), policy.file:
        return policy.ask(more.pop("recipient", "a@example.net"),
                          sasl_username=login, client_address=address, **more)


def smtp_login(node: Any, name: str, password: str | None = None,
               address: str = HOME) -> bool:
    auth = Auth(node.auth_port)
    with contextlib.closing(auth.sock), auth.file:
        return auth.plain(name, password, address).startswith("OK")
