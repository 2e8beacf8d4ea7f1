/*
 * The daemon's settings over its life: those of the start, and those that each
 * reload makes from the file (server/admin/runtime/reloader.h).
 */
#ifndef CMD_CONFIG_RELOAD_H
#define CMD_CONFIG_RELOAD_H

#include "base/err.h"
#include "node/settings/settings.h"
#include "server/admin/runtime/reloader.h"

/* Fills initialised settings and completes them. Errors as config_file_read. */
typedef enum err config_load(const void *arg, struct settings *settings,
			     struct buf *problems);

/* Zeroed but for the first four. */
struct config_reload {
	config_load *load;
	const void *arg;
	const char *path;             /* of the file that it reads */
	const struct settings *first; /* those of the start */
	struct config_version *newest;
};

/* For the reloader; `arg` is a struct config_reload. */
reload_source config_reload_read;
reload_peek config_reload_peek;

/* After the node has ended. */
void config_reload_fini(struct config_reload *reload);

#endif
