"""From an earlier release's package to this one; from 0.26 also back."""

import json
import shutil

import lifecycle
from machines import Machine, Network
from releases import Release

ROLLING_LEVEL = 26


def state(node: Machine) -> tuple[str, int]:
    status = json.loads(node.run("murderctl --json status"))
    return status["version"], status["feature_level"]


def switch(node: Machine, package: str) -> tuple[str, int]:
    """Installs it over a running node, which then takes a message."""
    pid, config = lifecycle.main_pid(node), node.run("cat " + lifecycle.CONFIG)
    lifecycle.install(node, package, "--allow-downgrades")
    assert lifecycle.main_pid(node) not in (0, pid), "it was not restarted"
    assert node.run("cat " + lifecycle.CONFIG) == config
    node.run("systemctl is-enabled murderd")
    lifecycle.await_mail(node)
    node.run(lifecycle.DELIVER)
    return state(node)


def fail_the_check(node: Machine, package: str) -> None:
    """The old daemon runs on, and dpkg goes on after the fix."""
    pid = lifecycle.main_pid(node)
    shutil.copy(package, node.path("/srv/murder.deb"))
    node.run(f"echo 'idle_timeuot = 1;' >>{lifecycle.CONFIG}")
    status, text = node.attempt(lifecycle.INSTALL)
    assert status != 0 and "idle_timeuot" in text, text
    assert "dpkg --configure murder" in text, text
    assert lifecycle.main_pid(node) == pid
    lifecycle.await_mail(node)
    node.run(f"sed -i /idle_timeuot/d {lifecycle.CONFIG}")
    node.run("dpkg --configure murder")
    assert lifecycle.main_pid(node) not in (0, pid), "it was not restarted"
    lifecycle.await_mail(node)


def run(network: Network, release: Release, old_package: str,
        package: str) -> None:
    node = Machine(network, f"old{release.level}")
    lifecycle.install(node, old_package)
    lifecycle.set_up(node)
    old = state(node)
    assert old[1] == release.level, old
    shutil.copy(package, node.path("/srv/new.deb"))
    version = node.run("dpkg-deb --field /srv/new.deb Version").strip()
    node.run(f"dpkg --compare-versions {version} gt {old[0]}")

    messages = 1
    if release.level >= ROLLING_LEVEL:
        node.run("murderctl upgrade hold")
        assert switch(node, package) == (version, release.level)
        assert switch(node, old_package) == old
        messages += 2
    fail_the_check(node, package)
    lifecycle.check_service(node)
    if release.level >= ROLLING_LEVEL:
        assert state(node) == (version, release.level)
        node.run("murderctl upgrade finish; systemctl restart murderd")
        lifecycle.await_mail(node)
    assert state(node) == (version, int(version.split(".")[1]))
    assert node.run("murderd --check") == ""
    verified = json.loads(node.run("murderctl --json verify"))
    assert verified["messages"] == messages
    node.pull_plug()
