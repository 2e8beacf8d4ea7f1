/*
 * Reloads a running node, for SIGHUP and `murderctl reload`.
 *
 *   READ   a worker reads the configuration file and the certificates
 *   APPLY  the main loop replaces node->settings, and publishes
 *          NODE_EVENT_RELOADED
 *   FINISH the change is reported to the other nodes, or two seconds pass
 *
 * A bad configuration changes no setting. The files that the old settings name
 * are read again all the same, so that a renewed certificate is not held up.
 * Reloads run one after the other. Call everything on the main loop.
 */
#ifndef SERVER_RELOADER_H
#define SERVER_RELOADER_H

#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"

struct node;
struct reloader;
struct settings;

/* Each buffer has lines that end with a newline. */
struct reload_report {
	bool refused;        /* no setting was changed, for the `problems` */
	struct buf applied;  /* names of settings */
	struct buf restart;  /* likewise: they differ, and need a restart */
	struct buf problems; /* sentences */
	json_t *files;       /* of named_files_compare; NULL without a source */
};

/*
 * On a worker: fills the report, and returns `current` with the changes that
 * can be applied, or NULL if there is none. That stays valid until the node has
 * ended.
 */
typedef const struct settings *reload_source(void *arg,
					     const struct settings *current,
					     struct reload_report *report);

/* On a worker: reads the file into initialised settings. */
typedef enum err reload_peek(void *arg, struct settings *settings,
			     struct buf *problems);

typedef void reload_done(void *owner, const struct reload_report *report);

struct reloader *reloader_new(struct node *node);
bool reloader_is_busy(const struct reloader *reloader);
void reloader_free(struct reloader **reloaderp);

/*
 * Without a source, a reload only reads the files that the settings name. Call
 * it before the main loop runs: it reads those files, to see changes later.
 */
void reloader_set_source(struct reloader *reloader, reload_source *source,
			 reload_peek *peek, void *arg);

/* On a worker: the settings that the file has now. False: they are unknown. */
bool reloader_peek(const struct reloader *reloader, struct settings *settings,
		   struct buf *problems);

/* Logs the result. `done` runs later, and may be NULL. */
void reloader_start(struct reloader *reloader, reload_done *done, void *owner);

/* Appends what to do about a file that this process has no right to read. */
void reload_explain_denied(struct buf *text);

#endif
