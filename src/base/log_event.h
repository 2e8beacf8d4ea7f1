/*
 * Log lines of `key=value` fields, for programs as well as people:
 *
 *   event=login_failed conn=1-3-00002a00 ip=192.0.2.7 user="jane doe"
 *
 * A value may be any bytes from a client. It cannot end its field or its line,
 * look like another field, or drive a terminal:
 *
 * - It is quoted unless it is printable ASCII without space, `"`, `\` and `=`.
 * - Inside quotes `\xNN` stands for each byte of `"`, `\`, a `=` after a space,
 *   invalid UTF-8, and control, format (bidi) and separator characters.
 * - A value that is too long is cut and ends in "...". A field for which the
 *   line has no room is left out, so put the most important ones first.
 *
 * Nothing here allocates or fails. Any thread may log.
 */
#ifndef BASE_LOG_EVENT_H
#define BASE_LOG_EVENT_H

#include <stdint.h>

#include "base/log.h"
#include "base/slice.h"

#define LOG_EVENT_MAX 2000      /* bytes of all fields; log_write cuts later */
#define LOG_EVENT_VALUE_MAX 512 /* bytes of one value, escaped */

struct log_event {
	char text[LOG_EVENT_MAX + 1];
	size_t len;
};

/* Starts the line with `event=NAME`. Names and keys are the program's own. */
void log_event_begin(struct log_event *event, const char *name);

/* Each adds one field. */
void log_event_text(struct log_event *event, const char *key,
		    struct slice value);
void log_event_str(struct log_event *event, const char *key, const char *value);
void log_event_number(struct log_event *event, const char *key, uint64_t value);

/* Gives the line to the tap, whatever its level, and writes it to the log. */
void log_event_write(const struct log_event *event, enum log_level level);

/* Only gives it to the tap. */
void log_event_tap(const struct log_event *event);

/*
 * A tap is called from any thread, one at a time. It must not wait or log an
 * event. NULL removes it, and then no call is under way any more.
 */
typedef void log_event_taker(void *arg, struct slice line);
void log_event_set_tap(log_event_taker *take, void *arg);
bool log_event_has_tap(void);

#endif
