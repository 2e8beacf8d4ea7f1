/*
 * Which collection an imported file belongs to, by its place among the files.
 */
#ifndef CMD_DAV_LAYOUT_H
#define CMD_DAV_LAYOUT_H

#include "cmd/dav/ctl_dav.h"
#include "cmd/import_source.h"

/*
 * Sets "name" in `args`, and "title" and "color" if the files have them.
 * `objects`: how many the file holds. `text` is its content.
 */
void layout_choose(const struct source *source, const struct source_file *file,
		   enum dav_kind kind, struct slice text, size_t objects,
		   json_t *args);

#endif
