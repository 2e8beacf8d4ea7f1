/*
 * From root to the user of the setting `user` (privileges.h).
 */
#include "cmd/privileges.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/settings/config_schema.h"
#include "io/root_files.h"
#include "io/tls/tls.h"
#include "io/user.h"
#include "server/core/conn/listen.h"

bool privileges_to_drop(const struct settings *settings)
{
	return settings->user && geteuid() == 0 &&
	       strcmp(settings->user, "root") != 0;
}

static enum err reserve_addresses(const struct settings *settings,
				  const struct io_user *user, struct buf *why)
{
	enum err err = ERR_NONE;

	for (size_t i = 0; i < config_schema_count && !err; i++) {
		const struct config_row *row = &config_schema[i];
		const void *value = (const char *)settings + row->offset;

		if (row->type == CONFIG_LISTEN)
			err = listen_reserve(settings, value, user, why);
	}
	return err;
}

enum err privileges_use(const struct settings *settings, struct buf *why)
{
	struct io_user user;
	enum err err;

	if (!privileges_to_drop(settings))
		return ERR_NONE;
	err = io_user_find(settings->user, why, &user);
	if (!err)
		err = io_user_make_folder(&user, settings->data, why);
	return err ? err : reserve_addresses(settings, &user, why);
}

/* Such as the data of a node that has run as root so far. */
static enum err check_owner(const char *data, const struct io_user *user,
			    struct buf *why)
{
	struct buf path = { 0 };
	struct stat lock;
	bool foreign;

	buf_printf(&path, "%s/lock", data);
	foreign = stat(buf_cstr(&path), &lock) == 0 && lock.st_uid != user->uid;
	buf_fini(&path);
	if (!foreign)
		return ERR_NONE;
	buf_printf(why,
		   "the files in %s do not belong to user %s; run: chown -R "
		   "%s: %s",
		   data, user->name, user->name, data);
	return ERR_DENIED;
}

static enum err keep_tls_readable(const struct settings *settings,
				  const struct io_user *user, struct buf *why)
{
	struct io_tls_pair pairs[IO_TLS_PAIRS_MAX];
	const char *paths[2 * IO_TLS_PAIRS_MAX];
	size_t count = settings_tls_pairs(settings, pairs);

	if (count == 1 && settings_has_own_certificate(settings))
		return ERR_NONE;
	for (size_t i = 0; i < count; i++) {
		paths[2 * i] = pairs[i].cert_path;
		paths[2 * i + 1] = pairs[i].key_path;
	}
	return io_root_files_start(paths, 2 * count, user, why);
}

enum err privileges_drop(const struct settings *settings, struct buf *why)
{
	struct io_user user;
	enum err err;

	if (!settings->user)
		return ERR_NONE;
	err = io_user_find(settings->user, why, &user);
	if (err || user.uid == geteuid())
		return err;
	if (geteuid() != 0) {
		buf_printf(why,
			   "cannot become user %s: start murderd as root or as "
			   "that user",
			   user.name);
		return ERR_DENIED;
	}
	err = check_owner(settings->data, &user, why);
	if (!err)
		err = keep_tls_readable(settings, &user, why);
	return err ? err : io_user_become(&user, why);
}
