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

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

#define POLICY_LINE_MAX 1024      /* bytes; a longer attribute is ignored */
#define POLICY_REQUEST_MAX 262144 /* bytes; then the connection is closed */

/* What the session asks its driver. It stays valid until it is answered. */
struct policy_request {
	struct slice recipient; /* not empty, and without control characters */
	uint64_t size;          /* 0: unknown */

	const char *refusal; /* the answer: one line, or NULL for DUNNO */
};

/* The answer comes later, never inside this call. */
typedef void policy_ask(void *owner, struct policy_request *request);

struct policy_session;

/* These are like the functions of socketmap.h. */
struct policy_session *policy_session_new(uint64_t idle_timeout_ms,
					  policy_ask *ask, void *owner,
					  uint64_t now_ms);
void policy_session_free(struct policy_session **sessionp);
void *policy_session_owner(const struct policy_session *session);
size_t policy_session_feed(struct policy_session *session, uint64_t now_ms,
			   struct slice in);
bool policy_session_wants_input(const struct policy_session *session);
void policy_session_answer(struct policy_session *session, uint64_t now_ms,
			   struct policy_request *request);
uint64_t policy_session_tick(struct policy_session *session, uint64_t now_ms);
struct buf *policy_session_output(struct policy_session *session);
bool policy_session_closing(const struct policy_session *session);
const char *policy_session_error(const struct policy_session *session);
bool policy_session_busy(const struct policy_session *session);
void policy_session_shutdown(struct policy_session *session);

#endif
