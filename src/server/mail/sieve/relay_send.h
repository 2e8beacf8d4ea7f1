/*
 * One attempt to hand an entry of the outgoing queue to the SMTP relay, on a
 * connection of its own. On the main loop.
 */
#ifndef SERVER_SIEVE_RELAY_SEND_H
#define SERVER_SIEVE_RELAY_SEND_H

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/node.h"

enum relay_result {
	RELAY_ENDING,   /* all but the final dot was sent: relay_send_end */
	RELAY_SENT,     /* 2xx */
	RELAY_REFUSED,  /* 5xx */
	RELAY_DEFERRED, /* the relay does not have this message */
	RELAY_UNKNOWN,  /* there was no reply to the final dot */
	RELAY_DOWN,     /* no message can be sent now */
};

struct relay_send;

/* `text` is borrowed. After any result but ENDING the attempt is freed. */
typedef void relay_notify(void *owner, enum relay_result result,
			  const char *text);

/*
 * With RELAY_DEFERRED, of an OUTBOX_LIST: the relay has the message for all
 * other addresses in the first `tried` bytes. Empty: it has it for none.
 */
struct relay_split {
	struct buf refused; /* each ended by a 0 byte */
	uint32_t tried;
};

/* Borrowed until the last result. */
struct relay_order {
	struct node *node;
	uint32_t group;
	const struct outbox_entry *entry;
	struct sha256 body; /* of a redirect */
	relay_notify *notify;
	void *owner;
	bool is_probe; /* ends with RELAY_SENT when MAIL is accepted */
	struct relay_split *split; /* zeroed; only a LIST needs it */
	struct slice
		author; /* the user for whom Murder has written it; or empty */
};

/* `notify` is never called inside these functions. */
struct relay_send *relay_send_start(const struct relay_order *order);

/* After ENDING: sends the final dot. */
void relay_send_end(struct relay_send *send);

/* Closes the connection. A last result follows. */
void relay_send_cancel(struct relay_send *send, const char *why);

#endif
