/*
 * murderctl certificate install, show, renew and remove. Each ends with a
 * survey of the nodes, which is its result.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/text/base64.h"
#include "base/text/units.h"
#include "cluster/directory/directory.h"
#include "node/core/cluster_clock.h"
#include "node/flow/flow_directory.h"
#include "server/admin/admin_preview.h"
#include "server/health/troubles.h"
#include "server/certificate/holder.h"
#include "server/certificate/schedule.h"
#include "server/core/conn/server.h"

#define POLL_MS 100
#define BEGIN_MS 30000  /* for the leader to begin an order */
#define ANSWER_MS 1000  /* for a node that is not known to run */
#define SWITCH_MS 10000 /* for those that do */

#define REPLACED "tls.acme is set, so the cluster will order a new certificate"

struct certificate_call {
	struct io_tls_bundle bundle;
	struct certificate_publication publication;
	struct buf why;

	const struct settings_acme *acme; /* NULL: tls.acme is not set */
	struct acme_schedule schedule;
	uint64_t renewed_ms;       /* when `renew` has asked */
	uint64_t last_attempt_ms;  /* the start of the one before that */
	struct sha256 last_digest; /* of the certificate until then */

	bool awaits_switch;
	bool changed;
	uint64_t asked_ms;
	struct certificate_record record;
	json_t *nodes;
	unsigned silent; /* nodes that seem to run, and have not answered */
	unsigned behind; /* nodes that have answered, and have not switched */
};

static void certificate_call_fini(struct admin_call *call)
{
	struct certificate_call *op = call->state;

	io_tls_bundle_fini(&op->bundle);
	buf_fini(&op->publication.why);
	buf_fini(&op->why);
	json_decref(op->nodes);
}

static struct certificate_call *begin(struct admin_call *call)
{
	const struct settings_acme *acme = &call->node->settings->tls_acme;
	struct certificate_call *op =
		admin_new_state(call, sizeof(*op), certificate_call_fini);

	op->acme = acme->directory ? acme : NULL;
	return op;
}

static enum err read_schedule(struct flow *flow, struct store_txn *txn)
{
	struct certificate_call *op = admin_state(flow);

	return acme_schedule_read(flow->node, op->acme, txn, &op->schedule);
}

/* ---- the survey ---- */

static const char *state_of(struct admin_call *call,
			    const struct directory_member *member)
{
	struct certificate_call *op = call->state;
	const struct server *server = call->node->server;
	struct certificate_holding has;

	if (member->roles & DIRECTORY_ROLE_WITNESS)
		return "witness";
	if (!certificate_find_holding(server->certificate, member->node,
				      &has) ||
	    has.at_ms < op->asked_ms) {
		op->silent +=
			peers_may_reach(call->node->peers, member->node) &&
			(troubles_are_known(server->troubles, member->node) ||
			 admin_now_ms(call) - op->asked_ms < ANSWER_MS);
		return "unreachable";
	}
	if (!sha256_eq(&has.digest, &op->record.digest)) {
		op->behind++;
		return op->record.exists ? "missing" : "not_deleted";
	}
	if (has.has_own_files)
		return "own_files";
	return has.holds ? "serving" : "self_signed";
}

static json_t *node_json(struct admin_call *call,
			 const struct directory_member *member)
{
	const struct certificate_call *op = call->state;
	json_t *item =
		FIELDS("name", member->name, "state", state_of(call, member));
	struct certificate_holding has;

	if ((member->roles & DIRECTORY_ROLE_WITNESS) ||
	    !certificate_find_holding(call->node->server->certificate,
				      member->node, &has) ||
	    has.at_ms < op->asked_ms || has.expires_ms == 0)
		return item;
	field_set(item, "expires_ms", has.expires_ms);
	if (has.findings[0])
		field_set(item, has.is_refused ? "problem" : "warning",
			  slice_str(has.findings));
	return item;
}

static enum err list_nodes(struct flow *flow, struct store_txn *txn)
{
	struct certificate_call *op = admin_state(flow);
	enum err err = certificate_record_read(txn, &op->record);
	struct directory_member member;
	struct directory_walk walk;

	json_decref(op->nodes);
	op->nodes = json_array();
	op->silent = op->behind = 0;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED)
			field_append(op->nodes,
				     node_json(flow->owner, &member));
	directory_walk_end(&walk);
	return err || !op->acme ? err : read_schedule(flow, txn);
}

enum {
	CATCH_UP,
	ASK,
	COLLECT
};

/* Without a majority, this node's directory is the best there is. */
static struct flow_next ask(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);

	if (op->asked_ms == 0)
		op->asked_ms = admin_now_ms(flow->owner);
	if (!flow->node->stopping)
		certificate_survey(flow->node->server->certificate);
	return flow_delay(flow, POLL_MS, COLLECT);
}

static struct flow_next collect(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);
	uint64_t waited_ms = admin_now_ms(flow->owner) - op->asked_ms;
	enum err err = flow_read(flow, 0, list_nodes);

	if (err)
		return admin_refuse(flow, err,
				    "cannot read which nodes have the "
				    "certificate: %s",
				    err_text(err));
	if ((op->silent > 0 || (op->awaits_switch && op->behind > 0)) &&
	    waited_ms < TUNED(certificate_switch_ms, SWITCH_MS) &&
	    !flow->node->stopping)
		return flow_go(flow, ASK);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step survey_steps[] = {
	[CATCH_UP] = { "read the directory", flow_refresh, THEN(ASK) },
	[ASK] = { "ask the nodes", ask, THEN(COLLECT), TAKES_ERRORS },
	[COLLECT] = { "read their replies", collect, THEN(ASK) },
};

static json_t *record_json(const struct certificate_record *record)
{
	struct slice rest = slice_str(record->names);
	json_t *names = json_array();

	while (rest.len > 0)
		field_append(names, slice_cut(&rest, ' '));
	return FIELDS("names", names, "issuer", slice_str(record->issuer),
		      "starts_ms", record->starts_ms, "expires_ms",
		      record->expires_ms, "sha256",
		      slice_str(record->fingerprint), "source",
		      record->order[0] ? "acme" : "installed");
}

static json_t *schedule_json(const struct acme_schedule *schedule)
{
	const struct acme_attempt *attempt = &schedule->attempt;
	const char *state = schedule->is_running ? "ordering" : "waiting";
	json_t *item = FIELDS("state", schedule->is_off ? "off" : state,
			      "next_order_ms", schedule->next_ms);

	if (attempt->node[0])
		field_set(item, "node", slice_str(attempt->node));
	if (attempt->problem[0] && schedule->is_due)
		field_set(item, "problem", slice_str(attempt->problem));
	return item;
}

static void reply(struct admin_call *call)
{
	const struct certificate_call *op = call->state;
	json_t *result;

	if (op->bundle.pem.len > 0 &&
	    !sha256_eq(&op->bundle.digest, &op->record.digest)) {
		admin_fail(
			call, ERR_STALE,
			"the certificate was installed, but has been replaced "
			"or removed since; see `murderctl certificate show`");
		return;
	}
	result = FIELDS("nodes", json_incref(op->nodes));
	field_set(result, "certificate",
		  op->record.exists ? record_json(&op->record) : json_null());
	if (op->acme)
		field_set(result, "acme", schedule_json(&op->schedule));
	if (op->awaits_switch) {
		call->unknown = false; /* the result names each node */
		field_set(result, "changed", op->changed);
		admin_shortfall(call, "problem_count", op->behind + op->silent,
				"not all nodes are known to have switched");
		field_set(result, "problem_count", op->behind + op->silent);
	}
	if (op->renewed_ms && op->schedule.is_partial)
		admin_shortfall(call, "incomplete", 1,
				"the new certificate lacks a name: %s",
				op->schedule.attempt.problem);
	admin_ok(call, result);
}

static void survey(struct admin_call *call)
{
	admin_start(call, survey_steps, ARRAY_LEN(survey_steps), reply);
}

/* The change is committed, so no later failure is a refusal. */
static void await_switch(struct admin_call *call)
{
	struct certificate_call *op = call->state;

	op->awaits_switch = true;
	admin_outcome_unknown(call);
	survey(call);
}

void admin_certificate_show(struct admin_call *call)
{
	(void)begin(call);
	survey(call);
}

/* ---- install ---- */

static const char *file_name(const struct admin_call *call, const char *key,
			     const char *otherwise)
{
	return admin_filled(call, key) ? field_string(call->args, key)
				       : otherwise;
}

/* All nodes would switch to it, and lock their clients out. */
static enum err check_verdict(const struct node *node, const char *name,
			      struct certificate_call *op)
{
	unsigned found = io_tls_verdict_describe(&op->bundle.verdict, name,
						 node_time_ms(node),
						 IO_TLS_REFUSED, &op->why);

	if (found & IO_TLS_EXPIRED)
		return ERR_EXPIRED;
	return found ? ERR_INVALID : ERR_NONE;
}

/* On a worker. */
static enum err make_bundle(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct certificate_call *op = call->state;
	struct buf chain = { 0 }, key = { 0 };
	enum err err = base64_decode(admin_text_or_none(call, "chain"), &chain);

	if (!err)
		err = base64_decode(admin_text_or_none(call, "key"), &key);
	if (err) {
		buf_add_str(&op->why, "\"chain\" and \"key\" must be base64");
	} else {
		const struct io_tls_text files[] = {
			{ file_name(call, "chain_file", "chain"),
			  buf_slice(&chain) },
			{ file_name(call, "key_file", "key"), buf_slice(&key) },
		};

		err = io_tls_bundle_make(&files[0], &files[1], &op->why,
					 &op->bundle);
		if (!err)
			err = check_verdict(flow->node, files[0].name, op);
	}
	secret_fini(&chain);
	secret_fini(&key);
	return err;
}

enum {
	PARSE,
	PUBLISH,
	JUDGE
};

static struct flow_next parse(struct flow *flow)
{
	return flow_on_pool(flow, make_bundle, PUBLISH);
}

static void published(struct certificate_publication *publication)
{
	flow_resume(publication->owner, ERR_NONE);
}

static struct flow_next publish(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err, "%s", buf_cstr(&op->why));
	op->publication.bundle = &op->bundle;
	op->publication.done = published;
	op->publication.owner = flow;
	certificate_record_of(&op->bundle, &op->publication.record);
	if (!certificate_publish(flow->node->server->certificate,
				 &op->publication))
		return admin_refuse(flow, ERR_BUSY,
				    "this node is installing another "
				    "certificate, or is stopping; try again");
	return flow_wait(JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);
	struct certificate_publication *result = &op->publication;

	if (result->is_unknown)
		admin_outcome_unknown(flow->owner);
	if (result->err)
		return admin_refuse(flow, result->err, "%s: %s",
				    result->is_unknown
					    ? "whether the certificate was "
					      "installed is unknown"
					    : "cannot install the certificate",
				    buf_cstr(&result->why));
	op->changed = result->changed;
	if (op->acme)
		admin_warn(flow->owner, REPLACED);
	else if (op->bundle.verdict.flaw)
		admin_warn(flow->owner, "%s: %s",
			   file_name(flow->owner, "chain_file", "chain"),
			   op->bundle.verdict.flaw_text);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step install_steps[] = {
	[PARSE] = { "check the files", parse, THEN(PUBLISH) },
	[PUBLISH] = { "publish them", publish, THEN(JUDGE), TAKES_ERRORS },
	[JUDGE] = { "read the result", judge, THEN_END },
};

void admin_certificate_install(struct admin_call *call)
{
	(void)begin(call);
	admin_start(call, install_steps, ARRAY_LEN(install_steps),
		    await_switch);
}

/* ---- renew ---- */

enum {
	READ,
	ORDER,
	WAIT,
	WATCH
};

static struct flow_next read_directory(struct flow *flow)
{
	return flow_read_directory(flow, read_schedule, ORDER);
}

static struct flow_next request_order(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);
	struct acme_schedule *schedule = &op->schedule;
	uint64_t now_ms = node_time_ms(flow->node);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot read the directory: %s",
				    err_text(flow->err));
	if (schedule->is_off)
		return admin_refuse(
			flow, ERR_CANNOT,
			"this cluster orders no certificates: it is "
			"a test copy, or outbound connections are "
			"off");
	if (schedule->is_running)
		return admin_refuse(flow, ERR_BUSY,
				    "%s has begun an order; see `murderctl "
				    "certificate show`",
				    schedule->attempt.node);
	if (schedule->asks_ms > now_ms) {
		units_format_duration(schedule->asks_ms - now_ms, &op->why);
		return admin_refuse(
			flow, ERR_BUSY,
			"the authority accepts the next order in %s",
			buf_cstr(&op->why));
	}
	op->renewed_ms = admin_now_ms(flow->owner);
	op->last_attempt_ms = schedule->attempt.started_ms;
	op->last_digest = schedule->record.digest;
	acme_attempt_request(&schedule->attempt, now_ms);
	return acme_attempt_propose(flow, &schedule->attempt, WAIT);
}

static struct flow_next await_order(struct flow *flow)
{
	if (flow->err)
		return admin_refuse_command(flow);
	return flow_delay(flow, POLL_MS, WATCH);
}

static struct flow_next watch_order(struct flow *flow)
{
	struct certificate_call *op = admin_state(flow);
	const struct acme_attempt *attempt = &op->schedule.attempt;
	uint64_t waited_ms = admin_now_ms(flow->owner) - op->renewed_ms;
	enum err err = flow_read(flow, 0, read_schedule);
	bool has_begun = attempt->started_ms != op->last_attempt_ms;

	if (!err && has_begun && !attempt->is_unfinished) {
		op->changed = attempt->failures == 0 ||
			      (op->schedule.is_partial &&
			       !sha256_eq(&op->last_digest,
					  &op->schedule.record.digest));
		return op->changed ? flow_end(flow, ERR_NONE)
				   : admin_refuse(flow, ERR_CANNOT,
						  "the order has failed: %s",
						  attempt->problem);
	}
	if (!err && !flow->node->stopping && !admin_is_gone(flow->owner) &&
	    waited_ms < (has_begun ? ACME_RETRY_MS : BEGIN_MS))
		return flow_go(flow, WAIT);
	admin_outcome_unknown(flow->owner);
	return admin_refuse(flow, ERR_TIMEOUT,
			    "the order has not %s yet, and stays requested; "
			    "see `murderctl status`",
			    has_begun ? "ended" : "begun");
}

static const struct flow_step renew_steps[] = {
	[READ] = { "read the schedule", read_directory, THEN(ORDER) },
	[ORDER] = { "request an order", request_order, THEN(WAIT),
		    TAKES_ERRORS },
	[WAIT] = { "wait for it", await_order, THEN(WATCH), TAKES_ERRORS },
	[WATCH] = { "read its result", watch_order, THEN(WAIT) },
};

void admin_certificate_renew(struct admin_call *call)
{
	if (!begin(call)->acme) {
		admin_fail(call, ERR_CANNOT,
			   "tls.acme is not set on this node");
		return;
	}
	call->what = "cannot request an order";
	admin_start(call, renew_steps, ARRAY_LEN(renew_steps), await_switch);
}

/* ---- remove ---- */

void admin_certificate_remove(struct admin_call *call)
{
	struct certificate_call *op = begin(call);
	struct slice value;

	if (call->node->is_witness) {
		admin_fail(call, ERR_CANNOT,
			   "a witness cannot remove the certificate; use a "
			   "master");
		return;
	}
	op->changed = directory_setting_find(
		call->txn, SLICE_LIT(CERTIFICATE_SETTING), &value);
	admin_would(call, op->changed ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "delete the cluster's certificate and its key on all "
		    "nodes");
	admin_preview_note(call, "nodes without tls.certificate would serve "
				 "self-signed certificates");
	if (op->acme)
		admin_warn(call, REPLACED);
	admin_put_setting(call, CERTIFICATE_SETTING, SLICE_NONE,
			  "cannot remove the certificate", await_switch);
}
