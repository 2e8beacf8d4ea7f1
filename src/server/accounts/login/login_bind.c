/*
 * The flows of login_bind.h.
 *
 * A source that is empty or wrongly set up also finds no user. An account is
 * therefore reserved only if the source shows the id of some bound account, or
 * if the cluster is so small that a mistake is soon undone. A majority of the
 * nodes must have the same settings for the sources.
 */
#include "server/accounts/login/login_bind.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/access/kept_address.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_kept.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/login/login_request.h"
#include "server/core/settings/majority.h"

#define PROBES_MAX 10   /* bound accounts that the source is asked for */
#define VISITS_MAX 1000 /* accounts that are read to find those */
#define FEW_ACCOUNTS 10 /* so many need no such proof */

struct bind {
	struct flow flow;
	struct flow *caller;
	enum binding *binding_r;
	login_bind_done *done; /* if there is no caller */
	void *owner;

	struct buf name;
	bool has_data;
	enum binding binding;
	struct login_name_found found;
	struct buf probes;     /* a list of people.h */
	struct slice unprobed; /* of those */
};

/* ---- may the account be reserved? ---- */

static bool has_few_accounts(struct store_txn *txn)
{
	return store_count(txn, DIRECTORY_TABLE_USER) <= FEW_ACCOUNTS;
}

/* The accounts after this one come first, so that the choice varies. */
static void choose_probes(struct bind *bind, struct store_txn *txn)
{
	const struct slice starts[] = { buf_slice(&bind->name), SLICE_NONE };
	unsigned count = 0;

	for (size_t i = 0; i < ARRAY_LEN(starts) && count < PROBES_MAX; i++) {
		struct directory_walk walk;
		struct directory_user user;
		struct profile profile;

		directory_user_walk(&walk, txn, starts[i]);
		for (unsigned visits = 0;
		     visits < VISITS_MAX && count < PROBES_MAX &&
		     directory_user_next(&walk, &user);
		     visits++) {
			if (!profile_find(txn, user.id, &profile) ||
			    profile.identity == 0 ||
			    profile.identity == LOGIN_IDENTITY_NOBODY)
				continue;
			people_list_add(&bind->probes, user.name);
			count++;
		}
		directory_walk_end(&walk);
	}
	bind->unprobed = buf_slice(&bind->probes);
}

static enum err plan_reservation(struct flow *flow, struct store_txn *txn)
{
	struct bind *bind = flow->owner;

	if (!majority_agrees(flow->node, flow->node->settings, NULL,
			     CONFIG_BOUNCES, txn))
		return ERR_NONE;
	if (has_few_accounts(txn) && login_identity_is_promised(flow->node))
		bind->binding = BINDING_RESERVED;
	else
		choose_probes(bind, txn);
	return ERR_NONE;
}

/* ---- an existing account ---- */

enum {
	RELEASE,
	ASK,
	JUDGE,
	PROBE_NEXT,
	PROBED,
	STORE,
	REPORT
};

/* ERR_END: the account's name is no address that another user has kept. */
static enum err find_kept(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct bind *bind = flow->owner;
	struct directory_user user;
	struct roster_entry entry;

	return login_settings_are_external(settings) &&
			       login_find_user(flow->node, txn,
					       buf_slice(&bind->name), &user) &&
			       kept_address_find(
				       txn, user.name,
				       user_names_default_domain(settings),
				       &entry) &&
			       !slice_eq(entry.user, user.name)
		       ? ERR_NONE
		       : ERR_END;
}

/* The alias would get this account's mail again once the account is removed. */
static struct flow_next release(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (flow_read(flow, 0, find_kept))
		return flow_go(flow, ASK);
	return login_kept_release(flow, buf_slice(&bind->name), false, ASK);
}

/* ERR_END: the sources need not be asked. */
static enum err find_unbound(struct flow *flow, struct store_txn *txn)
{
	struct bind *bind = flow->owner;
	struct slice name = buf_slice(&bind->name);

	if (login_identity_is_missing(flow->node, txn, name))
		return ERR_NONE;
	if (login_identity_bound(flow->node, txn, name) != 0)
		bind->binding = BINDING_DONE;
	return ERR_END;
}

static struct flow_next ask(struct flow *flow)
{
	struct bind *bind = flow->owner;
	enum err err = flow_read(flow, 0, find_unbound);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	if (bind->has_data)
		return login_name_await_any(flow, buf_slice(&bind->name),
					    &bind->found, JUDGE);
	return login_name_await(flow, buf_slice(&bind->name), &bind->found,
				JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (!flow->err) {
		bind->binding = BINDING_DONE;
		return flow_go(flow, STORE);
	}
	if (flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	bind->binding = BINDING_ABSENT;
	if (!bind->has_data ||
	    !source_settings_find_all_users(flow->node->settings))
		return flow_end(flow, ERR_NONE);
	return flow_check(flow, flow_read(flow, 0, plan_reservation),
			  PROBE_NEXT);
}

static struct flow_next probe_next(struct flow *flow)
{
	struct bind *bind = flow->owner;
	struct slice name;

	if (bind->binding == BINDING_RESERVED)
		return flow_go(flow, STORE);
	if (!people_list_next(&bind->unprobed, &name))
		return flow_end(flow, ERR_NONE);
	return login_name_await(flow, name, &bind->found, PROBED);
}

static struct flow_next probed(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (flow->err == ERR_UNAVAILABLE)
		return flow_end(flow, flow->err);
	if (!flow->err && bind->found.user.identity != 0)
		bind->binding = BINDING_RESERVED;
	return flow_go(flow, PROBE_NEXT);
}

/* ERR_END: there is nothing to store. */
static enum err encode(struct flow *flow, struct store_txn *txn)
{
	struct bind *bind = flow->owner;

	bind->found.user.name = buf_slice(&bind->name);
	if (bind->binding == BINDING_RESERVED)
		bind->found.user.identity = LOGIN_IDENTITY_NOBODY;
	if (login_identity_plan(flow->node, txn, &bind->found.user,
				flow_command(flow)))
		return login_identity_is_outvoted(flow->node, txn)
			       ? ERR_UNAVAILABLE
			       : ERR_NONE;
	bind->binding =
		login_identity_bound(flow->node, txn, bind->found.user.name)
			? BINDING_DONE
			: BINDING_NO_ID;
	return ERR_END;
}

static struct flow_next store(struct flow *flow)
{
	enum err err = flow_read(flow, 0, encode);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return flow_propose(flow, 0, DIRECTORY_PROFILE_EDIT, ERR_NONE, REPORT);
}

/* EXISTS: a login, or another node, was faster. */
static struct flow_next report(struct flow *flow)
{
	struct bind *bind = flow->owner;
	bool is_reserved = bind->binding == BINDING_RESERVED;
	struct log_event event;

	flow->unknown = ERR_NONE; /* the command may safely be repeated */
	if (flow->err)
		return flow_end(flow, flow->err == ERR_EXISTS
					      ? ERR_NONE
					      : ERR_UNAVAILABLE);
	log_event_begin(&event, "account");
	log_event_str(&event, "change", is_reserved ? "reserved" : "identity");
	log_event_text(&event, "user", buf_slice(&bind->name));
	log_event_write(&event, is_reserved ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[RELEASE] = { "remove a kept address of the name", release, THEN(ASK) },
	[ASK] = { "ask the account sources", ask, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "judge their answer", judge, THEN(PROBE_NEXT, STORE),
		    TAKES_ERRORS, WAITS_LONG },
	[PROBE_NEXT] = { "ask for a bound account", probe_next,
			 THEN(PROBED, STORE), WAITS_LONG },
	[PROBED] = { "see whether the source shows ids", probed,
		     THEN(PROBE_NEXT), TAKES_ERRORS },
	[STORE] = { "store the id", store, THEN(REPORT) },
	[REPORT] = { "log the change", report, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("binding an account", steps);

static void finish(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (bind->binding_r)
		*bind->binding_r = bind->binding;
	if (bind->caller)
		flow_resume(bind->caller, flow->err);
	else
		bind->done(bind->owner, flow->err, bind->binding);
	buf_fini(&bind->name);
	buf_fini(&bind->probes);
	mem_free(bind);
}

static struct bind *bind_new(struct node *node, struct io_loop *loop,
			     struct slice name)
{
	struct bind *bind = mem_zalloc(1, sizeof(*bind));

	flow_init(&bind->flow, node, loop, bind);
	buf_add_slice(&bind->name, name);
	return bind;
}

void login_bind(struct node *node, struct slice name, bool has_data,
		login_bind_done *done, void *owner)
{
	struct bind *bind = bind_new(node, node->main, name);

	bind->has_data = has_data;
	bind->done = done;
	bind->owner = owner;
	flow_start(&bind->flow, &table, finish);
}

struct flow_next login_bind_await(struct flow *flow, struct slice name,
				  bool has_data, enum binding *binding_r,
				  unsigned next)
{
	struct bind *bind = bind_new(flow->node, flow->loop, name);

	bind->has_data = has_data;
	bind->caller = flow;
	bind->binding_r = binding_r;
	flow_start(&bind->flow, &table, finish);
	return flow_wait(next);
}

/* ---- a user who gets rights ---- */

enum {
	FIND_GRANTEE,
	PROVIDE
};

static enum err lacks_account(struct flow *flow, struct store_txn *txn)
{
	struct bind *bind = flow->owner;
	struct directory_user row;

	return login_identity_is_possible(flow->node) &&
			       !login_find_user(flow->node, txn,
						buf_slice(&bind->name), &row)
		       ? ERR_NONE
		       : ERR_END;
}

static struct flow_next find_grantee(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (flow_read(flow, 0, lacks_account))
		return flow_end(flow, ERR_NONE);
	return login_name_await(flow, buf_slice(&bind->name), &bind->found,
				PROVIDE);
}

static void provided(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

static struct flow_next provide(struct flow *flow)
{
	struct bind *bind = flow->owner;

	if (flow->err == ERR_UNAVAILABLE)
		LOG_WARN("the rights of \"%.*s\" go to whichever user has that "
			 "name at its first login: an account source gave no "
			 "answer",
			 SLICE_FMT(buf_slice(&bind->name)));
	if (flow->err || bind->found.user.identity == 0)
		return flow_end(flow, ERR_NONE);
	login_account_create(flow->node, flow->loop, &bind->found.user,
			     provided, flow);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step grantee_steps[] = {
	[FIND_GRANTEE] = { "ask the account sources", find_grantee,
			   THEN(PROVIDE), WAITS_LONG },
	[PROVIDE] = { "create the account", provide, THEN_END, TAKES_ERRORS },
};

static const struct flow_table grantee_table =
	FLOW_TABLE("binding a user with rights", grantee_steps);

struct flow_next login_bind_grantee(struct flow *flow, struct slice name,
				    unsigned next)
{
	struct bind *bind;

	if (name.len == 0 || !login_settings_are_external(flow->node->settings))
		return flow_go(flow, next);
	bind = bind_new(flow->node, flow->loop, name);
	bind->caller = flow;
	flow_start(&bind->flow, &grantee_table, finish);
	return flow_wait(next);
}
