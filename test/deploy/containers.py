"""Builds the images, and runs podman in namespaces of the test's own.

No image is pulled: mmdebstrap makes the base from this machine's apt mirror.
The base and the layers are kept in ~/.cache/murder-test, which may be deleted.
Only the build uses the network.

The image gets the programs of $MURDER_BUILD, or the package $MURDER_PACKAGE.
For another Debian release, such as MURDER_SUITE=trixie, it compiles the tree.
"""

import atexit
import contextlib
import fcntl
import hashlib
import os
import platform
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
             "murder-test")
OWN_SUITE = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
SUITE = os.environ.get("MURDER_SUITE", OWN_SUITE)
BASE = f"localhost/murder-base:{SUITE}"
# Several work trees share the cache.
TAG = hashlib.sha256(bytes(ROOT) + SUITE.encode()).hexdigest()[:12]
HOST = "192.0.2.1"  # the namespace's own address
INSIDE = "MURDER_CONTAINERS"  # the variable that names the test's folder
PROGRAMS = ("murderd", "murderctl")
BUILD_OPTIONS = ("--layers", "--network=host", "--pull=never",
                 "--ulimit=nofile=4096:4096", "--ulimit=nproc=1024:1024")
UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
           "--mount-proc")

ENGINE = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=1024:1024"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "{folder}/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
pull_policy = "never"
tmp_dir = "{folder}/tmp"
"""
STORAGE = """
[storage]
driver = "overlay"
graphroot = "{folder}/storage"
runroot = "{folder}/run"
[storage.options]
additionalimagestores = [{images}]
"""
ISOLATE = f"""
mount -t tmpfs tmpfs /run
echo nameserver {HOST} >/run/resolv.conf
mount --bind /run/resolv.conf /etc/resolv.conf
ip link set lo up
ip address add {HOST}/32 dev lo
exec catatonit -- "$@"
"""


def run(*words: str | Path, stdin: str = "", check: bool = True,
        cwd: Path | None = None) -> str:
    """The standard output of a command."""
    done = subprocess.run(words, input=stdin, capture_output=True, text=True,
                          errors="replace", cwd=cwd, check=False)
    assert done.returncode == 0 or not check, (
        f"{words}:\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done.stdout


def podman(*words: str | Path, stdin: str = "", check: bool = True) -> str:
    return run("podman", *words, stdin=stdin, check=check)


def image(target: str) -> str:
    name = target if target == "murder" else "murder-" + target
    return f"localhost/{name}:{TAG}"


def is_inside() -> bool:
    return INSIDE in os.environ


def folder() -> Path:
    """For the test's own files. It is removed at the end."""
    return Path(os.environ[INSIDE], "files")


def storage(where: Path, images: str = "") -> dict[str, str]:
    """The variables that point podman to `where` and to no registry."""
    where.mkdir(parents=True, exist_ok=True)
    variables = {}
    for variable, text in (("CONTAINERS_CONF", ENGINE),
                           ("CONTAINERS_STORAGE_CONF", STORAGE),
                           ("CONTAINERS_REGISTRIES_CONF", "")):
        path = where / variable.lower()
        fresh = path.with_suffix(f".{os.getpid()}")
        fresh.write_text(text.format(folder=where, images=images))
        variables[variable] = str(fresh.replace(path))
    return variables


def use_storage(where: Path, images: str = "") -> None:
    os.environ.update(storage(where, images))


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="murder-") as name:
        yield Path(name)


def make_base() -> None:
    mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)",
                  "Identifier: Packages", "Origin: Debian",
                  f"Codename: {OWN_SUITE}").split()
    assert mirrors, f"apt knows no Debian mirror for {OWN_SUITE}: apt-get update"
    options = run("apt-config", "dump", "Acquire::http", "Acquire::https",
                  "Acquire::Check-Date", "Acquire::Check-Valid-Until")
    with scratch() as where:
        (where / "apt.conf").write_text(options)
        run("unshare", "--mount", "mmdebstrap", "--variant=minbase",
            f"--aptopt={where}/apt.conf", "--dpkgopt=force-unsafe-io", SUITE,
            where / "base.tar", mirrors[0])
        podman("import", "--change", "ENV PATH=/usr/local/sbin:/usr/local/bin:"
               "/usr/sbin:/usr/bin:/sbin:/bin", where / "base.tar", BASE)


def prepare() -> None:
    """Makes BASE in the cache, or exits if this machine cannot run the test."""
    if (platform.freedesktop_os_release()["ID"] != "debian" or os.geteuid() != 0
            or subprocess.run([*UNSHARE, "true"], check=False).returncode):
        print("it needs Debian, and root for namespaces and control groups")
        sys.exit(77)
    run(ROOT / "tools/install", "test-deploy")
    use_storage(CACHE)
    with open(CACHE / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not podman("images", "--quiet", BASE):
            make_base()
        podman("image", "prune", "--force", "--filter=until=24h", check=False)


def build(name: str, context: Path, *options: str) -> None:
    podman("build", "--format=docker", *BUILD_OPTIONS, "--tag", name, *options,
           context)


def build_text(target: str, text: str) -> None:
    """Makes image(target) from a Containerfile that copies no files."""
    with scratch() as where:
        (where / "Containerfile").write_text(text)
        build(image(target), where)


def make_stand_in(programs: list[Path], where: Path) -> None:
    """The package without its programs. Its bytes change only with the
    libraries that they need, so the layer that installs those is kept."""
    control = where / "debian/murder/DEBIAN"
    examples = where / "debian/murder/usr/share/murder"
    for path in (control, examples, where / "debian/murder/etc/murder"):
        path.mkdir(parents=True)
    shutil.copy(ROOT / "debian/control", where / "debian")
    shutil.copy(ROOT / "debian/murder.postinst", control / "postinst")
    (control / "postinst").chmod(0o755)
    (examples / "murderd.conf").touch()
    libraries = run("dpkg-shlibdeps", "-O", *programs, cwd=where)
    (control / "control").write_text(
        "Package: murder\nVersion: 0\nArchitecture: all\nMaintainer: none\n"
        "Description: stand-in\n"
        f"Depends: adduser, procps, {libraries.partition('=')[2]}")
    run("env", "SOURCE_DATE_EPOCH=1", "dpkg-deb", "--build", control.parent,
        where / "murder_0_all.deb")


def build_target(target: str) -> None:
    options = ("--build-arg", f"BASE={BASE}", "--target", target)
    if target not in ("murder", "site"):
        build(image(target), ROOT, *options)
        return
    if SUITE != OWN_SUITE and "MURDER_PACKAGE" not in os.environ:
        build(image(target), ROOT, *options, "--build-arg",
              "DEB_BUILD_OPTIONS=noopt nocheck noautodbgsym")
        return
    with scratch() as where:
        options += ("--build-context", f"package={where}")
        if package := os.environ.get("MURDER_PACKAGE"):
            shutil.copy(package, where)
            build(image(target), ROOT, *options)
            return
        programs = [Path(os.environ["MURDER_BUILD"], name).resolve()
                    for name in PROGRAMS]
        make_stand_in(programs, where)
        build(image("empty-" + target), ROOT, *options)
        for program in programs:
            run("strip", "-o", where / program.name, program)
        (where / "Containerfile").write_text(
            f"FROM {image('empty-' + target)}\n"
            f"COPY {' '.join(PROGRAMS)} /usr/sbin/\n")
        build(image(target), where)


def deny_all_names(server: socket.socket) -> None:
    """The name server outside the containers' networks: NXDOMAIN to all."""
    while True:
        query, client = server.recvfrom(4096)
        server.sendto(query[:2] + b"\x81\x83" + query[4:], client)


def pin_bridges() -> None:
    """Gives each new bridge a fixed MAC address, as udev and later releases of
    netavark do. Otherwise it changes as containers come and go, and the others
    lose their gateway for half a minute."""
    pinned = set()
    with subprocess.Popen(["ip", "-oneline", "monitor", "link"], text=True,
                          stdout=subprocess.PIPE) as monitor:
        for line in monitor.stdout or ():
            bridge = re.match(r"(\d+): (podman\d+):", line)
            if bridge and bridge[1] not in pinned:
                pinned.add(bridge[1])
                run("ip", "link", "set", bridge[2], "address",
                    "02:00:00:00:00:01", check=False)


def remove_containers() -> None:
    """Their control groups are not in the test's namespaces."""
    podman("pod", "rm", "--all", "--force", "--time=0", check=False)
    podman("rm", "--all", "--force", "--time=0", check=False)


def enter(*targets: str) -> None:
    """Builds the targets, and runs this program again in new namespaces.
    It returns only there."""
    if is_inside():
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((HOST, 53))
        threading.Thread(target=deny_all_names, args=(server,),
                         daemon=True).start()
        threading.Thread(target=pin_bridges, daemon=True).start()
        atexit.register(remove_containers)
        return
    prepare()
    for target in targets:
        build_target(target)
    with scratch() as where:
        use_storage(where, f'"{CACHE}/storage"')
        os.environ[INSIDE] = str(where)
        folder().mkdir()
        status = subprocess.run([*UNSHARE, "sh", "-euc", ISOLATE, "sh",
                                 sys.executable, "-B", "-u", *sys.argv],
                                check=False).returncode
    sys.exit(status)
