/*
 * What a file is, judged by its first bytes.
 */
#ifndef FORMATS_SNIFF_H
#define FORMATS_SNIFF_H

#include <stdbool.h>

#include "base/slice.h"

#define SNIFF_SIZE 8192 /* bytes that are looked at */

/* Dovecot's own framing of LZ4 blocks begins with this. */
#define SNIFF_DOVECOT_LZ4 SLICE_LIT("Dovecot-LZ4\x0d\x2a\x9b\xc5")

enum sniff_kind {
	SNIFF_EMPTY,
	SNIFF_MESSAGE, /* a header with fields that mail has */
	SNIFF_FIELDS,  /* a header without any: mail where mail is expected */
	SNIFF_MBOX,
	SNIFF_GZIP,
	SNIFF_COMPRESSED, /* bzip2, xz, zstd, lz4, lzip, compress */
	SNIFF_TAR,
	SNIFF_ZIP,      /* or 7-Zip */
	SNIFF_NOT_MAIL, /* an image, a PDF, a program, ... */
	SNIFF_DBOX,     /* Dovecot's sdbox and mdbox */
	SNIFF_PST,      /* Outlook */
	SNIFF_UTF16,
	SNIFF_CR_ONLY, /* lines end in CR alone */
	SNIFF_TEXT,    /* anything else without a NUL */
	SNIFF_BINARY,
};

/* `head` is the whole file, or at least SNIFF_SIZE bytes of it. */
enum sniff_kind sniff(struct slice head);

/* The text after a byte order mark and empty lines. */
struct slice sniff_skip_preamble(struct slice text);

/* Does the text begin with a field name and a colon? */
bool sniff_is_field(struct slice text);

/* How many fields of the header at the front are typical of mail. */
unsigned sniff_mail_fields(struct slice text);

/*
 * Is this the name of an index or control file of a mail program, or of a file
 * manager? Only for files whose content is not mail: a folder may have any
 * name.
 */
bool sniff_is_control_file(struct slice name);

#endif
