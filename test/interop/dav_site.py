"""For the tests with DAV clients: a frontend that holds no data."""

import contextlib

import interop  # noqa: F401  # knows where scenarios are
import dav_client
import layouts

LAYOUT = layouts.Layout("two", {"b1": "master,backend", "f1": "frontend"}, "1")


@contextlib.contextmanager
def frontend():
    """Its `url` is that of listen.dav. Only a client on loopback may use it."""
    site = layouts.Site(LAYOUT, login='delay = "10ms";')
    node = dav_client.listening(site.named("f1"))
    node.url = "http://127.0.0.1:%d/" % node.dav_port
    with site:
        assert node not in site.replicas(1)
        yield node
        site.named("b1").verify()
