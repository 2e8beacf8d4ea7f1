/*
 * Keeps this node's copy of the cluster's certificate as the directory wants it
 * (docs/design/certificate.md). All calls are made on the main loop.
 */
#ifndef SERVER_CERTIFICATE_HOLDER_H
#define SERVER_CERTIFICATE_HOLDER_H

#include "server/certificate/record.h"

struct certificate_holder;

/* The caller's, with the bundle, until `done` has run. */
struct certificate_publication {
	const struct io_tls_bundle *bundle;
	struct certificate_record record;
	void (*done)(struct certificate_publication *publication);
	void *owner;

	/* The result */
	enum err err;
	bool is_unknown; /* it may have taken effect despite `err` */
	bool changed;    /* the cluster had another certificate, or none */
	struct buf why;  /* of `err`; the caller frees it */
};

/*
 * Makes a bundle the cluster's certificate; `done` runs later. False, and it
 * does not run: another one is being published, or the node is stopping.
 */
must_use bool certificate_publish(struct certificate_holder *holder,
				  struct certificate_publication *publication);

/* The record's bundle, or NULL if this node lacks it. */
const struct io_tls_bundle *
certificate_bundle_of(const struct certificate_holder *holder,
		      const struct certificate_record *record);

/* How long this node has lacked it, if only because no node offers it; or 0. */
uint64_t certificate_unoffered_ms(const struct certificate_holder *holder);

/*
 * True while this node has none, or lacks the secrets key, and can expect the
 * cluster's within seconds. Call it after a read index.
 */
bool certificate_is_coming(const struct node *node);

/* Appends a sentence if this node has lacked it for too long. */
void certificate_describe_lack(const struct certificate_holder *holder,
			       struct buf *out);

/* What a node has. */
struct certificate_holding {
	uint32_t node;
	uint64_t at_ms; /* when it said so, by the monotonic clock */
	bool holds;
	struct sha256 digest;
	bool has_own_files; /* it serves tls.certificate instead */

	/* Of what it presents to clients; zero from an older release. */
	uint64_t expires_ms;
	bool is_refused;
	char findings[512]; /* tls_verdict.h; may be empty */
};

/* Asks all other nodes what they have. */
void certificate_survey(struct certificate_holder *holder);

/* This node's holding, or another's last reply. False: there was none. */
bool certificate_find_holding(const struct certificate_holder *holder,
			      uint32_t node,
			      struct certificate_holding *holding_r);

/* A TOLD_CERTIFICATE message has arrived. */
void certificate_take_message(struct node *node, uint32_t from,
			      struct slice payload);

#endif
