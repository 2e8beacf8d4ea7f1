/*
 * The arguments that select properties (RFC 8621 sections 4.2 and 4.9).
 */
#include "jmap/message/wants.h"

#include "jmap/ids.h"

#define UNSIGNED_INT_MAX ((INT64_C(1) << 53) - 1)

/* Bytes of a property name that an error repeats. */
#define NAME_SHOWN_MAX 100

enum {
	IN_GET = 1,
	IN_PARSE = 2,
	IN_BOTH = IN_GET | IN_PARSE
};

struct row {
	const char *name; /* NULL ends a table */
	unsigned kind;
	unsigned is_default;
};

static const struct row email_rows[] = {
	{ "id", JMAP_EMAIL_METADATA, IN_GET },
	{ "blobId", JMAP_EMAIL_METADATA, IN_GET },
	{ "threadId", JMAP_EMAIL_METADATA, IN_GET },
	{ "mailboxIds", JMAP_EMAIL_METADATA, IN_GET },
	{ "keywords", JMAP_EMAIL_METADATA, IN_GET },
	{ "size", JMAP_EMAIL_METADATA, IN_GET },
	{ "receivedAt", JMAP_EMAIL_METADATA, IN_GET },
	{ "messageId", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "inReplyTo", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "references", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "sender", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "from", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "to", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "cc", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "bcc", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "replyTo", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "subject", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "sentAt", JMAP_EMAIL_FIELD, IN_BOTH },
	{ "hasAttachment", JMAP_EMAIL_HAS_ATTACHMENT, IN_BOTH },
	{ "preview", JMAP_EMAIL_PREVIEW, IN_BOTH },
	{ "bodyValues", JMAP_EMAIL_BODY_VALUES, IN_BOTH },
	{ "textBody", JMAP_EMAIL_TEXT_BODY, IN_BOTH },
	{ "htmlBody", JMAP_EMAIL_HTML_BODY, IN_BOTH },
	{ "attachments", JMAP_EMAIL_ATTACHMENTS, IN_BOTH },
	{ "headers", JMAP_EMAIL_HEADERS, 0 },
	{ "bodyStructure", JMAP_EMAIL_BODY_STRUCTURE, 0 },
	{ NULL, 0, 0 },
};

static const struct row part_rows[] = {
	{ "partId", JMAP_PART_ID, IN_BOTH },
	{ "blobId", JMAP_PART_BLOB_ID, IN_BOTH },
	{ "size", JMAP_PART_SIZE, IN_BOTH },
	{ "name", JMAP_PART_NAME, IN_BOTH },
	{ "type", JMAP_PART_TYPE, IN_BOTH },
	{ "charset", JMAP_PART_CHARSET, IN_BOTH },
	{ "disposition", JMAP_PART_DISPOSITION, IN_BOTH },
	{ "cid", JMAP_PART_CID, IN_BOTH },
	{ "language", JMAP_PART_LANGUAGE, IN_BOTH },
	{ "location", JMAP_PART_LOCATION, IN_BOTH },
	{ "headers", JMAP_PART_HEADERS, 0 },
	{ "subParts", JMAP_PART_SUB_PARTS, 0 },
	{ NULL, 0, 0 },
};

struct parser {
	const json_t *args;
	struct arena *arena;
	unsigned method; /* IN_GET or IN_PARSE */
	const char *why;
};

static bool has_name(const struct jmap_properties *set, const char *name)
{
	for (size_t i = 0; i < set->count; i++)
		if (strcmp(set->list[i].name, name) == 0)
			return true;
	return false;
}

/* `name` is followed by a NUL. */
static bool add_property(struct jmap_properties *set, const struct row *row,
			 struct slice name)
{
	struct jmap_property property = { .name = (const char *)name.data };

	while (row->name && !slice_eq(name, slice_str(row->name)))
		row++;
	property.kind = row->name ? row->kind : JMAP_EMAIL_FIELD;
	if (property.kind == JMAP_EMAIL_FIELD &&
	    !(row->name ? jmap_field_find(name, &property.field)
			: jmap_field_parse(name, &property.field)))
		return false;
	if (!has_name(set, property.name))
		set->list[set->count++] = property;
	set->kinds |= 1u << property.kind;
	return true;
}

static bool refuse_property(struct parser *parser, const char *key,
			    struct slice name)
{
	struct buf shown = { 0 };

	jmap_utf8_clean(slice_first(name, NAME_SHOWN_MAX), &shown);
	parser->why = arena_printf(
		parser->arena, "%s: \"%s\" is %s", key, buf_cstr(&shown),
		slice_has_prefix(name, SLICE_LIT("header:"))
			? "malformed, or the field does not allow this form"
			: "not a known property");
	buf_fini(&shown);
	return false;
}

static bool refuse(struct parser *parser, const char *key, const char *type)
{
	parser->why = arena_printf(parser->arena, "%s must be %s", key, type);
	return false;
}

static bool parse_properties(struct parser *parser, const char *key,
			     const struct row *rows,
			     struct jmap_properties *set)
{
	const json_t *names = json_object_get(parser->args, key);
	size_t count = json_array_size(names);

	if (count > JMAP_PROPERTIES_MAX) {
		parser->why = arena_printf(parser->arena,
					   "%s has more than %d entries", key,
					   JMAP_PROPERTIES_MAX);
		return false;
	}
	set->list = arena_zalloc(parser->arena, count + ARRAY_LEN(email_rows),
				 sizeof(*set->list));
	if (!jmap_is_given(names)) {
		for (const struct row *row = rows; row->name; row++)
			if (row->is_default & parser->method)
				add_property(set, row, slice_str(row->name));
		return true;
	}
	if (!json_is_array(names))
		return refuse(parser, key, "an array of strings");
	for (size_t i = 0; i < count; i++) {
		const json_t *name = json_array_get(names, i);

		if (!json_is_string(name))
			return refuse(parser, key, "an array of strings");
		if (!add_property(set, rows, jmap_slice(name)))
			return refuse_property(parser, key, jmap_slice(name));
	}
	return true;
}

static bool parse_flag(struct parser *parser, const char *key, bool *flag_r)
{
	const json_t *value = json_object_get(parser->args, key);

	*flag_r = json_is_true(value);
	return !jmap_is_given(value) || json_is_boolean(value) ||
	       refuse(parser, key, "a boolean");
}

static bool parse_size(struct parser *parser, const char *key, uint64_t *size_r)
{
	const json_t *value = json_object_get(parser->args, key);
	json_int_t size = json_integer_value(value);

	*size_r = (uint64_t)size;
	return !value ||
	       (json_is_integer(value) && size >= 0 &&
		size <= UNSIGNED_INT_MAX) ||
	       refuse(parser, key, "an unsigned integer");
}

struct jmap_wants *jmap_wants_parse(const json_t *args, bool is_parse,
				    struct arena *arena, const char **why_r)
{
	struct jmap_wants *wants = ARENA_NEW(arena, struct jmap_wants);
	struct parser p = { args, arena, is_parse ? IN_PARSE : IN_GET, NULL };

	if (!parse_properties(&p, "properties", email_rows, &wants->email) ||
	    !parse_properties(&p, "bodyProperties", part_rows, &wants->part) ||
	    !parse_flag(&p, "fetchTextBodyValues", &wants->text_values) ||
	    !parse_flag(&p, "fetchHTMLBodyValues", &wants->html_values) ||
	    !parse_flag(&p, "fetchAllBodyValues", &wants->all_values) ||
	    !parse_size(&p, "maxBodyValueBytes", &wants->value_max)) {
		*why_r = p.why;
		return NULL;
	}
	if (!is_parse)
		add_property(&wants->email, email_rows, SLICE_LIT("id"));
	return wants;
}

bool jmap_wants_has(const struct jmap_wants *wants, const char *property)
{
	return has_name(&wants->email, property);
}

bool jmap_wants_message(const struct jmap_wants *wants)
{
	return (wants->email.kinds & ~(1u << JMAP_EMAIL_METADATA)) != 0;
}
