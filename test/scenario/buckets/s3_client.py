#!/usr/bin/env python3
"""The S3 client (src/io/s3), by test/support/s3_driver.

With a real store, this also checks what docs/design/buckets/s3.md assumes.
"""

import concurrent.futures
import contextlib
import os
import random
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

import murder
import s3_double as s3
from certificate_site import Issued
from polling import until

test = murder.Tests()

DRIVER = os.path.join(murder.BUILD, "test/support/s3_driver")
IS_SEAWEEDFS = os.environ.get("MURDER_S3_STORE", "").endswith("/seaweedfs")
MIB = 1 << 20


class Result:
    def __init__(self, output, copies):
        *lines, self.body = output.split(b"\n", copies)
        self.all = [line.decode().split("\t") for line in lines]
        self.err, tries, size, now, self.next, self.why = self.all[0]
        self.tries, self.size, self.now = int(tries), int(size), int(now)

    def entries(self):
        return [line.split("\t") for line in self.body.decode().splitlines()]

    def keys(self):
        return [entry[0] for entry in self.entries()]


class Client:
    def __init__(self, store, folder):
        self.store, self.folder = store, Path(folder)
        self.bucket = store.bucket()
        self.options = {"url": self.bucket.url,
                        "credentials": store.credentials(folder)}

    def start(self, method, key, env=None, **options):
        options = {**self.options, "key": key, **options}
        return subprocess.Popen(
            [DRIVER, method, *("%s=%s" % pair for pair in options.items()
                               if pair[1] is not None)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env={**os.environ, "MURDER_TUNE": "s3_pause_ms=2",
                 **self.store.variables(), **(env or {})})

    def __call__(self, method, key, err="NONE", **options):
        return ended(self.start(method, key, **options), err,
                     options.get("copies", 1))

    def use_object_lock(self):
        """The double's own buckets demand checksums anyway."""
        if self.store.is_real:
            name = self.bucket.name + "-locked"
            self.store.backend.lock(name)
            self.options["url"] = "%s/%s" % (self.store.url, name)

    def pages(self, prefix, **options):
        page = self("LIST", prefix, **options)
        keys = page.keys()
        while page.next:
            page = self("LIST", prefix, page=page.next, **options)
            keys += page.keys()
        return sorted(keys)

    def as_user(self, who):
        return {"credentials": self.store.credentials(self.folder, who)}


def ended(process, err="NONE", copies=1):
    output, _ = process.communicate()
    assert process.returncode == 0, process.returncode
    result = Result(output, copies)
    assert {line[0] for line in result.all} == {err}, (process.args, result.all)
    assert "secret+of" not in result.why
    return result


@contextlib.contextmanager
def site(**options):
    with s3.S3Double(**options) as store, tempfile.TemporaryDirectory() as top:
        yield Client(store, top), store


@test
def objects_are_written_read_and_deleted():
    with site() as (client, _):
        client("PUT", "a/b", body="0123456789")
        assert client.bucket.get("a/b") == b"0123456789"
        whole = client("GET", "a/b")
        assert (whole.body, whole.size) == (b"0123456789", 10)
        assert abs(whole.now - time.time()) < 900
        part = client("GET", "a/b", offset=7, length=3)
        assert (part.body, part.size) == (b"789", 10)
        client("GET", "a/b", "CORRUPT", offset=7, length=4)
        client("GET", "a/b", "CORRUPT", offset=10, length=1)
        client("GET", "a/c", "NOTFOUND")
        for _ in range(2):
            client("DELETE", "a/b")
            client("GET", "a/b", "NOTFOUND")
            client("GET", "a/b", "NOTFOUND", offset=1, length=1)
        assert client("ALL", "").keys() == []
        client("PUT", "empty")
        assert client("GET", "empty").body == b""
        client("GET", "empty", "CORRUPT", length=1)
        client("DELETE", "", "INVALID")
        client("PUT", "k" * 1025, "LIMIT")
        client("PUT", "huge", "LIMIT", file="/dev/null", length=(5 << 30) + 1)
        client("GET", "huge", "LIMIT", length=256 * MIB + 1)


@test
def a_range_of_a_file_is_uploaded():
    with site() as (client, store):
        data, path = random.randbytes(20 * MIB), client.folder / "file"
        path.write_bytes(data)
        store.inject(s3.LOST_REPLY, times=1)
        client("PUT", "big", file=path, offset=5, length=len(data) - 9)
        assert client("GET", "big").body == data[5:-4]
        part = client("GET", "big", offset=3 * MIB, length=9 * MIB)
        assert part.body == data[5:][3 * MIB:12 * MIB]
        client("PUT", "short", "INVALID", file=path, offset=1, length=len(data))
        assert client.bucket.keys() == ["big"]


@test
def a_prefix_confines_the_client():
    with site() as (client, _):
        client.options["url"] += "/site/one/"
        for key in ("site/one-more/x", "site/onex", "site/z", "a"):
            client.bucket.put(key, b"foreign")
        keys = ["d-x", "d.x", "d/x", "d/y/z", "d0", "e &<+%ä"]
        for key in keys:
            client("PUT", key, body=key)
            assert client("GET", key).body == key.encode()
        assert client.bucket.get("site/one/d/x") == b"d/x"
        assert client("ALL", "").keys() == keys
        assert client("ALL", "d/").keys() == ["d/x", "d/y/z"]
        assert client("ALL", "d/", after="d/x").keys() == ["d/y/z"]
        assert client("ALL", "none/").keys() == []
        assert client.pages("", count_max=1) == keys


@test
def pages_miss_no_key_in_folders_or_among_deleted_versions():
    for is_locked in (False, True):
        with site() as (client, _):
            if is_locked:
                client.use_object_lock()
            client.options["url"] += "/site"
            keys = ["a/1", "a/10", "a/1-x", "a/1.x", "a/2", "a/3", "a/4", "a/5",
                    "b/c/1", "b/c/2", "b/d/1", "format", "g/1", "h/1"]
            for key in keys:
                client("PUT", key, body="text")
            for key in ("a/2", "a/3", "a/4", "g/1"):
                if is_locked and IS_SEAWEEDFS:
                    why = client("DELETE", key, "INVALID", read_first=1).why
                    assert "4.39" in why, why
                else:
                    client("DELETE", key, read_first=1)
                    keys.remove(key)
            for prefix, after in (("", ""), ("a/", ""), ("a/1", ""), ("b/", ""),
                                  ("a/", "a/1"), ("a/", "a/2"), ("", "a/5"),
                                  ("b/", "b/c/1"), ("b/", "a/1"), ("b/", "b/"),
                                  ("a/", "a/0"), ("", "b/c/")):
                for count in (1, 2, 1000):
                    found = client.pages(prefix, after=after, count_max=count)
                    assert found == sorted(
                        key for key in keys
                        if key.startswith(prefix) and key > after
                    ), (is_locked, prefix, after, count, found)


@test
def a_long_listing_has_several_pages():
    with site() as (client, store):
        keys = ["%s/%04d" % (top, n) for top in "ab" for n in range(1030)]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda key: client.bucket.put(key, b"abc"), keys))
        listing = client("ALL", "")
        assert listing.keys() == keys and store.count("LIST") == 3
        _, size, modified, *_ = listing.entries()[0]
        assert size == "3" and -2 < listing.now - int(modified) < 3600
        assert client("ALL", "a/").keys() == keys[:1030]
        assert client("ALL", "b/", after="b/0009").keys() == keys[1040:]
        assert client("ALL", "", after="a/1000").keys() == keys[1001:]
        store.on_request = lambda _: store.count() > 1 and store.inject(s3.DOWN)
        store.reset_counts()
        assert client("ALL", "", "IO").keys() == []


@test
def an_archived_object_is_listed_as_such_and_is_not_lost():
    with site() as (client, store):
        if store.is_real:
            return
        classes = {"DEEP_ARCHIVE": "1", "GLACIER": "1", "GLACIER_IR": "0",
                   "STANDARD": "0"}
        for name in classes:
            client.bucket.put(name, b"text")
            client.bucket.set_class(name, name)
        assert {entry[0]: entry[3]
                for entry in client("ALL", "").entries()} == classes
        refusal = client("GET", "GLACIER", "ARCHIVED")
        assert refusal.tries == 1 and "restore it" in refusal.why
        assert client("GET", "GLACIER_IR").body == b"text"


@test
def a_conditional_put_does_not_overwrite():
    with site() as (client, _):
        client("PUT", "k", body="first", if_absent=1)
        client("PUT", "k", "EXISTS", body="second", if_absent=1)
        assert client.bucket.get("k") == b"first"


@test
def a_store_that_refuses_conditions_is_asked_once():
    with site() as (client, store):
        if store.is_real:
            return
        for status, code in ((501, "NotImplemented"), (400, "InvalidRequest")):
            store.backend.refuses_conditions = s3.error(status, code)
            store.reset_counts()
            client("PUT", code, body="text", if_absent=1, tries=1, copies=3,
                   parallel=1)
            assert [seen.status for seen in store.requests] == [
                status, 200, 200, 200]
            assert client.bucket.get(code) == b"text"
        client("PUT", "k", "DENIED", if_absent=1,
               **client.as_user(s3.READ_ONLY))


@test
def the_host_may_name_the_bucket():
    with site() as (client, store):
        if store.is_real:
            return
        host = "http://%s.localhost:%d" % (client.bucket.name, store.port)
        for prefix in ("site/", "deep/er/", ""):
            client.options["url"] = "%s/%s" % (host, prefix)
            for key in ("d/1", "d/2"):
                client("PUT", key, body=prefix)
            assert client.bucket.get(prefix + "d/1") == prefix.encode()
            assert client.pages("d/", count_max=1) == ["d/1", "d/2"]
            store.reset_counts()
            client("LIST", "", copies=3, parallel=1, tries=1)
            assert store.count() == (4 if prefix else 3)
            client("DELETE", "d/1")
            client("GET", "d/1", "NOTFOUND")
        store.inject(s3.DENY, times=1)
        store.inject(s3.ERROR_IN_200)
        why = client("LIST", "", "DENIED", url=host + "/site").why
        assert "AccessDenied" in why, why


@test
def any_token_and_key_are_signed_as_they_are_sent():
    with site() as (client, store):
        if store.is_real:
            return
        keys = ["../x", "a+b", "aa~", "b/./c"]  # the token of "aa~" has a "+"
        for key in keys:
            client("PUT", key)
        assert client.bucket.keys() == keys
        assert client.pages("", count_max=1) == keys
        assert client("LIST", "", count_max=3).next == "tYWF+"
        assert client("ALL", "a+").keys() == ["a+b"]


@test
def variables_serve_only_if_no_file_is_named():
    with site() as (client, store):
        client("PUT", "k", body="text", env=store.variables(s3.WRONG))
        client.options["credentials"] = None
        assert client("GET", "k").body == b"text"
        client("GET", "k", "DENIED", env=store.variables(s3.WRONG))
        store.reset_counts()
        for name, value in (("AWS_ACCESS_KEY_ID", ""), ("AWS_REGION", "a/b"),
                            ("AWS_SECRET_ACCESS_KEY", "secret+of it")):
            assert name in client("GET", "k", "DENIED", env={name: value}).why
        assert store.count() == 0
        if store.is_real:
            return
        store.backend.region, store.backend.token = "eu-west-1", "a/b+c=="
        env = {"AWS_SESSION_TOKEN": "a/b+c==\n", "AWS_DEFAULT_REGION": "other"}
        client("GET", "k", env={**env, "AWS_REGION": "eu-west-1"})
        client("GET", "k", "INVALID", env={**env, "AWS_REGION": ""})
        store.reset_counts()
        client("GET", "k", copies=2, parallel=1,
               env={**env, "AWS_REGION": "", "AWS_DEFAULT_REGION": ""})
        assert [seen.status for seen in store.requests] == [400, 200, 200]


@test
def refusals_are_not_absent_objects():
    with site() as (client, store):
        client.bucket.put("k", b"kept")
        for method, key in (("GET", "k"), ("GET", "none"), ("LIST", ""),
                            ("DELETE", "k"), ("PUT", "k")):
            wrong = client(method, key, "DENIED", **client.as_user(s3.WRONG))
            assert wrong.tries == 1 and "credentials" in wrong.why
        # With these credentials, a PUT would make SeaweedFS create it.
        for method in ("GET", "LIST", "DELETE"):
            why = client(method, "k", "INVALID", url=store.url + "/absent").why
            assert "NoSuchBucket" in why, why
        store.reset_counts()
        why = client("GET", "k", "DENIED", credentials="/no/such").why
        assert "/no/such" in why and store.count() == 0
        assert client.bucket.get("k") == b"kept"


@test
def credentials_that_cannot_delete_can_add():
    with site() as (client, _):
        client.options.update(client.as_user(s3.ADD_ONLY))
        client("PUT", "k", body="kept", if_absent=1)
        client("DELETE", "k", "DENIED")
        client("GET", "none", "NOTFOUND")
        assert client("GET", "k").body == b"kept"
        assert client("ALL", "").keys() == ["k"]
        assert client("GET", "k", **client.as_user(s3.FULL)).body == b"kept"
        client("PUT", "new", "DENIED", **client.as_user(s3.READ_ONLY))


@test
def object_lock_takes_uploads_and_hides_deleted_objects():
    with site() as (client, _):
        client.use_object_lock()
        for key in ("d/gone", "d/kept"):
            client("PUT", key, body="text")
        client("DELETE", "d/gone")
        client("GET", "d/gone", "NOTFOUND")
        assert client("ALL", "").keys() == ["d/kept"]
        assert client("GET", "d/kept", offset=1, length=2).body == b"ex"


@test
def temporary_failures_are_tried_again():
    with site() as (client, store):
        for kind in (s3.DOWN, s3.THROTTLE, s3.RATE_LIMIT, s3.ERROR_IN_200,
                     s3.LOST_REPLY):
            for method, key, more in (
                    ("PUT", "k", {"body": "text"}), ("GET", "k", {}),
                    ("GET", "k", {"length": 2}), ("LIST", "", {}),
                    ("DELETE", "k", {})):
                store.inject(kind)
                assert client(method, key, "IO", tries=2, **more).tries == 2
                store.heal()
                store.inject(kind, times=2)
                assert client(method, key, **more).tries == 3
        store.inject(s3.GARBLE_UPLOAD, times=1)
        assert client("PUT", "k", body="text").tries == 2
        store.inject(s3.GARBLE_UPLOAD, times=1)
        client("PUT", "damaged", "IO", body="text", tries=1)
        assert client.bucket.contents() == {"k": b"text"}
        store.inject(s3.CUT_REPLY)
        assert client("GET", "k", "IO").body == b""
        client("LIST", "", "IO")


@test
def a_refusal_after_a_lost_reply_is_an_unknown_outcome():
    with site() as (client, store):
        store.inject(s3.LOST_REPLY, times=1)
        store.inject(s3.DENY)
        assert "AccessDenied" in client("PUT", "k", "IO", body="text").why
        assert client.bucket.keys() == ["k"]


@test
def a_stall_fails_and_a_slow_transfer_does_not():
    with site() as (client, store):
        client.bucket.put("k", bytes(300_000))
        store.bytes_per_s = 100_000
        assert len(client("GET", "k", stall_ms=2000).body) == 300_000
        store.inject(s3.HANG)
        store.reset_counts()
        client("GET", "k", "IO", stall_ms=1000, tries=1, copies=50)
        assert store.count() <= 3  # those that waited were not sent


@test
def a_stop_ends_every_request():
    with site() as (client, store):
        client.bucket.put("k", b"text")
        client("GET", "k", copies=30)
        store.inject(s3.HANG)
        store.reset_counts()
        process = client.start("PUT", "k", copies=5, stop=1)
        until(lambda: store.count() == 2)
        ended(process, "CLOSED", 5)


@test
def new_credentials_are_used_at_once():
    with site() as (client, store):
        client.bucket.put("k", b"text")
        stale = client.as_user(s3.WRONG)
        store.inject(s3.THROTTLE, times=1)
        store.on_request = lambda _: os.replace(
            store.credentials(client.folder), stale["credentials"])
        assert client("GET", "k", **stale).tries == 2


@test
def region_clock_and_token_are_explained():
    with site() as (client, store):
        path = Path(client.options["credentials"])
        text = path.read_text()
        if store.is_real:  # neither has regions, and both have our clock
            path.write_text(text.replace(s3.REGION, "eu-west-1"))
            client("LIST", "")
            return
        store.backend.region = "eu-west-1"
        assert "is eu-west-1" in client("GET", "k", "INVALID").why
        path.write_text(text.replace(s3.REGION, "eu-west-1"))
        store.backend.token = "a/b+c=="
        client("GET", "k", "DENIED")
        path.write_text(path.read_text() + "aws_session_token = a/b+c==\n")
        client("GET", "k", "NOTFOUND")
        store.backend.clock_ahead_s = 3600
        assert "clocks" in client("GET", "k", "INVALID").why


@test
def the_certificate_is_verified():
    with tempfile.TemporaryDirectory() as top:
        root = Issued("root", is_ca=True)
        own = Issued("localhost", root)
        Path(top, "ca").write_bytes(root.pem)
        Path(top, "own").write_bytes(own.pem + own.key_pem)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(Path(top, "own"))
        with site(tls=tls) as (client, store):
            client("PUT", "k", "IO", tries=1, ca=Path(top, "ca"))
            client.options["url"] = client.bucket.url.replace("127.0.0.1",
                                                              "localhost")
            client("PUT", "k", "IO", tries=1)
            assert store.count() == 0
            client("PUT", "k", body="text", ca=Path(top, "ca"))


if __name__ == "__main__":
    test.run()
