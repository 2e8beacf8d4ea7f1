/*
 * The commands of login_account.h.
 *
 * For each user and step, the local replica says whether a command is needed.
 * Mostly none is. Before the first one a read index shows that there is a
 * majority, as a proposal would otherwise keep the client waiting.
 */
#include "server/login/login_account.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/access/group_sync.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/guest/guest.h"
#include "cluster/directory/people.h"
#include "cluster/directory/quota.h"
#include "node/core/new_folders.h"
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/conn/client.h"
#include "server/foreign/route.h"
#include "server/login/login_request.h"
#include "server/recipient/recipient.h"

/* Enough to replace all groups, unless other logins undo it. */
#define GROUP_COMMANDS_MAX 50

enum step {
	STEP_CREATE,
	STEP_GROUPS,
	STEP_QUOTA,
	STEP_UPGRADE,
	STEP_COUNT
};

struct update {
	struct server_loop *loop;
	login_account_done *done;
	void *owner;
	const struct external_user *users;
	size_t count;
	size_t position; /* user * STEP_COUNT + step */
	bool refreshed;
	const char **stale_r;
	unsigned group_commands;

	struct { /* keys.iterations is 0 if there is none */
		struct external_user user;
		struct buf name;
		uint32_t version;
		struct auth_keys keys;
	} upgrade;

	struct task task;
	struct read_index read;
	struct proposal proposal;
};

/* Encodes the step's command into the proposal. False: none is needed. */
typedef bool step_plan(struct update *update, struct store_txn *txn,
		       const struct external_user *user);

static const struct node *node_of(const struct update *update)
{
	return update->loop->node;
}

static struct slice default_domain(const struct update *update)
{
	return user_names_default_domain(node_of(update)->settings);
}

/* The account would take the alias's mail, so only an administrator adds it. */
static bool is_alias(const struct update *update, struct store_txn *txn,
		     struct slice name)
{
	struct log_event event;

	if (!roster_name_hides_alias(txn, name, default_domain(update),
				     SLICE_NONE))
		return false;
	log_event_begin(&event, "refused");
	log_event_str(&event, "reason", "name_is_alias");
	log_event_text(&event, "user", name);
	client_log_refusal(update->loop, &event);
	return true;
}

/* A login never adds a hosted domain. */
static bool is_guest(const struct update *update, struct store_txn *txn,
		     struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return domain.len > 0 &&
	       node_feature_level(node_of(update)) >= DIRECTORY_LEVEL_GUESTS &&
	       !recipient_domain_exists(node_of(update)->settings, txn, domain);
}

/* A user who lives on a foreign backend must not get an INBOX here. */
static bool plan_create(struct update *update, struct store_txn *txn,
			const struct external_user *user)
{
	const struct directory_user_add add = {
		.name = user->name,
		.enabled = true,
		.folders = new_folders(node_of(update)),
	};
	struct directory_backend backend;
	struct buf stored = { 0 };
	enum directory_home home = foreign_route_user(
		node_of(update)->settings, txn, user->name, &stored, &backend);

	buf_fini(&stored);
	update->proposal.kind = is_guest(update, txn, user->name)
					? DIRECTORY_GUEST_ADD
					: DIRECTORY_USER_ADD;
	return home == DIRECTORY_HOME_NONE &&
	       !is_alias(update, txn, user->name) &&
	       !directory_user_add_encode(&add, &update->proposal.body);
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

	if (!user->has_quota ||
	    node_feature_level(node_of(update)) < DIRECTORY_LEVEL_QUOTA ||
	    !find_external(update, txn, user->name, &row) ||
	    row.quota_octets == user->quota)
		return false;
	set.name = row.name;
	set.quota_messages = row.quota_messages;
	update->proposal.kind = DIRECTORY_USER_SET;
	return !directory_user_set_encode(&set, &update->proposal.body);
}

bool login_account_has_ldap_groups(struct store_txn *txn,
				   const struct directory_user *user)
{
	return !login_has_own_password(txn, user) ||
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
	if (node_feature_level(node_of(update)) >= DIRECTORY_LEVEL_PEOPLE &&
	    login_find_user(node_of(update), txn, user->name, &row) &&
	    login_account_has_ldap_groups(txn, &row)) {
		access.user = row.name;
		group_sync_qualify(&access, user->groups, &groups);
		err = group_sync_plan(txn, row.name, buf_slice(&groups),
				      &update->proposal.kind,
				      &update->proposal.body);
		buf_fini(&groups);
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
	update->proposal.kind = DIRECTORY_USER_SET;
	return set.keys.iterations > 0 &&
	       !directory_user_set_encode(&set, &update->proposal.body);
}

static const struct {
	step_plan *plan;
	const char *name;
} steps[STEP_COUNT] = {
	[STEP_CREATE] = { plan_create, "created" },
	[STEP_QUOTA] = { plan_quota, "quota" },
	[STEP_GROUPS] = { plan_groups, "groups" },
	[STEP_UPGRADE] = { plan_upgrade, "hash_upgraded" },
};

static void log_step(const struct update *update, enum err err)
{
	struct log_event event;

	log_event_begin(&event, err ? "account_failed" : "account");
	log_event_str(&event, "change",
		      steps[update->position % STEP_COUNT].name);
	log_event_text(&event, "user",
		       update->users[update->position / STEP_COUNT].name);
	if (update->proposal.kind == DIRECTORY_GUEST_ADD)
		log_event_str(&event, "domain", "not_hosted");
	if (err)
		log_event_str(&event, "reason", err_text(err));
	log_event_write(&event, err ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
}

static void finish(struct task *task)
{
	struct update *update = container_of(task, struct update, task);

	update->done(update->owner);
	proposal_fini(&update->proposal);
	buf_fini(&update->upgrade.name);
	secret_wipe(update, sizeof(*update));
	mem_free(update);
}

/* Moves to the next step that needs a command. False: there is none. */
static bool plan_next(struct update *update)
{
	struct store_txn *txn;
	bool needed = false;

	if (!login_read_begin(node_of(update), &txn))
		return false;
	while (!needed && update->position < update->count * STEP_COUNT) {
		proposal_fini(&update->proposal);
		proposal_init(&update->proposal, update->loop->executor,
			      update);
		update->proposal.version = DIRECTORY_COMMAND_VERSION;
		needed = steps[update->position % STEP_COUNT].plan(
			update, txn,
			&update->users[update->position / STEP_COUNT]);
		update->position += !needed;
	}
	return login_read_end(&txn) && needed;
}

static void advance(struct update *update);

/* EXISTS and STALE: another login was faster. */
static void proposed(struct proposal *proposal)
{
	struct update *update = proposal->owner;

	if (proposal->err != ERR_EXISTS && proposal->err != ERR_STALE)
		log_step(update, proposal->err);
	if (proposal->err || update->position % STEP_COUNT != STEP_GROUPS)
		update->position++;
	if (proposal->recorded)
		advance(update);
	else
		finish(&update->task);
}

static void refreshed(struct read_index *read)
{
	struct update *update = read->owner;

	update->refreshed = true;
	if (!read->err) {
		advance(update);
		return;
	}
	log_step(update, ERR_UNAVAILABLE);
	finish(&update->task);
}

static void advance(struct update *update)
{
	struct replica *directory = node_directory(node_of(update));

	if (!plan_next(update))
		task_post(update->loop->executor, &update->task, finish);
	else if (update->refreshed)
		replica_propose(directory, &update->proposal, proposed);
	else
		replica_read_index(directory, &update->read, refreshed);
}

static struct update *update_new(struct server_loop *loop,
				 login_account_done *done, void *owner)
{
	struct update *update = mem_zalloc(1, sizeof(*update));

	update->loop = loop;
	update->done = done;
	update->owner = owner;
	update->read.home = loop->executor;
	update->read.owner = update;
	proposal_init(&update->proposal, loop->executor, update);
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
	advance(update);
}

void login_accounts_provide(struct server_loop *loop,
			    const struct external_user *users, size_t count,
			    const char **stale_r, login_account_done *done,
			    void *owner)
{
	start(update_new(loop, done, owner), users, count, stale_r);
}

void login_account_update(struct server_loop *loop,
			  const struct external_user *user,
			  const char **stale_r, login_account_done *done,
			  void *owner)
{
	struct update *update = update_new(loop, done, owner);

	update->position = STEP_GROUPS;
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
	update->position = STEP_UPGRADE;
	advance(update);
}
