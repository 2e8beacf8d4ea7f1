/*
 * What a listing of the sources' users has shown.
 */
#ifndef SERVER_SOURCES_CENSUS_H
#define SERVER_SOURCES_CENSUS_H

#include "base/slice_set.h"

/* Zeroed at first. Both are sets of accounts' ids. */
struct census {
	struct slice_set accounts; /* that it names */
	struct slice_set bound; /* of those, which a twin's lookup would find */
};

static inline void census_add(struct slice_set *set, uint64_t number)
{
	(void)slice_set_add(set, slice_of(&number, sizeof(number)));
}

static inline bool census_has(const struct slice_set *set, uint64_t number)
{
	return slice_set_has(set, slice_of(&number, sizeof(number)));
}

#endif
