/*
 * Apply cannot resolve names, so the command lists the other spellings that the
 * user has in ACLs.
 */
#include "cluster/access/user_rename.h"

#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/xref.h"

static void add_spellings(struct store_txn *txn, struct slice user,
			  struct slice default_domain, struct buf *list)
{
	struct slice spellings[IDENTITY_GROUPS_MAX];
	struct arena arena = { 0 };
	size_t count = acl_other_spellings(txn, user, default_domain, &arena,
					   spellings);

	for (size_t i = 0; i < count; i++)
		if (slice_eq(acl_identifier_resolve(txn, spellings[i],
						    default_domain),
			     user))
			people_list_add(list, spellings[i]);
	arena_fini(&arena);
}

/* The ACLs of deleted mailboxes are in their intents, and not in BY_ACL. */
static void add_deleted_denials(struct store_txn *txn, struct slice user,
				struct slice default_domain, struct buf *list)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = txn, .named_in_acl = true };
	struct acl_entry entry;

	while (intent_search_next(&search, &intent)) {
		while (acl_next(&intent.acl, &entry)) {
			struct slice name = entry.identifier;

			if (entry.negative && !acl_is_word(name) &&
			    !slice_eq(name, user) &&
			    user_names_are_alike(name, user, default_domain) &&
			    !people_list_has(buf_slice(list), name) &&
			    slice_eq(acl_identifier_resolve(txn, name,
							    default_domain),
				     user))
				people_list_add(list, name);
		}
	}
}

enum err user_rename_encode(struct store_env *directory,
			    const struct directory_user_rename *rename,
			    struct slice default_domain, struct buf *out)
{
	struct directory_user_rename command = *rename;
	struct buf spellings = { 0 };
	struct directory_user other;
	struct store_txn *txn;
	enum err err = ERR_EXISTS;

	if (!directory || store_read_begin(directory, &txn))
		return ERR_UNAVAILABLE;
	if (!directory_user_resolve(txn, command.to, default_domain, &other) ||
	    other.id == command.id) {
		add_spellings(txn, command.from, default_domain, &spellings);
		add_deleted_denials(txn, command.from, default_domain,
				    &spellings);
		command.spellings = buf_slice(&spellings);
		err = directory_user_rename_encode(&command, out);
	}
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	buf_fini(&spellings);
	return err;
}

const char *user_rename_refusal(enum err err)
{
	if (err == ERR_EXISTS)
		return "a user or a mailbox already has the new name";
	if (err == ERR_INVALID)
		return "the new name has another meaning in ACLs";
	if (err == ERR_CANNOT)
		return "the user has mail on another server; migrate it first";
	if (err == ERR_INUSE)
		return "the user is being moved or migrated, or a user with "
		       "the new name is still being removed; try again later";
	if (err == ERR_LIMIT)
		return "a folder name or an ACL would become too long, or too "
		       "many ACLs or subscriptions would change";
	return NULL;
}
