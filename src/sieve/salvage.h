/*
 * Second readings of malformed MIME parts, for the test "body". Mail programs
 * disagree about such parts, and a rule must not miss text that one displays.
 */
#ifndef SIEVE_SALVAGE_H
#define SIEVE_SALVAGE_H

#include "sieve/parts.h"

/* `part` may have children, and lasts as long as the run. */
typedef void sieve_salvage_found(struct sieve_run *run,
				 const struct mime_part *part);

/* Reports the second readings within `root`. Well-formed mail has none. */
void sieve_salvage(struct sieve_run *run, const struct mime_part *root,
		   sieve_salvage_found *found);

#endif
