/*
 * The sweeps of source_watch.h. A sweep visits one session loop after another:
 *
 *   collect  the tickets that are due, with one recheck for all that are alike
 *   ask      the sources, a few rechecks at a time
 *   settle   apply the answers to the sessions that are still there
 *
 * A sweep keeps no pointer to a session, as that may end at any time.
 */
#include "server/accounts/login/source_watch.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/tree.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/cluster_clock.h"
#include "node/flow/job.h"
#include "node/settings/source_settings.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/proxies.h"
#include "server/accounts/login/login.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_profile.h"

#define PAUSE_MIN_MS 500
#define SWEEPS_PER_RECHECK 20 /* at most */
#define LANES 2               /* logins need the other connections */

/* What is needed to repeat a login's question. */
struct source_ticket {
	struct source_ticket *next; /* a proxy and its user have one each */
	struct sha256 key;          /* of all that the answer depends on */
	struct external_origin origin;
	unsigned source; /* those of enum external_source that have the user */
	struct buf name; /* that was found */
	struct buf account;
	bool has_stamp;
	struct sha256 stamp; /* of the hash that the password has matched */
	uint64_t state;      /* of source_watch_state; or 0 */
	uint64_t identity;   /* or 0 */
	bool is_unlisted;
	uint64_t checked_ms;
};

struct recheck {
	struct tree_node node; /* first, for casts */
	struct sha256 key;
	struct external_origin origin;
	struct slice name;
	struct slice account;
	unsigned source; /* the ticket's, and then the answer's */
	const char *why; /* the sessions must end; or NULL */
	bool has_stamp;
	struct sha256 stamp;
	bool is_found;
	bool is_unlisted;
	uint64_t identity;
	uint64_t states[2]; /* indexed by whether it is for the account page */
};

struct lane {
	struct source_watch *watch;
	struct recheck *recheck;
	struct external_ask ask;
	char client[IO_ADDR_TEXT_MAX];
};

struct source_watch {
	struct job job;

	/* of the sweep, on the loop that it visits */
	struct task task;
	unsigned loop;
	uint64_t interval_ms;
	struct arena arena;
	struct tree rechecks;
	struct tree_node *next;
	struct lane lanes[LANES];
	unsigned asking;
};

/* ---- tickets ---- */

/* Panels have a switch for each of Dovecot's services. DAV counts as IMAP. */
static const char *service_of(const struct login *login)
{
	static const char *const services[] = { "pop3", "sieve", "smtp",
						"lmtp" };

	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (strcmp(login->link->client.protocol, services[i]) == 0)
			return services[i];
	if (login->serves == PROTOCOL_SMTP)
		return "smtp";
	return login->serves == PROTOCOL_POP3 ? "pop3" : "imap";
}

/* The status page needs the user's own password, as the account page does. */
static const char *password_service_of(const struct login *login)
{
	if (login->serves == PROTOCOL_ACCOUNT ||
	    (login->elsewhere && !login->serves))
		return "account";
	return login->serves == PROTOCOL_DAV ? "dav" : NULL;
}

struct external_origin source_origin_of(const struct login *login)
{
	const struct server_link *link = login->link;
	const struct client *client = &link->client;
	struct external_origin origin = {
		.service = service_of(login),
		.secured = "",
		.password_service = password_service_of(login),
		.addr = client->addr,
		.real_addr = client->addr,
	};
	struct io_tls_info tls;

	if (proxies_hide_client(link->loop->node->settings, &client->addr,
				&client->proxied.via))
		origin.addr = (struct io_addr){ .kind = IO_ADDR_NONE };
	if (login->role == LOGIN_ROLE_SUBMISSION && !login->serves) {
		origin.secured = client->proxied.tls ? "secured" : "";
		return origin;
	}
	if (client->proxied.via.kind != IO_ADDR_NONE)
		origin.real_addr = client->proxied.via;
	if (login->role == LOGIN_ROLE_DELIVERY)
		return origin;
	if (client->proxied.tls ||
	    (link->stream && io_stream_tls(link->stream, &tls)))
		origin.secured = "TLS";
	else if (io_addr_is_local(&client->addr))
		origin.secured = "secured";
	/* An MTA does not say how its client is secured. */
	if (login->role == LOGIN_ROLE_SUBMISSION && origin.secured[0])
		origin.secured = "secured";
	return origin;
}

static void set_source(struct source_ticket *ticket, unsigned source)
{
	const char *purpose = ticket->origin.password_service;
	char addr[IO_ADDR_TEXT_MAX];
	char real_addr[IO_ADDR_TEXT_MAX];
	struct buf text = { 0 };

	ticket->source = source;
	io_addr_host(&ticket->origin.addr, addr);
	io_addr_host(&ticket->origin.real_addr, real_addr);
	buf_printf(&text, "%u %s %s %s %s %s %s\n%s", source,
		   purpose ? purpose : "", ticket->origin.service,
		   ticket->origin.secured, addr, real_addr,
		   buf_cstr(&ticket->name), buf_cstr(&ticket->account));
	sha256(buf_slice(&text), &ticket->key);
	buf_fini(&text);
}

static struct source_ticket *add_ticket(const struct login *login,
					unsigned source, struct slice name,
					struct slice account)
{
	struct source_ticket *ticket = mem_zalloc(1, sizeof(*ticket));

	ticket->origin = source_origin_of(login);
	ticket->checked_ms =
		clock_mono_ms(io_loop_clock(login->link->loop->io));
	buf_add_slice(&ticket->name, name);
	buf_add_slice(&ticket->account, account);
	set_source(ticket, source);
	ticket->next = login->link->client.tickets;
	login->link->client.tickets = ticket;
	return ticket;
}

static void add_answer(const struct login *login,
		       const struct external_answer *answer, bool keeps_state)
{
	struct source_ticket *ticket;

	/* A password may open an account that this source cannot look up. */
	if (answer->err || answer->count != 1 ||
	    answer->source == EXTERNAL_HTTP_PASSWORD)
		return;
	ticket = add_ticket(login, answer->source | answer->lister,
			    answer->found, answer->users->name);
	ticket->is_unlisted = answer->is_unlisted;
	ticket->identity = login_identity_shown(answer);
	ticket->has_stamp = answer->needs_hashing;
	if (ticket->has_stamp)
		sha256(answer->hash, &ticket->stamp);
	if (keeps_state)
		ticket->state = login_source_state(
			answer, login->serves == PROTOCOL_ACCOUNT);
}

void source_watch_add(const struct login *login, const struct external_ask *ask)
{
	add_answer(login, &ask->answer, ask->question.wants_identity);
}

/* The proxy has not used the user's password, so that may change. */
void source_watch_add_target(const struct login *login,
			     const struct external_ask *ask)
{
	add_answer(login, &ask->answer, false);
}

uint64_t source_watch_state(const struct client *client)
{
	return client->tickets ? client->tickets->state : 0;
}

void source_watch_add_foreign(const struct login *login, struct slice user)
{
	if (source_settings_find_users(login->link->loop->node->settings))
		add_ticket(login, 0, user, user)->checked_ms = 0;
}

void source_watch_remove(struct client *client)
{
	for (struct source_ticket *ticket; (ticket = client->tickets);) {
		client->tickets = ticket->next;
		buf_fini(&ticket->name);
		buf_fini(&ticket->account);
		mem_free(ticket);
	}
}

/* ---- settle ---- */

static struct server_loop *loop_of(const struct source_watch *watch)
{
	return watch->job.node->server->loops[watch->loop];
}

/*
 * Returns why the session must end, or NULL. A login since the sweep began may
 * be newer than the answer.
 */
static const char *settle_ticket(const struct source_watch *watch,
				 struct source_ticket *ticket, bool is_page)
{
	const struct recheck *recheck;
	const struct tree_node *node;
	const char *why;

	if (ticket->checked_ms >= watch->job.began_ms)
		return NULL;
	node = tree_find(&watch->rechecks, &ticket->key);
	if (!node)
		return NULL;
	recheck = (const struct recheck *)node;
	ticket->checked_ms = watch->job.began_ms;
	if (ticket->source != recheck->source)
		set_source(ticket, recheck->source);
	why = recheck->why;
	if (!why && ticket->has_stamp && recheck->has_stamp &&
	    memcmp(&ticket->stamp, &recheck->stamp, sizeof(ticket->stamp)) != 0)
		why = "the password was changed";
	if (!why && ticket->state != 0 && recheck->is_found &&
	    ticket->state != recheck->states[is_page])
		why = "the password was changed, or the user was replaced";
	if (!why && ticket->identity != 0 && recheck->identity != 0 &&
	    ticket->identity != recheck->identity &&
	    watch->job.node->settings->check_identity)
		why = "the user was replaced";
	return why;
}

static void settle_link(const struct source_watch *watch,
			struct server_link *link)
{
	bool is_page = link->client.login_protocol == PROTOCOL_ACCOUNT;
	const char *why = NULL;

	for (struct source_ticket *ticket = link->client.tickets;
	     ticket && !why; ticket = ticket->next)
		why = settle_ticket(watch, ticket, is_page);
	if (why)
		dialog_end(container_of(link, struct dialog, head), why);
}

static void sweep_end(struct task *task)
{
	flow_resume(&container_of(task, struct source_watch, task)->job.flow,
		    ERR_NONE);
}

static void collect(struct task *task);

static void settle(struct task *task)
{
	struct source_watch *watch =
		container_of(task, struct source_watch, task);
	bool stopped = watch->job.node->stopping;

	if (!stopped && !tree_empty(&watch->rechecks)) {
		LIST_FOREACH_SAFE (&loop_of(watch)->links, it)
			settle_link(watch,
				    LIST_ENTRY(it, struct server_link, link));
	}
	arena_fini(&watch->arena);
	if (!stopped && ++watch->loop < watch->job.node->server->loop_count)
		task_post(loop_of(watch)->executor, task, collect);
	else
		task_post(io_loop_executor(watch->job.node->main), task,
			  sweep_end);
}

/* ---- ask ---- */

static void take_answer(struct recheck *recheck,
			const struct external_answer *answer)
{
	bool is_same = !answer->err && answer->count == 1 &&
		       user_names_are_alike(answer->users->name,
					    recheck->account, SLICE_NONE);

	if (answer->err == ERR_UNAVAILABLE || answer->source == 0)
		return;
	if (is_same) {
		recheck->source = answer->source | answer->lister;
		recheck->is_found = true;
		recheck->identity = login_identity_shown(answer);
		recheck->states[false] = login_source_state(answer, false);
		recheck->states[true] = login_source_state(answer, true);
		recheck->has_stamp = answer->has_hash_field;
		sha256(answer->hash, &recheck->stamp);
	} else if (recheck->source != 0) {
		recheck->why = "the account was disabled or removed";
	}
}

static void answered(struct task *task);

static void ask_next(struct lane *lane)
{
	struct source_watch *watch = lane->watch;
	struct recheck *recheck;

	if (!watch->next || watch->job.node->stopping) {
		if (--watch->asking == 0)
			task_post(loop_of(watch)->executor, &watch->task,
				  settle);
		return;
	}
	recheck = lane->recheck = TREE_ENTRY(watch->next, struct recheck, node);
	watch->next = tree_next(watch->next);
	lane->ask.home = loop_of(watch)->executor;
	lane->ask.done = answered;
	lane->client[0] = '\0';
	if (recheck->origin.addr.kind == IO_ADDR_IPV4 ||
	    recheck->origin.addr.kind == IO_ADDR_IPV6)
		io_addr_host(&recheck->origin.addr, lane->client);
	lane->ask.question = (struct external_question){
		.names = { { recheck->name, EXTERNAL_NAME },
			   { recheck->account, EXTERNAL_ACCOUNT } },
		.count = 2,
		.origin = recheck->origin,
		.skips = recheck->source ? ~recheck->source
					 : EXTERNAL_LDAP | EXTERNAL_PAM,
		.skips_groups = true,
		.is_unlisted = recheck->is_unlisted,
		.wants_identity = true,
		.client = slice_str(lane->client),
		.is_optional = true,
		.enabled_at_s = node_time_ms(watch->job.node) / 1000,
	};
	external_ask(watch->job.node, &lane->ask);
}

static void answered(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, ask.task);

	take_answer(lane->recheck, &lane->ask.answer);
	arena_fini(&lane->ask.answer.arena);
	ask_next(lane);
}

/* ---- collect ---- */

static void add_if_due(struct source_watch *watch,
		       const struct source_ticket *ticket)
{
	struct recheck *recheck;

	if (ticket->checked_ms + watch->interval_ms > watch->job.began_ms ||
	    tree_find(&watch->rechecks, &ticket->key))
		return;
	recheck = ARENA_NEW(&watch->arena, struct recheck);
	recheck->key = ticket->key;
	recheck->origin = ticket->origin;
	recheck->source = ticket->source;
	recheck->is_unlisted = ticket->is_unlisted;
	recheck->name = arena_slice(&watch->arena, buf_slice(&ticket->name));
	recheck->account =
		arena_slice(&watch->arena, buf_slice(&ticket->account));
	(void)tree_insert(&watch->rechecks, &recheck->node);
}

static void collect(struct task *task)
{
	struct source_watch *watch =
		container_of(task, struct source_watch, task);

	tree_init(&watch->rechecks, sha256_compare,
		  TREE_KEY(struct recheck, node, key));
	LIST_FOREACH (&loop_of(watch)->links, it) {
		const struct source_ticket *ticket =
			LIST_ENTRY(it, struct server_link, link)
				->client.tickets;

		for (; ticket; ticket = ticket->next)
			add_if_due(watch, ticket);
	}
	watch->next = tree_first(&watch->rechecks);
	watch->asking = LANES;
	for (unsigned i = 0; i < LANES; i++) {
		watch->lanes[i].watch = watch;
		ask_next(&watch->lanes[i]);
	}
}

/* ---- the job ---- */

static struct flow_next begin_sweep(struct flow *flow)
{
	struct source_watch *watch = flow->owner;
	uint64_t interval_ms = flow->node->settings->sources.recheck_ms;
	uint64_t pause_ms = interval_ms / SWEEPS_PER_RECHECK;

	job_run_within(&watch->job,
		       pause_ms > PAUSE_MIN_MS ? pause_ms : PAUSE_MIN_MS);
	watch->interval_ms = interval_ms;
	watch->loop = 0;
	task_post(loop_of(watch)->executor, &watch->task, collect);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "visit the sessions", begin_sweep, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a recheck", steps);

static bool rechecks(struct job *job)
{
	const struct settings *settings = job->node->settings;

	return settings->sources.recheck_ms > 0 &&
	       login_settings_are_external(settings);
}

const struct job_type source_watch_job = {
	.name = "session-accounts",
	JOB_STATE(struct source_watch),
	.table = &table,
	.is_wanted = rechecks,
	.wakes = JOB_ON(RELOADED) | JOB_ON(SETTINGS_CHANGED),
};
