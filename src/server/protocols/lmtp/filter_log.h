/*
 * The log lines and counters of deliveries through Sieve.
 */
#ifndef SERVER_LMTP_FILTER_LOG_H
#define SERVER_LMTP_FILTER_LOG_H

#include "server/protocols/lmtp/lmtp_link.h"
#include "server/mail/sieve/filing.h"

/*
 * Logs what the current step of the n-th recipient has done; call it before
 * filing_take. A copy is an `event=delivery`, another action an `event=sieve`,
 * and a failure an `event=sieve_error`.
 */
void filter_log(const struct lmtp_link *link,
		const struct lmtp_ask_deliver *ask, size_t n,
		const struct filing *filing,
		const struct mailgroup_outcome_result *result);

/* The delivery is deferred, as the user's LDAP groups are unknown. */
void filter_log_stale_groups(const struct lmtp_link *link,
			     const struct filing *filing, const char *why);

#endif
