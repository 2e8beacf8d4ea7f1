/*
 * The save of body_recall.h.
 */
#include "server/objects/body_recall.h"

#include "cluster/mailgroup/objects/objects_command.h"
#include "node/jobs/save.h"

static enum err encode(void *arg, struct save_command *command)
{
	const struct body_recall *recall = arg;
	const struct mailgroup_object_recall bodies = { command->holders,
							recall->hashes,
							recall->count };

	command->kind = MAILGROUP_OBJECT_RECALL;
	return mailgroup_object_recall_encode(&bodies, command->out);
}

static void committed(void *arg, enum err err)
{
	struct body_recall *recall = arg;

	save_free(&recall->save);
	flow_resume(recall->flow, err_outcome(err) == OUTCOME_UNKNOWN
					  ? ERR_UNAVAILABLE
					  : err);
}

struct flow_next body_recall_run(struct flow *flow, struct body_recall *recall,
				 unsigned next)
{
	recall->flow = flow;
	recall->save = save_new(flow->node, flow->loop, NULL);
	if (recall->skips_witness)
		save_skip_witness(recall->save);
	for (size_t i = 0; i < recall->count; i++)
		save_add_stored(recall->save, recall->source,
				&recall->hashes[i]);
	save_commit(recall->save, recall->group, encode, recall, committed,
		    recall);
	return flow_wait(next);
}
