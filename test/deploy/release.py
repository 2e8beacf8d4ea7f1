#!/usr/bin/env python3
"""`make release` in a copy of the tree, and what a site does with the result.

It compiles the package once, without optimisation.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import containers
import murder
from containers import podman, run

sys.path.append(murder.ROOT + "/test/package")
import signing  # noqa: E402

RESULT = "MURDER_RELEASE"  # the variable that names the release's folder
# As in docs/deploy/releases.md. The image has all that the package needs.
INSTALL = """
dpkg --purge murder
userdel murder
rm /etc/apt/sources.list
cp -r /release/apt /srv/apt
cd /srv/apt
{alter}
install -m 644 /release/murder.asc /usr/share/keyrings/murder.asc
. /etc/os-release
echo "deb [signed-by=/usr/share/keyrings/murder.asc] copy:/srv/apt \
$VERSION_CODENAME main" >/etc/apt/sources.list.d/murder.list
apt-get update
apt-get install --yes murder
murderd --version
"""
ALTERATIONS = {
    "sed -i s/Label:.Murder/Label:.Other/ dists/*/InRelease": "signature",
    "sed -i s/^Section:.mail/Section:.misc/ dists/*/main/*/Packages":
        "Hash Sum mismatch",
    "printf altered | dd of=$(ls pool/*/*.deb) seek=99 conv=notrunc":
        "Hash Sum mismatch"}

test = murder.Tests()


def make_release(tree: Path) -> Path:
    for name in run("git", "-c", "safe.directory=*", "ls-files", "-z",
                    cwd=containers.ROOT).split("\0")[:-1]:
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(containers.ROOT / name, tree / name)
    signing.commit(tree)
    run("sh", "-ec", "./autogen.sh; mkdir build; cd build; ../configure",
        cwd=tree)
    cores = len(os.sched_getaffinity(0))
    with signing.throw_away_key() as key:
        subprocess.run(
            ["make", "release", "RELEASE_KEY=" + key,
             "RELEASE_BASE=" + containers.BASE,
             "RELEASE_PODMAN_FLAGS=--network=host --ulimit=nofile=4096:4096 "
             "--ulimit=nproc=1024:1024"], cwd=tree / "build", check=True,
            env=dict(os.environ, XZ_OPT="-0",
                     DEB_BUILD_OPTIONS=f"noopt parallel={cores}"))
    folder, = (tree / "build/release").iterdir()
    # The tests must load it from the archive.
    podman("rmi", "localhost/murder:" + folder.name.split("-")[1])
    return folder


def in_image(script: str) -> str:
    return podman("run", "--rm", "--network=none", "--user=root", "--volume",
                  f"{FOLDER}:/release:ro", IMAGE, "sh", "-c",
                  'sh -ec "$0" 2>&1; echo "status $?"', script)


@test
def the_signed_checksums_cover_every_file() -> None:
    keyring = containers.folder() / "murder.gpg"
    run("gpg", "--homedir", containers.folder(), "--output", keyring,
        "--dearmor", FOLDER / "murder.asc")
    run("gpgv", "--keyring", keyring, "SHA256SUMS.asc", "SHA256SUMS",
        cwd=FOLDER)
    checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=FOLDER)
    files = {str(path.relative_to(FOLDER)) for path in FOLDER.rglob("*")
             if path.is_file() and not path.name.startswith("SHA256SUMS")}
    assert set(checked.splitlines()) == {name + ": OK" for name in files}
    assert "Source: commit " in (FOLDER / "BUILD").read_text()
    assert f"murder-{VERSION}/configure\n" in run(
        "tar", "-tf", FOLDER / f"murder-{VERSION}.tar.xz")


@test
def the_image_runs_and_has_its_health_check() -> None:
    assert VERSION in podman("run", "--rm", "--network=none", IMAGE, "murderd",
                             "--version")
    assert "murder-health" in podman("image", "inspect", IMAGE)


@test
def apt_installs_from_the_repository() -> None:
    output = in_image(INSTALL.format(alter=""))
    assert output.endswith(f"murderd {VERSION}\nstatus 0\n"), output
    assert "\nW: " not in output, output


@test
def apt_rejects_an_altered_repository() -> None:
    for alter, why in ALTERATIONS.items():
        output = in_image(INSTALL.format(alter=alter))
        assert why in output and output.endswith("status 100\n"), output


if not containers.is_inside():
    containers.prepare()
    run(containers.ROOT / "tools/install", "deb", "release")
    with containers.scratch() as scratch:
        os.environ[RESULT] = str(make_release(scratch))
        containers.enter()
containers.enter()
FOLDER = Path(os.environ[RESULT])
VERSION = FOLDER.name.split("-")[1]
IMAGE = "localhost/murder:" + VERSION
podman("load", "--input", *FOLDER.glob("murder-*-image-*.tar"))
test.run()
