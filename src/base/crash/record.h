/*
 * The text of the file `crashes` (docs/design/crashes.md). Pure.
 */
#ifndef BASE_CRASH_RECORD_H
#define BASE_CRASH_RECORD_H

#include "base/crash/in_hand.h"
#include "base/slice.h"

#define CRASH_HEAD_MAX 512 /* bytes */

/* Follows a record once a start has logged it. */
#define CRASH_LOGGED "\nlogged\n"

struct crash_record {
	uint64_t time_s;
	struct slice release;
	struct slice signal;
	struct slice thread;
	struct slice task;
	struct slice step;
	struct work_subject subject;

	/* The lines after the head */
	struct slice backtrace;
	bool is_logged;
};

/* Returns the length. It allocates nothing, and cuts texts that are long. */
size_t crash_record_write_head(const struct crash_record *record,
			       char out[CRASH_HEAD_MAX]);

/* Takes the next record off `text`, and skips damage. False: there is none. */
bool crash_record_next(struct slice *text, struct crash_record *record_r);

#endif
