/*
 * Keeps a stalled reader of standard error from stopping the daemon.
 *
 * A line is written at once to a file, and to a pipe or socket that has room.
 * Otherwise it waits in memory, and a thread writes it.
 */
#ifndef IO_LOG_BACKLOG_H
#define IO_LOG_BACKLOG_H

#include <stddef.h>

/* Bytes of waiting lines. More are dropped, and the log counts them. */
#define LOG_BACKLOG_MAX (4ul * 1024 * 1024)

/* How long the end of the process waits for the reader. */
#define LOG_BACKLOG_FLUSH_MS 500

/* Becomes the sink and the flusher of base/log.h. */
void log_backlog_install(void);

#endif
