/*
 * Dovecot's variables in queries and URLs: "%u", "%Ln" and "%1.2d" as in 2.3,
 * and "%{user | domain | lower}" as in 2.4. "%%" is a percent sign.
 */
#ifndef BASE_VARIABLES_H
#define BASE_VARIABLES_H

#include "base/buf.h"

enum variable {
	VARIABLE_USER,
	VARIABLE_LOCAL_PART,
	VARIABLE_DOMAIN,
	VARIABLE_PASSWORD,
	VARIABLE_ADDRESS,
	VARIABLE_REAL_ADDRESS,
	VARIABLE_SERVICE,
	VARIABLE_SECURED,
	VARIABLE_COUNT
};

#define VARIABLE_BIT(name) (1u << VARIABLE_##name)

/* Their values are words that the server chooses, never a client's text. */
#define VARIABLES_TRUSTED (VARIABLE_BIT(SERVICE) | VARIABLE_BIT(SECURED))

#define VARIABLES_FAULT                                                  \
	"has a variable that is not supported; use %u, %n, %d, %s, %c, " \
	"%r, %w or their long names, and %% for a percent sign"

/* Zeroed, all are empty. The slices are borrowed. */
struct variables {
	struct slice values[VARIABLE_COUNT];
};

/* Sets the user, with its local part and domain. */
void variables_set_user(struct variables *variables, struct slice user);

/*
 * Cuts one variable, or else one byte, off a text that is not empty, and
 * appends its value. `used_r` gets the variable's bit, or 0. False: the
 * variable is unknown.
 */
must_use bool variables_next(struct slice *text,
			     const struct variables *variables, struct buf *out,
			     unsigned *used_r);

/* Appends `value` so that it has no special meaning. */
typedef void variables_escape(struct slice value, struct buf *out);

/* Appends the text with escaped values, and adds their bits to `*used`. */
must_use bool variables_expand(struct slice text,
			       const struct variables *variables,
			       variables_escape *escape, struct buf *out,
			       unsigned *used);

#endif
