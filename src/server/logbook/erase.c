/*
 * Erases users from this node's history (logbook.h), a segment at a time.
 */
#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/settings/user_names.h"
#include "server/logbook/eraser.h"
#include "server/logbook/logbook_impl.h"

#define REST_MAX_MS 1000

struct erase {
	struct flow flow;
	struct flow *caller;
	struct logbook *logbook;
	struct logbook_eraser *eraser;
	uint32_t segment; /* the next one; 0: none */
	uint64_t began_ms;
};

enum {
	SEAL,
	REWRITE,
	REST
};

static enum err seal_work(struct flow *flow)
{
	struct erase *erase = flow->owner;
	struct logbook *logbook = erase->logbook;

	/* Lines that cannot be written are dropped. */
	(void)logbook_flush(logbook);
	return logbook->is_dropped
		       ? ERR_NONE
		       : logbook_files_seal(logbook->files, &erase->segment);
}

static enum err rewrite_work(struct flow *flow)
{
	struct erase *erase = flow->owner;

	if (erase->logbook->is_dropped)
		erase->segment = 0;
	return erase->segment == 0
		       ? ERR_NONE
		       : logbook_files_rewrite(
				 erase->logbook->files, &erase->segment,
				 logbook_eraser_edit, erase->eraser);
}

static struct flow_next work(struct flow *flow, flow_work *run, unsigned next)
{
	struct erase *erase = flow->owner;

	if (flow->node->stopping)
		return flow_end(flow, ERR_CANCELLED);
	erase->began_ms = flow_now_ms(flow);
	return flow_on(flow, io_pool_executor(erase->logbook->thread), run,
		       next);
}

static struct flow_next seal(struct flow *flow)
{
	return work(flow, seal_work, REWRITE);
}

static struct flow_next rewrite(struct flow *flow)
{
	return work(flow, rewrite_work, REST);
}

/* It takes half of one core. */
static struct flow_next rest(struct flow *flow)
{
	const struct erase *erase = flow->owner;

	if (erase->segment == 0)
		return flow_end(flow, ERR_NONE);
	return flow_delay(
		flow, min_u64(flow_now_ms(flow) - erase->began_ms, REST_MAX_MS),
		REWRITE);
}

static const struct flow_step steps[] = {
	[SEAL] = { "seal the history", seal, THEN(REWRITE), WAITS_LONG },
	[REWRITE] = { "rewrite a segment", rewrite, THEN(REST), WAITS_LONG },
	[REST] = { "rest", rest, THEN(REWRITE) },
};

static const struct flow_table table =
	FLOW_TABLE("an erasure from the history", steps);

static void ended(struct flow *flow)
{
	struct erase *erase = flow->owner;
	struct flow *caller = erase->caller;
	enum err err = flow->err;

	erase->logbook->erasures--;
	logbook_eraser_free(&erase->eraser);
	mem_free(erase);
	flow_resume(caller, err);
}

struct flow_next logbook_erase_await(struct flow *flow,
				     const struct logbook_erasure *erasures,
				     size_t count, unsigned next)
{
	struct node *node = flow->node;
	const struct settings *settings = node->settings;
	struct erase *erase;

	if (count == 0)
		return flow_go(flow, next);
	MUST(flow->loop == node->main);
	erase = mem_zalloc(1, sizeof(*erase));
	erase->caller = flow;
	erase->logbook = job_state(node, &logbook_job);
	erase->eraser = logbook_eraser_new(erasures, count,
					   user_names_default_domain(settings),
					   (uint8_t)settings->detail_separator);
	erase->logbook->erasures++;
	flow_init(&erase->flow, node, node->main, erase);
	flow_start(&erase->flow, &table, ended);
	return flow_wait(next);
}
