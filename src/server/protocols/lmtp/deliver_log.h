/*
 * Log lines about what became of a message that came over LMTP. Refusals are
 * logged by lmtp_link.c, as the session reports them.
 */
#ifndef SERVER_DELIVER_LOG_H
#define SERVER_DELIVER_LOG_H

#include "cluster/mailgroup/mailgroup_command.h"
#include "server/protocols/lmtp/lmtp_link.h"

struct deliver_copy {
	uint64_t mailbox; /* 0: the first delivery left no copy */
	uint32_t uid;
	uint64_t size; /* bytes */
	bool duplicate;
	const char *action;  /* of a Sieve script; or NULL */
	struct slice script; /* with the rule; empty: none */
	uint32_t line;
};

/*
 * `event=delivery`, or `event=duplicate` with the UID of the first copy, for
 * the n-th recipient of `ask`.
 */
void deliver_log(const struct lmtp_link *link,
		 const struct lmtp_ask_deliver *ask, size_t n,
		 const struct deliver_copy *copy);

/* Adds `script` and `line`, unless `script` is empty. */
void deliver_log_rule(struct log_event *event, struct slice script,
		      uint32_t line);

/* `event=delivery_unknown`: the connection closes without a reply. */
void deliver_log_unknown(const struct lmtp_link *link,
			 const struct lmtp_ask_deliver *ask, enum err err);

#endif
