/*
 * Converts the configuration of Dovecot or Cyrus into Murder's. Pure.
 *
 * Values that are not mapped never reach the result: they may be secrets.
 */
#ifndef SETUP_CONVERT_H
#define SETUP_CONVERT_H

#include "setup/conf.h"
#include "setup/draft.h"

/* `name` is printable, such as "service pop3-login"; borrowed for the call. */
typedef void convert_skipped(void *arg, const struct conf_entry *entry,
			     const char *name, const char *reason);

/*
 * Fills `draft`, and calls `skipped` for each setting or whole section that is
 * not mapped, in the order of the files.
 */
void convert(struct conf *conf, struct draft *draft, convert_skipped *skipped,
	     void *arg);

#endif
