#!/usr/bin/env python3
"""podman-compose builds the images from the tree, with no ready package."""

import containers
import murder
from compose_site import Site, execute

TAG = containers.TAG + "-source"
if not containers.is_inside():
    containers.prepare()
    # podman-compose ignores a failed build, so no earlier image may be left.
    for name in ("murder", "murder-haproxy", "murder-postfix"):
        image = f"localhost/{name}:{TAG}"
        containers.podman("untag", image, image, check=False)
    LOG = containers.run(
        "sh", "-c", 'exec "$@" 2>&1', "sh", "env", "MAIL_DOMAIN=example.org",
        "MURDER_TAG=" + TAG, "podman-compose",
        "--podman-build-args=" + " ".join(containers.BUILD_OPTIONS), "build",
        "--build-arg=BASE=" + containers.BASE,
        "--build-arg=DEB_BUILD_OPTIONS=noopt",
        cwd=containers.ROOT / "deploy/compose")
    BUILT = containers.podman("images", "--quiet", "localhost/murder:" + TAG)
    assert BUILT, LOG[-8000:]
containers.enter()
test = murder.Tests()


@test
def the_site_carries_mail_and_has_no_compiler() -> None:
    site = Site("compose.yaml", "n1", "n2", "n3")
    site.add_setting(".env", "MURDER_TAG=" + TAG)
    with site.showing_logs():
        site.up()
        site.await_health(60)
        site.await_setup()
        site.carries_mail()
    assert not execute("n1", "sh", "-c", "command -v gcc", check=False)


test.run()
