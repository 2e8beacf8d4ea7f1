/*
 * The cluster-wide settings in which this node is not with a majority. Only
 * such nodes report the trouble, so one typo is named once.
 */
#ifndef SERVER_SETTINGS_DIFFERENCES_H
#define SERVER_SETTINGS_DIFFERENCES_H

#include "server/core/settings/majority.h"

/* Zeroed: there is none. */
struct settings_differences {
	struct settings_difference {
		uint64_t since_ms; /* monotonic */
		struct buf nodes;  /* "n1, n2"; empty: it does not differ */
	} rows[SETTINGS_ROWS_MAX];
};

/* Compares anew. A difference that remains keeps its age. */
void differences_update(struct settings_differences *differences,
			const struct electorate *electorate,
			const struct settings *settings,
			const struct config_files *files, uint64_t now_ms);

/* Appends those that have lasted, if any. */
void differences_describe(const struct settings_differences *differences,
			  uint64_t now_ms, struct buf *out);

void differences_fini(struct settings_differences *differences);

#endif
