/*
 * An ACL names users, and names are reused. While its user is removed or its
 * mailbox is deleted, an entry is therefore "parked": stored by the two ids. It
 * returns when both are back, and goes when the mailbox is purged.
 */
#include "base/text/idn.h"
#include "base/text/unicode.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/xref.h"

/* ACLs in which one command grants rights again. */
#define RETURNS_MAX PEOPLE_RENAME_ROWS_MAX

/* ---- users whose names are still in ACLs ---- */

static struct store_key forgetting_prefix(struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return undo_text_key(UNDO_FORGETTING, local);
}

struct store_key undo_forgetting_key(uint64_t id, struct slice name)
{
	struct store_key key = forgetting_prefix(name);

	store_key_u64(&key, id);
	return key;
}

void undo_forgetting_set(struct directory_apply *a, uint64_t id,
			 struct slice name, bool on)
{
	if (on)
		undo_row_put(
			a, undo_forgetting_key(id, name),
			(struct undo_row){ a->counters.next_intent, 0, name });
	else
		undo_row_del(a, undo_forgetting_key(id, name));
}

bool undo_is_forgetting(struct store_txn *txn, uint64_t id, struct slice name)
{
	struct undo_row row;

	return undo_row_find(txn, undo_forgetting_key(id, name), &row);
}

bool undo_forgets_namesake(struct store_txn *txn, struct slice name,
			   struct slice default_domain)
{
	struct undo_row row;
	uint64_t id = 0;

	while (undo_row_next(txn, forgetting_prefix(name), &id, &row))
		if (user_names_are_alike(row.bytes, name, default_domain))
			return true;
	return false;
}

/*
 * The user of that name who was removed last, or 0. Apply does not know the
 * default domain; `any_domain` accepts an only user who differs by a domain.
 */
static uint64_t removed_user(struct store_txn *txn, struct slice identifier,
			     bool any_domain)
{
	struct store_key prefix = forgetting_prefix(identifier);
	struct undo_row row;
	unsigned candidates = 0;
	uint64_t latest = 0;
	uint64_t found = 0;
	uint64_t id = 0;

	while (undo_row_next(txn, prefix, &id, &row)) {
		candidates++;
		if (slice_eq_nocase(row.bytes, identifier) &&
		    row.first > latest) {
			latest = row.first;
			found = id;
		}
	}
	return found == 0 && any_domain && candidates == 1 ? id : found;
}

/* Of two names with the same local part. */
static bool means_removed(struct store_txn *txn, struct slice identifier,
			  struct slice removed,
			  const struct slice *default_domain)
{
	struct slice local, one, other, domain;
	struct directory_user user;

	if (directory_user_find(txn, identifier, &user))
		return false;
	names_split_user(identifier, &local, &one);
	names_split_user(removed, &local, &other);
	domain = one.len > 0 ? one : other;
	if (default_domain)
		domain = *default_domain;
	return idn_eq(one.len > 0 ? one : domain,
		      other.len > 0 ? other : domain);
}

void undo_add_lasting_acl(struct store_txn *txn, struct slice acl,
			  const struct slice *default_domain, struct buf *out)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		bool is_grant =
			!entry.negative && !acl_is_word(entry.identifier);
		bool lasts = true;
		struct undo_row row;
		uint64_t id = 0;

		while (is_grant && lasts &&
		       undo_row_next(txn, forgetting_prefix(entry.identifier),
				     &id, &row))
			lasts = !means_removed(txn, entry.identifier, row.bytes,
					       default_domain);
		if (lasts)
			acl_add_entry(&entry, out);
	}
}

/* ---- parking ---- */

static void put(struct directory_apply *a, uint64_t mailbox, uint64_t user,
		struct undo_row rights)
{
	undo_row_put(a, undo_pair_key(UNDO_RIGHTS, mailbox, user), rights);
	undo_row_put(a, undo_pair_key(UNDO_RIGHTS_BY_USER, user, mailbox),
		     (struct undo_row){ 0 });
}

static void drop(struct directory_apply *a, uint64_t mailbox, uint64_t user)
{
	undo_row_del(a, undo_pair_key(UNDO_RIGHTS, mailbox, user));
	undo_row_del(a, undo_pair_key(UNDO_RIGHTS_BY_USER, user, mailbox));
}

static void park(struct directory_apply *a, uint64_t mailbox, uint64_t user,
		 const struct acl_entry *entry)
{
	struct undo_row rights;

	(void)undo_row_find(a->txn, undo_pair_key(UNDO_RIGHTS, mailbox, user),
			    &rights);
	if (entry->negative)
		rights.second |= entry->rights;
	else
		rights.first |= entry->rights;
	put(a, mailbox, user, rights);
}

void undo_rights_park(struct directory_apply *a,
		      const struct directory_mailbox *mailbox,
		      struct slice identifier, uint64_t meant)
{
	uint64_t user = removed_user(a->txn, identifier, meant == 0);
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	if (user == 0 && undo_user_is_removed(a->txn, meant))
		user = meant;
	while (user != 0 && acl_next(&acl, &entry))
		if (slice_eq(entry.identifier, identifier))
			park(a, mailbox->id, user, &entry);
}

/*
 * Apply has no Unicode tables and no default domain. Any two characters outside
 * ASCII may therefore be the same letter, and one name may lack the domain.
 */
bool undo_may_be_alike(struct slice a, struct slice b)
{
	while (a.len > 0 && b.len > 0) {
		uint32_t ignored;
		size_t a_len = utf8_decode(a, &ignored);
		size_t b_len = utf8_decode(b, &ignored);

		if (a_len <= 1 || b_len <= 1) {
			if (!slice_eq_nocase(slice_first(a, 1),
					     slice_first(b, 1)))
				return false;
			a_len = b_len = 1;
		}
		a = slice_from(a, a_len);
		b = slice_from(b, b_len);
	}
	return (a.len == 0 || a.data[0] == '@') &&
	       (b.len == 0 || b.data[0] == '@');
}

/* Is the identifier that name, or a spelling of it that no user has? */
static bool may_mean(struct store_txn *txn, struct slice identifier,
		     struct slice name)
{
	return !acl_is_word(identifier) &&
	       undo_may_be_alike(identifier, name) &&
	       (slice_eq_nocase(identifier, name) ||
		!directory_user_has_twin(txn, identifier));
}

static void park_denials(struct directory_apply *a,
			 struct directory_intent deleted, uint64_t user,
			 struct slice former)
{
	struct acl_entry denial = { .negative = true };
	struct acl_entry entry;
	uint64_t mailbox;

	while (acl_next(&deleted.acl, &entry))
		if (entry.negative &&
		    may_mean(a->txn, entry.identifier, former))
			denial.rights |= entry.rights;
	if (denial.rights != 0 && directory_intent_next_id(&deleted, &mailbox))
		park(a, mailbox, user, &denial);
}

void undo_denials_follow(struct directory_apply *a, uint64_t user,
			 struct slice former)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = a->txn, .named_in_acl = true };

	while (intent_search_next(&search, &intent))
		park_denials(a, intent, user, former);
}

/* The id of the user that the identifier means, or 0. */
static uint64_t identify(struct directory_apply *a, struct slice identifier)
{
	struct directory_user user;

	if (acl_is_word(identifier))
		return 0;
	if (!directory_user_find(a->txn, identifier, &user))
		return removed_user(a->txn, identifier, false);
	undo_note_name(a, user.id, identifier);
	return user.id;
}

struct slice undo_rights_park_all(struct directory_apply *a,
				  const struct directory_mailbox *mailbox)
{
	struct slice acl = mailbox->acl;
	struct buf rest = { 0 };
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		uint64_t user;

		/* UNDELETE gives the owner all rights. */
		if (!entry.negative &&
		    names_is_owner(mailbox->name, entry.identifier))
			continue;
		user = identify(a, entry.identifier);
		if (user != 0)
			park(a, mailbox->id, user, &entry);
		else
			acl_add_entry(&entry, &rest);
	}
	acl = arena_slice(a->arena, buf_slice(&rest));
	buf_fini(&rest);
	return acl;
}

/* Not the grants: a restore replaces the inherited ACL, and cannot see them. */
void undo_denials_inherit(struct directory_apply *a, struct slice name,
			  uint64_t id)
{
	struct directory_mailbox parent;
	struct undo_row rights;
	uint64_t user = 0;

	if (!undo_is_on(a))
		return;
	do {
		if (names_is_collection(name) || !names_parent(name, &name))
			return;
	} while (!directory_mailbox_find(a->txn, name, &parent));
	while (undo_row_next(a->txn, undo_key(UNDO_RIGHTS, parent.id), &user,
			     &rights))
		if (rights.second != 0)
			put(a, id, user,
			    (struct undo_row){ .second = rights.second });
}

void undo_rights_withdraw(struct directory_apply *a,
			  const struct directory_set_acl *command)
{
	const struct acl_entry *entry = &command->entry;
	uint32_t kept =
		command->change == ACL_REMOVE ? ~entry->rights : entry->rights;
	struct undo_row removed;
	struct undo_row rights;
	uint64_t user = 0;

	if (entry->negative || command->change == ACL_ADD ||
	    !level_has(a->counters.feature_level, FEATURE_DORMANT))
		return;
	while (undo_row_next(a->txn, undo_key(UNDO_RIGHTS, command->id), &user,
			     &rights)) {
		if (!undo_row_find(a->txn, undo_key(UNDO_REMOVED, user),
				   &removed) ||
		    !may_mean(a->txn, entry->identifier, removed.bytes))
			continue;
		rights.first &= kept;
		if (rights.first == 0 && rights.second == 0)
			drop(a, command->id, user);
		else
			put(a, command->id, user, rights);
	}
}

void undo_rights_drop(struct directory_apply *a, uint64_t mailbox)
{
	struct undo_row row;
	uint64_t user = 0;

	while (undo_row_next(a->txn, undo_key(UNDO_RIGHTS, mailbox), &user,
			     &row))
		drop(a, mailbox, user);
}

/* ---- returning ---- */

static bool add_entry(struct buf *acl, struct acl_entry entry)
{
	struct buf changed = { 0 };

	if (entry.rights == 0)
		return true;
	if (acl_set(buf_slice(acl), &entry, ACL_ADD, &changed)) {
		buf_fini(&changed);
		return false;
	}
	buf_fini(acl);
	*acl = changed;
	return true;
}

/* False: the ACL is full. It may then have the denial without the grant. */
static bool add_rights(struct buf *acl, struct slice user,
		       const struct undo_row *rights)
{
	return add_entry(acl,
			 (struct acl_entry){ user, true,
					     rights->second & RIGHTS_ALL }) &&
	       add_entry(acl, (struct acl_entry){ user, false,
						  rights->first & RIGHTS_ALL });
}

void undo_rights_return_early(struct directory_apply *a, uint64_t mailbox_id,
			      uint64_t user, struct slice name)
{
	struct directory_mailbox mailbox;
	struct undo_row rights;
	struct buf acl = { 0 };

	if (!undo_row_find(a->txn, undo_pair_key(UNDO_RIGHTS, mailbox_id, user),
			   &rights) ||
	    !directory_mailbox_find_id(a->txn, mailbox_id, &mailbox))
		return;
	directory_keep_mailbox(a, &mailbox);
	buf_add_slice(&acl, mailbox.acl);
	if (add_rights(&acl, name, &rights)) {
		directory_mailbox_set_acl(a, &mailbox, buf_slice(&acl));
		drop(a, mailbox_id, user);
	}
	buf_fini(&acl);
}

/* Does nothing unless both exist. A denial returns even if `over_limit`. */
static void unpark(struct directory_apply *a, uint64_t mailbox_id,
		   uint64_t user_id, bool over_limit)
{
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct undo_row rights;
	struct buf acl = { 0 };

	if (!undo_row_find(a->txn,
			   undo_pair_key(UNDO_RIGHTS, mailbox_id, user_id),
			   &rights) ||
	    !undo_user_find(a->txn, user_id, &user) ||
	    !directory_mailbox_find_id(a->txn, mailbox_id, &mailbox))
		return;
	if (over_limit && rights.second == 0) {
		undo_report(a, UNDO_ACL_FULL, mailbox.name);
		drop(a, mailbox_id, user_id);
		return;
	}
	directory_keep_mailbox(a, &mailbox);
	buf_add_slice(&acl, mailbox.acl);
	if (!add_rights(&acl, user.name, &rights))
		undo_report(a, UNDO_ACL_FULL, mailbox.name);
	directory_mailbox_set_acl(a, &mailbox, buf_slice(&acl));
	buf_fini(&acl);
	drop(a, mailbox_id, user_id);
}

void undo_rights_return(struct directory_apply *a, uint64_t user)
{
	struct undo_row row;
	uint64_t mailbox = 0;
	uint64_t count = 0;

	while (undo_row_next(a->txn, undo_key(UNDO_RIGHTS_BY_USER, user),
			     &mailbox, &row))
		unpark(a, mailbox, user, ++count > RETURNS_MAX);
}

void undo_rights_copy(struct directory_apply *a, uint64_t from, uint64_t to)
{
	struct undo_row rights;
	uint64_t user = 0;

	while (undo_row_next(a->txn, undo_key(UNDO_RIGHTS, from), &user,
			     &rights)) {
		put(a, to, user, rights);
		unpark(a, to, user, false);
	}
}

/* ---- RIGHTS_PARK, which directory_user.c applies ---- */

void directory_rights_park_fields(struct codec *codec,
				  struct directory_rights_park *command)
{
	identifier_field(shown_as(codec, "identifier"), &command->identifier);
	codec_var64(codec, &command->user);
}

/* ---- DENIAL_PARK ---- */

void directory_denial_park_fields(struct codec *codec,
				  struct directory_denial_park *command)
{
	codec_var64(shown_as(codec, "mailbox"), &command->mailbox);
	codec_var64(codec, &command->user);
	codec_var(codec, &command->rights, RIGHTS_ALL);
}

bool undo_denial_is_parked(struct store_txn *txn,
			   const struct directory_denial_park *denial)
{
	struct undo_row rights;

	(void)undo_row_find(
		txn, undo_pair_key(UNDO_RIGHTS, denial->mailbox, denial->user),
		&rights);
	return (denial->rights & ~rights.second) == 0;
}

enum err directory_apply_denial_park(struct directory_apply *a,
				     struct directory_denial_park *command)
{
	struct acl_entry entry = { .negative = true };
	struct directory_mailbox mailbox;
	struct directory_user user;

	if (!directory_mailbox_find_id(a->txn, command->mailbox, &mailbox))
		return ERR_NOTFOUND;
	if (!undo_user_is_removed(a->txn, command->user) &&
	    !undo_user_find(a->txn, command->user, &user))
		return ERR_NOTFOUND;
	entry.rights = (uint32_t)command->rights;
	park(a, command->mailbox, command->user, &entry);
	unpark(a, command->mailbox, command->user, false);
	return ERR_NONE;
}
