/*
 * JMAP's Date and UTCDate (RFC 8620 section 1.4).
 */
#ifndef JMAP_MESSAGE_DATES_H
#define JMAP_MESSAGE_DATES_H

#include <jansson.h>

#include "mail/date.h"

/* Fractions of a second are dropped. A UTCDate may have any offset. */
bool jmap_date_parse(struct slice text, struct mail_date *date_r);
bool jmap_utc_date_parse(struct slice text, int64_t *unix_s_r);

/* A date outside the years 0 to 9999 becomes the nearest one inside. */
json_t *jmap_date_json(struct mail_date date);
json_t *jmap_utc_date_json(int64_t unix_s);

#endif
