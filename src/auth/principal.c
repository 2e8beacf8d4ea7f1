/*
 * Principals compare byte by byte, as in Kerberos itself.
 */
#include "auth/principal.h"

#include "base/text/ascii.h"

bool principal_split_user(struct slice principal, struct slice *user_r,
			  struct slice *realm_r)
{
	*realm_r = principal;
	*user_r = slice_cut(realm_r, '@');
	return user_r->len > 0 && realm_r->len > 0 &&
	       !slice_has(*realm_r, '@') && !slice_has(principal, '/') &&
	       !slice_has(principal, '\\') && !slice_has(principal, '*');
}

void principal_add_address(struct slice user, struct slice realm,
			   struct buf *out)
{
	buf_add_slice(out, user);
	buf_add_octet(out, '@');
	ascii_add_lower(realm, out);
}

static struct slice cut_word(struct slice *line)
{
	struct slice rest = slice_trim(*line);
	struct slice word = slice_first(rest, slice_find(rest, ' '));

	word = slice_first(word, slice_find(word, '\t'));
	*line = slice_from(rest, word.len);
	return word;
}

static bool ends_line(struct slice word)
{
	return word.len == 0 || word.data[0] == '#';
}

unsigned principal_map(struct slice file, struct slice principal,
		       struct slice *user_r)
{
	struct slice found = SLICE_NONE;

	*user_r = SLICE_NONE;
	for (unsigned number = 1; file.len > 0; number++) {
		struct slice line = slice_cut(&file, '\n');
		struct slice listed = cut_word(&line);
		struct slice user = cut_word(&line);

		if (ends_line(listed))
			continue;
		if (!slice_has(listed, '@') || ends_line(user) ||
		    !ends_line(cut_word(&line)))
			return number;
		if (found.len == 0 && slice_eq(listed, principal))
			found = user;
	}
	*user_r = found;
	return 0;
}
