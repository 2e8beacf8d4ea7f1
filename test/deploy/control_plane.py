"""Kubernetes' own API server, controllers and scheduler, on the loopback of the
test's namespace. Machines and volumes are made up; kubelet.py runs the pods.
"""

import json
import os
import shutil
import ssl
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import containers
from polling import until

PACKAGES = ("kubernetes-helm=4.2", "kubernetes-server=1.34", "etcd")
TOOLS = containers.CACHE / "kubernetes"
SERVER = "https://127.0.0.1:6443"
TOKEN = "of-the-test"
NAMESPACE = "mail"
ZONES = {"m1": "a", "m2": "a", "m3": "b", "m4": "c"}  # of the machines
VOLUMES = 12
CONTROLLERS = ("statefulset,disruption,endpointslice,garbagecollector,"
               "serviceaccount,persistentvolume-binder,pvc-protection")
UNVERIFIED = ssl.create_default_context()
UNVERIFIED.check_hostname = False
UNVERIFIED.verify_mode = ssl.CERT_NONE


def install() -> None:
    """Outside the namespaces, as it needs the network."""
    done = TOOLS / " ".join(PACKAGES)
    if done.exists():
        return
    if not shutil.which("micromamba"):
        print("it needs micromamba, for Helm and Kubernetes from conda-forge")
        sys.exit(77)
    shutil.rmtree(TOOLS, ignore_errors=True)
    containers.run("micromamba", "create", "--yes", f"--prefix={TOOLS}",
                   "--override-channels", "--channel=conda-forge", *PACKAGES)
    done.touch()


def helm(*words: str | Path, values: Any = None) -> subprocess.CompletedProcess:
    home = containers.folder() / "helm"
    options = ("--values", "-") if values else ()
    return subprocess.run(
        [TOOLS / "bin/helm", *words, *options, "--namespace", NAMESPACE],
        input=json.dumps(values), capture_output=True, text=True, check=False,
        env={"HOME": str(home), "PATH": os.environ["PATH"],
             "KUBECONFIG": str(containers.folder() / "kubeconfig")})


def call(method: str, path: str, body: Any = None) -> tuple[int, Any]:
    """A path without a leading slash is below the namespace in the core API."""
    if not path.startswith("/"):
        path = f"/api/v1/namespaces/{NAMESPACE}/{path}"
    kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
    request = urllib.request.Request(
        SERVER + path, body and json.dumps(body).encode(),
        {"Authorization": "Bearer " + TOKEN,
         "Content-Type": "application/" + kind}, method=method)
    direct = urllib.request.build_opener(
        urllib.request.ProxyHandler({}),
        urllib.request.HTTPSHandler(context=UNVERIFIED))
    try:
        with direct.open(request, timeout=120) as reply:
            return reply.status, json.load(reply)
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


def api(method: str, path: str, body: Any = None) -> Any:
    status, reply = call(method, path, body)
    assert status < 300, (method, path, status, reply)
    return reply


def in_group(group: str, path: str) -> str:
    return f"/apis/{group}/v1/namespaces/{NAMESPACE}/{path}"


def spawn(program: str, *options: str) -> None:
    """It ends with the test's PID namespace."""
    with open(containers.folder() / f"{program}.log", "wb") as log:
        subprocess.Popen([TOOLS / "bin" / program, *options], stdout=log,
                         stderr=log, cwd=containers.folder(), env={})


def start_api_server() -> None:
    where = containers.folder()
    (where / "tokens").write_text(f"{TOKEN},test,test,system:masters\n")
    (where / "kubeconfig").touch(0o600)
    (where / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {
            "server": SERVER, "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": TOKEN}}],
        "contexts": [{"name": "test",
                      "context": {"cluster": "test", "user": "test"}}]}))
    containers.run("openssl", "genrsa", "-out", where / "accounts.key", "2048")
    spawn("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
    spawn("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
          "--bind-address=127.0.0.1", f"--advertise-address={containers.HOST}",
          "--endpoint-reconciler-type=none", "--cert-dir=certificates",
          "--token-auth-file=tokens", "--authorization-mode=RBAC",
          "--service-cluster-ip-range=10.96.0.0/24",
          f"--service-account-issuer={SERVER}",
          "--service-account-key-file=accounts.key",
          "--service-account-signing-key-file=accounts.key",
          "--disable-admission-plugins=TaintNodesByCondition",
          "--feature-gates=PodTopologyLabelsAdmission=true")

    def answers() -> bool:
        try:
            return call("GET", "/api/v1/namespaces/default")[0] == 200
        except OSError:
            return False

    until(answers, lambda: (where / "kube-apiserver.log").read_text()[-3000:],
          120, interval=0.5)


def add_machines_and_volumes() -> None:
    room = {"cpu": "64", "memory": "256Gi", "pods": "100"}
    for name, zone in ZONES.items():
        api("POST", "/api/v1/nodes", {
            "metadata": {"name": name, "labels": {
                "kubernetes.io/hostname": name,
                "topology.kubernetes.io/zone": zone}},
            "status": {"capacity": room, "allocatable": room}})
    for number in range(VOLUMES):
        path = containers.folder() / f"volume{number}"
        (path / "lost+found").mkdir(0o700, parents=True)
        api("POST", "/api/v1/persistentvolumes", {
            "metadata": {"name": path.name},
            "spec": {"capacity": {"storage": "1Ti"},
                     "accessModes": ["ReadWriteOnce"],
                     "hostPath": {"path": str(path)}}})


def start() -> None:
    start_api_server()
    api("POST", "/api/v1/namespaces", {"metadata": {
        "name": NAMESPACE,
        "labels": {"pod-security.kubernetes.io/enforce": "restricted",
                   "pod-security.kubernetes.io/warn": "restricted"}}})
    add_machines_and_volumes()
    common = ("--kubeconfig=kubeconfig", "--leader-elect=false",
              "--secure-port=0")
    spawn("kube-controller-manager", *common, f"--controllers={CONTROLLERS}",
          "--pvclaimbinder-sync-period=1s")
    spawn("kube-scheduler", *common)
    until(lambda: call("GET", "serviceaccounts/default")[0] == 200,
          "the controllers", 120, interval=0.5)


def endpoints(service: str) -> list[dict[str, Any]]:
    """The ready ones, each with the `ports` by name."""
    slices = api("GET", in_group(
        "discovery.k8s.io",
        f"endpointslices?labelSelector=kubernetes.io/service-name={service}"))
    return [{**one, "ports": {p["name"]: p["port"] for p in part["ports"]}}
            for part in slices["items"] for one in part["endpoints"] or []
            if one["conditions"]["ready"]]
