/*
 * Message encryption for Web Push: RFC 8291, in one record of RFC 8188.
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

#endif
