/*
 * What backup, restore and export tell the person who runs them.
 */
#ifndef BACKUP_TELL_H
#define BACKUP_TELL_H

#include "cmd/ctl.h"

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

/* Part of a template: "2 users, 5 mailboxes, 9 messages". */
#define TELL_COUNTS                            \
	"{if users}{#users|user|users}, {end}" \
	"{#mailboxes|mailbox|mailboxes}, {#messages|message|messages}"

#endif
