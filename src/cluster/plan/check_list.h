/*
 * The results of another program's checks, as the file monitor.checks has them
 * and as nodes send them to each other. Pure. Each line is
 *
 *   NAME STATE TEXT [| key=number ...]
 */
#ifndef CLUSTER_PLAN_CHECK_LIST_H
#define CLUSTER_PLAN_CHECK_LIST_H

#include "base/buf.h"
#include "base/slice.h"

#define CHECK_FILE_MAX 8192 /* bytes */
#define CHECKS_MAX 32
#define CHECK_NAME_MAX 32 /* bytes; also of a key */

/* The numbers are those of Nagios. */
enum check_state {
	CHECK_OK,
	CHECK_WARNING,
	CHECK_CRITICAL,
	CHECK_STATES
};

struct check_result {
	struct slice name; /* unique in its list */
	enum check_state state;
	struct slice text;    /* printable UTF-8; may be empty */
	struct slice figures; /* for check_figure_next */
};

struct check_list {
	struct check_result items[CHECKS_MAX];
	size_t count;
	unsigned line; /* of a fault */
};

/* Replaces tabs and CRs by spaces, and other unprintable bytes by '?'. */
void check_file_clean(struct buf *file);

/* NULL, or what is wrong with the line. The list borrows from `file`. */
const char *check_list_parse(struct slice file, struct check_list *list_r);

/* Takes the next "key=number" off `figures`. False: there is none. */
bool check_figure_next(struct slice *figures, struct slice *key_r,
		       struct slice *number_r);

#endif
