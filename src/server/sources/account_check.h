/*
 * Compares one account with its source, and stores its standing.
 */
#ifndef SERVER_SOURCES_ACCOUNT_CHECK_H
#define SERVER_SOURCES_ACCOUNT_CHECK_H

#include "server/sources/succession.h"

/* What a check may do. Whatever else is due makes it `is_deferred`. */
struct check_rules {
	bool any_time; /* it follows a login or a delivery, not a pass */
	bool marks;    /* accounts as gone or replaced */
	bool retires;
	bool doubts_ids; /* a listed user has an unknown id: it may be any */
	const struct census *census; /* or NULL */
};

/* Zeroed at first. It can be used again. */
struct account_check {
	bool is_judged; /* else the rest is not set */
	enum standing_state state;
	bool is_found; /* with the right id */
	bool is_loss;  /* it was present or listed, and is not */
	bool is_due;   /* to be retired */
	bool is_deferred;
	bool is_retired;

	/* private */
	struct flow flow;
	struct flow *caller;
	struct slice name;
	struct check_rules rules;
	struct account_edit account;
	bool is_missing; /* a source has had the name, and none has it now */
	bool has_twin;   /* another account has its id */
	struct login_name_found found;
	struct login_name_found successor;
	struct succession succession;
};

/* A step's wait on the main loop, which borrows `name`. */
must_use struct flow_next
account_check_await(struct account_check *check, struct flow *flow,
		    struct slice name, struct check_rules rules, unsigned next);

#endif
