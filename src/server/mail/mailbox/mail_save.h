/*
 * Storing messages (node/jobs/save.h), as steps of a flow.
 */
#ifndef SERVER_MAILBOX_MAIL_SAVE_H
#define SERVER_MAILBOX_MAIL_SAVE_H

#include "node/flow/flow.h"
#include "node/jobs/late_structures.h"
#include "node/jobs/save.h"

/* A save that a stopping node waits for. */
struct save *mail_save_new(struct node *node, struct io_loop *loop);

/* Wait for save_has_room and for save_is_ready. They fail with save_err. */
must_use struct flow_next
mail_save_await_room(struct flow *flow, struct save *save, unsigned next);
must_use struct flow_next
mail_save_await_ready(struct flow *flow, struct save *save, unsigned next);

/*
 * save_commit, with `flow->owner` as the encoder's argument. After ERR_MOVED,
 * commit the same save again where the mailbox is now.
 */
must_use struct flow_next mail_save_commit(struct flow *flow, struct save *save,
					   uint32_t group, save_encoder *encode,
					   unsigned next);

/* What the state machine has answered to that. */
static inline struct slice mail_save_result(const struct save *save)
{
	return buf_slice(&save_proposal(save)->result);
}

/* Logs that mail of `user` loses a keyword to the limits of one message. */
void mail_save_log_lost_keyword(struct slice user, struct slice keyword);

/* late_structures_send. `late` needs only its messages and their place. */
must_use struct flow_next mail_save_structures(struct flow *flow,
					       struct late_structures late,
					       unsigned next);

#endif
