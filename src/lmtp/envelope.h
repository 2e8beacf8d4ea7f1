/*
 * What a transaction has besides its recipients and its message.
 */
#ifndef LMTP_ENVELOPE_H
#define LMTP_ENVELOPE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/*
 * Proxies find loops by two attributes of XCLIENT. TTL is Dovecot's: each proxy
 * passes on one less. The other one has the id of the sender's cluster, and a
 * node of that cluster refuses it with LMTP_LOOP_REPLY.
 */
#define LMTP_TTL_DEFAULT 5
#define LMTP_CLUSTER_ATTRIBUTE "X-MURDER-CLUSTER"
#define LMTP_LOOP_REPLY "554 5.4.6"

struct lmtp_envelope {
	struct slice sender; /* as it was written, without <> */
	uint64_t size;       /* SIZE; 0: not given */
	bool eight_bit;      /* BODY=8BITMIME */
	bool smtputf8;
	unsigned ttl; /* of the connection */
};

#endif
