/*
 * A whole node in the fuzzer's process, which listens only on Unix
 * sockets. It keeps its state from input to input, and is removed at the exit.
 */
#ifndef TEST_FUZZ_NODE_RIG_H
#define TEST_FUZZ_NODE_RIG_H

#include "base/buf.h"

#define NODE_RIG_NGINX_SECRET "0123456789abcdef"

/*
 * `listener` is "dav" or "monitor"; `more` has further settings. The users are
 * jane and john, with the password "secret". False: the node runs already.
 */
bool node_rig_start(const char *listener, const char *more);

/* `args` has the members of a JSON object. The command must succeed. */
void node_rig_admin(const char *command, const char *args);

/* Sends a request with "Connection: close". Returns the response's status. */
unsigned node_rig_http(struct slice request, struct buf *response);

#endif
