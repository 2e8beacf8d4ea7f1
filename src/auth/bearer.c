/*
 * Parses the messages of bearer.h: pairs "key=value", each ended by byte 1.
 */
#include "auth/bearer.h"

#define PAIR_END 1

/* gs2-header = ("n" / "y") "," ["a=" saslname] "," */
static bool parse_header(struct slice header, struct slice *user_r)
{
	struct slice flag = slice_cut(&header, ',');

	if ((!slice_eq(flag, SLICE_LIT("n")) &&
	     !slice_eq(flag, SLICE_LIT("y"))) ||
	    !slice_cut_end(&header, ','))
		return false;
	if (header.len > 0 && !slice_has_prefix(header, SLICE_LIT("a=")))
		return false;
	*user_r = slice_from(header, header.len > 0 ? 2 : 0);
	return true;
}

bool auth_bearer_parse(struct slice message, bool is_xoauth2,
		       struct auth_bearer *bearer_r)
{
	const struct slice scheme = SLICE_LIT("Bearer ");
	bool has_auth = false;

	*bearer_r = (struct auth_bearer){ .user = SLICE_NONE };
	if (slice_has(message, '\0') ||
	    (!is_xoauth2 &&
	     !parse_header(slice_cut(&message, PAIR_END), &bearer_r->user)))
		return false;
	while (message.len > 0) {
		struct slice value = slice_cut(&message, PAIR_END);
		struct slice key = slice_cut(&value, '=');

		if (is_xoauth2 && slice_eq(key, SLICE_LIT("user")))
			bearer_r->user = value;
		if (!slice_eq(key, SLICE_LIT("auth")))
			continue;
		if (has_auth)
			return false;
		has_auth = true;
		if (slice_has_prefix_nocase(value, scheme))
			bearer_r->token =
				slice_trim(slice_from(value, scheme.len));
	}
	return has_auth;
}
