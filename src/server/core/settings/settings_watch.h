/*
 * Makes node->settings from the file's settings and the directory, and compares
 * them with the other nodes' (docs/design/settings.md). Call it on the main
 * loop, unless a function says otherwise.
 */
#ifndef SERVER_SETTINGS_SETTINGS_WATCH_H
#define SERVER_SETTINGS_SETTINGS_WATCH_H

#include "server/core/settings/config_report.h"

struct node;
struct settings_watch;

/* Before anything else reads node->settings, which are the file's. */
struct settings_watch *settings_watch_new(struct node *node);

/* When no thread runs any more. It frees what node->settings points to. */
void settings_watch_free(struct settings_watch **watchp);

/* Reads the directory now, as before the first client is served. */
void settings_watch_refresh(struct settings_watch *watch);

/* The settings as the file had them at the start or the last reload. */
const struct settings *settings_watch_file(const struct settings_watch *watch);

/* For a reload, which publishes its own event. `file` outlives the node. */
void settings_watch_set_file(struct settings_watch *watch,
			     const struct settings *file);

/* As upgrade_created_level; UINT32_MAX until the directory has shown it. */
uint32_t settings_watch_created(const struct settings_watch *watch);

/* Is the report of a change on its way to the directory? */
bool settings_watch_is_reporting(const struct settings_watch *watch);

/* Appends the trouble settings_differ, if this node has it. */
void settings_watch_describe(const struct settings_watch *watch,
			     struct buf *out);

/* ---- any thread ---- */

/* Does the directory have the report of this node's present settings? */
bool settings_watch_has_reported(const struct settings_watch *watch);

/* The last digest that all users of the row had reported; or UINT64_MAX. */
uint64_t settings_watch_agreed(const struct settings_watch *watch,
			       const struct config_row *row);

/* A file's content is now in use. */
void settings_watch_note_file(struct settings_watch *watch,
			      enum config_file file, uint64_t digest);
struct config_files settings_watch_files(const struct settings_watch *watch);

#endif
