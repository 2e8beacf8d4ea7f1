/*
 * What ManageSieve, murderctl and a migration say about a script that cannot be
 * stored.
 */
#ifndef SERVER_MANAGESIEVE_SCRIPT_CHECK_H
#define SERVER_MANAGESIEVE_SCRIPT_CHECK_H

#include "base/arena.h"
#include "base/err.h"

struct node;

/*
 * Compiles a new script, so call it on a worker. NULL: it is valid. Otherwise
 * "line 3: " and the cause, in the arena.
 */
const char *script_fault(struct slice text, struct arena *arena);

enum script_verdict {
	SCRIPT_RUNS,
	SCRIPT_PARTLY, /* a rule fails or has no effect here */
	SCRIPT_BROKEN, /* it does not compile, so deliveries skip it */
};

/*
 * What deliveries will make of a script from another server; on a worker.
 * Unless it RUNS, *why_r has the line, the cause, and any setting that cures
 * it.
 */
enum script_verdict script_forecast(const struct node *node, struct slice text,
				    struct arena *arena, const char **why_r);

/* Explains an error of cluster/directory/accounts/scripts.h; static. */
const char *script_refusal(enum err err);

#endif
