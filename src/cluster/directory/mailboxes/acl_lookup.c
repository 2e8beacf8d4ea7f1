/*
 * Resolves the identifiers of access lists. The tables are read only for an
 * entry that is spelled like the user in question, but not exactly. A failure
 * of the transaction stays in the transaction.
 */
#include "cluster/directory/mailboxes/acl_lookup.h"

#include "base/text/printable.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/undo/undo.h"

/* False: the identifier means no user and is no word. */
static bool resolve(struct store_txn *txn, struct slice typed,
		    struct slice default_domain, struct slice *stored_r)
{
	struct slice word = acl_word(typed);
	struct directory_user user;

	*stored_r = typed;
	if (directory_user_find(txn, typed, &user))
		return true;
	if (word.len > 0) {
		*stored_r = word;
		return true;
	}
	if (!directory_user_resolve(txn, typed, default_domain, &user) ||
	    acl_is_word(user.name))
		return false;
	*stored_r = user.name;
	return true;
}

struct slice acl_identifier_resolve(struct store_txn *txn, struct slice typed,
				    struct slice default_domain)
{
	struct slice stored;

	(void)resolve(txn, typed, default_domain, &stored);
	return stored;
}

/* ---- rights ---- */

/* Is `identifier` another spelling of `stored`, which is resolved? */
static bool is_alias(struct store_txn *txn, struct slice identifier,
		     struct slice stored, struct slice default_domain)
{
	struct slice meant;

	if (slice_eq(identifier, stored) ||
	    !user_names_are_alike(identifier, stored, default_domain))
		return false;
	if (resolve(txn, identifier, default_domain, &meant))
		return slice_eq(meant, stored);
	return !resolve(txn, stored, default_domain, &meant);
}

uint32_t acl_user_rights(struct store_txn *txn,
			 const struct directory_mailbox *mailbox,
			 const struct identity *who,
			 struct slice default_domain)
{
	struct slice rest = mailbox->acl;
	struct buf respelled = { 0 };
	struct acl_entry entry;
	bool has_alias = false;
	bool is_successor;
	uint32_t rights;

	while (!has_alias && acl_next(&rest, &entry))
		has_alias = is_alias(txn, entry.identifier, who->user,
				     default_domain);
	if (!has_alias || acl_is_word(who->user))
		return directory_rights(mailbox, who);
	/* Adding a user parks only the entries with exactly that name. */
	is_successor = undo_forgets_namesake(txn, who->user, default_domain);
	rest = mailbox->acl;
	while (acl_next(&rest, &entry)) {
		if ((entry.negative || !is_successor) &&
		    is_alias(txn, entry.identifier, who->user, default_domain))
			entry.identifier = who->user;
		acl_add_entry(&entry, &respelled);
	}
	rights = acl_rights(buf_slice(&respelled), mailbox->name, who);
	buf_fini(&respelled);
	return rights;
}

/* ---- spellings in use ---- */

struct collection {
	struct slice user;
	struct arena *arena;
	struct slice *spellings;
	size_t count;
};

static void collect(void *arg, struct slice spelling)
{
	struct collection *c = arg;

	if (c->count < IDENTITY_GROUPS_MAX && !slice_eq(spelling, c->user) &&
	    !acl_is_word(spelling))
		c->spellings[c->count++] = arena_slice(c->arena, spelling);
}

size_t acl_other_spellings(struct store_txn *txn, struct slice user,
			   struct slice default_domain, struct arena *arena,
			   struct slice spellings_r[IDENTITY_GROUPS_MAX])
{
	struct collection c = { user, arena, spellings_r, 0 };
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_BY_ACL,
		.found = collect,
		.arg = &c,
	};
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(user, default_domain, &other);

	for (size_t i = 0; i < forms.count; i++) {
		search.name = forms.at[i];
		(void)spelling_search(txn, &search);
	}
	buf_fini(&other);
	return c.count;
}

void acl_add_forgotten(struct store_txn *txn, struct slice user,
		       struct slice default_domain, struct buf *out)
{
	struct slice spellings[IDENTITY_GROUPS_MAX + 1] = { user };
	struct arena arena = { 0 };
	size_t count = 1 + acl_other_spellings(txn, user, default_domain,
					       &arena, spellings + 1);

	for (size_t i = acl_is_word(user) ? 1 : 0; i < count; i++) {
		buf_add_slice(out, spellings[i]);
		buf_add_octet(out, 0);
	}
	arena_fini(&arena);
}

/* ---- changes ---- */

/* The entry's identifier that is `typed`, or is shown so; else empty. */
static struct slice find_listed(struct slice acl, struct slice typed)
{
	struct slice found = SLICE_NONE;
	struct buf shown = { 0 };
	struct acl_entry entry;

	while (!slice_eq(found, typed) && acl_next(&acl, &entry)) {
		buf_clear(&shown);
		printable_add(entry.identifier, &shown);
		if (slice_eq(entry.identifier, typed) ||
		    slice_eq(buf_slice(&shown), typed))
			found = entry.identifier;
	}
	buf_fini(&shown);
	return found;
}

static size_t count_entries(struct slice acl)
{
	struct acl_entry entry;
	size_t count = 0;

	while (acl_next(&acl, &entry))
		count++;
	return count;
}

/* Adds a removal for each alias, whose rights go to the first command. */
static void merge_aliases(struct store_txn *txn, struct slice acl,
			  struct slice default_domain, struct arena *arena,
			  struct acl_edit *edit)
{
	struct directory_set_acl *first = &edit->commands[0];
	struct acl_entry entry;
	uint32_t held = 0;

	while (acl_next(&acl, &entry)) {
		if (entry.negative != first->entry.negative)
			continue;
		if (slice_eq(entry.identifier, first->entry.identifier))
			held |= entry.rights;
		if (!is_alias(txn, entry.identifier, first->entry.identifier,
			      default_domain))
			continue;
		held |= entry.rights;
		entry.identifier = arena_slice(arena, entry.identifier);
		entry.rights = 0;
		edit->commands[edit->count++] = (struct directory_set_acl){
			.id = first->id,
			.entry = entry,
			.change = ACL_REPLACE,
		};
	}
	if (edit->count == 1 || first->change == ACL_REPLACE)
		return;
	if (first->change == ACL_ADD)
		first->entry.rights |= held;
	else
		first->entry.rights = held & ~first->entry.rights;
	first->change = ACL_REPLACE;
}

static struct slice respelled(struct store_txn *txn, struct slice typed,
			      struct slice default_domain, struct arena *arena)
{
	struct buf name = { 0 };

	buf_add_slice(&name, typed);
	domain_respell_name(txn, default_domain, &name);
	typed = arena_take(arena, &name);
	return typed;
}

enum err acl_edit_plan(struct store_txn *txn, struct slice acl,
		       const struct directory_set_acl *typed,
		       struct slice default_domain, struct arena *arena,
		       struct acl_edit *edit_r, struct buf *why)
{
	struct slice identifier = find_listed(acl, typed->entry.identifier);
	size_t start = why->len;
	struct directory_user user;

	if (identifier.len == 0) {
		enum err err = ERR_NONE;

		identifier = respelled(txn, typed->entry.identifier,
				       default_domain, arena);
		buf_add_str(why, "the identifier ");
		if (!directory_user_find(txn, identifier, &user))
			err = name_rules_identifier(identifier, why);
		if (err)
			return err;
		why->len = start;
	}
	edit_r->commands = arena_zalloc(arena, count_entries(acl) + 1,
					sizeof(*edit_r->commands));
	edit_r->count = 1;
	edit_r->commands[0] = *typed;
	edit_r->commands[0].entry.identifier = arena_slice(
		arena, acl_identifier_resolve(txn, identifier, default_domain));
	merge_aliases(txn, acl, default_domain, arena, edit_r);
	return ERR_NONE;
}

struct slice acl_edit_grantee(const struct acl_edit *edit)
{
	const struct directory_set_acl *set = &edit->commands[0];

	return set->change != ACL_REMOVE && set->entry.rights != 0 &&
			       !set->entry.negative
		       ? set->entry.identifier
		       : SLICE_NONE;
}
