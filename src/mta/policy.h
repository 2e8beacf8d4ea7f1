/*
 * The server side of Postfix's policy delegation protocol
 * (SMTPD_POLICY_README). Pure; server/protocols/mta drives it.
 *
 *   client  lines NAME=VALUE, and an empty line
 *   server  action=DUNNO or action=REFUSAL, and an empty line
 *
 * The action is never OK, which would skip Postfix's later restrictions.
 */
#ifndef MTA_POLICY_H
#define MTA_POLICY_H

#include "mta/session.h"

#define POLICY_LINE_MAX 1024      /* bytes; a longer attribute is ignored */
#define POLICY_REQUEST_MAX 262144 /* bytes; then the connection is closed */

/* A login that cannot be judged must not pass for none. */
#define POLICY_UNJUDGED "451 4.3.0 The login cannot be checked, try again later"

/*
 * What the session asks its driver. It stays valid until it is answered. It has
 * a recipient, a login or a context. A text that is too long or has a control
 * character is left empty.
 */
struct policy_request {
	struct slice recipient;
	struct slice sender;
	struct slice login;   /* sasl_username */
	struct slice client;  /* client_address */
	struct slice context; /* policy_context */
	bool is_rcpt;         /* protocol_state */
	uint64_t size;        /* 0: unknown */

	const char *refusal; /* the answer: one line, or NULL for DUNNO */
};

/* It closes after `idle_timeout_ms` without a request. */
struct mta_session *policy_session_new(uint64_t idle_timeout_ms, mta_ask *ask,
				       void *owner, uint64_t now_ms);

#endif
