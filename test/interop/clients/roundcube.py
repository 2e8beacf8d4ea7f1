#!/usr/bin/env python3
"""Roundcube in a browser: threads, and a filter and a vacation reply that act
on mail from Postfix. Its Debian packages are unpacked, not installed."""

import contextlib
import subprocess
import sys
import tempfile
from pathlib import Path

import browser
import interop
import postfix_server
from interop import murder
from murder import ok
from postfix_server import peers

from line_clients import listening  # of the scenarios

test = murder.Tests()

ENTER = """
mount -t overlay overlay -o lowerdir=usr:/usr /usr
mount --bind "$0" /mnt
mount -t overlay overlay -o lowerdir=var/lib:/var/lib /var/lib
mount -t overlay overlay -o lowerdir=etc:/etc /etc
cd /var/lib/roundcube
exec php -d session.save_path=/mnt -S "127.0.0.1:$1" -t public_html
"""

CONFIG = """<?php
$config['db_dsnw'] = 'sqlite:////mnt/sqlite.db';
$config['log_dir'] = $config['temp_dir'] = '/mnt';
$config['des_key'] = 'a key of twenty-four ch.';
$config['plugins'] = ['managesieve'];
$config['mail_domain'] = 'example.org';
$config['imap_host'] = 'tls://localhost:%(imap)d';
$config['managesieve_host'] = 'tls://localhost:%(sieve)d';
$config['imap_conn_options'] = $config['managesieve_conn_options'] = [
    'ssl' => ['cafile' => '/mnt/ca.pem']];
$config['managesieve_vacation'] = 1;
$config['default_list_mode'] = 'threads';
$config['autoexpand_threads'] = 1;
"""

POSTFIX = """
virtual_mailbox_domains = example.org
virtual_transport = lmtp:inet:127.0.0.1:%d
"""


@contextlib.contextmanager
def roundcube(node, page):
    """Gives its URL."""
    files = peers.unpacked("roundcube")
    port = murder.free_port()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "config.inc.php").write_text(
            CONFIG % {"imap": node.imap_port, "sieve": node.sieve_port})
        (folder / "defaults.inc.php").write_bytes(
            (files / "etc/roundcube/defaults.inc.php").read_bytes())
        (folder / "ca.pem").write_text(
            Path(interop.certificate(node)).read_text())
        with open(folder / "php.log", "wb") as log:
            php = subprocess.Popen(
                ["unshare", "--mount", "sh", "-ec", ENTER, name, str(port)],
                cwd=files, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"PATH": "/usr/bin:/bin", "ROUNDCUBE_CONFIG_DIR": "/mnt"})
        try:
            page.wait_for("PHP", lambda: php.poll() or peers.listens(port))
            yield "http://127.0.0.1:%d/" % port
        except BaseException:
            for log in folder.glob("*.log"):
                sys.stderr.write(log.read_text()[-2000:])
            raise
        finally:
            php.kill()
            php.wait()


def send(postfix, number, subject, header=""):
    """From john to jane; returns when it is delivered."""
    with postfix.smtp() as smtp:
        smtp.sendmail(
            "john@example.org", "jane@example.org",
            "From: john@example.org\r\nTo: jane@example.org\r\n"
            "Date: Tue, 24 Nov 2026 18:00:%02d +0000\r\n"
            "Message-ID: <%d@example.org>\r\nSubject: %s\r\n%s\r\nHello\r\n"
            % (number, number, subject, header))
    postfix.await_log("status=sent", number)


def choose(page, selector, value):
    """Roundcube draws its own menus over a <select>."""
    page.run("arguments[0].value = arguments[1];"
             "arguments[0].dispatchEvent(new Event('change'))",
             page.find(selector), value)


def see_threads(page, url):
    page.open(url)
    page.type("#rcmloginuser", "jane")
    page.type("#rcmloginpwd", murder.PASSWORD % "jane")
    page.click("#rcmloginsubmit")
    page.await_text("#messagelist .subject", "Re: Lunch")
    rows = page.run("return Object.values(rcmail.env.messages)"
                    ".map(row => [row.depth, row.parent_uid ?? 0])")
    assert rows == [[0, 0], [0, 0], [1, 1]], rows
    assert "Lunch" in page.await_text("#messagelist tr.threadroot, "
                                      "#messagelist tr.thread")


def add_filter(page, url):
    page.open(url + "?_task=settings&_action=plugin.managesieve")
    page.wait_for("the list of filters", lambda: page.run(
        "return window.rcmail?.commands['plugin.managesieve-add']"))
    page.click("#toolbar-menu a.create")
    page.frame("#filter-box")
    page.type("#_name", "Rechnungen für mich")
    page.type("#rule_target0_list input", "Invoice")
    choose(page, "#action_mailbox0", "Bills")
    page.click(".formbuttons button.submit")
    page.frame()
    page.await_text("#filterslist", "Rechnungen für mich")


def add_vacation(page, url):
    page.open(url + "?_task=settings&_action=plugin.managesieve-vacation")
    page.type("#vacation_subject", "Away")
    page.type("#vacation_reason", "Back on Monday")
    choose(page, "#vacation_status", "on")
    page.click(".formbuttons button.submit")
    page.await_text("#messagestack", "saved successfully")


@test
def threads_a_filter_and_a_vacation_reply():
    node = listening(murder.Node())
    with postfix_server.Postfix(POSTFIX % node.lmtp_port) as postfix:
        with open(node.config, "a") as config:
            print('default_domain = "example.org"; smtp = { tls = "none"; '
                  'relay = "127.0.0.1:%d"; };' % postfix.smtp_port, file=config)
        with node, browser.Browser() as page, roundcube(node, page) as url:
            node.user("jane")
            node.user("john")
            imap = node.imap("jane")
            ok(imap.create("Bills"))
            ok(imap.subscribe("Bills"))
            send(postfix, 1, "Lunch")
            send(postfix, 2, "Other")
            send(postfix, 3, "Re: Lunch", "References: <1@example.org>\r\n")
            see_threads(page, url)
            add_filter(page, url)
            add_vacation(page, url)
            send(postfix, 4, "Invoice 42")
            postfix.await_log("status=sent", 5)
            (_, reply), = interop.messages(node, "john", "INBOX")
            assert b"Subject: Away" in reply and b"Back on Monday" in reply
            assert len(interop.messages(node, "jane", "INBOX")) == 3
            page.open(url + "?_task=mail&_mbox=Bills")
            page.await_text("#messagelist .subject", "Invoice 42")


if reason := postfix_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
