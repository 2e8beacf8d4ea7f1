"""From an earlier release's package to this one, back, and forward again."""

import json
import shutil

import lifecycle
from machines import Machine, Network
from releases import Release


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


def run(network: Network, release: Release, old_package: str,
        package: str) -> None:
    node = Machine(network, f"old{release.level}")
    lifecycle.install(node, old_package)
    lifecycle.set_up(node)
    old = state(node)
    assert old[1] == release.level, old

    shutil.copy(package, node.path("/srv/"))
    node.run("""cd /srv
        dpkg-deb --extract murder_*.deb new
        new/usr/sbin/murderctl upgrade hold""")
    version = node.run("dpkg-deb --field /srv/murder_*.deb Version").strip()
    node.run(f"dpkg --compare-versions {version} gt {old[0]}")
    assert switch(node, package) == (version, release.level)
    lifecycle.check_service(node)
    assert switch(node, old_package) == old
    assert switch(node, package) == (version, release.level)
    node.run("murderctl upgrade finish; systemctl restart murderd")
    lifecycle.await_mail(node)
    assert state(node) == (version, int(version.split(".")[1]))
    assert json.loads(node.run("murderctl --json verify"))["messages"] == 4
    node.pull_plug()
