/*
 * alias, acl-group and send-as: add and remove; alias set; domain grant and
 * revoke.
 *
 * All users of a request are looked up before anything is proposed. A long list
 * takes several commands; after a failure, repeating the request is safe.
 */
#include "base/panic.h"
#include "base/slice_set.h"
#include "cluster/access/domains.h"
#include "cluster/access/kept_address.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/admin/users/roster_member.h"

/* The mark of a list, its new and former posters, its members, and the mark. */
#define PARTS_MAX 5

/* As a list of people.h. */
#define LIST_MARK slice_of(ALIAS_LIST_MARK, sizeof(ALIAS_LIST_MARK))

struct edit {
	enum roster_kind kind;
	bool add;
	bool keeps_members; /* alias set */
	struct buf *name;
	struct buf *users; /* a list of people.h */
	struct directory_roster_edit
		parts[PARTS_MAX]; /* what is left of each */
	size_t part_count;
	size_t proposed;        /* parts */
	struct buf *posters[2]; /* those who leave, and those who join */
	size_t guessed; /* members who were taken for outside addresses */
	enum err err;   /* of the worker */
	struct buf *why;
	admin_step *next; /* once the name is known */
};

static void find_name(struct admin_call *call)
{
	struct edit *edit = call->state;

	if (edit->kind == ROSTER_SEND_AS)
		buf_add_slice(edit->name, admin_name(call));
	else if (!roster_prepare_name(call, edit->kind, edit->name))
		return;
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
	edit->posters[false] = admin_buf(call);
	edit->posters[true] = admin_buf(call);
	edit->next = next;
	if (kind == ROSTER_SEND_AS)
		admin_user_name_find(call, find_name);
	else
		admin_read_directory(call, find_name);
}

/* ---- members ---- */

static struct member_search search_of(struct admin_call *call,
				      struct store_txn *txn)
{
	struct edit *edit = call->state;

	return (struct member_search){ call,       txn,
				       edit->kind, buf_slice(edit->name),
				       edit->add,  edit->users,
				       edit->why };
}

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
	    roster_name_resolve(txn, ROSTER_ALIAS, typed,
				user_names_default_domain(call->node->settings),
				member, edit->why)) {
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

/* The API has a field of its own for outside addresses: a typo sends no mail.
 */
static bool may_be_other(const struct admin_call *call, struct store_txn *txn,
			 struct slice typed)
{
	struct slice domain;
	struct slice local;

	names_split_user(typed, &local, &domain);
	return slice_has_prefix_nocase(typed, SLICE_LIT(ROSTER_GROUP_PREFIX)) ||
	       (domain.len > 0 && !admin_filled(call, "exact") &&
		!(((const struct edit *)call->state)->add &&
		  recipient_domain_exists(call->node->settings, txn, domain)));
}

static enum err add_other(struct admin_call *call, struct store_txn *txn,
			  struct slice typed)
{
	const struct member_search search = search_of(call, txn);
	struct edit *edit = call->state;

	edit->guessed +=
		edit->add && edit->kind == ROSTER_ALIAS &&
		!slice_has_prefix_nocase(typed, SLICE_LIT(ROSTER_GROUP_PREFIX));
	return roster_member_find(&search, typed);
}

static enum err add_user(struct admin_call *call, struct store_txn *txn,
			 struct slice typed)
{
	struct edit *edit = call->state;
	struct directory_user user;
	bool is_user =
		user_names_resolve(call->node->settings, txn, typed, &user);

	if (edit->kind == ROSTER_SEND_AS)
		return add_other(call, txn, typed);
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
	if (edit->kind == ROSTER_ALIAS && may_be_other(call, txn, typed) &&
	    (!is_user ||
	     (!edit->add && !roster_sources(txn, ROSTER_ALIAS,
					    buf_slice(edit->name), user.name))))
		return add_other(call, txn, typed);
	if (!is_user) {
		buf_printf(edit->why, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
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
		if (!slice_eq(entry.user, SLICE_LIT(ALIAS_LIST_MARK)))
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

	if (edit->kind == ROSTER_SEND_AS)
		return ERR_NONE;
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

/* A removal that names no member. */
static bool removes_all(const struct admin_call *call)
{
	const struct edit *edit = call->state;

	return !edit->add && !edit->keeps_members &&
	       field_length(call->args, "users") == 0 &&
	       field_length(call->args, "outside") == 0 &&
	       !admin_given(call, "shared");
}

static enum err collect_members(struct admin_call *call, struct store_txn *txn)
{
	const struct member_search search = search_of(call, txn);
	enum err err = ERR_NONE;
	const json_t *typed;

	FIELD_EACH (json_object_get(call->args, "users"), typed)
		if (!err)
			err = add_user(
				call, txn,
				keeper_of(call, txn, field_slice(typed)));
	FIELD_EACH (json_object_get(call->args, "outside"), typed)
		if (!err)
			err = roster_member_find_outside(&search,
							 field_slice(typed));
	if (!err && admin_given(call, "shared"))
		err = roster_member_find_folder(
			&search, admin_text_or_none(call, "shared"));
	if (!err && removes_all(call))
		add_all_members(call->state, txn);
	return err;
}

static void add_part(struct edit *edit, enum roster_kind kind, bool add,
		     struct slice users)
{
	MUST(edit->part_count < PARTS_MAX);
	if (users.len > 0)
		edit->parts[edit->part_count++] =
			(struct directory_roster_edit){ kind,
							buf_slice(edit->name),
							add, users };
}

/* ---- lists ---- */

static enum err refuse(struct edit *edit, enum err err, const char *why)
{
	buf_add_str(edit->why, why);
	return err;
}

static enum err check_new_list(struct admin_call *call, struct store_txn *txn)
{
	struct edit *edit = call->state;
	const struct alias_member link = { ALIAS_MEMBER_ALIAS,
					   buf_slice(edit->name), 0 };
	struct directory_walk walk;
	struct roster_entry entry;
	bool is_included = false;

	if (!node_has(call->node, FEATURE_LISTS))
		return refuse(edit, ERR_VERSION, ROSTER_NEEDS_LISTS);
	if (link.name.data[0] == '@')
		return refuse(edit, ERR_CANNOT, "a @DOMAIN cannot be a list");
	alias_link_walk_to(&walk, txn, ROSTER_ALIAS, link);
	while (!is_included && roster_next(&walk, &entry))
		is_included = !alias_is_list(txn, entry.name) &&
			      !slice_eq(entry.name, link.name);
	directory_walk_end(&walk);
	if (!is_included)
		return ERR_NONE;
	buf_add_str(edit->why, "anyone could send to the list through an alias "
			       "that includes it; make that a list first");
	if (admin_is_within(call, entry.name))
		buf_printf(edit->why, ": \"%.*s\"", SLICE_FMT(entry.name));
	return ERR_CANNOT;
}

static enum err check_list_size(struct edit *edit, struct store_txn *txn)
{
	struct slice added = buf_slice(edit->users);
	struct slice_set all = { 0 };
	struct directory_walk walk;
	struct roster_entry entry;
	struct slice member;
	size_t count;

	roster_walk_members(&walk, txn, ROSTER_ALIAS, buf_slice(edit->name));
	for (count = 0; roster_next(&walk, &entry);)
		count += !slice_eq(entry.user, SLICE_LIT(ALIAS_LIST_MARK));
	directory_walk_end(&walk);
	while (people_list_next(&added, &member))
		count += slice_set_add(&all, member) &&
			 !roster_sources(txn, ROSTER_ALIAS,
					 buf_slice(edit->name), member);
	slice_set_fini(&all);
	if (count <= LIST_MEMBERS_MAX)
		return ERR_NONE;
	buf_printf(edit->why, "a list has at most %d members",
		   LIST_MEMBERS_MAX);
	return ERR_LIMIT;
}

/* `members` is a list of people.h. */
static enum err check_includes_no_list(struct edit *edit, struct store_txn *txn,
				       struct slice members)
{
	struct slice member;

	while (people_list_next(&members, &member)) {
		if (!alias_is_list(txn, alias_link_target(member)))
			continue;
		buf_printf(edit->why,
			   "\"%.*s\" is a list, so only a list can include it",
			   SLICE_FMT(alias_link_target(member)));
		return ERR_CANNOT;
	}
	return ERR_NONE;
}

static enum err collect_poster(struct admin_call *call, struct store_txn *txn,
			       const char *key, bool add, bool is_list)
{
	struct member_search search = search_of(call, txn);
	struct edit *edit = call->state;

	if (!admin_given(call, key))
		return ERR_NONE;
	if (!is_list)
		return refuse(edit, ERR_CANNOT,
			      "only a list has posters; see --list");
	search.kind = ROSTER_POSTER;
	search.add = add;
	search.found = edit->posters[add];
	return roster_member_find(&search, admin_text_or_none(call, key));
}

/* The mark comes first and goes last, so a failure leaves no list open. */
static enum err plan_alias(struct admin_call *call, struct store_txn *txn)
{
	struct edit *edit = call->state;
	struct slice members = buf_slice(edit->users);
	bool was_list = alias_is_list(txn, buf_slice(edit->name));
	bool is_list = admin_is(call, "list", "yes") ||
		       (was_list && !admin_is(call, "list", "no"));
	enum err err = collect_poster(call, txn, "from", true, is_list);

	if (!err)
		err = collect_poster(call, txn, "not-from", false, is_list);
	if (!err && is_list && !was_list)
		err = check_new_list(call, txn);
	if (!err && edit->add)
		err = is_list ? check_list_size(edit, txn)
			      : check_includes_no_list(edit, txn, members);
	if (!err && edit->add && members.len == 0 && !is_list)
		err = refuse(edit, ERR_INVALID, "an alias needs a member");
	if (is_list && !was_list)
		add_part(edit, ROSTER_ALIAS, true, LIST_MARK);
	add_part(edit, ROSTER_POSTER, true, buf_slice(edit->posters[true]));
	add_part(edit, ROSTER_POSTER, false, buf_slice(edit->posters[false]));
	add_part(edit, ROSTER_ALIAS, edit->add, members);
	if (was_list && (!is_list || removes_all(call)))
		add_part(edit, ROSTER_ALIAS, false, LIST_MARK);
	return err;
}

/* ---- the commands ---- */

static enum err collect(struct admin_call *call, struct store_txn *txn)
{
	struct edit *edit = call->state;
	enum err err = check_roster(call, txn);

	if (!err)
		err = collect_members(call, txn);
	if (!err && edit->kind == ROSTER_ALIAS)
		return plan_alias(call, txn);
	add_part(edit, edit->kind, edit->add, buf_slice(edit->users));
	return err;
}

static const char *explain_refusal(enum err err)
{
	if (err == ERR_INUSE)
		return ROSTER_DOMAIN_IS_RENAMED;
	if (err == ERR_CANNOT)
		return "an alias domain is one @DOMAIN that leads to one other "
		       "@DOMAIN; it has no catch-all, and no other alias "
		       "domain leads to it";
	if (err == ERR_LIMIT)
		return "an alias has at most 100 users or other members unless "
		       "it is a list, a list 100 posters, an account 100 "
		       "senders, a domain 100 administrators, and a user 500 "
		       "aliases and 5000 groups";
	return NULL;
}

_Static_assert(ROSTER_MEMBERS_MAX == 100 && ROSTERS_OF_USER_MAX == 500 &&
		       GROUPS_OF_USER_MAX == 5000,
	       "explain_refusal names the limits");

/* The last warning that applies is the gravest, and replaces the others. */
static enum err check_alias(struct admin_call *call, struct store_txn *txn)
{
	const struct settings *settings = call->node->settings;
	const struct edit *edit = call->state;
	struct slice name = buf_slice(edit->name);
	struct slice outer = alias_link_source(txn, name);
	bool is_list = alias_is_list(txn, name);
	struct alias_members members = { 0 };
	enum err err =
		is_list ? alias_expand_list(settings, txn, name, &members)
			: alias_expand(settings, txn, name, &members);

	if (is_list && !roster_exists(txn, ROSTER_POSTER, name))
		admin_warn(call, "nobody may send to the list; name a poster "
				 "with `murderctl alias set --from`");
	if (edit->guessed > 0)
		admin_warn(call,
			   "mail leaves the cluster for %zu outside address%s",
			   edit->guessed, edit->guessed > 1 ? "es" : "");
	if (is_list && !settings->smtp.relay &&
	    (members.outside.len > 0 || members.user_count > LIST_DIRECT_MAX))
		admin_warn(call, "mail is deferred until smtp.relay is set");
	if (err)
		admin_warn(call, "%s", alias_explain_error(err, is_list));
	if (outer.len > 0 && name.data[0] != '@' &&
	    !roster_exists(txn, ROSTER_ALIAS, name))
		admin_warn(call,
			   "the alias \"%.*s\" still lists this name, and will "
			   "deliver to a new alias or user that has it",
			   SLICE_FMT(outer));
	alias_members_fini(&members);
	return ERR_NONE;
}

static void warn_on_worker(struct admin_call *call)
{
	if (admin_run_reader(call, check_alias))
		admin_warn(call,
			   "the alias is saved, but cannot be checked now");
}

static void propose_next(struct admin_call *call)
{
	struct edit *edit = call->state;
	struct directory_roster_edit command;
	struct slice *rest;

	if (edit->proposed == edit->part_count) {
		if (edit->kind == ROSTER_ALIAS)
			admin_on_pool(call, warn_on_worker, admin_done);
		else
			admin_done(call);
		return;
	}
	command = edit->parts[edit->proposed];
	rest = &edit->parts[edit->proposed].users;
	for (unsigned i = 0; i < PEOPLE_LIST_MAX; i++)
		(void)slice_cut(rest, 0);
	command.users.len -= rest->len;
	edit->proposed += rest->len == 0;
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
	bool is_whole = removes_all(call);
	struct slice users = buf_slice(edit->users);
	struct slice user;

	admin_would(call, is_whole ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "remove %sthe %s \"%.*s\"", is_whole ? "" : "members from ",
		    roster_kind_name(edit->kind),
		    SLICE_FMT(buf_slice(edit->name)));
	while (people_list_next(&users, &user))
		admin_preview_name(call, roster_member_text(call->txn, user),
				   "a member");
	admin_preview_end(call);
}

static void collect_on_worker(struct admin_call *call)
{
	((struct edit *)call->state)->err = admin_run_reader(call, collect);
}

static void carry_out(struct admin_call *call)
{
	struct edit *edit = call->state;

	if (edit->err) {
		admin_fail(call, edit->err, "%s",
			   edit->why->len > 0 ? buf_cstr(edit->why)
					      : err_text(edit->err));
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

static void collected(struct admin_call *call)
{
	admin_read(call, carry_out);
}

/* An alias may be a list, whose members are counted. */
static void edit_members(struct admin_call *call)
{
	struct edit *edit = call->state;

	if (edit->kind == ROSTER_ALIAS) {
		admin_on_pool(call, collect_on_worker, collected);
		return;
	}
	edit->err = collect(call, call->txn);
	carry_out(call);
}

/* A member may be a user of a source who has no account yet. */
static void note_name(const struct admin_call *call, struct slice name,
		      struct buf *names)
{
	if (login_settings_are_external(call->node->settings) && name.len > 0 &&
	    name.data[0] != '@' && admin_is_within(call, name) &&
	    !slice_has_prefix_nocase(name, SLICE_LIT(ROSTER_GROUP_PREFIX)) &&
	    !roster_exists(call->txn, ROSTER_ALIAS, name))
		people_list_add(names, name);
}

static void add_members(struct admin_call *call)
{
	struct buf *names = admin_buf(call);
	const json_t *member;

	FIELD_EACH (json_object_get(call->args, "users"), member)
		note_name(call, field_slice(member), names);
	note_name(call, admin_text_or_none(call, "from"), names);
	admin_user_name_provide(call, buf_slice(names), edit_members);
}

static void set_list(struct admin_call *call)
{
	((struct edit *)call->state)->keeps_members = true;
	add_members(call);
}

void admin_alias_add(struct admin_call *call)
{
	begin(call, ROSTER_ALIAS, true, add_members);
}

void admin_alias_remove(struct admin_call *call)
{
	begin(call, ROSTER_ALIAS, false, edit_members);
}

void admin_alias_set(struct admin_call *call)
{
	begin(call, ROSTER_ALIAS, false, set_list);
}

void admin_send_as_add(struct admin_call *call)
{
	begin(call, ROSTER_SEND_AS, true, add_members);
}

void admin_send_as_remove(struct admin_call *call)
{
	begin(call, ROSTER_SEND_AS, false, edit_members);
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
