/*
 * Probes of LDAP and PAM (outside_probe.h). None tries a user's password.
 */
#include "cluster/directory/members/roles.h"
#include "server/admin/health/outside_probe.h"
#include "server/core/conn/server.h"
#include "server/accounts/external/pam_lookup.h"
#include "server/accounts/external/source.h"

/* The user who is looked up, and need not exist. */
#define PROBE_USER "murder-health-check"

static struct external_job job_for(const struct outside_probe *probe)
{
	return (struct external_job){
		.settings = probe->settings,
		.is_probe = true,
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

/* On the main loop, before the probe's thread. */
static bool wants(const struct source_driver *source, const struct node *node,
		  struct store_txn *directory)
{
	if (source->plan(node->settings).count == 0)
		return false;
	if (source->init)
		source->init(node->settings);
	return has_clients(node, directory);
}

/* Every server: a spare one that is down would be noticed too late. */
static void probe_servers(struct outside_probe *probe,
			  const struct source_driver *source,
			  struct external_job *job)
{
	const struct source_plan plan = source->plan(probe->settings);

	if (source->accepts && !source->accepts(job))
		return;
	for (unsigned i = 0; i < plan.count && !probe->stopped; i++) {
		enum source_result result =
			source_probe(source, plan.servers[i], job);

		if (result != SOURCE_ANSWERED)
			outside_probe_fail(probe, "%s", job->answer.why);
		probe->login_refused |= result == SOURCE_REFUSED;
	}
	arena_fini(&job->answer.arena);
}

/* ---- SQL, the passwd-file and HTTP ---- */

/* A recipient and then a login, as each has its own query or URL. */
static void probe_records(struct outside_probe *probe,
			  const struct source_driver *users,
			  const struct source_driver *passwords)
{
	struct external_job job = job_for(probe);

	job.question.names[job.question.count++].text =
		SLICE_LIT(PROBE_USER "@example.invalid");
	job.question.is_mail = true;
	probe_servers(probe, users, &job);
	job.question.is_mail = false;
	job.question.password = SLICE_LIT(PROBE_USER);
	if (passwords && probe->found.len == 0)
		probe_servers(probe, passwords, &job);
}

static bool wants_sql(const struct node *node, struct store_txn *directory)
{
	return wants(&source_sql, node, directory);
}

static void probe_sql(struct outside_probe *probe)
{
	probe_records(probe, &source_sql, &source_sql);
}

const struct outside_service outside_sql = {
	.problem = "an SQL database cannot be used",
	.is_wanted = wants_sql,
	.work = probe_sql,
};

static bool wants_file(const struct node *node, struct store_txn *directory)
{
	return wants(&source_passwd_file, node, directory);
}

static void probe_file(struct outside_probe *probe)
{
	probe_records(probe, &source_passwd_file, NULL);
}

const struct outside_service outside_passwd_file = {
	.problem = "the passwd-file cannot be used",
	.is_wanted = wants_file,
	.work = probe_file,
};

static bool wants_http(const struct node *node, struct store_txn *directory)
{
	return wants(&source_http_user, node, directory) ||
	       wants(&source_http_password, node, directory);
}

static void probe_http(struct outside_probe *probe)
{
	probe_records(probe, &source_http_user, &source_http_password);
}

const struct outside_service outside_http_lookup = {
	.problem = "an HTTP server with accounts cannot be used",
	.is_wanted = wants_http,
	.work = probe_http,
};

/* ---- LDAP ---- */

static bool wants_ldap(const struct node *node, struct store_txn *directory)
{
	return wants(&source_ldap, node, directory);
}

static void probe_ldap(struct outside_probe *probe)
{
	struct external_job job = job_for(probe);

	if (probe->settings->ldap.group_base) { /* that is searched too */
		job.question.is_mail = true;
		job.question.names[job.question.count++] =
			(struct external_name){ SLICE_LIT(PROBE_USER),
						EXTERNAL_ADDRESS };
	}
	probe_servers(probe, &source_ldap, &job);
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
