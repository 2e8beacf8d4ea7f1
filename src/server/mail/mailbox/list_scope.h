/*
 * Where in the directory the names are that a client sees under a prefix, so
 * that LIST reads those and not all of the user's mailboxes. Pure.
 *
 * A scope may hold more names than have the prefix, never fewer. The user's
 * INBOX is not part of it: the caller looks that up by itself.
 */
#ifndef SERVER_LIST_SCOPE_H
#define SERVER_LIST_SCOPE_H

#include <stdbool.h>

#include "base/buf.h"
#include "cluster/directory/mailboxes/namespace.h"

struct list_scope {
	/* Internal names that begin with this; empty: none. Within one root. */
	struct buf internal;
	bool shared; /* also all that others share with the user */
};

/* `prefix` is the start of a client's name; it may be empty. */
void list_scope_init(struct list_scope *scope, const struct namespace_view *ns,
		     struct slice prefix);
void list_scope_fini(struct list_scope *scope);

/* Appends a key that sorts after all names below `name` and before the next. */
void list_scope_add_end(struct slice name, struct buf *out);

/*
 * If clients see `name` with more than `depth` components, finds the ancestor
 * that they see with `depth`. False if there is none, or if the names below it
 * are not all shown below it: a walk cannot skip them then.
 */
bool list_scope_ancestor(const struct namespace_view *ns, struct slice name,
			 size_t depth, struct slice *ancestor_r);

#endif
