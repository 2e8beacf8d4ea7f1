/*
 * Checks a client's Email against RFC 8621 section 4.6. Header fields are
 * composed here, so writing the message cannot fail. A property that is null
 * counts as missing.
 */
#include "jmap/message/draft.h"

#include "base/panic.h"
#include "base/slice_set.h"
#include "base/text/ascii.h"
#include "jmap/ids.h"
#include "jmap/message/compose.h"
#include "jmap/message/draft_parts.h"
#include "mail/content.h"
#include "mail/header.h"

/* Bytes of a media type and of a parameter's name (RFC 6838 section 4). */
#define TYPE_MAX 255
#define PARAM_NAME_MAX 127

struct parser {
	struct arena *arena;
	struct jmap_draft *draft;
	const json_t *values; /* bodyValues */
	json_t *invalid;
	size_t errors;
	struct slice_set email_names; /* of its fields, in lower case */
	struct mail_charsets charsets;
	struct buf blob_ids; /* struct slice */
	size_t parts;
	size_t header_bytes;
	size_t text_bytes;
};

/* Where a part is in the Email, and what follows from that. */
struct place {
	const char *path;
	unsigned depth;
	bool is_root;            /* shares its header with the Email */
	const char *type;        /* required, or NULL */
	const char *disposition; /* the default for an attachment, or NULL */
};

/* The Email or a part, while its properties are read. */
struct object {
	struct parser *parser;
	const json_t *json;
	struct place place;
	struct slice_set *names;
	struct buf fields;
	/* The properties "header:Content-Type" and so on, or NULL. */
	const char *type_key;
	const char *disposition_key;
};

static void reject(struct parser *parser, const char *path, const char *key)
{
	if (parser->errors++ < JMAP_DRAFT_INVALID_MAX)
		json_array_append_new(parser->invalid,
				      json_sprintf("%s%s%s", path,
						   *path && *key ? "/" : "",
						   key));
}

static void reject_key(struct object *object, const char *key)
{
	reject(object->parser, object->place.path, key);
}

static const json_t *get(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	return jmap_is_given(value) ? value : NULL;
}

/* jansson's iterators take no const object. */
static json_t *iterable(const json_t *object)
{
	return (json_t *)(uintptr_t)object;
}

static bool is(struct slice value, const char *word)
{
	return slice_eq_nocase(value, slice_str(word));
}

/* ---- header fields ---- */

/* False: another property stands for this field. */
static bool claim(struct object *object, struct slice name)
{
	struct buf lower = { 0 };
	bool is_new;

	buf_add_slice(&lower, name);
	jmap_lower_case(&lower);
	is_new = slice_set_add(object->names, buf_slice(&lower));
	buf_fini(&lower);
	return is_new;
}

static bool has_room(const struct object *object)
{
	return object->parser->header_bytes + object->fields.len <=
	       JMAP_DRAFT_HEADERS_MAX;
}

static bool add_field(struct object *object, const struct jmap_field *field,
		      const json_t *value)
{
	size_t count = field->all ? json_array_size(value) : 1;

	for (size_t i = 0; i < count; i++)
		if (!jmap_compose_field(field->name, field->form,
					field->all ? json_array_get(value, i)
						   : value,
					&object->fields) ||
		    !has_room(object))
			return false;
	return !field->all || json_is_array(value);
}

/* A line that starts with "--" could be read as a boundary. */
static bool claim_field(struct object *object, const struct jmap_field *field)
{
	return !slice_has_prefix(field->name, SLICE_LIT("--")) &&
	       claim(object, field->name);
}

static struct slice finish_fields(struct object *object)
{
	struct slice fields =
		arena_slice(object->parser->arena, buf_slice(&object->fields));

	object->parser->header_bytes += fields.len;
	buf_fini(&object->fields);
	return fields;
}

static bool parse_part_field(struct object *object, const char *key,
			     const json_t *value)
{
	struct jmap_field field;

	if (!jmap_field_parse(slice_str(key), &field))
		return false;
	if (json_is_null(value))
		return true;
	if (is(field.name, "Content-Transfer-Encoding") ||
	    !claim_field(object, &field))
		return false;
	if (is(field.name, "Content-Type"))
		object->type_key = key;
	else if (is(field.name, "Content-Disposition"))
		object->disposition_key = key;
	else
		return add_field(object, &field, value);
	return true;
}

/* ---- the Content- fields of a part ---- */

/* Absent if it is missing or invalid. */
static struct slice get_string(struct object *object, const char *key)
{
	const json_t *value = get(object->json, key);

	if (value && (!json_is_string(value) ||
		      json_string_length(value) > JMAP_DRAFT_NAME_MAX)) {
		reject_key(object, key);
		return SLICE_NONE;
	}
	return jmap_slice(value);
}

/*
 * A type or a disposition, from its own property or from the header property
 * `field_key`. *key_r is the property that was used.
 */
static struct slice get_either(struct object *object, const char *key,
			       const char *field_key, const char **key_r)
{
	const json_t *value;

	*key_r = field_key ? field_key : key;
	if (!field_key)
		return get_string(object, key);
	value = get(object->json, field_key);
	if (json_array_size(value) == 1)
		value = json_array_get(value, 0);
	if (get(object->json, key) || !json_is_string(value))
		reject_key(object, field_key);
	return jmap_slice(value);
}

/* Copies the parameters, except those in the list `skipped`. */
static bool add_params(struct parser *parser, const struct mail_params *params,
		       const char *skipped, struct buf *out)
{
	struct buf name = { 0 };
	struct buf value = { 0 };
	bool valid = params->count <= JMAP_DRAFT_PARAMS_MAX;

	for (uint32_t i = 0; valid && i < params->count; i++) {
		struct mail_params one = { &params->list[i], 1 };
		struct slice base = params->list[i].name;

		slice_cut_end(&base, '*');
		buf_clear(&name);
		buf_clear(&value);
		buf_add_slice(&name, base);
		jmap_lower_case(&name);
		mail_param_decode(&one, base, &parser->charsets, &value);
		valid = jmap_is_token(base) && ascii_is_word(base, "*'%") &&
			base.len <= PARAM_NAME_MAX &&
			value.len <= JMAP_DRAFT_NAME_MAX;
		if (valid && !slice_has_word(slice_str(skipped),
					     slice_str(buf_cstr(&name))))
			jmap_compose_param(base, buf_slice(&value), out);
	}
	buf_fini(&name);
	buf_fini(&value);
	return valid;
}

static const char *default_type(const struct object *object,
				const struct jmap_draft_part *part)
{
	if (object->place.type)
		return object->place.type;
	if (json_array_size(get(object->json, "subParts")) > 0)
		return "multipart/mixed";
	return part->is_blob ? "application/octet-stream" : "text/plain";
}

static bool parse_media_type(struct parser *parser, struct slice value,
			     struct slice *type_r, struct mail_params *params_r)
{
	struct buf text = { 0 };
	struct slice type;
	struct slice subtype;

	if (!mail_content_type_parse(value, parser->arena, &type, &subtype,
				     params_r) ||
	    !jmap_is_token(type) || !jmap_is_token(subtype) ||
	    type.len + subtype.len >= TYPE_MAX)
		return false;
	buf_printf(&text, "%.*s/%.*s", SLICE_FMT(type), SLICE_FMT(subtype));
	jmap_lower_case(&text);
	*type_r = arena_take(parser->arena, &text);
	return true;
}

static void parse_type(struct object *object, struct jmap_draft_part *part,
		       struct slice name)
{
	struct parser *parser = object->parser;
	struct slice charset = get_string(object, "charset");
	const char *key;
	struct slice value = get_either(object, "type", object->type_key, &key);
	struct mail_params params = { 0 };
	struct buf text = { 0 };
	const char *skipped = arena_printf(
		parser->arena, "boundary%s%s", name.len > 0 ? " name" : "",
		charset.data || !part->is_blob ? " charset" : "");

	part->type = slice_str(default_type(object, part));
	if (charset.data && (!part->is_blob || object->type_key ||
			     !ascii_is_word(charset, "\"\\?")))
		reject_key(object, "charset");
	else if (charset.data)
		jmap_compose_param(SLICE_LIT("charset"), charset, &text);
	if (name.len > 0)
		jmap_compose_param(SLICE_LIT("name"), name, &text);
	/* Browsers report an empty type for a file that they do not know. */
	if (value.len > 0 &&
	    (!parse_media_type(parser, value, &part->type, &params) ||
	     !add_params(parser, &params, skipped, &text) ||
	     (object->place.type && !is(part->type, object->place.type))))
		reject_key(object, key);
	part->params = arena_slice(parser->arena, buf_slice(&text));
	parser->header_bytes += text.len;
	buf_fini(&text);
}

static void parse_disposition(struct object *object, struct slice name)
{
	struct parser *parser = object->parser;
	struct buf *out = &object->fields;
	const char *key;
	struct slice value = get_either(object, "disposition",
					object->disposition_key, &key);
	struct mail_params params;
	struct slice token;

	if (name.len > 0 && object->disposition_key)
		reject_key(object, "name");
	if (value.len == 0 && !object->place.disposition)
		return;
	if (value.len == 0)
		value = slice_str(object->place.disposition);
	if (!mail_disposition_parse(value, parser->arena, &token, &params) ||
	    !jmap_is_token(token) || token.len > TYPE_MAX) {
		reject_key(object, key);
		return;
	}
	buf_printf(out, "Content-Disposition: %.*s", SLICE_FMT(token));
	if (name.len > 0)
		jmap_compose_param(SLICE_LIT("filename"), name, out);
	if (!add_params(parser, &params, name.len > 0 ? "filename" : "", out))
		reject_key(object, key);
	buf_add_str(out, "\r\n");
}

static void parse_cid(struct object *object)
{
	struct slice cid = get_string(object, "cid");

	if (cid.len == 0)
		return;
	if (cid.data[0] == '<' && slice_cut_end(&cid, '>'))
		cid = slice_from(cid, 1);
	if (ascii_is_word(cid, "<>") && claim(object, SLICE_LIT("Content-ID")))
		buf_printf(&object->fields, "Content-ID: <%.*s>\r\n",
			   SLICE_FMT(cid));
	else
		reject_key(object, "cid");
}

static void parse_location(struct object *object)
{
	struct slice location = get_string(object, "location");
	struct buf *out = &object->fields;
	size_t start = out->len;

	if (location.len == 0)
		return;
	buf_add_str(out, "Content-Location: ");
	jmap_compose_uri(location, out);
	if (out->len - start > MAIL_LINE_MAX ||
	    !claim(object, SLICE_LIT("Content-Location")))
		reject_key(object, "location");
	buf_add_str(out, "\r\n");
}

static bool parse_language(struct object *object, const json_t *tags)
{
	size_t count = json_array_size(tags);

	if (count == 0)
		return !tags || json_is_array(tags);
	buf_add_str(&object->fields, "Content-Language:");
	for (size_t i = 0; i < count; i++) {
		struct slice tag = jmap_slice(json_array_get(tags, i));

		if (!jmap_is_token(tag) || tag.len > JMAP_DRAFT_NAME_MAX)
			return false;
		buf_printf(&object->fields, " %.*s%s\r\n", SLICE_FMT(tag),
			   i + 1 < count ? "," : "");
	}
	return count <= MAIL_LANGUAGES_MAX &&
	       claim(object, SLICE_LIT("Content-Language"));
}

/* ---- parts ---- */

static void parse_content(struct object *object, struct jmap_draft_part *part)
{
	struct parser *parser = object->parser;
	struct slice part_id = get_string(object, "partId");
	struct slice blob_id = get_string(object, "blobId");
	const json_t *size = get(object->json, "size");
	const json_t *value;

	if (size && (part_id.data || !json_is_integer(size) ||
		     json_integer_value(size) < 0))
		reject_key(object, "size");
	if (part_id.data && blob_id.data) {
		reject_key(object, "partId");
		reject_key(object, "blobId");
	} else if (blob_id.data) {
		part->is_blob = true;
		part->blob = parser->draft->blob_count++;
		buf_add(&parser->blob_ids, &blob_id, sizeof(blob_id));
	} else if (part_id.data) {
		value = get(parser->values, (const char *)part_id.data);
		part->text = jmap_slice(get(value, "value"));
		parser->text_bytes += part->text.len;
		if (!value || parser->text_bytes > JMAP_DRAFT_TEXT_MAX)
			reject_key(object, "partId");
	}
}

static struct jmap_draft_part *
parse_part(struct parser *parser, const json_t *json, struct place place);

static void parse_children(struct object *object, struct jmap_draft_part *part)
{
	struct parser *parser = object->parser;
	const json_t *list = get(object->json, "subParts");
	size_t count = json_array_size(list);
	bool is_leaf =
		get(object->json, "partId") || get(object->json, "blobId");
	struct jmap_draft_part **tail = &part->child;

	if (!slice_has_prefix(part->type, SLICE_LIT("multipart/"))) {
		if (count > 0 || (list && !json_is_array(list)))
			reject_key(object, "subParts");
		else if (!is_leaf)
			reject_key(object, "partId");
		return;
	}
	if (is_leaf || object->place.type || object->place.disposition) {
		reject_key(object, "type");
		return;
	}
	if (count == 0 || parser->parts + count > JMAP_DRAFT_PARTS_MAX ||
	    object->place.depth + 1 >= JMAP_DRAFT_DEPTH_MAX) {
		reject_key(object, "subParts");
		return;
	}
	parser->parts += count;
	for (size_t i = 0; i < count; i++) {
		struct place place = {
			.path = arena_printf(parser->arena, "%s/subParts/%zu",
					     object->place.path, i),
			.depth = object->place.depth + 1,
		};

		*tail = parse_part(parser, json_array_get(list, i), place);
		tail = &(*tail)->next;
	}
}

static struct jmap_draft_part *
parse_part(struct parser *parser, const json_t *json, struct place place)
{
	struct jmap_draft_part *part =
		ARENA_NEW(parser->arena, struct jmap_draft_part);
	struct slice_set names = { 0 };
	struct object object = {
		.parser = parser,
		.json = json,
		.place = place,
		.names = place.is_root ? &parser->email_names : &names,
	};
	struct slice name;
	const char *key;
	json_t *value;

	if (!json_is_object(json)) {
		reject_key(&object, "");
		return part;
	}
	json_object_foreach(iterable(json), key, value)
	{
		if (!slice_has_word(
			    slice_str(
				    "partId blobId size name type charset cid "
				    "disposition language location subParts"),
			    slice_str(key)) &&
		    !parse_part_field(&object, key, value))
			reject_key(&object, key);
	}
	name = get_string(&object, "name");
	parse_content(&object, part);
	parse_type(&object, part, name);
	parse_disposition(&object, name);
	parse_cid(&object);
	parse_location(&object);
	if (!parse_language(&object, get(json, "language")))
		reject_key(&object, "language");
	if (parser->errors == 0 && !has_room(&object))
		reject_key(&object, "");
	part->fields = finish_fields(&object);
	slice_set_fini(&names);
	parse_children(&object, part);
	return part;
}

/* ---- textBody, htmlBody and attachments ---- */

/* `first` followed by the list `rest`, in a multipart if there is a rest. */
static struct jmap_draft_part *join(struct parser *parser, const char *type,
				    struct jmap_draft_part *first,
				    struct jmap_draft_part *rest)
{
	struct jmap_draft_part *part;

	if (!rest)
		return first;
	part = ARENA_NEW(parser->arena, struct jmap_draft_part);
	part->type = slice_str(type);
	part->child = first ? first : rest;
	if (first)
		first->next = rest;
	return part;
}

static struct jmap_draft_part *parse_body(struct parser *parser,
					  const json_t *create, const char *key,
					  const char *type, bool is_root)
{
	const json_t *list = get(create, key);
	struct place place = { .is_root = is_root, .type = type };

	if (list && json_array_size(list) != 1)
		reject(parser, "", key);
	if (json_array_size(list) != 1)
		return NULL;
	place.path = arena_printf(parser->arena, "%s/0", key);
	return parse_part(parser, json_array_get(list, 0), place);
}

/* An attachment that the HTML body can show through a "cid:" link. */
static bool is_embedded(const json_t *part)
{
	const json_t *disposition = get(part, "disposition");

	return json_string_length(get(part, "cid")) > 0 &&
	       (!disposition || is(jmap_slice(disposition), "inline"));
}

/* mixed(alternative(text, related(html, embedded...)), attachments...) */
static struct jmap_draft_part *parse_lists(struct parser *parser,
					   const json_t *create)
{
	const json_t *list = get(create, "attachments");
	size_t count = json_array_size(list);
	bool is_single = count == 0 &&
			 !(get(create, "textBody") && get(create, "htmlBody"));
	struct jmap_draft_part *text =
		parse_body(parser, create, "textBody", "text/plain", is_single);
	struct jmap_draft_part *body =
		parse_body(parser, create, "htmlBody", "text/html", is_single);
	struct jmap_draft_part *lists[2] = { NULL, NULL }; /* by `embedded` */
	struct jmap_draft_part **tails[2] = { &lists[0], &lists[1] };

	if ((list && !json_is_array(list)) || count > JMAP_DRAFT_PARTS_MAX) {
		reject(parser, "", "attachments");
		return NULL;
	}
	for (size_t i = 0; i < count; i++) {
		const json_t *json = json_array_get(list, i);
		bool embedded = body && is_embedded(json);
		struct place place = {
			.path = arena_printf(parser->arena, "attachments/%zu",
					     i),
			.disposition = embedded ? "inline" : "attachment",
		};

		*tails[embedded] = parse_part(parser, json, place);
		tails[embedded] = &(*tails[embedded])->next;
	}
	body = join(parser, "multipart/related", body, lists[1]);
	if (lists[1])
		body->params = SLICE_LIT(";\r\n type=\"text/html\"");
	if (text)
		body = join(parser, "multipart/alternative", text, body);
	return join(parser, "multipart/mixed", body, lists[0]);
}

static struct jmap_draft_part *parse_root(struct parser *parser,
					  const json_t *create)
{
	static const char *const lists[] = { "textBody", "htmlBody",
					     "attachments" };
	const json_t *structure = get(create, "bodyStructure");
	struct place place = { .path = "bodyStructure", .is_root = true };
	struct jmap_draft_part *root;

	if (structure) {
		for (size_t i = 0; i < ARRAY_LEN(lists); i++)
			if (get(create, lists[i]))
				reject(parser, "", lists[i]);
		parser->parts = 1;
		return parse_part(parser, structure, place);
	}
	root = parse_lists(parser, create);
	if (!root) {
		root = ARENA_NEW(parser->arena, struct jmap_draft_part);
		root->type = SLICE_LIT("text/plain");
	}
	return root;
}

/* ---- the Email ---- */

static void check_value(struct parser *parser, const char *id,
			const json_t *json)
{
	const char *path = arena_printf(parser->arena, "bodyValues/%s", id);
	const char *key;
	json_t *value;

	if (!json_is_string(get(json, "value")))
		reject(parser, path, json_is_object(json) ? "value" : "");
	json_object_foreach(iterable(json), key, value)
	{
		bool is_unset = json_is_false(value) || json_is_null(value);

		/* Twake Mail adds language fields, which belong to no part. */
		if (strcmp(key, "value") != 0 &&
		    !slice_has_prefix(slice_str(key), SLICE_LIT("header:")) &&
		    !(is_unset &&
		      slice_has_word(SLICE_LIT("isEncodingProblem isTruncated"),
				     slice_str(key))))
			reject(parser, path, key);
	}
}

static bool parse_email_field(struct object *object, const char *key,
			      const json_t *value)
{
	struct jmap_field field;

	if (!jmap_field_find(slice_str(key), &field) &&
	    !jmap_field_parse(slice_str(key), &field))
		return false;
	/* Twake Mail sets Return-Path, which only the final delivery writes. */
	return json_is_null(value) ||
	       (field.form == JMAP_FORM_TEXT &&
		is(field.name, "Return-Path")) ||
	       (!slice_has_prefix_nocase(field.name, SLICE_LIT("Content-")) &&
		claim_field(object, &field) &&
		add_field(object, &field, value));
}

struct jmap_draft *jmap_draft_parse(const json_t *create, struct arena *arena,
				    json_t *invalid)
{
	struct jmap_draft *draft = ARENA_NEW(arena, struct jmap_draft);
	struct parser parser = {
		.arena = arena,
		.draft = draft,
		.values = get(create, "bodyValues"),
		.invalid = invalid,
	};
	struct object email = {
		.parser = &parser,
		.json = create,
		.place.path = "",
		.names = &parser.email_names,
	};
	const char *key;
	json_t *value;

	if (!json_is_object(create))
		return NULL;
	json_object_foreach(iterable(create), key, value)
	{
		if (!slice_has_word(
			    slice_str(
				    "mailboxIds keywords receivedAt bodyValues "
				    "bodyStructure textBody htmlBody "
				    "attachments"),
			    slice_str(key)) &&
		    !parse_email_field(&email, key, value))
			reject_key(&email, key);
	}
	draft->fields = finish_fields(&email);
	if (parser.values && !json_is_object(parser.values))
		reject_key(&email, "bodyValues");
	json_object_foreach(iterable(parser.values), key, value)
	{
		check_value(&parser, key, value);
	}
	draft->root = parse_root(&parser, create);
	draft->blob_ids = (void *)arena_dup(arena, parser.blob_ids.data,
					    parser.blob_ids.len);
	buf_fini(&parser.blob_ids);
	slice_set_fini(&parser.email_names);
	mail_charsets_fini(&parser.charsets);
	return parser.errors == 0 ? draft : NULL;
}

size_t jmap_draft_blob_count(const struct jmap_draft *draft)
{
	return draft->blob_count;
}

struct slice jmap_draft_blob_id(const struct jmap_draft *draft, size_t index)
{
	MUST(index < draft->blob_count);
	return draft->blob_ids[index];
}
