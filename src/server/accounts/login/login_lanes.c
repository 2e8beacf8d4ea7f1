/*
 * A lane is a semaphore with a queue, and exists while it is in use.
 */
#include "server/accounts/login/login_lanes.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"

struct login_lane {
	struct tree_node node; /* first, for the casts below */
	uint64_t address;
	enum login_lane_kind kind;
	unsigned active;
	unsigned waiting;
	unsigned outages;  /* in a row */
	struct list queue; /* login_place.task.link */
};

static int compare_lanes(const void *left, const void *right)
{
	const struct login_lane *a = left;
	const struct login_lane *b = right;

	return a->address != b->address
		       ? compare_numbers(a->address, b->address)
		       : compare_numbers(a->kind, b->kind);
}

void login_lanes_init(struct login_lanes *lanes)
{
	tree_init(&lanes->lanes, compare_lanes,
		  TREE_WHOLE(struct login_lane, node));
}

enum err login_lanes_enter(struct login_lanes *lanes, uint64_t address,
			   enum login_lane_kind kind, struct login_place *place)
{
	const struct login_lane key = { .address = address, .kind = kind };
	struct login_lane *lane = (void *)tree_find(&lanes->lanes, &key);

	MUST(!place->lane);
	if (!lane) {
		lane = mem_zalloc(1, sizeof(*lane));
		*lane = key;
		list_init(&lane->queue);
		MUST(!tree_insert(&lanes->lanes, &lane->node));
	}
	if (lane->waiting == LOGIN_LANE_WAITING_MAX)
		return ERR_LIMIT;
	place->lane = lane;
	if (lane->active < LOGIN_LANE_ACTIVE_MAX) {
		lane->active++;
		return ERR_NONE;
	}
	list_append(&lane->queue, &place->task.link);
	lane->waiting++;
	return ERR_BUSY;
}

void login_lanes_leave(struct login_lanes *lanes, struct login_place *place,
		       bool is_outage)
{
	struct login_lane *lane = place->lane;
	bool is_down;

	if (!place->met_outage)
		lane->outages = is_outage ? lane->outages + 1 : 0;
	is_down = is_outage && lane->outages >= LOGIN_LANE_OUTAGES_MAX;
	place->lane = NULL;
	lane->active--;
	while (!list_empty(&lane->queue) &&
	       (is_down || lane->active < LOGIN_LANE_ACTIVE_MAX)) {
		struct login_place *next = LIST_ENTRY(
			list_take(&lane->queue), struct login_place, task.link);

		next->met_outage = is_down;
		lane->waiting--;
		lane->active++;
		task_post(next->home, &next->task, next->woken);
	}
	if (lane->active > 0)
		return;
	tree_remove(&lanes->lanes, &lane->node);
	mem_free(lane);
}
