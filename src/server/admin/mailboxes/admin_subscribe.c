/*
 * mailbox shares, subscribe and unsubscribe.
 *
 * Each user and folder takes one SUBSCRIBE. After a failure, repeating the
 * request is safe.
 */
#include "base/slice_set.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/folder_move.h"
#include "node/flow/command_batch.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/mail/mailbox/mail_find.h"

#define FAILURES_LISTED_MAX 1000
#define PAGE_CHECKS_MAX 2000 /* pairs of a user and a folder, in one read */

static struct actor actor_of(const struct admin_call *call,
			     struct store_txn *txn,
			     const struct directory_user *user)
{
	return actor_user(txn, user_names_site(call->node->settings),
			  user->name, user->id, PROOF_LOGIN);
}

static bool may_list(struct store_txn *txn, const struct actor *actor,
		     struct slice name)
{
	struct directory_mailbox mailbox;
	struct permit permit;

	if (!directory_mailbox_find(txn, name, &mailbox) ||
	    mailbox.is_collection || directory_is_quarantined(&mailbox))
		return false;
	permit =
		permit_without_powers(permit_for_mailbox(txn, actor, &mailbox));
	return permit_allows(&permit, ACTION_LIST);
}

/* ---- shares ---- */

struct shares {
	const struct admin_call *call;
	struct directory_user user;
	struct actor actor;
	struct namespace_view view;
	struct slice_set seen;
	json_t *items;
};

static bool add_share(void *arg, const struct access *access, struct slice name)
{
	struct shares *shares = arg;
	struct buf folder = { 0 };

	if (slice_set_add(&shares->seen, name) &&
	    may_list(access->txn, &shares->actor, name) &&
	    namespace_to_client(&shares->view, name, &folder) &&
	    admin_list_matches(shares->call, buf_slice(&folder)))
		field_append(
			shares->items,
			FIELDS("name", name, "folder", buf_slice(&folder),
			       "subscribed",
			       directory_is_subscribed(access->txn,
						       shares->user.id, name)));
	buf_fini(&folder);
	return true;
}

static void list_shares(struct admin_call *call, struct store_txn *txn,
			struct admin_page *page)
{
	const struct settings *settings = call->node->settings;
	const struct access access = { txn, admin_name(call),
				       user_names_default_domain(settings) };
	struct shares shares = { .call = call, .items = page->items };

	if (!directory_user_find(txn, access.user, &shares.user))
		return;
	shares.actor = actor_of(call, txn, &shares.user);
	user_names_view(settings, access.user, &shares.view);
	mail_find_shares(call->node, &access, &call->arena, add_share, &shares);
	slice_set_fini(&shares.seen);
}

void admin_mailbox_shares(struct admin_call *call)
{
	if (admin_read_end(call))
		admin_list(call, "mailboxes", list_shares);
}

/* ---- subscribe and unsubscribe ---- */

struct job {
	bool subscribes;
	struct buf *why;
	struct buf *folders; /* to subscribe; these are lists of people.h */
	struct buf *users;
	struct slice unread; /* the rest of `users` */
	uint64_t named;      /* the first ones, whom the request has named */
	uint64_t selected;
	bool skips_privileged;
	uint64_t read;
	struct buf *pairs;   /* a user, a folder, a user, ... */
	struct slice unsent; /* the rest of `pairs` */
	struct slice sent[COMMAND_BATCH_MAX]; /* the user of each command */
	struct command_batch batch;
	bool is_listed; /* some user may list some folder */
	uint64_t changed;
	struct slice_set failed;
	json_t *failures;
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	command_batch_clear(&job->batch);
	slice_set_fini(&job->failed);
}

static void note_failure(struct job *job, struct slice user, const char *reason)
{
	if (slice_set_add(&job->failed, user) &&
	    json_array_size(job->failures) < FAILURES_LISTED_MAX)
		field_append(job->failures,
			     FIELDS("user", user, "reason", reason));
}

static void select_user(const struct admin_call *call, struct store_txn *txn,
			struct slice user, struct slice_set *seen)
{
	struct job *job = call->state;

	if (!admin_is_within(call, user) || !slice_set_add(seen, user))
		return;
	if (!admin_may_reach(&call->caller, txn, user)) {
		job->skips_privileged = true;
		return;
	}
	people_list_add(job->users, user);
	job->selected++;
}

static enum err select_named(const struct admin_call *call,
			     struct store_txn *txn, struct slice_set *seen)
{
	struct job *job = call->state;
	struct directory_user user;
	const json_t *typed;

	FIELD_EACH (json_object_get(call->args, "users"), typed) {
		if (!user_names_resolve(call->node->settings, txn,
					field_slice(typed), &user)) {
			buf_printf(job->why, "user \"%.*s\" does not exist",
				   SLICE_FMT(field_slice(typed)));
			return ERR_NOTFOUND;
		}
		select_user(call, txn, user.name, seen);
	}
	job->named = job->selected;
	return ERR_NONE;
}

static enum err select_group(const struct admin_call *call,
			     struct store_txn *txn, struct slice_set *seen)
{
	struct slice typed = admin_text_or_none(call, "group");
	struct job *job = call->state;
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf name = { 0 };
	enum err err = ERR_NOTFOUND;

	if (!roster_name_resolve(
		    txn, ROSTER_GROUP, typed,
		    user_names_default_domain(call->node->settings), &name,
		    job->why)) {
		roster_walk_members(&walk, txn, ROSTER_GROUP, buf_slice(&name));
		for (; roster_next(&walk, &entry); err = ERR_NONE)
			select_user(call, txn, entry.user, seen);
		directory_walk_end(&walk);
	}
	buf_fini(&name);
	buf_clear(job->why);
	if (err)
		buf_printf(job->why, "group \"%.*s\" does not exist",
			   SLICE_FMT(typed));
	return err;
}

static void select_folders(const struct admin_call *call, struct store_txn *txn)
{
	struct job *job = call->state;
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	people_list_add(job->folders, admin_name(call));
	if (!admin_given(call, "subfolders"))
		return;
	folder_move_walk_below(&walk, txn, admin_name(call));
	while (directory_mailbox_next(&walk, &mailbox))
		people_list_add(job->folders, mailbox.name);
	directory_walk_end(&walk);
}

static enum err select_all(struct flow *flow, struct store_txn *txn)
{
	const struct admin_call *call = flow->owner;
	struct job *job = call->state;
	struct slice_set seen = { 0 };
	struct directory_walk walk;
	struct slice name;
	enum err err = select_named(call, txn, &seen);

	if (!err && admin_given(call, "group"))
		err = select_group(call, txn, &seen);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (admin_given(call, "all") &&
	       directory_user_next_name(&walk, &name))
		select_user(call, txn, name, &seen);
	directory_walk_end(&walk);
	slice_set_fini(&seen);
	job->unread = buf_slice(job->users);
	if (job->subscribes)
		select_folders(call, txn);
	return err;
}

static void add_pair(struct job *job, struct slice user, struct slice folder)
{
	people_list_add(job->pairs, user);
	people_list_add(job->pairs, folder);
}

/* These two return the number of folders that they have checked. */
static size_t plan_additions(const struct admin_call *call,
			     struct store_txn *txn,
			     const struct directory_user *user)
{
	struct job *job = call->state;
	const struct actor actor = actor_of(call, txn, user);
	struct slice folders = buf_slice(job->folders);
	struct namespace_view view;
	struct buf shown = { 0 };
	struct slice folder;
	bool is_listed = false;
	size_t checks = 0;

	user_names_view(call->node->settings, user->name, &view);
	for (; people_list_next(&folders, &folder); checks++) {
		buf_clear(&shown);
		if (!may_list(txn, &actor, folder) ||
		    !namespace_to_client(&view, folder, &shown))
			continue;
		is_listed = true;
		if (!directory_is_subscribed(txn, user->id, folder))
			add_pair(job, user->name, folder);
	}
	buf_fini(&shown);
	if (!is_listed && job->read <= job->named)
		note_failure(job, user->name, "may not list the folder");
	job->is_listed |= is_listed;
	return checks;
}

static size_t plan_removals(const struct admin_call *call,
			    struct store_txn *txn,
			    const struct directory_user *user)
{
	struct slice top = admin_name(call);
	struct directory_walk walk;
	struct slice folder;
	size_t checks = 1;

	if (directory_is_subscribed(txn, user->id, top))
		add_pair(call->state, user->name, top);
	if (!admin_given(call, "subfolders"))
		return checks;
	directory_subscription_walk(&walk, txn, user->id, top);
	for (; directory_subscription_next(&walk, &folder) &&
	       slice_has_prefix(folder, top);
	     checks++)
		if (names_is_below(folder, top))
			add_pair(call->state, user->name, folder);
	directory_walk_end(&walk);
	return checks;
}

static size_t plan_user(const struct admin_call *call, struct store_txn *txn,
			struct slice name)
{
	struct job *job = call->state;
	size_t planned = job->pairs->len;
	struct directory_backend backend;
	struct directory_user user;
	size_t checks;

	if (!directory_user_find(txn, name, &user)) {
		note_failure(job, name, "was renamed or removed meanwhile");
		return 1;
	}
	checks = job->subscribes ? plan_additions(call, txn, &user)
				 : plan_removals(call, txn, &user);
	if ((job->pairs->len > planned || job->read <= job->named) &&
	    directory_user_home(txn, name, &backend) != DIRECTORY_HOME_LOCAL) {
		job->pairs->len = planned;
		note_failure(job, name,
			     "has the subscriptions on a foreign backend");
	}
	return checks;
}

static enum err plan_page(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);
	struct slice name;
	size_t checks = 0;

	buf_clear(job->pairs);
	while (checks < PAGE_CHECKS_MAX &&
	       people_list_next(&job->unread, &name)) {
		job->read++;
		checks += plan_user(flow->owner, txn, name);
	}
	job->unsent = buf_slice(job->pairs);
	return ERR_NONE;
}

enum {
	SELECT,
	PLAN,
	PROPOSE,
	COUNT
};

static struct flow_next select_step(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, select_all, PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (job->unread.len == 0)
		return flow_end(flow, ERR_NONE);
	if (job->read > 0)
		admin_progress_step(flow->owner, SLICE_LIT("users"), job->read,
				    job->selected);
	return flow_read_on_pool(flow, 0, plan_page, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct directory_subscribe change = { .subscribed = job->subscribes };

	if (flow->node->stopping || admin_is_gone(flow->owner))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (job->unsent.len == 0)
		return flow_go(flow, PLAN);
	command_batch_clear(&job->batch);
	while (job->batch.count < COMMAND_BATCH_MAX &&
	       people_list_next(&job->unsent, &change.user) &&
	       people_list_next(&job->unsent, &change.name)) {
		struct batched_command *command;

		job->sent[job->batch.count] = change.user;
		command = command_batch_add(&job->batch, DIRECTORY_SUBSCRIBE);
		command->err =
			directory_subscribe_encode(&change, &command->body);
	}
	return command_batch_await(flow, &job->batch, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct job *job = admin_state(flow);
	enum err fault = ERR_NONE;

	for (unsigned i = 0; i < job->batch.count; i++) {
		enum err err = job->batch.at[i].err;

		if (!err)
			job->changed++;
		else if (err == ERR_LIMIT)
			note_failure(job, job->sent[i],
				     "has 20,000 subscriptions already");
		else if (err == ERR_NOTFOUND)
			note_failure(job, job->sent[i],
				     "was renamed or removed meanwhile");
		else
			fault = err;
		if (err_outcome(err) == OUTCOME_UNKNOWN)
			admin_outcome_unknown(flow->owner);
	}
	return flow_check(flow, fault, PROPOSE);
}

_Static_assert(DIRECTORY_SUBSCRIPTIONS_MAX == 20000, "count names the limit");

static const struct flow_step steps[] = {
	[SELECT] = { "select the users", select_step, THEN(PLAN) },
	[PLAN] = { "check a page of them", plan, THEN(PROPOSE) },
	[PROPOSE] = { "commit subscriptions", propose, THEN(PLAN, COUNT) },
	[COUNT] = { "count them", count, THEN(PROPOSE) },
};

/* A domain's administrator must not learn which private folders exist. */
static void finish(struct admin_call *call)
{
	struct job *job = call->state;
	enum err err = call->flow.err;

	if (err && job->why->len > 0) {
		admin_fail(call, err, "%s", buf_cstr(job->why));
	} else if (err) {
		admin_fail(call, err,
			   "cannot change all subscriptions: %s; run the "
			   "command again",
			   err_text(err));
	} else if (job->subscribes && !job->is_listed) {
		admin_fail(call, ERR_NOTFOUND,
			   "the mailbox \"%.*s\" does not exist, or none of "
			   "these users may list it",
			   SLICE_FMT(admin_name(call)));
	} else {
		if (job->skips_privileged)
			admin_warn(call, "the subscriptions of administrators "
					 "and service accounts are unchanged");
		admin_shortfall(call, "incomplete",
				slice_set_count(&job->failed),
				"some users were left out");
		admin_ok(call, FIELDS("changed", job->changed, "failures",
				      json_incref(job->failures)));
	}
}

static void start(struct admin_call *call, bool subscribes)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);

	job->subscribes = subscribes;
	job->why = admin_buf(call);
	job->folders = admin_buf(call);
	job->users = admin_buf(call);
	job->pairs = admin_buf(call);
	job->failures = admin_keep(call, json_array());
	if (names_check_foreign(admin_name(call)))
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" is not a valid mailbox name",
			   SLICE_FMT(admin_name(call)));
	else if (field_length(call->args, "users") == 0 &&
		 !admin_given(call, "group") && !admin_given(call, "all"))
		admin_fail(call, ERR_INVALID,
			   "no user is selected; name users, a group, or all");
	else
		admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_mailbox_subscribe(struct admin_call *call)
{
	start(call, true);
}

void admin_mailbox_unsubscribe(struct admin_call *call)
{
	start(call, false);
}
