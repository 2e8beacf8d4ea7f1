/*
 * The timer of automatic expiry (expirer.h). It keeps no state: a pass that
 * fails, or misses a group during an election, is made up for by the next.
 */
#include "server/admin/helpdesk/expirer.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/node.h"
#include "server/admin/admin.h"
#include "server/core/json/json_fields.h"
#include "server/admin/helpdesk/expire_rules.h"
#include "server/mail/mailbox/mail_access.h"

#define TICK_MS 1000

/* A node that restarts more often than the interval still makes its passes. */
#define FIRST_PASS_MS (UINT64_C(10) * 60 * 1000)

struct expirer {
	struct node *node;
	struct timer timer;
	struct admin_sink sink;
	uint64_t idle_ms;
	bool has_run;
};

/* Each expunge is logged where it happens. */
static bool drop_items(struct admin_sink *sink unused_arg,
		       const char *key unused_arg, json_t *items unused_arg)
{
	return true;
}

static void log_failures(struct admin_sink *sink unused_arg,
			 struct admin_reply *reply)
{
	const json_t *first =
		json_array_get(json_object_get(reply->result, "failures"), 0);
	struct log_event event;

	if (reply->shortfall.count == 0)
		return;
	log_event_begin(&event, "expiry_incomplete");
	log_event_number(&event, "folders", reply->shortfall.count);
	log_event_str(&event, "first", field_string(first, "name"));
	log_event_str(&event, "error", field_string(first, "error"));
	log_event_write(&event, LOG_LEVEL_WARN);
}

static bool has_mail(const struct node *node)
{
	for (unsigned i = 1; i < node->group_count; i++)
		if (node_group(node, i)->replica)
			return !node->is_witness;
	return false;
}

static void tick(struct timer *timer)
{
	struct expirer *expirer = container_of(timer, struct expirer, timer);
	struct node *node = expirer->node;
	const struct admin_caller caller = admin_operator(node, "expiry", NULL);
	uint64_t wait_ms = expire_rules_interval_ms(node);
	json_t *args;

	timer_repeat(io_loop_timers(node->main), timer, TICK_MS);
	if (expirer->sink.call || wait_ms == 0)
		return;
	if (!expirer->has_run && wait_ms > FIRST_PASS_MS)
		wait_ms = FIRST_PASS_MS;
	expirer->idle_ms += TICK_MS;
	if (expirer->idle_ms < wait_ms || !has_mail(node))
		return;
	expirer->idle_ms = 0;
	expirer->has_run = true;
	args = json_pack("{s:s, s:s}", "all", "yes", "background", "yes");
	admin_run(&caller, "message.expire", args, &expirer->sink);
	json_decref(args);
}

struct expirer *expirer_new(struct node *node)
{
	struct expirer *expirer = mem_zalloc(1, sizeof(*expirer));

	expirer->node = node;
	expirer->sink.items = drop_items;
	expirer->sink.end = log_failures;
	timer_init(&expirer->timer, tick);
	timer_set(io_loop_timers(node->main), &expirer->timer, TICK_MS);
	return expirer;
}

void expirer_stop(struct expirer *expirer)
{
	timer_stop(io_loop_timers(expirer->node->main), &expirer->timer);
}

void expirer_free(struct expirer **expirerp)
{
	struct expirer *expirer = *expirerp;

	*expirerp = NULL;
	expirer_stop(expirer);
	mem_free(expirer);
}
