/*
 * One comparison of all accounts with their sources
 * (docs/design/reconciling.md#the-pass). On the main loop.
 */
#ifndef SERVER_SOURCES_SOURCE_PASS_H
#define SERVER_SOURCES_SOURCE_PASS_H

#include "server/sources/account_check.h"
#include "server/sources/source_listing.h"

#define PASS_LANES 3 /* lookups at once; logins have the others */
#define PASS_NAMES_PER_S 250
#define PASS_FAILURES_MAX 8 /* in a row: the source is down */

/* More missing users than both need an administrator's word. */
#define PASS_LOSSES_FEW 5
#define PASS_LOSSES_PERCENT 10

/* Zeroed at first, and used once. */
struct source_pass {
	/* set by the caller */
	bool accepts; /* any number of missing users */
	bool is_stopped;
	void (*progress)(struct source_pass *pass, const char *step,
			 uint64_t done, uint64_t of); /* or NULL */
	void (*done)(struct source_pass *pass);

	/* the result */
	struct buf why; /* it is incomplete; or empty */
	uint64_t lookups;
	uint64_t accounts;
	uint64_t found;
	uint64_t missing; /* since the pass before */
	uint64_t renamed;
	uint64_t retired;
	uint64_t failed;
	bool is_suspect;  /* too many are missing, so none was marked */
	bool was_cut_off; /* perhaps by an outage */

	/* private */
	struct flow flow;
	enum pass_phase {
		PASS_NEW_USERS,
		PASS_ACCOUNTS,
		PASS_DEFERRED
	} phase;
	struct pass_lane {
		struct flow flow;
		struct source_pass *pass;
		struct buf name;
		struct account_check check;
		struct succession succession;
	} lanes[PASS_LANES];
	unsigned running;
	struct check_rules rules;
	struct buf after;  /* the last account of PASS_ACCOUNTS */
	struct slice rest; /* of the names of a later phase */
	uint64_t began_ms; /* the phase */
	uint64_t taken;    /* names, in the phase */
	uint64_t total;
	uint64_t account_rows;
	struct buf new_users; /* a list of people.h, as is `deferred` */
	struct buf round;     /* those that are being looked up */
	unsigned failures;    /* in a row */
	uint64_t due;         /* accounts that are to be retired */
	struct buf unknown;   /* a listed name that no lookup or account has */
	struct buf deferred;
	struct source_listing listing;
	struct census census;
};

/* `done` runs once, and never inside this call. */
void source_pass_start(struct source_pass *pass, struct node *node);
void source_pass_fini(struct source_pass *pass);

#endif
