/*
 * What nodes with the setting `bootstrap` send over a join link, and how they
 * prove that they have the secret (docs/design/bootstrap.md). Pure.
 */
#ifndef CLUSTER_PLAN_BOOTSTRAP_WIRE_H
#define CLUSTER_PLAN_BOOTSTRAP_WIRE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/slice.h"

#define BOOTSTRAP_MEMBERS_MAX 8   /* in the list */
#define BOOTSTRAP_CLUSTER_SIZE 32 /* bytes of a cluster's id */

/*
 * A proof allows guessing offline, and goes to any server at a listed address.
 * So a secret needs this many characters, and this many different ones.
 */
#define BOOTSTRAP_SECRET_MIN 32
#define BOOTSTRAP_SECRET_VARIETY 8

/* The key for a secret's file. White space is ignored. False: it is weak. */
must_use bool bootstrap_secret_parse(struct slice file, struct sha256 *key_r);

/* ---- proofs ---- */

/* A proof holds only between the two keys that TLS has authenticated. */
struct bootstrap_channel {
	struct sha256 secret;
	struct sha256 client;
	struct sha256 server;
};

enum bootstrap_direction {
	BOOTSTRAP_TO_SERVER,
	BOOTSTRAP_TO_CLIENT,
};

/* Tells these messages from the other requests of a join link. */
bool bootstrap_is_sealed(struct slice message);

/* Appends a message with `payload` and its proof. */
void bootstrap_seal(const struct bootstrap_channel *channel,
		    enum bootstrap_direction direction, struct slice payload,
		    struct buf *out);

/* False: the proof is wrong. The payload is borrowed from `message`. */
must_use bool bootstrap_unseal(const struct bootstrap_channel *channel,
			       enum bootstrap_direction direction,
			       struct slice message, struct slice *payload_r);

/* ---- payloads ---- */

/* In a refusal: the member that the node would replace is reporting. */
#define BOOTSTRAP_TWIN "another node is running as"

/*
 * Without `joins` it asks for the server's state, and has no other field but
 * `reminds`, with `name`.
 */
struct bootstrap_request {
	bool joins;   /* the reply is a welcome (welcome.h) */
	bool reminds; /* it is from a member outside the list */
	struct slice name;
	bool is_named;   /* by bootstrap.name, not after its address */
	bool is_guessed; /* only DNS has told the node its address */
	struct slice address;
	uint8_t roles;     /* 0: not set */
	struct slice zone; /* empty: not set */
	uint32_t feature_level;
};

enum bootstrap_phase {
	BOOTSTRAP_BLANK,
	BOOTSTRAP_JOINING,
	BOOTSTRAP_MEMBER, /* but it cannot admit a node */
	BOOTSTRAP_ADMITS,
};

struct bootstrap_state {
	unsigned phase;     /* enum bootstrap_phase */
	unsigned position;  /* its own in the list, from 1; 0: none */
	struct sha256 list; /* the hash of its bootstrap.members */
	char cluster[BOOTSTRAP_CLUSTER_SIZE + 1]; /* of a member; else empty */
};

/*
 * Encoders append, and decoders borrow from `bytes`. ERR_VERSION: from a later
 * release. ERR_SYNTAX, ERR_LIMIT, ERR_INVALID: a field is wrong.
 */
must_use enum err
bootstrap_request_encode(const struct bootstrap_request *request,
			 struct buf *out);
must_use enum err bootstrap_request_decode(struct slice bytes,
					   struct bootstrap_request *request_r);
must_use enum err bootstrap_state_encode(const struct bootstrap_state *state,
					 struct buf *out);
must_use enum err bootstrap_state_decode(struct slice bytes,
					 struct bootstrap_state *state_r);

#endif
