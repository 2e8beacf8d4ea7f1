/*
 * The search for running members of older releases, before a node opens its
 * data. It changes nothing on the disk (docs/design/versions.md).
 */
#ifndef NODE_CLONES_OLDER_H
#define NODE_CLONES_OLDER_H

#include <stdint.h>

#include "base/buf.h"

/* A format for `who`, if that member's release is below SERVING_FLOOR. */
#define OLDER_REFUSAL                                                      \
	"%s, which cannot work with this one. Stop murderd on all nodes, " \
	"install this release on each, and start them. To avoid that "     \
	"outage, first upgrade node by node to the previous release; see " \
	"\"From an older release\" in the upgrade guide"

/*
 * Asks each other member once, and blocks until all have answered or timed
 * out. Returns the lowest level of their programs, and appends that member's
 * address and release to `who`. UINT32_MAX: none answers, or this node has
 * already served at the floor.
 */
uint32_t older_find_lowest(const char *data, struct buf *who);

#endif
