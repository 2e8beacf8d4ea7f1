/*
 * A breadth-first walk over the links of an alias (alias_expand.h).
 */
#include "server/accounts/recipient/alias_expand.h"

#include "base/slice_set.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/migration/backends.h"
#include "node/settings/user_names.h"

struct expansion {
	const struct settings *settings;
	struct store_txn *txn;
	bool is_list;
	struct slice aliases[1 + ALIAS_NESTED_MAX];
	size_t alias_count;
	struct slice_set seen; /* members of all kinds */
	struct alias_members *members;
	size_t count;
};

void alias_members_fini(struct alias_members *members)
{
	buf_fini(&members->users);
	buf_fini(&members->outside);
	buf_fini(&members->folders);
}

struct slice alias_only_user(const struct alias_members *members)
{
	struct slice users = buf_slice(&members->users);

	return members->user_count == 1 && alias_has_only_users(members)
		       ? slice_cut(&users, 0)
		       : SLICE_NONE;
}

static enum err count_member(struct expansion *e)
{
	return ++e->count > (e->is_list ? LIST_MEMBERS_MAX : ALIAS_USERS_MAX)
		       ? ERR_LIMIT
		       : ERR_NONE;
}

static enum err add_user(struct expansion *e, struct slice name)
{
	if (!slice_set_add(&e->seen, name))
		return ERR_NONE;
	people_list_add(&e->members->users, name);
	e->members->user_count++;
	return count_member(e);
}

/* As for any address, a user wins over an alias of the same name. */
static enum err add_alias(struct expansion *e, struct slice name)
{
	struct directory_user user;

	if (user_names_resolve(e->settings, e->txn, name, &user))
		return add_user(e, user.name);
	if (e->alias_count == ARRAY_LEN(e->aliases))
		return ERR_LIMIT;
	e->aliases[e->alias_count++] = name;
	return ERR_NONE;
}

static enum err add_group(struct expansion *e, struct slice name)
{
	struct directory_walk walk;
	struct roster_entry entry;
	enum err err = ERR_NONE;

	roster_walk_members(&walk, e->txn, ROSTER_GROUP, name);
	while (!err && roster_next(&walk, &entry))
		err = add_user(e, entry.user);
	directory_walk_end(&walk);
	return err;
}

static enum err add_member(struct expansion *e, struct slice stored)
{
	struct alias_member member = alias_member_parse(stored);
	struct buf *folders = &e->members->folders;

	if (member.kind != ALIAS_MEMBER_USER &&
	    !slice_set_add(&e->seen, stored))
		return ERR_NONE;
	switch (member.kind) {
	case ALIAS_MEMBER_USER:
		return add_user(e, stored);
	case ALIAS_MEMBER_ALIAS:
		return add_alias(e, member.name);
	case ALIAS_MEMBER_GROUP:
		return add_group(e, member.name);
	case ALIAS_MEMBER_LIST:
		return e->is_list ? ERR_NONE : ERR_CANNOT;
	case ALIAS_MEMBER_OUTSIDE:
		people_list_add(&e->members->outside, member.name);
		break;
	case ALIAS_MEMBER_FOLDER:
		if (folders->len == ALIAS_FOLDERS_MAX * sizeof(member.id))
			return ERR_LIMIT;
		buf_add(folders, &member.id, sizeof(member.id));
		break;
	}
	return count_member(e);
}

static enum err expand(struct expansion *e)
{
	enum err err = ERR_NONE;

	e->alias_count = 1;
	for (size_t i = 0; !err && i < e->alias_count; i++) {
		struct directory_walk walk;
		struct roster_entry entry;

		roster_walk_members(&walk, e->txn, ROSTER_ALIAS, e->aliases[i]);
		while (!err && roster_next(&walk, &entry))
			err = add_member(e, entry.user);
		directory_walk_end(&walk);
	}
	slice_set_fini(&e->seen);
	return err;
}

enum err alias_expand(const struct settings *settings, struct store_txn *txn,
		      struct slice alias, struct alias_members *members)
{
	return expand(&(struct expansion){ .settings = settings,
					   .txn = txn,
					   .aliases = { alias },
					   .members = members });
}

enum err alias_expand_list(const struct settings *settings,
			   struct store_txn *txn, struct slice list,
			   struct alias_members *members)
{
	return expand(&(struct expansion){ .settings = settings,
					   .txn = txn,
					   .is_list = true,
					   .aliases = { list },
					   .members = members });
}

_Static_assert(ALIAS_USERS_MAX == 1000 && LIST_MEMBERS_MAX == 50000 &&
		       ALIAS_NESTED_MAX == 100,
	       "alias_explain_error names the limits");
_Static_assert(ALIAS_FOLDERS_MAX == 100, "it names this one too");

const char *alias_explain_error(enum err err, bool is_list)
{
	if (err == ERR_CANNOT)
		return "mail is deferred: the alias includes a list, so it "
		       "must be a list too";
	return is_list ? "mail is deferred: the list reaches over 50000 "
			 "members, 100 aliases or 100 folders"
		       : "mail is deferred: the alias reaches over 1000 users "
			 "or 100 aliases or folders";
}

/* ---- members as the MTA gets them ---- */

bool alias_text_is_plain(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' ||
		    strchr("<>\"\\,;()[]:{}", text.data[i]))
			return false;
	return text.len > 0;
}

bool alias_member_has_mailbox(struct store_txn *txn, struct slice user)
{
	struct directory_backend backend;
	struct directory_user row;

	return !directory_user_find(txn, user, &row) || row.mailboxes > 0 ||
	       directory_user_home(txn, user, &backend) != DIRECTORY_HOME_LOCAL;
}

bool alias_member_address(const struct settings *settings,
			  struct store_txn *txn, struct slice user,
			  struct slice domain, struct buf *address,
			  struct recipient *found_r)
{
	struct slice local;

	buf_set(address, user);
	if (!slice_has(user, '@'))
		buf_printf(address, "@%.*s", SLICE_FMT(domain));
	names_split_user(buf_slice(address), &local, &domain);
	return alias_text_is_plain(buf_slice(address)) && domain.len > 0 &&
	       recipient_domain_exists(settings, txn, domain) &&
	       recipient_find(settings, txn, buf_slice(address), found_r) &&
	       found_r->alias.len == 0 && slice_eq(found_r->user.name, user);
}
