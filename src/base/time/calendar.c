/*
 * The Gregorian calendar (calendar.h).
 */
#include "base/time/calendar.h"

/* Years start in March here, which puts the leap day last. */
#define DAYS_OF_400_YEARS 146097
#define DAYS_BEFORE_1970 719468 /* since 0000-03-01 */

static int64_t era_of(int64_t count, int64_t era_length)
{
	return count / era_length - (count % era_length < 0);
}

int64_t calendar_days(struct calendar_date date)
{
	int64_t year = date.year - (date.month <= 2);
	int64_t era = era_of(year, 400), in_era = year - era * 400;
	int64_t in_year =
		(153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1;

	return era * DAYS_OF_400_YEARS + in_era * 365 + in_era / 4 -
	       in_era / 100 + in_year - DAYS_BEFORE_1970;
}

struct calendar_date calendar_date_of(int64_t days)
{
	int64_t era = era_of(days + DAYS_BEFORE_1970, DAYS_OF_400_YEARS);
	int day = (int)(days + DAYS_BEFORE_1970 - era * DAYS_OF_400_YEARS);
	int year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
	int in_year = day - (365 * year + year / 4 - year / 100);
	int month = (5 * in_year + 2) / 153;

	return (struct calendar_date){
		.year = year + (int)era * 400 + (month >= 10),
		.month = (month + 2) % 12 + 1,
		.day = in_year - (153 * month + 2) / 5 + 1
	};
}

int calendar_month_length(int year, int month)
{
	if (month == 2)
		return 28 +
		       (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
	return 30 + (month + month / 8) % 2;
}
