/*
 * The reports of standings.h.
 */
#include "server/sources/standings.h"

#include "node/core/node_read.h"
#include "node/settings/login_settings.h"
#include "server/core/json/json_fields.h"
#include "server/sources/account_edit.h"

#define LOOP_VISITS_MAX 32 /* rows of each state that a trouble check reads */

void standings_add_user(json_t *object, struct store_txn *txn, uint64_t user_id)
{
	struct standing standing;
	enum standing_state state;

	if (!standing_find(txn, user_id, &standing) ||
	    standing.state == STANDING_PRESENT)
		return;
	state = standing_state(txn, &standing);
	field_set(object, "source_state", standing_name(state));
	if (standing.since_s != 0)
		field_set(object, "source_since", standing.since_s);
	field_set(object, "shares_hidden", standing.hides_shares);
	if (state == STANDING_RENAMED)
		field_set(object, "source_name", standing.successor);
}

json_t *standings_json(const struct node *node)
{
	uint64_t counts[STANDING_RENAMED + 1] = { 0 };
	struct directory_walk walk;
	struct directory_user user;
	struct standing standing;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return NULL;
	for (unsigned state = STANDING_GONE; state <= STANDING_RENAMED;
	     state++) {
		standing_walk(&walk, txn, (enum standing_state)state);
		while (standing_next(&walk, &user) &&
		       standing_find(txn, user.id, &standing))
			counts[standing_state(txn, &standing)]++;
		directory_walk_end(&walk);
	}
	store_end(&txn);
	return FIELDS("gone", counts[STANDING_GONE], "held",
		      counts[STANDING_REPLACED] + counts[STANDING_RENAMED]);
}

bool standings_have_marks(const struct node *node)
{
	struct directory_walk walk;
	struct directory_user user;
	struct store_txn *txn;
	bool found = false;

	if (!node_read_begin(node, 0, &txn))
		return false;
	for (unsigned state = STANDING_GONE; state <= STANDING_RENAMED;
	     state++) {
		standing_walk(&walk, txn, (enum standing_state)state);
		found |= standing_next(&walk, &user);
		directory_walk_end(&walk);
	}
	store_end(&txn);
	return found;
}

static void describe(const struct directory_user *user,
		     const struct standing *standing, struct buf *out)
{
	if (standing->state == STANDING_RENAMED)
		buf_printf(out,
			   "mail for %.*s is deferred: that may be the new "
			   "name of %.*s",
			   SLICE_FMT(standing->successor),
			   SLICE_FMT(user->name));
	else
		buf_printf(
			out,
			"mail for %.*s is deferred: the source may have given "
			"this name to another person",
			SLICE_FMT(user->name));
}

/* Returns their number, up to the visits, and describes the first. */
static unsigned find_held(struct store_txn *txn, enum standing_state state,
			  struct buf *out)
{
	struct directory_walk walk;
	struct directory_user user;
	struct standing standing;
	unsigned count = 0;

	standing_walk(&walk, txn, state);
	for (unsigned i = 0; i < LOOP_VISITS_MAX && standing_next(&walk, &user);
	     i++) {
		if (!standing_find(txn, user.id, &standing) ||
		    standing_state(txn, &standing) != state)
			continue;
		count++;
		if (out->len == 0)
			describe(&user, &standing, out);
	}
	directory_walk_end(&walk);
	return count;
}

void standings_check_held(const struct node *node, struct buf *out)
{
	struct store_txn *txn;
	unsigned count;

	if (!node->serving || !login_settings_are_external(node->settings) ||
	    !node_read_begin(node, 0, &txn))
		return;
	count = find_held(txn, STANDING_REPLACED, out);
	count += find_held(txn, STANDING_RENAMED, out);
	store_end(&txn);
	if (count > 1)
		buf_add_str(out, "; other accounts are held too");
}
