/*
 * A job of the directory's leader: counts the domains that have a quota, and
 * marks those that are full. It writes only when a domain's state changes.
 */
#include "base/log_event.h"
#include "cluster/directory/directory_command.h"
#include "node/core/account_bounds.h"
#include "node/flow/job.h"
#include "server/mail/quota/domain_count.h"

struct domain_watch {
	struct job job;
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
	enum err err = node_leads(flow->node, 0) ? flow_read(flow, 0, find_next)
						 : ERR_END;

	if (err)
		return flow_end(flow, err);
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

static void forget_round(struct job *job)
{
	struct domain_watch *watch = job->state;

	domain_count_fini(&watch->count);
	arena_fini(&watch->arena);
	buf_fini(&watch->place);
}

const struct job_type domain_watch_job = {
	.name = "domain-quotas",
	JOB_STATE(struct domain_watch),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.every_ms = 5000,
	.knob = "domain_quota_ms",
	.duty_percent = 5,
	.end = forget_round,
};
