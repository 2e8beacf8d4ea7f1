/*
 * Options and requests of the commands for calendars and address books.
 */
#include "cmd/dav/ctl_dav.h"

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/text/unicode.h"
#include "backup/tell.h"
#include "dav/properties.h"
#include "dav/xml_write.h"
#include "vobject/file.h"

const struct ctl_dav_kind ctl_dav_kinds[CTL_DAV_KINDS] = {
	[DAV_CALENDAR] = { "calendar", "calendar", "calendar.list", "calendars",
			   "ics", OPT_CALENDAR },
	[DAV_ADDRESSBOOK] = { "addressbook", "address book", "addressbook.list",
			      "addressbooks", "vcf", OPT_ADDRESSBOOK },
};

static bool is_format(const struct ctl_invocation *line, const char *name)
{
	return line->options[OPT_FORMAT] != NULL &&
	       strcmp(line->options[OPT_FORMAT], name) == 0;
}

bool ctl_dav_asks_for(const struct ctl_invocation *line, enum dav_kind kind)
{
	return line->options[ctl_dav_kinds[kind].option] != NULL ||
	       is_format(line, ctl_dav_kinds[kind].format) ||
	       is_format(line, "dav");
}

bool ctl_dav_check_options(const struct ctl_invocation *line)
{
	static const enum ctl_option_id for_mail[] = { OPT_FOLDER, OPT_OWNER,
						       OPT_NO_FOLDERS,
						       OPT_IMPORT_REUSE };

	if (line->options[OPT_USER] == NULL)
		return tell("calendars and address books need --user");
	for (size_t i = 0; i < sizeof(for_mail) / sizeof(*for_mail); i++) {
		if (line->options[for_mail[i]] != NULL)
			return tell("--%s is for mail; use --calendar NAME or "
				    "--addressbook NAME",
				    ctl_options[for_mail[i]].name);
	}
	if (line->options[OPT_FORMAT] != NULL &&
	    !ctl_format_is_dav(line->options[OPT_FORMAT]))
		return tell("the format of calendars and address books is ics, "
			    "vcf or dav");
	for (int id = OPT_NONE + 1; id < OPT_COUNT; id++) {
		if ((id == OPT_USER || id == OPT_CALENDAR ||
		     id == OPT_ADDRESSBOOK) &&
		    line->options[id] != NULL &&
		    !utf8_valid(slice_str(line->options[id])))
			return tell("the value of --%s is not UTF-8",
				    ctl_options[id].name);
	}
	return true;
}

bool ctl_dav_has_extension(struct slice name, enum dav_kind kind)
{
	return name.len >= 4 && name.data[name.len - 4] == '.' &&
	       slice_eq_nocase(slice_from(name, name.len - 3),
			       slice_str(ctl_dav_kinds[kind].format));
}

json_t *ctl_dav_args(const struct ctl_invocation *line, enum dav_kind kind,
		     const char *name)
{
	return json_pack("{s:s, s:s, s:s*}", "user", line->options[OPT_USER],
			 "kind", ctl_dav_kinds[kind].word, "name", name);
}

json_t *ctl_dav_item(const json_t *result, const char *key, size_t index)
{
	return json_array_get(json_object_get(result, key), index);
}

struct slice ctl_dav_slice(const json_t *string)
{
	return json_is_string(string) ? field_slice(string) : SLICE_LIT("");
}

json_t *ctl_dav_resource_name(enum dav_kind kind, struct slice key)
{
	struct buf name = { 0 };
	struct sha256 hash;
	json_t *string;

	sha256(key, &hash);
	hex_encode(slice_first(sha256_slice(&hash), 16), &name);
	buf_printf(&name, ".%s", ctl_dav_kinds[kind].format);
	string = json_string(buf_cstr(&name));
	buf_fini(&name);
	return string;
}

json_t *ctl_dav_exchange(struct admin_client *client, const char *command,
			 json_t *args, struct slice data)
{
	enum err err = admin_client_request(client, command, args);
	json_t *answer = NULL;

	if (err == ERR_NONE && data.len > 0)
		err = admin_client_send(client, data);
	/* A daemon that refuses the request closes after it has answered. */
	if (err == ERR_NONE || err == ERR_CLOSED)
		err = admin_client_read(client, true, &answer);
	return err == ERR_NONE ? answer : NULL;
}

enum ctl_status ctl_dav_zone(struct ctl *ctl, json_t *args, struct buf *out)
{
	struct buf text = { 0 };
	json_t *result;
	enum ctl_status status =
		ctl_dav_call(ctl, "dav.describe", args, SLICE_NONE, &result);

	xml_unescape(slice_str(ctl_text(json_object_get(result, "properties"),
					DAV_TIMEZONE)),
		     &text);
	vobject_timezone_name(slice_str(buf_cstr(&text)), out);
	json_decref(result);
	buf_fini(&text);
	return status;
}

enum ctl_status ctl_dav_call(struct ctl *ctl, const char *command, json_t *args,
			     struct slice data, json_t **result_r)
{
	json_t *answer = ctl_dav_exchange(&ctl->client, command, args, data);
	enum ctl_status status = CTL_DONE;

	*result_r = NULL;
	if (answer == NULL) {
		tell("lost the connection to murderd");
		status = CTL_UNKNOWN;
	} else if (field_flag(answer, "ok")) {
		*result_r = json_incref(json_object_get(answer, "result"));
	} else {
		ctl_end_progress(ctl);
		ctl_print_failure(ctl, answer);
		status = ctl_failure_status(answer);
	}
	json_decref(answer);
	return status;
}
