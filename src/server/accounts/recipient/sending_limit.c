/*
 * The sending limit (sending_limit.h). A read refuses a user who is at the
 * limit, so a thief causes no more writes than that.
 */
#include "server/accounts/recipient/sending_limit.h"

#include "base/fault.h"
#include "base/log_event.h"
#include "base/text/printable.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/directory_command.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"

#define NAMED_MAX 5 /* users in the text of `status` */

static uint64_t hour_now(const struct node *node)
{
	return sending_hour(node_time_ms(node));
}

uint32_t sending_limit_meant(uint32_t stored)
{
	return stored ? stored
		      : (uint32_t)TUNED(sending_limit, SENDING_LIMIT_DEFAULT);
}

uint32_t sending_limit_of(struct store_txn *txn, struct slice name)
{
	struct profile profile = { .send_limit = 0 };
	struct directory_user user;

	if (directory_user_find(txn, name, &user))
		(void)profile_find(txn, user.id, &profile);
	return sending_limit_meant(profile.send_limit);
}

uint32_t sending_this_hour(const struct node *node, struct store_txn *txn,
			   struct slice name, enum sending_class class)
{
	return sending_get(txn, name, hour_now(node), class);
}

enum err sending_check(const struct node *node, struct store_txn *txn,
		       struct slice name, enum sending_class class,
		       struct sending_count *count_r)
{
	*count_r = (struct sending_count){ .class = class };
	if (!node_has(node, FEATURE_SENDING_LIMIT))
		return ERR_NONE;
	count_r->name = name;
	count_r->limit = sending_limit_of(txn, name);
	return sending_this_hour(node, txn, name, class) < count_r->limit
		       ? ERR_NONE
		       : ERR_LIMIT;
}

/* ---- counting ---- */

enum {
	PROPOSE,
	REPORT
};

static struct flow_next propose(struct flow *flow)
{
	const struct sending_count *count = flow->owner;
	const struct directory_sending command = {
		.action = SENDING_COUNT,
		.name = count->name,
		.class = count->class,
		.limit = count->limit,
	};

	return flow_propose(
		flow, 0, DIRECTORY_SENDING,
		directory_sending_encode(&command, flow_command(flow)), REPORT);
}

static struct flow_next report(struct flow *flow)
{
	const struct sending_count *count = flow->owner;
	struct log_event event;

	if (!sending_has_reached(flow_result(flow)))
		return flow_end(flow, ERR_NONE);
	log_event_begin(&event, "sending_limit");
	log_event_text(&event, "user", count->name);
	log_event_str(&event, "mail",
		      count->class == SENDING_OWN ? "own" : "automatic");
	log_event_number(&event, "limit", count->limit);
	log_event_write(&event, LOG_LEVEL_WARN);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[PROPOSE] = { "count a recipient", propose, THEN(REPORT) },
	[REPORT] = { "read the count", report, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the sending limit", steps);

struct flow_next sending_count_await(struct flow *flow,
				     struct sending_count *count, unsigned next)
{
	if (count->name.len == 0)
		return flow_go(flow, next);
	return flow_call_for(flow, &table, count, next);
}

/* ---- status ---- */

/* A higher limit or a lock answers the warning. */
static bool is_reported(struct store_txn *txn, struct slice name, uint64_t hour)
{
	uint32_t limit = sending_limit_of(txn, name);
	struct directory_user user;

	if (directory_user_find(txn, name, &user) &&
	    !account_is_able(txn, &user, ACCOUNT_SENDS))
		return false;
	return sending_get(txn, name, hour, SENDING_OWN) >= limit ||
	       sending_get(txn, name, hour, SENDING_AUTOMATIC) >= limit;
}

void sending_describe(const struct node *node, struct store_txn *txn,
		      struct buf *out)
{
	uint64_t now = hour_now(node);
	struct directory_walk walk;
	struct slice name;
	unsigned count = 0;

	for (uint64_t age = 0; age < 2; age++) {
		sending_walk_reached(&walk, txn, now - age);
		while (sending_next_reached(&walk, &name)) {
			if (!is_reported(txn, name, now - age) ||
			    (age > 0 && is_reported(txn, name, now)) ||
			    ++count > NAMED_MAX)
				continue;
			buf_add_str(out, count > 1 ? ", "
						   : "the hourly sending limit "
						     "was reached by ");
			printable_add(name, out);
		}
		directory_walk_end(&walk);
	}
	if (count > NAMED_MAX)
		buf_printf(out, " and %u more", count - NAMED_MAX);
}
