#!/usr/bin/env python3
"""`murderctl setup` and `murderctl import-config`. They start no daemon."""

import json
import os
import pty
import subprocess
import tempfile
from typing import Any

import murder

SAMPLES = os.path.join(murder.ROOT, "test/fuzz/corpus/convert_config")
# `setup` tries out its ports, so it gets a network of its own.
ALONE = ("unshare", "--map-root-user", "--net", "sh", "-ec",
         'ip link set lo up; exec "$@"', "sh")
test = murder.Tests()


def ctl(*words: str, stdin: Any = subprocess.DEVNULL,
        cwd: str = "/") -> subprocess.CompletedProcess[str]:
    alone = ALONE if words[0] == "setup" and "--dry-run" not in words else ()
    return subprocess.run(
        [*alone, os.path.abspath(murder.BUILD) + "/murderctl", *words],
        stdin=stdin, cwd=cwd, capture_output=True, text=True, timeout=120,
        check=False)


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def settings_in(text: str) -> dict[str, str]:
    """One that is commented out has a # before its name."""
    return dict(line.removesuffix(";").split(" = ", 1)
                for line in text.splitlines()
                if line and not line.startswith("# "))


def expect(text: str, wanted: str) -> None:
    """`text` has exactly the settings of `wanted`, in any order."""
    found = settings_in(text)
    found.pop("user", None)
    expected = settings_in("\n".join(map(str.strip, wanted.splitlines())))
    assert found == expected, set(found.items()) ^ set(expected.items())


def convert(*files: bytes, options: tuple[str, ...] = ("--json",)) -> Any:
    """The files are called 1, 2 and so on."""
    with tempfile.TemporaryDirectory() as folder:
        for number, content in enumerate(files, 1):
            with open(f"{folder}/{number}", "wb") as file:
                file.write(content)
        done = ctl("import-config", *options, *sorted(os.listdir(folder)),
                   cwd=folder)
    assert "secret-" not in done.stdout + done.stderr
    if "--json" not in options:
        return done
    assert done.returncode == 0, done
    return json.loads(done.stdout)


def sample(name: str) -> list[bytes]:
    return read(f"{SAMPLES}/{name}").encode().split(b"\f")


def skipped(result: Any) -> list[str]:
    return [entry["setting"] for entry in result["not_mapped"]]


@test
def quota_status_warnings_and_spam_training() -> None:
    old, new = sample("mail-flow")
    for text, lost in ((old, ["plugin > quota_warning3",
                              "plugin > imapsieve_mailbox3_name",
                              "plugin > imapsieve_mailbox3_before"]),
                       (new, ["quota user > warning room"])):
        result = convert(text)
        found = settings_in(result["config"])
        assert [found[key] for key in (
            "listen.policy", "quota.policy_reply", "quota.warn_at",
            "rspamd.url")] == ['[ "127.0.0.1:12340" ]', '"552 5.2.2 No room"',
                               '[ "95", "80" ]', '"http://127.0.0.1:11334"']
        assert [name for name in skipped(result)
                if "execute" not in name] == lost, result
        assert "rspamd.url is a guess" in str(result)


@test
def dovecot_2_3_with_its_ldap_file() -> None:
    result = convert(*sample("dovecot-2.3"))
    expect(result["config"], """
        migrate.old_server = "dovecot-2.3";
        hostname = "mail.example.org"
        listen.imaps = [ "*:993", "192.0.2.1:10993 proxy_protocol", \
"[2001:db8::1]:10993 proxy_protocol" ]
        listen.pop3 = [ "*:110" ]
        listen.pop3s = [ "*:995" ]
        pop3.mark_seen = true
        listen.lmtp = [ "127.0.0.1:2424" ]
        listen.auth = [ "unix:/var/spool/postfix/private/auth owner=daemon \
group=daemon mode=0660" ]
        tls.certificate = "/etc/ssl/a.pem"
        tls.key = "/etc/ssl/a.key"
        tls.certificates = ( { certificate = "/etc/ssl/b.pem"; \
key = "/etc/ssl/b.key"; } )
        proxy.trusted_networks = [ "192.0.2.10", "192.0.2.11" ]
        login.delay = "3 secs"
        default_domain = "example.org"
        namespace.others = "Team"
        namespace.separator = "."
        namespace.altnamespace = false
        default_folders.drafts = "Entwürfe"
        default_folders.sent = "Sent Messages"
        lmtp.bounce_over_quota = true
        lmtp.detail_separator = "+"
        lmtp.detail = "inbox"
        namespace.always_prefixes = true
        namespace.owner = "address"
        special_use.drafts = [ "Entwürfe" ]
        special_use.sent = [ "Sent Messages" ]
        special_use.trash = [ "Trash" ]
        acl.inherit_from_inbox = false
        sieve.subscribe_folders = false
        login.plain_networks = [ "127.0.0.1", "::1" ]
        login.mechanisms = [ "PLAIN", "LOGIN" ]
        ldap.servers = [ "ldap://ldap1.example.org", \
"ldap://ldap2.example.org:1389" ]
        ldap.base = "ou=people,dc=example,dc=org"
        ldap.filter = "(&(objectClass=inetOrgPerson)(mail=%u))"
        ldap.name_attribute = "mail"
        ldap.bind_dn = "cn=dovecot,dc=example,dc=org"
        ldap.bind_password_file = "/etc/murder/ldap.password"
        ldap.quota_attribute = "mailQuota"
        passwd_file.path = "/etc/dovecot/users"
        """)
    assert skipped(result) == [
        "passdb", "plugin > recipient_delimiter", "doveadm_password",
        "mail_location", "plugin > sieve",
        "service imap-login > process_min_avail"], skipped(result)
    assert result["not_mapped"][4] == {
        "file": "1", "line": 46, "setting": "plugin > sieve", "effect": "none",
        "reason": "users' scripts are stored in the cluster; "
                  "`murderctl migrate` brings them along"}
    for step in ("quota default 2G", "user import /etc/dovecot/users"):
        assert step in "\n".join(result["steps"]), result["steps"]


@test
def dovecot_2_4_with_a_hidden_key() -> None:
    done = convert(*sample("dovecot-2.4"), options=())
    expect(done.stdout, """
        migrate.old_server = "dovecot-2.4";
        listen.imap = [ "192.0.2.1:143" ]
        listen.imaps = [ "192.0.2.1:993" ]
        listen.sieve = [ "192.0.2.1:4190" ]
        smtp.relay = "127.0.0.1:25"
        listen.lmtp = [ "127.0.0.1:24" ]
        login.plain_without_tls = true
        namespace.separator = "/"
        lmtp.bounce_over_quota = true
        ldap.servers = [ "ldaps://ldap.example.org" ]
        ldap.base = "dc=example,dc=org"
        ldap.filter = "(uid=%n)"
        ldap.name_attribute = "uid"
        pam.service = "dovecot"
        lmtp.detail = "inbox"
        acl.inherit_from_inbox = false
        sieve.subscribe_folders = false
        login.mechanisms = [ "PLAIN" ]
        """)
    for line in ("Check smtp.relay",
                 "1:25: ssl_server > key_file: ", "doveconf -nP",
                 "quota default 500M", "Remove login.plain_without_tls"):
        assert line in done.stderr, done.stderr


@test
def cyrus_with_cyrus_conf_and_saslauthd_conf() -> None:
    result = convert(*sample("cyrus"))
    expect(result["config"], """
        migrate.old_server = "cyrus";
        hostname = "imap.example.org"
        listen.imap = [ "[::1]:143" ]
        listen.imaps = [ "*:993" ]
        listen.lmtp = [ "localhost:2003" ]
        listen.pop3 = [ "*:110" ]
        store.keep_expunged = "28d"
        expire.annotations = true
        store.keep_deleted = "12h"
        tls.certificate = "/etc/ssl/a.pem"
        tls.key = "/etc/ssl/a.key"
        namespace.altnamespace = false
        namespace.separator = "."
        default_domain = "example.org"
        default_folders.sent = "Gesendet"
        default_folders.trash = "Trash"
        message_max = "52428800"
        idle_timeout = "45m"
        special_use.sent = [ "Gesendet" ]
        acl.inherit_from_inbox = true
        lmtp.detail = "acl"
        ldap.servers = [ "ldap://ldap.example.org/" ]
        ldap.base = "dc=example,dc=org"
        ldap.filter = "(uid=%n)"
        ldap.name_attribute = "uid"
        ldap.tls = false
        ldap.bind_dn = "cn=mail,dc=example,dc=org"
        ldap.bind_password_file = "/etc/murder/ldap.password"
        """)
    assert skipped(result) == [
        "mupdate_password", "partition-default", "SERVICES > imap > prefork",
        "EVENTS > checkpoint"]
    for step in ("quota default 1048576K", "user set cyrus --admin"):
        assert step in "\n".join(result["steps"]), result["steps"]


def sieve_settings(result: Any) -> str:
    return "\n".join(line for line in result["config"].splitlines()
                     if line.startswith(("sieve.", "smtp.", "listen.sieve")))


@test
def sieve_and_its_relay() -> None:
    result = convert(b"""protocols = imap sieve
        postmaster_address = root@example.org
        submission_host = smtp.example.org
        submission_ssl = starttls
        plugin {
          sieve_before = file:/etc/sieve/spam.sieve;bindir=/tmp
          sieve_before2 = /etc/sieve/before.d
          sieve_after = ~/after.sieve
          sieve_global = /etc/sieve/global
          sieve_max_redirects = 8
        }""")
    expect(sieve_settings(result), """
        listen.sieve = [ "*:4190" ]
        sieve.before = [ "/etc/sieve/spam.sieve", "/etc/sieve/before.d" ]
        sieve.global_directory = "/etc/sieve/global"
        sieve.max_redirects = 8
        sieve.subscribe_folders = false
        sieve.postmaster = "root@example.org"
        smtp.relay = "smtp.example.org:25"
        smtp.tls = "starttls"
        """)
    assert skipped(result) == ["plugin > sieve_after"]

    result = convert(b"""dovecot_config_version = 2.4.0
        sieve_script last {
          type = after
          path = /etc/sieve/last.sieve
        }
        sieve_script learn {
          type = before
          cause = copy
          path = /etc/sieve/learn.sieve
        }""")
    expect(sieve_settings(result), """
        sieve.after = [ "/etc/sieve/last.sieve" ]
        sieve.subscribe_folders = false
        smtp.relay = "127.0.0.1:25"
        """)
    assert skipped(result) == ["sieve_script learn"]

    result = convert(b"smtp_backend: host\nsmtp_host: smtp.example.org/tls\n"
                     b"smtp_auth_authname: cyrus\nsmtp_auth_password: secret-1",
                     b'SERVICES {\nsieve cmd="timsieved" listen="sieve"\n}')
    expect(sieve_settings(result), """
        listen.sieve = [ "*:4190" ]
        smtp.relay = "smtp.example.org:587"
        smtp.tls = "starttls"
        smtp.user = "cyrus"
        smtp.password_file = "/etc/murder/smtp.password"
        """)


def expect_among(text: str, wanted: str) -> None:
    missing = {line.strip() + ";" for line in wanted.strip().splitlines()}
    assert not missing - set(text.splitlines()), (
        missing - set(text.splitlines()), text)


def losses(result: Any) -> list[str]:
    return [entry["setting"] for entry in result["not_mapped"]
            if entry["effect"] == "loss"]


@test
def both_versions_of_dovecot_give_the_same_behaviour() -> None:
    old, new = convert(*sample("habits-2.3")), convert(*sample("habits-2.4"))
    assert settings_in(old["config"].replace("-2.3", "-2.4")) == settings_in(
        new["config"]), (old, new)
    expect_among(new["config"], """
        listen.imap = [ "*:143" ]
        login.plain_networks = [ "127.0.0.1", "::1", "2001:db8::/32", \
"192.0.2.80" ]
        login.mechanisms = [ "PLAIN", "LOGIN" ]
        namespace.owner = "domain/user"
        namespace.others_inbox = true
        special_use.sent = [ "Sent", "Sent Items" ]
        search.index = true
        expire.folders = [ "Sent 30d" ]
        sieve.create_folders = true
        sieve.default_script = "/etc/sieve/default.sieve"
        sieve.redirect_sender = "recipient"
        sieve.vacation_sender = "recipient"
        sieve.notify_sender = "empty"
        sieve.spam_values = [ "1=No", "10=Yes" ]
        sieve.protected_headers = [ "X-Verified" ]
        ldap.name_attribute = "mail"
        ldap.alias_attributes = [ "mailAlias" ]
        ldap.group_attribute = "mailGroup"
        ldap.quota_attribute = "mailQuota"
        """)
    for result in (old, new):
        assert losses(result)[:2] == skipped(result)[:2] == [
            "auth_mechanisms", "mail_plugins"], result
        assert "autoexpunge" not in str(skipped(result)), result
        assert "10143 proxy_protocol\" is left out" in result["steps"][0]


def reasons(text: str) -> dict[str, str]:
    """Of the settings that are reported as a loss."""
    return {entry["setting"].split(" > ")[-1]: entry["reason"]
            for entry in convert(text.encode())["not_mapped"]
            if entry["effect"] == "loss"}


@test
def what_changes_filters_and_logins_is_a_loss_with_a_remedy() -> None:
    lost = reasons("""protocols = imap lmtp
        mail_plugins = </etc/dovecot/plugins
        ldap_scope = onelevel
        plugin {
          imapsieve_mailbox1_name = Junk
          imapsieve_mailbox1_before = file:/etc/sieve/spam.sieve
          sieve_extensions = +vnd.dovecot.pipe
          sieve_global_extensions = +vnd.dovecot.pipe
          sieve_duplicate_default_period = 2m
          sieve_vacation_default_period = 1h
          sieve_vacation_dont_check_recipient = yes
        }
        passdb {
          driver = ldap
        }
        uris = ldaps://ldap.example.org
        base = dc=example,dc=org
        pass_attrs = nets=allow_nets,shell=shell""")
    wanted = {"mail_plugins": "in a file", "ldap_scope": "subtree",
              "sieve_extensions": "vnd.dovecot.pipe",
              "sieve_duplicate_default_period": ":seconds",
              "sieve_vacation_default_period": ":seconds",
              "sieve_vacation_dont_check_recipient": ":addresses",
              "pass_attrs": "may accept logins"}
    assert lost.keys() == wanted.keys(), lost
    assert all(wanted[name] in lost[name] for name in lost), lost


@test
def a_ban_on_sharing_with_anyone_is_not_dropped_in_silence() -> None:
    for setting, is_banned in (("", True), ("acl_anyone = disallow", True),
                               ("acl_anyone = allow", False),
                               ("imap_acl_allow_anyone = yes", False)):
        text = f"protocols = imap\nplugin {{\nacl = vfile\n{setting}\n}}\n"
        steps = " ".join(convert(text.encode())["steps"])
        assert ('"anyone"' in steps) == is_banned, (setting, steps)


@test
def a_long_list_of_special_folders_keeps_the_default_one() -> None:
    others = "".join(f"mailbox Bin{n} {{\nspecial_use = \\Trash\n}}\n"
                     for n in range(9))
    result = convert(f"""namespace inbox {{
        inbox = yes
        {others} mailbox Trash {{
          auto = subscribe
          special_use = \\Trash
        }}
        }}""".encode())
    assert settings_in(result["config"])["special_use.trash"].startswith(
        '[ "Trash", "Bin0", ')


@test
def autoexpunge_never_covers_more_mail() -> None:
    ages = {"Old/*": "2 weeks", "Old/Keep": "0", "Junk Mail": "12H", "*": "1d",
            "100%": "1d", "Sent": "3 months"}
    result = convert(("namespace inbox {\n" + "".join(
        f'mailbox "{name}" {{\nautoexpunge = {age}\n}}\n'
        for name, age in ages.items()) + "}\n").encode())
    expect_among(result["config"], 'expire.folders = [ "Old/Keep 0s", '
                 '"Junk Mail 12h", "Old/* 14d" ]')
    assert len(losses(result)) == 3, result


@test
def the_forms_that_doveconf_2_4_prints() -> None:
    result = convert(rb"""dovecot_config_version = 2.4.1
        passwd_file_path = /etc/users
        ldap_base = dc=org
        ldap_uris = ldaps://ldap.example.org
        sieve_extensions {
          regex = no
        }
        quota "User quota" {
          storage_grace = 0
        }
        passdb_ldap {
          bind = yes
          filter = (&(active=1)(mail=%{user}))
        }
        passdb passwd-file {
        }
        passdb corp {
          driver = ldap
          ssl_client {
            ca_file = /etc/ca.pem
          }
        }
        userdb corp {
          driver = ldap
          userdb_ldap {
            filter = (mailAlias=%{user})
          }
        }
        namespace inbox {
          mail_driver = maildir
          inbox = yes
          mailbox Trash {
            special_use = "\\Trash" "\\Junk"
          }
        }
        namespace public {
          mail_path = /srv/%{user | domain | lower}/public
          prefix = "#Public."
          type = public
        }""")
    expect_among(result["config"], """
        ldap.filter = "(&(active=1)(mail=%u))"
        ldap.ca = "/etc/ca.pem"
        ldap.alias_attributes = [ "mailAlias" ]
        special_use.junk = [ "Trash" ]
        namespace.separator = "."
        namespace.shared = "#Public"
        namespace.shared_by_domain = true
        """)
    steps = " ".join(result["steps"])
    assert "import /etc/users" in steps and "quota" not in steps, steps
    assert "sieve_extensions" in losses(result), result
    result = convert(b"dovecot_config_version = 2.4.1\nnamespace_separator = .")
    expect_among(result["config"], 'namespace.separator = "."')


@test
def the_behaviour_of_cyrus_is_kept() -> None:
    result = convert(
        b"anysievefolder: yes\nsearch_engine: xapian\ncrossdomains: on\n"
        b"sieve_sasl_mech_list: PLAIN NTLM\nlocal_allowplaintext: yes\n"
        b"postuser: bb\n",
        b'SERVICES {\nlocal cmd="imapd" listen="localhost:imap"\n}')
    expect_among(result["config"], """
        sieve.create_folders = true
        search.index = true
        namespace.owner = "address"
        login.sieve_mechanisms = [ "PLAIN" ]
        login.plain_networks = [ "127.0.0.1", "::1" ]
        """)
    assert losses(result) == ["sieve_sasl_mech_list", "postuser"]


@test
def oauth_and_kerberos_are_converted() -> None:
    passdb = (b"auth_mechanisms = plain gssapi xoauth2\n"
              b"passdb {\ndriver = oauth2\nmechanisms = xoauth2\n}\n")
    url = b"introspection_url = https://mail:secret-1@sso.test/in\n"
    result = convert(passdb, url + b"introspection_mode = post\nscope = mail\n"
                     b"active_attribute = enabled\nactive_value = true\n")
    expect_among(result["config"], """
        oauth.introspection_url = "https://sso.test/in"
        oauth.client_id = "mail"
        oauth.client_secret_file = "/etc/murder/oauth.secret"
        oauth.scope = "mail"
        oauth.require = [ "enabled=true" ]
        kerberos.keytab = "/etc/murder/krb5.keytab"
        """)
    assert not losses(result), result
    for more in (b"introspection_mode = auth\nscope = mail",
                 b"introspection_mode = post\nactive_attribute = paid",
                 b"introspection_mode = get", b"introspection_mode = auth"):
        result = convert(passdb, url + more)
        assert "oauth." not in result["config"] and "passdb" in losses(result)
    for settings, wanted in (
            (url + b"introspection_mode = auth\nusername_attribute = uid",
             'oauth.user_claim = "uid"'),
            (b"introspection_mode = local\nissuers = https://sso.test",
             'oauth.issuer = "https://sso.test"')):
        expect_among(convert(b"dovecot_config_version = 2.4.1\noauth2 {\n%s\n}"
                             % settings)["config"], wanted)
    expect_among(convert(b"sieve_sasl_mech_list: PLAIN GSSAPI\n")["config"], """
        login.sieve_mechanisms = [ "PLAIN", "GSSAPI" ]
        kerberos.keytab = "/etc/murder/krb5.keytab"
        """)


@test
def setup_adds_to_an_imported_configuration() -> None:
    words = ("setup", "--dry-run", "--import", f"{SAMPLES}/habits-2.4")
    done = ctl(*words, "--cluster", "first", "--hostname", "n1", "--ldap",
               "ldaps://new", "--ldap-base", "dc=example")
    expect_among(done.stdout, """
        cluster_address = "n1:2005"
        listen.monitor = [ "127.0.0.1:8080" ]
        ldap.servers = [ "ldaps://new" ]
        ldap.name_attribute = "mail"
        lmtp.detail = "inbox"
        """)
    assert "default_folders" not in done.stdout
    assert "cram-md5" in done.stderr and "Check ldap.servers" in done.stderr
    assert losses(json.loads(ctl(*words, "--json").stdout))
    assert ctl(*words, "--domain", "a..b").returncode == 1
    assert ctl("setup", "--dry-run", "--import", "/no/file").returncode == 1


@test
def a_filter_that_cannot_be_mapped_turns_ldap_off() -> None:
    result = convert(b"ldap_servers: ldaps://a\nldap_search_base: dc=a\n"
                     b"ldap_filter: (&(uid=%u)(ou=%r))")
    assert {"#ldap.filter", "#ldap.servers"} <= set(
        settings_in(result["config"])), result


@test
def files_are_read_as_people_save_them() -> None:
    for name in ("dovecot-2.3", "cyrus"):
        assert convert(*sample(name)) == convert(*(
            b"\xef\xbb\xbf" + file.rstrip().replace(b"\n", b" \r\n")
            for file in sample(name)))
        assert convert(*sample(name)) == convert(*(
            file.decode().encode("utf-16") for file in sample(name)))
    result = convert(b'userprefix: a"; data = "\\x\x1b\xe9\n')
    assert "data" not in settings_in(result["config"])
    assert "\x1b" not in result["config"] + "".join(result["steps"])


@test
def a_wrong_file_is_named_with_its_line() -> None:
    for files, message in (
            ([b"a = b\n\nservice x {\n c = d\n"], "1:3: this section has no }"),
            ([b"a: b\nsecret-word\n"], "1:2: expected name: value"),
            ([b"a: b\n", b"c = d\n"], "2:1: files of Dovecot and of Cyrus"),
            ([b"# nothing\n"], "has no settings"),
            (["a: b".encode("utf-16-le")], "UTF-16"),
            (["a: b\nc: \ud800\n".encode("utf-16", "surrogatepass")],
             "1: line 2 has damaged text"),
            ([b"a {\n" * 100], "1:9: too many sections"),
            ([b"a = b\n" * 30000], "too many settings")):
        done = convert(*files, options=())
        assert (done.returncode, done.stdout) == (1, ""), done
        assert message in done.stderr, done.stderr


def setup_at_terminal(typed: str, *words: str) -> Any:
    keyboard, terminal = pty.openpty()
    os.write(keyboard, typed.encode())
    try:
        return ctl("setup", *words, stdin=terminal)
    finally:
        os.close(keyboard)
        os.close(terminal)


@test
def setup_of_a_witness_opens_only_the_cluster_port() -> None:
    words = ("setup", "--dry-run", "--cluster", "witness", "--hostname", "w")
    config = ctl(*words).stdout
    assert config.count('"*:') == 1 and '"w:2005"' in config, config
    assert setup_at_terminal("witness\nw\n\n", "--dry-run").stdout == config
    for option in (["--pop3"], ["--domain", "example.org"]):
        assert "serves clients" in ctl(*words, *option).stderr


@test
def setup_gives_the_same_for_answers_and_options() -> None:
    asked = setup_at_terminal(
        "second\nfirst\nn1.example.org\n2001:db8::1\nexample.org, example.net"
        "\n\nldaps://a ldaps://b\n\ndc=example\n192.0.2.25\n192.0.2.1\n",
        "--dry-run")
    assert "needs none, first, join or witness" in asked.stderr, asked
    assert "The answer is needed" in asked.stderr, asked
    assert asked.stdout == ctl(
        "setup", "--dry-run", "--cluster", "first", "--hostname",
        "n1.example.org", "--cluster-address", "[2001:db8::1]:2005", "--domain",
        "example.org,example.net", "--ldap", "ldaps://a,ldaps://b",
        "--ldap-base", "dc=example", "--mta", "192.0.2.25",
        "--private-address", "192.0.2.1").stdout
    found = settings_in(asked.stdout)
    assert found["cluster_address"] == '"[2001:db8::1]:2005"'
    assert found["default_domain"] == '"example.org"'
    assert found["listen.lmtp"] == '[ "127.0.0.1:24", "192.0.2.1:24" ]'


def setup_never_loses_the_old_file() -> None:
    with tempfile.TemporaryDirectory() as folder:
        path = folder + "/murderd.conf"
        place = ("--config", path, "--data", folder + "/data")
        with open(path, "w", encoding="ascii") as file:
            file.write("old")
        for words, status, message in (
                ("", 1, "--yes replaces it"),
                ("--yes --domain exa_mple..org", 1, "is not a domain"),
                ("--yes --certificate /no/c --key /no/k", 1, "cannot read"),
                ("--yes --certificate /no/c", 2, "--key is needed"),
                ("--yes --ldap-base dc=a", 2, "needs --ldap"),
                ("--yes --mta mx.example.org", 2, "needs IP addresses")):
            done = ctl("setup", *place, *words.split())
            assert done.returncode == status and message in done.stderr, done
        for typed in ("\n" * 6 + "no\n", "\n\x04"):
            assert setup_at_terminal(typed, *place).returncode == 1
        assert os.listdir(folder) == ["murderd.conf"] and read(path) == "old"

        assert setup_at_terminal("\n" * 6 + "y\n", *place).returncode == 0
        first = read(path)
        done = ctl("setup", *place, "--yes", "--cluster", "first", "--domain",
                   "example.org", "--pop3", "--sieve")
        assert ("setup --cluster join --domain 'example.org' --pop3 --sieve\n"
                in done.stdout)
        assert {"listen.pop3", "listen.pop3s", "listen.sieve"} <= set(
            settings_in(read(path)))
        assert f"murderd --config '{path}'\n" in done.stdout
        assert (read(path + ".old"), read(path + ".old.2")) == ("old", first)
        assert "listen.cluster" in settings_in(read(path))


if subprocess.run([*ALONE, "true"], check=False).returncode == 0:
    test(setup_never_loses_the_old_file)
else:
    print("ok setup_never_loses_the_old_file # SKIP no network namespace")
test.run()
