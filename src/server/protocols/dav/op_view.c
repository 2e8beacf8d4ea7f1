/*
 * Chooses the caller's view of a calendar, and applies it (op_view.h).
 */
#include "server/protocols/dav/op_view.h"

#include "cluster/mailgroup/resource/resource_personal.h"
#include "server/protocols/dav/op.h"

struct dav_view dav_view_of(const struct dav_op *op, uint64_t owner)
{
	const struct dav_caller *caller = op->caller;

	if (op->ask->place.kind != DAV_CALENDAR)
		return (struct dav_view){ 0 };
	if (caller->sight == DAV_AS_PUBLIC)
		return (struct dav_view){ .applies = true };
	if (caller->sight == DAV_AS_STORED || caller->admin ||
	    caller->user_id == owner)
		return (struct dav_view){ 0 };
	return (struct dav_view){ .applies = true, .user = caller->user_id };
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
