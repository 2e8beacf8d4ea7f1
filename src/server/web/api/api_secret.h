/*
 * The text of an API token: "murder_", its name, "_" and 256 random bits.
 */
#ifndef SERVER_API_SECRET_H
#define SERVER_API_SECRET_H

#include "cluster/directory/accounts/api_token.h"
#include "http/request.h"

struct random;

/* Appends a new text for the token of this name. */
void api_secret_make(struct slice name, struct random *random, struct buf *out);

/* The Bearer token of a request (RFC 6750); empty if it has none. */
struct slice api_secret_of(const struct http_request *request);

/* False: the text is not that of a token. The name is borrowed from `secret`.
 */
bool api_secret_verify(struct store_txn *txn, struct slice secret,
		       struct api_token *token_r);

#endif
