/*
 * MUPDATE (RFC 3656) for the clients of a team. Each logs in as one of the
 * backends, "be0" or "be1", and may speak only for that server.
 */
#ifndef TEST_SIM_MUPDATE_BACKEND_H
#define TEST_SIM_MUPDATE_BACKEND_H

#include <jansson.h>

#include "../web/team.h"

#define BACKENDS 2

static inline unsigned backend_of(const struct member *member)
{
	return member->number % BACKENDS;
}

/* Adds their users and grants. Waits. */
void backends_allow(struct world *world);

/*
 * Sends a command, on a new connection after the login. `then` runs after OK or
 * NO. A failed login ends the operation as not done.
 */
void backend_send(struct member *member, member_step *then, const char *fmt,
		  ...) printf_like(3, 4);

/* Within `then`: NULL after OK, else the text of the NO. */
const char *backend_refusal(void);

/*
 * The records that the client has received, by name: "LOCATION" of a reserved
 * one, "LOCATION ACL" of an active one. The caller may clear them.
 */
json_t *backend_records(const struct member *member);

/* How many it has received in all. */
uint64_t backend_record_count(const struct member *member);

/* The `input` of a team. */
void backend_input(struct member *member);

#endif
