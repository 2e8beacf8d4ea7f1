/*
 * The near end of channels: how a session on this node reads mailboxes of which
 * this node has no copy (proxy/channel.h).
 *
 * A session has a channel for each group that it looks at, opened when it is
 * first needed. What is asked is asked again at another replica when a channel
 * dies or its end cannot answer: only reads travel, so nobody sees it.
 */
#ifndef SERVER_CHANNEL_NEAR_H
#define SERVER_CHANNEL_NEAR_H

#include "server/mail/mailbox/imap_op.h"

/* Channels of one session: STATUS of other groups takes turns. */
#define CHANNELS_MAX 4

/* Replicas of a group that are tried for one ask. */
#define CHANNEL_NODES_MAX 16

/*
 * Must this access ask others for mailboxes of the group? This node has no copy
 * of it that clients should read (node_serving_replica). Under test
 * (MURDER_TUNE="channels=1") a node that has a copy asks itself.
 */
bool channel_is_far(const struct mail_access *access, uint32_t group);

/*
 * Sends a request about op->mailbox to a replica on another node, and sets
 * op->elsewhere. The wait ends with the answer's error, or with ERR_UNAVAILABLE
 * if no replica could answer.
 */
must_use struct flow_next imap_op_far(struct flow *flow, struct imap_ask *ask,
				      unsigned next);

/* An ask about the selected mailbox, from beginning to end. */
extern const struct imap_op_type op_far;

/* The bytes that fill the link to the open mailbox's replica; 0 if local. */
size_t channels_window(const struct mail_handle *handle);

/* The selected mailbox is left. */
void channels_leave(struct mail_handle *handle);

/*
 * The client has left: the channel on which it waits is closed, which stops the
 * other node's work, and its request ends with ERR_UNAVAILABLE, later.
 */
void channels_cancel(struct mail_handle *handle);

/* All channels end, later: mail_handle_check_closed. */
void channels_close(struct mail_handle *handle);

/* Once, at the start: channels leave a node when it comes to be avoided. */
void channels_follow_health(struct server *server);

#endif
