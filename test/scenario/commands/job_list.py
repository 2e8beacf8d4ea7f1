#!/usr/bin/env python3
"""`murderctl job list`, and which jobs sleep on an idle node."""

import cluster
import murder
from polling import until

test = murder.Tests()

# These have work only with a setting, a queue or a certificate.
SLEEPERS = {"acme", "certificate", "secrets-key", "outgoing-mail", "events",
            "invitations", "jmap-indexes", "session-groups", "strict-roles",
            "session-accounts", "search-index", "reconcile", "last-logins",
            "objects", "bucket-probe", "bucket-identity", "bucket-read-back",
            "offsite-backup", "detach", "account-checks", "bind-accounts",
            "domain-rename", "erasures", "dkim-keys", "checks"}


def jobs_of(node):
    jobs = node.ctl("job", "list")["jobs"]
    by_name = {job["name"]: job for job in jobs}
    assert len(by_name) == len(jobs), "two jobs have one name"
    return by_name


def are_idle(jobs):
    return all(jobs[name]["state"] == "asleep" for name in SLEEPERS)


def table_of(node):
    return [row.split() for row in node.ctl_text("job", "list").splitlines()]


@test
def idle_jobs_sleep_until_they_are_needed():
    with murder.Node() as node:
        node.user("jane")
        before = until(lambda: jobs_of(node), "the idle jobs sleep",
                       accept=are_idle)
        assert "next_run_ms" not in before["last-logins"]
        assert "last_run_ms" not in before["acme"]
        assert before["reference-index"]["next_run_ms"] > 0
        node.imap("jane").logout()
        until(lambda: jobs_of(node)["last-logins"]["runs"]
              > before["last-logins"]["runs"], "the login is recorded")
        assert jobs_of(node)["last-logins"]["last_run_ms"] > 0
        # That changes the directory, after which some jobs look for work.
        head, *_ = until(
            lambda: table_of(node), "they sleep again",
            accept=lambda rows: ["acme", "-", "asleep", "-"] in rows)
        assert " ".join(head).lower() == "job last run next run error"


@test
def a_failing_job_shows_its_error_until_it_succeeds():
    with cluster.Cluster(3, 'login.stale_max = "1s";') as nodes:
        first, *others = nodes.living()

        def probe():
            return jobs_of(first)["login-majority"]

        for node in others:
            node.stop()
        until(lambda: probe()["failures"] > 0, "the probe fails")
        assert probe()["error"].startswith("cannot "), probe()
        for node in others:
            node.start()
        until(lambda: "error" not in probe(), "the probe succeeds")


if __name__ == "__main__":
    test.run()
