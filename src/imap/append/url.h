/*
 * The IMAP URLs of CATENATE (RFC 4469, RFC 5092), and the session's requests
 * that read what they name. Only URLs without a server are known:
 *
 *   /Drafts;UIDVALIDITY=385759045/;UID=20/;SECTION=1.MIME/;PARTIAL=0.1024
 *   ;UID=20                                    in the selected mailbox
 */
#ifndef IMAP_APPEND_URL_H
#define IMAP_APPEND_URL_H

#include "imap/request/ask.h"
#include "mail/structure.h"

struct imap_url {
	struct slice mailbox; /* UTF-8; empty: the selected one */
	uint32_t uidvalidity; /* 0: any */
	uint32_t uid;
	struct imap_section section;
	uint64_t offset;
	uint64_t length; /* UINT64_MAX: up to the end */
};

/* Returns NULL, or why the text is not such a URL. The result is in `arena`. */
const char *imap_url_parse(struct slice text, struct arena *arena,
			   struct imap_url *url_r);

/* Appends "[BADURL text] ", with what a response code cannot hold encoded. */
void imap_code_badurl(struct buf *out, struct slice text);

/* A stretch of a stored message. */
struct imap_stretch {
	uint32_t place; /* the port's own: where the body is */
	struct sha256 body;
	struct mail_range range;
};

/*
 * Finds a section of a message in any mailbox that the user may read.
 * ERR_NOTFOUND: no such mailbox; ERR_STALE: it has another UIDVALIDITY;
 * ERR_EXPUNGED: no such message; ERR_INVALID: no such section.
 */
struct imap_ask_locate {
	struct imap_ask ask;
	struct slice name;    /* empty: the selected mailbox */
	uint32_t uidvalidity; /* 0: any */
	uint32_t uid;
	enum mail_section section;
	const uint32_t *part;
	size_t depth;
	/* answer */
	struct imap_stretch found;
};

/* Reads 1 to IMAP_READ_OCTETS_MAX bytes of what LOCATE has found. */
struct imap_ask_stretch {
	struct imap_ask ask;
	struct imap_stretch stretch;
	/* answer */
	struct slice bytes;
};

#endif
