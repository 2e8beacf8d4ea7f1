/*
 * Puts small bodies side by side in the caller's order, which has each body
 * once and each mailbox's bodies together.
 *
 *   survey ... -> (choose -> (list ... -> copy) ... -> reclaim ...) ...
 *
 * Each choice begins a batch. The survey is kept for further batches, which may
 * come days later.
 *
 * It may stop anywhere between two calls. A survey that is incomplete or
 * outdated costs only efficiency. One call at a time; no batch during a sweep.
 */
#ifndef STORE_BODY_GATHER_H
#define STORE_BODY_GATHER_H

#include "store/bodies/body.h"

/* Bytes that one batch copies. They are stored twice until its end. */
#define BODY_GATHER_MIN ((uint64_t)1 << 20)
#define BODY_GATHER_MAX (32ull << 30)

struct body_gather;

typedef void body_gather_done(void *arg, enum err err);

/* Of the current batch. */
struct body_gather_status {
	uint64_t bodies; /* copied */
	uint64_t bytes;
	bool has_more;    /* another batch would make progress */
	bool is_full;     /* it is time for body_gather_copy */
	bool has_sources; /* body_gather_reclaim has work left */
};

/*
 * `is_wide`: the survey will cover most of the store. `done` runs on `home`
 * after each copy and each reclaim.
 */
struct body_gather *body_gather_new(struct body_store *store, bool is_wide,
				    struct executor *home,
				    body_gather_done *done, void *arg);
struct body_gather_status body_gather_status(const struct body_gather *gather);

/* ---- blocking ---- */

/* `*gatherp` may be NULL, and its store closed. */
void body_gather_free(struct body_gather **gatherp);

/* ERR_CANCELLED: the store is too small. ERR_FULL: disk space is short. */
must_use enum err body_gather_check(struct body_store *store);

void body_gather_survey(struct body_gather *gather, const struct sha256 *hash,
			bool starts_mailbox);

/* It leaves no sources if nothing is worth copying. */
void body_gather_choose(struct body_gather *gather);

/* Adds the next few bodies of the chosen segments. ERR_FULL, ERR_IO. */
must_use enum err body_gather_list(struct body_gather *gather, bool *more_r);

/* ---- on `home` ---- */

/*
 * Copies the added bodies into one new segment. One that cannot be read stays
 * where it is. ERR_FULL, ERR_UNAVAILABLE, ERR_IO.
 */
void body_gather_copy(struct body_gather *gather);

/* Compacts the next few of the chosen segments. */
void body_gather_reclaim(struct body_gather *gather);

#endif
