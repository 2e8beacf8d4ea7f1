/*
 * The parsed arguments of Email/get and Email/parse.
 */
#ifndef JMAP_MESSAGE_WANTS_H
#define JMAP_MESSAGE_WANTS_H

#include "jmap/message/forms.h"
#include "jmap/message/reading.h"

enum jmap_email_property {
	JMAP_EMAIL_FIELD,
	JMAP_EMAIL_METADATA, /* added by the caller */
	JMAP_EMAIL_HEADERS,
	JMAP_EMAIL_BODY_STRUCTURE,
	JMAP_EMAIL_BODY_VALUES,
	JMAP_EMAIL_TEXT_BODY,
	JMAP_EMAIL_HTML_BODY,
	JMAP_EMAIL_ATTACHMENTS,
	JMAP_EMAIL_HAS_ATTACHMENT,
	JMAP_EMAIL_PREVIEW,
};

enum jmap_part_property {
	JMAP_PART_FIELD = JMAP_EMAIL_FIELD,
	JMAP_PART_ID,
	JMAP_PART_BLOB_ID,
	JMAP_PART_SIZE,
	JMAP_PART_HEADERS,
	JMAP_PART_NAME,
	JMAP_PART_TYPE,
	JMAP_PART_CHARSET,
	JMAP_PART_DISPOSITION,
	JMAP_PART_CID,
	JMAP_PART_LANGUAGE,
	JMAP_PART_LOCATION,
	JMAP_PART_SUB_PARTS,
};

struct jmap_property {
	const char *name;
	unsigned kind; /* from one of the two enums */
	struct jmap_field field;
};

struct jmap_properties {
	struct jmap_property *list; /* without duplicates */
	size_t count;
	unsigned kinds; /* one bit for each kind in the list */
};

struct jmap_wants {
	struct jmap_properties email;
	struct jmap_properties part;
	bool text_values;
	bool html_values;
	bool all_values;
	uint64_t value_max; /* 0: no limit */
};

static inline bool jmap_properties_have(const struct jmap_properties *set,
					unsigned kind)
{
	return (set->kinds >> kind & 1) != 0;
}

#endif
