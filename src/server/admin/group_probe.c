/*
 * The probe (group_probe.h) is a query for the sizes of no mailboxes.
 */
#include "server/admin/group_probe.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "server/admin/deleted/admin_query.h"
#include "server/mail/query/query.h"

void group_probe_fini(struct group_probe *probe)
{
	id_set_fini(&probe->unavailable);
	id_set_fini(&probe->asked);
}

static void answered(struct query *query)
{
	struct group_probe *probe = query->owner;

	if (query->err == ERR_UNAVAILABLE)
		id_set_add(&probe->unavailable, query->group);
	query_fini(query);
	mem_free(query);
	if (--probe->pending == 0)
		flow_resume(probe->flow, ERR_NONE);
}

void group_probe_ask(struct flow *flow, struct group_probe *probe,
		     uint32_t group)
{
	struct query *query;

	if (group == 0 || flow->node->stopping ||
	    id_set_has(&probe->asked, group))
		return;
	id_set_add(&probe->asked, group);
	probe->pending++;
	query = mem_zalloc(1, sizeof(*query));
	query->node = flow->node;
	query->home = flow->home;
	query->owner = probe;
	query->handler = &admin_query;
	query->group = group;
	buf_add_str(&query->request, "{\"sizes\":[]}");
	query_start(query, answered);
}

enum err group_probe_ask_all(struct flow *flow, struct group_probe *probe,
			     json_t *groups)
{
	struct directory_group group;
	struct directory_walk walk;
	struct store_txn *txn;

	if (!node_read_begin(flow->node, 0, &txn))
		return ERR_UNAVAILABLE;
	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group)) {
		if (group.group != 0)
			json_array_append_new(groups,
					      json_integer(group.group));
		group_probe_ask(flow, probe, group.group);
	}
	directory_walk_end(&walk);
	return node_read_end(&txn) ? ERR_NONE : ERR_UNAVAILABLE;
}

struct flow_next group_probe_await(struct flow *flow, struct group_probe *probe,
				   unsigned next)
{
	probe->flow = flow;
	return probe->pending > 0 ? flow_wait(next) : flow_go(flow, next);
}
