"""What the tests of /metrics and the status page share."""

import base64
import json
import os
import re
import time
from pathlib import Path

import cluster
import murder
import perimeter
from polling import until

QUEUE = "queue OK 2 messages | messages=2 load=-0.1\n"


def monitored(node):
    """Gives a node that does not run yet an HTTP listener."""
    node.monitor_port = perimeter.listen(node, "monitor")
    node.url = "http://127.0.0.1:%d/" % node.monitor_port
    return node


def monitored_cluster(count, **options):
    murders = cluster.Cluster(count, **options)
    for node in murders.nodes:
        monitored(node)
    return murders


def watched(node):
    """Gives a node that does not run yet monitor.checks."""
    node.checks = Path(node.folder, "checks")
    perimeter.configure(node, f'monitor.checks = "{node.checks}";')
    return node


def publish(node, text):
    """Replaces that file. Its time is ahead, so that it lasts two minutes."""
    draft = node.checks.with_suffix(".new")
    draft.write_bytes(text.encode())
    os.utime(draft, (0, time.time() + 55))
    draft.rename(node.checks)


def body(node, path):
    status, _, text = perimeter.get(node.monitor_port, path)
    assert status == 200, (status, text)
    return text


def samples(node):
    """{'name{label="value"}': number}"""
    pairs = [line.rsplit(" ", 1) for line in body(node, "/metrics").splitlines()
             if not line.startswith("#")]
    assert len(dict(pairs)) == len(pairs), "a series is repeated"
    return {series: float(value) for series, value in pairs}


def await_sample(node, series, value):
    until(lambda: samples(node).get(series) == value, "%s to be %s" %
          (series, value))


def families(node):
    return set(re.findall(r"^# TYPE (\w+)", body(node, "/metrics"), re.M))


def page_data(node):
    return json.loads(body(node, "/status.json"))


def basic(user, password=None):
    """The field that logs in."""
    pair = ("%s:%s" % (user, password or murder.PASSWORD % user)).encode()
    return {"Authorization": "Basic " + base64.b64encode(pair).decode()}
