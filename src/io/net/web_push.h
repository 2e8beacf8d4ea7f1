/*
 * Web Push: message encryption (RFC 8291, in one record of RFC 8188), and the
 * sender's identity (VAPID, RFC 8292).
 */
#ifndef IO_WEB_PUSH_H
#define IO_WEB_PUSH_H

#include "base/buf.h"
#include "base/err.h"

#define WEB_PUSH_KEY_SIZE 65 /* an uncompressed point of P-256 */
#define WEB_PUSH_AUTH_SIZE 16

/* Bytes of a message that still fits into the 4,096 that push services take. */
#define WEB_PUSH_PLAIN_MAX 3993

/* The secrets of one message. */
struct web_push_sender {
	uint8_t private_key[32];
	uint8_t public_key[WEB_PUSH_KEY_SIZE];
	uint8_t salt[16];
};

/* Whether it is such a point. */
bool web_push_is_key(struct slice key);

/*
 * Appends the body of the request. ERR_INVALID: a bad `key` or `auth`.
 * ERR_TOO_BIG. `sender` is NULL but in tests.
 */
must_use enum err web_push_encrypt(struct slice key, struct slice auth,
				   const struct web_push_sender *sender,
				   struct slice plain, struct buf *out);

/* Appends a new identity: a private key, and its public one. */
void web_push_make_identity(struct buf *out);

/* Appends the public key in URL-safe base64. */
void web_push_add_public_key(struct slice identity, struct buf *out);

/*
 * Appends the value of Authorization, with a JWT of the JSON `claims`.
 * ERR_INVALID: a bad identity.
 */
must_use enum err web_push_authorize(struct slice identity, struct slice claims,
				     struct buf *out);

#endif
