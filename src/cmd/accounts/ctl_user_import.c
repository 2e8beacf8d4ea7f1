/*
 * murderctl user import: reads a list of users and sends it in batches.
 *
 * Good lines are imported and bad ones are named. Users who exist are left
 * alone, so the corrected file can simply be imported again.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "auth/hash.h"
#include "auth/password_doubt.h"
#include "base/digest.h"
#include "base/text/letter_case.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "formats/user_file.h"
#include "io/clock.h"
#include "io/text_file.h"
#include "server/admin/admin_socket.h"
#include "server/admin/admin_command.h"

#define DAY_MS (24 * 60 * 60 * 1000)

struct import {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	const char *path;
	struct user_file file;
	json_t *seen;   /* names in one case -> their line */
	json_t *lines;  /* of the batch, also the bad ones */
	json_t *users;  /* of the batch, for the request */
	size_t size;    /* at most so many bytes of JSON */
	json_t *result; /* the counts, and "lines": the bad and skipped ones */

	/* Of the CSV column with the passwords. */
	unsigned hashes;
	unsigned plain;
	unsigned first_plain; /* its line */
};

static json_t *text_json(struct slice text)
{
	return json_stringn(text.len ? (const char *)text.data : "", text.len);
}

static void count(struct import *import, const char *key)
{
	field_set(import->result, key,
		  (json_int_t)ctl_number(import->result, key) + 1);
}

/* ---- batches ---- */

static void report(struct import *import, json_t *line)
{
	bool is_bad = json_object_get(line, "error") != NULL;

	count(import, is_bad ? "bad" : "skipped");
	json_array_append(json_object_get(import->result, "lines"), line);
	if (import->ctl->json)
		return;
	ctl_end_progress(import->ctl);
	fprintf(stderr, "%s:", import->path);
	ctl_show_on(stderr, line,
		    "{#line}: {if user}{user}: {end}"
		    "{if has:error}{error}{else}skipped: {skipped}{end}\n");
}

static void name_if_replaced(const struct import *import, const json_t *line,
			     const json_t *result)
{
	if (!import->line->options[OPT_DRY_RUN] || import->ctl->json ||
	    !field_is(result, "done", "updated"))
		return;
	ctl_end_progress(import->ctl);
	ctl_show(line, "would update {user}\n");
}

static void take_results(struct import *import, const json_t *results)
{
	size_t sent = 0;

	for (size_t i = 0; i < json_array_size(import->lines); i++) {
		json_t *line = json_array_get(import->lines, i);
		json_t *result = NULL;

		if (!json_object_get(line, "error") &&
		    !json_object_get(line, "skipped"))
			result = json_array_get(results, sent++);
		if (json_object_get(result, "done")) {
			count(import, ctl_text(result, "done"));
			name_if_replaced(import, line, result);
			if (field_flag(result, "disabled"))
				count(import, "disabled");
			if (field_flag(result, "no_login"))
				count(import, "no_login");
			continue;
		}
		if (result)
			json_object_update(line, result);
		report(import, line);
	}
}

static enum ctl_status send_batch(struct import *import)
{
	const char *const *options = import->line->options;
	json_t *result;
	enum ctl_status status = ctl_call(
		import->ctl, "user.import",
		json_pack("{s:O, s:s*, s:s*, s:s*, s:s*}", "users",
			  import->users, "dry", options[OPT_DRY_RUN], "update",
			  options[OPT_UPDATE], "scheme", options[OPT_SCHEME],
			  "yes", options[OPT_YES]),
		&result);

	if (status != CTL_DONE)
		return status;
	take_results(import, json_object_get(result, "users"));
	json_decref(result);
	json_array_clear(import->lines);
	json_array_clear(import->users);
	import->size = 0;
	ctl_draw_progress(import->ctl,
			  import->file.text.len - import->file.rest.len,
			  import->file.text.len, "importing users");
	return CTL_DONE;
}

/* ---- lines ---- */

/* The line that has the same name; 0: none, and this one is noted. */
static uint64_t earlier_line(struct import *import,
			     const struct user_line *user)
{
	struct buf key = { 0 };
	uint64_t number;

	letter_case_fold(user->name, &key);
	number = ctl_number(import->seen, buf_cstr(&key));
	if (number == 0)
		field_set(import->seen, buf_cstr(&key),
			  json_integer(user->number));
	buf_fini(&key);
	return number;
}

static void add_field(struct import *import, json_t *object, const char *key,
		      struct slice text)
{
	if (text.len > 0)
		field_set(object, key, text_json(text));
	import->size += 32 + 6 * text.len; /* a byte may become \u0001 */
}

static void count_password(struct import *import, const struct user_line *user)
{
	if (user->password.len == 0 || import->line->options[OPT_SCHEME])
		return;
	if (auth_hash_is_marked(user->password) ||
	    auth_password_doubt(user->password))
		import->hashes++;
	else if (import->plain++ == 0)
		import->first_plain = user->number;
}

static void add_line(struct import *import, const struct user_line *user)
{
	json_t *line = json_pack("{s:I, s:o, s:s*, s:s*}", "line",
				 (json_int_t)user->number, "user",
				 text_json(user->name), "error", user->error,
				 "skipped", user->error ? NULL : user->skipped);
	uint64_t earlier;
	json_t *fields;

	field_append(import->lines, line);
	if (user->error || user->skipped)
		return;
	earlier = earlier_line(import, user);
	if (earlier) {
		field_set(line, "error",
			  json_sprintf("line %" PRIu64 " has the same user",
				       earlier));
		return;
	}
	fields = FIELDS(
		"disabled", json_boolean(user->disabled || user->no_login),
		"no_login", json_boolean(user->no_login && !user->disabled),
		"no_password", user->no_password);
	add_field(import, fields, "name", user->name);
	add_field(import, fields, "hash", user->hash);
	add_field(import, fields, "password", user->password);
	add_field(import, fields, "quota", user->quota);
	if (user->doubt)
		add_field(import, fields, "doubt", slice_str(user->doubt));
	if (user->quota_doubt)
		add_field(import, fields, "quota_doubt",
			  slice_str(user->quota_doubt));
	add_field(import, fields, "quota_messages", user->quota_messages);
	field_append(import->users, fields);
	count_password(import, user);
	if (user->hash.len == 0 && user->password.len == 0 && !user->no_login)
		count(import, "without_password");
}

static enum ctl_status send_lines(struct import *import)
{
	uint64_t today = clock_wall_ms(io_clock()) / DAY_MS;
	enum ctl_status status = CTL_DONE;
	struct user_line user;

	while (status == CTL_DONE &&
	       user_file_next(&import->file, today, &user)) {
		add_line(import, &user);
		if (json_array_size(import->lines) == ADMIN_IMPORT_USERS_MAX ||
		    import->size > ADMIN_LINE_MAX / 2)
			status = send_batch(import);
	}
	if (status == CTL_DONE)
		status = send_batch(import);
	ctl_end_progress(import->ctl);
	return status;
}

/* ---- the command ---- */

static const char counts[] =
	"{#added|user|users} added"
	"{if updated}, {#updated} updated{end}"
	"{if existing}, {#existing|exists|exist} already{end}"
	"{if skipped}, {#skipped|line|lines} skipped{end}"
	"{if bad}, {#bad|bad line|bad lines}{end}.\n"
	"{if without_password}{#without_password|line has|lines have} no "
	"password: such users need LDAP, PAM or OAuth to log in.\n{end}"
	"{if no_login}{#no_login|line has|lines have} a lock: such users get "
	"mail, but cannot log in.\n{end}"
	"{if disabled}{#disabled|line has|lines have} a disabled account: mail "
	"for such users bounces.\n{end}";

static void print_result(const struct import *import)
{
	if (import->line->options[OPT_DRY_RUN] && !import->ctl->json)
		fputs("Dry run, nothing was changed: ", stdout);
	ctl_show_result(import->ctl, import->result, counts);
}

const char *ctl_read_user_file(const char *path, struct buf *bytes,
			       struct text_fault *fault_r)
{
	*fault_r = text_file_read_argument(path, USER_FILE_MAX, bytes);
	if (fault_r->errnum == EFBIG)
		return "the file is larger than 256 MiB";
	return fault_r->errnum ? fault_r->why : NULL;
}

static bool parse_format(const char *text, enum user_file_format *format_r)
{
	static const char *const names[] = {
		[USER_FILE_PASSWD] = "passwd-file",
		[USER_FILE_SHADOW] = "shadow",
		[USER_FILE_PIPE] = "pipe",
		[USER_FILE_CSV] = "csv",
	};

	*format_r = USER_FILE_AUTO;
	for (unsigned i = USER_FILE_PASSWD; text && i < ARRAY_LEN(names); i++)
		if (slice_eq_nocase(slice_str(text), slice_str(names[i])))
			*format_r = (enum user_file_format)i;
	if (text && *format_r == USER_FILE_AUTO)
		(void)tell("--format needs passwd-file, shadow, csv or pipe");
	return !text || *format_r != USER_FILE_AUTO;
}

static void print_ignored(const struct import *import)
{
	if (import->file.ignored.len == 0)
		return;
	ctl_put_line(stderr, "%s: ignoring the %s: %.*s", import->path,
		     import->file.format == USER_FILE_CSV ? "columns"
							  : "fields",
		     SLICE_FMT(buf_slice(&import->file.ignored)));
}

static void print_guesses(const struct import *import)
{
	if (import->file.small_quotas > 0)
		fprintf(stderr,
			"%s: warning: quotas without a unit were read as "
			"bytes, and are below 100 MB on %u of the lines; for "
			"another unit, use --update --quota-unit\n",
			import->path, import->file.small_quotas);
	if (import->plain > 0 && import->plain < import->hashes)
		fprintf(stderr,
			"%s:%u: warning: most passwords are hashes, but this "
			"one is read as plain text (%u in all); check that it "
			"is no placeholder\n",
			import->path, import->first_plain, import->plain);
}

static enum ctl_status run(struct import *import)
{
	enum ctl_status status;
	uint64_t updated;

	if (import->file.dropped > 0)
		fprintf(stderr, "%s: ignoring %u line%s above the header\n",
			import->path, import->file.dropped,
			import->file.dropped == 1 ? "" : "s");
	import->seen = json_object();
	import->lines = json_array();
	import->users = json_array();
	import->result = json_pack(
		"{s:i, s:i, s:i, s:i, s:i, s:i, s:i, s:i, s:[]}", "added", 0,
		"updated", 0, "existing", 0, "skipped", 0, "bad", 0,
		"without_password", 0, "no_login", 0, "disabled", 0, "lines");
	status = send_lines(import);
	print_ignored(import);
	print_guesses(import);
	if (ctl_number(import->result, "bad") > 0)
		ctl_shortfall(import->ctl, "some users were refused");
	if (status == CTL_DONE)
		print_result(import);
	updated = ctl_number(import->result, "updated");
	if (status == CTL_DONE && updated > 0)
		ctl_would(import->ctl,
			  "replace the passwords and quotas of %" PRIu64
			  " user%s",
			  updated, updated == 1 ? "" : "s");
	else if (status == CTL_DONE)
		ctl_would_keep_all(import->ctl);
	json_decref(import->seen);
	json_decref(import->lines);
	json_decref(import->users);
	json_decref(import->result);
	return status;
}

enum ctl_status ctl_run_user_import(struct ctl *ctl,
				    const struct ctl_invocation *line)
{
	struct import import = { .ctl = ctl,
				 .line = line,
				 .path = line->args[0] };
	enum ctl_status status = CTL_NOT_DONE;
	const char *columns = line->options[OPT_COLUMNS];
	const char *unit = line->options[OPT_QUOTA_UNIT];
	struct user_file_options options = {
		.columns = slice_str(columns ? columns : ""),
		.quota_unit = slice_str(unit ? unit : ""),
	};
	struct buf bytes = { 0 };
	struct text_fault unread;
	const char *why;

	if (!parse_format(line->options[OPT_USER_FORMAT], &options.format))
		return CTL_USAGE;
	why = ctl_read_user_file(import.path, &bytes, &unread);
	if (!why)
		why = user_file_open(&import.file, buf_slice(&bytes), &options);
	secret_fini(&bytes);
	if (why)
		(void)tell("%s: %s", import.path, why);
	else
		status = run(&import);
	user_file_close(&import.file);
	return status;
}
