/*
 * Chooses the caller's view of a calendar, and applies it (op_view.h).
 */
#include "server/protocols/dav/op_view.h"

#include "cluster/mailgroup/resource/resource_personal.h"
#include "node/settings/new_defaults.h"
#include "server/protocols/dav/op.h"

struct dav_view dav_view_of(const struct dav_op *op, struct store_txn *txn,
			    uint64_t owner)
{
	const struct dav_caller *caller = op->caller;
	bool is_new;
	bool hides;

	if (op->ask->place.kind != DAV_CALENDAR)
		return (struct dav_view){ 0 };
	if (caller->sight == DAV_AS_PUBLIC)
		return (struct dav_view){ .applies = true,
					  .hides_private = true };
	if (caller->sight == DAV_AS_STORED || caller->admin ||
	    caller->user_id == owner || !node_has(op->node, FEATURE_PERSONAL))
		return (struct dav_view){ 0 };
	is_new = new_defaults_apply(txn, feature_level(FEATURE_PERSONAL));
	hides = op->node->settings->hide_private_events;
	return (struct dav_view){
		.applies = true,
		.hides_private = hides,
		.user = caller->user_id,
		.variant = is_new ? !hides : 1u + hides,
	};
}

/* The stored hash and size would confirm a guess at what is hidden. */
void dav_view_take(struct store_item *item,
		   const struct calendar_result *result)
{
	if (result->text.len == 0 || !slice_eq(result->text, item->data))
		sha256(result->text, &item->resource.hash);
	item->data = result->text;
	item->resource.size = result->text.len;
}
