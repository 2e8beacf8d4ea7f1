/*
 * The usual forms of an address list, which the node reads itself:
 *
 *	[ name ] "<" local "@" domain ">" [ "(" text ")" ]
 *	local "@" domain [ "(" text ")" ]
 *
 * It repairs nothing. Groups, routes, other comments and all that is malformed
 * are left to mail_address_parse, in the sandbox.
 */
#ifndef MAIL_ADDRESSES_PLAIN_H
#define MAIL_ADDRESSES_PLAIN_H

#include "mail/address.h"

/*
 * As mail_address_parse, with the same list. NULL, and nothing is appended:
 * the field has another form.
 */
struct mail_address **mail_address_parse_plain(struct slice value,
					       struct arena *arena,
					       struct mail_address **tail);

#endif
