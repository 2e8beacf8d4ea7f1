"""Secrets in clear are sealed once the level has risen, and not before."""

import cluster
from account_client import SETTINGS, Page
from accounts.two_factor import new_node, serving, sign_in
from authenticator import Authenticator, enrol
from jmap import jmap_push
from ldap_cases import LOGIN, login
from polling import until
from rig import NEW, from_releases, restart, switch, use
from safety.sealed_secrets import (assert_closed, assert_works, copies, fill,
                                   forms, key_file, old_server)

with_clear_secrets = from_releases(lambda level: level == 26)


def await_sealed(nodes):
    until(lambda: any("are sealed now" in node.log_text() for node in nodes),
          nodes[0].diagnosis)


@with_clear_secrets
def secrets_are_sealed_after_the_hold(old):
    with old_server() as backend, jmap_push.receiving() as receiver:
        nodes = cluster.Cluster(
            2, SETTINGS + "mail_groups = 1;" + receiver.settings, login=LOGIN)
        nodes.new_node()
        for node in nodes:
            use(serving(node), old.build)
        with nodes:
            a, b, c = nodes.nodes
            app = fill(a, backend)
            a.user("john")
            jmap_push.subscribe(receiver, jmap_push.login(a), "phone")
            identity = jmap_push.vapid_key(a)
            switch(nodes, b, NEW)
            b.ctl("upgrade", "hold")
            b.user("bob")
            bobs = enrol(Page(b, "bob"))
            sign_in(a, "bob", bobs.code())
            a.ctl("user", "remove", "bob")
            switch(nodes, a, NEW)
            switch(nodes, c, NEW)
            assert not any(key_file(node).exists() for node in nodes)
            a.ctl("upgrade", "finish")
            await_sealed(nodes)
            assert_works(c, app)
            assert jmap_push.vapid_key(b) == identity
            jmap_push.append(a)
            receiver.await_state("phone", jmap_push.login(a))

            # Without the key, nothing opens any more.
            for node in nodes:
                node.verify()
                node.stop()
                key_file(node).unlink()
            for node in nodes:
                node.start(init=False)
            nodes.settle()
            a.ctl("mailbox", "undelete", "user.bob", "--with-credentials")
            until(lambda: "2 users" in str(a.status().get("troubles")),
                  a.diagnosis)
            assert_closed(a, app, 403)
            assert not jmap_push.listed(jmap_push.login(a))


@with_clear_secrets
def the_secrets_of_an_old_backup_return_sealed(old):
    node = new_node()
    use(node, old.build)
    with old_server() as backend, node, new_node() as new:
        app = fill(node, backend)
        node.ctl("backup", node.folder + "/old")
        new.ctl("restore", node.folder + "/old", "--with-credentials")
        assert_works(new, app)
        assert not copies(forms(app), new.data)

        # A held cluster leaves them out too, and the old release restores that.
        use(node, old.build, ctl=NEW)
        node.ctl("upgrade", "hold")
        restart(node, NEW)
        node.ctl("backup", node.folder + "/held")
        assert not copies(forms(app), node.folder + "/held")
        back = new_node()
        use(back, old.build)
        with back:
            back.run_ctl("restore", node.folder + "/held")
            assert login(back, "jane") != "OK" == login(back, "web")
            assert back.ctl("backend", "list")["backends"]

        # So does a held cluster itself.
        node.ctl("user", "remove", "jane")
        done = node.run_ctl("restore", node.folder + "/held", "--user", "jane",
                            "--with-credentials")
        assert "two-factor reset jane" in done.stderr, done
        sign_in(node, "jane", Authenticator(app.secret).code(), 403)
