/*
 * Renewal and back-off (schedule.h). The last attempt is JSON in a setting.
 */
#include "server/certificate/schedule.h"

#include <stdio.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/text/base64.h"
#include "base/text/letter_case.h"
#include "cluster/directory/directory.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/trust/copy_settings.h"
#include "server/certificate/holder.h"
#include "server/core/conn/server.h"

#define ATTEMPT_FORM "{ss ss ss sI sI sI sI sI sb sb ss ss}"

#define HOUR_MS (3600 * 1000ull)
#define RETRY_MAX_MS (6 * HOUR_MS)
#define RETRY_AFTER_MAX_MS (7 * 24 * HOUR_MS)
#define REST_MAX_MS (24 * HOUR_MS) /* after a success */
#define FORGET_MS (24 * HOUR_MS)   /* failures, once a retry is not needed */

/*
 * Authorities limit the certificates for one set of names. Each takes this long
 * to pay off, and an order waits while more than three are unpaid.
 */
#define COST_MS (36 * HOUR_MS)
#define CREDIT_MS (3 * COST_MS)

#define COPY(to, from) (void)snprintf(to, sizeof(to), "%s", from)

static uint64_t first_retry_ms(void)
{
	return TUNED(acme_retry_ms, ACME_RETRY_MS);
}

/* ---- in the directory ---- */

static bool decode(json_t *object, struct acme_attempt *attempt)
{
	const char *order, *authority, *node, *problem, *challenge;
	json_int_t started_ms, next_ms, retry_after_ms, paid_ms, failures;
	int is_unfinished, is_requested;

	if (json_unpack(object, ATTEMPT_FORM, "order", &order, "authority",
			&authority, "node", &node, "started_ms", &started_ms,
			"next_ms", &next_ms, "retry_after_ms", &retry_after_ms,
			"paid_ms", &paid_ms, "failures", &failures,
			"unfinished", &is_unfinished, "requested",
			&is_requested, "problem", &problem, "challenge",
			&challenge) != 0)
		return false;
	COPY(attempt->order, order);
	COPY(attempt->authority, authority);
	COPY(attempt->node, node);
	attempt->started_ms = (uint64_t)started_ms;
	attempt->next_ms = (uint64_t)next_ms;
	attempt->retry_after_ms = (uint64_t)retry_after_ms;
	attempt->paid_ms = (uint64_t)paid_ms;
	attempt->failures = (unsigned)failures;
	attempt->is_unfinished = is_unfinished;
	attempt->is_requested = is_requested;
	COPY(attempt->problem, problem);
	COPY(attempt->challenge, challenge);
	return true;
}

enum err acme_attempt_read(struct store_txn *txn,
			   struct acme_attempt *attempt_r)
{
	struct slice value;
	json_t *object;
	bool ok;

	*attempt_r = (struct acme_attempt){ 0 };
	if (!directory_setting_find(txn, SLICE_LIT(CERTIFICATE_SETTING_ACME),
				    &value))
		return ERR_NONE;
	object = json_loadb((const char *)value.data, value.len, 0, NULL);
	ok = decode(object, attempt_r);
	json_decref(object);
	return ok ? ERR_NONE : ERR_CORRUPT;
}

struct flow_next acme_attempt_propose(struct flow *flow,
				      const struct acme_attempt *attempt,
				      unsigned next)
{
	json_t *object =
		json_pack(ATTEMPT_FORM, "order", attempt->order, "authority",
			  attempt->authority, "node", attempt->node,
			  "started_ms", (json_int_t)attempt->started_ms,
			  "next_ms", (json_int_t)attempt->next_ms,
			  "retry_after_ms", (json_int_t)attempt->retry_after_ms,
			  "paid_ms", (json_int_t)attempt->paid_ms, "failures",
			  (json_int_t)attempt->failures, "unfinished",
			  (int)attempt->is_unfinished, "requested",
			  (int)attempt->is_requested, "problem",
			  attempt->problem, "challenge", attempt->challenge);

	return certificate_setting_propose(flow, CERTIFICATE_SETTING_ACME,
					   object, next);
}

/* ---- the schedule ---- */

static void write_hex(const struct sha256 *digest,
		      char to[CERTIFICATE_HEX_SIZE])
{
	struct buf text = { 0 };

	hex_encode(sha256_slice(digest), &text);
	memcpy(to, buf_cstr(&text), CERTIFICATE_HEX_SIZE);
	buf_fini(&text);
}

/* The names, which are distinct, may be in any order and case. */
static void digest_settings(const struct settings_acme *settings,
			    struct acme_schedule *schedule)
{
	struct sha256 all, one;
	struct buf name = { 0 };

	sha256(slice_str(settings->directory), &all);
	write_hex(&all, schedule->authority);
	for (unsigned i = 0; i < settings->names.count; i++) {
		buf_clear(&name);
		letter_case_fold(slice_str(settings->names.at[i]), &name);
		sha256(buf_slice(&name), &one);
		for (size_t k = 0; k < SHA256_SIZE; k++)
			all.octets[k] ^= one.octets[k];
	}
	write_hex(&all, schedule->order);
	buf_fini(&name);
}

enum err acme_schedule_read(const struct node *node,
			    const struct settings_acme *settings,
			    struct store_txn *txn,
			    struct acme_schedule *schedule_r)
{
	enum err err = certificate_record_read(txn, &schedule_r->record);
	struct slice value;

	if (!err)
		err = acme_attempt_read(txn, &schedule_r->attempt);
	if (err)
		return err;
	digest_settings(settings, schedule_r);
	schedule_r->is_off =
		node->outbound_off ||
		directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OUTBOUND),
				       &value) ||
		directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OF), &value);
	acme_schedule_plan(schedule_r, node_time_ms(node),
			   certificate_unoffered_ms(node->server->certificate) >
				   first_retry_ms());
	return ERR_NONE;
}

static uint64_t lifetime_ms(const struct certificate_record *record)
{
	return max_u64(record->expires_ms, record->starts_ms) -
	       record->starts_ms;
}

void acme_schedule_plan(struct acme_schedule *schedule, uint64_t now_ms,
			bool is_lost)
{
	const struct certificate_record *record = &schedule->record;
	const struct acme_attempt *attempt = &schedule->attempt;
	bool has_none = is_lost || strcmp(record->order, schedule->order) != 0;
	uint64_t due_ms = record->expires_ms - lifetime_ms(record) / 3;
	uint64_t free_ms = attempt->next_ms;
	uint64_t budget_ms = max_u64(attempt->paid_ms, CREDIT_MS) - CREDIT_MS;

	if (has_none || attempt->is_requested)
		due_ms = 0;
	/* The wait is for failures with these settings, or for a good result.
	 */
	if (strcmp(attempt->order, schedule->order) != 0 ||
	    (has_none && attempt->failures == 0))
		free_ms = min_u64(free_ms,
				  attempt->started_ms + first_retry_ms());
	schedule->asks_ms = strcmp(attempt->authority, schedule->authority) == 0
				    ? attempt->retry_after_ms
				    : 0;
	/* Most limits are for one name or one set of names. */
	if (strcmp(attempt->order, schedule->order) != 0)
		schedule->asks_ms = min_u64(schedule->asks_ms,
					    attempt->started_ms + HOUR_MS);
	/* A clock that was far ahead must not stop renewals. */
	if (attempt->started_ms > now_ms + HOUR_MS)
		free_ms = budget_ms = schedule->asks_ms = 0;
	schedule->is_running = attempt->is_unfinished && now_ms < free_ms &&
			       now_ms < attempt->started_ms + ACME_RETRY_MS;
	schedule->is_due = now_ms >= due_ms;
	schedule->is_over_budget = now_ms < budget_ms;
	schedule->next_ms = max_u64(max_u64(due_ms, budget_ms),
				    max_u64(free_ms, schedule->asks_ms));
}

void acme_schedule_begin(struct acme_schedule *schedule, const char *node,
			 uint64_t now_ms)
{
	struct acme_attempt *attempt = &schedule->attempt;
	uint64_t waited_ms = max_u64(attempt->next_ms, attempt->retry_after_ms);
	uint64_t retry_ms = first_retry_ms();

	if (strcmp(attempt->order, schedule->order) != 0 ||
	    now_ms > waited_ms + FORGET_MS)
		attempt->failures = 0;
	if (attempt->is_unfinished && attempt->failures > 0)
		(void)snprintf(attempt->problem, sizeof(attempt->problem),
			       "%s has not finished its order", attempt->node);
	for (unsigned i = 0; i < attempt->failures && retry_ms < RETRY_MAX_MS;
	     i++)
		retry_ms *= 2;
	COPY(attempt->order, schedule->order);
	COPY(attempt->authority, schedule->authority);
	COPY(attempt->node, node);
	attempt->started_ms = now_ms;
	attempt->next_ms = now_ms + min_u64(retry_ms, RETRY_MAX_MS);
	attempt->retry_after_ms = 0;
	attempt->paid_ms = min_u64(attempt->paid_ms, now_ms + CREDIT_MS);
	attempt->is_charged = false;
	attempt->failures++;
	attempt->is_unfinished = true;
	attempt->challenge[0] = '\0';
}

void acme_attempt_charge(struct acme_attempt *attempt, uint64_t now_ms)
{
	attempt->paid_ms = max_u64(attempt->paid_ms, now_ms) + COST_MS;
	attempt->is_charged = true;
}

void acme_attempt_request(struct acme_attempt *attempt, uint64_t now_ms)
{
	attempt->is_requested = true;
	attempt->next_ms = now_ms;
	attempt->paid_ms = min_u64(attempt->paid_ms, now_ms + CREDIT_MS);
}

/* The rest bounds the orders if new certificates seem old to this clock. */
void acme_attempt_succeed(struct acme_attempt *attempt, uint64_t now_ms,
			  const struct certificate_record *issued)
{
	attempt->next_ms =
		now_ms + min_u64(lifetime_ms(issued) / 3, REST_MAX_MS);
	/* An authority with short lifetimes expects more orders. */
	if (attempt->is_charged)
		attempt->paid_ms -=
			COST_MS - min_u64(lifetime_ms(issued) / 3, COST_MS);
	attempt->failures = 0;
	attempt->is_unfinished = attempt->is_requested = false;
	attempt->problem[0] = attempt->challenge[0] = '\0';
}

void acme_attempt_fail(struct acme_attempt *attempt, uint64_t now_ms,
		       const char *problem, uint64_t retry_after_ms)
{
	if (retry_after_ms > 0)
		attempt->retry_after_ms =
			now_ms + min_u64(retry_after_ms, RETRY_AFTER_MAX_MS);
	attempt->is_unfinished = false;
	attempt->challenge[0] = '\0';
	COPY(attempt->problem, problem);
	/* A path need not be UTF-8, which JSON needs. */
	for (char *c = attempt->problem; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
}
