/*
 * Which collection an imported file belongs to, by its place among the files.
 */
#ifndef CMD_DAV_LAYOUT_H
#define CMD_DAV_LAYOUT_H

#include "cmd/dav/ctl_dav.h"
#include "cmd/import/import_source.h"

/*
 * Sets "name" in `args`, and "title" and "color" if the files have them.
 * `objects`: how many the file holds. `text` is its content. Returns the
 * file or folder that is the collection, or NULL for the default one.
 */
const struct source_file *layout_choose(const struct source *source,
					const struct source_file *file,
					enum dav_kind kind, struct slice text,
					size_t objects, json_t *args);

/* Sets "title" and "color" if the file's header has them. */
void layout_read_header(struct slice text, json_t *args);

/* Sets "name". Replaces what a name cannot have, and cuts it to size. */
void layout_set_name(json_t *args, struct slice name);

/* Adds a hash of `path` to "name", which other collections have too. */
void layout_distinguish(json_t *args, struct slice path);

#endif
