/*
 * Between typed and stored members (roster_member.h).
 */
#include "server/admin/users/roster_member.h"

#include "base/text/letter_case.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/admin/admin_list.h"
#include "sieve/text.h"

#define ANYONE "anyone"

bool roster_prepare_name(struct admin_call *call, enum roster_kind kind,
			 struct buf *name)
{
	struct buf *why = admin_buf(call);
	struct slice typed = admin_name(call);
	enum err err = roster_name_resolve(
		call->txn, kind, typed,
		user_names_default_domain(call->node->settings), name, why);

	return !err || admin_fail(call, err, "the %s name \"%.*s\" %s",
				  roster_kind_name(kind), SLICE_FMT(typed),
				  buf_cstr(why));
}

static const struct settings *settings_of(const struct member_search *search)
{
	return search->call->node->settings;
}

static enum err refuse(const struct member_search *search, enum err err,
		       struct slice typed, const char *why)
{
	buf_printf(search->why, "\"%.*s\" %s", SLICE_FMT(typed), why);
	return err;
}

static const char *not_a_member(enum roster_kind kind)
{
	if (kind == ROSTER_POSTER)
		return "is not a poster of the list";
	return kind == ROSTER_SEND_AS ? "was not granted to send as that user"
				      : "is not a member of the alias";
}

static enum err take(const struct member_search *search,
		     struct alias_member member, struct slice typed)
{
	struct buf stored = { 0 };
	enum err err = ERR_NONE;

	alias_member_add(member, &stored);
	if (!node_has(search->call->node, FEATURE_LISTS)) {
		buf_add_str(search->why, ROSTER_NEEDS_LISTS);
		err = ERR_VERSION;
	} else if (stored.len > ROSTER_NAME_MAX) {
		err = refuse(search, ERR_LIMIT, typed, "is too long");
	} else if (!search->add &&
		   !roster_sources(search->txn, search->kind, search->name,
				   buf_slice(&stored))) {
		err = refuse(search, ERR_NOTFOUND, typed,
			     not_a_member(search->kind));
	} else {
		people_list_add(search->found, buf_slice(&stored));
	}
	buf_fini(&stored);
	return err;
}

static enum err find_group(const struct member_search *search,
			   struct slice typed)
{
	struct alias_member group = { .kind = ALIAS_MEMBER_GROUP };
	struct buf name = { 0 };
	struct buf why = { 0 };
	enum err err = roster_name_resolve(
		search->txn, ROSTER_GROUP, typed,
		user_names_default_domain(settings_of(search)), &name, &why);

	group.name = buf_slice(&name);
	if (err || !admin_is_within(search->call, group.name) ||
	    (search->add &&
	     !roster_exists(search->txn, ROSTER_GROUP, group.name)))
		err = refuse(search, ERR_NOTFOUND, typed,
			     "is no group; see `murderctl acl-group list`");
	else
		err = take(search, group, typed);
	buf_fini(&name);
	buf_fini(&why);
	return err;
}

/* Mail to it would come back here, where the name must mean something. */
static bool is_unknown_here(const struct member_search *search,
			    struct slice address)
{
	struct recipient found;
	struct slice domain;
	struct slice local;

	names_split_user(address, &local, &domain);
	return search->add && local.len > 0 &&
	       admin_is_within(search->call, address) &&
	       recipient_domain_exists(settings_of(search), search->txn,
				       domain) &&
	       !(search->kind == ROSTER_POSTER &&
		 recipient_find(settings_of(search), search->txn, address,
				&found));
}

enum err roster_member_find_outside(const struct member_search *search,
				    struct slice typed)
{
	struct alias_member outside = { .kind = ALIAS_MEMBER_OUTSIDE };
	struct buf address = { 0 };
	struct buf why = { 0 };
	enum err err = roster_name_prepare(ROSTER_ALIAS, typed, &address, &why);

	outside.name = buf_slice(&address);
	if (err || !alias_text_is_plain(outside.name) ||
	    !(sieve_address_valid(outside.name) ||
	      (search->kind == ROSTER_POSTER && address.data[0] == '@')))
		err = refuse(search, ERR_INVALID, typed,
			     "is neither a user nor a plain mail address");
	else if (is_unknown_here(search, outside.name))
		err = refuse(search, ERR_NOTFOUND, typed,
			     "is in a domain of this cluster, so it must be "
			     "given as a user or an alias that exists");
	else
		err = take(search, outside, typed);
	buf_fini(&address);
	buf_fini(&why);
	return err;
}

enum err roster_member_find(const struct member_search *search,
			    struct slice typed)
{
	struct directory_user user;

	if (slice_has_prefix_nocase(typed, SLICE_LIT(ROSTER_GROUP_PREFIX)))
		return find_group(search, typed);
	if (search->kind == ROSTER_POSTER && slice_eq(typed, SLICE_LIT(ANYONE)))
		return take(search, alias_member_parse(SLICE_LIT(ALIAS_ANYONE)),
			    typed);
	if (user_names_resolve(settings_of(search), search->txn, typed,
			       &user) &&
	    admin_is_within(search->call, user.name) &&
	    (search->add || roster_sources(search->txn, search->kind,
					   search->name, user.name)))
		return search->kind == ROSTER_SEND_AS &&
				       slice_eq(user.name, search->name)
			       ? refuse(search, ERR_INVALID, typed,
					"is that user")
			       : take(search, alias_member_parse(user.name),
				      typed);
	if (search->kind != ROSTER_SEND_AS && slice_has(typed, '@'))
		return roster_member_find_outside(search, typed);
	return refuse(search, ERR_NOTFOUND, typed,
		      search->add ? "is not a user"
				  : not_a_member(search->kind));
}

static bool folder_is_within(const struct admin_call *call, struct slice name)
{
	return admin_within(call).len == 0 ||
	       letter_case_eq(names_domain(name), admin_within(call));
}

enum err roster_member_find_folder(const struct member_search *search,
				   struct slice typed)
{
	struct arena *arena = &search->call->arena;
	struct directory_mailbox folder;
	struct slice address;
	struct slice domain;
	struct slice local;

	names_split_user(search->name, &local, &domain);
	address = slice_str(arena_printf(arena, "+%.*s%s%.*s", SLICE_FMT(typed),
					 domain.len > 0 ? "@" : "",
					 SLICE_FMT(domain)));
	if ((!recipient_find_shared(settings_of(search), search->txn, address,
				    arena, &folder) &&
	     !directory_mailbox_find(search->txn, typed, &folder)) ||
	    names_is_personal(folder.name) || folder.is_collection ||
	    !folder_is_within(search->call, folder.name))
		return refuse(search, ERR_NOTFOUND, typed,
			      "is no shared folder; see `murderctl mailbox "
			      "list`");
	if (folder.group == 0)
		return refuse(search, ERR_CANNOT, typed,
			      "is on another server");
	return take(search,
		    (struct alias_member){ .kind = ALIAS_MEMBER_FOLDER,
					   .id = folder.id },
		    typed);
}

/* ---- showing ---- */

struct slice roster_member_text(struct store_txn *txn, struct slice stored)
{
	struct alias_member member = alias_member_parse(stored);
	struct directory_mailbox folder;

	if (slice_eq(stored, SLICE_LIT(ALIAS_ANYONE)))
		return SLICE_LIT(ANYONE);
	if (member.kind == ALIAS_MEMBER_GROUP)
		return slice_from(stored, 1);
	if (member.kind != ALIAS_MEMBER_FOLDER)
		return member.name;
	return directory_mailbox_find_id(txn, member.id, &folder) &&
			       !names_is_personal(folder.name)
		       ? folder.name
		       : SLICE_NONE;
}

bool roster_member_is_visible(const struct admin_call *call,
			      struct store_txn *txn, struct slice stored)
{
	struct alias_member member = alias_member_parse(stored);

	if (member.kind == ALIAS_MEMBER_FOLDER)
		return folder_is_within(call, roster_member_text(txn, stored));
	return member.kind == ALIAS_MEMBER_OUTSIDE ||
	       admin_is_within(call, member.name);
}

json_t *roster_members_json(const struct admin_call *call,
			    struct store_txn *txn, enum roster_kind kind,
			    struct slice name)
{
	json_t *members = json_array();
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_members(&walk, txn, kind, name);
	while (roster_next(&walk, &entry))
		if (!call || roster_member_is_visible(call, txn, entry.user))
			field_append(members,
				     roster_member_text(txn, entry.user));
	directory_walk_end(&walk);
	return members;
}
