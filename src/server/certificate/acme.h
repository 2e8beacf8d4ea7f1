/*
 * One order of a certificate by ACME with HTTP-01 (RFC 8555), or one inquiry
 * about its renewal (RFC 9773). It does no I/O and reads no clock: the caller
 * sends each request, and feeds the response. The caller also limits how long
 * an order may take.
 */
#ifndef SERVER_CERTIFICATE_ACME_H
#define SERVER_CERTIFICATE_ACME_H

#include <jansson.h>

#include "base/buf.h"
#include "node/settings/acme_settings.h"

#define ACME_TOKEN_MAX 128   /* bytes */
#define ACME_PROBLEM_MAX 500 /* bytes */

/* A set of tls.acme.names, with a bit for each position. */
typedef uint32_t acme_names;

static inline acme_names acme_all_names(const struct settings_acme *settings)
{
	_Static_assert(ACME_NAMES_MAX <= 32, "a bit for each");
	return (acme_names)((1ULL << settings->names.count) - 1);
}

enum acme_outcome {
	ACME_SEND,          /* `request` is next */
	ACME_ISSUED,        /* `chain` has the certificate */
	ACME_FAILED,        /* see `problem` and `retry_after_ms` */
	ACME_INVALID_NAMES, /* give up, or call acme_order_omit */
	ACME_ADVISED,       /* see the window and `retry_after_ms` */
};

struct acme_request {
	bool publishes;    /* first, all nodes must answer with `challenge` */
	uint64_t delay_ms; /* then this time must pass */
	struct buf url;
	struct buf body; /* for POST, as application/jose+json; empty: GET */
};

/* Borrowed during the call. A header that is absent is "". */
struct acme_response {
	unsigned status; /* 0: there was no response */
	const char *why; /* the status, or the error */
	struct slice body;
	const char *nonce;
	const char *location;
	uint64_t retry_after_ms;
};

struct acme_order {
	enum acme_outcome outcome;
	struct acme_request request;
	struct buf challenge; /* "token.thumbprint" (section 8.1) */
	struct buf chain;
	struct buf problem; /* printable ASCII */
	uint64_t retry_after_ms;
	bool has_finalized; /* with `request`, a certificate may be issued */
	bool may_pass;      /* the failure is of a kind that does */
	acme_names invalid; /* the authority has refused these */
	struct buf refusal; /* which and why; printable ASCII */
	uint64_t window_start_ms; /* since 1970 */
	uint64_t window_end_ms;

	/* private */
	const struct settings_acme *settings;
	struct slice account_key;
	struct slice key;
	const char *cert_id; /* "": none */
	acme_names ordered;
	json_t *jwk;
	json_t *directory;
	json_t *order;
	struct buf account_url;
	struct buf order_url;
	size_t authorized; /* of the order's authorizations */
	bool has_answered; /* the challenge of the next one */

	/* The signed request that is under way, or waits for a nonce */
	unsigned phase;
	struct buf url;
	struct buf payload;
	struct buf nonce;
	bool awaits_nonce;
	unsigned repeats;
	unsigned polls;
};

/*
 * The arguments are borrowed. Both keys are valid for io_tls_key_sign.
 * `cert_id` is that of the certificate that this one replaces, or "".
 */
void acme_order_init(struct acme_order *order,
		     const struct settings_acme *settings,
		     struct slice account_key, struct slice key,
		     const char *cert_id);

/* Asks when a certificate should be renewed, instead. */
void acme_inquiry_init(struct acme_order *order,
		       const struct settings_acme *settings,
		       const char *cert_id);

/* After ACME_INVALID_NAMES: orders the other names. There must be one. */
void acme_order_omit(struct acme_order *order);

/* Leaves it zeroed. It may be zeroed already. */
void acme_order_fini(struct acme_order *order);

/* While the outcome is ACME_SEND: takes the response to `request`. */
void acme_order_feed(struct acme_order *order,
		     const struct acme_response *response);

/* Could it be the token of a challenge? */
bool acme_is_token(struct slice text);

#endif
