/*
 * The parts of a date (RFC 5260 section 4.2).
 */
#ifndef SIEVE_DATE_H
#define SIEVE_DATE_H

#include <stdbool.h>

#include "mail/date.h"

/*
 * The date of a header field: all of it, or what follows the last semicolon as
 * in Received. False: it is not valid (RFC 5260 section 4).
 */
bool sieve_date_of_field(struct slice value, struct mail_date *date_r);

/* "year", "weekday" and so on, in any case. */
bool sieve_date_part_valid(struct slice part);

/* Appends a valid part of the date, in the date's zone. */
void sieve_date_part_add(struct mail_date date, struct slice part,
			 struct buf *out);

/* "+0130" is 90 minutes. */
bool sieve_zone_parse(struct slice text, int32_t *minutes_r);

#endif
