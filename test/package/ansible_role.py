"""The role of deploy/ansible. Most tests go on with the cluster of the last."""

import contextlib
import functools
import imaplib
import itertools
import json
import shutil
import smtplib
import ssl
import threading
from collections.abc import Callable, Iterator

import lifecycle
import murder
import signing
from ansible_site import Site, repack
from debian_root import run
from machines import COMMAND_S, Machine, Network
from polling import pace, until

PASSWORD = "it's \"$(not)\" a #shell word"
AWKWARD = 'a "b" \\n; user = root; # $(c) é'


def deliver(machine: Machine, number: int) -> None:
    with smtplib.LMTP(machine.address, 24, "client", timeout=COMMAND_S) as lmtp:
        lmtp.sendmail("john@example.org", "jane@example.org",
                      murder.message(number))


def connect(machine: Machine) -> imaplib.IMAP4_SSL:
    return imaplib.IMAP4_SSL(machine.address, timeout=COMMAND_S,
                             ssl_context=ssl._create_unverified_context())


def stored(machine: Machine) -> set[int]:
    """The numbers of jane's messages."""
    with connect(machine) as imap:
        imap.login("jane", "letmein")
        murder.ok(imap.select("INBOX"))
        parts = murder.ok(imap.fetch("1:*", "BODY[HEADER.FIELDS (SUBJECT)]"))
    return {int(part[1].split()[-1]) for part in parts
            if isinstance(part, tuple)}


def add_mail(machine: Machine) -> None:
    machine.run("echo letmein | murderctl user add jane")
    deliver(machine, 0)


def outages(site: Site) -> list[tuple[int, int, str]]:
    """When each node was down, by the log of its systemd."""
    found = []
    for name, machine in site.machines.items():
        began = 0
        for line in machine.run(
                "journalctl --output=json UNIT=murderd.service").splitlines():
            entry = json.loads(line)
            time = int(entry["__REALTIME_TIMESTAMP"])
            if entry["MESSAGE"].startswith("Stopping"):
                began = time
            elif entry["MESSAGE"].startswith("Started") and began:
                found.append((began, time, name))
                began = 0
    return sorted(found)


@contextlib.contextmanager
def restarting_each_once(site: Site) -> Iterator[None]:
    """Meanwhile an MTA delivers, and one of the nodes takes each message."""
    earlier, stop = outages(site), threading.Event()
    taken, refused = set(), set()
    machines = list(site.machines.values())

    def write(first: int) -> None:
        for number in itertools.count(first):
            turn = number % len(machines)
            for machine in machines[turn:] + machines[:turn]:
                with contextlib.suppress(OSError):
                    deliver(machine, number)
                    taken.add(number)
                    break
            else:
                refused.add(number)
            if stop.is_set():
                return
            pace(0.3)

    writer = threading.Thread(target=write, args=[max(stored(machines[0])) + 1])
    writer.start()
    try:
        yield
    finally:
        stop.set()
        writer.join()
    spans = outages(site)[len(earlier):]
    assert sorted(name for _, _, name in spans) == sorted(site.machines), spans
    assert all(a[1] < b[0] for a, b in itertools.pairwise(spans)), spans
    assert taken and not refused, refused
    assert taken <= stored(machines[-1])
    print(f"# {len(taken)} messages were delivered during the restarts")


def make_certificate(site: Site) -> None:
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=imap.example.org",
        "-keyout", f"{site.folder}/key.pem", "-out", f"{site.folder}/chain.pem")


def form(site: Site) -> None:
    for name, zone in (("a2", "b"), ("a3", "c"), ("a4", "d")):
        site.boot(name, murder_zone=zone)
    make_certificate(site)
    site.variables.update(
        murder_certificate="chain.pem", murder_certificate_key="key.pem",
        murder_domains=["Example.NET"], murder_admin="boss",
        murder_admin_password=site.encrypt("password", PASSWORD),
        murder_files=[{"name": "a", "content": site.encrypt("a", "f" * 40)},
                      {"name": "b", "content": '{"kept":"as it is"}'},
                      {"name": "key.pem", "src": "key.pem"}])
    site.refuses("murder_create=true")
    site.refuses("needs all hosts", "--limit", "a2*", murder_create=True)
    site.play("--check", murder_create=True)
    assert not site.machines["a2"].succeeds("dpkg-query --status murder")

    logs = site.play("-vvv", "--diff", murder_create=True)
    logs += site.machines["a2"].run("journalctl")
    key = (site.folder / "key.pem").read_text().splitlines()[2]
    for secret in (site.secret, "a #shell word", "f" * 40, key):
        assert secret not in logs, secret
    assert site.ask("a3")["health"]["may_fail"] == 1
    add_mail(site.machines["a2"])


def forms_a_cluster(site: Site) -> None:
    assert {name: member["zone"] for name, member in site.members("a2").items()
            } == {"a2": "b", "a3": "c", "a4": "d"}
    assert stored(site.machines["a4"]) == {0}
    for machine in site.machines.values():
        machine.run(f"grep -x 'bootstrap.create = false;' {lifecycle.CONFIG}")
        assert not machine.succeeds(
            "runuser -u deploy cat /etc/murder/bootstrap.secret")
        assert machine.run("cat /etc/murder/a /etc/murder/b") == (
            "f" * 40 + '{"kept":"as it is"}')
    assert site.ask("a3", "user show boss")["admin"]
    with connect(site.machines["a3"]) as imap:
        imap.login("boss", PASSWORD)
        assert imap.socket().getpeercert(True) == ssl.PEM_cert_to_DER_cert(
            (site.folder / "chain.pem").read_text())
    assert "example.net" in json.dumps(site.ask("a3", "domain list"))
    site.changes_nothing()
    site.changes_nothing("--check")


def checks_settings_and_reloads_them(site: Site) -> None:
    before = site.pids()
    site.refuses("mesage_max", murder_host_settings={"mesage_max": "1M"})
    site.settings["default_folders"]["archive"] = "Old mail"
    site.settings["autoconfig"] = {"name": AWKWARD}
    assert "Old mail" in site.play("--check", "--diff")
    assert site.setting("a2", "default_folders.archive") == "Archive"
    site.play()
    for name in site.machines:
        assert site.setting(name, "autoconfig.name") == AWKWARD
    assert site.pids() == before


def restarts_no_node_while_another_is_down(site: Site) -> None:
    site.settings["listen"]["pop3"] = "*:110"
    site.machines["a4"].run("systemctl stop murderd")
    site.refuses("a4 is unreachable", "--limit", "!a4*", murder_wait_seconds=20)
    site.refuses("free strategy", play="strategy: free")
    with restarting_each_once(site):  # a4 is started
        site.play()
    assert site.setting("a3", "listen.pop3") == ["*:110"]


def stops_at_the_first_node_that_fails(site: Site) -> None:
    before = site.pids()
    taken = {"listen.sieve": "*:22"}  # by sshd
    status, output = site.attempt(murder_host_settings=taken,
                                  murder_wait_seconds=20, play="serial: 2")
    assert status != 0, output
    assert [name for name, pid in site.pids().items()
            if pid != before[name]] == ["a2"], output
    site.play()
    assert site.ask("a3")["health"]["may_fail"] == 1


def grows_by_a_host_that_sorts_first(site: Site) -> None:
    before, cluster = site.pids(), site.ask("a2")["cluster"]
    site.boot("a1")
    site.hosts = dict(reversed(site.hosts.items()))
    site.hosts["a4.example.org"]["murder_zone"] = "a"
    site.play(murder_create=True)
    assert site.ask("a1")["cluster"] == cluster
    assert site.members("a1")["a4"]["zone"] == "a"
    assert 0 in stored(site.machines["a1"])
    assert before.items() <= site.pids().items()


def upgrades_from_a_repository(site: Site) -> None:
    package, version = repack(f"{site.folder}/murder.deb", "+1", site.folder)
    with signing.throw_away_key() as key:
        run(murder.ROOT + "/tools/repository", key, package,
            f"{site.folder}/apt")
    with signing.serving(site.folder / "apt") as url:
        site.variables.update(murder_deb="", murder_repository=url,
                              murder_repository_key="apt/murder.asc",
                              murder_version=version)
        with restarting_each_once(site):
            site.play("--forks", "10")
        assert site.versions() == {version}
        site.changes_nothing()
    for machine in site.machines.values():
        machine.run("rm /etc/apt/sources.list.d/murder.sources")
    site.variables.update(murder_deb=package, murder_repository="")


def replaces_a_wiped_host(site: Site) -> None:
    former, mail = site.members("a3")["a2"], stored(site.machines["a3"])
    site.unplug("a2")
    site.refuses("UNREACHABLE", murder_host_settings={"listen.sieve": "*:4190"})
    site.boot("a2")
    site.play("--limit", "a2*")
    members = site.members("a3")
    assert members.keys() == site.machines.keys()
    assert members["a2"]["node"] > former["node"]
    assert members["a2"]["zone"] == former["zone"]
    assert stored(site.machines["a2"]) == mail


def creates_no_empty_cluster(site: Site) -> None:
    for machine in site.machines.values():
        machine.run("systemctl stop murderd; rm -r /var/lib/murder")
    for machine in site.machines.values():
        machine.run("systemctl start murderd")
    site.refuses("bring the data back")
    until(lambda: all("bootstrap.create is false"
                      in site.ask(name).get("bootstrap", "")
                      for name in site.machines), "the refusal", interval=0.5)


def adopts_a_node_and_makes_it_a_pair(site: Site) -> None:
    first = site.boot("h1")
    shutil.copy(site.folder / "murder.deb", first.path("/srv/"))
    first.run(f"""apt-get install --yes /srv/murder.deb
        install -d -o murder /srv/mail
        murderctl --data /srv/mail setup --yes --domain example.org
        sed -i s/127.0.0.1:24/*:24/ {lifecycle.CONFIG}
        echo 'mta.trusted_networks = ["{signing.BRIDGE}"];' >>{lifecycle.CONFIG}
        systemctl enable --now murderd
        murderctl init old""")
    add_mail(first)
    cluster = site.ask("h1")["cluster"]
    site.refuses("murder_adopt=true", murder_create=True)
    site.refuses("data is not in /var/lib/murder", murder_adopt=True)
    host = site.hosts["h1.example.org"]
    host["murder_host_settings"] = {"data": "/srv/mail"}
    site.refuses("has the name old", murder_adopt=True)
    host["murder_name"] = "old"

    assert "-# Written by `murderctl setup`" in site.play("--check", "--diff")
    site.boot("h2")
    site.boot("h3", murder_roles=["witness"])
    site.play(murder_adopt=True, murder_create=True)
    assert {site.ask(name)["cluster"] for name in site.machines} == {cluster}
    assert site.members("h2")["h3"]["roles"] == ["witness"]
    assert site.setting("h3", "listen.imap") == ["127.0.0.1:143"]
    assert stored(site.machines["h2"]) == {0}
    first.run(f"grep 'murderctl setup' {lifecycle.CONFIG}.*~")

    package, version = repack(f"{site.folder}/murder.deb", "+2", site.folder)
    before = site.pids()
    site.play(murder_deb=package, play="serial: 1")
    assert site.versions() == {version}
    assert not before.items() & site.pids().items()


def separates_the_roles(site: Site) -> None:
    site.boot("h1", murder_roles=["master", "frontend"])
    site.boot("h2", murder_roles=["backend"])
    site.play(murder_create=True)
    assert site.members("h2")["h1"]["roles"] == ["master", "frontend"]
    site.changes_nothing()

    make_certificate(site)
    run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt",
        "ec_paramgen_curve:P-256", "-out", f"{site.folder}/other.pem")
    site.refuses("belongs to no certificate", murder_certificate="chain.pem",
                 murder_certificate_key="other.pem")
    site.refuses("Could not find or access 'gone'",
                 murder_files=[{"name": "keytab", "src": "gone"}])
    site.machines["h1"].run("echo letmein | murderctl user add jane")
    site.refuses("is no administrator", murder_admin="jane",
                 murder_admin_password=PASSWORD)


def add_tests(test: murder.Tests, network: Network, package: str) -> None:
    sites: list[Site] = []

    def new_site() -> Site:
        while sites:
            sites.pop().close()
        sites.append(Site(network, package))
        return sites[0]

    @functools.cache
    def formed() -> Site:
        form(new_site())
        return sites[0]

    def add(case: Callable[[Site], None], site: Callable[[], Site]) -> None:
        def named() -> None:
            case(site())

        named.__name__ = "ansible_" + case.__name__
        test(named)

    @test
    def ansible_lint_finds_nothing() -> None:
        status, output = new_site().call(
            "ansible-lint", "--offline", "--strict", "--nocolor", "site.yml",
            "roles")
        assert status == 0, output

    for case in (forms_a_cluster, checks_settings_and_reloads_them,
                 restarts_no_node_while_another_is_down,
                 stops_at_the_first_node_that_fails,
                 grows_by_a_host_that_sorts_first, upgrades_from_a_repository,
                 replaces_a_wiped_host, creates_no_empty_cluster):
        add(case, formed)
    for case in (adopts_a_node_and_makes_it_a_pair, separates_the_roles):
        add(case, new_site)
