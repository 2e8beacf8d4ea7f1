/*
 * The proleptic Gregorian calendar. Unlike gmtime_r it takes no lock.
 */
#ifndef BASE_CALENDAR_H
#define BASE_CALENDAR_H

#include <stdint.h>

struct calendar_date {
	int year, month, day; /* month and day from 1 */
};

/* To and from days since 1970-01-01. */
int64_t calendar_days(struct calendar_date date);
struct calendar_date calendar_date_of(int64_t days);

int calendar_month_length(int year, int month);

/* `month` is from 1. The result has three letters, and no NUL after them. */
static inline const char *calendar_month_name(int month)
{
	return &"JanFebMarAprMayJunJulAugSepOctNovDec"[3 * (month - 1)];
}

#endif
