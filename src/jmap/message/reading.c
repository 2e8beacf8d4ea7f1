/*
 * A reading plans which bytes it needs, collects them, and then makes the JSON.
 *
 * Header properties come from the listed fields or the header. The cached
 * envelope does not show whether a field is repeated, and JMAP returns the
 * last.
 */
#include "jmap/message/reading.h"

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "jmap/message/parts.h"
#include "jmap/message/value.h"
#include "jmap/message/wants.h"
#include "mail/decode.h"
#include "mail/listed_fields.h"
#include "mail/preview.h"

/* Bytes that are decoded at once only to be counted. */
#define COUNT_STEP (16 * 1024)

/* The start of a part's header or body. */
struct span {
	struct mail_range range;
	uint64_t keep; /* the bytes of the range that go into `bytes` */
	struct buf bytes;
	bool is_counted;
	uint64_t decoded_size;
};

struct jmap_reading {
	const struct jmap_wants *wants;
	struct jmap_output output;
	struct buf blob_id;
	struct jmap_part *parts;
	uint32_t part_count;
	struct span *spans; /* the header and the body of each part */
	struct buf listed;  /* if not empty, in place of the first header */
	size_t memory_left;

	/* It can be inside an attached message, which is one of `parts`. */
	const struct mime_part *preview_part;
	struct span preview;

	struct mail_range *ranges;
	size_t range_count;

	size_t range_at;    /* being fed */
	uint64_t range_fed; /* bytes of it */
	size_t span_at;
	struct mail_decoder decoder;

	struct buf fields; /* struct mail_header_field, of one part */
	const struct span *fields_of;
	struct buf scratch;
};

static struct span *header_of(const struct jmap_reading *reading, size_t index)
{
	return &reading->spans[2 * index];
}

static struct span *body_of(const struct jmap_reading *reading, size_t index)
{
	return &reading->spans[2 * index + 1];
}

static uint64_t end_of(struct mail_range range)
{
	return range.offset + range.len;
}

/* ---- the plan ---- */

static bool wants_email(const struct jmap_reading *reading,
			enum jmap_email_property kind)
{
	return jmap_properties_have(&reading->wants->email, kind);
}

static bool wants_part(const struct jmap_reading *reading,
		       enum jmap_part_property kind)
{
	return jmap_properties_have(&reading->wants->part, kind);
}

static bool is_listed(const struct jmap_part *part,
		      enum jmap_email_property list)
{
	return (list == JMAP_EMAIL_TEXT_BODY && part->in_text) ||
	       (list == JMAP_EMAIL_HTML_BODY && part->in_html) ||
	       (list == JMAP_EMAIL_ATTACHMENTS && part->in_attachments);
}

static bool is_shown(const struct jmap_reading *reading,
		     const struct jmap_part *part)
{
	return wants_email(reading, JMAP_EMAIL_BODY_STRUCTURE) ||
	       (part->in_text && wants_email(reading, JMAP_EMAIL_TEXT_BODY)) ||
	       (part->in_html && wants_email(reading, JMAP_EMAIL_HTML_BODY)) ||
	       (part->in_attachments &&
		wants_email(reading, JMAP_EMAIL_ATTACHMENTS));
}

static bool has_value(const struct jmap_reading *reading,
		      const struct jmap_part *part)
{
	const struct jmap_wants *wants = reading->wants;

	return wants_email(reading, JMAP_EMAIL_BODY_VALUES) &&
	       mime_part_is_text(part->mime) &&
	       (wants->all_values || (wants->text_values && part->in_text) ||
		(wants->html_values && part->in_html));
}

static void hold(struct jmap_reading *reading, uint64_t bytes)
{
	if (bytes > reading->memory_left)
		reading->output.is_full = true;
	else
		reading->memory_left -= bytes;
}

/* False: the message's header must be read. */
static bool take_listed(struct jmap_reading *reading,
			const struct mime_part *root)
{
	const struct jmap_properties *wanted = &reading->wants->email;

	if (!root->envelope || wants_email(reading, JMAP_EMAIL_HEADERS))
		return false;
	for (size_t i = 0; i < wanted->count; i++)
		if (wanted->list[i].kind == JMAP_EMAIL_FIELD &&
		    !mail_listed_has(root, &wanted->list[i].field.name, 1))
			return false;
	if (!mail_listed_get(root, NULL, 0, &reading->listed))
		buf_clear(&reading->listed);
	hold(reading, reading->listed.len);
	return reading->listed.len > 0;
}

static void plan_part(struct jmap_reading *reading, uint32_t index)
{
	const struct jmap_part *part = &reading->parts[index];
	const struct mime_part *mime = part->mime;
	enum mail_encoding encoding = mail_encoding_of(mime->encoding);
	struct span *header = header_of(reading, index);
	struct span *body = body_of(reading, index);
	bool shown = is_shown(reading, part);

	if ((shown && (wants_part(reading, JMAP_PART_FIELD) ||
		       wants_part(reading, JMAP_PART_HEADERS))) ||
	    (index == 0 &&
	     (wants_email(reading, JMAP_EMAIL_FIELD) ||
	      wants_email(reading, JMAP_EMAIL_HEADERS)) &&
	     !take_listed(reading, mime)))
		header->keep = mime->body_begin - mime->header_begin;
	if (header->keep > MIME_HEADER_MAX)
		header->keep = MIME_HEADER_MAX;
	header->range = (struct mail_range){ mime->header_begin, header->keep };

	if (has_value(reading, part))
		body->keep = jmap_value_needs(mime, reading->wants->value_max);
	body->is_counted = shown && part->number > 0 &&
			   wants_part(reading, JMAP_PART_SIZE) &&
			   (encoding == MAIL_ENCODING_BASE64 ||
			    encoding == MAIL_ENCODING_QUOTED);
	body->range.offset = mime->body_begin;
	body->range.len = body->is_counted ? mime_part_size(mime) : body->keep;
	hold(reading, header->keep + body->keep);
}

/* Call in ascending order of offset. */
static void add_range(struct jmap_reading *reading, struct mail_range range)
{
	struct mail_range *next = reading->ranges + reading->range_count;

	if (range.len == 0)
		return;
	if (reading->range_count == 0 || end_of(next[-1]) < range.offset)
		reading->ranges[reading->range_count++] = range;
	else if (end_of(next[-1]) < end_of(range))
		next[-1].len = end_of(range) - next[-1].offset;
}

static void plan_ranges(struct jmap_reading *reading)
{
	size_t count = 2 * (size_t)reading->part_count;
	struct mail_range preview = reading->preview.range;

	reading->ranges = mem_zalloc(count + 1, sizeof(*reading->ranges));
	for (size_t i = 0; i < count; i++) {
		if (preview.offset < reading->spans[i].range.offset) {
			add_range(reading, preview);
			preview.len = 0;
		}
		add_range(reading, reading->spans[i].range);
	}
	add_range(reading, preview);
}

struct jmap_reading *jmap_reading_new(const struct jmap_wants *wants,
				      const struct mime_part *root,
				      struct slice blob_id, size_t max_bytes)
{
	struct jmap_reading *reading = mem_zalloc(1, sizeof(*reading));

	reading->wants = wants;
	reading->output.left = max_bytes;
	reading->memory_left = max_bytes;
	buf_add_slice(&reading->blob_id, blob_id);
	reading->parts = jmap_parts_list(root, &reading->part_count);
	reading->spans =
		mem_zalloc(reading->part_count, 2 * sizeof(*reading->spans));
	for (uint32_t i = 0; i < reading->part_count; i++)
		plan_part(reading, i);
	if (wants_email(reading, JMAP_EMAIL_PREVIEW)) {
		reading->preview_part = mail_preview_part(root);
		reading->preview.range = mail_preview_range(root);
		reading->preview.keep = reading->preview.range.len;
		hold(reading, reading->preview.keep);
	}
	if (!reading->output.is_full)
		plan_ranges(reading);
	return reading;
}

size_t jmap_reading_count(const struct jmap_reading *reading)
{
	return reading->range_count;
}

struct mail_range jmap_reading_range(const struct jmap_reading *reading,
				     size_t index)
{
	MUST(index < reading->range_count);
	return reading->ranges[index];
}

void jmap_reading_free(struct jmap_reading **readingp)
{
	struct jmap_reading *reading = *readingp;

	*readingp = NULL;
	if (!reading)
		return;
	for (size_t i = 0; i < 2 * (size_t)reading->part_count; i++)
		buf_fini(&reading->spans[i].bytes);
	jmap_output_fini(&reading->output);
	mail_decoder_fini(&reading->decoder);
	buf_fini(&reading->preview.bytes);
	buf_fini(&reading->listed);
	buf_fini(&reading->blob_id);
	buf_fini(&reading->fields);
	buf_fini(&reading->scratch);
	mem_free(reading->ranges);
	mem_free(reading->spans);
	mem_free(reading->parts);
	mem_free(reading);
}

/* ---- feeding ---- */

/* The part of `bytes`, which start at `offset`, that is in [begin, end). */
static struct slice overlap(struct slice bytes, uint64_t offset, uint64_t begin,
			    uint64_t end)
{
	bytes = slice_first(bytes, end > offset ? end - offset : 0);
	return slice_from(bytes, begin > offset ? begin - offset : 0);
}

static void keep_bytes(struct span *span, struct slice bytes, uint64_t offset)
{
	uint64_t begin = span->range.offset;

	buf_add_slice(&span->bytes,
		      overlap(bytes, offset, begin, begin + span->keep));
}

static void count_bytes(struct jmap_reading *reading, struct span *span,
			struct slice bytes, uint64_t offset)
{
	const struct mime_part *mime =
		reading->parts[reading->span_at / 2].mime;
	bool is_last = offset + bytes.len >= end_of(span->range);

	if (offset <= span->range.offset)
		mail_decoder_init(&reading->decoder,
				  mail_encoding_of(mime->encoding));
	bytes = overlap(bytes, offset, span->range.offset, end_of(span->range));
	while (bytes.len > 0) {
		buf_clear(&reading->scratch);
		mail_decoder_feed(&reading->decoder,
				  slice_first(bytes, COUNT_STEP),
				  &reading->scratch);
		bytes = slice_from(bytes, COUNT_STEP);
		if (bytes.len == 0 && is_last)
			mail_decoder_finish(&reading->decoder,
					    &reading->scratch);
		span->decoded_size += reading->scratch.len;
	}
}

void jmap_reading_feed(struct jmap_reading *reading, size_t index,
		       struct slice bytes)
{
	struct mail_range range = jmap_reading_range(reading, index);
	uint64_t offset = range.offset + reading->range_fed;

	if (bytes.len == 0)
		return;
	MUST(index == reading->range_at);
	MUST(bytes.len <= range.len - reading->range_fed);
	keep_bytes(&reading->preview, bytes, offset);
	while (reading->span_at < 2 * (size_t)reading->part_count) {
		struct span *span = &reading->spans[reading->span_at];

		keep_bytes(span, bytes, offset);
		if (span->is_counted)
			count_bytes(reading, span, bytes, offset);
		if (end_of(span->range) > offset + bytes.len)
			break;
		reading->span_at++;
	}
	reading->range_fed += bytes.len;
	if (reading->range_fed == range.len) {
		reading->range_at++;
		reading->range_fed = 0;
	}
}

void jmap_reading_save(const struct jmap_reading *reading, struct buf *out)
{
	MUST(reading->range_at == reading->range_count);
	pack_u8(out, reading->output.is_full);
	pack_bytes(out, buf_slice(&reading->preview.bytes));
	for (size_t i = 0; i < 2 * (size_t)reading->part_count; i++) {
		pack_bytes(out, buf_slice(&reading->spans[i].bytes));
		pack_var(out, reading->spans[i].decoded_size);
	}
}

bool jmap_reading_load(struct jmap_reading *reading, struct slice saved)
{
	struct unpack in = unpack_of(saved);

	reading->output.is_full |= unpack_u8(&in) != 0;
	buf_add_slice(&reading->preview.bytes, unpack_bytes(&in, SIZE_MAX));
	for (size_t i = 0; i < 2 * (size_t)reading->part_count; i++) {
		buf_add_slice(&reading->spans[i].bytes,
			      unpack_bytes(&in, SIZE_MAX));
		reading->spans[i].decoded_size = unpack_var(&in, UINT64_MAX);
	}
	reading->range_at = reading->range_count;
	return unpack_end(&in);
}

/* ---- header fields ---- */

/* Valid until the fields of another part are requested. */
static const struct mail_header_field *
fields_of(struct jmap_reading *reading, uint32_t index, size_t *count_r)
{
	const struct span *span = header_of(reading, index);
	struct slice rest = buf_slice(index == 0 && reading->listed.len > 0
					      ? &reading->listed
					      : &span->bytes);
	struct mail_header_field field;

	if (reading->fields_of != span) {
		reading->fields_of = span;
		buf_clear(&reading->fields);
		while (!reading->output.is_full &&
		       mail_header_next(&rest, &field)) {
			buf_add(&reading->fields, &field, sizeof(field));
			if (reading->fields.len > reading->memory_left)
				reading->output.is_full = true;
		}
	}
	*count_r = reading->fields.len / sizeof(field);
	return (const void *)reading->fields.data;
}

static json_t *headers_json(struct jmap_reading *reading, uint32_t index)
{
	struct jmap_output *output = &reading->output;
	size_t count;
	const struct mail_header_field *fields =
		fields_of(reading, index, &count);
	json_t *json = json_array();

	for (size_t i = 0; i < count && !output->is_full; i++) {
		json_t *item = json_object();

		jmap_output_set(output, item, "name",
				jmap_output_string(output, fields[i].name));
		jmap_output_set(output, item, "value",
				jmap_output_string(output, fields[i].value));
		json_array_append_new(json, item);
	}
	return json;
}

static json_t *field_json(struct jmap_reading *reading, uint32_t index,
			  const struct jmap_field *wanted)
{
	struct jmap_output *output = &reading->output;
	size_t count;
	const struct mail_header_field *fields =
		fields_of(reading, index, &count);
	json_t *json;

	if (!wanted->all) {
		while (count-- > 0)
			if (slice_eq_nocase(fields[count].name, wanted->name))
				return jmap_form_json(output, wanted->form,
						      fields[count].value);
		return json_null();
	}
	json = json_array();
	for (size_t i = 0; i < count; i++)
		if (slice_eq_nocase(fields[i].name, wanted->name) &&
		    jmap_output_charge(output, JMAP_OUTPUT_OVERHEAD))
			json_array_append_new(
				json, jmap_form_json(output, wanted->form,
						     fields[i].value));
	return json;
}

/* ---- body parts ---- */

static void add_param(struct jmap_reading *reading,
		      const struct mail_params *params, const char *name)
{
	mail_param_decode(params, slice_str(name), &reading->output.charsets,
			  &reading->scratch);
}

static void add_cid(struct slice id, struct buf *out)
{
	size_t open = slice_find(id, '<');

	if (open < id.len) {
		id = slice_from(id, open + 1);
		id = slice_cut(&id, '>');
	}
	buf_add_slice(out, slice_trim(id));
}

/* A long URI is folded anywhere (RFC 2557 section 4.4.2). */
static void add_location(struct slice location, struct buf *out)
{
	for (size_t i = 0; i < location.len; i++)
		if (location.data[i] > ' ')
			buf_add_octet(out, location.data[i]);
}

static json_t *languages_json(struct jmap_output *output,
			      const struct mime_part *mime)
{
	json_t *json = mime->language_count > 0 ? json_array() : json_null();

	for (uint32_t i = 0; i < mime->language_count; i++)
		json_array_append_new(
			json, jmap_output_string(output, mime->languages[i]));
	return json;
}

static uint64_t part_size(const struct jmap_reading *reading, uint32_t index)
{
	const struct jmap_part *part = &reading->parts[index];
	const struct span *body = body_of(reading, index);

	if (part->number == 0)
		return 0;
	return body->is_counted ? body->decoded_size
				: mime_part_size(part->mime);
}

static json_t *part_property(struct jmap_reading *reading, uint32_t index,
			     const struct jmap_property *property)
{
	const struct jmap_part *part = &reading->parts[index];
	const struct mime_part *mime = part->mime;
	struct buf *text = &reading->scratch;

	buf_clear(text);
	switch ((enum jmap_part_property)property->kind) {
	case JMAP_PART_FIELD:
		return field_json(reading, index, &property->field);
	case JMAP_PART_HEADERS:
		return headers_json(reading, index);
	case JMAP_PART_SIZE:
		return json_integer((json_int_t)part_size(reading, index));
	case JMAP_PART_LANGUAGE:
		return languages_json(&reading->output, mime);
	case JMAP_PART_ID:
		if (part->number > 0)
			buf_add_u64(text, part->number);
		break;
	case JMAP_PART_BLOB_ID:
		if (part->number > 0)
			buf_printf(text, "%s-%u", buf_cstr(&reading->blob_id),
				   part->number);
		break;
	case JMAP_PART_NAME:
		add_param(reading, &mime->disposition_params, "filename");
		if (text->len == 0)
			add_param(reading, &mime->params, "name");
		break;
	case JMAP_PART_TYPE:
		buf_add_slice(text, mime->type);
		buf_add_octet(text, '/');
		buf_add_slice(text, mime->subtype);
		jmap_lower_case(text);
		break;
	case JMAP_PART_CHARSET:
		add_param(reading, &mime->params, "charset");
		break;
	case JMAP_PART_DISPOSITION:
		buf_add_slice(text, mime->disposition);
		jmap_lower_case(text);
		break;
	case JMAP_PART_CID:
		add_cid(mime->id, text);
		break;
	case JMAP_PART_LOCATION:
		add_location(mime->location, text);
		break;
	case JMAP_PART_SUB_PARTS:
		break;
	}
	if (text->len == 0)
		return json_null();
	return jmap_output_string(&reading->output, buf_slice(text));
}

/* A multipart always has subParts: the default bodyProperties lack it. */
static json_t *part_json(struct jmap_reading *reading, uint32_t index)
{
	const struct jmap_properties *wanted = &reading->wants->part;
	const struct jmap_part *parts = reading->parts;
	struct jmap_output *output = &reading->output;
	json_t *json = json_object();
	json_t *children;

	jmap_output_charge(output, JMAP_OUTPUT_OVERHEAD);
	for (size_t i = 0; i < wanted->count && !output->is_full; i++)
		jmap_output_set(
			output, json, wanted->list[i].name,
			part_property(reading, index, &wanted->list[i]));
	if (parts[index].number > 0)
		return json;
	children = json_array();
	for (uint32_t at = index + 1; at < parts[index].end && !output->is_full;
	     at = parts[at].end)
		json_array_append_new(children, part_json(reading, at));
	jmap_output_set(output, json, "subParts", children);
	return json;
}

/* ---- the Email ---- */

static json_t *list_json(struct jmap_reading *reading,
			 enum jmap_email_property list)
{
	json_t *json = json_array();

	for (uint32_t i = 0; i < reading->part_count; i++)
		if (is_listed(&reading->parts[i], list) &&
		    !reading->output.is_full)
			json_array_append_new(json, part_json(reading, i));
	return json;
}

static json_t *values_json(struct jmap_reading *reading)
{
	struct jmap_output *output = &reading->output;
	json_t *json = json_object();

	for (uint32_t i = 0; i < reading->part_count && !output->is_full; i++) {
		const struct jmap_part *part = &reading->parts[i];
		struct buf *bytes = &body_of(reading, i)->bytes;
		json_t *value;

		if (!has_value(reading, part))
			continue;
		value = jmap_value_json(output, part->mime, buf_slice(bytes),
					reading->wants->value_max);
		buf_fini(bytes);
		buf_clear(&reading->scratch);
		buf_add_u64(&reading->scratch, part->number);
		jmap_output_set(output, json, buf_cstr(&reading->scratch),
				value);
	}
	return json;
}

static json_t *preview_json(struct jmap_reading *reading)
{
	struct slice known;

	if (mail_preview_known(reading->parts->mime, &known))
		return jmap_output_string(&reading->output, known);
	buf_clear(&reading->scratch);
	if (reading->preview_part)
		mail_preview(reading->preview_part,
			     buf_slice(&reading->preview.bytes),
			     &reading->scratch);
	return jmap_output_string(&reading->output,
				  buf_slice(&reading->scratch));
}

/* NULL: the caller adds it. */
static json_t *email_property(struct jmap_reading *reading,
			      const struct jmap_property *property)
{
	enum jmap_email_property kind =
		(enum jmap_email_property)property->kind;

	switch (kind) {
	case JMAP_EMAIL_METADATA:
		break;
	case JMAP_EMAIL_FIELD:
		return field_json(reading, 0, &property->field);
	case JMAP_EMAIL_HEADERS:
		return headers_json(reading, 0);
	case JMAP_EMAIL_BODY_STRUCTURE:
		return part_json(reading, 0);
	case JMAP_EMAIL_BODY_VALUES:
		return values_json(reading);
	case JMAP_EMAIL_TEXT_BODY:
	case JMAP_EMAIL_HTML_BODY:
	case JMAP_EMAIL_ATTACHMENTS:
		return list_json(reading, kind);
	case JMAP_EMAIL_HAS_ATTACHMENT:
		return json_boolean(jmap_has_attachment(reading->parts->mime));
	case JMAP_EMAIL_PREVIEW:
		return preview_json(reading);
	}
	return NULL;
}

bool jmap_reading_finish(struct jmap_reading *reading, json_t *email)
{
	const struct jmap_properties *wanted = &reading->wants->email;
	struct jmap_output *output = &reading->output;
	json_t *json = json_object();

	MUST(reading->range_at == reading->range_count);
	for (size_t i = 0; i < wanted->count && !output->is_full; i++) {
		json_t *value = email_property(reading, &wanted->list[i]);

		if (value)
			jmap_output_set(output, json, wanted->list[i].name,
					value);
	}
	if (!output->is_full)
		MUST(json_object_update(email, json) == 0);
	json_decref(json);
	return !output->is_full;
}
