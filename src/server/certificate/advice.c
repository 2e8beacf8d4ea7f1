/*
 * The advice (advice.h), as JSON in a setting. The intervals are those of RFC
 * 9773 section 4.3.
 */
#include "server/certificate/advice.h"

#include "base/backoff.h"
#include "base/compare.h"
#include "base/fault.h"
#include "cluster/directory/directory.h"

#define FORM "{ss sI sI sI sI si}"

#define ASK_MIN_MS 60000
#define ASK_MS (6 * 3600 * 1000ULL) /* without a Retry-After */
#define ASK_MAX_MS (4 * ASK_MS)

void acme_advice_read(struct store_txn *txn,
		      const struct certificate_record *record, uint64_t now_ms,
		      struct acme_advice *advice_r)
{
	json_int_t start_ms, end_ms, renew_ms, ask_ms;
	const char *fingerprint;
	struct slice value;
	json_t *object;
	int failures;

	*advice_r = (struct acme_advice){ 0 };
	if (!directory_setting_find(txn, SLICE_LIT(CERTIFICATE_SETTING_ADVICE),
				    &value))
		return;
	object = json_loadb((const char *)value.data, value.len, 0, NULL);
	if (json_unpack(object, FORM, "fingerprint", &fingerprint, "start_ms",
			&start_ms, "end_ms", &end_ms, "renew_ms", &renew_ms,
			"ask_ms", &ask_ms, "failures", &failures) == 0 &&
	    strcmp(fingerprint, record->fingerprint) == 0)
		*advice_r = (struct acme_advice){
			(uint64_t)start_ms, (uint64_t)end_ms,
			(uint64_t)renew_ms, (uint64_t)ask_ms, (unsigned)failures
		};
	json_decref(object);
	/* A clock that was far ahead must not stop the inquiries. */
	if (advice_r->ask_ms > now_ms + 2 * ASK_MAX_MS)
		advice_r->ask_ms = 0;
}

struct flow_next acme_advice_propose(struct flow *flow,
				     const struct certificate_record *record,
				     const struct acme_advice *advice,
				     unsigned next)
{
	json_t *object = json_pack(FORM, "fingerprint", record->fingerprint,
				   "start_ms", (json_int_t)advice->start_ms,
				   "end_ms", (json_int_t)advice->end_ms,
				   "renew_ms", (json_int_t)advice->renew_ms,
				   "ask_ms", (json_int_t)advice->ask_ms,
				   "failures", (int)advice->failures);

	return certificate_setting_propose(flow, CERTIFICATE_SETTING_ADVICE,
					   object, next);
}

void acme_advice_begin(struct acme_advice *advice, uint64_t now_ms)
{
	advice->ask_ms =
		now_ms + backoff_ms(++advice->failures,
				    TUNED(acme_ask_ms, ASK_MIN_MS), ASK_MS);
}

void acme_advice_end(struct acme_advice *advice,
		     const struct acme_order *inquiry, uint64_t now_ms,
		     uint64_t random)
{
	uint64_t start_ms = inquiry->window_start_ms;
	uint64_t end_ms = inquiry->window_end_ms;
	uint64_t wait_ms = min_u64(inquiry->retry_after_ms, ASK_MAX_MS);

	if (inquiry->may_pass) {
		advice->ask_ms = max_u64(advice->ask_ms, now_ms + wait_ms);
		return;
	}
	advice->failures = 0;
	advice->ask_ms = now_ms + max_u64(wait_ms ? wait_ms : ASK_MS,
					  TUNED(acme_ask_ms, ASK_MIN_MS));
	if (inquiry->outcome != ACME_ADVISED ||
	    (start_ms == advice->start_ms && end_ms == advice->end_ms))
		return;
	advice->start_ms = start_ms;
	advice->end_ms = end_ms;
	advice->renew_ms = start_ms + random % (end_ms - start_ms);
}
