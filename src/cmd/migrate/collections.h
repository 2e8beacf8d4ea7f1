/*
 * The option --dav of `migrate user` and `migrate verify`: calendars and
 * address books. cmd/dav implements it.
 */
#ifndef CMD_MIGRATE_COLLECTIONS_H
#define CMD_MIGRATE_COLLECTIONS_H

#include "cmd/ctl_command.h"

struct migrate_collections {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	const json_t *passwords; /* may be NULL */
	json_t *proxy; /* the content of --dav-proxy, or NULL; the caller frees
			  it */
	bool verifies;
};

struct migrate_dav {
	/* Checks the options and sets `proxy`. False: the reason was printed.
	 */
	bool (*prepare)(struct migrate_collections *options);

	/*
	 * Copies or compares the collections of the user of a migration's
	 * report. Adds findings and the member "dav" to it, whose "outcome" is
	 * "copied", "would-copy", "same", "differs", "incomplete", "unknown" or
	 * "absent".
	 */
	void (*run)(const struct migrate_collections *options, json_t *entry);

	/* Prints the line for the member "dav". */
	void (*print)(const json_t *entry);
};

/* Runs either command. */
enum ctl_status ctl_migrate_users(struct ctl *ctl,
				  const struct ctl_invocation *line,
				  bool verifies, const struct migrate_dav *dav);

#endif
