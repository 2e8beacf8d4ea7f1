/*
 * What backup, restore and export tell the person who runs them.
 */
#ifndef BACKUP_TELL_H
#define BACKUP_TELL_H

#include "cmd/ctl.h"

/* A line on standard error; control characters are escaped. Returns false. */
bool tell(const char *fmt, ...) printf_like(1, 2);

/* The same for a failed call: "cannot VERB PATH: " and the text of errno. */
bool tell_errno(const char *verb, const char *path);

/* From now on tell_beat prints. */
void tell_start_beats(void);

/*
 * Call it when work has advanced. It prints a line of JSON every few seconds,
 * by which the daemon tells a slow backup from one that hangs.
 */
void tell_beat(void);

struct progress {
	const struct ctl *ctl;
	uint64_t done; /* messages */
	uint64_t all;  /* 0: unknown */
	uint64_t step; /* if there are `steps`, the bar shows these instead */
	uint64_t steps;
	uint64_t drawn_ms;
};

/* Counts messages, and redraws the bar a few times a second. */
void progress_add(struct progress *progress, uint64_t messages,
		  const char *where);

/* ctl_draw_progress with a text such as "12 files found". */
void progress_draw(const struct ctl *ctl, uint64_t done, uint64_t all,
		   uint64_t count, const char *what);

/* Prints "2 users, 5 mailboxes, 9 messages" from the keys of these names. */
void tell_counts(const json_t *counts);

#endif
