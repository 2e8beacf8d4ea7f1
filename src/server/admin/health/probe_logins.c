/*
 * Probes of LDAP and PAM (outside_probe.h). None tries a user's password.
 */
#include "cluster/directory/roles.h"
#include "server/admin/health/outside_probe.h"
#include "server/conn/server.h"
#include "server/external/ldap_lookup.h"
#include "server/external/pam_lookup.h"

/* The user who is looked up, and need not exist. */
#define PROBE_USER "murder-health-check"

static struct external_job job_for(const struct outside_probe *probe)
{
	return (struct external_job){
		.settings = probe->settings,
		.question = { .names[0].text = SLICE_LIT(PROBE_USER),
			      .count = 1 },
	};
}

/* Neither logins nor deliveries reach a node that is only a master. */
static bool has_clients(const struct node *node, struct store_txn *directory)
{
	return roles_admit_users(directory, node->identity.node) ||
	       roles_store_mail(directory, node->identity.node);
}

/* ---- LDAP ---- */

static bool wants_ldap(const struct node *node, struct store_txn *directory)
{
	if (node->settings->ldap.servers.count == 0)
		return false;
	ldap_lookup_init(); /* on the main loop, before the probe's thread */
	return has_clients(node, directory);
}

/* Every server: a spare one that is down would be noticed too late. */
static void probe_ldap(struct outside_probe *probe)
{
	struct external_job job = job_for(probe);

	if (probe->settings->ldap.group_base) { /* that is searched too */
		job.question.is_mail = true;
		job.question.names[job.question.count++] =
			(struct external_name){ SLICE_LIT(PROBE_USER),
						EXTERNAL_ADDRESS };
	}
	for (unsigned i = 0;
	     i < probe->settings->ldap.servers.count && !probe->stopped; i++) {
		enum err err = ldap_lookup_probe(&job, i);

		if (err)
			outside_probe_fail(probe, "%s", job.answer.why);
		probe->login_refused |= err == ERR_AUTH;
	}
	arena_fini(&job.answer.arena);
}

const struct outside_service outside_ldap = {
	.problem = "an LDAP server cannot be used",
	.is_wanted = wants_ldap,
	.work = probe_ldap,
};

/* ---- PAM ---- */

static bool wants_pam(const struct node *node, struct store_txn *directory)
{
	return node->settings->pam.service && has_clients(node, directory);
}

static void probe_pam(struct outside_probe *probe)
{
	struct external_job job = job_for(probe);

	pam_lookup_probe(&job);
	if (job.answer.err == ERR_UNAVAILABLE)
		outside_probe_fail(probe, "%s", job.answer.why);
	arena_fini(&job.answer.arena);
}

/* Only a login runs the modules. */
static void add_last_login(struct outside_probe *probe)
{
	const char *why = external_pam_failure(probe->node->server->external);

	if (why && probe->found.len == 0)
		outside_probe_fail(probe, "at the last login: %s", why);
	outside_probe_end(probe);
}

const struct outside_service outside_pam = {
	.problem = "PAM cannot be used",
	.is_wanted = wants_pam,
	.work = probe_pam,
	.connect = add_last_login,
};
