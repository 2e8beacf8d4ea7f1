/*
 * Keeps this node's report of its settings in the directory, and deletes those
 * of removed members. A part of settings_watch.c; on the main loop.
 */
#ifndef SERVER_SETTINGS_SETTINGS_REPORT_H
#define SERVER_SETTINGS_SETTINGS_REPORT_H

#include <sys/stat.h>

#include "node/flow/flow.h"
#include "server/core/settings/config_report.h"

struct settings_report {
	atomic_bool is_current; /* the directory has it */
	bool is_cut;            /* the rules of expiry do not fit */

	/* private */
	struct flow flow;
	const struct settings *settings;
	bool again;
	struct polled_file {
		const char *path; /* NULL: none */
		struct stat status;
		uint64_t digest;
	} files[CONFIG_FILES];
};

/* `settings` may change between calls of settings_report_start. */
void settings_report_init(struct settings_report *report, struct node *node,
			  const struct settings *settings);

/* Begins a round, now or after the one under way. A failed one just ends. */
void settings_report_start(struct settings_report *report);

/* Does it watch a file, which may change at any time? */
bool settings_report_polls(const struct settings_report *report);

/* Until a round that began after the last start has ended. */
static inline bool settings_report_is_busy(const struct settings_report *report)
{
	return flow_is_active(&report->flow);
}

#endif
