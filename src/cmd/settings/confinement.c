/*
 * The places where murderd and its libraries write (confinement.h).
 */
#include "cmd/settings/confinement.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "io/net/addr.h"
#include "io/confine/confine.h"
#include "io/sys.h"
#include "node/settings/config_schema.h"

/* In the header of an SQLite file. */
#define SQLITE_MODE_AT 18
#define SQLITE_MODE_WAL 2

static bool uses_pam(const struct settings *settings)
{
	return settings->pam.service || settings->account_pam_service;
}

/* NULL: no account source is such a file. */
static const char *sqlite_file(const struct settings *settings)
{
	const char *driver = settings->sources.sql.driver;

	return driver && strcmp(driver, "sqlite") == 0
		       ? settings->sources.sql.database
		       : NULL;
}

/* The directory that has the file, or will have it; "" if `file` is NULL. */
static const char *parent_of(const char *file, char space[PATH_MAX])
{
	char *slash;

	if (!file || strlen(file) >= PATH_MAX)
		return "";
	if (!realpath(file, space))
		memcpy(space, file, strlen(file) + 1);
	slash = strrchr(space, '/');
	if (!slash)
		return ".";
	slash[1] = '\0';
	return space;
}

static void allow_beside(struct confine_paths *paths, const char *file,
			 enum confine_access access)
{
	char space[PATH_MAX];

	confine_paths_allow(paths, parent_of(file, space), access);
}

static void allow_data(struct confine_paths *paths,
		       const struct settings *settings)
{
	struct buf bodies = { 0 };

	(void)mkdir(settings->data, 0700); /* the node reports a failure */
	buf_printf(&bodies, "%s/bodies", settings->data);
	confine_paths_allow_linked(paths, settings->data);
	confine_paths_allow_linked(paths, settings->bodies ? settings->bodies
							   : buf_cstr(&bodies));
	buf_fini(&bodies);
}

static void allow_sockets(struct confine_paths *paths,
			  const struct settings_listen *listen)
{
	struct io_place place;

	for (unsigned i = 0; i < listen->count; i++)
		if (!settings_place(listen->addresses[i], &place) &&
		    place.local)
			allow_beside(paths, place.host, CONFINE_REMOVE);
}

/* Kerberos has a replay cache, and SQLite sorts in files. */
static void allow_libraries(struct confine_paths *paths)
{
	static const char *const variables[] = { "TMPDIR", "SQLITE_TMPDIR",
						 "KRB5RCACHEDIR" };
	const char *cache = getenv("KRB5RCACHENAME");

	confine_paths_allow(paths, "/dev/null", CONFINE_FILES);
	/* For a worker's oom_score_adj. Root could write to /proc/sys. */
	if (geteuid() != 0)
		confine_paths_allow(paths, "/proc", CONFINE_FILES);
	confine_paths_allow(paths, "/dev/shm", CONFINE_FILES);
	confine_paths_allow(paths, "/var/tmp", CONFINE_FILES);
	for (size_t i = 0; i < ARRAY_LEN(variables); i++)
		confine_paths_allow(paths, getenv(variables[i]), CONFINE_FILES);
	if (cache)
		allow_beside(paths, strchr(cache, '/'), CONFINE_FILES);
}

static void allow_listed(struct confine_paths *paths, const char *list)
{
	struct slice rest = slice_str(list ? list : "");
	struct buf path = { 0 };

	while (rest.len > 0) {
		buf_clear(&path);
		buf_add_slice(&path, slice_cut(&rest, ':'));
		confine_paths_allow(paths, buf_cstr(&path), CONFINE_ALL);
	}
	buf_fini(&path);
}

static void limit_writes(const struct settings *settings)
{
	struct confine_paths paths;

	confine_paths_init(&paths);
	allow_data(&paths, settings);
	allow_beside(&paths, settings->admin_socket, CONFINE_REMOVE);
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		const void *value = (const char *)settings + row->offset;

		if (row->type == CONFIG_LISTEN)
			allow_sockets(&paths, value);
	}
	allow_beside(&paths, sqlite_file(settings), CONFINE_FILES);
	allow_libraries(&paths);
	allow_listed(&paths, getenv("MURDER_WRITABLE"));
	confine_paths_enforce(&paths);
}

bool confinement_begin(const struct settings *settings, pam_settings_load *load,
		       const void *arg)
{
	/* Without confinement, a reload may turn PAM on. */
	if ((uses_pam(settings) || !settings->confine) &&
	    !pam_child_start(settings, load, arg)) {
		LOG_ERROR("cannot start: cannot create the process for PAM: %s",
			  sys_text(errno));
		return false;
	}
	if (settings->confine) {
		limit_writes(settings);
		confine_system_calls();
	}
	return true;
}

/* ---- reloads ---- */

static bool in_same_directory(const char *a, const char *b)
{
	char space[2][PATH_MAX];

	return strcmp(parent_of(a, space[0]), parent_of(b, space[1])) == 0;
}

/* Even a reader of such a database writes files beside it. */
static bool is_in_wal_mode(const char *file)
{
	int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	char mode = 0;

	if (fd < 0)
		return false;
	(void)!pread(fd, &mode, 1, SQLITE_MODE_AT);
	(void)close(fd);
	return mode == SQLITE_MODE_WAL;
}

/* An unchanged setting keeps its address. */
static bool changes_pam(const struct settings *old, const struct settings *new)
{
	return old->pam.service != new->pam.service ||
	       old->pam.config_dir != new->pam.config_dir ||
	       old->account_pam_service != new->account_pam_service;
}

void confinement_check(const struct settings *first, const struct settings *old,
		       const struct settings *new, struct buf *problems)
{
	const char *fault =
		changes_pam(old, new) ? pam_child_prepare(new) : NULL;
	const char *file = sqlite_file(new);

	if (fault)
		buf_printf(problems, "%s: %s\n",
			   new->pam.service ? "pam.service"
					    : "account.pam_service",
			   fault);
	/* Closing the file that is in use would release SQLite's locks. */
	if (confine_limits_writes() && file && file != sqlite_file(old) &&
	    !in_same_directory(file, sqlite_file(first)) &&
	    is_in_wal_mode(file))
		buf_printf(problems,
			   "sql.database: %s is in WAL mode and needs write "
			   "access to its directory, which takes a restart, "
			   "because murderd is confined (setting confine)\n",
			   file);
}
