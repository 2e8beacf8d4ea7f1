/*
 * Applies a scheduling message in delivered mail (RFC 6047) to the calendars of
 * its recipients. It runs after the mail is stored, and changes no LMTP reply.
 */
#ifndef SERVER_LMTP_DELIVER_IMIP_H
#define SERVER_LMTP_DELIVER_IMIP_H

#include "server/protocols/lmtp/deliver_impl.h"

/* Sets `deliver->imip`, in the request's arena, if there is work to do. */
void deliver_imip_prepare(struct deliver *deliver);

/* Sieve has discarded the message of this delivery, or filed it as junk. */
void deliver_imip_skip(struct deliver *deliver, size_t delivery);

/* It always succeeds. */
extern const struct flow_table deliver_imip_table;

#endif
