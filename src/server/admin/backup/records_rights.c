/*
 * A user's rights in the mailboxes of others. A snapshot stores them in those
 * mailboxes' ACLs. To restore one, murderctl makes a record of the kind
 * "rights": the mailbox's "name", "id" and "uidvalidity", the "user" and
 * "user_id", the "rights" and whether they are "denied". With "follows", the
 * restore will bring back a missing mailbox.
 */
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_row.h"
#include "server/admin/backup/records.h"

static void add_roots(struct store_txn *txn, struct slice identifier,
		      struct slice user, json_t *roots)
{
	struct store_key prefix = directory_name_key(identifier);
	struct directory_walk walk;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_BY_ACL,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (json_object_size(roots) <= RECORD_SHARES_MAX &&
	       directory_walk_step(&walk)) {
		struct slice key = slice_from(walk.cursor.key, prefix.len);
		struct slice name;
		uint64_t id;

		if (store_key_take_u64(&key, &id) &&
		    directory_mailbox_name_of(txn, id, &name) &&
		    !names_is_owner(name, user)) {
			struct buf root = { 0 };

			buf_add_slice(&root, names_root(name));
			json_object_set_new(roots, buf_cstr(&root),
					    json_true());
			buf_fini(&root);
		}
	}
	directory_walk_end(&walk);
}

void record_add_shares(struct store_txn *txn, struct slice user,
		       struct slice default_domain, json_t *tree)
{
	json_t *roots = json_object();
	struct buf spellings = { 0 };
	struct slice identifier;
	struct slice list;

	acl_add_forgotten(txn, user, default_domain, &spellings);
	list = buf_slice(&spellings);
	while (people_list_next(&list, &identifier))
		add_roots(txn, identifier, user, roots);
	if (json_object_size(roots) <= RECORD_SHARES_MAX)
		json_object_set(tree, "shares", roots);
	json_decref(roots);
	buf_fini(&spellings);
}

enum err record_plan_rights(struct record_step *step)
{
	struct directory_set_acl set = {
		.entry = { .identifier = record_text(step, "user"),
			   .negative = field_flag(step->record, "denied") },
		.change = ACL_ADD,
	};
	struct slice name = record_text(step, "name");
	struct directory_mailbox mailbox;
	struct directory_user user;

	if (step->done > 0 ||
	    !directory_user_find(step->txn, set.entry.identifier, &user))
		return ERR_END;
	if (step->source.is_own &&
	    directory_mailbox_find_id(
		    step->txn, field_number(step->record, "id"), &mailbox)) {
		/* Rights that returned with the id are newer than the snapshot.
		 */
		if (user.id == field_number(step->record, "user_id"))
			return ERR_END;
	} else if (!directory_mailbox_find(step->txn, name, &mailbox) ||
		   mailbox.group == 0 ||
		   (!set.entry.negative &&
		    mailbox.uidvalidity !=
			    field_number(step->record, "uidvalidity"))) {
		if (!field_flag(step->record, "follows"))
			record_note_loss(step, user.name, UNDO_MAILBOX_REPLACED,
					 name);
		return ERR_END;
	}
	if (step->only_data && !set.entry.negative) {
		record_note_withheld(step, user.name,
				     arena_printf(step->arena,
						  "the rights in %.*s",
						  SLICE_FMT(name)));
		return ERR_END;
	}
	set.id = mailbox.id;
	(void)rights_of_text(record_text(step, "rights"), &set.entry.rights);
	return RECORD_PROPOSE(step, SET_ACL, set_acl, &set);
}
