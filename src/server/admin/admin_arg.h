/*
 * The arguments of an admin command, as its row declares them: how murderctl
 * takes each, what the daemon checks before the handler runs, and how the REST
 * API offers it. admin_row.h has the macros that write them.
 *
 * In a request, an argument is a string under its key. Keys are stable.
 */
#ifndef SERVER_ADMIN_ADMIN_ARG_H
#define SERVER_ADMIN_ADMIN_ARG_H

#include <stdbool.h>
#include <stddef.h>

#include "base/slice.h"
#include "server/admin/api_field.h"

enum ctl_option_id {
	OPT_NONE,
#define OPTION(id, ...) OPT_##id,
#include "server/admin/table/options.def"
	OPT_COUNT
};

enum admin_arg_kind {
	ARG_END,    /* of the list */
	ARG_WORD,   /* of the command line; these come first */
	ARG_OPTION, /* of the command line */
	ARG_INPUT,  /* only a runner or the API gives it */
};

enum admin_arg_flag {
	/* Of a word. Without these, the daemon refuses one that is empty. */
	ARG_OPTIONAL = 1 << 0,
	ARG_MANY = 1 << 1,  /* it takes all further words, as an array */
	ARG_EMPTY = 1 << 2, /* the handler judges an empty one */

	ARG_NEEDED = 1 << 3,   /* the daemon refuses an input that is empty */
	ARG_NEGATIVE = 1 << 4, /* a flag is sent as "no", not as "yes" */
	ARG_TIME = 1 << 5,     /* it is sent as a number of ms since 1970 */
	ARG_IN_USAGE = 1 << 6, /* the command's `usage` shows the option */
};

struct admin_arg {
	enum admin_arg_kind kind;
	enum ctl_option_id id; /* of an option in options.def; or else */
	const char *option;    /* its name, without "--" */
	const char *key;       /* NULL: as the option says; or it is not sent */
	const char *value;     /* its name in the help; NULL for a flag */
	unsigned flags;        /* enum admin_arg_flag */
	const char *help;      /* of an option */
	const char *choices;   /* words to complete, separated by spaces */
	const char *sort_keys; /* of USE_SORT: the items' key for each choice */

	/* The error if it is not one of `choices`, or else not in the range. */
	const char *refusal;
	uint64_t min;
	uint64_t max;

	struct api_field api; /* its key, and by default its name, are ours */
};

/* NULL: it is not sent, or options.def has its key. */
static inline const char *admin_arg_key(const struct admin_arg *arg)
{
	return arg->key ? arg->key : arg->option;
}

/* Is `text` one of these words, which are separated by spaces? */
static inline bool admin_is_choice(const char *choices, struct slice text)
{
	for (struct slice rest = slice_str(choices); rest.len > 0;)
		if (slice_eq(slice_cut(&rest, ' '), text))
			return true;
	return false;
}

#endif
