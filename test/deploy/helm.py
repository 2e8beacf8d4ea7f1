#!/usr/bin/env python3
"""The Helm chart, under Kubernetes' control plane and a stand-in kubelet."""

import base64
import contextlib
import copy
import functools
import http.client
import imaplib
import itertools
import json
import re
import ssl
import threading

import containers
import control_plane
import kubelet
import murder
from control_plane import UNVERIFIED, api, call, endpoints, helm, in_group
from kubelet import pods
from murder import PASSWORD, ok
from polling import pace, throughout, until

if not containers.is_inside():
    control_plane.install()
containers.enter("murder")

test = murder.Tests()

CHART = containers.ROOT / "deploy/helm/murder"
REPOSITORY, TAG = containers.image("murder").split(":")
IMAGE = {"image": {"repository": REPOSITORY, "tag": TAG}}
THREE = ["murder-0", "murder-1", "murder-2"]
JANE = "jane@example.org"
ODD = 'Ä "b" <c> & \\ $(POD) {{ d }}; #'
EVERYTHING = {
    "protocols": dict.fromkeys(("pop3", "pop3s", "sieve", "dav", "jmap"), True),
    "service": {"type": "LoadBalancer", "proxyNetworks": ["10.0.0.0/8"],
                "loadBalancerSourceRanges": ["192.0.2.0/24"],
                "annotations": {"example.org/a": "true"}},
    "mta": {"networks": ["10.0.0.0/8"]},
    "networkPolicy": {"mta": [], "admin": [{"podSelector": {}}],
                      "monitoring": [{"namespaceSelector": {}}]},
    "tls": {"acme": {"directory": "https://127.0.0.1:1/directory",
                     "names": ["imap.example.org"], "agreeToTerms": True,
                     "email": "postmaster@example.org"}},
    "bootstrap": {"existingSecret": "own"},
    "initial": {"admin": ""},
    "settings": {"autoconfig.name": ODD, "quota": {"warn_at": [80, 95]},
                 "limits.connections": 1000000, "account.page": True,
                 "default_folders.junk": "Spam",
                 "default_folders.archive": None,
                 "events.endpoints": [{
                     "name": "panel", "url": "https://127.0.0.1:1/",
                     "secret_file": "/run/secrets/own/secret"}]},
    "extraEnv": [{"name": "MURDER_CONF_LOG_LEVEL", "value": "warn"}],
    "extraVolumes": [{"name": "own", "secret": {"secretName": "own"}}],
    "extraVolumeMounts": [{"name": "own", "mountPath": "/run/secrets/own"}],
    "antiAffinity": "preferred", "zoneSpreading": "required",
    "tolerations": [{"operator": "Exists"}], "podLabels": {"a": "1"},
    "podAnnotations": {"b": "2"},
    "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
        "nodeSelectorTerms": [{"matchExpressions": [
            {"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}},
}

values = {**IMAGE, "initial": {"domain": "example.org"},
          "tls": {"secretName": "certificate"}, "settings": {"mail_groups": 1}}
numbers = itertools.count()
delivered = []


def succeed(*words, **options):
    done = helm(*words, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "arning" not in done.stderr, done.stderr
    return done.stdout


def wait(look, what):
    def checked():
        assert not kubelet.errors, kubelet.errors
        return look()

    def diagnosis():
        events = [one["message"] for one in api("GET", "events")["items"]
                  if one["type"] == "Warning"]
        return "\n".join([what, *events[-10:], *(
            f"--- {name}\n{pod.log()}" for name, pod in pods.items()
            if not pod.is_gone)])

    return until(checked, diagnosis, 240, interval=0.5)


def put_secret(name, data):
    body = {"metadata": {"name": name}, "stringData": data}
    if call("POST", "secrets", body)[0] == 409:
        api("PATCH", f"secrets/{name}", body)


def secret(name, key):
    return base64.b64decode(api("GET", f"secrets/{name}")["data"][key]).decode()


def renew_certificate():
    key = containers.folder() / "tls.key"
    text = containers.run(
        "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=imap.example.org",
        "-days", "90", "-keyout", key)
    put_secret("certificate", {"tls.crt": text, "tls.key": key.read_text()})
    return ssl.PEM_cert_to_DER_cert(text)


def ctl(pod, *words, stdin=""):
    return json.loads(pods[pod].execute("murderctl", "--json", *words,
                                        stdin=stdin))


def await_rollout(name="murder"):
    def is_done():
        found = api("GET", in_group("apps", f"statefulsets/{name}"))
        status, count = found["status"], found["spec"]["replicas"]
        generation = found["metadata"]["generation"]
        return (status.get("observedGeneration") == generation
                and count == status["replicas"] == status.get("readyReplicas")
                == status.get("updatedReplicas") == len(endpoints(name)))

    wait(is_done, "the rollout")


def await_failover(count=3, pod="murder-0"):
    def is_well():
        status = ctl(pod, "status")
        return (status["health"]["state"] == "well"
                and status["health"]["may_fail"] >= 1
                and len(status["members"]) == count)

    wait(is_well, "a cluster in which a node may fail")


def upgrade(**changes):
    values.update(changes)
    kubelet.stops.clear()
    return succeed("upgrade", "--install", "murder", CHART, values=values)


def restart():
    upgrade(podAnnotations={"restart": str(next(numbers))})


@functools.cache
def kubernetes():
    control_plane.start()
    kubelet.start()


@functools.cache
def install():
    kubernetes()
    renew_certificate()
    succeed("install", "murder", CHART, "--create-namespace", "--wait",
            "--timeout=20m", values=values)
    wait(lambda: "created the administrator" in pods["murder-0"].log(),
         "the administrator")
    ctl("murder-0", "user", "add", JANE, stdin=PASSWORD + "\n")


def cluster():
    """The tests share it, and leave it whole."""
    install()
    await_rollout()
    await_failover()


def deliver():
    """Through the internal Service, to each pod in turn. On a loaded machine
    the pause in preStop may be too short for the Service or a delivery."""
    number = next(numbers)
    with kubelet.no_stops:
        choice = [one for one in endpoints("murder-internal")
                  if not pods[one["targetRef"]["name"]].is_deleted]
        assert choice, "the Service has no ready pod"
        one = choice[number % len(choice)]
        with murder.Lmtp(one["ports"]["lmtp"], one["addresses"][0]) as lmtp:
            reply = lmtp.deliver("john@example.net", [JANE],
                                 murder.message(number))
    assert reply[JANE][0] == 250, reply
    delivered.append(number)


@contextlib.contextmanager
def deliveries():
    """All of them must succeed at the first attempt."""
    done = threading.Event()
    before = len(delivered)

    def write():
        while not done.is_set():
            deliver()
            pace(0.2)

    kubelet.in_thread(write)
    try:
        yield
        now = len(delivered)
        wait(lambda: len(delivered) > now > before, "one more delivery")
    finally:
        done.set()


def imap(endpoint):
    return imaplib.IMAP4_SSL(endpoint["addresses"][0],
                             endpoint["ports"]["imaps"],
                             ssl_context=UNVERIFIED, timeout=120)


def expect_mail(count=3):
    wanted = set(delivered)
    clients = endpoints("murder")
    assert wanted and len(clients) == count, clients
    for endpoint in clients:
        with imap(endpoint) as client:
            ok(client.login(JANE, PASSWORD))
            ok(client.select())
            texts = ok(client.fetch("1:*", "(BODY.PEEK[TEXT])"))
        found = [int(one[1].split()[-1]) for one in texts if one != b")"]
        assert len(found) == len(set(found)) and wanted <= set(found)


def evict(pod):
    """The status of a dry run: 201, or 429 if the budget forbids it."""
    return call("POST", f"pods/{pod}/eviction?dryRun=All", {
        "apiVersion": "policy/v1", "kind": "Eviction",
        "metadata": {"name": pod}})[0]


def uninstall(name):
    succeed("uninstall", name)
    path = f"pods?labelSelector=app.kubernetes.io/instance={name}"
    wait(lambda: not api("GET", path)["items"], "the end of the pods")


@test
def the_chart_passes_lint():
    for more in ({}, EVERYTHING, {"replicas": 1}):
        succeed("lint", "--strict", CHART, values={**IMAGE, **more})


@test
def wrong_values_are_named():
    acme = EVERYTHING["tls"]["acme"]
    for wrong, words in (
            ({"image": {"repository": ""}}, "image.repository is required"),
            ({"replicas": 2}, "two nodes have no failover"),
            ({"networkPolicy": {"enabled": False}}, "mta.networks is required"),
            ({"replica": 3}, "'replica' not allowed"),
            ({"storage": {"size": "20"}}, "/storage/size"),
            ({"fullnameOverride": "m" * 53}, "up to 52 characters"),
            ({"protocols": {"imap": False, "imaps": False}}, "at least one"),
            ({"tls": {"secretName": "a", "acme": acme}}, "not both"),
            ({"tls": {"acme": {**acme, "agreeToTerms": False}}},
             "the authority's terms"),
            ({"initial": {"admin": "--help"}}, "/initial/admin"),
            ({"settings": {"bootstrap": {"members": []}}}, "cannot be changed"),
            ({"settings": {"a = 1; b": 2}}, "not the name of a setting")):
        done = helm("template", CHART, values={**IMAGE, **wrong})
        assert done.returncode == 1 and words in done.stderr, (wrong, done)


@test
def the_pods_form_a_cluster_and_take_mail():
    cluster()
    members = ctl("murder-1", "status")["members"]
    assert {one["name"]: one["zone"] for one in members} == {
        name: control_plane.ZONES[pods[name].spec["nodeName"]]
        for name in THREE}
    assert {one["zone"] for one in members} == {"a", "b", "c"}
    for _ in THREE:
        deliver()
    expect_mail()
    assert set(endpoints("murder")[0]["ports"]) == {"imap", "imaps"}
    assert "example.org" in str(ctl("murder-2", "domain", "list"))
    inside = endpoints("murder-internal")[0]
    with contextlib.closing(http.client.HTTPSConnection(
            inside["addresses"][0], inside["ports"]["admin"],
            context=UNVERIFIED)) as page:
        page.request("POST", "/api/v1/login", json.dumps(
            {"user": "admin", "password": secret("murder-admin", "password")}),
                     {"Content-Type": "application/json"})
        assert "token" in json.load(page.getresponse())


@test
def a_renewed_certificate_is_served_without_a_restart():
    cluster()
    before = [dict(pods[name].pids) for name in THREE]
    renewed = renew_certificate()

    def serves(endpoint):
        with imap(endpoint) as client:
            return client.sock.getpeercert(True) == renewed

    wait(lambda: all(map(serves, endpoints("murder"))), "the new certificate")
    assert before == [pods[name].pids for name in THREE]


@test
def a_rolling_update_refuses_no_mail():
    cluster()
    old = [pods[name] for name in THREE]
    secrets = api("GET", "secrets/murder-bootstrap")["data"]
    with deliveries():
        upgrade(settings={**values["settings"], "message_max": "10M",
                          "bootstrap.create": False})
        await_rollout()
    assert kubelet.stops == [(name, set(THREE) - {name})
                             for name in reversed(THREE)], kubelet.stops
    assert [pod.exit_status for pod in old] == [0, 0, 0]
    assert secrets == api("GET", "secrets/murder-bootstrap")["data"]
    assert "10M" in pods["murder-0"].execute("murderctl", "config", "show",
                                             "message_max")
    expect_mail()


@test
def updates_and_evictions_wait_while_a_pod_is_down():
    cluster()
    wait(lambda: evict("murder-1") == 201, "leave to evict a pod")
    down, last = pods["murder-0"], pods["murder-2"]
    down.crash()
    wait(lambda: len(endpoints("murder-internal")) == 2, "two ready pods")
    wait(lambda: evict("murder-1") == 429, "a refused eviction")
    with deliveries():
        restart()
        wait(lambda: last.runs_hook, "the deletion of the last pod")
        for _ in throughout(15, 1):
            assert not kubelet.stops and "murder-1" in kubelet.ready()
        down.is_held = False
        await_rollout()
    assert [name for name, _ in kubelet.stops] == THREE[::-1]
    expect_mail()


@test
def a_pod_without_a_majority_is_live_and_not_ready():
    cluster()
    for name in THREE[1:]:
        pods[name].crash()
    wait(lambda: not endpoints("murder"), "no ready pod")
    wait(lambda: pods["murder-0"].passes("livenessProbe"), "a live pod")
    pods["murder-1"].is_held = False
    wait(lambda: len(endpoints("murder-internal")) == 2, "two ready pods")
    pods["murder-2"].is_held = False


@test
def a_pod_that_loses_its_volume_is_replaced():
    cluster()
    old = pods["murder-0"]
    ctl("murder-0", "user", "rename", "admin", "operator")
    with deliveries():
        api("DELETE", "persistentvolumeclaims/data-murder-0")
        api("DELETE", "pods/murder-0")
        wait(lambda: pods["murder-0"] is not old and pods["murder-0"].is_ready,
             "the new pod")
        assert pods["murder-0"].volumes["data"] != old.volumes["data"]
        assert ctl("murder-0", "status")["health"]["may_fail"] == 1
    await_rollout()
    wait((pods["murder-0"].volumes["data"] / "helper-finished").exists,
         "the helper")
    users = ctl("murder-0", "user", "list")["users"]
    assert [user["name"] for user in users] == [JANE, "operator"]
    expect_mail()


@test
def a_fourth_pod_joins_and_leaves_without_restarts():
    cluster()
    with deliveries():
        upgrade(replicas=4)
        await_rollout()
        await_failover(4)
    assert not kubelet.stops
    expect_mail(4)
    refusal = helm("upgrade", "murder", CHART, values={**values, "replicas": 1})
    assert "cannot fall from 4 to 1" in refusal.stderr, refusal
    ctl("murder-0", "leave", "murder-3", "--yes")
    upgrade(replicas=3)
    api("DELETE", "persistentvolumeclaims/data-murder-3")
    cluster()
    assert [name for name, _ in kubelet.stops] == ["murder-3"]
    expect_mail()


@test
def a_new_volume_size_needs_a_new_statefulset_and_no_restart():
    cluster()
    larger = {"size": "30Gi"}
    refusal = helm("upgrade", "murder", CHART,
                   values={**values, "storage": larger})
    assert "Forbidden" in refusal.stderr, refusal
    path = in_group("apps", "statefulsets/murder")
    api("DELETE", path + "?propagationPolicy=Orphan")
    wait(lambda: call("GET", path)[0] == 404, "the end of the StatefulSet")
    upgrade(storage=larger)
    await_rollout()
    assert not kubelet.stops


@test
def a_wrong_setting_stops_the_update_at_the_first_pod():
    cluster()
    good, old = values["settings"], pods["murder-2"]
    with deliveries():
        upgrade(settings={**good, "no_such_setting": 1})
        wait(lambda: pods["murder-2"] is not old
             and "no_such_setting" in pods["murder-2"].log(), "the error")
        assert kubelet.ready() == {"murder-0", "murder-1"}
        pods["murder-0"].update_volumes()
        assert "no_such_setting" not in (
            pods["murder-0"].volumes["settings"] / "murderd.conf").read_text()
        upgrade(settings=good)
        await_rollout()
    assert [name for name, _ in kubelet.stops] == ["murder-2"]


@test
def the_mail_outlasts_the_release():
    cluster()
    deliver()
    password = secret("murder-admin", "password")
    uninstall("murder")
    upgrade()
    cluster()
    expect_mail()
    assert secret("murder-admin", "password") == password


@test
def one_pod_with_every_option_grows_to_three():
    kubernetes()
    put_secret("own", {"secret": "0123456789abcdefghijklmnopqrstuvwxyz"})
    own = copy.deepcopy({**IMAGE, **EVERYTHING, "replicas": 1})
    own["settings"]["mail_groups"] = 1
    succeed("install", "all", CHART, values=own)
    await_rollout("all-murder")
    shown = {one["name"]: one["value"]
             for one in ctl("all-murder-0", "config", "show")["settings"]}
    assert shown["autoconfig.name"] == ODD, shown["autoconfig.name"]
    assert shown["default_folders.junk"] == "Spam"
    assert not shown["default_folders.archive"]
    assert not ctl("all-murder-0", "user", "list")["users"]

    policy = api("GET", in_group("networking.k8s.io",
                                 "networkpolicies/all-murder"))
    rules = {port["port"]: "from" in rule for rule in policy["spec"]["ingress"]
             for port in rule["ports"]}
    public = endpoints("all-murder")[0]["ports"]
    assert set(public) == {"imap", "imaps", "pop3", "pop3s", "sieve", "https",
                           "acme"}
    assert rules == {**dict.fromkeys(public.values(), False),
                     2005: True, 8080: True, 8444: True}, rules

    notes = succeed("upgrade", "all", CHART, values={**own, "replicas": 3})
    api("DELETE", "pods/" + re.search(r"delete pod (\S+)", notes)[1])
    await_rollout("all-murder")
    wait(lambda: ctl("all-murder-0", "status")["health"]["may_fail"] == 1,
         "three nodes")
    uninstall("all")


test.run()
