/*
 * murderctl sieve: reads scripts and messages from files, and prints results.
 */
#include "cmd/scripts/ctl_sieve.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/text/unicode.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "io/text_file.h"
#include "mail/strip.h"

/* In base64 both must fit one request. The daemon takes smaller scripts. */
#define SCRIPT_FILE_MAX (200 * 1024)
#define MESSAGE_MAX (500 * 1024)

#define CHUNK 65536

/* ---- files ---- */

struct text {
	struct buf start; /* at most MESSAGE_MAX bytes */
	uint64_t size;    /* of all of it */
};

/* With CRLF; "-" is standard input. False: why was printed. */
static bool read_message(const char *path, struct text *text)
{
	FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	int error = file ? 0 : errno;
	struct mail_strip strip = { 0 };
	struct buf converted = { 0 };
	struct buf chunk = { 0 };

	while (file && (chunk.len = fread(buf_reserve(&chunk, CHUNK), 1, CHUNK,
					  file)) > 0) {
		mail_strip_feed(&strip, buf_slice(&chunk), &converted);
		text->size += converted.len;
		buf_add_slice(&text->start,
			      slice_first(buf_slice(&converted),
					  MESSAGE_MAX - text->start.len));
		buf_clear(&chunk);
		buf_clear(&converted);
	}
	if (file && ferror(file))
		error = errno;
	if (file && file != stdin)
		(void)fclose(file);
	buf_fini(&chunk);
	buf_fini(&converted);
	return !error || tell("%s: %s", path, strerror(error));
}

static void set_base64(json_t *args, const char *key, struct slice bytes)
{
	struct buf text = { 0 };

	base64_encode(bytes, &text);
	field_set(args, key, json_string(buf_cstr(&text)));
	buf_fini(&text);
}

static bool add_script(json_t *args, const char *path)
{
	struct buf text = { 0 };
	struct text_fault fault =
		text_file_read_argument(path, SCRIPT_FILE_MAX, &text);

	if (fault.errnum)
		(void)tell("%s: %s", path,
			   fault.errnum == EFBIG
				   ? "a script may have at most 120 KiB"
				   : fault.why);
	else
		set_base64(args, "text", buf_slice(&text));
	buf_fini(&text);
	return !fault.errnum;
}

/* `text` may be NULL. */
static bool add_text(json_t *args, const char *key, const char *text)
{
	if (text && !utf8_valid(slice_str(text)))
		return tell("\"%s\" is not UTF-8", text);
	if (text)
		field_set(args, key, json_string(text));
	return true;
}

bool ctl_sieve_read(const char *path, struct buf *out)
{
	struct text_fault fault;

	buf_clear(out);
	fault = text_file_read_bytes(path, SIZE_MAX, out);
	return !fault.errnum || tell("%s: %s", path, fault.why);
}

/* ---- put ---- */

enum ctl_status ctl_sieve_put(struct ctl *ctl, const struct script_upload *put,
			      json_t *stored)
{
	json_t *args = json_object();
	enum ctl_status status;
	json_t *result;

	if (!add_text(args, "name", put->user) ||
	    !add_text(args, put->attached ? "place" : "script", put->script) ||
	    !add_text(args, "activate", put->activate) ||
	    !add_text(args, "force", put->force) ||
	    (put->path && !add_script(args, put->path))) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	if (!put->path)
		set_base64(args, "text",
			   slice_first(put->text, SCRIPT_FILE_MAX));
	status = ctl_call(ctl, put->attached ? "sieve.attach" : "sieve.put",
			  args, &result);
	if (!ctl->json)
		ctl_print_warning(result);
	if (status == CTL_DONE)
		field_append(stored,
			     json_pack("{s:s, s:b, s:O*}", "name", put->script,
				       "active", put->activate || put->attached,
				       "warning",
				       json_object_get(result, "warning")));
	json_decref(result);
	return status;
}

enum ctl_status ctl_run_sieve_put(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	const struct script_upload put = {
		.user = line->args[0],
		.script = line->args[1],
		.path = line->args[2],
		.activate = line->options[OPT_SIEVE_ACTIVATE],
		.force = line->options[OPT_SIEVE_FORCE],
		.attached = strcmp(line->command->name, "sieve.attach") == 0,
	};
	json_t *stored = json_array();
	enum ctl_status status = ctl_sieve_put(ctl, &put, stored);

	if (status == CTL_DONE && ctl->json && !ctl->dry.sends_previews)
		ctl_print_json(json_array_get(stored, 0));
	json_decref(stored);
	return status;
}

/* ---- test ---- */

/* The address of the first Return-Path field, or else of From. */
static void guess_sender(struct slice message, json_t *args)
{
	struct slice found = SLICE_NONE;

	while (message.len > 0) {
		struct slice line = slice_trim(slice_cut(&message, '\n'));
		struct slice name = slice_cut(&line, ':');
		bool exact = slice_eq_nocase(name, SLICE_LIT("Return-Path"));

		if (exact || slice_eq_nocase(name, SLICE_LIT("From"))) {
			if (slice_find(line, '<') < line.len)
				(void)slice_cut(&line, '<');
			found = slice_trim(slice_cut(&line, '>'));
		}
		if (exact || name.len == 0)
			break;
	}
	if (found.len > 0 && utf8_valid(found))
		field_set(args, "from",
			  json_stringn((const char *)found.data, found.len));
}

static bool add_message(json_t *args, const char *path)
{
	struct text text = { 0 };
	bool good = read_message(path, &text);

	guess_sender(buf_slice(&text.start), args);
	set_base64(args, "message", buf_slice(&text.start));
	field_set(args, "size", text.size);
	buf_fini(&text.start);
	return good;
}

enum ctl_status ctl_run_sieve_test(struct ctl *ctl,
				   const struct ctl_invocation *line)
{
	const char *script = line->options[OPT_SIEVE_SCRIPT];
	json_t *args = json_object();
	enum ctl_status status;
	json_t *result;

	if (!add_text(args, "name", line->args[0]) ||
	    !add_message(args, line->args[1]) ||
	    !add_text(args, "from", line->options[OPT_SIEVE_FROM]) ||
	    !add_text(args, "to", line->options[OPT_SIEVE_TO]) ||
	    (script && !add_script(args, script))) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	status = ctl_call(ctl, "sieve.test", args, &result);
	if (status == CTL_DONE)
		ctl_show_result(ctl, result, "{each lines}{value}\n{end}");
	json_decref(result);
	return status;
}

/* ---- get, list ---- */

/* A file gets the script as it is; a terminal gets no control characters. */
void ctl_print_script(const json_t *result)
{
	struct buf text = { 0 };

	if (base64_decode(slice_str(ctl_text(result, "base64")), &text))
		buf_clear(&text);
	if (isatty(STDOUT_FILENO))
		ctl_put_text(buf_slice(&text), stdout);
	else if (text.len > 0)
		(void)fwrite(text.data, 1, text.len, stdout);
	buf_fini(&text);
}

static const struct ctl_column attached_columns[] = {
	{ .text = "active" },
	{ .width = 12, .text = "{#bytes} bytes" },
	{ .text = "({name})" },
	{ 0 },
};

static const struct ctl_column script_columns[] = {
	{ .width = -6, .text = "{?active|active}" },
	{ .width = 12, .text = "{#bytes} bytes" },
	{ .text = "{name}" },
	{ 0 },
};

void ctl_print_scripts(const json_t *result)
{
	if (field_length(result, "scripts") +
		    field_length(result, "attached") ==
	    0)
		puts("no scripts");
	ctl_show_table(result, "attached", attached_columns);
	ctl_show_table(result, "scripts", script_columns);
}
