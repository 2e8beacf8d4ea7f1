/*
 * The crashes of this node's earlier processes (docs/design/crashes.md).
 */
#ifndef IO_CRASH_CRASHES_H
#define IO_CRASH_CRASHES_H

#include "base/crash/record.h"
#include "base/log_event.h"

#define CRASHES_TO_SET_ASIDE 3
#define CRASHES_RECENT_S 3600
#define CRASHES_FILE_MAX (1024 * 1024) /* a start drops the older half */

/* Work on any message is set aside only for so long after its last crash. */
#define CRASHES_KEY_OF_ALL 2
#define CRASHES_ALL_ASIDE_S 86400

/*
 * Reads the file in the data directory, logs the last crash once, and records a
 * crash from now on. Blocks; call it before any other thread runs. Without this
 * call there are no crashes.
 */
void crashes_watch(const char *data);

/* The rest is for any thread. Records live as long as the process. */

/* Those within CRASHES_RECENT_S. */
unsigned crashes_count_recent(void);

/* NULL: there was none. */
const struct crash_record *crashes_last(void);

/* Has this work crashed this release too often? If so, it must be left out. */
bool crashes_set_aside(const struct in_hand *work);

/*
 * Counts the subjects that were set aside within CRASHES_RECENT_S, and gives
 * the last work that was.
 */
unsigned crashes_count_set_aside(struct in_hand *last_r);

/* Adds the fields that name the subject. */
void crashes_log_subject(struct log_event *event,
			 const struct work_subject *subject);

#endif
