/*
 * Email objects to messages. JSON input is the Email; any other text is used as
 * its subject, names and body. What is written must read back the same.
 */
#include "../../unit/jmap/message/convert.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "jmap/ids.h"
#include "jmap/message/compose.h"
#include "mail/header.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_lines(struct slice message)
{
	MUST(mail_lines_fit(message));
	MUST(slice_has_suffix(message, SLICE_LIT("\r\n")));
	while (message.len > 0) {
		struct slice line = slice_cut(&message, '\n');

		MUST(line.len > 0 && slice_find(line, '\r') == line.len - 1);
		MUST(slice_find(line, 0) == line.len);
	}
}

/* Controls, noncharacters and text that is not in NFC are changed. */
static bool survives(const json_t *string, bool is_body)
{
	struct slice text = jmap_slice(string);
	struct buf normal = { 0 };
	bool same;

	jmap_utf8_normalize(text, &normal);
	same = text.len > 0 && slice_eq(text, buf_slice(&normal));
	buf_fini(&normal);
	for (size_t i = 0; same && i < text.len; i++) {
		uint8_t byte = text.data[i];

		same = is_body ? byte != '\r'
			       : byte >= ' ' && byte != 0x7f &&
					 (byte != 0xc2 ||
					  text.data[i + 1] >= 0xa0);
	}
	return same;
}

static json_t *first(const json_t *object, const char *list, const char *key)
{
	return json_object_get(json_array_get(json_object_get(object, list), 0),
			       key);
}

static json_t *text_value(const json_t *email)
{
	const char *id = json_string_value(first(email, "textBody", "partId"));
	const json_t *values = json_object_get(email, "bodyValues");

	return id ? json_object_get(json_object_get(values, id), "value")
		  : NULL;
}

static void check_shape(const json_t *written, const json_t *read)
{
	const json_t *parts = json_object_get(written, "subParts");
	const json_t *found = json_object_get(read, "subParts");

	MUST(json_array_size(parts) == json_array_size(found));
	for (size_t i = 0; i < json_array_size(parts); i++)
		check_shape(json_array_get(parts, i), json_array_get(found, i));
}

static void check_same(const json_t *written, const json_t *read, bool is_body)
{
	MUST(!survives(written, is_body) || json_equal(written, read));
}

static void check_email(const json_t *create, const json_t *email, bool is_text)
{
	const json_t *structure = json_object_get(create, "bodyStructure");
	const json_t *to = json_object_get(create, "to");
	const json_t *name = first(create, "to", "name");
	struct slice text = jmap_slice(name);

	check_same(json_object_get(create, "subject"),
		   json_object_get(email, "subject"), false);
	if (slice_trim(text).len == text.len)
		check_same(name, first(email, "to", "name"), false);
	if (jmap_is_given(to) && json_array_size(to) > 0)
		MUST(json_array_size(to) ==
		     json_array_size(json_object_get(email, "to")));
	if (jmap_is_given(structure))
		check_shape(structure, json_object_get(email, "bodyStructure"));
	if (!is_text)
		return;
	check_same(text_value(create), text_value(email), true);
	check_same(first(create, "attachments", "name"),
		   first(email, "attachments", "name"), false);
	MUST(json_array_size(json_object_get(email, "attachments")) == 1);
	MUST(json_is_null(json_object_get(email, "bcc")));
}

static json_t *email_of_text(const uint8_t *data, size_t size)
{
	json_t *text = json_stringn(size > 0 ? (const char *)data : "", size);
	json_t *create = NULL;

	if (text)
		create = json_pack(
			"{sO s[{sO ss}] s[{ss}] s{s{sO}} s[{sO sO}]}",
			"subject", text, "to", "name", text, "email", "a@x",
			"textBody", "partId", "t", "bodyValues", "t", "value",
			text, "attachments", "blobId", text, "name", text);
	json_decref(text);
	return create;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *json =
		json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
	json_t *create = json ? json : email_of_text(data, size);
	json_t *invalid = json_array();
	struct buf out = { 0 };

	if (convert_write(create, invalid, &out)) {
		json_t *args = convert_all_args();
		json_t *email =
			convert_read(buf_slice(&out), args, SIZE_MAX, SIZE_MAX);

		MUST(json_array_size(invalid) == 0);
		MUST(json || ascii_only(buf_slice(&out)));
		check_lines(buf_slice(&out));
		check_email(create, email, !json);
		json_decref(email);
		json_decref(args);
	} else {
		MUST(json_array_size(invalid) > 0 || !json_is_object(create));
	}
	json_decref(create);
	json_decref(invalid);
	buf_fini(&out);
	return 0;
}
