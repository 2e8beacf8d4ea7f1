/*
 * The function that prints the fields of each kind of command.
 */
#ifndef CLUSTER_DESCRIBE_FIELDS_H
#define CLUSTER_DESCRIBE_FIELDS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct describe_row {
	uint16_t kind;
	enum err (*describe)(struct slice body, struct arena *arena,
			     struct buf *out);
};

/* For commands of which only the kind is printed. */
static inline enum err no_fields(struct slice body unused_arg,
				 struct arena *arena unused_arg,
				 struct buf *out unused_arg)
{
	return ERR_NONE;
}

/* Each table ends with a zeroed row. */
extern const struct describe_row describe_directory_rows[];
extern const struct describe_row describe_mailgroup_rows[];

#endif
