/*
 * The names of a LIST between its slices: op_list.c.
 */
#ifndef SERVER_OP_LIST_H
#define SERVER_OP_LIST_H

#include "node/core/read_set.h"

struct list_names;

/*
 * For the owner of a handle that repeats one LIST, and keeps the answer. If
 * that is still right, the request sets `is_same` and gives no names.
 */
struct list_basis {
	struct read_set set;
	const struct settings *settings;
	bool is_same;
};

/* The handle goes between two slices. */
void list_names_free(struct list_names **listp);

#endif
