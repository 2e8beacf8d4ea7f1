/*
 * The probe (group_probe.h) is a query for the sizes of no mailboxes.
 */
#include "server/admin/group_probe.h"

#include "base/mem.h"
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
	buf_fini(&query->answer);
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
	query->request = SLICE_LIT("{\"sizes\":[]}");
	query_start(query, answered);
}

struct flow_next group_probe_await(struct flow *flow, struct group_probe *probe,
				   unsigned next)
{
	probe->flow = flow;
	return probe->pending > 0 ? flow_wait(next) : flow_go(flow, next);
}
