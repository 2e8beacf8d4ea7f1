/*
 * Orders of the managers, and who may give them.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "cluster/plan/order.h"
#include "raft/replica/replica_member.h"
#include "../../server/rig.h"
#include "node/control/manager.h"

#define STRANGER 9u
#define GROUP 1u

/* An order to take a replica into the group, as if it came from a node. */
struct given {
	struct task task;
	struct rig *rig;
	uint32_t from;
	struct buf octets;
};

static void give(struct task *task)
{
	struct given *given = container_of(task, struct given, task);

	manager_order(given->rig->node->manager, given->from,
		      buf_slice(&given->octets));
}

static struct replica_conf *conf_of(struct rig *rig)
{
	struct replica_conf *conf = mem_zalloc(1, sizeof(*conf));

	replica_get_conf(node_replica(rig->node, GROUP), conf);
	return conf;
}

static void order_add(struct rig *rig, struct given *given, uint32_t from,
		      uint64_t raft_id)
{
	struct replica_conf *conf = conf_of(rig);
	const struct order order = {
		.group = GROUP,
		.kind = ORDER_ADD,
		.raft_id = raft_id,
		.config_index = conf->index,
		.address = SLICE_LIT("n9"),
	};

	mem_free(conf);
	*given = (struct given){ .rig = rig, .from = from };
	cr_assert_eq(order_encode(&order, &given->octets), ERR_NONE);
	task_post(io_loop_executor(rig->main), &given->task, give);
}

static uint64_t first_index;

static bool has_changed(struct rig *rig)
{
	struct replica_conf *conf = conf_of(rig);
	bool changed = conf->index > first_index;

	mem_free(conf);
	return changed;
}

/*
 * Of two orders on one configuration the first wins; the one of a node without
 * a vote in the directory would.
 */
Test(orders, come_only_from_who_can_lead_the_directory)
{
	const uint64_t ids[] = { (uint64_t)STRANGER << 32 | 1,
				 (uint64_t)STRANGER << 32 | 2 };
	struct rig *rig = rig_new();
	struct replica_conf *conf = conf_of(rig);
	struct given strange;
	struct given right;

	first_index = conf->index;
	mem_free(conf);
	order_add(rig, &strange, STRANGER, ids[0]);
	order_add(rig, &right, rig->node->identity.node, ids[1]);
	rig_await(rig, has_changed);
	conf = conf_of(rig);
	for (unsigned i = 0; i < conf->count; i++)
		cr_expect_neq(conf->servers[i].raft_id, ids[0]);
	mem_free(conf);
	buf_fini(&strange.octets);
	buf_fini(&right.octets);
	rig_free(&rig);
}
