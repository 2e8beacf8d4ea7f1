/*
 * The part of directory_verify that checks the table UNDO against itself and
 * against users, mailboxes and intents.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/compare.h"
#include "cluster/directory/undo/undo_apply.h"

struct undo_check {
	struct store_txn *txn;
	struct findings *findings;
	struct directory_counters counters;
	struct buf deleted;  /* uint64_t ids of deleted mailboxes, sorted */
	uint64_t removals;   /* FORGET intents with a user id */
	uint64_t forgetting; /* rows of the kind UNDO_FORGETTING */
};

static void load_intents(struct undo_check *c)
{
	struct directory_intent intent;
	struct directory_walk walk;
	uint64_t id;

	directory_intent_walk(&walk, c->txn, 0);
	while (directory_intent_next(&walk, &intent)) {
		while (intent.kind == DIRECTORY_INTENT_PURGE &&
		       directory_intent_next_id(&intent, &id))
			buf_add(&c->deleted, &id, sizeof(id));
		if (intent.kind != DIRECTORY_INTENT_FORGET || intent.root == 0)
			continue;
		c->removals++;
		FINDINGS_WANT(
			c->findings,
			undo_is_forgetting(c->txn, intent.root, intent.name) &&
				undo_user_is_removed(c->txn, intent.root),
			"user %.*s: the removal is not recorded",
			SLICE_FMT(intent.name));
	}
	directory_walk_end(&walk);
	if (c->deleted.len > 0)
		qsort(c->deleted.data, c->deleted.len / sizeof(id), sizeof(id),
		      compare_u64);
}

static bool is_deleted(const struct undo_check *c, uint64_t id)
{
	return c->deleted.len > 0 &&
	       bsearch(&id, c->deleted.data, c->deleted.len / sizeof(id),
		       sizeof(id), compare_u64);
}

static bool has_row(const struct undo_check *c, struct store_key key)
{
	struct undo_row row;

	return undo_row_find(c->txn, key, &row);
}

/* ---- rows: each function returns what is wrong, or NULL ---- */

static const char *check_account(const struct undo_check *c, uint64_t user,
				 const struct undo_row *row)
{
	struct undo_row saved;

	if (!is_deleted(c, row->first))
		return "a saved account has no deleted INBOX";
	if (!undo_row_find(c->txn, undo_pair_key(UNDO_SAVED, user, 1),
			   &saved) ||
	    saved.first != DIRECTORY_TABLE_USER)
		return "a saved account lacks its user record";
	if (undo_user_is_removed(c->txn, user) ==
	    has_row(c, undo_key(UNDO_NAME, user)))
		return "a saved account's user is neither removed nor back";
	return NULL;
}

static const char *check_saved(const struct undo_check *c, uint64_t user,
			       uint64_t number, const struct undo_row *row)
{
	if (!has_row(c, number == 1
				? undo_key(UNDO_ACCOUNT, user)
				: undo_pair_key(UNDO_SAVED, user, number - 1)))
		return "a part of a saved account is missing";
	if (row->first >= DIRECTORY_TABLE_END || row->second > row->bytes.len)
		return "a part of a saved account is damaged";
	return NULL;
}

static const char *check_rights(const struct undo_check *c, uint64_t mailbox,
				uint64_t user)
{
	struct slice name;

	if (!has_row(c, undo_pair_key(UNDO_RIGHTS_BY_USER, user, mailbox)))
		return "parked rights are not indexed by user";
	if (is_deleted(c, mailbox))
		return NULL;
	if (!directory_mailbox_name_of(c->txn, mailbox, &name))
		return "rights are parked for a mailbox that is gone";
	if (has_row(c, undo_key(UNDO_NAME, user)))
		return "rights are parked although user and mailbox exist";
	return NULL;
}

static const char *check_erasure(const struct undo_check *c, uint64_t user)
{
	struct erasure_identity identity;
	struct erasure erasure;

	if (!erasure_find(c->txn, user, &erasure))
		return "an erasure is damaged";
	if (has_row(c, undo_key(UNDO_ERASING, user)) ==
	    (erasure.step == ERASURE_DONE))
		return "an erasure is both finished and unfinished";
	while (erasure_identity_next(&erasure.identities, &identity))
		if (identity.id != 0 && !erasure_has_identity(c->txn, identity))
			return "an erasure is not indexed by identity";
	if (erasure.step >= ERASURE_WIPING && !erasure.is_recorded &&
	    (!undo_user_is_removed(c->txn, user) ||
	     has_row(c, undo_key(UNDO_ACCOUNT, user))))
		return "an erased user has an account";
	return NULL;
}

static const char *unless(bool good, const char *fault)
{
	return good ? NULL : fault;
}

/* `id` and `other` are the numbers in the key, if its kind has them. */
static const char *check_row(struct undo_check *c, enum undo_kind kind,
			     uint64_t id, uint64_t other,
			     const struct undo_row *row)
{
	struct directory_user user;

	switch (kind) {
	case UNDO_ACCOUNT:
		return check_account(c, id, row);
	case UNDO_ERASED:
		return check_erasure(c, id);
	case UNDO_ERASED_AS:
		return unless(erasure_find(c->txn, row->first, NULL),
			      "an erased identity has no erasure");
	case UNDO_ERASING:
		return unless(erasure_find(c->txn, id, NULL),
			      "an unfinished erasure has no record");
	case UNDO_FORGETTING:
		c->forgetting++;
		return NULL;
	case UNDO_ROSTER:
		return NULL;
	case UNDO_NAME:
		return unless(undo_user_find(c->txn, id, &user),
			      "the user id has another name or none");
	case UNDO_ORIGIN:
		return unless(row->first < c->counters.next_id,
			      "a restored user's id was never allocated");
	case UNDO_RIGHTS:
		return check_rights(c, id, other);
	case UNDO_RIGHTS_BY_USER:
		return unless(has_row(c, undo_pair_key(UNDO_RIGHTS, other, id)),
			      "a user's parked rights are missing");
	case UNDO_REMOVED:
		return unless(id < c->counters.next_id,
			      "a removed user's id was never allocated");
	case UNDO_SAVED:
		return check_saved(c, id, other, row);
	case UNDO_UIDLS:
		return unless(is_deleted(c, id),
			      "there is no such deleted INBOX");
	}
	return "its kind is unknown";
}

/* ---- tables ---- */

static void check_rows(struct undo_check *c)
{
	struct directory_walk walk;

	directory_walk_begin(&walk, c->txn, DIRECTORY_TABLE_UNDO, SLICE_NONE,
			     SLICE_NONE);
	while (directory_walk_step(&walk)) {
		struct slice rest = slice_from(walk.cursor.key, 1);
		enum undo_kind kind = (enum undo_kind)walk.cursor.key.data[0];
		const char *fault = "it is damaged";
		struct store_key key;
		struct undo_row row;
		uint64_t other = 0;
		uint64_t id = 0;

		store_key_init(&key);
		store_key_raw(&key, walk.cursor.key);
		if (!store_key_take_u64(&rest, &id) ||
		    !store_key_take_u64(&rest, &other))
			other = 0;
		if (undo_row_find(c->txn, key, &row))
			fault = check_row(c, kind, id, other, &row);
		if (fault)
			findings_add(c->findings,
				     "undo record %" PRIu64 "/%" PRIu64 ": %s",
				     id, other, fault);
	}
	directory_walk_end(&walk);
}

static void check_users(const struct undo_check *c)
{
	struct directory_user user;
	struct directory_walk walk;

	directory_user_walk(&walk, c->txn, SLICE_NONE);
	while (directory_user_next(&walk, &user))
		FINDINGS_WANT(
			c->findings, !undo_user_is_removed(c->txn, user.id),
			"user %.*s: recorded as removed", SLICE_FMT(user.name));
	directory_walk_end(&walk);
}

void undo_verify(struct store_txn *txn, struct findings *findings)
{
	struct undo_check c = { .txn = txn, .findings = findings };

	directory_counters_get(txn, &c.counters);
	load_intents(&c);
	check_rows(&c);
	check_users(&c);
	FINDINGS_WANT(findings, c.forgetting == c.removals,
		      "%" PRIu64
		      " unfinished user removals recorded, counted %" PRIu64,
		      c.forgetting, c.removals);
	buf_fini(&c.deleted);
}
