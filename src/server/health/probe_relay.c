/*
 * The probe of the SMTP relay (outside_probe.h): TLS, the login and MAIL.
 */
#include "cluster/directory/members/roles.h"
#include "server/health/outside_probe.h"
#include "server/mail/sieve/relay_send.h"

static bool is_wanted(const struct outside_probe *probe,
		      struct store_txn *directory)
{
	return probe->node->settings->smtp.relay &&
	       roles_store_mail(directory, probe->node->identity.node);
}

/* A 5xx to MAIL may concern only the probe's empty sender. */
static void ended(void *owner, enum relay_result result, const char *text)
{
	struct outside_probe *probe = owner;

	if (result != RELAY_SENT && result != RELAY_REFUSED)
		outside_probe_fail(probe, "%s", text);
	outside_probe_note_smtp(probe, text);
	outside_probe_end(probe);
}

static void start(struct outside_probe *probe)
{
	static const struct outbox_entry empty;

	probe->state = relay_send_start(&(struct relay_order){
		.node = probe->node,
		.entry = &empty,
		.notify = ended,
		.owner = probe,
		.is_probe = true,
	});
}

static void cancel(struct outside_probe *probe)
{
	relay_send_cancel(probe->state, "the node is stopping");
}

const struct outside_service outside_relay = {
	.problem = "the SMTP relay cannot be used",
	.is_wanted = is_wanted,
	.is_outbound = true,
	.connect = start,
	.cancel = cancel,
};
