/*
 * When a message in a file arrived: by its From_ line, or by its header.
 */
#ifndef FORMATS_MBOX_DATE_H
#define FORMATS_MBOX_DATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct mbox_date {
	int64_t unix_s; /* without a zone: as if the time were UTC */
	bool has_zone;
};

/*
 * Finds the date in a From_ line: that of ctime(3), with or without weekday and
 * seconds and with a zone before or after the year; RFC 5322's; or ISO 8601's.
 * The sender before it may contain spaces. False: there is none.
 */
bool mbox_date_parse(struct slice line, struct mbox_date *date_r);

/* The time of the first Received field, else of Date; 0: neither has one. */
int64_t mbox_date_of_header(struct slice message);

#endif
