/*
 * Limits how fast passwords can be guessed.
 *
 * Failed logins are counted three ways. Each count drains over time.
 *
 *   user at an address   above `per_user`, that user's attempts from that
 *                        address take turns, one every THROTTLE_USER_MS
 *   address              above `per_address`, attempts from that address take
 *                        turns, one every THROTTLE_ADDRESS_MS, except for users
 *                        that have logged in from there lately
 *   user                 above THROTTLE_ATTACK_FACTOR * `per_user`, a failure
 *                        at an address new to the user takes THROTTLE_ATTACK_MS
 *                        to drain
 *
 * The last count never delays an attempt by itself, so failures at one address
 * cannot lock a user out at another. Memory is fixed: when a table is full, the
 * counts that are closest to zero are dropped.
 *
 * A *repeat* is a password that has already failed for the same user, from any
 * address. It is no guess, so it adds to none of these counts and takes no
 * turn. It still waits as a guess would, or a throttled client could search for
 * the passwords that others have tried. Repeats whose check is costly have
 * counts of their own, with the same limits.
 *
 * A throttle keeps notes of what it counts, which those of other nodes merge.
 *
 * Pure, and for one thread at a time.
 */
#ifndef AUTH_THROTTLE_H
#define AUTH_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/random.h"
#include "base/slice.h"

#define THROTTLE_USER_MS 5000
#define THROTTLE_ADDRESS_MS 2000
#define THROTTLE_ATTACK_MS 60000
#define THROTTLE_ATTACK_FACTOR 3

/* Mail clients wait at least this long for the reply to a login. */
#define THROTTLE_WAIT_MAX_MS 15000
#define THROTTLE_REFUSED UINT64_MAX

/* How long a successful login makes its address known for its user. */
#define THROTTLE_KNOWN_MS (7ull * 24 * 3600 * 1000)

/* How often it is noted again, for nodes that have missed it or restarted. */
#define THROTTLE_RENOTE_MS (10ull * 60 * 1000)

/* How long a wrong password is kept after its last use. */
#define THROTTLE_WRONG_MS (UINT64_C(60) * 60 * 1000)

/* Bytes of notes that wait. Further results count only here. */
#define THROTTLE_NOTES_MAX 60000

/* Failures that cause no wait; 0: no limit. */
struct throttle_config {
	unsigned per_user;
	unsigned per_address;
};

struct throttle_password {
	struct slice user; /* stays the same during an attempt */
	uint32_t version;  /* of the right one: a change ends all repeats */
	struct slice text;
	bool is_costly; /* a repeat cannot be answered from memory */
};

struct throttle_attempt {
	struct slice address; /* any bytes; empty: trusted, never waits */
	struct slice user;    /* need not exist; ASCII case is ignored */
	const struct throttle_password *password; /* NULL: it is no repeat */
};

struct throttle;

/* `secret` keys the hash of the tables, so that clients cannot aim at a slot.
 */
struct throttle *throttle_new(const struct throttle_config *config,
			      struct slice secret);
void throttle_free(struct throttle **throttlep);

/* The counts stay. */
void throttle_configure(struct throttle *throttle,
			const struct throttle_config *config);

/*
 * Replaces the key of the MACs of wrong passwords, and wipes those that are no
 * longer needed. Call it at first, and then every THROTTLE_WRONG_MS.
 */
void throttle_rekey(struct throttle *throttle, uint64_t now_ms,
		    struct random *random);

bool throttle_is_repeat(struct throttle *throttle, uint64_t now_ms,
			const struct throttle_attempt *attempt);

/*
 * How long the attempt must wait before its result may be revealed; 0: not at
 * all. A wait reserves a turn: do not ask again after it. THROTTLE_REFUSED: no
 * turn is free within THROTTLE_WAIT_MAX_MS.
 */
uint64_t throttle_wait_ms(struct throttle *throttle, uint64_t now_ms,
			  const struct throttle_attempt *attempt);

/*
 * Counts a failure. Returns how much longer its reply should be delayed, which
 * is all that slows down guesses from a trusted address.
 */
uint64_t throttle_failed(struct throttle *throttle, uint64_t now_ms,
			 const struct throttle_attempt *attempt);

/* Makes the address known for the user. No count is reset. */
void throttle_succeeded(struct throttle *throttle, uint64_t now_ms,
			const struct throttle_attempt *attempt);

/* Whether any user has logged in from there within THROTTLE_KNOWN_MS. */
bool throttle_knows_address(struct throttle *throttle, uint64_t now_ms,
			    struct slice address);

bool throttle_has_notes(const struct throttle *throttle);

/*
 * Hands over the notes. They are secret: they have addresses, digests of the
 * names, and MACs of wrong passwords with their key.
 */
must_use struct buf throttle_take_notes(struct throttle *throttle);

/* Counts another throttle's notes, up to the first that is malformed. */
void throttle_merge(struct throttle *throttle, uint64_t now_ms,
		    struct slice notes);

#endif
