/*
 * The steps of factor_request.h.
 *
 * A right code and a wrong one take the same way through the log, and the
 * client learns the verdict only after the command is applied.
 */
#include "server/web/factor/factor_request.h"

#include <inttypes.h>

#include "auth/totp.h"
#include "base/log_event.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "node/settings/user_names.h"
#include "server/core/json/json_fields.h"
#include "server/core/conn/client.h"

_Static_assert(TWO_FACTOR_SECRET_SIZE == TOTP_SECRET_SIZE, "a secret fits");

enum {
	AWAIT_KEY,
	READ,
	PROPOSE,
	REPORT
};

static struct slice input_of(const struct factor_request *request,
			     const char *key)
{
	return field_slice(json_object_get(request->input, key));
}

static uint64_t now_s(const struct factor_request *request)
{
	return node_time_ms(request->flow.node) / 1000;
}

static enum err refuse(struct factor_request *request, unsigned status,
		       enum err err, const char *why)
{
	request->status = status;
	buf_add_str(&request->why, why);
	return err;
}

static void log_refusal(const struct factor_request *request, const char *name,
			const char *reason, enum log_level level)
{
	struct log_event event;

	client_event(request->client, name, &event);
	log_event_str(&event, "reason", reason);
	log_event_text(&event, "user", request->owner.name);
	log_event_write(&event, level);
}

/* fail2ban counts these lines like those of wrong passwords. */
static enum err refuse_code(struct factor_request *request, const char *why)
{
	log_refusal(request, "login_failed", "second_factor", LOG_LEVEL_WARN);
	return refuse(request, 403, ERR_AUTH, why);
}

static enum err refuse_until(struct factor_request *request, uint64_t wait_s)
{
	uint64_t minutes = (wait_s + 59) / 60;

	log_refusal(request, "refused", "too_many_codes", LOG_LEVEL_WARN);
	request->status = 429;
	buf_printf(&request->why,
		   "too many wrong codes; wait %" PRIu64 " minute%s, or use a "
		   "recovery code",
		   minutes, minutes == 1 ? "" : "s");
	return ERR_LOCKED;
}

/* It counts as no wrong code, and another node may do better. */
static enum err lack_key(const struct factor_request *request)
{
	log_refusal(request, "refused", "no_secrets_key", LOG_LEVEL_WARN);
	return ERR_UNAVAILABLE;
}

static enum err refuse_lost(struct factor_request *request)
{
	log_refusal(request, "refused", "secret_lost", LOG_LEVEL_WARN);
	return refuse(request, 403, ERR_LOCKED,
		      "the server has lost the secret of your authenticator "
		      "app; use a recovery code, or ask an administrator to "
		      "reset two-factor login");
}

/* ---- setting it up ---- */

static struct slice issuer_of(const struct factor_request *request)
{
	struct slice domain;
	struct slice local;

	names_split_user(request->owner.name, &local, &domain);
	if (domain.len == 0)
		domain =
			user_names_default_domain(request->flow.node->settings);
	return domain.len > 0 ? domain : SLICE_LIT("Murder");
}

/* The client keeps the secret, and sends it back with the first code. */
static void offer_secret(struct factor_request *request)
{
	struct random *random = request->flow.node->random;
	uint8_t bytes[TOTP_SECRET_SIZE] = { 0 };
	struct slice secret = slice_of(bytes, sizeof(bytes));
	json_t *rows = json_array();
	struct buf uri = { 0 };
	struct buf qr = { 0 };
	size_t width;

	random->fill(random, bytes, sizeof(bytes));
	totp_secret_encode(secret, &request->secret);
	totp_uri(secret, issuer_of(request), request->owner.name, &uri);
	width = totp_qr_code(buf_cstr(&uri), &qr);
	for (size_t at = 0; at < qr.len; at += width)
		field_append(rows, slice_of(qr.data + at, width));
	field_set(request->result, "secret", buf_slice(&request->secret));
	field_set(request->result, "uri", buf_slice(&uri));
	field_set(request->result, "qr", rows);
	secret_wipe(bytes, sizeof(bytes));
	secret_fini(&uri);
	secret_fini(&qr);
}

static void make_recovery_codes(struct factor_request *request)
{
	json_t *codes = json_array();

	for (unsigned i = 0; i < TWO_FACTOR_RECOVERY_CODES; i++) {
		struct buf code = { 0 };
		struct sha256 hash;

		totp_recovery_make(request->flow.node->random, &code);
		totp_recovery_hash(buf_slice(&code), &hash);
		buf_add_slice(&request->hashes, sha256_slice(&hash));
		field_append(codes, buf_slice(&code));
		secret_fini(&code);
	}
	field_set(request->result, "recovery_codes", codes);
	request->edit.factor.recovery = buf_slice(&request->hashes);
}

static enum err plan_turning_on(struct factor_request *request,
				struct store_txn *txn)
{
	struct two_factor *factor = &request->edit.factor;
	enum err err;

	if (!totp_secret_decode(input_of(request, "secret"), &request->secret))
		return refuse(request, 422, ERR_INVALID,
			      "the secret is not one that the set-up has "
			      "given; start again");
	factor->last_step =
		totp_match(buf_slice(&request->secret), now_s(request),
			   input_of(request, "code"));
	if (factor->last_step == 0)
		return refuse(request, 403, ERR_AUTH,
			      "the code is wrong; enter the one that the app "
			      "shows now, and check the clock of its device");
	err = sealing_seal(request->flow.node, txn, buf_slice(&request->secret),
			   &request->stored);
	if (err)
		return lack_key(request);
	factor->secret = buf_slice(&request->stored);
	request->edit.action = PROFILE_FACTOR_ON;
	make_recovery_codes(request);
	return ERR_NONE;
}

/* ---- a code ---- */

static enum err judge_code(struct factor_request *request,
			   struct store_txn *txn,
			   const struct two_factor *factor)
{
	struct two_factor_code *code = &request->edit.code;
	struct slice typed = input_of(request, "code");
	struct sha256 hash;
	uint64_t wait_s;
	enum err err;

	if (typed.len == 0) {
		log_refusal(request, "refused", "needs_code", LOG_LEVEL_INFO);
		return refuse(request, FACTOR_STATUS_NEEDS_CODE, ERR_AUTH,
			      "enter the code of your authenticator app, or a "
			      "recovery code");
	}
	code->now_s = now_s(request);
	sha256(factor->secret, &code->secret_hash);
	totp_recovery_hash(typed, &hash);
	if (two_factor_has_recovery(factor, &hash)) {
		code->verdict = TWO_FACTOR_RECOVERY;
		code->recovery = hash;
		return ERR_NONE;
	}
	wait_s = two_factor_wait_s(factor, code->now_s);
	if (wait_s > 0)
		return refuse_until(request, wait_s);
	err = sealing_open(&request->flow.node->sealer, txn, factor->secret,
			   &request->secret);
	if (err)
		return err == ERR_GONE ? refuse_lost(request)
				       : lack_key(request);
	code->step =
		totp_match(buf_slice(&request->secret), code->now_s, typed);
	code->verdict = code->step != 0 ? TWO_FACTOR_STEP : TWO_FACTOR_WRONG;
	return ERR_NONE;
}

/* ---- the steps ---- */

static enum err plan(struct flow *flow, struct store_txn *txn)
{
	struct factor_request *request = flow->owner;
	struct directory_profile_edit *edit = &request->edit;
	struct two_factor factor;
	bool is_on = two_factor_find(txn, request->owner.id, &factor) &&
		     factor.secret.len > 0;

	switch (request->task) {
	case FACTOR_LOG_IN:
		edit->action = is_on ? PROFILE_FACTOR_LOGIN : PROFILE_ADD;
		return is_on ? judge_code(request, txn, &factor) : ERR_NONE;
	case FACTOR_SET_UP:
	case FACTOR_TURN_ON:
		if (is_on)
			return refuse(request, 409, ERR_EXISTS,
				      "two-factor login is already on");
		return request->task == FACTOR_TURN_ON
			       ? plan_turning_on(request, txn)
			       : ERR_NONE;
	case FACTOR_RENEW:
		edit->action = PROFILE_FACTOR_RENEW;
		make_recovery_codes(request);
		break;
	case FACTOR_TURN_OFF:
		edit->action = PROFILE_FACTOR_OFF;
		break;
	}
	return is_on ? judge_code(request, txn, &factor)
		     : refuse(request, 409, ERR_CANNOT,
			      "two-factor login is off");
}

static struct flow_next await_key(struct flow *flow)
{
	const struct factor_request *request = flow->owner;

	return request->task == FACTOR_TURN_ON
		       ? flow_call(flow, &sealing_wait, READ)
		       : flow_go(flow, READ);
}

/* Without the key, the plan fails when it needs it. */
static struct flow_next read_factor(struct flow *flow)
{
	return flow_read_directory(flow, plan, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct factor_request *request = flow->owner;
	enum err err;

	if (request->task == FACTOR_SET_UP) {
		offer_secret(request);
		return flow_end(flow, ERR_NONE);
	}
	err = directory_profile_edit_encode(&request->edit, flow_command(flow));
	return flow_propose(flow, 0, DIRECTORY_PROFILE_EDIT, err, REPORT);
}

static void log_change(const struct factor_request *request, enum err err)
{
	static const char *const names[] = {
		[FACTOR_LOG_IN] = "login",
		[FACTOR_TURN_ON] = "on",
		[FACTOR_RENEW] = "new_recovery_codes",
		[FACTOR_TURN_OFF] = "off",
	};
	struct log_event event;

	client_event(request->client, "two_factor", &event);
	log_event_str(&event, "action", names[request->task]);
	log_event_str(&event, "result", err ? err_name(err) : "ok");
	log_event_text(&event, "user", request->owner.name);
	if (request->edit.code.verdict == TWO_FACTOR_RECOVERY)
		log_event_str(&event, "recovery_code", "yes");
	log_event_write(&event, LOG_LEVEL_INFO);
}

static enum err conclude(struct factor_request *request, enum err err)
{
	const struct directory_profile_edit *edit = &request->edit;

	if (err == ERR_STALE || err == ERR_EXISTS || err == ERR_NOTFOUND)
		return refuse(request, 409, ERR_STALE,
			      "two-factor login was just turned on or off; "
			      "try again");
	if (edit->action == PROFILE_ADD)
		return err;
	if (err == ERR_LOCKED)
		return refuse_until(request, TWO_FACTOR_WAIT_MIN_S);
	if (err == ERR_INUSE)
		return refuse_code(request, "this code was already used; enter "
					    "the next one");
	if (!err && profile_edit_counts_failure(edit))
		return refuse_code(request, "the code is wrong");
	log_change(request, err);
	return err;
}

static struct flow_next report(struct flow *flow)
{
	return flow_end(flow, conclude(flow->owner, flow->err));
}

static const struct flow_step steps[] = {
	[AWAIT_KEY] = { "wait for the key", await_key, THEN(READ) },
	[READ] = { "read the second factor", read_factor, THEN(PROPOSE),
		   TAKES_ERRORS },
	[PROPOSE] = { "propose the change", propose, THEN(REPORT) },
	[REPORT] = { "report its result", report, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a second factor", steps);

static void ended(struct flow *flow)
{
	struct factor_request *request = flow->owner;

	/* What was concluded from a failed read or write does not count. */
	if (flow->unknown || flow->err == ERR_UNAVAILABLE) {
		request->status = 0;
		buf_clear(&request->why);
	}
	if (flow->unknown)
		request->waiter->unknown = flow->unknown;
	flow_resume(request->waiter, flow->err);
}

struct flow_next factor_request_await(struct factor_request *request,
				      struct flow *waiter, unsigned next)
{
	request->waiter = waiter;
	request->result = json_object();
	request->edit = (struct directory_profile_edit){
		.owner = request->owner,
		.session = request->session,
		.credential = request->credential,
	};
	flow_init(&request->flow, waiter->node, waiter->loop, request);
	flow_start(&request->flow, &table, ended);
	return flow_wait(next);
}

void factor_request_fini(struct factor_request *request)
{
	json_decref(request->result);
	buf_fini(&request->why);
	secret_fini(&request->secret);
	secret_fini(&request->stored);
	buf_fini(&request->hashes);
}
