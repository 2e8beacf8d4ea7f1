/*
 * Counts equal lines about access, so that no client can fill the history.
 * When the table is full, counts are forgotten and more lines are kept. Pure.
 */
#ifndef SERVER_LOGBOOK_REPEATS_H
#define SERVER_LOGBOOK_REPEATS_H

#include "base/text/log_fields.h"

#define LOGBOOK_REPEAT_SLOTS 4096

/* It starts zeroed. */
struct logbook_repeats {
	struct logbook_repeat {
		uint32_t key;
		uint16_t hour;
		uint16_t count;
	} slots[LOGBOOK_REPEAT_SLOTS];
};

enum logbook_verdict {
	REPEAT_IS_KEPT,
	REPEAT_IS_LAST, /* it is kept, and says that more may follow */
	REPEAT_IS_DROPPED,
};

/*
 * Lines are equal if their event, `name`, actors, and address or IPv6 /64 are,
 * and they have the same kinds of fields to search by.
 */
enum logbook_verdict logbook_repeats_count(struct logbook_repeats *repeats,
					   const struct log_fields *fields,
					   struct slice name, uint64_t time_ms);

#endif
