/*
 * UIDLs in the notation of Dovecot's pop3_uidl_format, which can also express
 * those of Cyrus and Courier.
 *
 *   %u  the UID              %f  the file name, up to its flags
 *   %v  the UIDVALIDITY      %g  the GUID
 *
 * Between % and the letter may stand a width (08 pads with zeroes), X for
 * hexadecimal and M for the MD5 of the value.
 */
#ifndef POP3_UIDL_FORMAT_H
#define POP3_UIDL_FORMAT_H

#include "base/attr.h"
#include "base/buf.h"

#define UIDL_FORMAT_DOVECOT "%08Xu%08Xv"
#define UIDL_FORMAT_CYRUS "%v.%u"

struct uidl_facts {
	uint32_t uid;
	uint32_t uidvalidity;
	struct slice file;
	struct slice guid;
};

/* Appends the UIDL. False: the format is not understood, or has no variable. */
must_use bool uidl_format(struct slice format, const struct uidl_facts *facts,
			  struct buf *out);

#endif
