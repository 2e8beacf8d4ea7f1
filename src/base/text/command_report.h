/*
 * What a protocol tells its driver about a command that has ended, for the log.
 * It has no password and no text of mail. All is borrowed.
 */
#ifndef BASE_TEXT_COMMAND_REPORT_H
#define BASE_TEXT_COMMAND_REPORT_H

#include "base/slice.h"

struct command_report {
	const char *name;     /* "unknown" if the protocol has no such one */
	struct slice refusal; /* empty: it has succeeded */
	bool is_malformed;    /* that is why it is refused */
	struct slice object;  /* its mailbox, message or script; may be empty */
	struct slice arguments; /* may be empty */
};

#endif
