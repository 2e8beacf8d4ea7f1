/*
 * Expands a path for a user (user_path.h).
 */
#include "node/settings/user_path.h"

#include "base/template/variables.h"

static void add_value(struct slice value, struct buf *out)
{
	buf_add_slice(out, value);
}

bool user_path(const char *pattern, struct slice user, struct buf *path)
{
	const unsigned of_name = VARIABLE_BIT(USER) | VARIABLE_BIT(LOCAL_PART) |
				 VARIABLE_BIT(DOMAIN);
	struct variables variables = { 0 };
	unsigned used = 0;

	variables_set_user(&variables, user);
	return pattern[0] == '/' &&
	       variables_expand(slice_str(pattern), &variables, add_value, path,
				&used) &&
	       used != 0 && (used & ~of_name) == 0 &&
	       slice_find(user, '/') == user.len &&
	       !strstr(buf_cstr(path), "/../") &&
	       !strstr(buf_cstr(path), "/./");
}
