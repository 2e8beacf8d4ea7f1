/*
 * Properties that stand for header fields, and the parsed forms of their values
 * (RFC 8621 sections 4.1.2 and 4.1.3).
 */
#ifndef JMAP_MESSAGE_FORMS_H
#define JMAP_MESSAGE_FORMS_H

#include "jmap/message/output.h"

/*
 * Changes of charset between the encoded words of one message. Each may load a
 * converter from disk. Later words are not decoded.
 */
#define JMAP_CHARSET_CHANGES_MAX 1000

enum jmap_form {
	JMAP_FORM_RAW,
	JMAP_FORM_TEXT,
	JMAP_FORM_ADDRESSES,
	JMAP_FORM_GROUPS,
	JMAP_FORM_MESSAGE_IDS,
	JMAP_FORM_DATE,
	JMAP_FORM_URLS,
};

struct jmap_field {
	struct slice name;
	enum jmap_form form;
	bool all;
};

/*
 * Parses "header:NAME[:asFORM][:all]". The name is borrowed. False: another
 * syntax, or a form that the field does not allow.
 */
bool jmap_field_parse(struct slice property, struct jmap_field *field_r);

/* Looks up a convenience property of an Email, such as "sentAt". */
bool jmap_field_find(struct slice property, struct jmap_field *field_r);

/*
 * A field that RFC 5322 and RFC 2369 do not define allows every form. Beyond
 * RFC 8621, trace and list fields allow text, as Twake Mail asks for that.
 */
bool jmap_form_is_allowed(struct slice name, enum jmap_form form);

/* `value` is what follows the colon, with its folds. */
json_t *jmap_form_json(struct jmap_output *output, enum jmap_form form,
		       struct slice value);

/* Whether a local part or a domain needs no quotes. */
bool jmap_is_dot_atom(struct slice text);

#endif
