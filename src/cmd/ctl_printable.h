/*
 * Keeps the control characters of users' text out of murderctl's output.
 */
#ifndef CMD_CTL_PRINTABLE_H
#define CMD_CTL_PRINTABLE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/slice.h"

/*
 * A new reference to a copy of `value` for people to read: in its strings and
 * keys, control characters are written as \xNN.
 */
json_t *ctl_printable_copy(json_t *value);

/* Writes `text` in the same way, without a newline. */
void ctl_printable_put(struct slice text, FILE *to);

/* Writes `value` as one line, with \uNNNN for them. False: a write failed. */
bool ctl_printable_json(const json_t *value, FILE *to);

#endif
