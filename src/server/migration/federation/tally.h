/*
 * What became of a list of names, for the answer of a command.
 */
#ifndef SERVER_TALLY_H
#define SERVER_TALLY_H

#include <jansson.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "mupdate/port.h"

#define TALLY_LIST_MAX 20 /* names that stand for all of their kind */

/* Zeroed: there were none. */
struct tally {
	uint64_t names;   /* that were looked at */
	uint64_t changed; /* or would be */
	uint64_t refused;
	uint64_t others;          /* only the other side has them */
	struct buf refused_names; /* the first ones, a line each */
};

void tally_fini(struct tally *tally);

/* Counts a name that was refused. */
void tally_refuse(struct tally *tally, struct slice name);

/*
 * Appends what a dry run tells of a name: what `is` would become. GONE: there
 * is none.
 */
void tally_differ(const struct mupdate_record *is,
		  const struct mupdate_record *would_be, struct buf *out);

/*
 * {"names":n,"changed":c,"refused":r,"refused_names":[..],"others":o}; and
 * "dry":true if nothing was changed.
 */
json_t *tally_json(const struct tally *tally, bool dry);

#endif
