/*
 * How a row of admin_commands.def declares its arguments (admin_arg.h). It is
 * for the files that build a table of the rows.
 *
 *   ARGS(ARG("name", "USER"),
 *        OPT("subject", "TEXT", "The subject of the reply.",
 *            API(TEXT, API_EMPTY, "Its subject.", .max = AWAY_SUBJECT_MAX)))
 */
#ifndef SERVER_ADMIN_ADMIN_ROW_H
#define SERVER_ADMIN_ADMIN_ROW_H

#include "server/admin/admin_arg.h"
#include "server/admin/admin_command.h"

/* For the limits that rows name. */
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/scripts.h"
#include "server/mail/sieve/away.h"

/* clang-format off */
#define ARGS(...) \
	((const struct admin_arg[]){ __VA_ARGS__, { .kind = ARG_END } })
#define NO_ARGS ((const struct admin_arg[]){ { .kind = ARG_END } })

/* ARG(key, value[, flags]) */
#define ARG(name, ...) { ARG_WORD, .key = (name), .value = __VA_ARGS__ }

/* OPT(name, value, help), FLAG(name, help), and USE(ID, help) of options.def */
#define OPT(name, shown, ...) \
	{ ARG_OPTION, .option = (name), .value = (shown), .help = __VA_ARGS__ }
#define FLAG(name, ...) OPT(name, NULL, __VA_ARGS__)
#define USE(ID, ...) { ARG_OPTION, OPT_##ID, .help = __VA_ARGS__ }

#define INPUT(name, ...) { ARG_INPUT, .key = (name), __VA_ARGS__ }
#define NEEDS(name) INPUT(name, .flags = ARG_NEEDED)

/* Each of those may go on with fields of the struct, and with these. */
#define ONE_OF(words, error) .choices = (words), .refusal = (error)
#define NUMBER(low, high, error) .min = (low), .max = (high), .refusal = (error)
#define API(TYPE, bits, ...) \
	.api = { .type = API_##TYPE, .flags = (bits), .help = __VA_ARGS__ }
/* clang-format on */

#endif
