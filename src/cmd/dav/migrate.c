/*
 * The options, the login and the report of a migration of calendars and address
 * books.
 */
#include "cmd/dav/migrate.h"

#include "base/text/printable.h"
#include "backup/tell.h"
#include "cmd/ctl_printable.h"
#include "cmd/import/import_plan.h"
#include "cmd/migrate/passwords.h"
#include "cmd/migrate/summary.h"

static bool prepare(struct migrate_collections *options)
{
	const char *const *given = options->line->options;
	const char *url = given[OPT_DAV];

	if (!url)
		return !(given[OPT_DAV_PROXY] || given[OPT_DAV_CA] ||
			 given[OPT_DAV_PLAINTEXT] || given[OPT_DAV_UPDATE]) ||
		       tell("the options for calendars and address books need "
			    "--dav URL");
	if (io_http_url_fault(url))
		return tell("--dav %s", io_http_url_fault(url));
	if (!io_http_url_is_private(url) && !given[OPT_DAV_PLAINTEXT])
		return tell("--dav would send passwords unencrypted; use "
			    "https:// or --dav-plaintext");
	xml_init();
	if (!given[OPT_DAV_PROXY])
		return options->passwords ||
		       tell("--dav needs --dav-proxy FILE or --passwords FILE");
	options->proxy = migrate_passwords_read(given[OPT_DAV_PROXY]);
	if (json_object_size(options->proxy) > 1)
		return tell("%s: the file of --dav-proxy must have one user",
			    given[OPT_DAV_PROXY]);
	return options->proxy != NULL;
}

bool dav_migration_has(const struct dav_migration *migration,
		       enum ctl_option_id option)
{
	return migration->options->line->options[option] != NULL;
}

bool dav_migration_note(struct dav_migration *migration,
			enum dav_severity severity, const char *format, ...)
{
	struct finding finding = { .kind = severity == SEVERITY_WIDER
						   ? FINDING_WIDER
						   : FINDING_COLLECTIONS };
	bool accepted = severity == SEVERITY_WARNING ||
			(severity == SEVERITY_LOSS &&
			 dav_migration_has(migration, OPT_ACCEPT_LOSS)) ||
			(severity == SEVERITY_WIDER &&
			 dav_migration_has(migration, OPT_ACCEPT_WIDER));
	struct buf text = { 0 }, safe = { 0 };
	va_list args;

	if (accepted || severity == SEVERITY_FAILURE ||
	    migration->options->verifies)
		finding.cure = "";
	if (migration->name)
		buf_printf(&text,
			   "%s %s: ", ctl_dav_kinds[migration->kind].noun,
			   migration->name);
	va_start(args, format);
	buf_vprintf(&text, format, args);
	va_end(args);
	printable_add(buf_slice(&text), &safe);
	field_append(migration->findings,
		     json_pack("{s:s, s:b, s:s, s:s, s:o, s:s}", "kind",
			       finding_kind_name(finding.kind), "loss",
			       severity != SEVERITY_WARNING, "folder", "",
			       "user", "", "text", plan_text(buf_slice(&safe)),
			       "cure", finding_cure(&finding)));
	migration->errors += !accepted;
	buf_fini(&text);
	buf_fini(&safe);
	return accepted;
}

bool dav_migration_unreadable(struct dav_migration *migration)
{
	return dav_migration_note(migration, SEVERITY_FAILURE, "%s",
				  migration->remote.why);
}

static void disconnect(struct dav_migration *migration)
{
	if (migration->connected)
		admin_client_close(&migration->client);
	migration->connected = false;
}

json_t *dav_migration_call(struct dav_migration *migration, const char *command,
			   json_t *args, struct slice data)
{
	json_t *answer = NULL, *result = NULL;
	enum err err = ERR_NONE;

	if (!migration->connected)
		err = admin_client_open(&migration->client,
					migration->options->ctl->socket);
	migration->connected = true;
	json_object_update_new(
		args, json_pack("{s:s, s:s, s:s*}", "user", migration->user,
				"kind", ctl_dav_kinds[migration->kind].word,
				"name", migration->name));
	if (!err)
		answer = ctl_dav_exchange(&migration->client, command,
					  json_incref(args), data);
	if (field_flag(answer, "ok")) {
		result = json_object_get(answer, "result");
		result = result ? json_incref(result) : json_object();
	} else {
		migration->unknown |=
			migration->writes && !err &&
			(!answer || ctl_failure_status(answer) == CTL_UNKNOWN);
		dav_migration_note(migration, SEVERITY_FAILURE, "%s",
				   answer ? ctl_text(answer, "text")
					  : "lost the connection to murderd");
		disconnect(migration);
	}
	json_decref(answer);
	json_decref(args);
	return result;
}

bool dav_migration_do(struct dav_migration *migration, const char *command,
		      json_t *args)
{
	json_t *result =
		dav_migration_call(migration, command, args, SLICE_NONE);
	bool done = result != NULL;

	json_decref(result);
	return done;
}

/*
 * Cyrus creates collections at a user's first login, and answers 500 if MUPDATE
 * does not let it. A run that has copied the mail knows whether there are any.
 */
static void report_login(struct dav_migration *migration, const json_t *entry)
{
	const struct remote *remote = &migration->remote;
	bool maybe_none = remote->status == 500 && remote->acts_for;
	bool listed = ctl_number(entry, "passes") > 0 &&
		      !migration->options->verifies;
	bool accepted = dav_migration_has(migration, OPT_ACCEPT_UNCHECKED) ||
			(maybe_none && listed);

	if (json_object_get(entry, "has_collections") ||
	    (remote->status != 401 && !maybe_none))
		dav_migration_unreadable(migration);
	else
		dav_migration_note(
			migration,
			accepted ? SEVERITY_WARNING : SEVERITY_FAILURE,
			"%s%s%s", remote->why,
			maybe_none ? ", as for a user who never had calendars"
				   : "",
			accepted ? "" : "; --accept-unchecked skips this user");
}

/* A user who was renamed here still has the earlier name there. */
static bool log_in(struct dav_migration *migration, const json_t *entry)
{
	const struct migrate_collections *options = migration->options;
	json_t *names = dav_migration_call(migration, "dav.resolve",
					   json_object(), SLICE_NONE);
	struct remote *remote = &migration->remote;

	if (!names)
		return false;
	remote->login =
		arena_printf(remote->arena, "%s", ctl_text(names, "login"));
	json_decref(names);
	remote->password = json_string_value(
		migrate_password_of(options->passwords, remote->login));
	if (!remote->password && options->proxy) {
		const json_t *proxy = json_object_iter_value(
			json_object_iter(options->proxy));

		remote->acts_for = remote->login;
		remote->login = ctl_text(proxy, "name");
		remote->password = ctl_text(proxy, "password");
	}
	if (!remote->password) {
		remote->why = "the file of --passwords lacks this user";
		remote->status = 401;
	} else if (remote_principal(remote, &migration->principal)) {
		return true;
	}
	report_login(migration, entry);
	return false;
}

static const char *outcome_of(const struct dav_migration *migration, bool found)
{
	if (migration->unknown)
		return "unknown";
	if (migration->errors > 0)
		return found && migration->options->verifies ? "differs"
							     : "incomplete";
	if (!found)
		return "absent";
	if (migration->options->verifies)
		return "same";
	return migration->dry_run ? "would-copy" : "copied";
}

static void run(const struct migrate_collections *options, json_t *entry)
{
	const char *const *given = options->line->options;
	struct arena arena = { 0 };
	struct dav_migration migration = {
		.options = options,
		.remote = { .http = io_http_new("dav", REMOTE_CONNECTIONS),
			    .url = given[OPT_DAV],
			    .ca = given[OPT_DAV_CA],
			    .arena = &arena },
		.user = ctl_text(entry, "name"),
		.dry_run = given[OPT_DRY_RUN] != NULL,
		.writes = !given[OPT_DRY_RUN] && !options->verifies,
		.findings = json_object_get(entry, "findings"),
	};
	bool found = log_in(&migration, entry);

	if (found)
		dav_migrate_homes(&migration);
	field_set(entry, "dav",
		  FIELDS("outcome", outcome_of(&migration, found), "calendars",
			 migration.collections[DAV_CALENDAR], "addressbooks",
			 migration.collections[DAV_ADDRESSBOOK], "objects",
			 migration.objects));
	disconnect(&migration);
	io_http_free(&migration.remote.http);
	arena_fini(&arena);
}

static void print(const json_t *entry)
{
	ctl_show(entry, "{name}: {#dav.calendars|calendar|calendars} and "
			"{#dav.addressbooks|address book|address books} with "
			"{#dav.objects|entry|entries}: {dav.outcome}\n");
}

static const struct migrate_dav hooks = { prepare, run, print };

enum ctl_status ctl_run_migrate_user(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	return ctl_migrate_users(ctl, line, false, &hooks);
}

enum ctl_status ctl_run_migrate_verify(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	return ctl_migrate_users(ctl, line, true, &hooks);
}
