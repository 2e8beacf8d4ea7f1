/*
 * Reads the filter of a query, and what calendar-data or address-data asks for,
 * into the trees of vobject/query.h.
 */
#ifndef DAV_FILTER_H
#define DAV_FILTER_H

#include "dav/port.h"
#include "dav/xml.h"
#include "vobject/query.h"

#define DAV_MATCH_MAX 4096 /* bytes of a text to match, or of a name */

struct dav_reader {
	struct arena *arena;
	enum dav_kind kind;
	size_t nodes;
	/* The first fault: its precondition, or NULL for a malformed request.
	 */
	const char *precondition;
	const char *why; /* NULL: there is none */
};

/* `node` is the filter element, and may be NULL. */
const struct vobject_filter *dav_read_filter(struct dav_reader *reader,
					     const struct xml_node *node);

/* Returns NULL if `node` is NULL or asks for the stored bytes. */
const struct vobject_select *dav_read_select(struct dav_reader *reader,
					     const struct xml_node *node);

/* The start and end of an element that must have both. */
struct vobject_range dav_read_period(struct dav_reader *reader,
				     const struct xml_node *node);

#endif
