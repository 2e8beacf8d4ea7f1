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

#define ATTEMPT_FORM "{ss ss ss sI sI sI sI sI sb sb ss ss"

#define HOUR_MS (3600 * 1000ull)
#define RETRY_MAX_MS (6 * HOUR_MS)
#define RETRY_AFTER_MAX_MS (7 * 24 * HOUR_MS)
#define REST_MAX_MS (24 * HOUR_MS) /* after a success */
#define FORGET_MS (24 * HOUR_MS)   /* failures, once a retry is not needed */

/*
 * A missing name is tried only daily after this many failures. Let's Encrypt
 * pauses a name that fails more often for months, and refuses orders with it.
 */
#define FAILURES_TO_DAILY 8

/* A name of the certificate fails for this long before it is given up. */
#define PATIENCE_MS (72 * HOUR_MS)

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
	const char *failing = "";
	json_int_t failing_ms = 0;
	json_int_t started_ms, next_ms, retry_after_ms, paid_ms, failures;
	int is_unfinished, is_requested;

	if (json_unpack(object, ATTEMPT_FORM " s?s s?I}", "order", &order,
			"authority", &authority, "node", &node, "started_ms",
			&started_ms, "next_ms", &next_ms, "retry_after_ms",
			&retry_after_ms, "paid_ms", &paid_ms, "failures",
			&failures, "unfinished", &is_unfinished, "requested",
			&is_requested, "problem", &problem, "challenge",
			&challenge, "failing", &failing, "failing_ms",
			&failing_ms) != 0)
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
	COPY(attempt->failing, failing);
	attempt->failing_ms = (uint64_t)failing_ms;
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
	json_t *object = json_pack(
		ATTEMPT_FORM " ss sI}", "order", attempt->order, "authority",
		attempt->authority, "node", attempt->node, "started_ms",
		(json_int_t)attempt->started_ms, "next_ms",
		(json_int_t)attempt->next_ms, "retry_after_ms",
		(json_int_t)attempt->retry_after_ms, "paid_ms",
		(json_int_t)attempt->paid_ms, "failures",
		(json_int_t)attempt->failures, "unfinished",
		(int)attempt->is_unfinished, "requested",
		(int)attempt->is_requested, "problem", attempt->problem,
		"challenge", attempt->challenge, "failing", attempt->failing,
		"failing_ms", (json_int_t)attempt->failing_ms);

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
void acme_order_digest(const struct settings_acme *settings, acme_names names,
		       char digest_r[CERTIFICATE_HEX_SIZE])
{
	struct sha256 all, one;
	struct buf name = { 0 };

	sha256(slice_str(settings->directory), &all);
	for (unsigned i = 0; i < settings->names.count; i++) {
		if (!(names >> i & 1))
			continue;
		buf_clear(&name);
		letter_case_fold(slice_str(settings->names.at[i]), &name);
		sha256(buf_slice(&name), &one);
		for (size_t k = 0; k < SHA256_SIZE; k++)
			all.octets[k] ^= one.octets[k];
	}
	write_hex(&all, digest_r);
	buf_fini(&name);
}

/* The record's list of names may be cut short. */
static void compare_certificate(const struct settings_acme *settings,
				const struct io_tls_bundle *bundle,
				struct acme_schedule *schedule)
{
	const struct certificate_record *record = &schedule->record;
	struct slice names =
		bundle ? buf_slice(&bundle->names) : slice_str(record->names);
	char digest[CERTIFICATE_HEX_SIZE];
	bool is_ours;

	acme_order_digest(settings, 0, schedule->authority);
	acme_order_digest(settings, acme_all_names(settings), schedule->order);
	schedule->covered = 0;
	for (unsigned i = 0; i < settings->names.count; i++)
		if (slice_has_word_nocase(names,
					  slice_str(settings->names.at[i])))
			schedule->covered |= 1U << i;
	acme_order_digest(settings, schedule->covered, digest);
	is_ours = strcmp(digest, record->order) == 0;
	schedule->is_partial = is_ours && strcmp(digest, schedule->order) != 0;
	schedule->is_held = bundle != NULL;
	schedule->cert_id[0] = '\0';
	if (is_ours && bundle && bundle->cert_id.len > 0 &&
	    bundle->cert_id.len < sizeof(schedule->cert_id))
		(void)snprintf(schedule->cert_id, sizeof(schedule->cert_id),
			       "%.*s", SLICE_FMT(buf_slice(&bundle->cert_id)));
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
	compare_certificate(settings,
			    certificate_bundle_of(node->server->certificate,
						  &schedule_r->record),
			    schedule_r);
	acme_advice_read(txn, &schedule_r->record, node_time_ms(node),
			 &schedule_r->advice);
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

/* Whatever the authority advises, a quarter is left for failures. */
static uint64_t renewal_ms(const struct acme_schedule *schedule)
{
	const struct certificate_record *record = &schedule->record;

	if (schedule->advice.renew_ms == 0)
		return record->expires_ms - lifetime_ms(record) / 3;
	return min_u64(schedule->advice.renew_ms,
		       record->expires_ms - lifetime_ms(record) / 4);
}

/* When missing names are tried again, if the back-off allows it. */
static uint64_t completion_ms(const struct acme_schedule *schedule,
			      uint64_t now_ms)
{
	const struct acme_attempt *attempt = &schedule->attempt;

	if (!schedule->is_partial)
		return UINT64_MAX;
	if (attempt->failures < FAILURES_TO_DAILY ||
	    attempt->started_ms > now_ms + HOUR_MS ||
	    strcmp(attempt->order, schedule->order) != 0)
		return 0;
	return attempt->started_ms + 24 * HOUR_MS;
}

void acme_schedule_plan(struct acme_schedule *schedule, uint64_t now_ms,
			bool is_lost)
{
	const struct certificate_record *record = &schedule->record;
	const struct acme_attempt *attempt = &schedule->attempt;
	bool has_none =
		is_lost || (!schedule->is_partial &&
			    strcmp(record->order, schedule->order) != 0);
	uint64_t due_ms = renewal_ms(schedule);
	uint64_t free_ms = attempt->next_ms;
	uint64_t budget_ms = max_u64(attempt->paid_ms, CREDIT_MS) - CREDIT_MS;

	if (has_none || attempt->is_requested)
		due_ms = 0;
	if (is_lost)
		schedule->covered = 0;
	schedule->is_stale = now_ms >= due_ms;
	schedule->is_due = schedule->is_stale || schedule->is_partial;
	due_ms = min_u64(due_ms, completion_ms(schedule, now_ms));
	/* The wait is for failures with these settings, or for a good result.
	 */
	if (strcmp(attempt->order, schedule->order) != 0 ||
	    ((has_none || schedule->is_partial) && attempt->failures == 0))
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
	schedule->is_over_budget = now_ms < budget_ms;
	schedule->next_ms = max_u64(max_u64(due_ms, budget_ms),
				    max_u64(free_ms, schedule->asks_ms));
	schedule->inquiry_ms =
		schedule->cert_id[0] && now_ms < record->expires_ms
			? schedule->advice.ask_ms
			: UINT64_MAX;
}

enum acme_omission acme_schedule_omit(struct acme_schedule *schedule,
				      const struct settings_acme *settings,
				      acme_names invalid, uint64_t now_ms)
{
	struct acme_attempt *attempt = &schedule->attempt;
	acme_names valid = acme_all_names(settings) & ~invalid;
	acme_names dropped = invalid & schedule->covered;
	uint64_t patience_ms =
		min_u64(lifetime_ms(&schedule->record) / 12, PATIENCE_MS);
	char digest[CERTIFICATE_HEX_SIZE];

	acme_order_digest(settings, dropped, digest);
	if (strcmp(digest, attempt->failing) != 0) {
		COPY(attempt->failing, digest);
		attempt->failing_ms = now_ms;
	}
	if (!(schedule->is_stale ? valid : valid & ~schedule->covered))
		return ACME_OMIT_USELESS;
	if (dropped && now_ms < attempt->failing_ms + patience_ms &&
	    now_ms + patience_ms < schedule->record.expires_ms)
		return ACME_OMIT_LATER;
	return ACME_OMIT;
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
			  const struct certificate_record *issued,
			  const char *omitted)
{
	uint64_t rest_ms = now_ms + min_u64(lifetime_ms(issued) / 3,
					    TUNED(acme_rest_ms, REST_MAX_MS));

	attempt->next_ms =
		*omitted ? min_u64(attempt->next_ms, rest_ms) : rest_ms;
	/* An authority with short lifetimes expects more orders. */
	if (attempt->is_charged)
		attempt->paid_ms -=
			COST_MS - min_u64(lifetime_ms(issued) / 3, COST_MS);
	if (!*omitted)
		attempt->failures = 0;
	attempt->is_unfinished = attempt->is_requested = false;
	attempt->failing[0] = attempt->challenge[0] = '\0';
	COPY(attempt->problem, omitted);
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
