/*
 * Rewrites a configuration file, as people write it, into libconfig's syntax.
 * Pure; every line keeps its number.
 *
 *   tls.key = ...         becomes the name tls*key (CONFIG_TEXT_DOT)
 *   x = 100M; x = yes;    a value without quotes gets them
 *   x = 'text';           single quotes become double ones
 *   tls { ... }           gets its "="
 *   [ "a", ]              loses the last comma
 */
#ifndef CMD_CONFIG_TEXT_H
#define CMD_CONFIG_TEXT_H

#include "base/buf.h"
#include "base/slice.h"

/* Stands for "." in a name: libconfig allows it there, no setting has it. */
#define CONFIG_TEXT_DOT '*'

/* The likely cause if libconfig refuses the result. */
struct config_hint {
	unsigned line;    /* 0: none was found */
	const char *text; /* static */
};

/* Appends `text` with LF in place of the line ends CRLF and CR. */
void config_text_unify_lines(struct slice text, struct buf *out);

/* Appends the result to `out`. It has a NUL only if `text` has one. */
void config_text_rewrite(struct slice text, struct buf *out,
			 struct config_hint *hint_r);

/*
 * Appends a size or duration with its unit as base/text/units.h reads it:
 * "100 MB" becomes "100M", "30 mins" becomes "30m". Other text is appended
 * unchanged.
 */
void config_text_unit(struct slice text, bool size, struct buf *out);

/* Line `number` of `text`, counted from 1 and trimmed; empty past the end. */
struct slice config_text_line(struct slice text, unsigned number);

#endif
