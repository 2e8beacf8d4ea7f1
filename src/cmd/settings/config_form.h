/*
 * The forms of text that a row of the schema can demand: a domain, a URL and
 * the like. They refuse what can never work. A setting's own check, which knows
 * the other settings, comes later (settings_check). Pure.
 */
#ifndef CMD_CONFIG_FORM_H
#define CMD_CONFIG_FORM_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"
#include "node/settings/config_schema.h"

/*
 * Whether `text` has the form that the row names. If not, appends the reason to
 * `why`, to follow the name of the setting.
 */
must_use bool config_form_check(const struct config_row *row, struct slice text,
				struct buf *why);

/* `text` without a pair of quotes that encloses all of it. */
struct slice config_unquote(struct slice text);

#endif
