/*
 * Decides whether a user of a source is the owner of an account of another
 * name, and follows that rename (docs/design/reconciling.md#renames).
 */
#ifndef SERVER_SOURCES_SUCCESSION_H
#define SERVER_SOURCES_SUCCESSION_H

#include "server/accounts/login/login_name.h"
#include "server/sources/account_edit.h"
#include "server/sources/census.h"
#include "server/sources/name_search.h"

/* Zeroed at first. It can be used again. */
struct succession {
	struct login_name_found found;  /* the user */
	struct login_name_found former; /* who has the holder's name now */
	bool has_renamed;
	struct account_edit holder; /* afterwards, only its id is set */

	/* private */
	struct flow flow;
	void (*done)(void *owner, enum err err);
	void *owner;
	struct slice name;
	bool is_certain;
	const struct census *census;
	struct name_search search;
};

/*
 * On the main loop. `name` and `census`, which may be NULL, are borrowed until
 * `done`. That gets:
 *
 *   ERR_NONE      the user has the right account now, or needs a new one
 *   ERR_INUSE     an administrator must decide, as `status` says
 *   ERR_NOTFOUND  no source has the user
 *   any other     unknown
 */
void succession_start(struct succession *succession, struct node *node,
		      struct slice name, const struct census *census,
		      void (*done)(void *, enum err), void *owner);

/* The same as a step's wait. */
must_use struct flow_next succession_await(struct succession *succession,
					   struct flow *flow, struct slice name,
					   const struct census *census,
					   unsigned next);

#endif
