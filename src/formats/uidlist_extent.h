/*
 * Which UIDs a dovecot-uidlist has used, to find out whether Dovecot has stored
 * mail in an exported folder.
 */
#ifndef FORMATS_UIDLIST_EXTENT_H
#define FORMATS_UIDLIST_EXTENT_H

#include "base/slice.h"

/* In the header: the UIDNEXT of the export. Dovecot keeps unknown keys. */
#define UIDLIST_KEY_EXPORTED 'M'

/* A value that the file lacks is 0. */
struct uidlist_extent {
	uint64_t uidvalidity;
	uint64_t used_below;
	uint64_t exported_below;
};

void uidlist_extent_read(struct slice text, struct uidlist_extent *extent_r);

#endif
