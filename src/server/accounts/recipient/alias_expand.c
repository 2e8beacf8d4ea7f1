/*
 * A breadth-first walk over the links of an alias (alias_expand.h).
 */
#include "server/accounts/recipient/alias_expand.h"

#include "base/slice_set.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "node/settings/user_names.h"

struct expansion {
	const struct settings *settings;
	struct store_txn *txn;
	struct slice aliases[1 + ALIAS_NESTED_MAX];
	size_t alias_count;
	struct slice_set seen; /* members of both kinds */
	struct buf *users;
	size_t user_count;
};

static enum err add_member(struct expansion *e, struct slice member)
{
	struct slice target = alias_link_target(member);
	struct directory_user user;

	if (!slice_set_add(&e->seen, member))
		return ERR_NONE;
	/* As for any address, a user wins over an alias of the same name. */
	if (target.len > 0 &&
	    user_names_resolve(e->settings, e->txn, target, &user)) {
		member = user.name;
		if (!slice_set_add(&e->seen, member))
			return ERR_NONE;
	} else if (target.len > 0) {
		if (e->alias_count == ARRAY_LEN(e->aliases))
			return ERR_LIMIT;
		e->aliases[e->alias_count++] = target;
		return ERR_NONE;
	}
	if (++e->user_count > ALIAS_USERS_MAX)
		return ERR_LIMIT;
	people_list_add(e->users, member);
	return ERR_NONE;
}

enum err alias_expand(const struct settings *settings, struct store_txn *txn,
		      struct slice alias, struct buf *users)
{
	struct expansion e = {
		.settings = settings,
		.txn = txn,
		.aliases = { alias },
		.alias_count = 1,
		.users = users,
	};
	enum err err = ERR_NONE;

	for (size_t i = 0; !err && i < e.alias_count; i++) {
		struct directory_walk walk;
		struct roster_entry entry;

		roster_walk_members(&walk, txn, ROSTER_ALIAS, e.aliases[i]);
		while (!err && roster_next(&walk, &entry))
			err = add_member(&e, entry.user);
		directory_walk_end(&walk);
	}
	slice_set_fini(&e.seen);
	return err;
}
