/*
 * The client side of a SASL exchange in lines of base64 (RFC 4422): how a node
 * logs in to a foreign server. auth/exchange.h is the other side.
 *
 * PLAIN (RFC 4616), SCRAM-SHA-256 and -PLUS (RFC 5802, 7677; gsasl inside). The
 * framing of the lines is the caller's.
 */
#ifndef AUTH_CLIENT_H
#define AUTH_CLIENT_H

#include <stdbool.h>

#include "auth/server.h"

struct auth_client;

/*
 * The best of those that a server offers (enum auth_mechanism, one bit each);
 * 0: none may be used. `bound`: there is an exporter; `plain`: the password may
 * be shown to the server, and to whoever listens.
 *
 * An offer of -PLUS does not say which channel bindings the server knows, and
 * Cyrus knows only tls-unique: see auth_client_can_bind.
 */
enum auth_mechanism auth_client_choose(unsigned offered, bool bound,
				       bool plain);

/*
 * Is tls-exporter worth trying? Yes if the server is known to support it, or
 * offers no other way in. Otherwise the certificate alone authenticates the
 * channel.
 */
bool auth_client_can_bind(unsigned offered, bool knows_exporter);

/*
 * `exporter`: octets of tls-exporter (RFC 9266), for -PLUS. All is copied.
 */
struct auth_client *auth_client_new(enum auth_mechanism mechanism,
				    struct slice exporter, const char *user,
				    const char *password);

/* Wipes secrets; *clientp becomes NULL. */
void auth_client_free(struct auth_client **clientp);

/*
 * Appends the answer to a challenge of the server, or the initial response:
 * then `challenge` is empty. ERR_AUTH: the exchange is broken, or the server
 * does not know the password either.
 */
must_use enum err auth_client_answer(struct auth_client *client,
				     struct slice challenge, struct buf *out);

/*
 * All is said that belongs to the exchange, and what the server has to prove it
 * has proved. Without it the server's OK is worth nothing.
 */
bool auth_client_complete(const struct auth_client *client);

#endif
