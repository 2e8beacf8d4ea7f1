/*
 * Puts small bodies side by side in the caller's order, which has each body
 * once and each mailbox's bodies together. The caller lists them twice:
 *
 *   survey ... -> choose -> (add ... -> copy) ... -> reclaim ...
 *
 * It may stop anywhere between two calls. A list that is incomplete or has
 * changed costs only efficiency. One call at a time, and not during a sweep.
 */
#ifndef STORE_BODY_GATHER_H
#define STORE_BODY_GATHER_H

#include "store/bodies/body.h"

/* Bytes that one gathering copies. They are stored twice until its end. */
#define BODY_GATHER_MIN ((uint64_t)1 << 20)
#define BODY_GATHER_MAX ((uint64_t)32 << 30)

struct body_gather;

typedef void body_gather_done(void *arg, enum err err);

struct body_gather_status {
	uint64_t bodies; /* copied */
	uint64_t bytes;
	bool is_cut;      /* the survey has found more than it may copy */
	bool is_full;     /* it is time for body_gather_copy */
	bool has_sources; /* body_gather_reclaim has work left */
};

/* `done` runs on `home` after each copy and each reclaim. */
struct body_gather *body_gather_new(struct body_store *store,
				    struct executor *home,
				    body_gather_done *done, void *arg);
void body_gather_free(struct body_gather **gatherp);
struct body_gather_status body_gather_status(const struct body_gather *gather);

/* ---- blocking ---- */

/* False: the store is too small, or short of disk space. */
bool body_gather_may_begin(struct body_store *store);

void body_gather_survey(struct body_gather *gather, const struct sha256 *hash,
			bool starts_mailbox);

/* False: nothing is worth copying. */
bool body_gather_choose(struct body_gather *gather);

/* Ignores a body that is not in a chosen segment. */
void body_gather_add(struct body_gather *gather, const struct sha256 *hash);

/* ---- on `home` ---- */

/*
 * Copies the added bodies into one new segment. One that cannot be read stays
 * where it is. ERR_FULL, ERR_UNAVAILABLE, ERR_IO.
 */
void body_gather_copy(struct body_gather *gather);

/* Compacts the next few of the chosen segments. */
void body_gather_reclaim(struct body_gather *gather);

#endif
