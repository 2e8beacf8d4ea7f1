/*
 * The rounds of domain_watch.h. One writes only when a domain's state changes.
 */
#include "server/mail/quota/domain_watch.h"

#include "base/fault.h"
#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/core/account_bounds.h"
#include "server/mail/quota/domain_count.h"

/* The pause after a round grows with the time that it took. */
#define PAUSE_MIN_MS 5000
#define PAUSE_MAX_MS 60000
#define PAUSE_FACTOR 20

struct domain_watch {
	struct flow flow;
	struct timer timer;
	bool stopped;
	uint64_t begun_ms;
	struct buf place;
	struct arena arena;
	struct domain_count count;
	bool was_full;
	bool marked[DOMAIN_EXCESSES];
	enum domain_excess changed;
};

enum {
	COUNT,
	MARK,
	LOG,
	COUNT_EXTRAS,
	MARK_EXCESS,
	LOG_EXCESS
};

static enum err find_next(struct flow *flow, struct store_txn *txn)
{
	struct domain_watch *watch = flow->owner;

	arena_clear(&watch->arena);
	if (!domain_quota_next(txn, &watch->place, &watch->arena,
			       &watch->count.quota))
		return ERR_END;
	for (enum domain_excess e = 0; e < DOMAIN_EXCESSES; e++)
		watch->marked[e] =
			domain_excess_get(txn, watch->count.quota.name, e);
	return ERR_NONE;
}

static struct flow_next count_next(struct flow *flow)
{
	struct domain_watch *watch = flow->owner;
	struct replica *directory = node_replica(flow->node, 0);
	struct replica_status status = { .leader = false };

	if (directory)
		replica_get_status(directory, &status);
	if (watch->stopped || !status.leader || flow_read(flow, 0, find_next))
		return flow_end(flow, ERR_NONE);
	watch->was_full = watch->count.quota.is_full;
	return domain_count_await(flow, &watch->count, MARK);
}

static struct flow_next mark(struct flow *flow)
{
	const struct domain_watch *watch = flow->owner;
	const struct domain_quota *quota = &watch->count.quota;

	if (quota->is_full == watch->was_full)
		return flow_go(flow, COUNT_EXTRAS);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    domain_quota_encode_full(quota, flow_command(flow)),
			    LOG);
}

static struct flow_next log_change(struct flow *flow)
{
	const struct domain_watch *watch = flow->owner;
	const struct domain_count *count = &watch->count;
	struct log_event event;

	log_event_begin(&event, "domain_quota");
	log_event_text(&event, "domain", count->quota.name);
	log_event_str(&event, "full", count->quota.is_full ? "yes" : "no");
	log_event_number(&event, "bytes", count->usage.octets);
	log_event_number(&event, "messages", count->usage.messages);
	log_event_write(&event,
			count->quota.is_full ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
	return flow_go(flow, COUNT_EXTRAS);
}

static struct flow_next count_extras(struct flow *flow)
{
	struct domain_watch *watch = flow->owner;

	return domain_count_await_extras(flow, &watch->count, MARK_EXCESS);
}

static const struct excess_rule {
	unsigned quotas;
	const char *refused;
	const char *cause;
} rules[DOMAIN_EXCESSES] = {
	[DOMAIN_EXCESS_DELETED] = { DOMAIN_EXCESS_QUOTAS,
				    "deletions of folders and users",
				    "earlier ones" },
	[DOMAIN_EXCESS_UPLOADS] = { DOMAIN_EXCESS_QUOTAS, "uploads",
				    "earlier ones" },
	[DOMAIN_EXCESS_KEPT] = { DOMAIN_KEPT_QUOTAS, "mail from clients",
				 "expunged messages" },
	[DOMAIN_EXCESS_KEPT_DELIVERY] = { DOMAIN_KEPT_QUOTAS_DELIVERY,
					  "deliveries", "expunged messages" },
};

static bool has_excess(const struct domain_count *count, enum domain_excess e)
{
	const struct quota_limits limits =
		with_message_limit(count->quota.limits);
	struct mailgroup_usage stored = count->kept;

	if (e == DOMAIN_EXCESS_DELETED)
		stored = count->extras.deleted;
	else if (e == DOMAIN_EXCESS_UPLOADS)
		stored = (struct mailgroup_usage){ count->extras.uploaded, 0 };
	return stored.octets / rules[e].quotas > limits.bytes ||
	       stored.messages / rules[e].quotas > limits.messages;
}

static struct flow_next mark_excess(struct flow *flow)
{
	struct domain_watch *watch = flow->owner;
	const struct domain_count *count = &watch->count;

	for (enum domain_excess e = 0; e < DOMAIN_EXCESSES; e++) {
		bool on = has_excess(count, e);

		if (on == watch->marked[e] || (!on && count->is_partial))
			continue;
		watch->marked[e] = on;
		watch->changed = e;
		return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
				    domain_excess_encode(&count->quota, e, on,
							 flow_command(flow)),
				    LOG_EXCESS);
	}
	return flow_go(flow, COUNT);
}

static struct flow_next log_excess(struct flow *flow)
{
	const struct domain_watch *watch = flow->owner;
	struct slice name = watch->count.quota.name;
	const struct excess_rule *rule = &rules[watch->changed];

	if (!watch->marked[watch->changed])
		LOG_INFO("domain %.*s: accepting %s again", SLICE_FMT(name),
			 rule->refused);
	else
		LOG_WARN("domain %.*s: refusing %s, as %s take more "
			 "than %u times its quota; wait until they "
			 "expire, or raise the quota",
			 SLICE_FMT(name), rule->refused, rule->cause,
			 rule->quotas);
	return flow_go(flow, MARK_EXCESS);
}

static const struct flow_step steps[] = {
	[COUNT] = { "count the next domain", count_next, THEN(MARK),
		    WAITS_LONG },
	[MARK] = { "store whether it is full", mark, THEN(COUNT_EXTRAS, LOG) },
	[LOG] = { "log the change", log_change, THEN(COUNT_EXTRAS) },
	[COUNT_EXTRAS] = { "count what else it stores", count_extras,
			   THEN(MARK_EXCESS), WAITS_LONG },
	[MARK_EXCESS] = { "store whether that is too much", mark_excess,
			  THEN(COUNT, LOG_EXCESS) },
	[LOG_EXCESS] = { "log that change", log_excess, THEN(MARK_EXCESS) },
};

static const struct flow_table table = FLOW_TABLE("domain quotas", steps);

static void pause_for(struct domain_watch *watch, uint64_t ms)
{
	ms += TUNED(domain_quota_ms, PAUSE_MIN_MS);
	if (!watch->stopped)
		timer_set(io_loop_timers(watch->flow.loop), &watch->timer,
			  ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS);
}

static void round_ended(struct flow *flow)
{
	struct domain_watch *watch = flow->owner;

	domain_count_fini(&watch->count);
	pause_for(watch,
		  PAUSE_FACTOR * (clock_mono_ms(io_loop_clock(flow->loop)) -
				  watch->begun_ms));
}

static void begin_round(struct timer *timer)
{
	struct domain_watch *watch =
		container_of(timer, struct domain_watch, timer);

	watch->begun_ms = clock_mono_ms(io_loop_clock(watch->flow.loop));
	buf_clear(&watch->place);
	flow_start(&watch->flow, &table, round_ended);
}

struct domain_watch *domain_watch_new(struct node *node)
{
	struct domain_watch *watch = mem_zalloc(1, sizeof(*watch));

	flow_init(&watch->flow, node, node->main, watch);
	timer_init(&watch->timer, begin_round);
	pause_for(watch, 0);
	return watch;
}

void domain_watch_stop(struct domain_watch *watch)
{
	watch->stopped = true;
	timer_stop(io_loop_timers(watch->flow.loop), &watch->timer);
}

bool domain_watch_is_busy(const struct domain_watch *watch)
{
	return flow_is_active(&watch->flow);
}

void domain_watch_free(struct domain_watch **watchp)
{
	struct domain_watch *watch = *watchp;

	*watchp = NULL;
	domain_watch_stop(watch);
	domain_count_fini(&watch->count);
	arena_fini(&watch->arena);
	buf_fini(&watch->place);
	mem_free(watch);
}
