#!/usr/bin/env python3
"""Prometheus accepts the metrics, the alert rules and the dashboard."""

import contextlib
import json
import os
import re
import subprocess
import urllib.parse

import interop
import perimeter
import scrape
from interop import murder
from murder import message
from polling import until

test = murder.Tests()

RULES = os.path.join(murder.ROOT, "share/monitoring/alerts.yml")
DASHBOARD = os.path.join(murder.ROOT, "share/monitoring/dashboard.json")
MANUAL = os.path.join(murder.ROOT, "docs/monitoring.md")
RULE_TESTS = os.path.join(interop.HERE, "prometheus_rules.yml")
VARIABLES = {"$job": "murder", "$instance": ".*", "$__rate_interval": "5m"}


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def metrics_in(path):
    names = re.findall(r"\b(?:murder|process)_[a-z0-9_]+", read(path))
    return {name.removesuffix("_bucket") for name in names}


def dashboard_queries():
    for panel in json.loads(read(DASHBOARD))["panels"]:
        for target in panel.get("targets", []):
            yield re.sub(r"\$\w+", lambda name: VARIABLES[name[0]],
                         target["expr"])


class Prometheus:
    """Scrapes the nodes every second."""

    def __init__(self, nodes):
        self.port = murder.free_port()
        self.folder = nodes[0].folder
        self.process = None
        self.config = os.path.join(self.folder, "prometheus.yml")
        targets = ["127.0.0.1:%d" % node.monitor_port for node in nodes]
        with open(self.config, "w", encoding="utf-8") as out:
            json.dump({
                "global": {"scrape_interval": "1s",
                           "evaluation_interval": "1s"},
                "rule_files": [RULES],
                "scrape_configs": [{"job_name": "murder", "static_configs": [
                    {"targets": targets}]}]}, out)

    def __enter__(self):
        self.process = subprocess.Popen(
            ["prometheus", "--config.file", self.config, "--log.level=error",
             "--storage.tsdb.path", os.path.join(self.folder, "tsdb"),
             "--web.listen-address", "127.0.0.1:%d" % self.port])
        return self

    def __exit__(self, *exception):
        self.process.kill()
        self.process.wait()

    def is_ready(self):
        with contextlib.suppress(ConnectionError):
            return perimeter.get(self.port, "/-/ready")[0] == 200
        return False

    def api(self, path):
        status, _, text = perimeter.get(self.port, "/api/v1/" + path)
        assert status == 200, (path, text)
        return json.loads(text)["data"]

    def query(self, text):
        return self.api("query?query=" + urllib.parse.quote(text))["result"]

    def await_result(self, text):
        return until(lambda: self.query(text), text)


def use(node):
    with node.lmtp() as lmtp:
        assert lmtp.deliver("a@b", ["john"], message(1))["john"][0] == 250
    node.imap("john").logout()


@test
def the_rules_pass_their_tests():
    interop.run("promtool", "check", "rules", "--lint-fatal", RULES)
    # It only computes, so the runner's limit of CPU time applies.
    interop.run("promtool", "test", "rules", RULE_TESTS, timeout=None)
    alerts = set(re.findall(r"alert: (\w+)", read(RULES)))
    for path in RULE_TESTS, MANUAL:
        assert set(re.findall(r"\bMurder[A-Z]\w+", read(path))) == alerts, path


@test
def the_metrics_are_valid_and_those_that_others_name():
    with scrape.monitored(murder.Node(init=False)) as node:
        def lint():
            interop.run("promtool", "check", "metrics",
                        input=scrape.body(node, "/metrics").encode())
        lint()
        node.ctl("init", "n1")
        node.await_port(node.lmtp_port)
        node.user("john")
        use(node)
        until(lambda: "murder_disk_free_bytes" in scrape.families(node),
              "the disk to be measured")
        lint()
        # These need a bucket; scenario/offsite_cases reads them.
        families = scrape.families(node) | {
            "murder_offsite_backup_late",
            "murder_offsite_backup_at_risk_seconds"}
        for path in RULES, DASHBOARD:
            assert not metrics_in(path) - families, metrics_in(path) - families
        assert metrics_in(MANUAL) == families, metrics_in(MANUAL) ^ families


@test
def prometheus_scrapes_a_cluster_and_notices_a_dead_node():
    with scrape.monitored_cluster(3) as murders, \
            Prometheus(murders.nodes) as prometheus:
        until(prometheus.is_ready, "Prometheus to start")
        murders.user("john")
        for count in 1, 2:  # a rate needs two samples
            use(murders[1])
            prometheus.await_result(
                'sum(murder_imap_commands_total{command="LOGOUT"}) == %d'
                % count)
        prometheus.await_result("count(murder_member_up == 1) == 9")
        prometheus.await_result("sum(murder_raft_leader) == %d"
                                % len(murders.status()["cluster_groups"]))
        for query in dashboard_queries():
            prometheus.await_result(query)

        stale = 'ALERTS{alertname="MurderBackupStale"}'
        prometheus.await_result(stale)
        murders[1].ctl("backup", os.path.join(murders[1].folder, "backup"))
        prometheus.await_result("absent(%s)" % stale)

        murders[2].kill()
        for alert in ('MurderNodeDown",member="n3', "MurderScrapeFailed",
                      "MurderNoFailover"):
            prometheus.await_result('ALERTS{alertname="%s"}' % alert)
        for group in prometheus.api("rules")["groups"]:
            for rule in group["rules"]:
                assert rule["health"] != "err", rule

        def check(code):
            return murders[0].run_ctl("status", "--check").returncode == code
        until(lambda: check(1), "a warning")
        murders[1].kill()
        until(lambda: check(2), "a critical state")
        prometheus.await_result('ALERTS{alertname="MurderMailNotServed"}')


test.run()
