/*
 * Finds whom an erasure concerns, and under which names (erasure_begin.h).
 */
#include "cluster/directory/undo/erasure_begin.h"

#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/directory/undo/undo_apply.h"

static void add_subject(struct store_txn *txn, struct erasure_subject subject,
			struct buf *subjects)
{
	if (erasure_find(txn, subject.id, NULL))
		subject.kind = ERASURE_OF_ERASED;
	buf_add(subjects, &subject, sizeof(subject));
}

void erasure_find_subjects(struct store_txn *txn, struct slice name,
			   struct slice default_domain, struct buf *subjects)
{
	struct erasure erasure = { .id = 0 };
	struct directory_user user;
	struct undo_row row;
	uint64_t id = 0;

	while (undo_row_next(txn, undo_kind_key(UNDO_REMOVED), &id, &row))
		if (user_names_are_alike(row.bytes, name, default_domain))
			add_subject(txn,
				    (struct erasure_subject){
					    id, row.bytes, ERASURE_OF_REMOVED },
				    subjects);
	while (erasure_next(txn, erasure.id, false, &erasure))
		if (erasure.is_recorded &&
		    user_names_are_alike(erasure.name, name, default_domain))
			add_subject(txn,
				    (struct erasure_subject){
					    erasure.id, erasure.name,
					    ERASURE_OF_ERASED },
				    subjects);
	if (!directory_user_resolve(txn, name, default_domain, &user))
		return;
	add_subject(
		txn,
		(struct erasure_subject){ user.id, user.name, ERASURE_OF_USER },
		subjects);
	if (!slice_eq(user.name, name) &&
	    directory_user_find_twin(txn, user.name, &user))
		add_subject(txn,
			    (struct erasure_subject){ user.id, user.name,
						      ERASURE_OF_USER },
			    subjects);
}

/* ---- identities ---- */

static void add_identities(struct store_txn *txn, uint64_t id,
			   const struct erasure_site *site, struct buf *out)
{
	const struct store_key prefix = undo_kind_key(UNDO_ORIGIN);
	struct directory_walk walk;
	struct undo_row row;

	erasure_identity_add(out,
			     (struct erasure_identity){ site->cluster, id });
	if (site->origin.len > 0 && undo_origin_is_known(txn, site->origin))
		erasure_identity_add(
			out, (struct erasure_identity){ site->origin, 0 });
	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_UNDO,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (undo_row_step(&walk, &row)) {
		struct slice rest = slice_from(walk.cursor.key, prefix.len);
		struct erasure_identity there = { slice_cut(&rest, 0), 0 };

		if (row.first == id && store_key_take_u64(&rest, &there.id))
			erasure_identity_add(out, there);
	}
	directory_walk_end(&walk);
}

/* ---- addresses ---- */

struct naming {
	struct store_txn *txn;
	const struct erasure_subject *subject;
	struct slice default_domain;
	struct buf list;
};

static bool has_other_member(const struct naming *naming, struct slice alias)
{
	struct directory_walk walk;
	struct roster_entry entry;
	bool found = false;

	roster_walk_members(&walk, naming->txn, ROSTER_ALIAS, alias);
	while (!found && roster_next(&walk, &entry))
		found = naming->subject->kind != ERASURE_OF_USER ||
			!slice_eq(entry.user, naming->subject->name);
	directory_walk_end(&walk);
	return found;
}

/* Not what is another's by now, nor the catch-all of a domain. */
static void add_address(struct naming *naming, struct slice address)
{
	struct directory_user user;

	if (address.len == 0 || address.data[0] == '@' ||
	    people_list_has(buf_slice(&naming->list), address))
		return;
	if (directory_user_resolve(naming->txn, address, naming->default_domain,
				   &user)
		    ? user.id == naming->subject->id
		    : !has_other_member(naming, address))
		people_list_add(&naming->list, address);
}

static void add_present(struct naming *naming)
{
	struct directory_history history;
	struct directory_walk walk;
	struct roster_entry entry;

	directory_history_get(naming->txn, naming->subject->id, &history);
	add_address(naming, history.former_name);
	roster_walk_user(&walk, naming->txn, ROSTER_ALIAS,
			 naming->subject->name);
	while (roster_next(&walk, &entry))
		add_address(naming, entry.name);
	directory_walk_end(&walk);
}

/* The same from the rows of a removed user, as long as those are kept. */
static void add_saved(struct naming *naming)
{
	struct undo_row row;
	uint64_t number = 0;

	while (undo_row_next(naming->txn,
			     undo_key(UNDO_SAVED, naming->subject->id), &number,
			     &row) &&
	       row_want(naming->txn, row.second <= row.bytes.len)) {
		struct codec codec =
			codec_decoder(slice_from(row.bytes, row.second), NULL);
		struct roster_entry entry = { .kind = ROSTER_ALIAS };
		struct directory_history history = { 0 };

		if (row.first == DIRECTORY_TABLE_BY_USER)
			roster_entry_fields(&codec, &entry);
		if (row.first == DIRECTORY_TABLE_HISTORY)
			directory_history_fields(&codec, &history);
		if (entry.kind == ROSTER_ALIAS)
			add_address(naming, entry.name);
		add_address(naming, history.former_name);
	}
}

struct erasure erasure_prepare(struct store_txn *txn,
			       const struct erasure_subject *subject,
			       const struct erasure_site *site,
			       struct arena *arena)
{
	struct naming naming = { txn, subject, site->default_domain, { 0 } };
	struct erasure erasure = { .id = subject->id };
	struct buf identities = { 0 };

	add_identities(txn, subject->id, site, &identities);
	add_address(&naming, subject->name);
	if (subject->kind == ERASURE_OF_USER)
		add_present(&naming);
	else
		add_saved(&naming);
	erasure.name = arena_slice(arena, subject->name);
	erasure.identities = arena_slice(arena, buf_slice(&identities));
	erasure.addresses = arena_slice(arena, buf_slice(&naming.list));
	erasure.has_old_copy = old_copy_was_switched(txn, subject->id);
	buf_fini(&identities);
	buf_fini(&naming.list);
	return erasure;
}
