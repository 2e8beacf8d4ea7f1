/*
 * No survey sees a member outside the list (bootstrap.h). So while such a
 * member has no link to the first listed node, it tells that node that the
 * cluster exists. If all listed nodes have lost their data, the first then
 * creates no other.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "node/flow/flow.h"
#include "node/settings/bootstrap_settings.h"
#include "server/daemon/bootstrap/bootstrap.h"

struct reminder {
	struct node *node;
	struct timer pause;
	struct flow flow;
	bool stopped;
	uint32_t first; /* the member that last answered there; or 0 */
	struct buf name;
	struct bootstrap_call call;
};

static enum err read_own_row(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct reminder *reminder = flow->owner;
	struct directory_member own;
	struct slice original;

	if (directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OF), &original))
		return ERR_CANNOT;
	if (!directory_member_find(txn, flow->node->identity.node, &own))
		return ERR_NOTFOUND;
	for (unsigned i = 0; i < own.address_count; i++)
		if (bootstrap_index(settings, own.addresses[i]) <
		    settings->bootstrap.members.count)
			return ERR_EXISTS;
	buf_clear(&reminder->name);
	buf_add_slice(&reminder->name, own.name);
	return ERR_NONE;
}

static enum err find_first(struct flow *flow, struct store_txn *txn)
{
	struct reminder *reminder = flow->owner;
	struct slice key = sha256_slice(&reminder->call.join.key);
	struct directory_member row;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row))
		if (directory_member_has_key(&row, key))
			reminder->first = row.node;
	directory_walk_end(&walk);
	return ERR_NONE;
}

enum {
	CHECK,
	REMIND,
	NOTE
};

static enum err read_file(struct flow *flow)
{
	struct reminder *reminder = flow->owner;
	struct buf why = { 0 };
	enum err err = bootstrap_secret_read(
		flow->node->settings->bootstrap.secret_file, &why,
		&reminder->call.channel.secret);

	buf_fini(&why);
	return err;
}

static struct flow_next check(struct flow *flow)
{
	enum err err = flow_read(flow, 0, read_own_row);

	return err ? flow_end(flow, err)
		   : flow_on_pool(flow, read_file, REMIND);
}

static void answered(struct peers_join *join)
{
	struct reminder *reminder = join->owner;

	flow_resume(&reminder->flow, ERR_NONE);
}

static struct flow_next remind(struct flow *flow)
{
	struct reminder *reminder = flow->owner;
	const struct bootstrap_request request = {
		.reminds = true,
		.name = buf_slice(&reminder->name),
	};

	if (reminder->stopped)
		return flow_end(flow, ERR_CLOSED);
	reminder->call.join.owner = reminder;
	bootstrap_call(&reminder->call, flow->node,
		       flow->node->settings->bootstrap.members.at[0], &request,
		       answered);
	return flow_wait(NOTE);
}

static struct flow_next note(struct flow *flow)
{
	const struct reminder *reminder = flow->owner;

	if (!reminder->call.join.has_key)
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_end(flow, flow_read(flow, 0, find_first));
}

static const struct flow_step steps[] = {
	[CHECK] = { "read the secret", check, THEN(REMIND) },
	[REMIND] = { "call the first listed node", remind, THEN(NOTE),
		     WAITS_LONG },
	[NOTE] = { "note who has answered", note, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a reminder", steps);

static void pause_again(struct reminder *reminder)
{
	if (!reminder->stopped)
		timer_set(io_loop_timers(reminder->node->main),
			  &reminder->pause, BOOTSTRAP_REMINDER_MS);
}

static void ended(struct flow *flow)
{
	struct reminder *reminder = flow->owner;

	bootstrap_call_fini(&reminder->call);
	pause_again(reminder);
}

static void look(struct timer *timer)
{
	struct reminder *reminder = container_of(timer, struct reminder, pause);
	struct node *node = reminder->node;

	if (atomic_load(&node->outbound_off) ||
	    reminder->first == node->identity.node ||
	    (reminder->first && peers_may_reach(node->peers, reminder->first)))
		pause_again(reminder);
	else
		flow_start(&reminder->flow, &table, ended);
}

struct reminder *reminder_new(struct node *node)
{
	struct reminder *reminder = mem_zalloc(1, sizeof(*reminder));

	reminder->node = node;
	flow_init(&reminder->flow, node, node->main, reminder);
	timer_init(&reminder->pause, look);
	if (bootstrap_is_set(node->settings) && !node->identity.copy_of[0])
		pause_again(reminder);
	return reminder;
}

void reminder_stop(struct reminder *reminder)
{
	reminder->stopped = true;
	timer_stop(io_loop_timers(reminder->node->main), &reminder->pause);
}

bool reminder_is_busy(const struct reminder *reminder)
{
	return flow_is_active(&reminder->flow);
}

void reminder_free(struct reminder **reminderp)
{
	buf_fini(&(*reminderp)->name);
	mem_free(*reminderp);
	*reminderp = NULL;
}
