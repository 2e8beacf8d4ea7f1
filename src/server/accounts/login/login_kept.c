/*
 * Decides whose a kept address is (login_kept.h).
 *
 * The source may have the old name because the user is not renamed there yet.
 * The ids tell that case from a new person. Without ids, the old name is a new
 * person's if the source also has the new one.
 */
#include "server/accounts/login/login_kept.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/access/kept_address.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/login/login_request.h"
#include "server/core/settings/majority.h"

struct release {
	struct flow flow;
	struct flow *caller;
	bool only_asks;
	struct buf name;
	struct buf alias;
	struct buf keeper; /* the renamed user */
	uint64_t keeper_identity;
	bool has_account;   /* of the old name, and not the keeper's */
	bool keeper_is_own; /* it has a password in the cluster */
	struct login_name_found found;
	uint64_t shown; /* for the old name */
};

enum {
	ASK_OLD,
	COMPARE,
	COMPARE_NEW,
	REMOVE,
	REPORT
};

static bool find_entry(struct flow *flow, struct store_txn *txn,
		       struct roster_entry *entry_r)
{
	struct release *release = flow->owner;

	return kept_address_find(
		txn, buf_slice(&release->name),
		user_names_default_domain(flow->node->settings), entry_r);
}

static enum err read_keeper(struct flow *flow, struct store_txn *txn)
{
	struct release *release = flow->owner;
	struct roster_entry entry;
	struct directory_user user;

	if (!find_entry(flow, txn, &entry) ||
	    !directory_user_find(txn, entry.user, &user))
		return ERR_END;
	buf_add_slice(&release->alias, entry.name);
	buf_add_slice(&release->keeper, user.name);
	release->keeper_is_own = directory_has_own_password(txn, &user);
	release->keeper_identity =
		login_identity_bound(flow->node, txn, user.name);
	release->has_account =
		login_find_user(flow->node, txn, entry.name, &user) &&
		!slice_eq(user.name, entry.user);
	return ERR_NONE;
}

static struct flow_next ask_old(struct flow *flow)
{
	struct release *release = flow->owner;
	enum err err = flow_read(flow, 0, read_keeper);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	if (release->has_account)
		return flow_go(flow, REMOVE);
	return login_name_await(flow, buf_slice(&release->alias),
				&release->found, COMPARE);
}

static struct flow_next end_unless(struct flow *flow, bool is_taken)
{
	if (flow->err == ERR_UNAVAILABLE)
		return flow_end(flow, flow->err);
	return flow->err || !is_taken ? flow_end(flow, ERR_EXISTS)
				      : flow_go(flow, REMOVE);
}

static struct flow_next compare(struct flow *flow)
{
	struct release *release = flow->owner;

	release->shown = release->found.user.identity;
	if (flow->err || release->keeper_is_own)
		return end_unless(flow, true);
	if (release->shown != 0 && release->keeper_identity != 0)
		return end_unless(flow,
				  release->shown != release->keeper_identity);
	return login_name_await(flow, buf_slice(&release->keeper),
				&release->found, COMPARE_NEW);
}

static struct flow_next compare_new(struct flow *flow)
{
	const struct release *release = flow->owner;

	return end_unless(flow, release->shown == 0 ||
					release->shown !=
						release->found.user.identity);
}

/* Members that were added later would get the new person's mail too. */
static enum err encode(struct flow *flow, struct store_txn *txn)
{
	const struct release *release = flow->owner;
	struct directory_roster_edit edit = { .kind = ROSTER_ALIAS };
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf members = { 0 };
	enum err err;

	if (!find_entry(flow, txn, &entry))
		return ERR_END;
	if (!release->has_account &&
	    !majority_agrees(flow->node, flow->node->settings, NULL,
			     CONFIG_IDENTIFIES, txn))
		return ERR_UNAVAILABLE;
	edit.name = entry.name;
	roster_walk_members(&walk, txn, ROSTER_ALIAS, edit.name);
	while (roster_next(&walk, &entry))
		people_list_add(&members, entry.user);
	directory_walk_end(&walk);
	edit.users = buf_slice(&members);
	err = directory_roster_edit_encode(&edit, flow_command(flow));
	buf_fini(&members);
	return err;
}

static struct flow_next remove_alias(struct flow *flow)
{
	const struct release *release = flow->owner;
	enum err err =
		release->only_asks ? ERR_END : flow_read(flow, 0, encode);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return flow_propose(flow, 0, DIRECTORY_ROSTER_EDIT, ERR_NONE, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	const struct release *release = flow->owner;
	struct log_event event;

	flow->unknown = ERR_NONE; /* the client did not ask for this write */
	if (flow->err)
		return flow_end(flow, ERR_UNAVAILABLE);
	log_event_begin(&event, "account");
	log_event_str(&event, "change", "address_released");
	log_event_text(&event, "user", buf_slice(&release->keeper));
	log_event_text(&event, "alias", buf_slice(&release->alias));
	log_event_write(&event, LOG_LEVEL_INFO);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[ASK_OLD] = { "ask for the old name", ask_old, THEN(COMPARE, REMOVE),
		      WAITS_LONG },
	[COMPARE] = { "compare the ids", compare, THEN(COMPARE_NEW, REMOVE),
		      TAKES_ERRORS, WAITS_LONG },
	[COMPARE_NEW] = { "compare with the new name", compare_new,
			  THEN(REMOVE), TAKES_ERRORS },
	[REMOVE] = { "remove the alias", remove_alias, THEN(REPORT) },
	[REPORT] = { "log the change", report, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a kept address", steps);

static void finish(struct flow *flow)
{
	struct release *release = flow->owner;

	flow_resume(release->caller, flow->err);
	buf_fini(&release->name);
	buf_fini(&release->alias);
	buf_fini(&release->keeper);
	mem_free(release);
}

struct flow_next login_kept_release(struct flow *flow, struct slice name,
				    bool only_asks, unsigned next)
{
	struct release *release = mem_zalloc(1, sizeof(*release));

	flow_init(&release->flow, flow->node, flow->loop, release);
	release->caller = flow;
	release->only_asks = only_asks;
	buf_add_slice(&release->name, name);
	flow_start(&release->flow, &table, finish);
	return flow_wait(next);
}
