/*
 * Makes node->settings from the file's settings and the directory
 * (docs/design/settings.md). Call everything on the main loop.
 */
#ifndef SERVER_SETTINGS_SETTINGS_WATCH_H
#define SERVER_SETTINGS_SETTINGS_WATCH_H

#include <stdbool.h>
#include <stdint.h>

struct node;
struct settings;
struct settings_watch;

/* Before anything else reads node->settings, which are the file's. */
struct settings_watch *settings_watch_new(struct node *node);

/* When no thread runs any more. It frees what node->settings points to. */
void settings_watch_free(struct settings_watch **watchp);

/* Follows the directory, once the groups are open. Returns the node's watch. */
struct settings_watch *settings_watch_start(struct node *node);
void settings_watch_stop(struct settings_watch *watch);
bool settings_watch_is_busy(const struct settings_watch *watch);

/* Reads the directory now, as before the first client is served. */
void settings_watch_refresh(struct settings_watch *watch);

/* The settings as the file had them at the start or the last reload. */
const struct settings *settings_watch_file(const struct settings_watch *watch);

/* For a reload, which publishes its own event. `file` outlives the node. */
void settings_watch_set_file(struct settings_watch *watch,
			     const struct settings *file);

/* As new_defaults_level; UINT32_MAX while the directory has not shown it. */
uint32_t settings_watch_created(const struct settings_watch *watch);

#endif
