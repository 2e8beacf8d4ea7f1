/*
 * read index of the directory -> look the name up -> the handler
 *
 * Failures end the call before anything is proposed.
 */
#include "server/admin/accounts/admin_user_name.h"

#include "auth/keys.h"
#include "base/text/printable.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node_read.h"
#include "node/settings/login_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_name.h"
#include "server/admin/admin_arg.h"
#include "server/admin/admin_command.h"
#include "server/admin/admin_preview.h"

static void begin(struct admin_call *call, admin_step *step, admin_step *next)
{
	struct slice name;

	if (!admin_text(call, "name", &name))
		return;
	call->work = next;
	admin_read_directory(call, step);
}

/* ---- users of a source ---- */

struct provision {
	struct flow flow;
	struct admin_call *call;
	admin_step *next;
	struct slice rest;
	struct slice name;
	struct login_name_found found;
};

enum {
	ASK,
	CREATE,
	FOLLOWED
};

static enum err find_missing(struct flow *flow, struct store_txn *txn)
{
	struct provision *provision = flow->owner;
	struct directory_user user;

	while (people_list_next(&provision->rest, &provision->name))
		if (!user_names_resolve(flow->node->settings, txn,
					provision->name, &user))
			return ERR_NONE;
	return ERR_END;
}

static struct flow_next ask(struct flow *flow)
{
	struct provision *provision = flow->owner;
	enum err err = flow_read(flow, 0, find_missing);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return login_name_await(flow, provision->name, &provision->found,
				CREATE);
}

static void created(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

/* ERR_EXISTS: an account may be the user's under another name. */
static enum err find_former(struct flow *flow, struct store_txn *txn)
{
	const struct provision *provision = flow->owner;

	return login_follower_is_needed(flow->node, txn, &provision->found.user)
		       ? ERR_EXISTS
		       : ERR_NONE;
}

static struct flow_next follow(struct flow *flow)
{
	struct provision *provision = flow->owner;

	if (flow_read(flow, 0, find_former) != ERR_EXISTS)
		return flow_go(flow, FOLLOWED);
	return login_follower_await(flow, &provision->found.user, FOLLOWED);
}

/* find_user shows a user without an account as a new account would be. */
static struct flow_next followed(struct flow *flow)
{
	struct provision *provision = flow->owner;

	if (flow->err && flow->err != ERR_INUSE)
		return flow_end(flow, flow->err);
	if (!flow->err)
		provision->call->source_user = provision->found.user.name;
	return flow_go(flow, ASK);
}

static struct flow_next create(struct flow *flow)
{
	struct provision *provision = flow->owner;

	if (flow->err == ERR_UNAVAILABLE)
		return flow_end(flow, flow->err);
	if (provision->found.user.name.len == 0)
		return flow_go(flow, ASK);
	if (provision->call->command->flags & ADMIN_READS)
		return follow(flow);
	login_account_create(flow->node, flow->loop, &provision->found.user,
			     created, flow);
	return flow_wait(ASK);
}

static const struct flow_step steps[] = {
	[ASK] = { "ask the account sources", ask, THEN(CREATE), WAITS_LONG },
	[CREATE] = { "create the account", create, THEN(ASK, FOLLOWED),
		     TAKES_ERRORS, WAITS_LONG },
	[FOLLOWED] = { "go on without one", followed, THEN(ASK), TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("a command for a new user", steps);

static void provided(struct flow *flow)
{
	const struct provision *provision = flow->owner;

	if (flow->err)
		admin_fail(provision->call, flow->err,
			   "\"%.*s\" has no account, and an account source "
			   "gave no answer; try again later",
			   SLICE_FMT(provision->name));
	else
		admin_read(provision->call, provision->next);
}

void admin_user_name_provide(struct admin_call *call, struct slice names,
			     admin_step *next)
{
	struct provision *provision = ARENA_NEW(&call->arena, struct provision);

	if (!login_settings_are_external(call->node->settings) ||
	    admin_is_preview(call)) {
		next(call);
		return;
	}
	if (!admin_read_end(call))
		return;
	provision->call = call;
	provision->next = next;
	provision->rest = arena_slice(&call->arena, names);
	flow_init(&provision->flow, call->node, call->node->main, provision);
	flow_start(&provision->flow, &table, provided);
}

/* ---- a name in a renamed domain ---- */

/* Empty unless the name logs in as a user who has another. */
static struct slice present_name(const struct settings *settings,
				 struct store_txn *txn, struct slice typed)
{
	struct arena arena = { 0 };
	struct slice name = user_names_current(settings, txn, typed, &arena);
	struct directory_user user;
	bool found = !slice_eq(name, typed) &&
		     user_names_resolve(settings, txn, name, &user);

	arena_fini(&arena);
	return found ? user.name : SLICE_NONE;
}

static bool is_user(const struct admin_arg *arg, const char *key,
		    struct slice noun)
{
	if (strcmp(key, "name") != 0)
		return strcmp(key, "user") == 0;
	return slice_eq(noun, SLICE_LIT("user")) ||
	       (arg->value && strcmp(arg->value, "USER") == 0);
}

void admin_user_name_follow(const struct settings *settings,
			    struct store_txn *txn,
			    const struct admin_command *command, json_t *args)
{
	/*
	 * A script that clears away the old names must remove nobody. The
	 * others are about the name itself, or a login at another server.
	 */
	const struct slice exact = SLICE_LIT(
		"user.remove user.erase user.rename user.add user.test "
		"explain backend migrate reconcile dav");
	struct slice rest = slice_str(command->name);
	struct slice noun = slice_cut(&rest, '.');

	if (slice_has_word(exact, slice_str(command->name)) ||
	    slice_has_word(exact, noun) || json_object_get(args, "shared"))
		return;
	for (const struct admin_arg *arg = command->args;
	     arg && arg->kind != ARG_END; arg++) {
		const char *key =
			arg->id == OPT_USER ? "user" : admin_arg_key(arg);
		struct slice name;

		if (!key || !is_user(arg, key, noun))
			continue;
		name = present_name(settings, txn,
				    field_slice(json_object_get(args, key)));
		if (name.len > 0)
			field_set(args, key, name);
	}
}

static void fail_unknown(struct admin_call *call, struct slice typed)
{
	struct slice name =
		present_name(call->node->settings, call->txn, typed);

	if (name.len > 0 && admin_may_reach(&call->caller, call->txn, name))
		admin_fail(call, ERR_NOTFOUND,
			   "user \"%.*s\" is now \"%.*s\"; this command needs "
			   "that name",
			   SLICE_FMT(typed), SLICE_FMT(name));
	else
		admin_fail(call, ERR_NOTFOUND, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
}

/* ---- a user who exists ---- */

static bool stand_in(struct admin_call *call)
{
	struct directory_backend backend;

	call->user = (struct directory_user){ .name = call->source_user,
					      .id = ADMIN_NO_ACCOUNT,
					      .enabled = true };
	return call->source_user.len > 0 &&
	       directory_user_home(call->txn, call->source_user, &backend) ==
		       DIRECTORY_HOME_NONE;
}

static void find_user(struct admin_call *call)
{
	struct directory_user *user = &call->user;
	struct buf *prepared = admin_buf(call);
	struct slice typed = admin_name(call);
	struct directory_user twin;
	uint64_t id = field_number(call->args, "user_id");

	if (!directory_user_find(call->txn, typed, user) &&
	    !auth_user_prepare(typed, prepared))
		typed = buf_slice(prepared);
	if (!user_names_resolve(call->node->settings, call->txn, typed, user) &&
	    !stand_in(call)) {
		fail_unknown(call, typed);
	} else if (id != 0 && id != user->id) {
		admin_fail(call, ERR_NOTFOUND, "\"%.*s\": " ADMIN_OTHER_USER,
			   SLICE_FMT(typed));
	} else if (!slice_eq(user->name, typed) &&
		   directory_user_find_twin(call->txn, user->name, &twin)) {
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" may be \"%.*s\" or \"%.*s\": use the "
			   "exact spelling",
			   SLICE_FMT(typed), SLICE_FMT(user->name),
			   SLICE_FMT(twin.name));
	} else if (!admin_may_reach(&call->caller, call->txn, user->name)) {
		admin_fail(call, ERR_DENIED, ADMIN_OUT_OF_REACH,
			   SLICE_FMT(typed));
	} else {
		user->name = arena_slice(&call->arena, user->name);
		field_set(call->args, "name", user->name);
		if (user->id != ADMIN_NO_ACCOUNT)
			admin_preview_limit(call, "user_id", user->id);
		call->work(call);
	}
}

static void find_or_provide(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct buf *names = admin_buf(call);

	if (slice_find(name, 0) < name.len ||
	    user_names_resolve(call->node->settings, call->txn, name,
			       &call->user)) {
		find_user(call);
		return;
	}
	people_list_add(names, name);
	admin_user_name_provide(call, buf_slice(names), find_user);
}

void admin_user_name_find(struct admin_call *call, admin_step *next)
{
	begin(call, find_or_provide, next);
}

void admin_user_name_find_account(struct admin_call *call, admin_step *next)
{
	begin(call, find_user, next);
}

bool admin_user_name_keep(struct admin_call *call)
{
	struct slice typed = admin_text_or_none(call, "user");
	uint64_t id = field_number(call->args, "user_id");
	struct directory_user user;
	struct store_txn *txn;

	if (typed.len == 0 || (id == 0 && !admin_is_preview(call)) ||
	    !node_read_begin(call->node, 0, &txn))
		return true;
	if (!user_names_resolve(call->node->settings, txn, typed, &user))
		user.id = id;
	store_end(&txn);
	admin_preview_limit(call, "user_id", user.id);
	return id == 0 || id == user.id ||
	       admin_fail(call, ERR_NOTFOUND, "\"%.*s\": " ADMIN_OTHER_USER,
			  SLICE_FMT(typed));
}

/* ---- a new one ---- */

/* The rules judge the prepared name: SASLprep may turn it into "anyone". */
enum err admin_user_name_prepare(const struct admin_call *call,
				 struct store_txn *txn, struct slice typed,
				 struct buf *prepared, struct buf *why)
{
	if (printable_span(typed) == typed.len &&
	    !auth_user_prepare(typed, prepared)) {
		/* A backend knows only its own form of the domain. */
		if (!admin_given(call, "backend"))
			domain_respell_name(
				txn,
				user_names_default_domain(call->node->settings),
				prepared);
		return name_rules_user(buf_slice(prepared), why);
	}
	if (!name_rules_user(typed, why))
		buf_add_str(why, "has a character that SASLprep (RFC 4013) "
				 "forbids, or mixes writing directions");
	return ERR_INVALID;
}

bool admin_user_name_may_take(struct admin_call *call, struct slice name,
			      struct slice user)
{
	return (permit_allows(&call->caller.permit, ACTION_HIDE_ALIAS) &&
		!admin_is(call, "hide_alias", "no")) ||
	       !roster_name_hides_alias(
		       call->txn, name,
		       user_names_default_domain(call->node->settings), user) ||
	       admin_fail(
		       call, ERR_INUSE,
		       "\"%.*s\" is an alias, and its members would no longer "
		       "get its mail; remove the alias first",
		       SLICE_FMT(name));
}

static void check_new(struct admin_call *call)
{
	struct slice typed = admin_name(call);
	struct buf *stored = admin_buf(call);
	struct buf *why = admin_buf(call);
	struct directory_user user;

	buf_printf(why, "cannot add user \"%.*s\": the name ",
		   SLICE_FMT(typed));
	if (admin_user_name_prepare(call, call->txn, typed, stored, why)) {
		admin_fail(call, ERR_INVALID, "%s", buf_cstr(why));
	} else if (user_names_resolve(call->node->settings, call->txn,
				      buf_slice(stored), &user)) {
		buf_add_str(why, "already exists");
		if (!slice_eq(user.name, typed))
			buf_printf(why, " as \"%.*s\"", SLICE_FMT(user.name));
		admin_fail(call, ERR_EXISTS, "%s", buf_cstr(why));
	} else if (admin_user_name_may_take(call, buf_slice(stored),
					    SLICE_NONE)) {
		field_set(call->args, "name", buf_slice(stored));
		call->work(call);
	}
}

void admin_user_name_new(struct admin_call *call, admin_step *next)
{
	begin(call, check_new, next);
}

const char *admin_user_name_warning(const struct node *node, struct slice name)
{
	struct store_txn *txn;
	struct slice local, domain;
	bool hides, is_former;

	if (!node_read_begin(node, 0, &txn))
		return NULL;
	hides = roster_name_hides_alias(
		txn, name, user_names_default_domain(node->settings), name);
	names_split_user(name, &local, &domain);
	is_former = domain_successor(txn, domain).len > 0;
	store_end(&txn);
	if (is_former)
		return "the user's domain was renamed; to move the user too, "
		       "run `murderctl domain rename` again";
	return hides ? "an alias has the same name; its mail now goes only to "
		       "this user"
		     : NULL;
}
