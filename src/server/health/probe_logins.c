/*
 * Probes of the account sources (outside_probe.h). None tries a user's
 * password, except at a password_url that knows no user. Lookups use what they
 * find, and so return to a server that works again.
 */
#include "base/mem.h"
#include "cluster/directory/members/roles.h"
#include "server/health/outside_probe.h"
#include "server/core/conn/server.h"
#include "server/accounts/external/pam_lookup.h"
#include "server/accounts/external/source_state.h"

/* One run at one source. HTTP has two of those. */
struct visit {
	const struct source_driver *driver; /* NULL: there is none */
	struct known_users known;
	bool saves; /* `found`, as the probe has a thread */
	struct buf found;
	unsigned count;
	struct verdict {
		bool was_empty;
		bool was_asked;
		enum source_result result;
		struct buf why; /* of a failure; then it is not asked again */
	} servers[SETTINGS_TEXTS_MAX];
};

struct visits {
	struct visit users;
	struct visit passwords;
};

static struct source_state *state_of(const struct node *node,
				     const struct source_driver *source)
{
	return external_state(node->server->external, source);
}

static bool seems_down(const struct node *node,
		       const struct source_driver *source)
{
	const struct source_state *state =
		source ? state_of(node, source) : NULL;

	return state && (source_servers_all_fail(&state->servers, 1) ||
			 accepted_all_fail(&state->accepted));
}

bool outside_sources_seem_down(const struct outside_probe *probe)
{
	return seems_down(probe->node, probe->service->source) ||
	       seems_down(probe->node, probe->service->passwords);
}

static void begin_visit(const struct node *node,
			const struct source_driver *source, struct visit *visit)
{
	struct source_state *state = state_of(node, source);
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));

	source_state_guess(state, node);
	visit->driver = source;
	visit->known = state->known;
	visit->saves = state->found.is_changed;
	state->found.is_changed = false;
	buf_add_slice(&visit->found, buf_slice(&state->found.names));
	visit->count = state->servers.count;
	for (unsigned i = 0; i < visit->count; i++) {
		const struct source_server *server = &state->servers.at[i];

		visit->servers[i].was_empty = server->is_empty;
		if (source_server_is_paused(server, now_ms))
			buf_printf(&visit->servers[i].why,
				   "%.*s; it is tried ever less often, and at "
				   "once after a reload",
				   SLICE_FMT(buf_slice(&server->why)));
	}
}

static void begin_visits(struct outside_probe *probe)
{
	struct visits *visits = mem_zalloc(1, sizeof(*visits));

	begin_visit(probe->node, probe->service->source, &visits->users);
	if (probe->service->passwords)
		begin_visit(probe->node, probe->service->passwords,
			    &visits->passwords);
	probe->state = visits;
}

static void note_verdict(const struct node *node, const struct visit *visit,
			 unsigned server, struct verdict *verdict)
{
	struct source_state *state = state_of(node, visit->driver);

	/* A lookup has found out more since the probe began. */
	if (state->servers.at[server].is_empty && !verdict->was_empty &&
	    verdict->result == SOURCE_ANSWERED)
		return;
	if (verdict->result == SOURCE_ANSWERED)
		source_server_end_pause(&state->servers.at[server]);
	source_state_note(state, node, server, verdict->result,
			  buf_cstr(&verdict->why));
}

/*
 * True: no server has answered. One that is empty may be so for other nodes
 * too, which only know fewer users.
 */
static bool end_visit(struct outside_probe *probe, struct visit *visit)
{
	unsigned failures = 0;

	for (unsigned i = 0; i < visit->count; i++) {
		struct verdict *verdict = &visit->servers[i];

		if (verdict->was_asked &&
		    probe->settings == probe->node->settings)
			note_verdict(probe->node, visit, i, verdict);
		if (verdict->why.len > 0) {
			outside_probe_fail(probe, "%s",
					   buf_cstr(&verdict->why));
			failures += verdict->result != SOURCE_EMPTY;
		}
		buf_fini(&verdict->why);
	}
	buf_fini(&visit->found);
	if (visit->driver &&
	    accepted_all_fail(&state_of(probe->node, visit->driver)->accepted))
		outside_probe_fail(probe, "%s " SOURCE_REFUSES_ALL,
				   visit->driver->name);
	return failures > 0 && failures == visit->count;
}

static void end_visits(struct outside_probe *probe)
{
	struct visits *visits = probe->state;

	probe->is_down = end_visit(probe, &visits->users);
	probe->is_down |= end_visit(probe, &visits->passwords);
	mem_free(visits);
	outside_probe_end(probe);
}

static struct external_job job_for(const struct outside_probe *probe)
{
	return (struct external_job){
		.settings = probe->settings,
		.is_probe = true,
		.question = { .names[0].text = SLICE_LIT(SOURCE_PROBE_USER),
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
	if (!source || source->plan(node->settings).count == 0)
		return false;
	if (source->init)
		source->init(node->settings);
	return has_clients(node, directory);
}

static bool wants_sources(const struct outside_probe *probe,
			  struct store_txn *directory)
{
	return wants(probe->service->source, probe->node, directory) ||
	       wants(probe->service->passwords, probe->node, directory);
}

/* Over a new connection. */
static enum source_result ask_server(const struct visit *visit, unsigned server,
				     struct external_job *job)
{
	const struct source_driver *source = visit->driver;
	struct source_link link = { .state = NULL };
	enum source_result result = source_lookup(source, &link, server, job);
	bool checks_logins =
		source == &source_sql && known_users_have_logins(&visit->known);
	struct known_user found;

	if (job->answer.err == ERR_NOTFOUND &&
	    (source->needs_password
		     ? visit->servers[server].was_empty
		     : job->question.password.len == 0 || checks_logins) &&
	    known_users_suffice(&visit->known, source, job->settings))
		result = known_users_confirm(&visit->known, source, &link, job,
					     &found);
	source_link_close(source, &link);
	return result;
}

/* Every server: a spare one that is down would be noticed too late. */
static void probe_servers(struct outside_probe *probe, struct visit *visit,
			  struct external_job *job)
{
	if (visit->saves)
		found_accounts_save(buf_slice(&visit->found),
				    probe->settings->data, visit->driver);
	visit->saves = false;
	if (visit->driver->accepts && !visit->driver->accepts(job))
		return;
	for (unsigned i = 0; i < visit->count && !probe->stopped; i++) {
		struct verdict *verdict = &visit->servers[i];

		if (verdict->why.len > 0)
			continue;
		verdict->was_asked = true;
		verdict->result = ask_server(visit, i, job);
		if (verdict->result != SOURCE_ANSWERED)
			buf_add_str(&verdict->why, job->answer.why);
		probe->login_refused |= verdict->result == SOURCE_REFUSED;
	}
	arena_fini(&job->answer.arena);
}

/* ---- SQL, the passwd-file and HTTP ---- */

/* A recipient and then a login, as each has its own query or URL. */
static void probe_records(struct outside_probe *probe)
{
	struct visits *visits = probe->state;
	struct external_job job = job_for(probe);

	job.question.names[job.question.count++].text =
		SLICE_LIT(SOURCE_PROBE_USER "@example.invalid");
	job.question.is_mail = true;
	probe_servers(probe, &visits->users, &job);
	job.question.is_mail = false;
	job.question.password = SLICE_LIT(SOURCE_PROBE_USER);
	if (!visits->users.driver->is_local)
		probe_servers(probe,
			      visits->passwords.driver ? &visits->passwords
						       : &visits->users,
			      &job);
}

const struct outside_service outside_sql = {
	.problem = "an SQL database cannot be used",
	.is_wanted = wants_sources,
	.source = &source_sql,
	.begin = begin_visits,
	.work = probe_records,
	.connect = end_visits,
};

const struct outside_service outside_passwd_file = {
	.problem = "the passwd-file cannot be used",
	.is_wanted = wants_sources,
	.source = &source_passwd_file,
	.begin = begin_visits,
	.work = probe_records,
	.connect = end_visits,
};

const struct outside_service outside_http_lookup = {
	.problem = "an HTTP server with accounts cannot be used",
	.is_wanted = wants_sources,
	.source = &source_http_user,
	.passwords = &source_http_password,
	.begin = begin_visits,
	.work = probe_records,
	.connect = end_visits,
};

/* ---- LDAP ---- */

static void probe_ldap(struct outside_probe *probe)
{
	struct visits *visits = probe->state;
	struct external_job job = job_for(probe);

	if (probe->settings->ldap.group_base) { /* that is searched too */
		job.question.is_mail = true;
		job.question.names[job.question.count++] =
			(struct external_name){ SLICE_LIT(SOURCE_PROBE_USER),
						EXTERNAL_ADDRESS };
	}
	probe_servers(probe, &visits->users, &job);
}

const struct outside_service outside_ldap = {
	.problem = "an LDAP server cannot be used",
	.is_wanted = wants_sources,
	.source = &source_ldap,
	.begin = begin_visits,
	.work = probe_ldap,
	.connect = end_visits,
};

/* ---- PAM ---- */

static bool wants_pam(const struct outside_probe *probe,
		      struct store_txn *directory)
{
	return probe->node->settings->pam.service &&
	       has_clients(probe->node, directory);
}

static void probe_pam(struct outside_probe *probe)
{
	struct visits *visits = probe->state;
	struct verdict *verdict = &visits->users.servers[0];
	struct external_job job = job_for(probe);

	pam_lookup_probe(&job);
	if (job.answer.err == ERR_UNAVAILABLE)
		buf_add_str(&verdict->why, job.answer.why);
	probe_servers(probe, &visits->users, &job);
}

/* Only a login runs the modules. */
static void add_last_login(struct outside_probe *probe)
{
	const struct visits *visits = probe->state;
	const char *why = external_pam_failure(probe->node->server->external);

	if (why && visits->users.servers[0].why.len == 0)
		outside_probe_fail(probe, "at the last login: %s", why);
	end_visits(probe);
}

const struct outside_service outside_pam = {
	.problem = "PAM cannot be used",
	.is_wanted = wants_pam,
	.source = &source_pam,
	.begin = begin_visits,
	.work = probe_pam,
	.connect = add_last_login,
};
