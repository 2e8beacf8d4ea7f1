#!/usr/bin/env python3
"""Runs a scenario with a real S3 store behind its double: SeaweedFS from
conda-forge, or Debian's Ceph gateway.

    MURDER_BUILD=DIR test/interop/s3_stores.py ceph|seaweedfs SCENARIO [TEST...]

A store has its own processes, /tmp and network, in which there is only the
loopback interface. The one way in is the Unix socket, to which
scenario/s3_double passes its requests. Nothing is installed: Ceph's packages
are unpacked.

SeaweedFS reports usage only with -master.telemetry, and errors only with
SENTRY_DSN. Ceph's telemetry is a module of its manager, which does not run.
"""

import contextlib
import fcntl
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import uuid
from collections.abc import Iterator
from pathlib import Path

from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
import stock  # noqa: E402
from polling import until  # noqa: E402
from s3_double.backends import ACTIONS, FULL, KEYS, RealStore  # noqa: E402

SEAWEEDFS = "seaweedfs=4.18"
CONDA = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
             "murder", SEAWEEDFS.replace("=", "-"))
PORT = 8333
START_S = 300
ENV = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/tmp",
       "CEPH_CONF": "/tmp/ceph.conf"}

CEPH_CONF = """[global]
fsid = {fsid}
mon host = v2:127.0.0.1:3300
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = /tmp
crash dir = /tmp
log file = ""
log to stderr = false
mon cluster log to file = false
mon data = /tmp/mon
mon data avail crit = 0
osd data = /tmp/osd
osd objectstore = memstore
memstore device bytes = 4G
osd crush chooseleaf type = 0
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
rgw data = /tmp
rgw frontends = beast endpoint=127.0.0.1:{port}
rgw thread pool size = 32
"""


def tools(kind: str) -> Path:
    """Where the store's programs are. It may need the network."""
    if kind == "ceph":
        return peers.unpacked("ceph")
    CONDA.parent.mkdir(parents=True, exist_ok=True)
    with open(CONDA.parent / "seaweedfs.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # jobs start side by side
        if not (CONDA / "installed").exists():
            shutil.rmtree(CONDA, ignore_errors=True)
            subprocess.run(["micromamba", "create", "--yes", "--quiet",
                            f"--prefix={CONDA}", "--override-channels",
                            "--channel=conda-forge", SEAWEEDFS], check=True,
                           stdout=sys.stderr)
            (CONDA / "installed").touch()
    return CONDA


def missing(kind: str) -> str | None:
    """Why the store cannot run here, or None."""
    if subprocess.run([*stock.UNSHARE, "true"], capture_output=True,
                      check=False).returncode:
        return "only root makes namespaces"
    if kind == "seaweedfs" and not shutil.which("micromamba"):
        return "it needs micromamba, for SeaweedFS from conda-forge"
    try:
        tools(kind)
    except (OSError, subprocess.CalledProcessError):
        return "cannot download " + kind
    return None


@contextlib.contextmanager
def running(kind: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory(prefix="s3-") as folder:
        log, path = Path(folder, "log"), Path(folder, kind)
        with open(log, "wb") as out, subprocess.Popen(
                [*stock.UNSHARE, sys.executable, os.path.abspath(__file__),
                 "--inside", kind, tools(kind)],
                cwd=folder, stdin=subprocess.PIPE, stdout=out,
                stderr=out) as process:
            def tail() -> str:
                return log.read_text(errors="replace")[-4000:]

            def works() -> bool:
                assert process.poll() is None, tail()
                return path.exists() and stores_an_object(str(path))

            try:
                until(works, tail, START_S, interval=0.5)
                yield str(path)
            finally:
                process.kill()


def stores_an_object(path: str) -> bool:
    store, bucket = RealStore(path), "ready-" + uuid.uuid4().hex
    try:
        store.call("PUT", "/" + bucket)
        store.put(bucket, "ready", bytes(1 << 16))
    except (AssertionError, OSError):
        return False
    return True


def run_scenario(kind: str, *words: str) -> int:
    if why := missing(kind):
        print("ok all # SKIP", why)
        return 0
    with running(kind) as path:
        return subprocess.run(
            [os.path.join(murder.ROOT, "test/scenario/run"), *words],
            env={**os.environ, "MURDER_S3_STORE": path}, check=False).returncode


# ---- inside the namespaces ----

def call(*words: str | Path) -> None:
    subprocess.run(words, env=ENV, check=True, stdin=subprocess.DEVNULL)


def start(*words: str) -> None:
    subprocess.Popen(words, env=ENV, cwd="/tmp", stdin=subprocess.DEVNULL)


def start_seaweedfs() -> None:
    """Its right "Write" includes deleting. Bucket policies give the others."""
    Path("/tmp/s3.json").write_text(json.dumps({"identities": [{
        "name": who,
        "credentials": [{"accessKey": KEYS[who][0], "secretKey": KEYS[who][1]}],
        "actions": ["Admin"] if who == FULL else [],
    } for who in ACTIONS]}))
    os.mkdir("/tmp/data")
    start("/mnt/bin/weed", "server", "-ip=127.0.0.1", "-dir=/tmp/data",
          "-master.telemetry=false", "-master.telemetry.url=",
          "-master.electionTimeout=1s", "-master.volumeSizeLimitMB=256",
          "-volume.max=4000", "-s3", f"-s3.port={PORT}", "-s3.port.iceberg=0",
          "-s3.config=/tmp/s3.json")


def start_ceph() -> None:
    """One monitor, one OSD in memory, and the gateway."""
    call("mount", "-t", "overlay", "overlay", "-o", "lowerdir=/mnt/usr:/usr",
         "/usr")
    ENV["LD_LIBRARY_PATH"] = ":".join(map(str, Path("/mnt").glob("lib/*-gnu*")))
    fsid, osd = str(uuid.uuid4()), str(uuid.uuid4())
    Path(ENV["CEPH_CONF"]).write_text(CEPH_CONF.format(fsid=fsid, port=PORT))
    os.mkdir("/tmp/osd")
    call("monmaptool", "--create", "--fsid", fsid, "--addv", "a",
         "[v2:127.0.0.1:3300]", "/tmp/monmap")
    call("ceph-mon", "-i", "a", "--mkfs", "--monmap", "/tmp/monmap")
    start("ceph-mon", "-i", "a", "-f")
    call("ceph", "osd", "new", osd)
    call("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd)
    start("ceph-osd", "-i", "0", "-f")
    for who in ACTIONS:
        call("radosgw-admin", "user", "create", "--uid", who, "--display-name",
             who, "--access-key", KEYS[who][0], "--secret", KEYS[who][1])
    start("radosgw", "-f")


STORES = {"seaweedfs": start_seaweedfs, "ceph": start_ceph}


def pump(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 18):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)


def relay(client: socket.socket) -> None:
    with (contextlib.suppress(OSError), client,
          socket.create_connection(("127.0.0.1", PORT)) as store):
        store.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=pump, args=(client, store), daemon=True).start()
        pump(store, client)


def end_with_the_parent() -> None:
    """This is process 1, so the kernel then ends all the others."""
    sys.stdin.read()
    os._exit(0)


def serve(kind: str, programs: str) -> None:
    assert os.getpid() == 1 and len(socket.if_nameindex()) == 1
    threading.Thread(target=end_with_the_parent, daemon=True).start()
    stock.raise_loopback()
    call("mount", "--bind", programs, "/mnt")
    call("mount", "-t", "tmpfs", "tmpfs", "/tmp")
    STORES[kind]()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(kind)
        listener.listen(256)
        while True:
            threading.Thread(target=relay, args=listener.accept()[:1],
                             daemon=True).start()


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] not in (*STORES, "--inside"):
        sys.exit(__doc__)
    if sys.argv[1] == "--inside":
        serve(*sys.argv[2:])
    sys.exit(run_scenario(*sys.argv[1:]))
