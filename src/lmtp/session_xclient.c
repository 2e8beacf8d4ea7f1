/*
 * XCLIENT, with only the attributes that find loops between proxies
 * (envelope.h). They give a client no rights, so any client may send them.
 */
#include "lmtp/session_internal.h"

/* Returns the reply if the attribute is refused. */
static const char *take_attribute(const struct lmtp_session *session,
				  struct slice value, unsigned *ttl)
{
	struct slice name = slice_cut(&value, '=');
	uint64_t number;

	if (slice_eq_nocase(name, SLICE_LIT(LMTP_CLUSTER_ATTRIBUTE)))
		return slice_eq(value, slice_str(session->config->cluster))
			       ? LMTP_LOOP_REPLY " this is your own cluster"
			       : NULL;
	if (!slice_eq_nocase(name, SLICE_LIT("TTL")) ||
	    !slice_to_u64(value, UINT32_MAX, &number))
		return "501 5.5.4 bad XCLIENT attribute";
	*ttl = number < *ttl ? (unsigned)number : *ttl;
	return NULL;
}

void lmtp_do_xclient(struct lmtp_session *session, struct slice attributes)
{
	const char *refusal = NULL;
	unsigned ttl = session->ttl;

	if (!session->config->cluster)
		refusal = "500 5.5.1 unknown command";
	else if (session->mail.open)
		refusal = "503 5.5.1 XCLIENT within a transaction";
	else
		do
			refusal = take_attribute(
				session, slice_cut(&attributes, ' '), &ttl);
		while (!refusal && attributes.len > 0);
	if (refusal) {
		lmtp_bad(session, refusal);
		return;
	}
	session->ttl = ttl;
	buf_printf(&session->out, "220 %s LMTP ready\r\n",
		   session->config->hostname);
}
