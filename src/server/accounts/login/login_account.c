/*
 * The commands of login_account.h.
 *
 * For each user and change, the local replica says whether a command is needed.
 * Mostly none is. Before the first one a read index shows that there is a
 * majority, as a proposal would otherwise keep the client waiting.
 */
#include "server/accounts/login/login_account.h"

#include <inttypes.h>

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/access/group_sync.h"
#include "cluster/access/kept_address.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/quota.h"
#include "node/settings/new_folders.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/core/conn/client.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_kept.h"
#include "server/accounts/login/login_request.h"
#include "server/accounts/recipient/recipient.h"
#include "server/core/settings/majority.h"

/* Enough to replace all groups, unless other logins undo it. */
#define GROUP_COMMANDS_MAX 50

/* A longer list of groups is compared with the stored ones on a worker. */
#define GROUPS_ON_LOOP_BYTES 2048

/* For this long an outvoted node waits for the others to create accounts. */
#define SECOND_OPINION_MS 2000
#define SECOND_OPINION_STEP_MS 50

enum change {
	CHANGE_CREATE,
	CHANGE_IDENTITY,
	CHANGE_GROUPS,
	CHANGE_QUOTA,
	CHANGE_UPGRADE,
	CHANGE_COUNT
};

enum detour {
	DETOUR_NONE,
	DETOUR_KEPT_ADDRESS,
	DETOUR_SAME_ID,
	DETOUR_RETURN,
	DETOUR_SLOW_WORK,
};

struct update {
	enum detour detour;
	struct server_loop *loop; /* NULL: refusals are not logged */
	login_account_done *done;
	void *owner;
	const struct external_user *users;
	size_t count;
	size_t position;    /* user * CHANGE_COUNT + change */
	bool is_for_rights; /* without an account they would go by name */
	bool refreshed;
	size_t released; /* users whose names were tried as kept addresses */
	size_t followed; /* users whose ids were compared with other accounts'
			  */
	size_t judged;   /* users who were compared with one who had left */
	const char **stale_r;
	unsigned group_commands;
	bool is_on_worker;
	unsigned looks; /* for accounts that other nodes are to create */

	struct { /* keys.iterations is 0 if there is none */
		struct external_user user;
		struct buf name;
		uint32_t version;
		struct auth_keys keys;
	} upgrade;

	struct flow flow;
	uint16_t kind;
	struct buf *command;
};

/* Encodes the change into `kind` and `command`. False: none is needed. */
typedef bool change_plan(struct update *update, struct store_txn *txn,
			 const struct external_user *user);

static const struct node *node_of(const struct update *update)
{
	return update->flow.node;
}

static struct slice default_domain(const struct update *update)
{
	return user_names_default_domain(node_of(update)->settings);
}

/* Why the account must not be created; or NULL. */
static const char *find_obstacle(const struct update *update,
				 struct store_txn *txn,
				 const struct external_user *user)
{
	/* It would take the alias's mail, so only an administrator adds it. */
	if (roster_name_hides_alias(txn, user->name, default_domain(update),
				    SLICE_NONE))
		return "name_is_alias";
	/* It would stay unbound if the other nodes lack the user. */
	if (!update->is_for_rights &&
	    login_identity_binds(node_of(update), user) &&
	    login_identity_is_outvoted(node_of(update), txn))
		return "settings_differ";
	return NULL;
}

static void log_refusal(const struct update *update,
			const struct external_user *user, const char *reason)
{
	struct log_event event;

	if (!update->loop)
		return;
	log_event_begin(&event, "refused");
	log_event_str(&event, "reason", reason);
	log_event_text(&event, "user", user->name);
	client_log_refusal(update->loop, &event);
}

static bool may_create(const struct update *update, struct store_txn *txn,
		       const struct external_user *user)
{
	const char *obstacle = find_obstacle(update, txn, user);

	if (obstacle)
		log_refusal(update, user, obstacle);
	return !obstacle;
}

/* A login never adds a hosted domain. */
static bool is_guest(const struct update *update, struct store_txn *txn,
		     struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return domain.len > 0 &&
	       !recipient_domain_exists(node_of(update)->settings, txn, domain);
}

/* A user who lives on a foreign backend must not get an INBOX here. */
static bool plan_create(struct update *update, struct store_txn *txn,
			const struct external_user *user)
{
	struct directory_user_add add = {
		.enabled = true,
		.folders = node_new_folders(node_of(update)),
	};
	struct directory_backend backend;
	struct buf stored = { 0 };
	enum directory_home home = foreign_route_user(
		node_of(update)->settings, txn, user->name, &stored, &backend);
	bool creates;

	buf_set(&stored, user->name);
	domain_respell_name(txn, default_domain(update), &stored);
	add.name = buf_slice(&stored);
	update->kind = is_guest(update, txn, user->name) ? DIRECTORY_GUEST_ADD
							 : DIRECTORY_USER_ADD;
	creates = home == DIRECTORY_HOME_NONE &&
		  may_create(update, txn, user) &&
		  !directory_user_add_encode(&add, update->command);
	buf_fini(&stored);
	return creates;
}

static bool plan_identity(struct update *update, struct store_txn *txn,
			  const struct external_user *user)
{
	update->kind = DIRECTORY_PROFILE_EDIT;
	login_follower_notice(node_of(update), txn, user);
	return login_identity_plan(node_of(update), txn, user,
				   update->command) &&
	       !login_identity_is_outvoted(node_of(update), txn);
}

/* LDAP has no say in an account with a password of its own. */
static bool find_external(const struct update *update, struct store_txn *txn,
			  struct slice name, struct directory_user *row_r)
{
	return login_find_user(node_of(update), txn, name, row_r) &&
	       !login_has_password(node_of(update), txn, row_r);
}

static bool plan_quota(struct update *update, struct store_txn *txn,
		       const struct external_user *user)
{
	struct directory_user_set set = { .fields = DIRECTORY_USER_QUOTA,
					  .quota_octets = user->quota };
	struct directory_user row;

	if (!user->has_quota || !find_external(update, txn, user->name, &row))
		return false;
	set.name = row.name;
	set.quota_messages = user->has_quota_messages ? user->quota_messages
						      : row.quota_messages;
	if (set.quota_octets == row.quota_octets &&
	    set.quota_messages == row.quota_messages)
		return false;
	/* A quota from the wrong attribute would refuse mail at every node. */
	if (!majority_agrees(node_of(update), node_of(update)->settings, NULL,
			     CONFIG_BOUNCES, txn))
		return false;
	update->kind = DIRECTORY_USER_SET;
	return !directory_user_set_encode(&set, update->command);
}

bool login_account_has_ldap_groups(struct store_txn *txn,
				   const struct directory_user *user)
{
	return !directory_has_own_password(txn, user) ||
	       group_sync_has_any(txn, user->name);
}

static bool plan_groups(struct update *update, struct store_txn *txn,
			const struct external_user *user)
{
	struct access access = { txn, SLICE_NONE, default_domain(update) };
	struct buf groups = { 0 };
	struct directory_user row;
	enum err err = ERR_END;

	if (!user->has_groups || !update->stale_r)
		return false;
	if (login_find_user(node_of(update), txn, user->name, &row) &&
	    login_account_has_ldap_groups(txn, &row)) {
		access.user = row.name;
		group_sync_qualify(&access, user->groups, &groups);
		err = group_sync_plan(txn, row.name, buf_slice(&groups),
				      &update->kind, update->command);
		buf_fini(&groups);
	}
	/* Wrong groups would give rights at every node. */
	if (!err && majority_opposes(node_of(update), node_of(update)->settings,
				     NULL, CONFIG_GROUPS, txn)) {
		*update->stale_r = "the user's groups are not stored, "
				   "because " MAJORITY_DIFFERS;
		return false;
	}
	if (err == ERR_END && !store_txn_error(txn))
		*update->stale_r = NULL;
	else if (err == ERR_LIMIT)
		*update->stale_r = LOGIN_TOO_MANY_GROUPS;
	return !err && update->group_commands++ < GROUP_COMMANDS_MAX;
}

static bool plan_upgrade(struct update *update,
			 struct store_txn *txn unused_arg,
			 const struct external_user *user)
{
	struct directory_user_set set = {
		.name = user->name,
		.fields = DIRECTORY_USER_UPGRADE,
		.keys = login_stored_keys(&update->upgrade.keys),
	};

	set.keys.version = update->upgrade.version;
	update->kind = DIRECTORY_USER_SET;
	return set.keys.iterations > 0 &&
	       !directory_user_set_encode(&set, update->command);
}

static const struct {
	change_plan *plan;
	const char *name;
} changes[CHANGE_COUNT] = {
	[CHANGE_CREATE] = { plan_create, "created" },
	[CHANGE_IDENTITY] = { plan_identity, "identity" },
	[CHANGE_QUOTA] = { plan_quota, "quota" },
	[CHANGE_GROUPS] = { plan_groups, "groups" },
	[CHANGE_UPGRADE] = { plan_upgrade, "hash_upgraded" },
};

static void log_change(const struct update *update, enum err err)
{
	struct log_event event;

	log_event_begin(&event, err ? "account_failed" : "account");
	log_event_str(&event, "change",
		      changes[update->position % CHANGE_COUNT].name);
	log_event_text(&event, "user",
		       update->users[update->position / CHANGE_COUNT].name);
	if (update->kind == DIRECTORY_GUEST_ADD)
		log_event_str(&event, "domain", "not_hosted");
	if (err)
		log_event_str(&event, "reason", err_text(err));
	log_event_write(&event, err ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
}

enum {
	PLAN,
	PROPOSE,
	RELEASED,
	FOLLOWED,
	CONFIRM,
	REPORT
};

/* True once for a new user whose name another user has kept. */
static bool meets_kept_address(struct update *update, struct store_txn *txn)
{
	size_t user = update->position / CHANGE_COUNT;
	struct slice name = update->users[user].name;
	struct roster_entry entry;
	struct directory_user row;

	if (update->position % CHANGE_COUNT != CHANGE_CREATE ||
	    update->released > user)
		return false;
	update->released = user + 1;
	return !login_find_user(node_of(update), txn, name, &row) &&
	       kept_address_find(txn, name, default_domain(update), &entry);
}

/* True once for a new user who may have had another name. */
static bool meets_same_id(struct update *update, struct store_txn *txn)
{
	size_t user = update->position / CHANGE_COUNT;

	if (update->position % CHANGE_COUNT != CHANGE_CREATE ||
	    update->followed > user ||
	    !login_follower_is_needed(node_of(update), txn,
				      &update->users[user]))
		return false;
	update->followed = user + 1;
	return true;
}

/* True once for a user whose account's user had left. */
static bool meets_return(struct update *update, struct store_txn *txn)
{
	size_t user = update->position / CHANGE_COUNT;
	const struct external_user *shown = &update->users[user];

	if (update->position % CHANGE_COUNT != CHANGE_IDENTITY ||
	    update->judged > user ||
	    !login_follower_holds(node_of(update), txn, shown) ||
	    login_identity_differs(node_of(update), txn, shown))
		return false;
	update->judged = user + 1;
	return true;
}

/* The later changes of a single user need no loop either. */
static bool needs_worker(const struct update *update)
{
	return !update->is_on_worker && update->count == 1 &&
	       update->position == CHANGE_GROUPS &&
	       update->users->groups.len > GROUPS_ON_LOOP_BYTES;
}

static enum detour find_detour(struct update *update, struct store_txn *txn)
{
	if (meets_kept_address(update, txn))
		return DETOUR_KEPT_ADDRESS;
	if (meets_same_id(update, txn))
		return DETOUR_SAME_ID;
	if (meets_return(update, txn))
		return DETOUR_RETURN;
	return needs_worker(update) ? DETOUR_SLOW_WORK : DETOUR_NONE;
}

/*
 * Moves to the next change that needs a command. ERR_END: there is none.
 * ERR_BUSY with a `detour`: that must be dealt with first.
 */
static enum err find_change(struct flow *flow, struct store_txn *txn)
{
	struct update *update = flow->owner;

	for (; update->position < update->count * CHANGE_COUNT;
	     update->position++) {
		update->detour = find_detour(update, txn);
		if (update->detour)
			return ERR_BUSY;
		update->command = flow_command(flow);
		if (changes[update->position % CHANGE_COUNT].plan(
			    update, txn,
			    &update->users[update->position / CHANGE_COUNT]))
			return ERR_NONE;
	}
	return ERR_END;
}

static struct flow_next plan(struct flow *flow)
{
	struct update *update = flow->owner;
	enum err err;

	update->detour = DETOUR_NONE;
	err = flow_read(flow, 0, find_change);
	if (err != ERR_BUSY || !update->detour)
		return flow_check(flow, err, PROPOSE);
	if (update->detour == DETOUR_KEPT_ADDRESS)
		return login_kept_release(
			flow, update->users[update->released - 1].name, false,
			RELEASED);
	if (update->detour == DETOUR_SAME_ID)
		return login_follower_await(
			flow, &update->users[update->followed - 1], FOLLOWED);
	if (update->detour == DETOUR_RETURN)
		return login_follower_judge(
			flow, &update->users[update->judged - 1], RELEASED);
	update->is_on_worker = true;
	return flow_read_on_worker(flow, update->users->identity, find_change,
				   PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct update *update = flow->owner;

	update->is_on_worker = false;
	if (!update->refreshed)
		return flow_read_index(flow, 0, CONFIRM);
	return flow_propose(flow, 0, update->kind, ERR_NONE, REPORT);
}

/* If the alias has stayed, plan_create refuses. A dormant account stays so. */
static struct flow_next released(struct flow *flow)
{
	return flow_go(flow, PLAN);
}

/* A second account would split the user's mail. */
static struct flow_next followed(struct flow *flow)
{
	struct update *update = flow->owner;

	if (flow->err) {
		log_refusal(update, &update->users[update->followed - 1],
			    flow->err == ERR_INUSE ? "maybe_renamed"
						   : "source_unavailable");
		update->position += CHANGE_COUNT;
	}
	return flow_go(flow, PLAN);
}

static struct flow_next confirm(struct flow *flow)
{
	struct update *update = flow->owner;

	update->refreshed = true;
	if (flow->err)
		log_change(update, flow->err);
	return flow_check(flow, flow->err, PLAN);
}

/* EXISTS and STALE: another login was faster. */
static struct flow_next report(struct flow *flow)
{
	struct update *update = flow->owner;

	if (flow->err != ERR_EXISTS && flow->err != ERR_STALE)
		log_change(update, flow->err);
	if (flow->err || update->position % CHANGE_COUNT != CHANGE_GROUPS)
		update->position++;
	return flow_go(flow, flow->proposal.recorded ? PLAN : FLOW_DONE);
}

static const struct flow_step steps[] = {
	[PLAN] = { "find the next change", plan,
		   THEN(RELEASED, FOLLOWED, PROPOSE) },
	[PROPOSE] = { "make the next change", propose, THEN(CONFIRM, REPORT) },
	[RELEASED] = { "go on after a kept address or a return", released,
		       THEN(PLAN), TAKES_ERRORS },
	[FOLLOWED] = { "go on after a possible rename", followed, THEN(PLAN),
		       TAKES_ERRORS },
	[CONFIRM] = { "check the majority", confirm, THEN(PLAN), TAKES_ERRORS },
	[REPORT] = { "log the change", report, THEN(PLAN), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("an account update", steps);

/* ---- an outvoted node asks the others (second_opinion.h) ---- */

enum {
	ASK_OTHERS,
	UPDATE
};

/* ERR_END: no user waits for an account. */
static enum err ask_for_accounts(struct flow *flow, struct store_txn *txn)
{
	struct update *update = flow->owner;
	struct buf request = { 0 };
	struct directory_user row;
	enum err err = ERR_END;

	for (size_t i = 0; i < update->count; i++) {
		const struct external_user *user = &update->users[i];

		if (!login_identity_binds(flow->node, user) ||
		    login_find_user(flow->node, txn, user->name, &row))
			continue;
		if (err && !login_identity_is_outvoted(flow->node, txn))
			break;
		err = ERR_NONE;
		buf_clear(&request);
		people_list_add(&request, user->name);
		buf_printf(&request, "%" PRIu64 "%c", user->identity, 0);
		if (update->looks == 0)
			node_peers_tell(flow->node, 0, TOLD_ACCOUNT_WANTED,
					buf_slice(&request));
	}
	buf_fini(&request);
	return err;
}

static struct flow_next ask_others(struct flow *flow)
{
	struct update *update = flow->owner;

	if (update->is_for_rights || update->position != CHANGE_CREATE ||
	    update->looks == SECOND_OPINION_MS / SECOND_OPINION_STEP_MS ||
	    flow_read(flow, 0, ask_for_accounts))
		return flow_go(flow, UPDATE);
	update->looks++;
	return flow_delay(flow, SECOND_OPINION_STEP_MS, ASK_OTHERS);
}

static struct flow_next update_accounts(struct flow *flow)
{
	return flow_call(flow, &table, FLOW_DONE);
}

static const struct flow_step provide_steps[] = {
	[ASK_OTHERS] = { "wait for other nodes", ask_others,
			 THEN(ASK_OTHERS, UPDATE) },
	[UPDATE] = { "update the accounts", update_accounts, THEN_END },
};

static const struct flow_table provide_table =
	FLOW_TABLE("providing accounts", provide_steps);

static void finish(struct flow *flow)
{
	struct update *update = flow->owner;

	update->done(update->owner);
	buf_fini(&update->upgrade.name);
	secret_wipe(update, sizeof(*update));
	mem_free(update);
}

static struct update *update_on(struct node *node, struct io_loop *loop,
				login_account_done *done, void *owner)
{
	struct update *update = mem_zalloc(1, sizeof(*update));

	update->done = done;
	update->owner = owner;
	flow_init(&update->flow, node, loop, update);
	return update;
}

static struct update *update_new(struct server_loop *loop,
				 login_account_done *done, void *owner)
{
	struct update *update = update_on(loop->node, loop->io, done, owner);

	update->loop = loop;
	return update;
}

static void start(struct update *update, const struct external_user *users,
		  size_t count, const char **stale_r)
{
	update->users = users;
	update->count = count;
	update->stale_r = stale_r;
	if (stale_r)
		*stale_r = users->has_groups
				   ? "the user's groups cannot be stored now"
				   : NULL;
	flow_start(&update->flow, &provide_table, finish);
}

void login_accounts_provide(struct server_loop *loop,
			    const struct external_user *users, size_t count,
			    const char **stale_r, login_account_done *done,
			    void *owner)
{
	start(update_new(loop, done, owner), users, count, stale_r);
}

void login_account_create(struct node *node, struct io_loop *loop,
			  const struct external_user *user,
			  login_account_done *done, void *owner)
{
	struct update *update = update_on(node, loop, done, owner);

	update->is_for_rights = true;
	start(update, user, 1, NULL);
}

void login_account_update(struct server_loop *loop,
			  const struct external_user *user,
			  const char **stale_r, login_account_done *done,
			  void *owner)
{
	struct update *update = update_new(loop, done, owner);

	update->position = CHANGE_IDENTITY;
	start(update, user, 1, stale_r);
}

void login_account_upgrade(struct server_loop *loop, struct slice user,
			   uint32_t version, const struct auth_keys *keys,
			   login_account_done *done, void *owner)
{
	struct update *update = update_new(loop, done, owner);

	buf_add_slice(&update->upgrade.name, user);
	update->upgrade.user.name = buf_slice(&update->upgrade.name);
	update->upgrade.version = version;
	update->upgrade.keys = *keys;
	update->users = &update->upgrade.user;
	update->count = 1;
	update->position = CHANGE_UPGRADE;
	flow_start(&update->flow, &table, finish);
}
