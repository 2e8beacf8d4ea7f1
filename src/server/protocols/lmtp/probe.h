/*
 * The probe messages of `murderctl cutover`, which show that the MTA delivers
 * through this cluster. A probe is recorded in the directory and not stored.
 */
#ifndef SERVER_LMTP_PROBE_H
#define SERVER_LMTP_PROBE_H

#include "server/protocols/lmtp/lmtp_link.h"

/* True: the message is a probe, and the request will be answered from here. */
bool probe_take(struct lmtp_link *link, struct lmtp_ask_deliver *ask);

#endif
