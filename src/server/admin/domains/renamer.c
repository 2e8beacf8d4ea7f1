/*
 * The steps of renamer.h. A round finds the items of each kind, and renames
 * them in batches. Rounds follow each other until one changes nothing.
 */
#include "server/admin/domains/renamer.h"

#include "base/fault.h"
#include "base/text/idn.h"
#include "cluster/access/user_rename.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/admin/admin_call.h"
#include "server/core/settings/majority.h"

#define ROUNDS_MAX 100 /* of one run; clients may add old names for ever */

#define JOB_DELAY_MS 1000
#define JOB_BACKOFF_MAX_MS (5 * 60 * 1000)

enum {
	BEGIN_ROUND,
	REFRESH,
	SEARCH,
	CHOOSE,
	ASKED_OLD,
	ASKED_NEW,
	PROPOSE,
	COUNT,
	END_ROUND,
	ENDED
};

static const struct {
	const char *name; /* in the progress */
	enum domain_rename_step step;
} kinds[RENAME_KINDS] = {
	[RENAME_SPELLING] = { "rights", DOMAIN_RENAME_IDENTIFIER },
	[RENAME_USER] = { .name = "users" },
	[RENAME_TREE] = { .name = "shared folders" },
	[RENAME_SUBSCRIPTIONS] = { "subscriptions",
				   DOMAIN_RENAME_SUBSCRIPTIONS },
	[RENAME_DELETED] = { "deleted folders", DOMAIN_RENAME_DELETED },
	[RENAME_ALIAS] = { "aliases", DOMAIN_RENAME_ALIAS },
	[RENAME_GROUP] = { "groups", DOMAIN_RENAME_GROUP },
	[RENAME_LINK] = { "members", DOMAIN_RENAME_LINK },
	[RENAME_IDENTIFIER] = { "rights", DOMAIN_RENAME_IDENTIFIER },
};

static void leave(struct renamer *renamer, struct slice name,
		  const char *reason)
{
	if (renamer->left++ < RENAMER_LISTED_MAX)
		field_append(renamer->reasons,
			     FIELDS("name", name, "reason", reason));
}

static void hold(struct renamer *renamer, struct slice name, const char *reason)
{
	leave(renamer, name, reason);
	renamer->is_held = true;
}

/* ---- finding the items ---- */

/* ERR_END: the rename has ended. */
static enum err check_running(struct flow *flow, struct store_txn *txn)
{
	struct renamer *renamer = flow->owner;

	return domain_rename_runs(txn, renamer->rename) ? ERR_NONE : ERR_END;
}

/* Users without a domain change their border when the default domain does. */
static enum err check_cluster(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct slice default_domain = user_names_default_domain(settings);
	struct renamer *renamer = flow->owner;
	struct domain_rename rename = renamer->rename;

	if (restore_guard_is_on(txn)) {
		hold(renamer, rename.from, RESTORE_GUARD_WHY);
		renamer->kind = RENAME_KINDS;
	} else if (idn_eq(default_domain, rename.from) ||
		   (idn_eq(default_domain, rename.to) &&
		    majority_opposes(flow->node, settings, NULL, CONFIG_HOSTS,
				     txn))) {
		hold(renamer, rename.from,
		     "set default_domain to the new name on each node, and "
		     "restart it");
	}
	return check_running(flow, txn);
}

static struct flow_next begin_round(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	json_array_clear(renamer->reasons);
	renamer->left = 0;
	renamer->has_changed = renamer->is_held = false;
	renamer->kind = RENAME_SPELLING;
	return flow_read_directory(flow, check_cluster, REFRESH);
}

static struct flow_next refresh(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	if (renamer->kind == RENAME_KINDS ||
	    (renamer->is_held && renamer->kind != RENAME_SPELLING))
		return flow_go(flow, END_ROUND);
	return flow_read_index(flow, 0, SEARCH);
}

static enum err find_items(struct flow *flow, struct store_txn *txn)
{
	struct renamer *renamer = flow->owner;

	renamer->next = 0;
	rename_items_find(&renamer->items, flow->node, txn, renamer->rename,
			  renamer->kind);
	return ERR_NONE;
}

static struct flow_next search(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, find_items, CHOOSE);
}

/* ---- a batch ---- */

static void encode_item(struct flow *flow, const struct rename_item *item)
{
	struct renamer *renamer = flow->owner;
	const struct directory_user_rename user = { .from = item->name,
						    .to = item->new_name,
						    .id = item->id };
	const struct directory_rename tree = { .from = item->name,
					       .to = item->new_name };
	const struct directory_domain_rename other = {
		kinds[renamer->kind].step, renamer->rename, item->name,
		item->new_name, item->id
	};
	struct batched_command *command;

	if (renamer->kind == RENAME_USER) {
		command = command_batch_add(&renamer->batch,
					    DIRECTORY_USER_RENAME);
		command->err = user_rename_encode(
			replica_env(node_directory(flow->node)), &user,
			user_names_default_domain(flow->node->settings),
			&command->body);
	} else if (renamer->kind == RENAME_TREE) {
		command = command_batch_add(&renamer->batch, DIRECTORY_RENAME);
		command->err = directory_rename_encode(&tree, &command->body);
	} else {
		command = command_batch_add(&renamer->batch,
					    DIRECTORY_DOMAIN_RENAME);
		command->err =
			directory_domain_rename_encode(&other, &command->body);
	}
}

static enum err encode_batch(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	command_batch_clear(&renamer->batch);
	for (unsigned i = 0; i < renamer->chosen_count; i++)
		encode_item(flow, renamer->chosen[i]);
	return flow_read(flow, 0, check_running);
}

static struct flow_next choose(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	if (flow->node->stopping ||
	    (renamer->call && admin_is_gone(renamer->call)))
		return flow_end(flow, ERR_CANCELLED);
	while (renamer->chosen_count < COMMAND_BATCH_MAX &&
	       renamer->next < renamer->items.count) {
		const struct rename_item *item =
			&renamer->items.at[renamer->next++];

		if (item->obstacle)
			leave(renamer, item->name, item->obstacle);
		else if (item->is_early)
			leave(renamer, item->name,
			      "the user is still being removed");
		else if (item->is_of_source)
			return login_name_await_any(flow, item->name,
						    &renamer->found, ASKED_OLD);
		else
			renamer->chosen[renamer->chosen_count++] = item;
	}
	if (renamer->chosen_count > 0)
		return flow_on_pool(flow, encode_batch, PROPOSE);
	renamer->kind++;
	return flow_go(flow, REFRESH);
}

/*
 * An account that were renamed before its user would look gone. The shared
 * folders and groups wait too, or these users would lose them meanwhile.
 */
static struct flow_next judge(struct flow *flow, bool is_renamed)
{
	struct renamer *renamer = flow->owner;
	const struct rename_item *item = &renamer->items.at[renamer->next - 1];

	if (flow->err && flow->err != ERR_NOTFOUND) {
		hold(renamer, item->name, "an account source gives no answer");
		renamer->left += renamer->items.count - renamer->next;
		renamer->next = renamer->items.count;
	} else if (is_renamed) {
		renamer->chosen[renamer->chosen_count++] = item;
	} else {
		hold(renamer, item->name,
		     flow->err ? "rename the user in the account source"
			       : "the account source has another user under "
				 "the new name");
	}
	return flow_go(flow, CHOOSE);
}

static struct flow_next asked_old(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	if (flow->err)
		return judge(flow, true);
	return login_name_await_any(
		flow, renamer->items.at[renamer->next - 1].new_name,
		&renamer->found, ASKED_NEW);
}

static struct flow_next asked_new(struct flow *flow)
{
	struct renamer *renamer = flow->owner;
	uint64_t bound = renamer->items.at[renamer->next - 1].identity;

	return judge(flow,
		     !flow->err && (bound == 0 ||
				    renamer->found.user.identity == bound));
}

static struct flow_next propose(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	return command_batch_await(flow, &renamer->batch, COUNT);
}

/* NULL: it is no refusal. */
static const char *refusal(enum rename_kind kind, enum err err)
{
	if (kind == RENAME_USER)
		return user_rename_refusal(err);
	if (err == ERR_EXISTS)
		return "the new name is taken; remove or rename one of the two";
	if (err == ERR_LIMIT)
		return "an ACL with this name has no room for the new one, or "
		       "it has too many folders";
	return err == ERR_INUSE || err == ERR_CANNOT || err == ERR_INVALID
		       ? "it is being moved or migrated; try again later"
		       : NULL;
}

/* NOTFOUND and STALE: another run was faster. */
static struct flow_next count(struct flow *flow)
{
	struct renamer *renamer = flow->owner;
	enum err fault = ERR_NONE;

	for (unsigned i = 0; i < renamer->chosen_count; i++) {
		const struct rename_item *item = renamer->chosen[i];
		enum err err = renamer->batch.at[i].err;

		if (!err || err == ERR_NOTFOUND || err == ERR_STALE)
			renamer->has_changed = true;
		else if (refusal(renamer->kind, err))
			leave(renamer, item->name, refusal(renamer->kind, err));
		else
			fault = err;
		if (!err && item->is_of_source)
			login_follower_check(flow->node, item->new_name);
	}
	renamer->chosen_count = 0;
	CRASH_POINT("domain_rename_batch");
	if (renamer->call)
		admin_progress_step(renamer->call,
				    slice_str(kinds[renamer->kind].name),
				    renamer->next, renamer->items.count);
	return flow_check(flow, fault, CHOOSE);
}

/* ---- the end ---- */

static struct flow_next end_round(struct flow *flow)
{
	struct renamer *renamer = flow->owner;
	const struct directory_domain_rename command = {
		.step = DOMAIN_RENAME_END,
		.domains = renamer->rename,
	};

	if (renamer->has_changed && ++renamer->rounds < ROUNDS_MAX)
		return flow_go(flow, BEGIN_ROUND);
	if (renamer->has_changed)
		leave(renamer, renamer->rename.from, "it keeps getting names");
	if (renamer->left > 0)
		return flow_end(flow, ERR_NONE);
	return flow_propose(
		flow, 0, DIRECTORY_DOMAIN_RENAME,
		directory_domain_rename_encode(&command, flow_command(flow)),
		ENDED);
}

static struct flow_next ended(struct flow *flow)
{
	struct renamer *renamer = flow->owner;

	if (flow->err != ERR_INUSE)
		return flow_end(flow,
				flow->err == ERR_STALE ? ERR_END : flow->err);
	renamer->has_changed = true;
	return flow_go(flow, END_ROUND);
}

static const struct flow_step steps[] = {
	[BEGIN_ROUND] = { "check the cluster", begin_round, THEN(REFRESH) },
	[REFRESH] = { "refresh the directory", refresh,
		      THEN(SEARCH, END_ROUND) },
	[SEARCH] = { "find the old names", search, THEN(CHOOSE), WAITS_LONG },
	[CHOOSE] = { "choose a batch", choose,
		     THEN(ASKED_OLD, PROPOSE, REFRESH), WAITS_LONG },
	[ASKED_OLD] = { "ask a source for the new name", asked_old,
			THEN(ASKED_NEW, CHOOSE), TAKES_ERRORS, WAITS_LONG },
	[ASKED_NEW] = { "compare the ids", asked_new, THEN(CHOOSE),
			TAKES_ERRORS },
	[PROPOSE] = { "commit the batch", propose, THEN(COUNT) },
	[COUNT] = { "rename a batch", count, THEN(CHOOSE) },
	[END_ROUND] = { "end the rename", end_round, THEN(BEGIN_ROUND, ENDED) },
	[ENDED] = { "end the rename", ended, THEN(END_ROUND), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a domain's rename", steps);

struct flow_next renamer_await(struct flow *flow, struct renamer *renamer,
			       unsigned next)
{
	renamer->reasons = json_array();
	return flow_call_for(flow, &table, renamer, next);
}

void renamer_fini(struct renamer *renamer)
{
	json_decref(renamer->reasons);
	rename_items_fini(&renamer->items);
	command_batch_clear(&renamer->batch);
	*renamer = (struct renamer){ 0 };
}

/* ---- the job ---- */

struct domain_renamer {
	struct job job;
	unsigned attendants;
	struct arena names;
	struct renamer renamer;
};

/* It also takes the names for the run. */
static bool is_wanted(struct job *job)
{
	struct domain_renamer *state = job->state;
	struct domain_rename *rename = &state->renamer.rename;
	struct store_txn *txn;
	bool runs;

	if (state->attendants > 0 || !node_read_begin(job->node, 0, &txn))
		return false;
	runs = domain_rename_get(txn, rename);
	if (runs) {
		rename->from = arena_slice(&state->names, rename->from);
		rename->to = arena_slice(&state->names, rename->to);
	}
	store_end(&txn);
	return runs;
}

static struct flow_next run(struct flow *flow)
{
	struct domain_renamer *state = flow->owner;

	return renamer_await(flow, &state->renamer, FLOW_DONE);
}

static const struct flow_step job_steps[] = {
	{ "rename a domain", run, THEN_END, WAITS_LONG },
};

static const struct flow_table job_table = FLOW_TABLE("a domain", job_steps);

static void end_run(struct job *job)
{
	struct domain_renamer *state = job->state;
	const json_t *first = json_array_get(state->renamer.reasons, 0);

	if (first)
		job_fail(job, ERR_INUSE, "%s: %s", field_string(first, "name"),
			 field_string(first, "reason"));
	if (!job->err) /* only a job that is not wanted is roused */
		job_run_within(job, JOB_DELAY_MS);
	renamer_fini(&state->renamer);
	arena_fini(&state->names);
	state->names = (struct arena){ 0 };
}

const struct job_type domain_renamer_job = {
	.name = "domain-rename",
	JOB_STATE(struct domain_renamer),
	.table = &job_table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = is_wanted,
	.rouses = JOB_ON(DIRECTORY_ADVANCED),
	.wakes = JOB_ON(LEADING) | JOB_ON(SETTINGS_CHANGED),
	.first_ms = JOB_DELAY_MS,
	.gather_ms = JOB_DELAY_MS,
	.longest_ms = JOB_BACKOFF_MAX_MS,
	.end = end_run,
};

void renamer_job_attend(const struct node *node, bool is_attended)
{
	struct domain_renamer *state = job_state(node, &domain_renamer_job);

	if (!state)
		return;
	if (is_attended)
		state->attendants++;
	else if (--state->attendants == 0)
		job_run_within(&state->job, JOB_DELAY_MS);
}
