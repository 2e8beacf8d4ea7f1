/*
 * Second readings of malformed MIME parts. Mail programs disagree about such
 * parts, and a rule must not miss text that one displays. Parts and readings
 * last as long as the run.
 */
#ifndef SIEVE_SALVAGE_H
#define SIEVE_SALVAGE_H

#include "sieve/parts.h"

struct sieve_reading {
	const struct sieve_reading *next;
	const struct mime_part *part; /* may have children */
};

/* What "body" searches besides sieve_parts. Well-formed mail has none. */
const struct sieve_reading *sieve_salvage_readings(struct sieve_run *run);

/*
 * As sieve_parts, with the parts that a wrong boundary hides. A leaf may have
 * such children too.
 */
const struct mime_part *sieve_salvage_parts(struct sieve_run *run);

/*
 * As sieve_part_text, for a part of sieve_salvage_parts. If its readings give
 * two texts, sieve_merge_reading makes them one.
 */
struct slice sieve_salvage_text(struct sieve_run *run,
				const struct mime_part *part,
				uint64_t characters);

#endif
