#!/usr/bin/env python3
"""`user add --hash` and `user import`, and the upgrade to SCRAM keys."""

import base64
import hashlib
import shutil
import subprocess
from pathlib import Path
from typing import Any

import murder
from login_client import Client, await_events, events
from users_site import Session, add_administrator, deliver

test = murder.Tests()

LOGIN = ('plain_without_tls = true; delay = "0s"; remember = "0s"; '
         "failures_per_user = 0; failures_per_address = 0;")
SECRET = "sécret"
# Of SECRET, as doveadm pw, mkpasswd, slappasswd and Passlib have printed them.
HASHES = """
{SHA512-CRYPT}$6$axOFhL75ZFWZ8iD2$ppw./RKiN159YAkROOZNA0ehn7BVS8fKvwlz9irkt02G9XJHARo5qrEV.AazFeeJW8oI9RmpxwMYS8i0AzP5z0
{SHA256-CRYPT}$5$WgVDgRgmv3AuQ1r6$utoIkVltml7/rlshSRQHwlyKdqn8ATIlfflQq6kxmxB
{MD5-CRYPT}$1$xfcQLs/X$u8edO/GwWlfMavqNjo24C.
{BLF-CRYPT}$2y$05$fI1LlbqmTJ725upwkcA6YOuA6eP38SZMLrz/oqHEBF2Af4ERZ0ndS
{MD5}$1$5/p3rA4b$zCKJMzl9EG9lUmnIZmz/d0
{SSHA}EPsaLPqMChWFs5iv/J9Wib8L+FwWuAuL
{SSHA256}0tLBwr6rE5YrM9QTvHN36fI4bPy4B9CFlkTT0q+y/gXd9vBS
{SSHA512}JVVLk6ljCoEdWQOD4DBPIp9lQUOzh4GXsVTjMcWsCWo5Pv8BJFhtTgN1almtlhVVx+KkvWVmRiAFadc6Lxaadmvsrx4=
{SSHA256.HEX}b5c35872bedfcea53281b04a57fbf2e2aebf5fe4c328a9830155ff59f07a190184e9156d
{SMD5}hpIevTghRS7ZWdvQH5//AuFOKxg=
{SHA}4NPDM/3N1xhO4z/lGdXdb9NzViA=
{SHA512}oEMGAZ++NNVVtXqk7aZy59nyknw+nvtjMrtlgEbrM78DKoj8fZ3BUMGTd7X9eVQPBQgyUqI4K7fg226MclNYuA==
{PLAIN-MD5}e6a0d5dd68c8cad86d2b5deffcf914de
{LDAP-MD5}5qDV3WjIythtK13v/PkU3g==
{SCRAM-SHA-256}4096,r6ExDjlDx6Fs8hYpMbDcpQ==,apcpY659jTAao6e9Fzhjw9524WwpWI42mnORhczlrRw=,uSjKHcSju1v8YqadoGyK1XtslIr5f13EWYP4MSrSkfs=
{ARGON2I}$argon2i$v=19$m=32768,t=4,p=1$dkiOVo2Ebj7LDKxmwM134g$HlUXhS2LpuvS2nDZcBSgfz1Tq4MH1QH16MFprf4fRkM
{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1$L4BJYaawYyvjVViy7ggNXA$3UQiQ++4XtFyyTMOg0huWsKkYzlvm6BSlnNqJ99KthE
$y$j9T$tvZL134.JPiicbEEMCrnK/$3/IcbWBGEDPzlr8dIzwiaF0tEGj7qmf9DfX2jGy8O5/
$7$CU..../....dEu1kee3M/qj/nEzmXKsO1$0FeER8IkQpA.pm0WLdKNye5p6rE6BRHbXtE8ADGkpA4
$gy$j9T$4/T08tuQ.Nk/Hkmrs3NRj/$AD/PvxFntTbXVGmKB/yGf5mO2gq.VreEg89K187BnHA
{ARGON2}$argon2i$v=19$m=4096,t=3,p=1$cbCPWDmqffns6G/srUi/UA$IVlq/pN2crXINfelDeboXmtBGcHnk2IQGzsA9PWk0pY
$bcrypt-sha256$v=2,t=2b,r=4$4tR3rxy0S3ln3iW/oUWyIO$3RFTbtMQdoV3NMWAIvF.50mCVjaEYwq
$bcrypt-sha256$2b,5$cFwYNr1.EpfQSNG6X3TN7u$rPje78p2Gr.flOxnFJ9vZuyB.n.3Aja
$pbkdf2$1000$W6tVKkUoRUgpJaT0vpcS4g$WRhxGzKuJ284qKaZ3fxsAwMZmtc
$pbkdf2-sha256$1000$GIMwRojxfs8ZY4yR0loLoQ$gpcuB/Bdomcxd6VAkyGULWIay4XSQ19KUqvsla0bXwA
{PBKDF2}1000$hhBibE0phdD6H2PM.Z8zhg$zjd1WjYMPgKMhwkfehLCkIq0BJE
{PBKDF2-SHA512}1000$p9Q6R.gdg9DaW.s9x5iT8g$oYWEtxLIIUTuw1zGx.DBsyNk3akTB6Io.Kpxyi6X.uBP6aoYCJC0eFJ8clcCRhvX2bW0VM9MOfrVt8CP6gl4Mw
pbkdf2_sha256$1000$VIpwEv0C3dMF$nLwaMA+0sypv4EDmp1QvYfvSHx3QwrmUloLiJFI4YAU=
""".split()
# Dovecot's PBKDF2, and the older one of 389 DS.
HASHES += [
    "{PBKDF2}$1$salt$99$"
    + hashlib.pbkdf2_hmac("sha1", SECRET.encode(), b"salt", 99).hex(),
    "{PBKDF2_SHA256}" + base64.b64encode(
        (300).to_bytes(4, "big") + b"s" * 64 + hashlib.pbkdf2_hmac(
            "sha256", SECRET.encode(), b"s" * 64, 300, 256)).decode()]
SHA512 = next(text for text in HASHES if "$6$" in text).split("}")[1]
DES_OF_PASSWORD = "dNQmxZbDJyHZI"


def works(node: murder.Node, user: str, password: str = SECRET,
          mechanism: str | None = None) -> bool:
    client = Client(node)
    reply: str = client.login(user, password, mechanism)
    client.close()
    assert reply.startswith(("OK", "NO [AUTHENTICATIONFAILED]")), reply
    return reply.startswith("OK")


def load(node: murder.Node, content: str | bytes, *options: str) -> Any:
    path = Path(node.folder, "users")
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    status, answer = node.try_ctl("user", "import", str(path), *options)
    assert status == (1 if answer.get("bad", 1) else 0), answer
    return answer


def users(node: murder.Node) -> dict[str, Any]:
    return {user["name"]: user for user in node.ctl("user", "list")["users"]}


def salted(password: str, salt: bytes = b"salt") -> str:
    return "{SSHA}" + base64.b64encode(
        hashlib.sha1(password.encode() + salt).digest() + salt).decode()


@test
def every_scheme_logs_in_and_becomes_keys() -> None:
    with murder.Node(login=LOGIN) as node:
        assert "AUTH=SCRAM-SHA-256" in node.imap().capabilities
        answer = load(node, "".join("u%d:%s\n" % item
                                    for item in enumerate(HASHES)))
        assert answer["added"] == len(HASHES), answer
        assert "AUTH=SCRAM-SHA-256" not in node.imap().capabilities
        node.stop()
        node.start()
        for number, text in enumerate(HASHES):
            user = "u%d" % number
            assert not works(node, user, "secret"), text
            assert not works(node, user, text), text
            assert works(node, user), text
            assert works(node, user, mechanism="SCRAM-SHA-256"), text
        node.verify()
        assert SHA512 not in Path(node.log).read_text() + node.ctl_text(
            "log", "dump")


@test
def the_upgrade_keeps_sessions_and_whole_passwords() -> None:
    with murder.Node(login=LOGIN) as node:
        node.ctl("user", "add", "jane", "--hash", stdin=SHA512 + "\r\n")
        assert not works(node, "jane", mechanism="SCRAM-SHA-256")
        assert node.ctl("user", "show", "jane")["password"] == "hash"
        clients = [Client(node) for _ in range(4)]
        for client in clients:
            client.offer("jane", SECRET)
        assert {client.verdict()[:2] for client in clients} == {"OK"}
        assert len(await_events(node, 1, change="hash_upgraded")) == 1
        assert {client.command("NOOP")[:2] for client in clients} == {"OK"}
        assert node.ctl("user", "show", "jane")["password"] == "keys"
        # DES reads 8 bytes, so this typo must not become the password.
        node.ctl("user", "passwd", "jane", "--hash", stdin=DES_OF_PASSWORD)
        assert "BYE" in clients[0].rest(30)
        assert works(node, "jane", "password-typo")
        assert works(node, "jane", "password-real")
        # SASLprep refuses this one, so it cannot become keys.
        node.ctl("user", "passwd", "jane", "--hash", stdin=salted("a\tb"))
        assert works(node, "jane", "a\tb")
        assert len(events(node, change="hash_upgraded")) == 1
        status, answer = node.try_ctl("user", "add", "john", "--hash",
                                      stdin=SHA512[:-1])
        assert status == 1 and "incomplete" in answer["text"], answer


@test
def bad_lines_are_named_and_the_rest_is_imported() -> None:
    text = "\n".join((
        "# users",
        "jane:{PLAIN}sécret:1000:1000::/srv/jane::"
        "userdb_quota_rule=*:storage=2G",
        "john:{CRAM-MD5}0123",
        "",
        "JANE:" + SHA512,
        "a/b:" + SHA512,
        "no colon",
        "slow:$2y$31$" + "a" * 53,
        "gone:" + SHA512 + "::::::nologin",
        "much:" + SHA512 + "::::::userdb_quota_rule=*:bytes=lots",
        "jane@example.org:" + SHA512))
    with murder.Node(settings='default_domain = "example.org";') as node:
        dry = load(node, text, "--dry-run")
        assert users(node) == {}
        assert load(node, text) == dry
        assert [line["line"] for line in dry["lines"]] == [3, 5, 6, 7, 8, 10,
                                                           11]
        assert [(name, user["enabled"], user["quota"])
                for name, user in users(node).items()] == [
                    ("gone", True, 0), ("jane", True, 2 << 30)]
        done = node.run_ctl("user", "import", "-", stdin=text)
        assert "-:3: john: the hash has a scheme that is not" in done.stderr
        assert done.stdout == "0 users added, 2 exist already, 7 bad lines.\n"
        assert load(node, "Jane:" + salted("new"), "--update")["updated"] == 1
        assert works(node, "jane", "new")


@test
def shadow_and_csv_files_are_recognised() -> None:
    with murder.Node() as node:
        line = "%s:%s:19000:0:99999:7::%s:\n"
        answer = load(node, "".join(line % row for row in (
            ("root", SHA512, ""), ("daemon", "*", ""), ("jane", SHA512, ""),
            ("locked", "!" + SHA512, ""), ("expired", SHA512, "19001"))))
        assert (answer["added"], answer["skipped"]) == (3, 2)
        assert [name for name, user in users(node).items()
                if user["enabled"]] == ["jane", "locked"]
        assert Client(node).login("locked", SECRET).startswith("NO")
        for name, lock in ("solaris", "*LK*"), ("freebsd", "*LOCKED*"):
            assert load(node, line % (name, lock + SHA512, ""))["added"] == 1
            assert users(node)[name]["enabled"]
            assert Client(node).login(name, SECRET).startswith("NO")
        for number, encoding in enumerate(("utf-8-sig", "utf-16", "cp1252")):
            load(node, ('Name;User name;Password\r\nJ. Ö;jö%d;"é;""x"\r\n;;'
                        % number).encode(encoding))
            assert works(node, "jö%d" % number, 'é;"x')
        cut = "user,password\nkim,secret".encode("utf-16")[:-1]
        assert "users: line 2 has damaged text" in load(node, cut)["stderr"]
        assert load(node, "user,password\n3 users in total")["bad"] == 1
        assert load(node, "user\nfrom-ldap")["without_password"] == 1
        assert "no header" in load(node, "joe,secret\n")["stderr"]
        load(node, "joe," + hashlib.md5(b"old").hexdigest(), "--format", "csv",
             "--scheme", "plain-md5")
        assert works(node, "joe", "old")


def table(cells: list[str]) -> str:
    return "user\tpassword\n" + "".join(
        f"u{number}\t{cell}\n" for number, cell in enumerate(cells))


@test
def marks_and_hashes_never_become_passwords() -> None:
    digest = hashlib.sha256(b"x").digest()
    doubtful = [
        "x", "None", "N/A", "-", "********", "<disabled>", "0", "$S$Dabc",
        "{NTLM}abc", "!" + SHA512, "!{SSHA}abc", DES_OF_PASSWORD,
        digest.hex()[:16], "*" + digest.hex()[:40].upper(),
        "sha1:salt:" + digest.hex(), base64.b64encode(digest[:16]).decode(),
        base64.urlsafe_b64encode(digest).decode(), "$pbkdf2$9999999$AAAA$" +
        "A" * 27,
        "*AL*", "*1", "*LK*" + DES_OF_PASSWORD, "NO PASSWORDXXXXXXXXXXXXXX",
        "!unusable", "SSO", "#VALUE!", "1.23457E+31", "[BLOB - 60 B]", "••••••",
        "System.Byte[]", "crypt$ab$" + DES_OF_PASSWORD, DES_OF_PASSWORD + ",M.",
        digest.hex(":"), base64.b32encode(digest[:20]).decode().lower(),
        "c2VjcmV0MQ==", "k3Jd-9sQ_x7LmPz0-aB4cVt8_Yw2NhRe", "a\x02\x1bz",
        "(GDpOtD35gGlyDksQRxEU)", "{CRYPT}*", "{CRYPT}x", "{PLAIN}",
        "{SASL}jo@EXAMPLE.ORG", "NULL\xa0", "##jo", "{CRYPT}##jo"]
    marks = ["NULL", "\\N", "(null)", "*", "!!", "*LK*"]
    plain = ["!secret", "pa$$word", "correcthorsebatterystaple", "пароль",
             "Correct-Horse-Battery-Staple", "Summer2026!"]
    with murder.Node(login=LOGIN) as node:
        answer = load(node, table(doubtful))
        assert not [doubtful[int(name[1:])] for name in users(node)], answer
        assert answer["bad"] == len(doubtful)
        assert "-:4: warning" in node.run_ctl(
            "user", "import", "-", "--dry-run",
            stdin=table([SHA512, SHA512, "gesperrt"])).stderr
        assert load(node, table(["{PLAIN}NULL"]))["added"] == 1
        assert works(node, "u0", "NULL")
        answer = load(node, table(marks), "--update", "--scheme", "PLAIN")
        assert (answer["without_password"], answer["no_login"]) == (3, 3)
        for number, mark in enumerate(marks):
            assert not works(node, f"u{number}", mark, "PLAIN"), mark
        assert load(node, table(["x"]), "--dry-run")["bad"] == 1
        load(node, table(["x"]), "--update", "--scheme", "PLAIN")
        assert works(node, "u0", "x")
        assert load(node, table(plain), "--update")["updated"] == len(plain)
        assert load(node, table(HASHES), "--dry-run", "--update")["bad"] == 0


@test
def columns_and_units_have_one_meaning() -> None:
    def limits(user: str) -> tuple[int, int]:
        shown = node.ctl("user", "show", user)
        return shown["limit_bytes"], shown["limit_messages"]

    with murder.Node(login=LOGIN) as node:
        for title, cell in (("email", "jo@a.test"), ("domain_id", "7"),
                            ("domain", "NULL"), ("quota", "1024"),
                            ("status", "suspended"), ("login", "joe"),
                            ("is_deleted", "1"), ("nsAccountLock", "TRUE"),
                            ("Domäne", "a.test"), ("mailbox", "jo@a.test"),
                            ("maildir", "a.test/jo/"), ("state", "suspended"),
                            ("expires", "2020-01-01"), ("allow_login", "0"),
                            ("userAccountControl", "514"),
                            ("active", ""), ("can_login", ""), ("status", ""),
                            ("mail_enabled", "NULL"), ("domain_id", ""),
                            ("customer_id", "7"), ("Tenant name", "acme"),
                            ("scheme", "BASE64")):
            answer = load(node, f"user,password,{title}\njo,one,{cell}")
            assert f'"{title}"' in answer["lines"][0]["error"], answer
        assert '"pw"' in load(node, "user,pass,pw\njo,a,b")["stderr"]
        assert '"b"' in load(node, "user\njo", "--columns", "b=hash")["stderr"]
        assert users(node) == {}
        load(node, "user;password;domain;Quota (MB)\n"
                   "info;one;a.test;5\ninfo;two;b.test;NULL")
        load(node, "user,email,secret,quota\njo,jo@a.test,one,2", "--columns",
             "email=user,secret=password", "--quota-unit", "G")
        load(node, f"kim@a.test|{HASHES[-1]}\r\n")
        assert list(users(node)) == ["info@a.test", "info@b.test", "jo@a.test",
                                     "kim@a.test"]
        assert works(node, "info@b.test", "two") and works(node, "kim@a.test")
        assert limits("info@a.test") == (5 << 20, None)
        done = node.run_ctl("user", "import", "-", "--update", stdin=(
            "jo@a.test:::::::userdb_quota_rule=*:messages=9 userdb_mail=m"))
        assert "ignoring the fields: userdb_mail" in done.stderr
        assert limits("jo@a.test") == (2 << 30, 9)
        assert works(node, "jo@a.test", "one")
        done = node.run_ctl("user", "import", "-",
                            stdin="user,quota\nlee,5000000")
        assert done.returncode == 0 and "read as bytes" in done.stderr
        assert limits("lee") == (5000000, None)


@test
def no_lock_is_dropped_from_an_untidy_file() -> None:
    shadow, passwd = (f"a:{SHA512}{rest}\njo:{SHA512}"
                      for rest in (":::::::", ""))
    with murder.Node(login=LOGIN) as node:
        for text in (shadow + "::::::nologin", passwd + ":::::::nologin",
                     passwd + "::::::a=1\tallow_nets=192.0.2.1",
                     passwd + ":19000:0:99999:7::100:",
                     passwd + ":15000:0:90:7:30::",
                     f"jo|{SHA512}|a=1|nologin", "jo:##jo:1:1:::",
                     "jo:##abcdefghijk:1:1:::"):
            assert load(node, text, "--dry-run")["bad"] == 1, text
        for title, cell, bad in (
                ("mail_enabled", "0", 1), ("user_is_active", "N", 1),
                ("access", "n", 1), ("state", "0", 1), ("suspend", "1", 1),
                ("allowed_ips", "192.0.2.0/24", 1), ("note", "suspended", 1),
                ("lockoutTime", "13", 1), ("lockoutTime", "0", 0),
                ("mail_enabled", "1", 0), ("vacation_enabled", "0", 0)):
            assert load(node, f"user,password,{title}\njo,one,{cell}",
                        "--dry-run")["bad"] == bad, title
        assert load(node, shadow + ":15000:0:90:7:30::")["no_login"] == 1
        assert works(node, "a") and users(node)["jo"]["enabled"]


@test
def harmless_columns_and_the_frame_of_a_table_are_passed_over() -> None:
    with murder.Node(login=LOGIN) as node:
        load(node, "user,active,state,expired,last_login,home,forward,note\n"
                   "j.doe,1.0,Ohio,9999-12-31,0,/srv/j.doe,j.doe@b.test,v1.2")
        assert load(node, " user\n------\n kim\n(1 row)\n")["skipped"] == 2
        assert list(users(node)) == ["j.doe", "kim"]
        answer = load(node, "a:{PLAIN}one::::::nologin:protected=y\n"
                            "b:{PLAIN}two::::::noauthenticate")
        assert (answer["no_login"], answer["bad"]) == (1, 1)


@test
def joined_files_and_untidy_titles_open_no_account() -> None:
    with murder.Node(login=LOGIN) as node:
        answer = load(node, "user,password\njo,one\n\ufeffuser,password\n"
                            "kim,two\npassword,user\nthree,lee\n")
        assert answer["bad"] == 1 and list(users(node)) == ["jo", "kim"]
        for title in "Active?", "u.`active`", "active\xa0":
            answer = load(node, f"user,{title}\nann,0", "--dry-run")
            assert answer["disabled"] == 1, title


@test
def an_account_gets_mail_and_cannot_log_in() -> None:
    def is_refused(at: murder.Node, user: str, password: str) -> bool:
        return all(Client(at).login(user, password, mechanism).startswith("NO")
                   for mechanism in (None, "SCRAM-SHA-256"))

    with murder.Node(login=LOGIN) as node, murder.Node(login=LOGIN) as other:
        assert load(node, "team:{PLAIN}one::::::nologin=y")["no_login"] == 1
        assert is_refused(node, "team", "one")
        assert deliver(node, 1, "team@example.org") == [250]
        add_administrator(node, "boss")
        password = murder.PASSWORD % "boss"
        assert Session(node, "team*boss", password).count() == 1
        node.ctl("user", "set", "boss", "--no-admin", "--proxy")
        assert is_refused(node, "team*boss", password)
        node.ctl("user", "set", "team", "--login")
        session = Session(node, "team", "one")
        node.ctl("user", "set", "team", "--no-login")
        assert "BYE" in session.rest(30)
        node.ctl("user", "rename", "team", "crew")
        node.ctl("backup", node.folder + "/backup")
        other.ctl("restore", node.folder + "/backup")
        assert other.ctl("user", "show", "crew")["no_login"]
        assert is_refused(other, "crew", "one")


@test
def a_long_file_is_sent_in_batches() -> None:
    with murder.Node() as node:
        lines = ["u%d:%s" % (i, salted(str(i))) for i in range(1100)]
        lines[700] = "u700:{SSHA}short"
        answer = load(node, "\n".join(lines))
        assert [line["line"] for line in answer["lines"]] == [701]
        assert len(users(node)) == answer["added"] == 1099
        assert works(node, "u1099", "1099")


@test
def it_does_not_hide_mail_on_the_default_backend() -> None:
    with murder.Node() as node:
        node.ctl("backend", "add", "old", "--default", "--imap",
                 "127.0.0.1:%d" % murder.free_port())
        assert "default backend" in load(node, "jane:" + SHA512)["text"]
        assert load(node, "jane:" + SHA512, "--yes")["added"] == 1
        answer = load(node, "jane:{PLAIN}x\njohn:{PLAIN}x", "--update")
        assert (answer["updated"], answer["skipped"]) == (1, 1)
        assert list(users(node)) == ["jane"]


@test
def wrong_login_settings_are_named() -> None:
    for settings, text in (
            ('ldap.servers = "ldap.example.org"; ldap.base = "o=x";', "URLs"),
            ('ldap.servers = "ldap://127.0.0.1";', "needs ldap.base"),
            ('ldap.filter = "uid=%u";', "parentheses"),
            ('ldap.filter = "(uid=%s)";', "only %u"),
            ('ldap.filter = "(uid=jane)";', "needs %u"),
            ('ldap.bind_dn = "cn=x";', "needs ldap.bind_password_file"),
            ('ldap.alias_attributes = "mail=*";', "name of an attribute"),
            ('pam.service = "../x";', "not a path"),
            ('oauth.keys_file = "/none";', "oauth.issuer and oauth.audience"),
            ('oauth = { keys_file = "/none"; issuer = "i"; audience = "a"; };',
             "/none")):
        node = murder.Node(settings=settings)
        done = subprocess.run([*node.program, "--config", node.config,
                               "--check"], capture_output=True, text=True,
                              check=False)
        shutil.rmtree(node.folder)
        assert done.returncode != 0 and text in done.stderr, done.stderr


test.run()
