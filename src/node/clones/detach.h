/*
 * The file <data>/detach: the members of a copy that is given a new identity
 * (docs/design/copies.md). Its first line is the new cluster id, and each other
 * line is NAME=HOST:PORT. Without such lines the copy is this node alone.
 *
 * It counts only while the file `node` has that id.
 */
#ifndef NODE_CLONES_DETACH_H
#define NODE_CLONES_DETACH_H

#include "node/core/identity.h"
#include "node/mesh/peers.h"

struct detach_plan {
	char cluster[sizeof(((struct identity_file *)0)->cluster)];
	unsigned count;
	struct detach_member {
		char name[IDENTITY_NAME_MAX + 1];
		char address[PEERS_ADDRESS_MAX + 1];
	} members[PEERS_MAX]; /* sorted by name */
};

/* Adds NAME=HOST:PORT. Returns what is wrong with it, or NULL. */
const char *detach_plan_add(struct detach_plan *plan, struct slice word);

/* NULL: it has no such member. */
const struct detach_member *detach_plan_find(const struct detach_plan *plan,
					     struct slice name);

/* They have the same members at the same addresses. */
bool detach_plan_eq(const struct detach_plan *a, const struct detach_plan *b);

/*
 * Sets the new id. The copies of several nodes derive it from the old one and
 * the members, so that they agree without talking.
 */
void detach_plan_choose_id(struct detach_plan *plan, const char *original,
			   struct random *random);

/* These block. ERR_NOTFOUND, ERR_CORRUPT, ERR_IO. */
must_use enum err detach_plan_read(const char *data,
				   struct detach_plan *plan_r);
must_use enum err detach_plan_write(const char *data,
				    const struct detach_plan *plan);

#endif
