/*
 * A user's second factor (docs/design/logins.md): a row of the table PROFILE,
 * which PROFILE_EDIT changes. Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_TWO_FACTOR_H
#define CLUSTER_DIRECTORY_TWO_FACTOR_H

#include "cluster/directory/directory.h"

#define TWO_FACTOR_SECRET_SIZE 20    /* bytes */
#define TWO_FACTOR_RECOVERY_CODES 10 /* of a user */

/* After so many wrong codes in a row, the next must wait. Each doubles that. */
#define TWO_FACTOR_FREE_FAILURES 5
#define TWO_FACTOR_WAIT_MIN_S 60
#define TWO_FACTOR_WAIT_MAX_S 86400

struct two_factor {
	struct slice secret;   /* empty: it is off. May be sealed */
	struct slice recovery; /* the SHA-256 of each unused recovery code */
	uint64_t last_step;    /* of the last code that was accepted */
	uint32_t failures;     /* wrong codes since then */
	uint64_t failed_s;     /* the last of those */
};

/* False: it has never been on, and reads as zeroes. */
bool two_factor_find(struct store_txn *txn, uint64_t user_id,
		     struct two_factor *factor_r);

/* False for the id 0. */
bool two_factor_is_on(struct store_txn *txn, uint64_t user_id);

/* Has any user ever turned it on? */
bool two_factor_is_known(struct store_txn *txn);

static inline size_t two_factor_recovery_count(const struct two_factor *factor)
{
	return factor->recovery.len / SHA256_SIZE;
}

bool two_factor_has_recovery(const struct two_factor *factor,
			     const struct sha256 *hash);

/* For how long only recovery codes are accepted; 0: any code is. */
uint64_t two_factor_wait_s(const struct two_factor *factor, uint64_t now_s);

/* Stored in logs. */
enum two_factor_verdict {
	TWO_FACTOR_WRONG = 0,
	TWO_FACTOR_STEP = 1,
	TWO_FACTOR_RECOVERY = 2,
};

/*
 * A code as the proposing node has judged it. Wrong ones are proposed too, so
 * the log decides which guesses come before the wait.
 */
struct two_factor_code {
	enum two_factor_verdict verdict;
	struct sha256 secret_hash; /* of the secret that it was judged by */
	uint64_t now_s;
	uint64_t step;          /* TWO_FACTOR_STEP */
	struct sha256 recovery; /* TWO_FACTOR_RECOVERY: its hash */
};

/* ---- for the directory's own files ---- */

struct codec;
struct directory_apply;
struct directory_profile_edit;

/* The row. */
struct store_key two_factor_key(uint64_t user_id);
void two_factor_fields(struct codec *codec, struct two_factor *factor);
void two_factor_put(struct directory_apply *a, uint64_t user_id,
		    struct two_factor factor);

/* The fields of a PROFILE_FACTOR_* action, but for its credential. */
void two_factor_edit_fields(struct codec *codec,
			    struct directory_profile_edit *edit);

must_use enum err two_factor_edit(struct directory_apply *a,
				  const struct directory_user *user,
				  const struct directory_profile_edit *edit);

#endif
