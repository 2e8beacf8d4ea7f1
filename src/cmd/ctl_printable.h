/*
 * Keeps the control characters of users' text out of murderctl's output.
 */
#ifndef CMD_CTL_PRINTABLE_H
#define CMD_CTL_PRINTABLE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/buf.h"

/*
 * A new reference to a copy of `value` for people to read: in its strings and
 * keys, control characters are written as \xNN.
 */
json_t *ctl_printable_copy(json_t *value);

/* Appends a string in the same way. Its `key` says whether it is a page. */
void ctl_printable_add(struct slice key, const json_t *string, struct buf *out);

/* Writes `text` in the same way, without a newline. */
void ctl_printable_put(struct slice text, FILE *to);

/* The same with a format, and with a newline. */
void ctl_put_line(FILE *to, const char *fmt, ...) printf_like(2, 3);

/* Such a line on standard error, after "murderctl: ". Returns false. */
bool tell(const char *fmt, ...) printf_like(1, 2);

/* The same for a failed call: "cannot VERB PATH: " and the text of errno. */
bool tell_errno(const char *verb, const char *path);

/* Text of many lines. It keeps tabs and line feeds, and drops each CR. */
void ctl_put_text(struct slice text, FILE *to);

/* Writes `value` as one line, with \uNNNN for them. False: a write failed. */
bool ctl_printable_json(const json_t *value, FILE *to);

#endif
