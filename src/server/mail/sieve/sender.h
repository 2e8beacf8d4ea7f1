/*
 * Sends the outgoing queues of the groups that this node leads to the SMTP
 * relay (docs/design/sieve.md). It is node->server->sender. On the main loop.
 */
#ifndef SERVER_SIEVE_SENDER_H
#define SERVER_SIEVE_SENDER_H

#include "node/core/node.h"

#define SENDER_NOT_ABLE "the account is dormant or disabled"

#define SENDER_ATTEMPTS_MAX                               \
	8 /* connections to the relay; one for each group \
	   */

/* What has become of attempts. */
#define SENDER_COUNT_LIST(X)    \
	X(SENT, "sent")         \
	X(DEFERRED, "deferred") \
	X(REFUSED, "refused")   \
	X(EXPIRED, "expired")   \
	X(UNKNOWN, "unknown")

enum sender_count {
#define X(name, label) SENDER_##name,
	SENDER_COUNT_LIST(X)
#undef X
	SENDER_COUNTS
};

struct log_event;
struct outbox_mail;
struct sender;

/* Adds the field "to". Any thread. */
void sender_log_recipient(struct log_event *event,
			  const struct outbox_mail *mail);

/* Ends the wait for a relay that was down. */
void sender_try_now(struct sender *sender);

/* Appends why queued mail cannot leave this node, or nothing. */
void sender_describe_trouble(const struct sender *sender, struct buf *out);

const char *sender_count_name(enum sender_count what);

/* Any thread. */
uint64_t sender_count(const struct sender *sender, enum sender_count what);

#endif
