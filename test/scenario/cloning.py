"""Copies of nodes, as a hypervisor or `cp -a` makes them."""

import os
import shutil
import signal
import subprocess

import murder
from polling import until

DUPLICATE = 78  # the exit status of a copy
ELSEWHERE = "other_machine=1,"  # hides that all nodes share one machine
IMPATIENT = "search_short_ms=300,search_long_ms=300,"
PATIENT = "search_short_ms=600000,search_long_ms=600000,"


def pause(*nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
        os.waitpid(node.process.pid, os.WUNTRACED)


def resume(*nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGCONT)


def address(node):
    return f"127.0.0.1:{node.cluster_port}"


class Copies(list):
    """Of the nodes' disks at one instant. They have ports of their own."""

    def __init__(self, *originals, settings="", tune=ELSEWHERE):
        running = [node for node in originals if node.process]
        pause(*running)
        for node in originals:
            copy = murder.Node(cluster=hasattr(node, "cluster_port"),
                               name=node.name, settings=settings,
                               env={"MURDER_TUNE": tune})
            shutil.copytree(node.data, copy.data,
                            ignore=shutil.ignore_patterns("*.sock"))
            self.append(copy)
        resume(*running)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        for copy in self:
            copy.__exit__(kind, value, trace)


def launch(node, tune=""):
    """Starts murderd, and does not wait for it."""
    env = dict(node.env, MURDER_TUNE=tune + node.env.get("MURDER_TUNE", ""))
    with open(node.log, "ab") as log:
        node.process = subprocess.Popen(
            [*node.program, "--config", node.config], env=env,
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def await_refusal(copy, why=None):
    until(lambda: copy.process.poll() is not None, copy.log_text)
    status = copy.process.returncode
    copy.process = None
    assert status == DUPLICATE, (status, copy.log_text())
    why = why or f"is a copy of the node {copy.name}"
    assert why in copy.log_text(), copy.log_text()
