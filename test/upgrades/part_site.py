"""Old mail in a bucket, an off-site backup, second factors and a certificate
of the cluster, through an upgrade and the loss of the site."""

import imaplib

import cluster
import dav_client
import murder
from account_client import Page
from authenticator import Authenticator, enrol
from buckets.offsite_site import LONG_AGO, Site, await_snapshot, bodies
from certificate_site import Issued, await_served
from murder import PASSWORD, ok
from polling import until
from rig import (NEW, assert_replicas_agree, await_level, from_releases, switch,
                 use)

NEEDS_CODE = 428
SETTINGS = "account.page = true; mail_groups = 1;"


def new_cluster(site, count, build, settings):
    nodes = cluster.Cluster(count, settings + SETTINGS, env=site.env)
    for node in nodes:
        use(dav_client.listening(node), build)
    return nodes


def add_old_mail(node, texts):
    texts.add(text := murder.noise(len(texts), 40000))
    with node.imap("john") as imap:
        ok(imap.append("INBOX", None, LONG_AGO, text))


def assert_needs_code(node, app):
    login = {"user": "jane", "password": PASSWORD % "jane"}
    Page(node).call("sign-in", NEEDS_CODE, **login)
    Page(node).call("sign-in", code=app.recovery.pop(), **login)
    try:
        node.imap("jane")
    except imaplib.IMAP4.error:
        return
    raise AssertionError("IMAP takes the bare password")


def assert_is_restored(site, texts, app):
    """As a drill, which leaves the site's buckets alone."""
    with new_cluster(site, 1, NEW, "") as nodes:
        nodes[0].ctl("restore", *site.words(), "--drill", "--with-credentials")
        assert bodies(nodes[0], "john") == texts
        assert_needs_code(nodes[0], app)
        Page(nodes[0]).call("sign-in", user="jane", password=PASSWORD % "jane",
                            code=Authenticator(app.secret).code())


@from_releases(lambda level: level >= 26)
def buckets_second_factors_and_the_certificate_are_kept(old):
    with Site(every="2s") as site:
        objects = site.add_objects()
        with new_cluster(site, 3, old.build, site.settings()) as nodes:
            texts, issued = set(), Issued()
            nodes.user("john")
            nodes.user("jane")
            app = enrol(Page(nodes[0], "jane"))
            nodes[0].ctl("certificate", "install", *issued.files(nodes[0]))
            add_old_mail(nodes[0], texts)
            nodes[0].ctl("objects", "flush")
            assert objects.keys() and nodes[0].verify()["bodies"] == 0
            await_snapshot(nodes[0])
            assert_is_restored(site, texts, app)
            for node in nodes:
                switch(nodes, node, NEW)
                await_served(node, issued.der)
                assert_needs_code(node, app)
                add_old_mail(node, texts)
                assert bodies(node, "john") == texts
            await_level(nodes, lambda level: level > old.level)
            until(lambda: nodes[0].try_ctl("objects", "flush")[0] == 0,
                  nodes[0].diagnosis)
            nodes[1].ctl("objects", "verify")
            assert bodies(nodes[2], "john") == texts
            await_snapshot(nodes[0])
            assert not nodes.status()["troubles"]
            assert_replicas_agree(nodes)
        assert_is_restored(site, texts, app)
