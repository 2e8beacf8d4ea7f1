/*
 * One turn of a user (push.h). The states come from the job of an EventSource,
 * which runs without a client and ends after its first round.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/secrets/secrets.h"
#include "jmap/standard/get.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "server/protocols/jmap/push/identity.h"
#include "server/protocols/jmap/push/push.h"

/* What no event reports, such as a new share or a new alias, waits this long.
 */
#define POLL_MS (15 * 60000ull)
#define POLL_AGAIN_MS 60000 /* after one has failed */

/* After a round has failed. It doubles each time. */
#define RETRY_MS 500
#define RETRY_DOUBLINGS_MAX 7

/* Identities may come from LDAP, so a change of mail does not read them. */
#define MAIL_TYPES "Mailbox,Thread,Email,EmailDelivery,EmailSubmission,Quota"

struct push_round {
	struct jmap_request request;
	struct jmap_link link;
	struct push_user *user;
	bool is_idle;       /* another node pushes for the user, or none does */
	bool has_notes;     /* of subscriptions */
	bool has_read;      /* the states */
	bool reads_all;     /* of them */
	bool is_incomplete; /* some could not be read */
	bool lacks_key;     /* for a subscription */
	struct push_account *opening;
	struct buf changes;                    /* of notes */
	struct buf sent;                       /* the new JMAP_PUSH_SENT_NOTE */
	struct log_event *ends[JMAP_PUSH_MAX]; /* logged after those changes */
	size_t end_count;
};

enum {
	BEGIN,
	CHANGED,
	DECIDE,
	STEP,
	ASK,
	ANSWER
};

static struct push_round *round_of(struct flow *flow)
{
	return container_of(flow, struct push_round, request.flow);
}

/* ---- the subscriptions ---- */

static enum err find_user(struct flow *flow, struct store_txn *txn,
			  struct directory_user *user_r)
{
	struct push_round *round = round_of(flow);
	const struct jmap_context *context = &round->request.context;

	if (!directory_user_find(txn, context->user, user_r) ||
	    user_r->id != context->user_id)
		return ERR_GONE;
	round->is_idle =
		user_r->group == 0 || !node_leads(flow->node, user_r->group);
	return ERR_NONE;
}

static enum err read_leader(struct flow *flow, struct store_txn *txn)
{
	struct push_round *round = round_of(flow);
	struct directory_user user;

	round->has_notes =
		push_find_subscriber(flow->node, txn, round->user->id, NULL);
	return find_user(flow, txn, &user);
}

static struct flow_next begin(struct flow *flow)
{
	enum err err = flow_read(flow, 0, read_leader);

	return err || round_of(flow)->is_idle
		       ? flow_end(flow, err)
		       : flow_read_index(flow, 0, DECIDE);
}

static void change_note(struct push_round *round, struct slice name,
			struct slice value)
{
	const struct annotation_change change = { true, value.len == 0, name,
						  value };

	MUST(!annotation_change_add(&change, &round->changes));
}

/* NULL: the note is no subscription, or is to be deleted. */
static json_t *live_record(struct flow *flow, struct store_txn *txn,
			   const struct directory_user *user,
			   const struct annotation *entry)
{
	struct push_round *round = round_of(flow);
	struct slice id = slice_from(entry->name, strlen(PUSH_ANNOTATIONS));
	struct buf value = { 0 };
	enum err err =
		sealing_open(&flow->node->sealer, txn, entry->value, &value);
	json_t *record = jmap_push_record(id, buf_slice(&value));
	struct log_event event;
	const char *why;

	secret_fini(&value);
	round->lacks_key |= err == ERR_UNAVAILABLE;
	if (!record && err != ERR_GONE)
		return NULL;
	if (!record)
		why = "the key for secrets was lost";
	else if (jmap_push_expiry_s(record) <= round->request.context.now_s)
		why = "it has expired";
	else if (!push_login_is_valid(flow->node, txn, user, record))
		why = "its login is no longer valid";
	else if (push_subscription_of(round->user, id)->is_gone)
		why = "the receiver no longer knows it";
	else
		return record;
	json_decref(record);
	change_note(round, entry->name, SLICE_NONE);
	if (round->end_count < JMAP_PUSH_MAX) {
		log_event_begin(&event, "push_ended");
		log_event_text(&event, "subscription", id);
		log_event_text(&event, "user", user->name);
		log_event_str(&event, "reason", why);
		round->ends[round->end_count] =
			ARENA_NEW(&round->request.arena, struct log_event);
		*round->ends[round->end_count++] = event;
	}
	return NULL;
}

/* A verification is recorded before it is sent, so that no node repeats it. */
static void note_verification(struct push_round *round,
			      struct push_subscription *s, const char *sent)
{
	if (jmap_push_is_verified(s->record))
		return;
	s->needs_verification |= !jmap_is_among(sent, s->id.text);
	buf_printf(&round->sent, "%s ", s->id.text);
}

static enum err read_subscriptions(struct flow *flow, struct store_txn *txn)
{
	const struct slice sent_name =
		SLICE_LIT(PUSH_ANNOTATIONS JMAP_PUSH_SENT_NOTE);
	struct push_round *round = round_of(flow);
	struct slice sent = SLICE_NONE;
	struct directory_walk walk;
	struct directory_user user;
	struct annotation entry;
	enum err err = find_user(flow, txn, &user);
	unsigned count = 0;
	json_t *record;

	if (err || round->is_idle)
		return err;
	buf_clear(&round->user->pusher->identity);
	err = push_identity(flow->node, txn, &round->user->pusher->identity);
	if (err)
		return err;
	(void)annotation_find(txn, ANNOTATION_SERVER, user.id, sent_name,
			      &sent);
	annotation_walk(&walk, txn, ANNOTATION_SERVER, user.id,
			SLICE_LIT(PUSH_ANNOTATIONS));
	while (count < JMAP_PUSH_MAX && annotation_next(&walk, &entry)) {
		struct push_subscription *s;

		record = live_record(flow, txn, &user, &entry);
		if (!record)
			continue;
		count++;
		s = push_subscription_of(
			round->user,
			slice_from(entry.name, strlen(PUSH_ANNOTATIONS)));
		json_decref(s->record);
		s->record = record;
		s->is_listed = true;
		note_verification(
			round, s,
			arena_dup(&round->request.arena, sent.data, sent.len));
	}
	directory_walk_end(&walk);
	if (round->lacks_key)
		return ERR_UNAVAILABLE;
	if (!slice_eq(sent, buf_slice(&round->sent)))
		change_note(round, sent_name, buf_slice(&round->sent));
	round->has_notes = count > 0;
	mail_access_set_plain_user(&round->link.access,
				   &(struct login_user){ .name = user.name,
							 .id = user.id,
							 .group = user.group });
	return ERR_NONE;
}

static enum err load_subscriptions(struct flow *flow)
{
	struct push_round *round = round_of(flow);
	struct list *all = &round->user->subscriptions;
	enum err err;

	buf_clear(&round->changes);
	buf_clear(&round->sent);
	round->end_count = 0;
	round->request.context.now_s =
		(int64_t)(node_time_ms(flow->node) / 1000);
	LIST_FOREACH (all, it)
		LIST_ENTRY(it, struct push_subscription, link)->is_listed =
			false;
	err = flow_read(flow, 0, read_subscriptions);
	if (err || round->changes.len > 0)
		return err;
	LIST_FOREACH_SAFE (all, it) {
		struct push_subscription *s =
			LIST_ENTRY(it, struct push_subscription, link);

		if (!s->is_listed)
			push_subscription_free(s);
	}
	return ERR_NONE;
}

static struct flow_next changed(struct flow *flow)
{
	const struct push_round *round = round_of(flow);

	for (size_t i = 0; i < round->end_count; i++)
		log_event_write(round->ends[i], LOG_LEVEL_INFO);
	return flow_read_index(flow, 0, DECIDE);
}

static struct flow_next change_notes(struct flow *flow)
{
	const struct push_round *round = round_of(flow);
	const struct directory_annotate command = {
		.mailbox = ANNOTATION_SERVER,
		.user = round->request.context.user,
		.user_id = round->user->id,
		.changes = buf_slice(&round->changes)
	};

	return flow_propose(
		flow, 0, DIRECTORY_ANNOTATE,
		directory_annotate_encode(&command, flow_command(flow)),
		CHANGED);
}

static bool needs_states(const struct push_user *user)
{
	bool has_receiver = false;
	bool is_stale = push_now_ms(user->pusher) >= user->poll_at_ms;

	LIST_FOREACH (&user->subscriptions, it) {
		const struct push_subscription *s =
			LIST_ENTRY(it, struct push_subscription, link);

		has_receiver |= s->needs_verification ||
				jmap_push_is_verified(s->record);
	}
	LIST_FOREACH (&user->accounts, it)
		is_stale |= LIST_ENTRY(it, struct push_account, link)->is_stale;
	return has_receiver && is_stale;
}

static void begin_job(struct push_round *round)
{
	struct jmap_request *request = &round->request;
	struct push_user *user = round->user;
	struct mail_user *reader = &round->link.access.user;
	uint64_t now_ms = push_now_ms(user->pusher);

	round->has_read = true;
	round->reads_all = now_ms >= user->poll_at_ms;
	if (round->reads_all)
		user->poll_at_ms = now_ms + TUNED(push_poll_ms, POLL_MS);
	emails_names_view(request->flow.node->settings,
			  buf_slice(&reader->name), &reader->ns);
	request->route = (struct jmap_route){
		.endpoint = JMAP_EVENTS,
		.only_states = true,
		.types = round->reads_all ? SLICE_NONE : SLICE_LIT(MAIL_TYPES)
	};
	request->job =
		jmap_job_new(&request->context, &request->route, SLICE_NONE);
}

/* It runs again after the job, so nothing is sent for a revoked login. */
static struct flow_next decide(struct flow *flow)
{
	struct push_round *round = round_of(flow);
	struct push_user *user = round->user;
	enum err err = atomic_load(&user->pusher->is_on)
			       ? load_subscriptions(flow)
			       : ERR_CLOSED;

	if (err || round->is_idle)
		return flow_end(flow, err);
	user->is_served = true;
	if (round->changes.len > 0)
		return change_notes(flow);
	if (!round->has_read && needs_states(user)) {
		begin_job(round);
		return flow_go(flow, STEP);
	}
	LIST_FOREACH (&user->subscriptions, it) {
		struct push_subscription *s =
			LIST_ENTRY(it, struct push_subscription, link);

		push_post(s);
		push_schedule(user, (uint64_t)(jmap_push_expiry_s(s->record) -
					       round->request.context.now_s) *
					    1000);
	}
	return flow_end(flow, ERR_NONE);
}

/* ---- the job ---- */

static enum err step_work(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	while ((request->ask = jmap_job_step(request->job))) {
		struct jmap_ask *ask = request->ask;

		if (ask->kind == JMAP_ASK_NOTES) {
			ask->err = flow_read(flow, 0, jmap_port_notes);
		} else if (ask->kind == JMAP_ASK_VACATION) {
			ask->err = flow_read(flow, 0, jmap_port_vacation);
		} else {
			return ask->kind == JMAP_ASK_ACCOUNTS
				       ? flow_read(flow, 0, jmap_port_accounts)
				       : ERR_NONE;
		}
	}
	return ERR_NONE;
}

static struct flow_next step(struct flow *flow)
{
	struct push_round *round = round_of(flow);

	return flow_on_worker(flow, round->user->id, step_work, ASK);
}

/* Leaves only the stale accounts to the job. */
static void take_accounts(struct push_round *round,
			  struct jmap_ask_accounts *ask)
{
	size_t kept = 0;

	for (size_t i = 0; i < ask->count; i++) {
		struct push_account *account =
			push_account_of(round->user, &ask->list[i]);

		account->is_listed = true;
		if (account->is_stale || round->reads_all)
			ask->list[kept++] = ask->list[i];
	}
	ask->count = kept;
	LIST_FOREACH_SAFE (&round->user->accounts, it) {
		struct push_account *account =
			LIST_ENTRY(it, struct push_account, link);

		if (account->is_listed)
			account->is_listed = false;
		else
			push_account_free(account);
	}
}

static void take_states(struct push_round *round)
{
	const struct http_response *response =
		jmap_job_response(round->request.job);
	json_t *all = response->status != 200
			      ? NULL
			      : json_loadb((const char *)response->body.data,
					   response->body.len, 0, NULL);

	/* Mail is pushed without the identities while LDAP is down. */
	if (!all && round->reads_all)
		round->user->poll_at_ms =
			push_now_ms(round->user->pusher) + POLL_AGAIN_MS;
	round->is_incomplete |= !all;
	LIST_FOREACH (&round->user->accounts, it) {
		struct push_account *account =
			LIST_ENTRY(it, struct push_account, link);
		json_t *states = json_object_get(
			all, jmap_number_id(JMAP_ACCOUNT_LETTER, account->root)
				     .text);

		account->is_stale |= !all;
		if (states)
			json_object_update(account->states, states);
	}
	json_decref(all);
}

static struct flow_next open_account(struct flow *flow, struct jmap_open *open)
{
	struct push_round *round = round_of(flow);

	round->opening = push_account_of(round->user, &open->account);
	round->opening->is_stale = false;
	return flow_call(flow, &jmap_port_open, ANSWER);
}

static struct flow_next ask(struct flow *flow)
{
	struct push_round *round = round_of(flow);
	struct jmap_ask *asked = round->request.ask;

	if (!atomic_load(&round->user->pusher->is_on))
		return flow_end(flow, ERR_CLOSED);
	if (!asked) {
		take_states(round);
		return flow_go(flow, DECIDE);
	}
	if (asked->kind == JMAP_ASK_ACCOUNTS) {
		take_accounts(round, &asked->accounts);
		return flow_go(flow, STEP);
	}
	if (asked->kind == JMAP_ASK_OPEN)
		return open_account(flow, asked->open.open);
	if (asked->kind == JMAP_ASK_QUOTA)
		return flow_call(flow, &jmap_port_quota, ANSWER);
	MUST(asked->kind == JMAP_ASK_ADDRESSES);
	return flow_call(flow, &jmap_port_addresses, ANSWER);
}

static struct flow_next answer(struct flow *flow)
{
	struct push_round *round = round_of(flow);
	struct jmap_request *request = &round->request;

	request->ask->err = flow->err;
	if (request->ask->kind != JMAP_ASK_OPEN)
		return flow_go(flow, STEP);
	if (!flow->err) {
		push_account_watch(round->opening, &request->sync);
	} else if (flow->err == ERR_NOTFOUND) {
		json_object_clear(round->opening->states);
	} else {
		round->opening->is_stale = round->is_incomplete = true;
	}
	return flow_go(flow, STEP);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "find the leader", begin, THEN(DECIDE) },
	[CHANGED] = { "read the changed notes", changed, THEN(DECIDE) },
	[DECIDE] = { "read the subscriptions", decide, THEN(CHANGED, STEP) },
	[STEP] = { "run the job", step, THEN(ASK) },
	[ASK] = { "read the states", ask, THEN(DECIDE, STEP, ANSWER),
		  WAITS_LONG },
	[ANSWER] = { "take them", answer, THEN(STEP), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a JMAP push", steps);

/* ---- life ---- */

static void free_round(struct push_round *round)
{
	struct jmap_request *request = &round->request;

	jmap_job_free(&request->job);
	buf_fini(&request->bytes);
	query_fini(&request->query);
	usage_sum_fini(&request->usage);
	ldap_addresses_fini(&request->claimed);
	address_owners_fini(&request->owners);
	arena_fini(&request->scratch);
	arena_fini(&request->arena);
	mail_access_logout(&round->link.access);
	arena_fini(&round->link.accounts.arena);
	buf_fini(&round->link.accounts.list);
	buf_fini(&round->changes);
	buf_fini(&round->sent);
	mem_free(round);
}

static void ended(struct flow *flow)
{
	struct push_round *round = round_of(flow);
	struct push_user *user = round->user;
	bool keeps = flow->err ? flow->err != ERR_GONE : round->has_notes;

	if (flow->err && round->has_read)
		user->poll_at_ms = 0;
	if (round->is_idle || !keeps)
		push_stop_serving(user);
	if (keeps && (flow->err || round->is_incomplete)) {
		push_schedule(user, (uint64_t)RETRY_MS << user->failures);
		user->failures += user->failures < RETRY_DOUBLINGS_MAX;
	} else if (keeps) {
		uint64_t now_ms = push_now_ms(user->pusher);

		user->failures = 0;
		push_schedule(user, user->poll_at_ms > now_ms
					    ? user->poll_at_ms - now_ms
					    : TUNED(push_poll_ms, POLL_MS));
	}
	free_round(round);
	push_round_ended(user, keeps);
}

void push_round_start(struct push_user *user)
{
	static const struct mail_hooks no_hooks = { .answered = NULL };
	struct push_round *round = user->round = mem_zalloc(1, sizeof(*round));
	struct jmap_request *request = &round->request;
	struct server_loop *loop = user->pusher->loop;

	round->user = user;
	request->link = &round->link;
	request->context = (struct jmap_context){
		.user = arena_slice(&request->arena, buf_slice(&user->name)),
		.user_id = user->id,
		.random = loop->node->random,
	};
	mail_access_init(&round->link.access, loop, &no_hooks);
	flow_init(&request->flow, loop->node, loop->io, request);
	flow_start(&request->flow, &table, ended);
}

void push_round_abandon(struct push_round *round)
{
	round->request.sync.is_abandoned = true;
}
