/*
 * The identity of the bucket: a random token that is in the directory, and in
 * the name of a small file. Each node with mail looks for that file, and
 * reports the result. See docs/design/buckets/jobs.md.
 */
#ifndef SERVER_OBJECTS_IDENTITY_H
#define SERVER_OBJECTS_IDENTITY_H

#include "server/objects/bucket_check.h"
#include "server/objects/standing.h"

#define IDENTITY_PERIOD_MS 600000 /* between two reads of the file */

/* Zeroed at first. */
struct bucket_identity {
	bool accepts_empty_bucket; /* which has none of the objects in use */

	uint64_t token; /* for which it has looked; 0: there is none */
	struct bucket_job job;

	/* private */
	bool has_moved; /* objects.url has changed since the node's report */
	bool may_name;
	bool is_found;
	uint64_t new_token;
	struct standing_list report; /* the token or 0, and a hash of the URL */
	struct bucket_check check;
};

/*
 * Reads the file. On success the node may drop the copies of placed bodies for
 * a while. If the file is absent and the objects are there, the collector's
 * node gives the bucket a new identity.
 *
 * ERR_NOTFOUND: this is another bucket. ERR_BUSY: another node has yet to give
 * it an identity. Below feature level 27 it does nothing.
 */
must_use struct flow_next bucket_identity_run(struct flow *parent,
					      struct bucket_identity *identity,
					      unsigned next);

/* Not while it runs. */
void bucket_identity_fini(struct bucket_identity *identity);

/* It does so regularly, on each node that needs the bucket. */
extern const struct job_type bucket_identity_job;

/* bucket_view is new: the job may have to run now. */
void bucket_identity_review(const struct node *node);

/* Why its last run has failed; or empty. */
struct slice bucket_identity_problem(const struct node *node);

/* The directory's token; 0: there is none. */
uint64_t bucket_identity_token(struct store_txn *directory);

/*
 * Appends the names of the nodes with mail that have not found it: "n2, n3". A
 * node that is down counts with its last report.
 */
void bucket_identity_doubters(const struct node *node,
			      struct store_txn *directory, struct buf *out);

#endif
