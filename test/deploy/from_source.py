#!/usr/bin/env python3
"""The Containerfile compiles the tree if it is given no package."""

import containers
import murder
from containers import podman
from polling import until

IMAGE = containers.image("compiled")
if not containers.is_inside():
    containers.prepare()
    containers.build(IMAGE, containers.ROOT, f"--build-arg=BASE={containers.BASE}",
                     "--build-arg=DEB_BUILD_OPTIONS=noopt")
containers.enter()
test = murder.Tests()


@test
def the_compiled_image_starts_a_cluster_and_has_no_compiler() -> None:
    podman("run", "--detach", "--name=n1", "--read-only", "--cap-drop=all", IMAGE)
    podman("exec", "n1", "murderctl", "init")
    until(lambda: podman("exec", "n1", "murder-health", check=False),
          accept="well\n".__eq__, interval=1)
    assert not podman("exec", "n1", "sh", "-c", "command -v gcc", check=False)


test.run()
