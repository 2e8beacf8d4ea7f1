/*
 * What a charset label means to a mail program. Most follow the WHATWG Encoding
 * Standard, which reads a label as the superset that senders really use.
 */
#ifndef MAIL_CHARSET_LABELS_H
#define MAIL_CHARSET_LABELS_H

#include "base/slice.h"

enum charset_form {
	CHARSET_PLAIN,
	CHARSET_COMPOSING,   /* iconv holds a letter back for its accents */
	CHARSET_DOUBLE_BYTE, /* an unknown character has two bytes */
	CHARSET_EUC_JP,      /* see jis.h */
	CHARSET_ISO_2022_JP, /* likewise */
};

struct charset_rule {
	const char *iconv;    /* NULL: not a charset of mail */
	const char *fallback; /* for characters that `iconv` lacks, or NULL */
	enum charset_form form;
	const char *labels; /* separated by spaces */
};

/* NULL: the label means what iconv takes it for. */
const struct charset_rule *charset_rule_find(struct slice label);

#endif
