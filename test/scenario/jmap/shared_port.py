#!/usr/bin/env python3
"""DAV, JMAP and the account page on one port, and on one connection."""

import json

import dav_client
import jmap_client
import murder
from dav_client import Client, basic, event

test = murder.Tests()


def login(user, password=None):
    return {"Authorization": basic(user, password or murder.PASSWORD % user)}


@test
def no_login_passes_to_the_next_request_or_service():
    node = dav_client.listening(murder.Node(settings="account.page = true;"))
    dav_client.configure(node, "listen = {",
                         'listen = { jmap = "127.0.0.1:%d";' % node.dav_port)
    with node:
        node.user("jane")
        node.user("john")
        jane, proxy = Client(node, "jane"), Client(node, None)
        path, session = jane.calendar + "a", jmap_client.SESSION_PATH
        proxy.put(path, event("a", "Secret"), **login("jane")).expect(201)
        socket = proxy.http.sock
        proxy.get(session).expect(401)
        for user in "john", "jane":
            reply = proxy.get(session, **login(user)).expect(200)
            assert json.loads(reply.body)["username"] == user
            proxy.get(path).expect(401)
            proxy.get("/account/").expect(200)
        proxy.get(path, **login("jane", "wrong")).expect(401)
        assert proxy.get(path, **login("john")).status in (403, 404)
        assert b"Secret" in proxy.get(path, **login("jane")).expect(200).body
        assert proxy.http.sock is socket


test.run()
