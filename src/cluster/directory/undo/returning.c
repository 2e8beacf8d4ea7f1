/*
 * Returns a removed user's rights in steps, before the account
 * (docs/design/undo.md). Between the steps the user is removed and has a FORGET
 * intent, as just after the removal. The row UNDO_FORGETTING has the intent's
 * id and the last mailbox that was visited.
 */
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/accounts/user_lookup.h"

static bool find_intent(struct store_txn *txn, uint64_t user, struct slice name,
			struct directory_intent *intent_r)
{
	struct undo_row row;

	return undo_row_find(txn, undo_forgetting_key(user, name), &row) &&
	       row.second != 0 && slice_eq(row.bytes, name) &&
	       directory_intent_find(txn, row.first, intent_r) &&
	       intent_r->step == UNDO_STEP_RETURNING;
}

bool undo_is_returning(struct store_txn *txn, uint64_t user, struct slice name)
{
	struct directory_intent intent;

	return find_intent(txn, user, name, &intent);
}

/* May ACLs have a removed user's entries under a spelling of this name? */
static bool is_in_acls(struct store_txn *txn, struct slice name,
		       bool only_returned)
{
	const uint8_t kind = UNDO_FORGETTING;
	struct directory_walk walk;
	struct undo_row row;
	bool found = false;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_UNDO,
			     slice_of(&kind, 1), slice_of(&kind, 1));
	while (!found && undo_row_step(&walk, &row))
		found = (row.second != 0 || !only_returned) &&
			undo_may_be_alike(row.bytes, name);
	directory_walk_end(&walk);
	return found;
}

bool undo_name_is_reserved(struct store_txn *txn, struct slice name)
{
	return is_in_acls(txn, name, true);
}

/* A user with another spelling of the name would have the rights meanwhile. */
bool undo_may_return_in_steps(struct store_txn *txn, struct slice name,
			      struct slice default_domain)
{
	struct directory_user other;

	return !directory_user_resolve(txn, name, default_domain, &other);
}

/* FORGET must be able to park the entries again, and for the right user. */
static bool may_begin(struct store_txn *txn, struct slice name)
{
	return !acl_is_word(name) && !directory_user_has_twin(txn, name) &&
	       !is_in_acls(txn, name, false);
}

bool undo_return_step(struct directory_apply *a, uint64_t user,
		      struct slice name)
{
	const struct store_key key = undo_forgetting_key(user, name);
	struct directory_intent intent = { .kind = DIRECTORY_INTENT_FORGET,
					   .root = user };
	uint64_t mailboxes[UNDO_RETURN_ACLS_MAX];
	struct undo_row row;
	uint64_t last;

	if (!find_intent(a->txn, user, name, &intent) &&
	    !may_begin(a->txn, name))
		return false;
	(void)undo_row_find(a->txn, key, &row);
	last = row.second;
	for (unsigned i = 0; i < UNDO_RETURN_ACLS_MAX; i++) {
		if (!undo_row_next(a->txn, undo_key(UNDO_RIGHTS_BY_USER, user),
				   &last, &row))
			return false;
		mailboxes[i] = last;
	}
	for (unsigned i = 0; i < UNDO_RETURN_ACLS_MAX; i++)
		undo_rights_return_early(a, mailboxes[i], user, name);
	intent.name = name;
	if (intent.id == 0)
		(void)directory_new_intent(a, &intent);
	intent.step = UNDO_STEP_RETURNING;
	intent.since_ms = a->command->proposed_at_ms;
	directory_intent_put(a->txn, a->scratch, &intent);
	undo_row_put(a, key, (struct undo_row){ intent.id, last, name });
	buf_add_slice(&a->result->payload, UNDO_RESULT_MORE);
	return true;
}

void undo_return_end(struct directory_apply *a, uint64_t user,
		     struct slice name)
{
	struct directory_intent intent;

	if (find_intent(a->txn, user, name, &intent))
		directory_intent_end(a, &intent);
}
