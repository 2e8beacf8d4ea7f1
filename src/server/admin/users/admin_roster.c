/*
 * alias, acl-group and domain: add, remove, list; domain grant and revoke.
 *
 * All users of a request are looked up before anything is proposed. A long list
 * takes several commands; after a failure, repeating the request is safe.
 */
#include "base/text/letter_case.h"
#include "cluster/access/domains.h"
#include "cluster/access/kept_address.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/recipient.h"
#include "server/admin/users/user_report.h"

struct edit {
	enum roster_kind kind;
	bool add;
	struct buf *name;
	struct buf *users; /* a list of people.h */
	size_t proposed;   /* bytes of it */
	struct buf *why;
	admin_step *next; /* once the name is known */
};

static enum err resolve(const struct admin_call *call, struct store_txn *txn,
			enum roster_kind kind, struct slice typed,
			struct buf *name, struct buf *why)
{
	return roster_name_resolve(
		txn, kind, typed,
		user_names_default_domain(call->node->settings), name, why);
}

/* False: the call has failed. */
static bool prepare_name(struct admin_call *call, enum roster_kind kind,
			 struct buf *name)
{
	struct buf *why = admin_buf(call);
	struct slice typed = admin_name(call);
	enum err err = resolve(call, call->txn, kind, typed, name, why);

	return !err || admin_fail(call, err, "the %s name \"%.*s\" %s",
				  roster_kind_name(kind), SLICE_FMT(typed),
				  buf_cstr(why));
}

static void find_name(struct admin_call *call)
{
	struct edit *edit = call->state;

	if (prepare_name(call, edit->kind, edit->name))
		edit->next(call);
}

static void begin(struct admin_call *call, enum roster_kind kind, bool add,
		  admin_step *next)
{
	struct edit *edit = admin_new_state(call, sizeof(*edit), NULL);

	edit->kind = kind;
	edit->add = add;
	edit->name = admin_buf(call);
	edit->users = admin_buf(call);
	edit->why = admin_buf(call);
	edit->next = next;
	admin_read_directory(call, find_name);
}

/* ---- members ---- */

static enum err check_member(struct edit *edit, struct store_txn *txn,
			     struct slice user)
{
	struct slice name = buf_slice(edit->name);

	if (edit->add || roster_sources(txn, edit->kind, name, user))
		return ERR_NONE;
	buf_printf(edit->why, "user \"%.*s\" is not %s %s \"%.*s\"",
		   SLICE_FMT(user),
		   edit->kind == ROSTER_DOMAIN ? "an administrator of" : "in",
		   roster_kind_name(edit->kind), SLICE_FMT(name));
	return ERR_NOTFOUND;
}

/* `member` gets the link. False: there is no such alias or domain. */
static bool find_link(struct admin_call *call, struct store_txn *txn,
		      struct slice typed, struct buf *member)
{
	struct edit *edit = call->state;
	struct slice target;

	buf_add_octet(member, ALIAS_LINK_MARK);
	if (edit->kind != ROSTER_ALIAS ||
	    resolve(call, txn, ROSTER_ALIAS, typed, member, edit->why)) {
		buf_clear(edit->why);
		return false;
	}
	target = alias_link_target(buf_slice(member));
	if (!edit->add)
		return roster_sources(txn, ROSTER_ALIAS, buf_slice(edit->name),
				      buf_slice(member)) != 0;
	if (slice_has_prefix(target, SLICE_LIT("@")))
		return recipient_domain_exists(call->node->settings, txn,
					       slice_from(target, 1));
	return roster_exists(txn, ROSTER_ALIAS, target);
}

static bool add_link(struct admin_call *call, struct store_txn *txn,
		     struct slice typed)
{
	struct edit *edit = call->state;
	struct buf member = { 0 };
	bool found = find_link(call, txn, typed, &member);

	if (found)
		people_list_add(edit->users, buf_slice(&member));
	buf_fini(&member);
	return found;
}

/* A link to a kept address would lead to the next user of that name. */
static struct slice keeper_of(const struct admin_call *call,
			      struct store_txn *txn, struct slice typed)
{
	const struct edit *edit = call->state;
	struct directory_user user;
	struct roster_entry entry;

	return edit->kind == ROSTER_ALIAS && edit->add &&
			       login_settings_are_external(
				       call->node->settings) &&
			       !user_names_resolve(call->node->settings, txn,
						   typed, &user) &&
			       kept_address_find(txn, typed, SLICE_NONE, &entry)
		       ? entry.user
		       : typed;
}

static enum err add_user(struct admin_call *call, struct store_txn *txn,
			 struct slice typed)
{
	struct edit *edit = call->state;
	struct directory_user user;
	bool is_user =
		user_names_resolve(call->node->settings, txn, typed, &user);

	if ((!is_user || !edit->add) && add_link(call, txn, typed)) {
		if (is_user) /* who may be a member too */
			people_list_add(edit->users, user.name);
		return ERR_NONE;
	}
	if (edit->kind == ROSTER_ALIAS && edit->add &&
	    slice_has_prefix(typed, SLICE_LIT("@"))) {
		buf_printf(edit->why,
			   "\"%.*s\" is not a domain of this cluster; add a "
			   "user in it, or list it in lmtp.domains",
			   SLICE_FMT(slice_from(typed, 1)));
		return ERR_NOTFOUND;
	}
	if (!is_user) {
		buf_printf(edit->why, "user \"%.*s\" does not exist%s",
			   SLICE_FMT(typed),
			   edit->kind == ROSTER_ALIAS && edit->add
				   ? "; an alias delivers only to users of "
				     "this cluster and to other aliases"
				   : "");
		return ERR_NOTFOUND;
	}
	if (edit->kind == ROSTER_DOMAIN && edit->add)
		admin_password_warn(call, &user);
	people_list_add(edit->users, user.name);
	return check_member(edit, txn, user.name);
}

static void add_all_members(struct edit *edit, struct store_txn *txn)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_members(&walk, txn, edit->kind, buf_slice(edit->name));
	while (roster_next(&walk, &entry))
		people_list_add(edit->users, entry.user);
	directory_walk_end(&walk);
}

/* Only in a domain that is stored in both forms can there be one. */
static bool would_be_twin(struct edit *edit, struct store_txn *txn)
{
	struct buf text = { 0 };
	struct user_name_forms forms =
		user_name_forms(buf_slice(edit->name), SLICE_NONE, &text);
	size_t at = 0;

	while (at < forms.count &&
	       !roster_exists(txn, edit->kind, forms.at[at]))
		at++;
	if (at > 0 && at < forms.count)
		buf_printf(edit->why, "the %s already exists as \"%.*s\"",
			   roster_kind_name(edit->kind),
			   SLICE_FMT(forms.at[at]));
	buf_fini(&text);
	return at > 0 && at < forms.count;
}

static enum err check_roster(struct admin_call *call, struct store_txn *txn)
{
	struct edit *edit = call->state;
	struct slice name = buf_slice(edit->name);
	struct directory_user user;

	if (edit->kind == ROSTER_DOMAIN
		    ? !directory_domain_is_added(txn, name)
		    : !edit->add && !roster_exists(txn, edit->kind, name)) {
		buf_printf(edit->why, "%s \"%.*s\" does not exist%s",
			   roster_kind_name(edit->kind), SLICE_FMT(name),
			   edit->add ? "; run `murderctl domain add` first"
				     : "");
		return ERR_NOTFOUND;
	}
	if (edit->add && would_be_twin(edit, txn))
		return ERR_EXISTS;
	if (edit->kind == ROSTER_ALIAS && edit->add &&
	    user_names_resolve(call->node->settings, txn, name, &user)) {
		buf_printf(edit->why,
			   "\"%.*s\" is a user, so it cannot be an alias",
			   SLICE_FMT(user.name));
		return ERR_EXISTS;
	}
	return ERR_NONE;
}

static enum err collect(struct admin_call *call, struct store_txn *txn)
{
	const json_t *users = json_object_get(call->args, "users");
	struct edit *edit = call->state;
	enum err err = check_roster(call, txn);

	for (size_t i = 0; !err && i < json_array_size(users); i++) {
		const char *typed = json_string_value(json_array_get(users, i));

		err = add_user(
			call, txn,
			keeper_of(call, txn, slice_str(typed ? typed : "")));
	}
	if (!err && !edit->add && json_array_size(users) == 0)
		add_all_members(edit, txn);
	return err;
}

static const char *explain_refusal(enum err err)
{
	if (err == ERR_INUSE)
		return "the domain is being renamed; wait for the end of that";
	if (err == ERR_CANNOT)
		return "an alias domain is one @DOMAIN that leads to one other "
		       "@DOMAIN; it has no catch-all, and no other alias "
		       "domain leads to it";
	return err == ERR_LIMIT
		       ? "an alias has at most 100 users, a domain 100 "
			 "administrators, and a user 500 aliases and "
			 "5000 groups"
		       : NULL;
}

_Static_assert(ROSTER_MEMBERS_MAX == 100 && ROSTERS_OF_USER_MAX == 500 &&
		       GROUPS_OF_USER_MAX == 5000,
	       "explain_refusal names the limits");

/* A warning if the alias now fails, or leaves another with a dead link. */
static json_t *check_alias(struct admin_call *call, struct store_txn *txn)
{
	const struct edit *edit = call->state;
	struct slice name = buf_slice(edit->name);
	struct slice outer = alias_link_source(txn, name);
	struct buf users = { 0 };
	enum err err = alias_expand(call->node->settings, txn, name, &users);

	buf_fini(&users);
	if (err)
		return json_string(ALIAS_TOO_LARGE);
	if (outer.len == 0 || name.data[0] == '@' ||
	    roster_exists(txn, ROSTER_ALIAS, name))
		return NULL;
	return json_sprintf("the alias \"%.*s\" still lists this name, and "
			    "will deliver to a new alias or user that has it",
			    SLICE_FMT(outer));
}

static void edited(struct admin_call *call)
{
	const struct edit *edit = call->state;
	json_t *warning = NULL;
	struct store_txn *txn;

	if (edit->kind == ROSTER_ALIAS &&
	    node_read_begin(call->node, 0, &txn)) {
		warning = check_alias(call, txn);
		store_end(&txn);
	}
	admin_ok(call, FIELDS("warning", warning));
}

static void propose_next(struct admin_call *call)
{
	struct edit *edit = call->state;
	struct slice rest = slice_from(buf_slice(edit->users), edit->proposed);
	struct directory_roster_edit command = {
		.kind = edit->kind,
		.name = buf_slice(edit->name),
		.add = edit->add,
		.users = rest,
	};

	if (rest.len == 0) {
		edited(call);
		return;
	}
	for (unsigned i = 0; i < PEOPLE_LIST_MAX; i++)
		(void)slice_cut(&rest, 0);
	command.users.len -= rest.len;
	edit->proposed += command.users.len;
	call->explain = explain_refusal;
	ADMIN_PROPOSE(call, ROSTER_EDIT, roster_edit, &command,
		      roster_kind_name(edit->kind), propose_next);
}

/* An alias that exists has its name already, so more members change nothing. */
static bool may_hide_user(const struct admin_call *call, struct store_txn *txn)
{
	const struct edit *edit = call->state;
	struct slice name = buf_slice(edit->name);

	return edit->kind == ROSTER_ALIAS && edit->add && name.data[0] != '@' &&
	       login_settings_are_external(call->node->settings) &&
	       !admin_filled(call, "force") &&
	       !roster_exists(txn, ROSTER_ALIAS, name);
}

/* The reason for an outage names servers, which a domain's token must not see.
 */
static void sources_answered(void *owner, enum err err)
{
	struct admin_call *call = owner;
	const struct edit *edit = call->state;
	struct slice name = buf_slice(edit->name);

	if (err == ERR_NOTFOUND)
		propose_next(call);
	else if (err)
		admin_fail(
			call, err,
			"cannot check whether \"%.*s\" is a user: an account "
			"source gave no answer; try again; see `murderctl user "
			"test`, or skip the check with --force",
			SLICE_FMT(name));
	else
		admin_fail(call, ERR_EXISTS,
			   "\"%.*s\" is a user of an account source, so it "
			   "cannot be an alias; remove the user there, or use "
			   "--force to take its mail and block its login",
			   SLICE_FMT(name));
}

/* Members that were named can be added again; a whole list is forgotten. */
static void describe_removal(struct admin_call *call)
{
	const struct edit *edit = call->state;
	bool is_whole = field_length(call->args, "users") == 0;
	struct slice users = buf_slice(edit->users);
	struct slice user;

	admin_would(call, is_whole ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "remove %sthe %s \"%.*s\"", is_whole ? "" : "members from ",
		    roster_kind_name(edit->kind),
		    SLICE_FMT(buf_slice(edit->name)));
	while (people_list_next(&users, &user))
		admin_preview_name(call,
				   alias_link_target(user).len > 0
					   ? alias_link_target(user)
					   : user,
				   "a member");
	admin_preview_end(call);
}

static void edit_members(struct admin_call *call)
{
	struct edit *edit = call->state;
	enum err err = collect(call, call->txn);

	if (err) {
		admin_fail(call, err, "%s", buf_cstr(edit->why));
		return;
	}
	if (admin_is_preview(call))
		describe_removal(call);
	else if (!may_hide_user(call, call->txn))
		propose_next(call);
	else if (admin_read_end(call))
		login_name_find(call->node, buf_slice(edit->name),
				sources_answered, call);
}

/* A member may be a user of a source who has no account yet. */
static void add_members(struct admin_call *call)
{
	struct buf *names = admin_buf(call);
	const json_t *member;

	FIELD_EACH (json_object_get(call->args, "users"), member) {
		struct slice name = field_slice(member);

		if (name.len > 0 && name.data[0] != '@' &&
		    !roster_exists(call->txn, ROSTER_ALIAS, name))
			people_list_add(names, name);
	}
	admin_user_name_provide(call, buf_slice(names), edit_members);
}

void admin_alias_add(struct admin_call *call)
{
	begin(call, ROSTER_ALIAS, true, add_members);
}

void admin_alias_remove(struct admin_call *call)
{
	begin(call, ROSTER_ALIAS, false, edit_members);
}

void admin_acl_group_add(struct admin_call *call)
{
	begin(call, ROSTER_GROUP, true, add_members);
}

void admin_acl_group_remove(struct admin_call *call)
{
	begin(call, ROSTER_GROUP, false, edit_members);
}

void admin_domain_grant(struct admin_call *call)
{
	begin(call, ROSTER_DOMAIN, true, add_members);
}

void admin_domain_revoke(struct admin_call *call)
{
	begin(call, ROSTER_DOMAIN, false, edit_members);
}

/* ---- domains ---- */

static void describe_domain(struct admin_call *call, struct store_txn *txn,
			    struct slice domain)
{
	enum admin_finality finality = ADMIN_REVERSIBLE;
	struct directory_walk walk;
	struct roster_entry entry;
	struct api_token token;

	roster_walk_members(&walk, txn, ROSTER_DOMAIN, domain);
	while (roster_next(&walk, &entry)) {
		(void)admin_preview_object(call, entry.user,
					   "no longer its administrator");
		finality = ADMIN_FINAL;
	}
	directory_walk_end(&walk);
	api_token_walk(&walk, txn);
	while (api_token_next(&walk, &token)) {
		if (!slice_eq(token.domain, domain))
			continue;
		(void)admin_preview_object(call, token.name,
					   "an API token that is revoked");
		finality = ADMIN_FINAL;
	}
	directory_walk_end(&walk);
	admin_would(call, finality, "remove the domain \"%.*s\"",
		    SLICE_FMT(domain));
}

static void set_domain(struct admin_call *call)
{
	struct edit *edit = call->state;
	const struct directory_domain_set command = { buf_slice(edit->name),
						      edit->add };
	enum err err = ERR_NONE;

	if (admin_is_preview(call)) {
		describe_domain(call, call->txn, command.name);
		if (!directory_domain_is_added(call->txn, command.name))
			err = ERR_NOTFOUND;
	}
	if (!edit->add && domain_is_in_use(call->txn, command.name))
		admin_warn(call,
			   "the domain still has users or aliases; they stay, "
			   "and are no longer separate from other domains");
	if (!err)
		err = directory_domain_set_encode(&command, admin_body(call));
	call->explain = explain_refusal;
	admin_propose(call, 0, DIRECTORY_DOMAIN_SET, err, "domain", admin_done);
}

void admin_domain_add(struct admin_call *call)
{
	begin(call, ROSTER_DOMAIN, true, set_domain);
}

void admin_domain_remove(struct admin_call *call)
{
	begin(call, ROSTER_DOMAIN, false, set_domain);
}

/* ---- lists ---- */

static json_t *roster_json(const struct admin_call *call, struct store_txn *txn,
			   const struct roster_entry *entry)
{
	const struct settings *settings = call->node->settings;
	json_t *item = FIELDS("name", entry->name, "users", json_array());
	struct directory_user user;

	if (json_object_get(call->args, "members"))
		field_set(item, "member_count", json_integer(0));
	if (entry->kind == ROSTER_ALIAS &&
	    user_names_resolve(settings, txn, entry->name, &user) &&
	    roster_name_hides_alias(txn, entry->name,
				    user_names_default_domain(settings),
				    user.name))
		field_set(item, "hidden_by", user.name);
	return item;
}

/* True: the caller may only know that there is such a member. */
static bool count_outsider(const struct admin_call *call, json_t *item,
			   struct slice member)
{
	if (admin_is_within(call, member))
		return false;
	field_set(item, "outside_count",
		  field_number(item, "outside_count") + 1);
	return true;
}

static void list_link(json_t *item, struct slice target)
{
	if (!json_object_get(item, "aliases"))
		field_set(item, "aliases", json_array());
	field_append(json_object_get(item, "aliases"), target);
}

/*
 * Rosters are sorted by domain. The walk of one domain starts inside it,
 * whatever `after` is, so its result does not depend on other domains.
 */
static void walk_rosters(const struct admin_call *call, struct store_txn *txn,
			 enum roster_kind kind, struct slice after,
			 struct directory_walk *walk)
{
	struct slice domain = admin_text_or_none(call, "domain");
	struct roster_entry from = { .kind = kind, .name = after };
	struct buf name = { 0 };
	struct slice local;

	if (domain.len > 0 && domain.len < ROSTER_NAME_MAX) {
		names_split_user(after, &local, &after);
		buf_add_slice(&name, slice_first(local, ROSTER_NAME_MAX - 1 -
								domain.len));
		buf_add_octet(&name, '@');
		letter_case_fold(domain, &name);
		from.name = buf_slice(&name);
	}
	roster_walk(walk, txn, kind, from.name.len > 0 ? &from : NULL);
	buf_fini(&name);
}

/* With the argument "members", at most so many are listed, and all counted. */
static void list_member(const struct admin_call *call, json_t *items,
			struct slice member)
{
	json_t *item = json_array_get(items, json_array_size(items) - 1);
	json_t *count = json_object_get(item, "member_count");
	struct slice target = alias_link_target(member);

	if (count_outsider(call, item, target.len > 0 ? target : member))
		return;
	if (count) {
		json_integer_set(count, json_integer_value(count) + 1);
		if ((uint64_t)json_integer_value(count) >
		    field_number(call->args, "members"))
			return;
	}
	if (target.len > 0)
		list_link(item, target);
	else
		field_append(json_object_get(item, "users"), member);
}

/* A page ends between two rosters. */
static void list_rosters(const struct admin_call *call, struct store_txn *txn,
			 enum roster_kind kind, struct admin_page *page)
{
	struct slice only = admin_name(call);
	struct slice name = SLICE_NONE;
	struct directory_walk walk;
	struct roster_entry entry;
	bool matches = false;

	if (only.len > 0)
		roster_walk_members(&walk, txn, kind, only);
	else
		walk_rosters(call, txn, kind, page->after, &walk);
	while (roster_next(&walk, &entry) &&
	       admin_list_selects(call, entry.name)) {
		if (slice_eq(entry.name, page->after))
			continue;
		if (!slice_eq(entry.name, name)) {
			if (page->is_full)
				break;
			matches = admin_list_matches(call, entry.name);
			if (matches)
				field_append(page->items,
					     roster_json(call, txn, &entry));
		}
		name = entry.name;
		if (!matches) {
			admin_page_skip(page, name);
			continue;
		}
		admin_page_visit(page, name, 0);
		list_member(call, page->items, entry.user);
	}
	directory_walk_end(&walk);
}

static void list_aliases(struct admin_call *call, struct store_txn *txn,
			 struct admin_page *page)
{
	list_rosters(call, txn, ROSTER_ALIAS, page);
}

static void list_groups(struct admin_call *call, struct store_txn *txn,
			struct admin_page *page)
{
	list_rosters(call, txn, ROSTER_GROUP, page);
}

static json_t *domain_json(const struct admin_call *call, struct store_txn *txn,
			   struct slice name)
{
	json_t *users = user_report_members(txn, ROSTER_DOMAIN, name);
	json_t *item = FIELDS("name", name, "administrators", users);
	struct slice new_name = former_domain_target(txn, name);

	if (new_name.len > 0)
		field_set(item,
			  domain_rename_has(txn, name) ? "renaming_to"
						       : "renamed_to",
			  new_name);
	for (size_t i = json_array_size(users); i-- > 0;)
		if (count_outsider(call, item,
				   field_slice(json_array_get(users, i))))
			json_array_remove(users, i);
	return item;
}

static void list_domains(struct admin_call *call, struct store_txn *txn,
			 struct admin_page *page)
{
	struct slice only = admin_text_or_none(call, "domain");
	struct directory_walk domains;
	struct slice name;

	directory_domain_walk(&domains, txn, page->after);
	while (!page->is_full && directory_domain_next(&domains, &name)) {
		if ((only.len > 0 && !letter_case_eq(name, only)) ||
		    !admin_list_matches(call, name)) {
			admin_page_skip(page, name);
			continue;
		}
		admin_page_visit(page, name, 0);
		field_append(page->items, domain_json(call, txn, name));
	}
	directory_walk_end(&domains);
}

/* Gives the argument "name", if any, its stored form. */
static bool prepare_filter(struct admin_call *call, enum roster_kind kind)
{
	struct buf *name = admin_buf(call);
	struct slice typed;

	if (!admin_given(call, "name"))
		return true;
	if (!admin_text(call, "name", &typed) ||
	    !prepare_name(call, kind, name))
		return false;
	field_set(call->args, "name", buf_slice(name));
	return true;
}

void admin_alias_list(struct admin_call *call)
{
	if (prepare_filter(call, ROSTER_ALIAS) && admin_read_end(call))
		admin_list(call, "aliases", list_aliases);
}

void admin_acl_group_list(struct admin_call *call)
{
	if (prepare_filter(call, ROSTER_GROUP) && admin_read_end(call))
		admin_list(call, "groups", list_groups);
}

void admin_domain_exists(struct admin_call *call)
{
	admin_ok(call, FIELDS("exists", recipient_domain_exists(
						call->node->settings, call->txn,
						admin_name(call))));
}

void admin_domain_list(struct admin_call *call)
{
	admin_list(call, "domains", list_domains);
}
