/*
 * The object store: io/s3/s3.c on virtual time, and one bucket that all nodes
 * share.
 *
 * A request reaches the bucket after a delay, even if its process has died by
 * then. One that has failed with ERR_IO may take effect seconds later.
 */
#ifndef TEST_SIM_BUCKET_H
#define TEST_SIM_BUCKET_H

#include "base/buf.h"
#include "base/random.h"

#define BUCKET_LATE_MS 4000 /* no request takes effect later than this */

/* All zeroes: the store is well. */
struct bucket_faults {
	uint32_t delay_ms; /* of a request, at most */
	uint32_t down_for; /* these machines cannot reach it, as bits */
	uint32_t lag_ms;   /* LIST shows a PUT or a DELETE so much later */
	/* Percentages of requests: */
	unsigned unanswered; /* they take effect, perhaps late, and fail */
	unsigned repeated;   /* PUT and DELETE take effect again, late */
	unsigned botched;    /* a PUT is confirmed, and lost or altered */
};

/* What the store has done to an object that it had stored well. */
enum bucket_harm {
	BUCKET_UNHARMED,
	BUCKET_FORGOTTEN,
	BUCKET_ALTERED, /* one bit */
	BUCKET_TRUNCATED,
	BUCKET_SWAPPED, /* it has the bytes of another object */
	BUCKET_HARMS,
};

struct bucket_object {
	char *key;
	struct buf bytes; /* as they were sent */
	bool is_stored;   /* false: deleted */
	uint64_t changed_us;
	int64_t modified_s;
	enum bucket_harm harm;
	size_t harm_at;  /* below bytes.len */
	bool is_botched; /* it was harmed before its PUT was confirmed */
};

/* Before the first request. `random` is borrowed. */
void bucket_begin(struct random *random);

void bucket_set_faults(const struct bucket_faults *faults);

/* All objects that were ever sent, in the order of their keys; then NULL. */
struct bucket_object *bucket_object(size_t nth);

/* NULL: no PUT of this key has arrived. */
struct bucket_object *bucket_find(const char *key);

/* BUCKET_UNHARMED gives the object its bytes back. */
void bucket_harm(struct bucket_object *object, enum bucket_harm harm);

#endif
