/*
 * Compares the file with the running settings, row by row of the table.
 *
 * The new settings are a shallow copy of the running ones, in which the members
 * that have changed are those of the file. So an unchanged string or list keeps
 * its address, and every version is kept until the daemon ends.
 */
#include "cmd/settings/config_reload.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/settings/config_retired.h"
#include "cmd/settings/confinement.h"
#include "node/settings/config_schema.h"
#include "server/core/settings/config_defaults.h"

struct config_version {
	struct config_version *older;
	struct settings file;   /* owns what was read */
	struct settings merged; /* borrows from this and from older versions */
};

/* The node's own certificate lies in the data directory, which stays. */
static bool follows_data(const struct config_row *row,
			 const struct config_version *version)
{
	return (row->offset == offsetof(struct settings, tls_certificate) ||
		row->offset == offsetof(struct settings, tls_key)) &&
	       strcmp(version->file.data, version->merged.data) != 0 &&
	       settings_has_own_certificate(&version->file);
}

static void check_readable(const char *key, const char *path,
			   struct buf *problems)
{
	int errnum;

	if (!path || access(path, R_OK) == 0)
		return;
	errnum = errno;
	buf_printf(problems, "%s: cannot read %s: %s", key, path,
		   strerror(errnum));
	if (errnum == EACCES)
		reload_explain_denied(problems);
	buf_add_octet(problems, '\n');
}

/* Returns whether the merged settings have changed. */
static bool merge_row(const struct config_row *row,
		      struct config_version *version,
		      struct reload_report *report)
{
	const void *from = (const char *)&version->file + row->offset;
	void *to = (char *)&version->merged + row->offset;
	enum settings_origin origin = config_origin(&version->file, row);
	bool was_set_otherwise = origin != config_origin(&version->merged, row);
	/* In an upgraded cluster, to write the default is a change. */
	bool differs = config_differs(row, &version->file, &version->merged) ||
		       (was_set_otherwise && config_default_varies(row));

	if ((row->scope & CONFIG_RETIRED) || follows_data(row, version))
		return false;
	if (differs && row->change == CONFIG_RESTART) {
		buf_printf(&report->restart, "%s\n", row->key);
		return false;
	}
	config_set_origin(&version->merged, row, origin);
	if (!differs)
		return was_set_otherwise;
	memcpy(to, from, row->size);
	buf_printf(&report->applied, "%s\n", row->key);
	if (row->type == CONFIG_PATH)
		check_readable(row->key, *(char *const *)from,
			       &report->problems);
	return true;
}

/* These are read at each use, so nothing else would report them now. */
static void check_files(const struct settings *settings, struct buf *problems)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		const void *path = (const char *)settings + row->offset;

		if (row->type == CONFIG_PATH && row->change == CONFIG_LIVE &&
		    path != &settings->nginx_secret_file)
			check_readable(row->key, *(char *const *)path,
				       problems);
	}
	for (unsigned i = 0; i < settings->events.endpoints.count; i++)
		check_readable("events.endpoints",
			       settings->events.endpoints.at[i].secret_file,
			       problems);
	check_readable("master.password_file", settings->master_password_file,
		       problems);
}

static bool any_master(const char *address unused_arg)
{
	return true; /* it was checked with its file */
}

static void on_conflict(void *arg, const char *key, const char *text)
{
	buf_printf(arg, "%s %s, which takes a restart\n", key, text);
}

static void explain_unreadable(const char *path, struct buf *problems)
{
	if (access(path, R_OK) == 0 || errno != EACCES)
		return;
	problems->len--; /* the newline */
	reload_explain_denied(problems);
	buf_add_octet(problems, '\n');
}

const struct settings *config_reload_read(void *arg,
					  const struct settings *current,
					  struct reload_report *report)
{
	struct config_reload *reload = arg;
	struct config_version *version = mem_zalloc(1, sizeof(*version));
	bool has_changed = false;

	settings_init(&version->file);
	version->merged = *current;
	if (reload->load(reload->arg, &version->file, &report->problems)) {
		explain_unreadable(reload->path, &report->problems);
	} else {
		config_log_retired(reload->path, &version->file);
		for (size_t i = 0; i < config_schema_count; i++)
			has_changed |=
				merge_row(&config_schema[i], version, report);
		settings_check(&version->merged, any_master, on_conflict,
			       &report->problems);
		confinement_check(reload->first, current, &version->merged,
				  &report->problems);
	}
	report->refused = report->problems.len > 0;
	if (report->refused) {
		buf_clear(&report->applied);
		buf_clear(&report->restart);
	} else {
		check_files(&version->merged, &report->problems);
	}
	if (report->refused || !has_changed) {
		settings_fini(&version->file);
		mem_free(version);
		return NULL;
	}
	version->older = reload->newest;
	reload->newest = version;
	return &version->merged;
}

enum err config_reload_peek(void *arg, struct settings *settings,
			    struct buf *problems)
{
	const struct config_reload *reload = arg;

	return reload->load(reload->arg, settings, problems);
}

void config_reload_fini(struct config_reload *reload)
{
	while (reload->newest) {
		struct config_version *version = reload->newest;

		reload->newest = version->older;
		settings_fini(&version->file);
		mem_free(version);
	}
}
