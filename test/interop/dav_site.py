"""For the tests with DAV clients: the clients, and a frontend without data."""

import ast
import contextlib
import json
import tempfile
from pathlib import Path

import interop
import dav_client
import layouts
from interop import murder

VENV = Path(murder.ROOT, "build-peers", "dav-clients")
LAYOUT = layouts.Layout("two", {"b1": "master,backend", "f1": "frontend"}, "1")


@contextlib.contextmanager
def frontend():
    """Its `url` is that of listen.dav. Only a client on loopback may use it."""
    site = layouts.Site(LAYOUT, login='delay = "10ms";')
    node = dav_client.listening(site.named("f1"))
    node.url = "http://127.0.0.1:%d/" % node.dav_port
    node.master = site.named("b1")
    with site:
        assert node not in site.replicas(1)
        yield node
        site.named("b1").verify()


def install_clients():
    interop.pip_install(VENV, Path(interop.HERE, "dav_requirements.txt"))


def tool(name, *words, **options):
    """Away from this folder, whose modules would hide the tool's."""
    return interop.run(str(VENV / "bin/python"), "-I", str(name), *words,
                       cwd=VENV, **options)


def features(url, *users):
    """name: support, of each feature that caldav-server-tester has checked.
    Most of its scheduling checks need a second user."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as config:
        json.dump({user: {"caldav_url": url, "caldav_username": user,
                          "caldav_password": murder.PASSWORD % user}
                   for user in users}, config)
        config.flush()
        report = ast.literal_eval(tool(
            VENV / "bin/caldav-server-tester", "--format", "hints",
            "--caldav-url", url, "--caldav-username", users[0],
            "--caldav-password", murder.PASSWORD % users[0],
            *("--config-section=" + user for user in users[1:]), timeout=200,
            env={"CALDAV_CONFIG_FILE": config.name}).decode())
    return {name: found["support"] for name, found in report.items()
            if "support" in found}


def compare_features(server, theirs, ours):
    wanted = {name for name, support in theirs.items()
              if support not in ("unsupported", "unknown", "ungraceful",
                                 "broken")}
    lacking = {name: support for name, support in ours.items()
               if support != "full"}
    print("# %s has %d features; Murder has %d, and lacks %r"
          % (server, len(wanted), len(ours) - len(lacking), lacking))
    assert len(wanted) > 40, theirs
    missing = {name: (theirs[name], ours.get(name)) for name in wanted
               if ours.get(name) not in ("full", theirs[name])}
    assert not missing, missing
