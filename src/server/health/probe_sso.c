/*
 * Probes of the OAuth provider and of the Kerberos keytab (outside_probe.h).
 */
#include "cluster/directory/members/roles.h"
#include "node/settings/sso_settings.h"
#include "server/health/outside_probe.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/sso/kerberos.h"
#include "server/accounts/sso/oauth_check.h"
#include "server/core/conn/server.h"

static bool wants_oauth(const struct outside_probe *probe,
			struct store_txn *directory)
{
	return sso_has_oauth(&probe->node->settings->oauth) &&
	       roles_admit_users(directory, probe->node->identity.node);
}

static void oauth_probed(void *probe, enum err err, const char *text)
{
	if (err)
		outside_probe_fail(probe, "%s", text);
	outside_probe_end(probe);
}

static void probe_oauth(struct outside_probe *probe)
{
	struct buf header = { 0 };

	(void)login_guard_sample(probe->node->server->login_guard,
				 LOGIN_SAMPLE_OAUTH, &header);
	oauth_probe(probe->node, buf_slice(&header), oauth_probed, probe);
	buf_fini(&header);
}

const struct outside_service outside_oauth = {
	.problem = "OAuth tokens cannot be checked",
	.is_wanted = wants_oauth,
	.connect = probe_oauth, /* oauth_stop ends its requests */
};

static bool wants_kerberos(const struct outside_probe *probe,
			   struct store_txn *directory unused_arg)
{
	return probe->node->settings->kerberos.keytab != NULL;
}

static void probe_kerberos(struct outside_probe *probe)
{
	const struct settings_kerberos *settings = &probe->settings->kerberos;
	struct buf response = { 0 };
	struct buf why = { 0 };
	struct login_guard *guard = probe->node->server->login_guard;
	const char *protocol =
		login_guard_sample(guard, LOGIN_SAMPLE_KERBEROS, &response);

	if (kerberos_probe(settings, &why) ||
	    (protocol &&
	     kerberos_probe_ticket(settings, login_guard_kerberos_proofs(guard),
				   protocol, buf_slice(&response), &why)))
		outside_probe_fail(probe, "%s", buf_cstr(&why));
	buf_fini(&response);
	buf_fini(&why);
}

const struct outside_service outside_kerberos = {
	.problem = "Kerberos tickets cannot be checked",
	.is_wanted = wants_kerberos,
	.work = probe_kerberos,
};
