/*
 * Rights with groups and domains. An ACL that involves either is rewritten to
 * what holds for the user, and then judged like any other (acl_lookup.h).
 */
#include "cluster/access/access.h"

#include "base/text/letter_case.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/accounts/standing.h"

#define GROUP SLICE_LIT(ROSTER_GROUP_PREFIX)
#define ANYONE SLICE_LIT("anyone")

static struct slice domain_of_user(struct slice user)
{
	struct slice local;
	struct slice domain;

	names_split_user(user, &local, &domain);
	return domain;
}

/* ---- entries ---- */

static bool is_group(const struct acl_entry *entry)
{
	return slice_has_prefix_nocase(entry->identifier, GROUP);
}

static void add_group_name(struct store_txn *txn, const struct acl_entry *entry,
			   struct buf *out)
{
	struct buf name = { 0 };

	buf_add_slice(&name, slice_from(entry->identifier, GROUP.len));
	domain_respell_name(txn, SLICE_NONE, &name);
	letter_case_fold(buf_slice(&name), out);
	buf_fini(&name);
}

bool access_names_groups(struct slice acl)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (is_group(&entry))
			return true;
	return false;
}

static bool is_in_group(const struct access *access, const struct buf *name)
{
	return roster_sources(access->txn, ROSTER_GROUP, buf_slice(name),
			      access->user) != 0;
}

/* A denial holds for other Unicode forms of the name, and irregular ones. */
static bool is_in_similar_group(const struct access *access, struct slice typed)
{
	struct buf name = { 0 };
	struct buf why = { 0 };
	bool member = !roster_name_prepare(ROSTER_GROUP, slice_trim(typed),
					   &name, &why) &&
		      is_in_group(access, &name);

	buf_clear(&name);
	roster_name_add_irregular(typed, &name);
	member = member || is_in_group(access, &name);
	buf_fini(&name);
	buf_fini(&why);
	return member;
}

/* It also holds while a group and its entries get a domain's new name. */
static bool is_in_renamed_group(const struct access *access, struct slice typed)
{
	struct slice other =
		domain_other_name(access->txn, domain_of_user(typed));
	struct arena arena = { 0 };
	bool member = other.len > 0 &&
		      is_in_similar_group(access,
					  name_in_domain(typed, other, &arena));

	arena_fini(&arena);
	return member;
}

static bool is_member(const struct access *access,
		      const struct acl_entry *entry)
{
	struct slice typed = slice_from(entry->identifier, GROUP.len);
	struct buf name = { 0 };
	bool member;

	add_group_name(access->txn, entry, &name);
	member = !slice_has_prefix(typed, SLICE_LIT(" ")) &&
		 is_in_group(access, &name);
	buf_fini(&name);
	return member ||
	       (entry->negative && (is_in_similar_group(access, typed) ||
				    is_in_renamed_group(access, typed)));
}

static bool are_apart(const struct access *access, struct slice ours,
		      struct slice theirs)
{
	if (theirs.len == 0)
		theirs = access->default_domain;
	if (ours.len == 0)
		ours = access->default_domain;
	return !letter_case_eq(ours, theirs) &&
	       (domain_is_separate(access->txn, ours) ||
		domain_is_separate(access->txn, theirs));
}

bool access_sees(const struct access *access, struct slice name)
{
	return !are_apart(access, domain_of_user(access->user),
			  domain_of_user(name));
}

struct slice access_confined_to(const struct access *access)
{
	struct slice domain = domain_of_user(access->user);

	if (domain.len == 0)
		domain = access->default_domain;
	return domain_is_separate(access->txn, domain) ? domain : SLICE_NONE;
}

/* Is it an "anyone" whose mailbox is across a border from the user? */
static bool stops_at_border(const struct access *access, struct slice mailbox,
			    const struct acl_entry *entry)
{
	return !entry->negative && slice_eq(entry->identifier, ANYONE) &&
	       are_apart(access, domain_of_user(access->user),
			 names_domain(mailbox));
}

static bool needs_rewriting(const struct access *access,
			    const struct directory_mailbox *mailbox)
{
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (is_group(&entry) ||
		    stops_at_border(access, mailbox->name, &entry))
			return true;
	return false;
}

/* The user's groups all become the one identifier GROUP; others are dropped. */
static void rewrite(const struct access *access,
		    const struct directory_mailbox *mailbox, struct buf *out)
{
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (stops_at_border(access, mailbox->name, &entry))
			continue;
		/* An earlier release let users have such names. */
		if (is_group(&entry) &&
		    !slice_eq(entry.identifier, access->user)) {
			if (!is_member(access, &entry))
				continue;
			entry.identifier = GROUP;
		}
		acl_add_entry(&entry, out);
	}
}

uint32_t access_rights(const struct access *access,
		       const struct directory_mailbox *mailbox)
{
	const struct slice group = GROUP;
	const struct identity who = { access->user, &group, 1 };
	struct directory_mailbox rewritten = *mailbox;
	struct buf acl = { 0 };
	uint32_t rights;

	if (needs_rewriting(access, mailbox)) {
		rewrite(access, mailbox, &acl);
		rewritten.acl = buf_slice(&acl);
	}
	rights = acl_user_rights(access->txn, &rewritten, &who,
				 access->default_domain);
	buf_fini(&acl);
	if (rights && standing_hides(access->txn, mailbox->name, access->user))
		return 0;
	return rights;
}

/* Of a name, only the domain and the owner count. The root has both. */
bool access_is_alike(const struct directory_mailbox *a,
		     const struct directory_mailbox *b)
{
	return slice_eq(a->acl, b->acl) &&
	       slice_eq(names_root(a->name), names_root(b->name));
}

/* Tries the identifier alone, with a right that ownership does not give. */
static bool identifier_matches(const struct access *access,
			       const struct directory_mailbox *mailbox,
			       struct slice identifier)
{
	const struct acl_entry entry = { identifier, false, RIGHT_READ };
	const struct identity who = { .user = access->user };
	struct directory_mailbox trial = *mailbox;
	struct buf acl = { 0 };
	uint32_t rights;

	acl_add_entry(&entry, &acl);
	trial.acl = buf_slice(&acl);
	rights = acl_user_rights(access->txn, &trial, &who,
				 access->default_domain);
	buf_fini(&acl);
	return (rights & RIGHT_READ) != 0;
}

bool access_is_group(struct store_txn *txn, struct slice identifier)
{
	const struct acl_entry entry = { .identifier = identifier };
	struct buf name = { 0 };
	bool exists;

	if (!is_group(&entry))
		return false;
	add_group_name(txn, &entry, &name);
	exists = roster_exists(txn, ROSTER_GROUP, buf_slice(&name));
	buf_fini(&name);
	return exists;
}

static enum access_match match_group(const struct access *access,
				     const struct acl_entry *entry)
{
	if (is_member(access, entry))
		return ACCESS_BY_GROUP;
	return access_is_group(access->txn, entry->identifier)
		       ? ACCESS_NOT_MEMBER
		       : ACCESS_NO_GROUP;
}

enum access_match access_match(const struct access *access,
			       const struct directory_mailbox *mailbox,
			       const struct acl_entry *entry)
{
	if (stops_at_border(access, mailbox->name, entry))
		return ACCESS_OTHER_DOMAIN;
	if (!identifier_matches(access, mailbox, entry->identifier))
		return is_group(entry) ? match_group(access, entry)
				       : ACCESS_OTHER_USER;
	if (slice_eq(entry->identifier, ANYONE))
		return ACCESS_BY_ANYONE;
	return acl_is_word(entry->identifier) ? ACCESS_BY_OWNER
					      : ACCESS_BY_NAME;
}

/* ---- identifiers ---- */

static void add_spelling(void *arg, struct slice spelling)
{
	people_list_add(arg, spelling);
}

void access_add_group_identifiers(const struct access *access, struct buf *out)
{
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_BY_ACL,
		.found = add_spelling,
		.arg = out,
	};
	struct buf identifier = { 0 };
	struct buf text = { 0 };
	struct user_name_forms forms;
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, access->txn, ROSTER_GROUP, access->user);
	while (roster_next(&walk, &entry)) {
		buf_set(&identifier, GROUP);
		buf_add_slice(&identifier, entry.name);
		forms = user_name_forms(buf_slice(&identifier), SLICE_NONE,
					&text);
		for (size_t i = 0; i < forms.count; i++) {
			search.name = forms.at[i];
			(void)spelling_search(access->txn, &search);
		}
	}
	directory_walk_end(&walk);
	buf_fini(&identifier);
	buf_fini(&text);
}

struct slice access_qualify(const struct access *access, struct slice acl,
			    struct slice typed, struct arena *arena)
{
	struct slice domain = domain_of_user(access->user);
	struct acl_entry entry;

	if (typed.len == 0 || slice_find(typed, '@') < typed.len ||
	    slice_find(typed, 0) < typed.len || acl_word(typed).len > 0 ||
	    letter_case_eq(domain, access->default_domain) ||
	    !domain_is_separate(access->txn, domain))
		return typed;
	while (acl_next(&acl, &entry))
		if (slice_eq(entry.identifier, typed))
			return typed;
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(typed),
				      SLICE_FMT(domain)));
}

static bool crosses_border(const struct access *access, struct slice acl,
			   struct slice typed, struct buf *domain)
{
	struct slice stored = acl_identifier_resolve(access->txn, typed,
						     access->default_domain);
	struct acl_entry entry;

	if (acl_is_word(stored) ||
	    (access_sees(access, typed) && access_sees(access, stored)))
		return false;
	while (acl_next(&acl, &entry))
		if (!entry.negative && slice_eq(entry.identifier, stored))
			return false;
	buf_add_slice(domain, domain_of_user(stored));
	return true;
}

bool access_crosses_border(const struct access *access, struct slice acl,
			   struct slice typed, struct buf *domain)
{
	struct buf name = { 0 };
	bool crosses;

	buf_add_slice(&name, typed);
	domain_respell_name(access->txn, access->default_domain, &name);
	crosses = crosses_border(access, acl, buf_slice(&name), domain);
	buf_fini(&name);
	return crosses;
}

bool access_lets_others_create(const struct directory_mailbox *mailbox)
{
	struct acl_entry entry;

	for (struct slice acl = mailbox->acl; acl_next(&acl, &entry);)
		if (!entry.negative && (entry.rights & RIGHT_CREATE) &&
		    !names_is_owner(mailbox->name, entry.identifier) &&
		    !slice_eq(entry.identifier, SLICE_LIT("owner")))
			return true;
	return false;
}
