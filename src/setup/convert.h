/*
 * Converts the configuration of Dovecot or Cyrus into Murder's. Pure.
 *
 * Values that are not mapped never reach the result: they may be secrets.
 */
#ifndef SETUP_CONVERT_H
#define SETUP_CONVERT_H

#include "setup/conf.h"
#include "setup/draft.h"

/* What it means for the site that a setting is not mapped. */
enum convert_effect {
	CONVERT_LOSS,    /* something will work differently, or not at all */
	CONVERT_UNKNOWN, /* the administrator has to judge it */
	CONVERT_NONE,
};

/* `name` is printable, such as "service pop3-login"; borrowed for the call. */
typedef void convert_skipped(void *arg, const struct conf_entry *entry,
			     const char *name, const char *reason,
			     enum convert_effect effect);

/*
 * Fills `draft`, and calls `skipped` for each setting or whole section that is
 * not mapped: by effect, and then in the order of the files.
 */
void convert(struct conf *conf, struct draft *draft, convert_skipped *skipped,
	     void *arg);

/* Adds what a node needs besides, if `murderctl setup` does not. */
void convert_complete(struct draft *draft);

#endif
