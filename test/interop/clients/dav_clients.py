#!/usr/bin/env python3
"""vdirsyncer, the caldav library, caldav-server-tester and litmus, through a
frontend that holds no data.

pip installs the first three, as dav_requirements.txt pins them, in build-peers.
"""

import concurrent.futures
import contextlib
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import dav_site
import dav_client as dav
import interop
from dav_site import VENV, tool
from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
from polling import until  # noqa: E402

test = murder.Tests()

PAIR = """
[pair {kind}]
a = "{kind}_here"
b = "{kind}_there"
collections = ["from a", "from b"]
metadata = {metadata}
conflict_resolution = {resolution}
[storage {kind}_here]
type = "filesystem"
path = "{folder}/{kind}"
fileext = "{suffix}"
[storage {kind}_there]
type = "{kind}"
url = "{url}"
username = "{user}"
password = "{password}"
"""


# ---- vdirsyncer ----

class Device:
    def __init__(self, name, user, kind):
        self.folder = Path(NODE.folder, name + kind)
        self.user, self.kind = user, kind
        self.suffix = ".ics" if kind == "caldav" else ".vcf"
        self.root = self.folder / kind
        self.root.mkdir(parents=True)

    def run(self, *words, resolution=None, status=0):
        config = self.folder / "config"
        config.write_text('[general]\nstatus_path = "%s/status"' % self.folder
                          + PAIR.format(
            kind=self.kind, folder=self.folder, suffix=self.suffix,
            url=NODE.url, user=self.user, password=murder.PASSWORD % self.user,
            resolution=json.dumps(resolution), metadata=json.dumps(
                ["displayname"] + ["color"] * (self.kind == "caldav"))))
        tool(VENV / "bin/vdirsyncer", "-c", str(config), *words,
             input=b"y\n" * 9, status=status)

    def write(self, uid, text, collection="Default"):
        make = dav.event if self.kind == "caldav" else dav.card
        (self.root / collection).mkdir(exist_ok=True)
        (self.root / collection / (uid + self.suffix)).write_bytes(
            make(uid, text))

    def texts(self, collection="Default"):
        return {path.stem: re.search("(?:SUMMARY|FN):(.*)",
                                     path.read_text(encoding="utf-8"))[1]
                for path in (self.root / collection).glob("*" + self.suffix)}


def sync_two_devices(kind):
    user = kind + "@example.org"
    NODE.user(user)
    one, two = Device("one", user, kind), Device("two", user, kind)
    for uid in "abc":
        one.write(uid, "Zoë " + uid)
    one.write("d", "Other", "New")
    for device in one, two:
        device.run("discover")
        device.run("sync")
    assert two.texts() == {uid: "Zoë " + uid for uid in "abc"}, two.texts()
    assert two.texts("New") == {"d": "Other"}

    (two.root / "Default" / ("c" + two.suffix)).unlink()
    two.write("b", "Changed")
    two.write("a", "Two says")
    one.write("a", "One says")
    two.run("sync")
    one.run("sync", status=1)
    assert one.texts() == {"a": "One says", "b": "Changed"}, one.texts()
    one.run("sync", resolution="a wins")
    two.run("sync")
    assert two.texts() == one.texts() == {"a": "One says", "b": "Changed"}

    (one.root / "New" / "displayname").write_text("R&D")
    one.run("metasync", resolution="a wins")
    two.run("metasync")
    assert (two.root / "New" / "displayname").read_text() == "R&D"


@test
def vdirsyncer_syncs_calendars():
    sync_two_devices("caldav")


@test
def vdirsyncer_syncs_address_books():
    sync_two_devices("carddav")


# ---- the caldav library and its tester ----

@test
def the_caldav_library_works():
    NODE.user("library")
    tool(Path(interop.HERE, "dav_library.py"), NODE.url, "library",
         murder.PASSWORD % "library")


@contextlib.contextmanager
def radicale():
    folder, port = Path(NODE.folder, "radicale"), murder.free_port()
    folder.mkdir()
    (folder / "users").write_text("tester:" + murder.PASSWORD % "tester")
    with open(folder / "log", "wb") as log, subprocess.Popen(
            ["/usr/bin/python3", "-m", "radicale", "--config", "",
             "--server-hosts", "127.0.0.1:%d" % port, "--auth-type", "htpasswd",
             "--auth-htpasswd-filename", folder / "users",
             "--auth-htpasswd-encryption", "plain",
             "--storage-filesystem-folder", folder / "data"],
            cwd=peers.unpacked("radicale") / "usr/lib/python3/dist-packages",
            stdout=log, stderr=log) as process:
        try:
            until(lambda: peers.listens(port), "Radicale listens", 120)
            yield "http://127.0.0.1:%d/" % port
        finally:
            process.terminate()


@test
def the_tester_finds_all_that_radicale_has():
    NODE.user("tester")
    with radicale() as url, concurrent.futures.ThreadPoolExecutor() as pool:
        theirs, ours = pool.map(dav_site.features, (url, NODE.url),
                                ("tester", "tester"))
    dav_site.compare_features("Radicale", theirs, ours)


# ---- litmus ----

@test
def litmus_passes_what_applies():
    """Its other tests need plain files, nested collections or locks."""
    NODE.user("litmus")
    text = interop.run("litmus", "-k", NODE.url + "dav/calendars/user/litmus/",
                       "litmus", murder.PASSWORD % "litmus", cwd=NODE.folder,
                       status=None).decode(errors="replace")
    failed = set(re.findall(r"\. (\w+)\.+ FAIL", text))
    passed = set(re.findall(r"\. (\w+)\.+ pass", text)) - failed
    assert passed >= {
        "begin", "put_no_parent", "delete_null", "mkcol_no_parent",
        "mkcol_with_body", "propfind_invalid", "propfind_invalid2",
        "propfind_d0", "propextended", "propwformed", "expect100"}, text


dav_site.install_clients()
with dav_site.frontend() as NODE:
    STATUS = dav.run_all(test)
raise SystemExit(STATUS)
