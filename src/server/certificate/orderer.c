/*
 * Runs an ACME order or inquiry (acme.h) when the schedule wants one
 * (schedule.h).
 *
 * An attempt is recorded as failed before the authority is contacted. If this
 * node dies, the next leader thus waits as after any failure, and then starts
 * an order of its own. An order goes on if its node merely stops leading.
 */
#include "server/certificate/orderer.h"

#include <stdio.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/random.h"
#include "base/text/units.h"
#include "cluster/directory/directory_fsm.h"
#include "io/net/http_client.h"
#include "io/tls/tls_key.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "node/flow/job.h"
#include "server/certificate/files.h"
#include "server/certificate/holder.h"
#include "server/certificate/schedule.h"
#include "server/core/conn/server.h"
#include "server/core/settings/majority.h"

#define LOOK_MS 500    /* while something is due */
#define IDLE_MS 600000 /* between two looks, at most */
#define REQUEST_MS 30000
#define AGAIN_MS 1000    /* after a failure of the directory */
#define OVERDUE_MS 60000 /* until an order that does not begin is a trouble */

/* A load balancer must find a node that has started, or the order fails. */
#define START_MS 10000

_Static_assert(ACME_ORDER_MS + REQUEST_MS < ACME_RETRY_MS,
	       "orders do not overlap");

/* What one attempt owns. */
struct run {
	const struct settings_acme *settings;
	struct acme_schedule schedule;
	uint64_t deadline_ms; /* monotonic */
	struct buf account_key;
	struct buf key;
	struct acme_order order;
	struct io_http_call call;
	struct io_tls_bundle bundle;
	struct certificate_publication publication;
	struct buf problem;
	uint64_t retry_after_ms;
};

struct acme_orderer {
	struct job job;
	uint64_t started_ms; /* monotonic */

	/* As of the last look */
	bool is_active; /* tls.acme is set, and `seen` is valid */
	struct acme_schedule seen;
	uint64_t overdue_since_ms; /* monotonic; 0: no order is overdue */

	struct io_http *http; /* NULL before the first order */
	struct run run;
};

static struct run *run_of(const struct flow *flow)
{
	return &((struct acme_orderer *)flow->owner)->run;
}

static bool leads(const struct node *node)
{
	return node_leads(node, 0) && !node->is_witness;
}

static bool wants_order(const struct node *node,
			const struct acme_schedule *schedule)
{
	return !schedule->is_off && node_time_ms(node) >= schedule->next_ms;
}

static bool wants_advice(const struct node *node,
			 const struct acme_schedule *schedule)
{
	return !schedule->is_off && node_time_ms(node) >= schedule->inquiry_ms;
}

static struct flow_next give_up(struct flow *flow, const char *problem)
{
	buf_add_str(&run_of(flow)->problem, problem);
	return flow_end(flow, ERR_CANNOT);
}

/* ---- the order ---- */

/* On a worker. Each node has an account of its own, so that key stays here. */
static enum err load_keys(struct flow *flow)
{
	struct run *run = run_of(flow);
	struct buf point = { 0 };
	enum err err =
		certificate_file_read(flow->node, CERTIFICATE_FILE_ACCOUNT,
				      &run->problem, &run->account_key);

	if (err == ERR_NOTFOUND ||
	    (!err && !io_tls_key_point(buf_slice(&run->account_key), &point))) {
		buf_clear(&run->problem);
		buf_clear(&run->account_key);
		io_tls_key_make(&run->account_key);
		err = certificate_file_write(
			flow->node, CERTIFICATE_FILE_ACCOUNT,
			buf_slice(&run->account_key), &run->problem);
	}
	buf_fini(&point);
	if (err)
		return err;
	io_tls_key_make(&run->key);
	acme_order_init(&run->order, run->settings,
			buf_slice(&run->account_key), buf_slice(&run->key),
			run->schedule.cert_id);
	return ERR_NONE;
}

/* On a worker. */
static enum err make_bundle(struct flow *flow)
{
	struct run *run = run_of(flow);
	const struct io_tls_text chain = { "the authority's response",
					   buf_slice(&run->order.chain) };
	const struct io_tls_text key = { "the order", buf_slice(&run->key) };
	struct certificate_record *record = &run->publication.record;
	enum err err =
		io_tls_bundle_make(&chain, &key, &run->problem, &run->bundle);

	if (err)
		return err;
	if (run->bundle.expires_ms <= node_time_ms(flow->node)) {
		buf_add_str(&run->problem, "the new certificate has expired "
					   "already; check the clock");
		return ERR_EXPIRED;
	}
	if (io_tls_verdict_describe(
		    &run->bundle.verdict, chain.name, node_time_ms(flow->node),
		    IO_TLS_BROKEN | IO_TLS_EXPIRED, &run->problem))
		return ERR_INVALID;
	certificate_record_of(&run->bundle, record);
	acme_order_digest(run->settings,
			  acme_all_names(run->settings) & ~run->order.invalid,
			  record->order);
	return ERR_NONE;
}

enum {
	KEYS,
	NEXT,
	PAUSE,
	SEND,
	STORE,
	STORED
};

static struct flow_next get_keys(struct flow *flow)
{
	if (run_of(flow)->order.settings) /* an inquiry needs none */
		return flow_go(flow, NEXT);
	return flow_on_pool(flow, load_keys, NEXT);
}

/* False: the attempt ends, and `problem` says why. */
static bool omit_names(const struct node *node, struct run *run)
{
	struct acme_order *order = &run->order;
	enum acme_omission verdict =
		acme_schedule_omit(&run->schedule, run->settings,
				   order->invalid, node_time_ms(node));

	if (verdict == ACME_OMIT) {
		acme_order_omit(order);
		return true;
	}
	buf_add_slice(&run->problem, buf_slice(&order->refusal));
	if (verdict == ACME_OMIT_LATER)
		buf_add_str(&run->problem, "; the present certificate stays "
					   "for now, as this may pass");
	return false;
}

static struct flow_next next_request(struct flow *flow)
{
	struct run *run = run_of(flow);
	struct acme_order *order = &run->order;
	struct acme_attempt *attempt = &run->schedule.attempt;

	if (order->outcome == ACME_INVALID_NAMES &&
	    !omit_names(flow->node, run))
		return flow_end(flow, ERR_CANNOT);
	switch (order->outcome) {
	case ACME_ADVISED:
		return flow_end(flow, ERR_NONE);
	case ACME_ISSUED:
		return flow_on_pool(flow, make_bundle, STORE);
	case ACME_FAILED:
		run->retry_after_ms = order->retry_after_ms;
		return give_up(flow, buf_cstr(&order->problem));
	case ACME_INVALID_NAMES:
	case ACME_SEND:
		break;
	}
	if (job_now_ms(job_of(flow)) + order->request.delay_ms >=
	    run->deadline_ms) {
		run->retry_after_ms = order->request.delay_ms;
		return give_up(flow, "the authority has not finished the order "
				     "in time");
	}
	if (order->has_finalized && !attempt->is_charged)
		acme_attempt_charge(attempt, node_time_ms(flow->node));
	else if (!order->request.publishes)
		return flow_go(flow, PAUSE);
	(void)snprintf(attempt->challenge, sizeof(attempt->challenge), "%s",
		       buf_cstr(&order->challenge));
	return acme_attempt_propose(flow, attempt, PAUSE);
}

static struct flow_next wait_to_send(struct flow *flow)
{
	return job_pause(flow, run_of(flow)->order.request.delay_ms, SEND);
}

static void responded(struct task *task)
{
	struct acme_orderer *orderer =
		container_of(task, struct acme_orderer, run.call.task);
	struct io_http_response *http = &orderer->run.call.response;
	const struct acme_response response = {
		.status = http->err ? 0 : http->status,
		.why = http->why,
		.body = buf_slice(&http->body),
		.nonce = http->headers[0],
		.location = http->headers[1],
		.retry_after_ms = http->retry_after_s * 1000ull,
	};

	acme_order_feed(&orderer->run.order, &response);
	buf_fini(&http->body);
	flow_resume(&orderer->job.flow, ERR_NONE);
}

static struct flow_next send_request(struct flow *flow)
{
	struct acme_orderer *orderer = flow->owner;
	struct run *run = &orderer->run;
	struct acme_request *next = &run->order.request;
	const struct io_http_request request = {
		.url = buf_cstr(&next->url),
		.content_type = next->body.len ? "application/jose+json" : NULL,
		.body = buf_slice(&next->body),
		.ca = run->settings->ca,
		.timeout_ms = REQUEST_MS,
		.reads = { "Replay-Nonce", "Location" },
	};

	if (flow->node->outbound_off)
		return give_up(flow, "outbound connections are off");
	if (!orderer->http)
		orderer->http = io_http_new("acme", 1);
	io_http_start(orderer->http, &request, &run->call, flow->home,
		      responded);
	return flow_wait(NEXT);
}

static void published(struct certificate_publication *publication)
{
	flow_resume(publication->owner, ERR_NONE);
}

static struct flow_next store(struct flow *flow)
{
	struct certificate_publication *publication =
		&run_of(flow)->publication;

	publication->bundle = &run_of(flow)->bundle;
	publication->done = published;
	publication->owner = flow;
	if (certificate_publish(flow->node->server->certificate, publication))
		return flow_wait(STORED);
	publication->err = ERR_BUSY;
	return flow_go(flow, STORED);
}

/* The certificate has counted against rate limits, so it is worth retries. */
static struct flow_next check_stored(struct flow *flow)
{
	struct run *run = run_of(flow);
	struct certificate_publication *result = &run->publication;

	if (!result->err)
		return flow_end(flow, ERR_NONE);
	if (job_now_ms(job_of(flow)) < run->deadline_ms)
		return job_pause(flow, AGAIN_MS, STORE);
	buf_printf(&run->problem, "cannot store the new certificate: %s",
		   result->why.len ? buf_cstr(&result->why)
				   : err_text(result->err));
	return flow_end(flow, result->err);
}

static const struct flow_step order_steps[] = {
	[KEYS] = { "make the keys", get_keys, THEN(NEXT) },
	[NEXT] = { "record the progress", next_request, THEN(PAUSE, STORE) },
	[PAUSE] = { "wait", wait_to_send, THEN(SEND), WAITS_LONG },
	[SEND] = { "ask the authority", send_request, THEN(NEXT), WAITS_LONG },
	[STORE] = { "store the certificate", store, THEN(STORED) },
	[STORED] = { "wait to try again", check_stored, THEN(STORE) },
};

static const struct flow_table order_table =
	FLOW_TABLE("an ACME order", order_steps);

/* ---- the attempt ---- */

enum {
	READ,
	BEGIN,
	INQUIRE,
	ADVISED,
	ORDER,
	JUDGE,
	REREAD,
	RECORD,
	RECORDED
};

static enum err read_schedule(struct flow *flow, struct store_txn *txn)
{
	struct run *run = run_of(flow);

	/* One master's old file must not change every node's certificate. */
	if (majority_opposes(flow->node, flow->node->settings, NULL,
			     CONFIG_ORDERS, txn) ||
	    run->settings != &flow->node->settings->tls_acme)
		return ERR_STALE;
	return acme_schedule_read(flow->node, run->settings, txn,
				  &run->schedule);
}

static struct flow_next read_directory(struct flow *flow)
{
	run_of(flow)->settings = &flow->node->settings->tls_acme;
	return flow_read_directory(flow, read_schedule, BEGIN);
}

static struct flow_next begin(struct flow *flow)
{
	const struct node *node = flow->node;
	struct run *run = run_of(flow);

	run->deadline_ms = job_now_ms(job_of(flow)) + ACME_ORDER_MS;
	if (leads(node) && wants_advice(node, &run->schedule) &&
	    !wants_order(node, &run->schedule)) {
		acme_advice_begin(&run->schedule.advice, node_time_ms(node));
		return acme_advice_propose(flow, &run->schedule.record,
					   &run->schedule.advice, INQUIRE);
	}
	if (!leads(node) || !wants_order(node, &run->schedule))
		return flow_end(flow, ERR_NONE);
	acme_schedule_begin(&run->schedule, node->identity.name,
			    node_time_ms(node));
	return acme_attempt_propose(flow, &run->schedule.attempt, ORDER);
}

static struct flow_next inquire(struct flow *flow)
{
	struct run *run = run_of(flow);

	acme_inquiry_init(&run->order, run->settings, run->schedule.cert_id);
	return flow_call(flow, &order_table, ADVISED);
}

/* A failure is no trouble, as the certificate is renewed without advice too. */
static struct flow_next record_advice(struct flow *flow)
{
	struct run *run = run_of(flow);

	if (run->order.outcome == ACME_SEND || flow->node->stopping)
		return flow_end(flow, flow->err);
	if (flow->err)
		LOG_DEBUG("no advice on the certificate's renewal: %s",
			  buf_cstr(&run->problem));
	acme_advice_end(&run->schedule.advice, &run->order,
			node_time_ms(flow->node),
			random_u64(flow->node->random));
	return acme_advice_propose(flow, &run->schedule.record,
				   &run->schedule.advice, FLOW_DONE);
}

static struct flow_next order(struct flow *flow)
{
	LOG_INFO("ordering a certificate for %s",
		 run_of(flow)->settings->names.at[0]);
	return flow_call(flow, &order_table, JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct run *run = run_of(flow);
	struct acme_attempt *attempt = &run->schedule.attempt;
	uint64_t time_ms = node_time_ms(flow->node);

	if (!flow->err) {
		acme_attempt_succeed(attempt, time_ms, &run->publication.record,
				     buf_cstr(&run->order.refusal));
		if (run->order.invalid)
			LOG_WARN("the new certificate lacks a name: %s",
				 attempt->problem);
		return flow_go(flow, REREAD);
	}
	if (run->problem.len == 0)
		buf_printf(&run->problem, "cannot write to the directory: %s",
			   err_text(flow->err));
	acme_attempt_fail(attempt, time_ms, buf_cstr(&run->problem),
			  run->retry_after_ms);
	job_fail(job_of(flow), flow->err, "%s", attempt->problem);
	if (!flow->node->stopping)
		LOG_WARN("the order of a certificate has failed: %s",
			 attempt->problem);
	return flow_go(flow, REREAD);
}

/* ERR_STALE: another node has begun an attempt since. */
static enum err check_own_attempt(struct flow *flow, struct store_txn *txn)
{
	struct acme_attempt stored;
	enum err err = acme_attempt_read(txn, &stored);

	return err || stored.started_ms !=
				       run_of(flow)->schedule.attempt.started_ms
		       ? ERR_STALE
		       : ERR_NONE;
}

static struct flow_next reread(struct flow *flow)
{
	if (flow->node->stopping)
		return flow_end(flow, ERR_CLOSED);
	return flow_read_directory(flow, check_own_attempt, RECORD);
}

static struct flow_next record_result(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, RECORDED);
	return acme_attempt_propose(flow, &run_of(flow)->schedule.attempt,
				    RECORDED);
}

/* A Retry-After must not get lost with an election. */
static struct flow_next check_recorded(struct flow *flow)
{
	if (!flow->err || flow->err == ERR_STALE || flow->err == ERR_DENIED)
		return flow_end(flow, ERR_NONE);
	return job_pause(flow, AGAIN_MS, REREAD);
}

static const struct flow_step steps[] = {
	[READ] = { "read the schedule", read_directory, THEN(BEGIN) },
	[BEGIN] = { "record the attempt", begin, THEN(INQUIRE, ORDER) },
	[INQUIRE] = { "ask when to renew", inquire, THEN(ADVISED) },
	[ADVISED] = { "record the advice", record_advice, THEN_END,
		      TAKES_ERRORS },
	[ORDER] = { "order", order, THEN(JUDGE) },
	[JUDGE] = { "judge the result", judge, THEN(REREAD), TAKES_ERRORS },
	[REREAD] = { "read the attempt", reread, THEN(RECORD) },
	[RECORD] = { "record the result", record_result, THEN(RECORDED),
		     TAKES_ERRORS },
	[RECORDED] = { "wait to try again", check_recorded, THEN(REREAD),
		       TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a renewal", steps);

static void attempt_ended(struct job *job)
{
	struct run *run = run_of(&job->flow);

	acme_order_fini(&run->order);
	secret_fini(&run->account_key);
	secret_fini(&run->key);
	io_tls_bundle_fini(&run->bundle);
	buf_fini(&run->publication.why);
	buf_fini(&run->problem);
	*run = (struct run){ 0 };
}

/* ---- watching ---- */

static bool peek(const struct node *node, const struct settings_acme *settings,
		 struct acme_schedule *schedule_r)
{
	struct store_txn *txn;
	enum err err;

	if (!settings->directory || node->is_witness ||
	    !node_read_begin(node, 0, &txn))
		return false;
	err = acme_schedule_read(node, settings, txn, schedule_r);
	return node_read_end(&txn) && !err;
}

static bool is_too_early(const struct acme_orderer *orderer)
{
	return !orderer->seen.attempt.is_requested &&
	       job_now_ms(&orderer->job) - orderer->started_ms <
		       TUNED(acme_start_ms, START_MS);
}

/* Is an order overdue? */
static bool look(struct acme_orderer *orderer)
{
	const struct node *node = orderer->job.node;

	orderer->is_active =
		peek(node, &node->settings->tls_acme, &orderer->seen);
	if (!orderer->is_active || !wants_order(node, &orderer->seen) ||
	    is_too_early(orderer))
		orderer->overdue_since_ms = 0;
	else if (orderer->overdue_since_ms == 0)
		orderer->overdue_since_ms = job_now_ms(&orderer->job);
	return orderer->overdue_since_ms != 0;
}

/* Only the leader has a timer. An election or a reload rouses the others. */
static bool has_work(struct job *job)
{
	struct acme_orderer *orderer = job->state;
	const struct acme_schedule *seen = &orderer->seen;
	const struct node *node = job->node;
	uint64_t now_ms = node_time_ms(node), next_ms = 0;
	bool is_overdue;

	if (!node->settings->tls_acme.directory || !node_leads(node, 0))
		return false;
	is_overdue = look(orderer);
	if (node->is_witness || (orderer->is_active && seen->is_off))
		next_ms = UINT64_MAX;
	else if (orderer->is_active && (seen->is_held || !seen->record.exists))
		next_ms = min_u64(seen->next_ms, seen->inquiry_ms);
	job_run_within(job, min_u64(max_u64(next_ms, now_ms + LOOK_MS) - now_ms,
				    IDLE_MS));
	return leads(node) && orderer->is_active &&
	       (is_overdue ||
		(wants_advice(node, seen) && !wants_order(node, seen)));
}

/* On the directory's applier. */
static void on_applied(void *arg, const struct node_event *event)
{
	for (size_t i = 0; i < event->directory.count; i++) {
		const struct directory_event *one = &event->directory.events[i];

		if (one->kind == DIRECTORY_EVENT_MANY ||
		    (one->kind == DIRECTORY_EVENT_SETTING &&
		     (slice_has_prefix(one->name,
				       SLICE_LIT(CERTIFICATE_PREFIX)) ||
		      slice_eq(one->name, SLICE_LIT(COPY_SETTING_OUTBOUND)))))
			job_wake(arg);
	}
}

/* ---- life ---- */

static void init(struct job *job)
{
	struct acme_orderer *orderer = job->state;

	orderer->started_ms = job_now_ms(job);
	node_subscribe(&job->node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       on_applied, job);
}

static void stop(struct job *job)
{
	struct acme_orderer *orderer = job->state;

	if (orderer->http)
		io_http_stop(orderer->http);
}

static void fini(struct job *job)
{
	struct acme_orderer *orderer = job->state;

	io_http_free(&orderer->http);
}

const struct job_type acme_job = {
	.name = "acme",
	JOB_STATE(struct acme_orderer),
	.table = &table,
	.is_wanted = has_work,
	.first_ms = LOOK_MS,
	.wakes = JOB_ON(OUTBOUND_CHANGED),
	.gather_ms = LOOK_MS / 2,
	.init = init,
	.end = attempt_ended,
	.stop = stop,
	.fini = fini,
};

static void add_missing(const struct settings_domains *names,
			acme_names covered, struct buf *out)
{
	const char *before = "the certificate lacks ";

	for (unsigned i = 0; i < names->count; i++) {
		if (covered >> i & 1)
			continue;
		buf_printf(out, "%s%s", before, names->at[i]);
		before = ", ";
	}
}

/* Only the leader reports a failure, so that `status` has it once. */
void acme_describe_trouble(const struct node *node, struct buf *out)
{
	struct acme_orderer *orderer = job_state(node, &acme_job);
	const struct acme_schedule *seen = &orderer->seen;
	uint64_t time_ms = node_time_ms(node);

	if (look(orderer) && leads(node)) /* the clock may have jumped */
		job_wake(&orderer->job);
	if (!orderer->is_active || seen->is_off || !seen->is_due)
		return;
	if (orderer->overdue_since_ms > 0 &&
	    job_now_ms(&orderer->job) - orderer->overdue_since_ms >
		    TUNED(acme_overdue_ms, OVERDUE_MS)) {
		buf_add_str(out, "no node orders the certificate that is due "
				 "(the directory's leader needs the same "
				 "tls.acme, and must be able to write)");
	} else if (seen->attempt.problem[0] && leads(node)) {
		if (seen->is_stale)
			buf_add_str(out,
				    "the order of a certificate has failed");
		else
			add_missing(&node->settings->tls_acme.names,
				    seen->covered, out);
		buf_printf(out, " (%s", seen->attempt.problem);
		if (!seen->is_running && seen->next_ms > time_ms) {
			buf_add_str(out, "; next attempt in ");
			units_format_duration(seen->next_ms - time_ms, out);
		}
		buf_add_octet(out, ')');
	} else if (seen->is_over_budget && leads(node)) {
		buf_add_str(out,
			    "the cluster has ordered too many certificates "
			    "(next attempt in ");
		units_format_duration(
			seen->next_ms > time_ms ? seen->next_ms - time_ms : 0,
			out);
		buf_add_octet(out, ')');
	}
}
