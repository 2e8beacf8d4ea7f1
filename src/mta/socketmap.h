/*
 * The server side of the socketmap protocol (Postfix's socketmap_table(5)).
 * Pure; server/protocols/mta drives it.
 *
 *   client  MAP KEY
 *   server  OK VALUE, NOTFOUND, TEMP REASON or PERM REASON
 *
 * Each is a netstring: "7:OK jane,". One request is under way at a time.
 */
#ifndef MTA_SOCKETMAP_H
#define MTA_SOCKETMAP_H

#include "base/err.h"
#include "mta/session.h"

/* A longer request is skipped and not found: its key is no address. */
#define SOCKETMAP_REQUEST_MAX 4096

#define SOCKETMAP_REPLY_MAX 100000 /* Postfix reads no more */

enum socketmap_map {
	SOCKETMAP_RECIPIENTS,
	SOCKETMAP_SENDERS,
	SOCKETMAP_ALIASES,
	SOCKETMAP_DOMAINS,
	SOCKETMAP_OWN,
	SOCKETMAP_FOLDERS,
	SOCKETMAP_DKIM,
};

/* What the session asks its driver. It stays valid until it is answered. */
struct socketmap_request {
	enum socketmap_map map;
	struct slice key; /* not empty, and without control characters */

	/* The answer. Every error but a denial is a temporary one. */
	enum err err;
	bool is_absent;   /* without an error: the map lacks the key */
	bool is_denied;   /* this client may not read the map */
	struct buf value; /* or the reason of an error or a denial */
};

/* It closes after `idle_timeout_ms` without a request. */
struct mta_session *socketmap_session_new(uint64_t idle_timeout_ms,
					  mta_ask *ask, void *owner,
					  uint64_t now_ms);

#endif
