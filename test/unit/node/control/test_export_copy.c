/*
 * Copies of a real node's state, on a desk where time and workers are the
 * test's.
 */
#include "node/control/export_copy.h"

#include <criterion/criterion.h>

#include "raft/replica/replica_impl.h"
#include "../../server/rig.h"
#include "node/control/import_wire.h"
#include "../../../support/drivers.h"

#define PEER 7
#define GROUP 1
#define START 3

struct desk {
	struct rig *rig;
	struct clock_manual clock;
	struct timers timers;
	struct task_queue queue;
	struct export_copies copies;
};

static void desk_init(struct desk *desk)
{
	desk->rig = rig_new();
	rig_fill(desk->rig, "user.john", 1000);
	clock_manual_init(&desk->clock, 1000, 0);
	timers_init(&desk->timers, &desk->clock.clock);
	task_queue_init(&desk->queue);
	export_copies_init(&desk->copies, &desk->timers, &desk->queue.executor,
			   START);
}

static void desk_fini(struct desk *desk)
{
	export_copies_stop(&desk->copies);
	task_queue_drain(&desk->queue);
	cr_expect(!export_copies_are_busy(&desk->copies));
	timers_fini(&desk->timers);
	rig_free(&desk->rig);
}

static void desk_pass(struct desk *desk, uint64_t ms)
{
	clock_manual_advance(&desk->clock, ms);
	timers_run(&desk->timers);
}

static enum err read_on(struct desk *desk, struct export_copy *copy,
			struct buf *out)
{
	return export_copy_read(copy, node_replica(desk->rig->node, GROUP),
				out);
}

static struct import_copy_head read_head(struct desk *desk,
					 struct export_copy *copy)
{
	struct import_copy_head head = { 0 };
	struct buf out = { 0 };

	cr_assert_eq(read_on(desk, copy, &out), ERR_NONE);
	cr_assert_eq(out.len, IMPORT_COPY_HEAD_SIZE);
	cr_assert_eq(import_copy_head_decode(buf_slice(&out), &head), ERR_NONE);
	buf_fini(&out);
	return head;
}

/* A copy of which a piece was read, and whose link has broken. */
static uint64_t broken(struct desk *desk, uint32_t node, struct buf *out)
{
	struct export_copy *copy =
		export_copy_take(&desk->copies, node, GROUP, 0, 0);

	cr_expect_eq(read_head(desk, copy).first, 0);
	cr_assert_eq(read_on(desk, copy, out), ERR_NONE);
	export_copy_keep(copy);
	return copy->id;
}

/* The peer asks for the rest: where does he get on? */
static uint64_t goes_on_at(struct desk *desk, uint32_t node, uint64_t id,
			   uint64_t offset)
{
	struct export_copy *copy =
		export_copy_take(&desk->copies, node, GROUP, id, offset);
	struct import_copy_head head = read_head(desk, copy);

	cr_expect_eq(head.copy == id, head.first == offset);
	export_copy_drop(copy);
	return head.first;
}

Test(export_copy, goes_on_where_the_peer_is)
{
	struct import_copy_head head;
	struct export_copy *copy;
	struct buf all = { 0 };
	struct sha256 hash;
	struct desk desk;
	uint64_t id;
	enum err err;

	desk_init(&desk);
	id = broken(&desk, PEER, &all);
	cr_expect_eq(id >> 32, START);
	/* The last octets were on their way. */
	all.len -= 1000;
	copy = export_copy_take(&desk.copies, PEER, GROUP, id, all.len);
	head = read_head(&desk, copy);
	cr_expect_eq(head.copy, id);
	cr_expect_eq(head.first, all.len);
	do
		err = read_on(&desk, copy, &all);
	while (!err);
	cr_expect_eq(err, ERR_END);
	cr_assert_eq(all.len, head.size + SHA256_SIZE);
	sha256(slice_first(buf_slice(&all), head.size), &hash);
	cr_expect_arr_eq(&all.data[head.size], hash.octets, SHA256_SIZE);
	export_copy_drop(copy);
	buf_fini(&all);
	desk_fini(&desk);
}

Test(export_copy, is_begun_anew_for_who_asks_for_another)
{
	struct buf out = { 0 };
	struct desk desk;
	uint64_t id;

	desk_init(&desk);
	id = broken(&desk, PEER, &out);
	cr_expect_eq(goes_on_at(&desk, PEER, id - 1, 100), 0);
	cr_expect_eq(desk.copies.kept_count, 0);
	id = broken(&desk, PEER, &out);
	cr_expect_eq(goes_on_at(&desk, PEER + 1, id, 100), 0);
	cr_expect_eq(goes_on_at(&desk, PEER, id, out.len + 1), 0);
	buf_fini(&out);
	desk_fini(&desk);
}

Test(export_copy, of_who_does_not_come_back_goes)
{
	struct buf out = { 0 };
	struct desk desk;
	uint64_t ids[EXPORT_KEPT_MAX + 1];

	desk_init(&desk);
	ids[0] = broken(&desk, PEER, &out);
	desk_pass(&desk, EXPORT_KEEP_MS - 1);
	cr_expect_eq(desk.copies.kept_count, 1);
	desk_pass(&desk, 1);
	cr_expect_eq(desk.copies.kept_count, 0);
	for (unsigned i = 0; i <= EXPORT_KEPT_MAX; i++)
		ids[i] = broken(&desk, PEER + i, &out);
	cr_expect_eq(desk.copies.kept_count, EXPORT_KEPT_MAX);
	cr_expect_eq(goes_on_at(&desk, PEER, ids[0], 100), 0);
	cr_expect_eq(goes_on_at(&desk, PEER + 1, ids[1], 100), 100);
	buf_fini(&out);
	desk_fini(&desk);
}

/* It was damaged, or not what the others have. */
Test(export_copy, of_a_state_that_has_gone_is_not_given)
{
	struct export_copy *copy;
	struct store_env *_Atomic *env;
	struct store_env *before;
	struct buf all = { 0 };
	struct desk desk;
	uint64_t id;

	desk_init(&desk);
	env = &node_replica(desk.rig->node, GROUP)->published.env;
	id = broken(&desk, PEER, &all);
	before = atomic_exchange(env, NULL);
	copy = export_copy_take(&desk.copies, PEER, GROUP, id, all.len);
	cr_expect_eq(read_on(&desk, copy, &all), ERR_STALE);
	atomic_store(env, before);
	export_copy_drop(copy);
	buf_fini(&all);
	desk_fini(&desk);
}
