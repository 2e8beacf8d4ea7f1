/*
 * What `murderctl sieve put` and `sieve import` share.
 */
#ifndef CMD_SCRIPTS_CTL_SIEVE_H
#define CMD_SCRIPTS_CTL_SIEVE_H

#include "cmd/ctl.h"

struct script_upload {
	const char *user;
	const char *script;
	const char *path; /* NULL: `text` is the script */
	struct slice text;
	const char *activate; /* "yes" or NULL */
	const char *force;    /* likewise */
	bool attached;        /* `script` is "before" or "after" */
};

/* Appends {"name", "active", "warning"} to `stored`. Failures are printed. */
enum ctl_status ctl_sieve_put(struct ctl *ctl, const struct script_upload *put,
			      json_t *stored);

/* Replaces `out` by the file's content. False: the reason was printed. */
bool ctl_sieve_read(const char *path, struct buf *out);

#endif
