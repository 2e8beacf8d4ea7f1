/*
 * The first steps of a move, after which the old server serves all users
 * through the cluster.
 */
#include "base/digest.h"
#include "cmd/cutover/cutover.h"
#include "server/accounts/foreign/move_guard.h"

#define BACKEND_NAME "old"
#define NOTE_SESSIONS "sessions" /* a login for a user has been checked */

/* Users for whom a login is tried. The old server may refuse some. */
#define CHECKED_USERS_MAX 5

/* ---- nodes ---- */

enum cutover_state cutover_check_nodes(struct cutover *run)
{
	const json_t *nodes = json_object_get(run->state, "nodes");
	enum cutover_state state = CUTOVER_DONE;
	struct buf names = { 0 };
	const json_t *node;

	FIELD_EACH (nodes, node) {
		if (field_flag(node, "up"))
			continue;
		buf_printf(&names, "%s%s", names.len > 0 ? ", " : "",
			   ctl_text(node, "name"));
	}
	if (names.len == 0)
		(void)cutover_say(run, state, "%zu of %zu up",
				  json_array_size(nodes),
				  json_array_size(nodes));
	else
		state = cutover_say(run, CUTOVER_WARNING,
				    "%s cannot be reached; users move only "
				    "while all nodes are up",
				    buf_cstr(&names));
	buf_fini(&names);
	return state;
}

/* ---- the backend ---- */

static const enum ctl_option_id backend_options[] = {
	OPT_IMAP, OPT_LMTP, OPT_POP3, OPT_SIEVE, OPT_TLS_MODE, OPT_LMTP_TLS,
};

static bool changes_backend(const struct cutover *run)
{
	for (size_t i = 0; i < ARRAY_LEN(backend_options); i++)
		if (cutover_option(run, backend_options[i]))
			return true;
	return cutover_option(run, OPT_CA) || cutover_option(run, OPT_USER);
}

/* The default backend, or else the only one; or NULL. */
static const json_t *main_backend(const struct cutover *run)
{
	const json_t *backend;

	FIELD_EACH (run->backends, backend)
		if (field_flag(backend, "default"))
			return backend;
	return json_array_size(run->backends) == 1
		       ? json_array_get(run->backends, 0)
		       : NULL;
}

static bool add_login(const struct cutover *run, json_t *args)
{
	const char *user = cutover_option(run, OPT_USER);
	const char *ca = cutover_option(run, OPT_CA);
	char password[CTL_PASSWORD_SIZE];
	bool ok;

	if (ca && !ctl_add_ca(args, ca))
		return false;
	field_set(args, "user", user);
	if (!user || !*user)
		return true;
	ok = ctl_read_password(password, false);
	if (ok)
		field_set(args, "password", password);
	secret_wipe(password, sizeof(password));
	return ok;
}

static bool put_backend(struct cutover *run)
{
	const json_t *backend = main_backend(run);
	json_t *args = FIELDS("name", backend ? ctl_text(backend, "name")
					      : BACKEND_NAME);

	for (size_t i = 0; i < ARRAY_LEN(backend_options); i++)
		field_set(args, ctl_options[backend_options[i]].key,
			  cutover_option(run, backend_options[i]));
	if (!backend)
		field_set(args, "default", "yes");
	run->error = NULL;
	if (!backend && json_array_size(run->backends) > 0)
		run->error = "there are several backends; change them with "
			     "`murderctl backend set`";
	else if (!add_login(run, args))
		run->error = "cannot read the password or the file of --ca";
	if (run->error) {
		json_decref(args);
		return false;
	}
	return cutover_do(run, backend ? "backend.set" : "backend.add", args) &&
	       cutover_refresh(run);
}

/* The options that a backend lacks, for the protocols that any node serves. */
static const char *missing_options(struct cutover *run, const json_t *backend)
{
	const json_t *settings = cutover_settings(run);
	bool has_login = *ctl_text(backend, "user") ||
			 cutover_option(run, OPT_PASSWORDS);

	return arena_printf(
		&run->arena, "%s%s%s%s",
		*ctl_text(backend, "lmtp") ? "" : " --lmtp HOST:PORT",
		*ctl_text(backend, "pop3") || !field_flag(settings, "any_pop3")
			? ""
			: " --pop3 HOST:PORT",
		*ctl_text(backend, "sieve") ||
				!field_flag(settings, "any_sieve")
			? ""
			: " --sieve HOST:PORT",
		has_login ? "" : " --user NAME");
}

/* Whether a login must also work as it does for a relayed session. */
static bool needs_session(const struct cutover *run)
{
	return !cutover_option(run, OPT_ACCEPT_UNCHECKED) &&
	       (changes_backend(run) || !*cutover_note(run, NOTE_SESSIONS));
}

/* Returns NULL, or what the check has found. */
static const char *check_login(struct cutover *run, const char *name,
			       const char *user)
{
	static const char *const protocols[] = { "imap", "lmtp", "pop3",
						 "sieve" };
	json_t *result = cutover_request(run, "backend.check",
					 FIELDS("name", name, "user", user));
	const json_t *backend =
		json_array_get(json_object_get(result, "backends"), 0);
	const char *fault = result ? NULL : run->error;

	for (size_t i = 0; !fault && i < ARRAY_LEN(protocols); i++) {
		const json_t *verdict = json_object_get(backend, protocols[i]);

		if (verdict && (!field_flag(verdict, "ok") ||
				field_flag(verdict, "warning")))
			fault = arena_printf(&run->arena, "--%s %s: %s",
					     protocols[i], name,
					     ctl_text(verdict, "text"));
	}
	if (!fault && field_flag(backend, "limited") && needs_session(run))
		fault = arena_printf(
			&run->arena,
			"--imap %s: only a migration can log in for users such "
			"as %s, so sessions would fail; with PAM or LDAP, "
			"remove `result_success` from the proxy user's passdb; "
			"if those users have limits, add --accept-unchecked",
			name, user);
	json_decref(result);
	return fault;
}

/* One user who can log in is enough. A murder's check finds its own user. */
static const char *check_backend(struct cutover *run, const json_t *backend)
{
	const char *name = ctl_text(backend, "name");
	json_t *users = field_flag(backend, "default")
				? cutover_names_at(run->users, "old", "moved")
				: NULL;
	size_t count = json_array_size(users);
	size_t tries = count < CHECKED_USERS_MAX ? count : CHECKED_USERS_MAX;
	const char *fault = count > 0 ? "" : check_login(run, name, NULL);

	for (size_t i = 0; fault && i < tries; i++)
		fault = check_login(run, name,
				    json_string_value(json_array_get(
					    users, i * count / tries)));
	json_decref(users);
	if (count > 0 &&
	    !cutover_set_note(run, NOTE_SESSIONS, fault ? "" : "yes"))
		return run->error;
	return fault;
}

static enum cutover_state
ask_for_options(struct cutover *run, const json_t *backend, const char *options)
{
	const char *name = ctl_text(backend, "name");

	if (backend == main_backend(run)) {
		run->next = options + 1;
	} else {
		cutover_instruct(run, "Complete the backend:");
		cutover_add_line(run, "murderctl backend set %s%s", name,
				 options);
		run->next = "";
	}
	return cutover_say(run, CUTOVER_FAILED,
			   "the backend %s lacks%s; --pop3 and --sieve may be "
			   "none",
			   name, options);
}

static enum cutover_state check_backends(struct cutover *run)
{
	const json_t *backend;

	if (!cutover_list_users(run))
		return cutover_fail(run);
	FIELD_EACH (run->backends, backend) {
		const char *missing = missing_options(run, backend);
		const char *fault;

		if (*missing)
			return ask_for_options(run, backend, missing);
		fault = check_backend(run, backend);
		if (!fault)
			continue;
		if (*cutover_note(run, MOVE_NOTE_BEGUN) == '\0')
			cutover_instruct_old_server(run);
		return cutover_say(run, CUTOVER_FAILED, "%s", fault);
	}
	if (!cutover_set_note(run, MOVE_NOTE_BEGUN, "yes"))
		return cutover_fail(run);
	backend = main_backend(run);
	if (json_array_size(run->backends) > 1)
		return cutover_say(run, CUTOVER_DONE, "%zu backends answer",
				   json_array_size(run->backends));
	return cutover_say(run, CUTOVER_DONE, "the backend %s answers at %s",
			   ctl_text(backend, "name"),
			   ctl_text(backend, "imap"));
}

enum cutover_state cutover_add_old_server(struct cutover *run)
{
	if (changes_backend(run) && cutover_is_dry(run))
		return cutover_say(run, CUTOVER_TO_DO,
				   "a dry run does not record the old server");
	if (changes_backend(run) && !put_backend(run))
		return cutover_fail(run);
	if (json_array_size(run->backends) == 0) {
		cutover_instruct_old_server(run);
		return cutover_say(run, CUTOVER_TO_DO, "it is not known%s",
				   field_flag(run->state, "awaits_backend")
					   ? ", so logins and mail are deferred"
					   : "");
	}
	if (!field_flag(run->state, "awaits_backend"))
		return check_backends(run);
	cutover_instruct(run, "Let it serve the users who are unknown here:");
	cutover_add_line(run, "murderctl backend set %s --default",
			 ctl_text(json_array_get(run->backends, 0), "name"));
	run->next = "";
	return cutover_say(run, CUTOVER_TO_DO, "no backend is the default");
}

/* ---- users who exist here already ---- */

enum cutover_state cutover_assign_users(struct cutover *run)
{
	json_t *names = cutover_names_at(run->users, "unsettled", "unsettled");
	size_t failed = json_array_size(names);
	bool ok = failed == 0 || cutover_is_dry(run) ||
		  (cutover_migrate(run, "assign", names, &failed) &&
		   cutover_locate(run, names, false, run->users));

	json_decref(names);
	if (!ok)
		return cutover_fail(run);
	/* Nothing else shows that ann@example.org is the user ann there. */
	if (!cutover_is_dry(run) &&
	    !field_flag(cutover_settings(run), "has_source"))
		cutover_record_users(run);
	if (failed == 0)
		return cutover_say(run, CUTOVER_DONE,
				   "no account here hides mail on the old "
				   "server");
	cutover_instruct(run, "Some users were created here. For one who "
			      "never had an account on the old server, run:");
	cutover_add_line(run, "murderctl user set USER --local");
	cutover_instruct(run, "--accept-unchecked does that for all whom the "
			      "old server refuses. Those with mail in both "
			      "places move with --merge.");
	return cutover_say(run, CUTOVER_WARNING,
			   "%zu created here may have mail on the old server",
			   failed);
}
