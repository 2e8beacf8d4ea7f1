"""Every job there is. Test programs are found by where they are in the tree."""

import glob
import os
import re

from . import CORES, ROOT, read
from .builds import UNOPTIMIZED, Autogen, Build, Configure, Make, folder
from .fuzzing import Fuzz
from .programs import Lint, Script, Unit
from .schedule import SLOTS

STAGES = {
    "gcc": "build with all warnings and the analyzer",
    "clang": "build with all warnings, tests included",
    "tidy": "layers, sizes, banned calls and formatting",
    "lint": "the linters, over all files that are not exempt",
    "dist": "the tarball is complete, builds, installs and serves mail",
    "unit": "unit tests, with fault injection",
    "tsan": "the folders with threads, and some scenarios, under TSan",
    "fuzz": "each fuzz target for some seconds, from its corpus",
    "replay": "each fuzz target on its seeds, without clang and libFuzzer",
    "shipped": "the optimised build has no warning, and serves mail",
    "limits": "one client at each limit does not delay another user",
    "scenario": "real daemons, through their protocols and murderctl",
    "shim": "the simulated power cut gives each allowed state and no other",
    "corpus": "the MIME parser against GMime, over a corpus",
    "interop": "real clients, stock Cyrus and Dovecot",
    "stores": "the scenarios of buckets, with SeaweedFS and with Ceph",
    "docs": "the manual: links resolve, commands work as written",
    "package": "the Debian package, on machines that run systemd",
    "deploy": "the container image, and the files that deploy Murder",
    "distro": "./quickstart, the default run, buckets and seeds on Debian 13",
    "upgrade": "from earlier releases: data, commands, settings",
    "model": "the models of the protocols hold, and broken variants fail",
    "sim": "the whole cluster in one process, with faults",
    "jepsen": "real daemons under real faults, with checked histories",
}

THREADED = ("io", "node", "server")  # their code runs in several threads
# These scenarios also run under TSan.
RACING = ("reused_names", "ldap_groups", "failover", "uploads")
LIMITS_SAMPLE = ("handshakes", "long_logins+names_and_keywords")
JEPSEN_SAMPLE = "append"  # the workload of the default run
LONG_S = 10 * 60
PACKAGE_S = 50 * 60  # three packages, debootstrap and six machines
COMPILES = {"timeout": LONG_S, "slots": CORES}  # a test that builds the product

DAEMON = ["build/shim"]  # it needs build/product: murderd and murderctl


def find(pattern):
    return sorted(glob.glob(pattern, root_dir=ROOT, recursive=True))


def stem(path):
    return os.path.splitext(os.path.basename(path))[0]


def scripts(where):
    return [path for path in find(where + "/*/*.py")
            if os.access(os.path.join(ROOT, path), os.X_OK)]


def unit_programs():
    """Name -> path of each program that a makefile of test/unit declares."""
    text = "".join(read(os.path.join(ROOT, path))
                   for path in find("test/unit/**/*.mk")).replace("\\\n", " ")
    return {stem(path).removeprefix("unit_"): path
            for line in re.findall(r"^check_PROGRAMS *\+=(.*)", text, re.M)
            for path in line.split()}


def first_builds(kind):
    """What most tests wait for."""
    yield Autogen()
    yield Configure(kind)
    yield Build("build/linters", ["test/lint", "--install"])
    yield Build("build/jepsen", ["jepsen/run", "--build"])
    yield Make("build/product", kind, ["all"])
    yield Make("build/shim", kind, [UNOPTIMIZED, "test/shim/faultshim.so",
                                    "test/support/s3_driver"], "build/product")


def later_builds(kind):
    """In the order in which they run, beside the tests."""
    units = unit_programs()
    # The scenes need the first of these, and the second runs longest.
    for name in sorted(units, key=lambda name: name not in ("imap", "server")):
        yield Make("build/unit-" + name, kind, [UNOPTIMIZED, units[name]],
                   "build/product")
    yield Make("build/sim", kind, ["test/sim/murdersim"], "build/product")
    yield Configure("dist")
    yield Build("build/ci-releases", ["test/upgrade", "--build", "short"])
    yield Build("build/old-releases", ["test/upgrade", "--build"])
    yield Make("build/replay", kind, [UNOPTIMIZED, "fuzz-programs"],
               "build/product")
    yield Configure("shipped")
    yield Make("build/shipped", "shipped", ["murderd", "murderctl"])
    yield Configure("tsan")
    yield Make("build/tsan", "tsan",
               ["murderd", "murderctl", *(units[name] for name in THREADED)])
    yield Configure("fuzz")
    yield Make("build/fuzz", "fuzz", ["fuzz-programs"])
    yield Configure("gcc")
    yield Make("gcc", "gcc", ["all"])
    yield Configure("clang")
    yield Make("clang/product", "clang", ["all"])
    yield Make("clang/tests", "clang", ["unit-programs"], "clang/product")


def source_tests(kind):
    """They need no compiled program, so they run during the first build."""
    yield Script("tidy/rules", ["test/tidy", "--tap"])
    yield Script("tidy/selftest", ["test/tidy_selftest"])
    yield Script("tidy/tables", ["test/tables"])
    yield Script("tidy/version", ["test/version"])
    yield Script("tidy/sample", ["share/sample/document", "--check"])
    yield Script("tidy/runner", ["test/check_selftest"])
    yield Lint("lint/files", ["test/lint", folder(kind)],
               ["build/configure-" + kind, "build/linters"], LONG_S,
               slots=CORES)
    yield Script("lint/selftest", ["test/lint_selftest"], ["build/linters"])
    yield Script("docs/html", ["test/manual"])
    yield Script("model", ["test/model/run"], slots=CORES)
    yield Script("jepsen/self", ["jepsen/run", "--self"], ["build/jepsen"],
                 LONG_S, slots=CORES)


def jepsen_tests():
    """Their timers are short, so no other test runs beside them."""
    for name, option in (("sample", "--only"), ("rest", "--except")):
        yield Script("jepsen/" + name, ["jepsen/run", option, JEPSEN_SAMPLE],
                     ["build/jepsen", *DAEMON], LONG_S, slots=SLOTS)
    for name in ("layouts", "objects"):
        yield Script("jepsen/" + name, ["jepsen/run", "--" + name],
                     ["build/jepsen", *DAEMON], LONG_S, slots=SLOTS)
    for name in ("sick", "watched"):
        yield Script("jepsen/" + name, ["jepsen/run", "--" + name],
                     ["build/jepsen", *DAEMON], 2 * LONG_S, slots=SLOTS)


def daemon_tests():
    for path in find("test/upgrades/part_*.py"):
        part = stem(path).removeprefix("part_")
        old = ("build/ci-releases" if part in ("short", "site")
               else "build/old-releases")
        yield Script("upgrade/" + part, ["test/upgrade", part], [old, *DAEMON],
                     LONG_S)
    yield Script("docs/rules", ["test/docs", "rules"], DAEMON)
    yield Script("docs/guides", ["test/docs", "guides"], DAEMON, LONG_S,
                 slots=CORES)
    for path in scripts("test/interop"):
        yield Script("interop/" + stem(path), ["test/interop/run", stem(path)],
                     DAEMON)
    for path in scripts("test/scenario"):
        # The scenes are exported by the unit tests of imap/.
        scenes = stem(path) == "scenes" or re.search(
            r"^from imap import scenes\b", read(os.path.join(ROOT, path)), re.M)
        limits = COMPILES if stem(path) == "quickstart" else {}
        yield Script("scenario/" + stem(path),
                     ["test/scenario/run", stem(path)],
                     DAEMON + (["build/unit-imap"] if scenes else []), **limits)


def store_tests():
    for store in ("seaweedfs", "ceph"):
        for name in map(stem, filter(uses_a_bucket, scripts("test/scenario"))):
            yield Script("stores/%s-%s" % (store, name),
                         ["test/interop/s3_stores.py", store, name], DAEMON,
                         2 * LONG_S)


def uses_a_bucket(path):
    return (path.startswith("test/scenario/buckets/")
            or "s3_double" in read(os.path.join(ROOT, path)))


def computing_tests():
    units = unit_programs()
    for name, path in units.items():
        yield Unit("unit/" + name, "asan", path, ["build/unit-" + name])
    for part in ("regress", "known", "twice", "new", "links", "all_links",
                 "bootstrap", "all_orders"):
        yield Script("sim/" + part, ["test/sim/run", "--only", part],
                     ["build/sim"], slots=CORES)
    yield Script("replay", ["test/fuzz/replay"], ["build/replay"])
    yield Script("shipped", ["test/shipped"], ["build/shipped"], kind="shipped")
    yield Script("limits/sample", ["test/limits/run", "table", *LIMITS_SAMPLE],
                 DAEMON)
    for part in ("single", "pairs"):
        yield Script("limits/" + part, ["test/limits/run", part],
                     ["build/shipped"], 4 * LONG_S, kind="shipped")
    yield Script("shim", ["test/shim/run"], DAEMON)
    yield Script("corpus", ["test/corpus/run"], DAEMON)
    for test in re.findall(r"^@test\ndef (\w+)",
                           read(os.path.join(ROOT, "test/dist")), re.M):
        yield Script("dist/" + test, ["test/dist", folder("dist"), test],
                     ["build/configure-dist"], LONG_S, lock="dist")
    yield Script("package", ["test/package/run", "--make", folder("dist")],
                 ["build/configure-dist"], PACKAGE_S, lock="dist", slots=CORES)
    yield Script("distro/trixie", ["test/distro", "trixie"], DAEMON, PACKAGE_S,
                 slots=SLOTS)
    for path in find("test/deploy/*.py"):
        if os.access(os.path.join(ROOT, path), os.X_OK):
            yield Script("deploy/" + stem(path),
                         ["test/deploy/run", stem(path)],
                         ["build/shipped"], PACKAGE_S, kind="shipped",
                         slots=CORES)
    for name in THREADED:
        yield Unit("tsan/" + name, "tsan", units[name], ["build/tsan"])
    for name in RACING:
        yield Script("tsan/" + name, ["test/scenario/run", name],
                     ["build/tsan"], kind="tsan")
    for path in find("test/fuzz/*/fuzz_*.c"):
        yield Fuzz(path)


def all_jobs(kind="asan"):
    """Most jobs share one build, of this kind."""
    later = list(later_builds(kind))
    for build in later:
        build.yields = True
    tests = [*source_tests(kind), *jepsen_tests(), *daemon_tests(),
             *store_tests(), *computing_tests()]
    for job in tests:
        if job.kind == "asan":
            job.kind = kind
        if kind == "plain" and job.stage in ("scenario", "interop"):
            job.slots /= 2  # they mostly wait
    return [*first_builds(kind), *later, *tests]
