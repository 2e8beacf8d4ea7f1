/*
 * Log lines that wait for their reader (log_backlog.h): a ring of bytes, and a
 * thread that lives until the ring is empty.
 *
 * Each line has a write of its own, so it stays in one piece on a shared pipe.
 * A line whose write fails is lost, as in base/log.c.
 */
#include "io/log_backlog.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/time_units.h"
#include "io/sys.h"

/* Only errors may use the end of the ring: the last one may say why we exit. */
#define ERRORS_ROOM ((size_t)64 * 1024)

struct line {
	char bytes[LOG_LINE_MAX]; /* ends in LF */
	size_t len;
};

/* tidy: allow globals: the process has one log */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t writer_ended;
	bool is_terminal; /* poll finds room there for less than a line */
	bool has_writer;
	size_t first; /* where the oldest byte is */
	size_t len;
	size_t dropped; /* lines, since they were last reported */
} backlog = { .lock = PTHREAD_MUTEX_INITIALIZER,
	      .writer_ended = PTHREAD_COND_INITIALIZER };

/* tidy: allow globals: it takes no memory until it is used, and cannot fail */
static char ring[LOG_BACKLOG_MAX];

/* ---- standard error ---- */

/* Also true if a write would fail at once. */
static bool has_room(int wait_ms)
{
	struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };

	return poll(&out, 1, wait_ms) > 0;
}

static void line_write(const struct line *line)
{
	for (size_t done = 0; done < line->len;) {
		ssize_t n = write(STDERR_FILENO, line->bytes + done,
				  line->len - done);

		if (n > 0)
			done += (size_t)n;
		else if (n < 0 && errno == EAGAIN)
			(void)has_room(-1);
		else if (n == 0 || errno != EINTR)
			return;
	}
}

/* ---- the ring, under the lock ---- */

static void ring_add(const struct line *line)
{
	for (size_t i = 0; i < line->len; i++)
		ring[(backlog.first + backlog.len++) % sizeof(ring)] =
			line->bytes[i];
}

static void ring_take(struct line *line_r)
{
	char byte = 0;

	for (line_r->len = 0; byte != '\n'; backlog.len--) {
		byte = ring[backlog.first];
		backlog.first = (backlog.first + 1) % sizeof(ring);
		line_r->bytes[line_r->len++] = byte;
	}
	if (backlog.len == 0)
		backlog.first = 0; /* short stalls reuse the same pages */
}

/* ---- the thread ---- */

/* The report needs room too. */
static size_t take_dropped(void)
{
	size_t dropped = backlog.len <= sizeof(ring) / 2 ? backlog.dropped : 0;

	backlog.dropped -= dropped;
	return dropped;
}

static void *writer_main(void *arg unused_arg)
{
	struct line line;
	size_t dropped;

	pthread_mutex_lock(&backlog.lock);
	while (backlog.len > 0) {
		ring_take(&line);
		dropped = take_dropped();
		pthread_mutex_unlock(&backlog.lock);
		if (dropped > 0)
			LOG_ERROR("%zu lines of this log were dropped, because "
				  "its reader did not keep up",
				  dropped);
		line_write(&line);
		pthread_mutex_lock(&backlog.lock);
	}
	backlog.has_writer = false;
	pthread_cond_broadcast(&backlog.writer_ended);
	pthread_mutex_unlock(&backlog.lock);
	return NULL;
}

/* ---- what base/log.c calls ---- */

static void hold_back(const struct line *line, enum log_level level)
{
	size_t max =
		sizeof(ring) - (level == LOG_LEVEL_ERROR ? 0 : ERRORS_ROOM);

	if (backlog.len + line->len <= max)
		ring_add(line);
	else
		backlog.dropped++;
	/* If there is no thread to be had, the next line asks again. */
	if (!backlog.has_writer)
		backlog.has_writer =
			sys_thread_detach("log writer", writer_main, NULL);
}

/* One call at a time, so no other line takes the room that was found. */
static void take_line(void *arg unused_arg, enum log_level level,
		      const char *text)
{
	struct line line;
	bool must_wait;

	line.len = strnlen(text, sizeof(line.bytes) - 1);
	memcpy(line.bytes, text, line.len);
	line.bytes[line.len++] = '\n';
	pthread_mutex_lock(&backlog.lock);
	must_wait = backlog.is_terminal || backlog.has_writer ||
		    backlog.len > 0 || !has_room(0);
	if (must_wait)
		hold_back(&line, level);
	pthread_mutex_unlock(&backlog.lock);
	if (!must_wait)
		line_write(&line);
}

static void flush(void)
{
	struct timespec end;
	int failed = 0;

	(void)clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_nsec += (long)LOG_BACKLOG_FLUSH_MS * NS_PER_MS;
	end.tv_sec += end.tv_nsec / NS_PER_S;
	end.tv_nsec %= NS_PER_S;
	pthread_mutex_lock(&backlog.lock);
	while (backlog.has_writer && !failed)
		failed = pthread_cond_clockwait(&backlog.writer_ended,
						&backlog.lock, CLOCK_MONOTONIC,
						&end);
	pthread_mutex_unlock(&backlog.lock);
}

void log_backlog_install(void)
{
	backlog.is_terminal = isatty(STDERR_FILENO);
	log_set_flusher(flush);
	log_set_sink(take_line, NULL);
}
