/*
 * The difference between a list of groups and the stored ones (group_sync.h).
 */
#include "cluster/access/group_sync.h"

#include "base/slice_set.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/people.h"

#define STEP_NAMES_MAX 250 /* joined by one command, and as many left */

_Static_assert(2 * STEP_NAMES_MAX * (ROSTER_NAME_MAX + 1) + 2 * NAMES_USER_MAX <
		       COMMAND_MAX,
	       "a step fits in a command");

bool group_sync_has_any(struct store_txn *txn, struct slice user)
{
	struct directory_walk walk;
	struct roster_entry entry;
	bool found = false;

	roster_walk_user(&walk, txn, ROSTER_GROUP, user);
	while (!found && roster_next(&walk, &entry))
		found = (entry.sources & ROSTER_BY_SYNC) != 0;
	directory_walk_end(&walk);
	return found;
}

void group_sync_qualify(const struct access *access, struct slice names,
			struct buf *list)
{
	struct arena arena = { 0 };
	struct buf why = { 0 };
	struct slice name;

	while (people_list_next(&names, &name)) {
		name = slice_str(arena_printf(
			&arena, ROSTER_GROUP_PREFIX "%.*s", SLICE_FMT(name)));
		name = access_qualify(access, SLICE_NONE, name, &arena);
		if (roster_name_resolve(access->txn, ROSTER_GROUP, name,
					access->default_domain, list, &why))
			roster_name_add_irregular(
				slice_from(name, strlen(ROSTER_GROUP_PREFIX)),
				list);
		buf_add_octet(list, 0);
	}
	buf_fini(&why);
	arena_fini(&arena);
}

/* Lists the first changes. Returns the user's number of groups after all. */
static size_t compare(struct store_txn *txn, struct slice user,
		      struct slice names, struct buf *joined, struct buf *left)
{
	struct slice_set wanted = { 0 };
	struct directory_walk walk;
	struct roster_entry entry;
	struct slice name;
	size_t joins = 0;
	size_t leaves = 0;
	size_t total;

	while (people_list_next(&names, &name))
		if (slice_set_add(&wanted, name) &&
		    !(roster_sources(txn, ROSTER_GROUP, name, user) &
		      ROSTER_BY_SYNC) &&
		    joins++ < STEP_NAMES_MAX)
			people_list_add(joined, name);
	total = slice_set_count(&wanted);
	roster_walk_user(&walk, txn, ROSTER_GROUP, user);
	while (roster_next(&walk, &entry)) {
		if (slice_set_has(&wanted, entry.name))
			continue;
		total += (entry.sources & ROSTER_BY_HAND) != 0;
		if ((entry.sources & ROSTER_BY_SYNC) &&
		    leaves++ < STEP_NAMES_MAX)
			people_list_add(left, entry.name);
	}
	directory_walk_end(&walk);
	slice_set_fini(&wanted);
	return total;
}

enum err group_sync_plan(struct store_txn *txn, struct slice user,
			 struct slice names, uint16_t *kind_r, struct buf *body)
{
	size_t most = rosters_of_user_max(txn, ROSTER_GROUP);
	struct buf joined = { 0 };
	struct buf left = { 0 };
	size_t total = compare(txn, user, names, &joined, &left);
	enum err err;

	if (joined.len == 0 && left.len == 0) {
		err = ERR_END;
	} else if (total > most) {
		err = ERR_LIMIT;
	} else if (most == GROUPS_OF_USER_MAX) {
		const struct directory_groups_change change = {
			user, buf_slice(&joined), buf_slice(&left)
		};

		*kind_r = DIRECTORY_GROUPS_CHANGE;
		err = directory_groups_change_encode(&change, body);
	} else {
		const struct directory_roster_sync sync = { ROSTER_GROUP, user,
							    names };

		*kind_r = DIRECTORY_ROSTER_SYNC;
		err = directory_roster_sync_encode(&sync, body);
	}
	buf_fini(&joined);
	buf_fini(&left);
	return err;
}
