/*
 * Repeats USER_REMOVE (user_removal.h).
 */
#include "node/flow/user_removal.h"

#include "base/fault.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"

bool user_removal_has_more(const struct flow *flow)
{
	struct directory_user_remove_result result;

	return !flow->err && flow->proposal.kind == DIRECTORY_USER_REMOVE &&
	       !directory_user_remove_result(flow_result(flow), &result) &&
	       result.more;
}

struct flow_next user_removal_continue(struct flow *flow, unsigned next)
{
	struct directory_user_remove_result result;
	struct directory_user_remove command;
	struct buf body = { 0 };
	enum err err;

	CRASH_POINT("user_removal_step");
	MUST(!directory_user_remove_result(flow_result(flow), &result));
	MUST(!directory_user_remove_decode(buf_slice(&flow->proposal.body),
					   &command));
	command.id = result.id;
	err = directory_user_remove_encode(&command, &body);
	*flow_command(flow) = body;
	flow->unknown = ERR_TIMEOUT;
	return flow_propose(flow, 0, DIRECTORY_USER_REMOVE, err, next);
}
