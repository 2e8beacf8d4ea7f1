/*
 * The waits of a flow that stores messages (mail_save.h).
 */
#include "server/mail/mailbox/mail_save.h"

#include "base/log.h"
#include "node/core/node.h"
#include "server/core/conn/server.h"

struct save *mail_save_new(struct node *node, struct io_loop *loop)
{
	return save_new(node, loop, &node->server->uploads);
}

static void resume(struct save *save, struct flow *flow)
{
	save_listen(save, NULL, NULL);
	flow_resume(flow, save_err(save));
}

static void resume_if_room(struct save *save, void *flow)
{
	if (save_has_room(save))
		resume(save, flow);
}

static void resume_if_ready(struct save *save, void *flow)
{
	if (save_is_ready(save))
		resume(save, flow);
}

struct flow_next mail_save_await_room(struct flow *flow, struct save *save,
				      unsigned next)
{
	save_listen(save, resume_if_room, flow);
	resume_if_room(save, flow);
	return flow_wait(next);
}

struct flow_next mail_save_await_ready(struct flow *flow, struct save *save,
				       unsigned next)
{
	save_flush(save);
	save_listen(save, resume_if_ready, flow);
	resume_if_ready(save, flow);
	return flow_wait(next);
}

static void committed(void *flow, enum err err)
{
	flow_resume_written(flow, err);
}

struct flow_next mail_save_commit(struct flow *flow, struct save *save,
				  uint32_t group, save_encoder *encode,
				  unsigned next)
{
	save_commit(save, group, encode, flow->owner, committed, flow);
	return flow_wait(next);
}

void mail_save_log_lost_keyword(struct slice user, struct slice keyword)
{
	struct slice shown = slice_first(keyword, MAILGROUP_KEYWORD_NAME_MAX);

	LOG_WARN("user %.*s: mail is stored without keywords such as \"%.*s\": "
		 "a message can have %d, of up to %d bytes each",
		 SLICE_FMT(user), SLICE_FMT(shown), MAILGROUP_KEYWORDS_MAX,
		 MAILGROUP_KEYWORD_NAME_MAX);
}

static void structures_sent(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

struct flow_next mail_save_structures(struct flow *flow,
				      struct late_structures late,
				      unsigned next)
{
	late.node = flow->node;
	late.home = flow->home;
	late.done = structures_sent;
	late.arg = flow;
	late_structures_send(&late);
	return flow_wait(next);
}
