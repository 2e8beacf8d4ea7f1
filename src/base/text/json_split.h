/*
 * Takes the items of one array out of lines of compact JSON as they arrive, so
 * that a long line need not fit in memory. It only finds the borders of items:
 * the caller parses them, and what is left of each line.
 */
#ifndef BASE_JSON_SPLIT_H
#define BASE_JSON_SPLIT_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

enum json_split_event {
	JSON_SPLIT_MORE, /* the input is used up */
	JSON_SPLIT_ITEM, /* in `item`; `line` ends with the array's '[' */
	JSON_SPLIT_LINE, /* in `line`, without the items and the line end */
	JSON_SPLIT_CUT,  /* the line has ended inside the array */
};

/* Zero it and set the first fields. */
struct json_split {
	struct slice prefix; /* other lines are left whole */
	struct slice opener; /* the array's name and bracket: "users":[ */
	size_t item_depth;   /* brackets and braces around an item */

	/* valid until the next call */
	struct buf line;
	struct buf item;

	/* private */
	enum json_split_event last;
	size_t depth;
	bool in_array;
	bool in_string;
	bool escaped;
};

/* Consumes `in` up to the next event. */
enum json_split_event json_split_next(struct json_split *split,
				      struct slice *in);

void json_split_fini(struct json_split *split);

#endif
